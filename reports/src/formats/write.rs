//! Writes the output directory of a run or study. Patches, snapshots and limits files use the same writer.

mod directory;
mod file;
mod plots;

use crate::diagnosis::Report;
use crate::formats::chart::PngError;
use crate::formats::terminal::Style;
use crate::results::{RunResults, StudyResult};
pub use directory::{ExclusiveList, FileList, OutputDirectory, start_of_file};
pub use file::{NewFile, replace_file};
use plots::Plot;
use std::borrow::Cow;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};

/// The style of `summary.txt`.
const SUMMARY_STYLE: Style = Style { colour: false, width: 100 };
const RESULT_FILES: ExclusiveList = ExclusiveList { is_generated: is_result_file };

/// The reason why the output could not be written. No partial output remains, and any earlier output is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// A file or directory could not be written, for example because the disk is full or permission is denied.
    #[error("cannot write {}: {problem}", path.display())]
    File {
        /// The path that could not be written.
        path: PathBuf,
        /// The I/O error.
        problem: io::Error,
    },
    /// The output directory contains a file that this program did not write.
    #[error(
        "cannot replace {}: it contains {}, which ekssim did not write; move it or choose another directory",
        directory.display(), entry.display()
    )]
    NotOurs {
        /// The directory that was to be replaced.
        directory: PathBuf,
        /// The first file or subdirectory that an earlier ekssim run did not write.
        entry: PathBuf,
    },
    /// A file exists where a directory is expected.
    #[error("{}: is not a directory; choose another path", path.display())]
    NoDirectory {
        /// The path of the file that should be a directory.
        path: PathBuf,
    },
    /// [`WriteOptions::stop`] was set.
    #[error("interrupted before anything was written")]
    Stopped,
    /// A chart could not be rendered.
    #[error("cannot draw {name}: {problem}")]
    Picture {
        /// The plot's name.
        name: String,
        /// The rendering error.
        problem: PngError,
    },
}

impl WriteError {
    /// Returns a function that converts an I/O error into a `WriteError::File` for `path`.
    fn io_error_mapper(path: &Path) -> impl FnOnce(io::Error) -> WriteError {
        let path = path.to_owned();
        move |problem| WriteError::File { path, problem }
    }
}

/// Checks that `out` can be replaced: it must be absent, empty, or the output of an earlier run.
///
/// # Errors
/// `WriteError` if `out` contains anything else, or if a file exists where a directory is expected.
pub fn check_place(out: &Path) -> Result<(), WriteError> {
    OutputDirectory::check(out, &RESULT_FILES)
}

/// See [`ExclusiveList::is_generated`].
fn is_result_file(directory: &Path, name: &str, is_listed: bool) -> bool {
    let is_own_json = |name: &str| {
        let start = start_of_file(&directory.join(name), 64).replace(' ', "");
        start.starts_with("{\n\"schema\":") && start.contains("\"program\":\"ekssim")
    };
    match name {
        "record.json" | "result.json" => is_own_json(name),
        _ if is_listed => true,
        // A study has no `record.json`, and the first release wrote no `result.json`.
        _ if !is_own_json("record.json") && !is_own_json("result.json") => false,
        "results.sarif" | "report.html" | "summary.txt" | "run.log" => true,
        _ => plots::is_released_plot(directory, name),
    }
}

/// Options for writing an output directory.
#[derive(Clone, Copy, Default)]
pub struct WriteOptions<'a> {
    /// A callback that returns the text of `run.log`. It is called after all other files are written. If this is
    /// `None`, no `run.log` is written.
    pub log: Option<&'a dyn Fn() -> String>,
    /// A cancellation flag. Once it is set, writing stops and leaves no output.
    pub stop: Option<&'a AtomicBool>,
    /// Whether to leave out `report.html` and the charts, which take most of the time of writing.
    pub skips_page: bool,
}

impl WriteOptions<'_> {
    fn check_cancelled(&self) -> Result<(), WriteError> {
        match self.stop.is_some_and(|stop| stop.load(Ordering::SeqCst)) {
            true => Err(WriteError::Stopped),
            false => Ok(()),
        }
    }
}

impl Report {
    /// Writes `record.json`, `result.json`, `report.html`, `summary.txt`, the plots and `run.log` to the directory
    /// `out`, and returns their paths.
    ///
    /// The output of an earlier run is replaced once all files are written, each file by renaming. The directory also
    /// gets `.ekssim-files`, which lists the files that a later run may replace or delete.
    ///
    /// # Errors
    /// `WriteError` if the output cannot be written. Existing files are then unchanged.
    pub fn write(&self, out: &Path, options: WriteOptions<'_>) -> Result<Vec<PathBuf>, WriteError> {
        let (report, record) = self.reduce_to_size_limit();
        report.write_files(Cow::Owned(record), out, options)
    }

    /// Like [`Report::write`], for a report that was parsed from the JSON text `record`. That text is copied to
    /// `record.json` unchanged, because serializing the report again would add defaults for parameters that did not
    /// exist when it was recorded.
    ///
    /// # Errors
    /// `WriteError` if the output cannot be written. Existing files are then unchanged.
    pub fn write_with_record(
        &self,
        record: &str,
        out: &Path,
        options: WriteOptions<'_>,
    ) -> Result<Vec<PathBuf>, WriteError> {
        self.write_files(Cow::Borrowed(record), out, options)
    }

    fn write_files(
        &self,
        record: Cow<'_, str>,
        out: &Path,
        options: WriteOptions<'_>,
    ) -> Result<Vec<PathBuf>, WriteError> {
        let mut files = OutputWriter::open(out, options)?;
        files.write("record.json", record.as_bytes())?;
        // Drawing the page and the plots is the command's peak in memory.
        drop(record);
        files.write_with_plots(
            || plots::report_plots(self),
            |files| {
                files.write("result.json", self.answer().without_minor_detail_rows().to_json().as_bytes())?;
                files.write_page(|| self.to_html())?;
                files.write("summary.txt", self.to_text(SUMMARY_STYLE).as_bytes())
            },
        )?;
        if let Some(log) = options.log {
            files.write("run.log", log().as_bytes())?;
        }
        files.commit()
    }
}

impl StudyResult {
    /// Writes `result.json`, `report.html`, `summary.txt` and the charts to the directory `out`, as [`Report::write`] does
    /// for a run. An audit also gets `results.sarif`. `result` is the text of `result.json`, so that a stored result is
    /// copied unchanged.
    ///
    /// # Errors
    /// `WriteError` if the output cannot be written. Existing files are then unchanged.
    pub fn write_with_result(
        &self,
        result: &str,
        out: &Path,
        options: WriteOptions<'_>,
    ) -> Result<Vec<PathBuf>, WriteError> {
        let mut files = OutputWriter::open(out, options)?;
        files.write_with_plots(
            || plots::study_plots(self),
            |files| {
                files.write("result.json", result.as_bytes())?;
                files.write_page(|| self.to_html())?;
                if let Some(sarif) = self.to_sarif() {
                    files.write("results.sarif", sarif.as_bytes())?;
                }
                files.write("summary.txt", self.to_text(SUMMARY_STYLE).as_bytes())
            },
        )?;
        files.commit()
    }
}

/// Writes the files of one run or study.
struct OutputWriter<'a> {
    out: &'a Path,
    directory: OutputDirectory,
    options: WriteOptions<'a>,
}

impl<'a> OutputWriter<'a> {
    fn open(out: &'a Path, options: WriteOptions<'a>) -> Result<Self, WriteError> {
        Ok(OutputWriter { out, directory: OutputDirectory::open(out, &RESULT_FILES)?, options })
    }

    /// Calls `write_others` while other threads draw the plots, and then writes `plots/NAME.svg` and `plots/NAME.png`
    /// for each plot.
    fn write_with_plots<'p>(
        &mut self,
        plots: impl FnOnce() -> Vec<Plot<'p>>,
        write_others: impl FnOnce(&mut Self) -> Result<(), WriteError>,
    ) -> Result<(), WriteError> {
        let plots = if self.options.skips_page { Vec::new() } else { plots() };
        plots::draw_concurrently(&plots, self.options.stop, || write_others(self))?;
        for mut plot in plots {
            let drawn = plot.take_rendered()?;
            self.write(&format!("plots/{}.svg", plot.name), drawn.svg.as_bytes())?;
            self.write(&format!("plots/{}.png", plot.name), &drawn.png)?;
        }
        Ok(())
    }

    fn write_page(&mut self, page: impl FnOnce() -> String) -> Result<(), WriteError> {
        if self.options.skips_page { Ok(()) } else { self.write("report.html", page().as_bytes()) }
    }

    fn write(&mut self, name: &str, bytes: &[u8]) -> Result<(), WriteError> {
        self.options.check_cancelled()?;
        let path = self.out.join(name);
        if name.ends_with(".json") && bytes.len() as u64 > RunResults::FILE_MIB_MAX << 20 {
            let problem = format!("it would exceed {} MiB; run fewer variants at a time", RunResults::FILE_MIB_MAX);
            return Err(WriteError::File { path, problem: io::Error::new(io::ErrorKind::FileTooLarge, problem) });
        }
        self.directory.write(name, bytes)
    }

    fn commit(self) -> Result<Vec<PathBuf>, WriteError> {
        let (written, plots) = (self.directory.commit(&RESULT_FILES)?, self.out.join("plots"));
        // Scripts can rely on this directory even if there is no chart.
        fs::create_dir_all(&plots).map_err(WriteError::io_error_mapper(&plots))?;
        Ok(written)
    }
}
