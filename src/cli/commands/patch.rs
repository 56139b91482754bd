//! `--patch DIR` of `ekssim advise` and `ekssim audit`: writes a patch for each weakness, and the recommended ones together.

mod directory;
mod instructions;
mod single;

use super::model_loader::ModelLoader;
use super::next_step::Next;
use crate::cli::arguments::{CommonArgs, Format, InputFiles, Inputs, OutputOptions, ScenarioArgs, env_lookup};
use crate::cli::exit::Failure;
use crate::cli::terminal;
use crate::studies::{Recommendation, WeaknessPatch};
use instructions::Instructions;
use reports::Fix;
use scenarios::patch::{COPY, Manifests, Patches, SIGNATURE};
use scenarios::{Imported, Request};
use serde::{Deserialize, Serialize};
use sim_eks::Model;
use sim_eks::quantity::counted;
use std::path::{Path, PathBuf};

/// What a patch needs of a [`Recommendation`].
#[derive(Serialize, Deserialize)]
pub(super) struct Change {
    name: String,
    #[serde(rename = "set")]
    pub sets: Vec<String>,
    check_first: Vec<String>,
    cause: String,
    price: String,
    drawback: String,
}

impl From<&Recommendation> for Change {
    fn from(change: &Recommendation) -> Change {
        let Recommendation { name, sets, check_first, cause, drawback, usd_a_month, .. } = change.clone();
        let price = match change.has_other_costs {
            true if usd_a_month < 0.5 => "not simulated".to_owned(),
            true => format!("{}, plus a cost that is not simulated", Fix::price(usd_a_month)),
            false => Fix::price(usd_a_month),
        };
        Change { name, sets, check_first, cause: cause.name(), price, drawback }
    }
}

/// What a study has found for its patch.
pub(super) struct Contents<'a> {
    pub changes: &'a [Change],
    pub patches: Vec<WeaknessPatch>,
    /// The arguments of `--only`.
    pub only: &'a [String],
    /// A sentence for each deciding weakness that has no patch.
    pub remaining: &'a [String],
}

/// Some changes that get a directory of their own.
struct Bundle<'a> {
    folder: PathBuf,
    changes: Vec<(&'a str, &'a [String])>,
    /// The start of the README.
    introduction: String,
    notes: Vec<String>,
    remaining: &'a [String],
}

/// The files of a `--patch` directory, and what the terminal says about them.
pub(super) struct Patch {
    folder: PathBuf,
    files: Vec<(String, String)>,
    summary: String,
    instructions: String,
    /// How to apply the patch; `None` if it has only questions.
    pub next: Option<Next>,
}

impl Patch {
    /// Writes the files and prints the instructions: to stdout if the output format is text, and to stderr otherwise.
    pub fn write(&self, printing: OutputOptions) -> Result<(), Failure> {
        directory::replace_generated_files(&self.folder, &self.files)?;
        match printing.format {
            // The brief summary already fills one screen, so print only the path of the README with the instructions.
            _ if printing.is_brief() => terminal::print_stderr(&self.summary),
            Format::Text => terminal::print(&self.instructions)?,
            _ => terminal::print_stderr(self.instructions.trim()),
        }
        Ok(())
    }
}

/// Writes the recommended changes to the `--patch` directory, as patches for the user's manifests.
pub(super) struct PatchWriter<'a> {
    folder: &'a Path,
    scenario_args: &'a ScenarioArgs,
    manifests: Manifests,
}

impl<'a> PatchWriter<'a> {
    /// Checks the patch directory and reads the input files. Also returns a model loader that reuses the parsed files,
    /// because stdin cannot be read twice.
    pub fn open(
        folder: &'a Path,
        scenario_args: &'a ScenarioArgs,
        common: &CommonArgs,
    ) -> Result<(Self, ModelLoader<'a>), Failure> {
        PatchWriter::check_folder(folder, scenario_args, common)?;
        let files = scenario_args.inputs.input_files.with_variables(env_lookup(scenario_args.inputs.env));
        let (imported, manifests) =
            (!files.names.paths.is_empty()).then(|| files.import_with_manifests()).transpose()?.unzip();
        let writer = PatchWriter::new(folder, scenario_args, imported.as_ref(), manifests.unwrap_or_default())?;
        Ok((writer, ModelLoader::with_imported(scenario_args, imported)?))
    }

    /// Checks the patch directory, before any input is read.
    pub fn check_folder(folder: &Path, scenario_args: &ScenarioArgs, common: &CommonArgs) -> Result<(), Failure> {
        directory::check_no_overlap(folder, scenario_args, common.out.as_deref())?;
        directory::check_contents(folder)?;
        Ok(())
    }

    /// Takes a directory that has passed [`Self::check_folder`].
    pub fn new(
        folder: &'a Path,
        scenario_args: &'a ScenarioArgs,
        imported: Option<&Imported>,
        manifests: Manifests,
    ) -> Result<Self, Failure> {
        // `check_folder` saw only the paths on the command line. Also check each file that was read, because a
        // symlink in an input directory may point into the patch directory.
        directory::check_contains_no_input(folder, imported.map_or(&[][..], Imported::files))?;
        Ok(PatchWriter { folder, scenario_args, manifests })
    }

    /// Builds the patches and their instructions. `verify` returns the command that checks patched inputs.
    ///
    /// # Errors
    /// If `--only` names no patch, or patches that cannot be combined.
    pub fn prepare(
        &self,
        loader: &ModelLoader<'_>,
        Contents { changes, patches, only, remaining }: Contents<'_>,
        verify: &dyn Fn(&Inputs) -> String,
    ) -> Result<Patch, Failure> {
        let mut chosen = single::select(&patches, only)?;
        WeaknessPatch::reconcile(&mut chosen);
        let [patches, chosen] = [patches, chosen].map(|all| single::merged_by_chart(all, &self.manifests));
        let (patches, together): (_, Vec<_>) = match only {
            [] => (&patches, changes.iter().map(|it| (&it.name, &it.sets, &it.check_first)).collect()),
            _ => (&chosen, chosen.iter().map(|it| (&it.title, &it.sets, &it.conditions)).collect()),
        };
        let with_cautions = together.iter().filter(|(.., cautions)| !cautions.is_empty());
        let all = Bundle {
            folder: self.folder.to_owned(),
            changes: together.iter().map(|(name, sets, _)| (name.as_str(), &sets[..])).collect(),
            introduction: single::overview(patches, !only.is_empty()),
            notes: with_cautions
                .map(|(name, _, cautions)| format!("Before you {name}: {}.", cautions.join("; ")))
                .collect(),
            remaining,
        };
        let mut all = self.build(loader, all, verify)?;
        for (patch, directory) in patches.iter().zip(single::directories(patches)) {
            let (folder, changes) = (self.folder.join(&directory), vec![(patch.title.as_str(), &patch.sets[..])]);
            let alone = Bundle {
                folder,
                changes,
                introduction: single::introduction(patch),
                notes: Vec::new(),
                remaining: &[],
            };
            // A change for an objective can build on another one.
            let Ok(alone) = self.build(loader, alone, verify) else {
                let text = format!(
                    "<!-- {SIGNATURE} -->\n\n{}\nIt applies only with the other patches.\n",
                    single::introduction(patch)
                );
                all.files.push((format!("{directory}/README.md"), text));
                continue;
            };
            all.files.extend(alone.files.into_iter().map(|(name, text)| (format!("{directory}/{name}"), text)));
        }
        let questions = patches.iter().filter(|patch| only.is_empty() && !patch.is_recommended).count();
        if questions > 0 {
            let text = format!(
                "{} has {} for you to decide on.",
                self.folder.join("patches").display(),
                counted(questions, "change")
            );
            all.summary += &format!("\n{}", reports::harmless(&text));
            all.instructions += &format!("{}\n", reports::harmless(&text));
        }
        Ok(all)
    }

    fn build(
        &self,
        loader: &ModelLoader<'_>,
        Bundle { folder, changes, introduction, notes, remaining }: Bundle<'_>,
        verify: &dyn Fn(&Inputs) -> String,
    ) -> Result<Patch, Failure> {
        let (source, scenario) =
            (loader.source(), crate::studies::Source::scenario_behind(&self.scenario_args.scenario));
        let request = Request { scenario, cluster: source.cluster, sets: &[], still: false };
        let has_copy = folder == self.folder;
        let generate = if has_copy { Patches::new } else { Patches::without_copy };
        let mut patches =
            generate(&request, source.extras, &self.manifests, &changes, &changed_model(loader, &changes)?);
        patches.notes.extend(notes);
        if source.extras.imported.is_some_and(|imported| imported.check_writable().is_err()) {
            patches.notes.push(
                "The eksctl file was read from standard input. Pass its path with -f to get a diff and to verify the \
                 result."
                    .to_owned(),
            );
        }
        let inputs = self.verification_inputs(source.extras.imported, &patches, &changes);
        let own_inputs = Inputs { sets: inputs.sets.clone(), ..self.scenario_args.inputs.clone() };
        let guide = Instructions {
            folder: &folder,
            patches: &patches,
            changes: &changes,
            remaining,
            introduction,
            run_command: verify(if has_copy { &inputs } else { &own_inputs }),
            run_command_after_diffs: (!own_inputs.input_files.reads_stdin()).then(|| verify(&own_inputs)),
        };
        Ok(Patch {
            files: [&patches.files[..], &[("README.md".to_owned(), guide.to_markdown())]].concat(),
            summary: guide.to_summary_line(),
            instructions: guide.to_text(),
            next: (!changes.is_empty()).then(|| guide.next()),
            folder,
        })
    }

    /// Returns the input options for an `ekssim run` command that verifies the patched files. A change that has no
    /// patch, and that the user must make by hand, is passed with `--set`.
    fn verification_inputs(
        &self,
        imported: Option<&Imported>,
        patches: &Patches,
        changes: &[(&str, &[String])],
    ) -> Inputs {
        let mut inputs = self.scenario_args.inputs.clone();
        let mut filenames = Vec::new();
        for (index, file) in imported.map_or(&[][..], Imported::files).iter().enumerate() {
            if !self.manifests.are_in_file(index) {
                filenames.extend(imported.and_then(|imported| imported.argument_of(index)).filter(|_| file.is_file()));
            } else if imported.and_then(Imported::eksctl_path) == Some(file) && file.is_file() {
                // This file holds both manifests and an eksctl ClusterConfig. The run gets the manifests from the
                // patched copy, so pass the original file only as `--cluster`.
                inputs.cluster = Some(file.clone());
            }
        }
        filenames.extend(patches.files.iter().any(|(name, _)| name == COPY).then(|| PathBuf::from("-")));
        let InputFiles { namespace, mut terraform_variables, .. } = inputs.input_files;
        let chosen = imported.map_or(&[][..], Imported::variable_files).iter().cloned();
        terraform_variables.0.splice(..0, chosen.map(scenarios::TerraformAssignment::File));
        inputs.input_files = InputFiles { filenames, namespace, terraform_variables, ..InputFiles::default() };
        let sets = || changes.iter().flat_map(|(_, sets)| sets.iter());
        let path = |set: &str| set.split('=').next().unwrap_or_default().trim().to_owned();
        inputs.sets.retain(|existing| sets().all(|set| path(set) != path(existing)));
        let is_manual = |set: &&String| patches.manual_steps.iter().any(|step| step.sets.contains(set));
        inputs.sets.splice(..0, patches.kept_assumptions.clone());
        inputs.sets.extend(sets().filter(is_manual).cloned());
        inputs
    }
}

fn changed_model(loader: &ModelLoader<'_>, changes: &[(&str, &[String])]) -> Result<Model, Failure> {
    let sets: Vec<String> = changes.iter().flat_map(|(_, sets)| sets.to_vec()).collect();
    // An audit of a cluster without workloads leaves out the example pods, which may not fit it.
    loader.load_variation(&sets).or_else(|_| loader.load_variation(&[vec!["deployments=[]".to_owned()], sets].concat()))
}
