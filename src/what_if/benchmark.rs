//! Benchmarks the user's cluster beside named architectures of it.

use super::Alternatives;
use crate::studies::{Benchmark, Source, StudyDefinition};
use crate::{PlannedRuns, RunOptions, SimulationError};
use reports::StudyResult;
use scenarios::Suite;
use sim_kernel::internal::CompactSort;
use sim_study::StudyError;

/// The named architectures of a benchmark, which transform its first cluster.
pub struct BenchmarkAlternatives {
    suite: Suite,
    alternatives: Alternatives,
    /// For each of them, the user's settings followed by its own.
    sets: Vec<Vec<String>>,
}

impl BenchmarkAlternatives {
    /// Transforms and sizes `today` for each of `names`.
    ///
    /// # Errors
    /// As for [`Alternatives::new`].
    pub fn new(
        suite: Suite,
        today: Source<'_>,
        names: &[String],
        options: &RunOptions<'_>,
    ) -> Result<Self, SimulationError> {
        let alternatives = match suite.questions.first().filter(|_| !names.is_empty()) {
            Some(first) => Alternatives::new(today, first.name, names, options, crate::studies::Observer::NONE)?,
            None => Alternatives::default(),
        };
        let sets = alternatives.possible.iter().map(|it| [today.sets, &it.sets].concat()).collect();
        Ok(BenchmarkAlternatives { suite, alternatives, sets })
    }

    /// Returns the benchmark of `clusters`, of which the first is today's, and of the alternatives. The names in `order`
    /// come first.
    ///
    /// # Errors
    /// If a cluster cannot be loaded.
    pub fn beside<'s>(
        &'s self,
        mut clusters: Vec<(String, Source<'s>)>,
        order: &[String],
    ) -> Result<impl StudyDefinition + 's, SimulationError> {
        for (alternative, sets) in self.alternatives.possible.iter().zip(&self.sets) {
            clusters.push((alternative.name.clone(), Source { sets, ..clusters[0].1 }));
        }
        clusters.compact_sort_by_key(|(name, _)| order.iter().position(|it| it == name).unwrap_or(order.len()));
        Ok(Study(Benchmark::of_suite(self.suite.clone(), &clusters)?, &self.alternatives))
    }
}

struct Study<'s>(Benchmark<'s>, &'s Alternatives);

impl StudyDefinition for Study<'_> {
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        self.0.work(options)
    }

    fn answer(&self, options: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        let mut result = self.0.answer(options)?;
        self.1.add_to(&mut result);
        Ok(result)
    }
}
