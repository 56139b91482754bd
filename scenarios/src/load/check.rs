//! Loads a model for `ekssim check`, including the lint rules that are too expensive to run on every load.

use super::{Extras, Request, load_named_scenario, load_source};
use crate::checks::LintDepth;
use crate::resolve::scenario::ScenarioSource;
use crate::tables::imported::Imported;
use crate::text::problem::InputErrors;
use sim_eks::Model;

/// A one-hour scenario without faults or changes.
pub(super) const IDLE_SCENARIO: &str = "duration = \"1h\"\n";

/// The example cluster of the `zone-outage` scenario. `ekssim check` uses this cluster if the user's files define only
/// workloads.
const EXAMPLE_CLUSTER: &str = r#"
[cluster]
name = "example"
region = "eu-west-1"
version = "1.35"
zones = ["a", "b", "c"]
node_groups = [{ name = "general", instance_type = "m5.large", min = 3, desired = 6, max = 9 }]
"#;

/// Like [`crate::load_model`], but also warns about pods that are Pending at the start of a run.
///
/// # Errors
/// Same as [`crate::load_model`].
pub fn check_scenario(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_named_scenario(request, extras, LintDepth::Full)
}

/// Like [`check_scenario`], but checks imported files without a scenario, and ignores `request.scenario`. If the files
/// define no cluster, the workloads are checked against the example cluster of the `zone-outage` scenario.
///
/// # Errors
/// Same as [`crate::load_model`].
pub fn check_at_rest(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_at_rest_with_depth(request, extras, LintDepth::Full)
}

/// Loads the text of a design file, in a zone outage. Errors have the lines of that text.
///
/// # Errors
/// Same as [`crate::load_model`].
pub fn load_design(text: &str) -> Result<Model, InputErrors> {
    let sets = ["duration=1h", "faults=[{ kind = 'zone.power_loss', zone = 'first', at = '10m', duration = '30m' }]"]
        .map(str::to_owned);
    let request = Request { scenario: "design", cluster: None, sets: &sets, still: false };
    load_source(&ScenarioSource::internal(request.scenario, text), &request, Extras::default(), LintDepth::Quick)
}

/// Returns the errors that [`check_at_rest`] would find, without its slow checks for warnings. If the input has
/// no traffic, one workload gets some, because calls and load balancers are only checked with traffic.
pub(crate) fn validate_at_rest(imported: &Imported) -> Result<(), InputErrors> {
    let tables = imported.tables();
    let workload = tables.list("deployments").and_then(<[_]>::first).filter(|_| tables.get("traffic").is_none());
    let traffic = workload.and_then(|workload| {
        let name = format!("{}/{}", workload.text("namespace").unwrap_or("default"), workload.text("name")?);
        Some(format!("traffic.{name:?}.rate=1/s"))
    });
    let request = Request { scenario: "at-rest", cluster: None, sets: traffic.as_slice(), still: false };
    let extras = Extras { imported: Some(imported), ..Extras::default() };
    load_at_rest_with_depth(&request, extras, LintDepth::Quick).map(drop)
}

/// Like [`validate_at_rest`], without any traffic of its own. `cluster` is the file of `--cluster`.
pub(crate) fn validate_objects(imported: &Imported, cluster: Option<&std::path::Path>) -> Result<(), InputErrors> {
    let request = Request { scenario: "at-rest", cluster, sets: &[], still: false };
    load_at_rest_with_depth(&request, Extras { imported: Some(imported), ..Extras::default() }, LintDepth::Quick)
        .map(drop)
}

fn load_at_rest_with_depth(request: &Request<'_>, extras: Extras<'_>, depth: LintDepth) -> Result<Model, InputErrors> {
    let has_cluster = request.cluster.is_some() || extras.imported.is_some_and(Imported::has_cluster);
    let has_limits = extras.imported.is_some_and(|it| it.tables().get("service_limits").is_some());
    let limits = if has_limits { "service_limits = true\n" } else { "" };
    let text = format!("{IDLE_SCENARIO}{limits}{}", if has_cluster { "" } else { EXAMPLE_CLUSTER });
    load_source(&ScenarioSource::internal("at-rest", &text), request, extras, depth)
}
