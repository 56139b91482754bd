//! What can stop the release of a workload: an admission webhook that rejects it, or a probe that kills its new pods.

use super::{Spec, WorkloadSpec};
use crate::objects::{Probe, WebhookScope};
use crate::plan::Webhook;

impl<'m> Spec<'m> {
    /// Returns the admission webhooks that intercept the creation of pods. The others only intercept releases.
    pub fn pod_webhooks(self) -> impl Iterator<Item = &'m Webhook> {
        self.plan.webhooks.iter().filter(move |webhook| self.scope_of(webhook).is_none_or(|scope| !scope.skips_pods))
    }

    /// Returns the resources through which a webhook intercepts releases, such as `ingresses`. They may be unknown.
    pub fn release_resources_of(self, webhook: &Webhook) -> &'m [String] {
        self.scope_of(webhook).map_or(&[], |scope| &scope.release_resources)
    }

    /// Returns whether a release of `workload` fails while `webhook` does not respond.
    pub fn release_needs_webhook(self, workload: usize, webhook: &Webhook) -> bool {
        let name = self.plan.workload_full_name(workload);
        !webhook.ignores_failure
            && !self.plan.parameters.webhook.ignore_failures
            && self.scope_of(webhook).is_some_and(|scope| scope.releases.contains(&name))
    }

    fn scope_of(self, webhook: &Webhook) -> Option<&'m WebhookScope> {
        self.objects.webhook_scopes.iter().find(|scope| scope.webhook == webhook.name)
    }
}

impl<'m> WorkloadSpec<'m> {
    /// Returns the probe that limits the startup time of the main container, and its kind: `startup` or `liveness`.
    pub fn probe_at_start(&self) -> Option<(&'m Probe, &'static str)> {
        self.object().template.containers.iter().find(|container| container.is_main)?.probe_at_start()
    }

    /// Returns whether the pods are known to have neither a readiness probe nor a startup probe.
    pub fn lacks_readiness_probe(&self) -> bool {
        self.object().template.lacks_readiness_probe
    }

    /// Returns the time for which a new pod is Ready but does not answer, if it has no probe and its startup time is known.
    pub fn premature_readiness(&self) -> Option<sim_kernel::SimDuration> {
        let startup = self.spec.plan.deployments.get(self.index)?.control.start.readiness?.answers_after;
        (startup > sim_kernel::SimDuration::ZERO && self.lacks_readiness_probe()).then_some(startup)
    }

    /// Returns [`Self::probe_at_start`] if it reaches its failure threshold in every start, even on an idle node.
    pub fn probe_that_kills_every_start(&self) -> Option<(&'m Probe, &'static str)> {
        let startup = self.spec.plan.deployments.get(self.index)?.control.start.readiness?.answers_after;
        self.probe_at_start().filter(|(probe, _)| startup >= probe.start_allowance() + probe.period)
    }
}
