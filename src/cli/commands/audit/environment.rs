//! Prepares the audit of one environment.

use super::limits_file_with;
use crate::RunOptions;
use crate::cli::arguments::{self, Inputs, ScenarioArgs};
use crate::cli::commands::model_loader::ModelLoader;
use crate::cli::commands::patch::PatchWriter;
use crate::cli::commands::run::format_run_command;
use crate::cli::exit::Failure;
use crate::studies::Audit;
use scenarios::{Imported, ImportedEnvironment};

type CommandFormatter<'a> = dyn Fn(&[String]) -> String + 'a;

pub(super) struct Environment<'a> {
    /// Empty if it is the only one that is audited.
    pub name: String,
    pub loader: ModelLoader<'a>,
    pub patcher: Option<PatchWriter<'a>>,
    format_command: Box<CommandFormatter<'a>>,
}

impl<'a> Environment<'a> {
    /// Adds the environment to `args`, so that every suggested command selects it.
    pub fn new(
        ImportedEnvironment { name, imported, manifests }: ImportedEnvironment,
        args: &'a mut ScenarioArgs,
        arguments: &'a arguments::Audit,
    ) -> Result<Self, Failure> {
        if name.is_some() {
            args.inputs.input_files.environment.clone_from(&name);
        }
        let args = &*args;
        let patcher = arguments.patch.as_ref().map(|folder| PatchWriter::new(folder, args, Some(&imported), manifests));
        Ok(Environment {
            name: name.unwrap_or_default(),
            patcher: patcher.transpose()?,
            loader: ModelLoader::with_imported(args, Some(imported))?,
            format_command: Box::new(move |sets| run_command(&args.inputs, arguments.common.seed, sets)),
        })
    }

    pub fn audit(&self, arguments: &arguments::Audit) -> Result<Audit<'_>, Failure> {
        let audit = Audit::new(self.loader.source(), &*self.format_command)?
            .with_pairs_in_verdict(arguments.fail_on_pairs)
            .with_all_runs(arguments.exhaustive)
            .with_all_accepted(arguments.accept_all.is_some())
            .with_accepted_omitted(arguments.omit_accepted)
            .with_fixes(!arguments.no_fixes);
        if let Some(file) = &arguments.accept_all {
            // Refuse a file that cannot take the entries before the audit takes its time.
            limits_file_with(file, &["any".to_owned()])?;
            let inputs = self.loader.source().extras.imported.map_or(&[][..], Imported::files);
            if file.canonicalize().is_ok_and(|own| !inputs.iter().any(|it| it.canonicalize().is_ok_and(|it| it == own)))
            {
                let file = file.display();
                return Err(Failure::Usage(format!(
                    "--accept-all {file}: its limits decide what is a weakness; add -f {file}"
                )));
            }
        }
        if !audit.can_judge() {
            return Err(Failure::Usage(
                "audit judges services by their downtime limits, but your settings remove them all, or your files have no service".to_owned(),
            ));
        }
        Ok(audit)
    }
}

/// Returns the command that runs an incident, given as `--set` arguments, on the user's inputs.
fn run_command(inputs: &Inputs, seed: u64, sets: &[String]) -> String {
    let mut inputs = inputs.clone();
    for set in sets {
        let (list, value) = match set.split_once("+=") {
            Some(("faults", value)) => (&mut inputs.additions.faults, value),
            Some(("changes", value)) => (&mut inputs.additions.changes, value),
            Some(("objectives", value)) => (&mut inputs.additions.objectives, value),
            _ => (&mut inputs.sets, set.as_str()),
        };
        list.push(value.to_owned());
    }
    let command = format_run_command(Audit::SCENARIO, &inputs);
    if seed == RunOptions::default().seed { command } else { format!("{command} --seed {seed}") }
}
