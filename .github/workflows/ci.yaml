# Runs .ci/run and the vulnerability check for every push to a branch and for every pull request.
name: ci
on:
  push:
    branches: ["**"]
  pull_request:
permissions: {}
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: read
    container:
      # The tests need root on Debian to install third-party tools.
      image: golang:1.26.8-bookworm
      # An init process reaps orphans, which tests expect to disappear once they are killed.
      options: --init
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0 # the compatibility tests build earlier commits
        persist-credentials: false
    - run: git config --global --add safe.directory "$PWD"
    - uses: ./.github/actions/cache
      with:
        name: ci
    - run: .ci/run
    - run: make vulncheck
