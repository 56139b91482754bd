//! The integration tests of `scenarios`. They share one binary, so that they are compiled and linked once.

mod aggregated_traffic;
mod api_clients;
mod architectures;
mod autoscaler_prerequisites;
mod autoscalers;
mod billing_date;
mod clients_vs_real_software;
mod control_plane_vs_real_software;
mod controllers;
mod cpu_model_vs_linux;
mod custom_clusters;
mod drill_files;
mod eks_features;
mod eksctl;
mod external_dependencies;
mod failed_requests;
mod fast_path;
mod fault_and_change_generator;
mod faults;
mod fis_experiments;
mod fuzz;
mod image_pulls;
mod import;
mod import_files;
mod ingress_import;
mod initial_state;
mod invalid_scenarios;
mod key_aliases;
mod known_software;
mod kubernetes;
mod layering;
mod load_balancer_targets;
mod manifest_helpers;
mod manifest_validation;
mod metamorphic;
mod metrics_files;
mod node_autoscalers;
mod node_import;
mod own_cluster;
mod own_scenario;
mod patch;
mod pod_templates;
mod pod_trace;
mod price_file;
mod reference_docs;
mod replicated_stores;
mod scenario_schema;
mod scheduler;
mod service_backends;
mod service_graph;
mod service_graph_vs_requests;
mod set_flag;
mod shared_models;
mod shared_start;
mod stores_vs_real_software;
mod stress;
#[path = "../../../tests/support/sweeps.rs"]
mod sweeps;
mod temp_csv_file;
mod terraform;
mod time_lost;
mod trace_files;
mod trace_model_fitting;
mod traffic_from_metrics;
mod typed_quantities;
mod valid_scenarios;
mod warnings;

/// Loads the plan of a request that has no further inputs.
fn load(request: &scenarios::Request<'_>) -> Result<sim_eks::Plan, scenarios::InputErrors> {
    scenarios::load_model(request, scenarios::Extras::default()).map(|model| model.plan)
}
