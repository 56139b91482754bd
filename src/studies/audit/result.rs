//! Builds the result of an audit: its verdict, answer, tables and data.

use super::findings::Finding;
use super::fixes::Fixes;
use super::harm::Outcome;
use super::location::locate;
use super::survey::{Cluster, Survey};
use super::weaknesses::Weakness;
use super::wording::{self, count_weaknesses, list};
use super::{Audit, answer, fix_table, incident_table, lesser_harm, table};
use crate::RunOptions;
use crate::runs::replays::record_for_audit;
use crate::studies::shared::REGRESSION_PREFIX;
use crate::studies::shared::fixes::patch::{WeaknessPatch, step_to_choose};
use crate::studies::shared::margins::{not_judged, thinnest_passing};
use crate::studies::shared::source::without_notes;
use crate::studies::shared::tested::tested_incidents;
use reports::answer::{Answer, Entry};
use reports::diagnosis::cause::Role;
use reports::diagnosis::judge::{Evidence, Judged, judge};
use reports::diagnosis::run_warnings::assumed_replicas_warning;
use reports::diagnosis::scope::Gap;
use reports::results::audit::{
    self as data, AuditData, AuditFinding, AuditedIncident, AuditedService, FixEffect, Harm, OutageWithinLimit,
};
use reports::results::short_answer::{NextStep, Place, Topic};
use reports::results::study_result::label::Label;
use reports::{Detail, StudyResult, VerdictStatus};
use serde_json::json;
use sim_eks::quantity::counted;
use sim_eks::record::LimitDoubt;
use sim_eks::spec::{NoteTopic, Spec};
use sim_kernel::{SortedMap, SortedSet};
use sim_study::StudyError;
use std::sync::Arc;

/// The number of weaknesses whose worst run the page can replay.
const REPLAYED_WEAKNESSES_MAX: usize = 3;

/// Records the worst run of each of the first weaknesses.
pub(super) fn record_replays(
    audit: &Audit<'_>,
    survey: &Survey,
    weaknesses: &[Weakness],
    options: &RunOptions<'_>,
) -> Result<Vec<Option<serde_json::Value>>, StudyError> {
    let record = |weakness: &Weakness| {
        let run = &weakness.main().run;
        let Ok(mut model) = survey.cluster.with_incident(&audit.source, &run.sets) else { return Ok(None) };
        run.zone.into_iter().for_each(|zone| model.move_faults_to(zone));
        record_for_audit(&Arc::new(model), options.seed, run.replication, options).map(Some)
    };
    let count = if audit.has_replays { REPLAYED_WEAKNESSES_MAX } else { 0 };
    weaknesses.iter().take(count).map(record).collect()
}

pub(super) fn build(
    audit: &Audit<'_>,
    survey: &Survey,
    weaknesses: &[Weakness],
    (fixes, replays): (&Fixes, Vec<Option<serde_json::Value>>),
    options: &RunOptions<'_>,
) -> StudyResult {
    let mut data = AuditData {
        services: services(survey),
        incidents: incidents(survey),
        weaknesses: weaknesses.iter().map(|weakness| describe_weakness(audit, weakness, survey, fixes)).collect(),
        findings: describe_findings(audit, weaknesses, survey),
        within_limit: outages_within_limit(survey),
        not_covered: wording::not_covered(survey),
        omits_accepted: audit.omits_accepted,
    };
    data.weaknesses.iter_mut().zip(replays).for_each(|(described, replay)| described.replay = replay);
    let verdict = verdict(survey, weaknesses);
    let mut conclusion = answer::conclusion(verdict, weaknesses, survey);
    let [deciding, others] = [true, false].map(|decides| {
        table::entries(weaknesses.iter().zip(&data.weaknesses).filter(|(it, _)| it.decides == decides), fixes)
    });
    let mut result = StudyResult {
        title: "What can take each service down".to_owned(),
        heading: "weakness".to_owned(),
        columns: table::columns(),
        rows: deciding.iter().map(|entry| table::row(entry, survey)).collect(),
        ..options.empty_result(AuditData::KEY)
    };
    let sharing = deciding.iter().filter(|entry| entry.len() > 1).flatten().map(|it| vec![*it]).collect();
    for (heading, entries) in [("sharing a row above", sharing), ("not deciding", others)] {
        let rows: Vec<_> = entries.iter().map(|entry| table::row(entry, survey)).collect();
        let detail = Detail { heading: heading.to_owned(), columns: table::columns(), rows };
        result.details.extend((!entries.is_empty()).then_some(detail));
    }
    let patches = fix_table::patches(weaknesses, survey, fixes);
    result.details.extend(fix_table::build(&patches, (weaknesses, &data.weaknesses), survey));
    result.named.insert(WeaknessPatch::KEY.to_owned(), json!(patches));
    let judged = judge_survey(survey, verdict);
    let mut answer = Answer::naming_verdict(judged.headline(conclusion.remove(0)), conclusion, None);
    answer::add_causes_and_fixes(&mut answer, (weaknesses, &data.weaknesses), survey, fixes);
    add_remarks(&mut answer, weaknesses, survey, fixes);
    let steady = survey.runs.iter().find(|(run, _)| run.case == 0).filter(|_| !survey.cluster.is_stand_in);
    if let Some(usd) = steady.and_then(|(_, outcome)| outcome.usd_a_month) {
        answer.add_price(sim_eks::spec::Spec::of(&survey.cluster.model), usd);
    }
    if survey.assumed_findings().next().is_some() {
        answer.screen.decide_by(reports::answer::judged::STATE_REPLICAS);
    } else if !survey.impossible.is_empty() {
        answer.screen.decide_by("correct what keeps an incident from being simulated");
    }
    answer.screen.next_steps = next_steps(weaknesses, fixes, &patches);
    result.notes.push(format!("Not covered: {}.", data.not_covered.join("; ")));
    let pairs = survey.cluster.cases.iter().filter(|case| case.second.is_some()).count();
    let (incidents, runs) =
        (counted(survey.cluster.cases.len() - pairs - 1, "incident"), counted(survey.runs.len(), "run"));
    result.notes.push(format!("{incidents} and {} took {runs}.", counted(pairs, "pair")));
    if !survey.empty_groups.is_empty() {
        let groups = list(&survey.empty_groups);
        result.notes.push(format!("No upgrade or failure is simulated for groups without nodes: {groups}."));
    }
    if survey.skips_spot_wave {
        result.notes.push("No Spot wave is simulated, because no node is a Spot instance.".to_owned());
    }
    let changes = fixes.changes.iter().map(|it| json!({ "name": it.name, "set": it.sets, "drawback": it.drawback }));
    let (left, after) = fixes.recommended.as_ref().map_or((weaknesses, survey), |it| (&it.remaining, &it.survey));
    let remaining = describe_findings(audit, left, after);
    let remaining = remaining.iter().filter(|it| !it.is_rare);
    let remaining =
        remaining.map(|it| json!({ "service": it.service, "incidents": it.incidents, "weakness": it.weakness }));
    result.named.insert("remedies".to_owned(), changes.collect());
    result.named.insert("questions".to_owned(), json!(fixes.questions));
    result.named.insert("remaining".to_owned(), remaining.collect());
    result.named.insert(AuditData::KEY.to_owned(), json!(data));
    // Drop the warnings about single replicas and ephemeral data, because the findings already cover them.
    let shown = without_notes(&survey.cluster.model, |topic| match topic {
        NoteTopic::ExampleInput => !survey.cluster.is_stand_in,
        _ => matches!(topic, NoteTopic::SingleReplicas | NoteTopic::EphemeralData),
    });
    result.with_answer(answer).with_reasons(&judged, &[]).with_input_warnings(&[Spec::of(&shown)])
}

fn judge_survey(survey: &Survey, of_findings: VerdictStatus) -> Judged {
    let Cluster { model, has_application, is_stand_in, .. } = &survey.cluster;
    let mut evidence = Evidence { defects: survey.defects.clone(), ..Evidence::of_input(Spec::of(model)) };
    evidence.gaps.extend(
        (!has_application).then_some(Gap::NoWorkloads).into_iter().chain(is_stand_in.then_some(Gap::NoCluster)),
    );
    if of_findings != VerdictStatus::Missed {
        let counts = |case: usize| survey.rules.fails_on_pairs || !survey.cluster.cases[case].is_secondary();
        evidence
            .gaps
            .extend(survey.runs.iter().filter(|it| counts(it.0.case)).find_map(|it| open_doubt(survey, &it.1)));
    }
    let set_aside =
        survey.set_aside.iter().filter(|_| of_findings != VerdictStatus::Missed).map(|it| it.to_miss(&survey.cluster));
    evidence.misses = set_aside.filter(|miss| evidence.excuse_for(miss).is_some()).collect();
    evidence.of_runs = Some(if evidence.misses.is_empty() { of_findings } else { VerdictStatus::Missed });
    judge(evidence)
}

/// Returns the verdict of the findings. It can be inconclusive because a finding is too rare to confirm or rests on an assumed
/// replica count, a run left a limit undecided, or an incident could not be simulated.
fn verdict(survey: &Survey, weaknesses: &[Weakness]) -> VerdictStatus {
    let is_inconclusive = rare_findings(survey).chain(survey.assumed_findings()).next().is_some()
        || undecided_limit(survey).is_some()
        || !survey.impossible.is_empty();
    match () {
        () if weaknesses.iter().any(|weakness| weakness.decides) => VerdictStatus::Missed,
        () if is_inconclusive => VerdictStatus::Open,
        () => VerdictStatus::Met,
    }
}

/// Returns the findings that would decide the verdict if they were more frequent.
fn rare_findings(survey: &Survey) -> impl Iterator<Item = &Finding> {
    survey.findings.iter().filter(|finding| finding.counts && !finding.is_confirmed && !finding.is_ruled_out())
}

/// Returns a doubt of one run, unless the team accepts an outage of the guessed callee behind it.
pub(super) fn open_doubt(survey: &Survey, outcome: &Outcome) -> Option<Gap> {
    let accepted = &survey.cluster.model.objects.service_limits.as_ref()?.accepted;
    let (name, doubt) = outcome.doubts.iter().find(|(_, doubt)| {
        let LimitDoubt::GuessedCall(callee) = doubt else { return true };
        let impacts = survey.findings.iter().chain(&survey.dropped).map(|it| &it.impact);
        let of_origin = impacts.filter(|it| !accepted.is_empty() && it.root == *callee);
        let outages = of_origin.filter(|it| matches!(it.harm, Harm::Outage | Harm::ProbableOutage));
        !outages.flat_map(|it| it.accepting_names()).any(|name| accepted.contains_key(&name))
    })?;
    Some(Gap::UndecidedLimit { name: name.clone(), doubt: doubt.clone() })
}

/// Describes a run that leaves the limit of a service undecided. Only cases that count toward the verdict are searched.
fn undecided_limit(survey: &Survey) -> Option<String> {
    survey.runs.iter().find_map(|(run, outcome)| {
        let case =
            Some(&survey.cluster.cases[run.case]).filter(|case| survey.rules.fails_on_pairs || !case.is_secondary())?;
        let service = outcome.undecided_service.as_ref()?;
        Some(format!("A run of {} ends while {service} is down, so it may yet exceed its limit", case.title()))
    })
}

fn next_steps(weaknesses: &[Weakness], fixes: &Fixes, patches: &[WeaknessPatch]) -> Vec<NextStep> {
    let (deciding, mut steps) = (|| weaknesses.iter().filter(|weakness| weakness.decides), vec![NextStep::ApplyPatch]);
    if !fixes.changes.is_empty() {
        steps.extend([NextStep::WritePatch, NextStep::Edit]);
    } else if fixes.is_skipped && deciding().any(|it| !it.id.kind.is(Role::Defect)) {
        steps.push(NextStep::WritePatch);
    }
    steps.extend(step_to_choose(
        patches.iter().filter(|patch| deciding().any(|it| patch.weaknesses.contains(&it.id.name()))),
    ));
    steps.extend(deciding().next().map(|_| NextStep::AcceptWeaknesses));
    steps
}

/// Adds everything but the causes and their fixes.
fn add_remarks(answer: &mut Answer, weaknesses: &[Weakness], survey: &Survey, fixes: &Fixes) {
    let Cluster { model, margins, .. } = &survey.cluster;
    let is_missed = weaknesses.iter().any(|weakness| weakness.decides);
    answer.screen.input_hash = model.hash().to_string();
    answer.screen.incidents = Some(incident_table::build(survey));
    if !is_missed {
        let cases = survey.cluster.cases.iter().enumerate().filter(|(at, _)| !survey.impossible.contains_key(at));
        answer.extend(tested_incidents(cases.map(|(_, case)| case.first.event.title())));
    }
    answer.screen.not_covered = wording::main_gaps(&survey.cluster);
    model.objects.service_limits.iter().for_each(|limits| answer.screen.add_limits(limits));
    answer.screen.add_limits_in_failovers(Spec::of(model), &|_| true);
    answer.extend(lesser_harm::entries(survey, weaknesses, is_missed));
    answer.extend(
        further_findings(weaknesses, survey, fixes)
            .into_iter()
            .enumerate()
            .map(|(at, entry)| entry.placed(Place::answer_if(!is_missed || at == 0))),
    );
    answer.extend(caveats(survey, weaknesses));
    answer.extend(not_judged(model, margins).map(|text| Label::InputToVerify.entry(text).only_in_account()));
    answer.extend(
        thinnest_passing(model, margins)
            .map(|text| Label::InputToVerify.entry(text).placed(Place::answer_if(!is_missed))),
    );
}

/// Describes the harm that does not decide the verdict.
fn further_findings(weaknesses: &[Weakness], survey: &Survey, fixes: &Fixes) -> Vec<Entry> {
    let others = weaknesses.iter().filter(|it| {
        !it.decides && it.accepted.is_none() && it.main().is_confirmed && (it.is_secondary || it.stays_within_limits)
    });
    let select = |harm_within_limits: Option<Harm>| -> Vec<&Weakness> {
        let harm_of = |weakness: &Weakness| weakness.stays_within_limits.then(|| weakness.main().impact.harm);
        others.clone().filter(|weakness| harm_of(weakness) == harm_within_limits).collect()
    };
    let [pairs, drops] = [None, Some(Harm::LostRequests)].map(select);
    let dropped = drops.first().map(|first| {
        let more = if drops.len() > 1 { format!(" ({} in all)", count_weaknesses(drops.len())) } else { String::new() };
        let question =
            fixes.question_for(first).map(|it| format!(". It would help to {}", it.summary)).unwrap_or_default();
        format!("Rollouts or drains drop requests{more}: {}{question}", first.main().impact.cause.text)
    });
    let rarer = pairs.first().map(|first| {
        let (count, harm) = (count_weaknesses(pairs.len()), answer::describe_harm(first, survey, true));
        Entry::also(format!("Two failures, or the loss of a node group, expose {count}. {harm}")).under(Topic::Rarer)
    });
    dropped.into_iter().map(Entry::also).chain(rarer).collect()
}

fn caveats(survey: &Survey, weaknesses: &[Weakness]) -> Vec<Entry> {
    let mut doubted: SortedMap<&str, Vec<String>> = SortedMap::new();
    for weakness in weaknesses.iter().filter(|weakness| weakness.decides) {
        let policy = survey.cluster.prepared.policy_that_may_remove(weakness.id.kind);
        policy.into_iter().for_each(|policy| doubted.entry(policy).or_default().push(weakness.id.name()));
    }
    let doubt = |(policy, names)| Label::Caveat.entry(format!("{} may not be real: {policy}", list::<String>(names)));
    let mut entries: Vec<Entry> = doubted.into_iter().map(doubt).collect();
    let is_excused =
        |it: &&Weakness| !it.decides && it.accepted.is_none() && it.main().impact.cause.id.kind.is(Role::Margin);
    let excused: Vec<&Weakness> = weaknesses.iter().filter(is_excused).collect();
    entries.extend(excused.first().map(|first| {
        let more = if excused.len() > 1 {
            format!(" ({} in all)", counted(excused.len(), "thin margin"))
        } else {
            String::new()
        };
        Label::Caveat.entry(format!("{}{more}", first.main().impact.explanation))
    }));
    let is_unlisted = |finding: &&Finding| !weaknesses.iter().any(|it| it.decides && it.id == finding.impact.cause.id);
    let assumed: SortedSet<&str> = survey.assumed_findings().map(|finding| &finding.impact.root[..]).collect();
    entries.extend(
        (!assumed.is_empty()).then(|| Label::Caveat.entry(assumed_replicas_warning(&Vec::from_iter(assumed)).text)),
    );
    let rare: Vec<&Finding> = rare_findings(survey).filter(is_unlisted).collect();
    if let Some(first) = rare.first() {
        let services: SortedSet<&str> = rare.iter().map(|finding| finding.impact.service.as_str()).collect();
        let (services, incident) = (list(services.iter()), survey.case_of(first).title());
        let text = format!(
            "Some placements harm {services}, too few to call a miss. In {incident}, {}",
            first.impact.explanation
        );
        entries.push(Label::Caveat.entry(text));
    }
    let is_missed = weaknesses.iter().any(|weakness| weakness.decides);
    entries.extend(undecided_limit(survey).filter(|_| !is_missed).map(|it| Label::Caveat.entry(it)));
    for (case, problem) in survey.impossible.iter() {
        let title = survey.cluster.cases[*case].title();
        entries.push(Label::Warning.entry(format!("{title} could not be simulated: {problem}")));
    }
    let accepted = survey.cluster.model.objects.service_limits.iter().flat_map(|limits| limits.accepted.keys());
    let accepted = accepted.filter(|name| !name.starts_with(REGRESSION_PREFIX));
    let found = || survey.findings.iter().chain(&survey.dropped).flat_map(|it| it.impact.accepting_names());
    let unused: Vec<&String> = accepted.filter(|name| found().all(|other| other != **name)).collect();
    if !unused.is_empty() {
        entries.push(Label::Warning.entry(format!("service_limits.accepted names no weakness with {}", list(unused))));
    }
    entries
}

fn describe_weakness(audit: &Audit<'_>, weakness: &Weakness, survey: &Survey, fixes: &Fixes) -> data::Weakness {
    let Finding { impact, is_confirmed, .. } = weakness.main();
    let with_changes = fixes.effect_on(weakness, survey);
    data::Weakness {
        name: weakness.id.name(),
        cause: impact.cause.id.kind.name(),
        title: impact.cause.text.clone(),
        effect: wording::effect(weakness, survey),
        source: locate(&impact.cause, &survey.cluster, &audit.source),
        command: audit.command(&weakness.main().command_sets(&survey.cluster)),
        fix: wording::fix(weakness, survey, fixes),
        is_fixed: with_changes == FixEffect::Removed,
        with_changes,
        is_background: false,
        is_rare: !is_confirmed,
        decides: weakness.decides,
        doubt: survey.cluster.prepared.policy_that_may_remove(weakness.id.kind).map(str::to_owned),
        accepted: weakness.accepted.clone(),
        replay: None,
    }
}

/// Returns one entry for each service and case. Of several root causes, the entry describes the one with the longest
/// downtime, unless that is rare.
fn describe_findings(audit: &Audit<'_>, weaknesses: &[Weakness], survey: &Survey) -> Vec<AuditFinding> {
    let describe = |weakness: &Weakness, finding: &Finding| AuditFinding {
        service: finding.impact.service.clone(),
        incidents: survey.case_of(finding).incidents().map(|incident| incident.name.clone()).collect(),
        harm: finding.impact.harm,
        downtime_s: finding.impact.downtime_s,
        is_unfinished: finding.impact.is_unfinished,
        chance: (finding.chance * 1e3).round() / 1e3,
        explanation: finding.impact.explanation.clone(),
        command: audit.command(&finding.command_sets(&survey.cluster)),
        weakness: weakness.id.name(),
        is_secondary: !survey.rules.fails_on_pairs && finding.context.is_secondary,
        is_background: false,
        is_rare: !finding.is_confirmed,
        decides: Some(finding.decides()),
        other_causes: Vec::new(),
    };
    let mut findings: Vec<AuditFinding> = Vec::new();
    let mut indices: SortedMap<(&str, usize), usize> = SortedMap::new();
    for (weakness, finding) in weaknesses.iter().flat_map(|it| it.findings.iter().map(move |finding| (it, finding))) {
        let mut described = describe(weakness, finding);
        let index = *indices.entry((&finding.impact.service, finding.run.case)).or_insert(findings.len());
        let Some(longest) = findings.get_mut(index) else {
            findings.push(described);
            continue;
        };
        if (!described.is_rare, described.downtime_s) > (!longest.is_rare, longest.downtime_s) {
            described.other_causes = std::mem::take(&mut longest.other_causes);
            std::mem::swap(longest, &mut described);
        }
        longest.other_causes.push(described);
    }
    findings
}

fn services(survey: &Survey) -> Vec<AuditedService> {
    let limited = survey.cluster.judged_services().filter_map(|(_, service)| Some((service, service.limit?)));
    limited
        .map(|(it, limit)| AuditedService {
            name: it.name.clone(),
            is_public: it.is_public,
            limit_s: limit.as_secs_f64(),
        })
        .collect()
}

fn incidents(survey: &Survey) -> Vec<AuditedIncident> {
    let singles = survey.cluster.cases.iter().enumerate().filter(|(_, case)| case.second.is_none());
    singles
        .map(|(index, case)| AuditedIncident {
            name: case.first.name.clone(),
            title: case.first.title.clone(),
            runs: survey.runs.iter().filter(|(run, _)| run.case == index).count() as u32,
        })
        .collect()
}

fn outages_within_limit(survey: &Survey) -> Vec<OutageWithinLimit> {
    let cases = &survey.cluster.cases;
    let mut longest: SortedMap<(usize, &str), &super::harm::OutageWithinLimit> = SortedMap::new();
    for (run, outcome) in survey.runs.iter().filter(|(run, _)| cases[run.case].second.is_none()) {
        for outage in &outcome.outages_within_limit {
            let known = longest.entry((run.case, &outage.service)).or_insert(outage);
            if outage.downtime_s > known.downtime_s {
                *known = outage;
            }
        }
    }
    let (graph, mut outages) = (&survey.cluster.graph, Vec::new());
    for ((case, service), outage) in longest {
        let usual_limit = graph.find(service).and_then(|index| graph.services()[index].limit);
        outages.push(OutageWithinLimit {
            service: service.to_owned(),
            incident: cases[case].first.name.clone(),
            downtime_s: outage.downtime_s,
            limit_s: outage.limit.filter(|_| outage.limit != usual_limit).map(|limit| limit.as_secs_f64()),
        });
    }
    outages
}
