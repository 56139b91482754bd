//! The statements of a run or a study, as `result.json` stores them: what is wrong, how bad it is, and what to do.
//!
//! Each statement has a [`Topic`], which gives its part of the answer, and a [`Place`]. `answer::composition` arranges
//! them for the terminal, Markdown and the page. The texts are not escaped.

use crate::results::VerdictStatus;
use crate::results::sentence_format::format_sentence;
use serde::{Deserialize, Serialize};
use sim_eks::list_format::{ListStyle, short_list};

/// A list of names is given in full up to this many names, and up to this many characters.
const LISTED_NAMES_MAX: usize = 8;
const NAME_LIST_LENGTH_MAX: usize = 220;

/// The key results of a run or a study, as the short summary and the top of the HTML report show them.
///
/// [`Report::view`](crate::diagnosis::Report::view) and [`StudyResult::view`](crate::results::StudyResult::view) build a view.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct View(pub(crate) ShortAnswer);

/// The contents of a [`View`]. `result.json` stores them as `short_answer`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ShortAnswer {
    /// The overall verdict, if the result has one.
    pub verdict: Option<VerdictStatus>,
    /// The sentences that say what is wrong and how bad it is, without the verdict and without final periods. The
    /// first is the headline, and must be true alone.
    pub conclusion: Vec<String>,
    /// The main figures, each with its caption. They are stored for the programs that read them.
    pub figures: Vec<(String, String)>,
    /// The tables, each with few enough columns for a terminal.
    pub tables: Vec<Table>,
    /// The causes, the most harmful first.
    pub problems: Vec<Problem>,
    /// The recommended changes.
    pub actions: Vec<Action>,
    /// Everything else, in the order in which it was added.
    pub remarks: Vec<Remark>,
    /// What each incident does. Only the page shows this table.
    pub incidents: Option<Table>,
    /// What the verdict says nothing about, as short noun phrases.
    pub not_covered: Vec<String>,
    /// What the study suggests doing next, the best first. The command line makes `next_command` of it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub next_steps: Vec<NextStep>,
    /// The command to run next.
    pub next_command: Option<String>,
    /// The sentences that introduce `next_command`, or that say what to do instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_note: Option<String>,
    /// The sentence that says what would decide an OPEN verdict.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deciding_step: Option<String>,
    /// The user's input files.
    pub input_files: String,
    /// The hash of what was simulated.
    pub input_hash: String,
    /// The number of sentences in `answer` that this answer accounts for.
    pub covered_sentences: usize,
}

/// A step that can follow a study, on the same input. Steps lead towards `advise` and `audit`, which lead only to a
/// patch or an acceptance, so that no chain of them loops.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NextStep {
    /// Run these commands, which fetch missing input, and repeat the study.
    Prepare(Vec<String>),
    /// Apply the patch, if one is written.
    ApplyPatch,
    /// Repeat the study with fixes and `--patch`.
    WritePatch,
    /// The same with `--only`, for a question.
    ChoosePatch(String),
    /// `ekssim run` with the settings that the study has chosen.
    Run(Vec<String>),
    /// `ekssim advise` with further settings.
    Advise(Vec<String>),
    /// `ekssim audit`.
    Audit,
    /// Repeat the study with the settings of its fix.
    Confirm(Vec<String>),
    /// Make the change that the answer gives, for which there is no patch.
    Edit,
    /// Repeat the audit with `--accept-all`.
    AcceptWeaknesses,
    /// Repeat `diff` with `--accept` for each of these names.
    AcceptChanges(Vec<String>),
    /// A lower growth. Only stored results have this and the next step, and neither is offered.
    AcceptGrowth(String),
    /// Settings that relax the missed targets.
    RelaxTargets(Vec<String>),
}

/// Where a statement appears. `result.json` calls this its `weight`, of which earlier releases had four.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Place {
    /// In the answer, which every format opens with.
    #[default]
    #[serde(rename = "essential", alias = "important")]
    Answer,
    /// Among the details that follow on the page.
    #[serde(rename = "background", alias = "useful")]
    Details,
}

impl Place {
    /// Returns [`Place::Answer`] if `condition` holds.
    pub fn answer_if(condition: bool) -> Place {
        if condition { Place::Answer } else { Place::Details }
    }
}

/// A table whose first column names the rows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Table {
    /// What a row stands for, such as `service`.
    pub noun: String,
    /// The heading of each column, and whether the column holds numbers. A table of sentences has an empty heading.
    pub columns: Vec<(String, bool)>,
    /// The rows.
    pub rows: Vec<TableRow>,
    /// The sentences below the rows.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub note: String,
}

/// A row of a [`Table`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TableRow {
    /// The row's own verdict.
    pub verdict: Option<VerdictStatus>,
    /// Whether the study recommends this row.
    pub is_chosen: bool,
    /// A text for each column.
    pub cells: Vec<String>,
    /// Where the row appears.
    #[serde(rename = "weight")]
    pub place: Place,
    /// Whether the row is in the answer. It is stored for the programs that read it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_required: bool,
    /// How many things the row stands for besides its first. Only earlier releases have such rows.
    pub folded: usize,
}

/// A cause with its harm.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Problem {
    /// A phrase that names the cause.
    pub title: String,
    /// The file and line to change, if known.
    pub source: String,
    /// The sentences on the harm, each duration with its incident.
    pub harm: String,
}

/// A recommended change. A text is empty if it is unknown.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Action {
    /// The change, as an instruction.
    pub text: String,
    /// The cost, such as `at no extra cost`.
    pub cost: String,
    /// Whether it is known to cost nothing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_free: bool,
    /// The drawback, and what to check first.
    pub check: String,
    /// The services that the change helps.
    pub protects: String,
    /// The harm without the changes.
    pub before: String,
    /// The harm with all recommended changes.
    pub after: String,
    /// Where the change appears.
    #[serde(rename = "weight")]
    pub place: Place,
    /// The index of the first problem that the change addresses.
    pub problem: Option<usize>,
}

/// A few whole sentences on one topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Remark {
    /// What the remark is about.
    pub topic: Topic,
    /// The sentences.
    pub text: String,
    /// Where the remark appears.
    #[serde(rename = "weight")]
    pub place: Place,
    /// The index of the problem that the remark belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<usize>,
}

/// The subject of a remark, in display order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Topic {
    /// The fault, change or rise in load without which there is less harm.
    Trigger,
    /// An object that is still needed after a change, but is gone.
    Broken,
    /// The success rate and latency of application requests.
    Requests,
    /// The cause of the verdict.
    Cause,
    /// Services or dependencies that go down.
    Down,
    /// The services that stay within their limits.
    Services,
    /// The availability and latency of the Kubernetes API.
    Api,
    /// What etcd goes through.
    Etcd,
    /// What the pods go through.
    Pods,
    /// An object that a change deletes, with an unknown effect.
    Removed,
    /// The cluster without the recommended changes.
    Today,
    /// The load that was planned for.
    Load,
    /// The spare capacity.
    Margin,
    /// The control plane tier that the cluster needs.
    Tier,
    /// A further finding.
    Also,
    /// Harm that needs two failures, or the loss of a node group.
    Rarer,
    /// A remedy that is no [`Action`]. The actions come right before the remarks of this topic.
    Fix,
    /// The edit that applies a recommendation.
    Change,
    /// The result with all actions.
    After,
    /// What the actions leave.
    Left,
    /// A change that helps, but that only the owner can tell is safe.
    Question,
    /// The targets and the limits of the services, and who set them.
    Limits,
    /// The scenario, its runs and its alternatives.
    Tested,
    /// The environment, the limits file and the rendered sources.
    Input,
    /// A weakness that the team accepts, with its reason.
    Accepted,
    /// A caveat on the verdict.
    But,
    /// A value that may decide the verdict, and that the user should verify.
    Check,
    /// A problem in the input or in the runs.
    Warning,
    /// A guess about the traffic.
    Assumed,
    /// How many assumptions were tested without changing the verdict.
    Trust,
}

impl Topic {
    /// Returns whether the topic is about the actions and what they leave.
    pub(crate) fn is_about_actions(self) -> bool {
        (Topic::Fix..=Topic::Question).contains(&self)
    }

    /// Returns whether a remark of this topic could invalidate the verdict.
    pub(crate) fn is_caveat(self) -> bool {
        (Topic::But..=Topic::Assumed).contains(&self) || matches!(self, Topic::Broken | Topic::Removed)
    }
}

impl ShortAnswer {
    /// Creates an answer that has only its conclusion.
    pub(crate) fn new(verdict: Option<VerdictStatus>, conclusion: impl IntoIterator<Item = String>) -> ShortAnswer {
        ShortAnswer { verdict, conclusion: conclusion.into_iter().collect(), ..ShortAnswer::default() }
    }

    /// Says what would decide an OPEN verdict. `step` is an imperative in lower case.
    pub fn decide_by(&mut self, step: &str) {
        self.deciding_step = Some(format!("To get a verdict, {step}."));
    }

    /// Adds a remark.
    pub(crate) fn add(&mut self, topic: Topic, place: Place, text: impl Into<String>) {
        self.remarks.push(Remark { topic, text: text.into(), place, problem: None });
    }

    /// Adds a table without its empty columns, unless it has no rows.
    pub fn add_table(&mut self, mut table: Table) {
        for row in &mut table.rows {
            row.is_required = row.place == Place::Answer;
        }
        self.tables.extend(table.without_empty_columns());
    }

    /// Returns the conclusion as one paragraph.
    pub(crate) fn conclusion_text(&self) -> String {
        self.conclusion.iter().map(|sentence| format_sentence(sentence)).collect::<Vec<_>>().join(" ")
    }
}

impl Table {
    /// Creates a table. `numbers` has the indices of the columns that hold numbers.
    pub fn new(noun: &str, headings: &[&str], numbers: std::ops::Range<usize>, rows: Vec<TableRow>) -> Table {
        let columns = headings.iter().enumerate().map(|(at, heading)| ((*heading).to_owned(), numbers.contains(&at)));
        Table { noun: noun.to_owned(), columns: columns.collect(), rows, note: String::new() }
    }

    /// Removes the columns that have no text. Returns `None` if there are no rows.
    pub(crate) fn without_empty_columns(mut self) -> Option<Table> {
        for column in (1..self.columns.len()).rev() {
            if self.rows.iter().all(|row| row.cells.get(column).is_some_and(String::is_empty)) {
                self.columns.remove(column);
                self.rows.iter_mut().for_each(|row| _ = row.cells.remove(column));
            }
        }
        (!self.rows.is_empty()).then_some(self)
    }

    pub(crate) fn has_headings(&self) -> bool {
        self.columns.iter().any(|(heading, _)| !heading.is_empty())
    }
}

impl TableRow {
    /// Creates a row.
    pub fn new(verdict: Option<VerdictStatus>, place: Place, cells: Vec<String>) -> TableRow {
        TableRow { verdict, place, cells, ..TableRow::default() }
    }

    /// Returns the text of a cell. An arrow marks the recommended row.
    pub(crate) fn text(&self, column: usize) -> String {
        let mark = if self.is_chosen && column == 0 { "→ " } else { "" };
        format!("{mark}{}", crate::results::text::harmless(self.cells.get(column).map_or("", String::as_str)))
    }
}

impl Problem {
    /// Returns the title with the source.
    pub(crate) fn heading(&self) -> String {
        if self.source.is_empty() { self.title.clone() } else { format!("{} ({})", self.title, self.source) }
    }
}

/// Lists names as `a, b and c`. Of a very long list, it gives the first two and counts the others.
pub fn format_names(names: &[impl AsRef<str>]) -> String {
    list_or_count(names, |names| names.iter().map(|name| name.as_ref().to_owned()).collect())
}

/// Like [`format_names`], but gives a shared namespace once: `shop/{web, api} and kube-system/coredns`. The detailed
/// output does not use it, so that it can be searched for a name.
pub fn format_grouped_names(names: &[impl AsRef<str>]) -> String {
    list_or_count(names, group_by_namespace)
}

fn list_or_count<T>(names: &[T], to_items: fn(&[T]) -> Vec<String>) -> String {
    let fits = |items: &Vec<String>| names.len() <= 3 || items.join(", ").len() <= NAME_LIST_LENGTH_MAX;
    match (names.len() <= LISTED_NAMES_MAX).then(|| to_items(names)).filter(fits) {
        Some(items) => short_list(items, usize::MAX, ListStyle::And),
        None => format!("{} and {} others", to_items(&names[..2]).join(", "), names.len() - 2),
    }
}

fn group_by_namespace(names: &[impl AsRef<str>]) -> Vec<String> {
    let mut groups: Vec<(Option<&str>, Vec<&str>)> = Vec::new();
    for name in names.iter().map(AsRef::as_ref) {
        let parts = name.split_once('/').filter(|_| !name.contains(' '));
        let (namespace, rest) = parts.map_or((None, name), |(namespace, rest)| (Some(namespace), rest));
        match groups.iter_mut().find(|(known, _)| namespace.is_some() && *known == namespace) {
            Some((_, members)) => members.push(rest),
            None => groups.push((namespace, vec![rest])),
        }
    }
    let format = |(namespace, members): (Option<&str>, Vec<&str>)| match (namespace, &members[..]) {
        (Some(namespace), [only]) => format!("{namespace}/{only}"),
        (Some(namespace), _) => format!("{namespace}/{{{}}}", members.join(", ")),
        (None, _) => members.concat(),
    };
    groups.into_iter().map(format).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_share_their_namespace_and_are_never_cut() {
        assert_eq!(format_grouped_names(&["shop/web", "dns", "shop/api", "ops/ci"]), "shop/{web, api}, dns and ops/ci");
        let many: Vec<String> = (1..=31).map(|number| format!("apps/redis-{number}")).collect();
        assert_eq!(format_grouped_names(&many), "apps/{redis-1, redis-2} and 29 others");
    }
}
