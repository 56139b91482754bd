//! Stores complete copies of the user's Kubernetes objects, from which patches are generated. A normal import keeps
//! only the fields that the simulation needs.

pub(crate) mod value;

use crate::tables::tree::Line;
use crate::text::yaml::Node;
use sim_kernel::SortedMap;
use std::cmp::Ordering;
use std::fmt::Debug;
use std::panic::RefUnwindSafe;
use std::path::PathBuf;
use std::sync::Arc;
use value::Value;

/// The complete Kubernetes objects in the input files. See [`crate::import_with_manifests`].
#[derive(Clone, Debug, Default)]
pub struct Manifests {
    pub(crate) objects: Vec<Manifest>,
    /// The 1-based numbers of the files that contain Kubernetes objects.
    file_numbers: Vec<u32>,
}

/// A Kubernetes object and the input line on which it starts.
#[derive(Clone, Debug)]
pub(crate) struct Manifest {
    pub(crate) line: Line,
    pub(crate) object: Value,
    /// The path in the `# Source:` comment that Helm wrote above the object, such as `shop/templates/web.yaml`.
    pub(crate) helm_template: Option<String>,
    /// The chart or kustomization from which ekssim rendered the object.
    pub(crate) rendered_from: Option<Arc<RenderedSource>>,
}

/// A release of a chart, or a kustomization.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RenderedSource {
    /// The path of `file` in its directory argument.
    pub name: String,
    /// The file that its owner edits: the kustomization, or the strongest values.
    pub file: PathBuf,
    /// The path of the chart or kustomization in its directory argument.
    pub directory: String,
    /// The name of the Helm release.
    pub release: Option<String>,
    pub chart: Option<RenderedChart>,
}

/// A release that can be rendered again. It takes no part in comparisons, because the other fields identify it.
#[derive(Clone, Debug)]
pub(crate) struct RenderedChart(pub Arc<dyn ChartRelease>);

impl PartialEq for RenderedChart {
    fn eq(&self, _: &RenderedChart) -> bool {
        true
    }
}

impl Eq for RenderedChart {}

impl PartialOrd for RenderedChart {
    fn partial_cmp(&self, other: &RenderedChart) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for RenderedChart {
    fn cmp(&self, _: &RenderedChart) -> Ordering {
        Ordering::Equal
    }
}

/// What a patch needs of a chart and its values.
pub(crate) trait ChartRelease: Debug + Send + Sync + RefUnwindSafe {
    /// Returns the objects of the release once `values` are merged into its strongest values; `None` if Helm fails.
    fn render_with(&self, values: &Value) -> Option<Vec<Value>>;
    /// Returns the values of the chart, its subcharts and the release. A key that only a template has is null.
    fn known_values(&self) -> Value;
    /// Returns where the owner keeps the strongest values, unless an edit there would reach beyond the environment.
    fn own_values(&self) -> Option<ValuesPlace>;
    /// Returns the keys that `--set` gives the release, and that no values can override.
    fn set_keys(&self) -> Vec<String>;
    /// Returns the files that decide the output.
    fn files(&self) -> Vec<PathBuf>;
}

/// The text that holds the values of a release.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ValuesPlace {
    File(PathBuf),
    /// A field of an Argo CD or Flux object. A number in `path` is an index in a list.
    Object {
        file: Option<PathBuf>,
        kind: String,
        name: String,
        path: Vec<String>,
    },
}

/// Sets the `helm_template` of the manifests that were read from `text`, which is the file with the number `file`.
pub(crate) fn record_helm_templates(manifests: &mut [Manifest], file: u32, text: &str) {
    // The template that applies from each of these lines on. A document without a comment has none.
    let mut starts: Vec<(u32, Option<&str>)> = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        match line.strip_prefix("# Source: ") {
            Some(path) => starts.push((number, Some(path.trim()).filter(|path| path.contains("/templates/")))),
            None if line.starts_with("---") => starts.push((number, None)),
            None => {}
        }
    }
    for manifest in manifests.iter_mut().rev().take_while(|manifest| manifest.line.file == file) {
        let earlier = &starts[..starts.partition_point(|(number, _)| *number <= manifest.line.number)];
        manifest.helm_template = earlier.last().and_then(|(_, path)| *path).map(str::to_owned);
    }
}

impl Manifest {
    /// Copies a Kubernetes object from a parsed input file. Returns `None` if the document has no `kind`, as with AWS
    /// CLI output.
    pub(crate) fn new(file: u32, node: &Node) -> Option<Manifest> {
        node.peek("kind")?;
        let mut object = Value::from(node);
        // `managedFields` and the `last-applied-configuration` annotation only repeat the object's fields. The
        // annotation would also repeat any secret values.
        object.remove(&["metadata", "managedFields"]);
        object.remove(&["metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration"]);
        Some(Manifest {
            line: Line { file, ..Line::from(node.line) },
            object,
            helm_template: None,
            rendered_from: None,
        })
    }
}

impl Manifests {
    /// Collects the objects and removes duplicates, which Kustomize would reject. If an object is defined twice, the
    /// last definition wins, as with `kubectl apply`.
    pub(crate) fn new(all: Vec<Manifest>) -> Manifests {
        let mut files: Vec<u32> = all.iter().map(|manifest| manifest.line.file).collect();
        files.dedup();
        let identity = |manifest: &Manifest| {
            let object = &manifest.object;
            [object.api_group(), object.kind(), object.namespace(), object.name()].map(str::to_owned)
        };
        let last: SortedMap<_, usize> = all.iter().map(identity).zip(0..).collect();
        let is_kept = |(index, manifest): &(usize, Manifest)| {
            manifest.object.name().is_empty() || last[&identity(manifest)] == *index
        };
        Manifests {
            objects: all.into_iter().enumerate().filter(is_kept).map(|(_, manifest)| manifest).collect(),
            file_numbers: files,
        }
    }

    /// Whether the input file at `index` in [`crate::Imported::files`] contains at least one Kubernetes object.
    pub fn are_in_file(&self, index: usize) -> bool {
        self.file_numbers.iter().any(|file| *file as usize == index + 1)
    }
}

/// Accessors for the parts of a Kubernetes object.
impl Value {
    pub fn kind(&self) -> &str {
        self.get("kind").text()
    }

    /// Returns the API group, which is empty for the core group.
    pub fn api_group(&self) -> &str {
        self.get("apiVersion").text().split_once('/').map_or("", |(group, _)| group)
    }

    pub fn name(&self) -> &str {
        self.at_path(&["metadata", "name"]).text()
    }

    /// Returns the object's namespace. An object without a namespace is in `default`, as the importer and Kustomize
    /// also assume.
    pub fn namespace(&self) -> &str {
        Some(self.at_path(&["metadata", "namespace"]).text()).filter(|name| !name.is_empty()).unwrap_or("default")
    }

    /// Whether a controller owns the object. Such a controller would undo a patch to the object.
    pub fn has_controller_owner(&self) -> bool {
        self.at_path(&["metadata", "ownerReferences"])
            .items()
            .iter()
            .any(|owner| owner.get("controller").text() == "true")
    }

    /// Whether the object is a Helm or Argo CD hook, which runs only during a release or a test.
    pub fn is_hook(&self) -> bool {
        ["helm.sh/hook", "argocd.argoproj.io/hook"]
            .iter()
            .any(|key| self.at_path(&["metadata", "annotations", key]).exists())
    }

    /// Returns the labels of a pod, or of a workload's pod template.
    pub fn pod_labels(&self) -> &Value {
        match self.kind() {
            "Pod" => self.at_path(&["metadata", "labels"]),
            "CronJob" => self.at_path(&["spec", "jobTemplate", "spec", "template", "metadata", "labels"]),
            _ => self.at_path(&["spec", "template", "metadata", "labels"]),
        }
    }

    /// Whether this map of labels contains every label in `required`.
    pub fn has_labels(&self, required: &Value) -> bool {
        required.entries().iter().all(|(key, value)| self.get(key).exists() && self.get(key).text() == value.text())
    }

    /// Whether this label selector matches `labels`.
    pub fn selects(&self, labels: &Value) -> bool {
        let is_met = |expression: &Value| {
            let label = labels.get(expression.get("key").text());
            let is_listed =
                label.exists() && expression.get("values").items().iter().any(|it| it.text() == label.text());
            match expression.get("operator").text() {
                "In" => is_listed,
                "NotIn" => !is_listed,
                "Exists" => label.exists(),
                _ => !label.exists(),
            }
        };
        self.exists()
            && labels.has_labels(self.get("matchLabels"))
            && self.get("matchExpressions").items().iter().all(is_met)
    }
}
