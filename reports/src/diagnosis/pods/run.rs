//! One run, indexed for the questions that a diagnosis of its pods asks.

use super::earlier;
use crate::diagnosis::{Cause, Part, Stage, Subject, events};
use sim_eks::Model;
use sim_eks::plan::{Change, Disturbance, ZoneId};
use sim_eks::record::{DetailedRecord, EventDetails, EventKind, Fact, ServiceImpact, WorkloadWaits};
use sim_kernel::SimTime;
use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeMap;

/// The beginning and the end of a time.
pub(super) type Window = (SimTime, SimTime);

/// The time that two windows share, unless it is empty.
pub(super) fn overlap(a: Window, b: Window) -> Option<Window> {
    Some((a.0.max(b.0), a.1.min(b.1))).filter(|(from, until)| from < until)
}

pub(super) fn seconds((from, until): Window) -> f64 {
    until.saturating_since(from).as_secs_f64()
}

/// The seconds of a window between the first and the last occurrence of an event.
pub(super) fn recurs_for(event: &Fact, window: Window) -> f64 {
    overlap((event.first, event.last), window).map_or(0.0, seconds)
}

/// A model and one of its runs.
pub(super) struct Run<'r> {
    pub model: &'r Model,
    pub record: &'r DetailedRecord,
    pub end: SimTime,
    /// Why most failed requests of kubelets failed, once that was asked.
    pub kubelet_failure: OnceCell<Option<Part>>,
    waits: OnceCell<Cow<'r, [WorkloadWaits]>>,
    by_kind: OnceCell<BTreeMap<EventKind, Vec<&'r Fact>>>,
    by_name: OnceCell<BTreeMap<String, usize>>,
}

impl<'r> Run<'r> {
    pub fn new(model: &'r Model, record: &'r DetailedRecord) -> Self {
        let (kubelet_failure, waits, by_kind, by_name) = Default::default();
        Run { model, record, end: model.end(), kubelet_failure, waits, by_kind, by_name }
    }

    pub fn value(&self, metric: &str) -> Option<f64> {
        self.record.measures.iter().find(|measure| measure.name == metric)?.value
    }

    /// The time after the warm-up.
    pub fn measured(&self) -> Window {
        (SimTime::ZERO + self.model.warm_up, self.end)
    }

    fn waits(&self) -> &[WorkloadWaits] {
        self.waits.get_or_init(|| match &self.record.details.pod_waits {
            Some(waits) => Cow::Borrowed(waits),
            None => Cow::Owned(earlier::waits(self)),
        })
    }

    pub fn all_waits(&self) -> Vec<&WorkloadWaits> {
        self.waits().iter().filter(|own| own.workload < self.model.deployments.len()).collect()
    }

    pub fn waits_of(&self, workload: usize) -> Option<&WorkloadWaits> {
        let waits = self.waits();
        let found = waits.binary_search_by_key(&workload, |own| own.workload).ok();
        found.filter(|_| workload < self.model.deployments.len()).map(|index| &waits[index])
    }

    /// The waits of the workloads that serve a service.
    pub fn waits_behind(&self, service: &ServiceImpact) -> Vec<&WorkloadWaits> {
        service.workloads.iter().filter_map(|name| self.waits_of(self.workload_named(name)?)).collect()
    }

    /// The index of a workload by its `namespace/name`, or by its name alone.
    pub fn workload_named(&self, name: &str) -> Option<usize> {
        let workloads = &self.model.deployments;
        let all = || (0..workloads.len()).map(|index| (self.model.workload_full_name(index), index)).collect();
        let by_full_name = self.by_name.get_or_init(all).get(name).copied();
        by_full_name.or_else(|| workloads.iter().position(|workload| workload.name == name))
    }

    /// A workload's name in a sentence.
    pub fn name(&self, workload: usize) -> String {
        let name = self.model.workload_full_name(workload);
        name.strip_prefix("default/").map_or_else(|| name.clone(), str::to_owned)
    }

    /// A part of one second whose subject is a workload.
    pub fn part_of(&self, workload: usize, stage: Stage, cause: Cause, text: impl Into<String>) -> Part {
        let subject = Subject::Workload(self.model.workload_full_name(workload));
        let source = self.model.workload(workload).map_or("", |object| &object.source);
        Part::new(stage, cause, subject, 1.0, text).defined_at(source)
    }

    pub fn events(&self, kind: EventKind) -> &[&'r Fact] {
        let index = self.by_kind.get_or_init(|| {
            let mut index: BTreeMap<EventKind, Vec<&Fact>> = BTreeMap::new();
            for (kind, event) in self.record.timeline.iter().filter_map(|event| Some((event.event_kind()?, event))) {
                index.entry(kind).or_default().push(event);
            }
            index
        });
        index.get(&kind).map_or(&[], Vec::as_slice)
    }

    /// The events of a kind that occurred in a window, or both before and after it.
    pub fn events_in(&self, kind: EventKind, (from, until): Window) -> impl Iterator<Item = &'r Fact> {
        self.events(kind).iter().copied().filter(move |event| event.first <= until && event.last >= from)
    }

    /// The commonest event about a workload in a window, of the first of some kinds that has any.
    pub fn event_about(&self, workload: usize, kinds: &[EventKind], window: Window) -> Option<&'r Fact> {
        let is_own = |event: &&Fact| self.workload_of(event) == Some(workload);
        kinds.iter().find_map(|kind| self.events_in(*kind, window).filter(is_own).max_by_key(|event| event.count))
    }

    pub fn event(&self, id: Option<u32>) -> Option<&'r Fact> {
        events::by_id(self.record, id)
    }

    /// An event, then its cause, and so on.
    pub fn chain(&self, id: Option<u32>) -> impl Iterator<Item = &'r Fact> {
        self.event(id).into_iter().flat_map(|event| events::causes(self.record, event))
    }

    /// The ids of that chain, beginning with its root.
    pub fn chain_ids(&self, id: Option<u32>) -> Vec<u32> {
        self.event(id).map(|event| events::ids(self.record, event)).unwrap_or_default()
    }

    pub fn details(&self, event: &Fact) -> Option<&'r EventDetails> {
        self.record.details.of(event)
    }

    pub fn workload_of(&self, event: &Fact) -> Option<usize> {
        self.workload_named(self.details(event)?.workload.as_deref()?)
    }

    pub fn group_of(&self, event: &Fact) -> Option<usize> {
        let name = self.details(event)?.node_group.as_deref()?;
        self.model.cluster.node_groups.iter().position(|group| group.name == name)
    }

    pub fn zone_name(&self, zone: ZoneId) -> &str {
        self.model.cluster.zones.get(zone.index()).map_or("", |zone| &zone.name)
    }

    /// The zones that are without power or cut off at some time in a window.
    pub fn failed_zones(&self, window: Window) -> impl Iterator<Item = ZoneId> {
        self.changes_in(window).filter_map(|change| match change {
            Change::ZonePowerLoss { zone, .. } | Change::ZoneCut { zone, .. } => Some(*zone),
            _ => None,
        })
    }

    pub fn has_failed(&self, zone: ZoneId, window: Window) -> bool {
        self.failed_zones(window).any(|failed| failed == zone)
    }

    /// The description of the first fault in a window that `is_meant` accepts.
    pub fn fault_in(&self, window: Window, is_meant: impl Fn(&Disturbance) -> bool) -> Option<String> {
        let is_wanted = |change: &&Change| matches!(change, Change::Disturbance { what, .. } if is_meant(what));
        self.changes_in(window).find(is_wanted).map(|change| self.model.describe(change))
    }

    fn changes_in(&self, (from, until): Window) -> impl Iterator<Item = &'r Change> {
        let steps = self.model.steps.iter().filter(move |step| step.at <= until);
        steps
            .filter(move |step| step.change.lasts().is_none_or(|lasts| step.at + lasts >= from))
            .map(|step| &step.change)
    }

    /// Whether a window spans the moment just before the first fault or change.
    pub fn spans_baseline(&self, (from, until): Window) -> bool {
        self.record.details.baseline.as_ref().is_some_and(|baseline| from <= baseline.at && baseline.at < until)
    }
}
