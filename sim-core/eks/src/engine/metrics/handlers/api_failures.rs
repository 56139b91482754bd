//! Counts failed Kubernetes API requests. If a request failed because its network path was blocked, also finds what
//! blocked the path.

use crate::api_op::{Caller, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::requests::is_counted_in_client_metrics;
use crate::engine::clients::connections::ConnectionState;
use crate::engine::metrics::api_failure_causes::ApiFailureKey;
use crate::engine::network::api_endpoint_dns::Address;
use crate::engine::network::vpc::DnsView;
use crate::engine::network::zones::Origin;
use crate::engine::world::World;
use crate::record::Blockage;
use crate::record::trace::{BlockReason, NO_NAMES};
use sim_kernel::SimTime;

impl World {
    /// Counts the failed request at index `slot` of the request table. Call this before the request is detached from
    /// its connection.
    #[cold]
    pub(crate) fn count_api_failure(&mut self, now: SimTime, slot: u32, outcome: Outcome, event: Cause) {
        let request = self.requests.at(slot);
        let (caller, op, started_at) = (request.caller, request.aim, request.begun);
        if !self.metrics.api_failure_causes.should_count_request(started_at)
            || !is_counted_in_client_metrics(&self.etcd, caller)
        {
            return;
        }
        let origin = self.connections.at(request.connection).origin;
        let got_no_response = matches!(outcome, Outcome::TimedOut | Outcome::DialFailed | Outcome::ConnectionLost);
        let may_be_blocked = got_no_response && !matches!(caller, Caller::Component(..));
        let blocked_address = self.endpoint_address_of_connection(request.connection, outcome).filter(|address| {
            may_be_blocked
                && (!self.vpc.allows_connection(origin.site, *address)
                    || self.network_view().acl_denying_address(origin, *address).is_some()
                    || self.network_view().failed_nat_zone_for_address(origin, *address).is_some())
        });
        let key = ApiFailureKey {
            client: self.clients.metrics_index(&self.model, &self.vpc, caller),
            class: op.class(),
            level: op.flow_schema(caller).level(),
            outcome,
            cause: event,
            blocked_path: blocked_address.map(|address| (origin.site, address.number())),
        };
        let blocked_by = match blocked_address {
            _ if !may_be_blocked || self.metrics.api_failure_causes.has_failure_with_key(&key) => None,
            Some(address) => self.find_what_blocks_path(origin, address),
            None => (self.vpc.view(origin.site) == DnsView::Nothing)
                .then(|| Blockage::Setting(BlockReason::NoAddress { why: NO_NAMES.to_owned() })),
        };
        self.metrics.api_failure_causes.add_failure(now, started_at, key, blocked_by);
    }

    /// Returns the API endpoint address that a connection uses. If the connection attempt failed, returns the address
    /// that was last tried.
    fn endpoint_address_of_connection(&self, connection: u32, outcome: Outcome) -> Option<Address> {
        let connection = self.connections.at(connection);
        let site = connection.origin.site;
        match connection.state {
            ConnectionState::Open { through: address, .. } | ConnectionState::Dialing { address, .. } => Some(address),
            _ if outcome == Outcome::DialFailed => {
                self.metrics.api_failure_causes.unresponsive_addresses.get(&site).copied()
            }
            _ => self.network.dns.published(self.vpc.view(site)).nth(0),
        }
    }

    fn find_what_blocks_path(&self, origin: Origin, address: Address) -> Option<Blockage> {
        if let Some(zone) = self.network_view().failed_nat_zone_for_address(origin, address) {
            return Some(Blockage::NatGateway(self.model.zone_name(zone)));
        }
        if let Some(acl) = self.network_view().acl_denying_address(origin, address) {
            return Some(Blockage::Setting(self.network_view().network_acl_reason(acl.disruption.zone)));
        }
        // If DNS currently returns an address that is reachable, the client's outdated cached address is to blame.
        // Otherwise, report what blocks the address that DNS returns.
        let published = self.network.dns.published(self.vpc.view(origin.site));
        if published.iter().any(|other| self.vpc.allows_connection(origin.site, other)) {
            return Some(Blockage::CachedAddress);
        }
        self.network_view().trace_to_address(origin, published.nth(0).unwrap_or(address)).closed.map(Blockage::Setting)
    }
}
