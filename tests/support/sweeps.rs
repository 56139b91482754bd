//! Sweeps over many seeds or inputs run only their first cases, unless the ignored tests run too, as in `.ci/run --full`.

/// Returns the number of cases of a sweep: `quick`, or `full` with `cargo test -- --include-ignored`.
pub fn sweep_length(quick: usize, full: usize) -> usize {
    if std::env::args().any(|argument| argument == "--include-ignored") { full } else { quick }
}
