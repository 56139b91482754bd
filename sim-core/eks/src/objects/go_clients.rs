//! The defaults of client-go and gRPC that are no parameters.

use sim_kernel::SimDuration;

/// The requests in flight that an API server allows on one connection: `MaxConcurrentStreams` in kubernetes/apiserver
/// pkg/server/secure_serving.go. It is assumed that EKS keeps this default.
pub(crate) const STREAMS_MAX: u32 = 100;
/// How long a connection without requests stays open: `IdleConnTimeout` in golang/go src/net/http/transport.go.
pub(crate) const IDLE_TIMEOUT: SimDuration = SimDuration::from_secs(90);
/// The informers that every kubelet runs, for pods, its Node, Services, CSIDrivers and RuntimeClasses:
/// kubernetes/kubernetes pkg/kubelet.
pub(crate) const KUBELET_INFORMERS: u32 = 5;
/// The delay before an API server dials etcd again after a refusal: `INITIAL_BACKOFF` in grpc/grpc
/// doc/connection-backoff.md. Its growth is not modeled.
pub(crate) const GRPC_BACKOFF: SimDuration = SimDuration::from_secs(1);
/// The longest time from a failure to its retry: just over the 1,000 s of kubernetes/client-go
/// util/workqueue/default_rate_limiters.go.
pub(crate) const RETRY_DELAY_MAX: SimDuration = SimDuration::from_mins(17);
