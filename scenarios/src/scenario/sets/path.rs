//! The paths of `--set`: names joined by dots. A name that has a dot of its own stands in quotes, or has a backslash before
//! the dot, as in helm. Places in a list may be written as `faults[0]` or `faults.0`.

/// The parts of a path; none of a path that is empty.
pub(crate) fn segments(path: &str) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut quote = None;
    let mut letters = path.chars().peekable();
    while let Some(letter) = letters.next() {
        let part = parts.last_mut().expect("there is one from the start");
        match (letter, quote) {
            (_, Some(open)) if letter == open => quote = None,
            (_, Some(_)) => part.push(letter),
            ('"' | '\'', None) => quote = Some(letter),
            ('\\', None) => part.extend(letters.next()),
            ('.' | '[', None) => parts.push(String::new()),
            (']', None) if letters.peek().is_none_or(|next| matches!(next, '.' | '[')) => {}
            (letter, None) => part.push(letter),
        }
    }
    parts.retain(|part| !part.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_falls_apart_at_its_dots() {
        for (path, parts) in [
            ("nodes", ["nodes"].as_slice()),
            ("deployments.web.replicas", &["deployments", "web", "replicas"]),
            ("deployments.\"web.v2\".replicas", &["deployments", "web.v2", "replicas"]),
            ("deployments.web\\.v2.replicas", &["deployments", "web.v2", "replicas"]),
            ("faults[0].at", &["faults", "0", "at"]),
            ("a[0][1]", &["a", "0", "1"]),
            ("", &[]),
        ] {
            assert_eq!(segments(path), parts, "{path}");
        }
    }
}
