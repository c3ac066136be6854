# Builds the same image as ../Dockerfile, from a program that was built outside Docker:
#
#   CGO_ENABLED=0 go build -trimpath -ldflags="-s -w" -o dist/image/parking ./cmd/parking
#   scripts/licences dist/image/licences
#   chmod -R a+rX dist/image
#   docker build -t parking -f deploy/local.Dockerfile dist/image
#
# The chmod is for user 65532, whatever your umask is. A release archive for Linux has the program and the licences
# already, so give its directory to the last two commands.
#
# The last stage is the same in both files.
FROM scratch AS build
COPY parking /out/parking
COPY licences /out/licences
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
