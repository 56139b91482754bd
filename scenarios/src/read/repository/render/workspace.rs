//! The private temporary directory in which a tool runs. Values files hold passwords, so it must not outlive the process.

use sim_kernel::SortedMap;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStderr, ChildStdout, Command};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io};
use tempfile::TempDir;

/// What each workspace owns, or `None` once rendering is aborted. A signal ends a process without unwinding, so another
/// thread must be able to drop these.
static OPEN: Mutex<Option<Vec<Resources>>> = Mutex::new(Some(Vec::new()));

struct Resources {
    directory: TempDir,
    tool: Option<Child>,
}

impl Drop for Resources {
    fn drop(&mut self) {
        if let Some(tool) = &mut self.tool {
            // Both fail only if the tool has exited.
            _ = (tool.kill(), tool.wait());
        }
    }
}

fn open() -> MutexGuard<'static, Option<Vec<Resources>>> {
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Ends the tools that are running and removes their files. Then calls `exit`, before any rendering sees its failure.
/// Nothing is rendered afterwards.
pub fn abort_rendering(exit: impl FnOnce()) {
    let mut all = open();
    *all = None;
    exit();
}

/// Dropping it ends its tool and removes its directory.
pub(super) struct Workspace(PathBuf);

impl Workspace {
    pub fn with_files(files: &SortedMap<PathBuf, Vec<u8>>) -> io::Result<Workspace> {
        let mut all = open();
        let all = all.as_mut().ok_or(io::ErrorKind::Interrupted)?;
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let directory = builder.prefix(".ekssim-").tempdir()?;
        for (path, bytes) in files.iter() {
            let path = directory.path().join(path);
            path.parent().map(fs::create_dir_all).transpose()?;
            fs::write(path, bytes)?;
        }
        let path = directory.path().to_owned();
        all.push(Resources { directory, tool: None });
        Ok(Workspace(path))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Starts the tool, and returns its pipes.
    pub fn start(&self, command: &mut Command) -> Option<(ChildStdout, ChildStderr)> {
        self.with_tool(|tool| {
            let tool = tool.insert(command.current_dir(&self.0).spawn().ok()?);
            tool.stdout.take().zip(tool.stderr.take())
        })
    }

    /// Waits for a tool that has closed its pipes, and returns whether it has succeeded.
    pub fn wait(&self) -> bool {
        self.with_tool(Option::take).is_some_and(|mut tool| tool.wait().is_ok_and(|status| status.success()))
    }

    fn with_tool<T>(&self, action: impl FnOnce(&mut Option<Child>) -> Option<T>) -> Option<T> {
        action(&mut open().as_mut()?.iter_mut().find(|it| it.directory.path() == self.0)?.tool)
    }
}

impl Drop for Workspace {
    fn drop(&mut self) {
        if let Some(all) = open().as_mut() {
            all.retain(|it| it.directory.path() != self.0);
        }
    }
}
