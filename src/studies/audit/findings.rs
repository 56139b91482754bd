//! Derives findings from the results of an audit's runs.
//!
//! Each finding has an `ekssim run` command that reproduces it. The finding is confirmed if that command's statistical
//! test shows a missed limit on either of two samples of pod placements. One sample has the placements in which the
//! command was simulated. The other predicts harm wherever the service would lose its last pod, quorum or primary, and
//! is used only if every simulated loss of that kind harmed the service.

use super::audience::Audience;
use super::run_targets::objectives_for;
use super::schedule::PlannedRun;
use super::survey::{Cluster, Survey};
use crate::StoppingRule;
use crate::runs::exposure::is_rare;
use crate::studies::shared::cluster_incidents::{Event, Incident, Kind, Scope, node_failure_of};
use crate::studies::shared::impact::Impact;
use crate::studies::shared::naming::usual_cause;
use crate::studies::shared::root_cause::{WeaknessId, service_object};
use reports::diagnosis::cause::Role;
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_kernel::{SortedMap, SortedSet};
use sim_study::{FAILING_FRACTION_MAX, is_frequent, misses_limit};

/// The identity of a finding: the case index, the affected service, the kind of harm, the root-cause service, and the
/// kind of cause if that is a shared root.
type FindingKey<'a> = (usize, &'a str, Harm, &'a str, Option<Cause>);

/// The impact of one incident, or pair of incidents, on one service through one root cause.
#[derive(Clone, Debug)]
pub(super) struct Finding {
    /// The impact in the worst run.
    pub impact: Impact,
    pub context: Context,
    /// The worst run. Its `--set` arguments also reproduce the finding in other pod placements.
    pub run: PlannedRun,
    pub chance: f64,
    /// Whether the harm is frequent enough to miss a limit.
    pub is_confirmed: bool,
    /// The team's reason for accepting the finding.
    pub accepted: Option<String>,
    /// Whether the harm may be gone with more replicas, and the manifest has no `spec.replicas`.
    pub rests_on_assumed_replicas: bool,
    /// Whether the finding makes the verdict MISSED once it is confirmed.
    pub counts: bool,
    /// Whether the harm occurred in only one run, and that run's pod placement did not predict it.
    pub is_isolated: bool,
    /// Whether the harm occurred in exactly the runs in which the root-cause service lost its last pod, quorum or
    /// primary.
    pub is_predicted: bool,
    /// The fix of a lesser harm, in words.
    pub usual_fix: Option<String>,
    /// The evidence for this finding alone.
    own: Evidence,
    /// The combined evidence of all findings that the same `ekssim run` command reproduces.
    pub command: Evidence,
}

/// What the cluster and the incident say about a finding, so that it can be ranked and fixed without them.
#[derive(Clone, Debug)]
pub(super) struct Context {
    /// Who notices the harm to the service.
    pub audience: Audience,
    /// The kind of the first incident.
    pub incident: Kind,
    /// Whether the harm needs two failures, or the loss of a whole node group.
    pub is_secondary: bool,
    /// The object of the cause, with its workloads.
    pub cause_objects: Vec<Subject>,
    /// The service in which the failure originates, with its workloads.
    pub root_objects: Vec<Subject>,
}

impl Context {
    fn of(impact: &Impact, run: &PlannedRun, cluster: &Cluster) -> Context {
        Context {
            audience: cluster.audience_of(&impact.service),
            incident: cluster.cases[run.case].first.kind,
            is_secondary: cluster.cases[run.case].is_secondary(),
            cause_objects: cluster.with_workloads(impact.cause.id.object.clone()),
            root_objects: cluster.with_workloads(service_object(&cluster.graph, &impact.root)),
        }
    }
}

/// The pod placements in which the incident of an `ekssim run` command harms a service.
#[derive(Clone, Debug, Default)]
pub(super) struct Evidence {
    /// The results for the first placements, in which the incident was simulated in every zone.
    pub simulated: Sample,
    /// The predictions for all sampled placements, based on which pods the incident would remove.
    pub predicted: Sample,
    /// Whether either sample shows that a limit is missed.
    pub is_missed: bool,
    /// Whether the placements predict all the harm that the runs show.
    is_predicted: bool,
    /// The placements in which any command of the same incident does harm that counts. `run` adds those up too.
    of_incident: Sample,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Sample {
    harmful: SortedSet<u32>,
    pub size: u32,
}

impl Sample {
    pub fn chance(&self) -> f64 {
        self.harmful.len() as f64 / f64::from(self.size.max(1))
    }

    pub fn is_likely(&self) -> bool {
        is_frequent(self.chance())
    }

    fn misses_limit(&self, tests: u32) -> bool {
        misses_limit(self.harmful.len() as u32, self.size, 1.0 - FAILING_FRACTION_MAX, tests.into())
    }

    fn add(&mut self, other: &Sample) {
        self.harmful.extend(&other.harmful);
        self.size = other.size;
    }
}

impl Finding {
    /// Creates a finding that needs no statistical test, because it does not decide the verdict.
    pub fn observed(survey: &Survey, impact: Impact, run: PlannedRun, chance: f64) -> Finding {
        let (own, command) = (Evidence::default(), Evidence::default());
        Finding {
            accepted: survey.reason_to_accept(&impact),
            context: Context::of(&impact, &run, &survey.cluster),
            rests_on_assumed_replicas: false,
            counts: false,
            impact,
            run,
            chance,
            is_confirmed: true,
            is_isolated: false,
            is_predicted: false,
            usual_fix: None,
            own,
            command,
        }
    }

    pub fn decides(&self) -> bool {
        self.counts && self.is_confirmed
    }

    /// Returns whether the drawn placements show that the harm is rarer than a limit allows.
    pub fn is_ruled_out(&self) -> bool {
        let Evidence { predicted, of_incident, is_predicted, .. } = &self.command;
        *is_predicted && [predicted, of_incident].iter().all(|it| is_rare(it.harmful.len(), it.size))
    }

    /// Returns whether more placements could decide the finding, without simulating them.
    pub fn needs_more_draws(&self) -> bool {
        self.is_predicted
            && self.counts
            && !self.command.is_missed
            && !is_rare(self.command.predicted.harmful.len(), self.command.predicted.size)
    }

    /// Returns the `--set` arguments with which `ekssim run` shows the harm, and judges it.
    pub fn command_sets(&self, cluster: &Cluster) -> Vec<String> {
        self.run.sets.iter().cloned().chain(objectives_for(self.impact.harm, &cluster.cases[self.run.case])).collect()
    }

    /// Returns whether the cause lies in the user's workloads, so that a stand-in for their cluster is not to blame.
    pub fn holds_in_any_cluster(&self) -> bool {
        let WeaknessId { kind, object } = &self.impact.cause.id;
        kind.holds_in_any_cluster() && !matches!(object, Subject::Cluster | Subject::NodeGroup(_))
    }

    /// Returns whether the finding needs a statistical test. The others are only listed, with their estimated chance.
    pub fn is_tested(&self) -> bool {
        self.accepted.is_none() && !self.rests_on_assumed_replicas
    }

    /// Returns whether the harm's estimated probability is higher than a service limit allows, even if the evidence is
    /// weak.
    pub fn is_likely(&self) -> bool {
        is_frequent(self.chance)
    }
}

/// Returns the minimal findings: those that do not also occur with only a subset of their incidents.
pub(super) fn smallest(survey: &Survey) -> Vec<Finding> {
    let cases = &survey.cluster.cases;
    let mut hits: SortedMap<FindingKey<'_>, Vec<(&PlannedRun, &Impact)>> = SortedMap::new();
    for (run, outcome) in &survey.runs {
        let is_by_definition =
            |impact: &&Impact| cases[run.case].incidents().any(|it| it.disabled_workloads.contains(&impact.service));
        for impact in outcome.impacts.iter().filter(|impact| !is_by_definition(impact)) {
            let shared = Some(impact.cause.id.kind).filter(|kind| kind.is(Role::SharedRoot));
            hits.entry((run.case, &impact.service, impact.harm, &impact.root, shared)).or_default().push((run, impact));
        }
    }
    let mut findings: Vec<Finding> = hits.values().filter_map(|hits| summarize(survey, hits)).collect();
    confirm(survey, &mut findings);
    let mut alone: SortedMap<(&str, &str, Harm), Vec<&Finding>> = SortedMap::new();
    for finding in findings.iter().filter(|finding| survey.case_of(finding).second.is_none()) {
        let key = (&survey.case_of(finding).first.name[..], &finding.impact.service[..], finding.impact.harm);
        alone.entry(key).or_default().push(finding);
    }
    let is_smallest = |finding: &&Finding| {
        let (case, impact) = (survey.case_of(finding), &finding.impact);
        let is_part =
            |it: &&Incident| (it.event, case.first.event) == (Event::ZoneOutage, Event::ZoneOutageAfterRollout);
        let halves =
            case.incidents().filter(|_| case.second.is_some()).chain(cases.iter().map(|it| &it.first).find(is_part));
        let incidents = halves.chain((finding.run.case > 0).then(|| &cases[0].first));
        // Lost requests have other causes than those in normal operation, so only an outage can make them redundant.
        let harm = if impact.harm == Harm::LostRequests { Harm::Outage } else { impact.harm };
        let smaller = incidents.filter_map(|it| alone.get(&(&it.name[..], &impact.service[..], harm)));
        let is_redundant = smaller.flatten().any(|smaller| makes_redundant(smaller, finding))
            || impact.harm == Harm::LostRequests && findings.iter().any(|other| is_overload_in(other, finding));
        !is_redundant
    };
    findings.iter().filter(is_smallest).cloned().collect()
}

/// Returns whether `finding` is redundant because `smaller` reports the same harm with fewer incidents. If `smaller` is
/// untested or rare, both must have the same root-cause service. If it is rare, `finding` must also be at most twice as
/// likely.
fn makes_redundant(smaller: &Finding, finding: &Finding) -> bool {
    let has_same_root = smaller.impact.root == finding.impact.root;
    match smaller.is_confirmed {
        true => has_same_root || smaller.is_tested(),
        false => has_same_root && finding.chance <= 2.0 * smaller.chance,
    }
}

/// Returns whether `outage` is an overload of the service and incident of `loss`. It explains the lost requests too,
/// whatever their symptoms.
fn is_overload_in(outage: &Finding, loss: &Finding) -> bool {
    let Impact { service, harm, cause, .. } = &outage.impact;
    (outage.run.case, service, *harm) == (loss.run.case, &loss.impact.service, Harm::Outage)
        && outage.is_confirmed
        && cause.id.kind == Cause::TooFewReplicas
}

/// Pools the evidence of the findings that share an `ekssim run` command, and confirms them if it shows a missed limit.
fn confirm(survey: &Survey, findings: &mut [Finding]) {
    let mut by_command: SortedMap<Vec<String>, Vec<&mut Finding>> = SortedMap::new();
    let mut by_case: SortedMap<usize, Sample> = SortedMap::new();
    for finding in findings {
        if finding.counts {
            by_case.entry(finding.run.case).or_default().add(&finding.own.predicted);
        }
        match finding.is_tested() {
            true => by_command.entry(finding.run.sets.clone()).or_default().push(finding),
            false => finding.is_confirmed = finding.is_likely(),
        }
    }
    for findings in by_command.into_values() {
        let of_incident = by_case.get(&findings[0].run.case).cloned().unwrap_or_default();
        let mut command = Evidence { of_incident, ..Evidence::default() };
        for finding in &findings {
            command.simulated.add(&finding.own.simulated);
            command.predicted.add(&finding.own.predicted);
        }
        command.is_predicted = findings.iter().all(|finding| finding.is_predicted);
        let tests = survey.test_counts[&findings[0].run.case];
        command.is_missed = command.predicted.misses_limit(tests)
            || command.simulated.size >= survey.first_placements && command.simulated.misses_limit(tests);
        let are_all_rare = findings.iter().all(|finding| !finding.is_likely());
        for finding in findings {
            finding.is_confirmed = command.is_missed && (are_all_rare || finding.is_likely());
            finding.command = command.clone();
        }
    }
}

/// Builds an unconfirmed finding from the runs in which one case caused the same harm.
fn summarize(survey: &Survey, hits: &[(&PlannedRun, &Impact)]) -> Option<Finding> {
    let by_downtime = |a: &&(_, &Impact), b: &&(_, &Impact)| a.1.downtime_s.total_cmp(&b.1.downtime_s);
    let &(worst, longest) = hits.iter().rev().max_by(by_downtime)?;
    let usual = usual_cause(hits.iter().map(|(_, impact)| &impact.cause.id))?;
    let (_, impact) = hits.iter().rev().filter(|(_, impact)| impact.cause.id == *usual).max_by(by_downtime)?;
    let (cluster, case) = (&survey.cluster, &survey.cluster.cases[worst.case]);
    let root = cluster.graph.find(&impact.root);
    let workload_at_risk = |run: &PlannedRun| run.workload_at_risk(root?);
    let hit_runs = || hits.iter().map(|(run, _)| *run);
    let fraction_hit = |is_counted: &dyn Fn(&PlannedRun) -> bool| {
        let all = survey.runs.iter().map(|(run, _)| run).filter(|run| run.case == worst.case);
        let [hit, all] = [hit_runs().collect(), all.collect()].map(|runs: Vec<&PlannedRun>| {
            runs.iter().filter(|run| is_counted(run)).map(|run| run.replication).collect::<SortedSet<u32>>().len()
        });
        hit as f64 / all.max(1) as f64
    };
    let exposure = root.and_then(|root| survey.exposure[&worst.case].get(&root)).cloned().unwrap_or_default();
    let exposure = Sample { harmful: exposure, size: survey.drawn_placements[worst.case] };
    let mut run = worst.clone();
    // A random node failure may have hit the root-cause service by chance. Target its workload explicitly, so that the
    // command also reproduces the finding with another seed.
    let root_at_risk = root.filter(|_| exposure.chance() > 0.0).map(|root| cluster.graph.services()[root].members[0]);
    if let Some(workload) = workload_at_risk(worst).or(root_at_risk).filter(|_| case.first.scope == Scope::Node) {
        run.sets = case.sets_with(node_failure_of(&cluster.model, workload));
    }
    let size = simulated_placements(survey, &run);
    let counted = hit_runs().filter(|hit| hit.has_same_command(&run) && hit.replication < size);
    let simulated = Sample { harmful: counted.map(|hit| hit.replication).collect(), size };
    // Runs in which the service loses its pods were selected on purpose. Their failure rate therefore applies only to
    // such placements, not to all.
    let hit_if_at_risk = fraction_hit(&|run| workload_at_risk(run).is_some());
    let unpredicted: Vec<&PlannedRun> = hit_runs().filter(|run| workload_at_risk(run).is_none()).collect();
    let chances = unpredicted.iter().map(|hit| fraction_hit(&|run| run.has_same_command(hit)));
    let is_certain_if_at_risk = hit_if_at_risk >= 1.0;
    let is_predicted = is_certain_if_at_risk && unpredicted.is_empty();
    let chance = match size >= exposure.size.min(StoppingRule::FIRST) && simulated.chance() > 0.0 && !is_predicted {
        true => simulated.chance(),
        false => chances.fold(exposure.chance() * hit_if_at_risk, f64::max),
    };
    let predicted = if is_certain_if_at_risk { exposure } else { Sample { harmful: SortedSet::new(), ..exposure } };
    let mut impact = Impact {
        downtime_s: longest.downtime_s,
        lost_s: longest.lost_s,
        limit: longest.limit,
        is_unfinished: longest.is_unfinished,
        until: longest.until,
        ..(*impact).clone()
    };
    // A cause contributes if it does so in most runs. Earlier releases named a finding after its longest outage.
    let contributes =
        |id: &&WeaknessId| 2 * hits.iter().filter(|(_, it)| it.other_causes.contains(id)).count() >= hits.len();
    let contributing: SortedSet<&WeaknessId> = hits.iter().flat_map(|(_, it)| &it.other_causes).collect();
    let former = [longest.cause.id.clone()].into_iter().chain(longest.diagnosed_cause.clone());
    impact.other_causes = contributing.into_iter().filter(contributes).cloned().chain(former).collect();
    // Without images, a service is down only because it has no other pod.
    let kind = if impact.lacks_image && impact.cause.id.kind == Cause::SingleNatGateway {
        Cause::ImageRegistry
    } else {
        impact.cause.id.kind
    };
    let rests_on_assumed_replicas = !matches!(impact.harm, Harm::StrandedPods | Harm::BlockedPods)
        && cluster.prepared.rests_on_replicas(&impact.root, kind, case.first.kind == Kind::AtRest);
    if rests_on_assumed_replicas && kind == Cause::SingleReplica {
        impact.cause.text = format!("{} has no spec.replicas, so a single replica is assumed", impact.root);
    }
    let accepted = survey.reason_to_accept(&impact);
    let is_excluded = rests_on_assumed_replicas || case.is_secondary() && !survey.rules.fails_on_pairs;
    Some(Finding {
        counts: accepted.is_none() && !is_excluded,
        context: Context::of(&impact, &run, cluster),
        accepted,
        rests_on_assumed_replicas,
        impact,
        run,
        chance,
        is_confirmed: false,
        is_isolated: hits.len() == 1 && unpredicted.len() == 1,
        is_predicted,
        usual_fix: None,
        own: Evidence { simulated, predicted, ..Evidence::default() },
        command: Evidence::default(),
    })
}

/// Returns how many consecutive placements, from the first, were simulated in every zone with the arguments of `run`.
fn simulated_placements(survey: &Survey, run: &PlannedRun) -> u32 {
    let runs = survey.runs.iter().map(|(other, _)| other).filter(|other| other.has_same_command(run));
    let done: SortedSet<_> = runs.map(|other| (other.replication, other.zone)).collect();
    let zones = survey.zones_of(run.case);
    let is_complete = |replication: &u32| zones.iter().all(|zone| done.contains(&(*replication, *zone)));
    (0..done.len() as u32).take_while(is_complete).count() as u32
}

#[cfg(test)]
impl Finding {
    /// Creates a deciding finding: an internal `service` is down for `downtime_s` in every placement of a failure.
    pub fn example(kind: Cause, object: Subject, service: &str, downtime_s: f64) -> Finding {
        let context = Context {
            audience: Audience::default(),
            incident: Kind::Failure,
            is_secondary: false,
            cause_objects: vec![object.clone()],
            root_objects: vec![Subject::Workload(service.to_owned())],
        };
        let cause = crate::studies::shared::root_cause::RootCause::new(kind, object, "");
        Finding {
            impact: Impact { downtime_s, ..Impact::without_downtime(service.to_owned(), Harm::Outage, cause) },
            context,
            run: PlannedRun { case: 1, sets: Vec::new(), zone: None, replication: 0, at_risk: Vec::new() },
            chance: 1.0,
            is_confirmed: true,
            accepted: None,
            rests_on_assumed_replicas: false,
            counts: true,
            is_isolated: false,
            is_predicted: false,
            usual_fix: None,
            own: Evidence::default(),
            command: Evidence::default(),
        }
    }

    /// Like [`Finding::example`], for a cause of the service itself.
    pub fn own_example(kind: Cause, service: &str, downtime_s: f64) -> Finding {
        Finding::example(kind, Subject::Workload(service.to_owned()), service, downtime_s)
    }

    pub fn into_accepted(self) -> Finding {
        Finding { accepted: Some("known".to_owned()), counts: false, ..self }
    }
}
