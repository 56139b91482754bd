//! Substitutes `$NAME` and `${NAME}` placeholders, like `envsubst`.

/// A function that looks up an environment variable by name. Tests use a stub instead of the process environment.
pub type Variables = fn(&str) -> Option<String>;

/// Replaces each placeholder whose variable is set. A placeholder whose variable is unset stays unchanged and is not an
/// error here, because it may be a variable of an embedded shell script. If such a placeholder stands for a required
/// value, the parser reports it later.
pub(crate) fn filled_in(text: &str, variables: Variables) -> String {
    let mut filled = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('$') {
        let (before, from) = rest.split_at(at);
        filled.push_str(before);
        let (placeholder, after) = from.split_at(length_of_placeholder(from));
        let name = placeholder.trim_matches(['$', '{', '}']);
        match variables(name).filter(|_| is_variable_name(name)) {
            Some(value) => filled.push_str(&value),
            None => filled.push_str(placeholder),
        }
        rest = after;
    }
    filled + rest
}

/// Returns the length of the `$NAME` or `${NAME}` at the start of `text`, or 1 for a lone dollar sign.
fn length_of_placeholder(text: &str) -> usize {
    let is_name_char = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let length = |text: &str| text.find(|c| !is_name_char(c)).unwrap_or(text.len());
    match text.strip_prefix("${") {
        Some(name) if name[length(name)..].starts_with('}') => length(name) + 3,
        Some(_) => 1,
        None => 1 + length(&text[1..]),
    }
}

/// Whether `name` is a valid variable name.
pub(crate) fn is_variable_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_placeholder_forms_are_substituted_and_other_text_is_kept() {
        let variables: Variables = |name| match name {
            "REGION" => Some("eu-west-1".to_owned()),
            "N" => Some("3".to_owned()),
            _ => None,
        };
        for (text, filled) in [
            ("region: $REGION\n", "region: eu-west-1\n"),
            ("${REGION}a, ${REGION}b", "eu-west-1a, eu-west-1b"),
            ("min: $N", "min: 3"),
            ("$REGIONS ${OTHER} ${REGION:-x} ${REGION", "$REGIONS ${OTHER} ${REGION:-x} ${REGION"),
            ("costs 5$, $, $$N", "costs 5$, $, $3"),
            ("Größe ${N}€$", "Größe 3€$"),
        ] {
            assert_eq!(filled_in(text, variables), filled, "{text}");
        }
    }
}
