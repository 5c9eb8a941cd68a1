# Each job calls a stage of .ci/run, which installs the packages that it needs. To reproduce a failure, run the same command.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  static:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      # The statecharts are compared with the tag of the last release.
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 24 }
      - run: .ci/run static

  unit:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 24 }
      - run: .ci/run unit

  # GitHub's runners already have Go, rustup and Chromium.
  integration:
    needs: static
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 24 }
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/run integration

  e2e-host:
    needs: static
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      # The upgrade tests check out earlier releases.
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 24 }
      - uses: mamba-org/setup-micromamba@v3
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run e2e-host

  e2e-kind:
    needs: static
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # The release notes of kind list the node images for each kind version.
        kubernetes: [1.32.11, 1.34.3]
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 24 }
      - uses: mamba-org/setup-micromamba@v3
      - uses: helm/kind-action@v1
        with:
          version: v0.31.0
          cluster_name: kind
          node_image: kindest/node:v${{ matrix.kubernetes }}
      - run: test/cluster/prepare-kind.sh
      # The tests of root file systems assemble a Debian image, which requires root and Debian's keys.
      - run: sudo apt-get update && sudo apt-get install --yes debian-archive-keyring
      - run: sudo --preserve-env env "PATH=$PATH" "KUBECONFIG=$HOME/.kube/config" .ci/run e2e-cluster
        env:
          KRUNTIMES_TEST_IMAGES: localhost
