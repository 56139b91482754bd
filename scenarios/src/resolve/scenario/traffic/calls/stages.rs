//! Sorts a workload's calls into execution order. Calls with the same `stage` key run in parallel, and lower stages run
//! first. The alternative calls of a `one_of` group are kept next to each other.

use super::DeclaredCall;
use crate::resolve::scenario::traffic::values::{read_u32, reject};
use crate::tables::fields::Errors;
use sim_kernel::{CompactSort, SortedMap};

/// The sort key of a call. Calls with equal keys run in parallel.
///
/// The first part is the stage number. The second part is 0 if the call has a `stage` key. Otherwise the second part is
/// the call's position in the list, which gives the call a unique key.
type StageKey = (u32, usize);

pub(super) fn sort_into_stages<'f>(calls: Vec<DeclaredCall<'f>>, errors: &mut Errors) -> Vec<DeclaredCall<'f>> {
    let mut last_stages: SortedMap<usize, u32> = SortedMap::new();
    // Maps a caller and a `one_of` group to the `stage` value, sort key and list position of the group's first call.
    let mut first_alternatives: SortedMap<(usize, String), (Option<u32>, StageKey, usize)> = SortedMap::new();
    let mut ordered = Vec::new();
    for (position, listed) in (1..).zip(calls) {
        let (stage, last_stage) = (read_u32(listed.fields, "stage"), last_stages.entry(listed.caller).or_default());
        *last_stage = stage.unwrap_or(*last_stage);
        let entry = (stage, (*last_stage, if stage.is_some() { 0 } else { position }), position);
        let (first_stage, stage_key, position) = match &listed.settings.alternative {
            Some(alternative) => *first_alternatives.entry((listed.caller, alternative.group.clone())).or_insert(entry),
            None => entry,
        };
        if first_stage != stage {
            reject(listed.fields, "stage", "must be the same for all calls with the same one_of", errors);
        }
        ordered.push(((listed.caller, stage_key), position, listed));
    }
    ordered.compact_sort_by_key(|(stage_key, position, _)| (*stage_key, *position));
    let mut previous = None;
    let joined = ordered.into_iter().map(|(stage_key, _, mut listed)| {
        listed.settings.with_previous = previous.replace(stage_key) == Some(stage_key);
        listed
    });
    joined.collect()
}
