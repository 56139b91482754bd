//! The progress display of a study. It is drawn on stderr, and only if stderr is a terminal.
//!
//! It starts as a bar that counts replications. A command that knows its verdict early replaces the bar with a preview
//! of the result, followed by a line about the work that remains. A study with several phases names the current one,
//! and gives the time so far instead of an estimate, because it cannot know how much remains.

use crate::terminal;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

const BAR_TEMPLATE: &str = "{pos}/{len} replications{msg} [{bar:30}] {eta} left";
/// The text that follows the counter after the total has grown. The total grows when an inconclusive verdict requires
/// more replications.
const TOTAL_INCREASED_MESSAGE: &str = ", extended to decide";
const PHASE_TEMPLATE: &str = "{msg}{prefix} … {elapsed}";
const COUNTED_PHASE_TEMPLATE: &str = "{msg}{prefix}: {pos}/{len} runs [{bar:30}] {elapsed}";

/// Shows how far a study has come. The bar is not drawn for a single replication.
pub struct ProgressDisplay {
    bar: ProgressBar,
    is_visible: bool,
    has_preview: AtomicBool,
    has_phases: AtomicBool,
}

impl ProgressDisplay {
    /// Creates a display whose total is not known yet. It is hidden if `quiet` is set or stderr is not a terminal.
    pub fn new(quiet: bool) -> Self {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden()).with_style(style(BAR_TEMPLATE));
        ProgressDisplay {
            bar,
            is_visible: !quiet && terminal::stderr_is_terminal(),
            has_preview: false.into(),
            has_phases: false.into(),
        }
    }

    /// Sets the finished and total numbers of replications. The total grows while objectives are inconclusive.
    pub fn update(&self, replications: u32, total: u32) {
        let (done, total) = (u64::from(replications), u64::from(total));
        match self.bar.length() {
            _ if self.has_phases.load(Relaxed) => return self.bar.tick(),
            _ if self.has_preview.load(Relaxed) => return self.count_run_of_step(),
            None if total > 1 && self.is_visible => {
                self.bar.set_length(total);
                self.bar.set_draw_target(ProgressDrawTarget::stderr());
            }
            None => self.bar.set_length(total),
            Some(before) if before < total => {
                self.bar.set_length(total);
                self.bar.set_message(TOTAL_INCREASED_MESSAGE);
            }
            Some(_) => {}
        }
        // Threads can report out of order, so never move the bar backwards.
        if done > self.bar.position() {
            self.bar.set_position(done);
        }
    }

    /// Replaces the bar, or an earlier preview, with the lines that `preview` returns. `next_step` says what the
    /// command does now. Does nothing unless the bar is being drawn.
    pub fn show_preview(&self, next_step: &str, preview: impl FnOnce() -> String) {
        if self.bar.is_hidden() {
            return;
        }
        let preview = preview();
        self.has_preview.store(true, Relaxed);
        self.bar.set_style(style("{msg}{prefix}"));
        self.bar.set_message(preview);
        self.bar.set_prefix(format!("{next_step} …"));
        self.bar.set_position(0);
        self.bar.force_draw();
    }

    /// Names the current phase of a study. `runs` has the finished and the planned runs of the phase, if it counts
    /// them. From now on, [`ProgressDisplay::update`] only refreshes the time.
    pub fn show_phase(&self, name: &str, runs: Option<(u32, u32)>) {
        if !self.has_phases.swap(true, Relaxed) && self.is_visible {
            self.bar.set_draw_target(ProgressDrawTarget::stderr());
        }
        if let Some((done, planned)) = runs {
            self.bar.update(|state| {
                state.set_len(u64::from(planned));
                state.set_pos(u64::from(done));
            });
        }
        if self.bar.prefix() != name {
            self.bar.set_style(style(if runs.is_some() { COUNTED_PHASE_TEMPLATE } else { PHASE_TEMPLATE }));
            self.bar.set_prefix(name.to_owned());
            self.bar.force_draw();
        }
    }

    /// Shows the lines that `findings` returns above the current phase. Does nothing unless the display is being drawn.
    pub fn show_findings(&self, findings: impl FnOnce() -> String) {
        if !self.bar.is_hidden() {
            self.has_preview.store(true, Relaxed);
            self.bar.set_message(findings());
            self.bar.force_draw();
        }
    }

    fn count_run_of_step(&self) {
        if self.bar.position() == 0 {
            self.bar.set_style(style("{msg}{prefix} run {pos}"));
        }
        self.bar.inc(1);
    }

    /// Ends the counting of runs. If the study is complete, a preview stays until [`ProgressDisplay::clear`].
    pub fn end_runs(&self, is_complete: bool) {
        if !(is_complete && self.has_preview.load(Relaxed)) {
            self.stop();
        }
    }

    /// Erases the bar, but leaves a preview on the screen, because no result will replace it.
    fn stop(&self) {
        if self.has_preview.load(Relaxed) && !self.bar.is_finished() {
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

    fn display_with_preview() -> (ProgressDisplay, Screen) {
        let (display, screen) = (ProgressDisplay::new(true), Screen::default());
        display.bar.set_draw_target(ProgressDrawTarget::term_like(Box::new(screen.clone())));
        display.update(18, 18);
        display.show_preview("Searching for a fix", || "MISSED  web goes down.\n".to_owned());
        (display, screen)
    }

    #[test]
    fn preview_stays_until_the_result_replaces_it() {
        let (display, screen) = display_with_preview();
        assert_eq!(screen.words(), "MISSED web goes down. Searching for a fix …");
        display.update(1, 6);
        display.end_runs(true);
        assert_eq!(screen.words(), "MISSED web goes down. Searching for a fix … run 1");
        display.clear();
        assert_eq!(screen.words(), "");
    }

    #[test]
    fn preview_outlasts_an_interruption() {
        let (display, screen) = display_with_preview();
        display.end_runs(false);
        drop(display);
        assert_eq!(screen.words(), "MISSED web goes down. Searching for a fix … stopped");
    }

    #[test]
    fn preview_outlasts_a_failure_to_write_the_report() {
        let (display, screen) = display_with_preview();
        display.end_runs(true);
        drop(display);
        assert_eq!(screen.words(), "MISSED web goes down. Searching for a fix … stopped");
    }

    #[test]
    fn phases_count_only_their_own_runs_and_keep_the_findings_above_them() {
        let (display, screen) = (ProgressDisplay::new(true), Screen::default());
        display.bar.set_draw_target(ProgressDrawTarget::term_like(Box::new(screen.clone())));
        display.show_phase("Simulating incidents", Some((3, 182)));
        display.update(700, 774);
        assert!(screen.words().starts_with("Simulating incidents: 3/182 runs ["), "{}", screen.words());
        display.show_findings(|| "MISSED  web goes down.\n".to_owned());
        display.show_phase("Searching for fixes", None);
        display.update(701, 774);
        assert!(screen.words().starts_with("MISSED web goes down. Searching for fixes … "), "{}", screen.words());
        display.end_runs(false);
        assert_eq!(screen.words(), "MISSED web goes down. Searching for fixes stopped");
    }

    #[test]
    fn hidden_display_renders_no_preview() {
        let display = ProgressDisplay::new(true);
        display.show_preview("Searching for a fix", || unreachable!("nobody sees this preview"));
        assert!(!display.has_preview.load(Relaxed));
    }
}
