//! The options that select the output format and level of detail.

use super::{Format, help};
use crate::cli::exit::Failure;
use clap::Args;

/// The output format and level of detail.
#[derive(Args, Clone, Copy, Debug)]
pub struct OutputOptions {
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    #[arg(help_heading = help::OUTPUT)]
    pub format: Format,

    /// Print the detailed summary [default when the output is not a terminal]
    #[arg(long, short, conflicts_with = "brief")]
    #[arg(help_heading = help::OUTPUT)]
    pub verbose: bool,

    /// Print the short summary of about 25 lines [default on a terminal]
    #[arg(long)]
    #[arg(help_heading = help::OUTPUT)]
    pub brief: bool,

    /// Exit with code 0 if the verdict is OPEN or UNKNOWN. JUnit then skips those test cases
    #[arg(long)]
    #[arg(help_heading = help::OUTPUT)]
    pub allow_open: bool,

    /// Exit with code 99 if the verdict is OPEN or UNKNOWN. This overrides --allow-open, and is the default for run,
    /// audit, diff, headroom and size
    #[arg(long)]
    #[arg(help_heading = help::OUTPUT)]
    pub fail_on_open: bool,

    /// Write no report.html and no charts, which is faster. Earlier ones in --out are removed, and `ekssim report DIR` can
    /// draw them later
    #[arg(long, env = "EKSSIM_NO_PAGE", hide_env_values = true, value_parser = clap::builder::FalseyValueParser::new())]
    #[arg(help_heading = help::OUTPUT)]
    pub no_page: bool,
}

impl OutputOptions {
    /// Rejects conflicting options. `--verbose` is accepted with every format, because the formats other than text
    /// always contain all details.
    ///
    /// # Errors
    /// If `--brief` is combined with a format that has no short form.
    pub fn validate(self) -> Result<(), Failure> {
        match self.brief && self.format != Format::Text {
            true => Err(Failure::Usage("--brief can only be used with --format text".to_owned())),
            false => Ok(()),
        }
    }

    /// Rejects `--format sarif`. It is called for every result that is not an audit's.
    ///
    /// # Errors
    /// If the format is SARIF.
    pub fn reject_sarif(self) -> Result<(), Failure> {
        match self.format {
            Format::Sarif => Err(Self::sarif_error()),
            _ => Ok(()),
        }
    }

    /// Returns the error for `--format sarif` with a result that is not an audit's.
    pub fn sarif_error() -> Failure {
        Failure::Usage("--format sarif can only be used with `ekssim audit` and its results".to_owned())
    }

    /// Returns whether OPEN and UNKNOWN fail. By default they do where a miss does, which is in a gate.
    pub fn fails_on_open(self, is_gate: bool) -> bool {
        self.fail_on_open || is_gate && !self.allow_open
    }

    /// Returns whether the short summary is printed.
    pub fn is_brief(self) -> bool {
        self.format == Format::Text && (self.brief || !self.verbose && crate::cli::terminal::stdout_is_terminal())
    }
}
