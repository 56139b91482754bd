//! Scheduling constraints.

use super::*;
use sim_eks::objects::{PodSelector, ZONE_LABEL};
use sim_eks::plan::{Operator, Topology};

const KINDS: [&str; 4] = ["Deployment", "StatefulSet", "Job", "DaemonSet"];

fn zone_spread_constraint(selector: &str, more: &str) -> String {
    let constraint = format!("maxSkew: 1, topologyKey: {ZONE_LABEL}, labelSelector: {{matchLabels: {{{selector}}}}}");
    format!("topologySpreadConstraints: [{{{constraint}, {more}}}]")
}

fn anti_affinity(selector: &str, more: &str) -> String {
    let term = format!("topologyKey: kubernetes.io/hostname, labelSelector: {{matchLabels: {{{selector}}}}}, {more}");
    format!("affinity: {{podAntiAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: [{{{term}}}]}}}}")
}

fn selected_workloads(model: &Model, selector: &PodSelector) -> Vec<String> {
    let mut names: Vec<String> =
        model.label_index().select(selector).into_iter().map(|index| model.workload_full_name(index)).collect();
    names.sort();
    names
}

#[test]
fn node_affinity_keeps_its_node_selector_terms_for_every_workload_kind() {
    let terms = "{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}, {}, \
                 {matchFields: [{key: metadata.name, operator: NotIn, values: [old]}]}";
    let fields = format!(
        "affinity: {{nodeAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: {{nodeSelectorTerms: [{terms}]}}}}}}"
    );
    for kind in KINDS {
        let terms = pod_template_of(&import_model(&workload(kind, "web", &fields)), "web").scheduling.node_terms;
        let keys: Vec<_> = terms.iter().map(|term| (term[0].key.as_str(), term[0].operator)).collect();
        assert_eq!(keys, [("disk", Operator::In), ("metadata.name", Operator::NotIn)], "{kind}");
    }
}

#[test]
fn preferred_node_affinity_term_may_have_several_expressions() {
    let term = "{weight: 30, preference: {matchExpressions: [{key: a, operator: Exists}, {key: b, operator: In, values: ['']}]}}";
    let model = import_model(&web_deployment(&format!(
        "affinity: {{nodeAffinity: {{preferredDuringSchedulingIgnoredDuringExecution: [{term}]}}}}"
    )));
    let preferred = pod_template_of(&model, "web").scheduling.preferred_node_terms;
    assert_eq!((preferred[0].0, preferred[0].1.len()), (30, 2));
    assert_eq!(preferred[0].1[1].values, [""]);
}

#[test]
fn node_name_pins_the_pods_and_bypasses_no_schedule_taints() {
    let model = import_model(&(web_deployment("nodeName: node-b") + &nodes()));
    assert_eq!(pod_template_of(&model, "web").scheduling.node_terms[0][0].values, ["node-b"]);
    assert_eq!(find_workload(&model, "web").tolerations[0].key, None);
}

#[test]
fn only_a_plain_zone_constraint_on_its_own_workload_is_imported_as_spread_zones() {
    let web = web_deployment(&zone_spread_constraint("app: web", "whenUnsatisfiable: DoNotSchedule"));
    let shorthand = import_model(&with_replicas(&web, 1));
    assert!(
        find_workload(&shorthand, "web").spread_zones
            && pod_template_of(&shorthand, "web").scheduling.topology_spread.is_empty()
    );

    let shared =
        import_model(&(web_deployment(&zone_spread_constraint("tier: front", "")) + &workload("Job", "batch", "")));
    assert!(!find_workload(&shared, "web").spread_zones);
    let selector = &pod_template_of(&shared, "web").scheduling.topology_spread[0].selector;
    assert_eq!(selected_workloads(&shared, selector), ["shop/batch", "shop/web"]);

    for (option, expected) in [
        ("whenUnsatisfiable: ScheduleAnyway", (true, None, false, false, false)),
        ("minDomains: 3", (false, Some(3), false, false, false)),
        ("nodeAffinityPolicy: Ignore", (false, None, true, false, false)),
        ("nodeTaintsPolicy: Honor", (false, None, false, true, false)),
        ("matchLabelKeys: [pod-template-hash]", (false, None, false, false, true)),
    ] {
        let model = import_model(&web_deployment(&zone_spread_constraint("app: web", option)));
        let it = pod_template_of(&model, "web").scheduling.topology_spread.remove(0);
        assert_eq!(
            (it.schedule_anyway, it.min_domains, it.ignores_node_affinity, it.honors_taints, it.same_revision),
            expected
        );
        assert!(!find_workload(&model, "web").spread_zones, "{option}");
    }
}

#[test]
fn spread_constraints_that_do_not_select_their_own_pods_get_one_warning() {
    let text = web_deployment(&zone_spread_constraint("app: wbe", ""))
        + &workload("Deployment", "api", &zone_spread_constraint("", ""));
    let model = import_model(&text);
    let warned_workloads: Vec<&str> = model
        .notes
        .iter()
        .filter(|note| note.text.contains("workload's own pods"))
        .map(|note| note.field.as_str())
        .collect();
    assert_eq!(warned_workloads, ["Deployment shop/api and 1 more"]);
}

#[test]
fn anti_affinity_selects_pods_of_every_kind() {
    let others = workload("DaemonSet", "agent", "") + &workload("StatefulSet", "db", "");
    for kind in KINDS {
        let model = import_model(&(workload(kind, "web", &anti_affinity("tier: front", "")) + &others));
        let term = pod_template_of(&model, "web").scheduling.affinity_terms.remove(0);
        assert!(term.is_anti && term.weight.is_none());
        assert_eq!(selected_workloads(&model, &term.selector).len(), 3, "{kind}");
    }
}

#[test]
fn match_and_mismatch_label_keys_narrow_the_affinity_selector() {
    let others = workload("Deployment", "api", "") + &workload("Deployment", "cart", "");
    let same =
        import_model(&(web_deployment(&anti_affinity("tier: front", "matchLabelKeys: [app, absent]")) + &others));
    let terms = &find_workload(&same, "web").control.placing.pod_terms;
    assert_eq!((same.deployments[terms[0].to].name.as_str(), terms[0].topology), ("web", Topology::Host));

    let other = import_model(&(web_deployment(&anti_affinity("tier: front", "mismatchLabelKeys: [app]")) + &others));
    let selector = &pod_template_of(&other, "web").scheduling.affinity_terms[0].selector;
    assert_eq!(selected_workloads(&other, selector), ["shop/api", "shop/cart"]);
}

#[test]
fn job_anti_affinity_can_select_labels_added_by_the_job_controller() {
    for (selector, more) in [("job-name: web", ""), ("", "matchLabelKeys: [batch.kubernetes.io/controller-uid]")] {
        let model =
            import_model(&(workload("Job", "web", &anti_affinity(selector, more)) + &workload("Job", "other", "")));
        assert_eq!(
            selected_workloads(&model, &pod_template_of(&model, "web").scheduling.affinity_terms[0].selector),
            ["shop/web"]
        );
    }
}

#[test]
fn namespace_selector_matches_namespace_labels() {
    let namespace = |name: &str, team: &str| {
        let workload = workload("Deployment", "api", "").replace("namespace: shop", &format!("namespace: {name}"));
        format!(
            "{workload}---\n{{apiVersion: v1, kind: Namespace, metadata: {{name: {name}, labels: {{team: {team}}}}}}}\n"
        )
    };
    let others = namespace("one", "red") + &namespace("two", "blue") + &namespace("three", "green");
    let term = anti_affinity("app: api", "namespaces: [three], namespaceSelector: {matchLabels: {team: red}}");
    let model = import_model(&(web_deployment(&term) + &others));
    assert_eq!(
        selected_workloads(&model, &pod_template_of(&model, "web").scheduling.affinity_terms[0].selector),
        ["one/api", "three/api"]
    );
}

#[test]
fn host_ports_ephemeral_storage_and_extended_resources_are_imported() {
    let container = "{name: app, ports: [{containerPort: 53, protocol: UDP}, {containerPort: 80, hostPort: 80}], \
                     resources: {requests: {ephemeral-storage: 1Gi}, limits: {example.com/fpga: 2}}}";
    for (host_network, ports) in [(false, vec!["TCP/80"]), (true, vec!["TCP/80", "UDP/53"])] {
        let model = import_model(&web_deployment(&format!("hostNetwork: {host_network}, containers: [{container}]")));
        let scheduling = pod_template_of(&model, "web").scheduling;
        assert_eq!(scheduling.host_ports, ports);
        assert_eq!(scheduling.other_requests["ephemeral-storage"], 1 << 30);
        assert_eq!(scheduling.other_requests["example.com/fpga"], 2);
        assert_eq!(count_warnings(&model, "no node in the input files has"), 1);
    }
}

#[test]
fn toleration_seconds_apply_to_their_own_taint() {
    let timed = |key: &str, seconds: u32| {
        format!("{{key: {key}, operator: Exists, effect: NoExecute, tolerationSeconds: {seconds}}}")
    };
    let (not_ready, unreachable) = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable");
    for (tolerations, evicted_after, expected) in [
        (vec![timed(not_ready, 10)], None, vec![(not_ready, 10.0)]),
        (vec![timed(not_ready, 300), timed(unreachable, 20)], None, vec![(unreachable, 20.0)]),
        (vec![timed(not_ready, 20), timed(unreachable, 20)], Some(20.0), vec![]),
        (vec![timed("maintenance", 60)], None, vec![("maintenance", 60.0)]),
        // The first toleration that matches a taint applies.
        (vec!["{operator: Exists}".to_owned(), timed(not_ready, 10)], None, vec![]),
        (vec![timed(not_ready, 300), "{operator: Exists}".to_owned()], None, vec![(not_ready, 300.0)]),
    ] {
        let model = import_model(&web_deployment(&format!("tolerations: [{}]", tolerations.join(", "))));
        let timed = pod_template_of(&model, "web").timed_tolerations;
        let found: Vec<_> =
            timed.iter().map(|it| (it.toleration.key.as_deref().unwrap_or("*"), it.duration.as_secs_f64())).collect();
        assert_eq!(found, expected, "{tolerations:?}");
        assert_eq!(find_workload(&model, "web").control.evicted_after.map(|after| after.as_secs_f64()), evicted_after);
    }
}

#[test]
fn eviction_annotations_and_local_storage_are_imported() {
    let annotated = |annotations: &str, volumes: &str| {
        let text = web_deployment(&format!("volumes: [{volumes}]"));
        let it = pod_template_of(
            &import_model(&text.replace("{labels:", &format!("{{annotations: {{{annotations}}}, labels:"))),
            "web",
        );
        (it.do_not_disrupt, it.safe_to_evict, it.has_local_storage)
    };
    let (on_disk, safe) = ("{name: tmp, emptyDir: {}}", "cluster-autoscaler.kubernetes.io/safe-to-evict");
    assert_eq!(annotated("karpenter.sh/do-not-disrupt: 'true'", on_disk), (true, None, true));
    assert_eq!(
        annotated(&format!("{safe}: 'false'"), "{name: tmp, emptyDir: {medium: Memory}}"),
        (false, Some(false), false)
    );
    assert_eq!(annotated(&format!("{safe}-local-volumes: 'cache,tmp'"), on_disk), (false, None, false));
}

#[test]
fn invalid_constraints_are_rejected() {
    for (fields, field) in [
        (zone_spread_constraint("app: web", "whenUnsatisfiable: Never"), "whenUnsatisfiable"),
        (zone_spread_constraint("app: web", "").replace("maxSkew: 1", "maxSkew: 0"), "maxSkew"),
        ("tolerations: [{key: a, effect: NoExec}]".to_owned(), "effect"),
        (
            anti_affinity("", "").replace("matchLabels: {}", "matchExpressions: [{key: a, operator: In}]"),
            "matchExpressions",
        ),
    ] {
        let errors = try_import_model(&web_deployment(&fields), &[]).expect_err(&fields);
        assert!(errors.contains("app.yaml:2") && errors.contains(field), "{errors}");
    }
}

#[test]
fn set_flag_can_change_or_add_a_topology_spread_constraint() {
    let text = web_deployment(&zone_spread_constraint("app: web", "minDomains: 3"));
    let changed = model_with_overrides(&text, &["deployments.web.topology_spread.0.min_domains=2"]);
    assert_eq!(pod_template_of(&changed, "web").scheduling.topology_spread[0].min_domains, Some(2));

    let added =
        model_with_overrides(&web_deployment(""), &[r#"deployments.web.topology_spread=[{ topology_key = "rack" }]"#]);
    assert_eq!(
        pod_template_of(&added, "web").scheduling.topology_spread[0].selector,
        PodSelector::Workload("shop/web".into())
    );
}

#[test]
fn built_in_coredns_prefers_different_nodes() {
    let model = import_model(&web_deployment(""));
    let term = find_workload(&model, "coredns").control.placing.pod_terms[0];
    assert_eq!((model.deployments[term.to].name.as_str(), term.anti, term.weight), ("coredns", true, Some(100)));
}
