//! Reads transitions from Kubernetes events, nodes, pods and Karpenter's NodeClaims.

use super::Observations;
use super::fields::Fields;
use crate::text::problem::InputError;
use sim_eks::recorder::Occurrence;
use sim_eks::recorder::Transition::{self, *};
use std::collections::BTreeMap;

/// The fields with the time of an event's first and last occurrence, in the APIs `v1` and `events.k8s.io/v1`.
const FIRST_TIME: [&str; 4] = ["eventTime", "firstTimestamp", "deprecatedFirstTimestamp", "metadata.creationTimestamp"];
const LAST_TIME: [&str; 3] = ["series.lastObservedTime", "lastTimestamp", "deprecatedLastTimestamp"];

/// Reads an object, and returns whether its kind is one that this module knows.
pub(super) fn read(object: Fields<'_>, observations: &mut Observations) -> Result<bool, InputError> {
    match object.text("kind") {
        Some("Event") => read_event(object, observations)?,
        Some("Node") => read_node(object, observations)?,
        Some("Pod") => read_pod(object, observations)?,
        Some("NodeClaim") => read_node_claim(object, observations)?,
        _ => return Ok(false),
    }
    Ok(true)
}

fn read_event(event: Fields<'_>, observations: &mut Observations) -> Result<(), InputError> {
    observations.covered.extend([NodeNotReady, NodeDeleted, PodEvicted, PodCreated, PodUnschedulable, PodScheduled]);
    let times = [event.time(&FIRST_TIME)?, event.time(&LAST_TIME)?];
    times.into_iter().for_each(|at| observations.extend_end_time(at));
    let Some(subject) = event.at("involvedObject").or(event.at("regarding")) else { return Ok(()) };
    let (kind, mut name) = (subject.text("kind").unwrap_or_default(), subject.text("name").unwrap_or_default());
    let message = event.text("message").or(event.text("note")).unwrap_or_default();
    let Some(transition) = transition_of_event(kind, event.text("reason").unwrap_or_default(), message) else {
        return Ok(());
    };
    if transition == NodeRegistered {
        let registration = times[0].map(|at_s| Occurrence { transition, at_s, object: name.to_owned() });
        observations.possible_registrations.extend(registration);
        return Ok(());
    }
    if transition == PodCreated {
        let Some(pod) = created_pod(message) else { return Ok(()) };
        name = pod;
    }
    let name = if matches!(kind, "Node" | "NodeClaim") {
        name.to_owned()
    } else {
        qualified_name(subject.text("namespace"), name)
    };
    times.into_iter().for_each(|at| observations.add(transition, at, &name));
    Ok(())
}

/// Adds a `NodeRegistered` transition for each new node that is known only from events. A new leader of the controller
/// manager emits `RegisteredNode` for every node. A node therefore counts as new only if it first became Ready after
/// the event, and had not been NotReady before.
pub(super) fn add_registrations_from_events(observations: &mut Observations) {
    let mut earliest: BTreeMap<(Transition, &str), f64> = BTreeMap::new();
    for found in &observations.occurrences {
        let at_s = earliest.entry((found.transition, found.object.as_str())).or_insert(found.at_s);
        *at_s = at_s.min(found.at_s);
    }
    let mut registrations = std::mem::take(&mut observations.possible_registrations);
    registrations.retain(|found| {
        let time_of = |transition: Transition| earliest.get(&(transition, found.object.as_str())).copied();
        let is_first_ready = |ready_s: f64| time_of(NodeNotReady).is_none_or(|not_ready_s| not_ready_s > ready_s);
        time_of(NodeRegistered).is_none()
            && time_of(NodeReady).is_some_and(|ready_s| ready_s >= found.at_s && is_first_ready(ready_s))
    });
    observations.occurrences.extend(registrations);
}

/// Returns the transition that an event reports.
fn transition_of_event(kind: &str, reason: &str, message: &str) -> Option<Transition> {
    Some(match (kind, reason) {
        ("Node", "NodeNotReady") => NodeNotReady,
        ("Node", "RegisteredNode" | "Starting") => NodeRegistered,
        ("NodeClaim", "Launched") if !message.contains("-> False") && !message.contains("-> Unknown") => {
            InstanceLaunched
        }
        ("Node", "NodeReady") => NodeReady,
        ("Node", "DeletingNode" | "RemovingNode") => NodeDeleted,
        ("ReplicaSet" | "StatefulSet", "SuccessfulCreate") => PodCreated,
        ("Pod", "NodeNotReady") => PodLost,
        // The same reason also reports that an eviction is canceled.
        ("Pod", "TaintManagerEviction") if !message.starts_with("Cancel") => PodEvicted,
        ("Pod", "FailedScheduling") => PodUnschedulable,
        ("Pod", "Scheduled") => PodScheduled,
        ("Pod", "SuccessfulAttachVolume") => VolumeAttached,
        // The same reason also reports that the image was on the node already.
        ("Pod", "Pulled") if !message.contains("already present") => ImagePulled,
        ("Pod", "Started") => ContainersStarted,
        _ => return None,
    })
}

/// Returns the pod in `Created pod: NAME` from a ReplicaSet, or in `create Pod NAME in StatefulSet ...`.
fn created_pod(message: &str) -> Option<&str> {
    let (before, after) = message.split_once("Created pod: ").or(message.split_once("reate Pod "))?;
    after.split_whitespace().next().filter(|_| !before.contains("Claim"))
}

fn read_node(node: Fields<'_>, observations: &mut Observations) -> Result<(), InputError> {
    observations.covered.extend([NodeRegistered, NodeReady]);
    let name = node.text("metadata.name").unwrap_or_default();
    observations.add(NodeRegistered, node.time(&["metadata.creationTimestamp"])?, name);
    observations.add(NodeReady, condition_time(node, "Ready", "True")?, name);
    observations.add(NodeNotReady, condition_time(node, "Ready", "Unknown")?, name);
    for condition in node.items("status.conditions") {
        observations.extend_end_time(condition.time(&["lastHeartbeatTime"])?);
    }
    for taint in node.items("spec.taints") {
        if taint.text("key") == Some("node.kubernetes.io/unreachable") && taint.text("effect") == Some("NoExecute") {
            observations.add(NodeTainted, taint.time(&["timeAdded"])?, name);
        }
    }
    Ok(())
}

fn read_node_claim(claim: Fields<'_>, observations: &mut Observations) -> Result<(), InputError> {
    let name = claim.text("status.nodeName").or(claim.text("metadata.name")).unwrap_or_default();
    for (condition, transition) in
        [("Launched", InstanceLaunched), ("Registered", NodeRegistered), ("Initialized", NodeReady)]
    {
        observations.add(transition, condition_time(claim, condition, "True")?, name);
    }
    observations.covered.extend([InstanceLaunched, NodeRegistered, NodeReady]);
    Ok(())
}

fn read_pod(pod: Fields<'_>, observations: &mut Observations) -> Result<(), InputError> {
    observations.covered.extend([PodCreated, PodScheduled, PodReady]);
    let is_replicated = |owner: &Fields<'_>| matches!(owner.text("kind"), Some("ReplicaSet" | "StatefulSet"));
    // A script that trims kubectl's output may drop the owners.
    let owners = pod.items("metadata.ownerReferences");
    if !owners.is_empty() && !owners.iter().any(is_replicated) {
        return Ok(());
    }
    let name = qualified_name(pod.text("metadata.namespace"), pod.text("metadata.name").unwrap_or_default());
    observations.add(PodCreated, pod.time(&["metadata.creationTimestamp"])?, &name);
    observations.add(PodUnschedulable, condition_time(pod, "PodScheduled", "False")?, &name);
    observations.add(PodScheduled, condition_time(pod, "PodScheduled", "True")?, &name);
    observations.add(PodReady, condition_time(pod, "Ready", "True")?, &name);
    for condition in pod.items("status.conditions") {
        if condition.text("reason") == Some("DeletionByTaintManager") {
            observations.add(PodEvicted, condition.time(&["lastTransitionTime"])?, &name);
        }
    }
    for container in pod.items("status.containerStatuses") {
        observations.add(ContainersStarted, container.time(&["state.running.startedAt"])?, &name);
    }
    Ok(())
}

/// Returns the time at which a condition got the given status, if it still has that status.
fn condition_time(object: Fields<'_>, kind: &str, status: &str) -> Result<Option<f64>, InputError> {
    let mut conditions = object.items("status.conditions").into_iter();
    let found = conditions.find(|found| found.text("type") == Some(kind) && found.text("status") == Some(status));
    found.map_or(Ok(None), |condition| condition.time(&["lastTransitionTime"]))
}

fn qualified_name(namespace: Option<&str>, name: &str) -> String {
    format!("{}/{name}", namespace.unwrap_or("default"))
}
