//! `ekssim run SCENARIO`: plan, study, document, files, summary.

use super::advise::follow_up;
use super::asker::Asker;
use super::merge::merged;
use super::studying::{run_shard, shard_of};
use crate::arguments::{Checking, Run, Switch, Timer};
use crate::exit::{Ended, Failure};
use crate::progress::Progress;
use crate::run_log::{RunLog, Stopwatch};
use crate::signals::Signals;
use crate::{output, shell, terminal};
use ekssim::{Runs, Shard, Study, Work, study};
use reports::{Document, Writing};
use sim_eks::Plan;
use sim_eks::plan::Modes;
use sim_eks::quantity::show_duration;
use sim_study::{StudyError, Subject};
use std::path::PathBuf;
use std::sync::Arc;

/// Runs a scenario, writes the files and prints the summary.
///
/// # Errors
/// If the input is wrong, a signal came, or the system fails. Nothing is written then.
pub fn run(arguments: &Run) -> Result<Ended, Failure> {
    let total = Stopwatch::start();
    let signals = Signals::listen()?;
    let asker = Asker::new(&arguments.question)?;
    let mut plan = asker.with(&[])?;
    plan.modes = modes(&arguments.checking);
    if arguments.precision.is_some() && plan.objectives.is_empty() {
        return Err(Failure::Usage(
            "--precision is about the measures of objectives, and the scenario has none".to_owned(),
        ));
    }
    let is_as_written = arguments.replications.is_none_or(|count| count == plan.replications)
        && arguments.max_replications.is_none()
        && arguments.precision.is_none();
    plan.replications = arguments.replications.unwrap_or(plan.replications);
    if let Some(shard) = shard_of(&arguments.sharing) {
        return shard_of_run(shard, arguments, plan, &signals);
    }
    let out = arguments.out.clone().unwrap_or_else(|| default_out(&plan, arguments, is_as_written));
    output::check(&out)?;
    let before = output::standing(&out);

    let simulation = Stopwatch::start();
    let (mut document, threads) = document(arguments, &asker, plan, &signals)?;
    let simulated_in = simulation.elapsed();
    let replications = document.findings.replications;
    document.command = command_of(arguments);
    if let Some(interrupted) = signals.failure() {
        return Err(interrupted);
    }
    let log = || RunLog {
        command: shell::typed(),
        plan: document.plan_hash.clone(),
        seed: arguments.seed,
        replications,
        threads,
        simulated_in,
        total: total.elapsed(),
    };
    if output::standing(&out) != before {
        let shown = out.display();
        terminal::tell(&terminal::harmless(&format!(
            "another run has written to {shown} meanwhile: this one replaces its files; give each run its own --out"
        )));
    }
    signals.hold();
    let writing = Writing { log: Some(&|| log().to_string()), stop: Some(&signals.stop) };
    let files = output::write(&document, &out, writing).map_err(|failure| signals.failure().unwrap_or(failure))?;
    if arguments.checking.stats {
        terminal::tell(&stats(&document, &log())?);
    }
    output::print(&document, arguments.format, (!arguments.quiet).then_some((&out, &files)))
}

fn modes(checking: &Checking) -> Modes {
    Modes {
        probes_off: checking.probes == Switch::Off,
        shuffle_ties: checking.shuffle_ties,
        explicit_heartbeats: checking.explicit.contains(&Timer::Heartbeats),
        explicit_read_idle: checking.explicit.contains(&Timer::ReadIdle),
    }
}

/// A place of its own for each plan: one that is not the scenario's as it is has a part of its hash in the name.
fn default_out(plan: &Plan, arguments: &Run, is_as_written: bool) -> PathBuf {
    let question = &arguments.question;
    let is_priced = question.prices.is_some() || !question.sets_of_flags().is_empty();
    let is_own = is_priced
        || question.cluster.is_some()
        || !question.given.filenames.is_empty()
        || question.pods.is_some()
        || !question.sets.is_empty()
        || question.still;
    let hash = if is_own || !is_as_written { format!("-{}", &plan.hash().to_string()[..6]) } else { String::new() };
    PathBuf::from("ekssim-out").join(format!("{}-{}{hash}", plan.scenario, arguments.seed))
}

/// Runs the plan and its variants; says how many threads there were.
fn document(arguments: &Run, asker: &Asker<'_>, plan: Plan, signals: &Signals) -> Result<(Document, usize), Failure> {
    let progress = Progress::new(arguments.quiet);
    let report = |done, of| progress.done(done, of);
    let (seed, runs, stop) = (arguments.seed, runs(arguments), &*signals.stop);
    let threads = arguments.sharing.threads;
    let settings = Study { seed, runs, threads, progress: &report, stop, finished: merged() };
    let threads = settings.threads_for(&Arc::new(plan.clone()));
    let mut document = study(plan, &settings).map_err(|error| failure(&error, signals))?;
    follow_up(asker, &mut document, &settings).map_err(|error| failure(&error, signals))?;
    Ok((document, threads))
}

/// Runs a part of what the plan and its variants need.
fn shard_of_run(shard: Shard, arguments: &Run, plan: Plan, signals: &Signals) -> Result<Ended, Failure> {
    let progress = Progress::new(arguments.quiet);
    let report = |done, of| progress.done(done, of);
    let (seed, runs, stop, threads) = (arguments.seed, runs(arguments), &*signals.stop, arguments.sharing.threads);
    let settings = Study { seed, runs, threads, progress: &report, stop, finished: None };
    let variants = plan.variants.iter().map(|variant| Arc::new(plan.variant(variant))).collect::<Vec<_>>();
    let plans: Vec<Arc<Plan>> = std::iter::once(Arc::new(plan)).chain(variants).collect();
    run_shard(shard, &Work::of(&plans, &settings), &settings, arguments.out.as_deref(), signals)
}

/// How the program ends after a study that did not.
pub(super) fn failure(error: &StudyError, signals: &Signals) -> Failure {
    match error {
        StudyError::Interrupted => signals.failure().unwrap_or(Failure::System(error.to_string())),
        StudyError::NotFinished { .. } => Failure::Usage(error.to_string()),
        StudyError::Contradiction { .. } | StudyError::Stuck { .. } => Failure::Mistake(error.to_string()),
        _ => Failure::System(error.to_string()),
    }
}

/// How often the plan is run.
fn runs(arguments: &Run) -> Runs {
    let limit = arguments.max_replications;
    match (arguments.replications, arguments.precision) {
        (Some(count), _) => Runs::Exactly(count),
        (None, Some(share)) => Runs::UntilPrecise { share, limit },
        (None, None) => Runs::UntilDecided { limit },
    }
}

/// The command that gives the same record again, without what does not matter to it.
fn command_of(arguments: &Run) -> String {
    let question = &arguments.question;
    let seed = arguments.seed.to_string();
    let counts = [("--replications", arguments.replications), ("--max-replications", arguments.max_replications)];
    let counts = counts.map(|(flag, count)| Some((flag, count?.to_string())));
    let precision = arguments.precision.map(|share| format!("{}%", share * 100.0));
    let cluster = question.cluster.as_ref().map(|path| path.to_string_lossy());
    let mut words = vec!["ekssim", "run", &question.scenario];
    let given: Vec<_> = question.given.filenames.iter().map(|path| path.to_string_lossy()).collect();
    words.extend(given.iter().flat_map(|path| ["-f", path]));
    if question.given.recursive {
        words.push("-R");
    }
    if let Some(cluster) = &cluster {
        words.extend(["--cluster", cluster]);
    }
    if question.env {
        words.push("--env");
    }
    let pods = question.pods.as_ref().map(|path| path.to_string_lossy());
    if let Some(pods) = &pods {
        words.extend(["--pods", pods]);
    }
    let [from, length] = [question.pods_from, question.pods_for].map(|time| time.map(show_duration));
    words.extend(from.iter().flat_map(|from| ["--pods-from", from]));
    words.extend(length.iter().flat_map(|length| ["--pods-for", length]));
    let prices = question.prices.as_ref().map(|path| path.to_string_lossy());
    words.extend(prices.iter().flat_map(|prices| ["--prices", prices]));
    let sets = question.sets_of_flags();
    words.extend(sets.iter().flat_map(|set| ["--set", set]));
    words.extend(question.sets.iter().flat_map(|set| ["--set", set]));
    if question.still {
        words.push("--still");
    }
    words.extend(["--seed", &seed]);
    words.extend(counts.iter().flatten().flat_map(|(flag, count)| [*flag, count]));
    words.extend(precision.iter().flat_map(|precision| ["--precision", precision]));
    shell::line(words)
}

/// What those want to know who check the simulator: the log, the digests, and what the first replication costs when it
/// runs alone.
fn stats(document: &Document, log: &RunLog) -> Result<String, Failure> {
    let plan = Arc::new(document.plan.clone());
    let alone = Stopwatch::start();
    let mut run = sim_eks::Run::start(&plan, document.seed, 0);
    run.run_until(plan.end()).map_err(|stuck| Failure::System(stuck.to_string()))?;
    let took = alone.elapsed();
    let costs = run.costs();
    let mut text = log.to_string();
    for record in &document.records {
        text.push_str(&format!("digest        {} of replication {}\n", record.digest, record.replication));
    }
    text.push_str(&format!(
        "alone         {:.3} s, {} events, at most {} pending, {} requests in flight",
        took.as_secs_f64(),
        costs.events,
        costs.pending_peak,
        costs.requests_peak,
    ));
    Ok(text)
}
