//! The inbound side of a sidecar proxy, which starts and exits independently of its application.
//!
//! | sidecar | application | result of a request |
//! | --- | --- | --- |
//! | running | down or closing | status 503 |
//! | exited | any | a refused or reset connection |

use sim_kernel::SimTime;

use crate::change::{Change, Process};
use crate::ids::{AttemptId, PodId};
use crate::outcomes::{Cause, Symptom};
use crate::traffic::Traffic;

#[derive(Clone, Copy, Debug)]
pub struct Sidecar {
    is_running: bool,
    /// The state of the application, as last reported.
    application_state: Process,
}

impl Sidecar {
    pub(super) fn responds(&self) -> bool {
        self.is_running && self.application_state != Process::Gone
    }
}

impl Traffic {
    /// Declares that a pod has a sidecar proxy and sets whether it is running. Unknown pods are ignored.
    ///
    /// A running sidecar responds with 503 for an application that is [`Process::Down`] or [`Process::Closing`]. Once
    /// the sidecar has exited, the pod counts as down regardless of [`Change::Process`]: connections are refused, and
    /// requests in flight are reset and make no further calls.
    pub fn set_sidecar(&mut self, now: SimTime, pod: PodId, running: bool) {
        self.catch_up(now);
        let Some(&server) = self.server_ids_by_pod.get(&pod) else { return };
        let process = self.servers[server.index()].process;
        let sidecar = self.sidecars.entry(server).or_insert(Sidecar { is_running: true, application_state: process });
        if std::mem::replace(&mut sidecar.is_running, running) != running {
            let application = sidecar.application_state;
            self.change(now, Change::Process(pod, application));
        }
    }

    /// Records the process state of a pod's application, and returns the state that clients see. A pod whose sidecar
    /// has exited appears to be down.
    pub(super) fn update_application_behind_sidecar(&mut self, pod: PodId, application: Process) -> Process {
        let Some(sidecar) = self.server_ids_by_pod.get(&pod).and_then(|server| self.sidecars.get_mut(server)) else {
            return application;
        };
        sidecar.application_state = application;
        if sidecar.is_running || application == Process::Gone { application } else { Process::Down }
    }

    /// Changes the symptom to a 503 if the application refused or reset the connection and its sidecar is still
    /// running.
    pub(super) fn convert_to_sidecar_503(&mut self, id: AttemptId) {
        let attempt = &mut self.attempts[id];
        let is_connection_error =
            matches!(attempt.failure.symptom, Symptom::Refused | Symptom::Reset | Symptom::Http502)
                && matches!(attempt.failure.cause, Cause::PortClosed | Cause::PodKilled)
                && attempt.response_error != Some(attempt.failure);
        if is_connection_error && self.sidecars.get(&attempt.route.server).is_some_and(Sidecar::responds) {
            attempt.failure.symptom = Symptom::Http503;
        }
    }
}
