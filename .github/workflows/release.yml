# Builds and tests the archives and wheels. For a tag, it attaches them to a draft release, which a maintainer publishes.
# This workflow is linted. It has not been run on GitHub.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions: {}

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        # A program needs the glibc that it was built with, so these are the oldest Linux images that are not being retired.
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - name: Install Rust
        run: |
          rustup toolchain install stable --profile minimal --no-self-update
          rustup default stable

      - name: Build the archive and the wheel
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
        run: .ci/release.py --tag "$TAG"

      - name: Run an audit with each
        run: python3 -B tests/distribution/packages.py target/packages

      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: target/packages/
          if-no-files-found: error

  draft:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: packages
          merge-multiple: true

      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" packages/* --draft --verify-tag \
            --title "ekssim $GITHUB_REF_NAME" --notes "See the [changelog]($changelog)."
