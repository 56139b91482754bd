//! Tests how every command reads a directory. `tests/rendering/` does so with the real Helm and kubectl.

#[cfg(unix)]
mod boundary;
mod changes;
mod cluster_itself;
mod environments;
mod files;
#[cfg(unix)]
mod guards;
mod joined_roots;
mod library;
mod pairing;
#[cfg(unix)]
mod rendering;
mod stated;
mod terraform;
mod unread_input;

use crate::support::{TestDir, capture_output};
use serde_json::Value;

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}\n\
    vpc: {nat: {gateway: HighlyAvailable}}\nmanagedNodeGroups: [{name: general, instanceType: m6i.large, desiredCapacity: 3}]\n";
const AUDIT: &str = "audit --no-fixes --replications 1";
const DIFF: &str = "diff --scenario zone-outage --replications 2";

/// Returns a Deployment in the namespace `shop`, with its Service. With three replicas, it passes an audit.
fn workload(name: &str, replicas: u32) -> String {
    format!(
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}, namespace: shop}}\nspec:\n  replicas: {replicas}\n  \
         selector: {{matchLabels: {{app: {name}}}}}\n  template:\n    metadata: {{labels: {{app: {name}}}}}\n    spec:\n      \
         containers: [{{name: app, image: example/{name}:1, resources: {{requests: {{cpu: 100m}}}}}}]\n---\n\
         {{apiVersion: v1, kind: Service, metadata: {{name: {name}, namespace: shop}}, spec: {{selector: {{app: {name}}}, ports: [{{port: 80}}]}}}}\n"
    )
}

struct Repository(TestDir);

impl Repository {
    fn of(files: &[(&str, &str)]) -> Repository {
        let repository = Repository(TestDir::new());
        repository.write_in("", files);
        repository
    }

    fn write_in(&self, directory: &str, files: &[(&str, &str)]) {
        for (path, text) in files {
            let path = self.0.path().join(directory).join(path);
            std::fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
            std::fs::write(path, text).expect("a file");
        }
    }

    /// Runs a command that finds only the tools in `.tools`.
    fn run(&self, line: &str) -> (i32, String, String) {
        let mut command = self.0.ekssim(line);
        command.env("PATH", self.0.path().join(".tools"));
        capture_output(command)
    }

    fn json(&self, line: &str) -> Value {
        let (_, out, err) = self.run(&format!("{line} --format json"));
        serde_json::from_str(&out).unwrap_or_else(|_| panic!("{line}: {err}"))
    }

    fn verdict(&self, line: &str) -> Value {
        self.json(line)["verdict"].take()
    }

    /// Returns the first word of the answer, for a command whose JSON has no verdict at its top level.
    fn first_word(&self, line: &str) -> String {
        self.text(&format!("{line} --brief")).split_whitespace().next().unwrap_or_default().to_owned()
    }

    /// Returns the kinds of the diagnostics that keep a verdict from being MET.
    fn unjudged(&self, arguments: &str) -> Vec<String> {
        let checked = self.json(&format!("check {arguments}"));
        let all = checked["diagnostics"].as_array().expect("a list").iter();
        all.filter(|it| it["effect"] == "unjudged").map(|it| it["kind"].as_str().expect("a name").to_owned()).collect()
    }

    /// Returns the names in the list of environments that an unknown name prints.
    fn environments(&self) -> Vec<String> {
        let (_, _, errors) = self.run("check . --env=absent");
        let names = errors.lines().skip(1).filter_map(|line| line.split_once("--env")?.1[1..].split(' ').next());
        names.map(str::to_owned).collect()
    }

    /// Returns each `replicas` line of the imported scenario.
    fn replicas(&self, arguments: &str) -> Vec<String> {
        let (code, out, err) = self.run(&format!("import -R -f {arguments}"));
        assert_eq!(code, 0, "{err}");
        out.lines().filter_map(|line| line.strip_prefix("replicas = ")).map(str::to_owned).collect()
    }
}
