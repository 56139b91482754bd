//! Property tests of the eksctl reader. For any input, the reader must return a cluster or errors, and must not panic.
//! The line number of each error must be within the file.

use super::data_path;
use proptest::prelude::*;
use scenarios::eksctl::parse;
use std::path::Path;

fn assert_valid_cluster_or_errors(text: &str) {
    match parse(Path::new("cluster.yaml"), text) {
        Ok(file) => {
            assert!(file.cluster.zones.len() >= 3);
            for group in &file.cluster.node_groups {
                assert!(group.min <= group.desired && group.desired <= group.max, "{group:?}");
                assert!(
                    !group.zones.is_empty() && group.zones.iter().all(|zone| zone.index() < file.cluster.zones.len())
                );
            }
        }
        Err(errors) => {
            let lines = text.split(['\n', '\r']).count() + 1; // YAML lines may end with either character
            assert!(!errors.0.is_empty() && errors.0.iter().all(|error| error.line <= lines), "{errors}");
            assert!(errors.0.windows(2).all(|pair| pair[0].line <= pair[1].line));
        }
    }
}

/// Returns the text of all example files, including those in `own/`.
fn example_texts() -> Vec<String> {
    let folders = [data_path(""), data_path("own")];
    let files = folders.iter().flat_map(|folder| std::fs::read_dir(folder).expect("the folder exists"));
    let paths = files.map(|entry| entry.expect("readable").path());
    let mut texts: Vec<String> =
        paths.filter(|path| path.is_file()).filter_map(|path| std::fs::read_to_string(path).ok()).collect();
    texts.sort();
    texts
}

#[test]
#[ignore = "slow"]
fn truncated_file_gives_a_valid_cluster_or_errors() {
    for text in example_texts() {
        for end in (0..text.len()).filter(|&end| text.is_char_boundary(end)).step_by(7) {
            assert_valid_cluster_or_errors(&text[..end]);
        }
    }
}

#[test]
fn file_with_a_line_removed_gives_a_valid_cluster_or_errors() {
    for text in example_texts() {
        let lines: Vec<&str> = text.lines().collect();
        for left_out in 0..lines.len() {
            let rest = lines.iter().enumerate().filter(|(index, _)| *index != left_out).map(|(_, line)| *line);
            assert_valid_cluster_or_errors(&rest.collect::<Vec<_>>().join("\n"));
        }
    }
}

/// Errors and notes quote the input, so long values must be truncated.
#[test]
#[ignore = "slow"]
fn no_message_quotes_a_long_value_in_full() {
    const LONG: usize = 20_000;
    let value = "x".repeat(LONG);
    for text in example_texts() {
        for (at, _) in text.match_indices(": ") {
            let rest = &text[at + 2..];
            let length = rest.find(['\n', ',', '}', ']', '#']).unwrap_or(rest.len());
            if length == 0 || rest.starts_with(['[', '{', '|', '>', '&', '*']) {
                continue;
            }
            let long = format!("{}{value}{}", &text[..at + 2], &rest[length..]);
            let messages = match parse(Path::new("cluster.yaml"), &long) {
                Ok(file) => file.notes.iter().map(|note| note.field.clone() + &note.text).collect::<Vec<_>>(),
                Err(errors) => errors.0.iter().map(ToString::to_string).collect(),
            };
            let longest = messages.iter().max_by_key(|line| line.len()).map_or("", String::as_str);
            assert!(longest.len() < 2_000, "{}", &longest[..400]);
        }
    }
}

proptest! {
    #[test]
    fn any_text_is_handled(text in "\\PC{0,400}") {
        assert_valid_cluster_or_errors(&text);
    }

    #[test]
    fn any_bytes_are_handled(bytes in proptest::collection::vec(any::<u8>(), 0..400)) {
        assert_valid_cluster_or_errors(&String::from_utf8_lossy(&bytes));
    }

    #[test]
    fn yaml_like_noise_is_handled(text in "([-?:,\\[\\]{}#&*!|>'\"%@` \\n\\t~a-c0-9<$]{0,6}){0,60}") {
        assert_valid_cluster_or_errors(&text);
    }

    #[test]
    fn file_with_random_edits_is_handled(
        which in any::<prop::sample::Index>(),
        changes in proptest::collection::vec((any::<prop::sample::Index>(), "[-\\PC\\n\\[\\]{}:&*~0-9]{0,4}", 0usize..6), 1..6),
    ) {
        let texts = example_texts();
        let mut text: Vec<char> = which.get(&texts).chars().collect();
        for (place, inserted, removed) in changes {
            let start = place.index(text.len().max(1)).min(text.len());
            let end = (start + removed).min(text.len());
            text.splice(start..end, inserted.chars());
        }
        assert_valid_cluster_or_errors(&text.into_iter().collect::<String>());
    }

    #[test]
    fn file_with_a_replaced_value_is_handled(
        which in any::<prop::sample::Index>(),
        line in any::<prop::sample::Index>(),
        value in prop::sample::select(vec![
            "null", "-1", "1e99", "[]", "{}", "\"\"", "99999999999999999999", "0.5", "true", "[null]", "{a: b}", "- a", "eu-west-1a",
            "${X}", "*x", "&x 1", "!Ref x", "subnet-1", "us-west-2-lax-1a", "m5.large", "| x", "'", "1.3",
        ]),
    ) {
        let texts = example_texts();
        let mut lines: Vec<String> = which.get(&texts).lines().map(str::to_owned).collect();
        let index = line.index(lines.len());
        if let Some((key, _)) = lines[index].clone().split_once(": ") {
            lines[index] = format!("{key}: {value}");
        }
        assert_valid_cluster_or_errors(&lines.join("\n"));
    }
}
