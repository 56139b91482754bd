//! The integration tests of `scenarios`. They share one binary, so that they are compiled and linked once.

mod clusters;
mod controllers;
mod eksctl;
mod fuzz;
mod image_pulls;
mod import;
mod import_files;
mod kubernetes;
mod load_balancer_targets;
mod manifests;
mod many;
mod metamorphic;
mod node_autoscalers;
mod nodes;
mod pod_templates;
mod pod_trace;
mod price_file;
mod reader;
mod reference;
mod release_day;
mod scenario;
mod scenario_schema;
mod scenario_wrong;
mod scheduler;
mod sets;
mod warnings;
