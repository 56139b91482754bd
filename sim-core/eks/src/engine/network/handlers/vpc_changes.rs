//! Changes and faults in the VPC: security group rules, NAT gateways, EKS interfaces and VPC endpoints.
//!
//! ```text
//! rule added:        a pending connection succeeds at its next SYN retransmission
//! rule revoked:      open connections stay, and new ones are dropped silently
//! NAT gateway fails: its connections hang until they time out, and AWS services are unreachable
//! ```

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::fault::Target;
use crate::plan::{AwsService, Rule};
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

/// The number that marks the `ApiOp::List` request with which a cluster deletion starts. The response handler uses this
/// number to distinguish that request from other LIST requests.
const CLUSTER_DELETION_REQUEST_ID: u32 = u32::MAX;

impl World {
    /// Starts a fault on NAT gateways, a zone's EKS interfaces or a VPC endpoint.
    pub(crate) fn start_vpc_fault(&mut self, now: SimTime, target: &Target, cause: Cause, calendar: &mut Calendar) {
        self.update_vpc_fault_count(now, target, true, cause, calendar);
        self.on_vpc_paths_changed(now, cause, calendar);
    }

    /// Ends a fault on NAT gateways, a zone's EKS interfaces or a VPC endpoint.
    pub(crate) fn end_vpc_fault(&mut self, now: SimTime, target: &Target, cause: Cause, calendar: &mut Calendar) {
        self.update_vpc_fault_count(now, target, false, cause, calendar);
        self.schedule_nat_reroutes(now, calendar);
        for slot in 0..self.connections.slots() {
            self.resume_connection_if_path_is_up(now, slot, calendar);
        }
        self.resume_hanging_dials(now, calendar);
    }

    /// Increments the number of active faults on `target` if `fails` is true, and decrements it otherwise. The target
    /// works while the number is zero.
    fn update_vpc_fault_count(
        &mut self,
        now: SimTime,
        target: &Target,
        fails: bool,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        match *target {
            Target::NatGateways(zone) => self.vpc.update_nat_fault_counts(zone, fails),
            Target::ControlPlaneInterfaces(zone) => {
                self.update_interface_fault_count(now, zone, fails, cause, calendar)
            }
            Target::VpcEndpoint(service) => self.vpc.update_endpoint_fault_count(service, fails),
            _ => unreachable!("no other target is a part of the VPC"),
        }
    }

    fn on_vpc_paths_changed(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        self.schedule_nat_reroutes(now, calendar);
        self.mark_connections_on_failed_paths(now, cause, calendar);
        self.resume_hanging_dials(now, calendar);
    }

    /// Adds or revokes an inbound rule. Adding an existing rule or revoking a missing one changes nothing.
    pub(crate) fn change_security_group_rule(
        &mut self,
        now: SimTime,
        index: u32,
        (group, rule, allow): (usize, &Rule, bool),
        calendar: &mut Calendar,
    ) {
        let text = self.faults.step(index).description.clone();
        let cause = self.record_vpc_change(now, None, EventKind::VpcChange, u64::from(index), text);
        let has_changed = if allow { self.vpc.allow(group, rule.clone()) } else { self.vpc.revoke(group, rule) };
        if !has_changed {
            let reason = if allow { "the rule already exists" } else { "the rule does not exist" };
            let name = self.vpc.network().security_groups[group].name.clone();
            self.metrics.timeline.record(
                now,
                Weight::Turn,
                self.network.vpc_change_cause,
                EventKind::VpcNoChange,
                u64::from(index),
                || format!("security group {name} is unchanged: {reason}"),
            );
        }
        if !allow {
            self.record_clients_without_api_access(now);
        }
        self.on_vpc_paths_changed(now, cause, calendar);
    }

    /// Starts a cluster deletion by a tool such as eksctl, which must first reach the Kubernetes API to drain the
    /// nodes.
    pub(crate) fn start_cluster_deletion(&mut self, now: SimTime, client: usize, calendar: &mut Calendar) {
        let first_host: u32 = self.model.clients[..client].iter().map(|before| before.count).sum();
        let name = self.model.clients[client].name.clone();
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ClusterDelete, client as u64, || {
            format!("{name} starts deleting the cluster, and first lists nodes and workloads through the API server")
        });
        self.send_api_request(
            now,
            Caller::External(first_host),
            ApiOp::List(CLUSTER_DELETION_REQUEST_ID),
            None,
            calendar,
        );
    }

    /// Handles the response to the first API call of a tool that deletes the cluster. Records in the timeline whether
    /// the deletion can proceed.
    pub(crate) fn on_cluster_deletion_response(
        &mut self,
        now: SimTime,
        client: u32,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
    ) {
        if op != ApiOp::List(CLUSTER_DELETION_REQUEST_ID) {
            return;
        }
        let site = self.clients.external_clients[client as usize].origin.site;
        let path = self.network_view().path_to_endpoint(site);
        let eks_path = self.network_view().path_to_aws(site, AwsService::Eks);
        let event_cause = match outcome {
            Outcome::Succeeded => self.network.vpc_change_cause,
            _ => cause.or(self.network.cause_of_unreachable_endpoint(site)),
        };
        let (kind, text) = match outcome {
            Outcome::Succeeded if !eks_path.open => (
                EventKind::ClusterNotDeleted,
                format!(
                    "{} cannot delete the cluster because the EKS API is unreachable: {}",
                    path.from, eks_path.decided_by
                ),
            ),
            Outcome::Succeeded => {
                (EventKind::ClusterDeleted, format!("{} reaches the API server and can delete the cluster", path.from))
            }
            _ if path.open => (
                EventKind::ClusterNotDeleted,
                format!("{} cannot delete the cluster right now: {}", path.from, outcome.name()),
            ),
            _ => (
                EventKind::ClusterNotDeleted,
                format!(
                    "{} cannot delete the cluster: {}. To fix it, {}. Or delete the cluster with the \
                     console or the AWS CLI, which do not use the cluster endpoint",
                    path.from, path.decided_by, path.opened_by
                ),
            ),
        };
        self.metrics.timeline.record(now, Weight::Turn, event_cause, kind, u64::from(client), || text);
    }
}
