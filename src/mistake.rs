//! Reports panics as internal errors, with the details that a bug report needs, instead of Rust's default message.

use crate::exit::Failure;
use crate::shell;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::{Mutex, PoisonError};

/// The message and location of the first panic since [`caught`] was called.
static FIRST: Mutex<Option<String>> = Mutex::new(None);

/// Runs a command, and converts a panic on any thread to a [`Failure::Mistake`] with its location. Cleanup runs as for
/// any other failure.
///
/// # Errors
/// The command's own errors, and a panic.
pub fn caught<T>(command: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    *first() = None;
    let default_hook = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        first().get_or_insert_with(|| told(info));
        if std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0") {
            default_hook(info); // the user asked for the backtrace
        }
    }));
    let result = panic::catch_unwind(AssertUnwindSafe(command));
    drop(panic::take_hook());
    result.unwrap_or_else(|_| Err(Failure::Mistake(first().take().unwrap_or_else(|| "unknown panic".to_owned()))))
}

/// Returns the lines that a bug report needs in addition to the error.
pub fn to_report(seed: Option<u64>) -> String {
    let seed = seed.map_or(String::new(), |seed| format!("\n  seed     {seed}"));
    format!("  command  {}\n  version  {}{seed}", shell::typed(), env!("CARGO_PKG_VERSION"))
}

fn first() -> std::sync::MutexGuard<'static, Option<String>> {
    FIRST.lock().unwrap_or_else(PoisonError::into_inner)
}

fn told(info: &PanicHookInfo<'_>) -> String {
    let payload = info.payload();
    let what = payload.downcast_ref::<&str>().copied().or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    let what = what.unwrap_or("unknown panic");
    info.location().map_or_else(|| what.to_owned(), |location| format!("{what} ({location})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn what(result: Result<(), Failure>) -> String {
        match result {
            Err(Failure::Mistake(what)) => what,
            other => panic!("{other:?}"),
        }
    }

    /// This is a single test because the panic hook is process-wide.
    #[test]
    fn panic_on_any_thread_is_an_internal_error_with_its_location() {
        let here = format!("({}:", file!());
        let told = what(caught(|| panic!("the seats are gone")));
        assert!(told.starts_with("the seats are gone") && told.contains(&here), "{told}");
        let in_a_pool = || {
            let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("two threads");
            pool.install(|| rayon::join(|| (), || assert!(pool.current_num_threads() > 2, "too few workers")));
            Ok(())
        };
        let told = what(caught(in_a_pool));
        assert!(told.starts_with("too few workers") && told.contains(&here), "{told}");
        assert!(matches!(caught(|| Err::<(), _>(Failure::Usage("a typo".to_owned()))), Err(Failure::Usage(_))));
        assert!(caught(|| Ok(7)).is_ok_and(|seven| seven == 7));
        let lines = to_report(Some(5));
        assert!(lines.contains("command  ") && lines.ends_with("\n  seed     5"), "{lines}");
    }
}
