//! One input: a file, standard input, or the output of Helm or Kustomize.

use crate::read::terraform::SourceRoot;
use crate::tables::manifests::RenderedSource;
use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The name of standard input in messages.
pub(crate) const STDIN_NAME: &str = "stdin";

#[derive(Clone, Debug, Default)]
pub(crate) struct InputFile {
    /// The path, or `stdin`, as shown in messages.
    pub path: PathBuf,
    /// The position of the argument that names the input or its directory.
    pub argument: usize,
    /// The text after `#` in the argument, which selects a cluster in a Terraform file.
    pub cluster_selector: Option<String>,
    /// The text of a settings file that was found in a directory.
    pub optional_settings: Option<String>,
    /// The namespace of the objects that have none, if it is not that of the other input.
    pub namespace: Option<String>,
    /// The manifests that take the place of the file's text.
    pub rendered: Option<(Arc<str>, Arc<RenderedSource>)>,
    /// The Terraform root module that the file stands for.
    pub source_root: Option<Arc<SourceRoot>>,
    /// The values that Terraform gives to a chart and that are not known, so that its own were rendered.
    pub unknown_values: Option<String>,
    /// Whether it has Kubernetes objects that the user has not named, so that a bad one can be left out.
    pub is_found_manifest: bool,
    /// The text of such a file without its bad objects.
    pub kept_text: Option<Arc<str>>,
    /// The files from which it was rendered.
    pub source_files: Vec<PathBuf>,
    /// Whether it was found under a name that is not TOML's, so that nothing has checked the paths in such a text.
    pub refuses_toml: bool,
    is_stdin: bool,
}

impl InputFile {
    /// Creates the input of an argument that is no directory.
    pub fn named(argument: usize, path: &Path) -> InputFile {
        let stdin_selector = path.to_str().and_then(|text| text.strip_prefix("-#"));
        let is_stdin = path.as_os_str() == "-" || stdin_selector.is_some();
        let (path, selector) = if is_stdin { (Path::new(STDIN_NAME), stdin_selector) } else { split_selector(path) };
        InputFile {
            cluster_selector: selector.map(str::to_owned),
            is_stdin,
            ..InputFile::found(argument, path.to_owned())
        }
    }

    pub fn found(argument: usize, path: PathBuf) -> InputFile {
        InputFile { path, argument, ..InputFile::default() }
    }

    /// Returns what two inputs share if they need to be read only once.
    pub fn identity(&self) -> (PathBuf, Option<Arc<str>>, Option<String>) {
        if let Some(root) = &self.source_root {
            return (root.directory.clone(), None, Some(root.digest.to_string()));
        }
        let path =
            if self.is_stdin { "-".into() } else { self.path.canonicalize().unwrap_or_else(|_| self.path.clone()) };
        let text = self.rendered.as_ref().map(|(text, _)| Arc::clone(text));
        (path, text, self.namespace.clone().filter(|_| self.rendered.is_some()))
    }

    /// Returns the text that takes the place of the file's own.
    pub fn text(&self) -> Option<&Arc<str>> {
        self.kept_text.as_ref().or(self.rendered.as_ref().map(|(text, _)| text))
    }

    /// Whether it is neither standard input nor a pipe.
    pub fn can_be_read_twice(&self) -> bool {
        !self.is_stdin && (self.rendered.is_some() || self.source_root.is_some() || self.path.is_file())
    }

    /// Opens the input. Pipes are allowed, for process substitution such as `<(kubectl get ...)`.
    pub(super) fn open<'a>(&'a self, stdin: &'a mut dyn Read) -> io::Result<Box<dyn Read + 'a>> {
        Ok(match self.text() {
            Some(text) => Box::new(Cursor::new(text.as_bytes())),
            None if self.is_stdin => Box::new(stdin),
            None => Box::new(File::open(&self.path)?),
        })
    }

    /// Returns whether the file alone exceeds the limit on the size of the input.
    pub(super) fn is_too_large(&self) -> bool {
        !self.is_stdin && self.path.metadata().is_ok_and(|metadata| metadata.len() > super::TOTAL_INPUT_BYTES_MAX)
    }
}

/// Splits `FILE#ADDRESS` into the file and the Terraform address. Does not split the path if a file exists whose name
/// includes the `#`.
fn split_selector(path: &Path) -> (&Path, Option<&str>) {
    let text = path.to_str().filter(|_| !path.exists()).unwrap_or_default();
    let mut splits = text.match_indices('#').map(|(at, _)| (Path::new(&text[..at]), Some(&text[at + 1..])));
    splits.find(|(file, _)| file.is_file()).unwrap_or((path, None))
}
