version: "2"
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
    # Switches over the states and actions of the core say that they are complete.
    exhaustive:
      explicit-exhaustive: true
    staticcheck:
      checks: ["all", "-QF*", "-ST1000"]
    forbidigo:
      analyze-types: true
      forbid:
        # fencing is pure: time enters as an argument, chance not at all.
        - pattern: ^time\.(Now|Sleep|After|Since|Until|Tick|NewTimer|NewTicker)$
          pkg: ^time$
          msg: package fencing reads no clock
        - pattern: ^rand\.
          pkg: ^math/rand
          msg: package fencing uses no chance
    depguard:
      rules:
        fencing:
          files: ["**/fencing/*.go", "!**/*_test.go"]
          allow: ["$gostd"]
  exclusions:
    presets: [std-error-handling, comments]
    rules:
      # A cache folder or a closed file that resists is nobody's business.
      - linters: [errcheck]
        text: (RemoveAll|Close)
      - path-except: ^fencing/
        linters: [forbidigo]
      # Stories may be drawn by chance; what they are played by may not.
      - path: ^fencing/scenario/generate\.go$
        linters: [forbidigo]
        text: uses no chance
      - path: _test\.go
        linters: [forbidigo, noctx, unparam]
formatters:
  enable: [gofmt]
