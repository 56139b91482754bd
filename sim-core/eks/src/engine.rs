//! The simulation engine.

pub(crate) mod api_server;
pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod conservation;
pub(crate) mod controllers;
pub(crate) mod creation;
pub(crate) mod dependencies;
pub(crate) mod ec2;
pub(crate) mod etcd;
pub(crate) mod event;
pub(crate) mod fargate;
pub(crate) mod faults;
pub(crate) mod kubelet;
pub(crate) mod leader_election;
pub(crate) mod metrics;
pub(crate) mod network;
pub(crate) mod node_autoscaling;
pub(crate) mod object_counts;
pub(crate) mod scheduler;
pub(crate) mod settings;
pub(crate) mod traffic;
pub(crate) mod world;

use event::{Calendar, Event};
use sim_kernel::{Model, SimTime};
use world::World;

/// Implements the kernel's model trait for [`World`]. The type is private, so that its events can be private too.
#[derive(Clone)]
pub(crate) struct Engine(pub(crate) World);

impl Model for Engine {
    type Event = Event;

    #[inline]
    fn foresee(&self, event: &Event) {
        self.0.foresee_event(event);
    }

    #[inline]
    fn handle(&mut self, now: SimTime, event: Event, calendar: &mut Calendar) {
        self.0.handle_event(now, event, calendar);
    }
}
