//! Finds Deployments, Services and load balancers by `name` or `namespace/name`.

use super::tables;
use super::values::{refuse, word};
use crate::scenario::fields::{Errors, Fields, not_one_of};
use crate::scenario::tree::quoted;
use sim_eks::plan::Deployment;
use sim_eks::plan::traffic::Distribution;
use std::collections::{BTreeMap, BTreeSet};

/// Indices by name, then by namespace.
#[derive(Default)]
pub(super) struct Names(BTreeMap<String, BTreeMap<String, usize>>);

impl Names {
    /// Adds a table under its name, which must be new in its namespace.
    pub fn add(&mut self, fields: &Fields, index: usize, errors: &mut Errors) {
        let (Some(name), Some(namespace)) = (fields.text("name"), fields.text("namespace")) else { return };
        if self.0.entry(name.clone()).or_default().insert(namespace.clone(), index).is_some() {
            refuse(fields, "name", format!("there is another {} in the namespace {namespace}", quoted(name)), errors);
        }
    }

    /// What a name can mean. One in the namespace `near` hides the others.
    pub fn find(&self, wanted: &str, near: Option<&str>) -> Vec<usize> {
        match (self.0.get(wanted), wanted.split_once('/')) {
            (Some(all), _) => {
                near.and_then(|near| all.get(near)).map_or_else(|| all.values().copied().collect(), |own| vec![*own])
            }
            (None, Some((namespace, name))) => {
                self.0.get(name).and_then(|all| all.get(namespace)).copied().into_iter().collect()
            }
            (None, None) => Vec::new(),
        }
    }
}

/// The names under which Deployments can be reached.
#[derive(Default)]
pub(super) struct Directory {
    deployments: Names,
    services: Names,
    /// By Deployment: its namespace and name.
    names: Vec<(String, String)>,
    /// By Deployment: the traffic distribution of its Service.
    pub distributions: BTreeMap<usize, Distribution>,
}

impl Directory {
    /// Reads the Services.
    pub fn of(file: &Fields, deployments: &[Deployment], errors: &mut Errors) -> Directory {
        let mut directory = Directory::default();
        for (index, Deployment { namespace, name, control, .. }) in deployments.iter().enumerate() {
            directory.names.push((namespace.clone(), name.clone()));
            if control.job.is_none() {
                directory.deployments.0.entry(name.clone()).or_default().insert(namespace.clone(), index);
            }
        }
        for fields in tables(file, "services") {
            let key = if fields.has("deployment") { "deployment" } else { "name" };
            let Some(deployment) = directory.deployment(fields, key, errors) else { continue };
            directory.services.add(fields, deployment, errors);
            if let Some(word) = word(fields, "traffic_distribution") {
                let near = if word == "PreferSameNode" { Distribution::SameNode } else { Distribution::SameZone };
                directory.distributions.insert(deployment, near);
            }
        }
        directory
    }

    /// The Deployment that a key names.
    pub fn deployment(&self, fields: &Fields, key: &str, errors: &mut Errors) -> Option<usize> {
        self.look_up(&[&self.deployments], fields, key, errors)
    }

    /// The Deployment that a key names, or whose Service it names.
    pub fn service(&self, fields: &Fields, key: &str, errors: &mut Errors) -> Option<usize> {
        self.look_up(&[&self.services, &self.deployments], fields, key, errors)
    }

    /// A Deployment's name, with its namespace where another has the same.
    pub fn name(&self, deployment: usize) -> String {
        let (namespace, name) = &self.names[deployment];
        if self.deployments.find(name, None).len() > 1 { format!("{namespace}/{name}") } else { name.clone() }
    }

    fn look_up(&self, among: &[&Names], fields: &Fields, key: &str, errors: &mut Errors) -> Option<usize> {
        let wanted = fields.text(key)?;
        let mut found = among.iter().map(|names| names.find(wanted, word(fields, "namespace")));
        let problem = match found.find(|found| !found.is_empty()).as_deref() {
            Some([only]) => return Some(*only),
            Some(several) => {
                let names: Vec<String> =
                    several.iter().map(|index| format!("{}/{wanted}", self.names[*index].0)).collect();
                format!("found {}, which is several: {}", quoted(wanted), names.join(", "))
            }
            None if errors.are_full() => String::new(),
            None => {
                let known: BTreeSet<&str> = among.iter().flat_map(|names| names.0.keys()).map(String::as_str).collect();
                not_one_of(wanted, known.iter().copied())
            }
        };
        refuse(fields, key, problem, errors);
        None
    }
}
