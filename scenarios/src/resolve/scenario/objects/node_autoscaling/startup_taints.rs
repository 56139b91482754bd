//! Reads the `startupTaints` of a NodePool, and finds the DaemonSets that remove them.
//!
//! # Removal
//!
//! Karpenter counts on a node that still has a startup taint, and launches no other for its pods. The first case that
//! applies decides when the taint goes:
//!
//! - `--set node_pools.NAME.startup_taints.0.removed_by=VALUE`: when the pod of that DaemonSet is Ready on the node;
//!   with `boot`, when the node is Ready; with `nothing`, never.
//! - The taint's agent: Cilium, Istio's CNI, or the EBS, EFS, FSx or S3 CSI driver. For other taints, DaemonSets that
//!   tolerate it by its key: when their pods are Ready on the node. Never, with a warning, if they do not tolerate it.
//! - The taint belongs to one of these agents, or a node of the pool in a dump does not have it: when the node is
//!   Ready, with a warning.
//! - Anything else: never, with a warning.
//!
//! If the agent is slow to start, set `daemon_sets.NAME.answers_after`.

use super::warning_at_key;
use crate::resolve::scenario::cluster::parse_taint;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{DiagnosticKind, StartupTaint};
use sim_eks::plan::{DaemonSet, Taint, Toleration};

/// The keys of well-known startup taints, each with the default name of the DaemonSet that removes it.
const KNOWN_TAINT_REMOVERS: [(&str, &str); 6] = [
    ("node.cilium.io/agent-not-ready", "cilium"),
    ("ebs.csi.aws.com/agent-not-ready", "ebs-csi-node"),
    ("efs.csi.aws.com/agent-not-ready", "efs-csi-node"),
    ("fsx.csi.aws.com/agent-not-ready", "fsx-csi-node"),
    ("s3.csi.aws.com/agent-not-ready", "s3-csi-node"),
    ("cni.istio.io/not-ready", "istio-cni-node"),
];

/// The special values of the `removed_by` key. Any other value is the name of a DaemonSet.
const REMOVED_AT_BOOT: &str = "boot";
const NEVER_REMOVED: &str = "nothing";

/// The component that removes a startup taint from a new node.
enum TaintRemover<'m> {
    /// The taint is removed during boot, before the node becomes Ready.
    Boot,
    /// The pods of these DaemonSets remove the taint. If the list is empty, the taint is never removed.
    DaemonSets(Vec<&'m DaemonSet>),
}

/// Returns the startup taints of the NodePool `name`, except for those that are removed while a node boots.
pub(super) fn read(name: &str, pool: &Fields, model: &mut Model, errors: &mut Errors) -> Vec<StartupTaint> {
    let mut startup_taints = Vec::new();
    for fields in pool.tables("startup_taints").into_iter().flatten() {
        let Some(taint) = read_taint(fields, errors) else { continue };
        let remover = match fields.text("removed_by") {
            Some(remover) => resolve_taint_remover(remover, fields, model, errors),
            None => infer_taint_remover(name, &taint, model),
        };
        let subject = format!("the startup taint {} of NodePool {name}", taint.key);
        let (kind, text) = describe_taint_removal(&subject, &taint, &remover);
        let removed_by: Option<Vec<String>> = match remover {
            TaintRemover::Boot => None,
            TaintRemover::DaemonSets(sets) => {
                Some(sets.into_iter().filter(|set| tolerates(set, &taint)).map(|set| set.name.clone()).collect())
            }
        };
        let is_permanent = removed_by.as_ref().is_some_and(Vec::is_empty);
        if is_permanent || !fields.has("removed_by") {
            model.diagnostics.push(warning_at_key(kind, fields, "taint", text, errors));
        }
        if !is_permanent {
            // If an imported node still has this taint, the node was starting when the cluster was dumped. The run
            // treats such a node as started, so remove the taint.
            let nodes = model.objects.nodes.iter_mut().filter(|node| node.group == name);
            nodes.for_each(|node| node.taints.retain(|other| other.key != taint.key));
        }
        startup_taints.extend(removed_by.map(|removed_by| StartupTaint::new(taint, removed_by)));
    }
    startup_taints
}

fn read_taint(fields: &Fields, errors: &mut Errors) -> Option<Taint> {
    let text = fields.text("taint")?;
    let taint = parse_taint(text);
    if taint.is_none() {
        let problem = format!("expected a taint such as \"key=value:NoSchedule\", found {}", quoted(text));
        errors.add(fields.line_of("taint"), fields.key_path("taint"), problem);
    }
    taint
}

fn resolve_taint_remover<'m>(name: &str, fields: &Fields, model: &'m Model, errors: &mut Errors) -> TaintRemover<'m> {
    let sets = &model.cluster.daemon_sets;
    match (sets.iter().find(|set| set.name == name), name) {
        (Some(set), _) => TaintRemover::DaemonSets(vec![set]),
        (None, NEVER_REMOVED) => TaintRemover::DaemonSets(Vec::new()),
        (None, REMOVED_AT_BOOT) => TaintRemover::Boot,
        (None, _) => {
            let problem = unknown_name_message(
                name,
                sets.iter().map(|set| set.name.as_str()).chain([REMOVED_AT_BOOT, NEVER_REMOVED]),
            );
            errors.add(fields.line_of("removed_by"), fields.key_path("removed_by"), problem);
            TaintRemover::Boot
        }
    }
}

/// Guesses which component removes a startup taint that has no `removed_by` key.
///
/// The DaemonSet that removes the taint may be missing from the input files. If the taint is well known, or if an
/// imported node of the NodePool has already lost it, something evidently removes it. In that case the taint is assumed
/// to be removed during boot.
fn infer_taint_remover<'m>(pool: &str, taint: &Taint, model: &'m Model) -> TaintRemover<'m> {
    let agent = KNOWN_TAINT_REMOVERS.iter().find(|(key, _)| *key == taint.key).map(|(_, agent)| *agent);
    let is_remover = |set: &&DaemonSet| match agent {
        Some(agent) => set.name == agent,
        None => set.tolerations.iter().any(|toleration| toleration.key.as_ref() == Some(&taint.key)),
    };
    let sets: Vec<&DaemonSet> = model.cluster.daemon_sets.iter().filter(is_remover).collect();
    let mut observed = model.objects.nodes.iter().filter(|node| node.group == pool);
    let is_removed = observed.any(|node| node.taints.iter().all(|other| other.key != taint.key));
    if sets.is_empty() && (agent.is_some() || is_removed) { TaintRemover::Boot } else { TaintRemover::DaemonSets(sets) }
}

fn tolerates(set: &DaemonSet, taint: &Taint) -> bool {
    set.tolerations.iter().any(|Toleration { key, value, effect }| {
        key.as_ref().is_none_or(|key| *key == taint.key)
            && value.as_ref().is_none_or(|value| *value == taint.value)
            && effect.is_none_or(|effect| effect == taint.effect)
    })
}

/// Returns the kind and text of a note that explains whether and when a startup taint is removed. `subject` is the
/// phrase that names the taint in that text.
fn describe_taint_removal(subject: &str, taint: &Taint, remover: &TaintRemover<'_>) -> (DiagnosticKind, String) {
    const STAYS: &str = "so no pod is scheduled on its new nodes unless it tolerates the taint";
    const REMEDY: &str = "Add the DaemonSet that removes it to the input, or set removed_by in startup_taints";
    let TaintRemover::DaemonSets(sets) = remover else {
        let text = format!(
            "{subject} is assumed to be removed as soon as a node is Ready, so real pods may start later than \
             simulated. {REMEDY}"
        );
        return (DiagnosticKind::Assumption, text);
    };
    let tolerating: Vec<&str> = sets.iter().filter(|set| tolerates(set, taint)).map(|set| set.name.as_str()).collect();
    match sets.first() {
        None => (DiagnosticKind::PendingPods, format!("nothing in the input removes {subject}, {STAYS}. {REMEDY}")),
        Some(set) if tolerating.is_empty() => (
            DiagnosticKind::PendingPods,
            format!("DaemonSet {} does not tolerate {subject} and cannot remove it, {STAYS}", set.name),
        ),
        Some(_) => {
            let text = format!(
                "{subject} is assumed to be removed once the pod of {} is Ready on a node",
                tolerating.join(" and ")
            );
            (DiagnosticKind::AppliedDefault, text)
        }
    }
}
