//! Targets that are pods or their volumes.

use super::{Candidate, Keys, Population, Resolver, into_keys, list, resource_id};
use crate::read::fis::document::{Text, value_of};
use crate::read::fis::label_selector::LabelSelector;
use crate::resolve::scenario::node_group_discovery::has_placeholder;
use crate::text::problem::quoted;
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{PlannedWorkload, ZoneId};
use sim_eks::spec::Spec;

type Workloads<'a> = Vec<Candidate<'a, &'a PlannedWorkload>>;

const POD_PARAMETERS: [&str; 5] =
    ["clusterIdentifier", "namespace", "selectorType", "selectorValue", "targetContainerName"];

impl<'a> Resolver<'a> {
    /// Returns the keys of the faults that cover a target of type `aws:eks:pod`.
    pub fn pods(&self) -> Option<Vec<Keys>> {
        self.check_attributes(&POD_PARAMETERS);
        let parameter = |key: &str| value_of(&self.target.parameters, key);
        if let Some(cluster) = parameter("clusterIdentifier") {
            self.check_cluster_name(resource_id(&cluster.value), cluster);
        }
        let all = self.workload_candidates(&|_| true);
        let (zones, workloads) = match self.mapped_names() {
            Some(names) => (self.zones(), self.keep_named("workload", all, names)),
            None => (self.zones(), self.selected_workloads(all)),
        };
        let mut populations = self.pod_populations(&workloads?, &zones?);
        if parameter("selectorType").is_some_and(|kind| kind.value == "podName") {
            populations.truncate(1);
            populations.iter_mut().for_each(|population| population.keys.push(("count", "1".to_owned())));
            self.warn(
                DiagnosticKind::Approximation,
                &self.target.name,
                "the named pod is simulated as a random pod of its workload".to_owned(),
            );
            return Some(into_keys(populations));
        }
        self.select_random(populations).map(into_keys)
    }

    /// Returns the keys of the faults that cover a target of type `aws:ec2:ebs-volume`.
    pub fn volumes(&self) -> Option<Vec<Keys>> {
        self.check_attributes(&[]);
        let spec = Spec::of(self.context.model);
        let candidates = self.workload_candidates(&|index| spec.workload(index).has_zonal_volume());
        let has_tag = |workload: &&PlannedWorkload, key: &str, value: &str| match key {
            "kubernetes.io/created-for/pvc/namespace" => Some(workload.namespace == value),
            "ebs.csi.aws.com/cluster" => Some(true),
            _ => None,
        };
        let workloads = self.identify("workload with a volume", candidates, &|_, _| false, &has_tag)?;
        self.select_random(self.pod_populations(&workloads, &self.zones()?)).map(into_keys)
    }

    /// Returns the Deployments and StatefulSets whose index satisfies `is_eligible`.
    fn workload_candidates(&self, is_eligible: &dyn Fn(usize) -> bool) -> Workloads<'a> {
        let workloads = self.context.model.deployments.iter().enumerate();
        let eligible = workloads.filter(|(index, workload)| workload.control.job.is_none() && is_eligible(*index));
        let name = |workload: &PlannedWorkload| format!("{}/{}", workload.namespace, workload.name);
        eligible.map(|(_, item)| Candidate { item, name: name(item), tags: None }).collect()
    }

    fn pod_populations(&self, workloads: &Workloads<'_>, zones: &[ZoneId]) -> Vec<Population> {
        let mut populations = Vec::new();
        for zone in self.zone_keys(zones) {
            for workload in workloads {
                let mut keys = vec![("deployment", workload.name.clone())];
                keys.extend(zone.map(|zone| ("zone", self.context.zone_name(zone))));
                populations.push(Population { keys, size: zone.is_none().then_some(workload.item.replicas) });
            }
        }
        populations
    }

    /// Returns the workloads that the target's namespace and selector match.
    fn selected_workloads(&self, mut all: Workloads<'a>) -> Option<Workloads<'a>> {
        let [namespace, kind, selector] = ["namespace", "selectorType", "selectorValue"].map(|key| {
            let missing = || self.reject(&self.target.name, &format!("missing required parameter {key}"));
            value_of(&self.target.parameters, key).or_else(missing)
        });
        let (namespace, kind, selector) = (namespace?, kind?, selector?);
        if !self.context.input.has_workloads {
            all.truncate(1);
            self.warn_of_assumed_match(selector, &selector.value, &list(&all));
            return Some(all);
        }
        let known = list(&all);
        all.retain(|workload| workload.item.namespace == namespace.value);
        match kind.value.as_str() {
            _ if has_placeholder(&selector.value) => all.clear(),
            "deploymentName" => all.retain(|workload| workload.item.name == selector.value),
            "podName" => {
                all.retain(|workload| selector.value.starts_with(&format!("{}-", workload.item.name)));
                all = Vec::from_iter(all.into_iter().max_by_key(|workload| workload.name.len()));
            }
            "labelSelector" => self.keep_labeled(&mut all, namespace, selector)?,
            other => {
                let problem = format!("expected labelSelector, deploymentName or podName, found {}", quoted(other));
                return self.reject(kind, &problem);
            }
        }
        let (value, namespace) = (quoted(&selector.value), quoted(&namespace.value));
        let problem =
            format!("{value} matches no Deployment or StatefulSet in the namespace {namespace}; the input has {known}");
        if all.is_empty() { self.reject(selector, &problem) } else { Some(all) }
    }

    fn keep_labeled(&self, workloads: &mut Workloads<'a>, namespace: &Text, text: &Text) -> Option<()> {
        let Some(selector) = LabelSelector::parse(&text.value) else {
            return self
                .reject(text, &format!("expected a label selector such as app=web, found {}", quoted(&text.value)));
        };
        workloads.retain(|workload| selector.matches(&workload.item.control.labels));
        // The pods of a DaemonSet behind a Service get the fault through its entry in `deployments`.
        let all = &self.context.model.objects.workloads;
        let is_served = |name: &String| all.values().any(|other| other.daemon_set.as_ref() == Some(name));
        for (name, daemon_set) in all.iter().filter(|(name, _)| !is_served(name)) {
            if daemon_set.namespace.as_ref() == Some(&namespace.value) && selector.matches(&daemon_set.template.labels)
            {
                self.warn(
                    DiagnosticKind::Approximation,
                    text,
                    format!("the selector also matches the DaemonSet {name}, whose pods get no fault"),
                );
            }
        }
        Some(())
    }
}
