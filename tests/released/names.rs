//! Every public name in the first release's crates: modules, types, functions, constants, enum variants, and the fields
//! of plain data structs. The test passes if this file compiles.
//!
//! Released names must keep working. A moved or renamed item needs a re-export or an alias at its old path.

/// Takes `path: names;` for each module and each enum.
macro_rules! names {
    ($($($place:ident)::+: $($name:ident)+;)+) => {
        $(const _: () = {
            #[allow(unused_imports)]
            use $($place)::+::{$($name),+};
        };)+
    };
}

/// Takes `type: fields;` for each struct.
macro_rules! fields {
    ($($($value:ident)::+: $($field:ident)+;)+) => {
        $(#[expect(clippy::unneeded_wildcard_pattern, reason = "naming a field is the test")] const _: () = {
            let _ = |$($value)::+ { $($field: _,)+ .. }| ();
        };)+
    };
}

names! {
    sim_kernel: Calendar Digest Draw Lane Law LawError Model Purpose RunKey SimDuration SimTime Simulation Stuck;
    sim_kernel::LawError: LacksUnit MissingArgument NestedMixture NotANumber NotAllOfIt OutOfRange Unclosed
        UnexpectedArgument UnknownLaw UnknownUnit;
    sim_kernel::calendar: Calendar Lane;
    sim_kernel::digest: Digest;
    sim_kernel::laws: Law LawError;
    sim_kernel::model: Model Simulation Stuck;
    sim_kernel::random: Draw Purpose RunKey standard_normal_quantile;
    sim_kernel::stations: Arrival BoundedQueue Departure FifoServers Flow ProcessorSharing TokenBucket;
    sim_kernel::stations::Arrival: Queued Refused Started;
    sim_kernel::statistics: Bucket Counter Histogram HistogramError SeriesError Summary TimeAverage WINDOWS_MAX
        WindowedSeries Windows;
    sim_kernel::statistics::HistogramError: NoSuchBucket TooMany;
    sim_kernel::statistics::SeriesError: LengthsDiffer NoSuchWindows;
    sim_kernel::time: SimDuration SimTime;
    sim_study: Band Better Case CaseFindings Estimate Findings Measure Outcome Replications RunRow Series Study
        StudyError Subject Unit paired replicate;
    sim_study::Better: Down Neither Up;
    sim_study::StudyError: Contradiction Interrupted Stuck Threads;
    sim_study::Unit: Count PerSecond Seconds Share Usd;
    sim_eks: Books Confidence DECLARATIONS Declaration Flow NodesAt OMISSIONS Omission Parameters Path Plan Record
        Resource Run RunCosts ValueError;
    sim_eks::Confidence: Documented Inferred Measured;
    sim_eks::Flow: Aws Endpoint Kubelet Pods Service Ssh Webhook;
    sim_eks::Resource: ApiServerCpu ApiServerMemory ApiServerSeats ControllerClients EtcdCpu Scheduler
        SchedulerClient;
    sim_eks::ValueError: Malformed NoSuchParameter OutOfRange;
    sim_eks::aim: Aim Call Caller ClientClass FlowSchema Level Outcome Resource User Verb Work;
    sim_eks::aim::Aim: AcquireLeadership Apply AttachVolume BeginWatches BindPod BindToMicroVm CordonNode
        CreateDaemonPod CreateJobPod CreatePod CreateReplicaSet CreateStatefulPod DeleteAnyPod DeleteFinishedPod
        DeleteJob DeleteNode DeletePod DeletePodNow DeleteReplica DeleteStatefulPod DetachVolume EvictPod Exec
        FillInformers ForceDeletePod Get List ListWatched MarkNotReady MarkPodNotReady NominatePod ReadLeadership
        ReadMetrics RegisterNode RemovePod RemoveTaints RenewLeadership RenewLease ReportAttached ReportDaemonSet
        ReportDeployment ReportJob ReportPodFinished ReportPodReady ReportPodStarted ReportPodUnready ReportReplicaSet
        ReportStatefulSet ReportStatus ScaleDeployment ScaleReplicaSet SetOutOfService SubmitPod TaintNoExecute
        UncordonNode UntrackPod UpdateEndpointSlice Workload;
    sim_eks::aim::Call: Apply Fill Get List Watch;
    sim_eks::aim::Caller: Churn Component External Kubelet Submitter Workload;
    sim_eks::aim::ClientClass: Admin Ci Controllers Kubelet Workload;
    sim_eks::aim::FlowSchema: EksWorkloadHigh Exempt GlobalDefault KubeControllerManager KubeScheduler
        KubeSystemServiceAccounts ServiceAccounts SystemLeaderElection SystemNodeHigh SystemNodes
        WorkloadLeaderElection;
    sim_eks::aim::Level: CatchAll Exempt GlobalDefault LeaderElection NodeHigh System WorkloadHigh WorkloadLow;
    sim_eks::aim::Outcome: Abandoned ConnectionLost DialFailed NotAdmitted Refused ServerError Succeeded TimedOut
        TooManyRequests Unauthorized Withheld;
    sim_eks::aim::Resource: Applied EndpointSlices Leases Nodes Pods Workloads;
    sim_eks::aim::User: Authenticated Component KubeSystem Masters Node ServiceAccount;
    sim_eks::aim::Verb: Create Delete Get List Patch Update Watch;
    sim_eks::aim::Work: Cached List QuorumRead Stream Write;
    sim_eks::cluster: ClusterState;
    sim_eks::event: AccessStep CandidateStep ConnectionStep CreationStep EtcdStep Event FargateStep Future
        InstanceStep InterfaceStep KarpenterStep KubeletClock LinkStep MemberStep NlbStep NodeLifecycleClock Part
        PatchStep PodStep PoolStep RequestStep ScalerStep SchedulerClock ServerStep StorageStep StreamStep TargetStep
        UpdateStep VolumeStep WatchStep WorkloadStep;
    sim_eks::event::AccessStep: Closed Ended Named;
    sim_eks::event::CandidateStep: GivesUp Lists Restarted Synced Tries;
    sim_eks::event::ConnectionStep: AddressRefused AddressSilent GivenUp GoAway HandshakeSilent Opened ReadIdle Reset
        Resolved Resumed;
    sim_eks::event::CreationStep: Applied Asks GivesUp Looks Made Prepared RolledBack Unreachable;
    sim_eks::event::EtcdStep: CheckQuorum Decided Heartbeat Message PatienceEnds;
    sim_eks::event::Event: Access AddressPool AutoscalerLease Autoshift Candidate Churn CiRetry CloudNodeTick
        ClusterAutoscaler Connection Core Creation DaemonSet Dispatch Etcd EtcdLink EtcdStorage Evict External Fargate
        FargatePatch GroupUpdate Images Instance Interface Job Karpenter Kubelet LastSeats Member Memory Nlb NodeGroup
        NodeLifecycle NodeRepair OutOfMemory Pod PodArrives PodGcTick QueueDeadline Rebalance Request RequestDeadline
        Roll Scaling Scheduler SchedulerHears SeatsShared Server ServerDeadline Start Step StepAgain StepEnds Stream
        SubmitAgain SupportEnded Target TolerationEnds Volume Watches Work Workload;
    sim_eks::event::FargateStep: Hears NodeReady TriesAgain Turn;
    sim_eks::event::InstanceStep: Drained FoundImpaired KubeletStarts Launched NetworkReady PowerReturns Reclaimed;
    sim_eks::event::InterfaceStep: Joins Leaves Named Unnamed;
    sim_eks::event::KarpenterStep: Batched FindsAmi Looks Requeued Validates;
    sim_eks::event::KubeletClock: CompareStatus Register RenewLease ReportStatus;
    sim_eks::event::LinkStep: GivenUp Reconnected;
    sim_eks::event::MemberStep: FoundDead GoesHome Launched Looked;
    sim_eks::event::NlbStep: AddressDead Published;
    sim_eks::event::NodeLifecycleClock: Evict Monitor;
    sim_eks::event::Part: ApiServer EtcdMember;
    sim_eks::event::PatchStep: Deletes GivesUp NextZone;
    sim_eks::event::PodStep: DeletionSeen FinishSeen NeedsImage Published Ready Seen Started Stopped Ungated
        Withdrawn;
    sim_eks::event::PoolStep: Gains Looks Turn;
    sim_eks::event::RequestStep: Answered Arrives AtLeader AtMember Authenticated Committed EtcdFailed NotAdmitted
        Read Refused Reviewed StreamFails StreamOpens;
    sim_eks::event::ScalerStep: DrainEnds Drains Removes Scans SizeSet;
    sim_eks::event::SchedulerClock: Look Next;
    sim_eks::event::ServerStep: DelayOver Drains FoundDead NextRestarts;
    sim_eks::event::StorageStep: Compacts Creates Defragmented Deleted Polled RepairBegins;
    sim_eks::event::StreamStep: Ends GivenUp Idle;
    sim_eks::event::TargetStep: CheckBegins CheckEnds Closed Registered Removed Routed;
    sim_eks::event::UpdateStep: DrainLimit GivesUp Looks Settled Terminated;
    sim_eks::event::VolumeStep: Attached Created Detached Mounted Unmounted;
    sim_eks::event::WatchStep: Again Ended;
    sim_eks::event::WorkloadStep: Due Turn WatchEnded;
    sim_eks::ids: ApiServerId Component ConnectionRef Controller DeploymentId GroupId ImageId MemberId NodeId
        OfferingId PodId ReplicaSetId RequestRef VolumeId;
    sim_eks::ids::Component: CloudControllerManager ControllerManager Scheduler;
    sim_eks::ids::Controller: AttachDetach CloudNode DaemonSet Deployment Drain EndpointSlice FargateScheduler
        HorizontalPodAutoscaler Job NodeLifecycle PodGc ReplicaSet Scheduler StatefulSet TaintEviction;
    sim_eks::journeys::coredns: dns_settings offered;
    sim_eks::omissions: OMISSIONS Omission;
    sim_eks::parameters: AdminParameters ApiServerParameters AuthenticationParameters CiParameters
        ClusterAutoscalerParameters Confidence ConnectionParameters ControlPlaneParameters ControllersParameters
        CorednsParameters CostParameters CreationParameters DECLARATIONS Declaration DnsParameters Ec2Parameters
        EndpointParameters EtcdParameters EvictionParameters ExecParameters FargateParameters FlowControlParameters
        HpaParameters ImageParameters InformerParameters JobsParameters KarpenterParameters KubeletParameters
        LeaderElectionParameters NetworkParameters NlbParameters NodeGroupParameters NodeLifecycleParameters
        ObjectBytesParameters Parameters PlacementParameters PodParameters PodTraceParameters Range ScalingParameters
        SchedulerParameters Value ValueError VolumesParameters VpcCniParameters WatchCacheParameters WebhookParameters
        WorkloadParameters ZonalShiftParameters declaration tier_settings;
    sim_eks::placement: CONTROL_PLANE_ZONES Placement;
    sim_eks::plan: Amount AutoscalerBounds AutoscalerKind AwsService Bound Change Client ClientPlace Cluster
        ConnectedNetwork Connection Consolidation Control Creation CreationTask DaemonSet Deployment DisruptionBudget
        EndpointAccess Expander ExternalClient Family FargateProfile FargateSelector Image Images InitContainer Job
        KubernetesVersion MemberChoice Mix Modes NatGateway NatMode Network NodeAutoscaler NodeGroup NodePool
        NodeRequirement NodeSecurity Note NoteKind Objective Offering Operator PartitionTarget Peer Placing Plan
        PodMemory PodStart PodStop PodTerm PodTrace Readiness Registry Route RouteTarget Rule SYSTEM_CLUSTER_CRITICAL
        SYSTEM_NODE_CRITICAL SecurityGroup Selection Setting Step StorageChange StsTrouble Subnet Support Taint
        TaintEffect Toleration Topology TracePod Variant VpcDns VpcLayout Webhook WebhookRules WebhookTrouble Wishes
        Work WorkloadCall WorkloadClient WorkloadKind Zone ZoneId;
    sim_eks::plan::Amount: Pods Share;
    sim_eks::plan::AutoscalerKind: ClusterAutoscaler Karpenter;
    sim_eks::plan::AwsService: Autoscaling Cloudformation Ec2 EcrApi EcrDkr Eks Elasticloadbalancing Logs S3 Sts;
    sim_eks::plan::Bound: AtLeast AtMost LessThan MoreThan;
    sim_eks::plan::Change: ApiServerCrash ApiServerLoss CapacityShortage ChangeLoad ChangeTier DeleteCluster
        DrainNodes EndpointAccess EtcdMemberLoss EtcdPartition EtcdStorage ForceDeletePods InterfaceLoss LeakMemory
        NatLoss NewAmi NodeLoss OutOfService PatchFargate RestartApiServers RestartWorkload ScaleDeployment
        ScaleNodeGroup SecurityRule ServiceEndpointLoss ShiftCluster SpotReclaim StsTrouble UpdateDaemonSet
        UpdateDeployment UpdateNodeGroup UpgradeControlPlane WebhookTrouble ZonalShift ZoneCut ZoneImpairment
        ZonePowerLoss;
    sim_eks::plan::ClientPlace: Connected Internet Subnet;
    sim_eks::plan::Connection: DirectConnect Peering Vpn;
    sim_eks::plan::Consolidation: WhenEmpty WhenEmptyOrUnderutilized;
    sim_eks::plan::DisruptionBudget: MaxUnavailable MinAvailable;
    sim_eks::plan::Expander: LeastWaste MostPods Priority Random;
    sim_eks::plan::ExternalClient: Admin Ci Exec;
    sim_eks::plan::Family: IPv4 IPv6;
    sim_eks::plan::MemberChoice: Follower Leader Zone;
    sim_eks::plan::NatMode: Disable HighlyAvailable Single;
    sim_eks::plan::NoteKind: Filled NotModelled Warning;
    sim_eks::plan::Operator: DoesNotExist Exists Gt In Lt NotIn;
    sim_eks::plan::PartitionTarget: All Leader Zone;
    sim_eks::plan::Peer: Cidr Group;
    sim_eks::plan::Registry: Ecr Public;
    sim_eks::plan::RouteTarget: Connected EgressOnlyGateway InternetGateway Nat;
    sim_eks::plan::StorageChange: Fill SlowDisk SpaceRepair StalledDisk;
    sim_eks::plan::StsTrouble: Refuses Silent Slow;
    sim_eks::plan::Support: Ended Extended Standard Unknown;
    sim_eks::plan::TaintEffect: NoExecute NoSchedule PreferNoSchedule;
    sim_eks::plan::Topology: Host Zone;
    sim_eks::plan::WebhookRules: All Pods;
    sim_eks::plan::WebhookTrouble: Refuses Silent;
    sim_eks::plan::Work: Addon AfterProfiles ClusterStack ControlPlaneReady DisablePublicAccess Ends FargateProfile
        NodeGroupStack NodesReady OidcProvider RoleStack;
    sim_eks::plan::WorkloadCall: Apply Get List Watch;
    sim_eks::plan::WorkloadKind: Deployment StatefulSet;
    sim_eks::plan::creation: Creation CreationTask REGIONS Wishes Work mean_creation_s regional_creation_s;
    sim_eks::probes: AddressProbe Cause ClientProbe CoreDnsProbe CreationProbe FactId Flow FlowProbe Gauge ImageProbe
        LimitProbe NodesAt Outage Path Probes RequestProbe Resource SloProbe StruckZone Timeline Wanted WayProbe;
    sim_eks::probes::addresses: AddressProbe;
    sim_eks::probes::clients: ClientCount ClientProbe;
    sim_eks::probes::coredns: CoreDnsProbe Repeats;
    sim_eks::probes::costs: bill_lines cost_measures cross_zone_gb cross_zone_share further_cost_measures;
    sim_eks::probes::creation: CreationProbe;
    sim_eks::probes::flow: FlowProbe;
    sim_eks::probes::gauge: Gauge;
    sim_eks::probes::images: ImageProbe;
    sim_eks::probes::limits: LimitProbe Resource Wanted;
    sim_eks::probes::outage: Outage;
    sim_eks::probes::paths: Flow NodesAt Path;
    sim_eks::probes::requests: RequestProbe;
    sim_eks::probes::slo: SloProbe;
    sim_eks::probes::struck_zone: StruckZone;
    sim_eks::probes::timeline: Cause FactId Timeline;
    sim_eks::probes::ways: WayProbe;
    sim_eks::quantity: Access Backend ByVersion Date Placement Price Resources Tier Volume Volumes counted
        parse_duration show_duration;
    sim_eks::quantity::Access: Balancer Direct;
    sim_eks::quantity::Backend: Journal Raft;
    sim_eks::quantity::ByVersion: Auto Off On;
    sim_eks::quantity::Placement: Drawn Zones;
    sim_eks::quantity::Tier: Standard Xl Xl2 Xl4 Xl8;
    sim_eks::quantity::Volume: GeneralPurpose Gp2 Io2;
    sim_eks::record: AUTO_MODE_MEASURES Balance BillLine CLIENT_MEASURES ClientRecord ClosedWay CreationRecord
        DaemonSetLine FARGATE_MEASURES Fact InterfaceRecord Listing MEASURES MEMORY_MEASURES NetworkMoment
        NetworkRecord NodeLine PhaseRecord PlacedClient PlacementRecord PodLine Record ServiceLine TaskRecord Unit
        VerbRecord WayRecord Weight client_measures unit_of;
    sim_eks::record::Weight: Detail Outcome Step Turn;
    sim_eks::run: Run RunCosts;
    sim_eks::stations::clients::audience: Audience;
    sim_eks::stations::clients::backoff: Backoff;
    sim_eks::stations::clients::informer: Informer Next;
    sim_eks::stations::clients::informer::Next: List Watch;
    sim_eks::stations::clients::streams: Stream Streams;
    sim_eks::stations::clients::workload: Process Worker;
    sim_eks::stations::compute::cluster_autoscaler: ClusterAutoscaler Estimate Offer choose estimate;
    sim_eks::stations::compute::drain: Drain;
    sim_eks::stations::compute::fargate: Fargate Turn;
    sim_eks::stations::compute::fargate::Turn: At Launch Nobody;
    sim_eks::stations::compute::fargate_patch: FargatePatch;
    sim_eks::stations::compute::group_update: GroupUpdate Phase;
    sim_eks::stations::compute::group_update::Phase: Ended ScaleDown ScaleUp SetUp Upgrade;
    sim_eks::stations::compute::image_store: ImageKey ImageStore ImageStores Progress PullSettings PullSize Waiter;
    sim_eks::stations::compute::karpenter: Candidate Disruption Karpenter NodeClaim Pool Priced Reason Replacement
        most_together pack;
    sim_eks::stations::compute::karpenter::Reason: Empty Underutilized;
    sim_eks::stations::compute::kubelet: Kubelet Retry;
    sim_eks::stations::compute::kubelet::Retry: After AtOnce;
    sim_eks::stations::compute::memory: Leak Memory Tenant Usage Watch reach reach_limit to_evict to_kill used;
    sim_eks::stations::compute::node: Instance Launch Node Ready;
    sim_eks::stations::compute::node::Instance: Boots Dark Ordered Runs Terminated;
    sim_eks::stations::compute::node::Ready: False True Unknown;
    sim_eks::stations::compute::node_autoscaler: Bin Demand NodeAutoscaler absorb fill;
    sim_eks::stations::compute::node_group: AtRisk NodeGroup Shortage;
    sim_eks::stations::compute::scale_in: Phase Removal ScaleIn utilisation;
    sim_eks::stations::compute::scale_in::Phase: Drains Tainted Terminates;
    sim_eks::stations::compute::volumes: Attachment Host Reconciliation Volume Volumes;
    sim_eks::stations::compute::volumes::Attachment: Attached Attaching Detached Detaching;
    sim_eks::stations::compute::volumes::Reconciliation: Attach Content Detach Tell Wait;
    sim_eks::stations::compute::vpc_cni: AddressPool PoolSettings Want max_pods;
    sim_eks::stations::compute::vpc_cni::Want: Blocks Detach Interface Release;
    sim_eks::stations::compute::zonal_shift: ZonalShift;
    sim_eks::stations::control_plane: Admission ApiServer CandidateState Cores Database Done Effect Etcd EtcdLink
        EtcdMachines Fate Fleet FlowControl Ground Job Journal Kind LeaderLease Leadership LinkState Listed LogVolumes
        MemberChange Nlb Passage Phase Reason Request Requests Role Roll Scaling Seat Standing Turn View Width;
    sim_eks::stations::control_plane::Admission: Queued Rejected Seated;
    sim_eks::stations::control_plane::CandidateState: Down Holder Standby;
    sim_eks::stations::control_plane::Effect: Beat CheckQuorum Decides Follows Leads Message Patience StepsDown;
    sim_eks::stations::control_plane::Fate: Committed Due Lost Open;
    sim_eks::stations::control_plane::Job: FanOut Handshake Request Start;
    sim_eks::stations::control_plane::Leadership: Taken Vacated;
    sim_eks::stations::control_plane::LinkState: Broken Ready Silent;
    sim_eks::stations::control_plane::MemberChange: Promote Replace;
    sim_eks::stations::control_plane::Passage: AnswerHeld AnswerSent Sent Waits;
    sim_eks::stations::control_plane::Phase: Down Draining Ready Starting Stopping;
    sim_eks::stations::control_plane::Reason: Access Scaling Tier Upgrade;
    sim_eks::stations::control_plane::Role: Gone Launching Leaving Serving;
    sim_eks::stations::control_plane::Standing: Cancelled InEtcd OnCores Outside Queued;
    sim_eks::stations::control_plane::View: Down Follows Leaderless Leads;
    sim_eks::stations::control_plane::api_server: ApiServer EtcdLink LinkState Phase;
    sim_eks::stations::control_plane::cloud_nodes: CloudNodes;
    sim_eks::stations::control_plane::controller_client: ControllerClient;
    sim_eks::stations::control_plane::cores: Cores Job Ring;
    sim_eks::stations::control_plane::etcd: Effect Etcd Fate Ground Index Leadership MemberChange Proposed Term Turn
        View;
    sim_eks::stations::control_plane::etcd::cpu: Done EtcdMachines FifoCores;
    sim_eks::stations::control_plane::etcd::journal: Journal;
    sim_eks::stations::control_plane::etcd::storage: Database;
    sim_eks::stations::control_plane::etcd::volume: LogVolumes;
    sim_eks::stations::control_plane::fleet: Fleet Instance Kind Reason Role Roll;
    sim_eks::stations::control_plane::flow_control: Admission FlowControl Hand Listed Seat Width deal;
    sim_eks::stations::control_plane::leader_lease: CandidateState LeaderLease;
    sim_eks::stations::control_plane::memory: Memory;
    sim_eks::stations::control_plane::nlb: Nlb;
    sim_eks::stations::control_plane::node_lifecycle: Look NodeLifecycle ZoneState;
    sim_eks::stations::control_plane::node_lifecycle::ZoneState: Full Normal Partial;
    sim_eks::stations::control_plane::placement: Admits Found Placement is_tolerated;
    sim_eks::stations::control_plane::pod_gc: PodGc;
    sim_eks::stations::control_plane::preemption: Amounts Candidate Resident Search covers;
    sim_eks::stations::control_plane::requests: Passage Request Requests Standing;
    sim_eks::stations::control_plane::scaling: Scaling;
    sim_eks::stations::control_plane::scheduler: QueueTiming Reasons SchedulerQueue Waiting;
    sim_eks::stations::control_plane::watch_cache: WatchCache;
    sim_eks::stations::control_plane::webhooks: Backend Reply Webhooks;
    sim_eks::stations::control_plane::webhooks::Backend: Nobody Outside Pod;
    sim_eks::stations::control_plane::work_queue: WorkQueue;
    sim_eks::stations::control_plane::zone_taints: ZoneTaints;
    sim_eks::stations::external_client: External;
    sim_eks::stations::network: Address Addressed Addresses Closure Connection ConnectionState Connections Distances
        Dns DnsView Ec2Action Ec2Api Far Hop Impairment Interface Interfaces Leg Legs NO_NAMES Origin Owner Place Site
        SiteAt SiteId Trace Vpc Way Zones;
    sim_eks::stations::network::Addressed: Balancer Interface;
    sim_eks::stations::network::Closure: Dead NoAddress NoRoute NoRuleInbound NoRuleOutbound NotListed NotRoutable
        PublicEndpointOff;
    sim_eks::stations::network::ConnectionState: Closed Dialing Open Resolving;
    sim_eks::stations::network::DnsView: Nothing Private Public;
    sim_eks::stations::network::Ec2Action: AssignAddresses CreateInterface;
    sim_eks::stations::network::Far: Answers Refuses Silent;
    sim_eks::stations::network::Owner: Component External Kubelet Submitter Workload;
    sim_eks::stations::network::Place: Internet Zone;
    sim_eks::stations::network::SiteAt: Connected Interfaces Internet Subnet;
    sim_eks::stations::network::Way: Between Internet;
    sim_eks::stations::network::connections: Connection ConnectionState Connections Far NONE Owner;
    sim_eks::stations::network::dns: Address Addressed Addresses Dns;
    sim_eks::stations::network::ec2_api: Ec2Action Ec2Api;
    sim_eks::stations::network::interfaces: Interface Interfaces;
    sim_eks::stations::network::packet_filter: End Passed inbound outbound;
    sim_eks::stations::network::regions: Distances measured_ms measured_regions;
    sim_eks::stations::network::trace: Closure Hop NO_NAMES Trace;
    sim_eks::stations::network::vpc: DnsView Site SiteAt SiteId Target Vpc Ways;
    sim_eks::stations::network::vpc::Target: Host Interface PublicEndpoint Service;
    sim_eks::stations::network::zones: Impairment Leg Legs Origin Place Way Zones;
    sim_eks::stations::services::autoscaler: Autoscaler Rule Sample;
    sim_eks::stations::services::bill: Bill ControlPlane Instances Meter;
    sim_eks::stations::services::coredns: CoreDns DnsSettings Offered Replica Served serve;
    sim_eks::stations::services::creation: Asking Creation Phase Remote State Task;
    sim_eks::stations::services::creation::Asking: Doubling Jittered Steady TwiceThenSlower;
    sim_eks::stations::services::creation::Remote: Complete Failed InProgress;
    sim_eks::stations::services::creation::State: Done Failed Running Waiting;
    sim_eks::stations::services::daemon_set: DaemonSet;
    sim_eks::stations::services::deployment: Deployment Part Strategy;
    sim_eks::stations::services::disruption_budget: disruptions_allowed;
    sim_eks::stations::services::fargate_size: fargate_hours fargate_size fargate_usd_per_hour;
    sim_eks::stations::services::identity: Sts TokenCache Trouble Verdict;
    sim_eks::stations::services::identity::Trouble: Refuses Silent Slow;
    sim_eks::stations::services::job: Action Backoff Job Phase;
    sim_eks::stations::services::job::Action: Create Delete Nothing Wait;
    sim_eks::stations::services::job::Phase: Absent Complete Failed Running;
    sim_eks::stations::services::load: Load;
    sim_eks::stations::services::pod: Containers Object Owner Pod Standing;
    sim_eks::stations::services::pod::Containers: Absent Restarting Running Started Starting Stopped Stopping;
    sim_eks::stations::services::pod::Object: Bound Finished Gone Pending Terminating;
    sim_eks::stations::services::pod::Owner: DaemonSet Job Nobody Set;
    sim_eks::stations::services::pods: Pods;
    sim_eks::stations::services::registry: EcrCalls Registries RegistryLimits Source;
    sim_eks::stations::services::registry::Source: Nat Node;
    sim_eks::stations::services::replica_set: Reconciliation ReplicaSet Status;
    sim_eks::stations::services::replica_set::Reconciliation: Content Create Delete;
    sim_eks::stations::services::service: Service;
    sim_eks::stations::services::stateful_set: Action Loss Member StatefulSet;
    sim_eks::stations::services::stateful_set::Action: Create Delete Nothing;
    sim_eks::stations::submitter: Submitter;
    sim_eks::world: World;
    scenarios: BuiltIn InputError InputErrors Request explain library load load_creation load_with_pods schema show;
    scenarios::catalogue: InstanceType Region SNAPSHOT VERSIONS VERSIONS_OF_EKS daemon_sets instance_type
        instance_type_names instance_types region region_names;
    scenarios::eksctl: ClusterFile parse read;
    scenarios::pod_trace: Read read;
    scenarios::problem: InputError InputErrors did_you_mean nearest;
    scenarios::scenario: Request load load_creation load_with_pods;
    scenarios::scenario::quantity: parse_cpu parse_memory show_cpu show_memory;
    scenarios::source: Unreadable read;
    reports: Created Document Judged Judgement PathsAt ReadError Style VariantFindings Verdict WriteError Writing
        check_place comparison creation_json creation_text harmless html judge_all network_line paths_json paths_table
        terminal verdict where_the_files_are write_all;
    reports::Judged: Met Missed Unknown;
    reports::ReadError: Damaged NotARecord OtherSchema;
    reports::WriteError: File NoDirectory NotOurs Picture Stopped;
    reports::chart: Band Chart Figure Line Mark MarkKind PngError inline_svg png svg;
    reports::chart::MarkKind: Fault WarmUp;
    reports::chart::PngError: Encoding TooLarge;
}

fields! {
    sim_kernel::Stuck: at;
    sim_kernel::stations::Departure: at generation;
    sim_kernel::stations::Flow: arrived left refused withdrawn;
    sim_kernel::statistics::Bucket: count high low;
    sim_kernel::statistics::Windows: count length start;
    sim_study::Band: definition high low mean name unit window_s;
    sim_study::Case: label probability;
    sim_study::CaseFindings: case measures replications;
    sim_study::Estimate: better definition half_width mean n name range unfinished unit;
    sim_study::Findings: bands cases replications runs total;
    sim_study::Measure: better definition name unit value;
    sim_study::Replications: count threads;
    sim_study::RunRow: case replication values;
    sim_study::Series: definition name unit values window_s;
    sim_eks::plan::AutoscalerBounds: max min target;
    sim_eks::plan::Client: class count name oidc place;
    sim_eks::plan::Cluster: daemon_sets fargate_profiles name network node_groups region version zonal_shift zones;
    sim_eks::plan::ConnectedNetwork: cidr kind name;
    sim_eks::plan::Control: autoscaler budget is_parallel job kind labels load_milli_cpu max_unavailable memory
        never_preempts placing priority start volume_gib;
    sim_eks::plan::Creation: tasks;
    sim_eks::plan::CreationTask: after work;
    sim_eks::plan::DaemonSet: brings_network created host_network name node_selector priority requests start
        tolerations;
    sim_eks::plan::Deployment: control name namespace node_selector replicas requests spread_zones tolerations;
    sim_eks::plan::EndpointAccess: private public public_cidrs;
    sim_eks::plan::FargateProfile: name selectors subnets zones;
    sim_eks::plan::FargateSelector: labels namespace;
    sim_eks::plan::Image: always name registry size_mib;
    sim_eks::plan::InitContainer: image runs;
    sim_eks::plan::Job: backoff_limit completions created failures parallelism run_time ttl;
    sim_eks::plan::KubernetesVersion: major minor;
    sim_eks::plan::Mix: base percent;
    sim_eks::plan::Modes: explicit_heartbeats explicit_read_idle probes_off shuffle_ties;
    sim_eks::plan::NatGateway: address subnet zone;
    sim_eks::plan::Network: access cidr connected control_plane_groups control_plane_subnets dns family nat_gateways
        security_groups service_cidr subnets vpc_endpoints;
    sim_eks::plan::NodeAutoscaler: deployment kind;
    sim_eks::plan::NodeGroup: auto_repair desired labels managed max max_unavailable min mix name offerings pool
        security_groups stays_uneven subnets taints volume_gib zones;
    sim_eks::plan::NodePool: budget consolidate_after consolidation cpu_limit expire_after termination_grace_period
        weight;
    sim_eks::plan::NodeRequirement: key operator values;
    sim_eks::plan::NodeSecurity: attached managed ssh with_local with_shared;
    sim_eks::plan::Note: field kind place text;
    sim_eks::plan::Objective: bound measure text threshold;
    sim_eks::plan::Offering: allocatable arm gpus instance_type ipv4_per_eni max_enis max_pods spot usd_per_hour;
    sim_eks::plan::Placing: gated_for gpus host_skew node_affinity pod_terms preferred_nodes zone_skew;
    sim_eks::plan::Plan: autoscaler base churn clients cluster creation deployments duration modes notes objectives
        parameters pod_trace question replications scenario settings steps title variants warm_up webhooks workloads;
    sim_eks::plan::PodMemory: limit_mib used_mib;
    sim_eks::plan::PodStart: image init_containers readiness stop;
    sim_eks::plan::PodStop: ends_after grace pre_stop;
    sim_eks::plan::PodTerm: anti to topology weight;
    sim_eks::plan::PodTrace: digest file first_shape rows;
    sim_eks::plan::Readiness: answers_after initial_delay period;
    sim_eks::plan::Route: destination target;
    sim_eks::plan::Rule: from_port peer to_port;
    sim_eks::plan::SecurityGroup: inbound name outbound;
    sim_eks::plan::Selection: labels namespace own_node;
    sim_eks::plan::Setting: origin path value;
    sim_eks::plan::Step: at change;
    sim_eks::plan::Subnet: cidr free name public routes zone;
    sim_eks::plan::Taint: effect key value;
    sim_eks::plan::Toleration: effect key value;
    sim_eks::plan::TracePod: arrival duration shape;
    sim_eks::plan::Variant: name plan;
    sim_eks::plan::VpcDns: hostnames support;
    sim_eks::plan::VpcLayout: access cidr family fully_private nat;
    sim_eks::plan::Webhook: deployment exempts_itself ignores_failure name port rules timeout;
    sim_eks::plan::Wishes: addons auto_mode ends_private no_default_addons parameters service_accounts vpc_is_given
        with_oidc;
    sim_eks::plan::WorkloadClient: back_off burst does interval name qps replicas selection system workers;
    sim_eks::plan::Zone: in_cluster name;
    sim_eks::probes::paths::NodesAt: group zone;
    sim_eks::probes::paths::Path: addresses decided_by family flow from nodes open opened_by round_trip_s to way;
    sim_eks::record::Balance: arrived inside left lost refused station;
    sim_eks::record::BillLine: part quantity source unit usd_per_unit what;
    sim_eks::record::ClientRecord: class verbs;
    sim_eks::record::ClosedWay: closed from nodes why;
    sim_eks::record::CreationRecord: ended failure listing tasks;
    sim_eks::record::DaemonSetLine: desired name ready;
    sim_eks::record::Fact: cause count first id last text weight;
    sim_eks::record::InterfaceRecord: address is_named leads_to subnet works zone;
    sim_eks::record::Listing: daemon_sets nodes pods services;
    sim_eks::record::NetworkMoment: access at balancer called dark endpoints_dead free_addresses interfaces nat_lives
        paths servers;
    sim_eks::record::NetworkRecord: moments;
    sim_eks::record::NodeLine: age_s group name status zone;
    sim_eks::record::PhaseRecord: begun ended what;
    sim_eks::record::PlacedClient: count failed latency_s name outage_s place succeeded way_at_end way_at_start;
    sim_eks::record::PlacementRecord: api_servers controllers etcd_leader;
    sim_eks::record::PodLine: age_s name namespace node ready status;
    sim_eks::record::Record: balances bill case clients closed_ways creation digest facts_dropped measures network
        placement places replication series timeline unfinished;
    sim_eks::record::ServiceLine: address name namespace ports;
    sim_eks::record::TaskRecord: begun ended phases state what why;
    sim_eks::record::VerbRecord: abandoned failed inside latency_s sent succeeded verb;
    sim_eks::record::WayRecord: open opened_by round_trip_s text;
    sim_eks::run::RunCosts: events pending_peak requests_peak;
    scenarios::BuiltIn: name question text title;
    scenarios::InputError: field file line problem;
    scenarios::Request: cluster scenario sets still;
    scenarios::catalogue::InstanceType: arm enis ipv4_per_eni max_pods memory_mib name size_documented
        usd_per_hour_ap_northeast_2 usd_per_hour_us_east_1 vcpu;
    scenarios::catalogue::Region: letters name passed_over;
    scenarios::eksctl::ClusterFile: cluster notes wishes;
    scenarios::pod_trace::Read: notes shapes trace;
    scenarios::source::Unreadable: line why;
    reports::Created: record replication;
    reports::Document: command findings left_out plan plan_hash program records schema seed variants;
    reports::Judgement: close estimate missed_in missed_runs objective outcome;
    reports::PathsAt: access at paths;
    reports::Style: colour width;
    reports::VariantFindings: differences findings name timeline;
    reports::Verdict: missed objectives;
    reports::Writing: log stop;
    reports::chart::Band: high low;
    reports::chart::Chart: end_s lines log marks title unit;
    reports::chart::Figure: charts name title;
    reports::chart::Line: band label values window_s;
    reports::chart::Mark: from_s kind label to_s;
}
