//! What the input does not say about the growth, and how to supply it.

use super::cluster::GrowingCluster;
use super::output::format_factor;
use super::{Headroom, confirmation};
use crate::studies::shared::growth::{HOW_TO_MEASURE_LOAD, names_of_unmeasured_services, unmeasured_services};
use crate::studies::shared::limits::limit::{Kind, Limit};
use crate::studies::shared::margins::main_container;
use crate::studies::shared::missing_requests::{ASSUMED_REQUESTS, MissingRequests, SET_REQUESTS};
use crate::studies::shared::remedies::format_names;
use reports::internal::answer::STATE_REPLICAS;
use scenarios::internal::{PlatformLimit, WorkloadGrowth, quota_command};
use sim_eks::Model;
use sim_eks::spec::Spec;

/// The ratio from which two estimates of the growth differ enough to say so.
const NOTABLE_RATIO: f64 = 1.1;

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
    pub caveats: Vec<String>,
    /// What to measure or fetch.
    pub checks: Vec<String>,
}

impl Unknowns {
    pub fn of(study: &Headroom<'_>, limits: &[Limit], nearest: Option<&Limit>) -> Unknowns {
        let (cluster, model, mut unknowns) = (&study.cluster, study.model(), Unknowns::default());
        if study.has_own_pods() {
            let growth = nearest.and_then(|limit| limit.breaks_at).unwrap_or(study.horizon());
            unknowns.add_missing_requests(study, growth);
            if let Some(services) = unmeasured_services(model, &cluster.growing) {
                let condition = match &names_of_unmeasured_services(model, &cluster.growing)[..] {
                    [name] => format!("if {name} bears the load without more replicas"),
                    names => format!("if {} unmeasured services bear the load without more replicas", names.len()),
                };
                unknowns.add_open(condition, services, "measure that load with ekssim snapshot");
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
            let usual_runs = confirmation::default_runs(cluster, cluster.size_at(1.0).pods);
            if cluster.stated_runs.is_some_and(|runs| runs < usual_runs) {
                unknowns
                    .caveats
                    .push("With so few replications, a placement that fails sooner can go unseen".to_owned());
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

    /// Says so if usual requests for the pods that have none would fill the nodes before `reach`.
    fn add_missing_requests(&mut self, study: &Headroom<'_>, reach: f64) {
        let model = study.model();
        let missing = MissingRequests::of(model);
        // The requests of an injected sidecar say nothing about the application.
        let lacks_requests = |index: usize| {
            let name = model.workload_full_name(index);
            missing.as_ref().is_some_and(|it| it.workloads.contains(&name))
                || main_container(model, index).is_some_and(|main| main.milli_cpu.or(main.memory_mib).is_none())
                    && model.containers_of(index).len() > 1
                    && !model.objects.measured.workloads.contains_key(&name)
        };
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
        if 2 * lacking >= pods {
            self.add_open(
                format!(
                    "if the {} without requests can do with little",
                    sim_eks::quantity::counted(lacking as usize, "pod")
                ),
                format!("What {lacking} of {pods} application pods need is unknown, because they lack requests"),
                SET_REQUESTS,
            );
            self.checks
                .push("Set their requests, or measure their peak with ekssim snapshot --prometheus URL".to_owned());
        }
        let Some(missing) = missing else { return };
        let ends = ASSUMED_REQUESTS.into_iter().filter_map(|requests| {
            let mut assumed = model.clone();
            requests.apply(&mut assumed);
            let limits = GrowingCluster::new(model, assumed).estimate_limits(reach / NOTABLE_RATIO);
            let mut of_nodes = limits.iter().filter(|it| it.is_known() && it.today.kind.holds_back_pods());
            Some(format!(
                "at {} if each needs {}",
                format_factor(of_nodes.find_map(|it| it.breaks_at)?),
                requests.describe()
            ))
        });
        let ends = Vec::from_iter(ends).join(", and ");
        self.caveats.extend((!ends.is_empty()).then(|| format!("{}. The nodes are full {ends}", missing.describe())));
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
