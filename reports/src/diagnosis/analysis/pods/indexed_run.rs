//! Indexes the record of one run for the queries that pod diagnosis needs.

use super::legacy_records;
use crate::diagnosis::analysis::events;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::Model;
use sim_eks::plan::ZoneId;
use sim_eks::record::{DetailedRecord, EventDetails, EventKind, ServiceImpact, TimelineEvent, WorkloadWaits};
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::SimTime;
use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeMap;

/// A time interval, as its start and end.
pub(super) type TimeWindow = (SimTime, SimTime);

/// Returns the intersection of two windows, or `None` if it is empty.
pub(super) fn overlap(a: TimeWindow, b: TimeWindow) -> Option<TimeWindow> {
    Some((a.0.max(b.0), a.1.min(b.1))).filter(|(from, until)| from < until)
}

pub(super) fn window_seconds((from, until): TimeWindow) -> f64 {
    until.saturating_since(from).as_secs_f64()
}

/// Returns the number of seconds of `window` that fall between the first and last occurrence of `event`.
pub(super) fn event_overlap_seconds(event: &TimelineEvent, window: TimeWindow) -> f64 {
    overlap((event.first, event.last), window).map_or(0.0, window_seconds)
}

/// A model and the record of one of its runs, with indexes that are built on first use.
pub(in crate::diagnosis::analysis) struct IndexedRun<'r> {
    pub model: &'r Model,
    pub record: &'r DetailedRecord,
    pub end: SimTime,
    /// The most common cause of failed kubelet requests, computed on first use.
    pub kubelet_failure_cause: OnceCell<Option<Part>>,
    synthetic_model: OnceCell<Option<Model>>,
    waits: OnceCell<Cow<'r, [WorkloadWaits]>>,
    events_by_kind: OnceCell<BTreeMap<EventKind, Vec<&'r TimelineEvent>>>,
    workloads_by_name: OnceCell<BTreeMap<String, usize>>,
}

impl<'r> IndexedRun<'r> {
    pub fn new(model: &'r Model, record: &'r DetailedRecord) -> Self {
        let (kubelet_failure, waits, by_kind, by_name) = Default::default();
        IndexedRun {
            model,
            record,
            end: model.end(),
            kubelet_failure_cause: kubelet_failure,
            synthetic_model: OnceCell::new(),
            waits,
            events_by_kind: by_kind,
            workloads_by_name: by_name,
        }
    }

    pub fn spec(&self) -> Spec<'r> {
        Spec::of(self.model)
    }

    /// Returns the result of [`Model::with_synthetic_traffic`].
    pub fn synthetic_model(&self) -> Option<&Model> {
        self.synthetic_model.get_or_init(|| self.model.with_synthetic_traffic()).as_ref()
    }

    pub fn metric_value(&self, metric: &str) -> Option<f64> {
        self.record.measures.iter().find(|measure| measure.name == metric)?.value
    }

    /// Returns the measured period, which starts after the warm-up.
    pub fn measured_period(&self) -> TimeWindow {
        (SimTime::ZERO + self.model.warm_up, self.end)
    }

    fn waits(&self) -> &[WorkloadWaits] {
        self.waits.get_or_init(|| match &self.record.details.pod_waits {
            Some(waits) => Cow::Borrowed(waits),
            None => Cow::Owned(legacy_records::reconstruct_waits(self)),
        })
    }

    pub fn all_pod_waits(&self) -> Vec<&WorkloadWaits> {
        self.waits().iter().filter(|entry| entry.workload < self.model.deployments.len()).collect()
    }

    pub fn pod_waits_of(&self, workload: usize) -> Option<&WorkloadWaits> {
        let waits = self.waits();
        let found = waits.binary_search_by_key(&workload, |entry| entry.workload).ok();
        found.filter(|_| workload < self.model.deployments.len()).map(|index| &waits[index])
    }

    /// Returns the history of missing replicas for each workload that backs `service`.
    pub fn pod_waits_of_service(&self, service: &ServiceImpact) -> Vec<&WorkloadWaits> {
        service.workloads.iter().filter_map(|name| self.pod_waits_of(self.find_workload_index(name)?)).collect()
    }

    /// Returns the index of a workload, given its `namespace/name` or its bare name.
    pub fn find_workload_index(&self, name: &str) -> Option<usize> {
        let workloads = &self.model.deployments;
        let all = || (0..workloads.len()).map(|index| (self.model.workload_full_name(index), index)).collect();
        let by_full_name = self.workloads_by_name.get_or_init(all).get(name).copied();
        by_full_name.or_else(|| workloads.iter().position(|workload| workload.name == name))
    }

    /// Returns a workload's display name, which omits the default namespace.
    pub fn workload_display_name(&self, workload: usize) -> String {
        let name = self.model.workload_full_name(workload);
        name.strip_prefix("default/").map_or_else(|| name.clone(), str::to_owned)
    }

    /// Creates a `Part` that blames a workload. The amount is one second, and the caller scales it.
    pub fn workload_part(&self, workload: usize, stage: Stage, cause: Cause, text: impl Into<String>) -> Part {
        let subject = Subject::Workload(self.model.workload_full_name(workload));
        let source = self.model.workload(workload).map_or("", |object| &object.source);
        Part::new(stage, cause, subject, 1.0, text).with_source_location(source)
    }

    pub fn events_of_kind(&self, kind: EventKind) -> &[&'r TimelineEvent] {
        let index = self.events_by_kind.get_or_init(|| {
            let mut index: BTreeMap<EventKind, Vec<&TimelineEvent>> = BTreeMap::new();
            for (kind, event) in self.record.timeline.iter().filter_map(|event| Some((event.event_kind()?, event))) {
                index.entry(kind).or_default().push(event);
            }
            index
        });
        index.get(&kind).map_or(&[], Vec::as_slice)
    }

    /// Returns the events of `kind` that overlap the window. A repeated event counts as lasting from its first to its
    /// last occurrence.
    pub fn events_in_window(
        &self,
        kind: EventKind,
        (from, until): TimeWindow,
    ) -> impl Iterator<Item = &'r TimelineEvent> {
        self.events_of_kind(kind).iter().copied().filter(move |event| event.first <= until && event.last >= from)
    }

    /// Returns the most frequent event about `workload` in `window`. The `kinds` are tried in order, and only the first
    /// kind with a matching event is used.
    pub fn most_frequent_workload_event(
        &self,
        workload: usize,
        kinds: &[EventKind],
        window: TimeWindow,
    ) -> Option<&'r TimelineEvent> {
        let is_about_workload = |event: &&TimelineEvent| self.workload_of_event(event) == Some(workload);
        kinds.iter().find_map(|kind| {
            self.events_in_window(*kind, window).filter(is_about_workload).max_by_key(|event| event.count)
        })
    }

    pub fn event_by_id(&self, id: Option<u32>) -> Option<&'r TimelineEvent> {
        events::event_by_id(self.record, id)
    }

    /// Iterates over an event, its cause, and so on up to the root cause.
    pub fn causal_chain(&self, id: Option<u32>) -> impl Iterator<Item = &'r TimelineEvent> {
        self.event_by_id(id).into_iter().flat_map(|event| events::causal_chain(self.record, event))
    }

    /// Returns the ids of the event `id` and of the events that led to it, starting with the root cause.
    pub fn causal_chain_ids(&self, id: Option<u32>) -> Vec<u32> {
        self.event_by_id(id).map(|event| events::causal_chain_ids(self.record, event)).unwrap_or_default()
    }

    pub fn event_details(&self, event: &TimelineEvent) -> Option<&'r EventDetails> {
        self.record.details.of(event)
    }

    pub fn workload_of_event(&self, event: &TimelineEvent) -> Option<usize> {
        self.find_workload_index(self.event_details(event)?.workload.as_deref()?)
    }

    pub fn node_group_of_event(&self, event: &TimelineEvent) -> Option<usize> {
        let name = self.event_details(event)?.node_group.as_deref()?;
        self.model.cluster.node_groups.iter().position(|group| group.name == name)
    }

    pub fn zone_name(&self, zone: ZoneId) -> &str {
        self.model.cluster.zones.get(zone.index()).map_or("", |zone| &zone.name)
    }

    /// Returns the zones that are without power or partitioned at any time in `window`.
    pub fn failed_zones(&self, window: TimeWindow) -> impl Iterator<Item = ZoneId> {
        self.active_faults_and_changes(window).filter_map(StepSpec::failed_zone)
    }

    pub fn has_zone_failed(&self, zone: ZoneId, window: TimeWindow) -> bool {
        self.failed_zones(window).any(|failed| failed == zone)
    }

    /// Returns the description of the first fault in `window` that `predicate` accepts.
    pub fn describe_active_fault(
        &self,
        window: TimeWindow,
        predicate: impl Fn(StepSpec<'_>) -> bool,
    ) -> Option<String> {
        self.active_faults_and_changes(window).find(|step| predicate(*step)).map(StepSpec::description)
    }

    /// Returns the faults and changes that are active at any time in a window.
    pub fn active_faults_and_changes(&self, (from, until): TimeWindow) -> impl Iterator<Item = StepSpec<'r>> {
        let started = self.spec().steps().filter(move |step| step.start_time() <= until);
        started.filter(move |step| step.duration().is_none_or(|duration| step.start_time() + duration >= from))
    }

    /// Returns whether a window contains the moment just before the first fault or change, at which the cluster's
    /// initial health is recorded.
    pub fn includes_pre_fault_moment(&self, (from, until): TimeWindow) -> bool {
        self.record.details.baseline.as_ref().is_some_and(|baseline| from <= baseline.at && baseline.at < until)
    }
}
