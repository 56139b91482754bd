//! Evaluates Terraform and OpenTofu source for ekssim, without providers, credentials or downloads.
//!
//! This crate is a part of `scenarios`, and offers nothing to other programs.
//!
//! ```text
//! files ──sources──> syntax ──configuration──> modules ──evaluator──> instances with values
//! ```
//!
//! Evaluation starts from the attributes that the caller asks for. What source cannot tell is an unknown value with its
//! reason, and so is an invalid expression, which therefore matters only if something needs it.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `sources`, `syntax` | files inside the repository, parsed by `hcl-edit` |
//! | `configuration`, `installed` | the blocks of a module; the modules that `terraform get` has installed |
//! | `value`, `unknown`, `types` | values, and conversions between their types |
//! | `schema` | the defaults of the AWS provider, and the attributes that are computed or force a replacement |
//! | `evaluator` | references, expressions, instances, other root modules, and what providers would compute |
//! | `functions` | the built-in functions |
//!
//! Source: the recordings of OpenTofu in `tests/terraform`. Numbers have 64 bits instead of
//! 512, and empty collections and null have no element type. Validation rules and conditions are not checked.

mod boundary;
mod configuration;
mod evaluator;
mod functions;
mod installed;
mod schema;
mod sources;
mod syntax;
mod types;
mod unknown;
mod value;

pub use boundary::{Access, is_git_metadata, normalized};
pub use configuration::{Outline, Variable, is_configuration_file};
pub use evaluator::{
    Assignment, Evaluation, Gap, Inputs, Instance, NO_MODULE_SOURCE, REGION_VARIABLE, Root, STACK_BYTES, StateNames,
    WORKSPACE_VARIABLE, evaluate, is_automatic_variables_file,
};
pub use schema::{Change, Omitted, attributes_of, computed_default};
pub use sources::{Host, Position, Sources};
pub use unknown::{MADE_UP, Reason, SECRET, Unknown};
pub use value::{Data, Value};
