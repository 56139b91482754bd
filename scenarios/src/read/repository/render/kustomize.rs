//! Stages a kustomization for `kubectl kustomize`.
//!
//! Kustomize downloads any path that is a URL, and has no option against that. So each kustomization is written again,
//! with only known fields, and with every path replaced by the name of a staged copy.

use super::Stage;
use super::tool::Invocation;
use crate::read::repository::folder::{file_name, kustomization_file};
use crate::tables::manifests::value::Value;
use sim_kernel::SortedMap;
use std::path::{Path, PathBuf};

/// The fields that name no file, in lowercase. Source: kubernetes-sigs/kustomize, `api/types/kustomization.go`.
const PLAIN_FIELDS: &str = "apiversion kind metadata nameprefix namesuffix namespace commonlabels labels commonannotations \
    images imagetags replicas vars sortoptions generatoroptions buildmetadata";
/// The fields whose mappings name files.
const FIELDS_WITH_PATHS: &str = "patches patchesjson6902 replacements openapi configmapgenerator secretgenerator";
const DEPTH_MAX: usize = 64;

/// A directory that Kustomize builds.
#[derive(Clone, Debug)]
pub(in crate::read::repository) struct Kustomization {
    pub directory: PathBuf,
    /// The fields that Argo CD or Flux writes into the directory's kustomization, or the whole of a missing one.
    pub edits: Option<Value>,
    /// The variables of Flux's `postBuild`.
    pub variables: Option<Variables>,
}

#[derive(Clone, Debug)]
pub(in crate::read::repository) struct Variables {
    pub known: SortedMap<String, String>,
    /// A ConfigMap or Secret with further variables that is not in the repository.
    pub unknown_source: Option<String>,
}

impl Kustomization {
    pub fn of(directory: &Path) -> Kustomization {
        Kustomization { directory: directory.to_owned(), edits: None, variables: None }
    }

    pub(super) fn stage(&self, stage: &mut Stage<'_>) -> Invocation {
        let mut copier = Copier { stage, directories: SortedMap::new(), count: 0, depth: 0, options: Vec::new() };
        let root = match (&self.edits, kustomization_file(&self.directory)) {
            (Some(edits), None) => {
                let place = Place { file: self.directory.clone(), directory: &self.directory, target: "generated" };
                copier.copy_kustomization(edits.clone(), &place);
                Some(place.target.to_owned())
            }
            (edits, _) => copier.copy_edited_directory(&self.directory, &self.directory, edits.as_ref()),
        };
        copier.options.sort_unstable();
        copier.options.dedup();
        let by_hand =
            format!("kubectl kustomize {}{}", copier.stage.folder.word(&self.directory), copier.options.concat());
        let arguments = vec!["kustomize".to_owned(), format!("./{}", root.unwrap_or_default())];
        Invocation { program: "kubectl", arguments, optional_argument: None, by_hand }
    }
}

struct Copier<'s, 'f> {
    stage: &'s mut Stage<'f>,
    /// The name of the copy of each directory.
    directories: SortedMap<PathBuf, String>,
    count: usize,
    depth: usize,
    /// The options that the original needs.
    options: Vec<&'static str>,
}

/// The kustomization that is being copied.
struct Place<'p> {
    file: PathBuf,
    directory: &'p Path,
    target: &'p str,
}

impl Copier<'_, '_> {
    fn refuse<T>(&mut self, place: &Place<'_>, reason: &str) -> Option<T> {
        self.stage.fail(format!("{} {reason}", self.stage.folder.name(&place.file)))
    }

    fn copy_directory(&mut self, directory: &Path, user: &Path) -> Option<String> {
        self.copy_edited_directory(directory, user, None)
    }

    fn copy_edited_directory(&mut self, directory: &Path, user: &Path, edits: Option<&Value>) -> Option<String> {
        let directory = self.stage.resolve(directory, user)?;
        if let Some(known) = self.directories.get(&directory) {
            return Some(known.clone());
        }
        let target = format!("k{}", self.directories.len());
        self.directories.insert(directory.clone(), target.clone());
        let Some(file) = kustomization_file(&directory).filter(|_| self.depth < DEPTH_MAX) else {
            return self
                .stage
                .fail(format!("{} has no kustomization, or is nested too deeply", self.stage.folder.name(&directory)));
        };
        let bytes = self.stage.use_file(&file, user)?;
        let mut document = self.stage.parse(&file, &bytes)?.into_iter().next().unwrap_or(Value::Null);
        edits.into_iter().for_each(|edits| apply_edits(&mut document, edits));
        self.depth += 1;
        self.copy_kustomization(document, &Place { file, directory: &directory, target: &target });
        self.depth -= 1;
        Some(target)
    }

    fn copy_kustomization(&mut self, document: Value, place: &Place<'_>) {
        // Kustomize refuses an empty kustomization, as remains of one that has only remote resources.
        let mut copy = Value::Map(vec![("buildMetadata".to_owned(), Value::List(Vec::new()))]);
        for (key, value) in document.entries().iter().filter(|(_, value)| value.exists()) {
            // Go matches the keys of JSON in any case.
            let field = key.to_ascii_lowercase();
            let mut value = value.clone();
            match &*field {
                "resources"
                | "bases"
                | "components"
                | "crds"
                | "configurations"
                | "patchesstrategicmerge"
                | "generators"
                | "transformers"
                | "validators" => {
                    value = value
                        .items()
                        .iter()
                        .filter(|it| it.exists())
                        .filter_map(|it| self.copy_item(&field, it.text(), place))
                        .map(Value::Text)
                        .collect();
                }
                "helmcharts" | "helmchartinflationgenerator" | "helmglobals" => {
                    self.options.push(" --enable-helm");
                    self.stage.omit(format!("the charts of {}", self.stage.folder.name(&place.file)), None);
                    continue;
                }
                _ if FIELDS_WITH_PATHS.split(' ').any(|it| it == field) => {
                    self.copy_named_files(&mut value, field == "secretgenerator", place);
                }
                _ if PLAIN_FIELDS.split_whitespace().any(|it| it == field) => {}
                _ => _ = self.refuse::<()>(place, "has a field that ekssim does not know"),
            }
            copy.set(&[key], value);
        }
        self.stage.files.insert(Path::new(place.target).join("kustomization.yaml"), copy.to_block_yaml().into_bytes());
    }

    /// Copies what an item of the list `field` names, and returns the new item.
    fn copy_item(&mut self, field: &str, item: &str, place: &Place<'_>) -> Option<String> {
        let is_plugin = ["generators", "transformers", "validators"].contains(&field);
        let path = place.directory.join(item);
        if (is_plugin || field == "patchesstrategicmerge") && (item.contains('\n') || item.starts_with('{')) {
            let bytes = if is_plugin { self.plugin_settings(item.as_bytes(), place)? } else { item.into() };
            Some(self.add_file(bytes, place))
        } else if is_plugin && path.is_dir() {
            self.copy_directory(&path, &place.file);
            self.refuse(place, "builds the settings of plugins from a directory, which ekssim does not check")
        } else if is_plugin {
            let bytes = self.read_file(item, place)?;
            let bytes = self.plugin_settings(&bytes, place)?;
            Some(self.add_file(bytes, place))
        } else if field == "resources" && self.stage.record_if_excluded(&path) {
            None
        } else if ["resources", "bases"].contains(&field) && is_remote(item, &path) {
            self.stage.omit(format!("a remote resource of {}", self.stage.folder.name(&place.file)), None);
            None
        } else if ["resources", "bases", "components"].contains(&field) && path.is_dir() {
            Some(format!("../{}", self.copy_directory(&path, &place.file)?))
        } else {
            self.copy_file(item, place)
        }
    }

    /// Returns the settings of built-in plugins, with their files copied.
    fn plugin_settings(&mut self, bytes: &[u8], place: &Place<'_>) -> Option<Vec<u8>> {
        let mut text = String::new();
        for mut plugin in self.stage.parse(&place.file, bytes)? {
            let is_built_in = plugin.get("apiVersion").text() == "builtin" && !plugin.kind().starts_with("Helm");
            if !is_built_in || plugin.kind().ends_with("List") || plugin.get("items").exists() {
                self.options.push(" --enable-alpha-plugins");
                return self.refuse(place, "needs a plugin, which ekssim does not run");
            }
            // An annotation can turn any settings into those of a function.
            plugin.remove(&["metadata", "annotations"]);
            plugin.remove(&["metadata", "configFn"]);
            let is_secret = plugin.kind() == "SecretGenerator";
            self.copy_named_files(&mut plugin, is_secret, place);
            text += &format!("---\n{}", plugin.to_block_yaml());
        }
        Some(text.into_bytes())
    }

    /// Copies the files that a mapping, or each mapping of a list, names. Those of a Secret are often not committed.
    fn copy_named_files(&mut self, value: &mut Value, is_secret: bool, place: &Place<'_>) {
        let entries = match value {
            Value::List(items) => {
                return items.iter_mut().for_each(|item| self.copy_named_files(item, is_secret, place));
            }
            Value::Map(entries) => entries,
            Value::Null => return,
            // Old versions take the path of a patch here.
            _ => return *value = self.copy_file(value.text(), place).map_or(Value::Null, Value::Text),
        };
        for (key, value) in entries {
            let field = key.to_ascii_lowercase();
            let mut copy = |item: &Value| {
                let (key, name) = match item.text().split_once('=') {
                    Some((key, name)) if field == "files" => (key.to_owned(), name),
                    _ => (file_name(Path::new(item.text())), item.text()),
                };
                let copied = match &*field {
                    _ if is_secret && !place.directory.join(name).exists() => self.add_file(Vec::new(), place),
                    "paths" => self.copy_item("patchesstrategicmerge", name, place)?,
                    _ => self.copy_file(name, place)?,
                };
                Some(Value::Text(if field == "files" { format!("{}={copied}", key.replace('=', "")) } else { copied }))
            };
            match &*field {
                _ if !value.exists() => {}
                "path" | "env" | "targetfilepath" => *value = copy(value).unwrap_or(Value::Null),
                "paths" | "files" | "envs" => *value = value.items().iter().filter_map(copy).collect(),
                "replacements" => self.copy_named_files(value, false, place),
                _ if field.chars().all(|it| it.is_ascii_alphanumeric()) => {}
                _ => _ = self.refuse::<()>(place, "has a field that ekssim does not know"),
            }
        }
    }

    fn read_file(&mut self, name: &str, place: &Place<'_>) -> Option<Vec<u8>> {
        let path = place.directory.join(name);
        if is_remote(name, &path) {
            return self.refuse(place, "needs a download");
        }
        if name.starts_with("../") {
            self.options.push(" --load-restrictor LoadRestrictionsNone");
        }
        self.stage.use_file(&path, &place.file)
    }

    fn copy_file(&mut self, name: &str, place: &Place<'_>) -> Option<String> {
        let bytes = self.read_file(name, place)?;
        Some(self.add_file(bytes, place))
    }

    fn add_file(&mut self, bytes: Vec<u8>, place: &Place<'_>) -> String {
        self.count += 1;
        let name = format!("f{}.yaml", self.count);
        self.stage.files.insert(Path::new(place.target).join(&name), bytes);
        name
    }
}

/// Changes a kustomization as `kustomize edit` does: an image or a count replaces that of its name, other lists grow, and
/// a text is overwritten. Sources: Argo CD's `util/kustomize/kustomize.go`, and Flux's `kustomize_generator.go`.
fn apply_edits(kustomization: &mut Value, edits: &Value) {
    for (key, value) in edits.entries() {
        let Value::List(items) = value else {
            kustomization.get_or_insert_path(&[key]).merge(value);
            continue;
        };
        let list = kustomization.list_mut(&[key]);
        for item in items {
            let is_named = ["images", "replicas"].contains(&key.as_str());
            list.retain(|old| old != item && !(is_named && old.get("name") == item.get("name")));
            list.push(item.clone());
        }
    }
}

/// This only chooses the message: no name that a repository gives reaches Kustomize.
fn is_remote(name: &str, path: &Path) -> bool {
    let has_host = name.split_once('/').is_some_and(|(host, _)| host.trim_matches('.').contains(['.', ':', '@']));
    has_host && !path.exists()
}

/// Replaces `${NAME}` and `${NAME:=default}` as Flux does. An unknown variable without a default stays.
pub(super) fn substitute(text: &str, variables: &SortedMap<String, String>) -> String {
    let mut parts = text.split("${");
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let replacement = part.split_once('}').filter(|_| !result.ends_with('$')).and_then(|(inner, rest)| {
            let default = [":=", ":-", "="].iter().find_map(|separator| inner.split_once(separator));
            let known = variables.get(default.map_or(inner, |(name, _)| name));
            Some((known.map(String::as_str).or(default.map(|(_, value)| value))?, rest))
        });
        result.extend(replacement.map_or(["${", part], Into::into));
    }
    result
}
