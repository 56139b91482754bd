//! Re-exports that keep the released paths of moved items working. Code in this crate does not use them.

/// Items that were released in [`crate::resolve::scenario`].
pub(crate) mod scenario {
    pub use crate::load::{
        Extras, Request, check_at_rest, check_scenario, load, load_at_rest, load_creation, load_creation_model,
        load_creation_of, load_creation_with, load_model, load_model_at_rest, load_with, load_with_pods,
        load_with_trace, support_warning,
    };
}
