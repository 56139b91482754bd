//! Describes a repository whose manifests must be rendered first: its layout, its roots, and where its cluster is defined.
//!
//! A root is a kustomization that no other includes, a path that Flux deploys, a helmfile, or a chart. Naming only the
//! first one that is found would lead users to audit a base, or Flux's own controllers, instead of their cluster.

use super::directory::{entries_of, is_skipped_directory, start_of};
use crate::read::terraform;
use crate::text::problem::{INVENTORY_FIELD, InputError};
use crate::text::source;
use crate::text::yaml::{Node, parse_documents};
use sim_eks::internal::{ListStyle, short_list};
use sim_kernel::internal::{CompactSort, SortedMap, SortedSet};
use std::path::{Component, Path, PathBuf};

/// The maximum number of files and directories that are examined.
const ENTRIES_MAX: usize = 50_000;
/// The maximum number of commands that are listed for each tool.
const COMMANDS_PER_TOOL_MAX: usize = 40;
const FILE_SIZE_MAX_MIB: u64 = 1;
pub(super) const KUSTOMIZATION_FILES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

/// Returns the inventory of the first directory among `paths` that has sources to render.
pub(crate) fn inventory_of_first_repository(paths: &[PathBuf]) -> Option<InputError> {
    let mut scanned = paths.iter().filter(|path| path.is_dir()).map(|path| (path, Repository::scan(path)));
    scanned.find(|(_, repository)| repository.has_sources()).map(|(path, repository)| repository.inventory(path))
}

/// What a directory tree holds.
#[derive(Default)]
pub(super) struct Repository {
    kustomizations: Vec<PathBuf>,
    /// The directories that a kustomization includes, and those that cannot be built alone.
    included: SortedSet<PathBuf>,
    /// Whether a kustomization reads a file outside its directory, which Kustomize refuses by default.
    reads_outer_files: bool,
    flux_paths: SortedSet<PathBuf>,
    has_argo_cd: bool,
    helmfiles: Vec<PathBuf>,
    /// Each chart, with its values files other than the default one.
    charts: Vec<(PathBuf, Vec<PathBuf>)>,
    eksctl_files: Vec<PathBuf>,
    /// The directories whose Terraform source defines an EKS cluster.
    terraform_clusters: SortedSet<PathBuf>,
    /// The directories with a provider or a backend, which only a root module has.
    terraform_roots: SortedSet<PathBuf>,
    /// The local modules that each directory calls.
    terraform_calls: SortedMap<PathBuf, Vec<PathBuf>>,
    /// The values files outside the charts.
    values_files: Vec<PathBuf>,
    /// The directories with manifests of workloads or routes, and such files beside a chart.
    manifests: SortedSet<PathBuf>,
    /// The tools whose programs cannot be rendered.
    programs: SortedSet<&'static str>,
}

impl Repository {
    pub fn scan(root: &Path) -> Repository {
        let (mut repository, mut pending, mut examined) = (Repository::default(), vec![root.to_owned()], 0);
        while let Some(directory) = pending.pop().filter(|_| examined < ENTRIES_MAX) {
            let mut entries = entries_of(&directory).unwrap_or_default();
            entries.compact_sort();
            examined += entries.len();
            if entries.iter().any(|path| path.ends_with("Chart.yaml")) {
                let beside = entries.iter().filter(|it| {
                    is_yaml(it) && start_of(it).contains("apiVersion:") && has_plain_manifests(&start_of(it))
                });
                repository.manifests.extend(beside.cloned());
                entries.retain(|path| is_values_file(path));
                let is_library = start_of(&directory.join("Chart.yaml")).contains("type: library");
                repository.charts.extend((!is_library).then_some((directory, entries)));
                continue;
            }
            for path in entries.into_iter().rev() {
                match path.is_dir() {
                    true => pending.extend((!is_skipped_directory(&path) && !path.is_symlink()).then_some(path)),
                    false => repository.add_file(root, &directory, path),
                }
            }
        }
        repository
    }

    fn add_file(&mut self, root: &Path, directory: &Path, path: PathBuf) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let text = || source::read(&path, FILE_SIZE_MAX_MIB, "text").unwrap_or_default();
        let documents = |text: &str| parse_documents(&path, text).map_or_else(|_| Vec::new(), |parsed| parsed.roots);
        match &*name {
            _ if KUSTOMIZATION_FILES.contains(&&*name) => {
                self.kustomizations.push(directory.to_owned());
                documents(&text()).iter().for_each(|document| self.add_kustomization(directory, document));
            }
            "helmfile.yaml" | "helmfile.yml" | "helmfile.yaml.gotmpl" => self.helmfiles.push(path),
            "cdk.json" => _ = self.programs.insert("AWS CDK"),
            "Pulumi.yaml" | "Pulumi.yml" => _ = self.programs.insert("Pulumi"),
            _ if terraform::is_source_file(&path) => {
                let text = text();
                if text.contains("\"aws_eks_cluster\"") || text.contains("terraform-aws-modules/eks/aws\"") {
                    self.terraform_clusters.insert(normalized(directory));
                }
                for line in text.lines().map(str::trim) {
                    let source = line
                        .strip_prefix("source")
                        .and_then(|rest| rest.split('"').nth(1))
                        .filter(|it| it.starts_with('.'));
                    let calls = self.terraform_calls.entry(normalized(directory)).or_default();
                    calls.extend(source.map(|source| normalized(&directory.join(source))));
                    let is_root = line.starts_with("provider \"aws\"") || line.starts_with("backend \"");
                    self.terraform_roots.extend(is_root.then(|| normalized(directory)));
                }
            }
            _ if is_yaml(&path) => {
                let start = start_of(&path);
                self.has_argo_cd |= start.contains("argoproj.io/") && start.contains("kind: Application");
                if start.contains("kustomize.toolkit.fluxcd.io/") {
                    documents(&text()).iter().for_each(|document| self.add_flux_path(root, document));
                } else if start.contains("eksctl.io/") && start.contains("ClusterConfig") {
                    self.eksctl_files.push(path);
                } else if has_plain_manifests(&text()) {
                    self.manifests.insert(directory.to_owned());
                } else if path.strip_prefix(root).is_ok_and(|it| it.to_string_lossy().contains("values"))
                    && !start.contains("\nkind:")
                {
                    self.values_files.push(path);
                }
            }
            _ => {}
        }
    }

    fn add_kustomization(&mut self, directory: &Path, document: &Node) {
        let lists = ["resources", "bases", "components"].into_iter().filter_map(|key| document.peek(key));
        let named = lists.flat_map(Node::items).filter_map(|(_, item)| item.text());
        for name in named {
            self.reads_outer_files |= name.starts_with("../") && directory.join(name).is_file();
            self.included.insert(normalized(&directory.join(name)));
        }
        if document.peek("kind").and_then(Node::text) == Some("Component") {
            self.included.insert(normalized(directory));
        }
    }

    fn add_flux_path(&mut self, root: &Path, document: &Node) {
        let is_kustomization = document.peek("kind").and_then(Node::text) == Some("Kustomization");
        let path = document.peek("spec").and_then(|spec| spec.peek("path")?.text()).filter(|_| is_kustomization);
        let path = path.map(|path| normalized(&root.join(path.trim_start_matches('/'))));
        self.flux_paths.extend(path.filter(|path| path.is_dir()));
    }

    /// Returns whether anything must be rendered, or is a program that cannot be.
    pub fn has_sources(&self) -> bool {
        !self.layout().is_empty()
    }

    fn layout(&self) -> Vec<&'static str> {
        let tools = [
            ("Flux", !self.flux_paths.is_empty()),
            ("Argo CD", self.has_argo_cd),
            ("Kustomize", !self.kustomizations.is_empty()),
            ("helmfile", !self.helmfiles.is_empty()),
            ("Helm", !self.charts.is_empty()),
            ("Terraform", !self.terraform_clusters.is_empty()),
        ];
        let used = tools.into_iter().filter(|(_, is_used)| *is_used).map(|(tool, _)| tool);
        used.chain(self.programs.iter().copied()).collect()
    }

    /// Returns the commands that render the roots, as one list for each tool.
    fn render_commands(&self) -> [Vec<String>; 3] {
        let is_root = |directory: &&PathBuf| {
            let directory = normalized(directory);
            // `flux-system` holds only Flux's controllers, and names the paths that it deploys.
            self.flux_paths.contains(&directory)
                || !self.included.contains(&directory) && !directory.ends_with("flux-system")
        };
        let mut roots: Vec<&PathBuf> = self.kustomizations.iter().filter(is_root).collect();
        // A base that nothing includes is not deployed either, unless Flux names it or there is nothing else.
        let is_base = |root: &PathBuf| {
            // Without a kustomization of its own, a Flux path includes all those below it.
            let deploys = |path: &PathBuf| {
                *path == normalized(root)
                    || normalized(root).starts_with(path)
                        && self.kustomizations.iter().all(|it| normalized(it) != *path)
            };
            root.iter().any(|part| part == "base" || part == "bases") && !self.flux_paths.iter().any(deploys)
        };
        if !roots.iter().all(|root| is_base(root)) {
            roots.retain(|root| !is_base(root));
        }
        roots.compact_sort_by_key(|root| (!root.to_string_lossy().contains("prod"), *root));
        let option = if self.reads_outer_files { " --load-restrictor LoadRestrictionsNone" } else { "" };
        let builds = roots.into_iter().map(|it| format!("kustomize build {}{option}", shown(it)));
        let helmfiles = self.helmfiles.iter().map(|file| format!("helmfile -f {} template", shown(file)));
        let template = |(chart, values): &(PathBuf, Vec<PathBuf>)| {
            // A chart without a path separator would be taken for the name of a repository's chart.
            let directory = shown_as_directory(chart);
            let command = format!("{}helm template {} {directory}", dependency_step(chart), release_name_for(chart));
            let each = values.iter().map(|file| format!("{command} -f {}", shown(file)));
            if values.is_empty() { vec![command.clone()] } else { each.collect() }
        };
        // A helmfile renders the charts below it, with their values.
        let has_helmfile =
            |chart: &Path| self.helmfiles.iter().filter_map(|it| it.parent()).any(|it| chart.starts_with(it));
        let charts = self.charts.iter().filter(|(chart, _)| !has_helmfile(chart));
        [builds.collect(), helmfiles.collect(), charts.flat_map(template).collect()]
    }

    /// Returns the root modules that define a cluster, themselves or in a module that they call.
    fn terraform_roots_with_cluster(&self) -> Vec<&PathBuf> {
        let is_called = |module: &PathBuf| self.terraform_calls.values().any(|calls| calls.contains(module));
        let defines_cluster = |root: &PathBuf| {
            let (mut pending, mut seen) = (vec![root], SortedSet::new());
            while let Some(module) = pending.pop() {
                pending.extend(self.terraform_calls.get(module).filter(|_| seen.insert(module)).into_iter().flatten());
            }
            seen.iter().any(|module| self.terraform_clusters.contains(*module))
        };
        self.terraform_roots.iter().filter(|root| !is_called(root) && defines_cluster(root)).collect()
    }

    /// Returns the error that lists what the directory `root` holds, and how to turn it into input.
    pub fn inventory(&self, root: &Path) -> InputError {
        let layout = short_list(self.layout(), usize::MAX, ListStyle::And);
        let mut lines = vec![format!("its {layout} sources cannot be read as they are")];
        lines.push("The surest input is the running cluster:".to_owned());
        lines.extend(["  ekssim snapshot -o prod/", "  ekssim audit -f prod/"].map(str::to_owned));
        // The files below a kustomization may be patches.
        let is_plain = |directory: &&PathBuf| !self.kustomizations.iter().any(|it| directory.starts_with(it));
        let is_sample = |directory: &PathBuf| {
            let mut parts = directory.strip_prefix(root).unwrap_or(directory).iter();
            parts.any(|part| ["test", "tests", "example", "examples"].iter().any(|it| part == *it))
        };
        let manifests = self
            .manifests
            .iter()
            .filter(is_plain)
            .filter(|it| !is_sample(it))
            .map(|it| format!("-f {}", shown(it)))
            .collect();
        let values = self.values_files.iter().filter(|file| self.helmfiles.is_empty() && !is_sample(file));
        let eksctl = self.eksctl_files.iter().map(|file| format!("-f {}", shown(file))).collect();
        let states = self
            .terraform_roots_with_cluster()
            .into_iter()
            .map(|it| format!("terraform -chdir={} show -json", shown(it)));
        for (heading, lists) in [
            (
                "Or render every root that runs in the cluster, with its values, and pass all of the output with -f:",
                self.render_commands().into(),
            ),
            (
                "These look like Helm values, without which a chart may lack its routes:",
                vec![values.map(|it| shown(it)).collect()],
            ),
            ("These have plain manifests:", vec![manifests]),
            ("These define a cluster:", vec![eksctl, states.collect()]),
        ] {
            lines.extend(lists.iter().any(|list: &Vec<String>| !list.is_empty()).then(|| heading.to_owned()));
            for list in lists {
                lines.extend(list.iter().take(COMMANDS_PER_TOOL_MAX).map(|command| format!("  {command}")));
                let more = list.len().saturating_sub(COMMANDS_PER_TOOL_MAX);
                lines.extend((more > 0).then(|| format!("  and {more} more like these")));
            }
        }
        InputError::new(root, 0, INVENTORY_FIELD, lines.join("\n"))
    }
}

/// Returns whether a text has a workload, a route or a release, and no template expressions.
fn has_plain_manifests(text: &str) -> bool {
    let others =
        ["Namespace", "Service", "Ingress", "Gateway", "HTTPProxy", "VirtualService", "Application", "HelmRelease"];
    let is_wanted = |kind: &str| terraform::is_workload_kind(kind) || kind.ends_with("Route") || others.contains(&kind);
    let kinds = || text.lines().filter_map(|line| line.strip_prefix("kind:")).map(str::trim);
    // Argo CD expands the expressions of an ApplicationSet itself.
    kinds().any(|kind| kind == "ApplicationSet") && !text.contains(".Values")
        || kinds().any(is_wanted)
            && !text
                .lines()
                .any(|line| line.contains("{{") && !line.starts_with("      ") || line.contains("{{ .Values"))
}

/// Returns the command that fetches the missing dependencies of a chart, followed by `&&`, or nothing.
fn dependency_step(chart: &Path) -> String {
    let text = |name: &str| source::read(&chart.join(name), FILE_SIZE_MAX_MIB, "text").unwrap_or_default();
    let has_repository = |line: &str| line.trim_start_matches([' ', '-']).starts_with("repository:");
    if !text("Chart.yaml").lines().chain(text("requirements.yaml").lines()).any(has_repository) {
        return String::new();
    }
    // With a lock file, `build` refuses a repository that has not been added.
    let verb = if text("Chart.lock").contains("repository: http") { "update" } else { "build" };
    format!("helm dependency {verb} {} >&2 && ", shown_as_directory(chart))
}

/// Returns the name of a chart, with only the characters that the name of a release may have.
fn release_name_for(chart: &Path) -> String {
    let text = source::read(&chart.join("Chart.yaml"), FILE_SIZE_MAX_MIB, "text").unwrap_or_default();
    let stated = text.lines().find_map(|line| line.strip_prefix("name:")?.split_whitespace().next());
    let name =
        stated.map_or_else(|| chart.file_name().unwrap_or_default().to_string_lossy(), Into::into).to_lowercase();
    let words: Vec<&str> =
        name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|it| !it.is_empty()).collect();
    if words.is_empty() { "release".to_owned() } else { words.join("-") }
}

fn is_values_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.contains("values") && name != "values.yaml" && is_yaml(path)
}

fn is_yaml(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "yaml" || extension == "yml")
}

/// Resolves `.` and `..` without asking the file system.
fn normalized(path: &Path) -> PathBuf {
    let mut parts: Vec<Component<'_>> = Vec::new();
    for part in path.components() {
        match (part, parts.last()) {
            (Component::CurDir, _) => {}
            (Component::ParentDir, Some(Component::Normal(_))) => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    if parts.is_empty() { PathBuf::from(".") } else { parts.into_iter().collect() }
}

fn shown(path: &Path) -> String {
    shell_word(&normalized(path))
}

fn shown_as_directory(path: &Path) -> String {
    shell_word(&Path::new(".").join(normalized(path)))
}

/// Returns a path as one word of a shell command on one line.
fn shell_word(path: &Path) -> String {
    let text = path.to_string_lossy().replace(char::is_control, "?");
    match text.chars().all(|letter| letter.is_alphanumeric() || "/._-+@".contains(letter)) {
        true => text,
        false => format!("'{}'", text.replace('\'', "'\\''")),
    }
}
