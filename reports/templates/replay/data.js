// Reads a replay: the state at an instant, and the instants that are worth showing.

/** Larger clusters open grouped by node group, because their nodes would not fit on a screen or two. */
const UNGROUPED_MAX = { nodes: 48, pods: 900 };
const FULL_SIZE_PODS_MAX = 150;
const SIZE_SAMPLES = 20;
/** A grouped diagram has about this many pod marks when the cluster is largest. */
const MARKS_MAX = 450;
/** The number of evenly spaced instants among which the opening moment is chosen. */
const OPENING_CANDIDATES = 120;

/**
 * The number of leading items that pass a test.
 * @template T
 * @param {T[]} sorted
 * @param {(item: T) => boolean} test
 */
function partitionPoint(sorted, test) {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (test(sorted[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @template T @param {Track<T>} track @param {number} ms @returns {T | undefined} */
function valueAt(track, ms) {
  return track[partitionPoint(track, (change) => change[0] <= ms) - 1]?.[1];
}

/** @template T @param {T[]} items @param {(item: T) => number} value */
function sum(items, value) {
  return items.reduce((total, item) => total + value(item), 0);
}

/** The number of nodes or pods in some sets. @param {{count: number}[]} sets */
function total(sets) {
  return sum(sets, (set) => set.count);
}

/** @template T, K @param {T[]} items @param {(item: T) => K} keyOf @returns {Map<K, T[]>} */
function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.has(key)) groups.get(key).push(item);
    else groups.set(key, [item]);
  }
  return groups;
}

/** Rounded up, so that seeking to an event includes it. @param {TimelineEvent} event */
function eventMs(event) {
  return Math.ceil(event.first / 1e6);
}

/** @param {EmbeddedRun} embedded @returns {Run} */
function prepareRun(embedded) {
  const { replay } = embedded;
  replay.events = replay.events.filter((event) => event.weight !== "detail").sort((a, b) => a.first - b.first);
  const size = peakSize(replay);
  const isLarge = size.nodes > UNGROUPED_MAX.nodes || size.pods > UNGROUPED_MAX.pods;
  return {
    ...embedded,
    isLarge,
    isCrowded: size.pods > FULL_SIZE_PODS_MAX,
    changes: changeTimes(embedded),
    services: rankedServices(embedded),
    isGrouped: replay.is_aggregated || isLarge,
    podsPerMark: roundUp(Math.max(1, size.pods / MARKS_MAX)),
  };
}

/** @param {EmbeddedRun} run */
function changeTimes({ replay, outages }) {
  const { control_plane: plane, network } = replay;
  const stateful = [
    ...[replay.zones, plane.balancers, plane.servers, plane.etcd_members, network.interfaces, network.nat_gateways],
    ...[network.paths, replay.databases, replay.nodes, replay.pods],
  ];
  /** @type {Track<unknown>[]} */
  const tracks = [
    ...[plane.etcd, plane.controllers_leader, plane.scheduler_leader, network.access],
    ...stateful.flatMap((objects) => objects.map((object) => object.states)),
    ...[...replay.node_counts, ...replay.pod_counts].map((counted) => counted.counts),
    ...replay.load_balancers.map((balancer) => balancer.targets),
    ...replay.workloads.map((workload) => workload.replicas),
  ];
  const times = new Set([0, replay.end_ms, ...replay.events.map(eventMs)]);
  for (const track of tracks) track.forEach(([ms]) => times.add(ms));
  for (const outage of outages) outage.periods_ms.flat().forEach((ms) => times.add(ms ?? replay.end_ms));
  return [...times].sort((a, b) => a - b);
}

/** @param {EmbeddedRun} run @returns {Service[]} */
function rankedServices({ replay, focus }) {
  const covered = new Set(replay.services.flatMap((service) => service.workloads));
  const withPods = new Set([...replay.pods, ...replay.pod_counts].map((pods) => pods.workload));
  const others = replay.workloads
    .map((workload, index) => ({ name: workload.name, workloads: [index] }))
    .filter((_, index) => withPods.has(index) && !covered.has(index));
  return [...replay.services, ...others]
    .map((service) => ({ service, lead: Number(service.name === focus?.service), ...impactOn(replay, service) }))
    .sort((a, b) => b.lead - a.lead || b.downMs - a.downMs || b.missingMs - a.missingMs)
    .map(({ service }) => service);
}

/** How long a service is down, and the integral of its missing fraction. @param {Replay} replay @param {Service} service */
function impactOn(replay, service) {
  const times = service.workloads.flatMap((index) => replay.workloads[index].replicas.map(([ms]) => ms)).sort((a, b) => a - b);
  const impact = { downMs: 0, missingMs: 0 };
  times.forEach((ms, index) => {
    const { desired, serving } = replicasAt(replay, service.workloads, ms);
    const span = (times[index + 1] ?? replay.end_ms) - ms;
    if (serving < desired) impact.missingMs += span * (1 - serving / desired);
    if (desired > 0 && serving === 0) impact.downMs += span;
  });
  return impact;
}

/** The most pods and EC2 nodes at evenly spaced instants. @param {Replay} replay */
function peakSize(replay) {
  const times = Array.from({ length: SIZE_SAMPLES + 1 }, (_, at) => (replay.end_ms * at) / SIZE_SAMPLES);
  /** @param {NodeSet} node */
  const isInstance = (node) => replay.groups[node.group].kind !== "fargate";
  return {
    pods: Math.max(...times.map((ms) => total(podsAt(replay, ms)))),
    nodes: Math.max(...times.map((ms) => total(nodesAt(replay, ms).filter(isInstance)))),
  };
}

/** The next of 1, 2, 5, 10, 20 and so on. @param {number} value */
function roundUp(value) {
  const magnitude = 10 ** Math.floor(Math.log10(value));
  return magnitude * ([1, 2, 5].find((factor) => factor * magnitude >= value) ?? 10);
}

/** @param {Replay} replay @param {number[]} workloads @param {number} ms */
function replicasAt(replay, workloads, ms) {
  const each = workloads.map((index) => valueAt(replay.workloads[index].replicas, ms) ?? { desired: 0, serving: 0 });
  return { desired: sum(each, (own) => own.desired), serving: sum(each, (own) => own.serving) };
}

/** @param {Replay} replay @param {number} zone @param {number} ms */
function hasPower(replay, zone, ms) {
  return valueAt(replay.zones[zone].states, ms)?.status !== "power-loss";
}

/** The services without a serving pod, and those that do not work for another reason. @param {Frame} frame */
function servicesDown({ run, replay, ms }) {
  const ongoing = run.outages.filter((outage) => outage.periods_ms.some(([from, until]) => from <= ms && ms < (until ?? Infinity)));
  const names = new Set(ongoing.map((outage) => outage.service));
  return replay.services.filter((service) => {
    const { desired, serving } = replicasAt(replay, service.workloads, ms);
    return names.has(service.name) || (desired > 0 && serving === 0);
  });
}

/** The run at a time, or at its end if it is shorter. @param {Run} run @param {number} time @returns {Frame} */
function frameAt(run, time) {
  const { replay } = run;
  const ms = Math.min(time, replay.end_ms);
  return { run, replay, ms, nodes: nodesAt(replay, ms), pods: podsAt(replay, ms) };
}

/** @param {Replay} replay @param {number} ms */
function nodesAt(replay, ms) {
  /** @type {NodeSet[]} */
  const sets = [];
  replay.nodes.forEach(({ group, zone, states }, index) => {
    const state = valueAt(states, ms);
    if (state && state.status !== "gone") sets.push({ index, group, zone, state, count: 1 });
  });
  for (const { group, zone, state, counts } of replay.node_counts) {
    const count = valueAt(counts, ms);
    if (count) sets.push({ group, zone, state, count });
  }
  return sets;
}

/** @param {Replay} replay @param {number} workload @param {number} index @returns {PodState} */
function podState(replay, workload, index) {
  const state = replay.pod_states[index];
  // DaemonSet pods tolerate an unreachable node forever, so they wait for no eviction.
  const isTied = replay.workloads[workload].kind === "daemon-set" && state.status === "lost" && state.wait !== "orphaned";
  return isTied ? { ...state, wait: "node" } : state;
}

/** @param {Replay} replay @param {number} ms */
function podsAt(replay, ms) {
  /** @type {PodSet[]} */
  const sets = [];
  replay.pods.forEach(({ workload, states }, index) => {
    const place = valueAt(states, ms);
    const state = place && podState(replay, workload, place.state);
    if (!place || !state || state.status === "gone") return;
    const host = place.node === undefined ? undefined : replay.nodes[place.node];
    sets.push({ index, workload, node: place.node, group: host?.group, zone: host?.zone, state, count: 1 });
  });
  for (const { workload, group, zone, state, counts } of replay.pod_counts) {
    const count = valueAt(counts, ms);
    if (count) sets.push({ workload, group, zone, state: podState(replay, workload, state), count });
  }
  return sets;
}

/**
 * The success rates in the current window of the series: of application requests, and of the API requests of each
 * client class, the lowest first.
 * @param {Replay} replay
 * @param {number} ms
 */
function successRates(replay, ms) {
  const rates = replay.series.flatMap(({ name, window_s: window, values }) => {
    const rate = values[Math.min(Math.floor(ms / 1000 / window), values.length - 1)];
    return typeof rate === "number" ? { name, rate } : [];
  });
  const prefix = "api.availability.";
  const api = rates.filter(({ name }) => name.startsWith(prefix)).map(({ name, rate }) => ({ client: name.slice(prefix.length), rate }));
  return { requests: rates.find(({ name }) => name === "traffic.availability")?.rate, api: api.sort((a, b) => a.rate - b.rate) };
}

/** The events up to a time. @param {Replay} replay @param {number} ms */
function eventsUntil(replay, ms) {
  return replay.events.slice(0, partitionPoint(replay.events, (event) => eventMs(event) <= ms));
}

/** @param {TimelineEvent} event */
function isKeyEvent(event) {
  return event.weight === "turn" || event.weight === "outcome";
}

/** The first and last millisecond of the longest period of the outage that the run is about. @param {Run} run */
function focusedPeriod({ outages, focus, replay }) {
  const periods = outages.find((outage) => outage.service === focus?.service)?.periods_ms ?? [];
  return periods.map(([from, until]) => [from, (until ?? replay.end_ms) - 1]).sort((a, b) => b[1] - b[0] - (a[1] - a[0])).at(0);
}

/**
 * Shortly before the middle of the longest stretch with the highest score, within the outage that the run is about.
 * The failure has spread by then, and the recovery is still to come.
 * @param {Run} run
 * @param {(frame: Frame) => number} score
 */
function peakMoment(run, score) {
  const [start, end] = focusedPeriod(run) ?? [run.replay.warm_up_ms, run.replay.end_ms];
  const even = Array.from({ length: OPENING_CANDIDATES }, (_, at) => start + ((end - start) * at) / OPENING_CANDIDATES);
  // A short incident in a long run falls between the even instants.
  const afterSteps = run.steps.flatMap((step) => [0, 10_000].map((delay) => step.at_ms + delay));
  const times = [...even, ...afterSteps].map((ms) => Math.ceil(ms / 1000) * 1000).filter((ms) => ms <= end && (!run.focus || ms >= start)).sort((a, b) => a - b);
  const scores = times.map((ms) => score(frameAt(run, ms)));
  const highest = Math.max(...scores);
  if (highest <= 0) return run.focus ? start : (run.steps[0]?.at_ms ?? start);
  /** @type {number[][]} */
  const stretches = [];
  times.forEach((ms, at) => {
    if (scores[at] !== highest) return;
    if (scores[at - 1] !== highest) stretches.push([]);
    stretches[stretches.length - 1].push(ms);
  });
  const [longest] = stretches.sort((a, b) => b.length - a.length);
  const target = longest[0] + 0.35 * (longest[longest.length - 1] - longest[0]);
  return longest.find((ms) => ms >= target) ?? longest[0];
}

/** The instants to print: before the first step, the peak, the next outcome and the end. @param {Run} run @param {number} peak */
function keyMoments(run, peak) {
  const { replay, steps } = run;
  const before = steps.length > 0 ? Math.max(0, steps[0].at_ms - 1000) : 0;
  const later = replay.events.filter((event) => eventMs(event) > peak);
  const outcome = later.find((event) => event.weight === "outcome") ?? later.find(isKeyEvent);
  // The effects of an event are certain to appear at the next regular sample.
  const recovery = outcome ? [Math.min(replay.end_ms, eventMs(outcome) + replay.interval_ms)] : [];
  return [...new Set([before, peak, ...recovery, replay.end_ms])].sort((a, b) => a - b);
}
