//! An EC2NodeClass of Karpenter, or a NodeClass of EKS Auto Mode.

use super::Object;
use crate::known::catalogue::mentions_reservations;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::quantity::parse_memory;
use sim_eks::objects::DiagnosticKind;

/// Kubelet settings that change a node's allocatable resources.
const KUBELET_RESERVATION_KEYS: [&str; 4] = ["podsPerCore", "kubeReserved", "systemReserved", "evictionHard"];

/// The node settings of a node class.
#[derive(Debug)]
pub(super) struct NodeClass {
    line: Line,
    max_pods: Option<u64>,
    volume_gib: Option<u64>,
    has_custom_ami: bool,
    has_latest_ami: bool,
}

impl NodeClass {
    pub fn read(kind: &str, name: &str, class: Object<'_>, diagnostics: &mut Diagnostics) -> NodeClass {
        let line = class.line();
        let is_set = |key: &&str| class.get(&["spec", "kubelet", key]).is_some();
        let ignored: Vec<&str> = KUBELET_RESERVATION_KEYS.into_iter().filter(is_set).collect();
        if !ignored.is_empty() {
            let text = format!(
                "the kubelet setting {} is ignored, so real nodes may fit fewer pods than simulated",
                ignored.join(", ")
            );
            diagnostics.warn(DiagnosticKind::PendingPods, line, format!("{kind} {name}"), text);
        }
        if class.node.peek("spec").and_then(|spec| spec.peek("userData")?.text()).is_some_and(mentions_reservations) {
            let text =
                "its userData reserves resources, which is ignored, so real nodes may fit fewer pods than simulated";
            diagnostics.warn(DiagnosticKind::PendingPods, line, format!("{kind} {name}"), text);
        }

        let terms = || class.items(&["spec", "amiSelectorTerms"]);
        NodeClass {
            line,
            max_pods: class.unsigned_integer(&["spec", "kubelet", "maxPods"]),
            volume_gib: kubelet_volume_size(class)
                .and_then(|size| parse_memory(size).ok())
                .map(|mib| mib.div_ceil(1_024)),
            has_custom_ami: terms().next().is_some() && terms().all(|term| term.get(&["alias"]).is_none()),
            has_latest_ami: terms().any(|term| term.text(&["alias"]).is_some_and(|it| it.ends_with("@latest"))),
        }
    }

    /// Writes the settings to the table of a pool that refers to this class.
    pub fn write_pool_settings(&self, pool: &mut Table) {
        for (key, count) in [("max_pods", self.max_pods), ("volume_gib", self.volume_gib)] {
            if let Some(count) = count {
                pool.set_integer(key, self.line, count);
            }
        }
        if self.has_custom_ami {
            pool.set_flag("custom_ami", self.line, true);
        }
        if self.has_latest_ami {
            pool.set_flag("latest_ami", self.line, true);
        }
    }
}

/// Returns the size of the volume that the kubelet uses. That is the block device marked `rootVolume`, or else
/// Bottlerocket's data volume, or else the first block device.
fn kubelet_volume_size(class: Object<'_>) -> Option<&str> {
    let devices = || class.items(&["spec", "blockDeviceMappings"]);
    let marked = devices().find(|device| device.boolean(&["rootVolume"]) == Some(true));
    let data = || devices().find(|device| device.text(&["deviceName"]) == Some("/dev/xvdb"));
    match marked.or_else(data).or_else(|| devices().next()) {
        Some(device) => device.text(&["ebs", "volumeSize"]),
        None => class.text(&["spec", "ephemeralStorage", "size"]),
    }
}
