# The linters and README's tests, for each change. A release runs them too.
name: Check

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  lint:
    runs-on: ubuntu-24.04
    container: rust:1.100-bookworm
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/interop/go/go.mod
          cache: false
      - run: rustup component add clippy rustfmt
      - run: .ci/run tools lint licenses

  tests:
    runs-on: ubuntu-24.04
    container:
      image: rust:1.100-bookworm
      # Reaps the servers that tests have killed.
      options: --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - run: .ci/full quick_tests
