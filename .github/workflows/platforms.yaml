# Runs the command-line tool and the demo on the platforms that the tests do not cover. It runs only on request, because it has
# not passed yet.
name: platforms
on:
  workflow_dispatch:
permissions: {}
jobs:
  smoke:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: ./.github/actions/go
    - run: go run ./cmd/nodefence check config/samples/mixed.yaml --file-only
    - run: go run ./cmd/nodefence simulate --seed 7
    - if: runner.os != 'Windows'
      run: make demo
