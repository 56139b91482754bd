//! The progress display of a study. It is drawn on stderr, and only if stderr is a terminal.
//!
//! It starts as a bar that counts replications. A study with several phases names the current one, below its answer so
//! far. A search cannot know all its runs, so its estimate of the time left covers only those that it has planned.

use crate::cli::run_log::{PhaseLog, Stopwatch};
use crate::cli::terminal;
use crate::studies::Phase;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use sim_eks::quantity::counted;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const PHASE_TEMPLATE: &str = "{msg}{prefix} … {elapsed}";
const PLANNED_RUNS_TEMPLATE: &str = "{msg}{prefix}: {pos}/{len} runs [{bar:30}] {eta} left";
const SEARCH_TEMPLATE: &str = "{msg}{prefix}: {pos}/{len} runs [{bar:30}] at least {eta} left";
/// The name of [`Phase::Running`] after its total has grown, because an inconclusive verdict requires more replications.
const EXTENDED_NAME: &str = "Simulating more to decide";
/// The time that must be left for a first estimate to be worth reading.
const TIME_LEFT_FOR_ESTIMATE: Duration = Duration::from_secs(3);

/// Shows how far a study has come. The bar is not drawn for a single replication.
pub struct ProgressDisplay {
    bar: ProgressBar,
    is_visible: bool,
    state: Mutex<State>,
}

struct State {
    phase: Phase,
    stopwatch: Stopwatch,
    /// The runs that the phase has finished.
    runs: u64,
    /// The runs that it first planned.
    first_total: Option<u32>,
    log: PhaseLog,
}

impl ProgressDisplay {
    /// Creates a display whose total is not known yet. It is hidden if `quiet` is set or stderr is not a terminal.
    pub fn new(quiet: bool) -> Self {
        let (phase, name) = (Phase::Running, name_of(Phase::Running));
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden()).with_prefix(name.clone());
        let state =
            State { phase, stopwatch: Stopwatch::start(), runs: 0, first_total: None, log: PhaseLog::new(name) };
        ProgressDisplay { bar, is_visible: !quiet && terminal::stderr_is_terminal(), state: state.into() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a finished run. `done` and `total` may belong to one step of the phase, so only their difference is used.
    pub fn update(&self, done: u32, total: u32) {
        let mut state = self.state();
        if matches!(state.phase, Phase::PlacingPods | Phase::Simulating { .. }) {
            return self.bar.tick();
        }
        state.runs += 1;
        if state.runs == 1 {
            let template = if state.phase == Phase::Running { PLANNED_RUNS_TEMPLATE } else { SEARCH_TEMPLATE };
            self.bar.set_style(style(template));
        }
        if *state.first_total.get_or_insert(total) < total && state.phase == Phase::Running {
            self.bar.set_prefix(EXTENDED_NAME);
        }
        self.count(state.runs, state.runs + u64::from(total.saturating_sub(done)));
        if total > 1 {
            self.reveal();
        }
    }

    fn count(&self, done: u64, planned: u64) {
        self.bar.update(|bar| {
            bar.set_len(planned);
            bar.set_pos(done);
        });
    }

    fn reveal(&self) {
        if self.is_visible && self.bar.is_hidden() {
            self.bar.set_draw_target(ProgressDrawTarget::stderr());
        }
    }

    /// Names the current phase of a study.
    pub fn show_phase(&self, phase: Phase) {
        let (mut state, name) = (self.state(), name_of(phase));
        let counts = if let Phase::Simulating { done, planned } = phase { Some((done, planned)) } else { None };
        let (done, planned) = counts.unwrap_or_default();
        let is_same_phase = counts.is_some() && matches!(state.phase, Phase::Simulating { .. });
        if is_same_phase {
            return self.count(done.into(), planned.into());
        }
        (state.phase, state.stopwatch, state.runs, state.first_total) = (phase, Stopwatch::start(), 0, None);
        state.log.start(name.clone());
        // Each change can be drawn, and no phase may show the counts of another.
        self.bar.set_style(style(PHASE_TEMPLATE));
        self.bar.set_prefix(name);
        self.count(done.into(), planned.into());
        if counts.is_some() {
            self.bar.set_style(style(SEARCH_TEMPLATE));
        }
        self.bar.reset_eta();
        // These follow the runs, so a command with a single replication stays silent.
        if !matches!(
            phase,
            Phase::RecordingReplays | Phase::SearchingFix | Phase::CheckingAssumptions | Phase::WritingReport
        ) {
            self.reveal();
        }
        self.bar.force_draw();
    }

    /// Shows the lines that `findings` returns above the current phase. Does nothing unless the display is being drawn.
    pub fn show_findings(&self, findings: impl FnOnce() -> String) {
        if !self.bar.is_hidden() {
            self.bar.set_message(findings());
            self.bar.force_draw();
        }
    }

    /// Like [`Self::show_findings`], for an answer from the first few runs. It is skipped if a better one comes soon.
    pub fn show_estimate(&self, findings: impl FnOnce() -> String) {
        let (elapsed, runs) = {
            let state = self.state();
            (state.stopwatch.elapsed(), state.runs)
        };
        let left = self.bar.length().unwrap_or(0).saturating_sub(runs);
        if elapsed.mul_f64(left as f64 / runs.max(1) as f64) >= TIME_LEFT_FOR_ESTIMATE {
            self.show_findings(|| format!("First estimate, from {}:\n{}", counted(runs as usize, "run"), findings()));
        }
    }

    /// Returns whether the study is making the runs that it has planned, so that any findings are an estimate.
    pub fn is_running_planned(&self) -> bool {
        self.state().phase == Phase::Running
    }

    /// Returns the lines of `--stats` on the phases so far.
    pub fn format_phases(&self) -> String {
        self.state().log.to_string()
    }

    fn has_findings(&self) -> bool {
        !self.bar.message().is_empty()
    }

    /// Ends the counting of runs. If the study is complete, its findings stay until [`ProgressDisplay::clear`].
    pub fn end_runs(&self, is_complete: bool) {
        if !(is_complete && self.has_findings()) {
            self.stop();
        }
    }

    /// Erases the bar, but leaves the findings on the screen, because no result will replace them.
    fn stop(&self) {
        if self.has_findings() && !self.bar.is_finished() {
            self.bar.set_style(style("{msg}{prefix} stopped\n"));
            self.bar.abandon();
        }
        self.clear();
    }

    /// Erases the display, so that the result can take its place.
    pub fn clear(&self) {
        if !self.bar.is_finished() {
            self.bar.finish_and_clear();
        }
    }
}

impl Drop for ProgressDisplay {
    fn drop(&mut self) {
        self.stop();
    }
}

fn name_of(phase: Phase) -> String {
    let name = match phase {
        Phase::ConfirmingFixes { changes } => return format!("Testing {}", counted(changes, "change")),
        Phase::SizingAlternative { number, count } => return format!("Sizing alternative {number} of {count}"),
        Phase::PlacingPods => "Placing pods",
        Phase::Simulating { .. } => "Simulating incidents",
        Phase::RecordingReplays => "Recording replays",
        Phase::SearchingFix => "Searching for a fix",
        Phase::CheckingAssumptions => "Checking the assumptions",
        Phase::TestingReplicas => "Testing replica counts",
        Phase::TestingSizes => "Testing sizes",
        Phase::TestingOtherChoices => "Testing other choices",
        Phase::FindingLimits => "Finding the limits",
        Phase::FindingLoadStep => "Finding the largest sudden step",
        Phase::WritingReport => "Writing the report",
        _ => "Simulating",
    };
    name.to_owned()
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the template is valid").progress_chars("=> ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use indicatif::TermLike;
    use std::io;
    use std::sync::{Arc, Mutex};

    /// A terminal that keeps the text written since it was last erased.
    #[derive(Clone, Debug, Default)]
    struct Screen(Arc<Mutex<String>>);

    impl Screen {
        fn words(&self) -> String {
            self.0.lock().unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
        }
    }

    impl TermLike for Screen {
        fn width(&self) -> u16 {
            100
        }
        fn move_cursor_up(&self, _: usize) -> io::Result<()> {
            Ok(())
        }
        fn move_cursor_down(&self, _: usize) -> io::Result<()> {
            Ok(())
        }
        fn move_cursor_right(&self, _: usize) -> io::Result<()> {
            Ok(())
        }
        fn move_cursor_left(&self, _: usize) -> io::Result<()> {
            Ok(())
        }
        fn write_line(&self, line: &str) -> io::Result<()> {
            self.write_str(&format!("{line}\n"))
        }
        fn write_str(&self, text: &str) -> io::Result<()> {
            self.0.lock().unwrap().push_str(text);
            Ok(())
        }
        fn clear_line(&self) -> io::Result<()> {
            self.0.lock().unwrap().clear();
            Ok(())
        }
        fn flush(&self) -> io::Result<()> {
            Ok(())
        }
    }

    fn display() -> (ProgressDisplay, Screen) {
        let (display, screen) = (ProgressDisplay::new(true), Screen::default());
        display.bar.set_draw_target(ProgressDrawTarget::term_like(Box::new(screen.clone())));
        (display, screen)
    }

    fn display_with_preview() -> (ProgressDisplay, Screen) {
        let (display, screen) = display();
        display.update(18, 18);
        display.show_findings(|| "MISSED  web goes down.\n".to_owned());
        display.show_phase(Phase::SearchingFix);
        (display, screen)
    }

    #[test]
    fn preview_stays_until_the_result_replaces_it() {
        let (display, screen) = display_with_preview();
        assert!(screen.words().starts_with("MISSED web goes down. Searching for a fix … "), "{}", screen.words());
        display.end_runs(true);
        assert!(screen.words().starts_with("MISSED web goes down."), "{}", screen.words());
        display.clear();
        assert_eq!(screen.words(), "");
    }

    #[test]
    fn search_counts_the_runs_of_all_its_steps_and_gives_the_least_time_left() {
        let (display, screen) = display_with_preview();
        [(1, 2), (2, 2), (1, 6)].into_iter().for_each(|(done, total)| display.update(done, total));
        assert!(screen.words().contains("Searching for a fix: 3/8 runs ["), "{}", screen.words());
        assert!(screen.words().contains("] at least "), "{}", screen.words());
    }

    #[test]
    fn planned_runs_have_an_estimate_and_say_when_they_grow() {
        let (display, screen) = display();
        display.update(1, 18);
        assert!(screen.words().starts_with("Simulating: 1/18 runs ["), "{}", screen.words());
        assert!(screen.words().ends_with(" left") && !screen.words().contains("at least"), "{}", screen.words());
        display.update(2, 36);
        assert!(screen.words().starts_with("Simulating more to decide: 2/36 runs ["), "{}", screen.words());
    }

    #[test]
    fn first_estimate_is_skipped_if_no_run_is_left() {
        let (display, _screen) = display();
        display.update(1, 1);
        display.show_estimate(|| unreachable!("the result comes at once"));
    }

    #[test]
    fn preview_outlasts_an_interruption() {
        let (display, screen) = display_with_preview();
        display.end_runs(false);
        drop(display);
        assert_eq!(screen.words(), "MISSED web goes down. Searching for a fix stopped");
    }

    #[test]
    fn preview_outlasts_a_failure_to_write_the_report() {
        let (display, screen) = display_with_preview();
        display.end_runs(true);
        drop(display);
        assert_eq!(screen.words(), "MISSED web goes down. Searching for a fix stopped");
    }

    #[test]
    fn phases_count_only_their_own_runs_and_keep_the_findings_above_them() {
        let (display, screen) = display();
        display.show_phase(Phase::Simulating { done: 3, planned: 182 });
        display.update(700, 774);
        assert!(screen.words().starts_with("Simulating incidents: 3/182 runs ["), "{}", screen.words());
        display.show_findings(|| "MISSED  web goes down.\n".to_owned());
        display.show_phase(Phase::ConfirmingFixes { changes: 2 });
        assert!(screen.words().starts_with("MISSED web goes down. Testing 2 changes … "), "{}", screen.words());
        display.end_runs(false);
        assert_eq!(screen.words(), "MISSED web goes down. Testing 2 changes stopped");
    }

    #[test]
    fn hidden_display_renders_no_preview() {
        ProgressDisplay::new(true).show_findings(|| unreachable!("nobody sees this preview"));
    }
}
