version: "2"
run:
  build-tags: [integration, nightly]
linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - errorlint
    - exhaustive
    - forbidigo
    - gocritic
    - misspell
    - nilerr
    - noctx
    - revive
    - unconvert
    - unparam
  settings:
    # Check only the switches that are marked //exhaustive:enforce.
    exhaustive:
      explicit-exhaustive: true
    staticcheck:
      checks: ["all", "-QF*", "-ST1000"]
    forbidigo:
      analyze-types: true
      forbid:
        # fencing is pure: it takes the time as an argument, and uses no randomness.
        - pattern: ^time\.(Now|Sleep|After|Since|Until|Tick|NewTimer|NewTicker)$
          pkg: ^time$
          msg: package fencing reads no clock
        - pattern: ^rand\.
          pkg: ^math/rand
          msg: package fencing uses no randomness
    depguard:
      rules:
        fencing:
          files: ["**/fencing/*.go", "!**/*_test.go"]
          allow: ["$gostd"]
  exclusions:
    presets: [std-error-handling, comments]
    rules:
      # The caller can do nothing about a failed cleanup.
      - linters: [errcheck]
        text: (RemoveAll|Close)
      - path-except: ^fencing/
        linters: [forbidigo]
      # The scenario generator is random, but the simulator that runs its output is not.
      - path: ^fencing/scenario/generate\.go$
        linters: [forbidigo]
        text: uses no randomness
      - path: _test\.go
        linters: [forbidigo, noctx, unparam]
formatters:
  enable: [gofmt]
