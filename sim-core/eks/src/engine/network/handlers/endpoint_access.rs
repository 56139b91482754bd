//! The API endpoint gets another access mode:
//!
//! ```text
//! asked -> (nothing would change, another update, too few addresses: refused)
//!       -> new ways open beside the old ones -> Named: the name has its new answers; caches follow in the time to live
//!       -> Closed: the old ways take no new connections; what is open on them stays until it breaks
//!       -> the API servers are replaced one by one: connections are closed, and dialled anew by the new answers -> Ended
//! ```
//!
//! EKS calls the update done when its time is over, though the last old API servers may still be stopping then; until they
//! are gone it refuses the next one.
//!
//! Nothing here knows who is locked out: whoever has no way left finds out by dialling.

use crate::engine::api_server::fleet::Reason;
use crate::engine::event::steps::AccessStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::plan::EndpointAccess;
use crate::quantity::show_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};

const NAMED: Purpose = Purpose::new("endpoint/named");

impl World {
    /// Somebody changes how the endpoint may be reached.
    pub(crate) fn access_changes(&mut self, now: SimTime, wanted: &EndpointAccess, calendar: &mut Calendar) {
        let before = self.vpc.network().access.clone();
        if self.update_is_refused(
            now,
            (!before.differs(wanted)).then_some("the endpoint already has this access configuration"),
        ) {
            return;
        }
        let text = format!("endpoint access update from {before} to {wanted} begins");
        let cause = self.note_update(now, text);
        let lasts = self.roll_time(Reason::Access);
        let share = self.key.draw(NAMED, u64::from(self.api.fleet.rolls()), 0).uniform();
        if self.model.parameters.endpoint.update_replaces_servers {
            self.roll_begins(now, Reason::Access, self.api.fleet.kind(), cause, calendar);
        }
        // The name moves, and the old ways close, before the first API server goes: whoever it leaves must find the new ones.
        let first = self.api.fleet.roll().map_or(lasts, |roll| roll.next_removal().saturating_since(now));
        let update = self.vpc.begin_update(wanted.clone(), now, cause);
        self.dials_hear(now, calendar);
        calendar.schedule(now + first.scaled(share), Event::Access(update, AccessStep::Named));
        self.steady_state.expect_change(now + first);
        calendar.schedule(now + first, Event::Access(update, AccessStep::Closed));
        calendar.schedule(now + lasts, Event::Access(update, AccessStep::Ended));
    }

    /// Handles a step of an update of the access.
    #[cold]
    pub(crate) fn access_goes_on(&mut self, now: SimTime, update: u32, step: AccessStep) {
        let Some((began, cause)) = self.vpc.update() else { return };
        let access = self.vpc.network().access.clone();
        match step {
            AccessStep::Named => {
                self.vpc.moves_name();
                let text = "the cluster endpoint's DNS records change (the old ones are cached until the TTL expires)";
                self.vpc_turns(now, cause, EventKind::EndpointNamed, u64::from(update), text.to_owned());
            }
            AccessStep::Closed => {
                if self.vpc.closes_old_ways() {
                    let text = "the previous endpoint addresses stop accepting new connections";
                    self.vpc_turns(now, cause, EventKind::EndpointClosedOld, u64::from(update), text.to_owned());
                }
                self.note_locked_out(now);
            }
            AccessStep::Ended => {
                self.vpc.ends_update();
                let took = show_elapsed(now.saturating_since(began));
                self.metrics.timeline.record(
                    now,
                    Weight::Turn,
                    cause,
                    EventKind::EndpointUpdated,
                    u64::from(update),
                    || format!("endpoint access update to {access} completes after {took}"),
                );
            }
        }
    }

    /// Says whose way to the endpoint rules and routes close.
    pub(crate) fn note_locked_out(&mut self, now: SimTime) {
        let sites = self.vpc.sites().map(|(site, _)| site).skip(1);
        let ways: Vec<_> = sites.map(|site| (site, self.network_view().path_to_endpoint(site))).collect();
        for (site, path) in ways.into_iter().filter(|(_, path)| !path.open) {
            let noted = self.metrics.timeline.record(
                now,
                Weight::Turn,
                self.network.vpc_story,
                EventKind::EndpointClosed,
                u64::from(site.0),
                || {
                    format!(
                        "{} cannot reach the API server: {}. To fix it, {}",
                        path.from, path.decided_by, path.opened_by
                    )
                },
            );
            self.network.site_stories.push((site, noted));
        }
    }
}
