//! The one reader of conditions and AWS statuses. It lists what is healthy for each kind, and anything else is a failure.
//!
//! What it reads, a snapshot keeps. Pods and their controllers need a clock and counts, and are in `workloads`.
//! Sources: the API references of Kubernetes, the Gateway API, KEDA, Karpenter, EKS, RDS and ElastiCache.

use sim_eks::objects::DiagnosticKind::{self, FailedScaler, NotServing, UnhealthyStatus};
use sim_kernel::SortedMap;

use super::references::text_at;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::{Node, Value};

/// The conditions that must be true for some kinds. Spaces separate the words of each list.
struct Conditions {
    group: &'static str,
    kinds: &'static str,
    path: &'static str,
    /// The types of the conditions, or `*` for all of them.
    types: &'static str,
    /// The reasons with which a condition that is not true is healthy too.
    healthy_reasons: &'static str,
    failure: DiagnosticKind,
}

const GATEWAY: Conditions = Conditions {
    group: "gateway.networking.k8s.io",
    kinds: "Gateway",
    path: "status.conditions",
    types: "Accepted Programmed",
    healthy_reasons: "",
    failure: NotServing,
};
const SCALER: Conditions = Conditions { failure: FailedScaler, ..GATEWAY };

const CONDITIONS: [Conditions; 9] = [
    GATEWAY,
    Conditions { path: "status.listeners.conditions", failure: UnhealthyStatus, ..GATEWAY },
    Conditions {
        kinds: "HTTPRoute GRPCRoute TCPRoute TLSRoute UDPRoute",
        path: "status.parents.conditions",
        types: "Accepted ResolvedRefs",
        ..GATEWAY
    },
    Conditions {
        group: "policy",
        kinds: "PodDisruptionBudget",
        types: "DisruptionAllowed",
        healthy_reasons: "InsufficientPods",
        failure: UnhealthyStatus,
        ..GATEWAY
    },
    Conditions {
        group: "autoscaling",
        kinds: "HorizontalPodAutoscaler",
        types: "AbleToScale ScalingActive",
        healthy_reasons: "ScalingDisabled",
        ..SCALER
    },
    Conditions {
        group: "keda.sh",
        kinds: "ScaledObject",
        types: "Ready",
        healthy_reasons: "ScaledObjectPaused",
        ..SCALER
    },
    Conditions {
        group: "karpenter.sh",
        kinds: "NodePool",
        types: "Ready NodeClassReady ValidationSucceeded NodeRegistrationHealthy",
        ..SCALER
    },
    Conditions { group: "karpenter.k8s.aws", kinds: "EC2NodeClass", types: "*", ..SCALER },
    Conditions { group: "eks.amazonaws.com", kinds: "NodeClass", types: "*", ..SCALER },
];

const EKS_STATES: &str = "ACTIVE CREATING UPDATING PENDING";
/// The health issues that leave nodes and add-ons at work.
const HARMLESS_ISSUES: &str = "Ec2LaunchTemplateVersionMismatch ConfigurationConflict";
/// The processes of Auto Scaling without which a group still launches and replaces nodes.
const OPTIONAL_PROCESSES: &str = "AZRebalance AlarmNotification ScheduledActions InstanceRefresh AddToLoadBalancer RemoveFromLoadBalancerLowPriority";
const DATABASE_STATES: &str = "available backing-up creating modifying maintenance upgrading rebooting renaming snapshotting \
    storage-optimization storage-config-upgrade storage-initialization resetting-master-credentials converting-to-vpc \
    configuring-enhanced-monitoring configuring-iam-database-auth configuring-log-exports update-iam-db-auth";
const STATES_OUT_OF_SERVICE: &str =
    "stopped stopping deleting deleted failed create-failed storage-full inaccessible-encryption-credentials";

/// The key of each AWS response that is always reported, with the resource's noun and the field of its name.
const AWS_RESOURCES: [[&str; 3]; 5] = [
    ["cluster", "cluster", "name"],
    ["nodegroup", "node group", "nodegroupName"],
    ["fargateProfile", "Fargate profile", "fargateProfileName"],
    ["addon", "add-on", "addonName"],
    ["AutoScalingGroups", "Auto Scaling group", "AutoScalingGroupName"],
];

/// The time in which a load balancer gets its address, in seconds. The value is an assumption.
const ADDRESS_ALLOWANCE_S: i64 = 900;

/// A state that is not healthy.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub kind: DiagnosticKind,
    /// Such as `Accepted=False (NoMatchingParent)`.
    pub state: String,
}

fn has_word(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|it| it == word)
}

/// Returns the values at a dotted path, and marks them as read. A list stands for each of its items.
fn read_all<'n>(node: &'n Node, path: &str) -> Vec<&'n Node> {
    if let Value::List(_) = node.value {
        return node.items().flat_map(|(_, item)| read_all(item, path)).collect();
    }
    if path.is_empty() {
        return vec![node];
    }
    let (key, rest) = path.split_once('.').unwrap_or((path, ""));
    node.peek(key).and_then(|_| node.get(key)).map_or_else(Vec::new, |entry| read_all(&entry.node, rest))
}

/// Returns the codes at a path. Free text may hold a secret, and is left out.
fn words<'n>(node: &'n Node, path: &str) -> Vec<&'n str> {
    let is_word = |text: &&str| {
        (1..=128).contains(&text.len()) && text.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it))
    };
    read_all(node, path).into_iter().filter_map(Node::text).filter(is_word).collect()
}

/// Returns the failure that the conditions of a Kubernetes object show.
pub(crate) fn of_object(object: &Node) -> Option<Failure> {
    let (kind, (group, _)) = (text_at(object, "kind")?, text_at(object, "apiVersion")?.split_once('/')?);
    let mut failures = Vec::new();
    for rule in CONDITIONS.iter().filter(|it| it.group == group && has_word(it.kinds, kind)) {
        let all = read_all(object, rule.path).into_iter();
        let all = Vec::from_iter(
            all.map(|it| ["type", "status", "reason"].map(|key| words(it, key).pop().unwrap_or_default())),
        );
        let holds = |name: &str| all.iter().any(|it| it[0] == name && it[1].eq_ignore_ascii_case("true"));
        for &[name, status, reason] in all.iter().filter(|it| rule.types == "*" || has_word(rule.types, it[0])) {
            let is_false = status.eq_ignore_ascii_case("false");
            // Karpenter and KEDA leave a condition unknown until they first need it, and `Ready` sums up a node class.
            let is_excused = rule.failure == FailedScaler && !is_false || rule.types == "*" && holds("Ready");
            if status.is_empty()
                || status.eq_ignore_ascii_case("true")
                || is_excused
                || has_word(rule.healthy_reasons, reason)
            {
                continue;
            }
            // A route may still serve through another parent or backend, and Karpenter keeps trying to register nodes.
            let is_partial = has_word("ResolvedRefs NodeRegistrationHealthy", name);
            let is_certain = is_false && reason != "Pending" && !holds(name) && !is_partial;
            let state =
                if reason.is_empty() { format!("{name}={status}") } else { format!("{name}={status} ({reason})") };
            failures.push((
                name == "Ready",
                Failure { kind: if is_certain { rule.failure } else { UnhealthyStatus }, state },
            ));
        }
    }
    failures.into_iter().min_by_key(|(is_summary, it)| (it.kind.effect(), *is_summary)).map(|(_, failure)| failure)
}

/// Returns the failure of a resource under `key` in a response of EKS or Auto Scaling.
fn of_aws(key: &str, resource: &Node) -> Option<Failure> {
    let mut states = Vec::new();
    if key == "AutoScalingGroups" {
        let suspended = words(resource, "SuspendedProcesses.ProcessName");
        states.extend(
            suspended.iter().filter(|it| !has_word(OPTIONAL_PROCESSES, it)).map(|it| format!("{it} suspended")),
        );
    } else {
        let (mut issues, mut status) = (words(resource, "health.issues.code"), words(resource, "status"));
        let is_explained = !issues.is_empty();
        issues.retain(|it| !has_word(HARMLESS_ISSUES, it));
        let is_harmless = is_explained && issues.is_empty();
        status.retain(|it| !(has_word(EKS_STATES, it) || is_harmless && has_word("DEGRADED UPDATE_FAILED", it)));
        states.extend(status.into_iter().chain(issues).map(str::to_owned));
    }
    (!states.is_empty()).then(|| Failure { kind: UnhealthyStatus, state: states.join(", ") })
}

/// Returns whether a node group or an Auto Scaling group is known to add no working nodes.
pub(crate) fn cannot_launch(group: &Node) -> bool {
    let stops_launches = |code: &&str| {
        ["NotFound", "InvalidConfiguration", "LimitExceeded", "LaunchFailures", "CreationFailure", "FreeAddresses"]
            .iter()
            .any(|end| code.ends_with(end))
    };
    words(group, "SuspendedProcesses.ProcessName").contains(&"Launch")
        || words(group, "health.issues.code").iter().any(stops_launches)
}

/// Returns the failure of a database or cache whose status is in `field`.
pub(crate) fn of_database(resource: &Node, field: &str) -> Option<Failure> {
    let state = words(resource, field).pop()?.to_ascii_lowercase();
    let kind = if has_word(STATES_OUT_OF_SERVICE, &state) { NotServing } else { UnhealthyStatus };
    (!has_word(DATABASE_STATES, &state)).then_some(Failure { kind, state })
}

/// The failures of the objects read so far, by their names. Scalers and databases matter only through what uses them, so
/// their importers report those.
#[derive(Debug, Default)]
pub(crate) struct Statuses {
    failures: SortedMap<String, (Line, Failure)>,
    /// The load balancers without an address, each with the time of its creation.
    without_address: SortedMap<String, (Line, DiagnosticKind, i64)>,
}

impl Statuses {
    pub fn record(&mut self, file: u32, object: &Node) {
        let line = |node: &Node| Line { file, ..Line::from(node.line) };
        let Some(kind) = text_at(object, "kind") else {
            for [key, noun, name] in AWS_RESOURCES {
                for resource in read_all(object, key) {
                    let name = format!("{noun} {}", words(resource, name).pop().unwrap_or_default());
                    self.failures.extend(of_aws(key, resource).map(|it| (name, (line(resource), it))));
                }
            }
            return;
        };
        let name = || {
            format!(
                "{kind} {}/{}",
                text_at(object, "metadata.namespace").unwrap_or("default"),
                text_at(object, "metadata.name").unwrap_or_default()
            )
        };
        if let Some(failure) = of_object(object).filter(|it| it.kind != FailedScaler) {
            self.failures.insert(name(), (line(object), failure));
        }
        if kind == "Ingress" || kind == "Service" && text_at(object, "spec.type") == Some("LoadBalancer") {
            let lacks_address = !read_all(object, "status.loadBalancer").is_empty()
                && read_all(object, "status.loadBalancer.ingress").is_empty();
            let created = read_all(object, "metadata.creationTimestamp")
                .pop()
                .and_then(Node::text)
                .and_then(super::workloads::epoch_seconds);
            if let Some(created) = created
                && lacks_address
            {
                // Other ingress controllers publish an address only if they are told to.
                let is_of_aws =
                    kind == "Service" || text_at(object, "spec.ingressClassName").is_some_and(|it| it.contains("alb"));
                let effect = if is_of_aws { UnhealthyStatus } else { DiagnosticKind::ReportedProblem };
                self.without_address.insert(name(), (line(object), effect, created));
            }
        }
    }

    /// `now` is the time of the dump, if it is known.
    pub fn report(self, now: Option<i64>, diagnostics: &mut Diagnostics) {
        for (name, (line, Failure { kind, state })) in self.failures {
            let consequence = if kind == NotServing {
                "so it does not serve"
            } else {
                "and the simulation leaves out what that breaks"
            };
            diagnostics.warn(kind, line, name, format!("its status is {state}, {consequence}"));
        }
        for (name, (line, kind, created)) in self.without_address {
            if now.is_none_or(|now| now - created > ADDRESS_ALLOWANCE_S) {
                diagnostics.warn(kind, line, name, "it has no address, so its load balancer may not exist");
            }
        }
    }
}
