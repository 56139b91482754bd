//! Deprecated methods from release 0.1.0.

use crate::api_op::Work;
use crate::engine::api_server::requests::Request;
use crate::engine::cluster::pod::{Pod, PodChange};

impl Request {
    /// Returns the request's current etcd operation.
    #[deprecated(since = "0.2.0", note = "read the field `asks`")]
    pub fn asks(&self) -> Work {
        self.asks
    }
}

impl Pod {
    /// Sets the pod's Ready condition and returns whether it changed.
    #[deprecated(since = "0.2.0", note = "use `new_readiness` and `becomes`")]
    pub fn becomes_ready(&mut self, ready: bool) -> bool {
        let Some(ready) = self.new_readiness(ready) else { return false };
        self.becomes(PodChange::Readiness(ready));
        true
    }
}
