//! The files of a run, in their directory: all of them, or none.

mod place;
mod plots;

use crate::chart::PngError;
use crate::{Answer, Document, Report, Style};
pub use place::check_place;
use place::replace_directory;
use plots::Plot;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

/// That of `summary.txt`.
const SUMMARY_STYLE: Style = Style { colour: false, width: 100 };

/// Why the output could not be written. Nothing half-written is left, and an earlier output stands as it was.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// A file or directory could not be written: no space, no right, no such place.
    #[error("cannot write {}: {problem}", path.display())]
    File {
        /// Where.
        path: PathBuf,
        /// What the system said.
        problem: io::Error,
    },
    /// What stands in the place of the output was not written by this program.
    #[error(
        "cannot replace {}: it contains {}, which ekssim did not write; move it or choose another directory",
        directory.display(), entry.display()
    )]
    NotOurs {
        /// The directory that was to be replaced.
        directory: PathBuf,
        /// The first entry that is not of an earlier run.
        entry: PathBuf,
    },
    /// A file stands where a directory is wanted.
    #[error("{}: is not a directory; choose another path", path.display())]
    NoDirectory {
        /// The file.
        path: PathBuf,
    },
    /// [`Writing::stop`] was raised.
    #[error("interrupted before anything was written")]
    Stopped,
    /// A picture could not be made.
    #[error("cannot draw {name}: {problem}")]
    Picture {
        /// The plot's name.
        name: String,
        /// Why.
        problem: PngError,
    },
}

impl WriteError {
    fn at(path: &Path) -> impl FnOnce(io::Error) -> WriteError {
        let path = path.to_owned();
        move |problem| WriteError::File { path, problem }
    }

    /// The same error as the user sees it: at its place in `out`, not in the directory in which it was written.
    fn seen_from(self, aside: &Path, out: &Path) -> WriteError {
        match self {
            WriteError::File { path, problem } => {
                let path = match path.strip_prefix(aside) {
                    Ok(rest) if rest.as_os_str().is_empty() => out.to_owned(),
                    Ok(rest) => out.join(rest),
                    Err(_) => path,
                };
                WriteError::File { path, problem }
            }
            other => other,
        }
    }
}

/// What goes with the files of a document.
#[derive(Clone, Copy, Default)]
pub struct Writing<'a> {
    /// The text of `run.log`, asked for when all other files are written; no such file if absent.
    pub log: Option<&'a dyn Fn() -> String>,
    /// Ends the writing, as soon as it is raised, with nothing written.
    pub stop: Option<&'a AtomicBool>,
}

impl Writing<'_> {
    fn go_on(&self) -> Result<(), WriteError> {
        match self.stop.is_some_and(|stop| stop.load(Ordering::SeqCst)) {
            true => Err(WriteError::Stopped),
            false => Ok(()),
        }
    }
}

impl Report {
    /// Writes `record.json`, `result.json`, `report.html`, `summary.txt`, the plots and `run.log` into the directory `out`, and says what
    /// was written.
    ///
    /// An output of an earlier run is replaced as a whole; only where `out` is a mount point, or stands in a directory that
    /// may not be written, its files are replaced one by one.
    ///
    /// # Errors
    /// `WriteError`; then nothing was changed.
    pub fn write(&self, out: &Path, writing: Writing<'_>) -> Result<Vec<PathBuf>, WriteError> {
        let (report, record) = self.fitted();
        report.write_with_record(&record, out, writing)
    }

    /// The same for a report that was read from the text `record`, which becomes `record.json` unchanged. Writing a stored
    /// record again would add the defaults of parameters that its run never had.
    ///
    /// # Errors
    /// `WriteError`; then nothing was changed.
    pub fn write_with_record(
        &self,
        record: &str,
        out: &Path,
        writing: Writing<'_>,
    ) -> Result<Vec<PathBuf>, WriteError> {
        replace_directory(out, |directory| {
            let mut files = Files { directory, writing, written: Vec::new() };
            files.with_plots(plots::of_report(self), |files| {
                files.write("record.json", record.as_bytes())?;
                files.write("result.json", self.answer().abridged().to_json().as_bytes())?;
                files.write("report.html", self.to_html().as_bytes())?;
                files.write("summary.txt", self.to_text(SUMMARY_STYLE).as_bytes())
            })?;
            if let Some(log) = writing.log {
                files.write("run.log", log().as_bytes())?;
            }
            Ok(files.written)
        })
    }
}

/// Writes `result.json`, `report.html`, `summary.txt` and the pictures of a study into the directory `out`, as [`Report::write`]
/// does for a run.
///
/// # Errors
/// `WriteError`; then nothing was changed.
pub fn write_answer(answer: &Answer, out: &Path, writing: Writing<'_>) -> Result<Vec<PathBuf>, WriteError> {
    answer.write_with_result(&answer.to_json(), out, writing)
}

impl Answer {
    /// Like [`write_answer`], for an answer that was read from the text `result`, which becomes `result.json` unchanged.
    ///
    /// # Errors
    /// `WriteError`; then nothing was changed.
    pub fn write_with_result(
        &self,
        result: &str,
        out: &Path,
        writing: Writing<'_>,
    ) -> Result<Vec<PathBuf>, WriteError> {
        write_study(self, result, out, writing)
    }
}

fn write_study(answer: &Answer, result: &str, out: &Path, writing: Writing<'_>) -> Result<Vec<PathBuf>, WriteError> {
    replace_directory(out, |directory| {
        let mut files = Files { directory, writing, written: Vec::new() };
        files.with_plots(plots::of_study(answer), |files| {
            files.write("result.json", result.as_bytes())?;
            files.write("report.html", answer.to_html().as_bytes())?;
            files.write("summary.txt", answer.to_text(SUMMARY_STYLE).as_bytes())
        })?;
        Ok(files.written)
    })
}

/// The files of one output directory.
struct Files<'a> {
    directory: &'a Path,
    writing: Writing<'a>,
    written: Vec<PathBuf>,
}

impl Files<'_> {
    /// Writes other files, and then `plots/NAME.svg` and `plots/NAME.png` of each plot.
    fn with_plots(
        &mut self,
        plots: Vec<Plot<'_>>,
        write_others: impl FnOnce(&mut Self) -> Result<(), WriteError>,
    ) -> Result<(), WriteError> {
        plots::draw_beside(&plots, self.writing.stop, || write_others(self))?;
        let path = self.directory.join("plots");
        fs::create_dir(&path).map_err(|problem| WriteError::File { path, problem })?;
        for mut plot in plots {
            let drawn = plot.take_drawn()?;
            self.write(&format!("plots/{}.svg", plot.name), drawn.svg.as_bytes())?;
            self.write(&format!("plots/{}.png", plot.name), &drawn.png)?;
        }
        Ok(())
    }

    fn write(&mut self, name: &str, bytes: &[u8]) -> Result<(), WriteError> {
        self.writing.go_on()?;
        let path = self.directory.join(name);
        if name.ends_with(".json") && bytes.len() as u64 > Document::FILE_MIB_MAX << 20 {
            let problem = format!("it would exceed {} MiB; run fewer variants at a time", Document::FILE_MIB_MAX);
            return Err(WriteError::File { path, problem: io::Error::new(io::ErrorKind::FileTooLarge, problem) });
        }
        let written = fs::File::create_new(&path).and_then(|mut file| {
            file.write_all(bytes)?;
            // A full disk or a dead one may say so only now.
            file.sync_data()
        });
        written.map_err(|problem| WriteError::File { path, problem })?;
        self.written.push(PathBuf::from(name));
        Ok(())
    }
}
