//! The kubelet and the resources of its node: heartbeats, the pod lifecycle, probes, images, memory, disk and CPU.
//!
//! The model follows upstream's `pkg/kubelet`: the node lease and status loops, `SyncPod`, the prober, the image
//! manager, the eviction manager, graceful node shutdown and the cgroup hierarchy of the QoS classes. Lease renewals
//! have no jitter. Each kubelet starts to renew at a random offset, and the offset drifts with the API's response
//! latency.
//!
//! The module `cpu` models all CPU usage on nodes. Once a second, it divides each node's CPU among application
//! requests, the workloads' configured `load`, stress processes and starting containers. It then passes each pod's
//! allocation to the traffic simulation. To save time, this update skips dormant nodes, which are those with constant
//! usage. Their usage is added to the totals later, in one step.
//!
//! A run in which nothing uses CPU has no CPU state. Likewise, memory events are scheduled only if some pod's memory
//! usage differs from its memory request.
//!
//! Left out: soft eviction thresholds, swap, the page cache and the memory of system daemons.
//!
//! | file | contents |
//! | --- | --- |
//! | `handlers/heartbeat`, `client` | registration, the node lease and status updates; the lease's retry backoff |
//! | `handlers/pod_lifecycle` | `SyncPod`, pod status reports, preStop and `terminationGracePeriodSeconds` |
//! | `pod_startup` | the time from the sandbox to the first successful readiness probe |
//! | `startup_probes` | the `failureThreshold` of startup and liveness probes, while a container starts |
//! | `handlers/cpu/probes` | readiness and liveness probes that time out under CPU starvation |
//! | `memory` | CrashLoopBackOff delays, memory eviction and OOM kill ranking, the pressure transition period |
//! | `node_memory` | the `memory.available` and OOM thresholds, a pod's usage, node hangs |
//! | `handlers/memory` | MemoryPressure, OOMKilled, and when eviction checks run |
//! | `root_volume` | image garbage collection, `nodefs.available`, ephemeral storage limits, disk eviction ranking |
//! | `handlers/disk_pressure` | DiskPressure, and the order of image deletion and eviction |
//! | `handlers/image_pull` | `imagePullPolicy`, init containers, the reasons for ErrImagePull |
//! | `image_puller` | ImagePullBackOff delays, a pull's random speed and latency |
//! | `image_store` | `serializeImagePulls`, `maxParallelImagePulls`, `registryPullQPS`, shared bandwidth |
//! | `registry_rate_limits` | the 429 responses of ECR and Docker Hub |
//! | `initial_images` | the images on the nodes when a run starts |
//! | `handlers/unreachable_aws_services` | a VPC CNI pod that is stuck in ContainerCreating |
//! | `handlers/graceful_shutdown` | `shutdownGracePeriod` and `shutdownGracePeriodCriticalPods` |
//! | `cpu/profile` | QoS classes, and a workload's CPU requests and limits |
//! | `cpu/node`, `cpu/fair_share` | the cgroup hierarchy; `cpu.weight` and fair sharing |
//! | `cpu/consumer` | CFS throttling at a CPU limit, and slow starts |
//! | `cpu/instance_limits` | the CPU credits of burstable instances, and baseline bandwidth |
//! | `cpu`, `handlers/cpu`, `cpu_demand` | the CPU model, its periodic sync, and a workload's CPU demand |
//! | `state`, `view`, `timeline_events` | the kubelets' state, what their decisions read, and what they record |
//!
//! Entry points: `start_kubelet`, `stop_kubelet`, `handle_kubelet_event` and `on_kubelet_response` for heartbeats;
//! `handle_pod_event`, `sync_pod`, `mark_pod_deleted` and `restart_container` for pods; `handle_image_pull_event` for
//! pulls; `begin_graceful_shutdown`; `handle_cpu_event`, `sync_pod_cpu` and `sync_cpu`; `handle_memory_event`,
//! `handle_disk_event`, `track_pod_memory`, `track_pod_disk` and `sync_pressure_taints`.
//!
//! # Startup and termination
//!
//! - Node termination: drains respect PodDisruptionBudgets. From Kubernetes 1.34, Amazon Linux 2023 nodes shut pods
//!   down gracefully when the instance is terminated. Parameters: `controllers`, `node_group`.
//! - Pod startup: IP assignment, image pull (node queue, network, disk and registry limits), init containers, CPU
//!   contention and readiness probes. Parameters: `vpc_cni`, `image`, `pod`.
//! - Pod termination: preStop hooks, the grace period, an exit that is assumed to follow SIGTERM by 5 s (`ends_after`),
//!   and garbage collection of terminated pods above a threshold. Parameters: `pod`, `controllers`.

pub(crate) mod client;
pub(crate) mod cpu;
pub(crate) mod cpu_demand;
mod handlers;
mod image_puller;
pub(crate) mod image_store;
pub(crate) mod initial_images;
pub(crate) mod memory;
mod node_memory;
pub(crate) mod pod_startup;
pub(crate) mod registry_rate_limits;
pub(crate) mod root_volume;
mod startup_probes;
pub(crate) mod state;
mod timeline_events;
mod view;
