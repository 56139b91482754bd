//! Tests of Terraform input files: encodings, large files, and files that a user may pass by mistake instead of a plan
//! or a state.

use super::{EKS_STATE, VPC_STATE, to_show_json, try_import_files};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use scenarios::{Filenames, import};
use serde_json::{Value, json};

#[test]
fn wrong_formats_suggest_the_right_command_without_quoting_the_file() {
    let binary = format!("PK\x03\x04{}tfplan", "\0".repeat(26));
    let wrong_type = EKS_STATE.replace("\"desired_size\": 6", "\"desired_size\": \"planted\"");
    let wrong_range = VPC_STATE.replace("192.168.0.0/16", "planted");
    for (name, text, expected) in [
        ("tfplan", binary.as_str(), "found a binary plan; convert it in its working directory: terraform show -json"),
        ("main.tf", "output \"a\" {\n  value = \"planted\"\n}\n", "found other Terraform source; pass the directory"),
        ("prod.tfvars", "password = planted\n", "tfvars with --var-file"),
        ("a", "{\"@level\":\"info\",\"@message\":\"planted\",\"@module\":\"terraform.ui\"}\n{}", "the log messages"),
        ("a", "\nTerraform will perform the following actions:\n  + a = planted\n", "the text of terraform plan"),
        ("a", "[command]/bin/terraform show\n{\"format_version\":\"planted\"}", "terraform_wrapper: false"),
        (
            "a",
            r#"{"serial":1,"lineage":"a","encrypted_data":"planted"}"#,
            "found an encrypted one; run: tofu show -json",
        ),
        ("a", r#"{"format_version":"1.2","planned_values":{},"errored":true}"#, "found one that failed"),
        ("a", r#"{"format_version":"2.0","values":"planted"}"#, "format_version: expected version 0.x or 1.x"),
        ("a", r#"{"version":3,"lineage":"a","modules":[]}"#, "expected state version 4"),
        ("a", r#"{"format_version":"1.0"}"#, "without resources"),
        ("a", r#"{"format_version":"1.0","values":{}}"#, "expected an EKS cluster, a VPC or a database"),
        ("a", r#"{"lineage":"a","resources":["planted"]}"#, "expected a resource at column"),
        ("a", &EKS_STATE[..EKS_STATE.len() / 2], "the file is truncated"),
        (
            "a",
            wrong_type.as_str(),
            "aws_eks_node_group.this: scaling_config.desired_size: expected an integer of 0 or more, found a string",
        ),
        ("a", wrong_range.as_str(), "a: module.vpc.aws_vpc.this: Vpcs[0].CidrBlock: expected a CIDR block"),
    ] {
        let error = try_import_files(&[(name, text.as_bytes())]).expect_err(text);
        assert!(error.contains(expected) && !error.contains("planted"), "{error}");
    }
}

#[test]
fn working_directory_is_read_only_if_it_has_a_state() {
    let folder = tempfile::TempDir::new().expect("a folder for tests");
    let paths = [folder.path().to_owned()];
    let import_with = |name: &str, text: &str| {
        std::fs::write(folder.path().join(name), text).expect("a file for tests");
        import(&Filenames { paths: &paths, ..Filenames::default() })
    };
    assert!(import_with("main.tf", "").expect_err("source code").to_string().contains("a Terraform working directory"));
    assert!(import_with("eks.tfstate", EKS_STATE).expect("a state").has_cluster());
}

#[test]
fn encoding_layout_and_size_do_not_change_the_result() {
    let scenario =
        |bytes: &[u8]| try_import_files(&[("a", bytes)]).unwrap_or_else(|error| panic!("{error}")).scenario();
    let sorted: Value = serde_json::from_str(EKS_STATE).expect("JSON");
    let utf16: Vec<u8> = [0xff, 0xfe].into_iter().chain(EKS_STATE.encode_utf16().flat_map(u16::to_le_bytes)).collect();
    let large =
        format!("\u{feff}{}", EKS_STATE.replace("\"result\": \"", &format!("\"result\": \"{}", "x".repeat(5 << 20))));
    let texts =
        [sorted.to_string(), format!("{sorted:#}").replace('\n', "\r\n"), format!("\u{feff}{EKS_STATE}"), large];
    for bytes in texts.map(String::into_bytes).into_iter().chain([utf16]) {
        assert_eq!(scenario(&bytes), scenario(EKS_STATE.as_bytes()));
    }
}

/// Collects the JSON pointers of all values in a document.
pub fn collect_json_pointers(value: &Value, prefix: String, pointers: &mut Vec<String>) {
    match value {
        Value::Array(items) => {
            items.iter().enumerate().for_each(|(at, it)| collect_json_pointers(it, format!("{prefix}/{at}"), pointers))
        }
        Value::Object(map) => {
            map.iter().for_each(|(key, it)| collect_json_pointers(it, format!("{prefix}/{key}"), pointers))
        }
        _ => {}
    }
    pointers.push(prefix);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(28), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn invalid_value_never_panics_or_leaks_into_messages(file in 0..4_usize, place: prop::sample::Index, wrong in 0..7_usize) {
        let raw = [EKS_STATE, VPC_STATE][file % 2];
        let mut document = if file < 2 { serde_json::from_str(raw).expect("JSON") } else { to_show_json(raw, "planned_values") };
        let mut all = Vec::new();
        collect_json_pointers(&document, String::new(), &mut all);
        let values = [json!(null), json!(-1), json!(u64::MAX), json!(true), json!([]), json!([["planted"]]), json!({ "a": ["planted"] })];
        *document.pointer_mut(&all[place.index(all.len())]).expect("a value") = values[wrong].clone();
        let text = document.to_string();
        if let Err(error) = try_import_files(&[("a", text.as_bytes()), ("b", [VPC_STATE, EKS_STATE][file % 2].as_bytes())]) {
            prop_assert!(!error.contains("planted"), "{}", error);
        }
    }
}
