#!/usr/bin/env bash
# The step of action.yml that runs ekssim, writes the job summary and sets the outputs. It exits with ekssim's code.
# The inputs are the variables INPUT_*. macOS runners have bash 3.2.
set -euo pipefail

# GitHub drops a step's summary that is larger than 1 MiB.
readonly SUMMARY_BYTES_MAX=1000000
readonly MISSED=99

fail() { # fail CODE MESSAGE
    echo "::error title=ekssim::$2"
    echo "**ekssim gave no verdict.** $2" >>"$GITHUB_STEP_SUMMARY"
    exit "$1"
}

add_lines() { # add_lines TEXT [FLAG]: adds each line that is not blank as one argument, after FLAG
    local line
    while read -r line; do
        [ -z "$line" ] || arguments+=("${@:2}" "$line")
    done <<<"${1//$'\r'/}"
}

case $INPUT_COMMAND in
audit | diff) arguments=("$INPUT_COMMAND") ;;
*) fail 2 "The input 'command' must be audit or diff." ;;
esac
add_lines "$INPUT_PLAN"
add_lines "$INPUT_BEFORE" --before
add_lines "$INPUT_AFTER" --after
add_lines "$INPUT_FILES" -f
arguments+=(-R)
add_lines "$INPUT_ARGUMENTS"
case $INPUT_FAIL_ON_OPEN in
true) ;;
false) arguments+=(--allow-open) ;;
*) fail 2 "The input 'fail-on-open' must be true or false." ;;
esac
[ -n "$INPUT_OUT" ] || fail 2 "The input 'out' must name a directory."
command -v "$INPUT_PROGRAM" >/dev/null || fail 2 "The input 'program' names no program."
command -v jq >/dev/null || fail 1 "jq is missing. Install it in an earlier step."

# The summary of an earlier run must not outlive a failure of this one. Like ekssim, delete only a listed file.
summary=$INPUT_OUT/summary.md
list=$INPUT_OUT/.ekssim-files
if [ -f "$list" ]; then
    ! grep -qxF summary.md <"$list" || rm -f -- "$summary"
elif [ -f "$summary" ] && [ -f "$INPUT_OUT/result.json" ]; then
    # Earlier releases wrote no list.
    ! grep -qE '^(<!-- ekssim-diff -->|Simulated by ekssim )' <"$summary" || rm -f -- "$summary"
fi

code=0
markdown=$("$INPUT_PROGRAM" "${arguments[@]}" --format markdown --out "$INPUT_OUT" </dev/null) || code=$?
echo "exit-code=$code" >>"$GITHUB_OUTPUT"
[ "$code" -eq 0 ] || [ "$code" -eq "$MISSED" ] || fail "$code" "It exited with code $code. The log of this step says why."
verdict=$(jq -r '.verdict // "unknown"' <"$INPUT_OUT/result.json") || fail 1 "It wrote no result.json."
echo "verdict=$verdict" >>"$GITHUB_OUTPUT"

[ ! -f "$list" ] || echo summary.md >>"$list"
partial=$INPUT_OUT/.summary.md.ekssim-partial
printf '%s\n' "$markdown" >"$partial"
mv -- "$partial" "$summary"
head -c "$SUMMARY_BYTES_MAX" <"$summary" >>"$GITHUB_STEP_SUMMARY"
if [ "$(wc -c <"$summary")" -gt "$SUMMARY_BYTES_MAX" ]; then
    printf '\n\n%s\n' "**The rest is too long for a job summary. It is in summary.md, with the other results.**" >>"$GITHUB_STEP_SUMMARY"
fi

message="The verdict is $(tr '[:lower:]' '[:upper:]' <<<"$verdict"). The job summary says why."
if [ "$code" -eq "$MISSED" ]; then
    echo "::error title=ekssim::$message"
elif [ "$verdict" != met ]; then
    echo "::warning title=ekssim::$message"
fi
exit "$code"
