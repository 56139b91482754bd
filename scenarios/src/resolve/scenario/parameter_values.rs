//! Resolves and validates the simulation parameters. From lowest to highest precedence, the values come from: the
//! defaults, the control plane tier, what is derived from the input, the Kubernetes version, the cluster definition,
//! the scenario file and `--set`.

use crate::tables::fields::{Errors, FlattenedEntry};
use crate::tables::set_overrides;
use crate::tables::tree::Line;
use crate::text::problem::{did_you_mean, nearest, quoted, truncated_input};
use crate::text::word_search::related_names_hint;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::parameters::{declaration, tier_settings_in};
use sim_eks::plan::{Cluster, KubernetesVersion, Setting};
use sim_eks::quantity::Placement;
use sim_eks::{DECLARATIONS, Model, Parameters, Plan, ValueError};
use std::path::{Path, PathBuf};

/// The number of zones that the control plane runs in. These zones come first in a cluster's list of zones.
pub(crate) const CONTROL_PLANE_ZONES: usize = 3;

/// The first Kubernetes version in which the node monitor grace period is 50 s. Earlier versions use 40 s. Source:
/// kubernetes/kubernetes pull 126287.
const FIRST_VERSION_WITH_50S_GRACE_PERIOD: KubernetesVersion = KubernetesVersion { major: 1, minor: 32 };

/// A constraint between several parameters.
struct ParameterConstraint {
    paths: &'static [&'static str],
    error_message: &'static str,
    is_violated: fn(&Parameters) -> bool,
}

/// The constraints that real components enforce. Sources: etcd's flag validation, client-go's leader election
/// validation, and the Elastic Load Balancing API.
static CONSTRAINTS: [ParameterConstraint; 8] = [
    ParameterConstraint {
        paths: &["etcd.election_timeout", "etcd.heartbeat_interval"],
        error_message: "etcd requires an election timeout of at least five heartbeat intervals",
        is_violated: |p| p.etcd.heartbeat_interval * 5 > p.etcd.election_timeout,
    },
    ParameterConstraint {
        paths: &["leader_election.renew_deadline", "leader_election.lease_duration"],
        error_message: "the lease duration must be longer than the renew deadline",
        is_violated: |p| p.leader_election.renew_deadline >= p.leader_election.lease_duration,
    },
    ParameterConstraint {
        paths: &["leader_election.retry_period", "leader_election.jitter", "leader_election.renew_deadline"],
        error_message: "the renew deadline must be longer than the retry period times its jitter",
        is_violated: |p| {
            let retry = p.leader_election.retry_period.as_secs_f64() * p.leader_election.jitter;
            retry >= p.leader_election.renew_deadline.as_secs_f64()
        },
    },
    ParameterConstraint {
        paths: &["nlb.health_check_timeout", "nlb.health_check_interval"],
        error_message: "the health check timeout must not exceed the interval",
        is_violated: |p| p.nlb.health_check_timeout > p.nlb.health_check_interval,
    },
    ParameterConstraint {
        paths: &["kubelet.lease_retry_backoff_base", "kubelet.lease_retry_backoff_max"],
        error_message: "the initial backoff must not exceed the maximum backoff",
        is_violated: |p| p.kubelet.lease_retry_backoff_base > p.kubelet.lease_retry_backoff_max,
    },
    ParameterConstraint {
        paths: &["scheduler.backoff_base", "scheduler.backoff_max"],
        error_message: "the initial backoff must not exceed the maximum backoff",
        is_violated: |p| p.scheduler.backoff_base > p.scheduler.backoff_max,
    },
    ParameterConstraint {
        paths: &["controllers.work_backoff_base", "controllers.work_backoff_max"],
        error_message: "the initial backoff must not exceed the maximum backoff",
        is_violated: |p| p.controllers.work_backoff_base > p.controllers.work_backoff_max,
    },
    ParameterConstraint {
        paths: &["node_lifecycle.grace_period", "kubelet.lease_renew_interval"],
        error_message: "the grace period must be longer than the heartbeat interval, or every node becomes NotReady",
        is_violated: |p| p.node_lifecycle.grace_period <= p.kubelet.lease_renew_interval,
    },
];

/// The source of a parameter's value.
#[derive(Clone, Debug, PartialEq)]
enum Origin {
    Version(String),
    Cluster,
    Tier(String),
    File(Line),
    CommandLine,
}

/// The values of all simulation parameters, and the origin of each value that overrides a default.
pub(crate) struct ResolvedParameters {
    pub parameters: Parameters,
    set: Vec<(&'static str, Origin)>,
}

/// Resolves a plan's parameters from the cluster's version, the cluster's file, the scenario file and `--set`. The
/// version is `None` if the cluster is invalid.
pub(crate) fn resolve(
    file: &[FlattenedEntry],
    sets: &[String],
    (version, cluster_parameters): (Option<KubernetesVersion>, &[(String, String)]),
    errors: &mut Errors,
) -> ResolvedParameters {
    let mut settings = ResolvedParameters { parameters: Parameters::default(), set: Vec::new() };
    if let Some(version) = version.filter(|version| *version < FIRST_VERSION_WITH_50S_GRACE_PERIOD) {
        let origin = Origin::Version(format!("Kubernetes {}.{}", version.major, version.minor));
        settings.set("node_lifecycle.grace_period", "40s", origin).expect("40s is within the range");
    }
    for (path, value) in cluster_parameters {
        settings.set(path, value, Origin::Cluster).expect("the cluster's parameters were already validated");
    }
    for leaf in file {
        if let Err(problem) = settings.set(&leaf.path, &leaf.text, Origin::File(leaf.line)) {
            errors.add(leaf.line, format!("parameters.{}", truncated_input(&leaf.path)), problem);
        }
    }
    for set in sets {
        let Some((path, value)) = set.split_once('=') else {
            let problem = format!("expected PATH=VALUE such as etcd.election_timeout=2s, found {}", quoted(set));
            errors.add_in_file(Path::new("--set"), 0, "", problem);
            continue;
        };
        if let Err(problem) = settings.set(path.trim(), value.trim(), Origin::CommandLine) {
            let problem = if declaration(path.trim()).is_none() { unknown_path_error(path.trim()) } else { problem };
            errors.add_in_file(Path::new("--set"), 0, truncated_input(path.trim()), problem);
        }
    }
    settings.apply_tier(version.map_or(0, |version| version.minor));
    settings
}

impl ResolvedParameters {
    fn set(&mut self, path: &str, text: &str, origin: Origin) -> Result<(), String> {
        let declared = declaration(path).ok_or_else(|| unknown_parameter_error(path))?;
        self.parameters.set(declared.path, text).map_err(|error| invalid_value_message(error, text))?;
        self.set.retain(|(set, _)| *set != declared.path);
        self.set.push((declared.path, origin));
        Ok(())
    }

    /// Sets a parameter of `plan` to a value that follows from the input, unless the parameter is stated. The value must
    /// pass the checks of a stated one. Otherwise it is left out with a warning, because the user cannot correct it.
    pub fn derive(&self, model: &mut Model, path: &str, value: &str, origin: &str) {
        if self.is_stated(path) {
            return;
        }
        match with_checked_value(model, path, value) {
            Ok(parameters) => {
                model.parameters = parameters;
                model.settings.retain(|setting| setting.path != path);
                model.settings.push(Setting {
                    path: path.to_owned(),
                    value: value.to_owned(),
                    origin: origin.to_owned(),
                });
            }
            Err(problem) => {
                let text = format!("the value {value} of {origin} is not used: {problem}");
                let field = format!("parameters.{path}");
                model.diagnostics.push(Diagnostic::new(DiagnosticKind::IgnoredInput, "", field, text));
            }
        }
    }

    /// Returns whether a file or the command line sets a parameter, even if to its default.
    pub fn is_stated(&self, path: &str) -> bool {
        self.set.iter().any(|(set, origin)| *set == path && !matches!(origin, Origin::Tier(_)))
    }

    /// Applies the control plane tier's values to the parameters that are not set explicitly.
    fn apply_tier(&mut self, minor: u32) {
        let tier = self.parameters.control_plane.tier;
        for (path, value) in tier_settings_in(tier, minor) {
            if self.set.iter().all(|(set, _)| *set != path) {
                let origin = Origin::Tier(Parameters::tier_origin(tier));
                self.set(path, value, origin).expect("a tier sets valid values (tested)");
            }
        }
    }

    /// Returns the parameters that differ from their defaults, in declaration order.
    pub fn non_default_settings(&self, errors: &Errors) -> Vec<Setting> {
        let defaults = Parameters::default();
        let mut list = Vec::new();
        for declared in DECLARATIONS {
            let value = self.parameters.get(declared.path).expect("the parameter is declared");
            let Some((_, origin)) = self.set.iter().find(|(path, _)| *path == declared.path) else { continue };
            if defaults.get(declared.path).as_ref() == Some(&value) {
                continue;
            }
            let origin = match origin {
                Origin::Version(origin) | Origin::Tier(origin) => origin.clone(),
                Origin::File(line) => errors.format_position(*line),
                Origin::Cluster => "the cluster's file".to_owned(),
                Origin::CommandLine => "--set".to_owned(),
            };
            list.push(Setting { path: declared.path.to_owned(), value, origin });
        }
        list
    }

    /// Returns the parameters that the input sets to their defaults.
    pub fn restated_defaults(&self) -> Vec<String> {
        let stated = self.set.iter().filter(|(_, origin)| matches!(origin, Origin::File(_) | Origin::CommandLine));
        let defaults = Parameters::default();
        stated.filter(|(path, _)| self.parameters.get(path) == defaults.get(path)).map(|it| it.0.to_owned()).collect()
    }

    /// Replaces every distribution by its median and disables jitter.
    pub fn remove_jitter(&mut self, notes: &mut Vec<Diagnostic>) {
        self.parameters = self.parameters.clone().still();
        let text = "every distribution is replaced by its median, and jitter is disabled".to_owned();
        notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "--no-jitter", "parameters", text));
    }

    /// Reports a problem that involves the parameters in `paths`. The error points to the source of the parameter that
    /// was set most recently.
    fn report_error_at_origin(&self, paths: &[&str], problem: String, errors: &mut Errors) {
        let last_set = self.set.iter().rev().find(|(path, _)| paths.contains(path));
        match last_set {
            Some((path, Origin::File(line))) => errors.add(*line, format!("parameters.{path}"), problem),
            Some((path, Origin::CommandLine)) => errors.add_in_file(Path::new("--set"), 0, *path, problem),
            Some((path, Origin::Version(_) | Origin::Tier(_) | Origin::Cluster)) => {
                errors.add(0, format!("parameters.{path}"), problem)
            }
            None => errors.add(0, format!("parameters.{}", paths[0]), problem),
        }
    }

    /// Rejects values that conflict with each other or with the cluster.
    pub fn check(&self, cluster: &Cluster, errors: &mut Errors) {
        self.check_constraints(errors);
        self.check_placement(cluster, errors);
    }

    /// Checks the constraints that the real components enforce between parameters.
    fn check_constraints(&self, errors: &mut Errors) {
        let p = &self.parameters;
        for constraint in &CONSTRAINTS {
            if (constraint.is_violated)(p) {
                let value = |path: &&str| format!("{path} is {}", p.get(path).expect("the parameter is declared"));
                let values: Vec<String> = constraint.paths.iter().map(value).collect();
                self.report_error_at_origin(
                    constraint.paths,
                    format!("{}; {}", constraint.error_message, values.join(", ")),
                    errors,
                );
            }
        }
    }

    /// Checks the `placement.*` parameters, which pin control plane components to zones. Each zone must be a control
    /// plane zone, and the number of API server zones must fit `api_server.count`.
    fn check_placement(&self, cluster: &Cluster, errors: &mut Errors) {
        let placement = &self.parameters.placement;
        let count = self.parameters.api_server.count as usize;
        let servers = self.pinned_zones("placement.api_server_zones", &placement.api_server_zones, cluster, errors);
        let leader = self.pinned_zones("placement.etcd_leader_zone", &placement.etcd_leader_zone, cluster, errors);
        let controllers = self.pinned_zones("placement.controllers_zone", &placement.controllers_zone, cluster, errors);
        if let Some(zones) = &servers
            && (zones.len() > count || zones.len() < count && count <= CONTROL_PLANE_ZONES)
        {
            let problem = format!(
                "placement.api_server_zones has {} zones, but api_server.count is {count}; expected one zone for each of the first {CONTROL_PLANE_ZONES} API servers",
                zones.len()
            );
            self.report_error_at_origin(&["placement.api_server_zones", "api_server.count"], problem, errors);
        }
        for (path, zones) in [("placement.etcd_leader_zone", &leader), ("placement.controllers_zone", &controllers)] {
            if let Some(zones) = zones
                && zones.len() > 1
            {
                self.report_error_at_origin(
                    &[path],
                    "expected `drawn` or one zone, found several zones".to_owned(),
                    errors,
                );
            }
        }
        if let (Some(servers), Some(controllers)) = (&servers, &controllers)
            && controllers.iter().any(|zone| !servers.contains(zone))
        {
            let problem =
                "the controllers run on an API server instance, but this zone is not in placement.api_server_zones";
            self.report_error_at_origin(
                &["placement.controllers_zone", "placement.api_server_zones"],
                problem.to_owned(),
                errors,
            );
        }
    }

    /// Returns the indices of the zones that a placement parameter names, or `None` if the placement is random or
    /// invalid.
    fn pinned_zones(
        &self,
        path: &str,
        placement: &Placement,
        cluster: &Cluster,
        errors: &mut Errors,
    ) -> Option<Vec<usize>> {
        let Placement::Zones(names) = placement else { return None };
        let mut zones = Vec::new();
        for name in names {
            let found = cluster.zone(name).map(|zone| zone.index()).filter(|index| *index < CONTROL_PLANE_ZONES);
            let Some(index) = found else {
                let allowed = zone_names(&cluster.zones[..CONTROL_PLANE_ZONES.min(cluster.zones.len())]);
                let problem = format!("unknown zone {}; the control plane's zones are {allowed}", quoted(name));
                self.report_error_at_origin(&[path], problem, errors);
                return None;
            };
            if zones.contains(&index) {
                self.report_error_at_origin(&[path], format!("duplicate zone {}", quoted(name)), errors);
                return None;
            }
            zones.push(index);
        }
        Some(zones)
    }
}

/// Returns a plan's parameters with another value, or the first problem of that value.
fn with_checked_value(plan: &Plan, path: &str, value: &str) -> Result<Parameters, String> {
    let mut changed = ResolvedParameters { parameters: plan.parameters.clone(), set: Vec::new() };
    changed.set(path, value, Origin::Cluster)?;
    let mut conflicts = Errors::new(&[PathBuf::new()]);
    changed.check(&plan.cluster, &mut conflicts);
    match conflicts.first_problem() {
        Some(problem) => Err(problem.to_owned()),
        None => Ok(changed.parameters),
    }
}

/// Joins zone names with commas.
pub(crate) fn zone_names(zones: &[sim_eks::plan::Zone]) -> String {
    zones.iter().map(|zone| zone.name.as_str()).collect::<Vec<_>>().join(", ")
}

/// Returns the parameter groups, in declaration order.
pub(crate) fn parameter_groups() -> Vec<&'static str> {
    let mut groups: Vec<&'static str> = DECLARATIONS.iter().map(|declared| group_of(declared.path)).collect();
    groups.dedup();
    groups
}

/// Returns a parameter's group: the part of its path before the dot.
pub(crate) fn group_of(path: &str) -> &str {
    path.split('.').next().unwrap_or(path)
}

/// Returns the error for a path that is neither a parameter nor a scenario key, with a suggestion.
fn unknown_path_error(path: &str) -> String {
    if let Some(meant) = crate::known::hints::setting_meant_by(path) {
        return format!("unknown key; did you mean {meant}");
    }
    let keys = set_overrides::known_key_paths();
    let known = DECLARATIONS.iter().map(|declared| declared.path).chain(keys.iter().map(String::as_str));
    match nearest(path, known) {
        Some(suggestion) if keys.iter().any(|key| key == suggestion) => {
            format!("unknown key; did you mean {suggestion}")
        }
        _ => unknown_parameter_error(path),
    }
}

/// Returns the error for an unknown parameter, with a suggestion.
pub(crate) fn unknown_parameter_error(path: &str) -> String {
    let paths = || DECLARATIONS.iter().map(|declared| declared.path);
    let (group, name) = path.split_once('.').unwrap_or((path, ""));
    let in_group: Vec<&str> = paths().filter(|known| group_of(known) == group).collect();
    if name.is_empty() && !in_group.is_empty() {
        return format!("this is a group of parameters; expected one of {}", in_group.join(", "));
    }
    let hint = did_you_mean(path, paths());
    if !hint.is_empty() {
        return format!("unknown parameter{hint}");
    }
    let last = path.rsplit('.').next().unwrap_or(path);
    let suggestion = nearest(last, paths().filter_map(|known| known.split('.').nth(1)));
    if let Some(known) =
        suggestion.and_then(|suggestion| paths().find(|known| known.split('.').nth(1) == Some(suggestion)))
    {
        return format!("unknown parameter; did you mean {known}");
    }
    if !in_group.is_empty() {
        let members = DECLARATIONS.iter().filter(|declared| group_of(declared.path) == group);
        let hint = related_names_hint(name, &Vec::from_iter(members.map(|declared| (declared.path, declared.governs))));
        return format!("unknown parameter{}", hint.unwrap_or(format!("; `ekssim explain {group}` lists the group")));
    }
    let hint = did_you_mean(group, parameter_groups().into_iter());
    if hint.is_empty() {
        return "unknown parameter; `ekssim explain` lists the groups".to_owned();
    }
    format!("unknown parameter{hint}")
}

/// Formats the error for an invalid parameter value. The user's input (`text`) is truncated in the message if it is
/// long.
fn invalid_value_message(error: ValueError, text: &str) -> String {
    error.to_string().replace(text, &truncated_input(text)).replace('\n', " ")
}
