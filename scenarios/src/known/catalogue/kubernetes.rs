//! The Kubernetes versions and default DaemonSets of EKS.

use sim_eks::plan::{DaemonSet, SYSTEM_NODE_CRITICAL, Toleration};
use sim_eks::quantity::Resources;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The Kubernetes minor versions that the input may specify. 1.10 was the first version on EKS, and a version above
/// 1.60 is probably a typo.
pub(crate) const VERSIONS: RangeInclusive<u32> = 10..=60;

/// Minor versions that EKS supports as of this release, including extended support.
///
/// Source: awsdocs/amazon-eks-user-guide, versioning/kubernetes-versions: 1.37 was released on 2026-10-01, and support
/// for 1.31 ended on 2026-11-26.
pub(crate) const VERSIONS_OF_EKS: RangeInclusive<u32> = 32..=37;

/// Returns the DaemonSets that EKS installs, the VPC CNI and kube-proxy, with their default requests.
///
/// Source: the add-on manifests (documented). `aws-node` has two containers of 25m each (aws/amazon-vpc-cni-k8s), and
/// `kube-proxy` requests 100m (EKS add-on). Both use the host network, tolerate every taint, and have the priority
/// class `system-node-critical`.
pub(crate) fn daemon_sets() -> Vec<DaemonSet> {
    let daemon_set = |name: &str, milli_cpu, is_cni| DaemonSet {
        name: name.to_owned(),
        requests: Resources { milli_cpu, memory_mib: 0 },
        tolerations: vec![Toleration { key: None, value: None, effect: None }],
        host_network: true,
        brings_network: is_cni,
        node_selector: BTreeMap::from([("kubernetes.io/os".to_owned(), "linux".to_owned())]),
        priority: SYSTEM_NODE_CRITICAL,
        ..DaemonSet::default()
    };
    vec![daemon_set("aws-node", 50, true), daemon_set("kube-proxy", 100, false)]
}
