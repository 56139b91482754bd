//! Tests that a comparison reports broken references between objects, and lists the deleted objects.

use super::super::EKSCTL_CONFIG;
use super::super::plan_builder::{
    GROUP_ADDRESS, PlanBuilder, TEMPLATE_ADDRESS, cluster_snapshot, deployment, json_lines,
};
use super::{assert_no_changes, compare_plan_json, try_compare, unsimulated_subjects};
use scenarios::Comparison;
use serde_json::{Value, json};

/// The manifests of a shop, with one object per line. Each object refers to another or is the target of a reference.
const SHOP: &str = "\
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: shop}, spec: {ingressClassName: alb, defaultBackend: {service: {name: web, port: {name: http}}}}}
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {app: web}, ports: [{name: http, port: 80, targetPort: main}]}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {replicas: 3, template: {metadata: {labels: {app: web}}, spec: {serviceAccountName: web, priorityClassName: urgent, containers: [{name: web, image: web, ports: [{name: main, containerPort: 8080}], envFrom: [{secretRef: {name: token}}], env: [{name: CART_URL, value: 'http://cart'}, {name: DB_HOST, value: db}, {name: MODE, valueFrom: {configMapKeyRef: {name: settings, key: mode}}}]}]}}}}
{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web, namespace: shop}, spec: {maxReplicas: 9, scaleTargetRef: {kind: Deployment, name: web}}}
{apiVersion: v1, kind: Service, metadata: {name: cart, namespace: shop}, spec: {selector: {app: cart}, ports: [{port: 80, targetPort: 7070}]}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: cart, namespace: shop}, spec: {replicas: 2, template: {metadata: {labels: {app: cart}}, spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: carts}}], containers: [{name: cart, image: cart, ports: [{containerPort: 7070}]}]}}}}
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: cart, namespace: shop}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: cart}}}}
{apiVersion: v1, kind: Service, metadata: {name: db, namespace: shop}, spec: {type: ExternalName, externalName: planted.example.com}}
{apiVersion: v1, kind: ServiceAccount, metadata: {name: web, namespace: shop, annotations: {eks.amazonaws.com/role-arn: web}}}
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: shop}, data: {mode: fast}}
{apiVersion: v1, kind: Secret, metadata: {name: token, namespace: shop}}
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: carts, namespace: shop}, spec: {storageClassName: quick}}
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: quick}, provisioner: efs.csi.aws.com}
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: urgent}, value: 10}
{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: apps}, spec: {template: {spec: {nodeClassRef: {kind: EC2NodeClass, name: main}}}}}
{apiVersion: karpenter.k8s.aws/v1, kind: EC2NodeClass, metadata: {name: main}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: lbc, namespace: kube-system}, spec: {template: {spec: {containers: [{name: a, image: 'eks/aws-load-balancer-controller:v2.13.0'}]}}}}";

/// Compares `SHOP` with a modified copy. The copy omits each line that contains a string in `deleted`. `edits` holds
/// the `(from, to)` text replacements to apply to the copy.
fn compare_shop(deleted: &[&str], edits: &[(&str, &str)]) -> Comparison {
    let kept: Vec<&str> = SHOP.lines().filter(|line| !deleted.iter().any(|part| line.contains(part))).collect();
    let after = edits.iter().fold(kept.join("\n"), |text, (from, to)| text.replace(from, to));
    assert_ne!(after, SHOP);
    let [before, after] = [SHOP, &after].map(|text| format!("---\n{}\n", text.replace('\n', "\n---\n")));
    try_compare(&[&before], &[&after], &[EKSCTL_CONFIG]).unwrap_or_else(|errors| panic!("{errors}"))
}

fn broken(comparison: &Comparison) -> Vec<String> {
    comparison.broken_references().iter().map(|it| format!("{} {}", it.subject, it.problem)).collect()
}

#[track_caller]
fn assert_breaks(comparison: &Comparison, start: &str) {
    assert!(broken(comparison).iter().any(|text| text.starts_with(start)), "{start}: {:?}", broken(comparison));
}

fn removals(comparison: &Comparison) -> Vec<&str> {
    comparison.unsimulated().iter().filter(|it| it.is_removal).map(|it| it.subject.as_str()).collect()
}

#[test]
#[ignore = "slow"]
fn deleting_any_object_that_is_still_needed_breaks_a_reference() {
    for line in SHOP.lines() {
        let is_optional = line.contains("HorizontalPodAutoscaler") || line.contains("PodDisruptionBudget");
        let found = broken(&compare_shop(&[line], &[]));
        assert_eq!(found.is_empty(), is_optional || line.contains("kind: NodePool"), "{line}: {found:?}");
    }
    assert_eq!(
        broken(&compare_shop(&["Service, metadata: {name: cart"], &[])),
        ["Service shop/cart no longer exists, but Deployment shop/web needs it"]
    );
    assert_eq!(
        broken(&compare_shop(&["kind: Ingress"], &[])),
        ["Ingress shop/web is removed, and no other route or call leads to Deployment shop/web"]
    );
}

#[test]
#[ignore = "slow"]
fn misspelling_any_reference_breaks_it() {
    for (from, to, expected) in [
        ("selector: {app: cart}", "selector: {app: crat}", "Service shop/cart selects no pods"),
        ("labels: {app: web}", "labels: {app: wbe}", "Service shop/web selects no pods"),
        ("service: {name: web", "service: {name: wbe", "Service shop/wbe is not in the input, but Ingress shop/web"),
        ("port: {name: http}", "port: {name: htp}", "port htp of Service shop/web does not exist"),
        ("targetPort: main", "targetPort: mian", "port http of Service shop/web has a targetPort that no container"),
        ("targetPort: 7070", "targetPort: 7007", "port 80 of Service shop/cart has a targetPort that no container"),
        ("[{port: 80", "[{port: 81", "port 80 of Service shop/cart does not exist"),
        ("http://cart", "http://planted", "the host of a new address in Deployment shop/web is not in the input"),
        ("Deployment, name: web", "Deployment, name: wbe", "Deployment shop/wbe is not in the input, but Horizontal"),
        ("matchLabels: {app: cart}", "matchLabels: {app: crat}", "PodDisruptionBudget shop/cart selects no pods"),
        ("replicas: 2", "replicas: 0", "Service shop/cart selects only workloads with 0 replicas"),
        ("serviceAccountName: web", "serviceAccountName: wbe", "ServiceAccount shop/wbe"),
        ("priorityClassName: urgent", "priorityClassName: urgnet", "PriorityClass urgnet"),
        ("claimName: carts", "claimName: cart", "PersistentVolumeClaim shop/cart "),
        ("storageClassName: quick", "storageClassName: quik", "StorageClass quik"),
        ("{name: settings, key", "{name: setings, key", "ConfigMap shop/setings"),
        ("key: mode", "key: moed", "key moed of ConfigMap shop/settings"),
        ("EC2NodeClass, name: main", "EC2NodeClass, name: mian", "EC2NodeClass mian"),
    ] {
        assert_breaks(&compare_shop(&[], &[(from, to)]), expected);
    }
}

#[test]
fn misspelling_a_gateway_selector_or_one_of_two_equal_references_breaks_it() {
    let ingress = |second: &str| {
        let paths =
            ["web", second].map(|name| format!("{{backend: {{service: {{name: {name}, port: {{name: http}}}}}}}}"));
        let spec = format!("{{rules: [{{http: {{paths: [{}]}}}}]}}", paths.join(", "));
        format!(
            "{{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {{name: a, namespace: shop}}, spec: {spec}}}"
        )
    };
    let gateway = |app: &str| {
        format!(
            "{{apiVersion: networking.istio.io/v1, kind: Gateway, metadata: {{name: a}}, spec: {{selector: {{app: {app}}}}}}}"
        )
    };
    for (objects, expected) in [
        (["web", "wbe"].map(ingress), "Service shop/wbe is not in the input, but Ingress shop/a"),
        (["web", "wbe"].map(gateway), "Gateway default/a selects no pods"),
    ] {
        let [before, after] = objects.map(|object| format!("---\n{}\n---\n{object}\n", SHOP.replace('\n', "\n---\n")));
        assert_breaks(&try_compare(&[&before], &[&after], &[EKSCTL_CONFIG]).expect("valid"), expected);
    }
}

#[test]
fn consistent_renames_and_removals_break_nothing() {
    for edit in [
        ("cart", "basket"),
        ("settings", "settings-7f9c"),
        ("http://cart", "http://cart.shop.svc.cluster.local:80"),
        ("7070", "9090"),
        ("kind: Secret", "kind: ExternalSecret"),
        ("Ingress, metadata: {name: web", "Ingress, metadata: {name: public"),
    ] {
        let comparison = compare_shop(&[], &[edit, ("v1, kind: ExternalSecret", "a.io/v1, kind: ExternalSecret")]);
        assert_eq!(broken(&comparison), [""; 0], "{edit:?}");
    }
    // The PodDisruptionBudget and the PersistentVolumeClaim are not deleted.
    let cart = ["Service, metadata: {name: cart", "Deployment, metadata: {name: cart"];
    let without_cart = compare_shop(&cart, &[("CART_URL, value: 'http://cart'", "CART_BACKEND, value: none")]);
    assert_eq!(broken(&without_cart), [""; 0]);
    assert_eq!(removals(&without_cart), ["Deployment shop/cart", "Service shop/cart"]);
}

#[test]
fn inconsistent_fields_within_a_workload_break_a_reference() {
    let with = |selector: &str, port: &str| {
        let container = format!(
            "{{name: a, ports: [{{name: http, containerPort: 80}}], readinessProbe: {{httpGet: {{port: {port}}}}}}}"
        );
        let template = format!("{{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{container}]}}}}");
        let spec = format!("{{selector: {{matchLabels: {{app: {selector}}}}}, template: {template}}}");
        format!("apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: web}}\nspec: {spec}\n")
    };
    let compare = |after: String| try_compare(&[&with("web", "http")], &[&after], &[EKSCTL_CONFIG]).expect("valid");
    assert_breaks(&compare(with("wbe", "http")), "the selector of Deployment default/web does not match");
    assert_breaks(&compare(with("web", "htp")), "a probe of Deployment default/web names a port");
    assert_eq!(broken(&compare(with("web", "8081"))), [""; 0]);

    let add = |workload: String| compare(format!("{}---\n{}", with("web", "http"), workload.replace("web", "api")));
    assert_breaks(&add(with("wbe", "http")), "the selector of Deployment default/api does not match");
    assert_breaks(&add(with("web", "htp")), "a probe of Deployment default/api names a port");
    assert_eq!(broken(&add(with("web", "http"))), [""; 0]);
}

#[test]
fn backend_without_a_known_caller_is_needed_while_a_rule_remains() {
    let without_call = ("CART_URL, value: 'http://cart'", "CART_BACKEND, value: none");
    let rule = "{apiVersion: networking.istio.io/v1, kind: DestinationRule, metadata: {name: a, namespace: shop}, spec: {host: cart}}";
    let shop = format!("{}\n{rule}", SHOP.replace(without_call.0, without_call.1));
    let without = |part: &str| {
        let documents = |part: &str| -> String {
            shop.lines().filter(|line| !line.contains(part)).flat_map(|line| ["---\n", line, "\n"]).collect()
        };
        try_compare(&[&documents("nothing")], &[&documents(part)], &[EKSCTL_CONFIG]).expect("valid")
    };
    let workload = "kind: Deployment, metadata: {name: cart";
    assert_breaks(&without(workload), "Service shop/cart selects no pods");
    assert_breaks(
        &without("Service, metadata: {name: cart"),
        "Service shop/cart no longer exists, but DestinationRule",
    );
    // If the known callers are removed too, the Service is merely unused.
    assert_eq!(broken(&compare_shop(&[workload], &[without_call])), [""; 0]);
}

#[test]
fn new_target_outside_the_input_and_changed_access_are_unsimulated() {
    for (edit, subject) in [
        (("secretRef: {name: token}", "secretRef: {name: from-vault}"), "Secret shop/from-vault"),
        (("http://cart", "https://planted.example.org"), "the host of a new address in Deployment shop/web"),
        (("role-arn: web", "role-arn: planted"), "ServiceAccount shop/web"),
    ] {
        let comparison = compare_shop(&[], &[edit]);
        assert_eq!((broken(&comparison), unsimulated_subjects(&comparison)), (vec![], vec![subject]));
    }
}

fn compare(plan: &PlanBuilder, shared: &[&str]) -> Comparison {
    compare_plan_json(&plan.to_plan_json(), shared)
}

#[test]
fn deleting_a_database_breaks_only_the_workloads_that_name_it() {
    const HOST: &str = "orders.abc.eu-west-1.rds.amazonaws.com";
    let database = json!({ "id": "db-1", "identifier": "orders", "address": HOST });
    let plan = PlanBuilder::new().with_existing_resource("aws_db_instance.a", database).delete("aws_db_instance");
    let mut web = deployment("web", 2, "100m");
    assert_eq!(broken(&compare(&plan, &[&web.to_string()])), [""; 0]);
    web["spec"]["template"]["spec"]["containers"][0]["env"] = json!([{ "name": "DB_HOST", "value": HOST }]);
    assert_eq!(
        broken(&compare(&plan, &[&web.to_string()])),
        ["database orders no longer exists, but Deployment shop/web needs it"]
    );
}

#[test]
fn deleting_an_add_on_breaks_the_cluster_unless_it_is_preserved_or_replaced() {
    let deleted = |name: &str, preserve: bool| {
        let add_on = json!({ "id": name, "cluster_name": "shop", "addon_name": name, "preserve": preserve });
        PlanBuilder::new().with_existing_resource("aws_eks_addon.a", add_on).delete("aws_eks_addon")
    };
    for (name, kind, workload, expected) in [
        ("coredns", "Deployment", "coredns", "CoreDNS no longer exists"),
        ("vpc-cni", "DaemonSet", "aws-node", "the CNI plugin no longer exists"),
        ("kube-proxy", "DaemonSet", "kube-proxy", "kube-proxy no longer exists"),
    ] {
        let mut running = deployment(workload, 2, "100m");
        (running["kind"], running["metadata"]["namespace"]) = (json!(kind), json!("kube-system"));
        let snapshot = cluster_snapshot() + &json_lines([running, json!({ "addon": { "addonName": name } })]);
        for shared in [&[][..], &[snapshot.as_str()]] {
            assert_breaks(&compare(&deleted(name, false), shared), expected);
            let preserved = compare(&deleted(name, true), shared);
            assert_no_changes(&preserved);
            assert_eq!(broken(&preserved), [""; 0]);
        }
    }
    let cilium = deleted("vpc-cni", false).create("helm_release.cni", json!({ "chart": "charts/cilium-1.16.0.tgz" }));
    assert_eq!((broken(&compare(&cilium, &[])), removals(&compare(&cilium, &[]))), (vec![], vec!["aws_eks_addon.a"]));
}

#[test]
fn node_pool_needs_karpenter_and_a_subnet() {
    let class = json!({
        "apiVersion": "karpenter.k8s.aws/v1", "kind": "EC2NodeClass", "metadata": { "name": "main" },
        "spec": { "subnetSelectorTerms": [{ "tags": { "karpenter.sh/discovery": "shop" } }] },
    });
    let pool = json!({
        "apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": { "name": "apps" },
        "spec": { "template": { "spec": { "nodeClassRef": { "name": "main" } } } },
    });
    let objects = json_lines([class, pool]);
    let release = json!({ "id": "k", "chart": "karpenter" });
    let uninstalled = PlanBuilder::new().with_existing_resource("helm_release.k", release).delete("helm_release");
    assert_breaks(&compare(&uninstalled, &[&objects]), "Karpenter no longer exists, but NodePool apps needs it");
    let tags = json!({ "karpenter.sh/discovery": "shop" });
    let untagged = PlanBuilder::new().set_attribute("module.vpc.aws_subnet.private[0]", "/tags", tags).reversed();
    assert_breaks(&compare(&untagged, &[&objects]), "NodePool apps has a node class that selects no subnet");
}

#[test]
fn nodes_in_a_public_subnet_need_public_addresses() {
    let moved = |maps_public_ip: bool| {
        PlanBuilder::new()
            .set_attribute("module.vpc.aws_subnet.public[0]", "/map_public_ip_on_launch", json!(maps_public_ip))
            .set_attribute(GROUP_ADDRESS, "/subnet_ids", json!(["subnet-public-a"]))
    };
    let comparison = compare(&moved(false), &[]);
    assert_breaks(&comparison, "node group general uses a public subnet that assigns no public IP addresses");
    assert!(comparison.after().expect("a side").notes()[0].text.contains("cannot join the cluster"));
    let interfaces = json!([{ "associate_public_ip_address": "true" }]);
    for plan in [moved(true), moved(false).set_attribute(TEMPLATE_ADDRESS, "/network_interfaces", interfaces)] {
        assert_eq!(broken(&compare(&plan, &[])), [""; 0]);
    }
}

#[test]
fn resource_of_an_unknown_type_is_listed_unless_it_is_new_or_harmless() {
    let (store, log) = ("module.a[\"x.y\"].aws_msk_cluster.orders", "aws_cloudwatch_log_group.a");
    let values = json!({ "id": "a", "brokers": 3, "password": "planted" });
    let base = PlanBuilder::new().with_existing_resource(store, values.clone()).with_existing_resource(log, values);
    for (plan, is_removal) in [
        (base.clone().delete(store), true),
        (base.clone().replace(store, ["create", "delete"]), true),
        (base.clone().set_attribute(store, "/brokers", json!(1)), false),
    ] {
        let comparison = compare(&plan, &[]);
        assert_eq!((unsimulated_subjects(&comparison), !removals(&comparison).is_empty()), (vec![store], is_removal));
    }
    assert_no_changes(&compare(&base.clone().delete(store).reversed(), &[]));
    assert_no_changes(&compare(&base.delete(log), &[]));
}

#[test]
fn annotations_of_the_kubernetes_provider_are_compared_but_computed_metadata_is_not() {
    let address = "kubernetes_service_account_v1.web";
    let account = json!({ "id": "web", "metadata": [{ "generation": 1, "annotations": { "role": "planted" } }] });
    let base = PlanBuilder::new().with_existing_resource(address, account);
    assert_no_changes(&compare(&base.clone().set_attribute(address, "/metadata/0/generation", json!(2)), &[]));
    let without_role = base.set_attribute(address, "/metadata/0/annotations", Value::Null);
    assert_eq!(unsimulated_subjects(&compare(&without_role, &[])), [address]);
}
