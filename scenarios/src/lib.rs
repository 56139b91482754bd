//! Reads and validates the inputs of `ekssim`, and turns them into a model that the simulator can run.
//!
//! | Task | Start with |
//! | --- | --- |
//! | Load a built-in scenario or a TOML file, with `--set` overrides | [`load_model`], [`Request`] |
//! | Import Kubernetes manifests, cluster dumps and AWS CLI output | [`import()`] |
//! | Compare a cluster before and after a change | [`Comparison`] |
//! | Read an eksctl `ClusterConfig` | [`eksctl`] |
//! | Read a pod trace or a price file | [`pod_trace`], [`price_file`] |
//! | Adjust a model to the load that was measured in the real cluster | [`measured`] |
//! | List the built-in scenarios and benchmark suites | [`library()`], [`Suite`] |
//! | Look up instance types, Regions and prices | [`catalogue`] |
//! | Write suggested fixes as patches for the user's files | [`patch`] |
//! | Print the resolved model, a parameter, the reference or the JSON schema | [`show_model`], [`explain()`], [`reference()`], [`schema()`] |
//!
//! Loading reports all errors together, each with its file, line and field ([`InputErrors`]). Warnings and applied
//! defaults do not make loading fail. They are stored in the plan's `notes`, and reports show them.
//!
//! ```
//! use scenarios::{Extras, Request, load_model};
//!
//! let sets = ["nodes=9".to_owned()];
//! let request = Request { scenario: "zone-outage", cluster: None, sets: &sets, still: false };
//! let model = load_model(&request, Extras::default())?;
//! assert_eq!(model.cluster.node_groups[0].desired, 9);
//!
//! let sets = ["replications=many".to_owned()];
//! let errors = load_model(&Request { sets: &sets, ..request }, Extras::default()).unwrap_err();
//! assert_eq!(errors.to_string(), r#"--set: replications: expected an integer, found "many""#);
//! # Ok::<(), scenarios::InputErrors>(())
//! ```

mod checks;
mod compare;
mod known;
mod load;
mod read;
mod resolve;
mod tables;
mod text;
mod write;

pub use crate::checks::{Finding, findings};
pub use crate::compare::{
    BrokenReference, Change, Comparison, EditEffect, EditedObject, EnvironmentComparisons, Transition,
    TransitionVariant, UnsimulatedChange, image_repository,
};
pub use crate::known::library::{
    Architecture, BuiltIn, SUITE, Suite, applications, change_of, find_built_in, fitted, library, node_upgrade_setting,
    settings_of_incident,
};
pub use crate::known::{add_ons, audience, catalogue, former_names, hints, platform_limits, replica_safety};
pub use crate::load::assumptions;
pub use crate::load::import::experiment::import_experiment;
pub use crate::load::import::input_files::{ImportedEnvironment, InputFiles};
pub use crate::load::import::source_roots::FIELD as TERRAFORM_SOURCE_FIELD;
pub use crate::load::import::{Filenames, import, import_with_manifests, trim_object};
pub use crate::read::telemetry::api::{scraped_server, trim_scrape};
pub use crate::read::terraform::TerraformAssignment;
pub use crate::read::workloads::{AddressFinder, trim_istio_config};
pub use crate::read::{drill, eksctl, fis, price_file, repository};
pub use crate::resolve::peak::start_at_peak;
pub use crate::resolve::scenario::{TraceRequest, share_default_warm_up};
pub use crate::resolve::{growth, measured, pod_trace, quiet_hour, scenario};
pub use crate::tables::account;
pub use crate::tables::import_notes::SKIPPED_FILE_PLACE;
pub use crate::tables::imported::Imported;
pub use crate::tables::set_overrides::implicit_entries::WELL_BUILT_SERVICE;
pub use crate::tables::set_overrides::is_setting;
pub use crate::text::problem::{INVENTORY_FIELD, InputError, InputErrors};
pub use crate::text::{environment, problem, quantity, source, typed_quantity, word_search};
pub use crate::write::explain::explain;
pub use crate::write::explain::keys::{
    described_keys, described_step_kinds, explain_key, explain_nested_keys, nearest_key,
};
pub use crate::write::reference::{Page, reference};
pub use crate::write::schema::schema;
pub use crate::write::show::show_model;
pub use crate::write::source_values::{
    SourceValue, place_of_nat_gateways, place_of_pool_key, place_of_workload, place_with_directory, size_of_group,
};
pub use crate::write::{patch, redact};
pub use load::{
    Extras, Request, check_at_rest, check_scenario, load_at_rest, load_creation, load_design, load_model,
    support_warning,
};
