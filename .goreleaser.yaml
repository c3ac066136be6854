# To write a release to dist/, check out a tag vX.Y.Z and run: goreleaser release --clean
version: 2
project_name: parking
before:
  hooks:
    - go mod verify
    - scripts/completions completions
    - scripts/licences licences
    - go run ./cmd/site site
builds:
  - id: parking
    main: ./cmd/parking
    binary: parking
    env: [CGO_ENABLED=0]
    goos: [linux, darwin]
    goarch: [amd64, arm64]
    # The version comes from the Git tag. Go itself records the commit in the program.
    flags: [-trimpath, -buildvcs=true]
    ldflags: ["-s -w -X main.version={{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
archives:
  - formats: [tar.gz]
    name_template: "{{ .ProjectName }}_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    wrap_in_directory: true # otherwise unpacking could overwrite files such as README.md
    # All files that the documentation tells users to run: sessions, compose, the chart, completions.
    files:
      - README.md
      - CHANGELOG.md
      - SECURITY.md
      - CONTRIBUTING.md
      - docs/**
      - scripts/*.park
      - deploy/compose.yaml
      - deploy/compose.volumes.yaml
      - deploy/local.Dockerfile
      - deploy/chart/**
      - completions/*
      - site/** # the cluster in a browser tab, for any web server
      - licences/** # of Go and of all libraries in the program
checksum:
  name_template: "{{ .ProjectName }}_{{ .Version }}_SHA256SUMS"
  algorithm: sha256
changelog:
  disable: true # CHANGELOG.md is written by hand
release:
  draft: true # a maintainer checks the draft and publishes it
