//! Runs `helm` or `kubectl` on staged files: without a shell, plugins, a kubeconfig or the user's environment, and with
//! limits on time and output.

use super::workspace::Workspace;
use sim_kernel::SortedMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;
use std::{env, thread};

const TIMEOUT: Duration = Duration::from_secs(30);
const OUTPUT_MIB_MAX: u64 = 64;
const ERROR_BYTES_MAX: u64 = 1 << 16;
/// The variables that the shims of version managers need.
const KEPT_VARIABLES: &str = "HOME SystemRoot XDG_DATA_HOME XDG_CONFIG_HOME ASDF_DIR ASDF_DATA_DIR MISE_DATA_DIR MISE_CONFIG_DIR \
    AQUA_ROOT_DIR AQUA_GLOBAL_CONFIG";
/// The variables that name a file or directory which must be empty.
const EMPTIED_VARIABLES: [&str; 5] =
    ["KUBECONFIG", "HELM_PLUGINS", "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME"];

pub(super) struct Invocation {
    pub program: &'static str,
    pub arguments: Vec<String>,
    /// An argument that older versions of the program lack, and that this source does not need.
    pub optional_argument: Option<&'static str>,
    /// The command that gives the same output from the working directory.
    pub by_hand: String,
}

#[derive(Clone, Debug)]
pub(super) enum ToolError {
    NotInstalled,
    TimedOut,
    TooMuchOutput,
    TooOld,
    /// The program failed, perhaps at a line of a template. Its message may quote a secret, and is dropped.
    Failed(Option<String>),
    NoTemporaryDirectory,
}

impl ToolError {
    pub fn describe(&self, Invocation { program, by_hand: command, .. }: &Invocation, by_hand: &str) -> String {
        let reason = match self {
            ToolError::NotInstalled => format!("{program} is not installed"),
            ToolError::TimedOut => format!("{program} took over {} s", TIMEOUT.as_secs()),
            ToolError::TooMuchOutput => format!("{program} printed over {OUTPUT_MIB_MAX} MiB"),
            ToolError::TooOld => format!("this version of {program} is too old"),
            ToolError::NoTemporaryDirectory => "no temporary directory can be written".to_owned(),
            ToolError::Failed(place) => {
                let place = place.as_ref().map_or_else(String::new, |place| format!(" at {place}"));
                return format!("not rendered, because {program} fails{place}. To see why, run {command}");
            }
        };
        format!("not rendered, because {reason}. {by_hand}")
    }
}

pub(super) fn run(invocation: &Invocation, files: &SortedMap<PathBuf, Vec<u8>>) -> Result<String, ToolError> {
    // A relative entry would find a program in the repository.
    let path = Vec::from_iter(env::split_paths(&env::var_os("PATH").unwrap_or_default()).filter(|it| it.is_absolute()));
    let name = format!("{}{}", invocation.program, env::consts::EXE_SUFFIX);
    let program = path.iter().map(|it| it.join(&name)).find(|it| it.is_file()).ok_or(ToolError::NotInstalled)?;
    let workspace = Workspace::with_files(files).map_err(|_| ToolError::NoTemporaryDirectory)?;
    let run_without = |omitted: Option<&str>| {
        let mut command = Command::new(&program);
        command.args(invocation.arguments.iter().filter(|it| Some(it.as_str()) != omitted));
        command.env_clear().env("PATH", env::join_paths(&path).unwrap_or_default());
        command.envs(KEPT_VARIABLES.split_whitespace().filter_map(|name| Some((name, env::var_os(name)?))));
        command.envs(EMPTIED_VARIABLES.map(|name| (name, workspace.path().join("empty"))));
        command.envs([("HELM_NO_PLUGINS", "1"), ("KUBERC", "off"), ("GIT_ALLOW_PROTOCOL", "none")]);
        output_of(&mut command, &workspace, files)
    };
    match run_without(None) {
        Err(ToolError::TooOld) if invocation.optional_argument.is_some() => run_without(invocation.optional_argument),
        output => output,
    }
}

fn output_of(
    command: &mut Command,
    workspace: &Workspace,
    files: &SortedMap<PathBuf, Vec<u8>>,
) -> Result<String, ToolError> {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let (stdout, stderr) = workspace.start(command).ok_or(ToolError::NotInstalled)?;
    let (sender, receiver) = mpsc::channel();
    // The threads are not joined, because a child of the program could keep the pipes open.
    thread::spawn(move || {
        let errors = thread::spawn(move || {
            let (mut stderr, mut start) = (stderr.take(ERROR_BYTES_MAX), Vec::new());
            _ = stderr.read_to_end(&mut start).and_then(|_| io::copy(&mut stderr.into_inner(), &mut io::sink()));
            start
        });
        let mut output = Vec::new();
        _ = stdout.take((OUTPUT_MIB_MAX << 20) + 1).read_to_end(&mut output);
        let is_complete = output.len() as u64 <= OUTPUT_MIB_MAX << 20;
        _ = sender.send(is_complete.then(|| (output, errors.join().unwrap_or_default())));
    });
    let (output, errors) =
        receiver.recv_timeout(TIMEOUT).map_err(|_| ToolError::TimedOut)?.ok_or(ToolError::TooMuchOutput)?;
    if workspace.wait() {
        return String::from_utf8(output).map_err(|_| ToolError::Failed(None));
    }
    let errors = String::from_utf8_lossy(&errors);
    Err(if errors.contains("Error: unknown flag") {
        ToolError::TooOld
    } else {
        ToolError::Failed(template_in(&errors, files))
    })
}

/// Returns the first staged template that an error message names, with its line.
fn template_in(message: &str, files: &SortedMap<PathBuf, Vec<u8>>) -> Option<String> {
    let rest = &message[message.find("/templates/")? + 1..];
    let mut parts = rest.split([':', ' ', ')', '\n']);
    let name = parts.next().filter(|name| files.keys().any(|file| file.ends_with(Path::new(name))))?;
    Some(match parts.next().and_then(|line| line.parse::<u16>().ok()) {
        Some(line) => format!("{name}:{line}"),
        None => name.to_owned(),
    })
}
