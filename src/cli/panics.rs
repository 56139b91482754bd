//! Reports panics as internal errors, with the details that a bug report needs, instead of Rust's default message.

use crate::cli::exit::Failure;
use crate::cli::shell;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::{Mutex, PoisonError};

/// The message and location of the first panic since [`catch_panics`] was called.
static FIRST_PANIC: Mutex<Option<String>> = Mutex::new(None);

/// Runs a command, and converts a panic on any thread to a [`Failure::Internal`] with the panic's location. The stack
/// unwinds, so destructors still remove temporary files.
///
/// # Errors
/// Returns the command's own error, or [`Failure::Internal`] after a panic.
pub fn catch_panics<T>(command: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    *lock_first_panic() = None;
    let default_hook = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        lock_first_panic().get_or_insert_with(|| describe_panic(info));
        if std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0") {
            default_hook(info); // the user asked for the backtrace
        }
    }));
    let result = panic::catch_unwind(AssertUnwindSafe(command));
    drop(panic::take_hook());
    result.unwrap_or_else(|_| {
        Err(Failure::Internal(lock_first_panic().take().unwrap_or_else(|| "unknown panic".to_owned())))
    })
}

/// Returns the lines that a bug report needs in addition to the error.
pub fn bug_report_details(seed: Option<u64>) -> String {
    let seed = seed.map_or(String::new(), |seed| format!("\n  seed     {seed}"));
    format!("  command  {}\n  version  {}{seed}", shell::current_command(), env!("CARGO_PKG_VERSION"))
}

fn lock_first_panic() -> std::sync::MutexGuard<'static, Option<String>> {
    FIRST_PANIC.lock().unwrap_or_else(PoisonError::into_inner)
}

fn describe_panic(info: &PanicHookInfo<'_>) -> String {
    let payload = info.payload();
    let message =
        payload.downcast_ref::<&str>().copied().or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    let message = message.unwrap_or("unknown panic");
    info.location().map_or_else(|| message.to_owned(), |location| format!("{message} ({location})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn internal_error_message(result: Result<(), Failure>) -> String {
        match result {
            Err(Failure::Internal(message)) => message,
            other => panic!("{other:?}"),
        }
    }

    /// All cases are in one test, because the panic hook is process-wide and parallel tests would interfere with each
    /// other.
    #[test]
    fn panic_on_any_thread_is_an_internal_error_with_its_location() {
        let here = format!("({}:", file!());
        let reported = internal_error_message(catch_panics(|| panic!("a test failure")));
        assert!(reported.starts_with("a test failure") && reported.contains(&here), "{reported}");
        let in_a_pool = || {
            let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("two threads");
            pool.install(|| rayon::join(|| (), || assert!(pool.current_num_threads() > 2, "too few workers")));
            Ok(())
        };
        let reported = internal_error_message(catch_panics(in_a_pool));
        assert!(reported.starts_with("too few workers") && reported.contains(&here), "{reported}");
        assert!(matches!(catch_panics(|| Err::<(), _>(Failure::Usage("a typo".to_owned()))), Err(Failure::Usage(_))));
        assert!(catch_panics(|| Ok(7)).is_ok_and(|seven| seven == 7));
        let lines = bug_report_details(Some(5));
        assert!(lines.contains("command  ") && lines.ends_with("\n  seed     5"), "{lines}");
    }
}
