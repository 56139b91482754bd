//! The containers of a pod, and their total resource requests.
//!
//! A pod gets a `containers` list if it has several containers, or one that the workload's own keys cannot describe,
//! such as one with a startup probe or a missing request. Limits are then keys of the containers.

mod main_container;
mod scenario_tables;

use super::buffered_diagnostics::BufferedDiagnostics;
use super::field_cursor::FieldCursor;
use super::lifecycle::init_container_run_time;
use super::pod::{SourceLine, annotation};
use super::resources::{PodRequests, ResourceList, Resources, read_resource_list, to_scenario_units};
pub(super) use main_container::TargetPort;
use sim_kernel::SortedSet;

/// The defaults of a probe. Source: kubernetes/kubernetes, pkg/apis/core/v1/defaults.go, `SetDefaults_Probe`.
pub(super) const DEFAULT_PROBE_PERIOD_S: u64 = 10;
const DEFAULT_PROBE_TIMEOUT_S: u64 = 1;
const DEFAULT_PROBE_FAILURE_THRESHOLD: u64 = 3;

/// The role of a container in the pod's lifecycle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ContainerRole {
    /// An entry of `containers`.
    #[default]
    Regular,
    /// An init container with `restartPolicy: Always`, which keeps running.
    NativeSidecar,
    /// An init container that ends before the next container starts.
    Init,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Container {
    pub name: String,
    pub role: ContainerRole,
    pub source_line: SourceLine,
    /// The image, or empty if unknown.
    pub image: String,
    /// Whether `imagePullPolicy` is `Always`. `None` if the field is not set.
    pub always_pulls: Option<bool>,
    pub resources: Resources,
    pub ports: Vec<Port>,
    pub startup_probe: Option<Probe>,
    pub liveness_probe: Option<Probe>,
    pub readiness_probe: Option<Probe>,
    /// The observed run time of an init container, in seconds.
    pub init_run_time_seconds: Option<u64>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Port {
    pub name: String,
    number: u64,
    /// The host port, such as `TCP/80`.
    host_port: Option<String>,
}

/// A probe. Times are in seconds.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Probe {
    pub source_line: SourceLine,
    pub initial_delay: u64,
    pub period: u64,
    timeout: u64,
    failure_threshold: u64,
    pub success_threshold: u64,
    /// Whether this is an HTTP or gRPC probe. The application handles such a probe like any other request.
    is_http_or_grpc: bool,
}

/// All containers of a pod.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Containers {
    /// The init containers in order, then the regular containers sorted by name.
    pub all: Vec<Container>,
    /// The pod-level `resources`, which override those of the containers.
    pub pod_level_resources: Resources,
    /// The pod overhead from the RuntimeClass.
    pub overhead: ResourceList,
    pub host_network: bool,
    /// Whether any container is privileged.
    has_privileged_container: bool,
    pub has_pull_secrets: bool,
    /// Whether an operator builds the pods, so that the input does not show their probes.
    pub has_unknown_probes: bool,
    /// The annotation `kubectl.kubernetes.io/default-container`.
    default_container: Option<String>,
    /// The name of the container that runs the application.
    main: String,
    source_line: SourceLine,
}

impl Containers {
    /// Reads the containers of a pod, and makes a first guess at which one runs the application.
    /// [`Containers::choose_main`] revises the guess once the workload's name and Services are known.
    pub fn read(pod: FieldCursor<'_>, spec: FieldCursor<'_>, remarks: &mut BufferedDiagnostics) -> Containers {
        let host_network = spec.is_true("hostNetwork");
        let mut all = Vec::new();
        for init in spec.items("initContainers") {
            let policy = init.one_of("restartPolicy", &["Always", "OnFailure", "Never"]);
            let role = if policy == Some("Always") { ContainerRole::NativeSidecar } else { ContainerRole::Init };
            let mut container = Container::read(init, role, host_network, remarks);
            container.init_run_time_seconds = init_container_run_time(&container.name, pod.get("status"));
            all.push(container);
        }
        all.extend(
            spec.items("containers")
                .map(|regular| Container::read(regular, ContainerRole::Regular, host_network, remarks)),
        );
        let mut containers = Containers {
            all: Vec::new(),
            pod_level_resources: Resources::read_without_defaults(spec, remarks),
            overhead: read_resource_list(spec.get("overhead"), remarks),
            host_network,
            has_privileged_container: spec
                .items("initContainers")
                .chain(spec.items("containers"))
                .any(|container| container.is_true("securityContext.privileged")),
            has_pull_secrets: spec.items("imagePullSecrets").filter_map(|secret| secret.text("name")).count() > 0,
            has_unknown_probes: false,
            default_container: annotation(pod, "kubectl.kubernetes.io/default-container").map(str::to_owned),
            main: String::new(),
            source_line: SourceLine(spec.line()),
        };
        all.into_iter().for_each(|container| containers.add(container));
        containers.choose_main("", &[]);
        containers
    }

    /// Adds a container. If its name is already taken, appends a number to the name.
    pub fn add(&mut self, mut container: Container) {
        let stem = if container.name.is_empty() { "container".to_owned() } else { container.name.clone() };
        container.name.clone_from(&stem);
        let mut number = 1;
        while self.has_container(&container.name) {
            number += 1;
            container.name = format!("{stem}-{number}");
        }
        let comes_later = |other: &Container| {
            other.role == ContainerRole::Regular
                && (container.role != ContainerRole::Regular || other.name > container.name)
        };
        let position = self.all.iter().position(comes_later).unwrap_or(self.all.len());
        self.all.insert(position, container);
    }

    /// Removes the host ports, and lowers each container's requests to 1m of CPU and 1Mi of memory.
    pub fn release_node_resources(&mut self) {
        self.host_network = false;
        self.pod_level_resources = Resources::default();
        for container in &mut self.all {
            container.resources.requests =
                ResourceList::from([("cpu".to_owned(), 1), ("memory".to_owned(), 1_000 << 20)]);
            container.resources.limits.retain(|resource, _| resource == "cpu");
            container.ports.iter_mut().for_each(|port| port.host_port = None);
        }
    }

    /// Whether the pod has a container named `name`.
    pub fn has_container(&self, name: &str) -> bool {
        self.all.iter().any(|container| container.name == name)
    }

    /// Returns the regular containers and native sidecars.
    pub fn long_running(&self) -> impl Iterator<Item = &Container> {
        self.all.iter().filter(|container| container.role != ContainerRole::Init)
    }

    /// Returns the name of the container that runs the application.
    pub fn main_name(&self) -> &str {
        &self.main
    }

    /// Returns the container that runs the application.
    pub fn main(&self) -> Option<&Container> {
        self.long_running().find(|container| container.name == self.main)
    }

    /// Returns the port number of the container port named `name`.
    pub fn named_port_number(&self, name: &str) -> Option<u64> {
        self.long_running()
            .flat_map(|container| &container.ports)
            .find(|port| port.name == name)
            .map(|port| port.number)
    }

    /// Returns the pod's total requests.
    pub fn total_requests(&self) -> PodRequests {
        let total = |resource| to_scenario_units(resource, self.total_request(resource));
        let memory_limit = self.main().and_then(|main| {
            let others = self.total_request("memory").saturating_sub(main.request("memory"));
            Some(to_scenario_units("memory", main.resources.limits.get("memory")?.saturating_add(others)))
        });
        PodRequests { milli_cpu: total("cpu"), memory_bytes: total("memory"), oom_threshold_bytes: memory_limit }
    }

    /// Returns the pod's request for a resource, in milli-units. Follows `PodRequests` in
    /// k8s.io/component-helpers/resource.
    pub fn total_request(&self, resource: &str) -> u128 {
        let container_total = || self.steady_state_request(resource).max(self.peak_init_request(resource));
        // A missing pod-level request defaults to the pod-level limit, but only if no container has a request. Follows
        // upstream's `defaultPodRequests`.
        let limit = self.pod_level_resources.limits.get(resource).filter(|_| container_total() == 0);
        let pod_level = self.pod_level_resources.requests.get(resource).or(limit).copied();
        pod_level.unwrap_or_else(container_total).saturating_add(self.overhead.get(resource).copied().unwrap_or(0))
    }

    fn steady_state_request(&self, resource: &str) -> u128 {
        self.long_running().map(|container| container.request(resource)).fold(0, u128::saturating_add)
    }

    /// Returns the peak request during pod initialization. Each init container counts together with the native sidecars
    /// that start before it.
    fn peak_init_request(&self, resource: &str) -> u128 {
        let (mut sidecars, mut peak) = (0_u128, 0);
        for container in &self.all {
            match container.role {
                ContainerRole::NativeSidecar => sidecars = sidecars.saturating_add(container.request(resource)),
                ContainerRole::Init => peak = peak.max(sidecars.saturating_add(container.request(resource))),
                ContainerRole::Regular => {}
            }
        }
        peak
    }

    /// Returns the names of all resources that the pod requests.
    fn requested_resource_names(&self) -> SortedSet<&str> {
        let lists = self.all.iter().map(|container| &container.resources.requests);
        lists
            .chain([&self.pod_level_resources.requests, &self.overhead])
            .flat_map(ResourceList::keys)
            .map(String::as_str)
            .collect()
    }
}

impl Container {
    fn read(
        container: FieldCursor<'_>,
        role: ContainerRole,
        host_network: bool,
        remarks: &mut BufferedDiagnostics,
    ) -> Container {
        let policy = container.one_of("imagePullPolicy", &["Always", "IfNotPresent", "Never"]);
        Container {
            name: container.text("name").unwrap_or_default().to_owned(),
            role,
            source_line: SourceLine(container.line()),
            image: container.text("image").unwrap_or_default().to_owned(),
            always_pulls: policy.map(|policy| policy == "Always"),
            resources: Resources::read(container, remarks),
            ports: container.items("ports").filter_map(|port| Port::read(port, host_network)).collect(),
            startup_probe: Probe::read(container, "startupProbe"),
            liveness_probe: Probe::read(container, "livenessProbe"),
            readiness_probe: Probe::read(container, "readinessProbe"),
            init_run_time_seconds: None,
        }
    }

    /// Returns the numbers of the container's ports.
    pub fn port_numbers(&self) -> impl Iterator<Item = u64> {
        self.ports.iter().map(|port| port.number)
    }

    fn request(&self, resource: &str) -> u128 {
        self.resources.requests.get(resource).copied().unwrap_or(0)
    }
}

impl Port {
    fn read(port: FieldCursor<'_>, host_network: bool) -> Option<Port> {
        let number = |field: &str| {
            let number = port.count(field)?;
            if number > u64::from(u16::MAX) {
                port.get(field)?.reject("a port from 1 to 65535");
            }
            (number > 0).then_some(number)
        };
        let protocol = port.one_of("protocol", &["TCP", "UDP", "SCTP"]).unwrap_or("TCP");
        let (container_port, host_port) = (number("containerPort"), number("hostPort"));
        // With `hostNetwork`, every container port is a host port, as in `defaultHostNetworkPorts`.
        let on_host =
            host_port.or(container_port.filter(|_| host_network)).map(|number| format!("{protocol}/{number}"));
        Some(Port {
            name: port.text("name").unwrap_or_default().to_owned(),
            number: container_port.or(host_port)?,
            host_port: on_host,
        })
    }
}

impl Probe {
    /// Returns the time from a readiness probe's first success until its container is Ready.
    pub fn further_successes_s(&self) -> u64 {
        (self.success_threshold - 1).saturating_mul(self.period)
    }

    /// Returns the longest startup time that stays below the failure threshold, as `Probe::start_allowance` does.
    pub fn allowance_s(&self) -> u64 {
        self.initial_delay.saturating_add(self.period.saturating_mul(self.failure_threshold - 1))
    }

    /// Reads a probe. As in Kubernetes, a field that is 0 gets its default value.
    fn read(container: FieldCursor<'_>, field: &str) -> Option<Probe> {
        let probe = container.get(field).filter(|probe| !probe.is_empty())?;
        let given = |field: &str, default: u64| probe.count(field).filter(|count| *count > 0).unwrap_or(default);
        // Only the type of the probe handler matters. Mark the handler's fields as read, so that they are not reported
        // as unsupported.
        ["httpGet", "grpc", "tcpSocket", "exec"]
            .into_iter()
            .filter_map(|kind| probe.get(kind))
            .for_each(FieldCursor::mark_all_read);
        Some(Probe {
            source_line: SourceLine(probe.line()),
            initial_delay: given("initialDelaySeconds", 0),
            period: given("periodSeconds", DEFAULT_PROBE_PERIOD_S),
            timeout: given("timeoutSeconds", DEFAULT_PROBE_TIMEOUT_S),
            failure_threshold: given("failureThreshold", DEFAULT_PROBE_FAILURE_THRESHOLD),
            success_threshold: given("successThreshold", 1),
            is_http_or_grpc: probe.get("httpGet").or(probe.get("grpc")).is_some(),
        })
    }
}
