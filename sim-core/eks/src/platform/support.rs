//! What each platform offers. The compiler asks for an entry for each new need, and a capability or a volume that Fargate
//! is not documented to have is never taken to work there.

use super::{Need, Platform};

/// The capability that the CoreDNS of EKS adds, on Fargate too.
const COREDNS_CAPABILITY: &str = "NET_BIND_SERVICE";
/// The other capabilities that a container has anyway. AWS says only that a Fargate pod can drop them.
const DEFAULT_CAPABILITIES: [&str; 13] = [
    "AUDIT_WRITE",
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "FSETID",
    "KILL",
    "MKNOD",
    "NET_RAW",
    "SETFCAP",
    "SETGID",
    "SETPCAP",
    "SETUID",
    "SYS_CHROOT",
];

const FARGATE: &str = "nodes/fargate.adoc, considerations and comparison table";
const FARGATE_SIZES: &str = "nodes/fargate-pod-configuration.adoc";
const POD_SECURITY: &str = "https://docs.aws.amazon.com/eks/latest/best-practices/pod-security.html";
const POD_IDENTITY: &str = "https://docs.aws.amazon.com/eks/latest/userguide/pod-identities.html";
const AUTO_MODE_MIGRATION: &str = "automode/migrate-auto.adoc";
const AUTO_MODE_INSTANCES: &str = "automode/automode-learn-instances.adoc";
const EC2_NODES: &str = "nodes/eks-compute.adoc, comparison table";
const POD_SECURITY_GROUPS: &str = "networking/security-groups-for-pods.adoc";

const EFS_DRIVER: &str = "efs.csi.aws.com";
/// The first minor version of Kubernetes that has EKS Auto Mode.
const AUTO_MODE_SINCE: u32 = 29;

/// How far a platform meets a need, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Support {
    /// The pod never starts.
    Refused,
    /// The pod starts, and cannot work.
    Missing,
    /// It is not documented to work, or the pod runs without it.
    Doubtful,
    /// It works only after this change, which is an imperative clause.
    AfterMigration(&'static str),
    /// It works with this precaution, which is an imperative clause too. No file shows whether it was taken.
    WithPrecaution(&'static str),
    /// It works.
    Yes,
}

/// One entry of the description.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Offer {
    /// How far the need is met.
    pub support: Support,
    /// Where AWS says so.
    pub source: &'static str,
}

impl Platform {
    /// The drivers of EBS volumes in a cluster without EKS Auto Mode.
    pub const SELF_MANAGED_EBS_DRIVERS: [&str; 2] = ["ebs.csi.aws.com", "kubernetes.io/aws-ebs"];
    /// The driver of EKS Auto Mode, which cannot mount their volumes.
    pub(crate) const AUTO_MODE_EBS_DRIVER: &str = "ebs.csi.eks.amazonaws.com";

    /// Returns what the platform offers for a need. Whether a pod fits a node is for the scheduler to say.
    pub(crate) fn offer(self, need: &Need) -> Offer {
        let (support, source) = match self {
            Platform::NodeGroup | Platform::Karpenter => of_own_nodes(need),
            Platform::AutoMode => of_auto_mode(need),
            Platform::Fargate => of_fargate(need),
        };
        Offer { support, source }
    }

    /// Returns the type that a volume has once it has been migrated to this platform.
    pub fn migrated_volume(self, kind: &str) -> &str {
        let Support::AfterMigration(_) = self.offer(&Need::Volume(kind.to_owned())).support else { return kind };
        match self {
            Platform::NodeGroup | Platform::Karpenter => Platform::SELF_MANAGED_EBS_DRIVERS[0],
            Platform::AutoMode => Platform::AUTO_MODE_EBS_DRIVER,
            Platform::Fargate => EFS_DRIVER,
        }
    }
}

fn of_own_nodes(need: &Need) -> (Support, &'static str) {
    match need {
        Need::Volume(driver) if driver == Platform::AUTO_MODE_EBS_DRIVER => {
            (Support::AfterMigration("move the data to a StorageClass of ebs.csi.aws.com"), AUTO_MODE_MIGRATION)
        }
        _ => (Support::Yes, EC2_NODES),
    }
}

fn of_auto_mode(need: &Need) -> (Support, &'static str) {
    match need {
        Need::NetworkPlugin(_) => (Support::Missing, AUTO_MODE_MIGRATION),
        Need::Volume(driver) if Platform::SELF_MANAGED_EBS_DRIVERS.contains(&driver.as_str()) => {
            let change = "move the data to a StorageClass of ebs.csi.eks.amazonaws.com";
            (Support::AfterMigration(change), AUTO_MODE_MIGRATION)
        }
        Need::Volume(kind) if kind == "ephemeral" => {
            let change = "give ephemeral volumes a StorageClass of ebs.csi.eks.amazonaws.com";
            (Support::WithPrecaution(change), AUTO_MODE_MIGRATION)
        }
        Need::CustomAmi => (Support::WithPrecaution("move what your AMI adds into DaemonSets"), AUTO_MODE_INSTANCES),
        Need::Version(minor) if *minor < AUTO_MODE_SINCE => (Support::Missing, AUTO_MODE_MIGRATION),
        // Its nodes are EC2 instances, and AWS names no further exception.
        Need::Region(_)
        | Need::Version(_)
        | Need::LargeDisk
        | Need::Resource(_)
        | Need::DaemonSets
        | Need::Arm
        | Need::Gpu
        | Need::LargePod
        | Need::EbsVolume
        | Need::Volume(_)
        | Need::HostNetwork
        | Need::HostPort
        | Need::HostNamespace
        | Need::Privileged
        | Need::PrivilegeEscalation
        | Need::Capability(_)
        | Need::MeshSidecar
        | Need::PodIdentity
        | Need::SharedNode
        | Need::NodeLabels => (Support::Yes, EC2_NODES),
    }
}

fn of_fargate(need: &Need) -> (Support, &'static str) {
    const STATIC_EFS: &str = "provision the EFS volumes statically";
    match need {
        Need::Region(region) if region.starts_with("us-gov-") => (Support::Refused, FARGATE),
        Need::Region(_) | Need::Version(_) => (Support::Yes, FARGATE),
        Need::Volume(driver) if driver == EFS_DRIVER => (Support::WithPrecaution(STATIC_EFS), FARGATE),
        Need::Volume(kind) if kind == Need::DYNAMIC_EFS_VOLUME => (Support::AfterMigration(STATIC_EFS), FARGATE),
        // A host has no files to share, nothing is provisioned dynamically, and any other CSI driver needs a DaemonSet.
        Need::Volume(kind)
            if kind == "hostPath" || kind == "ephemeral" || kind.contains("csi") && kind.contains('.') =>
        {
            (Support::Refused, FARGATE)
        }
        Need::Resource(name) if name == "vpc.amazonaws.com/pod-eni" => (Support::Yes, POD_SECURITY_GROUPS),
        // A device plugin is a DaemonSet.
        Need::Resource(name) if name.contains('/') => (Support::Refused, FARGATE),
        Need::Capability(name) if name == COREDNS_CAPABILITY => (Support::Yes, POD_SECURITY),
        Need::Capability(name) if DEFAULT_CAPABILITIES.contains(&name.as_str()) => (Support::Doubtful, POD_SECURITY),
        // The redirection of a mesh takes NET_ADMIN, or a DaemonSet.
        Need::Capability(_) | Need::MeshSidecar => (Support::Refused, POD_SECURITY),
        Need::LargePod | Need::LargeDisk => (Support::Refused, FARGATE_SIZES),
        Need::Arm
        | Need::Gpu
        | Need::EbsVolume
        | Need::HostNetwork
        | Need::HostPort
        | Need::HostNamespace
        | Need::Privileged => (Support::Refused, FARGATE),
        Need::PodIdentity => (Support::Missing, POD_IDENTITY),
        Need::PrivilegeEscalation => (Support::Doubtful, POD_SECURITY),
        Need::Volume(_)
        | Need::Resource(_)
        | Need::NetworkPlugin(_)
        | Need::DaemonSets
        | Need::CustomAmi
        | Need::SharedNode
        | Need::NodeLabels => (Support::Doubtful, FARGATE),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_fargate(need: Need) -> Support {
        Platform::Fargate.offer(&need).support
    }

    #[test]
    fn fargate_offers_only_the_capability_of_coredns() {
        assert_eq!(on_fargate(Need::Capability("CHOWN".to_owned())), Support::Doubtful);
        assert_eq!(on_fargate(Need::Capability("NET_BIND_SERVICE".to_owned())), Support::Yes);
        for name in ["NET_ADMIN", "SYS_PTRACE", "ALL", "CAP_CHOWN", "ANY_FUTURE_ONE"] {
            assert_eq!(on_fargate(Need::Capability(name.to_owned())), Support::Refused, "{name}");
        }
    }

    #[test]
    fn unknown_volume_is_not_taken_to_work_on_fargate() {
        assert_eq!(on_fargate(Need::Volume("s3.csi.aws.com".to_owned())), Support::Refused);
        assert_eq!(on_fargate(Need::Volume("iscsi".to_owned())), Support::Doubtful);
    }

    #[test]
    fn gravest_shortfall_comes_first() {
        let found = Platform::Fargate.shortfalls(vec![Need::NodeLabels, Need::PodIdentity, Need::Gpu, Need::Arm]);
        let needs = Vec::from_iter(found.into_iter().map(|(need, _)| need));
        assert_eq!(needs, [Need::Gpu, Need::Arm, Need::PodIdentity, Need::NodeLabels]);
    }
}
