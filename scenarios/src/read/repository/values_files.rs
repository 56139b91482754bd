//! Finds the releases of a chart that no Argo CD or Flux object deploys: one for each of its values files.

use super::file_role::{Role, start_of};
use super::folder::{CHART_FILE, file_name, parent};
use super::labels::{Label, SHARED_NAMES, Step, StepKind, has_usual_name, is_sample, usual_name, words};
use super::listing::{File, Listing};
use super::shape::top_levels;
use sim_kernel::{CompactSort, SortedSet};
use std::path::{Path, PathBuf};

/// A file with one of these words is not deployed as it is, or adds nothing to the model.
const UNUSED_WORDS: [&str; 8] = ["example", "examples", "sample", "template", "secret", "secrets", "schema", "tests"];
/// The names of directories that say nothing about which chart their values are for.
const GENERAL_WORDS: &str = "values helm chart charts config configs deploy deployment k8s kubernetes env envs environment \
    environments clusters overlays overrides stages";

#[derive(Clone)]
pub(super) struct ValuesFile {
    pub path: PathBuf,
    /// The words that tell it from the chart's other values files. Those that all releases share have none.
    words: SortedSet<String>,
}

/// Returns the name of a chart, with only the characters that the name of a release may have.
pub(super) fn release_name(chart: &Path) -> String {
    let text = start_of(&chart.join(CHART_FILE), 1 << 16);
    let stated = top_levels(&text).iter().find_map(|top| top.get("name")).map(str::to_owned);
    let name = stated.unwrap_or_else(|| file_name(chart)).to_lowercase();
    let words = Vec::from_iter(name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|it| !it.is_empty()));
    if words.is_empty() { "release".to_owned() } else { words.join("-") }
}

/// Whether the path of a YAML file suggests values.
pub(super) fn may_be_values(listing: &Listing, file: &File) -> bool {
    let steps = Step::of_path(&listing.folders[file.folder].relative(&file.path), StepKind::Values);
    let is_named = [&*file.path, parent(&file.path)].iter().any(|it| file_name(it).to_lowercase().contains("values"));
    file.role == Role::OtherYaml
        && !file_name(&file.path).starts_with('.')
        && (is_named
            || Label::of_path(&steps).is_some()
            || steps.iter().any(|it| has_usual_name(&it.name))
            || file.path.with_file_name(CHART_FILE).is_file())
}

struct LocalChart<'l> {
    directory: &'l Path,
    names: [String; 2],
    keys: SortedSet<String>,
}

fn keys_of(path: &Path) -> SortedSet<String> {
    top_levels(&start_of(path, 1 << 20)).iter().flat_map(|top| &top.0).map(|(key, _)| (*key).to_owned()).collect()
}

/// Whether a file looks like values with which a chart is deployed. A script may give them to a chart that is elsewhere.
pub(super) fn may_be_deployed(listing: &Listing, file: &File) -> bool {
    let steps = Step::of_path(&listing.folders[file.folder].relative(&file.path), StepKind::Values);
    let is_unused = is_sample(&steps)
        || steps.last().is_some_and(|it| words(&it.name).last().is_some_and(|word| UNUSED_WORDS.contains(&word)))
        || is_for_chart_testing(&file.path);
    !is_unused && (may_be_values(listing, file) && has_keys_of_a_chart(listing, file) || configures_pods(file))
}

/// Whether a YAML file that is no manifest is named as values, or has the count or the requests of pods as charts take them.
fn configures_pods(file: &File) -> bool {
    let (name, text) = (file_name(&file.path).to_lowercase(), start_of(&file.path, 1 << 20));
    let has_key = |key: &str| {
        let mut lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        lines.any(|line| line.split([' ', '{']).any(|word| word.strip_suffix(':') == Some(key)))
    };
    let is_table = |value: &str| value.trim_start_matches(' ').starts_with(['\r', '\n', '{', '#', '&', '*']);
    let top_keys = keys_of(&file.path);
    let is_named = words(&name).any(|it| it == "values") || parent(&file.path).ends_with("values");
    !name.starts_with('.')
        && (is_named && !top_keys.is_empty()
            || has_key("replicaCount")
            || has_key("resources") && has_key("requests") && text.split("requests:").skip(1).any(is_table)
            || ["image", "replicas"].iter().all(|key| top_keys.contains(*key)))
}

fn is_for_chart_testing(path: &Path) -> bool {
    parent(path).ends_with("ci") && parent(path).with_file_name(CHART_FILE).is_file()
}

/// Whether a file has mostly keys of the values of a chart in the listing. One named as values needs only one.
pub(super) fn has_keys_of_a_chart(listing: &Listing, file: &File) -> bool {
    let keys = keys_of(&file.path);
    let is_named = words(&listing.folders[file.folder].name(&file.path)).any(|word| word == "values");
    listing.with_role(&Role::Chart).any(|chart| {
        let known = keys_of(&chart.path.with_file_name("values.yaml"));
        let shared = keys.intersection(&known).count();
        2 * shared >= keys.len().max(1) || is_named && (shared > 0 || known.is_empty())
    })
}

/// Returns the values files of each of `charts`.
pub(super) fn assign(listing: &Listing, charts: &[&File]) -> Vec<Vec<ValuesFile>> {
    let mut assigned = vec![Vec::new(); charts.len()];
    let charts = Vec::from_iter(charts.iter().map(|file| parent(&file.path)).map(|directory| LocalChart {
        directory,
        names: [release_name(directory), file_name(directory)],
        keys: keys_of(&directory.join("values.yaml")),
    }));
    for file in listing.files.iter().filter(|file| !charts.is_empty() && may_be_values(listing, file)) {
        if parent(&file.path).join(CHART_FILE).is_file() && file.path.ends_with("values.yaml") {
            continue;
        }
        let keys = keys_of(&file.path);
        let fits = Vec::from_iter(charts.iter().map(|chart| chart.fit(&file.path, &keys)));
        let best = fits.iter().flatten().map(|(rank, _)| *rank).max();
        for (index, fit) in fits.into_iter().enumerate() {
            if let Some((_, words)) = fit.filter(|(rank, _)| Some(*rank) == best) {
                assigned[index].push(ValuesFile { path: file.path.clone(), words });
            }
        }
    }
    assigned
}

impl LocalChart<'_> {
    /// Returns how well a file with `keys` fits this chart, and the words that tell it from the chart's other files.
    fn fit(&self, path: &Path, keys: &SortedSet<String>) -> Option<([usize; 3], SortedSet<String>)> {
        let shared = self.directory.iter().zip(path.iter()).take_while(|(a, b)| a == b).count();
        let steps = Step::of_path(&path.iter().skip(shared).collect::<PathBuf>(), StepKind::Values);
        let is_inside = path.starts_with(self.directory);
        let name_words = Vec::from_iter(self.names.iter().flat_map(|name| words(name)));
        let all = Vec::from_iter(steps.iter().flat_map(|step| words(&step.name)));
        let is_general = |word: &str| GENERAL_WORDS.split_whitespace().chain(SHARED_NAMES).any(|it| it == word);
        let is_named = self.names.iter().any(|name| !is_general(name) && words(name).all(|word| all.contains(&word)));
        let own = Vec::from_iter(all.iter().copied().filter(|word| !is_general(word) && !name_words.contains(word)));
        let label = Label::of_path(&steps).map(|label| label.key).unwrap_or_default();
        let is_only_environment = own.iter().all(|word| usual_name(word).is_some() || label.contains(*word));
        let has_known_keys = 2 * keys.intersection(&self.keys).count() >= keys.len().max(1);
        let is_beside = parent(path) == self.directory && file_name(path).contains("values");
        let fits = is_beside
            || (is_inside || is_named)
                && (has_known_keys || self.keys.is_empty() && !path.with_file_name(CHART_FILE).is_file())
            || is_only_environment && has_known_keys;
        let is_in_other_chart = !is_inside && path.with_file_name(CHART_FILE).is_file();
        (fits
            && !is_in_other_chart
            && !is_for_chart_testing(path)
            && !own.iter().any(|word| UNUSED_WORDS.contains(word)))
        .then(|| ([usize::from(is_inside), usize::from(is_named), shared], Label::new(&own.join("-")).key))
    }
}

/// Returns the lists of files with which a chart is released. The first is for an environment without a file of its own.
/// `values-prod-eu.yaml` goes on top of `values-prod.yaml`, and that on top of `values-common.yaml`.
pub(super) fn combinations(mut files: Vec<ValuesFile>) -> Vec<Vec<ValuesFile>> {
    files.compact_sort_by_key(|file| file.words.len());
    let mut names = vec![SortedSet::new()];
    for file in &files {
        if !names.contains(&file.words) {
            names.push(file.words.clone());
        }
    }
    names.iter().map(|words| files.iter().filter(|file| file.words.is_subset(words)).cloned().collect()).collect()
}
