//! The `--set fis.*` settings, which supply the details of an experiment that the input files lack.

use super::document::Experiment;
use super::findings::Findings;
use crate::text::problem::{InputErrors, did_you_mean, quoted};
use std::collections::BTreeMap;
use std::path::Path;

const PREFIX: &str = "fis.";

/// Whether a `--set` argument is about an experiment, and not about the scenario that the experiment becomes.
pub(crate) fn is_setting(set: &str) -> bool {
    set.trim_start().starts_with(PREFIX)
}

#[derive(Default)]
pub(super) struct Settings {
    /// `fis.skip`: the actions that inject no fault, but keep their duration in the schedule.
    pub skipped_actions: Vec<String>,
    /// `fis.targets.NAME`: the resources of a target, which replace its ARNs and tags.
    pub targets: BTreeMap<String, Vec<String>>,
    /// `fis.zone`: the zone that replaces every zone that `zones` does not list.
    pub zone: Option<String>,
    /// `fis.zones.ID`: the cluster's zone for a zone of the experiment.
    pub zones: BTreeMap<String, String>,
}

impl Settings {
    pub fn read(sets: &[String], experiment: &Experiment) -> Result<Settings, InputErrors> {
        let findings = Findings::new(Path::new("--set"));
        let mut settings = Settings::default();
        for set in sets.iter().filter(|set| is_setting(set)) {
            let (path, value) = set.split_once('=').unwrap_or((set, ""));
            if let Err(problem) = settings.apply(&path.trim()[PREFIX.len()..], value.trim(), experiment) {
                findings.reject_line(0, path.trim(), &problem);
            }
        }
        findings.finish().map(|_| settings)
    }

    fn apply(&mut self, key: &str, value: &str, experiment: &Experiment) -> Result<(), String> {
        let names = value.trim_matches(['[', ']', '{', '}']).split(',').map(|name| name.trim().trim_matches('"'));
        let names: Vec<String> = names.filter(|name| !name.is_empty()).map(str::to_owned).collect();
        match key.split_once('.').map(|(table, name)| (table, name.trim_matches('"'))) {
            _ if names.is_empty() => return Err("expected a value after =".to_owned()),
            None if key == "zone" => self.zone = Some(value.to_owned()),
            None if key == "skip" => {
                let actions: Vec<&str> = experiment.actions.iter().map(|action| action.name.value.as_str()).collect();
                names.iter().try_for_each(|name| check_name("action", name, &actions))?;
                self.skipped_actions.extend(names);
            }
            Some(("zones", zone)) => _ = self.zones.insert(zone.to_owned(), value.to_owned()),
            Some(("targets", target)) => {
                let targets: Vec<&str> = experiment.targets.iter().map(|target| target.name.value.as_str()).collect();
                check_name("target", target, &targets)?;
                self.targets.insert(target.to_owned(), names);
            }
            _ => return Err("expected fis.skip, fis.targets.NAME, fis.zone or fis.zones.ID".to_owned()),
        }
        Ok(())
    }
}

fn check_name(noun: &str, name: &str, known: &[&str]) -> Result<(), String> {
    if known.contains(&name) {
        return Ok(());
    }
    let hint = did_you_mean(name, known.iter().copied());
    let hint = if hint.is_empty() { format!("; the experiment has {}", known.join(", ")) } else { hint };
    Err(format!("unknown {noun} {}{hint}", quoted(name)))
}
