//! Writes the transitions of a simulated run's nodes and pods as kubectl and the AWS CLI would print them.

use crate::support::TestDir;
use serde_json::{Value, json};
use sim_eks::recorder::{History, Occurrence, Transition};
use std::collections::BTreeSet;

/// Formats the seconds since the start of a run, which starts at noon. Like Kubernetes, it rounds down.
pub fn timestamp(at_s: f64) -> String {
    let seconds = 12 * 3600 + at_s as i64;
    format!("2026-03-01T{:02}:{:02}:{:02}Z", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// Returns an event about an object, which is `NAME` or `NAMESPACE/NAME`.
pub fn event(at_s: f64, kind: &str, object: &str, reason: &str, message: &str) -> Value {
    let (namespace, name) = object.split_once('/').unwrap_or(("", object));
    json!({
        "apiVersion": "v1", "kind": "Event", "reason": reason, "message": message, "count": 1, "eventTime": null,
        "involvedObject": {"kind": kind, "namespace": namespace, "name": name},
        "firstTimestamp": timestamp(at_s), "lastTimestamp": timestamp(at_s),
    })
}

pub fn list(items: Vec<Value>) -> String {
    format!("{:#}", json!({"apiVersion": "v1", "items": items, "kind": "List"}))
}

/// Writes the files of a drill to the directory `drill`.
pub fn write(dir: &TestDir, history: &History) {
    let all = &history.occurrences;
    let of = |transition: Transition| all.iter().filter(move |found| found.transition == transition);
    let activities = of(Transition::InstanceLaunched).map(|found| {
        let description = format!("Launching a new EC2 instance: i-{}", found.object);
        json!({"ActivityId": "1", "Description": description, "StartTime": timestamp(found.at_s), "StatusCode": "Successful"})
    });
    let failovers = of(Transition::DatabaseFailedOver).map(|found| {
        let message = "Multi-AZ instance failover completed";
        json!({"SourceIdentifier": found.object, "Message": message, "Date": timestamp(found.at_s)})
    });
    let deleted: BTreeSet<&str> = of(Transition::NodeDeleted).map(|found| found.object.as_str()).collect();
    let nodes = of(Transition::NodeRegistered).filter(|found| !deleted.contains(found.object.as_str()));
    let nodes = nodes.map(|node| object(all, "Node", node, Transition::NodeReady));
    let pods = of(Transition::PodCreated).map(|pod| object(all, "Pod", pod, Transition::PodReady));
    std::fs::create_dir_all(dir.path().join("drill")).expect("the test directory is writable");
    dir.write("drill/events.json", &list(all.iter().filter_map(event_of).collect()));
    dir.write("drill/objects.json", &list(nodes.chain(pods).collect()));
    dir.write("drill/activities.json", &json!({"Activities": Vec::from_iter(activities)}).to_string());
    dir.write("drill/rds.json", &json!({"Events": Vec::from_iter(failovers)}).to_string());
}

fn event_of(found: &Occurrence) -> Option<Value> {
    let created = format!("Created pod: {}", found.object.rsplit('/').next()?);
    let (kind, object, reason, message) = match found.transition {
        Transition::NodeNotReady => ("Node", &*found.object, "NodeNotReady", "Node status is now: NodeNotReady"),
        Transition::NodeDeleted => ("Node", &*found.object, "RemovingNode", "Removing Node from Controller"),
        Transition::PodLost => ("Pod", &*found.object, "NodeNotReady", "Node is not ready"),
        Transition::PodEvicted => ("Pod", &*found.object, "TaintManagerEviction", "Marking for deletion Pod"),
        Transition::PodCreated => ("ReplicaSet", found.owner(), "SuccessfulCreate", created.as_str()),
        Transition::PodUnschedulable => ("Pod", &*found.object, "FailedScheduling", "0/3 nodes are available"),
        Transition::PodScheduled => ("Pod", &*found.object, "Scheduled", "Successfully assigned"),
        Transition::VolumeAttached => {
            ("Pod", &*found.object, "SuccessfulAttachVolume", "AttachVolume.Attach succeeded")
        }
        Transition::ImagePulled => ("Pod", &*found.object, "Pulled", "Successfully pulled image"),
        Transition::ContainersStarted => ("Pod", &*found.object, "Started", "Started container app"),
        _ => return None,
    };
    Some(event(found.at_s, kind, object, reason, message))
}

/// Returns a node or a pod, with its Ready condition if it has made the transition `ready`.
fn object(all: &[Occurrence], kind: &str, created: &Occurrence, ready: Transition) -> Value {
    let (namespace, name) = created.object.split_once('/').unwrap_or(("", &created.object));
    let ready = all.iter().filter(|found| found.transition == ready && found.object == created.object);
    let conditions =
        ready.map(|found| json!({"type": "Ready", "status": "True", "lastTransitionTime": timestamp(found.at_s)}));
    json!({
        "apiVersion": "v1", "kind": kind, "status": {"conditions": Vec::from_iter(conditions)},
        "metadata": {
            "name": name, "namespace": namespace, "creationTimestamp": timestamp(created.at_s),
            "ownerReferences": [{"kind": "ReplicaSet"}],
        },
    })
}
