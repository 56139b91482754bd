//! Rewrites two forms that Terraform accepts and `hcl-edit` rejects.

/// What encloses a character.
#[derive(Clone, Copy, PartialEq)]
enum Context {
    Quotes,
    /// A block or an object, in which a line break ends an item.
    Items,
    /// Any other brackets.
    Expression,
}

/// Replaces the line breaks and comments that end nothing, as in a `for` expression, with as many spaces.
pub(super) fn with_joined_lines(text: &str) -> String {
    let (mut joined, mut rest, mut contexts) = (String::new(), text, Vec::new());
    while let Some(first) = rest.chars().next() {
        let context = contexts.last().copied().unwrap_or(Context::Items);
        let trivia = if context == Context::Quotes { 0 } else { trivia_length(rest) };
        let mut length = first.len_utf8();
        match (context, first) {
            _ if trivia > 0 => length = trivia,
            (Context::Quotes, '\\') => length += rest[1..].chars().next().map_or(0, char::len_utf8),
            (Context::Quotes, _) if rest.starts_with("$${") || rest.starts_with("%%{") => length = 3,
            (Context::Quotes, '$' | '%') if rest[1..].starts_with('{') => {
                contexts.push(Context::Expression);
                length = 2;
            }
            (Context::Quotes, '"') => _ = contexts.pop(),
            (Context::Quotes, _) => {}
            (_, '"') => contexts.push(Context::Quotes),
            (_, '<') if rest.starts_with("<<") => length = heredoc_length(rest),
            (_, '{') if !starts_with_for(&rest[1..]) => contexts.push(Context::Items),
            (_, '{' | '[' | '(') => contexts.push(Context::Expression),
            (_, '}' | ']' | ')') => _ = contexts.pop(),
            _ => {}
        }
        if trivia > 0 && context == Context::Expression {
            joined += &" ".repeat(length)
        } else {
            joined += &rest[..length]
        }
        rest = &rest[length..];
    }
    joined
}

/// Returns the length of the white space and comments that a text starts with.
fn trivia_length(text: &str) -> usize {
    let mut rest = text.trim_ascii_start();
    while let Some((_, end)) =
        [("#", "\n"), ("//", "\n"), ("/*", "*/")].iter().find(|(start, _)| rest.starts_with(start))
    {
        rest = rest.split_once(end).unwrap_or_default().1.trim_ascii_start();
    }
    text.len() - rest.len()
}

fn starts_with_for(text: &str) -> bool {
    let mut words = text[trivia_length(text)..].strip_prefix("for").into_iter();
    words.any(|rest| trivia_length(rest) > 0 && !rest.trim_start().starts_with('='))
}

fn heredoc_length(text: &str) -> usize {
    let (delimiter, mut length) = (text.lines().next().unwrap_or_default().trim_start_matches(['<', '-']).trim(), 0);
    for line in text.split_inclusive('\n') {
        length += line.len();
        if line.trim() == delimiter {
            break;
        }
    }
    length
}

/// Puts the repeated key of an object at `offset` in parentheses, so that the parser takes it for another one.
pub(super) fn with_distinct_key(text: &str, offset: usize) -> Option<String> {
    let (before, rest) = text.split_at_checked(offset + trivia_length(text.get(offset..)?))?;
    let is_name = !rest.starts_with(['"', '(']);
    let mut ends = rest.match_indices(['=', ':']).map(|(at, _)| at).take(16);
    let (key, after) = rest.split_at(ends.find(|at| hcl_edit::parser::parse_expr(rest[..*at].trim_end()).is_ok())?);
    let quote = if is_name { "\"" } else { "" };
    Some(format!("{before}({quote}{}{quote}){after}", key.trim_end()))
}
