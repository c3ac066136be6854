version: "2"
run:
  build-tags: [long]
linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - bodyclose
    - errorlint
    - lll
    - misspell
    - nolintlint
    - predeclared
    - unconvert
  settings:
    lll:
      line-length: 140
      tab-width: 4
    staticcheck:
      checks: ["all", "-ST1000"]
  exclusions:
    generated: strict
    presets: [std-error-handling] # ignore errors of Close, os.Remove and similar functions
    rules:
      - path: _test\.go
        linters: [errcheck, lll]
formatters:
  enable: [gofmt]
