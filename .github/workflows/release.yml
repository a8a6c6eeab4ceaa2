# A tag such as v1.2.3 makes a release. docs/internals/releasing.md has the steps before it.
# A run that is started by hand does all but the tag's check and the publishing.
name: Release

on:
  push:
    tags: ["v[0-9]+.*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - run: .ci/release check "$GITHUB_REF_NAME"
        if: github.event_name == 'push'

  check:
    needs: tag
    uses: ./.github/workflows/check.yml

  build:
    needs: tag
    strategy:
      matrix:
        target: [linux-x86_64, linux-aarch64, macos-x86_64, macos-aarch64]
    runs-on: ubuntu-24.04
    container: rust:1.100-bookworm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: .ci/release build ${{ matrix.target }}
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}
          path: target/dist/
          if-no-files-found: error

  # Each binary serves a message on its own kind of machine.
  first-steps:
    needs: build
    strategy:
      matrix:
        include:
          - {target: linux-x86_64, runner: ubuntu-24.04}
          - {target: linux-aarch64, runner: ubuntu-24.04-arm}
          - {target: macos-x86_64, runner: macos-15-intel}
          - {target: macos-aarch64, runner: macos-15}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v8
        with:
          name: ${{ matrix.target }}
          path: target/dist
      - run: .ci/first-steps target/dist/metaq-*-${{ matrix.target }}.tar.gz

  publish:
    needs: [check, first-steps]
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    container: rust:1.100-bookworm
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - uses: actions/download-artifact@v8
        with:
          path: target/dist
          merge-multiple: true
      - run: .ci/release publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
