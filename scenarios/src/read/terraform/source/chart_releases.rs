//! The `helm_release`s that Helm can render, with the values that Terraform gives them.

use super::super::helm_releases::has_unread_workloads;
use super::super::resources::{Resource, text_at};
use super::Places;
use super::attributes::plain_json;
use crate::text::source;
use ekssim_terraform::{Data, Instance, Value};
use std::path::PathBuf;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct HelmRelease {
    pub chart: ChartAddress,
    pub name: String,
    pub namespace: Option<String>,
    /// The file of the strongest values, or that of the release.
    pub file: PathBuf,
    /// The weakest first.
    pub values: Vec<ChartValues>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ChartAddress {
    Directory(PathBuf),
    /// An attribute that is not set is empty.
    Remote {
        repository: String,
        chart: String,
        version: String,
    },
}

impl ChartAddress {
    /// Whether the source has the URL as it is. One that is built from variables may hold a token, and is never printed.
    pub(super) fn is_written_in<'f>(&self, mut files: impl Iterator<Item = &'f PathBuf>) -> bool {
        let ChartAddress::Remote { repository, chart, .. } = self else { return true };
        let url = if repository.is_empty() { chart } else { repository };
        files.any(|file| source::read(file, super::FILE_MIB_MAX, "").is_ok_and(|text| text.contains(url.as_str())))
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ChartValues {
    Yaml(String),
    Set {
        assignment: String,
        is_string: bool,
    },
    /// The attribute, and why it is not known.
    Unknown(String),
}

pub(super) fn of(instance: &Instance, release: &Resource, places: Places<'_>) -> Option<HelmRelease> {
    let attribute = |name: &str| instance.attributes.get(name).filter(|it| !matches!(it.data, Data::Null));
    let chart = release.text("chart").filter(|_| release.type_name == "helm_release")?;
    let repository = attribute("repository").map(plain_json).unwrap_or_default();
    let directory = places.request.root.directory.join(repository.as_str().unwrap_or_default()).join(chart);
    let name = release.text("name").unwrap_or(&release.name).to_owned();
    let is_known = |name: &&str| attribute(name).is_none_or(|it| it.to_json().is_ok());
    let chart = match directory.canonicalize().ok().filter(|it| it.join("Chart.yaml").is_file()) {
        Some(directory) => ChartAddress::Directory(directory),
        None if !has_unread_workloads(release) || !["repository", "chart", "version"].iter().all(is_known) => {
            return None;
        }
        None => ChartAddress::Remote {
            repository: repository.as_str().unwrap_or_default().to_owned(),
            chart: chart.to_owned(),
            version: release.text("version").unwrap_or_default().to_owned(),
        },
    };
    let (mut values, mut position) = (Vec::new(), instance.position);
    for name in ["namespace", "values", "set", "set_list", "set_sensitive", "postrender"] {
        let Some(value) = attribute(name) else { continue };
        let items = if let Data::Sequence(_, items) = &value.data { &items[..] } else { std::slice::from_ref(value) };
        for item in items {
            match item.to_json() {
                // Whatever its value, a secret is hidden.
                _ if name == "set_sensitive" => values.extend(secret(item)),
                Err(unknown) => values.push(ChartValues::Unknown(format!("{} ({})", release.address, unknown.reason))),
                Ok(_) if name == "namespace" => {}
                Ok(_) => {
                    let unsupported = || ChartValues::Unknown(format!("{}.{name}", release.address));
                    values.push(layer(name, item).unwrap_or_else(unsupported));
                    position = item.origin.unwrap_or(instance.position);
                }
            }
        }
    }
    Some(HelmRelease {
        chart,
        name,
        namespace: release.text("namespace").map(str::to_owned),
        file: Some(places.sources.path(position))
            .filter(|it| it.is_file())
            .unwrap_or(places.sources.path(instance.position))
            .to_owned(),
        values,
    })
}

fn secret(item: &Value) -> Option<ChartValues> {
    Some(ChartValues::Set { assignment: format!("{}=hidden", text_at(&plain_json(item), "name")?), is_string: true })
}

fn layer(attribute: &str, item: &Value) -> Option<ChartValues> {
    let json = plain_json(item);
    let text = |it: &serde_json::Value| it.as_str().map_or_else(|| it.to_string(), str::to_owned);
    let value = match attribute {
        "values" => return Some(ChartValues::Yaml(json.as_str()?.to_owned())),
        "set" => text(&json["value"]),
        "set_list" => format!("{{{}}}", Vec::from_iter(json["value"].as_array()?.iter().map(text)).join(",")),
        _ => return None,
    };
    Some(ChartValues::Set {
        assignment: format!("{}={value}", text_at(&json, "name")?),
        is_string: json["type"] == "string",
    })
}
