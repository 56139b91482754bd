//! What users write, read and checked: scenarios in TOML and clusters as eksctl files, turned into a validated plan or
//! into all that is wrong with them, each with its file, line and field.

pub mod assumptions;
pub mod catalogue;
pub mod eksctl;
pub mod environment;
mod explain;
mod import;
mod library;
mod lint;
pub mod patch;
pub mod pod_trace;
pub mod price_file;
pub mod problem;
mod reference;
pub mod scenario;
mod schema;
mod show;
pub mod source;
mod written;
mod yaml;

pub use explain::explain;
pub use import::{
    AddressFinder, Filenames, Imported, import, import_into, import_with_manifests, trim_istio_config, trim_object,
};
pub use library::{
    ARCHITECTURES, Architecture, BuiltIn, SUITE, Suite, applications, change_of, fitted, is_application, library, suite,
};
pub use lint::{Finding, findings};
pub use problem::{InputError, InputErrors};
pub use reference::{Page, reference};
pub use scenario::{
    Extras, Request, TraceRequest, check_at_rest, check_scenario, load, load_at_rest, load_creation,
    load_creation_model, load_creation_of, load_creation_with, load_model, load_model_at_rest, load_with,
    load_with_pods, load_with_trace, share_default_warm_up, support_warning,
};
pub use schema::schema;
pub use show::{show, show_model};
pub use written::{Written, place_of_pool_key, size_of_group};
