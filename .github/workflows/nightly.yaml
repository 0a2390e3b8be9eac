# Runs the tests that are too slow to run for every change.
name: nightly
on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions:
  contents: read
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
    uses: ./.github/workflows/job.yaml
    with:
      command: make ${{ matrix.targets }}
      # The other jobs reuse what the workflow ci has compiled, because a repository's cache space is limited.
      cache: ${{ endsWith(matrix.targets, '=race') && 'race' || 'integration' }}
  dockerfile:
    strategy:
      fail-fast: false
      matrix:
        include:
        - {flavour: slim, tag: nightly}
        - {flavour: tools, tag: nightly-tools}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - run: make image VERSION=nightly FLAVOUR=${{ matrix.flavour }}
    - run: docker run --rm --pull=never --network=none nodefence:${{ matrix.tag }} version
    # Fence agents run these clients. With -G, ssh looks up its user and prints its settings, but does not connect.
    - if: matrix.flavour == 'tools'
      run: |
        docker run --rm --pull=never --network=none --entrypoint=ssh nodefence:${{ matrix.tag }} -G localhost
        docker run --rm --pull=never --network=none --entrypoint=test nodefence:${{ matrix.tag }} -x /usr/bin/telnet
