//! Finds the releases whose workloads are not in the input.
//!
//! A release is an object whose manifests a controller renders in the cluster, such as a Flux HelmRelease or an Argo CD
//! Application. It counts as read if its rendered objects are in the input too, or if it comes from a running cluster
//! together with that cluster's workloads, or if [`super::repository`] has found its sources.
//! An Application of plain manifests counts as read with its whole directory.

use super::repository::{Found, walk};
use crate::tables::diagnostics::{Diagnostics, MissingChart, UnrenderedSource};
use crate::tables::tree::Line;
use crate::text::yaml::Node;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::spec::Spec;
use sim_kernel::{SortedMap, SortedSet};
use std::path::{Path, PathBuf};

const ARGO_CD_RENDER_COMMAND: &str = "helm template CHART, kustomize build PATH or argocd app manifests NAME";
const HELM_RENDER_COMMAND: &str = "helm template RELEASE CHART -f VALUES";
pub(super) const TERRAFORM_KIND: &str = "helm_release";

/// The API group and the kind of each kind of release, with the command that renders it locally.
const RELEASE_KINDS: [(&str, &str, &str); 6] = [
    ("argoproj.io", "Application", ARGO_CD_RENDER_COMMAND),
    ("argoproj.io", "ApplicationSet", ARGO_CD_RENDER_COMMAND),
    ("helm.toolkit.fluxcd.io", "HelmRelease", HELM_RENDER_COMMAND),
    ("helm.cattle.io", "HelmChart", HELM_RENDER_COMMAND),
    ("kustomize.toolkit.fluxcd.io", "Kustomization", "kustomize build PATH"),
    ("fleet.cattle.io", "GitRepo", HELM_RENDER_COMMAND),
];

const WORKLOAD_KINDS: [&str; 8] =
    ["Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob", "Rollout", "ReplicaSet", "Pod"];
/// The labels and annotations in which Helm, Flux, Argo CD and charts name the release of an object, the most specific
/// first. Charts also put `release` on objects that another release should pick up.
const RELEASE_NAME_KEYS: [&str; 6] = [
    "meta.helm.sh/release-name",
    "helm.toolkit.fluxcd.io/name",
    "argocd.argoproj.io/tracking-id",
    "argocd.argoproj.io/instance",
    "app.kubernetes.io/instance",
    "release",
];
/// The labels that show that a chart rendered an object. A chart of CRDs or roles has no workload.
const CHART_LABELS: [&str; 2] = ["helm.sh/chart", "heritage"];
/// The only label that names a Flux Kustomization. Flux's own controllers have the instance label `flux-system`, which
/// is also the name of the Kustomization that deploys everything else.
const KUSTOMIZATION_LABEL: &str = "kustomize.toolkit.fluxcd.io/name";

/// Returns the command that renders a release, or `None` if `object` is not one.
pub(crate) fn render_command(object: &Node) -> Option<&'static str> {
    let (group, _) = text_at(object, &["apiVersion"])?.split_once('/')?;
    let kind = text_at(object, &["kind"])?;
    RELEASE_KINDS.iter().find(|known| (known.0, known.1) == (group, kind)).map(|known| known.2)
}

/// Returns what identifies a release among the resolved ones. `object` has its kind and name. Terraform gives a release no
/// name of its own, so its `namespace` counts too.
pub(super) fn release_key((kind, name): &(String, String), namespace: Option<&str>) -> (String, String) {
    let name = if kind == TERRAFORM_KIND { format!("{}/{name}", namespace.unwrap_or("default")) } else { name.clone() };
    (kind.clone(), name)
}

/// The releases of the input, and the releases that its other objects belong to.
#[derive(Default)]
pub(crate) struct Releases {
    releases: Vec<Release>,
    /// The objects that name a release.
    members: Vec<Member>,
    rendered_kustomizations: SortedSet<String>,
    has_live_workloads: bool,
    /// The numbers of the files that have objects in each namespace, or in none.
    files_by_namespace: SortedMap<Option<String>, SortedSet<u32>>,
}

struct Member {
    file: u32,
    release: String,
    /// `helm template` may write none.
    namespace: Option<String>,
    is_from_helm: bool,
}

pub(crate) struct Release {
    kind: String,
    /// `namespace/name`, or only the name.
    full_name: String,
    /// The names that its objects can have in their labels. The first is the release object's own.
    names: Vec<String>,
    /// The namespace of its objects, if it names one.
    target_namespace: Option<String>,
    /// The directory of plain manifests that an Argo CD Application deploys, within its repository.
    directory: Option<PathBuf>,
    is_live: bool,
    command: &'static str,
    line: Line,
}

impl Releases {
    /// Records an object of the input, and returns whether it is a release.
    pub fn record_object(&mut self, file: u32, object: &Node) -> bool {
        let namespace = text_at(object, &["metadata", "namespace"]).map(str::to_owned);
        self.files_by_namespace.entry(namespace).or_default().insert(file);
        let command = render_command(object);
        match command {
            Some(command) => self.releases.push(Release::of(object, command, Line { file, ..Line::from(object.line) })),
            None => self.record_rendered_object(file, object),
        }
        command.is_some()
    }

    pub fn extend(&mut self, releases: Vec<Release>) {
        self.releases.extend(releases);
    }

    fn record_rendered_object(&mut self, file: u32, object: &Node) {
        let label = |key| text_at(object, &["metadata", "labels", key]);
        let annotation = |key| text_at(object, &["metadata", "annotations", key]);
        let is_workload = text_at(object, &["kind"]).is_some_and(|kind| WORKLOAD_KINDS.contains(&kind));
        self.has_live_workloads |= is_workload && is_live(object);
        self.rendered_kustomizations.extend(label(KUSTOMIZATION_LABEL).filter(|_| is_workload).map(str::to_owned));
        if !is_workload && CHART_LABELS.iter().all(|key| label(key).is_none()) {
            return;
        }
        let labeled = RELEASE_NAME_KEYS.iter().find_map(|key| label(key).or_else(|| annotation(key)));
        // Many charts of a single workload give it the name of the release, and no standard label.
        let own_name = text_at(object, &["metadata", "name"]).filter(|_| is_workload);
        if let Some(name) = labeled.and_then(|name| name.split(':').next()).or(own_name) {
            let namespace = text_at(object, &["metadata", "namespace"]).map(str::to_owned);
            let is_from_helm =
                label("helm.sh/chart").is_some() || label("app.kubernetes.io/managed-by") == Some("Helm");
            self.members.push(Member { file, release: name.to_owned(), namespace, is_from_helm });
        }
    }

    /// Returns the directory among those of `files` that has the path of a release, and objects that fit its namespace.
    fn directory_of<'f>(&self, release: &Release, files: &'f [PathBuf]) -> Option<&'f Path> {
        let (suffix, target) =
            (release.directory.as_ref().filter(|it| it.file_name().is_some())?, &release.target_namespace);
        let has_objects_in = |directory: &Path, numbers: &SortedSet<u32>| {
            numbers
                .iter()
                .filter_map(|it| files.get((*it as usize).checked_sub(1)?))
                .any(|file| file.starts_with(directory))
        };
        let directory = files.iter().filter_map(|file| file.parent()).find(|it| it.ends_with(suffix))?;
        let stated = self
            .files_by_namespace
            .iter()
            .filter(|(namespace, numbers)| namespace.is_some() && has_objects_in(directory, numbers));
        let stated: Vec<_> = stated.map(|(namespace, _)| namespace).collect();
        // Many repositories have a directory such as `k8s`, so one name alone is no evidence.
        let is_distinctive = suffix.iter().filter(|part| *part != ".").count() > 1;
        (stated.contains(&target) || is_distinctive && (target.is_none() || stated.is_empty())).then_some(directory)
    }

    /// Returns the releases that are not read. The objects of one name and namespace account for one release.
    fn unread(&self, files: &[PathBuf], resolved: &SortedSet<(String, String)>) -> Vec<&Release> {
        let mut unclaimed: SortedMap<String, SortedSet<Option<String>>> = SortedMap::new();
        for member in &self.members {
            unclaimed.entry(member.release.clone()).or_default().insert(member.namespace.clone());
        }
        // A chart may leave out the namespace of only some objects.
        unclaimed.values_mut().filter(|namespaces| namespaces.len() > 1).for_each(|it| _ = it.remove(&None));
        let mut seen = SortedSet::new();
        let mut unread: Vec<&Release> =
            self.releases.iter().filter(|it| seen.insert((&it.kind, &it.full_name))).collect();
        unread.retain(|release| match release.kind.as_str() {
            _ if resolved.contains(&release.key()) => false,
            _ if release.is_live && self.has_live_workloads => false,
            "Kustomization" => !release.names.iter().any(|name| self.rendered_kustomizations.contains(name)),
            _ => true,
        });
        let mut claimed = SortedSet::new();
        unread.retain(|it| {
            !self.directory_of(it, files).is_some_and(|path| is_read_in_full(path, files) && claimed.insert(path))
        });
        for is_exact in [true, false] {
            // An ApplicationSet or a GitRepo generates many releases, so one rendered object says little.
            unread.retain(|release| {
                let target = &release.target_namespace;
                let fits = |it: &&Option<String>| *it == target || !is_exact && (it.is_none() || target.is_none());
                let claim = |name: &String| {
                    let Some(namespaces) = unclaimed.get_mut(name) else { return false };
                    namespaces.iter().find(fits).cloned().is_some_and(|namespace| namespaces.remove(&namespace))
                };
                ["Kustomization", "ApplicationSet", "GitRepo"].contains(&release.kind.as_str())
                    || !release.names.iter().any(claim)
            });
        }
        unread
    }

    /// Adds a warning for each release that is not read.
    pub fn warn_of_unrendered(&mut self, files: &[PathBuf], diagnostics: &mut Diagnostics) {
        let folder = &mut diagnostics.folder;
        // What ekssim has rendered without a release lacks that release's values.
        let own_files: SortedSet<u32> = folder.rendered_files.iter().map(|(file, _)| *file).collect();
        self.members.retain(|member| !own_files.contains(&member.file));
        let has_objects = |name: &String| self.members.iter().any(|it| it.is_from_helm && it.release == *name);
        folder.unrendered.retain(|it| !it.release.as_ref().is_some_and(has_objects));
        for UnrenderedSource { kind, name, text, command, .. } in &folder.unrendered {
            let subject = format!("{}{kind} {name}", Spec::UNRENDERED_FIELD_PREFIX);
            let diagnostic = Diagnostic::new(DiagnosticKind::Unrendered, "", subject, text);
            folder.diagnostics.push(Diagnostic { commands: Vec::from_iter(command.clone()), ..diagnostic });
        }
        // Terraform source may release charts although other input describes the cluster.
        for MissingChart { object: (kind, name), namespace, .. } in &folder.missing_charts {
            if kind == TERRAFORM_KIND {
                self.releases.push(Release::of_terraform(name, namespace.as_deref(), Line::default()));
            }
        }
        for release @ Release { kind, full_name, command, line, .. } in self.unread(files, &folder.resolved_releases) {
            let subject = format!("{}{kind} {full_name}", Spec::UNRENDERED_FIELD_PREFIX);
            let missing = folder
                .missing_charts
                .iter()
                .filter(|it| release_key(&it.object, it.namespace.as_deref()) == release.key());
            let commands = Vec::from_iter(SortedSet::from_iter(missing.map(|it| it.pull_command.clone())));
            let text = match &commands[..] {
                [] => format!(
                    "its workloads are not in the input; render them with {command}, and pass the output to -f. If they \
                     are there, add --set rendered=NAME"
                ),
                _ => format!("its workloads are not in the input. To read them, run {}", commands.join(" && ")),
            };
            let diagnostic = Diagnostic { commands, ..Diagnostic::new(DiagnosticKind::Unrendered, "", subject, text) };
            match *line == Line::default() {
                true => folder.diagnostics.push(diagnostic),
                false => diagnostics.warnings.push((*line, diagnostic)),
            }
        }
    }
}

impl Release {
    /// Returns a `helm_release`. Terraform describes the running cluster, so a snapshot has its workloads.
    pub fn of_terraform(name: &str, namespace: Option<&str>, line: Line) -> Release {
        Release {
            kind: TERRAFORM_KIND.to_owned(),
            full_name: format!("{}/{name}", namespace.unwrap_or("default")),
            names: vec![name.to_owned()],
            target_namespace: namespace.map(str::to_owned),
            directory: None,
            is_live: true,
            command: "helm get manifest RELEASE",
            line,
        }
    }

    fn key(&self) -> (String, String) {
        release_key(&(self.kind.clone(), self.names[0].clone()), self.target_namespace.as_deref())
    }

    fn of(object: &Node, command: &'static str, line: Line) -> Release {
        let text = |path: &[&str]| text_at(object, path);
        let (kind, name) = (text(&["kind"]).unwrap_or_default(), text(&["metadata", "name"]).unwrap_or("?"));
        let (namespace, target) = (text(&["metadata", "namespace"]), text(&["spec", "targetNamespace"]));
        let given = [text(&["spec", "releaseName"]), text(&["spec", "source", "helm", "releaseName"])];
        let mut names: Vec<String> = [Some(name)].into_iter().chain(given).flatten().map(str::to_owned).collect();
        // Flux's default release name.
        names.extend(target.filter(|_| kind == "HelmRelease").map(|target| format!("{target}-{name}")));
        let target_namespace = match kind {
            "HelmRelease" => target.or(namespace),
            _ => target.or(text(&["spec", "destination", "namespace"])),
        };
        let source = object.peek("spec").and_then(|spec| spec.peek("source"));
        let is_plain =
            source.is_some_and(|it| ["helm", "kustomize", "plugin"].iter().all(|tool| it.peek(tool).is_none()));
        Release {
            kind: kind.to_owned(),
            full_name: namespace.map_or_else(|| name.to_owned(), |namespace| format!("{namespace}/{name}")),
            names,
            target_namespace: target_namespace.map(str::to_owned),
            directory: text(&["spec", "source", "path"])
                .filter(|_| kind == "Application" && is_plain)
                .map(|path| path.trim_start_matches('.').trim_matches('/').into()),
            is_live: is_live(object),
            command,
            line,
        }
    }
}

/// Returns whether `files` hold every manifest of a directory, at any depth. A chart's or a kustomization's own file is
/// never among them.
fn is_read_in_full(directory: &Path, files: &[PathBuf]) -> bool {
    let mut is_read = true;
    let was_followed = |link: &Path| files.iter().any(|file| file.starts_with(link));
    walk(directory, &was_followed, &mut |path, found| {
        let is_manifest =
            path.extension().is_some_and(|it| ["yaml", "yml", "json", "jsonnet"].iter().any(|known| it == *known));
        is_read &= matches!(found, Found::Directory) || !is_manifest || files.iter().any(|file| file == path);
        is_read
    });
    is_read
}

/// Returns whether an object was read from an API server.
pub(crate) fn is_live(object: &Node) -> bool {
    ["uid", "resourceVersion", "creationTimestamp"].iter().any(|key| text_at(object, &["metadata", key]).is_some())
        || text_at(object, &["status", "phase"]).is_some()
}

/// Returns the text at a path, without marking it as read.
fn text_at<'a>(object: &'a Node, path: &[&str]) -> Option<&'a str> {
    let node = path.iter().try_fold(object, |node, key| node.peek(key))?;
    node.text().filter(|_| !node.is_null())
}
