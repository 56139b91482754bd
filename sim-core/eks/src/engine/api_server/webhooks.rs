//! Admission webhooks, which an API server calls before it stores a matching write.
//!
//! A webhook fault makes calls hang or fail immediately. If the webhook runs in the cluster, calls go to the endpoints
//! of its Service, including pods that are down but still listed. Not modelled: persistent connections, parallel calls,
//! and reinvocation after mutations.

use crate::api_op::{ApiOp, WorkKind};
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::faults::state::Faults;
use crate::engine::network::view::NetworkView;
use crate::engine::network::vpc::SiteId;
use crate::fault::{Effect, Target};
use crate::ids::{ApiServerId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::{Webhook, WebhookFailureMode, WebhookRules};
use sim_kernel::SimDuration;

/// All webhooks of a cluster, in call order.
#[derive(Clone, Debug)]
pub struct Webhooks {
    failures: Vec<Option<(WebhookFailureMode, Cause)>>,
    services: Vec<WebhookService>,
    /// For each webhook, the sorted indices of the exempt workloads. The webhook is not called for their pods.
    exempt_workloads: Vec<Vec<usize>>,
    /// The index of each workload whose release was rejected, with the index of the webhook.
    rejected_releases: Vec<(usize, usize)>,
}

/// The Service in front of a webhook's pods.
#[derive(Clone, Debug)]
struct WebhookService {
    workload_index: Option<usize>,
    /// The endpoints, in ascending order.
    endpoints: Vec<PodId>,
    /// Whether the Service has ever had an endpoint.
    has_had_endpoint: bool,
}

/// The destination of a webhook call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backend {
    /// A server outside the cluster.
    Outside,
    /// No backend: the Service has no endpoints.
    Nobody,
    /// One of the Service's pods.
    Pod(PodId),
}

/// The result of a webhook call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WebhookReply {
    /// Whether the webhook responded in time.
    pub answered: bool,
    /// The duration of the call.
    pub after: SimDuration,
}

impl Webhooks {
    /// Creates healthy webhooks whose Services have no endpoints yet.
    pub fn new(configs: &[Webhook]) -> Self {
        let service = |webhook: &Webhook| WebhookService {
            workload_index: webhook.deployment,
            endpoints: Vec::new(),
            has_had_endpoint: false,
        };
        let services = configs.iter().map(service);
        let exempt = vec![Vec::new(); configs.len()];
        Webhooks {
            failures: vec![None; configs.len()],
            services: services.collect(),
            exempt_workloads: exempt,
            rejected_releases: Vec::new(),
        }
    }

    /// Sets the sorted indices of the exempt workloads for each webhook. A webhook is not called for exempt pods.
    fn set_exempt_workloads(&mut self, exempt: Vec<Vec<usize>>) {
        self.exempt_workloads = exempt;
    }

    /// Whether a webhook is called for the creation of a workload's pods.
    fn applies_to_workload(&self, webhook: usize, workload: usize) -> bool {
        self.exempt_workloads[webhook].binary_search(&workload).is_err()
    }

    /// Whether a webhook runs in the cluster and its Service has never had an endpoint.
    pub(super) fn is_awaiting_first_endpoint(&self, webhook: usize) -> bool {
        self.services[webhook].workload_index.is_some() && !self.services[webhook].has_had_endpoint
    }

    /// Records that a release of `workload` has failed, because `webhook` did not respond.
    pub(super) fn reject_release(&mut self, workload: usize, webhook: usize) {
        self.rejected_releases.push((workload, webhook));
    }

    /// Returns the index of each workload whose release was rejected, with the index of the webhook.
    pub(crate) fn rejected_releases(&self) -> &[(usize, usize)] {
        &self.rejected_releases
    }

    /// Starts a failure of a webhook.
    pub fn start_failure(&mut self, webhook: usize, mode: WebhookFailureMode, cause: Cause) {
        self.failures[webhook] = Some((mode, cause));
    }

    /// Ends the failure of a webhook.
    pub fn end_failure(&mut self, webhook: usize) {
        self.failures[webhook] = None;
    }

    /// Returns the cause of a webhook's current failure, if any.
    pub fn cause(&self, webhook: usize) -> Cause {
        self.failures[webhook].and_then(|(_, cause)| cause)
    }

    /// Updates the endpoints of every webhook that is served by the workload with index `workload`. Adds `pod` if
    /// `is_endpoint` is true, and removes `pod` otherwise.
    pub fn update_endpoint(&mut self, workload: usize, pod: PodId, is_endpoint: bool) {
        for service in self.services.iter_mut().filter(|service| service.workload_index == Some(workload)) {
            service.has_had_endpoint |= is_endpoint;
            match (service.endpoints.binary_search(&pod), is_endpoint) {
                (Err(at), true) => service.endpoints.insert(at, pod),
                (Ok(at), false) => _ = service.endpoints.remove(at),
                _ => {}
            }
        }
    }

    /// Returns the endpoints of a webhook's Service.
    pub fn pods(&self, webhook: usize) -> &[PodId] {
        &self.services[webhook].endpoints
    }

    /// Picks the destination of a call. `fraction` is a random number in `0.0..1.0` that selects one of the endpoints.
    pub fn backend(&self, webhook: usize, fraction: f64) -> Backend {
        let WebhookService { workload_index, endpoints, .. } = &self.services[webhook];
        match (workload_index, endpoints.get((fraction * endpoints.len() as f64) as usize)) {
            (None, _) => Backend::Outside,
            (Some(_), None) => Backend::Nobody,
            (Some(_), Some(pod)) => Backend::Pod(*pod),
        }
    }

    /// Returns the result of a webhook call. A healthy webhook responds after `latency`. The call times out if
    /// `latency` reaches `timeout`, or if `is_reachable` is false.
    pub fn call(&self, webhook: usize, latency: SimDuration, timeout: SimDuration, is_reachable: bool) -> WebhookReply {
        match self.failures[webhook].map(|(mode, _)| mode) {
            Some(WebhookFailureMode::Silent) => WebhookReply { answered: false, after: timeout },
            Some(WebhookFailureMode::Refuses) => WebhookReply { answered: false, after: latency.min(timeout) },
            None if !is_reachable || latency >= timeout => WebhookReply { answered: false, after: timeout },
            None => WebhookReply { answered: true, after: latency },
        }
    }

    /// Initializes the endpoints and exemptions of each webhook at time zero.
    pub(crate) fn initialize(&mut self, model: &Model, cluster: &ClusterState) {
        self.set_exempt_workloads(model.webhook_exemptions());
        for webhook in &model.webhooks {
            let Some(deployment) = webhook.deployment else { continue };
            let pods = (0..).map(PodId).zip(cluster.pods.iter());
            for (id, _) in pods.filter(|(_, pod)| pod.deployment.index() == deployment && pod.endpoint_status().listed)
            {
                self.update_endpoint(deployment, id, true);
            }
        }
    }

    /// Updates a webhook's state from its active faults. If one fault makes calls hang and another refuses them, the
    /// calls hang.
    pub(crate) fn sync_with_faults(&mut self, faults: &Faults, webhook: usize) {
        let failure = |effect, mode| Some((mode, faults.find(Target::Webhook(webhook), effect)?.cause));
        match failure(Effect::Stop, WebhookFailureMode::Silent).or(failure(Effect::OUTAGE, WebhookFailureMode::Refuses))
        {
            Some((mode, cause)) => self.start_failure(webhook, mode, cause),
            None => self.end_failure(webhook),
        }
    }

    /// Whether any webhook matches a request.
    #[inline]
    pub(super) fn any_applies_to_request(&self, model: &Model, cluster: &ClusterState, op: ApiOp) -> bool {
        (0..model.webhooks.len()).any(|webhook| self.applies_to_request(model, cluster, webhook, op))
    }

    /// Whether a webhook is called for a request.
    pub(super) fn applies_to_request(&self, model: &Model, cluster: &ClusterState, webhook: usize, op: ApiOp) -> bool {
        // While a cluster is being created, a webhook takes effect only once one of its pods is serving. Otherwise
        // calls to the webhook would fail, and would block the creation of the system pods that the nodes need.
        if model.creation.is_some() && self.is_awaiting_first_endpoint(webhook) {
            return false;
        }
        match workload_of_new_pod(cluster, op) {
            Some(workload) => self.applies_to_workload(webhook, workload.index()),
            None => model.webhooks[webhook].rules == WebhookRules::All && op.work() == WorkKind::Write,
        }
    }
}

impl NetworkView<'_> {
    /// Whether an API server can reach a webhook's pods. `site` identifies the group of hosts that the pods run on. The
    /// result depends on the server's network interface, the links between the zones, and the security group rules.
    pub(super) fn can_reach_webhook(&self, webhook: usize, server: ApiServerId, site: SiteId) -> bool {
        let interface = self
            .network
            .interfaces
            .of(server)
            .filter(|interface_index| self.can_interface_reach(*interface_index, site));
        interface.is_some() && self.vpc.admits_webhook(webhook, site)
    }

    /// Whether a webhook pod is serving, and reachable from an API server.
    pub(super) fn is_webhook_pod_reachable(
        &self,
        cluster: &ClusterState,
        webhook: usize,
        server: ApiServerId,
        pod: PodId,
    ) -> bool {
        let pod = &cluster.pods[pod.index()];
        let site = pod.node.map(|node| self.node_network(cluster).origin_of(node).site);
        pod.endpoint_status().serving && site.is_some_and(|site| self.can_reach_webhook(webhook, server, site))
    }
}

/// Returns the workload for which a request creates a pod, if it creates one.
pub(crate) fn workload_of_new_pod(cluster: &ClusterState, op: ApiOp) -> Option<WorkloadId> {
    match op {
        ApiOp::CreatePod(set) | ApiOp::CreateStatefulPod(set) => Some(cluster.replica_sets[set.index()].deployment),
        ApiOp::CreateDaemonPod(id, _) | ApiOp::CreateJobPod(id) => Some(id),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::WebhookRules;

    const LATENCY: SimDuration = SimDuration::from_millis(5);
    const TIMEOUT: SimDuration = SimDuration::from_secs(10);

    fn webhooks(deployment: Option<usize>) -> Webhooks {
        let webhook = Webhook {
            name: "guard".to_owned(),
            rules: WebhookRules::Pods,
            deployment,
            port: 443,
            exempts_itself: false,
            timeout: TIMEOUT,
            ignores_failure: false,
        };
        Webhooks::new(&[webhook])
    }

    #[test]
    fn call_goes_to_an_endpoint_of_the_service() {
        let mut webhooks = webhooks(Some(3));
        assert_eq!(webhooks.backend(0, 0.5), Backend::Nobody);
        for pod in [7, 5, 9] {
            webhooks.update_endpoint(3, PodId(pod), true);
        }
        webhooks.update_endpoint(4, PodId(1), true); // this pod belongs to another Deployment
        let chosen = [0.0, 0.34, 0.99].map(|fraction| webhooks.backend(0, fraction));
        assert_eq!(chosen, [5, 7, 9].map(|pod| Backend::Pod(PodId(pod))));
        webhooks.update_endpoint(3, PodId(7), false);
        assert_eq!(webhooks.pods(0), [PodId(5), PodId(9)]);
    }

    #[test]
    fn call_to_an_unreachable_backend_times_out() {
        let webhooks = webhooks(None);
        assert_eq!(webhooks.backend(0, 0.5), Backend::Outside);
        assert_eq!(webhooks.call(0, LATENCY, TIMEOUT, true), WebhookReply { answered: true, after: LATENCY });
        assert_eq!(webhooks.call(0, LATENCY, TIMEOUT, false), WebhookReply { answered: false, after: TIMEOUT });
        assert!(!webhooks.call(0, TIMEOUT, TIMEOUT, true).answered, "too late");
    }

    #[test]
    fn unresponsive_webhook_times_out_and_refusing_webhook_fails_fast() {
        let mut webhooks = webhooks(None);
        let mut result_with = |mode| {
            webhooks.start_failure(0, mode, None);
            webhooks.call(0, LATENCY, TIMEOUT, true)
        };
        assert_eq!(result_with(WebhookFailureMode::Silent), WebhookReply { answered: false, after: TIMEOUT });
        assert_eq!(result_with(WebhookFailureMode::Refuses), WebhookReply { answered: false, after: LATENCY });
        webhooks.end_failure(0);
        assert!(webhooks.call(0, LATENCY, TIMEOUT, true).answered);
    }
}
