#!/usr/bin/env bash
# Usage: install.sh locate|build
# The steps of action.yml that build ekssim from the action's own source. `locate` sets the outputs `program`, where `build`
# will put it, and `key`, under which it is cached.
set -euo pipefail
root=$RUNNER_TEMP/ekssim-program
# In the user's repository, Cargo would use their rust-toolchain.toml.
cd "$GITHUB_ACTION_PATH"

case $1 in
locate)
    # The action's ref can be a branch that moves, and its copy has no .git. So the key is a hash of the files.
    hash=$(find . \( -name .git -o -name target -o -name node_modules \) -prune -o -type f -print0 |
        LC_ALL=C sort -z | xargs -0 git hash-object --no-filters | git hash-object --stdin)
    # A program from a newer image can need a newer C library.
    echo "key=ekssim-${ImageOS:-$RUNNER_OS}-$RUNNER_ARCH-$hash" >>"$GITHUB_OUTPUT"
    echo "program=$root/bin/ekssim" >>"$GITHUB_OUTPUT"
    ;;
build)
    if ! command -v cargo >/dev/null; then
        echo "::error title=ekssim::Cargo is missing. Install Rust in an earlier step, or set the input 'program'."
        exit 1
    fi
    cargo install --path . --locked --force --root "$root"
    ;;
esac
