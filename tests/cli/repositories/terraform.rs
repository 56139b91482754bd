//! Terraform source. `tests/generated/terraform_source.py` compares it with plans, and makes each variable unknown.

use super::{AUDIT, CLUSTER, DIFF, Repository, workload};

pub(super) const MANAGED: [(&str, &str); 4] = [
    ("iam.tf", include_str!("../../terraform/configurations/managed/iam.tf")),
    ("main.tf", include_str!("../../terraform/configurations/managed/main.tf")),
    ("network.tf", include_str!("../../terraform/configurations/managed/network.tf")),
    ("variables.tf", include_str!("../../terraform/configurations/managed/variables.tf")),
];
const CALL: &str = "module \"eks\" {\n  source  = \"example/eks/aws\"\n  version = \"~> 2.1\"\n  \
    single_nat_gateway = true\n  desired_size = 7\n}\n";

impl Repository {
    /// Returns a workload and a well-built cluster in `infra/` of each directory.
    pub(super) fn with_source(directories: &[&str]) -> Repository {
        let repository = Repository::of(&[]);
        for directory in directories {
            repository.write_in(directory, &[("web.yaml", &workload("web", 3))]);
            repository.write_in(&format!("{directory}/infra"), &MANAGED);
        }
        repository
    }

    pub(super) fn replace(&self, file: &str, old: &str, new: &str) {
        assert!(self.0.read(file).contains(old), "{file} lacks {old}");
        self.0.write(file, &self.0.read(file).replace(old, new));
    }

    fn install_module(&self, root: &str, version: &str) {
        let entry = format!(
            r#"{{"Key":"eks","Source":"example/eks/aws","Version":"{version}","Dir":".terraform/modules/eks"}}"#
        );
        self.write_in(root, &[(".terraform/modules/modules.json", &format!(r#"{{"Modules":[{entry}]}}"#))]);
        self.write_in(&format!("{root}/.terraform/modules/eks"), &MANAGED);
    }

    fn desired_size(&self, arguments: &str) -> String {
        let (_, out, err) = self.run(&format!("import {arguments}"));
        out.lines().find_map(|line| line.strip_prefix("desired = ")).unwrap_or(&err).to_owned()
    }

    /// Returns both streams as one line.
    pub(super) fn text(&self, line: &str) -> String {
        let (_, out, err) = self.run(line);
        Vec::from_iter((out + &err).split_whitespace()).join(" ")
    }

    pub(super) fn assert_prints(&self, line: &str, parts: &[&str]) {
        let text = self.text(line);
        assert!(parts.iter().all(|part| text.contains(part)), "{line}: {parts:?} in {text}");
    }
}

#[test]
#[ignore = "slow"]
fn well_built_source_is_met_and_a_finding_names_the_line_in_tfvars() {
    let repository = Repository::with_source(&["."]);
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "met");
    repository.0.write("infra/terraform.tfvars", "name = \"shop\"\nsingle_nat_gateway = true\n");
    repository.assert_prints(
        &format!("{AUDIT} ."),
        &["single-nat-gateway", "terraform.tfvars:2", "infra/ with terraform.tfvars"],
    );
}

#[test]
#[ignore = "slow"]
fn later_option_outranks_an_earlier_one_and_the_automatic_files() {
    let repository = Repository::with_source(&["."]);
    repository.write_in("", &[("infra/a.auto.tfvars", "desired_size = 7\r\n"), ("sizes", "\u{feff}desired_size = 8")]);
    for (options, size) in
        [("", "7"), ("--var desired_size=9 --var-file sizes", "8"), ("--var-file sizes --var desired_size=9", "9")]
    {
        assert_eq!(repository.desired_size(&format!(". {options}")), size, "{options}");
    }
    assert_eq!(repository.desired_size("-f infra/main.tf -f infra/network.tf"), "7");
    repository.assert_prints("check . --var desired_sise=9", &["error: --var", "desired_size"]);
}

#[test]
#[ignore = "slow"]
fn root_modules_tfvars_files_and_clusters_are_environments() {
    let repository = Repository::with_source(&["."]);
    repository.write_in("infra/envs", &[("dev.tfvars", "name = \"dev\"\n"), ("common.tfvars", "desired_size = 7\n")]);
    assert_eq!(repository.environments(), ["default", "dev"]);
    repository.write_in("infra/envs", &[("prod.tfvars", "desired_size = 9\n")]);
    assert_eq!(repository.environments(), ["prod", "dev"]);
    assert_eq!(["prod", "dev"].map(|name| repository.desired_size(&format!(". --env {name}"))), ["9", "7"]);

    let call = |name: &str, size: u32| {
        format!("module \"{name}\" {{\n  source = \"../infra\"\n  name = \"{name}\"\n  desired_size = {size}\n}}\n")
    };
    for other_file in ["green/main.tf", "blue/more.tf"] {
        let repository = Repository::with_source(&["."]);
        repository.write_in("", &[("blue/main.tf", &call("blue", 7)), (other_file, &call("green", 8))]);
        assert_eq!(repository.environments(), ["blue", "green"]);
        assert_eq!(repository.desired_size(". --env=green"), "8");
    }
}

#[test]
#[ignore = "slow"]
fn module_is_read_only_if_it_is_installed_in_the_right_version() {
    let repository = Repository::of(&[("web.yaml", &workload("web", 3)), ("infra/main.tf", CALL)]);
    repository.assert_prints(&format!("{AUDIT} ."), &["OPEN", "terraform -chdir=./infra get"]);
    repository.install_module("infra", "3.0.0");
    assert_eq!(repository.unjudged("."), ["unread-cluster"]);
    repository.install_module("infra", "2.4.0");
    assert_eq!(repository.desired_size("."), "7");
    repository.assert_prints(&format!("{AUDIT} ."), &["main.tf:4"]);
    repository.replace("infra/main.tf", "desired_size", "desired_capacity");
    repository.assert_prints("check .", &["unjudged", "infra/main.tf:5", "no variable desired_capacity"]);
}

#[test]
#[ignore = "slow"]
fn unknown_value_is_open_only_if_it_matters_and_hides_no_single_replica() {
    let repository = Repository::with_source(&["."]);
    repository.write_in("infra", &[("more.tf", "variable \"extra\" {}\n")]);
    repository.replace("infra/network.tf", "elb\" = 1 }", "elb\" = 1, Team = var.extra }");
    assert!(repository.unjudged(".").is_empty());
    repository.replace("infra/main.tf", "var.max_size", "try(var.extra, 12)");
    repository.assert_prints(&format!("{AUDIT} ."), &["OPEN", "--var extra=VALUE"]);
    assert!(repository.unjudged(". --var extra=12").is_empty());
    repository
        .write_in("", &[("web.yaml", &workload("web", 1)), ("limits.toml", "[service_limits]\nother = \"1m\"\n")]);
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "missed");
}

#[test]
#[ignore = "slow"]
fn invalid_source_is_named_with_its_line_and_stops_no_command() {
    for (old, new, place) in [
        ("var.max_size", "var.max_size +", "infra/main.tf:34"),
        ("var.max_size", "2", "infra/main.tf:25"),
        ("var.max_size", "[1][2]", "infra/main.tf:34"),
        ("var.max_size", "\"many\"", "infra/main.tf:34"),
        ("\"1.34\"", "\"latest\"", "infra/main.tf:1"),
    ] {
        let repository = Repository::with_source(&["."]);
        repository.replace("infra/main.tf", old, new);
        assert!(!repository.unjudged(".").is_empty(), "{new}");
        repository.assert_prints("check .", &[place]);
    }
    let two = Repository::of(&[("web.yaml", &workload("web", 3)), ("dev/main.tf", CALL), ("prod/main.tf", CALL)]);
    assert_eq!(two.run("check --strict .").0, two.run("check --strict web.yaml").0);
}

#[test]
fn other_description_of_the_cluster_outranks_the_source() {
    let repository = Repository::with_source(&["."]);
    repository.write_in("infra", &[("dev.tfvars", "desired_size = 7\n"), ("prod.tfvars", "desired_size = 8\n")]);
    let plan = format!("{}/terraform/plans/managed.json.gz", env!("CARGO_MANIFEST_DIR"));
    assert_eq!(repository.desired_size(&format!(". -f {plan}")), "6");
    repository.0.write("cluster.yaml", &CLUSTER.replace("eu-west-1", "us-east-1"));
    repository.assert_prints("check .", &["other input describes the cluster"]);
}

#[test]
#[ignore = "slow"]
fn secret_reaches_no_output() {
    for expression in [
        "var.key",
        "base64encode(var.key)",
        "tonumber(var.key)",
        "file(\"../../outside\")",
        "file(\"../.git/config\")",
        "\"planted\" }",
    ] {
        let repository = Repository::with_source(&["repo"]);
        let variable = "variable \"key\" {\n  sensitive = true\n  default = \"planted\"\n}\n";
        repository
            .write_in("", &[("outside", "planted"), ("repo/.git/config", "planted"), ("repo/infra/key.tf", variable)]);
        repository.replace("repo/infra/main.tf", "= \"general\"", &format!("= {expression}"));
        for command in ["import repo", "check repo --var key=planted"] {
            let text = repository.text(command);
            assert!(!text.contains("planted") && !text.contains("cGxhbnRlZ"), "{expression}: {text}");
        }
        assert!(!repository.unjudged("repo").is_empty(), "{expression}");
    }
}

#[test]
#[ignore = "slow"]
fn diff_judges_two_checkouts_with_the_modules_of_either() {
    let web = workload("web", 3);
    let changed = CALL.replace("desired_size = 7", "desired_size = 7\n  instance_type = \"m6a.xlarge\"");
    let repository = Repository::of(&[
        ("old/web.yaml", &web),
        ("new/web.yaml", &web),
        ("old/main.tf", CALL),
        ("new/main.tf", &changed),
    ]);
    assert_eq!(repository.verdict("diff old new"), "open");
    repository.install_module("new", "2.1.0");
    repository.assert_prints(
        "diff old new --replications 1 --format json",
        &["\"verdict\": \"missed\"", "main.tf:6", "only a plan shows replacements and drift"],
    );
}

#[test]
#[ignore = "slow"]
fn diff_passes_only_the_edits_that_change_nothing() {
    let moved = "moved {\n  from = aws_eks_node_group.general\n  to = aws_eks_node_group.main\n}\nresource \"aws_eks_node_group\" \"main\"";
    for (file, old, new, verdict) in [
        ("main.tf", "var.max_size", "2 * var.min_size # twice", "met"),
        ("main.tf", "resource \"aws_eks_node_group\" \"general\"", moved, "met"),
        ("iam.tf", "ec2.amazonaws.com", "ecs.amazonaws.com", "open"),
        ("main.tf", "aws_iam_role.node.arn", "aws_iam_role.cluster.arn", "missed"),
        ("main.tf", "var.max_size", "var.max_size +", "open"),
        ("main.tf", "[var.instance_type]", "[\"m6a.xlarge\"]", "missed"),
        ("main.tf", "vpc_config {", "bootstrap_self_managed_addons = false\n  vpc_config {", "missed"),
        ("main.tf", "aws_iam_role.cluster.arn", "aws_iam_role.node.arn", "missed"),
        ("main.tf", "scaling_config {", "capacity_type = \"ON_DEMAND\"\n  disk_size = 20\n  scaling_config {", "met"),
        ("main.tf", "scaling_config {", "ami_type = \"AL2023_x86_64_STANDARD\"\n  scaling_config {", "open"),
        (
            "main.tf",
            "vpc_config {",
            "access_config {\n    authentication_mode = \"API\"\n  }\n  vpc_config {",
            "missed",
        ),
        ("policy.tf", "ecr:*", "s3:*", "open"),
        ("policy.tf", "ReadOnly", "Deny", "open"),
        ("policy.tf", "replicaCount = 2", "replicaCount = 1", "open"),
    ] {
        let repository = Repository::with_source(&["old", "new"]);
        let policy = "data \"aws_iam_policy_document\" \"pull\" {\n  statement {\n    actions = [\"ecr:*\"]\n  }\n}\n\
            resource \"aws_iam_policy\" \"pull\" {\n  policy = data.aws_iam_policy_document.pull.json\n}\n\
            resource \"aws_iam_role_policy\" \"each\" {\n  count = length(uuid())\n  policy = \"ReadOnly\"\n}\n\
            resource \"aws_eks_addon\" \"ebs\" {\n  addon_name = \"aws-ebs-csi-driver\"\n  \
            configuration_values = jsonencode({ replicaCount = 2, id = uuid() })\n}\n";
        repository.write_in("", &[("old/infra/policy.tf", policy), ("new/infra/policy.tf", policy)]);
        repository.replace(&format!("new/infra/{file}"), old, new);
        assert_eq!(repository.verdict("diff old new --replications 1"), verdict, "{new}");
    }
}

#[test]
#[ignore = "slow"]
fn diff_fails_a_lost_replica_although_a_setting_is_unknown() {
    let repository = Repository::with_source(&["old", "new"]);
    for side in ["old", "new"] {
        repository.replace(&format!("{side}/infra/variables.tf"), "default = 12", "");
    }
    repository.0.write("new/web.yaml", &workload("web", 1));
    assert_eq!(repository.verdict(&format!("{DIFF} old new")), "missed");
}

#[test]
#[ignore = "slow"]
fn files_of_one_environment_apply_together_and_a_module_without_its_caller_is_not_met() {
    let repository = Repository::with_source(&["."]);
    repository.write_in(
        "infra/envs/prod",
        &[("eks.tfvars", "desired_size = 9\n"), ("network.tfvars", "single_nat_gateway = true\n")],
    );
    repository.write_in("infra/envs", &[("shared.tf", "variable \"region\" {}\n")]);
    repository.assert_prints("check .", &["9 nodes", "NAT gateways: one, in a"]);
    assert!(repository.unjudged(".").is_empty());
    repository.write_in("live", &[("terragrunt.hcl", "inputs = { desired_size = 1 }\n")]);
    assert_eq!(repository.unjudged("."), ["unknown-setting"]);
}

#[test]
fn root_module_without_git_reads_modules_but_no_other_file_of_the_working_directory() {
    let repository = Repository::with_source(&["."]);
    let call = "module \"eks\" {\n  source = \"../../infra\"\n  name = file(\"../../private\")\n}\n";
    repository.write_in("", &[("envs/prod/main.tf", call), ("private", "planted")]);
    repository.assert_prints("check envs/prod", &["6 nodes of m6i.xlarge", "outside the repository"]);
}

#[test]
fn diff_applies_no_edit_that_terraform_ignores() {
    let repository = Repository::with_source(&["old", "new"]);
    for side in ["old", "new"] {
        let ignored = "lifecycle {\n    ignore_changes = [scaling_config[0].desired_size]\n  }\n  update_config";
        repository.replace(&format!("{side}/infra/main.tf"), "update_config", ignored);
    }
    repository.0.write("new/infra/terraform.tfvars", "desired_size = 9\n");
    repository.assert_prints("diff old new", &["does not affect the model", "ignore_changes"]);
}

#[test]
#[ignore = "slow"]
fn miss_that_an_unknown_value_may_explain_is_named_but_does_not_decide() {
    let repository = Repository::with_source(&["."]);
    repository.replace("infra/variables.tf", "default = \"m6i.xlarge\"", "");
    repository.replace("web.yaml", "100m", "3");
    repository.assert_prints(&format!("{AUDIT} ."), &["OPEN", "which is not counted"]);
    assert_eq!(repository.verdict(&format!("{AUDIT} . --var instance_type=m6i.large")), "missed");
}

#[test]
#[ignore = "slow"]
fn diff_tells_a_replacement_from_a_move_and_from_an_unknown_value() {
    let (name, group) = ("node_group_name = \"general\"", "resource \"aws_eks_node_group\" \"general\" {");
    let moved =
        |from, to| format!("moved {{\n  from = aws_eks_node_group.{from}\n  to = aws_eks_node_group.{to}\n}}\n");
    let chain = moved("b", "c") + &moved("general", "b") + &group.replace("general", "c");
    let triggered = format!("{name}\nlifecycle {{\n  replace_triggered_by = [random_id.it]\n}}");
    let random = "node_group_name = random_id.it.hex";
    for (file, text, [old, new], verdict) in [
        ("main.tf", name, ["node_group_name_prefix = \"a\"", "node_group_name_prefix = \"b\""], "missed"),
        ("main.tf", name, [random, random], "missed"),
        ("main.tf", name, [&triggered, &triggered], "open"),
        ("network.tf", "index + 1", ["index + 1", "index + 4"], "open"),
        ("main.tf", group, [group, &format!("{group}\n  count = 1")], "met"),
        ("main.tf", group, [group, &chain], "met"),
        ("variables.tf", "default = \"shop\"", ["default = \"shop\"", ""], "open"),
        ("variables.tf", "default = 6", ["", "default = 1"], "open"),
    ] {
        let repository = Repository::with_source(&["old", "new"]);
        for (side, replacement) in [("old", old), ("new", new)] {
            let keeper = format!("resource \"random_id\" \"it\" {{\n  keepers = {{ side = \"{side}\" }}\n}}\n");
            repository.write_in(side, &[("infra/random.tf", &keeper)]);
            repository.replace(&format!("{side}/infra/{file}"), text, replacement);
        }
        assert_eq!(repository.verdict("diff old new --replications 1"), verdict, "{new}");
    }
}

#[test]
#[ignore = "slow"]
fn diff_pairs_the_tfvars_of_two_checkouts() {
    let repository = Repository::with_source(&["old", "new"]);
    let (dev, prod) = ("name = \"dev\"\n", "desired_size = 6\n");
    repository
        .write_in("", &[("old/infra/dev.tfvars", dev), ("new/infra/dev.tfvars", dev), ("new/infra/prod.tfvars", prod)]);
    assert_eq!(repository.verdict("diff old new"), "met");
    repository.write_in(
        "",
        &[("old/infra/prod.tfvars", prod), ("new/infra/prod.tfvars", "desired_size = 1\nmin_size = 1\n")],
    );
    assert_eq!(repository.verdict(&format!("{DIFF} old new --var-file new/infra/prod.tfvars")), "missed");
}

#[test]
#[ignore = "slow"]
fn vpc_without_dns_support_is_not_met() {
    let repository = Repository::with_source(&["."]);
    repository.replace("infra/network.tf", "enable_dns_hostnames = true", "enable_dns_support = false");
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "missed");
}

#[test]
fn file_of_secrets_keeps_the_values_of_the_environment() {
    let repository = Repository::with_source(&["."]);
    repository.write_in("infra", &[("prod.tfvars", "desired_size = 9\n"), ("secrets.tfvars", "name = \"shop\"\n")]);
    assert_eq!(repository.desired_size(". --var-file infra/secrets.tfvars"), "9");
}

#[test]
fn cluster_option_hides_no_application_of_the_source() {
    let repository = Repository::with_source(&["."]);
    let other = Repository::of(&[("cluster.yaml", &super::CLUSTER.replace("eu-west-1", "us-east-1"))]);
    let arguments = format!(". --cluster '{}'", other.0.path().join("cluster.yaml").display());
    assert!(repository.unjudged(&arguments).is_empty());
    let release = "resource \"helm_release\" \"pay\" {\n  name = \"pay\"\n  chart = \"oci://example.com/pay\"\n}\n";
    repository.write_in("infra", &[("apps.tf", release)]);
    assert_eq!(repository.unjudged(&arguments), ["unread-file"]);
    let both = workload("pay", 1);
    let deployment = both.split("---").next().expect("a document");
    let manifest = format!(
        "resource \"kubectl_manifest\" \"pay\" {{\n  yaml_body = <<YAML\n# on a NodePool\n{deployment}YAML\n}}\n"
    );
    repository.write_in("infra", &[("apps.tf", &manifest)]);
    repository.assert_prints(&format!("check {arguments}"), &["2 Deployments"]);
}

#[test]
#[ignore = "slow"]
fn default_that_names_an_environment_is_named() {
    let repository = Repository::with_source(&["."]);
    repository.replace("infra/variables.tf", "default = \"shop\"", "default = \"staging\"");
    repository.assert_prints(&format!("{AUDIT} ."), &["var.name defaults to staging"]);
}

#[test]
#[ignore = "slow"]
fn allow_list_locks_the_nodes_out_unless_it_refers_to_their_addresses() {
    for (addresses, verdict) in [("[]", "missed"), ("[for it in aws_eip.nat : \"${it.public_ip}/32\"]", "met")] {
        let repository = Repository::with_source(&["."]);
        let access = format!("false\n    public_access_cidrs = concat([\"198.51.100.7/32\"], {addresses})");
        repository.replace("infra/main.tf", "var.endpoint_private_access", &access);
        assert_eq!(repository.verdict(&format!("{AUDIT} .")), verdict, "{addresses}");
    }
}

#[test]
fn diff_names_an_edited_value_but_no_key_that_may_be_a_secret() {
    let repository = Repository::with_source(&["old", "new"]);
    for (side, count, token) in [("old", 2, "first"), ("new", 0, "planted")] {
        let values = format!("{{ replicas = {count}, auth = {{ TOKENS = {{ {token} = true }} }} }}");
        let release = format!(
            "resource \"helm_release\" \"pay\" {{\n  name = \"pay\"\n  chart = \"pay\"\n  values = [yamlencode({values})]\n}}\n"
        );
        repository.write_in(side, &[("infra/apps.tf", &release)]);
    }
    let result = repository.json(&format!("{DIFF} old new"));
    let text = result.to_string();
    assert_eq!(result["verdict"], "open");
    assert!(
        text.contains("values.replicas") && text.contains("values.auth.TOKENS") && !text.contains("planted"),
        "{text}"
    );
}

#[test]
#[ignore = "slow"]
fn diff_is_open_only_if_the_change_touches_a_gap() {
    let release = "resource \"helm_release\" \"pay\" {\n  name = \"pay\"\n  chart = \"pay\"\n}\n";
    let selector =
        |kind: &str, spec: &str| format!("{{{kind}, metadata: {{name: pay, namespace: pay}}, spec: {spec}}}\n");
    let budget = selector(
        "apiVersion: policy/v1, kind: PodDisruptionBudget",
        "{maxUnavailable: 0, selector: {matchLabels: {app: pay}}}",
    );
    let service = selector("apiVersion: v1, kind: Service", "{selector: {app: pay}, ports: [{port: 80}]}");
    for (file, text, verdict) in [
        ("README.md", "How to deploy\n", "met"),
        ("web.yaml", &workload("web", 3).replace("web:1", "web:2"), "met"),
        ("dns/main.tf", "resource \"github_repository\" \"shop\" {\n  name = \"store\"\n}\n", "met"),
        ("dns/main.tf", "resource \"aws_network_acl\" \"shop\" {\n  vpc_id = \"vpc-1\"\n}\n", "open"),
        ("dns/outputs.tf", "output \"size\" {\n  value = 1\n}\n", "open"),
        ("dns/providers.tf", "provider \"aws\" {\n  region = \"us-west-2\"\n}\n", "open"),
        ("kept.yaml", "", "open"),
        ("infra/terraform.tfvars", "desired_size = 5\nmin_size = 5\n", "open"),
        ("budget.yaml", &budget, "open"),
        ("service.yaml", &service, "open"),
    ] {
        let repository = Repository::with_source(&["old", "new"]);
        for side in ["old", "new"] {
            let other = "resource \"github_repository\" \"shop\" {\n  name = \"shop\"\n}\n";
            repository.write_in(
                side,
                &[
                    ("infra/apps.tf", release),
                    ("dns/main.tf", other),
                    ("kept.yaml", &budget.replace("name: pay", "name: kept")),
                ],
            );
        }
        repository.write_in("new", &[(file, text)]);
        assert_eq!(repository.verdict(&format!("{DIFF} old new")), verdict, "{file}: {text}");
    }
}

#[test]
fn file_that_may_change_a_part_of_production_goes_on_top_of_it_and_is_not_met() {
    let repository = Repository::with_source(&["."]);
    let extra = "max_size = 20\nname = \"shop\"\n";
    repository.write_in("infra", &[("prod.tfvars", "desired_size = 9\nmax_size = 12\n"), ("extra.tfvars", extra)]);
    assert_eq!(repository.desired_size(". --var-file infra/extra.tfvars"), "9");
    assert_eq!(repository.unjudged(". --var-file infra/extra.tfvars"), ["unknown-setting"]);
    for options in ["--env prod", "--var-file infra/prod.tfvars"] {
        assert!(repository.unjudged(&format!(". {options} --var-file infra/extra.tfvars")).is_empty(), "{options}");
    }
    let repository = Repository::with_source(&["."]);
    repository.write_in("infra", &[("prod-us.tfvars", "desired_size = 9\nmax_size = 12\n"), ("prod-eu.tfvars", extra)]);
    assert_eq!(repository.desired_size(". --var-file infra/prod-eu.tfvars"), "6");
}
