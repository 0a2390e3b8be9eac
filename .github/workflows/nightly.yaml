# Runs the tests that are too slow to run for every change.
name: nightly
on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions: {}
jobs:
  nightly:
    strategy:
      fail-fast: false
      matrix:
        targets:
        - nightly PART=scenarios
        - nightly PART=guides
        - nightly PART=installations
        - nightly PART=integrations
        - nightly PART=openstack
        - nightly PART=stacked
        - nightly PART=pages
        - nightly PART=image
        - nightly PART=long
        - nightly PART=simulations
        - nightly PART=seeds
        - nightly PART=matrix
        - nightly PART=histories
        - nightly PART=searches
        - nightly PART=hypervisors
        - nightly PART=agent
        - nightly PART=watchdog
        - nightly PART=race
        - nightly PART=fuzz
        - vulncheck
        - lint
        - mutations
        - test-release
        - compat
        - oldest
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    container:
      # The tests need root on Debian to install third-party tools, and to get a kernel for the watchdog test machines.
      image: golang:1.26.8-bookworm
      # An init process reaps orphans. Some tests create network namespaces, which Docker denies by default.
      options: --init --privileged
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
        # TestVersions builds an earlier commit.
        fetch-depth: 0
    - run: git config --global --add safe.directory "$PWD"
    - uses: ./.github/actions/cache
      with:
        # The other jobs reuse what the workflow ci has compiled, because a repository's cache space is limited.
        name: ${{ endsWith(matrix.targets, '=race') && 'race' || 'ci' }}
    - name: Install Helm, which Debian does not package
      if: endsWith(matrix.targets, '=installations') || endsWith(matrix.targets, '=guides')
      run: go install helm.sh/helm/v4/cmd/helm@v4.3.0
    - run: make ${{ matrix.targets }}
