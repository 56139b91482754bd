//! Reads the name of an environment from a path: `overlays/blue`, `production/`, or `values-prod.yaml`.

use super::folder::file_name;
use sim_kernel::{SortedMap, SortedSet};
use std::path::Path;

/// The usual names of environments, each with its other spellings, from the nearest to production.
const USUAL_NAMES: [&[&str]; 13] = [
    &["prod", "production", "prd"],
    &["live"],
    &["preprod", "preproduction"],
    &["staging", "stage", "stg", "stag"],
    &["nonprod"],
    &["integration"],
    &["preview"],
    &["uat"],
    &["qa"],
    &["dev", "development", "develop"],
    &["test", "testing"],
    &["sandbox"],
    &["local", "minikube"],
];
/// The directories whose subdirectories are environments.
const CONTAINERS: [&str; 8] =
    ["overlays", "overlay", "envs", "env", "environments", "environment", "clusters", "stages"];
/// The names of what all environments share.
pub(super) const SHARED_NAMES: [&str; 8] =
    ["base", "bases", "common", "shared", "global", "defaults", "components", "all"];

/// One component of the name of a unit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Step {
    pub name: String,
    pub kind: StepKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum StepKind {
    Directory,
    /// A file without its extension, or a release.
    File,
    /// A values file without its extension and the word `values`.
    Values,
}

impl Step {
    pub fn new(name: &str, kind: StepKind) -> Step {
        Step { name: with_joined_prefixes(name), kind }
    }

    /// Returns the steps of a relative path whose last component has `kind`.
    pub fn of_path(path: &Path, kind: StepKind) -> Vec<Step> {
        let directory = if kind == StepKind::Directory { path } else { path.parent().unwrap_or(path) };
        let mut steps =
            Vec::from_iter(directory.iter().map(|it| Step::new(&it.to_string_lossy(), StepKind::Directory)));
        let name = file_name(path);
        let stem = name.trim_end_matches(".gz");
        let stem = stem.rsplit_once('.').map_or(stem, |(stem, _)| stem);
        match kind {
            StepKind::Directory => {}
            StepKind::File => steps.push(Step::new(stem, kind)),
            StepKind::Values => {
                steps.push(Step::new(&Vec::from_iter(words(stem).filter(|it| *it != "values")).join("-"), kind))
            }
        }
        steps
    }
}

/// The name of an environment.
#[derive(Clone, Debug)]
pub(super) struct Label {
    pub name: String,
    /// The words of the name, with one spelling for each usual name.
    pub key: SortedSet<String>,
    /// Whether only a directory has this name, and no other path differs from its path by another such name.
    pub is_lone: bool,
}

impl Label {
    pub fn new(name: &str) -> Label {
        let key = words(&with_joined_prefixes(name))
            .map(|word| usual_name(word).map_or_else(|| word.to_lowercase(), str::to_owned))
            .collect();
        Label { name: name.to_owned(), key, is_lone: false }
    }

    pub fn is_production(&self) -> bool {
        self.key.contains("prod")
    }

    /// Returns a rank that is lower for `staging` than for `dev`. An unusual name, such as `eu`, ranks with `live`.
    pub fn distance_from_production(&self) -> usize {
        USUAL_NAMES.iter().position(|spellings| self.key.contains(spellings[0])).unwrap_or(1)
    }

    /// Returns the label that directories or a values file give by themselves.
    pub fn of_path(steps: &[Step]) -> Option<Label> {
        Label::in_container(steps).or_else(|| Label::of_whole_step(steps))
    }

    fn in_container(steps: &[Step]) -> Option<Label> {
        let is_inside = |pair: &&[Step]| CONTAINERS.contains(&&*pair[0].name) && pair[1].kind != StepKind::File;
        let [container, Step { name, .. }] = steps.windows(2).rfind(is_inside)? else { return None };
        let last = words(name).last().filter(|_| !SHARED_NAMES.contains(&&**name))?;
        // `overlays/web-prod` and `overlays/api-prod` run together, unlike `clusters/eu-prod` and `clusters/us-prod`.
        let is_part = container.name.starts_with("overlay") && usual_name(last).is_some();
        Some(Label::new(if is_part { last } else { name }))
    }

    fn of_whole_step(steps: &[Step]) -> Option<Label> {
        let mut named = steps.iter().filter(|step| step.kind != StepKind::File);
        named.rfind(|step| usual_name(&step.name).is_some()).map(|step| Label::new(&step.name))
    }
}

pub(super) fn words(name: &str) -> impl DoubleEndedIterator<Item = &str> + Clone {
    name.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// `pre-prod` is not a kind of `prod`.
fn with_joined_prefixes(name: &str) -> String {
    ["pre-prod", "pre_prod", "non-prod", "non_prod"]
        .iter()
        .fold(name.to_owned(), |name, it| name.replace(it, &it.replace(['-', '_'], "")))
}

pub(super) fn has_usual_name(name: &str) -> bool {
    words(name).any(|word| usual_name(word).is_some())
}

/// Whether a path is in a directory of what is not deployed. Further down, `docs` may be a service.
pub(super) fn is_sample(steps: &[Step]) -> bool {
    let directories = || steps.iter().filter(|step| step.kind == StepKind::Directory).map(|step| step.name.as_str());
    is_fixture(steps)
        || directories().take(1).any(|name| ["e2e", "example", "examples", "samples", "docs", "vendor"].contains(&name))
}

pub(super) fn is_fixture(steps: &[Step]) -> bool {
    let has = |name: &str| steps.iter().any(|step| step.kind == StepKind::Directory && step.name == name);
    ["tests", "testdata", "fixtures"].into_iter().any(has) || has("test") && has("samples")
}

/// Whether a step is `name`, or ends in it, as `cluster-eu` does in `eu`.
pub(super) fn is_named(step: &Step, name: &str) -> bool {
    step.name.strip_suffix(name).is_some_and(|start| start.is_empty() || start.ends_with(['-', '_', '.']))
}

pub(super) fn usual_name(word: &str) -> Option<&'static str> {
    USUAL_NAMES.iter().find(|spellings| spellings.iter().any(|it| it.eq_ignore_ascii_case(word))).map(|it| it[0])
}

/// A usual name that is only a word of a step.
struct Mention<'s> {
    word: &'s str,
    usual: &'static str,
    /// The steps without the word.
    pattern: String,
    is_last_word: bool,
    kind: StepKind,
}

fn mention(steps: &[Step]) -> Option<Mention<'_>> {
    steps.iter().enumerate().rev().find_map(|(at, step)| {
        let (word, usual) = words(&step.name).rev().find_map(|word| Some((word, usual_name(word)?)))?;
        let pattern = format!("{:?}{}", &steps[..at], step.name.replace(word, "*"));
        Some(Mention { word, usual, pattern, is_last_word: step.name.ends_with(word), kind: step.kind })
    })
}

/// What the paths of a repository show together.
#[derive(Default)]
struct Evidence<'s> {
    /// The labels that some path gives by itself.
    known: Vec<Label>,
    /// For each path with a usual name left out, the names that stand there: `web-*` has `dev` and `prod`.
    names_by_pattern: SortedMap<String, SortedSet<&'s str>>,
}

/// The steps of a unit, and whether a tool deploys it as a whole. A plain file needs more evidence, because
/// `env/secrets/` names no environment.
type UnitPath<'s> = (&'s [Step], bool);

/// Returns the label of each path.
pub(super) fn label_all(paths: &[UnitPath<'_>]) -> Vec<Option<Label>> {
    let mut evidence = Evidence::default();
    for path in paths {
        if let Some(label) = certain_label(path).filter(|label| !evidence.knows(label)) {
            evidence.known.push(label);
        }
        if let Some(mention) = mention(path.0) {
            evidence.names_by_pattern.entry(mention.pattern).or_default().insert(mention.usual);
        }
    }
    let paired: SortedSet<&str> =
        evidence.names_by_pattern.values().filter(|names| names.len() > 1).flatten().copied().collect();
    let mut labels = Vec::from_iter(paths.iter().map(|path| evidence.label(path, &paired)));
    for ((steps, _), label) in paths.iter().zip(&mut labels) {
        if let Some((label, mention)) = label.as_mut().zip(mention(steps)) {
            label.is_lone = mention.kind == StepKind::Directory
                && may_name_a_service(&label.name)
                && !paired.contains(mention.usual)
                && Label::in_container(steps).is_none();
        }
    }
    labels
}

fn certain_label((steps, is_whole): &UnitPath<'_>) -> Option<Label> {
    if *is_whole { Label::of_path(steps) } else { Label::of_whole_step(steps) }
}

impl Evidence<'_> {
    fn knows(&self, label: &Label) -> bool {
        self.known.iter().any(|it| it.key == label.key)
    }

    /// `paired` has the usual names by which two paths differ.
    fn label(&self, path @ (steps, is_whole): &UnitPath<'_>, paired: &SortedSet<&str>) -> Option<Label> {
        if let Some(label) = Label::in_container(steps).filter(|it| self.knows(it)).or_else(|| certain_label(path)) {
            return Some(label);
        }
        // An environment with an unusual name, such as `eu`, also has `cluster-eu.yaml`.
        let named = self
            .known
            .iter()
            .filter(|it| usual_name(&it.name).is_none() && steps.iter().any(|step| is_named(step, &it.name)));
        if let Some(label) = named.max_by_key(|label| label.name.len()) {
            return Some(label.clone());
        }
        let mention = mention(steps)?;
        let is_in_use = paired.contains(mention.usual) || self.knows(&Label::new(mention.usual));
        let is_label = if mention.kind == StepKind::Values || self.names_by_pattern[&mention.pattern].len() > 1 {
            true
        } else if !may_name_a_service(mention.word) {
            // `prod-eu/`
            is_in_use || *is_whole || mention.kind == StepKind::Directory
        } else {
            // `limits-dev.toml`, but neither `qa-bot/` nor `smoke-test.yaml`
            is_in_use && mention.is_last_word && mention.usual != "test"
        };
        is_label.then(|| Label::new(mention.word))
    }
}

/// Whether a word is the usual name of an environment, but a service could have it too.
pub(super) fn may_name_a_service(word: &str) -> bool {
    usual_name(word).is_some_and(|usual| !usual.ends_with("prod") && word != "staging")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_give_their_labels_together() {
        let cases = [
            ("apps/web/overlays/blue", "blue"),
            ("apps/web/overlays/common", ""),
            ("overlays/api-prod", "prod"),
            ("clusters/eu-prod", "eu-prod"),
            ("k8s/production", "production"),
            ("k8s/pre-prod", "preprod"),
            ("k8s/dev", "dev"),
            ("k8s/qa", "qa"),
            ("charts/qa-bot", ""),
            ("eks/cluster-blue.yaml", "blue"),
            ("limits-dev.toml", "dev"),
            ("k8s/dev-tools.yaml", ""),
            ("k8s/smoke-test.yaml", ""),
            ("env/secrets/db.yaml", ""),
        ];
        let kind = |path: &str| if path.contains('.') { StepKind::File } else { StepKind::Directory };
        let steps = cases.map(|(path, _)| Step::of_path(Path::new(path), kind(path)));
        let paths = Vec::from_iter(steps.iter().zip(cases).map(|(steps, (path, _))| (&steps[..], !path.contains('.'))));
        for (label, (path, expected)) in label_all(&paths).into_iter().zip(cases) {
            assert_eq!(label.map(|it| it.name).unwrap_or_default(), expected, "{path}");
        }
    }
}
