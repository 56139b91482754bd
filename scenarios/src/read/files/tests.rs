use super::*;
use crate::read::repository::{Arguments, FolderOptions, Renderer, Repository};
use crate::text::yaml::Value;
use proptest::prelude::*;
use std::fs;
use tempfile::TempDir;

/// Writes a file to a temporary directory, reads it, and returns the parsed input and the diagnostics.
fn read_file(name: &str, content: impl AsRef<[u8]>) -> (Result<Vec<InputItem>, String>, Diagnostics) {
    let folder = TempDir::new().expect("failed to create a temporary directory");
    fs::write(folder.path().join(name), content).expect("failed to write a test file");
    read_paths(&folder, &[name], false, "")
}

fn read_paths(
    folder: &TempDir,
    names: &[&str],
    recursive: bool,
    stdin: &str,
) -> (Result<Vec<InputItem>, String>, Diagnostics) {
    let in_folder = |name: &&str| if *name == "-" { PathBuf::from("-") } else { folder.path().join(name) };
    let paths: Vec<PathBuf> = names.iter().map(in_folder).collect();
    let (mut items, mut diagnostics) = (Vec::new(), Diagnostics::default());
    let options = FolderOptions { no_render: true, ..FolderOptions::default() };
    let arguments = Arguments { is_recursive: recursive, options, ..Arguments::of(&paths) };
    let selection = Repository::read(arguments, &Renderer::new(true)).and_then(|it| it.select_as_asked());
    let read = selection.and_then(|it| {
        read_with_stdin(&mut stdin.as_bytes(), &it.inputs, &mut diagnostics, &mut |_, item| items.push(item))
    });
    let prefix = format!("{}/", folder.path().display());
    let read = read.map(|_| items).map_err(|errors| errors.to_string().replace(&prefix, ""));
    (read, diagnostics)
}

/// Formats each object as its first line, kind and name.
fn describe_items(items: &[InputItem]) -> Vec<String> {
    let text = |node: &Node, key: &str| node.get(key).and_then(|it| it.node.text()).unwrap_or_default().to_owned();
    let describe = |item: &InputItem| match item {
        InputItem::Eksctl(_) => "eksctl".to_owned(),
        InputItem::Scenario(_) | InputItem::OptionalSettings(_) => "scenario".to_owned(),
        InputItem::Terraform(_) => "terraform".to_owned(),
        InputItem::KubectlTop(_) => "top".to_owned(),
        InputItem::Traces(_) => "traces".to_owned(),
        InputItem::AuditLog(_) => "audit log".to_owned(),
        InputItem::Scrapes(_) => "scrapes".to_owned(),
        InputItem::Object(node) => {
            let name = node.get("metadata").map(|metadata| text(&metadata.node, "name")).unwrap_or_default();
            format!("{}: {} {name}", node.line, text(node, "kind"))
        }
    };
    items.iter().map(describe).collect()
}

fn describe_items_in_file(name: &str, content: impl AsRef<[u8]>) -> Vec<String> {
    describe_items(&read_file(name, content).0.expect("the file is valid"))
}

fn read_error_message(name: &str, content: impl AsRef<[u8]>) -> String {
    read_file(name, content).0.expect_err("the file is invalid")
}

const SERVICE_AND_POD: &str =
    "apiVersion: v1\nkind: Service\nmetadata: {name: a}\n---\n# nothing\n---\nkind: Pod\nmetadata:\n  name: b\n";

#[test]
fn manifests_are_read_in_all_supported_encodings_and_yaml_styles() {
    let two = ["1: Service a", "7: Pod b"];
    assert_eq!(describe_items_in_file("a.yaml", SERVICE_AND_POD), two);
    assert_eq!(
        describe_items_in_file("a.txt", SERVICE_AND_POD.replace('\n', "\r\n")),
        two,
        "the format is detected from the content"
    );
    assert_eq!(describe_items_in_file("a.yaml", format!("\u{feff}{SERVICE_AND_POD}")), two);
    let wide: Vec<u8> =
        "\u{feff}".encode_utf16().chain(SERVICE_AND_POD.encode_utf16()).flat_map(u16::to_le_bytes).collect();
    assert_eq!(describe_items_in_file("a.yaml", wide), two);
    assert_eq!(
        describe_items_in_file("a.yaml", "%YAML 1.2\n---\nkind: Pod\n...\n---\nkind: Job\n"),
        ["3: Pod ", "6: Job "]
    );
    assert_eq!(describe_items_in_file("a.yaml", "a: &x {name: b}\nkind: Pod\nmetadata: {<<: *x}\n"), ["1: Pod b"]);
}

#[test]
fn kubernetes_lists_are_split_into_their_items() {
    let list = "apiVersion: v1\nitems:\n- kind: Pod\n  metadata:\n    name: a\n- kind: List\n  items:\n  - kind: Job\n  - kind: Pod\nkind: List\n";
    assert_eq!(describe_items_in_file("a.yaml", list), ["3: Pod a", "8: Job ", "9: Pod "]);
    let json = "{\n \"items\": [\n  {\"kind\": \"Pod\", \"metadata\": {\"name\": \"a\"}},\n  {\"kind\": \"PodList\", \"items\": [{}, {\"a\": 1}]}\n ],\n \"kind\": \"List\"\n}\n";
    assert_eq!(
        describe_items_in_file("a.json", json),
        ["3: Pod a", "4: Pod ", "4: Pod "],
        "items get their kind from the list"
    );
    let empty = "{\"kind\": \"PodList\", \"items\": null}";
    assert_eq!(describe_items_in_file("a.json", empty), [""; 0]);
    assert_eq!(describe_items_in_file("a.json", format!("{json}{json}")).len(), 6, "kubectl ran twice");
    assert_eq!(describe_items_in_file("a.json", "[{\"kind\": \"Pod\"}]"), ["1: Pod "], "as jq prints items");
}

#[test]
fn eksctl_files_scenarios_and_aws_responses_are_detected() {
    let config = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata:\n  name: ${NAME}\n";
    let (read, _) = read_file("a.yaml", format!("kind: Pod\n---\n{config}"));
    let read = read.expect("an eksctl config may share a file with manifests");
    assert_eq!(describe_items(&read), ["1: Pod ", "eksctl"]);
    assert_eq!(read[1], InputItem::Eksctl(format!("\n---\n{config}")), "line numbers are preserved");
    assert_eq!(
        describe_items_in_file("a.json", "{\"apiVersion\": \"eksctl.io/v1alpha5\", \"kind\": \"ClusterConfig\"}"),
        ["eksctl"]
    );
    for scenario in ["# mine\nquestion = \"?\"\n", "[cluster]\nregion = \"x\"\n", "[[deployments]]\nname = \"web\"\n"] {
        assert_eq!(describe_items_in_file("a.toml", scenario), ["scenario"], "{scenario}");
    }
    for response in ["{\"cluster\": {\"name\": \"a\"}}", "nodegroup:\n  nodegroupName: a\n", "{\"Subnets\": []}"] {
        assert_eq!(describe_items_in_file("a", response), ["1:  "], "{response}");
    }
}

#[test]
fn unsupported_input_gets_an_error_with_advice() {
    for (name, content, message) in [
        (
            "web.yaml",
            "kind: Deployment\nspec:\n  replicas: {{ .Values.replicas }}\n",
            "web.yaml:3: the file is a Helm template (it contains replicas: {{ .Values",
        ),
        (
            "web.yaml",
            "{{- if .Values.on }}\nkind: Pod\n{{- end }}\n",
            "web.yaml:1: the file is a Helm template (it contains {{- if",
        ),
        (
            "web.yaml",
            "kind: Pod\nmetadata:\n  name: \"{{ name }}\"\n",
            "web.yaml:3: metadata.name: found the template expression \"{{ name }}\"",
        ),
        (
            "Chart.yaml",
            "apiVersion: v2\nname: shop\nversion: 1.0.0\nappVersion: \"1\"\n",
            "Chart.yaml:1: the file is the Chart.yaml of a Helm chart; to render",
        ),
        ("values.yaml", "replicas: 3\n", "values.yaml:1: the file contains Helm values; render"),
        (
            "kustomization.yaml",
            "resources:\n- web.yaml\n",
            "kustomization.yaml:1: the file is a kustomization; to build it",
        ),
        ("a", "NAME   READY   STATUS\nweb-1  1/1     Running\n", "a:1: found kubectl's table output; add -o yaml"),
        ("a", "NAMESPACE   NAME\nweb   web-1\n", "a:1: found kubectl's table output"),
        ("a", "No resources found in default namespace.\n", "a:1: kubectl found no resources"),
        ("a", "Error from server (Forbidden): pods is forbidden\n", "a:1: found the error message of a failed command"),
        (
            "a",
            "-------------------------------------\n|   DescribeCluster   |\n",
            "a:1: found the AWS CLI's table output",
        ),
        ("main.tf", "resource \"aws_s3_bucket\" \"a\" {\n}\n", "main.tf: expected a Terraform plan or state in JSON"),
        ("a.json", "{\"version\": 4, \"terraform_version\": \"1.9.0\"}", "a.json: expected a plan or a state"),
        ("a", "", "a: expected manifests in YAML or JSON, found an empty file"),
        ("a", " \n\n", "a: expected manifests in YAML or JSON, found an empty file"),
        ("a", "# a\n---\n", "a: expected manifests in YAML or JSON, found only comments"),
        ("a.yaml", "kind: Pod\nspec:\n\tx: 1\n", "a.yaml:3: invalid YAML: "),
        ("a.yaml", "c29tZSB0ZXh0IGluIGJhc2U2NA==\n", "a.yaml:1: expected a Kubernetes object, found plain text"),
        ("a.yaml", "replicas: 3\n", "a.yaml:1: the object has no kind"),
        (
            "a.json",
            "{\n \"kind\": \"List\",\n \"items\": [\n  {\"kind\": \"Pod\"},\n  {\"ki",
            "a.json:5: unexpected end of JSON",
        ),
        ("a.json", "{\n \"kind\": \"Pod\",,\n}", "a.json:2: invalid JSON: "),
        (
            "a.yaml",
            "apiVersion: v1\nitems:\n- kind: Pod\n  metadata:\n    name: a\n- kind: Po",
            "a.yaml:1: kind: the list has no kind",
        ),
    ] {
        let error = read_error_message(name, content);
        assert!(error.starts_with(message), "{content:?} gives {error}");
    }
    assert!(read_error_message("a", b"\x1f\x8b\x08\0\0").starts_with("a: unexpected end of gzip data"));
    assert!(read_error_message("a", b"PK\x03\x04\0").starts_with("a: the file is a ZIP archive"));
    assert!(
        read_error_message("a", b"\x7fELF\0\0").starts_with("a: expected manifests in YAML or JSON, found binary data")
    );
    assert!(read_error_message("a", b"kind: Pod\nname: Zo\xeb\n").starts_with("a:2: this line is not valid UTF-8"));
}

#[test]
fn go_template_syntax_inside_yaml_strings_is_accepted() {
    let rules = "kind: ConfigMap\nmetadata: {name: a}\ndata:\n  injection: |\n    {{- if .Values.global }}\n    x: {{ .Values.y }}\n";
    assert_eq!(describe_items_in_file("a.yaml", rules), ["1: ConfigMap a"]);
    let alert = "kind: PrometheusRule\nspec:\n  summary: \"{{ $labels.pod }} restarts\"\n";
    assert_eq!(describe_items_in_file("a.yaml", alert), ["1: PrometheusRule "]);
}

#[test]
fn last_duplicate_key_wins() {
    for (name, content) in [
        ("a.yaml", "kind: Pod\nmetadata:\n  name: a\n  name: b\n"),
        ("a.json", "{\"kind\": \"Pod\",\n\"metadata\": {\"name\": \"a\",\n\"b\": 1,\n\"name\": \"b\"}}"),
    ] {
        let (read, diagnostics) = read_file(name, content);
        assert_eq!(describe_items(&read.expect("kubectl accepts duplicate keys")), ["1: Pod b"]);
        assert_eq!(
            (diagnostics.warnings.len(), diagnostics.warnings[0].0.number, diagnostics.warnings[0].1.field.as_str()),
            (1, 4, "name")
        );
    }
}

#[test]
fn folders_are_read_as_kubectl_reads_them() {
    let folder = TempDir::new().expect("failed to create a temporary directory");
    let write = |name: &str, content: &str| {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().expect("in the folder")).expect("failed to create a temporary directory");
        fs::write(path, content).expect("failed to write a test file");
    };
    let error = |names: &[&str], recursive| read_paths(&folder, names, recursive, "").0.expect_err("nothing to read");
    assert!(error(&["."], false).contains("the directory contains no manifests"));
    write("deep/b.yml", "kind: Job\n");
    assert!(error(&["."], false).contains("Add -R"));
    write("c.json", "{\"kind\": \"Pod\"}");
    write("a.yaml", "kind: Service\n");
    write("README.md", "no manifest");
    let kinds = |names: &[&str], recursive| {
        describe_items(&read_paths(&folder, names, recursive, "kind: Node").0.expect("valid input"))
    };
    assert_eq!(kinds(&["."], false), ["1: Service ", "1: Pod "]);
    assert_eq!(kinds(&["."], true), ["1: Service ", "1: Pod ", "1: Job "]);
    assert_eq!(
        kinds(&["c.json", "-", ".", "-"], false),
        ["1: Pod ", "1: Node ", "1: Service "],
        "each input is read once"
    );
    assert!(error(&["missing.yaml"], false).ends_with("missing.yaml: no such file"));
    write("chart/Chart.yaml", "name: a");
    assert!(error(&["chart"], false).contains("--no-render. To judge it, pass the output of helm template a "));
    write("base/kustomization.yaml", "resources: []");
    assert!(error(&["base"], false).contains("pass the output of kubectl kustomize "));
    let (read, _) = read_paths(&folder, &["-"], false, "kind Pod");
    assert!(read.expect_err("no mapping").starts_with("stdin:1: expected a Kubernetes object"));
}

const DUMP: &str = include_str!("../../../tests/data/dump.yaml");

/// Reads `start`, followed by `piece` without end.
fn error_of_endless_input(start: &str, piece: &str) -> String {
    struct Endless(io::Cursor<String>);
    impl Read for Endless {
        fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
            self.0.set_position(self.0.position() % self.0.get_ref().len() as u64);
            self.0.read(into)
        }
    }
    let mut stdin = start.as_bytes().chain(Endless(io::Cursor::new(piece.repeat(10_000))));
    let inputs = [InputFile::named(0, Path::new("-"))];
    read_with_stdin(&mut stdin, &inputs, &mut Diagnostics::default(), &mut |_, _| {})
        .expect_err("too large")
        .to_string()
}

#[test]
#[ignore = "slow"]
fn yaml_document_has_a_size_limit() {
    let error = error_of_endless_input("kind: Pod\n---\nkind: Pod\nspec: ", "x");
    assert_eq!(error.trim_end(), "stdin:4: this object exceeds the limit of 64 MiB");
}

#[test]
#[ignore = "slow"]
fn json_document_has_a_size_limit() {
    let error = error_of_endless_input("{\"items\": [{\"kind\": \"Pod\"},\n{\"spec\": \"", "x");
    assert_eq!(error.trim_end(), "stdin:2: this object exceeds the limit of 64 MiB");
}

#[test]
#[ignore = "slow"]
fn json_list_may_exceed_the_limit_of_a_document() {
    let item = format!("{{\"kind\": \"Pod\",\n{}\"spec\": {{}}}}", format!("{}\n", " ".repeat(999)).repeat(70));
    let list = format!("{{\"kind\": \"List\", \"items\": [{}]}}", vec![item; 1000].join(","));
    assert_eq!(parse_objects(&list).len(), 1000);
}

/// Reads a text, and streams lists item by item once they exceed `document_max` bytes.
fn read_streaming(text: &str, document_max: usize) -> Result<Vec<InputItem>, InputError> {
    let (mut items, mut diagnostics) = (Vec::new(), Diagnostics::default());
    let mut take = |_, item| items.push(item);
    let mut objects = ObjectSink::new(1, Path::new("a.yaml"), 0, &mut diagnostics, &mut take);
    yaml::read_with_streaming_threshold(text.as_bytes(), document_max, &mut objects)?;
    Ok(items)
}

#[test]
fn streamed_list_equals_list_parsed_at_once() {
    let indented = DUMP.replace("\n  ", "\n    ").replace("\n- ", "\n  - ");
    for text in [DUMP, &indented, &DUMP.replace("items:\n", "items:\n# comment\n\n"), &format!("{DUMP}---\n{DUMP}")] {
        let whole = read_streaming(text, usize::MAX).expect("valid input");
        assert!(whole.len() >= 4);
        for length in [0, 1_000, 5_000] {
            assert!(read_streaming(text, length).as_ref() == Ok(&whole), "{length}");
        }
    }
}

#[test]
fn yaml_and_json_give_the_same_objects() {
    let json = include_str!("../../../tests/data/dump.json");
    let (read, _) = read_file("a.json", json);
    let plain =
        |items: Vec<InputItem>| items.into_iter().map(|item| format!("{:?}", without_lines(item))).collect::<Vec<_>>();
    let from_yaml = read_streaming(json, usize::MAX).expect("JSON is YAML");
    assert!(read.as_ref() == Ok(&from_yaml), "with the same lines");
    assert_eq!(plain(read.expect("valid input")), plain(read_streaming(DUMP, usize::MAX).expect("valid input")));
}

fn without_lines(item: InputItem) -> Node {
    fn strip(node: Node) -> Node {
        let value = match node.value {
            Value::Scalar { text, .. } => Value::Scalar { text, plain: true },
            Value::List(items) => Value::List(items.into_iter().map(strip).collect()),
            Value::Map(mut entries) => {
                entries.sort_by(|a, b| a.key.cmp(&b.key));
                entries.iter_mut().for_each(|entry| {
                    entry.line = 0;
                    entry.node = strip(entry.node.clone());
                });
                Value::Map(entries)
            }
        };
        Node::new(0, value)
    }
    let InputItem::Object(node) = item else { panic!("a dump holds objects") };
    strip(node)
}

#[path = "../../../examples/dump/yaml.rs"]
mod printed;

/// Generates values with keys and strings that are hard for a YAML reader.
fn tricky_json_value() -> impl Strategy<Value = serde_json::Value> {
    let text = "([-a-z0-9:#'\"{}&*!|>. ]{0,12}|yes|null|1\\.30|[a-z ]{60,120}|a\nb: c\n)";
    let scalar = prop_oneof![
        text.prop_map(serde_json::Value::from),
        any::<i32>().prop_map(serde_json::Value::from),
        Just(serde_json::Value::Null)
    ];
    let key = "(metadata|spec|status|data|env|containers|phase|[a-z]{1,3}|[a-z #]{1,4})";
    scalar.prop_recursive(5, 40, 4, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(serde_json::Value::from),
            prop::collection::btree_map(key, inner, 0..5).prop_map(|map| map.into_iter().collect())
        ]
    })
}

proptest! {
    #[test]
    fn fast_reader_agrees_with_the_full_parser(value in tricky_json_value(), blank in any::<bool>()) {
        let text = printed::format_list_item(&value);
        let text = if blank { text.replace(":\n", ":\n\n# x\n") } else { text };
        let parsed = crate::text::yaml::parse_fragment(Path::new("a"), &text, 6);
        if let (Some(mut read), Ok(parsed)) = (fast_yaml::read(&text, 7), parsed) {
            let mut parsed = parsed.roots.into_iter().next().expect("a list");
            dropped_fields::drop_bulky_fields(&mut read, dropped_fields::ObjectPart::TopLevel);
            dropped_fields::drop_bulky_fields(&mut parsed, dropped_fields::ObjectPart::TopLevel);
            prop_assert_eq!(read, parsed, "{}", text);
        }
    }

    #[test]
    fn random_and_truncated_files_never_panic(noise in prop::collection::vec(any::<u8>(), 0..200), cut in 0..DUMP.len(), length in 0usize..9_000) {
        let _ = read_file("a", &noise);
        let cut = (0..=cut).rev().find(|at| DUMP.is_char_boundary(*at)).unwrap_or_default();
        let _ = read_streaming(&DUMP[..cut], length);
        let mixed = [&DUMP.as_bytes()[..cut], &noise, &DUMP.as_bytes()[cut..]].concat();
        let _ = read_file("a.yaml", mixed);
        let json = include_str!("../../../tests/data/dump.json");
        let _ = read_file("a.json", &json.as_bytes()[..cut.min(json.len())]);
    }

    #[test]
    fn yaml_like_text_never_causes_a_panic(text in "([-a-z:{}\\[\\]|>&*# \"']{0,12}\n){0,12}", length in 0usize..50) {
        let _ = read_streaming(&format!("items:\n{text}"), length);
        let _ = read_file("a.yaml", text);
    }
}
