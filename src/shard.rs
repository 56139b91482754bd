//! A part of a study, to be run by one of several processes.

use crate::{Store, Study};
use sim_eks::{Plan, Run};
use sim_kernel::Digest;
use sim_study::{StudyError, run_some};
use std::collections::BTreeSet;
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// One of several equal parts of a study.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    /// Which one, from 1.
    pub number: u32,
    /// Of how many.
    pub of: u32,
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Shard, Self::Err> {
        let parts = text.split_once('/').and_then(|(number, of)| Some((number.parse().ok()?, of.parse().ok()?)));
        match parts {
            Some((number, of)) if (1..=of).contains(&number) && of <= 100_000 => Ok(Shard { number, of }),
            _ => Err("a shard is its number and how many there are, such as 3/16"),
        }
    }
}

/// All runs that a study of some plans may need, in an order that depends on the plans alone.
pub struct Work<'p> {
    plans: Vec<(&'p Arc<Plan>, u32)>,
    hash: Digest,
}

impl<'p> Work<'p> {
    /// The work on some plans; equal ones are run once.
    pub fn of(plans: impl IntoIterator<Item = &'p Arc<Plan>>, study: &Study<'_>) -> Work<'p> {
        let (mut seen, mut all, mut told) = (BTreeSet::new(), Vec::new(), study.seed.to_string());
        for plan in plans {
            let hash = plan.hash().to_string();
            let runs = study.runs.looks(plan).iter().last().map_or(0, |look| look.runs);
            if seen.insert(hash.clone()) {
                told.push_str(&format!(" {hash} {runs}"));
                all.push((plan, runs));
            }
        }
        Work { plans: all, hash: Digest::of_bytes(told.as_bytes()) }
    }

    /// What tells it from other work.
    pub fn hash(&self) -> String {
        self.hash.to_string()
    }

    /// Runs the part of one shard. Each run is dealt to one shard, as cards are.
    ///
    /// # Errors
    /// As [`crate::study`].
    pub fn run(&self, shard: Shard, study: &Study<'_>) -> Result<Store, StudyError> {
        let (store, mut before, done) = (Store::default(), 0_u64, AtomicU32::new(0));
        let all: u64 = self.plans.iter().map(|(_, runs)| u64::from(*runs)).sum();
        let mine = all.div_ceil(u64::from(shard.of)) as u32;
        let progress = || (study.progress)(done.fetch_add(1, Ordering::Relaxed) + 1, mine);
        for (plan, runs) in &self.plans {
            let is_mine = |run: &u32| (before + u64::from(*run)) % u64::from(shard.of) == u64::from(shard.number - 1);
            let replications: Vec<u32> = (0..*runs).filter(is_mine).collect();
            let threads = study.cores().min(replications.len().max(1));
            let kept = store.of(plan, study.seed);
            run_some::<Run>((*plan, study.seed), &replications, threads, &kept, &progress, study.stop)?;
            before += u64::from(*runs);
        }
        Ok(store)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_is_one_of_those_that_there_are() {
        assert_eq!("3/16".parse(), Ok(Shard { number: 3, of: 16 }));
        for text in ["0/4", "5/4", "4", "a/b", "1/0", "-1/4", "1/100001"] {
            assert!(text.parse::<Shard>().is_err(), "{text}");
        }
    }
}
