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
//! | List the built-in scenarios and benchmark suites | [`library()`], [`suite`] |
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
//! let request = Request { scenario: "az-failure", cluster: None, sets: &sets, still: false };
//! let model = load_model(&request, Extras::default())?;
//! assert_eq!(model.cluster.node_groups[0].desired, 9);
//!
//! let sets = ["replications=many".to_owned()];
//! let errors = load_model(&Request { sets: &sets, ..request }, Extras::default()).unwrap_err();
//! assert_eq!(errors.to_string(), r#"--set: replications: expected an integer, found "many""#);
//! # Ok::<(), scenarios::InputErrors>(())
//! ```

mod account;
mod add_ons;
pub mod assumptions;
mod audience;
mod aws_hosts;
pub mod catalogue;
mod compat;
mod diagnostics;
#[doc(hidden)]
pub mod drill;
pub mod eksctl;
pub mod environment;
mod explain;
mod fis;
mod growth;
mod heap;
mod import;
mod imported;
mod known_software;
mod library;
mod lint;
mod load;
mod manifests;
pub mod measured;
mod object_references;
pub mod patch;
mod platform_limits;
pub mod pod_trace;
pub mod price_file;
pub mod problem;
mod quantity;
mod quiet_hour;
mod redact;
mod reference;
mod replica_safety;
mod resource_ids;
pub mod scenario;
mod schema;
mod show;
pub mod source;
mod source_values;
mod telemetry;
mod yaml;

pub use explain::explain;
pub use import::{
    AddressFinder, Change, Comparison, Filenames, Transition, TransitionVariant, UnsimulatedChange, import,
    import_into, import_with_manifests, trim_istio_config, trim_object,
};
pub use imported::Imported;
#[doc(hidden)]
pub use known_software::is_data_store_image;
pub use library::{
    ARCHITECTURES, Architecture, BuiltIn, SUITE, Suite, applications, change_of, fitted, is_application, library, suite,
};
pub use lint::{Finding, findings};
pub use load::{
    Extras, Request, check_at_rest, check_scenario, load, load_at_rest, load_creation, load_creation_model,
    load_creation_of, load_creation_with, load_model, load_model_at_rest, load_with, load_with_pods, load_with_trace,
    support_warning,
};
#[doc(hidden)]
pub use problem::INVENTORY_FIELD;
pub use problem::{InputError, InputErrors};
pub use reference::{Page, reference};
pub use scenario::{TraceRequest, share_default_warm_up};
pub use schema::schema;
pub use show::{show, show_model};
pub use source_values::{SourceValue, place_of_pool_key, size_of_group};

/// The items that only the other crates of `ekssim` use. They can change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::account::{AccountEntry, Fate};
    pub use crate::add_ons::{Watched, coredns, is_add_on, watched_by};
    pub use crate::audience::{has_application, is_user_facing};
    pub use crate::fis::{ExperimentClock, experiment_clock, is_experiment_file};
    pub use crate::growth::{
        ASSUMED_RESPONSE_TIME_S, GrowingWorkloads, RequestLoad, WorkloadGrowth, parse_factor, serves_daemon_set,
    };
    pub use crate::import::{
        BrokenReference, EditEffect, EditedObject, InputFiles, image_repository, import_experiment,
    };
    pub use crate::library::find_built_in;
    pub use crate::lint::new_single_replica_warnings;
    pub use crate::patch::manifest_diff::{Diffs, MANIFESTS_DIFF, NoDiff};
    pub use crate::platform_limits::{LARGEST_SUBNET_PREFIX, PlatformLimit, quota_command};
    pub use crate::quantity::show_memory;
    pub use crate::quiet_hour::{QUIET_HOUR, replica_floors};
    pub use crate::redact::{Redactor, redact_config_map};
    pub use crate::replica_safety::{ReplicaSafety, keeps_data};
    pub use crate::scenario::accepted_file::with_accepted_weaknesses;
    pub use crate::scenario::api_load::sample_requests;
    pub use crate::scenario::import_notes::SKIPPED_FILE_PLACE;
    pub use crate::scenario::node_pools::declared_name;
    pub use crate::scenario::own_cluster::clients::is_stand_in_client;
    pub use crate::source_values::{place_of_nat_gateways, place_of_workload, place_with_directory};
    pub use crate::telemetry::api::{scraped_server, trim_scrape};
}

// Aliases that keep the names from earlier releases working.
#[doc(hidden)]
pub use {
    import::TransitionVariant as Course, import::UnsimulatedChange as Unsimulated,
    source_values::SourceValue as Written,
};
