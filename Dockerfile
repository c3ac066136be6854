# Builds an image that contains only the static program parking, and the licences of its libraries.
#
#   docker build -t parking .
#   docker build -t parking:1.2.3 --build-arg VERSION=1.2.3 .
#
# If no registry is reachable, use deploy/local.Dockerfile. It makes the same image
# from a program that you have built outside Docker.
#
# With BuildKit, the compiler runs on the platform of this machine and can build for
# another platform. The classic builder does not set BUILDPLATFORM, so it can only
# build for this machine.
FROM --platform=${BUILDPLATFORM:-linux} golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
# Copy the whole checkout with .git, because Go records the commit in the program.
COPY . .
ARG TARGETOS TARGETARCH VERSION
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath \
    -ldflags="-s -w ${VERSION:+-X main.version=$VERSION}" -o /out/parking ./cmd/parking
RUN scripts/licences /out/licences
WORKDIR /out/empty

FROM scratch
LABEL org.opencontainers.image.title="parking" \
      org.opencontainers.image.description="a node of a parking cluster, without a prompt; parking attach gives one"
COPY --from=build /out/parking /parking
COPY --from=build /out/licences /licences
# The runtime directory has the sockets through which parking attach reaches the node.
# If the root file system is read-only, mount a tmpfs here.
COPY --from=build --chown=65532:65532 /out/empty /run/parking
# For --data. A new volume gets the owner of the directory on which Docker mounts it.
COPY --from=build --chown=65532:65532 /out/empty /data
ENV PARKING_RUNTIME_DIR=/run/parking
USER 65532:65532
EXPOSE 7946/tcp 7946/udp 9102/tcp
ENTRYPOINT ["/parking"]
CMD ["serve"]
