# Builds the archives for a version tag and leaves a draft release; see docs/development/releases.md.
name: release
on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+*']
permissions:
  contents: write # to create the draft
jobs:
  draft:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # GoReleaser reads the tags
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          # Keep this in step with go.mod. Only the latest patch release has all of the standard library's security fixes.
          go-version: 1.27.x
          check-latest: true
          cache: false # build what users download from source, not from another run's cache
      - uses: goreleaser/goreleaser-action@v7
        with:
          version: '~> v2'
          args: release --clean
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}
