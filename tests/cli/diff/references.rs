//! Broken references and deletions in the manifests of the example shop, as `diff`, `check` and `run` report them.

use super::{run_diff, summary_text};
use crate::support::TestDir;

const ONE_RUN: &str = "--scenario suite-2/spot-wave --replications 1";
const STOREFRONT: &str = include_str!("../../../examples/shop/manifests/storefront.yaml");
const CART: &str = include_str!("../../../examples/shop/manifests/cart.yaml");

/// Returns a directory with `old.yaml`, `cluster.yaml`, and `new.yaml`, in which `from` is replaced with `to`.
pub(super) fn shop_with_edit(from: &str, to: &str) -> TestDir {
    let (dir, old) = (TestDir::new(), format!("{STOREFRONT}---\n{CART}"));
    assert!(old.contains(from), "{from}");
    dir.write("old.yaml", &old);
    dir.write("new.yaml", &old.replace(from, to));
    dir.write("cluster.yaml", include_str!("../../../examples/shop/cluster.yaml"));
    dir
}

#[test]
#[ignore = "slow"]
fn broken_selector_fails_the_diff_unless_accepted_and_check_warns_of_it() {
    let dir = shop_with_edit("selector:\n    app: cart", "selector:\n    app: crat");
    let problem = "selects no pods in the input, but Deployment shop/storefront needs it";
    let (code, comment, _) = dir.run("diff old.yaml new.yaml -f cluster.yaml --format markdown");
    let start = "**✗ This change breaks 1 reference, so nothing was simulated.**";
    assert!(
        code == 99 && comment.contains(&format!("{start}\n\n**Why**\n\n- Service shop/cart {problem} \\[new.yaml:")),
        "{comment}"
    );
    assert!(!comment.contains("saves"), "{comment}");

    let mut accepted = dir.ekssim(&format!("diff old.yaml new.yaml -f cluster.yaml {ONE_RUN} --format markdown"));
    accepted.args(["--accept", "Service shop/cart"]);
    let (code, comment, _) = crate::support::capture_output(accepted);
    assert!(code == 0 && comment.contains("Accepted: Service shop/cart selects no pods"), "{comment}");

    let (_, out, err) = dir.run("check -f new.yaml -f cluster.yaml");
    assert!(format!("{out}{err}").split_whitespace().collect::<Vec<_>>().join(" ").contains(problem), "{out}{err}");
}

#[test]
#[ignore = "slow"]
fn run_misses_for_a_contradiction_and_names_an_absent_target() {
    let cart_service = CART.split("---\n").find(|document| document.contains("kind: Service")).expect("it has one");
    for (from, to, headline, warning) in [
        ("selector:\n    app: cart", "selector:\n    app: crat", "OPEN broken reference", "shop/cart selects no pods"),
        (
            "selector:\n    app: storefront",
            "selector:\n    app: a",
            "OPEN Ingress shop/storefront leads to",
            "which selects no pods",
        ),
        (
            cart_service,
            "",
            "MET Apart from 1 broken",
            "Service shop/cart is not in the input, but Deployment shop/storefront",
        ),
        (
            "matchLabels:\n      app: cart",
            "matchLabels:\n      app: a",
            "MISSED The selector of Deployment shop/cart",
            "match its pod template",
        ),
        (
            "http://cart",
            "http://planted",
            "MET Users notice nothing",
            "shop/storefront has the address of a Service that is not in",
        ),
    ] {
        let run = "run steady-state -f new.yaml -f cluster.yaml --set duration=1m --replications 2 --brief";
        let (_, out, err) = shop_with_edit(from, to).run(run);
        let screen = out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(screen.starts_with(headline) && screen.contains(warning), "{out}{err}");
        assert!(!screen.contains("planted"), "{out}");
    }
}

#[test]
fn traffic_does_not_bypass_a_broken_ingress_through_an_assumed_load_balancer() {
    for (from, to, reason) in [
        (
            "service:\n                name: storefront",
            "service:\n                name: storefrnt",
            "shop/storefrnt is not",
        ),
        ("selector:\n    app: storefront", "selector:\n    app: front", "Service shop/storefront selects no pods"),
        ("port:\n                  name: http", "port:\n                  name: web", "port web of Service"),
    ] {
        let dir = shop_with_edit(from, to);
        let check = "check steady-state -f new.yaml -f cluster.yaml --traffic storefront=1/s";
        let (code, _, err) = dir.run(check);
        assert!(code == 2 && err.contains("no request reaches") && err.contains(reason), "{err}");
        assert_eq!(dir.run(&format!("{check} --set traffic.storefront.via=direct")).0, 0);
    }
}

#[test]
fn deletion_is_listed_and_fails_the_diff_on_request() {
    let dir = shop_with_edit("# Renders", "apiVersion: v1\nkind: Secret\nmetadata: {name: token}\n---\n# Renders");
    let result = run_diff(&dir, "new.yaml old.yaml -f cluster.yaml");
    let line = "nothing in the input uses Secret default/token (deleted)";
    assert!(result["verdict"] == "met" && summary_text(&result).contains(line), "{result}");
    let result = run_diff(&dir, "new.yaml old.yaml -f cluster.yaml --fail-on-deletion");
    assert!(result["verdict"] == "missed" && result["deletions"].as_array().unwrap().len() == 1, "{result}");
}

#[test]
fn new_image_tag_and_document_order_are_not_simulated() {
    let dir = shop_with_edit("1.4.2", "1.4.3");
    dir.write("reordered.yaml", &format!("{CART}---\n{STOREFRONT}"));
    for new in ["new.yaml", "reordered.yaml"] {
        let result = run_diff(&dir, &format!("old.yaml {new} -f cluster.yaml"));
        assert!(result["verdict"] == "met" && result["runs"] == 0, "{result}");
    }
}

#[test]
#[ignore = "slow"]
fn settings_file_that_only_one_side_can_read_does_not_pass() {
    let dir = shop_with_edit("cart", "basket");
    for side in ["old", "new"] {
        std::fs::create_dir(dir.path().join(side)).expect("writable");
        dir.write(&format!("{side}/shop.yaml"), &dir.read(&format!("{side}.yaml")));
        dir.write(&format!("{side}/requests.toml"), "[[traffic]]\nname = \"cart\"\nrate = \"1/s\"\n");
    }
    let result = run_diff(&dir, &format!("old new -f cluster.yaml {ONE_RUN}"));
    let text = summary_text(&result);
    assert!(result["verdict"] == "missed" && text.contains("requests.toml is invalid after the change"), "{text}");
    let result = run_diff(&dir, &format!("new old -f cluster.yaml {ONE_RUN}"));
    assert!(result["not_simulated"].to_string().contains("requests.toml: is invalid before"), "{result}");
}

/// Deletes each object of the shop in turn, and misspells each name that an object refers to.
#[test]
#[ignore = "slow"]
fn every_deletion_and_misspelled_reference_in_the_shop_fails() {
    let (dir, old) = (shop_with_edit("cart", "cart"), format!("{STOREFRONT}---\n{CART}"));
    let documents: Vec<&str> = old.split("---\n").collect();
    let is_optional = |text: &&str| text.contains("kind: PodDisruptionBudget") || text.contains("kind: HorizontalPod");
    let needed = documents.iter().copied().filter(|document| !is_optional(document));
    let mut mutants: Vec<String> = needed.map(|document| old.replace(document, "")).collect();
    for reference in [
        "\n  selector:\n    app: ",
        "\n  selector:\n    matchLabels:\n      app: ",
        "targetPort: ",
        " port: htt",
        "service:\n                name: ",
        "port:\n                  name: ",
        "kind: Deployment\n    name: ",
        "http://car",
    ] {
        let ends: Vec<usize> = old.match_indices(reference).map(|(at, _)| at + reference.len()).collect();
        assert!(!ends.is_empty(), "{reference}");
        mutants.extend(ends.into_iter().map(|end| format!("{}x{}", &old[..end], &old[end..])));
    }
    for mutant in mutants {
        dir.write("new.yaml", &mutant);
        let (code, out, err) = dir.run(&format!("diff old.yaml new.yaml -f cluster.yaml {ONE_RUN}"));
        assert_eq!(code, 99, "{out}{err}{mutant}");
    }
}

#[test]
#[ignore = "slow"]
fn renamed_workload_is_matched_with_its_old_name() {
    let cart = |name: &str, replicas: u32| format!("name: {name}\n  namespace: shop\nspec:\n  replicas: {replicas}");
    for (replicas, verdict) in [(3, "met"), (1, "missed")] {
        let dir = shop_with_edit(&cart("cart", 3), &cart("cart-v2", replicas));
        dir.write("new.yaml", &dir.read("new.yaml").replace("app: cart", "app: cart-v2").replace("1.4.2", "2.0.0"));
        dir.write("outage.toml", super::OUTAGE);
        let options = "--scenario outage.toml --set network.nat=HighlyAvailable --replications 3";
        let result = run_diff(&dir, &format!("old.yaml new.yaml -f cluster.yaml {options}"));
        assert!(summary_text(&result).contains("seems to rename shop/cart to shop/cart-v2"), "{result}");
        assert_eq!(result["verdict"], verdict, "{result}");
        assert_eq!(result["regression_names"].to_string().contains("shop/cart-v2"), replicas == 1, "{result}");
    }
}

#[test]
#[ignore = "slow"]
fn setting_that_fits_only_the_named_scenario_hides_no_defect_of_the_change() {
    let dir = TestDir::new();
    let manifests = |policy: &str, pod: &str| {
        format!(
            "{{apiVersion: v1, kind: Namespace, metadata: {{name: shop, labels: {{pod-security.kubernetes.io/enforce: {policy}}}}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: web, namespace: shop}}
spec:
  replicas: 3
  selector: {{matchLabels: {{app: web}}}}
  template: {{metadata: {{labels: {{app: web}}}}, spec: {{{pod} containers: [{{name: web, image: 'web:1'}}]}}}}
"
        )
    };
    dir.write("cluster.yaml", include_str!("../../../examples/shop/cluster.yaml"));
    dir.write("old.yaml", &manifests("privileged", ""));
    dir.write("broken.yaml", &manifests("baseline", "hostPID: true,"));
    dir.write("healthy.yaml", &manifests("baseline", ""));
    dir.write(
        "own.toml",
        "duration = '5m'\nwarm_up = '1m'\nclients = [{ name = 'ops', class = 'admin' }]
faults = [{ kind = 'zone.power_loss', zone = 'b', at = '2m' }]",
    );
    for set in ["faults.0.zone=a", "clients.ops.class=ci"] {
        for (new, is_missed) in [("broken.yaml", true), ("healthy.yaml", false)] {
            let line = format!("diff old.yaml {new} -f cluster.yaml --scenario own.toml --set {set} --replications 1");
            let (code, out, err) = dir.run(&format!("{line} --format json"));
            assert_eq!(code, if is_missed { 99 } else { 0 }, "{line}: {err}");
            assert_eq!(out.contains("invalid-object:shop/web"), is_missed, "{line}");
        }
    }
}
