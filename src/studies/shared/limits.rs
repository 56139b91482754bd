//! How much of each limit of the cluster is used, by arithmetic: `packing` estimates the nodes, and `data_plane` and
//! `control_plane` give the use. `headroom` searches for the growth at which each breaks. It and `audit` report the thin
//! margins of today.

pub(crate) mod control_plane;
pub(crate) mod data_plane;
pub(crate) mod limit;
mod packing;

use super::margins::THIN_MARGIN;
use data_plane::DataPlane;
use limit::{Basis, Kind, Usage};
use reports::diagnosis::Cause;
use sim_eks::Model;
use sim_eks::objects::{Defect, DefectKind, Severity};

/// A limit whose use cannot grow by [`THIN_MARGIN`].
pub(crate) struct ThinMargin {
    pub defect: Defect,
    /// The cause that a run gives once the limit breaks.
    pub cause: Cause,
}

/// Returns the use of every limit by the cluster as it is.
pub(crate) fn usage_today(model: &Model) -> Vec<Usage> {
    let replicas: Vec<u32> = model.deployments.iter().map(|workload| workload.replicas).collect();
    let (size, mut usage) = DataPlane::of(model).usage(model, &replicas, 1.0);
    usage.extend(control_plane::usage(model, model.parameters.control_plane.tier, size));
    usage
}

impl ThinMargin {
    /// Judges a limit whose use is stated or measured.
    pub fn of(usage: &Usage, model: &Model) -> Option<ThinMargin> {
        let (severity, cause) = match usage.kind {
            Kind::Subnet => (Severity::Missed, Cause::IpAddresses),
            Kind::Ec2Quota | Kind::FargateVcpus => (Severity::Missed, Cause::AwsQuota),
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
            | Kind::Quota
            | Kind::ServiceLoad => return None,
            // Beyond a rate limit, pods only wait.
            Kind::FargateLaunches | Kind::PodCreation | Kind::PodScheduling => return None,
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
