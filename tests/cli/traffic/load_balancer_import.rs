//! Import of Services and Ingresses as load balancers, based on their annotations.

use super::{TestDir, load, shop_manifests};
use sim_eks::Plan;
use sim_eks::plan::traffic::{Algorithm, Credentials, LoadBalancerKind, Reuse, TargetType, TrafficDistribution};
use sim_kernel::SimDuration;

const WEB: &str = "
kind: Deployment
metadata: {name: web, namespace: shop}
spec: {template: {metadata: {labels: {app: web}}, spec: {serviceAccountName: web, containers: [{image: web}]}}}
---
";

fn plan_with_service(annotations: &[&str], spec: &str, more: &str) -> Plan {
    let annotations: Vec<String> =
        annotations.iter().map(|it| format!("service.beta.kubernetes.io/aws-load-balancer-{it}")).collect();
    let metadata = format!("metadata: {{name: front, namespace: shop, annotations: {{{}}}}}", annotations.join(", "));
    let dir = TestDir::new();
    dir.write(
        "shop.yaml",
        &format!("{WEB}kind: Service\n{metadata}\nspec: {{selector: {{app: web}}, {spec}}}\n---\n{more}"),
    );
    load("rollout", &[dir.path().join("shop.yaml")], "traffic.front.rate=1/s")
        .unwrap_or_else(|errors| panic!("{errors}"))
}

#[test]
fn service_gets_the_load_balancer_and_health_checks_of_its_controller() {
    use LoadBalancerKind::*;
    use TargetType::*;
    for (annotations, spec, expected) in [
        (&[][..], "", (Classic, Instance, 10, 6)),
        (&["backend-protocol: http", "healthcheck-interval: '20'"], "", (ClassicHttp, Instance, 20, 6)),
        (&["type: nlb"], "", (NlbInTree, Instance, 30, 3)),
        (&["type: external", "nlb-target-type: ip"], "externalTrafficPolicy: Local", (Nlb, Ip, 10, 3)),
        (&[], "loadBalancerClass: service.k8s.aws/nlb, externalTrafficPolicy: Local", (Nlb, InstanceLocal, 10, 2)),
    ] {
        let plan = plan_with_service(annotations, &format!("type: LoadBalancer, {spec}"), "");
        let group = &plan.traffic_layout().groups[0];
        let interval = group.check.interval.as_secs_f64() as u64;
        assert_eq!(
            (plan.traffic.load_balancers[0].kind, group.target_type, interval, group.check.unhealthy_threshold),
            expected
        );
    }
}

#[test]
fn ingress_becomes_an_alb_and_ignored_annotations_are_reported() {
    let more = "kind: Ingress
metadata:
  name: public
  namespace: shop
  annotations:
    alb.ingress.kubernetes.io/target-type: ip
    alb.ingress.kubernetes.io/group.name: all
    alb.ingress.kubernetes.io/healthcheck-interval-seconds: 5s
    alb.ingress.kubernetes.io/target-group-attributes: deregistration_delay.timeout_seconds=30,
      load_balancing.algorithm.type=least_outstanding_requests,stickiness.enabled=true
spec: {rules: [{http: {paths: [{backend: {service: {name: front}}}]}}]}
---
kind: Namespace
metadata: {name: shop, labels: {elbv2.k8s.aws/pod-readiness-gate-inject: enabled}}
---
kind: ServiceAccount
metadata: {name: web, namespace: shop, annotations: {eks.amazonaws.com/role-arn: arn}}";
    let plan = plan_with_service(&[], "trafficDistribution: PreferClose", more);
    let (alb, server) = (&plan.traffic.load_balancers[0], &plan.traffic.servers[0]);
    assert_eq!((alb.title().as_str(), alb.targets(), alb.readiness_gate), ("ALB all", TargetType::Ip, true));
    assert_eq!(
        (alb.algorithm, alb.deregistration_delay),
        (Some(Algorithm::LeastOutstanding), Some(SimDuration::from_secs(30)))
    );
    assert_eq!(
        (server.credentials, server.distribution),
        (Some(Credentials::Irsa), Some(TrafficDistribution::SameZone))
    );
    let notes = format!("{:?}", plan.notes);
    assert!(
        notes.contains("healthcheck-interval-seconds: expected 1 to 300") && notes.contains("stickiness"),
        "{notes}"
    );
}

#[test]
fn calls_are_inferred_from_environment_variables() {
    let traffic = load("az-failure", &shop_manifests(), "traffic.frontend.rate=200/s").expect("a plan").traffic;
    let front = &traffic.servers[0];
    assert_eq!((traffic.servers.len(), traffic.calls().count(), front.calls.len()), (11, 10, 7));
    assert_eq!((front.cpu_limit_milli, front.calls[0].client.connections), (Some(200), Reuse::Multiplexed));
    assert!(front.readiness_probe.is_some() && front.liveness_probe.is_some());
    assert_eq!(traffic.load_balancers[0].title(), "Classic Load Balancer frontend-external");
    assert!(!load("az-failure", &shop_manifests(), "").expect("a plan").has_traffic());
}
