# Runs one command for another workflow, in an environment where the tests can install everything that they need.
name: job
on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      cache:
        description: The name of the build cache. Without one, the job compiles everything.
        type: string
        default: ""
permissions: {}
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    permissions:
      contents: read
    container:
      # The tests need root on Debian 12 to install third-party tools, and to get a kernel for the watchdog test machines.
      # The image provides git, make and a C compiler. A step below selects the Go version.
      image: golang:bookworm
      # An init process reaps orphans. Some tests create network namespaces, which Docker denies by default.
      options: --init --privileged
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0 # the compatibility tests build earlier commits
        persist-credentials: false
    - run: git config --global --add safe.directory "$PWD"
    - uses: ./.github/actions/go
    - name: Install micromamba, with which the tests install Helm and moto
      uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - if: inputs.cache != ''
      uses: ./.github/actions/cache
      with:
        name: ${{ inputs.cache }}
    - run: ${{ inputs.command }}
