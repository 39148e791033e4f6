# This workflow passes actionlint, but has not yet been run. The steps are in xtask/src/ci.rs.
name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

env:
  CARGO_INCREMENTAL: 0

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      # The tests were written against Debian 12's Samba, dhcpd and dnsmasq.
      image: rust:1.100-bookworm
      # They create network namespaces and trace programs, and expect orphans to be reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/debian
      # Debian 12's Node.js is too old for the front end.
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: rustup component add clippy rustfmt
      - name: Install the outside programs, and run `cargo xtask ci`
        run: .ci/run

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: rustup update --no-self-update stable
      - run: cargo xtask ci --only test
