//! Updates of the API endpoint's access mode (public, private or both). The capitalized names are variants of
//! `AccessStep`.
//!
//! ```text
//! request -> (rejected if nothing changes, another update is running, or too few IP addresses are free)
//!         -> the new access mode is enabled -> Named: the DNS records change, and caches follow within the TTL
//!         -> Closed: the old addresses accept no new connections, but open connections stay
//!         -> Ended
//! ```
//!
//! With `endpoint.update_replaces_servers`, the API servers are also replaced one by one, so that clients reconnect
//! with the new records. The last old ones may outlast the update, and EKS rejects another update until they are gone.
//!
//! A client that loses access is not notified. It finds out when it next opens a connection. A kubelet's open
//! connection may last for days or break at once, so the model breaks it: a lockout must not hide beyond the run's end.

use crate::engine::api_server::fleet::RollingUpdateReason;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState};
use crate::engine::event::steps::{AccessStep, ConnectionStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::plan::EndpointAccess;
use crate::quantity::format_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const DNS_SWITCH_TIME_STREAM: StreamId = StreamId::new("endpoint/named");

impl World {
    /// Starts an update of the endpoint's access mode.
    pub(crate) fn update_endpoint_access(&mut self, now: SimTime, target: &EndpointAccess, calendar: &mut Calendar) {
        let before = self.vpc.network().access.clone();
        if self.control_plane_updates().reject_if_blocked(
            now,
            (!before.differs(target)).then_some("the endpoint already has this access configuration"),
        ) {
            return;
        }
        let text = format!("endpoint access update from {before} to {target} begins");
        let cause = self.control_plane_updates().record_start(now, text);
        let duration =
            self.api.fleet.draw_update_duration(&self.model.parameters, self.key, RollingUpdateReason::Access);
        let fraction = self.key.draw(DNS_SWITCH_TIME_STREAM, u64::from(self.api.fleet.rolls()), 0).uniform();
        if self.model.parameters.endpoint.update_replaces_servers {
            self.start_server_rolling_update(now, RollingUpdateReason::Access, self.api.fleet.spec(), cause, calendar);
        }
        // The DNS records and the access rules must change before the first API server is removed, so that the clients
        // of that server reconnect through the new endpoint. The same timing is assumed if no server is replaced.
        let first_step = duration / (self.model.parameters.api_server.count + 1);
        let until_first_removal =
            self.api.fleet.roll().map_or(first_step, |roll| roll.next_removal().saturating_since(now));
        let update = self.vpc.begin_update(target.clone(), now, cause);
        self.resume_hanging_dials(now, calendar);
        calendar.schedule(
            now + until_first_removal.scaled(fraction),
            Event::EndpointAccessUpdate(update, AccessStep::Named),
        );
        self.api_fast_path.register_upcoming_disruption(now + until_first_removal);
        calendar.schedule(now + until_first_removal, Event::EndpointAccessUpdate(update, AccessStep::Closed));
        calendar.schedule(now + duration, Event::EndpointAccessUpdate(update, AccessStep::Ended));
    }

    /// Handles a step of an endpoint access update.
    #[cold]
    pub(crate) fn handle_endpoint_access_event(
        &mut self,
        now: SimTime,
        update: u32,
        step: AccessStep,
        calendar: &mut Calendar,
    ) {
        let Some((started_at, cause)) = self.vpc.update() else { return };
        let access = self.vpc.network().access.clone();
        match step {
            AccessStep::Named => {
                self.vpc.switch_endpoint_dns();
                let text = "the cluster endpoint's DNS records change (the old ones are cached until the TTL expires)";
                self.record_vpc_change(now, cause, EventKind::EndpointNamed, u64::from(update), text.to_owned());
            }
            AccessStep::Closed => {
                if self.vpc.revoke_previous_access() {
                    let text = "the previous endpoint addresses stop accepting new connections";
                    self.record_vpc_change(
                        now,
                        cause,
                        EventKind::EndpointClosedOld,
                        u64::from(update),
                        text.to_owned(),
                    );
                }
                let first_new_lockout = self.network.unreachable_endpoint_causes.len();
                self.record_clients_without_api_access(now);
                if !self.model.parameters.endpoint.update_replaces_servers {
                    reset_locked_out_kubelets(self, now, first_new_lockout, calendar);
                }
            }
            AccessStep::Ended => {
                self.vpc.finish_update();
                self.metrics.cluster_mut().on_control_plane_updated(now.saturating_since(started_at));
                let elapsed = format_elapsed(now.saturating_since(started_at));
                self.metrics.timeline.record(
                    now,
                    Weight::Turn,
                    cause,
                    EventKind::EndpointUpdated,
                    u64::from(update),
                    || format!("endpoint access update to {access} completes after {elapsed}"),
                );
            }
        }
    }

    /// Adds a timeline event for each client location (a node group in one zone, or an external client) that cannot
    /// reach the API endpoint.
    pub(crate) fn record_clients_without_api_access(&mut self, now: SimTime) {
        let sites = self.vpc.client_and_node_sites().map(|(site, _)| site);
        let paths: Vec<_> = sites.map(|site| (site, self.network_view().path_to_endpoint(site))).collect();
        for (site, path) in paths.into_iter().filter(|(_, path)| !path.open) {
            let recorded = self.metrics.timeline.record(
                now,
                Weight::Turn,
                self.network.vpc_change_cause,
                EventKind::EndpointClosed,
                u64::from(site.0),
                || {
                    format!(
                        "{} cannot reach the API server: {}. To fix it, {}",
                        path.from, path.decided_by, path.opened_by
                    )
                },
            );
            self.network.unreachable_endpoint_causes.push((site, recorded));
        }
    }
}

/// Resets the connections of the kubelets whose locations are in `unreachable_endpoint_causes`, from index `first` on.
fn reset_locked_out_kubelets(world: &mut World, now: SimTime, first: usize, calendar: &mut Calendar) {
    for slot in 0..world.connections.slots() {
        let connection = world.connections.at_mut(slot);
        let lockout =
            world.network.unreachable_endpoint_causes[first..].iter().find(|(site, _)| *site == connection.origin.site);
        if let (Some((_, cause)), ConnectionOwner::Kubelet(_), ConnectionState::Open { .. }) =
            (lockout, connection.owner, &connection.state)
        {
            connection.cause = *cause;
            connection.is_forgotten = true;
            calendar.schedule(now, Event::Connection(world.connections.handle_of(slot), ConnectionStep::Reset));
        }
    }
}
