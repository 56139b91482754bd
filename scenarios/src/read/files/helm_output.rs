//! Blanks out the text that Helm and kubectl print around manifests: log lines, a dry run's header, and a chart's
//! notes.

/// The prefixes of log lines. Helm 4 prints the first two to stdout when it pulls an OCI chart.
const LOG_PREFIXES: [&str; 8] =
    ["Pulled: ", "Digest: ", "WARNING: ", "Warning: ", "Release \"", "level=", "time=20", "Flag --"];

/// The section of Helm's output that the next line belongs to.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum Section {
    #[default]
    Manifests,
    /// The release header of a dry run, which starts at `NAME:`. With `--debug`, it includes the chart's values.
    Header,
    /// The chart's notes, which start at `NOTES:`.
    Notes,
}

impl Section {
    /// Returns `line` if it belongs to a manifest. Any other line is replaced by an empty line or a document separator,
    /// which preserves the line numbers.
    pub fn keep_or_blank_line<'l>(&mut self, line: &'l str) -> &'l str {
        let begins_manifest = || ["# Source: ", "apiVersion: ", "kind: "].iter().any(|start| line.starts_with(start));
        let next = match line.trim_end() {
            _ if *self == Section::Manifests && line.starts_with([' ', '-']) => return line,
            "HOOKS:" | "MANIFEST:" => Section::Manifests,
            "NOTES:" => Section::Notes,
            _ if line.starts_with("NAME: ") && *self == Section::Manifests => Section::Header,
            _ if line.starts_with("LAST DEPLOYED: ") => Section::Header,
            _ if *self == Section::Notes && begins_manifest() => {
                *self = Section::Manifests;
                return line;
            }
            _ if *self != Section::Manifests || is_log_line(line) => return "\n",
            _ => return line,
        };
        *self = next;
        "---\n"
    }
}

fn is_log_line(line: &str) -> bool {
    let first = line.split([' ', ':']).next().unwrap_or_default();
    // `coalesce.go:237: warning: ...` from Go's log package, and `W1225 10:00:00.000000 ...` from klog.
    let is_go_log = first.ends_with(".go") && line[first.len()..].starts_with(':');
    let is_klog = first.len() == 5 && first.strip_prefix(['I', 'W']).is_some_and(|day| day.parse::<u16>().is_ok());
    is_go_log || is_klog || LOG_PREFIXES.iter().any(|start| line.starts_with(start))
}

/// Applies [`Section::keep_or_blank_line`] to every line of a text.
pub(crate) fn extract_manifests(text: &str) -> String {
    let mut section = Section::default();
    text.split_inclusive('\n').map(|line| section.keep_or_blank_line(line)).collect()
}
