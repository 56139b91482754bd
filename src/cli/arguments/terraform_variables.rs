//! `--var` and `--var-file`. As in Terraform, the later of two values applies, whichever option gives it.

use super::help;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches, ValueHint};
use scenarios::TerraformAssignment;
use sim_kernel::SortedMap;
use std::path::Path;

const VAR: &str = "var";
const VAR_FILE: &str = "var-file";

/// The values of Terraform's variables, in the order of the command line.
#[derive(Clone, Debug, Default)]
pub struct TerraformVariables(pub Vec<TerraformAssignment>);

impl TerraformVariables {
    /// Returns the options as words of a command.
    pub fn to_args(&self) -> Vec<String> {
        self.0
            .iter()
            .map(TerraformAssignment::to_option)
            .flat_map(|(option, value)| [option.to_owned(), value])
            .collect()
    }
}

impl Args for TerraformVariables {
    fn augment_args(command: Command) -> Command {
        let option = |name: &'static str| {
            Arg::new(name).long(name).action(ArgAction::Append).help_heading(help::INPUT).hide_short_help(true)
        };
        let value = option(VAR).value_name("NAME=VALUE").value_parser(parse_value);
        let file = option(VAR_FILE).value_name("FILE").value_hint(ValueHint::FilePath).value_parser(parse_file);
        command
            .arg(value.help("Set a variable of Terraform source (repeatable)"))
            .arg(file.help("Read the variables of Terraform source from a tfvars file (repeatable)"))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for TerraformVariables {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut by_position = SortedMap::new();
        for name in [VAR, VAR_FILE] {
            let values = matches.get_many::<TerraformAssignment>(name).into_iter().flatten().cloned();
            by_position.extend(matches.indices_of(name).into_iter().flatten().zip(values));
        }
        Ok(TerraformVariables(by_position.into_values().collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|read| *self = read)
    }
}

fn parse_value(text: &str) -> Result<TerraformAssignment, &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected a name and a value, such as region=eu-west-1")?;
    Ok(TerraformAssignment::Value(name.trim().to_owned(), value.to_owned()))
}

fn parse_file(text: &str) -> Result<TerraformAssignment, &'static str> {
    if Path::new(text).is_file() {
        Ok(TerraformAssignment::File(text.into()))
    } else {
        Err("expected the path of a file, from the working directory")
    }
}
