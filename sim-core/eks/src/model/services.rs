//! Services, HorizontalPodAutoscalers and webhooks, with the plan's shorthand expanded.

use super::Model;
use crate::objects::{Container, HorizontalPodAutoscaler, Metric, MetricProblem, MetricResource, MetricTarget};
use crate::spec::Spec;
use std::collections::BTreeMap;

impl Model {
    /// The containers of a workload's pods. Empty where the plan describes the only one.
    pub fn containers_of(&self, workload: usize) -> &[Container] {
        self.workload(workload).map_or(&[], |object| &object.template.containers)
    }

    /// The autoscaler of each of [`crate::Plan::deployments`].
    pub fn pod_autoscalers(&self) -> Vec<Option<HorizontalPodAutoscaler>> {
        Spec::of(self).autoscalers()
    }

    /// The request of one pod against which a metric of a Deployment's autoscaler is measured; 0 if its target needs none.
    /// Follows `calculateRequests` in upstream's replica_calculator.go.
    ///
    /// # Errors
    /// If the autoscaler can never compute the metric.
    pub fn metric_request(&self, deployment: usize, metric: &Metric) -> Result<u64, MetricProblem> {
        let Metric::Resource { resource, container, target } = metric else { return Err(MetricProblem::NotSimulated) };
        let containers = self.containers_of(deployment);
        let is_covered = |each: &&Container| container.as_ref().is_none_or(|name| *name == each.name);
        if let Some(name) = container.as_ref().filter(|_| !containers.is_empty()) {
            let named = containers.iter().find(is_covered).ok_or_else(|| MetricProblem::NoContainer(name.clone()))?;
            if !named.is_main {
                return Err(MetricProblem::NotSimulated);
            }
        }
        if matches!(target, MetricTarget::AverageValue(_)) {
            return Ok(0);
        }
        let (pod, is_cpu) = (self.deployments[deployment].requests, *resource == MetricResource::Cpu);
        let mut sum = 0_u64;
        for each in containers.iter().filter(is_covered) {
            let request = if is_cpu { each.milli_cpu } else { each.memory_mib };
            sum = sum.saturating_add(request.ok_or_else(|| MetricProblem::NoRequest(Some(each.name.clone())))?);
        }
        if containers.is_empty() {
            sum = if is_cpu { pod.milli_cpu } else { pod.memory_mib };
        }
        if sum == 0 { Err(MetricProblem::NoRequest(None)) } else { Ok(sum) }
    }

    /// For each webhook, the workloads whose pods it does not intercept, in ascending order.
    pub(crate) fn webhook_exemptions(&self) -> Vec<Vec<usize>> {
        let scopes = &self.objects.webhook_scopes;
        let labels = (!scopes.is_empty()).then(|| self.label_index());
        let exempt = |webhook: &crate::plan::Webhook| {
            let scope = scopes.iter().find(|scope| scope.webhook == webhook.name);
            let selected = scope.zip(labels.as_ref()).map(|(scope, labels)| labels.select(&scope.selector));
            let is_exempt = |workload: &usize| {
                let is_own = webhook.exempts_itself && webhook.deployment == Some(*workload);
                is_own || selected.as_ref().is_some_and(|selected| selected.binary_search(workload).is_err())
            };
            (0..self.workload_count()).filter(is_exempt).collect()
        };
        self.webhooks.iter().map(exempt).collect()
    }

    /// For each of the plan's servers that is a shared Service, the servers whose pods it selects. Empty for the others.
    pub fn service_members(&self) -> Vec<Vec<usize>> {
        let servers = &self.traffic.servers;
        // Of two entries with one workload, the later one has its pods.
        let own: BTreeMap<usize, usize> = servers.iter().map(|server| server.deployment).zip(0..).collect();
        let mut members = vec![Vec::new(); servers.len()];
        if own.len() == servers.len() {
            return members;
        }
        let labels = self.label_index();
        for (index, server) in servers.iter().enumerate().filter(|(index, server)| own[&server.deployment] != *index) {
            let object = self.objects.services.iter().find(|service| service.name == server.name);
            let selected = object.map(|service| labels.select(&service.selector)).unwrap_or_default();
            members[index] = selected.iter().filter_map(|workload| own.get(workload).copied()).collect();
            if members[index].is_empty() {
                members[index].push(own[&server.deployment]);
            }
        }
        members
    }
}
