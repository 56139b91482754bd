//! How every study is carried out: whole, as one shard, or from the runs of all shards; and resumed after an interruption.

use crate::arguments::Asked;
use crate::exit::{Ended, Failure};
use crate::progress::Progress;
use crate::signals::Signals;
use crate::{output, shell, terminal};
use ekssim::studies::{Answer, FitCheck, Inquiry};
use ekssim::{Header, PROGRAM, Runs, Shard, Store, Study, Work};
use sim_eks::Model;
use sim_eks::quantity::counted;
use sim_study::StudyError;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Where runs are kept until their study has written its result, and where shards go without `--out`.
const UNFINISHED: &str = "ekssim-out/unfinished";
const SHARDS: &str = "ekssim-out/shards";
/// Space for finished runs, on disk or else in memory: some 50,000 runs of a small cluster.
const KEPT_BYTES: usize = 1 << 30;

/// Carries out a study, writes its files and prints its answer, with a warning if `fit` finds a poor one.
pub(super) fn inquire(asked: &Asked, fit: &FitCheck, inquiry: &impl Inquiry) -> Result<Ended, Failure> {
    report(asked, fit, Runs::default(), |study| inquiry.work(study), |study| inquiry.answer(study))
}

/// The same for a plan and its variants, run so often unless the user says otherwise.
pub(super) fn carry_out(
    asked: &Asked,
    fit: &FitCheck,
    runs: Runs,
    plans: &[Arc<Model>],
    answer: impl FnOnce(&Study<'_>) -> Result<Answer, StudyError>,
) -> Result<Ended, Failure> {
    report(asked, fit, runs, |study| Work::of_models(plans, study), answer)
}

/// The same for any runs, and any way to get an answer from them.
pub(super) fn report(
    asked: &Asked,
    fit: &FitCheck,
    runs: Runs,
    work: impl FnOnce(&Study<'_>) -> Work,
    answer: impl FnOnce(&Study<'_>) -> Result<Answer, StudyError>,
) -> Result<Ended, Failure> {
    let signals = Signals::listen()?;
    let execution = Execution::new(asked, &signals, runs, work)?;
    if let Some(shard) = asked.shard {
        return execution.shard(shard);
    }
    asked.out.as_deref().map(output::check).transpose()?;
    let answer = execution.whole(Duration::ZERO, |study| fit.add_to(answer(study)?, study))?;
    let answer = Answer { command: shell::again(&execution.arguments()), ..answer };
    let sign = sim_kernel::Digest::of_bytes(format!("{} {}", execution.hash, answer.command).as_bytes()).to_string();
    let out = asked.out.clone().unwrap_or_else(|| format!("ekssim-out/{}-{}", answer.study, &sign[..6]).into());
    output::deliver(&answer, asked.printing, Some(&out), asked.quiet, &signals)
}

/// The runs of a study, and how the user wants them carried out.
pub(super) struct Execution<'a> {
    asked: &'a Asked,
    signals: &'a Signals,
    pub study: Study<'a>,
    work: Work,
    hash: String,
    /// Whether all runs have finished.
    is_complete: AtomicBool,
}

impl<'a> Execution<'a> {
    /// Fails if the shards that are being merged ran something else.
    pub fn new(
        asked: &'a Asked,
        signals: &'a Signals,
        runs: Runs,
        work: impl FnOnce(&Study<'_>) -> Work,
    ) -> Result<Self, Failure> {
        let runs = asked.runs().unwrap_or(runs);
        let study = Study { seed: asked.seed, runs, threads: asked.threads, stop: &signals.stop, ..Study::default() };
        let work = work(&study);
        let hash = work.hash();
        if let Some(merged) = asked.merged.as_ref().filter(|merged| merged.header.study != hash) {
            let command = shell::again(&merged.header.arguments);
            return Err(Failure::Usage(format!("the input of `{command}` has changed since its shards were run")));
        }
        Ok(Execution { asked, signals, study, work, hash, is_complete: AtomicBool::new(false) })
    }

    /// Carries out the whole study. Runs that end within `brief` of its start are not worth keeping.
    pub fn whole<T>(
        &self,
        brief: Duration,
        run: impl FnOnce(&Study<'_>) -> Result<T, StudyError>,
    ) -> Result<T, Failure> {
        let own = Store::default();
        let store = self.asked.merged.as_ref().map_or(&own, |merged| &merged.store);
        store.limit(KEPT_BYTES);
        self.resumable(store, brief, run)
    }

    /// Runs one shard, and writes its runs into a directory that all shards may share.
    pub fn shard(&self, shard: Shard) -> Result<Ended, Failure> {
        if self.asked.inputs.given.reads_stdin() {
            return Err(Failure::Usage(
                "--shard: each shard and the merge read the input again. Save standard input to a file first"
                    .to_owned(),
            ));
        }
        let out = self.asked.out.clone().unwrap_or_else(|| PathBuf::from(SHARDS));
        let (place, header) = (out.join(numbered("shard", shard) + ".runs"), self.header(shard));
        fs::create_dir_all(&out).map_err(|error| Failure::System(format!("{}: {error}", out.display())))?;
        let done = match Store::default().read(&place) {
            Ok(found) if found == header => "already exists".to_owned(),
            Ok(_) => {
                let problem = "belongs to a different study. Remove it, or choose another directory with --out";
                return Err(Failure::Usage(format!("{} {problem}", place.display())));
            }
            Err(_) => {
                let store = Store::default();
                self.resumable(&store, Duration::ZERO, |study| self.work.run(shard, &store, study))?;
                self.signals.hold();
                store.write(&header, &place).map_err(|error| Failure::System(error.to_string()))?;
                format!("contains {}", counted(store.len(), "run"))
            }
        };
        self.note(&format!("{} {done}", place.display()));
        Ok(Ended::Fine)
    }

    /// Resumes from the journals of earlier attempts, and appends to one of its own.
    fn resumable<T>(
        &self,
        store: &Store,
        brief: Duration,
        run: impl FnOnce(&Study<'_>) -> Result<T, StudyError>,
    ) -> Result<T, Failure> {
        let resumed = store.open_journal(&self.journal(), brief);
        if resumed > 0 {
            self.note(&format!("resuming with {} from {UNFINISHED}", counted(resumed, "finished run")));
        }
        let bar = Progress::new(self.asked.quiet);
        let progress = |done, of| bar.done(done, of);
        let found = run(&Study { progress: &progress, finished: Some(store), ..self.study });
        drop(bar);
        let closed = store.close_journal();
        if matches!(found, Err(StudyError::Interrupted)) && !store.is_empty() {
            let runs = counted(store.len(), "finished run");
            terminal::tell(&match closed {
                Ok(()) => format!("{runs} saved in {UNFINISHED}. Run the same command again to resume"),
                Err(problem) => format!("{runs} could not be saved: {problem}"),
            });
        }
        self.is_complete.store(found.is_ok(), Ordering::Relaxed);
        found.map_err(|error| failure(&error, self.signals))
    }

    /// What the paths of this study's journal files begin with.
    fn journal(&self) -> PathBuf {
        Path::new(UNFINISHED).join(numbered(&self.hash, self.asked.shard.unwrap_or(Shard::WHOLE)))
    }

    /// The arguments that decide what the study finds.
    fn arguments(&self) -> Vec<String> {
        self.asked.merged.as_ref().map_or_else(shell::arguments, |merged| merged.header.arguments.clone())
    }

    fn header(&self, Shard { number, of }: Shard) -> Header {
        let (program, study) = (PROGRAM.to_owned(), self.hash.clone());
        Header { schema: Header::SCHEMA, program, arguments: self.arguments(), shard: [number, of], study }
    }

    fn note(&self, text: &str) {
        if !self.asked.quiet {
            terminal::tell(&terminal::harmless(text));
        }
    }
}

impl Drop for Execution<'_> {
    /// Removes the journals only now, so that a signal while the result is being written costs no run.
    fn drop(&mut self) {
        let is_done = *self.is_complete.get_mut() && self.signals.failure().is_none();
        if is_done && Store::remove_journals(&self.journal()) {
            // A folder that holds anything else stays.
            let _ = Path::new(UNFINISHED).ancestors().try_for_each(fs::remove_dir);
        }
    }
}

fn numbered(stem: &str, Shard { number, of }: Shard) -> String {
    format!("{stem}-{number:0width$}-of-{of}", width = of.to_string().len())
}

/// How the program ends after a study that did not.
pub(super) fn failure(error: &StudyError, signals: &Signals) -> Failure {
    match error {
        StudyError::Interrupted => signals.failure().unwrap_or(Failure::System(error.to_string())),
        StudyError::Contradiction { .. } | StudyError::Stuck { .. } => Failure::Mistake(error.to_string()),
        StudyError::Threads(_) => Failure::System(error.to_string()),
    }
}
