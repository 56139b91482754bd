//! `run.log`: the wall time and memory that a run took on this machine. These values are not in `record.json`, because
//! that file must be identical on every machine.

use sim_eks::run::Effort;
use std::fmt;
use std::time::{Duration, Instant};

/// A wall-clock stopwatch.
pub struct Stopwatch(Instant);

impl Stopwatch {
    /// Starts a stopwatch.
    #[expect(clippy::disallowed_methods, reason = "this is the wall time of run.log")]
    pub fn start() -> Self {
        Stopwatch(Instant::now())
    }

    /// Returns the time since the start.
    pub fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }
}

/// The wall time and the simulation of each phase of a study, for `--stats`.
pub struct PhaseLog {
    stopwatch: Stopwatch,
    /// The name of each phase, with the time and the effort at its start.
    starts: Vec<(String, Duration, Effort)>,
}

impl PhaseLog {
    /// Starts the first phase.
    pub fn new(name: String) -> Self {
        PhaseLog { stopwatch: Stopwatch::start(), starts: vec![(name, Duration::ZERO, Effort::default())] }
    }

    /// Ends the current phase, and starts the next.
    pub fn start(&mut self, name: String) {
        self.starts.push((name, self.stopwatch.elapsed(), Effort::of_process()));
    }
}

impl fmt::Display for PhaseLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let later = self.starts.iter().skip(1).map(|(_, time, effort)| (*time, *effort));
        let ends = later.chain([(self.stopwatch.elapsed(), Effort::of_process())]);
        for ((name, start, before), (end, after)) in self.starts.iter().zip(ends) {
            let (runs, requests) = (after.runs - before.runs, after.requests - before.requests);
            if runs > 0 {
                let seconds = (end - *start).as_secs_f64();
                writeln!(f, "phase         {name}: {seconds:.1} s, {runs} runs, {requests} requests")?;
            }
        }
        Ok(())
    }
}

/// The contents of `run.log`.
pub struct RunLog {
    /// The command line.
    pub command: String,
    /// The hash of the plan.
    pub plan_hash: String,
    /// The seed for all random draws.
    pub seed: u64,
    /// The number of replications.
    pub replications: u32,
    /// The number of threads.
    pub threads: usize,
    /// Wall time of the simulation.
    pub simulation_time: Duration,
    /// Wall time from the start of the program.
    pub total_time: Duration,
}

impl fmt::Display for RunLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "program       {}", crate::PROGRAM)?;
        writeln!(f, "command       {}", reports::harmless(&self.command))?;
        writeln!(f, "plan          {}", self.plan_hash)?;
        writeln!(f, "seed          {}", self.seed)?;
        writeln!(f, "replications  {}", self.replications)?;
        writeln!(f, "threads       {}", self.threads)?;
        writeln!(f, "simulation    {:.3} s", self.simulation_time.as_secs_f64())?;
        writeln!(f, "total         {:.3} s", self.total_time.as_secs_f64())?;
        match peak_memory_kib() {
            Some(kib) => writeln!(f, "peak memory   {:.1} MiB", kib as f64 / 1024.0)?,
            None => writeln!(f, "peak memory   unknown")?,
        }
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let (os, architecture) = (std::env::consts::OS, std::env::consts::ARCH);
        writeln!(f, "machine       {os} {architecture}, {cores} cores, {}", cpu_model_name())?;
        writeln!(f, "build         {}", env!("EKSSIM_PROFILE"))
    }
}

/// Returns the peak resident memory of the process, if the system reports it.
fn peak_memory_kib() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    line.split_whitespace().next()?.parse().ok()
}

fn cpu_model_name() -> String {
    let info = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = info.lines().find_map(|line| line.strip_prefix("model name"));
    model.and_then(|line| line.split_once(':')).map_or("unknown processor", |(_, name)| name.trim()).to_owned()
}
