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
//! | To find | Open |
//! | --- | --- |
//! | the order of the steps; the active faults, and how their delays and error rates add up | `state` |
//! | when a step is applied or retried, and which component carries out a change | `handlers/schedule`, `scale_order` |
//! | what each kind of fault does when it begins and ends | `handlers` |
//! | which nodes and pods `share` and `count` select; the worst node | `selector`, `node_exposure` |
//! | which API server or etcd member is selected; "fault has no effect" | `handlers/selection` |
//! | zone power loss; API server crashes and restarts | `handlers/control_plane` |
//! | node stops, reboots and termination; stopped kubelets; revoked credentials | `handlers/nodes` |
//! | pod deletion, killed containers, injected CrashLoopBackOff | `handlers/pods`, `handlers/snapshot_crash_loops` |
//! | latency, packet loss and DiskPressure of a pod or node; node partitions | `effects`, `handlers/network` |
//! | CPU and memory stress | `stress` |
//! | AWS API errors and EBS outages; nodeadm's timeout | `handlers/aws`, `handlers/bootstrap` |
//! | stop conditions: when the alarm fires, and what it cancels | `alarm`, `handlers/stop_conditions` |
//! | the timeline events with which faults begin and end | `messages`, `handlers/timeline` |
//!
//! Entry points: `start_plan_steps`, `handle_plan_step_event`, `end_expired_faults` and `check_stop_condition`. A new
//! kind of fault needs an arm in `apply_effect` and `revert_effect`, or a query in the component that it affects.
//!
//! # Special targets and equivalent faults
//!
//! - `share` is a percentage of the running targets, rounded to the nearest whole number, with a minimum of one.
//! - `kubelet.stop` and `pod.stress` end early if the instance or container restarts.
//!
//! These faults give identical results:
//!
//! | Fault | Equivalent |
//! | --- | --- |
//! | 100 % `network.loss` on nodes | `network.partition` on nodes |
//! | 100 % `network.loss` on pods | `network.port_blackhole` |
//! | `cloud_api.error` with a `share` of 100 % | `aws_api.outage` |
//!
//! To repeat a step with new targets each time, set for example `repeat = 10` and `every = "30s"`. Overlapping
//! repetitions form a ramp: with `latency = "50ms"`, `repeat = 4`, `every = "1m"` and `duration = "10m"`, latency rises
//! to 200 ms in four steps and later falls in four steps.

mod alarm;
pub(crate) mod effects;
pub(crate) mod handlers;
mod messages;
mod node_exposure;
mod scale_order;
pub(crate) mod selector;
pub(crate) mod state;
mod stress;
