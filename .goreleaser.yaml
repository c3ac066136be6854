# docs/development/releases.md explains how to make a release.
version: 2
project_name: parking
before:
  hooks:
    - go mod verify
    - go run ./scripts/tools/archive # empties the directory archive, and writes the pages and examples into it
    - scripts/tools/completions archive/completions
    - scripts/licences archive/licences
    - go run ./cmd/site archive/site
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
    files:
      - {src: archive, dst: .}
checksum:
  name_template: "{{ .ProjectName }}_{{ .Version }}_SHA256SUMS"
  algorithm: sha256
changelog:
  disable: true # CHANGELOG.md is written by hand
release:
  draft: true # a maintainer checks the draft and publishes it
  prerelease: auto # so that a tag such as v1.0.0-rc.1 doesn't become the latest release
