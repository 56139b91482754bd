//! Finds Deployments, Services and load balancers by `name` or `namespace/name`.
//!
//! A *target* is a destination of requests, identified by an index. The Deployments have the lowest indices. Next come
//! the *shared Services*, which are Services that select the pods of several workloads. The external dependencies come
//! last.

use super::tables;
use super::values::{optional_str, reject};
use crate::resolve::scenario::objects::read_pod_selector;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{PodSelector, Service};
use sim_eks::plan::PlannedWorkload;
use sim_eks::plan::traffic::TrafficDistribution;
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// A lookup table for the entries of a scenario list: name, then namespace, then the entry's index.
#[derive(Default)]
pub(super) struct NameIndex(SortedMap<String, SortedMap<String, usize>>);

impl NameIndex {
    /// Adds a table under its name, which must be unique in its namespace.
    pub fn add(&mut self, fields: &Fields, index: usize, errors: &mut Errors) {
        let (Some(name), Some(namespace)) = (fields.text("name"), fields.text("namespace")) else { return };
        if self.0.entry(name.clone()).or_default().insert(namespace.clone(), index).is_some() {
            reject(fields, "name", format!("duplicate name {} in the namespace {namespace}", quoted(name)), errors);
        }
    }

    /// Returns the indices of the entries that match `query`, which is `NAME` or `NAMESPACE/NAME`. If an entry in
    /// `preferred_namespace` matches, only that entry is returned.
    pub fn find(&self, query: &str, preferred_namespace: Option<&str>) -> Vec<usize> {
        match (self.0.get(query), query.split_once('/')) {
            (Some(all), _) => preferred_namespace
                .and_then(|preferred_namespace| all.get(preferred_namespace))
                .map_or_else(|| all.values().copied().collect(), |index| vec![*index]),
            (None, Some((namespace, name))) => {
                self.0.get(name).and_then(|all| all.get(namespace)).copied().into_iter().collect()
            }
            (None, None) => Vec::new(),
        }
    }
}

/// Numbers the possible destinations of requests (targets), and looks them up by name. A target is a Deployment, a
/// Service that selects several workloads, or an external dependency.
#[derive(Default)]
pub(super) struct TargetDirectory {
    deployments: NameIndex,
    services: NameIndex,
    dependencies: NameIndex,
    /// The index of the first external dependency in `names`. All later entries are dependencies too.
    first_dependency: usize,
    /// The namespace and name of each target.
    names: Vec<(String, String)>,
    /// The `trafficDistribution` of each Service that sets one, keyed by target index.
    pub traffic_distributions: SortedMap<usize, TrafficDistribution>,
    /// The Services that select several workloads, keyed by target index.
    pub shared_services: SortedMap<usize, SharedService>,
}

/// A Service whose selector matches the pods of several workloads.
pub(super) struct SharedService {
    /// The indices of the selected workloads, in descending order of replicas.
    pub workloads: Vec<usize>,
    /// The Kubernetes Service object. Its name is filled in later, when the Service is added to `traffic.servers`.
    pub object: Service,
}

impl TargetDirectory {
    /// Indexes the model's Deployments and the scenario's Services and dependencies.
    pub fn build(file: &Fields, model: &Model, errors: &mut Errors) -> TargetDirectory {
        let (mut directory, labels) = (TargetDirectory::default(), model.label_index());
        for (index, PlannedWorkload { namespace, name, control, .. }) in model.deployments.iter().enumerate() {
            directory.names.push((namespace.clone(), name.clone()));
            if control.job.is_none() {
                directory.deployments.0.entry(name.clone()).or_default().insert(namespace.clone(), index);
            }
        }
        for fields in tables(file, "services") {
            let target = if fields.has("selector") {
                let selector = read_pod_selector(fields, optional_str(fields, "namespace").unwrap_or_default(), errors);
                directory.register_selector_service(
                    fields,
                    labels.select(&selector),
                    selector,
                    &model.deployments,
                    errors,
                )
            } else {
                directory.resolve_deployment(
                    fields,
                    if fields.has("deployment") { "deployment" } else { "name" },
                    errors,
                )
            };
            let Some(target) = target else { continue };
            directory.services.add(fields, target, errors);
            if let Some(word) = optional_str(fields, "traffic_distribution") {
                let distribution = if word == "PreferSameNode" {
                    TrafficDistribution::SameNode
                } else {
                    TrafficDistribution::SameZone
                };
                directory.traffic_distributions.insert(target, distribution);
            }
        }
        directory.first_dependency = directory.names.len();
        for name in tables(file, "dependencies").iter().filter_map(|fields| fields.text("name")) {
            directory.dependencies.0.entry(name.clone()).or_default().insert(String::new(), directory.names.len());
            directory.names.push((String::new(), name.clone()));
        }
        directory
    }

    /// Returns the target index for a Service whose selector matches `workloads`. A Service with one workload uses the
    /// index of that workload. A Service with several workloads gets a new index.
    fn register_selector_service(
        &mut self,
        fields: &Fields,
        mut workloads: Vec<usize>,
        selector: PodSelector,
        deployments: &[PlannedWorkload],
        errors: &mut Errors,
    ) -> Option<usize> {
        if fields.has("deployment") {
            reject(fields, "selector", "cannot be set together with deployment", errors);
        }
        if fields.leaves("selector")?.is_empty() {
            reject(fields, "selector", "the selector is empty, so the Service would have no pods", errors);
            return None;
        }
        workloads.retain(|index| deployments.get(*index).is_some_and(|planned| planned.control.job.is_none()));
        workloads
            .compact_sort_by_key(|index| (std::cmp::Reverse(deployments[*index].replicas), &deployments[*index].name));
        if workloads.is_empty() {
            reject(fields, "selector", "the selector matches no Deployment or StatefulSet in the namespace", errors);
        }
        if workloads.len() <= 1 {
            return workloads.pop();
        }
        let (target, mut object) = (self.names.len(), Service::default());
        (object.source, object.selector) = (errors.format_position(fields.line), selector);
        self.names.push((fields.text("namespace")?.clone(), fields.text("name")?.clone()));
        self.shared_services.insert(target, SharedService { workloads, object });
        Some(target)
    }

    /// Returns the `namespace/name` and the target index of each `[[services]]` entry.
    pub fn all_services(&self) -> impl Iterator<Item = (String, usize)> {
        let by_name = self.services.0.iter();
        by_name
            .flat_map(|(name, all)| all.iter().map(move |(namespace, target)| (format!("{namespace}/{name}"), *target)))
    }

    /// Returns the workloads behind `target` if it is a Service that selects several workloads. Otherwise returns an
    /// empty slice.
    pub fn shared_service_workloads(&self, target: usize) -> &[usize] {
        self.shared_services.get(&target).map_or(&[], |service| &service.workloads)
    }

    /// Returns the workloads that serve a target.
    pub fn workloads_of(&self, target: usize) -> Vec<usize> {
        match self.shared_service_workloads(target) {
            [] => vec![target],
            members => members.to_vec(),
        }
    }

    /// Returns the target that exactly these workloads serve.
    pub fn target_of(&self, workloads: &[usize]) -> Option<usize> {
        let is_match = |service: &SharedService| {
            service.workloads.len() == workloads.len() && workloads.iter().all(|it| service.workloads.contains(it))
        };
        match workloads {
            [only] => Some(*only),
            _ => self.shared_services.iter().find(|(_, service)| is_match(service)).map(|(target, _)| *target),
        }
    }

    /// Returns the index of the Deployment whose name is the value of `key`.
    pub fn resolve_deployment(&self, fields: &Fields, key: &str, errors: &mut Errors) -> Option<usize> {
        self.look_up(&[&self.deployments], fields, key, errors)
    }

    /// Returns the target index for the name that is the value of `key`. Services are searched first, then Deployments.
    pub fn resolve_service(&self, fields: &Fields, key: &str, errors: &mut Errors) -> Option<usize> {
        self.look_up(&[&self.services, &self.deployments], fields, key, errors)
    }

    /// Whether any Service or Deployment has this name.
    pub fn has_service_or_deployment(&self, name: &str) -> bool {
        [&self.services, &self.deployments].iter().any(|names| !names.find(name, None).is_empty())
    }

    /// Returns the target index of the Service or Deployment that a `backends` entry names. If the name exists in
    /// several namespaces, the one in `preferred_namespace` is used.
    pub fn resolve_backend(
        &self,
        fields: &Fields,
        preferred_namespace: Option<&str>,
        errors: &mut Errors,
    ) -> Option<usize> {
        match fields.has("deployment") {
            true => self.look_up_in_namespace(&[&self.deployments], fields, "deployment", preferred_namespace, errors),
            false => self.look_up_in_namespace(
                &[&self.services, &self.deployments],
                fields,
                "service",
                preferred_namespace,
                errors,
            ),
        }
    }

    /// Returns the target index of the callee whose name is the value of `key`. Services are searched first, then
    /// Deployments, then external dependencies.
    pub fn resolve_callee(&self, fields: &Fields, key: &str, errors: &mut Errors) -> Option<usize> {
        self.look_up(&[&self.services, &self.deployments, &self.dependencies], fields, key, errors)
    }

    /// Converts a target index to an index into the external dependencies. Returns `None` if the target is in the
    /// cluster.
    pub fn dependency_index(&self, target: usize) -> Option<usize> {
        target.checked_sub(self.first_dependency)
    }

    /// Returns the name of a target. If the name exists in several namespaces, the result is `NAMESPACE/NAME`.
    pub fn name(&self, target: usize) -> String {
        let (namespace, name) = &self.names[target];
        let kind = if self.shared_services.contains_key(&target) { &self.services } else { &self.deployments };
        if kind.find(name, None).len() > 1 { format!("{namespace}/{name}") } else { name.clone() }
    }

    fn look_up(&self, indexes: &[&NameIndex], fields: &Fields, key: &str, errors: &mut Errors) -> Option<usize> {
        self.look_up_in_namespace(indexes, fields, key, optional_str(fields, "namespace"), errors)
    }

    fn look_up_in_namespace(
        &self,
        indexes: &[&NameIndex],
        fields: &Fields,
        key: &str,
        preferred_namespace: Option<&str>,
        errors: &mut Errors,
    ) -> Option<usize> {
        let query = fields.text(key)?;
        let mut found = indexes.iter().map(|names| names.find(query, preferred_namespace));
        let problem = match found.find(|found| !found.is_empty()).as_deref() {
            Some([only]) => return Some(*only),
            Some(several) => {
                let names: Vec<String> =
                    several.iter().map(|index| format!("{}/{query}", self.names[*index].0)).collect();
                format!("{} is ambiguous; use one of {}", quoted(query), names.join(", "))
            }
            None if errors.is_full() => String::new(),
            None => {
                let known: SortedSet<&str> =
                    indexes.iter().flat_map(|names| names.0.keys()).map(String::as_str).collect();
                unknown_name_message(query, known.iter().copied())
            }
        };
        reject(fields, key, problem, errors);
        None
    }
}
