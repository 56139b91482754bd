//! Tells whether an admission policy, which is not evaluated, may change the setting that a weakness blames.

use super::root_cause::RootCause;
use sim_eks::Model;
use sim_eks::spec::Spec;

/// Returns the warning about the policy, if there is one.
pub(super) fn doubt_about<'m>(cause: &RootCause, model: &'m Model) -> Option<&'m str> {
    Spec::of(model).warning_about_mutation_of(cause.id.kind.info().fields)
}
