//! The timeline of a run: its events, the objects that they involve, and their causes. An event that repeats with the
//! same cause adds no entry. The count of the existing entry increases instead.

use crate::api_op::ClientClass;
pub use crate::cause::{Cause, TimelineEventId};
use crate::ids::{GroupId, NodeId, WorkloadId};
use crate::plan::{Plan, ZoneId};
use crate::record::event_kind::Consequence;
use crate::record::{EventDetails, EventKind, Record, TimelineEvent, Weight};
use sim_kernel::SimTime;
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The last entries of a timeline take only harmful events, so that a busy run cannot hide them from the verdict.
const ENTRIES_RESERVED_FOR_HARM: usize = 100;

/// The objects that an event is about. Events of the same kind and cause share one timeline entry if they involve the
/// same objects.
///
/// `From` is implemented for the ID of an object, for `()` (no object), and for a `u64` key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct InvolvedObjects {
    dedup_key: u64,
    workload: Option<WorkloadId>,
    node: Option<NodeId>,
    group: Option<GroupId>,
    zone: Option<ZoneId>,
    client_class: Option<ClientClass>,
    is_scale_in: bool,
}

impl InvolvedObjects {
    /// Returns these objects with the involved zone set to `zone`.
    pub(crate) fn with_zone(self, zone: impl Into<Option<ZoneId>>) -> InvolvedObjects {
        InvolvedObjects { zone: zone.into(), ..self }
    }

    /// Marks the event as a scale-in or, if `is_scale_in` is false, as a scale-out.
    pub(crate) fn with_scale_in(self, is_scale_in: bool) -> InvolvedObjects {
        InvolvedObjects { is_scale_in, ..self }
    }

    /// Adds a number that keeps otherwise identical events in separate timeline entries. Reports do not show the
    /// number.
    pub(crate) fn with_dedup_key(self, key: u64) -> InvolvedObjects {
        InvolvedObjects { dedup_key: key, ..self }
    }
}

macro_rules! impl_involved_objects_from {
    ($($field:ident: $id:ty),+) => {$(
        impl From<$id> for InvolvedObjects {
            fn from(id: $id) -> InvolvedObjects {
                InvolvedObjects { $field: Some(id), ..InvolvedObjects::default() }
            }
        }
    )+};
}

impl_involved_objects_from!(workload: WorkloadId, node: NodeId, group: GroupId, zone: ZoneId);
impl_involved_objects_from!(client_class: ClientClass);

impl From<u64> for InvolvedObjects {
    fn from(key: u64) -> InvolvedObjects {
        InvolvedObjects::default().with_dedup_key(key)
    }
}

impl From<()> for InvolvedObjects {
    fn from((): ()) -> InvolvedObjects {
        InvolvedObjects::default()
    }
}

/// The text of an event, and optional structured details that reports can use without parsing the text.
#[derive(Clone, Debug)]
pub(crate) struct Message {
    text: String,
    details: MessageDetails,
}

#[derive(Clone, Debug, Default)]
struct MessageDetails {
    reason: Option<String>,
    failed_nat_zone: Option<ZoneId>,
}

impl Message {
    /// Adds the reason that a component gave for the event, such as the scheduler's `0/6 nodes are available: ...`.
    /// Reports print it verbatim.
    pub(crate) fn with_reason(mut self, reason: impl Into<String>) -> Message {
        self.details.reason = Some(reason.into());
        self
    }

    /// Adds the zone of the failed NAT gateway that blocked a request, if one did.
    pub(crate) fn with_failed_nat_zone(mut self, zone: Option<ZoneId>) -> Message {
        self.details.failed_nat_zone = zone;
        self
    }
}

impl From<String> for Message {
    fn from(text: String) -> Message {
        Message { text, details: MessageDetails::default() }
    }
}

/// The key that identifies repeats of an event. The kind comes last because strings are the slowest to compare.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct EventDedupKey {
    cause: Cause,
    involved: InvolvedObjects,
    kind: &'static str,
}

/// The events of a run.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    is_disabled: bool,
    events: Vec<TimelineEvent>,
    /// The involved objects and the message details of each entry in `events`.
    details: Vec<(InvolvedObjects, MessageDetails)>,
    latest_event_by_key: BTreeMap<EventDedupKey, TimelineEventId>,
    dropped_events: u64,
}

impl Timeline {
    /// Creates an empty timeline. If `off` is set, the timeline records nothing.
    pub fn new(off: bool) -> Self {
        Timeline { is_disabled: off, ..Timeline::default() }
    }

    /// Records an event, and returns its ID for use as the cause of later events.
    ///
    /// If the timeline already has an event with the same kind, objects and cause, the count of that event increases
    /// and `message` is not called. Milestones ([`Weight::Turn`] or above) are an exception: a milestone with a
    /// different text becomes a new entry.
    pub(crate) fn record<M: Into<Message>>(
        &mut self,
        now: SimTime,
        weight: Weight,
        cause: Cause,
        kind: EventKind,
        involved: impl Into<InvolvedObjects>,
        message: impl FnOnce() -> M,
    ) -> Cause {
        let identity = EventDedupKey { cause, involved: involved.into(), kind: kind.name() };
        self.add_or_count_event(now, weight, identity, message)
    }

    /// Records an event that involves no objects. If the timeline already has an event with the same `kind`, `subject`
    /// and `cause`, the count of that event increases instead.
    ///
    /// `kind` is a short constant such as `node/not-ready`. `subject` is a number, such as a zone index, that
    /// distinguishes events of the same kind.
    #[cfg(test)]
    pub fn note(
        &mut self,
        now: SimTime,
        weight: Weight,
        cause: Cause,
        kind: &'static str,
        subject: u64,
        text: impl FnOnce() -> String,
    ) -> Cause {
        self.add_or_count_event(now, weight, EventDedupKey { cause, involved: subject.into(), kind }, text)
    }

    fn add_or_count_event<M: Into<Message>>(
        &mut self,
        now: SimTime,
        weight: Weight,
        identity: EventDedupKey,
        message: impl FnOnce() -> M,
    ) -> Cause {
        match self.try_count_repeat(now, weight, identity) {
            ControlFlow::Break(counted) => counted,
            ControlFlow::Continue(previous) => Some(self.push(now, weight, identity, previous, message().into())),
        }
    }

    /// Handles the cases that need no message text, to avoid formatting the text. Returns `Break` with the result if
    /// the event is a repeat, or if the timeline is full or disabled. Otherwise returns `Continue` with the last event
    /// that has the same `identity`, if any.
    fn try_count_repeat(
        &mut self,
        now: SimTime,
        weight: Weight,
        identity: EventDedupKey,
    ) -> ControlFlow<Cause, Option<TimelineEventId>> {
        if self.is_disabled {
            return ControlFlow::Break(None);
        }
        let is_harmful =
            || matches!(EventKind::from_name(identity.kind).map(Consequence::of), Some(Consequence::Harmful(_)));
        let free = Record::FACTS_MAX.saturating_sub(self.events.len());
        let is_full = free == 0 || free <= ENTRIES_RESERVED_FOR_HARM && !is_harmful();
        match self.latest_event_by_key.get(&identity).copied() {
            Some(previous) if weight < Weight::Turn || is_full => {
                ControlFlow::Break(Some(self.increment_count(now, previous)))
            }
            None if is_full => {
                self.dropped_events += 1;
                ControlFlow::Break(identity.cause)
            }
            previous => ControlFlow::Continue(previous),
        }
    }

    fn push(
        &mut self,
        now: SimTime,
        weight: Weight,
        identity: EventDedupKey,
        previous: Option<TimelineEventId>,
        message: Message,
    ) -> TimelineEventId {
        let Message { text, details: message_details } = message;
        if let Some(previous) = previous.filter(|previous| self.events[previous.index() as usize].text == text) {
            return self.increment_count(now, previous);
        }
        let EventDedupKey { cause, involved, kind } = identity;
        let (id, cause) = (self.events.len() as u32, cause.map(TimelineEventId::index));
        self.events.push(TimelineEvent {
            id,
            cause,
            first: now,
            last: now,
            count: 1,
            kind: kind.to_owned(),
            text,
            weight,
        });
        self.details.push((involved, message_details));
        self.latest_event_by_key.insert(identity, TimelineEventId::from_index(id));
        TimelineEventId::from_index(id)
    }

    fn increment_count(&mut self, now: SimTime, previous: TimelineEventId) -> TimelineEventId {
        let event = &mut self.events[previous.index() as usize];
        event.count += 1;
        event.last = now;
        previous
    }

    /// Returns the time at which the newest event first occurred.
    pub(crate) fn newest_event_time(&self) -> SimTime {
        self.events.last().map_or(SimTime::ZERO, |event| event.first)
    }

    /// Returns the number of events so far.
    pub(crate) fn event_count(&self) -> usize {
        self.events.len()
    }

    /// Returns the events so far, in the order of their first occurrence.
    pub(crate) fn events(&self) -> &[TimelineEvent] {
        &self.events
    }

    /// Returns the ID of the event at `index`, if it exists.
    pub(crate) fn event_id_at(&self, index: usize) -> Cause {
        self.events.get(index).map(|event| TimelineEventId::from_index(event.id))
    }

    /// Returns the weight (importance) of the latest event that involves these objects and has one of these kinds.
    pub(crate) fn weight_of_latest_event(
        &self,
        involved: impl Into<InvolvedObjects>,
        kinds: &[EventKind],
    ) -> Option<Weight> {
        let names: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
        self.latest_weight_by_kind_name(involved.into(), &names)
    }

    /// Returns the weight (importance) of the latest event that [`Timeline::note`] recorded with this subject and one
    /// of these kinds.
    #[cfg(test)]
    pub fn weight_of_latest(&self, subject: u64, kinds: &[&str]) -> Option<Weight> {
        self.latest_weight_by_kind_name(subject.into(), kinds)
    }

    fn latest_weight_by_kind_name(&self, involved: InvolvedObjects, kinds: &[&str]) -> Option<Weight> {
        let all =
            self.latest_event_by_key.iter().filter(|(key, _)| key.involved == involved && kinds.contains(&key.kind));
        let latest = all.map(|(_, id)| *id).max_by_key(|id| (self.events[id.index() as usize].last, *id))?;
        Some(self.events[latest.index() as usize].weight)
    }

    /// Returns the details of each event that involves an object or has a reason. IDs are resolved to names from the
    /// plan.
    pub(crate) fn details(&self, plan: &Plan) -> Vec<EventDetails> {
        let zone_name = |zone: ZoneId| plan.cluster.zones[zone.index()].name.clone();
        let named = (0..).zip(&self.details).map(|(id, (involved, message_details))| EventDetails {
            id,
            workload: involved.workload.map(|workload| plan.workload_full_name(workload.index())),
            node: involved.node.map(|node| node.0),
            node_group: involved
                .group
                .and_then(|group| plan.cluster.node_groups.get(group.index()))
                .map(|group| group.name.clone()),
            zone: involved.zone.map(zone_name),
            client: involved.client_class.map(|class| class.name().to_owned()),
            reason: message_details.reason.clone(),
            is_scale_in: involved.is_scale_in,
            nat_gateway: message_details.failed_nat_zone.map(zone_name),
        });
        named.filter(|details| *details != EventDetails { id: details.id, ..EventDetails::default() }).collect()
    }

    /// Returns the events in the order of their first occurrence, and the number of events that were dropped because
    /// the timeline was full.
    pub fn into_facts(self) -> (Vec<TimelineEvent>, u64) {
        (self.events, self.dropped_events)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    #[test]
    fn repeated_events_with_the_same_cause_share_one_entry() {
        let mut timeline = Timeline::new(false);
        let power = timeline.note(SimTime::ZERO, Weight::Turn, None, "zone/dark", 0, || "zone a lost power".to_owned());
        for second in 1..=3 {
            let now = SimTime::ZERO + SimDuration::from_secs(second);
            timeline.note(now, Weight::Step, power, "node/not-ready", 0, || "node NotReady".to_owned());
        }
        timeline.note(SimTime::ZERO, Weight::Step, None, "node/not-ready", 0, || "node NotReady".to_owned());
        let (events, dropped) = timeline.into_facts();
        assert_eq!(
            events.iter().map(|event| (event.count, event.cause)).collect::<Vec<_>>(),
            [(1, None), (3, Some(0)), (1, None)]
        );
        assert_eq!((events[1].last.as_nanos(), dropped), (3_000_000_000, 0));
    }

    #[test]
    fn weight_lookup_returns_the_weight_of_the_latest_event_about_a_subject() {
        let mut timeline = Timeline::new(false);
        let kinds = ["zone/full", "zone/partial"];
        for (second, weight, subject, kind) in
            [(1, Weight::Step, 0, kinds[0]), (2, Weight::Detail, 0, kinds[1]), (3, Weight::Turn, 1, kinds[0])]
        {
            let now = SimTime::ZERO + SimDuration::from_secs(second);
            timeline.note(now, weight, None, kind, subject, || kind.to_owned());
        }
        assert_eq!(
            [0, 1, 2].map(|zone| timeline.weight_of_latest(zone, &kinds)),
            [Some(Weight::Detail), Some(Weight::Turn), None]
        );
    }

    #[test]
    fn milestone_with_different_text_is_a_new_event() {
        let mut timeline = Timeline::new(false);
        for nodes in [6, 6, 9] {
            timeline.note(SimTime::ZERO, Weight::Turn, None, "group/scaled", 0, || format!("{nodes} nodes are wanted"));
        }
        let (events, _) = timeline.into_facts();
        let recorded: Vec<_> = events.iter().map(|event| (event.text.as_str(), event.count)).collect();
        assert_eq!(recorded, [("6 nodes are wanted", 2), ("9 nodes are wanted", 1)]);
    }
}
