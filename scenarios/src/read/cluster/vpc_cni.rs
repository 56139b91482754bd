//! The settings of the VPC CNI, from its DaemonSet or from `aws eks describe-addon`.

use super::Object;
use crate::read::eksctl::VPC_CNI_VARIABLES;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::parse_fragment;
use sim_eks::Parameters;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;
use std::path::Path;

/// The VPC CNI settings. Each map is keyed by the dotted name of the simulation parameter that a setting corresponds
/// to.
#[derive(Debug, Default)]
pub(super) struct VpcCni {
    addon_settings: SortedMap<&'static str, String>,
    daemon_set_settings: SortedMap<&'static str, String>,
}

impl VpcCni {
    /// Imports the VPC CNI add-on. Other add-ons are imported from their Deployments and DaemonSets.
    pub fn import_addon(&mut self, addon: Object<'_>, diagnostics: &mut Diagnostics) {
        let name = addon.text(&["addonName"]).unwrap_or_default();
        let Some(values) = addon.text(&["configurationValues"]).filter(|values| !values.trim().is_empty()) else {
            return;
        };
        if name != "vpc-cni" {
            return diagnostics.add_unmodelled(format!("configurationValues of the add-on {name}"), addon.line());
        }
        let Ok(read) = parse_fragment(Path::new(""), values, 0) else {
            return warn(
                DiagnosticKind::RejectedSetting,
                addon.line(),
                "configurationValues is not valid JSON or YAML".to_owned(),
                diagnostics,
            );
        };
        let env = read.roots.first().and_then(|root| root.get("env")).map_or(&[][..], |env| env.node.entries());
        for entry in env {
            self.addon_settings.extend(parameter_for_variable(
                &entry.key,
                entry.node.as_string(),
                addon.line(),
                diagnostics,
            ));
        }
    }

    /// Imports the environment of the `aws-node` DaemonSet, and ignores other DaemonSets.
    pub fn import_daemon_set(&mut self, daemon_set: Object<'_>, diagnostics: &mut Diagnostics) {
        let name = (daemon_set.text(&["metadata", "namespace"]), daemon_set.text(&["metadata", "name"]));
        if name != (Some("kube-system"), Some("aws-node")) {
            return;
        }
        // Every simulated cluster has this DaemonSet built in, so its other fields do not matter.
        daemon_set.node.mark_skipped();
        for variable in daemon_set.items(&["spec", "template", "spec", "containers"]).flat_map(|it| it.items(&["env"]))
        {
            if let (Some(name), Some(value)) = (variable.text(&["name"]), variable.get(&["value"])) {
                self.daemon_set_settings.extend(parameter_for_variable(
                    name,
                    value.node.as_string(),
                    variable.line(),
                    diagnostics,
                ));
            }
        }
    }

    /// Returns the name and value of each parameter that differs from its default. The environment of the `aws-node`
    /// DaemonSet overrides the add-on configuration.
    pub fn non_default_settings(&self) -> Vec<(String, String)> {
        let mut settings = self.addon_settings.clone();
        settings.extend(self.daemon_set_settings.clone());
        let is_default = |path: &str, value: &str| {
            let mut parameters = Parameters::default();
            parameters.set(path, value).is_ok() && parameters.vpc_cni == Parameters::default().vpc_cni
        };
        let changed = settings.into_iter().filter(|(path, value)| !is_default(path, value));
        changed.map(|(path, value)| (path.to_owned(), value)).collect()
    }

    /// Returns the default parameters with these settings applied.
    pub fn to_parameters(&self) -> Parameters {
        let mut parameters = Parameters::default();
        for (path, value) in self.non_default_settings() {
            parameters.set(&path, &value).expect("the value was validated on import");
        }
        parameters
    }
}

/// Maps an environment variable to a model parameter and its value. Warns if the value is invalid.
fn parameter_for_variable(
    name: &str,
    value: String,
    line: Line,
    diagnostics: &mut Diagnostics,
) -> Option<(&'static str, String)> {
    let (_, path) = VPC_CNI_VARIABLES.iter().find(|(variable, _)| *variable == name)?;
    let value = value.to_ascii_lowercase();
    if Parameters::default().set(path, &value).is_err() {
        warn(
            DiagnosticKind::IgnoredInput,
            line,
            format!("the value of {name} is not valid for {path}, so the default is used"),
            diagnostics,
        );
        return None;
    }
    Some((*path, value))
}

fn warn(kind: DiagnosticKind, line: Line, text: String, diagnostics: &mut Diagnostics) {
    diagnostics.warn(kind, line, "VPC CNI", text);
}
