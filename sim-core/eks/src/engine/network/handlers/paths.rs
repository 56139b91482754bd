//! Creates the read-only views [`NetworkView`] and [`NodeNetwork`], and lists all network paths of the cluster.

use crate::engine::network::needed_flows::needed_flows;
use crate::engine::network::node_network::NodeNetwork;
use crate::engine::network::view::NetworkView;
use crate::engine::world::World;
use crate::record::Path;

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

    #[inline]
    pub(crate) fn node_network(&self) -> NodeNetwork<'_> {
        NodeNetwork::new(&self.model, &self.vpc, &self.cluster, &self.faults)
    }

    /// Returns the current state of every network path.
    pub fn paths(&self) -> Vec<Path> {
        let view = self.network_view();
        let mut paths = Vec::new();
        for (site, _) in self.vpc.client_and_node_sites() {
            if site >= self.vpc.client(0) {
                paths.extend(view.paths_from_external_client(site));
            } else {
                paths.extend(view.paths_of_nodes(site));
            }
        }
        paths.extend(view.paths_to_webhooks(&self.cluster));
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
}
