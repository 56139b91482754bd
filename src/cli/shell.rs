//! Shell quoting and argument filtering, for the command lines that reports print.

/// Joins words into a command line. Words are quoted where necessary, so that a POSIX shell reads them back unchanged.
pub fn join_quoted<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    words.into_iter().map(quote).collect::<Vec<_>>().join(" ")
}

/// Returns the command line of this process, without the options that can contain credentials.
pub fn current_command() -> String {
    let words: Vec<String> = std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    let mut words = remove_options(&words, &["--prometheus", "--header", "-H"], &[]);
    words.retain(|word| !word.starts_with("-H"));
    join_quoted(words.iter().map(String::as_str))
}

/// The options that take a value and only control execution or output, so they do not affect the result.
const EXECUTION_OPTIONS: [&str; 5] = ["--shard", "--out", "--threads", "--format", "--color"];
/// The flags without a value that do not affect the result.
const OUTPUT_FLAGS: [&str; 11] = [
    "--stats",
    "--quiet",
    "-q",
    "--verbose",
    "-v",
    "-qv",
    "-vq",
    "--brief",
    "--allow-open",
    "--fail-on-open",
    "--no-page",
];

/// Returns the command-line arguments that determine a study's result.
pub fn result_affecting_arguments() -> Vec<String> {
    let typed: Vec<String> = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    remove_options(&typed, &EXECUTION_OPTIONS, &OUTPUT_FLAGS)
}

/// Returns the command line that reproduces a result. It starts with `ekssim`, regardless of the path through which the
/// program was started.
pub fn reproduction_command(arguments: &[String]) -> String {
    join_quoted(std::iter::once("ekssim").chain(arguments.iter().map(String::as_str)))
}

/// Removes options from `words`. The options in `with_value` are removed with their values, in both the `--out DIR` and
/// `--out=DIR` forms. The options in `flags` take no value.
pub fn remove_options(words: &[String], with_value: &[&str], flags: &[&str]) -> Vec<String> {
    let (mut kept, mut is_value) = (Vec::new(), false);
    for word in words {
        if std::mem::take(&mut is_value) {
            continue;
        }
        let name = word.split('=').next().unwrap_or(word);
        is_value = with_value.contains(&word.as_str());
        if !with_value.contains(&name) && !flags.contains(&name) {
            kept.push(word.clone());
        }
    }
    kept
}

fn quote(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=,:+%@".contains(c);
    if !word.is_empty() && word.chars().all(plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_quotes_special_characters() {
        let words = ["ekssim", "--set", "a.b=uniform(1s, 2s)", "it's", ""];
        assert_eq!(join_quoted(words), r"ekssim --set 'a.b=uniform(1s, 2s)' 'it'\''s' ''");
    }

    #[test]
    fn execution_options_are_removed() {
        let words = ["size", "--out", "a", "b.toml", "--shard=3/4", "-q", "--nodes", "1..3"].map(str::to_owned);
        assert_eq!(remove_options(&words, &EXECUTION_OPTIONS, &OUTPUT_FLAGS), ["size", "b.toml", "--nodes", "1..3"]);
    }
}
