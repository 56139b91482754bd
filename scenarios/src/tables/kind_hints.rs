//! Hints for a fault `kind` that users know from other chaos tools, but that has another name in the scenario format or
//! is not simulated.

use crate::tables::format::{CHANGE_KINDS, FAULT_KINDS, TableSchema};

/// Fault names that the scenario format does not accept, each with advice on what to use instead.
const UNSUPPORTED_KIND_HINTS: &[(&[&str], &str)] = &[
    (&["node.not_ready"], "use kubelet.stop, or network.partition on nodes"),
    (&["launch.insufficient_capacity"], "use capacity.shortage"),
    (&["network.corrupt"], "use network.loss, because TCP drops corrupt packets"),
    (&["network.duplicate"], "this is not simulated, because TCP discards duplicates and requests are not affected"),
    (&["network.bandwidth"], "bandwidth limits are not simulated; use network.latency for the longer transfer time"),
    (&["endpoint.loss"], "use vpc_endpoint.loss"),
    (
        &["region.disconnect"],
        "only one Region is simulated; represent the remote service as a Deployment and use network.partition",
    ),
    (&["pod.failure"], "use pod.crash_loop"),
    (&["pod-kill"], "use pod.kill with grace = \"0s\""),
    (&["aws:ec2:stop-instances", "ec2-stop"], "use node.shutdown"),
    (&["aws:network:disrupt-connectivity"], "use subnet.disrupt; zone.cut_off would also isolate the control plane"),
    (
        &["dns.random"],
        "wrong DNS responses are not simulated; dns.error with answer = \"silent\" also makes new connections time out",
    ),
    (&["clock.skew"], "clock skew is not simulated; use node.credentials_loss for the tokens that it invalidates"),
    (
        &["kernel.fault", "jvm.fault"],
        "container internals are not simulated; inject the effect with deployment.impair, http.fault or container.kill",
    ),
    (
        &["apiserver.overload"],
        "add [[clients]] of class agents or operator, and start them with the change clients.start",
    ),
    (&["etcd.slow"], "use etcd.slow_disk"),
    (&["etcd.full"], "use etcd.fill"),
    (&["registry.fail"], "use registry.outage, or aws_api.outage for ECR"),
    (
        &["registry.throttle"],
        "use cloud_api.error for ecr.dkr, or lower the parameter image.ecr_layer_rate or image.public_pulls",
    ),
    (&["lb.target_flap"], "use load_balancer.checks_fail, with repeat and every to make it periodic"),
    (&["credential.revoke"], "use node.credentials_loss for nodes, role.revoke for a client, or sts.outage"),
    (&["human.scale"], "use deployment.scale or node_group.scale under [[changes]]"),
    (&["human.change"], "use a kind under [[changes]], such as deployment.update or security_group.revoke"),
    (&["recover.zonal_shift"], "use cluster.zonal_shift under [[changes]]"),
];

/// Returns advice for an invalid `kind` of a fault or change. There is advice for names from other chaos tools, for a
/// fault listed under `[[changes]]`, and for a change listed under `[[faults]]`.
pub(crate) fn hint_for_invalid_kind(kind: &str) -> Option<&'static str> {
    let is_in = |kinds: &[(&str, &TableSchema)]| kinds.iter().any(|(name, _)| *name == kind);
    match UNSUPPORTED_KIND_HINTS.iter().find(|(names, _)| names.contains(&kind)) {
        Some((_, advice)) => Some(advice),
        None if is_in(FAULT_KINDS) => Some("it belongs under [[faults]]"),
        None if is_in(CHANGE_KINDS) => Some("it belongs under [[changes]]"),
        None => kind.starts_with("aws:").then_some("docs/reference/faults.md lists the kind for each AWS FIS action"),
    }
}
