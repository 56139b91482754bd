//! The input of a study. The user's files are read once, and can then be combined with any scenario and any additional
//! settings.

use super::{cluster_incidents, named_incident};
use scenarios::assumptions::{self, AppliedAssumption};
use scenarios::price_file::CustomPrices;
use scenarios::scenario::example_pods::{has_example_pods, settings_to_pin_example_pods};
use scenarios::{Extras, InputError, InputErrors, Request, SourceValue, size_of_group};
use sim_eks::spec::NoteTopic;
use sim_eks::{Model, Plan};
use std::path::Path;

/// The input files and settings that describe a cluster and its workloads. The default `Source` has no files, so each
/// scenario runs on its own example cluster.
#[derive(Clone, Copy, Debug, Default)]
pub struct Source<'a> {
    /// An eksctl file (`--cluster`).
    pub cluster: Option<&'a Path>,
    /// The additional input: the files imported with `-f`, a pod trace, and the values for variables in the files.
    pub extras: Extras<'a>,
    /// The `--set` overrides that apply to every loaded model.
    pub sets: &'a [String],
    /// The user's own prices (`--prices`).
    pub prices: Option<&'a CustomPrices>,
    /// Whether to disable jitter by replacing every distribution with its median (`--no-jitter`).
    pub still: bool,
}

impl Source<'_> {
    /// Loads the model of a scenario with additional settings in `--set` syntax.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn model(&self, scenario: &str, sets: &[String]) -> Result<Model, InputErrors> {
        let model = self.load_as_written(scenario, sets)?;
        match scenarios::fitted(scenario, &model) {
            fitted if fitted.is_empty() => Ok(model),
            fitted => self.load_as_written(scenario, &[sets, &fitted].concat()),
        }
    }

    /// Loads the model with the additional settings `sets`, and without the scenario's variants.
    ///
    /// If the input has no workloads, the scenario generates example pods in proportion to the number of nodes. A
    /// setting that adds nodes would then add pods too. To keep the workload constant, this function ignores the
    /// `nodes` and `cluster` settings in `sets` when it generates the example pods.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn model_variation(&self, scenario: &str, sets: &[String]) -> Result<Model, InputErrors> {
        let load_without_variants = |sets: &[String]| match self.model(scenario, sets) {
            Ok(model) => Ok(reports::diagnosis::scope::base_scenario(model)),
            // A setting can be valid for the base scenario but invalid for one of its variants, so retry without the
            // variants.
            Err(errors) => {
                let mut model =
                    self.model(scenario, &[sets, &["variants=null".to_owned()]].concat()).map_err(|_| errors)?;
                if let Ok(whole) = self.model(scenario, &[]) {
                    model.plan.notes.extend(reports::diagnosis::scope::unjudged_variant_notes(&whole));
                }
                Ok(model)
            }
        };
        let plan = load_without_variants(sets);
        let is_cluster_setting =
            |set: &String| matches!(set.split(['.', '=']).next().map(str::trim), Some("nodes" | "cluster"));
        if !sets.iter().any(is_cluster_setting) || plan.as_ref().is_ok_and(|plan| !has_example_pods(plan)) {
            return plan;
        }
        let others: Vec<String> = sets.iter().filter(|set| !is_cluster_setting(set)).cloned().collect();
        match self.model(scenario, &others) {
            Ok(unchanged) if has_example_pods(&unchanged) => {
                load_without_variants(&[sets, &settings_to_pin_example_pods(&unchanged)].concat())
            }
            _ => plan,
        }
    }

    /// Returns the scenario that has the file or the built-in text for `name`, which may be that of an incident.
    pub(crate) fn scenario_behind(name: &str) -> &str {
        let is_incident =
            named_incident::is_incident(name) && scenarios::find_built_in(name).is_none() && !Path::new(name).is_file();
        if is_incident { cluster_incidents::SCENARIO } else { name }
    }

    /// Returns the settings that turn [`Source::scenario_behind`] into `name`.
    ///
    /// # Errors
    /// If the input is invalid, or the cluster does not have the incident.
    pub(crate) fn settings_behind(&self, name: &str) -> Result<Vec<String>, InputErrors> {
        let scenario = Source::scenario_behind(name);
        if scenario == name {
            return Ok(Vec::new());
        }
        // The user's settings may refer to the incident's faults, which do not exist yet.
        let without_sets = || Source { sets: &[], ..*self }.load_as_written(scenario, &[]);
        let at_rest = self.load_as_written(scenario, &[]).or_else(|errors| without_sets().map_err(|_| errors))?;
        let mut sets = named_incident::settings(name, &at_rest)
            .map_err(|problem| InputError::new(Path::new(name), 0, "", problem))?;
        sets.extend(scenarios::quiet_hour::leaves_few_pods(&at_rest).then(|| "load_at=peak-and-quiet".to_owned()));
        Ok(sets)
    }

    /// Returns whether a `--set` argument is about what happens in a run, and not about the cluster or its workloads.
    pub(crate) fn is_of_scenario(set: &str) -> bool {
        let keys = ["faults", "changes", "objectives", "duration", "warm_up", "variants"];
        keys.iter().any(|key| set.trim_start().starts_with(key))
    }

    /// Returns whether the user gave files, and none of them describes a cluster.
    pub(crate) fn lacks_cluster(&self) -> bool {
        self.cluster.is_none() && self.extras.imported.is_some_and(|files| !files.has_cluster())
    }

    /// Returns whether the user gave files, and none of them has a workload.
    pub(crate) fn lacks_workloads(&self) -> bool {
        self.extras.pods.file.is_none() && self.extras.imported.is_some_and(|files| !files.has_workloads())
    }

    /// Returns whether the user's settings describe workloads.
    pub(crate) fn sets_workloads(&self) -> bool {
        self.sets.iter().any(|set| set.starts_with("deployments") || set.starts_with("workload"))
    }

    /// Returns the values in the user's files that set a node group's size and instance type, each with its location.
    pub(crate) fn size_of_group(&self, scenario: &str, group: &str) -> Vec<SourceValue> {
        let scenario = Source::scenario_behind(scenario);
        size_of_group(&Request { scenario, cluster: self.cluster, sets: &[], still: false }, self.extras, group)
    }

    /// Returns the `--set` arguments that make the plan `after` keep the example pods that were generated for the plan
    /// `before`. The result is empty if the two plans already have the same pods, or if either plan has no example
    /// pods.
    pub(crate) fn settings_to_keep_example_pods(before: &Plan, after: &Plan) -> Vec<String> {
        let differ = has_example_pods(before) && has_example_pods(after) && before.deployments != after.deployments;
        if differ { settings_to_pin_example_pods(before) } else { Vec::new() }
    }

    /// Returns where Terraform sets a key of a node group, if it defines that group.
    pub(crate) fn terraform_place_of_group(&self, group: &str, key: &str) -> Option<String> {
        self.extras.imported.filter(|_| self.cluster.is_none())?.terraform_place_of_group(group, key)
    }

    /// Returns the assumed values that `model` relies on. `model` must have been loaded from `scenario` with the
    /// additional settings `sets`.
    pub(crate) fn assumptions(
        &self,
        scenario: &str,
        sets: &[String],
        model: &Model,
    ) -> Result<Vec<AppliedAssumption>, InputErrors> {
        let sets = [&self.settings_behind(scenario)?, self.sets, sets].concat();
        let scenario = Source::scenario_behind(scenario);
        let request = Request { scenario, cluster: self.cluster, sets: &sets, still: self.still };
        assumptions::of_model(model, &request, self.extras)
    }

    /// Loads a scenario exactly as written. [`Source::model`] also adapts a benchmark scenario to the user's cluster;
    /// this function does not.
    pub(crate) fn load_as_written(&self, scenario: &str, sets: &[String]) -> Result<Model, InputErrors> {
        let sets =
            [self.prices.map_or(&[][..], |prices| &prices.sets), &self.settings_behind(scenario)?, self.sets, sets]
                .concat();
        let scenario = Source::scenario_behind(scenario);
        let request = Request { scenario, cluster: self.cluster, sets: &sets, still: self.still };
        let mut model = scenarios::load_model(&request, self.extras)?;
        self.prices.into_iter().for_each(|prices| prices.clone().credit(&mut model));
        Ok(model)
    }
}

/// Returns a model without the notes that a study does not need.
pub(crate) fn without_notes(model: &Model, is_left_out: impl Fn(NoteTopic<'_>) -> bool) -> Model {
    let mut shown = model.clone();
    shown.notes.retain(|note| !is_left_out(sim_eks::spec::Spec::of(model).topic_of(note)));
    shown
}
