version: "2"
run:
  timeout: 5m
  build-tags: [long]
linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - bodyclose
    - errorlint
    - misspell
    - nolintlint
    - predeclared
    - unconvert
  settings:
    staticcheck:
      checks: ["all", "-ST1000"]
  exclusions:
    generated: strict
    presets: [std-error-handling] # ignore errors of Close, os.Remove and similar functions
    rules:
      - path: _test\.go
        linters: [errcheck]
formatters:
  enable: [gofmt]
