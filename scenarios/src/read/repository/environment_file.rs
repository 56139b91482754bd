//! The file that states the environments of a repository. It outranks detection, which `proposal` turns into such a file.
//!
//! The file may be a stranger's, so every path in it must stay inside the repository.

use super::cluster_facts::may_describe_cluster;
use super::environments::ENVIRONMENTS_MAX;
use super::folder::{CHART_FILE, Folder, kustomization_file, normalized};
use super::gitops::cluster_name;
use super::render::{Chart, ValuesSource};
use super::values_files::release_name;
use super::walk::Exclusions;
use crate::read::terraform::TerraformAssignment;
use crate::tables::tree::{self, Entry, Item, Node};
use crate::text::problem::{InputError, InputErrors, did_you_mean};
use crate::text::source;
use ekssim_terraform::{Access, is_configuration_file};
use std::path::{Path, PathBuf};

/// The name of the file, which is in the directory that a command gets.
pub const ENVIRONMENT_FILE: &str = "ekssim-environments.toml";
const SIZE_MIB_MAX: u64 = 1;

const TOP_KEYS: [&str; 2] = ["environments", "exclude"];
const ENVIRONMENT_KEYS: [&str; 11] = [
    "cluster",
    "var_files",
    "vars",
    "outputs",
    "terraform",
    "paths",
    "overlays",
    "charts",
    "exclude",
    "destinations",
    "skip_releases",
];
const TERRAFORM_KEYS: [&str; 4] = ["path", "var_files", "vars", "outputs"];
const CHART_KEYS: [&str; 5] = ["path", "values", "set", "release", "namespace"];

/// All that decides what is read for one environment. The paths are absolute.
#[derive(Clone, Debug, Default)]
pub(super) struct StatedEnvironment {
    pub name: String,
    /// The file or directory that describes the cluster. Terraform source is the first of `terraform` too.
    pub cluster: Option<PathBuf>,
    pub terraform: Vec<StatedRoot>,
    /// Files, and directories of files, that are read as they are.
    pub paths: Vec<PathBuf>,
    pub overlays: Vec<PathBuf>,
    pub charts: Vec<Chart>,
    pub exclusions: Exclusions,
    /// The clusters, as Argo CD or Flux names them, that are this environment. Any, if there are none.
    pub destinations: Vec<String>,
    /// The Applications and releases that belong to another environment.
    pub skipped_releases: Vec<String>,
}

/// A Terraform root module with its variables.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct StatedRoot {
    pub directory: PathBuf,
    /// The address of one of its clusters.
    pub selector: Option<String>,
    pub assignments: Vec<TerraformAssignment>,
    /// The name and the line of each of its `vars`.
    pub variable_lines: Vec<(String, usize)>,
}

pub(super) struct EnvironmentFile {
    /// The index of its directory among the folders.
    pub folder: usize,
    /// There is at least one.
    pub environments: Vec<StatedEnvironment>,
}

impl EnvironmentFile {
    /// Returns `None` if the folder has no such file.
    pub fn read(index: usize, folder: &Folder) -> Result<Option<EnvironmentFile>, InputErrors> {
        let path = folder.root.join(ENVIRONMENT_FILE);
        if path.symlink_metadata().is_err() {
            return Ok(None);
        }
        let error = |line, problem: String| InputError::new(&folder.shown(&path), line, "", problem);
        if !folder.may_read(&path) {
            return Err(
                error(0, "expected a file in the repository, found a link that leads elsewhere".to_owned()).into()
            );
        }
        let text = source::read(&path, SIZE_MIB_MAX, "TOML").map_err(|it| error(it.line, it.why))?;
        Ok(Some(EnvironmentFile { folder: index, environments: parse(&text, folder)? }))
    }
}

fn parse(text: &str, folder: &Folder) -> Result<Vec<StatedEnvironment>, InputErrors> {
    let mut parser = Parser { folder, file: folder.shown(&folder.root.join(ENVIRONMENT_FILE)), errors: Vec::new() };
    let tables = tree::parse(text)
        .map_err(|it| InputError::new(&parser.file, it.line, "", format!("invalid TOML: {}", it.message)))?;
    let top = Field { name: String::new(), item: &tables };
    parser.check_keys(&top, &TOP_KEYS);
    let mut shared = Exclusions::default();
    parser.add_exclusions(&top, &mut shared);
    let mut environments = Vec::new();
    match top.get("environments") {
        Some(all) if all.item.entries().len() > ENVIRONMENTS_MAX => {
            parser.fail(&all, format!("expected at most {ENVIRONMENTS_MAX} environments"));
        }
        Some(all) if !all.item.entries().is_empty() => {
            for entry in all.item.entries() {
                environments.push(parser.environment(&entry.key, &all.child(entry), shared.clone()));
            }
        }
        found => parser.fail(found.as_ref().unwrap_or(&top), "expected a table such as [environments.prod]"),
    }
    if parser.errors.is_empty() { Ok(environments) } else { Err(InputErrors::new(parser.errors)) }
}

/// A value with the path of its key.
struct Field<'t> {
    name: String,
    item: &'t Item,
}

impl<'t> Field<'t> {
    fn child(&self, entry: &'t Entry) -> Field<'t> {
        let name = if self.name.is_empty() { entry.key.clone() } else { format!("{}.{}", self.name, entry.key) };
        Field { name, item: &entry.item }
    }

    fn get(&self, key: &str) -> Option<Field<'t>> {
        Some(self.child(self.item.entries().iter().find(|entry| entry.key == key)?))
    }

    /// Returns the items of a list. A single value counts as a list of one.
    fn list(&self, key: &str) -> Vec<Field<'t>> {
        let Some(field) = self.get(key) else { return Vec::new() };
        let Node::List(items) = &field.item.node else { return vec![field] };
        items.iter().enumerate().map(|(at, item)| Field { name: format!("{}[{at}]", field.name), item }).collect()
    }
}

struct Parser<'f> {
    folder: &'f Folder,
    file: PathBuf,
    errors: Vec<InputError>,
}

impl Parser<'_> {
    /// No message repeats a value, which may be a secret.
    fn fail(&mut self, field: &Field<'_>, problem: impl Into<String>) {
        self.errors.push(InputError::new(&self.file, field.item.line.number as usize, &field.name, problem));
    }

    fn check_keys(&mut self, table: &Field<'_>, keys: &[&str]) {
        if !matches!(table.item.node, Node::Table(_)) {
            self.fail(table, format!("expected a table with keys such as {}", keys[0]));
        }
        for entry in table.item.entries().iter().filter(|entry| !keys.contains(&&*entry.key)) {
            let problem = match did_you_mean(&entry.key, keys.iter().copied()) {
                hint if hint.is_empty() => {
                    format!("unknown key; expected a key such as {}", keys[..keys.len().min(3)].join(", "))
                }
                hint => format!("unknown key{hint}"),
            };
            self.fail(&table.child(entry), problem);
        }
    }

    fn text<'t>(&mut self, field: &Field<'t>) -> Option<&'t str> {
        match &field.item.node {
            Node::Text(text) if !text.trim().is_empty() => return Some(text.trim()),
            _ => self.fail(field, "expected a text in quotes that is not empty"),
        }
        None
    }

    fn texts(&mut self, table: &Field<'_>, key: &str) -> Vec<String> {
        table.list(key).iter().filter_map(|it| self.text(it)).map(str::to_owned).collect()
    }

    fn resolve(&mut self, field: &Field<'_>, text: &str) -> Option<PathBuf> {
        let as_written = normalized(&self.folder.root.join(text));
        // A path as it is typed on Windows.
        let path =
            if as_written.exists() { as_written } else { normalized(&self.folder.root.join(text.replace('\\', "/"))) };
        match self.folder.access(&path) {
            Access::Allowed(_) => return Some(path),
            Access::Missing => self.fail(field, "expected a path from this file's directory, found nothing there"),
            Access::Denied => self.fail(field, "expected a path inside the repository, and not in .git"),
        }
        None
    }

    /// Returns the path of a field if it passes `test`.
    fn path(&mut self, field: &Field<'_>, expected: &str, test: fn(&Path) -> bool) -> Option<PathBuf> {
        let text = self.text(field)?;
        let path = self.resolve(field, text)?;
        if !test(&path) {
            self.fail(field, format!("expected {expected}"));
            return None;
        }
        Some(path)
    }

    fn files(&mut self, table: &Field<'_>, key: &str) -> Vec<PathBuf> {
        table.list(key).iter().filter_map(|it| self.path(it, "a file, found a directory", Path::is_file)).collect()
    }

    fn required<'t>(&mut self, table: &Field<'t>, key: &str) -> Option<Field<'t>> {
        let field = table.get(key);
        if field.is_none() && matches!(table.item.node, Node::Table(_)) {
            self.fail(table, format!("expected the key {key}"));
        }
        field
    }

    fn add_exclusions(&mut self, table: &Field<'_>, exclusions: &mut Exclusions) {
        for field in table.list("exclude") {
            if let Some(Err(problem)) = self.text(&field).map(|it| exclusions.add_pattern(&self.folder.root, it)) {
                self.fail(&field, problem);
            }
        }
    }

    fn environment(&mut self, name: &str, table: &Field<'_>, mut exclusions: Exclusions) -> StatedEnvironment {
        self.check_keys(table, &ENVIRONMENT_KEYS);
        if name.trim().is_empty() || name.contains(char::is_control) {
            self.fail(table, "expected a name such as prod");
        }
        self.add_exclusions(table, &mut exclusions);
        let mut stated = StatedEnvironment { name: name.to_owned(), exclusions, ..StatedEnvironment::default() };
        if let Some(field) = table.get("cluster")
            && let Some((path, selector)) = self.selected_path(&field)
        {
            if is_root_module(&path) {
                stated.terraform.push(StatedRoot { directory: path.clone(), selector, ..self.variables(table) });
            } else if selector.is_some() || is_configuration_file(&path) {
                self.fail(&field, "expected the directory of a Terraform root module");
            } else if is_small_file(&path)
                && path.extension().is_none_or(|it| it != "toml")
                && !may_describe_cluster(&path)
            {
                self.fail(&field, "expected an eksctl file, a plan, a state or the output of aws eks describe-cluster");
            }
            stated.cluster = Some(path);
        }
        if let Some(field) =
            ["var_files", "vars", "outputs"].iter().find_map(|it| table.get(it)).filter(|_| stated.terraform.is_empty())
        {
            self.fail(&field, "expected this key only if cluster is the directory of a Terraform root module");
        }
        for root in table.list("terraform") {
            stated.terraform.extend(self.root(&root));
        }
        for assignment in Vec::from_iter(stated.terraform.iter().flat_map(|it| it.assignments.clone())) {
            if let TerraformAssignment::Output(_, directory, _) = assignment
                && stated.terraform.iter().all(|it| it.directory.canonicalize().ok().as_ref() != Some(&directory))
            {
                stated.terraform.push(StatedRoot { directory, ..StatedRoot::default() });
            }
        }
        let is_plain = |it: &Path| kustomization_file(it).is_none() || it.join("snapshot.json").exists();
        for field in table.list("paths") {
            let is_top = field.item.node == Node::Text(".".to_owned());
            let test: fn(&Path) -> bool = if is_top { |_| true } else { is_plain };
            stated.paths.extend(self.path(&field, "plain files, found a kustomization; list it under overlays", test));
        }
        for field in table.list("overlays") {
            stated
                .overlays
                .extend(self.path(&field, "a directory with a kustomization", |it| kustomization_file(it).is_some()));
        }
        for chart in table.list("charts") {
            stated.charts.extend(self.chart(&chart));
        }
        stated.destinations = self.texts(table, "destinations").iter().map(|it| cluster_name(it)).collect();
        stated.skipped_releases = self.texts(table, "skip_releases");
        stated
    }

    /// Reads `PATH` or `PATH#ADDRESS`.
    fn selected_path(&mut self, field: &Field<'_>) -> Option<(PathBuf, Option<String>)> {
        let text = self.text(field)?;
        let (path, selector) =
            text.split_once('#').filter(|_| !self.folder.may_read(&self.folder.root.join(text))).unzip();
        Some((self.resolve(field, path.unwrap_or(text))?, selector.map(str::to_owned)))
    }

    fn root(&mut self, table: &Field<'_>) -> Option<StatedRoot> {
        self.check_keys(table, &TERRAFORM_KEYS);
        let (field, variables) = (self.required(table, "path")?, self.variables(table));
        let directory = self.path(&field, "the directory of a Terraform root module", is_root_module)?;
        Some(StatedRoot { directory, ..variables })
    }

    fn variables(&mut self, table: &Field<'_>) -> StatedRoot {
        let assignments = self.files(table, "var_files").into_iter().map(TerraformAssignment::FoundFile).collect();
        let mut root = StatedRoot { assignments, ..StatedRoot::default() };
        for (name, field) in self.entries(table, "vars") {
            root.variable_lines.push((name.clone(), field.item.line.number as usize));
            root.assignments.extend(match field.item.node {
                Node::List(_) | Node::Table(_) => Some(TerraformAssignment::Json(name, to_json(field.item))),
                _ => self.scalar(&field).map(|value| TerraformAssignment::Value(name, value)),
            });
        }
        for (name, field) in self.entries(table, "outputs") {
            root.variable_lines.push((name.clone(), field.item.line.number as usize));
            let Some((directory, output)) = self.selected_path(&field) else { continue };
            match directory.canonicalize().ok().filter(|it| is_root_module(it)) {
                Some(directory) => {
                    let output = output.unwrap_or_else(|| name.clone());
                    root.assignments.push(TerraformAssignment::Output(name, directory, output));
                }
                None => {
                    self.fail(&field, "expected a Terraform root module and its output, such as \"network#subnet_ids\"")
                }
            }
        }
        root
    }

    fn entries<'t>(&mut self, table: &Field<'t>, key: &str) -> Vec<(String, Field<'t>)> {
        let Some(field) = table.get(key) else { return Vec::new() };
        if !matches!(field.item.node, Node::Table(_)) {
            self.fail(&field, "expected a table such as { replicas = 3 }");
        }
        field.item.entries().iter().map(|entry| (entry.key.clone(), field.child(entry))).collect()
    }

    fn scalar(&mut self, field: &Field<'_>) -> Option<String> {
        match &field.item.node {
            Node::Text(text) | Node::Integer(text) | Node::Float(text) => return Some(text.clone()),
            Node::Flag(flag) => return Some(flag.to_string()),
            _ => self.fail(field, "expected a text, a number or a Boolean"),
        }
        None
    }

    fn chart(&mut self, table: &Field<'_>) -> Option<Chart> {
        self.check_keys(table, &CHART_KEYS);
        let mut values = Vec::from_iter(self.files(table, "values").into_iter().map(ValuesSource::File));
        for (key, field) in self.entries(table, "set") {
            self.add_settings(&key, &field, &mut values);
        }
        let [release, namespace] = ["release", "namespace"].map(|key| self.name(&table.get(key)?));
        let field = self.required(table, "path")?;
        let directory = self.path(&field, "a directory with a Chart.yaml", |it| it.join(CHART_FILE).is_file())?;
        self.resolve(&field, &directory.join(CHART_FILE).to_string_lossy())?;
        let release = release.unwrap_or_else(|| release_name(&directory));
        Some(Chart { values, ..Chart::new(directory, release, namespace) })
    }

    fn name(&mut self, field: &Field<'_>) -> Option<String> {
        let name = self.text(field)?;
        if name.split('.').any(|part| super::check_namespace(part).is_err()) {
            self.fail(field, "expected a name of lowercase letters, digits and hyphens");
        }
        Some(name.to_owned())
    }

    /// Adds what `helm --set` would get for a value, or for each value of a table.
    fn add_settings(&mut self, key: &str, field: &Field<'_>, values: &mut Vec<ValuesSource>) {
        if let Node::Table(entries) = &field.item.node {
            for entry in entries {
                self.add_settings(&format!("{key}.{}", entry.key.replace('.', "\\.")), &field.child(entry), values);
            }
        } else if let Some(value) = self.scalar(field) {
            values.push(ValuesSource::set(key, &value, false));
        }
    }
}

fn to_json(item: &Item) -> serde_json::Value {
    match &item.node {
        Node::Text(text) | Node::Date(text) => text.as_str().into(),
        Node::Integer(text) | Node::Float(text) => text.parse().unwrap_or_else(|_| text.as_str().into()),
        Node::Flag(flag) => (*flag).into(),
        Node::List(items) => items.iter().map(to_json).collect(),
        Node::Table(entries) => entries.iter().map(|it| (it.key.clone(), to_json(&it.item))).collect(),
    }
}

fn is_small_file(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.is_file() && it.len() < 1 << 16)
}

fn is_root_module(path: &Path) -> bool {
    path.read_dir().into_iter().flatten().flatten().any(|entry| is_configuration_file(&entry.path()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    const VALID: &str = "exclude = ['old/']\n[environments.prod]\ncluster = 'cluster.yaml'\npaths = ['apps']\n\
        charts = [{ path = 'web', values = ['web/values.yaml'], set = { image.tag = 'a,b', replicas = 3 } }]\n";

    fn parsed(text: &str) -> Result<Vec<StatedEnvironment>, String> {
        let directory = tempfile::tempdir().expect("a temporary directory");
        for file in ["cluster.yaml", "apps/a.yaml", "web/Chart.yaml", "web/values.yaml", ".git/config"] {
            let path = directory.path().join(file);
            std::fs::create_dir_all(path.parent().expect("a parent"))
                .and_then(|()| std::fs::write(path, "# eksctl.io/v1alpha5"))
                .expect("written");
        }
        let folder = Folder::new(0, directory.path(), true).expect("it exists");
        parse(text, &folder).map_err(|it| format!("{}: {}: {}", it.0[0].line, it.0[0].field, it.0[0].problem))
    }

    #[test]
    fn set_becomes_the_arguments_of_helm() {
        let values = format!("{:?}", parsed(VALID).expect("valid")[0].charts[0].values);
        assert!(values.contains(r#""image.tag=a\\,b""#) && values.contains("\"replicas=3\""), "{values}");
    }

    #[test]
    fn mistake_has_its_line_and_field() {
        for (old, new, expected) in [
            ("paths", "path", "4: environments.prod.path: unknown key"),
            ("'apps'", "'../apps'", "4: environments.prod.paths[0]: expected a path inside the repository"),
            ("'apps'", "'/etc'", "4: environments.prod.paths[0]: expected a path inside the repository"),
            ("web/values.yaml", ".git/config", "5: environments.prod.charts[0].values[0]: expected a path inside"),
            ("'cluster.yaml'", "'gone.yaml'", "3: environments.prod.cluster: expected a path from this file's"),
            ("path = 'web'", "path = 'apps'", "5: environments.prod.charts[0].path: expected a directory with a Chart"),
            (
                "paths = ['apps']",
                "var_files = ['apps/a.yaml']",
                "4: environments.prod.var_files: expected this key only",
            ),
            ("set =", "release = '--x', set =", "5: environments.prod.charts[0].release: expected a name"),
        ] {
            let error = parsed(&VALID.replace(old, new)).expect_err(new);
            assert!(error.starts_with(expected), "{error}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 100, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn damaged_file_gives_an_environment_or_an_error(at in 0..VALID.len(), length in 0..9_usize, text in "[\\[\\]{}'=.,#a1 \n]{0,4}") {
            let damaged = format!("{}{text}{}", &VALID[..at], &VALID[(at + length).min(VALID.len())..]);
            prop_assert!(parsed(&damaged).map_or(true, |it| !it.is_empty()));
        }
    }
}
