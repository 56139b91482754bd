//! Adds accepted weaknesses to the text of a limits file, and leaves the rest of that text as it is.

use toml::de::{DeTable, DeValue};

const HEADER: &str = "[service_limits.accepted]";

/// Returns `text` with an entry for each of `names` that it lacks, and the number of those entries.
///
/// # Errors
/// Returns the problem if `text` is not TOML, or defines the accepted weaknesses in a form that takes no new lines.
pub fn with_accepted_weaknesses(text: &str, names: &[&str], reason: &str) -> Result<(String, usize), String> {
    let known = accepted_names(text).map_err(|problem| format!("expected a TOML file: {problem}"))?;
    let new: Vec<&&str> = names.iter().filter(|name| known.iter().all(|known| known != **name)).collect();
    if new.is_empty() && !text.is_empty() {
        return Ok((text.to_owned(), 0));
    }
    let end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    // A JSON string is also a basic string of TOML.
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    let entries: String = new.iter().map(|name| format!("{} = {}{end}", quoted(name), quoted(reason))).collect();
    let mut lines: Vec<String> = text.split_inclusive('\n').map(str::to_owned).collect();
    lines.last_mut().filter(|last| !last.ends_with('\n')).into_iter().for_each(|last| last.push_str(end));
    match lines.iter().position(|line| line.trim_start_matches(['\u{feff}', ' ', '\t']).starts_with(HEADER)) {
        Some(header) => lines.insert(header + 1, entries),
        None => lines.push(format!("{}{HEADER}{end}{entries}", if text.is_empty() { "" } else { end })),
    }
    let extended = lines.concat();
    match accepted_names(&extended) {
        Ok(all) if all.len() == known.len() + new.len() => Ok((extended, new.len())),
        _ => Err(format!("expected service_limits as tables, with the accepted weaknesses under {HEADER}")),
    }
}

fn accepted_names(text: &str) -> Result<Vec<String>, String> {
    let document = DeTable::parse(text).map_err(|error| error.message().to_owned())?;
    let limits = document.get_ref().get("service_limits").and_then(|limits| limits.get_ref().get("accepted"));
    Ok(match limits.map(|accepted| accepted.get_ref()) {
        Some(DeValue::Table(accepted)) => accepted.keys().map(|name| name.get_ref().to_string()).collect(),
        _ => Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_join_the_existing_table_and_keep_comments_and_line_ends() {
        let text =
            "\u{feff}[service_limits.accepted] # ours\r\nold = 'ADR 12'\r\n[service_limits.services]\r\nweb = '5s'";
        let (extended, added) = with_accepted_weaknesses(text, &["old", "a:b/\"c\""], "later").expect("valid TOML");
        assert_eq!(added, 1);
        assert_eq!(extended, text.replace("old =", "\"a:b/\\\"c\\\"\" = \"later\"\r\nold =") + "\r\n");
    }

    #[test]
    fn file_without_the_table_gets_one() {
        let (extended, _) =
            with_accepted_weaknesses("[service_limits]\nother = '5m'", &["a"], "b").expect("valid TOML");
        assert_eq!(extended, "[service_limits]\nother = '5m'\n\n[service_limits.accepted]\n\"a\" = \"b\"\n");
    }

    #[test]
    fn inline_tables_and_other_formats_are_refused() {
        for text in ["service_limits = { accepted = { old = 'x' } }", "service_limits = true", "kind: Deployment"] {
            assert!(with_accepted_weaknesses(text, &["a"], "b").is_err(), "{text}");
        }
    }
}
