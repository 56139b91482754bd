//! Generates the output of `kubectl get nodes,pods -A -o json` (or `yaml`) for a large cluster, to benchmark the
//! importer:
//!
//! ```text
//! cargo run --release -p scenarios-tests --example dump -- json 5000 50000 > dump.json
//! ```
//!
//! The output is deterministic: the same arguments always produce the same bytes.

mod yaml;

use serde_json::ser::PrettyFormatter;
use serde_json::{Serializer, Value, json};
use std::io::{self, BufWriter, Write};

const POD_TEMPLATE: &str = include_str!("pod.json");
const NODE_TEMPLATE: &str = include_str!("node.json");
/// The number of Deployments over which the pods are spread.
const DEPLOYMENT_COUNT: usize = 400;
/// The CPU and memory requests of the pods. They are assigned to the Deployments in round-robin order.
const POD_REQUESTS: [(&str, &str); 5] =
    [("100m", "256Mi"), ("250m", "512Mi"), ("500m", "1Gi"), ("1", "2Gi"), ("1500m", "3000Mi")];
/// The node groups. Each entry holds the group's name, its instance type, and a node's CPU in millicores, memory in KiB
/// and pod limit.
const NODE_GROUPS: [(&str, &str, &str, &str, &str); 3] = [
    ("general", "m6i.2xlarge", "7910", "31482448", "58"),
    ("memory", "r6i.2xlarge", "7910", "63968712", "58"),
    ("compute", "c6i.2xlarge", "7910", "14871192", "58"),
];

fn main() -> io::Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let usage = || io::Error::other("wanted: json|yaml NODES PODS");
    let [format, nodes, pods] = &arguments[..] else { return Err(usage()) };
    let number = |text: &String| text.parse::<usize>().map_err(|_| usage());
    let (nodes, pods) = (number(nodes)?, number(pods)?);
    let mut out = BufWriter::new(io::stdout().lock());
    match format.as_str() {
        "json" => write_json_list(&mut out, nodes, pods)?,
        "yaml" => write_yaml_list(&mut out, nodes, pods)?,
        _ => return Err(usage()),
    }
    out.flush()
}

fn write_json_list(out: &mut impl Write, nodes: usize, pods: usize) -> io::Result<()> {
    write!(out, "{{\n    \"apiVersion\": \"v1\",\n    \"items\": [")?;
    let mut separator = "\n";
    write_objects(nodes, pods, &format_json_item, &mut |item| {
        write!(out, "{separator}        {item}")?;
        separator = ",\n";
        Ok(())
    })?;
    writeln!(
        out,
        "\n    ],\n    \"kind\": \"List\",\n    \"metadata\": {{\n        \"resourceVersion\": \"\"\n    }}\n}}"
    )
}

fn write_yaml_list(out: &mut impl Write, nodes: usize, pods: usize) -> io::Result<()> {
    writeln!(out, "apiVersion: v1\nitems:")?;
    write_objects(nodes, pods, &yaml::format_list_item, &mut |item| out.write_all(item.as_bytes()))?;
    writeln!(out, "kind: List\nmetadata:\n  resourceVersion: \"\"")
}

/// Formats an object with the indentation that kubectl uses inside a list.
fn format_json_item(object: &Value) -> String {
    let mut bytes = Vec::new();
    let mut serializer = Serializer::with_formatter(&mut bytes, PrettyFormatter::with_indent(b"    "));
    serde::Serialize::serialize(object, &mut serializer).expect("a value is JSON");
    String::from_utf8(bytes).expect("JSON is UTF-8").replace('\n', "\n        ")
}

/// Writes all nodes, then all pods. For speed, each template is formatted once and the names are filled in afterwards.
fn write_objects(
    nodes: usize,
    pods: usize,
    format: &dyn Fn(&Value) -> String,
    write: &mut dyn FnMut(&str) -> io::Result<()>,
) -> io::Result<()> {
    let mut node: Value = serde_json::from_str(NODE_TEMPLATE).expect("the template is JSON");
    let image = |at: usize| {
        let name = format!("111122223333.dkr.ecr.eu-west-1.amazonaws.com/service-{at}");
        let digest = format!("{name}@sha256:{at:064x}");
        json!({ "names": [digest, format!("{name}:4.12.0")], "sizeBytes": 200_000_000 - at })
    };
    node["status"]["images"] = (0..40).map(image).collect();
    let node = format(&node);
    for at in 0..nodes {
        let (group, kind, milli, kib, pods) = NODE_GROUPS[at % NODE_GROUPS.len()];
        let zone = ["eu-west-1a", "eu-west-1b", "eu-west-1c"][at / NODE_GROUPS.len() % 3];
        let (name, uid) = (node_name(at), format!("{at:012x}"));
        let values = [("node", name.as_str()), ("uid", &uid), ("zone", zone), ("group", group), ("type", kind)];
        write(&fill_placeholders(&node, &[&values[..], &[("milli", milli), ("kib", kib), ("pods", pods)]].concat()))?;
    }
    let pod = format(&serde_json::from_str(POD_TEMPLATE).expect("the template is JSON"));
    for at in 0..pods {
        // A multiplicative hash varies the names deterministically.
        let mixed = (at as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 24;
        let app = at % DEPLOYMENT_COUNT;
        let (cpu, memory) = POD_REQUESTS[app % POD_REQUESTS.len()];
        let (id, uid) = (format!("{:05x}", mixed & 0xf_ffff), format!("{at:012x}"));
        let (name, hash) = (format!("service-{app}"), format!("{:09x}", app * 7_919_317));
        let (namespace, node) = (format!("team-{}", app % 25), node_name(at % nodes.max(1)));
        let values = [("app", name.as_str()), ("hash", &hash), ("id", &id), ("uid", &uid), ("namespace", &namespace)];
        write(&fill_placeholders(&pod, &[&values[..], &[("node", &node), ("cpu", cpu), ("memory", memory)]].concat()))?;
    }
    Ok(())
}

fn node_name(at: usize) -> String {
    format!("ip-10-{}-{}-{}.eu-west-1.compute.internal", at >> 16, at >> 8 & 255, at & 255)
}

/// Replaces each `@name@` placeholder in a text.
fn fill_placeholders(text: &str, values: &[(&str, &str)]) -> String {
    let mut parts = text.split('@');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    let mut is_name = true;
    for part in parts {
        match values.iter().find(|(name, _)| is_name && *name == part) {
            Some((_, value)) => {
                filled.push_str(value);
                is_name = false;
            }
            None => {
                if is_name {
                    filled.push('@');
                }
                filled.push_str(part);
                is_name = true;
            }
        }
    }
    filled
}
