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
      # sudo resets the environment, so name each variable that the tests need.
      - run: sudo env "CI=$CI" "PATH=$PATH" .ci/run e2e-host

  e2e-kind:
    name: e2e-kind (${{ matrix.kubernetes }})
    needs: static
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # The oldest supported version, the test cluster's default minor version, and the newest version that kind offers.
        # Take each digest from the release notes of that kind version. kubectl has the same minor version as the cluster.
        include:
          - kubernetes: 1.32.11
            kubectl: 1.32.3
            kind: 0.31.0
            digest: sha256:5fc52d52a7b9574015299724bd68f183702956aa4a2116ae75a63cb574b35af8
          - kubernetes: 1.34.11
            kubectl: 1.34.3
            kind: 0.33.0
            digest: sha256:44e222ee2132dab25ff87301682f89eb82c7880ea3a1bf543bfe9708fd08d67d
          - kubernetes: 1.37.0
            kubectl: 1.37.0
            kind: 0.33.0
            digest: sha256:a1ed56cfb0e7b93589bdf97c8cd566405a265939e3620fc4f5de89adff580ae5
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-node@v7
        with: { node-version: 24 }
      - uses: mamba-org/setup-micromamba@v3
      - uses: helm/kind-action@v1
        with:
          version: v${{ matrix.kind }}
          kubectl_version: v${{ matrix.kubectl }}
          cluster_name: kind
          node_image: kindest/node:v${{ matrix.kubernetes }}@${{ matrix.digest }}
      - run: test/cluster/prepare-kind.sh
      # The tests of root file systems assemble a Debian image, which requires root and Debian's keys.
      - run: sudo apt-get update && sudo apt-get install --yes debian-archive-keyring
      - name: Run the tests
        env:
          KUBECTL_VERSION: ${{ matrix.kubectl }}
        run: |
          sudo env "CI=$CI" "PATH=$PATH" "KUBECONFIG=$HOME/.kube/config" \
            KRUNTIMES_TEST_IMAGES=localhost "KRUNTIMES_TEST_KUBERNETES=$KUBECTL_VERSION" .ci/run e2e-cluster
