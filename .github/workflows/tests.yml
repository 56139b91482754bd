# Runs the tests that need only Rust and Python. `.ci/run` also has those that need a browser or a server.
# This workflow is linted. It has not been run on GitHub.
name: tests

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - name: Install Rust
        run: |
          rustup toolchain install stable --profile minimal --component clippy,rustfmt --no-self-update
          rustup default stable

      - name: Check the format and the lints
        run: |
          cargo fmt --all --check
          cargo clippy --workspace --all-targets --locked -- -D warnings

      - name: Build the program that users install
        run: cargo build --release --locked

      - name: Run the tests, the slow tests and the long sweeps
        run: cargo test --workspace --release --locked --no-fail-fast -- --include-ignored --skip long_runs

      # Each commit tries other clusters. A failure prints its seed, which belongs in tests/generated/failing_seeds.txt.
      - name: Run the swarm on the kept seeds and on new ones
        run: python3 -B tests/generated/swarm.py target/release/ekssim --replay --first "$((16#${GITHUB_SHA:0:7}))" --seeds 11
