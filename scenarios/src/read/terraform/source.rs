//! Turns Terraform source into the root module that a state would have, so that the same translators read it.
//!
//! `ekssim-terraform` evaluates the attributes of the allow-list. [`attributes`] gives them the provider's types, [`gaps`]
//! decides which unknown values matter, [`chart_releases`] finds the releases that can be rendered, and [`comparison`]
//! prepares two checkouts for `diff`. What source omits has the provider's default.
//!
//! The IDs in the resulting state are made up. Sensitive strings are replaced when their variable is read, instead of
//! being tracked.
//!
//! If the source gives no valid cluster, the workloads are judged without it.

mod attributes;
mod chart_releases;
pub(super) mod comparison;
mod gaps;
mod nat_addresses;
#[cfg(test)]
mod tests;

use super::allow_list::{schema_of_type, schema_of_unsimulated_type};
use super::helm_releases;
use super::parser::PlanOrState;
use super::resources::{Resource, ResourceMode};
use crate::known::catalogue;
use crate::text::source;
pub(crate) use chart_releases::{ChartAddress, ChartValues, HelmRelease};
pub use ekssim_terraform::Assignment as TerraformAssignment;
use ekssim_terraform::{
    Evaluation, Host, Inputs, Position, Root, STACK_BYTES, Sources, StateNames, evaluate, is_configuration_file,
};
pub(crate) use gaps::{SourceGap, path_without_secrets, suggests_secret};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::SettingGroup;
use sim_kernel::Digest;
use std::path::{Path, PathBuf};

const FILE_MIB_MAX: u64 = 2;
/// The starts of the types that a root module without a cluster can add to the cluster of another.
const ADD_ON_TYPES: [&str; 6] =
    ["aws_eks_node_group", "aws_eks_fargate_", "aws_eks_addon", "helm_", "kubectl_", "kubernetes_"];

/// The providers through which any root module can change a cluster, what it uses, or the variables of its workspace.
const CLUSTER_PROVIDERS: [&str; 9] =
    ["aws", "awscc", "kubernetes", "kubectl", "kustomization", "helm", "flux", "argocd", "tfe"];

/// A root module with one set of variables.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SourceRoot {
    pub directory: PathBuf,
    /// The directory and the tfvars, for a message.
    pub description: String,
    pub document: PlanOrState,
    /// The addresses of the clusters.
    pub clusters: Vec<String>,
    pub gaps: Vec<SourceGap>,
    /// What is assumed without a doubt about the verdict.
    pub assumptions: Vec<String>,
    pub charts: Vec<HelmRelease>,
    /// The user's files that were used.
    pub files: Vec<PathBuf>,
    pub digest: Digest,
    /// The tfvars files that select this environment, from the working directory.
    pub variable_files: Vec<PathBuf>,
    /// The other root modules that it takes something from.
    pub neighbors: Vec<Root>,
    /// The directories of those that were looked at.
    pub searched: Vec<PathBuf>,
}

/// What a root module has to do with a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RootKind {
    /// It defines one, or may in a part that cannot be evaluated.
    Cluster,
    /// It adds nodes or software to the cluster of another.
    AddOns,
    Other,
}

/// Where a root module is, and how to evaluate it.
pub(crate) struct RootRequest<'a> {
    pub root: &'a Root,
    pub kind: RootKind,
    pub neighbors: &'a [Root],
    pub state_names: &'a dyn StateNames,
    /// Whether a text is the name of an environment.
    pub names_environment: fn(&str) -> bool,
    /// Whether the attributes that are not simulated are evaluated too, to see whether they change.
    pub is_compared: bool,
    /// The directory argument.
    pub folder: &'a Path,
    /// Returns a path from that directory.
    pub name: &'a dyn Fn(&Path) -> String,
    /// Returns a path as a word of a command.
    pub word: &'a dyn Fn(&Path) -> String,
}

/// Runs `read` on a thread whose stack is enough for any source. It can read files within `boundaries`.
pub(crate) fn with_sources<T: Send>(
    boundaries: Vec<PathBuf>,
    read: impl FnOnce(&mut Sources) -> T + Send,
) -> std::io::Result<T> {
    let host = Host {
        read: |path| source::read(path, FILE_MIB_MAX, "text").map_err(|error| (error.line, error.why)),
        decode_yaml: attributes::decode_yaml,
        zones: |name| catalogue::region(name).map(|region| region.eligible_zones()).unwrap_or_default(),
    };
    std::thread::scope(|scope| {
        let builder = std::thread::Builder::new().stack_size(STACK_BYTES);
        let thread = builder.spawn_scoped(scope, || read(&mut Sources::new(host, boundaries)))?;
        Ok(thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}

/// Formats the positions of one evaluation.
#[derive(Clone, Copy)]
struct Places<'a> {
    sources: &'a Sources,
    request: &'a RootRequest<'a>,
}

impl Places<'_> {
    fn of(self, position: Position) -> String {
        match (self.sources.path(position), position.line) {
            (option, _) if option.is_relative() => option.display().to_string(),
            (file, 0) => (self.request.name)(file),
            (file, line) => format!("{}:{line}", (self.request.name)(file)),
        }
    }
}

/// The values of the environment are often secrets, which a stranger's source could print.
fn is_hidden(variable: &str) -> bool {
    std::env::var_os(format!("TF_VAR_{variable}")).is_some()
}

impl RootKind {
    pub fn of(sources: &mut Sources, root: &Root) -> RootKind {
        let is_needed =
            &|name: &str, attribute: &str| attribute == "id" && (name == "aws_eks_cluster" || is_add_on(name));
        let inputs = Inputs {
            root,
            neighbors: &[],
            lists_network: false,
            names: &(),
            is_hidden,
            is_hashed: |_| false,
            is_needed,
        };
        let Evaluation { instances, gaps, .. } = evaluate(sources, &inputs);
        let unknown = gaps.iter().flat_map(|gap| gap.type_names.iter().flatten());
        let types = Vec::from_iter(instances.iter().map(|it| &it.type_name).chain(unknown));
        if types.iter().any(|it| *it == "aws_eks_cluster") || gaps.iter().any(|it| gaps::may_hide_cluster(it, sources))
        {
            RootKind::Cluster
        } else if types.iter().any(|it| is_add_on(it)) || gaps.iter().any(gaps::may_hide_add_ons) {
            RootKind::AddOns
        } else {
            RootKind::Other
        }
    }
}

/// A root module with one set of variables that neither has a cluster nor adds to one.
pub(crate) struct OtherRoot {
    pub files: Vec<PathBuf>,
    /// A hash of its outputs and of what it creates that a cluster may use, unless its source is invalid.
    pub digest: Option<Digest>,
}

impl OtherRoot {
    pub fn read(sources: &mut Sources, root: &Root) -> OtherRoot {
        let is_hashed = |address: &str| match address.split('.').collect::<Vec<_>>()[..] {
            ["provider", name, ..] => CLUSTER_PROVIDERS.contains(&name),
            _ => address.starts_with("output."),
        };
        let is_needed = &|name: &str, _: &str| {
            name.split_once('_').is_some_and(|(provider, _)| CLUSTER_PROVIDERS.contains(&provider))
                && (schema_of_type(ResourceMode::Managed, name).is_some()
                    || schema_of_unsimulated_type(ResourceMode::Managed, name).is_some())
        };
        let inputs = Inputs { root, neighbors: &[], lists_network: false, names: &(), is_hidden, is_hashed, is_needed };
        let Evaluation { instances, gaps, hashes, files, .. } = evaluate(sources, &inputs);
        let resources = Vec::from_iter(instances.iter().map(|it| (&it.address, attributes::digest_of(it))));
        let is_complete = gaps.iter().all(|gap| hashes.contains_key(&gap.address));
        OtherRoot {
            files: files.into_iter().collect(),
            digest: is_complete.then(|| Digest::of_bytes(format!("{resources:?}{hashes:?}").as_bytes())),
        }
    }
}

impl SourceRoot {
    pub fn read(sources: &mut Sources, request: &RootRequest<'_>) -> SourceRoot {
        let is_needed = &|type_name: &str, attribute: &str| match schema_of_type(ResourceMode::Managed, type_name) {
            Some(schema) => {
                request.is_compared || schema.allows(attribute) || attributes::is_also_read(type_name, attribute)
            }
            None if request.is_compared => schema_of_unsimulated_type(ResourceMode::Managed, type_name).is_some(),
            None => ["aws_ec2_tag", "aws_autoscaling_group_tag"].contains(&type_name),
        };
        let RootRequest { root, neighbors, state_names: names, .. } = *request;
        let lists_network = request.kind == RootKind::Cluster;
        let mut evaluation = evaluate(
            sources,
            &Inputs { root, neighbors, lists_network, names, is_hidden, is_hashed: |_| false, is_needed },
        );
        // The root module of the cluster has the network, and each other one its own add-ons.
        let is_kept = |name: &str, is_joined: bool| match name {
            _ if name == "aws_launch_template" || schema_of_type(ResourceMode::Managed, name).is_none() => true,
            _ if is_joined => !is_add_on(name) && !["aws_eks_cluster", "aws_autoscaling_group"].contains(&name),
            _ => lists_network || is_add_on(name) || name == "aws_autoscaling_group",
        };
        let others = Vec::from_iter(evaluation.instances.extract_if(.., |it| !is_kept(&it.type_name, it.is_joined)));
        for gap in &mut evaluation.gaps {
            gap.type_names.iter_mut().for_each(|names| names.retain(|it| is_kept(it, gap.is_joined)));
        }
        let mut root = SourceRoot::of(&evaluation, Places { sources, request });
        let unread = others.iter().filter(|it| !is_add_on(&it.type_name));
        root.document.unsimulated_digests.extend(unread.map(|it| (it.address.clone(), attributes::digest_of(it))));
        root
    }

    fn of(evaluation: &Evaluation, places: Places<'_>) -> SourceRoot {
        let (request, mut unknowns, mut charts) = (places.request, Vec::new(), Vec::new());
        let (moves, forgotten) = (evaluation.moves.clone(), evaluation.forgotten.clone());
        let mut document =
            PlanOrState { moves, forgotten, imported: evaluation.imported.clone(), ..PlanOrState::default() };
        document.unsimulated_digests.extend(evaluation.hashes.clone().into_iter().filter(|_| request.is_compared));
        for instance in &evaluation.instances {
            if let Some(schema) = schema_of_type(ResourceMode::Managed, &instance.type_name)
                .filter(|_| !attributes::is_irrelevant_manifest(instance))
            {
                let (resource, unknown) = attributes::resource_of(instance, schema, places);
                charts.extend(chart_releases::of(instance, &resource, places));
                document.root_module.resources.push(resource);
                unknowns.push(unknown);
            } else if instance.type_name != "aws_ec2_tag" || attributes::may_be_kubernetes_tag(instance) {
                document.unsimulated_digests.insert(instance.address.clone(), attributes::digest_of(instance));
            }
        }
        charts.retain(|it| it.chart.is_written_in(evaluation.files.iter().filter(|path| is_configuration_file(path))));
        let resources = &mut document.root_module.resources;
        let gaps = gaps::list(evaluation, resources, &unknowns, places);
        comparison::set_template_versions(resources);
        nat_addresses::assign(resources);
        // Otherwise a subnet that seems to use the main route table may have one of its own.
        let may_hide_routes = |gap: &SourceGap| {
            gap.settings.is_empty()
                || gap.settings.iter().any(|it| [SettingGroup::Topology, SettingGroup::Network].contains(it))
        };
        if gaps.iter().any(may_hide_routes) {
            resources.iter_mut().for_each(|it| _ = it.attributes.remove("main_route_table_id"));
        }
        let clusters = resources.iter().filter(|it| it.type_name == "aws_eks_cluster").map(|it| it.address.clone());
        let files = evaluation.files.iter().filter(|path| path.iter().all(|it| it != ".terraform"));
        let files = Vec::from_iter(files.cloned());
        let texts = Vec::from_iter(files.iter().map(|path| source::read(path, FILE_MIB_MAX, "").ok()));
        let found = request.root.assignments.iter().filter_map(|it| match it {
            TerraformAssignment::FoundFile(path) => Some(request.folder.join((request.name)(path))),
            _ => None,
        });
        // A root module that only attaches something, or only gives values, is not among the files.
        let values = Vec::from_iter(resources.iter().map(|it| (&it.address, &it.attributes)));
        let neighbors = evaluation.neighbors.iter().map(|(at, is_used)| (&request.neighbors[*at], *is_used));
        SourceRoot {
            directory: request.root.directory.clone(),
            neighbors: neighbors.clone().filter(|it| it.1).map(|it| it.0.clone()).collect(),
            searched: neighbors.map(|it| it.0.directory.clone()).collect(),
            description: describe(evaluation, request),
            clusters: clusters.collect(),
            assumptions: assumptions(evaluation, resources, &charts, request),
            digest: Digest::of_bytes(format!("{texts:?}{values:?}").as_bytes()),
            variable_files: found.collect(),
            document,
            gaps,
            charts,
            files,
        }
    }

    /// Whether it defines a cluster, or may in the part that could not be evaluated.
    pub fn is_of_cluster(&self) -> bool {
        !self.clusters.is_empty() || self.gaps.iter().any(|gap| gap.may_hide_cluster)
    }

    /// Whether it has anything that runs pods.
    pub fn has_compute(&self) -> bool {
        let types = ["aws_eks_node_group", "aws_autoscaling_group", "aws_eks_fargate_profile"];
        let resources = &self.document.root_module.resources;
        resources.iter().any(|it| types.contains(&&*it.type_name) || it.flag("compute_config.enabled") == Some(true))
    }

    /// Returns the kinds of the Kubernetes objects that are no part of the cluster itself. An unknown kind is empty.
    pub fn application_kinds(&self) -> Vec<&str> {
        let mut kinds = Vec::new();
        for resource in &self.document.root_module.resources {
            let name = resource.type_name.as_str();
            let mut lines = resource.text("yaml_body").unwrap_or_default().lines();
            let kind = lines.find_map(|line| line.strip_prefix("kind:").or(line.strip_prefix("\"kind\":")));
            if name.ends_with("_manifest")
                || name == "helm_release"
                || super::allow_list::UNIMPORTED_WORKLOAD_TYPES.split_whitespace().any(|it| it == name)
            {
                kinds.push(kind.or(resource.text("manifest.kind")).unwrap_or_default().trim_matches([' ', '"', '\'']));
            }
        }
        kinds.retain(|kind| !["NodePool", "NodeClass", "EC2NodeClass", "StorageClass", "ENIConfig"].contains(kind));
        kinds
    }

    pub fn has_local_charts(&self) -> bool {
        self.charts.iter().any(|it| matches!(it.chart, ChartAddress::Directory(_)))
    }

    pub fn selected_cluster(&self) -> Option<&String> {
        self.document.cluster_selector.as_ref()
    }

    pub fn with_selected_cluster(mut self, selector: Option<String>) -> SourceRoot {
        self.document.cluster_selector = selector;
        self
    }
}

fn is_add_on(type_name: &str) -> bool {
    ADD_ON_TYPES.iter().any(|it| type_name.starts_with(it))
        && schema_of_type(ResourceMode::Managed, type_name).is_some()
}

fn describe(evaluation: &Evaluation, request: &RootRequest<'_>) -> String {
    let mut values = Vec::new();
    for file in &evaluation.variable_files {
        values.push(
            file.strip_prefix(&request.root.directory)
                .map_or_else(|_| (request.name)(file), |it| it.display().to_string()),
        );
    }
    if request.root.assignments.iter().any(|it| matches!(it, TerraformAssignment::Value(..))) {
        values.push("--var".to_owned());
    }
    let mut values = if values.is_empty() { "no tfvars".to_owned() } else { values.join(" + ") };
    if let Some([name, default]) = evaluation.used_defaults.iter().find(|it| (request.names_environment)(&it[1])) {
        values += &format!(" (var.{name} defaults to {default})");
    }
    let joined = evaluation.joined.iter().map(|it| &request.neighbors[*it]).map(|root| {
        let file = root.assignments.iter().rev().find_map(|it| match it {
            TerraformAssignment::FoundFile(path) if root.is_of_other_environment => path.file_name(),
            _ => None,
        });
        root.prefix.clone() + &file.map_or_else(String::new, |it| format!(" with {}", it.display()))
    });
    if !evaluation.joined.is_empty() {
        values += &format!(", joined to {}", short_list(joined, 2, ListStyle::And));
    }
    match (request.name)(&request.root.directory).as_str() {
        "." => format!("the given directory with {values}"),
        directory => format!("{directory}/ with {values}"),
    }
}

fn assumptions(
    evaluation: &Evaluation,
    resources: &[Resource],
    charts: &[HelmRelease],
    request: &RootRequest<'_>,
) -> Vec<String> {
    let is_rendered = |release: &Resource| charts.iter().any(|it| release.text("name") == Some(&it.name));
    let mut texts = Vec::new();
    for (address, neighbor) in &evaluation.assumed_joins {
        let directory = (request.name)(&request.neighbors[*neighbor].directory);
        texts.push(format!("{address} is assumed to read the state of {directory}/, because of its name"));
    }
    if let Some(region) = &evaluation.assumed_zones {
        texts.push(format!("aws_availability_zones is assumed to list the usual zones of {region}"));
    }
    for resource in resources
        .iter()
        .filter(|it| it.type_name != "helm_release" || is_rendered(it) || helm_releases::supported_chart(it).is_some())
    {
        if resource.source.as_ref().is_some_and(|it| it.has_secrets) {
            texts.push(format!("the sensitive values in {} are assumed not to affect nodes or pods", resource.address));
        }
    }
    texts
}
