//! AWS load balancers.

use super::{deployment_with_service, gateway_api_object, import, ingress, ingress_class, object, service, workload};

const NLB_PATTERN: &str = "type = \"nlb\"";
const CLASSIC_ELB_PATTERN: &str = "type = \"classic\"";
/// The pattern that identifies an ALB in `assert_table_contains`. ALB is the default type, so the imported TOML table
/// must have no `type` key. The leading `!` negates the pattern.
const ALB_PATTERN: &str = "!\ntype =";
const IP_TARGET_TYPE: &str = "target_type = \"ip\"";
const INSTANCE_TARGET_TYPE: &str = "target_type = \"instance\"";
const AUTO_MODE_NODE_CLASS: &str =
    "{apiVersion: eks.amazonaws.com/v1, kind: NodeClass, metadata: {name: default}, spec: {}}";

fn load_balancer_controller(version: &str, flags: &str) -> String {
    workload("controller", &format!("image: 'eks/aws-load-balancer-controller:{version}', args: [{flags}]"))
}

fn web_deployment() -> String {
    workload("web", "image: web")
}

fn webhook_configuration(webhook: &str) -> String {
    format!(
        "{{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {{name: lb}}, webhooks: [{{{webhook}}}]}}"
    )
}

fn namespace_with_readiness_gates(label: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Namespace, metadata: {{name: default, labels: {{{label}/pod-readiness-gate-inject: enabled}}}}}}"
    )
}

#[test]
fn new_service_gets_the_load_balancer_type_of_the_controller_that_claims_it() {
    let other_webhook = webhook_configuration("name: mpod.elbv2.k8s.aws");
    let selective = webhook_configuration("name: mservice.elbv2.k8s.aws, objectSelector: {matchLabels: {lb: new}}");
    let eksctl = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}\nautoModeConfig: {enabled: true}";
    for (others, expected) in [
        (vec![], [CLASSIC_ELB_PATTERN, INSTANCE_TARGET_TYPE]),
        (vec![load_balancer_controller("v2.13.0", "")], [NLB_PATTERN, INSTANCE_TARGET_TYPE]),
        (vec![load_balancer_controller("v2.13.0", "--default-target-type, ip")], [NLB_PATTERN, IP_TARGET_TYPE]),
        (
            vec![load_balancer_controller("v2.4.7", "--default-target-type=ip")],
            [CLASSIC_ELB_PATTERN, INSTANCE_TARGET_TYPE],
        ),
        (
            vec![load_balancer_controller("v2.13.0", "--feature-gates=EnableServiceController=false")],
            [CLASSIC_ELB_PATTERN, INSTANCE_TARGET_TYPE],
        ),
        (vec![load_balancer_controller("v2.13.0", ""), other_webhook], [CLASSIC_ELB_PATTERN, INSTANCE_TARGET_TYPE]),
        (vec![load_balancer_controller("v2.13.0", ""), selective], [CLASSIC_ELB_PATTERN, INSTANCE_TARGET_TYPE]),
        (vec![webhook_configuration("name: mservice.elbv2.k8s.aws")], [NLB_PATTERN, INSTANCE_TARGET_TYPE]),
        (vec![AUTO_MODE_NODE_CLASS.to_owned()], [NLB_PATTERN, IP_TARGET_TYPE]),
        (vec![eksctl.to_owned()], [NLB_PATTERN, IP_TARGET_TYPE]),
    ] {
        let objects = [others, vec![web_deployment(), service("web", "", "type: LoadBalancer")]].concat();
        import(&objects.iter().map(String::as_str).collect::<Vec<_>>()).assert_table_contains(
            "load_balancers",
            "web",
            &expected,
        );
    }
}

#[test]
fn load_balancer_type_of_an_existing_service_is_inferred_from_the_dump() {
    for (metadata, hostname, expected) in [
        ("uid: a", "", CLASSIC_ELB_PATTERN),
        ("", "a1b2-99.eu-west-1.elb.amazonaws.com", CLASSIC_ELB_PATTERN),
        ("", "a1b2-99.elb.eu-west-1.amazonaws.com", "type = \"nlb-in-tree\""),
        ("finalizers: [service.k8s.aws/resources]", "shop-99.elb.eu-west-1.amazonaws.com", NLB_PATTERN),
    ] {
        let status = format!(", status: {{loadBalancer: {{ingress: [{{hostname: '{hostname}'}}]}}}}}}");
        let stored = service("web", metadata, "type: LoadBalancer");
        let stored = format!("{}{status}", &stored[..stored.len() - 1]);
        import(&[&load_balancer_controller("v2.13.0", ""), &web_deployment(), &stored]).assert_table_contains(
            "load_balancers",
            "web",
            &[expected],
        );
    }
}

#[test]
fn controller_created_binding_sets_the_target_type_and_adds_no_load_balancer() {
    let metadata = "name: k8s-web, labels: {ingress.k8s.aws/stack-name: web}";
    let binding =
        object("elbv2.k8s.aws/v1beta1", "TargetGroupBinding", metadata, "serviceRef: {name: web}, targetType: ip");
    let imported =
        import(&[&deployment_with_service("web"), &ingress("web", "", "ingressClassName: alb", "web"), &binding]);
    imported.assert_table_contains("load_balancers", "web", &[ALB_PATTERN, IP_TARGET_TYPE]);
    assert_eq!(imported.tables("load_balancers").len(), 1);
    assert!(!imported.has_warning("TargetGroupBinding"));
}

#[test]
fn ingress_class_controller_determines_the_load_balancer() {
    let default = "name: edge, annotations: {ingressclass.kubernetes.io/is-default-class: 'true'}";
    let (web, service) = (web_deployment(), service("web", "", "type: NodePort"));
    for (class, spec, expected) in [
        (
            ingress_class("name: edge", "controller: ingress.k8s.aws/alb"),
            "ingressClassName: edge",
            INSTANCE_TARGET_TYPE,
        ),
        (ingress_class("name: edge", "controller: eks.amazonaws.com/alb"), "ingressClassName: edge", IP_TARGET_TYPE),
        (ingress_class(default, "controller: eks.amazonaws.com/alb"), "", IP_TARGET_TYPE),
        (
            load_balancer_controller("v2.13.0", "--ingress-class=edge, --default-target-type=ip"),
            "ingressClassName: edge",
            IP_TARGET_TYPE,
        ),
    ] {
        import(&[&web, &service, &class, &ingress("web", "", spec, "web")]).assert_table_contains(
            "load_balancers",
            "web",
            &[ALB_PATTERN, expected],
        );
    }
    let class = ingress_class("name: alb", "controller: example.com/other");
    let imported = import(&[&web, &service, &class, &ingress("web", "", "ingressClassName: alb", "web")]);
    imported.assert_table_contains("unknown_entries", "web", &["Ingress class alb"]);
    assert!(imported.tables("load_balancers").is_empty());
}

#[test]
fn ingress_class_params_override_annotations() {
    let class = ingress_class(
        "name: alb",
        "controller: ingress.k8s.aws/alb, parameters: {kind: IngressClassParams, name: all}",
    );
    let spec = "targetType: ip, group: {name: shared}, loadBalancerAttributes: [{key: idle_timeout.timeout_seconds, value: '20'}]";
    let parameters = object("elbv2.k8s.aws/v1beta1", "IngressClassParams", "name: all", spec);
    let ingress = ingress("web", "alb.ingress.kubernetes.io/target-type: instance", "ingressClassName: alb", "web");
    let expected = [IP_TARGET_TYPE, "group = \"shared\"", "idle_timeout = \"20s\""];
    import(&[&deployment_with_service("web"), &class, &parameters, &ingress]).assert_table_contains(
        "load_balancers",
        "web",
        &expected,
    );
    let without = import(&[&deployment_with_service("web"), &class, &ingress]);
    without.assert_warning("IngressClassParams all: not in the input");
    without.assert_warning("instance targets need node ports");
}

#[test]
fn forward_action_routes_to_its_services() {
    let action = r#"alb.ingress.kubernetes.io/actions.split: '{"type": "forward", "forwardConfig": {"targetGroups":
        [{"serviceName": "web", "weight": 9}, {"serviceName": "next", "weight": 1}, {"serviceName": "old", "weight": 0}]}}'"#;
    let imported = import(&[
        &deployment_with_service("web"),
        &deployment_with_service("next"),
        &deployment_with_service("old"),
        &ingress("shop", action, "ingressClassName: alb", "split"),
    ]);
    imported.assert_table_contains("load_balancers", "shop-web", &["service = \"default/web\""]);
    assert_eq!(imported.tables("load_balancers").len(), 2);
    imported.assert_warning("target group weights are not modeled");
}

#[test]
fn target_group_binding_implies_a_load_balancer_and_readiness_gate() {
    let binding = |group: &str, spec: &str| {
        object(&format!("{group}/v1"), "TargetGroupBinding", "name: web", &format!("serviceRef: {{name: web}}, {spec}"))
    };
    for (group, label, spec, expected) in [
        ("elbv2.k8s.aws", "elbv2.k8s.aws", "", [ALB_PATTERN, "readiness_gate = true"]),
        ("eks.amazonaws.com", "eks.amazonaws.com", "targetType: ip", [ALB_PATTERN, "readiness_gate = true"]),
        ("eks.amazonaws.com", "elbv2.k8s.aws", "targetGroupProtocol: TCP", [NLB_PATTERN, "!readiness_gate"]),
    ] {
        // The load balancer of the TargetGroupBinding gets the name `web`, so the Service's own load balancer is named
        // `web-2`.
        let imported = import(&[
            &web_deployment(),
            &service("web", "", "type: LoadBalancer"),
            &namespace_with_readiness_gates(label),
            &binding(group, spec),
        ]);
        imported.assert_table_contains("load_balancers", "web", &[IP_TARGET_TYPE, expected[0], expected[1]]);
        imported.assert_table_contains("load_balancers", "web-2", &[CLASSIC_ELB_PATTERN]);
        imported.assert_warning("its load balancer is not in the input");
    }
    import(&[&deployment_with_service("web"), &binding("elbv2.k8s.aws", "targetType: pod")])
        .assert_warning("may be newer than this release");
}

#[test]
fn gateway_uses_controller_defaults_and_merges_its_configurations() {
    let class =
        |kind: &str| gateway_api_object("GatewayClass", "aws", &format!("controllerName: gateway.k8s.aws/{kind}"));
    let gateway =
        gateway_api_object("Gateway", "public", "gatewayClassName: aws, infrastructure: {parametersRef: {name: lb}}");
    let route = |kind: &str| {
        gateway_api_object(kind, "web", "parentRefs: [{name: public}], rules: [{backendRefs: [{name: web}]}]")
    };
    let (web, service) = (web_deployment(), service("web", "", "type: NodePort"));
    let defaults =
        [INSTANCE_TARGET_TYPE, "check_interval = \"15s\"", "\nhealthy_threshold = 3", "unhealthy_threshold = 3"];
    for (kind, route_kind, expected) in
        [("alb", "HTTPRoute", ALB_PATTERN), ("alb", "GRPCRoute", ALB_PATTERN), ("nlb", "TCPRoute", NLB_PATTERN)]
    {
        let imported = import(&[&web, &service, &class(kind), &gateway, &route(route_kind)]);
        imported.assert_table_contains("load_balancers", "web", &[&defaults[..], &[expected]].concat());
    }
    let configuration =
        |kind: &str, name: &str, spec: &str| object("gateway.k8s.aws/v1", kind, &format!("name: {name}"), spec);
    let balancer = configuration("LoadBalancerConfiguration", "lb", "defaultTargetGroupConfiguration: {name: all}");
    let for_all = "defaultConfiguration: {targetType: ip, healthCheckConfig: {healthCheckTimeout: 2}}";
    let specific = "targetReference: {name: web}, defaultConfiguration: {healthCheckConfig: {healthCheckInterval: 7}}, routeConfigurations: \
        [{routeIdentifier: {kind: HTTPRoute}, targetGroupProps: {targetGroupAttributes: [{key: deregistration_delay.timeout_seconds, value: '9'}]}}]";
    let (for_all, specific) = (
        configuration("TargetGroupConfiguration", "all", for_all),
        configuration("TargetGroupConfiguration", "own", specific),
    );
    let expected =
        [IP_TARGET_TYPE, "check_interval = \"7s\"", "check_timeout = \"5s\"", "deregistration_delay = \"9s\""];
    import(&[&web, &service, &class("alb"), &gateway, &route("HTTPRoute"), &balancer, &for_all, &specific])
        .assert_table_contains("load_balancers", "web", &expected);
}

#[test]
fn unmodelled_ingress_gateway_or_load_balancer_class_gets_a_warning() {
    let route =
        gateway_api_object("HTTPRoute", "web", "parentRefs: [{name: public}], rules: [{backendRefs: [{name: web}]}]");
    let gateway = gateway_api_object("Gateway", "public", "gatewayClassName: cilium");
    for (objects, entry) in [
        (ingress("web", "", "", "web"), "an Ingress without a class"),
        (ingress("web", "", "ingressClassName: nginx", "web"), "Ingress class nginx"),
        (route.clone(), "Gateway default/public"),
        (format!("{route}\n---\n{gateway}"), "Gateway class cilium"),
        (service("web", "", "type: LoadBalancer, loadBalancerClass: metallb"), "loadBalancerClass metallb"),
    ] {
        import(&[&deployment_with_service("web"), &objects]).assert_warning(entry);
    }
}
