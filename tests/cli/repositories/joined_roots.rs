//! Root modules that read each other. `tests/generated/mistakes.py` compares them with a single one.

use super::terraform::MANAGED;
use super::{AUDIT, DIFF, Repository, workload};

const ONE_GATEWAY: &str = "NAT gateways: one, in a";
const STATE: &str = "data \"terraform_remote_state\" \"it\" {\n  backend = \"s3\"\n  \
    config = { bucket = \"states\", key = \"vpc.tfstate\" }\n}\n";
const STATE_IDS: &str = "data.terraform_remote_state.it.outputs.ids";
const LOOKUP: &str = "data \"aws_subnets\" \"it\" {\n  tags = { \"kubernetes.io/role/internal-elb\" = 1 }\n}\n";
const LOOKUP_IDS: &str = "data.aws_subnets.it.ids";
const OUTPUTS: &str =
    "provider \"aws\" {\n  region = var.region\n}\noutput \"ids\" {\n  value = aws_subnet.private[*].id\n}\n";
const BACKEND: &str = "terraform {\n  backend \"s3\" {\n    bucket = \"states\"\n    key = \"vpc.tfstate\"\n  }\n}\n";

impl Repository {
    /// Writes a network with one NAT gateway, and a cluster that depends on it and has its subnets from `ids`.
    fn write_roots(&self, directory: &str, declaration: &str, ids: &str) {
        let [roles, (_, main), network, variables] = MANAGED;
        let access = ("terraform.tfvars", "endpoint_private_access = false\n");
        let main = main.replace("aws_subnet.private[*].id", ids).replace(", aws_route.nat", "") + declaration;
        self.write_in(directory, &[("web.yaml", &workload("web", 3))]);
        self.write_in(&format!("{directory}/eks"), &[roles, ("main.tf", &main), variables, access]);
        let values = ("terraform.tfvars", "single_nat_gateway = true\n");
        let files = [network, variables, ("outputs.tf", OUTPUTS), ("backend.tf", BACKEND), values];
        self.write_in(&format!("{directory}/network"), &files);
    }

    fn with_roots(declaration: &str, ids: &str) -> Repository {
        let repository = Repository::of(&[]);
        repository.write_roots(".", declaration, ids);
        repository
    }

    fn assert_is_not_joined(&self, case: &str) {
        assert!(!self.text("check .").contains(ONE_GATEWAY), "{case}");
        assert_eq!(self.verdict(&format!("{AUDIT} .")), "open", "{case}");
    }
}

#[test]
#[ignore = "slow"]
fn cluster_has_the_network_of_the_root_module_that_it_reads() {
    let cloud =
        "terraform {\n  cloud {\n    organization = \"shop\"\n    workspaces {\n      name = \"base\"\n    }\n  }\n}\n";
    let workspace = "data \"tfe_outputs\" \"it\" {\n  organization = \"shop\"\n  workspace = \"base\"\n}\n";
    for (declaration, ids, backend) in [
        (STATE, STATE_IDS, BACKEND),
        (workspace, "data.tfe_outputs.it.nonsensitive_values.ids", cloud),
        (LOOKUP, LOOKUP_IDS, BACKEND),
    ] {
        let repository = Repository::with_roots(declaration, ids);
        repository.write_in("network", &[("backend.tf", backend)]);
        assert!(repository.unjudged(".").is_empty(), "{ids}");
        repository.assert_prints(&format!("{AUDIT} ."), &["single-nat-gateway", "joined to network/"]);
        repository.write_in("network", &[("terraform.tfvars", "")]);
        let text = repository.text(&format!("{AUDIT} ."));
        assert!(text.starts_with("MET") && !text.contains("single-nat-gateway"), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn file_of_environments_states_the_inputs_that_terragrunt_passes() {
    let repository = Repository::with_roots("variable \"subnets\" {}\n", "var.subnets");
    repository.assert_is_not_joined("without the file");
    let stated = "[environments.prod]\npaths = ['web.yaml']\ncluster = 'eks'\noutputs = { subnets = 'network#ids' }\n";
    repository.write_in("", &[("ekssim-environments.toml", stated)]);
    repository.assert_prints("check .", &[ONE_GATEWAY]);
}

#[test]
#[ignore = "slow"]
fn tfvars_of_the_network_are_used_or_prevent_met() {
    for name in ["vpc", "main", "live", "eu-west-1"] {
        let (repository, file) = (Repository::with_roots(STATE, STATE_IDS), format!("network/{name}.tfvars"));
        repository.write_in("", &[("network/terraform.tfvars", ""), (&file, "single_nat_gateway = true\n")]);
        assert_eq!(repository.unjudged("."), ["unknown-setting"], "{name}");
        assert!(repository.unjudged(&format!(". --exclude {file}")).is_empty(), "{name}");
        assert!(repository.unjudged(&format!(". --var-file {file}")).is_empty(), "{name}");
        assert_eq!(repository.run("init").0, 0);
        assert_eq!(repository.unjudged("."), ["unknown-setting"], "{name}, stated");
    }
    // With this name, the whole root module seems to be for another environment than the cluster.
    let repository = Repository::with_roots(STATE, STATE_IDS);
    repository.write_in("network", &[("terraform.tfvars", ""), ("prod.tfvars", "single_nat_gateway = true\n")]);
    assert_eq!(repository.unjudged("."), ["unread-file", "unknown-setting"]);
}

#[test]
fn tfvars_of_another_environment_that_exists_change_nothing() {
    let repository = Repository::with_roots(STATE, STATE_IDS);
    for name in ["eu", "us"] {
        repository.write_in("eks", &[(&format!("{name}.tfvars"), "desired_size = 6\n")]);
        repository.write_in("network", &[(&format!("{name}.tfvars"), "single_nat_gateway = true\n")]);
    }
    assert!(repository.unjudged(". --env=eu").is_empty());
}

#[test]
fn root_module_that_attaches_to_the_network_is_used_or_prevents_met() {
    let repository = Repository::with_roots(STATE, STATE_IDS);
    let stated = "[environments.prod]\npaths = ['web.yaml']\ncluster = 'eks'\nterraform = [{ path = 'network' }]\n";
    repository.write_in("", &[("ekssim-environments.toml", stated)]);
    repository.write_in(
        "legacy",
        &[("main.tf", "resource \"aws_network_acl\" \"it\" {\n  subnet_ids = [\"subnet-1\"]\n}\n")],
    );
    assert!(repository.unjudged(".").is_empty());
    let firewall = format!("{STATE}resource \"aws_network_acl\" \"it\" {{\n  subnet_ids = {STATE_IDS}\n}}\n");
    repository.write_in("firewall", &[("main.tf", &firewall)]);
    assert_eq!(repository.unjudged("."), ["unread-file"]);
    repository.write_in("", &[("ekssim-environments.toml", &format!("exclude = ['firewall']\n{stated}"))]);
    assert!(repository.unjudged(".").is_empty());

    // Its only tfvars file seems to name an environment, and it cannot be applied without that file.
    let repository = Repository::with_roots(STATE, STATE_IDS);
    let files = [("main.tf", &*format!("{firewall}variable \"port\" {{}}\n")), ("rules.tfvars", "port = 22\n")];
    repository.write_in("firewall", &files);
    assert_eq!(repository.unjudged("."), ["unread-file"]);
}

#[test]
#[ignore = "slow"]
fn doubtful_match_stays_unknown() {
    for (declaration, ids) in [(STATE, STATE_IDS), (LOOKUP, LOOKUP_IDS)] {
        let repository = Repository::with_roots(declaration, ids);
        repository.write_in("other", &[MANAGED[2], MANAGED[3], ("outputs.tf", OUTPUTS), ("backend.tf", BACKEND)]);
        repository.assert_is_not_joined(ids);
    }
    Repository::with_roots(&STATE.replace("vpc.tfstate", "legacy.tfstate"), STATE_IDS)
        .assert_is_not_joined("another key");
    for setting in [
        "allowed_account_ids = [\"11112222333N\"]",
        "assume_role {\n    role_arn = \"arn:aws:iam::11112222333N:role/deploy\"\n  }",
        "profile = \"account-N\"",
    ] {
        let repository = Repository::with_roots(LOOKUP, LOOKUP_IDS);
        for (file, digit) in [("eks/main.tf", "1"), ("network/outputs.tf", "2")] {
            repository.replace(
                file,
                "region = var.region",
                &format!("region = var.region\n  {}", setting.replace('N', digit)),
            );
        }
        repository.assert_is_not_joined(setting);
    }
}

#[test]
#[ignore = "slow"]
fn workspace_of_a_state_chooses_the_tfvars_of_its_root_module() {
    let repository =
        Repository::with_roots(&STATE.replace("  config", "  workspace = \"staging\"\n  config"), STATE_IDS);
    repository.write_in("eks", &[("prod.tfvars", "desired_size = 6\n")]);
    repository.write_in("network", &[("terraform.tfvars", ""), ("prod.tfvars", "single_nat_gateway = false\n")]);
    repository.assert_is_not_joined("no file has that name");
    repository.write_in("network", &[("staging.tfvars", "single_nat_gateway = true\n")]);
    repository.assert_prints(&format!("{AUDIT} ."), &["single-nat-gateway", "network/ with staging.tfvars;"]);
}

#[test]
#[ignore = "slow"]
fn part_of_the_network_that_is_not_read_is_neither_met_nor_missed() {
    let repository = Repository::with_roots(STATE, STATE_IDS);
    let module = "module \"firewall\" {\n  source = \"example/firewall/aws\"\n}\n";
    repository.write_in("network", &[("terraform.tfvars", ""), ("more.tf", module)]);
    repository.assert_prints(&format!("{AUDIT} ."), &["OPEN", "terraform -chdir=./network get"]);

    let repository = Repository::with_roots(STATE, STATE_IDS);
    let (_, rest) = MANAGED[2].1.split_once("resource \"aws_route\" \"nat\"").expect("the routes");
    let (route, _) = rest.split_once("\n}\n").expect("their end");
    repository.replace("network/network.tf", &format!("resource \"aws_route\" \"nat\"{route}\n}}\n"), "");
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "missed");
    for (destination, verdict) in [("0.0.0.0/0", "open"), ("172.16.0.0/16", "missed")] {
        let route = format!("route_table_id = \"rtb-1\"\n  destination_cidr_block = \"{destination}\"");
        repository.write_in("egress", &[("main.tf", &format!("resource \"aws_route\" \"out\" {{\n  {route}\n}}\n"))]);
        assert_eq!(repository.verdict(&format!("{AUDIT} .")), verdict, "{destination}");
    }
}

#[test]
#[ignore = "slow"]
fn secret_reaches_no_output_through_another_root_module() {
    let variable = "variable \"key\" {\n  sensitive = true\n  default = \"planted\"\n}\n";
    for output in ["value = var.key", "value = upper(var.key)", "value = \"planted\"\n  sensitive = true"] {
        let repository = Repository::with_roots(STATE, STATE_IDS);
        repository.write_in("network", &[("key.tf", &format!("{variable}output \"key\" {{\n  {output}\n}}\n"))]);
        repository.replace("eks/main.tf", "= \"general\"", "= data.terraform_remote_state.it.outputs.key");
        for command in ["import .", "check . --format json", &format!("{AUDIT} . --format json")] {
            let text = repository.text(command).to_lowercase();
            assert!(!text.contains("planted"), "{output}: {command}: {text}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn diff_judges_an_edit_of_the_joined_network() {
    let repository = Repository::of(&[]);
    for side in ["old", "new"] {
        repository.write_roots(side, STATE, STATE_IDS);
    }
    assert_eq!(repository.verdict(&format!("{DIFF} old new")), "met");
    repository.write_in("old/network", &[("terraform.tfvars", "")]);
    repository.assert_prints("diff old new --replications 1", &["MISSED", "network/aws_nat_gateway.main"]);
}

#[test]
#[ignore = "slow"]
fn resource_moves_to_another_root_module_only_if_that_imports_it() {
    let removed = "removed {\n  from = aws_eks_node_group.general\n  lifecycle {\n    destroy = false\n  }\n}\n";
    let import = "import {\n  to = aws_eks_node_group.general\n  id = \"shop:general\"\n}\n";
    for (import, is_moved) in [(import, true), ("", false)] {
        let repository = Repository::of(&[]);
        for side in ["old", "new"] {
            repository.write_roots(side, STATE, STATE_IDS);
        }
        let main = repository.0.read("new/eks/main.tf");
        let (cluster, group) = main.split_at(main.find("resource \"aws_eks_node_group\"").expect("a node group"));
        let group =
            group.replace("aws_eks_cluster.main.name", "var.name").replace("aws_iam_role.node.arn", "\"nodes\"");
        repository.write_in("old/eks", &[("main.tf", &format!("{cluster}{group}"))]);
        repository.write_in("new/eks", &[("main.tf", &format!("{cluster}{STATE}{removed}"))]);
        repository.write_in("new/nodes", &[("main.tf", &format!("{group}{import}")), MANAGED[3]]);
        let text = repository.text(&format!("{DIFF} old new"));
        assert_eq!(text.contains("does not affect the model"), is_moved, "{text}");
    }
}
