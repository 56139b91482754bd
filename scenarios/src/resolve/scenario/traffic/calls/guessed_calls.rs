//! Decides which guessed calls to simulate for each traffic source. A guessed call is one that the importer inferred
//! from an address in a manifest. All other calls are called explicit.
//!
//! A breadth-first search starts at the workload that first receives the source's requests. Each round follows one more
//! level of guessed calls. A guessed call is skipped if an earlier round has reached its callee, or if the same request
//! already reaches the callee by another path.
//!
//! As a result, guessed calls reach each workload at most once per request, and they form no cycle. Ties are broken by
//! call name, never by file order.

use super::DeclaredCall;
use crate::resolve::scenario::traffic::note_assumption;
use crate::resolve::scenario::traffic::target_directory::TargetDirectory;
use crate::tables::fields::Errors;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::traffic::Source;
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// The maximum number of guessed calls in one call chain. It is half of `DEPTH_MAX`, which leaves the other half for
/// calls that are not guessed.
const MAX_GUESSED_DEPTH: usize = 32;
/// Maximum number of calls that a note lists by name.
const MAX_CALLS_IN_NOTE: usize = 3;

/// Decides which guessed calls are simulated.
///
/// A guessed call is removed if the search selects it for no traffic source. Otherwise the call is restricted to the
/// sources for which it was selected. Notes list the used calls and the skipped calls.
pub(in crate::resolve::scenario::traffic) fn resolve(
    calls: &mut Vec<DeclaredCall<'_>>,
    directory: &TargetDirectory,
    model: &mut Model,
    errors: &Errors,
) {
    if !calls.iter().any(|listed| listed.settings.guessed) {
        return;
    }
    let mut sources: Vec<&Source> = model.traffic.sources.iter().collect();
    sources.compact_sort_by_key(|source| &source.name);
    let mut search = GuessedCallSearch::new(calls, directory);
    sources.iter().for_each(|source| search.select_calls_for_source(source));
    let GuessedCallSearch { sources_by_call, skipped_calls: mut skipped, .. } = search;
    skipped.retain(|call| !sources_by_call.contains_key(call));
    let source_count = sources.len();

    if let Some(first) = sources_by_call.keys().next() {
        let text = format!(
            "the result depends on calls guessed from addresses in the manifests: {}. To confirm them, run `ekssim import`, correct the calls and remove `guessed`",
            summarize_call_names(sources_by_call.keys(), calls)
        );
        let place = errors.format_position(calls[*first].fields.line);
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::Assumption, place, "calls", text));
    }
    if !skipped.is_empty() {
        let text = format!(
            "skipped guessed calls whose targets already receive requests: {}",
            summarize_call_names(skipped.iter(), calls)
        );
        note_assumption(&mut model.diagnostics, "calls", text);
    }
    let mut sources_of_calls = (0..).map(|index| sources_by_call.get(&index));
    super::retain(calls, |listed| {
        let Some(sources) = sources_of_calls.next().flatten() else { return !listed.settings.guessed };
        listed.settings.sources = (sources.len() < source_count).then(|| sources.clone());
        true
    });
}

fn summarize_call_names<'i>(indices: impl Iterator<Item = &'i usize>, calls: &[DeclaredCall<'_>]) -> String {
    let names: Vec<&str> = indices.map(|index| calls[*index].call.name.as_str()).collect();
    short_list(&names, MAX_CALLS_IN_NOTE, ListStyle::Commas)
}

/// Maps a workload index to the indices of the calls that the workload receives.
type InboundCalls = SortedMap<usize, Vec<usize>>;

struct GuessedCallSearch<'a, 'f> {
    calls: &'a [DeclaredCall<'f>],
    directory: &'a TargetDirectory,
    /// Maps a workload index to the indices of the calls that the workload makes.
    outbound_calls: SortedMap<usize, Vec<usize>>,
    /// The calls that each workload receives, for all traffic sources together. It contains the calls that are not
    /// guessed, and the guessed calls accepted so far. This graph must stay acyclic.
    all_inbound_calls: InboundCalls,
    /// Maps the index of each accepted guessed call to the names of the traffic sources whose requests make the call.
    sources_by_call: SortedMap<usize, Vec<String>>,
    skipped_calls: SortedSet<usize>,
}

impl<'a, 'f> GuessedCallSearch<'a, 'f> {
    fn new(calls: &'a [DeclaredCall<'f>], directory: &'a TargetDirectory) -> Self {
        let (outbound_calls, all_inbound_calls, sources_by_call, skipped) = Default::default();
        let mut search = GuessedCallSearch {
            calls,
            directory,
            outbound_calls,
            all_inbound_calls,
            sources_by_call,
            skipped_calls: skipped,
        };
        for (index, listed) in calls.iter().enumerate() {
            search.outbound_calls.entry(listed.caller).or_default().push(index);
            for workload in search.callee_workloads(index).into_iter().filter(|_| !listed.settings.guessed) {
                search.all_inbound_calls.entry(workload).or_default().push(index);
            }
        }
        search
    }

    fn callee_workloads(&self, call: usize) -> Vec<usize> {
        self.directory.workloads_of(self.calls[call].call.to)
    }

    fn select_calls_for_source(&mut self, source: &Source) {
        let (mut reached, mut inbound_calls) = (SortedSet::new(), InboundCalls::new());
        let mut next = self.directory.workloads_of(source.server);
        for _ in 0..MAX_GUESSED_DEPTH {
            let mut guesses =
                self.follow_explicit_calls(std::mem::take(&mut next), source, &mut reached, &mut inbound_calls);
            guesses.compact_sort_by_key(|call| &self.calls[*call].call.name);
            for call in guesses {
                let callees = self.callee_workloads(call);
                if callees.iter().any(|workload| reached.contains(workload)) || !self.can_add_call(call, &inbound_calls)
                {
                    self.skipped_calls.insert(call);
                    continue;
                }
                for workload in &callees {
                    inbound_calls.entry(*workload).or_default().push(call);
                    self.all_inbound_calls.entry(*workload).or_default().push(call);
                }
                self.sources_by_call.entry(call).or_default().push(source.name.clone());
                next.extend(callees);
            }
        }
    }

    /// Follows the calls that are not guessed, starting from the workloads in `stack`. Returns the guessed calls that
    /// the newly reached workloads make.
    fn follow_explicit_calls(
        &self,
        mut stack: Vec<usize>,
        source: &Source,
        reached: &mut SortedSet<usize>,
        inbound_calls: &mut InboundCalls,
    ) -> Vec<usize> {
        let mut guesses = Vec::new();
        while let Some(workload) = stack.pop() {
            let Some(outbound) = self.outbound_calls.get(&workload).filter(|_| !reached.contains(&workload)) else {
                reached.insert(workload);
                continue;
            };
            reached.insert(workload);
            for &call in outbound.iter().filter(|call| self.calls[**call].settings.weight_for(&source.name) > 0.0) {
                if self.calls[call].settings.guessed {
                    guesses.push(call);
                    continue;
                }
                for callee in self.callee_workloads(call) {
                    inbound_calls.entry(callee).or_default().push(call);
                    stack.push(callee);
                }
            }
        }
        guesses
    }

    /// Whether a guessed call can be accepted. The call is refused if the caller already has a non-guessed call to the
    /// same callee, if the call would form a cycle, or if one request would reach the callee twice.
    fn can_add_call(&self, call: usize, inbound_calls: &InboundCalls) -> bool {
        let (from, callees) = (self.calls[call].caller, self.callee_workloads(call));
        let is_explicit_from_caller =
            |other: &usize| self.calls[*other].caller == from && !self.calls[*other].settings.guessed;
        let repeats = callees
            .iter()
            .filter_map(|workload| self.all_inbound_calls.get(workload))
            .flatten()
            .any(is_explicit_from_caller);
        let upstream = self.calls_leading_to(vec![from], &self.all_inbound_calls);
        if repeats || upstream.iter().any(|other| callees.contains(&self.calls[*other].caller)) {
            return false;
        }
        let known_paths = self.calls_leading_to(callees, inbound_calls);
        let mut new_path = self.calls_leading_to(vec![from], inbound_calls).into_iter().chain([call]);
        !new_path.any(|new| known_paths.iter().any(|known| self.can_occur_in_same_request(new, *known)))
    }

    /// Returns the indices of all calls that lead to the workloads in `stack`, directly or indirectly.
    fn calls_leading_to(&self, mut stack: Vec<usize>, inbound_calls: &InboundCalls) -> SortedSet<usize> {
        let mut upstream = SortedSet::new();
        while let Some(workload) = stack.pop() {
            let new = inbound_calls.get(&workload).into_iter().flatten().filter(|call| upstream.insert(**call));
            stack.extend(new.map(|call| self.calls[*call].caller));
        }
        upstream
    }

    /// Whether one request can make both calls. They must be different calls of the same caller, and they must not be
    /// in the same `one_of` group.
    fn can_occur_in_same_request(&self, one: usize, other: usize) -> bool {
        let group = |call: usize| self.calls[call].settings.alternative.as_ref().map(|alternative| &alternative.group);
        one != other
            && self.calls[one].caller == self.calls[other].caller
            && (group(one).is_none() || group(one) != group(other))
    }
}
