//! Queries about a model's containers, HorizontalPodAutoscalers, webhooks and Services.

use super::Model;
use crate::objects::{Container, HorizontalPodAutoscaler, Metric, MetricProblem, MetricResource, MetricTarget};
use crate::spec::Spec;
use std::collections::BTreeMap;

impl Model {
    /// Returns the containers of a workload's pods. The result is empty if the pods have a single container, because
    /// the plan's workload describes that container.
    pub fn containers_of(&self, workload: usize) -> &[Container] {
        self.workload(workload).map_or(&[], |object| &object.template.containers)
    }

    /// Returns the HorizontalPodAutoscaler of each of [`crate::Plan::deployments`].
    pub fn pod_autoscalers(&self) -> Vec<Option<HorizontalPodAutoscaler>> {
        Spec::of(self).hpas_by_workload()
    }

    /// Returns the per-pod resource request against which an HPA computes a metric's utilization. Returns 0 if the
    /// metric's target is an average value, which needs no request. Follows `calculateRequests` in upstream's
    /// replica_calculator.go.
    ///
    /// # Errors
    /// Returns the reason if the autoscaler can never compute the metric.
    pub fn metric_request(&self, workload: usize, metric: &Metric) -> Result<u64, MetricProblem> {
        let Metric::Resource { resource, container, target } = metric else { return Err(MetricProblem::NotSimulated) };
        let containers = self.containers_of(workload);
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
        let (pod, is_cpu) = (self.deployments[workload].requests, *resource == MetricResource::Cpu);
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

    /// Returns, for each webhook, the indices of the workloads whose pods bypass that webhook, in ascending order.
    pub(crate) fn webhook_exemptions(&self) -> Vec<Vec<usize>> {
        let scopes = &self.objects.webhook_scopes;
        let labels = (!scopes.is_empty()).then(|| self.label_index());
        let exempt = |webhook: &crate::plan::Webhook| {
            let scope = scopes.iter().find(|scope| scope.webhook == webhook.name);
            let selected = scope.zip(labels.as_ref()).map(|(scope, labels)| labels.select(&scope.selector));
            let is_exempt = |workload: &usize| {
                let is_backend = webhook.exempts_itself && webhook.deployment == Some(*workload);
                let skips_pods = scope.is_some_and(|scope| scope.skips_pods);
                is_backend
                    || skips_pods
                    || selected.as_ref().is_some_and(|selected| selected.binary_search(workload).is_err())
            };
            (0..self.workload_count()).filter(is_exempt).collect()
        };
        self.webhooks.iter().map(exempt).collect()
    }

    /// Returns one list for each entry of `traffic.servers`. For a Service that selects several workloads, the list
    /// holds the indices of those workloads in `traffic.servers`. For every other entry, the list is empty.
    pub fn service_members(&self) -> Vec<Vec<usize>> {
        let servers = &self.traffic.servers;
        // If two entries of `traffic.servers` refer to the same workload, the later entry represents the workload's
        // pods and the earlier entry is a Service.
        let server_by_workload: BTreeMap<usize, usize> =
            servers.iter().map(|server| server.deployment).zip(0..).collect();
        let mut members = vec![Vec::new(); servers.len()];
        if server_by_workload.len() == servers.len() {
            return members;
        }
        let labels = self.label_index();
        for (index, server) in
            servers.iter().enumerate().filter(|(index, server)| server_by_workload[&server.deployment] != *index)
        {
            let object = self.objects.services.iter().find(|service| service.name == server.name);
            let selected = object.map(|service| labels.select(&service.selector)).unwrap_or_default();
            members[index] = selected.iter().filter_map(|workload| server_by_workload.get(workload).copied()).collect();
            if members[index].is_empty() {
                members[index].push(server_by_workload[&server.deployment]);
            }
        }
        members
    }
}
