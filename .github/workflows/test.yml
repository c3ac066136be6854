# Checks every pull request. The full .ci/run needs root and isn't run here.
name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
env:
  # Keep this in step with go.mod. go-version-file would install the .0 release, which has none of the security fixes.
  GO_VERSION: 1.27.x
jobs:
  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: ${{ env.GO_VERSION }}
          check-latest: true
      - uses: actions/setup-node@v7 # without Node, the JavaScript checks would be skipped
        with:
          node-version: 26
      - run: .ci/run quick

  race:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: ${{ env.GO_VERSION }}
          check-latest: true
      - run: .ci/run quick_race

  # This isn't a step of .ci/run, because its result depends on an online database as well as on the commit.
  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: ${{ env.GO_VERSION }}
          check-latest: true
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

  # .ci/run quick always uses the Go version in go.mod, so the newest one needs its own job.
  newest-go:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: stable
      - uses: actions/setup-node@v7 # some Go tests run JavaScript, and the runner's own Node is too old for them
        with:
          node-version: 26
      - run: go test ./...
