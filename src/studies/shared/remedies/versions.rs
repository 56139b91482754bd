//! Remedies for node groups that block an upgrade.

use super::capacity::node_group_edit;
use super::{Caution, Effort, RemedyKind};

pub(super) const UPDATE_NODE_VERSION: RemedyKind = RemedyKind {
    title: "first update {} to the control plane's version",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The update drains and replaces every node of the group",
    compute_edits: |target| {
        let (model, key) = (target.model, format!("version=1.{}", target.model.cluster.version.minor));
        let older = model
            .cluster
            .node_groups
            .iter()
            .filter(|it| it.managed && model.objects.kubelet_versions.contains_key(&it.name));
        older.map(|group| node_group_edit(group, [&key])).collect()
    },
};

pub(super) const NEWER_AMI_FAMILY: RemedyKind = RemedyKind {
    title: "move {} to Amazon Linux 2023",
    traits: &[],
    effort: Effort::Rework,
    drawback: "The group must be replaced, its user data must use nodeadm, and its software must support cgroup v2",
    compute_edits: |target| {
        let edit =
            |group| node_group_edit(group, ["ami_family=AmazonLinux2023"]).with_caution(Caution::OtherOperatingSystem);
        target.node_groups().into_iter().map(edit).collect()
    },
};
