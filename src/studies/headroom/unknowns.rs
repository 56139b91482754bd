//! What the input does not say about the growth, and how to supply it.

use super::cluster::GrowingCluster;
use super::load_step::{LoadStep, is_load_known};
use super::output::{format_factor, format_reach};
use super::{Headroom, confirmation, round_factor_down};
use crate::studies::shared::dependency_load;
use crate::studies::shared::growth::{HOW_TO_MEASURE_LOAD, names_of_unmeasured_services, unmeasured_services};
use crate::studies::shared::limits::limit::{JUST_ABOVE, Kind, Limit};
use crate::studies::shared::margins::main_container;
use crate::studies::shared::missing_requests::{ASSUMED_REQUESTS, MissingRequests, SET_REQUESTS};
use crate::studies::shared::remedies::format_names;
use reports::answer::judged::STATE_REPLICAS;
use scenarios::growth::{RequestLoad, WorkloadGrowth, has_measured_cpu};
use scenarios::platform_limits::{PlatformLimit, quota_command};
use sim_eks::Model;
use sim_eks::plan::workloads_with_full_name;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;

/// The ratio from which two estimates of the growth differ enough to say so.
const NOTABLE_RATIO: f64 = 1.1;
/// The part of its CPU request that a pod without a measured load is assumed to use, at the low end of a range.
const ASSUMED_CPU_USAGE: f64 = 0.5;

/// The growths between which the answer lies, because something is not known.
pub(super) struct GrowthRange {
    pub low: f64,
    /// `None` if that is beyond the horizon.
    pub high: Option<f64>,
    /// A noun phrase.
    pub unknown: String,
    /// A sentence without its period.
    pub how_to_narrow: &'static str,
}

/// Something that could change the figure, and so keeps the verdict from being MET.
pub(super) struct Unknown {
    /// The clause that follows the figure in the headline.
    pub condition: String,
    pub statement: String,
    /// What would settle it, as an imperative in lower case.
    pub step: &'static str,
}

#[derive(Default)]
pub(super) struct Unknowns {
    pub open: Vec<Unknown>,
    /// What the figure takes for granted.
    pub guesses: Vec<String>,
    pub caveats: Vec<String>,
    /// What to measure or fetch.
    pub checks: Vec<String>,
    /// The range with the lowest end.
    pub range: Option<GrowthRange>,
}

impl Unknowns {
    pub fn of(study: &Headroom<'_>, limits: &[Limit], nearest: Option<&Limit>, step: Option<&LoadStep>) -> Unknowns {
        let (cluster, model, mut unknowns) = (&study.cluster, study.model(), Unknowns::default());
        if study.has_own_pods() {
            let reach = nearest.and_then(|limit| limit.breaks_at);
            let growth = reach.unwrap_or(study.horizon());
            unknowns.add_missing_requests(study, reach);
            unknowns.add_unmeasured_range(study, reach);
            unknowns.add_traffic_gaps(study, step);
            unknowns.add_dependencies(study, growth);
            unknowns.add_unknown_peaks(study);
            if let Some(services) = unmeasured_services(model, &cluster.growing) {
                let condition = match &names_of_unmeasured_services(model, &cluster.growing)[..] {
                    [name] => format!("if {name} bears the load without more replicas"),
                    names => format!("if {} unmeasured services bear the load without more replicas", names.len()),
                };
                unknowns.add_open(condition, services, "measure the services' load with ekssim snapshot");
                unknowns.checks.extend(unknowns.checks.is_empty().then(|| HOW_TO_MEASURE_LOAD.to_owned()));
            }
            if let Some(statement) = assumed_replicas(cluster) {
                unknowns.add_open("if each workload without a replica count has one pod", statement, STATE_REPLICAS);
            }
            unknowns.add_account_quotas(model, limits, nearest.is_some());
            unknowns.caveats.extend([capped_by_hpas(study), too_large(cluster, growth)].into_iter().flatten());
            let is_spread = |index| cluster.growing.grows_in_every_zone(model, index);
            if Spec::of(model).has_cluster_autoscaler() && (0..model.deployments.len()).any(is_spread) {
                let text = "With a required zone spread, the Cluster Autoscaler adds nodes one by one, so a sudden growth is slow";
                unknowns.caveats.push(text.to_owned());
            }
            let usual_runs = confirmation::default_runs(cluster, cluster.size_at(1.0).pods)
                .max(super::load_step::default_runs(cluster));
            if cluster.stated_runs.is_some_and(|runs| runs < usual_runs) {
                unknowns
                    .caveats
                    .push("With so few replications, the limits beyond the required growth can be too high".to_owned());
            }
        }
        unknowns.checks.extend(unmeasured_hpas(study, limits, nearest));
        let first = limits.iter().find(|limit| study.unmeasured_hpa(limit).is_none());
        let first = first.filter(|limit| limit.breaks_at.is_some() && !limit.is_known());
        unknowns.checks.extend(first.and_then(|limit| how_to_settle(limit.today.kind, model)));
        unknowns
    }

    fn add_open(&mut self, condition: impl Into<String>, statement: impl Into<String>, step: &'static str) {
        self.open.push(Unknown { condition: condition.into(), statement: statement.into(), step });
    }

    fn add_range(&mut self, range: GrowthRange) {
        if self.range.as_ref().is_none_or(|known| range.low < known.low) {
            self.range = Some(range);
        }
    }

    /// Gives a range if the services that keep their replicas could run out of CPU before `reach`.
    fn add_unmeasured_range(&mut self, study: &Headroom<'_>, reach: Option<f64>) {
        let (model, names) = (study.model(), names_of_unmeasured_services(study.model(), &study.cluster.growing));
        let bearable = |index: usize| {
            let cpu = main_container(model, index).and_then(|main| main.milli_cpu_limit.zip(main.milli_cpu));
            cpu.map_or(1.0, |(limit, request)| (limit as f64 / request.max(1) as f64).max(1.0)) / ASSUMED_CPU_USAGE
        };
        let low = names.iter().flat_map(|name| workloads_with_full_name(model, name)).map(bearable).reduce(f64::min);
        let Some(low) = low.filter(|low| low * NOTABLE_RATIO < reach.unwrap_or(study.horizon())) else { return };
        let who = if let [name] = &names[..] { name.clone() } else { format!("{} services", names.len()) };
        self.caveats.push(format!(
            "At {}, pods that use half of their CPU request today would reach their limit, or their request if they have none",
            format_factor(low)
        ));
        let (unknown, how_to_narrow) = (format!("the load of {who}"), "Measure it with ekssim snapshot");
        self.add_range(GrowthRange { low: low * JUST_ABOVE, high: reach, unknown, how_to_narrow });
    }

    /// Names the HPAs of which the input has only the minimum. Their peak may be anywhere up to their maximum.
    fn add_unknown_peaks(&mut self, study: &Headroom<'_>) {
        let (model, mut ranges) = (study.model(), Vec::new());
        let loads = RequestLoad::of_workloads(model);
        for (index, kind) in study.cluster.growing.kinds().iter().enumerate() {
            let WorkloadGrowth::Autoscaled { bounds: [min, max], .. } = *kind else { continue };
            let name = model.workload_full_name(index);
            let is_known = loads[index].is_known
                || has_measured_cpu(model, index)
                || model.objects.pods.iter().any(|pod| pod.workload == name);
            if !is_known && min < max && model.deployments[index].replicas <= min.max(1) {
                ranges.push(format!("{min} to {max} pods of {name}"));
            }
        }
        if ranges.is_empty() {
            return;
        }
        let statement =
            format!("Growth starts from the HPA's minimum, but today's peak may need {}", format_names(&ranges));
        if study.required_growth > 1.0 {
            self.add_open("if the HPAs are at their minimum today", statement, "measure the load with ekssim snapshot");
        } else {
            self.guesses.push(statement);
        }
    }

    /// Says which calls a dependency without a stated capacity must take, at the required growth or else at `reach`.
    fn add_dependencies(&mut self, study: &Headroom<'_>, reach: f64) {
        let (model, required) = (study.model(), study.required_growth);
        let growth = if required > 1.0 { required } else { round_factor_down(reach) };
        let Some(statement) = dependency_load::unknown_capacity(model, growth).filter(|_| growth > 1.0) else { return };
        if required > 1.0 {
            let names = Vec::from_iter(dependency_load::without_capacity(model).into_iter().map(|it| it.0.to_owned()));
            self.add_open(
                format!("if {} can take the calls", format_names(&names)),
                statement,
                dependency_load::STATE_CAPACITY,
            );
        } else {
            self.guesses.push(statement);
        }
    }

    /// Says what is not known about how the workloads follow their traffic.
    fn add_traffic_gaps(&mut self, study: &Headroom<'_>, step: Option<&LoadStep>) {
        if study.required_step.is_some() && !is_load_known(&study.cluster) {
            let statement = "No step was tested, because that needs a request rate and the cost of a request";
            self.add_open("if it grows slowly", statement, "state the rate with --traffic, and set cpu_per_request");
        } else if study.required_step.is_some() && step.is_none() {
            self.add_open("if it grows slowly", "No step was tested", "run incidents/step with --set load_step=FACTOR");
        }
        let misses_step = step.is_some_and(|it| it.miss(study.required_step).is_some());
        let mut gaps = Spec::of(study.model()).metric_gaps();
        if let Some(at) = gaps.iter().position(|gap| gap.guess.is_none() || misses_step) {
            let gap = gaps.remove(at);
            let condition = format!("if the HPA of {} follows the load", gap.workload);
            self.add_open(condition, gap.describe(), "state what that metric follows");
        }
        self.guesses.extend(gaps.iter().filter(|gap| gap.guess.is_some()).map(|gap| gap.describe()));
        let multiplied = study.cluster.multiplied_workloads();
        if !multiplied.is_empty() {
            self.caveats.push(format!(
                "Nothing scales {}. The figure multiplies those replicas, because their load is not known",
                format_names(&multiplied)
            ));
        }
    }

    /// Gives a range if usual requests for the pods that have none would fill the nodes before `reach`.
    fn add_missing_requests(&mut self, study: &Headroom<'_>, reach: Option<f64>) {
        let model = study.model();
        let missing = MissingRequests::of(model);
        let lacks_requests =
            |index: usize| missing.as_ref().is_some_and(|it| it.workloads.contains(&model.workload_full_name(index)));
        let (mut pods, mut lacking) = (0, 0);
        for (index, _) in
            study.cluster.growing.kinds().iter().enumerate().filter(|(_, it)| **it != WorkloadGrowth::None)
        {
            pods += model.deployments[index].replicas;
            lacking += model.deployments[index].replicas * u32::from(lacks_requests(index));
        }
        if pods == 0 {
            self.add_open("but only because nothing grows", "No application has a pod", STATE_REPLICAS);
        }
        if lacking == 0 {
            return;
        }
        let unknown_pods = format!("the {} without requests", counted(lacking as usize, "pod"));
        let [high, low] = ASSUMED_REQUESTS.map(|requests| {
            let mut assumed = missing.as_ref().map(|_| model.clone())?;
            requests.apply(&mut assumed);
            let horizon = reach.unwrap_or(study.horizon()) / NOTABLE_RATIO;
            let limits = GrowingCluster::new(model, assumed).estimate_limits(horizon);
            limits.iter().filter(|it| it.is_known() && it.today.kind.holds_back_pods()).find_map(|it| it.breaks_at)
        });
        if 2 * lacking >= pods || low.is_some_and(|low| reach.is_none() || low <= study.required_growth) {
            self.add_open(
                format!("if {unknown_pods} can do with little"),
                format!("What {lacking} of {pods} application pods need is unknown, because they lack requests"),
                SET_REQUESTS,
            );
            self.checks
                .push("Set their requests, or measure their peak with ekssim snapshot --prometheus URL".to_owned());
        }
        let Some((missing, low)) = missing.zip(low) else { return };
        let ends = [high, Some(low)].into_iter().zip(ASSUMED_REQUESTS);
        let ends = ends.filter_map(|(end, requests)| {
            Some(format!("at {} if each needs {}", format_reach(end?), requests.describe()))
        });
        self.caveats.push(format!(
            "{}. The nodes are full {}",
            missing.describe(),
            Vec::from_iter(ends).join(", and ")
        ));
        let high = high.filter(|high| *high > low * NOTABLE_RATIO).or(reach);
        let unknown = format!("the needs of {unknown_pods}");
        self.add_range(GrowthRange { low, high, unknown, how_to_narrow: "Set their requests to narrow that" });
    }

    /// Says so if no setting of the cluster bounds its nodes.
    fn add_account_quotas(&mut self, model: &Model, limits: &[Limit], has_nearest: bool) {
        let bounds_nodes = |limit: &Limit| match limit.today.kind {
            Kind::NodeGroup(_) | Kind::NodePool(..) | Kind::AllNodes | Kind::Ec2Quota => true,
            kind => kind == Kind::FargateVcpus && limit.is_known(),
        };
        let is_unlimited = |(index, group)| {
            let bounds = |it: &Limit| {
                matches!(it.today.kind, Kind::NodePool(own, _) if own == index) || it.today.kind == Kind::Ec2Quota
            };
            Spec::of(model).is_dynamic_node_pool(group) && !limits.iter().any(bounds)
        };
        let has_unlimited_pool = model.cluster.node_groups.iter().enumerate().any(is_unlimited);
        let lacks_fargate_quota = limits.iter().any(|it| it.today.kind == Kind::FargateVcpus && !it.is_known());
        if !limits.iter().any(bounds_nodes) || !has_nearest && (has_unlimited_pool || lacks_fargate_quota) {
            let service = if has_unlimited_pool { "ec2" } else { "fargate" };
            self.add_open(
                "if the account's quotas allow it",
                "Only the account's quotas bound the nodes of this cluster, and they are not in the input",
                "add those quotas to the input",
            );
            self.checks.push(format!("Add the output of {} with -f", quota_command(service, model)));
        }
    }
}

fn assumed_replicas(cluster: &GrowingCluster) -> Option<String> {
    let (model, kinds) = (&cluster.model, cluster.growing.kinds());
    let is_assumed =
        |it: &usize| kinds[*it] == WorkloadGrowth::Replicas && Spec::of(model).workload(*it).has_assumed_replicas();
    let names: Vec<String> = (0..kinds.len()).filter(is_assumed).map(|index| model.workload_full_name(index)).collect();
    (!names.is_empty())
        .then(|| format!("Growth starts from one pod of {}, for lack of spec.replicas", format_names(&names)))
}

/// Names the unmeasured HPAs that may reach their maximum no later than the limit of the answer.
fn unmeasured_hpas(study: &Headroom<'_>, limits: &[Limit], nearest: Option<&Limit>) -> Option<String> {
    let reach = nearest?.breaks_at?;
    let sooner = limits.iter().filter(|limit| limit.breaks_within(reach));
    let names: Vec<String> = sooner.filter_map(|limit| study.unmeasured_hpa(limit)).collect();
    (!names.is_empty()).then(|| {
        format!("Unless its status says otherwise, the HPA of {} is taken to be at its target today. ekssim snapshot measures the load", format_names(&names))
    })
}

fn capped_by_hpas(study: &Headroom<'_>) -> Option<String> {
    study.cluster.growing.capped(study.horizon()).next()?;
    Some("HPAs stop at their maximum. With a higher one, the other limits break sooner".to_owned())
}

fn too_large(cluster: &GrowingCluster, growth: f64) -> Option<String> {
    let text = "Beyond 20,000 pods the nodes are estimated without topology spread and affinity, and not simulated";
    (cluster.size_at(growth).pods > confirmation::PODS_MAX).then(|| text.to_owned())
}

/// Says what is assumed about a limit, and what replaces that assumption.
fn how_to_settle(kind: Kind, model: &Model) -> Option<String> {
    Some(match kind {
        Kind::Platform(limit @ PlatformLimit { quota: Some([service, ..]), .. }) if limit.stated(model).is_none() => {
            let (default, command) = (limit.default?, quota_command(service, model));
            format!("AWS's default is {default} {}. For your own quota, add the output of {command} with -f", limit.unit)
        }
        Kind::Platform(limit @ PlatformLimit { quota: None, .. }) => {
            format!("Kubernetes is tested up to {} {}. Ask AWS about more, or split the cluster", limit.default?, limit.unit)
        }
        Kind::Hpa(workload) if model.has_failed_hpa(workload) => "Repair the autoscaler first. kubectl describe hpa says why it fails".to_owned(),
        Kind::AddOnMemory(_) => "An add-on's memory is assumed to grow in line with the objects that it watches".to_owned(),
        Kind::PodCreation | Kind::PodScheduling => {
            "AWS does not publish this rate. Time a large scale-out, and set controllers.qps or scheduler.qps".to_owned()
        }
        Kind::EtcdSize if model.objects.api_load.observed.etcd_bytes.is_some() => {
            "Only etcd's file was measured. For its data, set measured_api.etcd_live_bytes to the metric etcd_mvcc_db_total_size_in_use_in_bytes".to_owned()
        }
        _ => return None,
    })
}
