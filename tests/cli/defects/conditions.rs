//! Conditions and AWS statuses, listeners, and values that are newer than the program.

use super::diagnostics::{BASE, healthy_cluster, input, run, stored};
use crate::support::TestDir;
use serde_json::Value;

const HPA: &str = "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web, namespace: shop}, \
    spec: {scaleTargetRef: {kind: Deployment, name: web}, minReplicas: 3, maxReplicas: 30}, \
    status: {conditions: [{type: ScalingLimited, status: 'False'}, {type: ScalingActive, status: 'STATE', reason: FailedGetResourceMetric}]}}";
const GROUP: &str = "nodegroup: {nodegroupName: general, scalingConfig: {minSize: 3, desiredSize: 3, maxSize: 30}, \
    status: DEGRADED, health: {issues: [{code: STATE}]}}";
const POOL: &str = "{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: pool}, \
    spec: {template: {spec: {nodeClassRef: {name: class}}}, disruption: {}}}\n---\n\
    {apiVersion: karpenter.k8s.aws/v1, kind: EC2NodeClass, metadata: {name: class}, spec: {kubelet: {}}, \
    status: {conditions: [{type: AMIsReady, status: 'STATE'}]}}";

/// Returns the kinds of the diagnostics that become defects.
pub(super) fn reasons(dir: &TestDir, files: &str) -> Vec<String> {
    let (code, json, errors) = dir.run(&format!("check {files} --format json"));
    assert_eq!(code, 0, "{errors}");
    let result: Value = serde_json::from_str(&json).unwrap();
    result["defects"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|it| it["reason"].as_str().unwrap_or("other").to_owned())
        .collect()
}

fn with(dir: &TestDir, text: &str) -> String {
    dir.write("it.yaml", &format!("---\n{text}\n"));
    format!("{BASE} -f it.yaml")
}

#[test]
#[ignore = "slow"]
fn state_that_is_not_healthy_is_a_defect() {
    let dir = healthy_cluster();
    let host = "orders.abc.us-east-1.rds.amazonaws.com";
    let caller =
        input("web").replace("resources:", &format!("env: [{{name: DB_HOST, value: {host}}}]\n          resources:"));
    let database = format!(
        "{caller}---\nDBInstances: [{{DBInstanceIdentifier: orders, DBInstanceStatus: STATE, Endpoint: {{Address: {host}}}}}]"
    );
    for (template, healthy, failed, kind) in [
        (HPA, "True", "False", "failed-scaler"),
        (POOL, "True", "False", "failed-scaler"),
        (GROUP, "Ec2LaunchTemplateVersionMismatch", "Ec2LaunchTemplateNotFound", "unhealthy-status"),
        ("addon: {addonName: vpc-cni, status: STATE}", "UPDATING", "SOMETHING_NEW", "unhealthy-status"),
        (
            "AutoScalingGroups: [{AutoScalingGroupName: a, SuspendedProcesses: [{ProcessName: STATE}]}]",
            "AZRebalance",
            "Launch",
            "unhealthy-status",
        ),
        (&database, "backing-up", "stopped", "not-serving"),
    ] {
        assert!(reasons(&dir, &with(&dir, &template.replace("STATE", healthy))).is_empty(), "{template}");
        assert_eq!(reasons(&dir, &with(&dir, &template.replace("STATE", failed))), [kind], "{template}");
    }
}

#[test]
fn snapshot_keeps_states_without_their_messages() {
    for text in [
        r#"{"nodegroup": {"status": "DEGRADED", "health": {"issues": [{"code": "Kept", "message": "secret"}]}}}"#,
        r#"{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute", "spec": {"hostnames": ["secret"]},
            "status": {"parents": [{"conditions": [{"type": "Accepted", "status": "False", "reason": "Kept", "message": "secret"}]}]}}"#,
    ] {
        let mut object: Value = serde_json::from_str(text).unwrap();
        scenarios::trim_object(&mut object);
        assert!(object.to_string().contains("Kept"), "{object}");
        assert!(!object.to_string().contains("secret"), "{object}");
    }
}

#[test]
#[ignore = "slow"]
fn failed_scaler_gives_no_growth() {
    let dir = healthy_cluster();
    for (template, cpu) in [(HPA, "50m"), (POOL, "2")] {
        for (state, grows) in [("True", true), ("False", false)] {
            let files = with(&dir, &template.replace("STATE", state));
            let result = stored(
                &dir,
                &format!("headroom {files} --set replications=1 --set deployments.web.cpu={cpu}"),
                "result.json",
            );
            assert_eq!(
                result["headroom"]["growth"].as_f64().is_none_or(|growth| growth > 1.5),
                grows,
                "{state}, {template}: {}",
                result["answer"]
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn route_attaches_only_to_a_listener_that_takes_it() {
    let dir = healthy_cluster();
    let healthy = input("broken/route-not-accepted")
        .replace("<<Same|All>>", "All")
        .replace("protocol: HTTP", "protocol: HTTP, hostname: '*.example.com'");
    let selector = "from: Selector, selector: {matchLabels: {";
    for (old, new, expected) in [
        ("edge}],", "edge, sectionName: http, port: 80}], hostnames: [a.b.example.com],", ""),
        ("edge}],", "edge, sectionName: https}],", "route-not-accepted"),
        ("edge}],", "edge, port: 443}],", "route-not-accepted"),
        ("edge}],", "edge}, {name: shop, namespace: edge, port: 443}],", "doubtful-route"),
        ("edge}],", "edge}], hostnames: [example.com],", "route-not-accepted"),
        ("from: All", &format!("{selector}kubernetes.io/metadata.name: shop}}}}"), ""),
        ("from: All", &format!("{selector}kubernetes.io/metadata.name: other}}}}"), "route-not-accepted"),
        ("from: All", &format!("{selector}team: a}}}}"), "doubtful-route"),
        ("gateway.k8s.aws/alb", "eks.amazonaws.com/gateway-alb", ""),
    ] {
        assert_eq!(reasons(&dir, &with(&dir, &healthy.replace(old, new))).concat(), expected, "{new}");
    }
    let elsewhere = healthy
        .replace("web, namespace: shop", "web, namespace: edge")
        .replace("public, port", "public, namespace: shop, port");
    assert_eq!(reasons(&dir, &with(&dir, &elsewhere)), ["doubtful-route"]);
    let grant = "---\n{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: a, namespace: shop}, \
        spec: {from: [{kind: HTTPRoute, namespace: edge}], to: [{kind: Service}]}}";
    assert!(reasons(&dir, &with(&dir, &(elsewhere + grant))).is_empty());
}

#[test]
fn ingresses_of_a_group_must_agree_on_the_scheme() {
    let dir = healthy_cluster();
    let member = |name: &str, scheme: &str| {
        let prefix = "alb.ingress.kubernetes.io";
        format!(
            "{{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {{name: {name}, namespace: shop, annotations: \
             {{{prefix}/group.name: all, {prefix}/target-type: ip, {prefix}/scheme: {scheme}}}}}, \
             spec: {{ingressClassName: alb, defaultBackend: {{service: {{name: web, port: {{number: 80}}}}}}}}}}\n---\n"
        )
    };
    for (scheme, expected) in [("internal", ""), ("internet-facing", "route-not-accepted")] {
        assert_eq!(reasons(&dir, &with(&dir, &(member("a", "internal") + &member("b", scheme)))).concat(), expected);
    }
}

#[test]
#[ignore = "slow"]
fn new_value_of_another_project_is_not_fatal() {
    let (dir, pool) = (healthy_cluster(), POOL.replace("STATE", "True"));
    for (old, new, expected) in [
        ("disruption: {", "budgets: [{nodes: '0', reasons: [Unhealthy]}]", ""),
        ("disruption: {", "consolidationPolicy: Sometimes", "unknown-value"),
        ("disruption: {", "consolidateAfter: Adaptive", "unknown-value"),
        ("kubelet: {", "maxPods: 'min(110, vcpus * 10)'", "unknown-value"),
        ("template: {spec: {", "requirements: [{key: a, operator: Like, values: [b]}], ", "unknown-value"),
    ] {
        assert_eq!(reasons(&dir, &with(&dir, &pool.replace(old, &format!("{old}{new}")))).concat(), expected, "{new}");
    }
    assert!(
        reasons(&dir, &with(&dir, "insights: [{name: a, category: CA_ROTATION, insightStatus: {status: ERROR}}]"))
            .is_empty()
    );
}

#[test]
fn pod_security_applies_in_the_pinned_version() {
    let dir = healthy_cluster();
    let context = "securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false}\n          resources:";
    dir.write("web.yaml", &input("web").replace("resources:", context));
    for (version, defects) in [("v1.18", 0), ("v1.19", 1), ("latest", 1)] {
        let labels = format!(
            "pod-security.kubernetes.io/enforce: restricted, pod-security.kubernetes.io/enforce-version: {version}"
        );
        let files =
            with(&dir, &format!("{{apiVersion: v1, kind: Namespace, metadata: {{name: shop, labels: {{{labels}}}}}}}"));
        assert_eq!(reasons(&dir, &files).len(), defects, "{version}");
    }
}

#[test]
#[ignore = "slow"]
fn scope_names_the_network_policies_that_select_a_pod() {
    let dir = healthy_cluster();
    for (selector, is_named) in
        [("{}", true), ("{matchLabels: {app: web}}", true), ("{matchLabels: {app: other}}", false)]
    {
        let files = with(
            &dir,
            &format!(
                "{{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{name: deny, namespace: shop}}, spec: {{podSelector: {selector}}}}}"
            ),
        );
        for command in [run(&files), format!("audit --no-fixes --replications 1 {files}")] {
            let result = stored(&dir, &command, "result.json");
            assert_eq!(result["verdict"], "met");
            assert_eq!(result.to_string().contains("network policies (shop/deny)"), is_named, "{command}");
        }
    }
}

#[test]
fn pod_whose_sidecar_is_starting_is_not_down() {
    let dir = healthy_cluster();
    let pod = "{apiVersion: v1, kind: Pod, metadata: {name: web-5d8f7c9b6d-abcde, namespace: shop, creationTimestamp: '2026-01-01T00:00:00Z', \
        labels: {app: web, pod-template-hash: 5d8f7c9b6d}, ownerReferences: [{kind: ReplicaSet, name: web-5d8f7c9b6d, controller: true}]}, \
        spec: {containers: [{name: web}]}, status: {phase: Running, conditions: [{type: Ready, status: 'False'}], \
        containerStatuses: [{name: web, ready: true}], \
        initContainerStatuses: [{name: proxy, ready: STATE, state: {running: {startedAt: '2026-01-01T00:03:00Z'}}}]}}";
    for (state, is_down) in [("false", false), ("true", true)] {
        let found = reasons(&dir, &with(&dir, &pod.replace("STATE", state)));
        assert_eq!(found.contains(&"NodeNotReady".to_owned()), is_down, "{found:?}");
    }
}
