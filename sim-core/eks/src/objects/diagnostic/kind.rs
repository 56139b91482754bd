//! The table of the kinds of diagnostics. Choose a kind by what the real cluster would do.

use crate::plan::NoteKind;

/// What a diagnostic does to a verdict, the most severe first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// The input shows that the real object cannot work. The verdict is MISSED.
    Broken,
    /// Input was not read, or the model is kinder than the input. The verdict is not MET.
    Unjudged,
    /// A weakness. It is named, and the runs decide.
    Risk,
    /// A default or an omission, which does not say that anything real fails.
    Note,
}

impl Effect {
    /// Returns the name in output.
    pub fn name(self) -> &'static str {
        ["broken", "unjudged", "risk", "note"][self as usize]
    }
}

macro_rules! kinds {
    ($(#[$meaning:meta] $kind:ident($name:literal, $effect:ident))*) => {
        /// The kind of a [`super::Diagnostic`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum DiagnosticKind { $(#[$meaning] $kind),* }

        impl DiagnosticKind {
            /// Every kind.
            pub const ALL: &[DiagnosticKind] = &[$(Self::$kind),*];
            /// The names in scenario files and JSON, in the order of [`Self::ALL`].
            pub const NAMES: &[&str] = &[$($name),*];

            /// Returns what the kind does to a verdict.
            pub fn effect(self) -> Effect {
                match self { $(Self::$kind => Effect::$effect),* }
            }
        }
    };
}

kinds! {
    /// A load balancer has instance targets, and its Service has no node ports.
    NoTargets("no-targets", Broken)
    /// An Istio route leads to a subset that no pod is in.
    EmptySubset("empty-subset", Broken)
    /// A Gateway does not accept a route, or a controller an IngressGroup.
    RouteNotAccepted("route-not-accepted", Broken)
    /// No volume can be provisioned for a pod's claim.
    UnboundClaim("unbound-claim", Broken)
    /// Kubernetes rejects a value, or no container can start with it.
    InvalidValue("invalid-value", Broken)
    /// A controller exits because of its arguments.
    ControllerCannotStart("controller-cannot-start", Broken)
    /// Nodes in a public subnet get no public address.
    NodesCannotJoin("nodes-cannot-join", Broken)
    /// No rule of a security group allows a flow that the cluster needs.
    ClosedPort("closed-port", Broken)
    /// A flow that the cluster needs has no route, no VPC endpoint, or no entry in `publicAccessCidrs`.
    NoRoute("no-route", Broken)
    /// The status of a route, a Gateway or a called database says that it does not serve.
    NotServing("not-serving", Broken)
    /// The platform that runs a workload lacks something that its pods need.
    UnsupportedPod("unsupported-pod", Broken)
    /// A route or call cannot work, unless an object or a default that is not in the input lets it.
    DoubtfulRoute("doubtful-route", Unjudged)
    /// A flow is closed, but the need for it or a security group is assumed.
    DoubtfulFlow("doubtful-flow", Unjudged)
    /// A status is not one of the healthy ones, and the simulation leaves out some of what follows.
    UnhealthyStatus("unhealthy-status", Unjudged)
    /// A resource of another project has a value that this release does not know.
    UnknownValue("unknown-value", Unjudged)
    /// An object cannot work as it is, but a patch or another object may complete it.
    IncompleteObject("incomplete-object", Unjudged)
    /// eksctl, AWS or a controller rejects a setting, and the simulation runs without or despite it.
    RejectedSetting("rejected-setting", Unjudged)
    /// The input makes harm likely that the simulation leaves out.
    UnsimulatedHarm("unsimulated-harm", Unjudged)
    /// Workloads or paths of the input are left out of the simulation.
    UnreadObject("unread-object", Unjudged)
    /// A setting is not modeled, and affects where pods run, or when they become Ready or stop.
    UnsimulatedField("unsimulated-field", Unjudged)
    /// An allow list must hold an address that no file gives.
    UnknownAddress("unknown-address", Unjudged)
    /// A file or directory has input, and was not read.
    UnreadFile("unread-file", Unjudged)
    /// Terraform source defines a cluster that could not be read.
    UnreadCluster("unread-cluster", Unjudged)
    /// Terraform source does not tell a setting of the cluster, so the model may be kinder or harsher than it.
    UnknownSetting("unknown-setting", Unjudged)
    /// The workloads of a release, a chart or a kustomization are not in the input.
    Unrendered("unrendered", Unjudged)
    /// A quantity is valid but surely meant in another unit, such as `8000m` of memory.
    MissingUnit("missing-unit", Unjudged)
    /// A workload has one replica.
    SingleReplica("single-replica", Risk)
    /// A workload has one replica with a zonal volume.
    SingleVolume("single-volume", Risk)
    /// Nodes, pods or a load balancer are in too few zones.
    SingleZone("single-zone", Risk)
    /// Nothing spreads the replicas over zones.
    NoZoneSpread("no-zone-spread", Risk)
    /// A spread constraint counts a failed zone.
    StrictSpread("strict-spread", Risk)
    /// Replicas share a volume that attaches to one node.
    SharedClaim("shared-claim", Risk)
    /// A rolling update may never finish.
    BlockedRollout("blocked-rollout", Risk)
    /// A budget or an annotation keeps pods from being evicted.
    BlockedDrain("blocked-drain", Risk)
    /// A store has no persistent volume.
    EphemeralData("ephemeral-data", Risk)
    /// Pods find no node.
    PendingPods("pending-pods", Risk)
    /// An autoscaler cannot add the nodes that are needed.
    NoNewNodes("no-new-nodes", Risk)
    /// A pod autoscaler cannot act on a metric.
    NoPodScaling("no-pod-scaling", Risk)
    /// The pod autoscaler of a workload, or a NodePool, cannot act. It does not act in the simulation either.
    FailedScaler("failed-scaler", Risk)
    /// Subnets or nodes may run out of IP addresses.
    AddressShortage("address-shortage", Risk)
    /// A route, an endpoint or a target type keeps traffic from its destination.
    ClosedPath("closed-path", Risk)
    /// No file says whether the zones share their path out of the VPC.
    AssumedEgress("assumed-egress", Risk)
    /// No file describes the NAT gateways.
    AssumedNat("assumed-nat", Risk)
    /// A reference leads to nothing, but may be unused or intended.
    SuspectReference("suspect-reference", Risk)
    /// A quota is exceeded, or may be.
    Quota("quota", Risk)
    /// A memory limit, a probe or a grace period may kill a container.
    KilledContainer("killed-container", Risk)
    /// A memory request has a unit, and is less than 1Mi.
    TinyRequest("tiny-request", Risk)
    /// Writes fail while an admission webhook is down.
    BlockingWebhook("blocking-webhook", Risk)
    /// Software or Auto Scaling may remove pods at any time.
    Evictions("evictions", Risk)
    /// A tool or AWS may refuse an operation, which leaves the running cluster as it is.
    RefusedOperation("refused-operation", Risk)
    /// The Kubernetes version is near or outside the ends of EKS's support.
    Version("version", Risk)
    /// AWS or a measurement reports a problem that has no rule here.
    ReportedProblem("reported-problem", Risk)
    /// The files and the running cluster differ.
    Drift("drift", Risk)
    /// The simulation is outside what was measured.
    PoorFit("poor-fit", Risk)
    /// A weakness that is so common that it is printed with the defaults.
    CommonWeakness("common-weakness", Risk)
    /// It is guessed or not known what the metric of a pod autoscaler follows.
    UnmappedMetric("unmapped-metric", Note)
    /// A mounted claim is not in the input, and is taken for an EBS volume. A miss that depends on that is OPEN.
    AssumedVolume("assumed-volume", Note)
    /// No file says which of several clusters runs some workloads. A miss that depends on that is OPEN.
    GuessedPairing("guessed-pairing", Note)
    /// Something that no file says is assumed.
    Assumption("assumption", Note)
    /// The model is simpler than the real thing.
    Approximation("approximation", Note)
    /// Part of the input has no effect.
    IgnoredInput("ignored-input", Note)
    /// More input would make the model more exact.
    MissingInput("missing-input", Note)
    /// How the scenario is applied.
    RunSetup("run-setup", Note)
    /// The input has no workloads, or only some.
    NoWorkloads("no-workloads", Note)
    /// The request rate is the scenario's.
    AssumedRate("assumed-rate", Note)
    /// A measurement belongs to no workload.
    UnusedMeasurement("unused-measurement", Note)
    /// The later of two definitions of a workload applies.
    DefinedTwice("defined-twice", Note)
    /// A file in a directory was not read, and has no manifest that is deployed.
    SkippedFile("skipped-file", Note)
    /// A scenario in a directory was not read.
    SkippedScenario("skipped-scenario", Note)
    /// Any other field or kind that can change the result is not modeled, or a field is unknown to the API too.
    UnreadField("unread-field", Note)
    /// A warning in a file that does not give its kind.
    Stored("stored", Note)
    /// A network policy selects simulated pods, and is not evaluated.
    NetworkPolicy("network-policy", Note)
    /// No file declares the clients of the API.
    AssumedClients("assumed-clients", Note)
    /// The environment, the limits file and the rendered sources that a directory gave.
    ChosenInput("chosen-input", Note)
    /// The files of other tools in a directory.
    OtherFiles("other-files", Note)
    /// A default applies.
    AppliedDefault("applied-default", Note)
    /// A setting is unlikely to change the result.
    NotModeled("not-modeled", Note)
}

impl DiagnosticKind {
    /// Returns the kind's entry in [`Self::NAMES`].
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }

    /// Returns the kind that has a name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }

    /// Returns the released kind of note.
    pub fn note_kind(self) -> NoteKind {
        match self {
            Self::AppliedDefault | Self::CommonWeakness | Self::AssumedClients | Self::ChosenInput => NoteKind::Filled,
            Self::NotModeled | Self::NetworkPolicy | Self::OtherFiles => NoteKind::NotModelled,
            _ => NoteKind::Warning,
        }
    }

    /// Returns whether it is printed as a warning.
    pub fn is_warning(self) -> bool {
        self.note_kind() == NoteKind::Warning
    }
}
