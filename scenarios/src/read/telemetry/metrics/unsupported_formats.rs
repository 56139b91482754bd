//! Error messages for metrics in unsupported formats.

const API_RESPONSE_ERROR: &str = "found a reply of the Prometheus API, which does not say what was queried; run: ekssim snapshot \
     --prometheus URL -o DIR";
const TEXT_FORMAT_ERROR: &str = "found metrics in the Prometheus text format, which is read only for the API server; query the server that \
     scrapes them: ekssim snapshot --prometheus URL -o DIR";

/// Returns an error message if a file starts like a Prometheus API response or the Prometheus text format.
pub(crate) fn unsupported_format_error(start: &str) -> Option<&'static str> {
    let head: String = start.chars().filter(|letter| !letter.is_whitespace()).take(200).collect();
    let is_reply = ["{\"status\":\"success\"", "{\"status\":\"error\"", "{\"data\":{\"result", "{\"resultType\":"];
    if is_reply.iter().any(|reply| head.starts_with(reply)) && !start.contains("\"apiVersion\"") {
        return Some(API_RESPONSE_ERROR);
    }
    let mut lines = start.lines().map(str::trim).filter(|line| !line.is_empty());
    let has_metadata_comment = ["# HELP ", "# TYPE "].iter().any(|comment| start.trim_start().starts_with(comment));
    lines
        .find(|line| !line.starts_with('#'))
        .is_some_and(|line| is_sample(line, has_metadata_comment))
        .then_some(TEXT_FORMAT_ERROR)
}

/// Returns whether a line is a Prometheus sample: `name{labels} value`, with an optional timestamp. A line without
/// labels is accepted only if the file starts with `# HELP` or `# TYPE` (`has_metadata_comment`).
fn is_sample(line: &str, has_metadata_comment: bool) -> bool {
    let is_name = |name: &str| {
        name.ends_with(char::is_alphanumeric) && name.chars().all(|it| it.is_ascii_alphanumeric() || "_:".contains(it))
    };
    let parts = match line.split_once('{') {
        Some((name, rest)) => rest.rsplit_once("} ").map(|(_, values)| (name, values)),
        None => line.split_once(' ').filter(|_| has_metadata_comment),
    };
    parts.is_some_and(|(name, values)| is_name(name) && values.split(' ').all(|it| it.parse::<f64>().is_ok()))
}
