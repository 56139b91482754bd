//! Renders charts and kustomizations with the user's `helm` and `kubectl`.
//!
//! The repository may be a stranger's, so neither tool ever sees it. [`helm`] and [`kustomize`] copy what a source needs
//! to a [`Stage`], without anything that would start a download, run a plugin or leave the repository. [`tool`] runs the
//! program on that copy, in a temporary [`workspace`]. [`chart_release`] lets a patch render a chart again.

mod chart_release;
mod helm;
mod kustomize;
mod tool;
mod workspace;

use super::folder::{Folder, normalized, shell_word};
use super::walk::Exclusions;
use crate::read::eksctl::DEFAULT_KUBERNETES_VERSION;
use crate::tables::manifests::value::Value;
use crate::text::source;
use crate::text::yaml::parse_fragment;
pub(super) use chart_release::release_of;
use ekssim_terraform::Access;
pub(super) use helm::{Chart, ValuesSource};
pub(super) use kustomize::{Kustomization, Variables};
use sim_eks::plan::KubernetesVersion;
use sim_kernel::{Digest, SortedMap, SortedSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use tool::{Invocation, ToolError};
pub use workspace::abort_rendering;

/// The most bytes and files that one source may use.
const STAGED_BYTES_MAX: u64 = 256 << 20;
const STAGED_FILES_MAX: usize = 20_000;
/// The number of timeouts, and the output, after which nothing more is rendered.
const TIMEOUTS_MAX: usize = 3;
const TOTAL_OUTPUT_BYTES_MAX: usize = 512 << 20;

/// Something that a tool turns into manifests.
#[derive(Clone, Debug)]
pub(super) enum Source {
    Chart(Chart),
    Kustomization(Kustomization),
}

/// The result of rendering a source.
#[derive(Clone, Debug, Default)]
pub(super) struct Rendered {
    /// The manifests. `None` if nothing was rendered.
    pub text: Option<Arc<str>>,
    /// Why the manifests are missing or incomplete, and what to do.
    pub gap: Option<String>,
    /// The files of the repository that the source uses.
    pub files: SortedSet<PathBuf>,
    /// Those that it would use, if they were not excluded.
    pub excluded: SortedSet<PathBuf>,
    /// The command that closes the gap.
    pub command: Option<String>,
    /// The version of the cluster for which it was rendered. `None` if it was only looked at.
    pub version: Option<KubernetesVersion>,
    /// Whether its files name the source of a release, so that it may deploy other files of the repository.
    pub may_have_releases: bool,
}

/// What decides the output besides the source.
#[derive(Clone, Copy)]
pub(super) struct Settings<'s> {
    pub folder: &'s Folder,
    /// The exclusions of a stated environment.
    pub exclusions: Option<&'s Exclusions>,
    pub version: KubernetesVersion,
}

impl Settings<'_> {
    pub fn of(folder: &Folder) -> Settings<'_> {
        Settings { folder, exclusions: None, version: DEFAULT_KUBERNETES_VERSION }
    }
}

/// Runs the tools. Equal sources are rendered once, so a chart's random values are no difference between two checkouts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Renderer {
    is_off: bool,
    outputs: Arc<Mutex<SortedMap<Digest, Output>>>,
}

type Output = Result<Arc<str>, ToolError>;

impl Source {
    pub fn directory(&self) -> &Path {
        match self {
            Source::Chart(chart) => &chart.directory,
            Source::Kustomization(kustomization) => &kustomization.directory,
        }
    }

    /// Whether anything besides the directory decides the output.
    pub fn has_overrides(&self) -> bool {
        match self {
            Source::Chart(chart) => !chart.values.is_empty(),
            Source::Kustomization(kustomization) => kustomization.edits.is_some(),
        }
    }

    /// Returns the files that the source uses, without rendering it.
    pub fn files(&self, folder: &Folder) -> SortedSet<PathBuf> {
        self.stage(Settings::of(folder)).0.used
    }

    /// Returns what is known about the source without rendering it.
    pub fn outline(&self, settings: Settings<'_>) -> Rendered {
        self.stage(settings).0.outline()
    }

    fn stage<'f>(&self, settings: Settings<'f>) -> (Stage<'f>, Invocation) {
        let mut stage = Stage {
            folder: settings.folder,
            settings,
            files: SortedMap::new(),
            bytes: 0,
            read_count: 0,
            chart_count: 0,
            used: SortedSet::new(),
            excluded: SortedSet::new(),
            failure: None,
            omission: None,
        };
        let invocation = match self {
            Source::Chart(chart) => chart.stage(&mut stage),
            Source::Kustomization(kustomization) => kustomization.stage(&mut stage),
        };
        (stage, invocation)
    }
}

impl Renderer {
    pub(crate) fn new(is_off: bool) -> Renderer {
        Renderer { is_off, ..Renderer::default() }
    }

    pub(super) fn render(&self, source: &Source, settings: Settings<'_>) -> Rendered {
        let ((mut stage, invocation), folder) = (source.stage(settings), settings.folder);
        let outline = Rendered { version: Some(settings.version), ..stage.outline() };
        if matches!(source, Source::Chart(Chart { pull_command: Some(_), .. })) {
            return outline;
        }
        let by_hand = format!(
            "To judge it, pass the output of {} with -f, and add --set rendered={}",
            invocation.by_hand,
            shell_word(&folder.name(source.directory()))
        );
        let output = match &stage.failure {
            _ if self.is_off => Err(format!("not rendered, because of --no-render. {by_hand}")),
            Some(reason) => Err(format!("not rendered, because {reason}. {by_hand}")),
            None => self.run(&stage, &invocation).map_err(|error| error.describe(&invocation, &by_hand)),
        };
        let output = output.map(|text| with_variables(text, source, &mut stage));
        let command = stage.omission.as_ref().and_then(|it| it.command.clone()).filter(|_| !self.is_off);
        let (text, gap) = match (output, stage.omission) {
            (Ok(text), None) => (Some(text), None),
            (Ok(text), Some(it)) => (Some(text), Some(format!("rendered without {}", it.advice(&by_hand)))),
            (Err(_), Some(it)) if !self.is_off => {
                (None, Some(format!("cannot be rendered without {}", it.advice(&by_hand))))
            }
            (Err(gap), _) => (None, Some(gap)),
        };
        Rendered { text, gap, command, ..outline }
    }

    fn run(&self, stage: &Stage<'_>, invocation: &Invocation) -> Output {
        let contents = Vec::from_iter(stage.files.iter().map(|(path, bytes)| (path, Digest::of_bytes(bytes))));
        // Two clusters, or the two sides of an upgrade, share the output of a chart that does not ask for their version.
        let is_archive = |path: &PathBuf| path.extension().is_some_and(|it| it == "tgz");
        let sees_version = stage.files.keys().any(is_archive) || stage.mentions(&["ubeVersion", "Capabilities"]);
        let arguments = invocation.arguments.iter().filter(|it| sees_version || !it.starts_with(helm::VERSION_OPTION));
        let key = Digest::of_bytes(format!("{:?}{contents:?}", Vec::from_iter(arguments)).as_bytes());
        let outputs = || self.outputs.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = outputs().get(&key) {
            return known.clone();
        }
        if outputs().values().filter(|it| matches!(it, Err(ToolError::TimedOut))).count() >= TIMEOUTS_MAX {
            return Err(ToolError::TimedOut);
        }
        if outputs().values().flatten().map(|text| text.len()).sum::<usize>() > TOTAL_OUTPUT_BYTES_MAX {
            return Err(ToolError::TooMuchOutput);
        }
        let output = tool::run(invocation, &stage.files).map(Arc::from);
        outputs().entry(key).or_insert(output).clone()
    }
}

fn with_variables(text: Arc<str>, source: &Source, stage: &mut Stage<'_>) -> Arc<str> {
    let Source::Kustomization(Kustomization { variables: Some(variables), .. }) = source else { return text };
    if let Some(unknown) = variables.unknown_source.as_ref().filter(|_| text.contains("${")) {
        stage.omit(format!("the variables of {unknown}"), None);
    }
    kustomize::substitute(&text, &variables.known).into()
}

/// The files that a tool gets, by their path in its working directory.
struct Stage<'f> {
    folder: &'f Folder,
    settings: Settings<'f>,
    files: SortedMap<PathBuf, Vec<u8>>,
    bytes: u64,
    /// The files and charts that were copied. A dependency counts each time that a chart lists it.
    read_count: usize,
    chart_count: usize,
    /// The files of the repository that decide the output.
    used: SortedSet<PathBuf>,
    excluded: SortedSet<PathBuf>,
    /// The first reason why the source cannot be rendered.
    failure: Option<String>,
    /// The first part that is left out.
    omission: Option<Omission>,
}

struct Omission {
    part: String,
    /// The command after which the part can be rendered.
    command: Option<String>,
}

impl Omission {
    fn advice(&self, by_hand: &str) -> String {
        match &self.command {
            Some(command) => format!("{}. Run {command} first", self.part),
            None => format!("{}. {by_hand}", self.part),
        }
    }
}

impl Stage<'_> {
    fn outline(&self) -> Rendered {
        let may_have_releases = self.mentions(&["repoURL", "sourceRef", "chartRef"]);
        Rendered { files: self.used.clone(), excluded: self.excluded.clone(), may_have_releases, ..Rendered::default() }
    }

    fn mentions(&self, words: &[&str]) -> bool {
        self.files.values().map(|it| String::from_utf8_lossy(it)).any(|text| words.iter().any(|it| text.contains(it)))
    }

    /// Whether the user has excluded a manifest or a template. An excluded directory may still hold a base that others use.
    fn record_if_excluded(&mut self, path: &Path) -> bool {
        let mut all = [Some(&self.folder.exclusions), self.settings.exclusions].into_iter().flatten();
        let is_excluded = all.any(|it| it.excludes(&normalized(path), false)) && path.is_file();
        self.excluded.extend(is_excluded.then(|| normalized(path)));
        is_excluded
    }

    fn fail<T>(&mut self, reason: String) -> Option<T> {
        self.failure.get_or_insert(reason);
        None
    }

    fn omit(&mut self, part: String, command: Option<String>) {
        self.omission.get_or_insert(Omission { part, command });
    }

    /// Returns the canonical path of something in the repository. `user` is the file that refers to it.
    fn resolve(&mut self, path: &Path, user: &Path) -> Option<PathBuf> {
        let user = self.folder.name(user);
        match self.folder.access(path) {
            Access::Allowed(real) => Some(real),
            Access::Missing => {
                self.fail(format!("{user} needs {}, which is missing", self.folder.name(&normalized(path))))
            }
            Access::Denied => self.fail(format!("{user} refers to a path outside the repository, or in .git")),
        }
    }

    /// Reads a file of the repository.
    fn read(&mut self, path: &Path, user: &Path) -> Option<Vec<u8>> {
        let real = self.resolve(path, user)?;
        self.bytes += real.metadata().map_or(0, |it| it.len());
        self.read_count += 1;
        if self.bytes > STAGED_BYTES_MAX || self.read_count > STAGED_FILES_MAX {
            return self.fail(format!("it has over {} MiB or {STAGED_FILES_MAX} files", STAGED_BYTES_MAX >> 20));
        }
        let bytes = std::fs::read(&real);
        bytes.ok().or_else(|| self.fail(format!("{} cannot be read", self.folder.name(&real))))
    }

    /// Like [`Self::read`], for a file that decides the output.
    fn use_file(&mut self, path: &Path, user: &Path) -> Option<Vec<u8>> {
        if self.folder.may_read(path) {
            self.used.insert(normalized(path));
        }
        self.read(path, user)
    }

    fn parse(&mut self, path: &Path, bytes: &[u8]) -> Option<Vec<Value>> {
        let documents =
            source::decode_file_bytes(bytes).and_then(|text| parse_fragment(path, &text, 0).map_err(|it| it.line));
        match documents {
            Ok(documents) => Some(documents.roots.iter().map(Value::from).collect()),
            Err(line) => self.fail(format!("{}:{line} is not valid YAML", self.folder.name(path))),
        }
    }
}
