//! Creates the read-only [`NetworkView`] of the simulation, and lists all network paths of the cluster.

use crate::engine::network::needed_flows::needed_flows;
use crate::engine::network::view::NetworkView;
use crate::engine::network::vpc::SiteId;
use crate::engine::world::World;
use crate::record::{Flow, Path};
use std::collections::BTreeSet;

impl World {
    #[inline]
    pub(crate) fn network_view(&self) -> NetworkView<'_> {
        NetworkView {
            model: &self.model,
            zones: &self.zones,
            vpc: &self.vpc,
            network: &self.network,
            api: &self.api,
            external_clients: &self.clients.external_clients,
            faults: &self.faults,
        }
    }

    /// Returns the current state of every network path.
    pub fn paths(&self) -> Vec<Path> {
        let (view, mut paths) = (self.network_view(), Vec::new());
        for (site, _) in self.vpc.sites().skip(1) {
            if site >= self.vpc.client(0) {
                paths.extend(view.paths_from_external_client(site));
            } else {
                paths.extend(view.paths_of_nodes(site));
            }
        }
        paths.extend(self.paths_to_webhooks());
        paths.extend(view.node_host_sets().filter_map(|site| view.paths_to_other_nodes(site)).flatten());
        paths.extend(view.paths_from_bastions());
        for flow in needed_flows(&self.model, &self.vpc) {
            if self.vpc.trace_connection(flow.from, flow.to).closed.is_some()
                && let Some(path) = view.path_of(&flow)
                && !paths.contains(&path)
            {
                paths.push(path);
            }
        }
        paths
    }

    /// Returns the paths from the API servers to the nodes that run admission webhook pods.
    fn paths_to_webhooks(&self) -> Vec<Path> {
        let mut paths = Vec::new();
        for (index, webhook) in self.model.webhooks.iter().enumerate() {
            let nodes = self.api.webhooks.pods(index).iter().filter_map(|pod| self.cluster.pods[pod.index()].node);
            let sites: BTreeSet<SiteId> = nodes.map(|node| self.network_origin_of(node).site).collect();
            let label = format!("webhook {}", webhook.name);
            let path_to = |site| {
                self.network_view().path_between_hosts(Flow::Webhook, SiteId::CONTROL_PLANE, site, webhook.port, &label)
            };
            paths.extend(sites.into_iter().map(path_to));
        }
        paths
    }
}
