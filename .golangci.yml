# Opt-in: every linter is here for a reason, every exception says why. Rules that concern this module,
# such as imports and pure packages, are in internal/layout.
version: "2"
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - errcheck
    - errname
    - errorlint
    - exhaustive
    - forbidigo
    - gochecknoinits
    - godot
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
    - usetesting
    - zerologlint
  settings:
    exhaustive:
      default-signifies-exhaustive: true
      # Operation codes come from clients: any number may arrive, a switch names
      # those it handles. The others are sets of options, not states.
      ignore-types: '(OpCode|OpClass|WatcherType|WatchKind|\.Op|\.kind)$'
    forbidigo:
      forbid:
        - pattern: ^(fmt\.Print.*|print|println)$
          msg: write to the given stream, or log
        - pattern: ^panic$
          msg: use invariant.Assert
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - {name: exported, arguments: [disableChecksOnVariables, disableStutteringCheck]}
        - {name: context-as-argument}
        - {name: error-return}
        - {name: increment-decrement}
        - {name: unexported-return}
        - {name: var-declaration}
        - {name: receiver-naming}
    staticcheck:
      checks: [all, -QF1008, -QF1011, -ST1000]
  exclusions:
    rules:
      # ErrorCode is ZooKeeper's word, and OK is one of them.
      - {path: wire/errorcode\.go, linters: [errname]}
      - {path: config/problem\.go, linters: [errname]}
      - {path: internal/invariant/, linters: [forbidigo], text: panic}
      - {path: cli/internal/coordinate/lock_run\.go, linters: [errcheck], source: <-done}
      # The data formats use S2, whether or not it is deprecated.
      - {linters: [staticcheck], text: 'SA1019: .*/s2\.'}
      # Tests tell one story each; a table may be long, and a test may print.
      - {path: _test\.go, linters: [errcheck, forbidigo, revive, errorlint, exhaustive]}
formatters:
  enable: [gofmt]
