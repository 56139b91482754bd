//! The cheapest of many configurations that meets every objective.
//!
//! Prices are known, so nothing has to be the best: each candidate is only asked whether it meets. Node counts of one kind
//! are a chain, in which more nodes cost more and as a rule never hurt. Bisection uses that to be quick; the answer does not
//! rest on it, since all that is cheaper is asked too.

use super::cell::{Cell, Count};
use crate::trial::{Among, Trial, ask};
use crate::{Runs, Study};
use reports::{Answer, Row, Sentence};
use serde_json::json;
use sim_study::{Judged, StudyError};

/// A configuration that could do.
#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    /// Its plan, and what is set in it.
    pub cell: Cell,
    /// Which candidates differ from it by their number of nodes alone: they have the same chain.
    pub chain: usize,
    /// Nodes of the group that is sized.
    pub nodes: u32,
    /// Their instance type.
    pub instance_type: String,
    /// US dollars that it costs a month.
    pub usd_a_month: f64,
    /// What to change in the user's files to have it: `shop.toml:9: desired 6 → 9`.
    pub changes: Vec<String>,
}

/// What is asked: the cheapest of these.
#[derive(Clone, Debug, PartialEq)]
pub struct Size {
    /// The question that each must answer, as a title.
    pub title: String,
    /// The candidates, in any order.
    pub candidates: Vec<Candidate>,
}

impl Size {
    /// Most runs of a candidate whose verdict is close.
    pub const RUNS_MAX: u32 = 16 * Runs::FIRST;
}

/// Finds the cheapest candidate that meets every objective of its plan, with a chance of at least 95 %.
///
/// # Errors
/// As [`crate::study`].
pub fn size(asked: &Size, study: &Study<'_>) -> Result<Answer, StudyError> {
    let mut candidates: Vec<&Candidate> = asked.candidates.iter().collect();
    candidates.sort_by(|a, b| a.usd_a_month.total_cmp(&b.usd_a_month));
    let among = Among { met: candidates.len() as u32, missed: 1 };
    let (count, mut trials) = (Count::default(), Vec::new());
    trials.resize_with(candidates.len(), || None);
    let chains: Vec<usize> = candidates.iter().map(|candidate| candidate.chain).collect();
    let best = cheapest(&chains, |at| {
        let trial = count.during(study, |study| ask(&candidates[at].cell.plan, study, among))?;
        let is_met = trial.outcome == Some(Judged::Met);
        trials[at] = Some(trial);
        Ok::<bool, StudyError>(is_met)
    })?;
    Ok(answer(asked, &candidates, &trials, best, study.seed))
}

/// The cheapest of some candidates that meets, in the order of their prices; `chains` says which belong together.
fn cheapest<E>(chains: &[usize], mut meets: impl FnMut(usize) -> Result<bool, E>) -> Result<Option<usize>, E> {
    let mut known = vec![None; chains.len()];
    let mut ask = |at: usize, known: &mut Vec<Option<bool>>| match known[at] {
        Some(known) => Ok(known),
        None => meets(at).inspect(|met| known[at] = Some(*met)),
    };
    let mut best = None;
    for first in (0..chains.len()).filter(|at| !chains[..*at].contains(&chains[*at])) {
        let below = best.unwrap_or(chains.len());
        let chain: Vec<usize> = (first..below).filter(|at| chains[*at] == chains[first]).collect();
        let Some(&last) = chain.last() else { continue };
        if !ask(last, &mut known)? {
            continue;
        }
        // The places from `missed` on are not known to miss, `met` meets.
        let (mut missed, mut met) = (0, chain.len() - 1);
        while missed < met {
            let middle = (missed + met).div_ceil(2) - 1;
            if ask(chain[middle], &mut known)? { met = middle } else { missed = middle + 1 }
        }
        best = Some(chain[met]);
    }
    for at in 0..best.unwrap_or(chains.len()) {
        if known[at].is_none() && ask(at, &mut known)? {
            return Ok(Some(at));
        }
    }
    Ok(best)
}

/// The answer, its neighbours, and what could not be decided.
fn answer(asked: &Size, candidates: &[&Candidate], trials: &[Option<Trial>], best: Option<usize>, seed: u64) -> Answer {
    let some = candidates.first().map(|candidate| &candidate.cell.plan);
    let objectives = some.map_or(&[][..], |plan| &plan.objectives[..]);
    let outcome = |at: usize| trials[at].as_ref().and_then(|trial| trial.outcome);
    let row = |at: usize| {
        let (candidate, trial) = (candidates[at], trials[at].as_ref()?);
        let row = reports::row(&candidate.cell.plan, &trial.findings, &trial.records, &[]);
        let (name, settings) = (candidate.cell.name.clone(), candidate.cell.settings.clone());
        Some(Row { name, settings, is_chosen: best == Some(at), ..row })
    };
    let open = (0..best.unwrap_or(candidates.len())).filter(|at| outcome(*at) == Some(Judged::Open));
    let close = open.filter_map(|at| {
        let runs = trials[at].as_ref()?.findings.replications;
        Some(format!("{}: too close to call in {runs} runs", candidates[at].cell.name))
    });
    let changes = best.iter().flat_map(|at| &candidates[*at].changes).map(|change| Sentence::change(change));
    let edge = best.filter(|at| is_smallest(candidates, *at));
    let edge = edge.map(|at| format!("fewer nodes than {} were not among the candidates", candidates[at].nodes));
    let mut answer = Answer {
        study: "size".to_owned(),
        title: asked.title.clone(),
        seed,
        sentences: std::iter::once(sentence(candidates, best)).chain(changes).collect(),
        columns: reports::columns(objectives, &[]),
        rows: edges(candidates, best, outcome).into_iter().filter_map(row).collect(),
        notes: close.chain(edge).collect(),
        ..Answer::default()
    };
    answer.named.insert("best".to_owned(), best.map_or(serde_json::Value::Null, |at| named(candidates[at])));
    answer
}

/// Whether no candidate with the same settings has fewer nodes.
fn is_smallest(candidates: &[&Candidate], at: usize) -> bool {
    let Candidate { chain, nodes, .. } = candidates[at];
    *nodes > 1 && candidates.iter().all(|other| other.chain != *chain || other.nodes >= *nodes)
}

fn sentence(candidates: &[&Candidate], best: Option<usize>) -> Sentence {
    let all = candidates.len();
    match best {
        Some(at) => {
            let Candidate { cell, usd_a_month, .. } = candidates[at];
            let text = format!(
                "{}, {usd_a_month:.0} USD a month: the cheapest of {all} that meets every objective",
                cell.name
            );
            Sentence::answer(Some(Judged::Met), text)
        }
        None => {
            Sentence::answer(Some(Judged::Missed), format!("none of {all} candidates surely meets every objective"))
        }
    }
}

fn named(candidate: &Candidate) -> serde_json::Value {
    let Candidate { cell, nodes, instance_type, usd_a_month, .. } = candidate;
    let settings: serde_json::Map<_, _> =
        cell.settings.iter().map(|(path, value)| (path.clone(), json!(value))).collect();
    json!({"nodes": nodes, "instance_type": instance_type, "usd_a_month": usd_a_month, "settings": settings, "changes": candidate.changes})
}

/// The best one, and of each chain those between which its verdict changes, as far as they were asked.
fn edges(candidates: &[&Candidate], best: Option<usize>, outcome: impl Fn(usize) -> Option<Judged>) -> Vec<usize> {
    let mut told: Vec<usize> = best.into_iter().collect();
    let all = 0..candidates.len();
    for first in all.clone().filter(|at| !candidates[..*at].iter().any(|other| other.chain == candidates[*at].chain)) {
        let chain = all.clone().filter(|at| candidates[*at].chain == candidates[first].chain);
        let asked: Vec<usize> = chain.filter(|at| outcome(*at).is_some()).collect();
        let met = asked.iter().position(|at| outcome(*at) == Some(Judged::Met));
        told.extend(met.map(|place| asked[place]));
        told.extend(met.unwrap_or(asked.len()).checked_sub(1).map(|place| asked[place]));
    }
    told.sort_unstable();
    told.dedup();
    told
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::convert::Infallible;

    fn search(chains: &[usize], meets: impl Fn(usize) -> bool) -> (Option<usize>, Vec<usize>) {
        let mut asked = Vec::new();
        let found = cheapest(chains, |at| {
            asked.push(at);
            Ok::<bool, Infallible>(meets(at))
        });
        (found.expect("nothing fails"), asked)
    }

    #[test]
    fn a_chain_is_halved_and_all_that_is_cheaper_is_asked() {
        let (best, asked) = search(&[0; 16], |at| at >= 5);
        assert_eq!((best, asked), (Some(5), vec![15, 7, 3, 5, 4, 0, 1, 2]));
    }

    #[test]
    fn a_cheaper_one_is_found_where_more_nodes_hurt() {
        assert_eq!(search(&[0; 8], |at| at == 2 || at >= 5).0, Some(2));
        assert_eq!(search(&[0; 8], |_| false), (None, vec![7, 0, 1, 2, 3, 4, 5, 6]));
        assert_eq!(search(&[], |_| true), (None, vec![]));
    }

    #[test]
    fn the_answer_is_the_first_that_meets_whatever_the_chains() {
        for seed in 0..200_u32 {
            let count = seed % 13 + 1;
            let chains: Vec<usize> = (0..count).map(|at| (at * 7 + seed) as usize % 3).collect();
            let first = [seed % 5, seed / 5 % 9, seed / 45 + 3];
            let meets = |at: usize| {
                let place = chains[..at].iter().filter(|chain| **chain == chains[at]).count();
                place as u32 >= first[chains[at]]
            };
            let wanted = (0..chains.len()).find(|at| meets(*at));
            let (best, mut asked) = search(&chains, meets);
            assert_eq!(best, wanted, "{seed}");
            let times = asked.len();
            asked.sort_unstable();
            asked.dedup();
            assert_eq!(asked.len(), times, "{seed}: each is asked once at most");
        }
    }
}
