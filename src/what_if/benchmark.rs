//! Benchmarks the user's cluster beside named architectures of it.

use super::Alternatives;
use crate::runs::PlannedRuns;
use crate::studies::{Benchmark, Observer, Source, StudyDefinition};
use crate::{RunOptions, SimulationError};
use reports::StudyResult;
use scenarios::{Imported, Suite};
use sim_kernel::CompactSort;
use sim_study::StudyError;
use sim_study::years::Rate;

/// The named architectures of a benchmark, which transform its first cluster.
pub struct BenchmarkAlternatives {
    suite: Suite,
    alternatives: Alternatives,
    /// For each of them, the user's settings followed by its own.
    sets: Vec<Vec<String>>,
    /// The example clusters that are sized for the user's workloads, each with those settings too.
    resized: Vec<(String, Vec<String>)>,
    /// The user's yearly rates of incidents.
    pub rates: Vec<(String, Rate)>,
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
        let mut alternatives = match suite.questions.first().filter(|_| !names.is_empty()) {
            Some(first) => Alternatives::new(today, first.name, names, options, crate::studies::Observer::NONE)?,
            None => Alternatives::default(),
        };
        alternatives.measure_without_launches(today, options)?;
        let sets = alternatives.possible.iter().map(|it| [today.sets, &it.sets].concat()).collect();
        Ok(BenchmarkAlternatives { suite, alternatives, sets, resized: Vec::new(), rates: Vec::new() })
    }

    /// Sizes an example cluster for the user's workloads, if there are any. Its own size suits those of the suite.
    ///
    /// # Errors
    /// As for [`Alternatives::new`].
    pub fn resize(&mut self, name: &str, example: Source<'_>, options: &RunOptions<'_>) -> Result<(), SimulationError> {
        let has_workloads = example.extras.imported.is_some_and(Imported::has_workloads);
        if let Some(first) =
            self.suite.questions.first().filter(|_| has_workloads && self.suite.number != Suite::third().number)
        {
            let own = self.alternatives.add_size_of(name, example, first.name, options)?;
            self.resized.push((name.to_owned(), [example.sets, &own].concat()));
        }
        Ok(())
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
        for (name, sets) in &self.resized {
            clusters.iter_mut().filter(|it| it.0 == *name).for_each(|(_, source)| source.sets = sets);
        }
        for (alternative, sets) in self.alternatives.possible.iter().zip(&self.sets) {
            clusters.push((alternative.name.clone(), Source { sets, ..clusters[0].1 }));
        }
        let today = clusters.first().map(|(name, _)| name.clone()).unwrap_or_default();
        clusters.compact_sort_by_key(|(name, _)| order.iter().position(|it| it == name).unwrap_or(order.len()));
        Ok(Study(
            Benchmark::with_rates(self.suite.clone(), &clusters, &self.rates)?.with_today(&today),
            &self.alternatives,
        ))
    }
}

struct Study<'s>(Benchmark<'s>, &'s Alternatives);

impl StudyDefinition for Study<'_> {
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        self.0.work(options)
    }

    fn answer(&self, options: &RunOptions<'_>, observer: Observer<'_>) -> Result<StudyResult, StudyError> {
        let mut result = self.0.answer(options, observer)?;
        self.1.add_to(&mut result);
        Ok(result)
    }
}
