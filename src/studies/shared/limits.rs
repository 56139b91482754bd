//! How much of each limit of the cluster is used. `packing` estimates the nodes, and `data_plane`, `platform` and
//! `control_plane` give the use by arithmetic. `tiers` corrects that of the control plane with a `replay` of its load.
//!
//! `headroom` first computes every limit without a run: `limits/packing.rs` estimates the nodes, and
//! `api_server/demand.rs` the load on the control plane, from the engine's own request costs. Runs that scale out from
//! today's state then correct the nearest, and their diagnosis names it. A fix is judged by the same code. The API load
//! is replayed on a small cluster, so its cost does not depend on the nodes.

pub(crate) mod control_plane;
pub(crate) mod data_plane;
pub(crate) mod limit;
mod packing;
mod platform;
pub(crate) mod replay;
pub(crate) mod tiers;

use super::margins::THIN_MARGIN;
use data_plane::DataPlane;
use limit::{Basis, Kind, Usage};
use reports::diagnosis::Cause;
use scenarios::platform_limits::{PlatformLimit, quota_command};
use sim_eks::Model;
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_eks::plan::{Note, NoteKind};

/// A limit whose use cannot grow by [`THIN_MARGIN`].
pub(crate) struct ThinMargin {
    pub defect: Defect,
    /// The cause that a run gives once the limit breaks.
    pub cause: Cause,
}

/// Returns the use of every limit by the cluster as it is.
pub(crate) fn usage_today(model: &Model) -> Vec<Usage> {
    let (size, mut usage) = DataPlane::of(model).usage(model, &data_plane::replicas_of(model), 1.0);
    usage.extend(control_plane::usage(model, model.parameters.control_plane.tier, size));
    usage
}

/// A quota of AWS, or a threshold of Kubernetes, that a cluster exceeds.
pub(crate) struct ExceededQuota {
    /// Whether the value is the account's own, and not a default.
    pub is_known: bool,
    pub key: &'static str,
    pub text: String,
    name: String,
    needed: f64,
}

/// Returns the quotas that the cluster exceeds as it is, the known ones first.
fn exceeded_quotas(model: &Model) -> Vec<ExceededQuota> {
    exceeded_quotas_after_change(model, model)
}

/// Returns the quotas that `model` exceeds, which is `today` with some changes.
pub(crate) fn exceeded_quotas_after_change(today: &Model, model: &Model) -> Vec<ExceededQuota> {
    let mut usage = DataPlane::after_change(today, model).usage(model, &data_plane::replicas_of(model), 1.0).1;
    // EKS checks a managed node group's maximum, and not only its size.
    usage.extend(platform::group_maximum_usage(today, model));
    usage.retain(|it| it.is_exceeded && matches!(it.kind, Kind::Platform(_) | Kind::Ec2Quota));
    usage.sort_by_key(|it| it.basis);
    let describe = |it: Usage| {
        let hint = match (it.kind, it.basis) {
            (Kind::Platform(PlatformLimit { quota: Some([service, ..]), .. }), Basis::Assumed | Basis::Unmeasured) => {
                format!(". If your quota is higher, add the output of {} with -f", quota_command(service, model))
            }
            _ => String::new(),
        };
        let text = format!(
            "{}: {:.0} needed, but the limit is {:.0} ({}){hint}",
            it.name,
            it.needed.ceil(),
            it.capacity,
            it.effect
        );
        ExceededQuota {
            is_known: it.basis == Basis::Known,
            key: it.kind.name(),
            text,
            name: it.name,
            needed: it.needed,
        }
    };
    usage.into_iter().map(describe).collect()
}

/// Returns a defect for each quota that a change exceeds, or exceeds further. A default may have been raised, so it gives
/// no miss.
pub(crate) fn quota_defects(before: Option<&Model>, after: &Model) -> Vec<Defect> {
    let mut quotas = exceeded_quotas_after_change(before.unwrap_or(after), after);
    let earlier = before.filter(|_| !quotas.is_empty()).map(exceeded_quotas).unwrap_or_default();
    quotas.retain(|new| !earlier.iter().any(|old| old.name == new.name && old.needed >= new.needed));
    let defect = |quota: ExceededQuota| {
        let severity = if quota.is_known { Severity::Missed } else { Severity::Open };
        Defect::new(DefectKind::ThinMargin, quota.key, severity, quota.text)
    };
    quotas.into_iter().map(defect).collect()
}

/// Returns the first of the account's own quotas that `model` exceeds.
pub(crate) fn exceeded_own_quota(model: &Model) -> Option<ExceededQuota> {
    let measured = &model.objects.measured;
    let has_quotas = !measured.ec2_quotas.is_empty() || !measured.quotas.is_empty();
    has_quotas.then(|| exceeded_quotas(model))?.into_iter().find(|quota| quota.is_known)
}

/// Returns whether a change adds a defect, or exceeds a quota that the cluster keeps `today`. Runs show neither.
pub(crate) fn adds_obstacle(today: &Model, changed: &Model) -> bool {
    let is_new = |quota: &ExceededQuota| exceeded_quotas(today).iter().all(|old| old.key != quota.key);
    reports::diagnosis::judge::added_defect(today, changed).is_some()
        || changed.cluster.node_groups != today.cluster.node_groups
            && exceeded_quotas_after_change(today, changed).iter().any(is_new)
}

/// Returns a warning for each quota that the cluster exceeds as it is.
pub fn quota_warnings(model: &Model) -> Vec<Note> {
    let warning = |it: ExceededQuota| Note {
        kind: NoteKind::Warning,
        place: String::new(),
        field: it.key.to_owned(),
        text: it.text,
    };
    exceeded_quotas(model).into_iter().map(warning).collect()
}

/// Returns the limits that are nearly used up, which `audit` and `headroom` report without a run.
pub fn thin_margins(model: &Model) -> Vec<Defect> {
    let usage = if scenarios::audience::has_application(model) { usage_today(model) } else { Vec::new() };
    let mut defects = Vec::from_iter(usage.iter().filter_map(|it| Some(ThinMargin::of(it, model)?.defect)));
    defects.retain(|it| {
        model.objects.service_limits.as_ref().is_none_or(|limits| !limits.accepted.contains_key(&it.name()))
    });
    defects
}

impl ThinMargin {
    /// Judges a limit whose use is stated or measured.
    pub fn of(usage: &Usage, model: &Model) -> Option<ThinMargin> {
        let (severity, cause) = match usage.kind {
            // No growth adds to these.
            Kind::Platform(limit) if [PlatformLimit::GROUPS, PlatformLimit::SERVICES].contains(&limit) => return None,
            Kind::Platform(limit) if limit.counts_routes() && !usage.is_exceeded => return None,
            Kind::Subnet => (Severity::Missed, Cause::IpAddresses),
            Kind::Ec2Quota | Kind::FargateVcpus | Kind::Platform(_) => (Severity::Missed, Cause::AwsQuota),
            Kind::CoreDns | Kind::VpcResolver => (Severity::Missed, Cause::ClusterDns),
            // The file has free pages, so writes may succeed however large it is.
            Kind::EtcdSize => (Severity::Open, Cause::EtcdQuota),
            // AWS does not publish these capacities.
            Kind::ApiCpu | Kind::ApiSeats | Kind::ApiMemory | Kind::EtcdThroughput => {
                (Severity::Open, Cause::ApiClientLoad)
            }
            // The owner chooses these to fit, and the incidents show whether they leave enough.
            Kind::NodeGroup(_)
            | Kind::NodePool(..)
            | Kind::AllNodes
            | Kind::Placement
            | Kind::Quota(..)
            | Kind::Hpa(_) => return None,
            // The margins of services judge these.
            Kind::ServiceLoad(_) | Kind::AddOnMemory(_) | Kind::NodeUsage | Kind::Dependency | Kind::Requests => {
                return None;
            }
            // Beyond a rate limit, pods only wait.
            Kind::FargateLaunches | Kind::ImagePulls | Kind::PodCreation | Kind::PodScheduling => return None,
        };
        let used = usage.observed.or((usage.basis == Basis::Known).then_some(usage.used))?;
        (used * (1.0 + THIN_MARGIN) > 1.0).then_some(())?;
        let largest =
            model.objects.api_load.observed.describe_largest_resource().filter(|_| usage.kind == Kind::EtcdSize);
        let largest = largest.map_or_else(String::new, |clause| format!("; {clause}"));
        let text =
            format!("{:.0} % of a limit is used: {} (beyond it, {}){largest}", 100.0 * used, usage.name, usage.effect);
        let object = if usage.object.is_empty() { usage.kind.name().to_owned() } else { usage.object.clone() };
        Some(ThinMargin { defect: Defect::new(DefectKind::ThinMargin, object, severity, text), cause })
    }
}
