//! Pod startup and shutdown: images, init containers, readiness probes and grace periods.

use super::Plan;
use crate::ids::{ImageId, WorkloadId};
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

/// The startup and shutdown settings of a workload's pods. Fields that are `None` take their values from the plan's
/// parameters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PodStart {
    /// The main container's image.
    #[serde(default)]
    pub image: Image,
    /// The init containers, in execution order.
    #[serde(default)]
    pub init_containers: Vec<InitContainer>,
    /// The timing of the readiness probe.
    #[serde(default)]
    pub readiness: Option<Readiness>,
    /// The shutdown settings.
    #[serde(default)]
    pub stop: PodStop,
}

/// A container image.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Image {
    /// The image name. Workloads with the same image name share the image. An image without a name is used by only one
    /// workload.
    pub name: Option<String>,
    /// The compressed size, in MiB.
    pub size_mib: Option<u64>,
    /// The registry that hosts the image.
    pub registry: Registry,
    /// Whether `imagePullPolicy` is `Always`. Otherwise, only nodes without the image pull it.
    pub always: bool,
}

/// An image registry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Registry {
    /// Amazon ECR, in the cluster's region and account.
    #[default]
    Ecr,
    /// A public registry that limits pulls per IP address, such as Docker Hub.
    Public,
    /// A public registry without pull limits, such as Amazon ECR Public or quay.io.
    Internet,
}

/// An init container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitContainer {
    /// The container's run time.
    pub runs: SimDuration,
    /// The container's image; `None` for the main container's image.
    pub image: Option<Image>,
}

/// The timing of a readiness probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readiness {
    /// The time from container start until the application can pass the probe.
    pub answers_after: SimDuration,
    /// The time from container start to the first probe (`initialDelaySeconds`).
    pub initial_delay: SimDuration,
    /// The time between probes (`periodSeconds`).
    pub period: SimDuration,
}

impl Readiness {
    /// Returns the time from container start to the first successful probe.
    pub fn passes_after(&self) -> SimDuration {
        let remaining_startup = self.answers_after.as_nanos().saturating_sub(self.initial_delay.as_nanos());
        let periods = remaining_startup.div_ceil(self.period.as_nanos().max(1));
        self.initial_delay + self.period * periods
    }
}

/// The shutdown settings of a pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodStop {
    /// The duration of the preStop hook.
    pub pre_stop: SimDuration,
    /// The time from SIGTERM to exit; `None` if the process uses the whole grace period.
    pub ends_after: Option<SimDuration>,
    /// The termination grace period, which covers both the preStop hook and the exit after SIGTERM; `None` for the
    /// default.
    pub grace: Option<SimDuration>,
}

impl PodStop {
    /// Returns the time that the pod takes to shut down. `grace` is the default grace period, which applies if the pod
    /// does not set its own.
    pub fn takes(&self, grace: SimDuration) -> SimDuration {
        let grace = self.grace.unwrap_or(grace);
        self.ends_after.map_or(grace, |ends| grace.min(self.pre_stop + ends))
    }
}

impl Plan {
    /// Returns the startup and shutdown settings of a workload's pods.
    pub(crate) fn pod_start(&self, workload: WorkloadId) -> &PodStart {
        match self.deployments.get(workload.index()) {
            Some(deployment) => &deployment.control.start,
            None => &self.cluster.daemon_sets[workload.index() - self.deployments.len()].start,
        }
    }
}

/// The distinct images of a plan, and the workloads that use them.
#[derive(Clone, Debug)]
pub struct Images {
    images: Vec<Image>,
    /// The images of each workload. The main container's image comes first, followed by the images of the init
    /// containers.
    images_by_workload: Vec<Vec<ImageId>>,
}

impl Images {
    /// Collects the plan's images. Images with the same name are merged into one, but a copy in ECR is another image.
    pub(crate) fn of(plan: &Plan) -> Self {
        let count = plan.deployments.len() + plan.cluster.daemon_sets.len();
        let mut images = Images { images: Vec::new(), images_by_workload: Vec::with_capacity(count) };
        let mut named = BTreeMap::new();
        for workload in (0..count as u32).map(WorkloadId) {
            let start = plan.pod_start(workload);
            let main_image = images.intern(&start.image, &mut named);
            let inits = start.init_containers.iter();
            let rest =
                inits.map(|init| init.image.as_ref().map_or(main_image, |image| images.intern(image, &mut named)));
            let rest: Vec<ImageId> = rest.collect();
            images.images_by_workload.push(std::iter::once(main_image).chain(rest).collect());
        }
        images
    }

    fn intern(&mut self, image: &Image, named: &mut BTreeMap<(String, bool), ImageId>) -> ImageId {
        let next = ImageId(self.images.len() as u32);
        let is_in_ecr = image.registry == Registry::Ecr;
        let id = image.name.as_ref().map_or(next, |name| *named.entry((name.clone(), is_in_ecr)).or_insert(next));
        if id == next {
            self.images.push(image.clone());
        }
        id
    }

    /// Looks up an image by its ID.
    pub(crate) fn image(&self, id: ImageId) -> &Image {
        &self.images[id.index()]
    }

    /// Returns the registry from which a workload pulls an image. Pods that share an image can differ in their login,
    /// and so in the limit on their pulls.
    pub(crate) fn registry_for(&self, plan: &Plan, workload: WorkloadId, id: ImageId) -> Registry {
        let start = plan.pod_start(workload);
        let own = match self.needed_by(workload).iter().position(|needed| *needed == id) {
            Some(0) => Some(&start.image),
            Some(position) => start.init_containers[position - 1].image.as_ref(),
            None => None,
        };
        own.unwrap_or(self.image(id)).registry
    }

    /// Returns the image of a workload's main container.
    pub(crate) fn own(&self, workload: WorkloadId) -> ImageId {
        self.images_by_workload[workload.index()][0]
    }

    /// Returns the image of a workload's init container.
    pub(crate) fn of_init(&self, workload: WorkloadId, init: usize) -> ImageId {
        self.images_by_workload[workload.index()][1 + init]
    }

    /// Returns all images of a workload, starting with the image of the main container.
    pub(crate) fn needed_by(&self, workload: WorkloadId) -> &[ImageId] {
        &self.images_by_workload[workload.index()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn seconds(count: u64) -> SimDuration {
        SimDuration::from_secs(count)
    }

    #[test]
    fn readiness_passes_at_first_probe_after_application_startup() {
        let passes = |startup, delay| {
            let (answers_after, initial_delay, period) = (seconds(startup), seconds(delay), seconds(10));
            Readiness { answers_after, initial_delay, period }.passes_after()
        };
        assert_eq!([passes(0, 0), passes(1, 0), passes(10, 0), passes(11, 0)], [0, 10, 10, 20].map(seconds));
        assert_eq!([passes(3, 5), passes(12, 5)], [5, 15].map(seconds));
    }

    #[test]
    fn shutdown_time_is_capped_by_grace_period() {
        let takes = |pre_stop, ends: Option<u64>, grace: Option<u64>| {
            let (ends_after, grace) = (ends.map(seconds), grace.map(seconds));
            PodStop { pre_stop: seconds(pre_stop), ends_after, grace }.takes(seconds(30))
        };
        assert_eq!([takes(0, None, None), takes(0, Some(2), None)], [30, 2].map(seconds));
        assert_eq!([takes(15, Some(20), None), takes(15, Some(20), Some(60))], [30, 35].map(seconds));
    }
}
