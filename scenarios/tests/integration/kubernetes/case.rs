//! Reads a differential test case, and the outcomes that were recorded for the case on real Kubernetes. For the
//! recordings, `tests/kubernetes/case.py` builds the same Kubernetes objects as this module.

use super::yaml;
use flate2::read::GzDecoder;
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};
use std::{fs, io};

fn test_data_path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/kubernetes").join(relative)
}

fn read(relative: &str) -> String {
    fs::read_to_string(test_data_path(relative)).unwrap_or_else(|error| panic!("{relative}: {error}"))
}

/// Returns the sorted names of all cases.
pub fn case_names() -> Vec<String> {
    let files =
        fs::read_dir(test_data_path("cases")).expect("the cases").map(|entry| entry.expect("a file").file_name());
    let mut names: Vec<String> =
        files.filter_map(|file| Some(file.to_str()?.strip_suffix(".yaml")?.to_owned())).collect();
    names.sort();
    names
}

pub fn expect_str(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("expected a string, found {value}"))
}

pub struct Case {
    name: String,
    /// The first YAML document of the case file. It lists the nodes, the steps to perform, and the values to compare.
    header: Value,
    pub manifests: Vec<Value>,
    /// The outcomes on real Kubernetes, one for each time that the case was run there.
    pub recorded_outcomes: Vec<Value>,
}

impl Case {
    pub fn read(name: &str) -> Case {
        let mut manifests = yaml::parse_documents(&read(&format!("cases/{name}.yaml")));
        let header = manifests.remove(0);
        let recordings = serde_json::from_str(&read(&format!("cases/{name}.real.json"))).expect("a list of outcomes");
        Case { name: name.to_owned(), header, manifests, recorded_outcomes: recordings }
    }

    pub fn compared_keys(&self) -> impl Iterator<Item = &str> {
        self.header["compare"].as_array().expect("a list of values to compare").iter().map(expect_str)
    }

    /// Returns how far a simulated count may be outside the range of the counts recorded on real Kubernetes.
    pub fn tolerance(&self) -> f64 {
        self.header["slack"].as_f64().unwrap_or(0.0)
    }

    /// Returns one zone letter for each node in a node group. For example, `aab` means two nodes in zone a and one in
    /// zone b.
    pub fn node_zone_letters(&self, group: &str) -> &str {
        expect_str(&self.header["nodes"][group]["zones"])
    }

    pub fn has_zone(&self, zone: char) -> bool {
        self.node_groups().keys().any(|group| self.node_zone_letters(group).contains(zone))
    }

    /// Returns the Kubernetes objects to import, as JSON, and the steps to simulate.
    ///
    /// A `dump` step saves the objects of the real cluster during the recording. If the case has such a step, this
    /// function returns the saved objects and only the steps after the dump.
    pub fn objects_and_steps(&self) -> (String, &[Value]) {
        let steps = self.header["steps"].as_array().map_or(&[][..], Vec::as_slice);
        if let Some(index) = steps.iter().position(|step| step[0] == "dump") {
            let file =
                fs::File::open(test_data_path(&format!("cases/{}.dump.json.gz", self.name))).expect("a recorded dump");
            return (io::read_to_string(GzDecoder::new(file)).expect("compressed JSON"), &steps[index + 1..]);
        }
        let mut add_ons = yaml::parse_documents(&read("cluster.yaml"));
        let cluster = add_ons.remove(0);
        let mut nodes = Vec::new();
        for (name, group) in self.node_groups() {
            let zones = self.node_zone_letters(name).chars().enumerate();
            nodes.extend(zones.map(|(index, zone)| node(&cluster, name, group, index, zone)));
        }
        let items = [nodes, add_ons, self.manifests.clone()].concat();
        (format!("{:#}", json!({"apiVersion": "v1", "kind": "List", "items": items})), steps)
    }

    fn node_groups(&self) -> &Map<String, Value> {
        self.header["nodes"].as_object().expect("node groups by name")
    }
}

fn node(cluster: &Value, group_name: &str, group: &Value, index: usize, zone: char) -> Value {
    let name = format!("{group_name}-{index}");
    let zone = format!("{}{zone}", expect_str(&cluster["region"]));
    let instance_type = group["type"].as_str().unwrap_or("m5.xlarge");
    let node_labels = json!({
        "kubernetes.io/hostname": name,
        "topology.kubernetes.io/zone": zone,
        "eks.amazonaws.com/nodegroup": group_name,
        "node.kubernetes.io/instance-type": instance_type,
        "topology.ebs.csi.aws.com/zone": zone,
    });
    let layers = [&cluster["labels"], &node_labels, &group["labels"]];
    let labels: Map<String, Value> = layers.into_iter().filter_map(Value::as_object).flat_map(Map::clone).collect();
    let taints = group["taints"].as_array().cloned().unwrap_or_default();
    let allocatable = &cluster["allocatable"][instance_type];
    json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name, "labels": labels},
        "spec": {"taints": taints, "unschedulable": group["cordoned"] == true},
        "status": {
            "capacity": allocatable,
            "allocatable": allocatable,
            "nodeInfo": {"kubeletVersion": cluster["kubeletVersion"]},
        },
    })
}
