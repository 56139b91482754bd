//! Parses `--set` paths, which are names joined by dots. As in Helm, a dot inside a name must be quoted or escaped with
//! a backslash. A list index is written as `faults[0]` or `faults.0`.

/// Splits a path into its segments. An empty path has none.
pub(crate) fn split_key_path(path: &str) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut quote = None;
    let mut characters = path.chars().peekable();
    while let Some(character) = characters.next() {
        let part = parts.last_mut().expect("`parts` is never empty");
        match (character, quote) {
            (_, Some(open)) if character == open => quote = None,
            (_, Some(_)) => part.push(character),
            ('"' | '\'', None) => quote = Some(character),
            ('\\', None) => part.extend(characters.next()),
            ('.' | '[', None) => parts.push(String::new()),
            (']', None) if characters.peek().is_none_or(|next| matches!(next, '.' | '[')) => {}
            (character, None) => part.push(character),
        }
    }
    parts.retain(|part| !part.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_is_split_at_unquoted_dots() {
        for (path, parts) in [
            ("nodes", ["nodes"].as_slice()),
            ("deployments.web.replicas", &["deployments", "web", "replicas"]),
            ("deployments.\"web.v2\".replicas", &["deployments", "web.v2", "replicas"]),
            ("deployments.web\\.v2.replicas", &["deployments", "web.v2", "replicas"]),
            ("faults[0].at", &["faults", "0", "at"]),
            ("a[0][1]", &["a", "0", "1"]),
            ("", &[]),
        ] {
            assert_eq!(split_key_path(path), parts, "{path}");
        }
    }
}
