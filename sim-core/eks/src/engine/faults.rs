//! Fault injection, and the schedule of faults and changes.
//!
//! When a run starts, each fault of the model is compiled into a target, an effect and a duration. When a fault begins,
//! its targets are selected, a timeline event is recorded and its effect is applied. While the fault is active, the
//! affected components query `Faults`. A component derives its state from all active faults. Faults may therefore
//! overlap, and ending one fault leaves the others in effect. If one fault ends at the same instant as another begins,
//! the end is handled first. Of the faults that begin together, those that restrict instance launches come first.
//!
//! A change is a planned operation, such as a rollout or an upgrade. Some changes and faults write to the Kubernetes
//! API. They are retried for as long as the API server rejects writes. A stop condition cancels all reversible faults,
//! as in AWS Fault Injection Service. It does not restore destroyed resources.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `state` | the schedule and the active faults |
//! | `selector` | the random selection of target nodes and pods |
//! | `effects`, `stress` | the combined effect of the active faults on a pod or node |
//! | `messages` | the timeline events with which faults begin and end |
//! | `alarm` | the alarm of a stop condition |
//!
//! Entry points: `start_plan_steps`, `handle_plan_step_event`, `end_expired_faults` and `check_stop_condition`. A new
//! kind of fault needs an arm in `apply_effect` and `revert_effect`, or a query in the component that it affects.

mod alarm;
mod effects;
pub(crate) mod handlers;
mod messages;
pub(crate) mod selector;
pub(crate) mod state;
mod stress;
