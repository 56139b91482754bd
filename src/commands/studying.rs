//! How every study of several plans is carried out: it can be interrupted and gone on with, and spread over machines.

use super::merge::merged;
use super::run::failure;
use crate::arguments::{Asked, Sharing};
use crate::exit::{Ended, Failure};
use crate::progress::Progress;
use crate::signals::Signals;
use crate::{output, shell, terminal};
use ekssim::studies::Answer;
use ekssim::{Header, Runs, Shard, Store, Study, Work};
use sim_eks::Plan;
use sim_eks::quantity::counted;
use sim_study::StudyError;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Where the runs of interrupted studies are kept.
const KEPT: &str = "ekssim-out/unfinished";
/// Where shards are put if nobody says where.
const SHARDS: &str = "ekssim-out/shards";

/// Carries out a study of some plans, or a shard of it, and tells its answer.
///
/// # Errors
/// If a signal came, the simulator fails, or the answer cannot be written.
pub(super) fn carry_out(
    asked: &Asked,
    runs: Runs,
    plans: &[Arc<Plan>],
    answer: impl FnOnce(&Study<'_>) -> Result<Answer, StudyError>,
) -> Result<Ended, Failure> {
    let signals = Signals::listen()?;
    let progress = Progress::new(false);
    let report = |done, of| progress.done(done, of);
    let runs = asked.replications.map_or(runs, Runs::Exactly);
    let threads = asked.sharing.threads;
    let study = Study { seed: asked.seed, runs, threads, progress: &report, stop: &signals.stop, finished: None };
    let work = Work::of(plans, &study);
    if let Some(shard) = shard_of(&asked.sharing) {
        return run_shard(shard, &work, &study, asked.out.as_deref(), &signals);
    }
    let answered = match merged() {
        Some(store) => answer(&Study { finished: Some(store), ..study }),
        None => resumable(&work, &study, answer)?,
    };
    let answered = answered.map_err(|error| failure(&error, &signals))?;
    drop(progress);
    output::tell(&Answer { command: shell::again(), ..answered }, asked)?;
    Ok(Ended::Fine)
}

/// A study that finds the runs of its interrupted forerunner, and leaves its own if it is interrupted itself.
fn resumable(
    work: &Work<'_>,
    study: &Study<'_>,
    answer: impl FnOnce(&Study<'_>) -> Result<Answer, StudyError>,
) -> Result<Result<Answer, StudyError>, Failure> {
    let (store, place) = (Store::default(), Path::new(KEPT).join(format!("{}.runs", &work.hash()[..16])));
    let is_there = place.exists() && store.read(&place).is_ok_and(|header| header.study == work.hash());
    let answered = answer(&Study { finished: Some(&store), ..*study });
    match answered {
        Err(StudyError::Interrupted) if !store.is_empty() => {
            let kept = fs::create_dir_all(KEPT).is_ok()
                && store.write(&header(work, Shard { number: 1, of: 1 }), &place).is_ok();
            if kept {
                let runs = counted(store.len(), "finished run");
                let shown = place.display();
                terminal::tell(&format!("{runs} kept in {shown}: the same command goes on from there"));
            }
        }
        Ok(_) if is_there => {
            // Whether the file goes or stays changes no result.
            let _ = fs::remove_file(&place);
        }
        _ => {}
    }
    Ok(answered)
}

fn header(work: &Work<'_>, shard: Shard) -> Header {
    Header {
        schema: Header::SCHEMA,
        program: concat!("ekssim ", env!("CARGO_PKG_VERSION")).to_owned(),
        arguments: shell::arguments(),
        shard: [shard.number, shard.of],
        study: work.hash(),
    }
}

/// Runs one shard of a study, and writes its runs into a directory that all shards may share.
pub(super) fn run_shard(
    shard: Shard,
    work: &Work<'_>,
    study: &Study<'_>,
    out: Option<&Path>,
    signals: &Signals,
) -> Result<Ended, Failure> {
    let out = out.map_or_else(|| PathBuf::from(SHARDS), Path::to_owned);
    let width = shard.of.to_string().len();
    let place = out.join(format!("shard-{:0width$}-of-{}.runs", shard.number, shard.of));
    fs::create_dir_all(&out).map_err(|error| Failure::System(format!("{}: {error}", out.display())))?;
    let wanted = header(work, shard);
    if place.exists() && Store::default().read(&place).is_ok_and(|found| found == wanted) {
        terminal::tell(&terminal::harmless(&format!("{} is there already", place.display())));
        return Ok(Ended::Fine);
    }
    let store = work.run(shard, study).map_err(|error| failure(&error, signals))?;
    store.write(&wanted, &place).map_err(|error| Failure::System(error.to_string()))?;
    let runs = counted(store.len(), "run");
    terminal::tell(&terminal::harmless(&format!("{runs} of shard {}/{}: {}", shard.number, shard.of, place.display())));
    Ok(Ended::Fine)
}

/// The shard that a command is to run, if it is to run but one.
pub(super) fn shard_of(sharing: &Sharing) -> Option<Shard> {
    sharing.shard.filter(|_| merged().is_none())
}
