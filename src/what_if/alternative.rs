//! An alternative to the user's cluster: named architectures and settings. A named one is built as a careful team would,
//! and one rule sizes them all.

use super::fleet::Fleet;
use super::sizes::{chosen_size, describe_rule, is_own, rule};
use crate::studies::{
    Completeness, LossWithoutLaunches, Observer, Phase, Source, careful_settings, why_requests_cannot_size,
};
use crate::{RunOptions, SimulationError};
use reports::StudyResult;
use reports::answer::Entry;
use reports::answer::alternatives::{RESIZED, RESIZED_LABEL};
use reports::results::sentence_format::capitalized_unless_a_name;
use reports::results::short_answer::{Topic, format_names};
use reports::results::study_result::label::Label;
use scenarios::scenario::architecture::{Aspect, NamedArchitecture};
use scenarios::{InputErrors, find_built_in, is_setting};
use serde_json::json;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::Variant;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_study::StudyError;

const ZONAL_AUTOSHIFT: [&str; 2] = ["cluster.zonal_shift=true", "zonal_shift.autoshift=true"];

/// One alternative that can be run.
pub struct Alternative {
    /// What the user typed.
    pub name: String,
    /// The `--set` arguments that give it.
    pub sets: Vec<String>,
    /// The sentences on what it changes.
    changes: Vec<String>,
    /// Whether the rule has chosen its size.
    is_sized: bool,
    /// Whether it has NodePools, and today's cluster has none.
    adds_node_pools: bool,
}

/// The alternatives of one study.
#[derive(Default)]
pub struct Alternatives {
    /// Those that can be run.
    pub possible: Vec<Alternative>,
    /// The names of the others, each with the reason.
    impossible: Vec<(String, String)>,
    /// The sizes of further clusters, which the study has from elsewhere.
    sizes: Vec<Alternative>,
    /// The rule of the sizes, if it has chosen any.
    rule: Option<&'static str>,
    /// What each row loses if nothing can be launched. Today's cluster comes first.
    without_launches: Vec<(String, LossWithoutLaunches)>,
    /// Whether one is impossible only because too many pods lack requests.
    pub(super) lacks_requests: bool,
}

/// Why a cluster cannot have an architecture.
enum Impossible {
    LacksRequests(String),
    Other(String),
}

impl Impossible {
    fn into_reason(self) -> String {
        let (Impossible::LacksRequests(reason) | Impossible::Other(reason)) = self;
        reason
    }
}

/// An alternative as it is typed: names, and then settings, all separated by commas.
#[derive(Clone, Debug, Default, PartialEq)]
struct Request<'t> {
    names: Vec<&'t str>,
    settings: Vec<String>,
}

impl<'t> Request<'t> {
    fn parse(text: &'t str) -> Request<'t> {
        let mut request = Request::default();
        for part in text.split(',') {
            match request.settings.last_mut() {
                None if !part.contains('=') => request.names.extend(part.split(['+', ' ']).flat_map(names_behind)),
                Some(last) if !starts_setting(part, last) => *last += &format!(",{part}"),
                _ => request.settings.push(part.trim_start().to_owned()),
            }
        }
        request
    }

    /// Decides which commas of `text` belong to a value, for values that look like further settings. A text that is one
    /// valid setting has always meant that. Otherwise as many commas as possible separate settings.
    fn parse_with(text: &'t str, is_valid: impl Fn(&Request<'t>) -> bool) -> Request<'t> {
        let split = Request::parse(text);
        if split.settings.len() < 2 {
            return split;
        }
        let whole = Request { names: Vec::new(), settings: vec![text.to_owned()] };
        if split.names.is_empty() && is_valid(&whole) {
            return whole;
        }
        let mut joined = split.clone();
        while !is_valid(&joined) {
            let [.., previous, last] = &mut joined.settings[..] else { return split };
            *previous += &format!(",{last}");
            joined.settings.pop();
        }
        joined
    }

    fn architectures(&self) -> Vec<&'t str> {
        self.names.iter().copied().filter(|it| *it != RESIZED).collect()
    }

    /// Returns the `--set` arguments, without those of a size.
    fn sets(&self) -> Vec<String> {
        let names = self.architectures();
        let architecture = (!names.is_empty()).then(|| format!("{}={}", NamedArchitecture::KEY, names.join(",")));
        architecture.into_iter().chain(self.settings.iter().cloned()).collect()
    }

    fn states_size(&self) -> bool {
        let is_size = |path: &str| path == "nodes" || path.ends_with(".desired") || path.ends_with(".desiredCapacity");
        self.settings.iter().filter_map(|set| set.split('=').next()).any(is_size)
    }
}

/// `karpenter-spot` is the name of a built-in architecture of `benchmark`.
fn names_behind(word: &str) -> Vec<&str> {
    match word {
        "" => Vec::new(),
        "karpenter-spot" => vec!["karpenter", "spot"],
        _ => vec![word],
    }
}

/// Returns whether the text after a comma is a further setting. A value can have commas too, and that of `faults+` has keys
/// such as `duration`.
fn starts_setting(part: &str, previous: &str) -> bool {
    let is_open = previous.matches(['[', '{', '(']).count() > previous.matches([']', '}', ')']).count();
    let [path, previous_path] = [part, previous].map(|it| it.split('=').next().unwrap_or_default());
    !is_open && is_setting(part) && (!previous_path.ends_with('+') || path.contains(['.', '+']))
}

impl Alternatives {
    /// Returns whether `text` starts with the name of an architecture.
    pub fn is_named(text: &str) -> bool {
        Request::parse(text).names.first().is_some_and(|it| *it == RESIZED || NamedArchitecture::named(it).is_some())
    }

    /// Returns the `--set` arguments of `text`, without those of a size.
    pub(super) fn sets_of(text: &str) -> Vec<String> {
        Request::parse(text).sets()
    }

    /// Transforms and sizes the cluster for each of `texts`. If any is sized and today's cluster has spare nodes, that is
    /// resized too, so that the prices do not compare spare capacity.
    ///
    /// # Errors
    /// If a name or a setting is invalid, or the runs fail.
    pub fn new(
        source: Source<'_>,
        scenario: &str,
        texts: &[String],
        options: &RunOptions<'_>,
        observer: Observer<'_>,
    ) -> Result<Self, SimulationError> {
        for text in texts {
            let Request { mut names, settings } = Request::parse(text);
            if names.is_empty() && settings.is_empty() {
                return Err(SimulationError::Question(
                    "expected an architecture or PATH=VALUE, found nothing".to_owned(),
                ));
            }
            names.retain(|it| *it != RESIZED);
            NamedArchitecture::combined(&names)
                .map_err(|problem| SimulationError::Question(format!("{text}: {problem}")))?;
        }
        let (today, mut all) = (source.model_variation(scenario, &[])?, Alternatives::default());
        for (number, text) in (1..).zip(texts) {
            if Alternatives::is_named(text) {
                observer.start(Phase::SizingAlternative { number, count: texts.len() });
            }
            match Alternative::new(source, (scenario, &today), text, false, options)? {
                Ok(alternative) => all.possible.push(alternative),
                Err(reason) => {
                    all.lacks_requests |= matches!(reason, Impossible::LacksRequests(_));
                    all.impossible.push((text.clone(), reason.into_reason()));
                }
            }
        }
        if all.possible.iter().any(|it| Alternatives::is_named(&it.name))
            && texts.iter().all(|it| it != RESIZED)
            && let Some(resized) = Alternative::of_other_size(source, (scenario, &today), options)?
            && !all.has_same_cluster(&resized, source, scenario)?
        {
            all.possible.insert(0, resized);
        }
        all.share_zonal_autoshift(source, scenario);
        all.rule = all.possible.iter().any(|it| it.is_sized).then(|| describe_rule(source));
        Ok(all)
    }

    /// Zonal autoshift helps node groups too, so one that only the NodePools had would decide the choice.
    fn share_zonal_autoshift(&mut self, source: Source<'_>, scenario: &str) {
        let has_it = |it: &Alternative| it.sets.iter().any(|set| set == ZONAL_AUTOSHIFT[1]);
        let is_shift = |set: &String| set.contains("zonal_shift");
        let is_careful = |it: &Alternative| has_it(it) && !it.name.contains("zonal_shift");
        if !self.possible.iter().any(is_careful) || source.sets.iter().any(is_shift) {
            return;
        }
        for row in self.possible.iter_mut().filter(|it| it.is_sized && !it.sets.iter().any(is_shift)) {
            let sets = [&row.sets[..], &ZONAL_AUTOSHIFT.map(str::to_owned)].concat();
            // A zonal shift does not work with Fargate.
            if source.model_variation(scenario, &sets).is_ok_and(|it| it.cluster.fargate_profiles.is_empty()) {
                row.sets = sets;
                row.changes.push("it has zonal autoshift, as the NodePools do".to_owned());
            }
        }
    }

    /// Measures what the sizes leave to launches. Only the user's own cluster has such a size.
    pub(super) fn measure_without_launches(
        &mut self,
        source: Source<'_>,
        options: &RunOptions<'_>,
    ) -> Result<(), StudyError> {
        if self.rule.is_none() || !is_own(source) {
            return Ok(());
        }
        for (name, sets) in
            [("today", &[][..])].into_iter().chain(self.possible.iter().map(|it| (&*it.name, &it.sets[..])))
        {
            let (_, sets) = rule(source, "", sets);
            let loss = LossWithoutLaunches::measure(Source { sets: &sets, ..source }, options)?;
            self.without_launches.extend(loss.map(|loss| (name.to_owned(), loss)));
        }
        Ok(())
    }

    /// Sizes another cluster by the same rule, unless the user's settings state a size. Returns the settings.
    pub(super) fn add_size_of(
        &mut self,
        name: &str,
        source: Source<'_>,
        scenario: &str,
        options: &RunOptions<'_>,
    ) -> Result<Vec<String>, SimulationError> {
        if (Request { names: Vec::new(), settings: source.sets.to_vec() }).states_size() {
            return Ok(Vec::new());
        }
        let today = source.model_variation(scenario, &[])?;
        let Ok(sized) = Alternative::new(source, (scenario, &today), RESIZED, true, options)? else {
            return Ok(Vec::new());
        };
        self.rule = self.rule.or(Some(describe_rule(source)));
        let sets = sized.sets.clone();
        self.sizes.push(Alternative { name: name.to_owned(), ..sized });
        Ok(sets)
    }

    /// Returns whether `other` would repeat a row, as it does beside an architecture that the cluster has already.
    fn has_same_cluster(&self, other: &Alternative, source: Source<'_>, scenario: &str) -> Result<bool, InputErrors> {
        let wanted = source.model_variation(scenario, &other.sets)?;
        for alternative in self.possible.iter().filter(|it| it.sets.ends_with(&other.sets)) {
            if source.model_variation(scenario, &alternative.sets)?.differences(&wanted).is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Fails with the reasons if every alternative is impossible, so that nothing is left to compare. Requests can be assumed.
    pub(super) fn require_one(&self) -> Result<(), SimulationError> {
        match self.possible.is_empty() && !self.impossible.is_empty() && !self.lacks_requests {
            true => Err(SimulationError::Question(Vec::from_iter(self.describe_impossible()).join("\n"))),
            false => Ok(()),
        }
    }

    fn describe_impossible(&self) -> impl Iterator<Item = String> {
        self.impossible.chunk_by(|a, b| a.1 == b.1).map(|same| {
            let names = Vec::from_iter(same.iter().map(|(name, _)| name.as_str()));
            let names = format_names(&names);
            format!("{names} cannot be compared: {}", same[0].1)
        })
    }

    /// Says how many pods each row cannot place after the loss of a zone, if nothing can be launched.
    fn describe_pending_pods(&self) -> String {
        let mut counts = Vec::new();
        for (name, loss) in self.without_launches.iter().filter(|(_, loss)| loss.pending_pods >= 0.5) {
            counts.push(format!("{} in \"{}\"", loss.pending_pods.round(), label(name)));
        }
        match counts.is_empty() {
            true => "if a zone fails and nothing can be launched, no row is found to lack room for its pods".to_owned(),
            false => {
                format!("if a zone fails and nothing can be launched, pods stay Pending: {}", format_names(&counts))
            }
        }
    }

    /// Says what each alternative changes, and how to repeat it.
    pub fn add_to(&self, result: &mut StudyResult) {
        let mut all = Vec::new();
        for Alternative { name, sets, changes, .. } in self.sizes.iter().chain(&self.possible) {
            all.push(json!({ "name": name, "set": sets, "changes": changes }));
            if !changes.is_empty() {
                let text = format!("{name}: {}", changes.join("; "));
                let repeat = if sets.is_empty() {
                    String::new()
                } else {
                    format!(" To repeat it: {}", reports::set_flags(sets))
                };
                result.notes.push(format!("{text}.{repeat}"));
                result.edit_answer(|answer| answer.add(Entry::context(Topic::Tested, describe_changes(name, changes))));
            }
        }
        for text in self.describe_impossible() {
            result.notes.push(format!("{text}."));
            result.edit_answer(|answer| answer.add(Entry::context(Topic::Tested, text)));
        }
        if let Some(rule) = self.rule {
            result.notes.push(format!("{}.", reports::results::sentence_format::capitalized(rule)));
            result.named.insert("sizing_rule".to_owned(), json!(rule));
            result.edit_answer(|answer| answer.add(Entry::context(Topic::Tested, rule)));
        }
        if !self.without_launches.is_empty() {
            let each = self.without_launches.iter().map(|(name, loss)| format!("{name}: {}", loss.describe()));
            let text = format!("if a zone fails and nothing can be launched: {}", Vec::from_iter(each).join("; "));
            let entry = Label::Caveat.entry(self.describe_pending_pods()).in_full(text);
            result.edit_answer(|answer| answer.add(entry));
            let fields = self.without_launches.iter().map(|(name, loss)| {
                json!({ "name": name, "pending_pods": loss.pending_pods, "time_lost_s": loss.time_lost_s })
            });
            result.named.insert("without_launches".to_owned(), fields.collect());
        }
        if self.possible.iter().any(|it| it.adds_node_pools) {
            let text = "NodePools choose their instance types, and node groups keep yours. \
                        ekssim size looks for a cheaper type for those";
            result.edit_answer(|answer| answer.add(Entry::context(Topic::Tested, text)));
        }
        all.extend(self.impossible.iter().map(|(name, reason)| json!({ "name": name, "why_not": reason })));
        if !all.is_empty() {
            result.named.insert("architectures".to_owned(), json!(all));
        }
    }
}

fn label(name: &str) -> &str {
    if name == RESIZED { RESIZED_LABEL } else { name }
}

/// Gives the clauses on what an alternative changes as sentences.
fn describe_changes(name: &str, changes: &[String]) -> String {
    let later = changes.iter().skip(1).map(|change| format!(". {}", capitalized_unless_a_name(change)));
    format!("in \"{}\", {}{}", label(name), changes.first().map_or("", String::as_str), String::from_iter(later))
}

impl Alternative {
    /// Returns today's cluster at the size that it needs, unless it has that size.
    fn of_other_size(
        source: Source<'_>,
        (scenario, today): (&str, &Model),
        options: &RunOptions<'_>,
    ) -> Result<Option<Self>, SimulationError> {
        let Ok(resized) = Alternative::new(source, (scenario, today), RESIZED, false, options)? else {
            return Ok(None);
        };
        Ok((source.model_variation(scenario, &resized.sets)?.cluster.nodes() != today.cluster.nodes())
            .then_some(resized))
    }

    /// `is_example` says that the cluster is one of ours, whose platform the user's workloads are new to.
    fn new(
        source: Source<'_>,
        (scenario, today): (&str, &Model),
        text: &str,
        is_example: bool,
        options: &RunOptions<'_>,
    ) -> Result<Result<Alternative, Impossible>, SimulationError> {
        let request = Request::parse_with(text, |it| source.model_variation(scenario, &it.sets()).is_ok());
        let (names, mut sets) = (request.architectures(), request.sets());
        let model = match source.model_variation(scenario, &sets) {
            Ok(model) => model,
            Err(errors) => return Ok(Err(Impossible::Other(why_impossible(errors, request.settings.is_empty())?))),
        };
        if let Some(reason) = Spec::of(&model).why_not_applicable().filter(|_| !names.is_empty()) {
            return Ok(Err(Impossible::Other(reason.to_owned())));
        }
        let (mut changes, mut has_new_platform) = (Vec::new(), is_example);
        for note in model.diagnostics.iter().filter(|it| !today.diagnostics.contains(it)) {
            let Some(architecture) = NamedArchitecture::of_field(&note.field) else { continue };
            let moves_pods = architecture.aspect == Aspect::Compute && note.kind == DiagnosticKind::RunSetup;
            if let Some(reason) = why_requests_cannot_size(&model).filter(|_| moves_pods) {
                return Ok(Err(Impossible::LacksRequests(why_requests_cannot_size(today).unwrap_or(reason))));
            }
            has_new_platform |= moves_pods;
            changes.push(note.text.clone());
        }
        if today.cluster.network.access.public && !model.cluster.network.access.public && !names.contains(&"private") {
            changes.push("clients on the internet lose the API, which only the name private judges".to_owned());
        }
        if has_new_platform {
            changes.extend(add_careful_settings(source, scenario, &mut sets));
        }
        let is_sized = !request.names.is_empty() && !request.states_size();
        if !is_sized {
            changes.extend(describe_emptied_nodes(today, &model));
        } else {
            match chosen_size(source, scenario, &sets, options)? {
                Ok(size) => {
                    sets.extend(size.sets);
                    changes.extend(size.more_replicas.map(|text| text.replacen("The", "the", 1)));
                    changes.extend(size.miss.map(|reason| format!("no size meets the rule, because {reason}")));
                }
                Err(reason) => changes.push(format!("it is not resized, because {reason}")),
            }
            let sized = source.model_variation(scenario, &sets)?;
            changes.extend(describe_size(today, &sized));
            if Completeness::of(&source, today).doubt_about_shrinking(today, &sized).is_some() {
                changes.push("its price covers only the simulated pods, which are not all of yours".to_owned());
            }
            if sized.capacity_buffers.len() > model.capacity_buffers.len() {
                changes.push("its capacity buffers keep spare nodes".to_owned());
            }
        }
        let adds_node_pools = has_node_pools(&model) && !has_node_pools(today);
        Ok(Ok(Alternative { name: text.to_owned(), sets, changes, is_sized, adds_node_pools }))
    }
}

/// Adds the settings with which a careful team would build the cluster, except where the user has set the same key. Returns
/// a clause on them.
fn add_careful_settings(source: Source<'_>, scenario: &str, sets: &mut Vec<String>) -> Option<String> {
    let (zonal_scenario, all) = rule(source, scenario, sets);
    let model = Source { sets: &all, ..source }.model(zonal_scenario, &[]).ok()?;
    let mut names = Vec::new();
    for remedy in careful_settings(&model) {
        let is_stated = |set: &String| all.iter().any(|own| own.split('=').next() == set.split('=').next());
        let changed = [&sets[..], &remedy.sets].concat();
        if !remedy.sets.iter().any(is_stated) && source.model_variation(scenario, &changed).is_ok() {
            *sets = changed;
            names.push(remedy.name);
        }
    }
    (!names.is_empty()).then(|| format!("it includes what a careful team would do: {}", names.join(", and ")))
}

/// Returns the reason why an architecture does not load, or the errors if the user's settings may have caused them.
fn why_impossible(errors: InputErrors, has_only_names: bool) -> Result<String, InputErrors> {
    match (errors.0.iter().find(|it| NamedArchitecture::of_field(&it.field).is_some()), errors.0.first()) {
        (Some(error), _) if errors.0.len() == 1 || has_only_names => Ok(error.problem.clone()),
        (_, Some(error)) if has_only_names => Ok(error.to_string()),
        _ => Err(errors),
    }
}

fn has_node_pools(model: &Model) -> bool {
    model.cluster.node_groups.iter().any(|group| group.pool.is_some())
}

/// Says what a sized cluster pays for, and what today's does.
fn describe_size(today: &Model, model: &Model) -> Option<String> {
    let [old, new] = [today, model].map(Fleet::of);
    let has_only_groups = |it: &Model| it.cluster.fargate_profiles.is_empty() && !has_node_pools(it);
    let [before, after] = [today, model].map(|it| it.cluster.nodes());
    if old == new {
        return Some(format!("it still has {}", new.describe()?));
    }
    if old.has_same_kinds(&new) && has_only_groups(today) && has_only_groups(model) && before != after {
        return Some(format!("it has {} instead of {before}", counted(after as usize, "node")));
    }
    let instead = old.describe().map(|it| format!(" instead of {it}")).unwrap_or_default();
    Some(format!("it has {}{instead}", new.describe()?))
}

/// Says so if settings take most pods off the nodes, and keep the nodes.
fn describe_emptied_nodes(today: &Model, model: &Model) -> Option<String> {
    let [before, after] = [today, model].map(|model| {
        let on_nodes = scenarios::applications(model).filter(|it| model.cluster.fargate_profile_of(it).is_none());
        let amounts = on_nodes
            .map(|it| [1, it.requests.milli_cpu, it.requests.memory_mib].map(|n| n as f64 * f64::from(it.replicas)));
        amounts.fold([0.0; 3], |sum, it| [0, 1, 2].map(|at| sum[at] + it[at]))
    });
    let share =
        before.iter().zip(after).filter(|it| *it.0 > 0.0).map(|(before, after)| after / before).reduce(f64::max)?;
    let nodes = model.cluster.nodes();
    let spare = nodes.saturating_sub((f64::from(today.cluster.nodes()) * share).ceil() as u32);
    (share < 1.0 && spare > 0).then(|| {
        format!("about {spare} of {nodes} nodes lose their pods, and are still billed. To remove them, put \"{RESIZED},\" before the setting")
    })
}

/// Sizes those variants of a built-in scenario that give the user's cluster other nodes, as [`Alternatives::new`] does.
///
/// # Errors
/// If the runs fail.
pub fn size_variants(
    source: Source<'_>,
    scenario: &str,
    model: &mut Model,
    options: &RunOptions<'_>,
) -> Result<(), SimulationError> {
    if find_built_in(scenario).is_none() || NamedArchitecture::applied_to(model).next().is_some() {
        return Ok(());
    }
    let mut rows = Vec::new();
    let are_typed = source.sets.iter().any(|set| set.trim_start().starts_with("variants"));
    for (index, variant) in model.variant_models().enumerate() {
        let applied = Vec::from_iter(NamedArchitecture::applied_to(&model.variants[index].plan));
        let Some(aspect) = applied.iter().map(|it| it.aspect).filter(|it| *it <= Aspect::Compute).max() else {
            continue;
        };
        let names = Vec::from_iter(applied.iter().map(|it| it.name)).join(",");
        if !are_typed || is_only(&variant, &names, source, scenario) {
            rows.insert(0, (index, aspect, Alternative::new(source, (scenario, model), &names, false, options)?));
        }
    }
    // Among the numbers of zones, one is today's.
    if let Some(&(index, ..)) = rows.iter().find(|it| it.1 == Aspect::Compute && it.2.is_ok())
        && let Some(resized) = Alternative::of_other_size(source, (scenario, model), options)?
    {
        rows.insert(0, (model.variants.len(), Aspect::Compute, Ok(resized)));
        model.plan.variants.push(Variant { name: RESIZED.to_owned(), plan: model.plan.variants[index].plan.clone() });
        model.variant_objects.push(Default::default());
    }
    for (index, _, alternative) in rows {
        let name = model.variants[index].name.clone();
        let text = match alternative {
            Ok(Alternative { sets, changes, .. }) => {
                let mut sized = source.model_variation(scenario, &sets)?;
                sized.plan.objectives.clone_from(&model.variants[index].plan.objectives);
                sized.plan.notes.clear();
                (model.plan.variants[index].plan, model.variant_objects[index]) = (sized.plan, sized.objects);
                add_note(model, "variants", format!("{name} is {}", reports::set_flags(&sets)));
                describe_changes(&name, &changes)
            }
            Err(reason) => {
                model.plan.variants.remove(index);
                model.variant_objects.remove(index);
                format!("{name} cannot be compared: {}", reason.into_reason())
            }
        };
        add_note(model, reports::answer::run::VARIANT_CHANGE_FIELD, text);
    }
    Ok(())
}

/// Returns whether the architectures `names` are all that a variant changes. One with further keys would lose them to a size.
fn is_only(variant: &Model, names: &str, source: Source<'_>, scenario: &str) -> bool {
    let Ok(mut plain) = source.model_variation(scenario, &Request::parse(names).sets()) else { return false };
    plain.plan.objectives.clone_from(&variant.objectives);
    plain.differences(variant).is_empty()
}

fn add_note(model: &mut Model, field: &str, text: String) {
    let note = model.objects.note_kinds.add(&Diagnostic::new(DiagnosticKind::AppliedDefault, "", field, text));
    model.plan.notes.insert(0, note);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_before_settings() {
        let request = Request::parse("fargate,two-zones,nodes=4, etcd.election_timeout=2s");
        assert_eq!(request.names, ["fargate", "two-zones"]);
        assert_eq!(request.settings, ["nodes=4", "etcd.election_timeout=2s"]);
    }

    #[test]
    fn value_keeps_what_looks_like_a_setting_if_it_is_valid_so() {
        let settings = |text, valid: &[&str]| {
            Request::parse_with(text, |it| it.settings.iter().all(|set| valid.contains(&set.as_str()))).settings
        };
        let value = "deployments.web.tolerations=a=b:NoSchedule,workload=batch:NoSchedule";
        let [named, second] = ["fargate", "nodes=4"].map(|first| format!("{first},{value}"));
        assert_eq!(settings(value, &[value]), [value]);
        assert_eq!(settings(&named, &[value]), [value]);
        assert_eq!(settings(&second, &["nodes=4", value]), ["nodes=4", value]);
        assert_eq!(settings("title=a,nodes=4", &["title=a", "nodes=4", "title=a,nodes=4"]), ["title=a,nodes=4"]);
        assert_eq!(settings("nodes=4,zones=9", &["nodes=4"]), ["nodes=4", "zones=9"]);
    }

    #[test]
    fn commas_of_a_value_start_no_setting() {
        for text in [
            "cluster.zones={a,b}",
            "placement.api_server_zones=a,b",
            "faults+=node.stop,zone=a,duration=5m",
            "faults=[{kind='node.stop',duration='5m'}]",
            "node_pools.a.requirements=karpenter.sh/capacity-type in on-demand,spot",
            "deployments.web.tolerations=a=b:NoSchedule,c=d:NoSchedule",
        ] {
            assert_eq!(Request::parse(text), Request { names: Vec::new(), settings: vec![text.to_owned()] });
        }
    }
}
