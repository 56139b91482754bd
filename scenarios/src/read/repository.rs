//! Turns the paths that a command gets into input files. Every command reads a directory through this module.
//!
//! ```text
//! directories ──listing──> files with roles ──┬─detection─────────┬─> environments ──render──> selection
//!                                             └─environment file──┘
//! ```
//!
//! An environment is a list of units: files, releases of charts, kustomizations and Terraform root modules. Only the
//! units of the judged one are rendered, and those that have Argo CD or Flux objects, which may claim others.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `folder`, `walk`, `listing` | the walk within the checkout, with `--exclude` and `.ekssimignore` |
//! | `file_role`, `shape`, `settings_files` | whether a file is input |
//! | `unit`, `units`, `roots`, `claims`, `values_files`, `gitops`, `contents` | what is deployed, with which values |
//! | `terraform_roots`, `tfvars_files`, `neighbors` | the Terraform root modules, with which variables, and which of them can be joined |
//! | `passed_over` | those that could change a cluster's network, and that no environment has |
//! | `environment_file`, `stated_units`, `proposal` | the environments that the user states, and the file that `init` writes |
//! | `labels`, `environments`, `conflicts`, `clusters` | which units run together otherwise |
//! | `pairing` | where it is only guessed which cluster runs a workload |
//! | `demand`, `unit_renderer`, `cluster_facts`, `remote_charts` | what is rendered, for which version, from where |
//! | `render` | Helm and Kustomize, and the guards against a stranger's repository |
//! | `selection`, `unread` | the input of one environment, and what it leaves out |
//! | `changes` | what two checkouts differ in that no environment shows |
//!
//! This module has the only walk through a tree. It is also the only code in `scenarios` that starts a program: `helm`
//! or `kubectl`, on a temporary copy.

mod changes;
mod claims;
mod cluster_facts;
mod clusters;
mod conflicts;
mod contents;
mod demand;
mod environment_file;
mod environments;
mod file_role;
mod folder;
mod gitops;
mod labels;
mod listing;
mod neighbors;
mod pairing;
mod passed_over;
mod proposal;
mod remote_charts;
mod render;
mod roots;
mod selection;
pub mod settings_files;
mod shape;
mod stated_units;
mod terraform_roots;
mod tfvars_files;
mod unit;
mod unit_renderer;
mod units;
mod unread;
mod values_files;
mod walk;

use crate::read::terraform::TerraformAssignment;
use crate::text::problem::{INVENTORY_FIELD, InputError, InputErrors};
use crate::text::source::describe_io_error;
use demand::Demand;
pub use environment_file::ENVIRONMENT_FILE;
use environment_file::{EnvironmentFile, StatedEnvironment};
pub(crate) use environments::DEFAULT as DEFAULT_ENVIRONMENT;
use environments::{Environment, Environments};
use folder::{Folder, shell_word};
use labels::Label;
use listing::Listing;
pub use proposal::Proposal;
pub(crate) use render::Renderer;
pub use render::abort_rendering;
pub(crate) use selection::Selection;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::plan::KubernetesVersion;
use sim_kernel::CompactSort;
use std::path::{Path, PathBuf};
use terraform_roots::TerraformRoots;
use unit::Unit;
use unit_renderer::{NamedClusters, UnitRenderer};
pub(crate) use walk::{Found, walk};

/// How directories are read.
#[derive(Clone, Copy, Debug, Default)]
pub struct FolderOptions<'a> {
    /// The environment to read.
    pub environment: Option<&'a str>,
    /// The patterns of the paths to leave out.
    pub excluded: &'a [String],
    /// Whether Helm and kubectl must not be run.
    pub no_render: bool,
    /// `--var` and `--var-file`.
    pub assignments: &'a [TerraformAssignment],
    /// The file of `--cluster`.
    pub cluster: Option<&'a Path>,
    /// The most tools that run at once. The default is one for each core.
    pub threads: Option<usize>,
    /// The command to which a list of environments adds `--env`.
    pub command: &'a str,
}

/// Returns whether a directory has an environment of this name, as far as that shows without rendering.
pub fn has_environment(directory: &Path, name: &str) -> bool {
    let paths = &[directory.to_owned()];
    Repository::read(Arguments::of(paths), &Renderer::new(true)).is_ok_and(|it| it.has_environment(name))
}

/// Returns whether an entry of a directory argument is a link that leaves its checkout.
pub(crate) fn is_forbidden_link(directory: &Path, entry: &Path) -> bool {
    entry.is_symlink() && !Folder::new(0, directory, false).is_ok_and(|folder| folder.may_follow(entry))
}

/// Returns the environment file that states what detection finds in a directory, or `None` if nothing is deployed there.
///
/// # Errors
/// If the directory cannot be read.
pub fn propose_environments(directory: &Path) -> Result<Option<Proposal>, InputErrors> {
    let paths = &[directory.to_owned()];
    Ok(Repository::read_for(Arguments::of(paths), &Renderer::new(false), Demand::All, Demand::All)?.proposal())
}

/// Checks the value of `--namespace`.
///
/// # Errors
/// Says what was expected.
pub fn check_namespace(text: &str) -> Result<(), &'static str> {
    let is_allowed = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-';
    let is_label = (1..=63).contains(&text.len()) && text.chars().all(is_allowed) && text.trim_matches('-') == text;
    if is_label { Ok(()) } else { Err("expected the name of a namespace, such as shop") }
}

/// The arguments of one side of a command.
#[derive(Clone, Copy)]
pub(crate) struct Arguments<'a> {
    pub paths: &'a [PathBuf],
    pub is_recursive: bool,
    pub namespace: Option<&'a str>,
    pub options: FolderOptions<'a>,
    /// The directories of other sides, which may lie inside these.
    pub others: &'a [PathBuf],
    /// Whether this is the side before or after a change.
    pub is_compared: bool,
    /// The version of the cluster in the files that both sides share.
    pub shared_version: Option<KubernetesVersion>,
}

impl Arguments<'_> {
    /// Reads whole directories without any option.
    pub fn of(paths: &[PathBuf]) -> Arguments<'_> {
        let options = FolderOptions::default();
        Arguments {
            paths,
            is_recursive: true,
            namespace: None,
            options,
            others: &[],
            is_compared: false,
            shared_version: None,
        }
    }
}

/// All that the arguments of one side hold.
pub(crate) struct Repository<'a> {
    arguments: Arguments<'a>,
    listing: Listing,
    units: Vec<Unit>,
    /// The files with objects that nothing deploys as they are.
    orphans: Vec<Unit>,
    /// What detection would deploy, and the environment file does not.
    unlisted: Vec<Unit>,
    file: Option<EnvironmentFile>,
    environments: Environments,
    terraform: TerraformRoots,
    renderer: Renderer,
    named_clusters: NamedClusters,
}

impl<'a> Repository<'a> {
    /// Lists the directories among the arguments, and finds their environments. Other arguments are not opened yet.
    pub fn read(arguments: Arguments<'a>, renderer: &Renderer) -> Result<Repository<'a>, InputErrors> {
        let unnamed = if arguments.is_compared { Demand::All } else { Demand::Production };
        let demand = arguments.options.environment.map_or(unnamed, Demand::Named);
        // A comparison selects many environments, and `--var` is checked against the root modules of all.
        if arguments.others.is_empty() && !arguments.is_compared && arguments.options.assignments.is_empty() {
            let repository = Repository::read_for(arguments, renderer, demand, demand)?;
            if !repository.may_select_unjoined_root() {
                return Ok(repository);
            }
        }
        Repository::read_for(arguments, renderer, demand, Demand::All)
    }

    /// Whether the names of the root modules have misled, so that one which may be judged lacks the others.
    fn may_select_unjoined_root(&self) -> bool {
        let mut names = self.candidates().into_iter().map(Some).chain([self.arguments.options.environment]);
        self.units.iter().any(|it| it.is_unjoined)
            && names.any(|name| self.environment(name).members.iter().any(|it| self.units[*it].is_unjoined))
    }

    /// Renders what `demand` needs, and joins the Terraform root modules that `joined` needs.
    fn read_for(
        arguments: Arguments<'a>,
        renderer: &Renderer,
        demand: Demand<'_>,
        joined: Demand<'_>,
    ) -> Result<Repository<'a>, InputErrors> {
        if let Some(Err(problem)) = arguments.namespace.map(check_namespace) {
            return Err(InputError::new(Path::new("--namespace"), 0, "", problem).into());
        }
        let (listing, file) = list(&arguments)?;
        let mut terraform = terraform_roots::find(&listing, file.as_ref(), &arguments, joined)?;
        let (roots, named_clusters) = (std::mem::take(&mut terraform.units), NamedClusters::default());
        let tools = UnitRenderer {
            arguments: &arguments,
            listing: &listing,
            file: file.as_ref(),
            renderer,
            named: &named_clusters,
        };
        let Some(units::Units { units, orphans, unlisted }) = units::find(tools, roots, demand) else {
            let problem = format!(
                "has more than {} sources to render; name a subdirectory, or add --exclude",
                units::SOURCES_MAX
            );
            return Err(InputError::new(&listing.folders[0].given, 0, "", problem).into());
        };
        let environments = match &file {
            Some(file) => Environments::stated(file, &units, arguments.is_compared),
            None => Environments::detect(&units, arguments.is_compared),
        };
        let renderer = renderer.clone();
        Ok(Repository {
            arguments,
            environments,
            listing,
            units,
            orphans,
            unlisted,
            file,
            terraform,
            renderer,
            named_clusters,
        })
    }

    fn unit_renderer(&self) -> UnitRenderer<'_> {
        let Repository { arguments, listing, file, renderer, named_clusters: named, .. } = self;
        UnitRenderer { arguments, listing, file: file.as_ref(), renderer, named }
    }

    fn stated(&self, environment: &Environment) -> Option<&StatedEnvironment> {
        Some(&self.file.as_ref()?.environments[environment.stated?])
    }

    /// Returns the version of the cluster in the environment that the options name, or else in production.
    pub fn cluster_version(&self) -> KubernetesVersion {
        self.unit_renderer().version(self.found_version(&self.environment(self.arguments.options.environment)))
    }

    /// Checks each `--var` against the Terraform variables of this side and of `others`.
    pub fn check_assignments(&self, others: &[Repository<'_>]) -> Result<(), InputError> {
        let variables = Vec::from_iter(others.iter().chain([self]).flat_map(|it| it.terraform.variables.clone()));
        terraform_roots::check_assignments(self.arguments.options.assignments, &variables)
    }

    /// Returns the names of the environments, production first. The only environment may have none.
    pub fn environment_names(&self) -> Vec<&str> {
        self.environments.all.iter().map(|it| it.name.as_str()).filter(|name| !name.is_empty()).collect()
    }

    pub fn has_environment(&self, name: &str) -> bool {
        self.environments.find(&self.units, name).is_some()
    }

    /// Returns the environments that may be production, the likeliest first. If the options name one, returns the
    /// clusters that it spans, or nothing if it has only one.
    pub fn candidates(&self) -> Vec<&str> {
        let all = match self.arguments.options.environment {
            Some(name) => self.environments.group(name),
            None => self.environments.candidates(&self.units),
        };
        all.into_iter().map(|it| it.name.as_str()).collect()
    }

    /// Returns the input of the environment that the options name, or else of production.
    pub fn select_as_asked(&self) -> Result<Selection, InputErrors> {
        let name = self.arguments.options.environment;
        if name.is_some_and(|name| !self.has_environment(name)) {
            return Err(self.choice_error().into());
        }
        let selection = self.select(name);
        selection.check_has_input(self)?;
        Ok(selection)
    }

    /// Returns the input of an environment. If the repository lacks it, that is what all its environments share.
    /// Without a name, it takes the one that is likeliest to be production.
    pub fn select(&self, name: Option<&str>) -> Selection {
        let environment = self.environment(name);
        let mut selection = Selection::of(self, &environment);
        if name.is_none_or(|name| !self.environments.group(name).is_empty()) {
            selection.name_others(self, &[&environment.name]);
        }
        selection
    }

    fn environment(&self, name: Option<&str>) -> Environment {
        let Some(name) = name else { return self.environments.candidates(&self.units)[0].clone() };
        self.environments.find(&self.units, name).unwrap_or_else(|| {
            let mut members = self.environments.members_of(&self.units, &Label::new(name));
            let all = &self.environments.all;
            members.retain(|it| {
                all.iter().all(|one| one.members.contains(it)) || all.iter().all(|one| !one.members.contains(it))
            });
            Environment::new(name.to_owned(), members)
        })
    }

    /// Returns the error that lists the environments, each with its command.
    pub fn choice_error(&self) -> InputError {
        let (all, options) = (&self.environments.all, self.arguments.options);
        let place = self.listing.folders.first().map_or(Path::new("--env"), |folder| &folder.given);
        let names = self.environment_names();
        let mut lines = vec![match options.environment {
            Some(name) if names.is_empty() => {
                return InputError::new(place, 0, "", format!("--env {name}: the input has no environments; omit it"));
            }
            Some(name) => format!("no environment is named {name}. Choose one of these:"),
            None => format!("it has {} environments, which are judged one at a time. Choose one:", all.len()),
        }];
        for Environment { name, members, .. } in all {
            // A directory of that name would be taken for a path.
            let separator =
                if Path::new(name).exists() || name.starts_with('-') || name.contains('=') { "=" } else { " " };
            let own = members.iter().filter(|it| all.len() == 1 || !all.iter().all(|other| other.members.contains(it)));
            let mut own = Vec::from_iter(own);
            own.compact_sort_by_cached_key(|it| all.iter().filter(|other| other.members.contains(it)).count());
            let mut sources: Vec<String> = Vec::new();
            for unit in own.into_iter().map(|index| &self.units[*index]) {
                let text = self.describe(unit);
                sources.extend((!sources.contains(&text)).then_some(text));
            }
            let comment = if sources.is_empty() {
                String::new()
            } else {
                format!("    # {}", short_list(sources, 2, ListStyle::Commas))
            };
            lines.push(format!(
                "  {} --env{separator}{}{}",
                options.command,
                shell_word(name),
                comment.replace('\n', " ")
            ));
        }
        InputError::new(place, 0, INVENTORY_FIELD, lines.join("\n"))
    }

    fn folder_of(&self, unit: &Unit) -> &Folder {
        &self.listing.folders[unit.folder]
    }

    /// Returns the path of a unit in its directory, with the values of a chart.
    fn describe(&self, unit: &Unit) -> String {
        if let Some(root) = unit.source_root() {
            return root.description.clone();
        }
        let folder = self.folder_of(unit);
        let unit::Origin::Rendered(source, _) = &unit.origin else { return folder.name(&unit.file) };
        let mut directory = folder.name(source.directory());
        if directory == "." {
            directory = if unit.chart().is_some() { "the chart" } else { "the kustomization" }.to_owned();
        }
        let Some(chart) = unit.chart() else { return directory };
        let directory = chart.remote_name.as_ref().map_or(directory, |name| format!("the chart {name}"));
        let name = |file: &PathBuf| {
            file.strip_prefix(&chart.directory).map_or_else(|_| folder.name(file), |it| it.display().to_string())
        };
        let mut values = Vec::from_iter(chart.values_files().map(name).filter(|it| it != "values.yaml"));
        values.extend((chart.values_files().count() < chart.values.len()).then(|| "inline values".to_owned()));
        format!(
            "{directory} with {}",
            if values.is_empty() { "its default values".to_owned() } else { values.join(" + ") }
        )
    }
}

/// Lists the directories among the arguments, and reads the environment file of one of them.
fn list(arguments: &Arguments<'_>) -> Result<(Listing, Option<EnvironmentFile>), InputErrors> {
    let (mut listing, mut file) = (Listing::default(), None);
    let others = Vec::from_iter(arguments.others.iter().filter_map(|path| path.canonicalize().ok()));
    for (index, path) in arguments.paths.iter().enumerate().filter(|(_, path)| path.is_dir()) {
        let folder = Folder::new(index, path, arguments.is_recursive);
        let mut folder = folder.map_err(|error| InputError::new(path, 0, "", describe_io_error(&error)))?;
        // A chart that is pulled for one checkout serves the other too.
        folder.chart_stores.extend(others.iter().map(|it| it.join(remote_charts::STORE)));
        if let Some(own) = EnvironmentFile::read(listing.folders.len(), &folder)? {
            if file.replace(own).is_some() {
                let problem = format!("another directory has an {ENVIRONMENT_FILE} too; pass only one of them");
                return Err(InputError::new(path, 0, "", problem).into());
            }
            folder.is_recursive = true;
        }
        listing.add(folder, arguments, &others)?;
        settings_files::adopt_design(&mut listing, arguments.paths.len() == 1)?;
    }
    Ok((listing, file))
}
