//! Methods of stations that the first state of release 0.1.0 had.

use crate::api_op::Work;
use crate::engine::api_server::requests::Request;
use crate::engine::cluster::pod::{Pod, PodChange};

impl Request {
    /// What it asks of etcd now.
    #[deprecated(since = "0.2.0", note = "read the field `asks`")]
    pub fn asks(&self) -> Work {
        self.asks
    }
}

impl Pod {
    /// Sets the Ready condition that the API holds, and returns whether that changed it.
    #[deprecated(since = "0.2.0", note = "use `new_readiness` and `becomes`")]
    pub fn becomes_ready(&mut self, ready: bool) -> bool {
        let Some(ready) = self.new_readiness(ready) else { return false };
        self.becomes(PodChange::Readiness(ready));
        true
    }
}
