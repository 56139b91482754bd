//! Volumes that tie pods to a zone.

use super::*;

pub(super) fn volumes_field(claim: &str) -> String {
    format!("volumes: [{{name: data, persistentVolumeClaim: {{claimName: {claim}}}}}]")
}

pub(super) fn claim(name: &str, spec: &str) -> String {
    let spec = format!("spec: {{resources: {{requests: {{storage: 5Gi}}}}, {spec}}}");
    object("v1", "PersistentVolumeClaim", &format!("name: {name}"), &spec)
}

pub(super) fn ebs_volume(name: &str, zone: char) -> String {
    let term = format!(
        "{{matchExpressions: [{{key: topology.ebs.csi.aws.com/zone, operator: In, values: [eu-west-1{zone}]}}]}}"
    );
    let spec = format!(
        "spec: {{csi: {{driver: ebs.csi.aws.com}}, nodeAffinity: {{required: {{nodeSelectorTerms: [{term}]}}}}}}"
    );
    object("v1", "PersistentVolume", &format!("name: {name}"), &spec)
}

fn storage_class(metadata: &str, rest: &str) -> String {
    object("storage.k8s.io/v1", "StorageClass", metadata, rest)
}

/// Returns the name, the zone letter and the StatefulSet pod ordinal of each PersistentVolumeClaim.
pub(super) fn claim_summaries(model: &Model) -> Vec<(&str, Option<char>, Option<u32>)> {
    let claims = model.objects.volume_claims.iter().map(|claim| {
        let zone = claim.zone.as_ref().and_then(|zone| zone.chars().last());
        (claim.name.as_str(), zone, claim.stateful_pod.as_ref().map(|(_, ordinal)| *ordinal))
    });
    claims.collect()
}

#[test]
fn ebs_claim_ties_any_workload_to_the_zone_of_its_volume() {
    for kind in ["Deployment", "StatefulSet", "Job"] {
        let model = import_model(
            &(workload(kind, "web", &volumes_field("data"))
                + &claim("data", "volumeName: pv")
                + &ebs_volume("pv", 'b')),
        );
        assert_eq!(pod_template_of(&model, "web").volume_claims, ["data"], "{kind}");
        assert_eq!(claim_summaries(&model), [("data", Some('b'), None)]);
        assert_eq!(model.objects.volume_claims[0].size_gib, 5);
    }
}

#[test]
fn volume_zone_may_come_from_a_label_the_selected_node_or_the_pod() {
    let labelled =
        object("v1", "PersistentVolume", "name: pv, labels: {topology.kubernetes.io/zone: eu-west-1c}", "spec: {}");
    let selected = claim("data", "")
        .replace("name: data", "name: data, annotations: {volume.kubernetes.io/selected-node: node-c}");
    let running = pod(
        "web-5d8f-x",
        "ReplicaSet web-5d8f",
        &format!("nodeName: node-c, {}", volumes_field("data")),
        "phase: Running",
    );
    for more in [claim("data", "volumeName: pv") + &labelled, selected, claim("data", "") + &running] {
        assert_eq!(
            claim_summaries(&import_model(&(web_deployment(&volumes_field("data")) + &nodes() + &more))),
            [("data", Some('c'), None)],
            "{more}"
        );
    }
}

#[test]
fn file_systems_and_ephemeral_volumes_do_not_pin_pods_to_a_zone() {
    let nfs = object("v1", "PersistentVolume", "name: pv", "spec: {nfs: {server: files, path: /}}");
    let default = "name: files, annotations: {storageclass.kubernetes.io/is-default-class: 'true'}";
    for more in [
        claim("data", "accessModes: [ReadWriteOnce], volumeName: pv") + &nfs,
        claim("data", "accessModes: [ReadWriteOnce], storageClassName: ''") + &nfs,
        claim("data", "accessModes: [ReadWriteMany]"),
        claim("data", "storageClassName: files") + &storage_class("name: files", "provisioner: efs.csi.aws.com"),
        claim("data", "") + &storage_class(default, "provisioner: fsx.csi.aws.com"),
    ] {
        assert_eq!(claim_summaries(&import_model(&(web_deployment(&volumes_field("data")) + &more))), [], "{more}");
    }
    let ephemeral = "volumes: [{name: data, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: gp3}}}}]";
    assert_eq!(claim_summaries(&import_model(&with_replicas(&web_deployment(ephemeral), 1))), []);
}

#[test]
fn missing_claims_are_assumed_zonal_with_one_warning() {
    let model =
        import_model(&(web_deployment(&volumes_field("one")) + &workload("Deployment", "api", &volumes_field("two"))));
    assert_eq!(claim_summaries(&model), [("one", None, None), ("two", None, None)]);
    assert_eq!(count_warnings(&model, "not in the input, so it is assumed to be an EBS volume"), 1);
}

#[test]
fn local_storage_class_gets_a_warning() {
    let class = storage_class("name: nvme", "provisioner: kubernetes.io/no-provisioner");
    let model =
        import_model(&(web_deployment(&volumes_field("data")) + &claim("data", "storageClassName: nvme") + &class));
    assert_eq!(count_warnings(&model, "local to one node"), 1);
}

#[test]
fn stateful_set_ordinals_keep_their_zones() {
    let template = "volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: 5Gi}}}}]";
    let set = workload("StatefulSet", "db", "").replacen("spec: {", &format!("spec: {{replicas: 3, {template}, "), 1);
    let bound =
        |name: &str, zone| claim(name, &format!("volumeName: pv-{name}")) + &ebs_volume(&format!("pv-{name}"), zone);
    let model =
        import_model(&(set + &bound("data-db-0", 'a') + &bound("data-db-2", 'b') + &bound("data-db-backup-0", 'c')));
    assert_eq!(claim_summaries(&model), [("data-db-0", Some('a'), Some(0)), ("data-db-2", Some('b'), Some(2))]);
    assert_eq!(find_workload(&model, "db").control.volume_gib, Some(5));
}

#[test]
fn allowed_topologies_restrict_the_pods() {
    let topology = "[{matchLabelExpressions: [{key: topology.kubernetes.io/zone, values: [eu-west-1a]}]}]";
    let class = storage_class("name: near", &format!("provisioner: ebs.csi.aws.com, allowedTopologies: {topology}"));
    let model =
        import_model(&(web_deployment(&volumes_field("data")) + &claim("data", "storageClassName: near") + &class));
    assert_eq!(find_workload(&model, "web").control.placing.node_affinity[0].values, ["eu-west-1a"]);
}

#[test]
fn set_flag_changes_the_zone_of_a_volume_and_rejects_an_unknown_claim() {
    let text = web_deployment(&volumes_field("data")) + &claim("data", "");
    assert_eq!(
        claim_summaries(&model_with_overrides(&text, &["volume_claims.data.zone=b"])),
        [("data", Some('b'), None)]
    );
    assert_eq!(
        count_warnings(
            &model_with_overrides(&text, &["volume_claims.data.zone=us-east-1a"]),
            "outside the cluster's zones"
        ),
        1
    );
    let errors = try_import_model(&text, &["deployments.web.volume_claims=date"]).expect_err("no such claim");
    assert!(errors.contains("did you mean data"), "{errors}");
}
