//! Handles SIGINT and SIGTERM. A signal sets a flag that cancels the running study, and its number is kept for the exit
//! code. Before a study starts, a signal ends the process, once the temporary files of rendering are removed.

use crate::cli::exit::Failure;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::{SigId, flag, low_level};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

/// Whether a study handles SIGINT and SIGTERM.
static HAS_STUDY: AtomicBool = AtomicBool::new(false);
/// The number of the latest signal, or 0.
static RECEIVED_SIGNAL: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// Makes the signals that end the process abort any rendering first.
///
/// # Errors
/// If a handler cannot be installed.
#[cfg(unix)]
pub fn guard_rendering() -> std::io::Result<()> {
    use signal_hook::consts::{SIGHUP, SIGQUIT};
    // A handler would undo `nohup`. Only Linux tells without unsafe code which signals are ignored.
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    let mut watched = vec![SIGINT, SIGTERM, SIGHUP, SIGQUIT];
    watched.retain(|signal| ignored.map_or(*signal != SIGHUP, |mask| mask >> (signal - 1) & 1 == 0));
    let mut signals = signal_hook::iterator::Signals::new(&watched)?;
    for signal in watched {
        flag::register_usize(signal, Arc::clone(&RECEIVED_SIGNAL), signal as usize)?;
    }
    std::thread::Builder::new().spawn(move || {
        for signal in signals.forever() {
            scenarios::repository::abort_rendering(|| {
                if [SIGHUP, SIGQUIT].contains(&signal) {
                    _ = low_level::emulate_default_handler(signal);
                } else if !HAS_STUDY.load(Ordering::SeqCst) {
                    crate::cli::terminal::print_error(&Failure::Interrupted(signal as u8));
                    low_level::exit(128 + signal);
                }
            });
        }
    })?;
    Ok(())
}

/// Returns the interruption that no study has handled, if any. Ctrl-C also ends the tools of a rendering, and a command
/// could report their failure before the guard acts.
pub fn unhandled_interruption() -> Option<Failure> {
    let signal = RECEIVED_SIGNAL.load(Ordering::SeqCst);
    (signal > 0 && !HAS_STUDY.load(Ordering::SeqCst)).then_some(Failure::Interrupted(signal as u8))
}

/// Describes the failure to install a handler.
pub fn handler_failure(error: std::io::Error) -> Failure {
    Failure::System(format!("cannot install signal handlers: {error}"))
}

/// The installed signal handlers and their state.
pub struct Signals {
    /// The cancellation flag, which the first signal sets.
    pub stop: Arc<AtomicBool>,
    received_signal: Arc<AtomicUsize>,
    forced_exit_handlers: Vec<SigId>,
}

impl Signals {
    /// Installs the handlers. The first signal sets [`Signals::stop`], and the second terminates the process
    /// immediately, so read the input first.
    ///
    /// # Errors
    /// If a handler cannot be installed.
    pub fn install_handlers() -> Result<Signals, Failure> {
        let mut signals = Signals {
            stop: Arc::default(),
            received_signal: Arc::clone(&RECEIVED_SIGNAL),
            forced_exit_handlers: Vec::new(),
        };
        for signal in [SIGINT, SIGTERM] {
            // Handlers run in the order of registration. The first handler exits the process if `stop` is already set,
            // and the last handler sets `stop`. In the opposite order, the first signal would end the process.
            flag::register_conditional_shutdown(signal, 128 + signal, Arc::clone(&signals.stop))
                .map(|shutdown| signals.forced_exit_handlers.push(shutdown))
                .and_then(|()| flag::register_usize(signal, Arc::clone(&signals.received_signal), signal as usize))
                .and_then(|_| flag::register(signal, Arc::clone(&signals.stop)))
                .map_err(handler_failure)?;
        }
        HAS_STUDY.store(true, Ordering::SeqCst);
        signals.interruption().map_or(Ok(signals), Err)
    }

    /// Prevents a second signal from terminating the process. Call this before writing files, because a forced exit
    /// could leave partial files. The first signal still sets [`Signals::stop`], which cancels the writing cleanly.
    pub fn disable_forced_exit(&self) {
        for &shutdown in &self.forced_exit_handlers {
            low_level::unregister(shutdown);
        }
    }

    /// Returns [`Failure::Interrupted`] if a signal was received.
    pub fn interruption(&self) -> Option<Failure> {
        let signal = self.received_signal.load(Ordering::SeqCst);
        (signal > 0).then_some(Failure::Interrupted(signal as u8))
    }
}
