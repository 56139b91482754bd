//! Karpenter's timers, and the dispatch of its events to provisioning, disruption and termination.

mod disruption;
mod drift;
mod instance_status;
mod interruption;
mod node_initialization;
mod provisioning;
mod termination;

use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::world::World;
use crate::record::EventKind;
use sim_kernel::{SimTime, StreamId};

const TIMER_OFFSET_STREAM: StreamId = StreamId::new("karpenter/phase");

impl World {
    /// Starts Karpenter's periodic controllers. Each controller first runs at a random point of its period.
    pub(in crate::engine::node_autoscaling) fn start_karpenter(&mut self, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.karpenter;
        let timers = [
            (KarpenterStep::Looks, parameters.disruption_interval, true),
            (KarpenterStep::ChecksInstances, parameters.status_check_interval, true),
            (KarpenterStep::SizesBuffers, parameters.buffer_interval, !self.model.capacity_buffers.is_empty()),
        ];
        for (ordinal, (step, period, is_enabled)) in (0..).zip(timers) {
            if !is_enabled {
                continue;
            }
            let phase = self.key.draw(TIMER_OFFSET_STREAM, ordinal, 0).uniform();
            calendar.schedule(SimTime::ZERO + period.scaled(phase), Event::Karpenter(step));
        }
        let view = ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
        self.karpenter.set_initial_expirations(view, self.key);
    }

    /// Handles an event of Karpenter.
    #[cold]
    pub(crate) fn handle_karpenter_event(&mut self, now: SimTime, step: KarpenterStep, calendar: &mut Calendar) {
        match step {
            KarpenterStep::Batched => match self.karpenter.batch_end(&self.model.parameters.karpenter) {
                Some(at) if at > now => calendar.schedule(at, Event::Karpenter(step)),
                Some(_) => self.run_provisioning(now, calendar),
                None => {}
            },
            KarpenterStep::Requeued => {
                self.karpenter.looks_again = false;
                self.node_autoscaler.prune_unschedulable_pods(&self.cluster.pods);
                if !self.node_autoscaler.unschedulable.is_empty() || !self.karpenter.leaving.is_empty() {
                    self.karpenter.trigger_provisioning(&self.model, now, calendar);
                }
            }
            KarpenterStep::Looks => {
                let next = now + self.model.parameters.karpenter.disruption_interval;
                calendar.schedule(next, Event::Karpenter(step));
                if self.check_autoscaler_can_scale(now, Scaler::Karpenter) {
                    self.handle_instance_state_changes(now, calendar);
                    self.record_remaining_startup_taint(now);
                    self.terminate_unregistered_nodes(now, calendar);
                    self.repair_karpenter_nodes(now, calendar);
                    // Expiration is forceful: it ignores the NodePool's budgets.
                    for node in self.karpenter.expired(now) {
                        self.drain_karpenter_node(now, node, (EventKind::KarpenterExpired, None), calendar);
                        self.karpenter.trigger_provisioning(&self.model, now, calendar);
                    }
                    self.enforce_termination_grace_periods(now, calendar);
                    self.reconcile_node_replacements(now, calendar);
                    self.reconcile_static_pools(now, calendar);
                    self.reconcile_disruption(now, calendar);
                }
            }
            KarpenterStep::Validates => self.validate_and_disrupt(now, calendar),
            KarpenterStep::FindsAmi => self.on_new_ami(now, None, self.karpenter.drift_cause()),
            KarpenterStep::ChecksInstances => self.poll_instance_status(now, calendar),
            KarpenterStep::HearsOfShift => self.karpenter.shifted = self.network.zonal_shift().away_from(),
            KarpenterStep::SizesBuffers => {
                calendar.schedule(now + self.model.parameters.karpenter.buffer_interval, Event::Karpenter(step));
                if self.check_autoscaler_can_scale(now, Scaler::Karpenter) {
                    let view =
                        ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
                    self.karpenter.resize_capacity_buffers(view, &self.fargate);
                    self.karpenter.trigger_provisioning(&self.model, now, calendar);
                }
            }
        }
    }
}
