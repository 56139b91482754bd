//! The functions of strings. A placeholder survives those that only tidy a name, and makes the others unknown.

use super::{encoding, format};
use crate::unknown::{Outcome, Reason, Stop};
use crate::value::{BYTES_PER_ELEMENT, Value, check_size, fields_of};
use regex_lite::{Captures, Regex, RegexBuilder};

pub(super) fn call(name: &str, arguments: &[Value]) -> Outcome<Value> {
    Ok(match (name, arguments) {
        ("lower", [it]) => it.text()?.to_lowercase().into(),
        ("upper", [it]) => it.text()?.to_uppercase().into(),
        ("title", [it]) => title(&it.text()?).into(),
        ("chomp", [it]) => it.text()?.trim_end_matches(['\r', '\n']).into(),
        ("trimspace", [it]) => it.text()?.trim().into(),
        ("trim", [it, letters]) => {
            let letters = std::collections::BTreeSet::from_iter(letters.exact_text()?.chars());
            it.text()?.trim_matches(|it| letters.contains(&it)).into()
        }
        ("trimprefix" | "trimsuffix", [it, part]) => {
            let (text, part) = (it.text()?, part.text()?);
            if name == "trimprefix" { text.strip_prefix(&*part) } else { text.strip_suffix(&*part) }
                .unwrap_or(&text)
                .into()
        }
        ("startswith", [it, part]) => it.exact_text()?.starts_with(&*part.exact_text()?).into(),
        ("endswith", [it, part]) => it.exact_text()?.ends_with(&*part.exact_text()?).into(),
        ("strcontains", [it, part]) => it.exact_text()?.contains(&*part.exact_text()?).into(),
        ("strrev", [it]) => String::from_iter(it.exact_text()?.chars().rev()).into(),
        ("substr", [it, offset, length]) => substring(it, offset.integer()?, length.integer()?)?,
        ("indent", [width, it]) => {
            check_length(width.count()?, 1)?;
            replace(&it.text()?, "\n", &format!("\n{}", " ".repeat(width.count()?)))?.into()
        }
        ("replace", [it, old, new]) => replace(&it.text()?, &old.exact_text()?, &new.text()?)?.into(),
        ("join", [separator, lists @ ..]) if !lists.is_empty() => {
            let items = lists.iter().map(Value::items).collect::<Outcome<Vec<_>>>()?.concat();
            check_length(items.len(), separator.text()?.len())?;
            items.iter().map(Value::text).collect::<Outcome<Vec<_>>>()?.join(&separator.text()?).into()
        }
        ("split", [separator, it]) => {
            let separator = separator.exact_text()?;
            // No ID has a comma, so a joined list of them can be split again.
            let is_list = &*separator == "," && !it.text()?.contains(crate::unknown::SECRET);
            let text = if is_list { it.text()? } else { it.exact_text()? };
            let parts = || text.split(&*separator).filter(|part| !separator.is_empty() || !part.is_empty());
            check_size(parts().count())?;
            Value::list(parts().map(Value::from).collect())
        }
        ("regex" | "regexall", [pattern, it]) => {
            let text = it.exact_text()?;
            let regex = compile(&pattern.exact_text()?)?;
            let mut matches = regex.captures_iter(&text).map(|found| groups(&regex, &found));
            match name {
                "regex" => matches.next().ok_or(Stop::error("the pattern does not match"))??,
                _ => Value::list(matches.collect::<Outcome<_>>()?),
            }
        }
        ("basename", [it]) => {
            let path = it.exact_text()?;
            path.split('/').rfind(|it| !it.is_empty()).unwrap_or(if path.is_empty() { "." } else { "/" }).into()
        }
        ("dirname", [it]) => directory_of(&it.exact_text()?).into(),
        ("format", [pattern, values @ ..]) => format::format(&pattern.text()?, values)?.into(),
        ("formatlist", [pattern, values @ ..]) => format::format_list(&pattern.text()?, values)?,
        _ => return encoding::call(name, arguments),
    })
}

/// Checks the size of a text before it is built.
pub(super) fn check_length(count: usize, bytes: usize) -> Outcome<()> {
    check_size(count.saturating_mul(bytes) / BYTES_PER_ELEMENT)
}

fn title(text: &str) -> String {
    let (mut result, mut is_in_word) = (String::new(), false);
    for letter in text.chars() {
        if is_in_word {
            result.push(letter)
        } else {
            result.extend(letter.to_uppercase())
        }
        is_in_word = letter.is_alphanumeric() || letter == '_';
    }
    result
}

fn substring(value: &Value, offset: i64, length: i64) -> Outcome<Value> {
    // Names are cut to the length that AWS allows.
    if offset == 0 && length > 0 && Reason::of_placeholder(&value.text()?).is_some() {
        return Ok(value.clone());
    }
    let text = value.exact_text()?;
    let start = if offset < 0 { (text.chars().count() as i64 + offset).max(0) } else { offset };
    Ok(String::from_iter(text.chars().skip(start as usize).take(usize::try_from(length).unwrap_or(usize::MAX))).into())
}

fn replace(text: &str, old: &str, new: &str) -> Outcome<String> {
    let Some(pattern) = old.strip_prefix('/').and_then(|it| it.strip_suffix('/')) else {
        check_length(text.matches(old).count(), new.len())?;
        return Ok(text.replace(old, new));
    };
    let regex = compile(pattern)?;
    check_length(text.len() + 1, new.len())?;
    let result = regex.replace_all(text, new).into_owned();
    match Reason::of_placeholder(text) {
        Some(reason) if Reason::of_placeholder(&result).is_none() => Err(reason.into()),
        _ => Ok(result),
    }
}

/// Go accepts some patterns that this library does not, so a rejected one is no error that `try` could catch.
fn compile(pattern: &str) -> Outcome<Regex> {
    let regex = RegexBuilder::new(pattern).size_limit(64 << 10).build();
    regex.map_err(|_| Stop::limit("a regular expression is invalid, or is not supported"))
}

fn groups(regex: &Regex, found: &Captures<'_>) -> Outcome<Value> {
    let values = found.iter().skip(1).map(|group| group.map_or_else(Value::null, |it| it.as_str().into()));
    let names = Vec::from_iter(regex.capture_names().flatten().map(str::to_owned));
    match (found.len() - 1, names.len()) {
        (0, _) => Ok(found[0].into()),
        (_, 0) => Ok(Value::tuple(values.collect())),
        (all, named) if all == named => Ok(Value::object(fields_of(names.into_iter().zip(values)))),
        _ => Err(Stop::error("expected names for all groups of the pattern, or for none")),
    }
}

fn directory_of(path: &str) -> String {
    let (root, mut names) = (if path.starts_with('/') { "/" } else { "" }, Vec::new());
    for name in path.rsplit_once('/').unwrap_or_default().0.split('/') {
        match name {
            "" | "." => {}
            ".." if !root.is_empty() || names.last().is_some_and(|it| *it != "..") => _ = names.pop(),
            _ => names.push(name),
        }
    }
    if root.is_empty() && names.is_empty() { ".".to_owned() } else { root.to_owned() + &names.join("/") }
}
