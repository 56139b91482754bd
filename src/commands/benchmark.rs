//! `ekssim benchmark FILE...`: architectures side by side over a fixed suite of questions.

use super::advise::remedies;
use super::asker::Asker;
use super::studying::carry_out;
use crate::arguments::{Benchmark, Question, variables};
use crate::exit::{Ended, Failure};
use ekssim::Runs;
use ekssim::studies::{self, month};
use scenarios::{ARCHITECTURES, Architecture, Filenames, Imported, import, import_into, suite};
use sim_eks::Plan;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Changes that are tried where an architecture misses.
const REMEDIES: usize = 4;

/// Asks architectures the questions of the suite.
///
/// # Errors
/// If the input is wrong, a signal came, or stdout cannot be written.
pub fn benchmark(arguments: &Benchmark) -> Result<Ended, Failure> {
    let columns = match &arguments.architectures[..] {
        [] => ARCHITECTURES.iter().map(|architecture| PathBuf::from(architecture.name)).collect(),
        named => named.to_vec(),
    };
    let question = Question { scenario: suite()[0].name.to_owned(), ..arguments.asked.of("") };
    let askers = columns.iter().map(|column| Asker::about(&question, read(column, arguments)?));
    let askers = askers.collect::<Result<Vec<_>, Failure>>()?;
    let mut questions = Vec::new();
    for asked in suite() {
        let (mut plans, mut mended) = (Vec::new(), Vec::new());
        for asker in &askers {
            let mut plan = asker.ask(asked.name, &[])?;
            plan.variants.clear();
            let tried = remedies(&plan).into_iter().take(REMEDIES);
            let tried = tried.filter_map(|(name, sets)| Some((name, asker.ask(asked.name, &sets).ok()?)));
            let tried = tried.filter(|(_, other)| other.hash() != plan.hash());
            mended.push(tried.map(|(name, plan)| (name, Arc::new(plan))).collect());
            plans.push(Arc::new(plan));
        }
        questions.push(studies::Question { title: asked.title.to_owned(), plans, remedies: mended });
    }
    let price =
        |plan: &Arc<Plan>| month(plan, arguments.asked.seed).map_err(|error| Failure::Mistake(error.to_string()));
    let usd_a_month = questions[0].plans.iter().map(price).collect::<Result<Vec<_>, _>>()?;
    let names = columns.iter().map(|path| name_of(path)).collect();
    let plans: Vec<Arc<Plan>> = questions.iter().flat_map(|question| &question.plans).cloned().collect();
    let asked = studies::Benchmark { suite: 1, columns: names, questions, usd_a_month };
    let runs = Runs::UntilDecided { limit: Some(studies::RUNS_OF_A_CELL) };
    carry_out(&arguments.asked, runs, &plans, |study| studies::benchmark(&asked, study))
}

/// What a column is called: a file by its name without the ending.
fn name_of(path: &Path) -> String {
    path.file_stem().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
}

/// An architecture that the program brings along, or a file, with what is to run on it.
fn read(column: &Path, arguments: &Benchmark) -> Result<Imported, Failure> {
    let given = &arguments.asked.given;
    let variables = variables(arguments.asked.env);
    let known: Option<&Architecture> =
        ARCHITECTURES.iter().find(|architecture| Path::new(architecture.name) == column && !column.exists());
    if let Some(architecture) = known {
        let filenames = Filenames { paths: &given.filenames, recursive: given.recursive, variables };
        return Ok(import_into(architecture, &filenames)?);
    }
    let paths: Vec<PathBuf> = std::iter::once(column.to_owned()).chain(given.filenames.iter().cloned()).collect();
    Ok(import(&Filenames { paths: &paths, recursive: given.recursive, variables })?)
}
