//! The diagnosis names the object and the values that a remedy needs.

use crate::studies::parse_json;
use crate::support::TestDir;
use reports::diagnosis::{Cause, Diagnosis, Part, Subject};

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1}
managedNodeGroups:
- {name: general, desiredCapacity: 3}
";
const EMPTY_GROUP: &str = "- name: batch
  instanceType: m5.xlarge
  minSize: 0
  desiredCapacity: 0
  maxSize: 30
  labels: {pool: batch}
  taints: [{key: batch, value: only, effect: NoSchedule}]
";
pub const AUTOSCALER: &str = "---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cluster-autoscaler, namespace: kube-system}
spec:
  replicas: 1
  template:
    spec:
      containers:
      - name: cluster-autoscaler
        image: registry.k8s.io/autoscaling/cluster-autoscaler:v1.33.0
        command: [./cluster-autoscaler, '--node-group-auto-discovery=asg:tag=k8s.io/cluster-autoscaler/enabled']
";

fn template(requests: &str) -> String {
    format!(
        "template: {{metadata: {{annotations: {{cluster-autoscaler.kubernetes.io/safe-to-evict: 'false'}}}}, \
         spec: {{nodeSelector: {{pool: batch}}, tolerations: [{{key: batch, operator: Exists}}], \
         containers: [{{name: work, image: work, resources: {{requests: {{{requests}}}}}}}]}}}}"
    )
}

fn cron_job(name: &str, pods: u32, template: &str) -> String {
    format!(
        "---\napiVersion: batch/v1\nkind: CronJob\nmetadata: {{name: {name}}}\nspec:\n  schedule: 2 * * * *\n  \
         jobTemplate: {{spec: {{parallelism: {pods}, completions: {pods}, backoffLimit: 0, {template}}}}}\n"
    )
}

/// Returns the exit code of a run, and the parts of all its stored diagnoses.
fn diagnose(input: &str, arguments: &str) -> (i32, Vec<Part>) {
    let dir = TestDir::new();
    dir.write("all.yaml", input);
    let (code, _, errors) = dir.run(&format!("run {arguments} -f all.yaml --out out"));
    assert_ne!(code, 2, "{errors}");
    let diagnoses: Option<Vec<Diagnosis>> =
        serde_json::from_value(parse_json(&dir.read("out/record.json"))["diagnoses"].take()).expect("diagnoses");
    (code, diagnoses.into_iter().flatten().flat_map(|it| it.parts).collect())
}

#[test]
#[ignore = "slow"]
fn missing_tags_let_a_group_scale_from_zero() {
    let template = template("cpu: 1, ephemeral-storage: 10Gi");
    let deployment = format!(
        "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: work}}\nspec: {{replicas: 2, {template}}}\n"
    );
    let all = ["ephemeral-storage=71Gi", "pool=batch", "batch=only:NoSchedule", "enabled=true", "shop=owned"];
    let discovered = "  iam: {withAddonPolicies: {autoScaler: true}}\n";
    for (list, policy, count) in [("", "", 1), ("nodeGroups:\n", discovered, 3), ("nodeGroups:\n", "", 5)] {
        for workload in [&deployment, &cron_job("work", 1, &template)] {
            let input = [CLUSTER, list, EMPTY_GROUP, policy, AUTOSCALER, workload].concat();
            let (_, parts) = diagnose(&input, "steady-state --replications 2");
            let tags = &parts.iter().find(|it| !it.missing_tags.is_empty()).expect(&input).missing_tags;
            assert_eq!(tags.len(), count, "{tags:?}");
            let mut arguments = "steady-state --replications 2".to_owned();
            for tag in tags {
                assert!(all[..count].iter().any(|it| format!("{}={}", tag.key, tag.value).ends_with(it)), "{tag:?}");
                arguments += &format!(" --set cluster.node_groups.{}.tags.\"{}\"={}", tag.group, tag.key, tag.value);
            }
            assert_eq!(diagnose(&input, &arguments).0, 0, "{arguments}\n{input}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn job_that_rebalancing_evicts_is_blamed_on_its_node_group() {
    let template = template("cpu: 3");
    let input = [CLUSTER, EMPTY_GROUP, AUTOSCALER, &cron_job("short", 12, &template), &cron_job("long", 5, &template)];
    let arguments =
        "steady-state --set duration=1h --set jobs.short.run_time=4m --set jobs.long.run_time=45m --replications 12";
    let (_, parts) = diagnose(&input.concat(), arguments);
    let part = parts.iter().find(|it| it.workload.as_deref() == Some("default/long")).expect("a failed Job");
    assert_eq!((part.cause, &part.subject), (Cause::ZoneRebalancing, &Subject::NodeGroup("batch".to_owned())));
}

#[test]
#[ignore = "slow"]
fn fargate_pods_in_one_zone_are_not_blamed_on_a_spread_constraint() {
    let rest = "fargateProfiles: [{name: all, selectors: [{namespace: default}]}]\n---\napiVersion: apps/v1\n\
        kind: Deployment\nmetadata: {name: web}\nspec: {replicas: 2, template: {spec: {containers: [{name: web}]}}}\n";
    let (_, parts) =
        diagnose(&[CLUSTER, rest].concat(), "steady-state --fault zone.power_loss,zone=c --replications 12");
    let is_of_web = |part: &&Part| part.workload.as_deref() == Some("default/web");
    let part = parts.iter().filter(is_of_web).find(|it| it.cause == Cause::ReplicasInOneZone).expect("a lost replica");
    assert!(part.text.contains("because Fargate"), "{}", part.text);
}
