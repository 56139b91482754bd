//! The options of `ekssim snapshot`.

use clap::{Args, ValueHint};
use std::path::PathBuf;

/// `ekssim snapshot`.
#[derive(Args, Debug)]
pub struct Snapshot {
    /// The folder to write; an earlier snapshot in it is replaced, and other files are left alone
    #[arg(short, long, value_name = "DIR", value_hint = ValueHint::DirPath, required_unless_present = "dry_run")]
    pub out: Option<PathBuf>,

    /// The kubectl context [default: the current one]
    #[arg(long, value_name = "NAME")]
    pub context: Option<String>,

    /// The kubeconfig file [default: that of kubectl]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub kubeconfig: Option<String>,

    /// The name of the EKS cluster [default: from the context]
    #[arg(long, visible_alias = "cluster-name", value_name = "NAME", value_parser = aws_name)]
    pub cluster: Option<String>,

    /// The AWS region [default: from the context, or that of the AWS CLI]
    #[arg(long, value_name = "REGION", value_parser = aws_name)]
    pub region: Option<String>,

    /// The profile of the AWS CLI [default: from the context, or that of the AWS CLI]
    #[arg(long, value_name = "NAME")]
    pub profile: Option<String>,

    /// Also search all ConfigMaps for the addresses that pods call; nothing else of them is kept
    #[arg(long)]
    pub config_maps: bool,

    /// Seconds to wait for each call
    #[arg(long, value_name = "SECONDS", default_value_t = 120, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub timeout: u64,

    /// Print the commands and run none
    #[arg(long)]
    pub dry_run: bool,
}

/// Accepts a name or an id of AWS. The AWS CLI would read any other value as an option, a file or a URL.
///
/// # Errors
/// If it has other characters.
pub fn aws_name(text: &str) -> Result<String, String> {
    let starts_well = text.starts_with(|first: char| first.is_ascii_alphanumeric());
    match starts_well && text.chars().all(|it| it.is_ascii_alphanumeric() || matches!(it, '-' | '_')) {
        true => Ok(text.to_owned()),
        false => Err("expected letters, digits, hyphens and underscores, starting with a letter or digit".to_owned()),
    }
}
