// The JSON that html/replay.rs embeds. sim_eks::replay documents each field. This file is only read by the type checker.

/** The changes of a value, as milliseconds and the value from then on. */
type Track<T> = [number, T][];
type Health = "healthy" | "unhealthy" | "out-of-dns" | "down" | "gone";
type NodeStatus = "launching" | "ready" | "failed" | "not-ready" | "terminating" | "gone";
type PodStatus = "pending" | "starting" | "running" | "unready" | "lost" | "terminating" | "gone";

interface NodeState { status: NodeStatus; is_ready?: boolean; is_cordoned?: boolean }
interface PodState {
  status: PodStatus;
  is_serving?: boolean;
  is_pending?: boolean;
  wait?: string;
  message?: string;
  volume_zone?: number;
  lacks_address?: boolean;
}
interface ZoneState { status: "up" | "impaired" | "partitioned" | "power-loss"; is_shifted_away?: boolean }
interface PathState { is_open?: boolean; is_private?: boolean; nat_gateway?: number; reason?: string }
interface ApiPath { client: string | null; place: string; zone: number | null; groups: number[]; states: Track<PathState> }
interface TimelineEvent { id: number; first: number; count: number; text: string; weight: "detail" | "step" | "turn" | "outcome" }
interface Series { name: string; window_s: number; values: (number | null)[] }
type Limit =
  | { kind: "aggregated"; nodes: number; pods: number }
  | { kind: "merged-workloads" | "omitted-events" | "omitted-variants"; count: number }
  | { kind: "coarsened"; interval_ms: number }
  | { kind: "unsampled-events"; from_ms: number }
  | { kind: "omitted-worst-run"; replication: number };

interface Replay {
  run: { variant: string | null; role: "representative" | "worst" | "paired"; replication: number };
  warm_up_ms: number;
  end_ms: number;
  interval_ms: number;
  limits: Limit[];
  zones: { name: string; in_cluster: boolean; states: Track<ZoneState> }[];
  control_plane: {
    balancers: { zone: number; states: Track<Health> }[];
    servers: { zone: number; states: Track<{ status: "serving" | "starting" | "draining" | "down" | "gone"; minor: number }> }[];
    etcd_members: { states: Track<{ zone: number; role: "follower" | "leader" | "learner" | "down" }> }[];
    etcd: Track<{ has_quorum: boolean; has_leader: boolean; is_out_of_space: boolean }>;
    controllers_leader: Track<number | null>;
    scheduler_leader: Track<number | null>;
  };
  network: {
    access: Track<{ public: boolean; private: boolean; is_updating: boolean }>;
    interfaces: { zone: number; server: number; address: string; states: Track<Health> }[];
    nat_gateways: { zone: number; states: Track<{ is_up: boolean; used_by: number[] }> }[];
    paths: ApiPath[];
  };
  load_balancers: { name: string; kind: string; workloads: number[]; targets: Track<{ healthy: number[]; registered: number[] }> }[];
  databases: {
    name: string;
    kind: string;
    instances: string[];
    states: Track<{ status: "available" | "failing-over" | "reconnecting" | "down"; primary: number | null }>;
  }[];
  groups: { name: string; kind: "node-group" | "node-pool" | "fargate" }[];
  workloads: { name: string; kind: string; replicas: Track<{ desired: number; serving: number }> }[];
  services: Service[];
  pod_states: PodState[];
  is_aggregated: boolean;
  nodes: { name: string; group: number; zone: number; instance_type: string; is_spot?: boolean; states: Track<NodeState> }[];
  pods: { workload: number; number: number; states: Track<{ node?: number; state: number }> }[];
  node_counts: { group: number; zone: number; state: NodeState; counts: Track<number> }[];
  pod_counts: { workload: number; group?: number; zone?: number; state: number; counts: Track<number> }[];
  events: TimelineEvent[];
  series: Series[];
}

interface EmbeddedRun {
  label: string;
  /** The value of the metric by which the run was chosen, in words. */
  result: string | null;
  steps: { at_ms: number; until_ms: number | null; is_fault: boolean }[];
  replay: Replay;
  /** When each service did not work, for any reason. Empty in the records of earlier releases. */
  outages: { service: string; periods_ms: [number, number | null][] }[];
  /** The outage at which the run opens. */
  focus?: { service: string; text: string };
}

// What the scripts derive from it.

interface Service { name: string; workloads: number[] }
interface Run extends EmbeddedRun {
  /** Every time at which the picture changes, in order. */
  changes: number[];
  /** The services and the workloads that belong to none, the most affected first. */
  services: Service[];
  /** Whether the nodes would not fit on a screen or two. */
  isLarge: boolean;
  /** Whether the pods are so many that their marks are smaller. */
  isCrowded: boolean;
  /** Whether nodes and pods are drawn as counts by node group. The reader can change it in a large replay that is not aggregated. */
  isGrouped: boolean;
  /** The number of pods that one mark then stands for. */
  podsPerMark: number;
}

/** One node with its index, or in an aggregated replay all that are alike. */
interface NodeSet { index?: number; group: number; zone: number; state: NodeState; count: number }
/** One pod with its index, or in an aggregated replay all that are alike. */
interface PodSet { index?: number; workload: number; node?: number; group?: number; zone?: number; state: PodState; count: number }
/** A run at one instant. */
interface Frame { run: Run; replay: Replay; ms: number; nodes: NodeSet[]; pods: PodSet[] }

/** How a state is shown. Each tone has a symbol of its own. */
type Tone = "ok" | "leader" | "busy" | "warn" | "bad" | "off";
/** A component of the diagram other than a node or pod. */
interface Part {
  key: string;
  icon: "client" | "nlb" | "api" | "etcd" | "eni" | "nat" | "lb" | "database" | "path";
  zone?: number;
  name: string;
  /** The end of the name, which narrow diagrams leave out. */
  suffix?: string;
  state: string;
  tone: Tone;
  title: string;
  details: string[];
  /** The workloads whose pods are highlighted when it is selected. */
  workloads?: number[];
  path?: PathState;
}
/** What the details panel says about a selection. */
interface Description { title: string; lines: string[]; workloads?: number[] }
/** The selected item of a diagram, and the workloads that it highlights. */
interface Highlighted { key: string | null; workloads: Set<number> | null }

type Attributes = Record<string, string | number | boolean | undefined>;
interface View { tag: string; attributes: Attributes; children: (View | string)[] }
type Child = View | string | false | null | undefined | Child[];

interface DocumentEventMap {
  "ekssim:choose": CustomEvent<{ run: number }>;
  "ekssim:seek": CustomEvent<{ seconds: number; replication?: number }>;
}
