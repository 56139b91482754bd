//! Helpers for running the `ekssim` binary in tests.

use assert_cmd::Command;
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// The commands that exit with 99 unless the verdict is MET.
const GATES: [&str; 6] = ["run", "audit", "diff", "headroom", "size", "merge"];

/// Returns the program to test. `EKSSIM_PROGRAM` may give the absolute path of a faster build of the same source.
pub fn program() -> PathBuf {
    std::env::var_os("EKSSIM_PROGRAM").map_or_else(|| env!("CARGO_BIN_EXE_ekssim-under-test").into(), PathBuf::from)
}

/// A temporary working directory in which one test runs the program.
pub struct TestDir {
    directory: TempDir,
    draws_pages: bool,
    allows_open: bool,
}

impl TestDir {
    /// Its commands write no `report.html` and no charts. Its gates get `--allow-open`, because most tests make too few
    /// runs for a verdict. So their exit code 99 always means MISSED.
    pub fn new() -> TestDir {
        TestDir {
            directory: tempfile::tempdir().expect("a temporary directory"),
            draws_pages: false,
            allows_open: true,
        }
    }

    /// Lets later commands write pages and charts, as they do for users.
    pub fn with_pages(self) -> TestDir {
        TestDir { draws_pages: true, ..self }
    }

    /// Lets OPEN and UNKNOWN fail later gates, as they do for users.
    pub fn with_default_gates(self) -> TestDir {
        TestDir { allows_open: false, ..self }
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Returns an `ekssim` command with the arguments in `line`. The command runs in this directory, and does not
    /// inherit the environment variables that control color.
    pub fn ekssim(&self, line: &str) -> Command {
        let (mut command, mut arguments) = (Command::new(program()), split_arguments(line));
        if self.allows_open && arguments.len() > 1 && GATES.contains(&arguments[0].as_str()) {
            arguments.insert(1, "--allow-open".to_owned());
        }
        command.current_dir(self.path()).args(arguments);
        command.env("EKSSIM_NO_PAGE", (!self.draws_pages).to_string());
        for variable in ["NO_COLOR", "CLICOLOR", "CLICOLOR_FORCE"] {
            command.env_remove(variable);
        }
        command
    }

    /// Runs the program and returns its exit code, stdout and stderr. A panic in the program fails the test.
    pub fn run(&self, line: &str) -> (i32, String, String) {
        capture_output(self.ekssim(line))
    }

    pub fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
    }

    pub fn write(&self, file: &str, text: &str) {
        fs::write(self.path().join(file), text).expect("the test directory is writable");
    }

    /// Returns the names of the directory's entries, sorted.
    pub fn entries(&self) -> Vec<PathBuf> {
        let mut names: Vec<PathBuf> = fs::read_dir(self.path())
            .expect("the test directory is readable")
            .map(|entry| PathBuf::from(entry.expect("an entry").file_name()))
            .collect();
        names.sort();
        names
    }
}

/// Runs `command` and returns its exit code, stdout and stderr. Asserts that the program did not panic.
pub fn capture_output(mut command: Command) -> (i32, String, String) {
    let output = command.output().expect("the program starts");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("UTF-8");
    let (out, err) = (text(output.stdout), text(output.stderr));
    assert!(output.status.code() != Some(70) && !err.contains("panicked"), "{err}");
    (output.status.code().expect("an exit code"), out, err)
}

/// Returns the root of the repository.
pub fn project() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("`tests` is in the repository")
}

/// Returns the path of a file in `tests/data`.
pub fn data(file: &str) -> String {
    format!("{}/data/{file}", env!("CARGO_MANIFEST_DIR"))
}

/// Splits a command line at whitespace, except inside single quotes.
fn split_arguments(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    for (index, part) in line.split('\'').enumerate() {
        if index % 2 == 1 {
            words.push(part.to_owned());
        } else {
            words.extend(part.split_whitespace().map(str::to_owned));
        }
    }
    words
}
