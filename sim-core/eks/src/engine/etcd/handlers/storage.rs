//! Compaction and defragmentation of the etcd database, the NOSPACE alarm, and EKS's recovery from that alarm:
//!
//! ```text
//! every 5 min: an API server compacts      every 30 s: the database size is sampled
//! a put exceeds the quota -> alarm: puts fail, including lease renewals, leader election and graceful deletes
//!    -> EKS deletes the excess objects -> compaction -> each member is defragmented, the leader last
//!    -> the alarm is disarmed
//! ```

use super::failure::EtcdFailureHandler;
use super::request::{RESPONSE_DELAY_STREAM, rng_for_attempt};
use crate::api_op::{ApiOp, Caller};
use crate::cause::Cause;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::cluster::ClusterState;
use crate::engine::etcd::cpu::RequestSpeed;
use crate::engine::etcd::database::Database;
use crate::engine::etcd::defragmentation::DefragmentationReason;
use crate::engine::etcd::state::{EtcdCluster, WriteRejection};
use crate::engine::event::steps::StorageStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Timeline;
use crate::engine::world::World;
use crate::fault::Effect;
use crate::ids::MemberId;
use crate::model::Model;
use crate::quantity::{BYTES_PER_GB, counted, format_elapsed};
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const REPAIR_DELAY_STREAM: StreamId = StreamId::new("etcd/repair-delay");
const PERIODIC_TASK_OFFSET_STREAM: StreamId = StreamId::new("etcd/storage-phase");
const OBJECT_CREATION_INTERVAL_STREAM: StreamId = StreamId::new("etcd/fill");

const BYTES_PER_MB: f64 = 1e6;

/// The handler that tracks the size of the etcd database, compacts it and frees its space. It borrows the simulation
/// state that it needs.
pub(crate) struct EtcdStorage<'a> {
    model: &'a Model,
    key: RunKey,
    api: &'a ApiLayer,
    cluster: &'a ClusterState,
    etcd: &'a mut EtcdCluster,
    timeline: &'a mut Timeline,
}

impl World {
    pub(crate) fn etcd_storage(&mut self) -> EtcdStorage<'_> {
        EtcdStorage {
            model: &self.model,
            key: self.key,
            api: &self.api,
            cluster: &self.cluster,
            etcd: &mut self.etcd,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Handles a timer of the etcd database, such as a compaction or a step in the recovery from a NOSPACE alarm.
    #[cold]
    pub(crate) fn handle_etcd_storage_event(&mut self, now: SimTime, step: StorageStep, calendar: &mut Calendar) {
        match step {
            StorageStep::Polled => {
                self.etcd.database_size_gauge.set(now, self.etcd.database.largest_file() as f64 / BYTES_PER_GB);
                calendar.schedule(now + self.model.parameters.etcd.database_poll, Event::EtcdStorage(step));
            }
            StorageStep::Compacts => self.etcd_storage().compact(now, calendar),
            StorageStep::Creates(runaway, number) => self.create_runaway_object(now, runaway, number, calendar),
            StorageStep::RepairBegins(alarm) => {
                if self.etcd.database.alarm().is_some() && self.etcd.database.alarms() == alarm {
                    self.etcd_storage().start_nospace_recovery(now, calendar);
                }
            }
            StorageStep::Deleted => self.etcd_storage().on_excess_objects_deleted(now, calendar),
            StorageStep::Defragmented(_) => self.etcd_storage().on_member_defragmented(now, calendar),
        }
    }

    /// Starts a runaway client: an API client that creates objects without limit and fills the etcd database. `step` is
    /// the index of the fault that defines the client.
    pub(crate) fn start_runaway_client(&mut self, now: SimTime, step: u32, cause: Cause, calendar: &mut Calendar) {
        let Some(client_index) = self.etcd.runaway_clients.iter().position(|runaway| runaway.step == step) else {
            return;
        };
        self.etcd.runaway_client_cause = cause;
        self.etcd.runaway_clients[client_index].active = true;
        self.create_runaway_object(now, client_index as u32, 0, calendar);
    }

    /// Sends a runaway client's request to create its next object. The client does not wait for responses.
    fn create_runaway_object(&mut self, now: SimTime, client_index: u32, object: u32, calendar: &mut Calendar) {
        let runaway = self.etcd.runaway_clients[client_index as usize];
        if !runaway.active {
            return;
        }
        let fault = self.faults.active().find(|fault| fault.step_index == runaway.step);
        let Some(Effect::CreateObjects { per_second, .. }) = fault.map(|fault| &fault.effect) else { return };
        let mut draw = self.key.draw(OBJECT_CREATION_INTERVAL_STREAM, u64::from(client_index), u64::from(object));
        // The interval is drawn uniformly between zero and twice its mean, which keeps clients from running in
        // lockstep.
        let interval = SimDuration::from_secs_f64(2.0 * draw.uniform() / f64::from(*per_second));
        calendar.schedule(now + interval, Event::EtcdStorage(StorageStep::Creates(client_index, object + 1)));
        self.send_api_request(
            now,
            Caller::External(runaway.client),
            ApiOp::Apply(object),
            self.etcd.runaway_client_cause,
            calendar,
        );
    }
}

impl EtcdStorage<'_> {
    /// Sets the initial size of the database, and schedules the first compaction and the first poll of the size.
    pub(crate) fn initialize(&mut self, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.etcd;
        let members = self.etcd.raft.ids().count() as u8;
        let quota_gb = if self.etcd.uses_journal_backend() { parameters.journal_quota_gb } else { parameters.quota_gb };
        let quota_bytes = (quota_gb * BYTES_PER_GB) as u64;
        self.etcd.database = Database::new(members, self.live_object_bytes(), quota_bytes);
        self.etcd.database.extend_files_to(self.model.objects.api_load.observed.initial_etcd_file_bytes(quota_bytes));
        self.etcd.database_size_gauge.set(SimTime::ZERO, self.etcd.database.largest_file() as f64 / BYTES_PER_GB);
        // Each periodic task starts at a random offset within its interval.
        let phase = |task, interval: SimDuration| {
            interval.scaled(self.key.draw(PERIODIC_TASK_OFFSET_STREAM, task, 0).uniform())
        };
        let (compaction_offset, poll_offset) =
            (phase(0, parameters.compaction_interval), phase(1, parameters.database_poll));
        calendar.schedule(SimTime::ZERO + compaction_offset, Event::EtcdStorage(StorageStep::Compacts));
        calendar.schedule(SimTime::ZERO + poll_offset, Event::EtcdStorage(StorageStep::Polled));
    }

    /// Returns the size in bytes of all live objects, including etcd's overhead per revision.
    fn live_object_bytes(&self) -> u64 {
        let bytes = &self.model.parameters.object_bytes;
        let nodes = self.cluster.node_objects();
        let kinds = [
            (nodes, bytes.node),
            (nodes + self.api.leases.len() as u64, bytes.lease),
            (self.cluster.pod_objects(), bytes.pod),
            (self.etcd.client_created_object_count, bytes.applied),
        ];
        let all =
            kinds.into_iter().chain(self.etcd.runaway_clients.iter().map(|runaway| (runaway.objects, runaway.bytes)));
        bytes.other + all.map(|(count, size)| count * (size + bytes.revision)).sum::<u64>()
    }

    /// Runs the API server's periodic compaction. The compactor first writes its own key to etcd, so compaction fails
    /// while the NOSPACE alarm is raised.
    fn compact(&mut self, now: SimTime, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.etcd;
        calendar.schedule(now + parameters.compaction_interval, Event::EtcdStorage(StorageStep::Compacts));
        let has_api_server = self.api.servers.iter().any(|server| server.is_up());
        if has_api_server && self.etcd.raft.leader().is_some() && self.etcd.database.alarm().is_none() {
            self.etcd.database.compact(self.live_object_bytes());
        }
    }

    /// Starts EKS's recovery from a NOSPACE alarm, which begins by force-deleting the excess objects.
    pub(crate) fn start_nospace_recovery(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.etcd.nospace_recovery.is_some() {
            return;
        }
        let cause = self.etcd.database.alarm_cause();
        let objects: u64 = self.etcd.runaway_clients.iter().map(|runaway| runaway.objects).sum();
        let number = u64::from(self.etcd.database.alarms());
        let recorded = self.timeline.record(now, Weight::Turn, cause, EventKind::EtcdRepair, number, || {
            format!("EKS starts to free space in etcd by force-deleting {}", counted(objects as usize, "object"))
        });
        self.etcd.nospace_recovery = Some(recorded);
        let seconds = objects as f64 / self.model.parameters.etcd.repair_delete_rate;
        calendar.schedule(now + SimDuration::from_secs_f64(seconds), Event::EtcdStorage(StorageStep::Deleted));
    }

    /// Compacts the database after EKS has deleted the excess objects, and starts to defragment the members one at a
    /// time.
    fn on_excess_objects_deleted(&mut self, now: SimTime, calendar: &mut Calendar) {
        for runaway in &mut self.etcd.runaway_clients {
            self.etcd.database.write(runaway.objects * self.model.parameters.object_bytes.revision);
            runaway.objects = 0;
        }
        self.etcd.database.compact_all(self.live_object_bytes());
        let used = self.etcd.database.used() as f64 / BYTES_PER_GB;
        let Some(cause) = self.etcd.nospace_recovery else { return };
        self.timeline.record(now, Weight::Step, cause, EventKind::EtcdCompacted, (), || {
            format!("etcd is compacted: {used:.2} GB are in use, but the database files have not shrunk")
        });
        self.defragment(now, self.etcd.raft.ids().collect(), DefragmentationReason::NospaceRecovery, cause, calendar);
        if !self.etcd.defragmentations.is_recovery_pending() {
            self.finish_nospace_recovery(now); // no member is running
        }
    }

    /// Defragments those of `members` that are running, one at a time and after any earlier defragmentations.
    pub(crate) fn defragment(
        &mut self,
        now: SimTime,
        mut members: Vec<MemberId>,
        reason: DefragmentationReason,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        members.retain(|member| self.etcd.raft.is_up(*member));
        let was_idle = self.etcd.defragmentations.is_empty();
        self.etcd.defragmentations.add(&members, self.etcd.raft.leader(), reason, cause);
        if was_idle {
            self.defragment_next_member(now, calendar);
        }
    }

    fn defragment_next_member(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(next) = self.etcd.defragmentations.running_mut() else { return };
        let (member, duration) = (next.member, next.duration(&self.model.parameters.etcd, self.etcd.database.used()));
        self.etcd.cpus.block(member, now + duration);
        let name = self.model.zone_name(self.etcd.member_zones[member.index()]);
        let text =
            || format!("etcd member in {name} is defragmented and does not respond for {}", format_elapsed(duration));
        let kind = EventKind::EtcdDefragmentation;
        next.cause = self.timeline.record(now, Weight::Step, next.cause, kind, u64::from(member.0), text);
        calendar.schedule(now + duration, Event::EtcdStorage(StorageStep::Defragmented(member.0)));
    }

    fn on_member_defragmented(&mut self, now: SimTime, calendar: &mut Calendar) {
        let finished = self.etcd.defragmentations.finish_running().expect("only a running defragmentation has a timer");
        self.etcd.database.defragment(finished.member);
        let was_for_recovery = finished.reason == DefragmentationReason::NospaceRecovery;
        if was_for_recovery && !self.etcd.defragmentations.is_recovery_pending() {
            self.finish_nospace_recovery(now);
        }
        self.defragment_next_member(now, calendar);
    }

    fn finish_nospace_recovery(&mut self, now: SimTime) {
        let Some(cause) = self.etcd.nospace_recovery.take() else { return };
        let size = self.etcd.database.largest_file() as f64 / BYTES_PER_GB;
        self.etcd.database_size_gauge.set(now, size);
        let Some((since, _)) = self.etcd.database.alarm() else { return };
        self.etcd.database.disarm(now);
        let duration = format_elapsed(now.saturating_since(since));
        self.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::EtcdDisarmed,
            u64::from(self.etcd.database.alarms()),
            || format!("the etcd NOSPACE alarm is disarmed after {duration} at {size:.2} GB, and writes resume"),
        );
    }
}

impl EtcdFailureHandler<'_> {
    /// Records that a put exceeds the request size limit.
    fn record_oversized_put(&mut self, now: SimTime, slot: u32) {
        let bytes = self.requests.at(slot).body_bytes;
        let runaway = self.etcd.runaway_client_index(self.requests.at(slot).caller);
        let cause = runaway.and(self.etcd.runaway_client_cause);
        self.timeline.record(now, Weight::Step, cause, EventKind::EtcdTooLarge, (), || {
            let megabytes = bytes as f64 / BYTES_PER_MB;
            format!("etcd rejects a {megabytes:.1} MB write (request is too large), and the client gets a 5xx")
        });
    }

    /// Records that a put exceeds the database quota, and raises the NOSPACE alarm if it is not active yet. Returns the
    /// timeline event that reports the alarm.
    fn on_quota_exceeded(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) -> Cause {
        let member = self.requests.at(slot).member;
        if self.etcd.database.raise(now) {
            self.on_alarm_raised(now, member, calendar);
        }
        let cause = self.etcd.database.alarm_cause();
        self.timeline.record(now, Weight::Step, cause, EventKind::EtcdNoSpace, (), || {
            "etcd rejects a write (database space exceeded), and the client gets a 5xx".to_owned()
        });
        cause
    }

    fn on_alarm_raised(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let size = self.etcd.database.file(member) as f64 / BYTES_PER_GB;
        let alarm = self.etcd.database.alarms();
        let cause = self.etcd.runaway_client_cause;
        let recorded = self.timeline.record(now, Weight::Turn, cause, EventKind::EtcdAlarm, u64::from(alarm), || {
            format!("etcd raises the NOSPACE alarm at {size:.2} GB and rejects all writes except deletes")
        });
        self.etcd.database.set_alarm_cause(recorded);
        let mut draw = self.key.draw(REPAIR_DELAY_STREAM, 0, u64::from(alarm));
        let delay = self.model.parameters.etcd.repair_delay.duration(&mut draw);
        calendar.schedule(now + delay, Event::EtcdStorage(StorageStep::RepairBegins(alarm)));
    }

    /// Rejects a put with an error. The put never reaches the Raft log.
    #[cold]
    pub(super) fn reject_put(
        &mut self,
        now: SimTime,
        slot: u32,
        rejection: WriteRejection,
        speed: RequestSpeed,
        calendar: &mut Calendar,
    ) {
        let cause = match rejection {
            WriteRejection::TooLarge => {
                self.record_oversized_put(now, slot);
                None
            }
            WriteRejection::NoSpace => self.on_quota_exceeded(now, slot, calendar),
        };
        let request = self.requests.at(slot);
        let server_zone = self.servers[request.server.index()].zone;
        let handled_at = self.etcd.cpus.handle(request.member, now, speed);
        let mut draw = rng_for_attempt(self.key, request, RESPONSE_DELAY_STREAM);
        let response_delay = self.zones.delay(self.etcd.zone_of(request.member), server_zone, &mut draw);
        self.fail_call_at(now, slot, handled_at + response_delay, cause, calendar);
    }
}
