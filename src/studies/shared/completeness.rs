//! Decides whether the input has all the workloads of the cluster. Every study takes that decision from here.
//!
//! Without all of them, nothing is MET about the application, and no cluster is advised to shrink: the nodes that look idle may
//! run what was not read. Accepting a gap lets a verdict pass, but does not tell what its pods need, so it changes nothing here.

use super::Source;
use reports::diagnosis::scope::Gap;
use scenarios::audience::has_application;
use sim_eks::Model;
use sim_eks::objects::{Defect, DefectKind, DiagnosticKind, SettingGroup, Severity};
use sim_eks::plan::NodeGroup;
use sim_eks::spec::{NoteTopic, Spec};

/// How much of the application the input has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Completeness {
    Complete,
    /// Something that may deploy pods, or a field that says what they need, was not read. The model has a warning that names it.
    PartlyRead,
    /// The model has only add-ons, or a scenario's example pods on the user's cluster.
    NoApplication,
}

impl Completeness {
    /// Decides for a model that `source` has loaded without further settings.
    pub fn of(source: &Source<'_>, model: &Model) -> Completeness {
        let has_pods = has_application(model) || model.pod_trace.is_some();
        if !has_pods || has_only_example_pods(source, model) {
            return Completeness::NoApplication;
        }
        let is_unread = |it: &Defect| {
            it.is_of_unread_workloads() || it.settings.contains(&SettingGroup::Manifests) && it.may_hide_pods()
        };
        let hides_pods = |it: &Defect| {
            is_unread(it)
                || it.severity == Severity::Open && (it.may_hide_pods() || it.is_of(DiagnosticKind::UnsimulatedField))
        };
        if Spec::of(model).unrendered_releases().next().is_some()
            || super::growth::defects_for_capacity(model).iter().any(hides_pods)
        {
            return Completeness::PartlyRead;
        }
        Completeness::Complete
    }

    pub fn is_complete(self) -> bool {
        self == Completeness::Complete
    }

    pub fn has_application(self) -> bool {
        self != Completeness::NoApplication
    }

    /// Returns what the judge needs besides the model's own defects and gaps, if the question is about the application.
    pub fn gap(self) -> Option<Gap> {
        (!self.has_application()).then_some(Gap::NoWorkloads)
    }

    /// Returns what keeps `changed` from passing and from being chosen, if it saves on what unread pods may need. That
    /// cannot be accepted.
    pub fn doubt_about_shrinking(self, today: &Model, changed: &Model) -> Option<Defect> {
        let ([cpu_before, memory_before], [cpu, memory]) = (capacity(today), capacity(changed));
        let text = match self {
            Completeness::Complete => return None,
            _ if cpu < cpu_before || memory < memory_before => {
                "it removes nodes that may run workloads which were not read. Add those workloads, or use ekssim snapshot"
            }
            Completeness::PartlyRead if is_cheaper(changed, today) => {
                "it has cheaper nodes, a lower maximum, or fewer zones or NAT gateways, which may not suit what was not read. Add that, or \
                 use ekssim snapshot"
            }
            _ => return None,
        };
        Some(Defect::new(DefectKind::NotJudged, "workloads", Severity::Open, text))
    }

    /// The same for a study that may also be asked about a cluster alone, or about its example pods.
    pub fn doubt_of_unread_pods(self, today: &Model, changed: &Model) -> Option<Defect> {
        self.doubt_about_shrinking(today, changed).filter(|_| self.has_application())
    }
}

/// Returns whether `one` saves on something else than capacity, as with Spot Instances, another processor or a shared NAT gateway.
fn is_cheaper(one: &Model, other: &Model) -> bool {
    let price = |model: &Model| -> f64 {
        let groups = model.cluster.node_groups.iter().filter(|group| group.desired > 0);
        groups.map(|group| f64::from(group.desired) * model.price_of(group.preferred())).sum()
    };
    let zones = |model: &Model| model.cluster.zones.iter().filter(|zone| zone.in_cluster).count();
    // The order of the groups can change the last digits of the sum.
    price(other).is_finite() && price(one) < 0.999 * price(other)
        || most_cpus(one) < most_cpus(other)
        || zones(one) < zones(other)
        || one.cluster.network.nat_gateways.len() < other.cluster.network.nat_gateways.len()
}

/// Returns the vCPUs to which the node groups and NodePools can grow.
fn most_cpus(model: &Model) -> u64 {
    let of_group = |group: &NodeGroup| match &group.pool {
        Some(pool) => pool.cpu_limit.unwrap_or(u64::MAX),
        None => u64::from(group.max) * group.preferred().vcpu(),
    };
    model.cluster.node_groups.iter().map(of_group).fold(0, u64::saturating_add)
}

fn has_only_example_pods(source: &Source<'_>, model: &Model) -> bool {
    let (files, spec) = (source.extras.imported, Spec::of(model));
    let has_own_cluster = source.cluster.is_some() || files.is_some_and(|it| it.has_cluster());
    let has_own_pods =
        model.pod_trace.is_some() || files.is_some_and(|it| it.has_workloads()) || source.sets_workloads();
    has_own_cluster
        && !has_own_pods
        && (spec.has_note(NoteTopic::ExampleInput) || spec.has_note(NoteTopic::NoWorkloads))
}

/// Returns the allocatable millicores and MiB of the nodes with which the node groups start.
fn capacity(model: &Model) -> [u64; 2] {
    let (mut milli_cpu, mut memory_mib) = (0, 0);
    for group in &model.cluster.node_groups {
        let allocatable = &group.preferred().allocatable;
        milli_cpu += u64::from(group.desired) * allocatable.milli_cpu;
        memory_mib += u64::from(group.desired) * allocatable.memory_mib;
    }
    [milli_cpu, memory_mib]
}
