//! The outcomes of a command and their exit codes.

use scenarios::{InputError, InputErrors};
use sim_study::StudyError;
use std::fmt;
use std::process::ExitCode;

/// The outcome of a command that ran to completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Completion {
    /// The command succeeded and no objective was missed: exit code 0.
    Success,
    /// The run is complete, but an objective was missed or a gate could not judge: exit code 99. The load testing tool k6
    /// uses the same code for a failed threshold.
    ObjectiveMissed,
}

/// The reason why a command failed.
#[derive(Debug)]
pub enum Failure {
    /// The user's files or values are invalid: exit code 2.
    Input(InputErrors),
    /// The arguments are invalid, with a message: exit code 2.
    Usage(String),
    /// An operation such as I/O or an external call failed: exit code 1.
    System(String),
    /// A bug in the program: exit code 70, which is `EX_SOFTWARE` in sysexits.
    Internal(String),
    /// The command was interrupted by the signal with this number: exit code 128 plus the signal number.
    Interrupted(u8),
}

impl Completion {
    /// Returns the process exit code.
    pub fn exit_code(self) -> ExitCode {
        match self {
            Completion::Success => ExitCode::SUCCESS,
            Completion::ObjectiveMissed => ExitCode::from(99),
        }
    }
}

impl Failure {
    /// Returns the process exit code.
    pub fn exit_code(&self) -> ExitCode {
        ExitCode::from(match self {
            Failure::System(_) => 1,
            Failure::Internal(_) => 70,
            Failure::Input(_) | Failure::Usage(_) => 2,
            Failure::Interrupted(signal) => 128 + signal,
        })
    }
}

impl From<InputErrors> for Failure {
    fn from(errors: InputErrors) -> Self {
        Failure::Input(errors)
    }
}

impl From<crate::SimulationError> for Failure {
    fn from(error: crate::SimulationError) -> Self {
        match error {
            crate::SimulationError::Input(errors) => Failure::Input(errors),
            crate::SimulationError::Study(error) => Failure::from(&error),
            other => Failure::Usage(other.to_string()),
        }
    }
}

impl From<&StudyError> for Failure {
    fn from(error: &StudyError) -> Self {
        match error {
            StudyError::Contradiction { .. } | StudyError::Stuck { .. } => Failure::Internal(error.to_string()),
            StudyError::Interrupted | StudyError::Threads(_) => Failure::System(error.to_string()),
        }
    }
}

impl From<InputError> for Failure {
    fn from(error: InputError) -> Self {
        Failure::Input(error.into())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Input(errors) => errors.fmt(f),
            Failure::Usage(problem) | Failure::System(problem) => f.write_str(problem),
            Failure::Internal(message) => {
                write!(
                    f,
                    "internal error: {message}. This is a bug in ekssim, not a problem with your input. Nothing was \
                     written"
                )
            }
            Failure::Interrupted(_) => f.write_str("interrupted before a result was written"),
        }
    }
}
