//! Computes rates and sizes from scrapes of the API servers.
//!
//! A load balancer sends each scrape to any server, and only counters of the same process can be subtracted. So the
//! scrapes are grouped by the start time of their process. A mean is taken from the first scrape of a process to its
//! last. At a peak, every server is as busy as the busiest was between any two scrapes.

use super::scrape::{CLOCK, Labels, REQUESTS, START_TIME, STREAMED_LISTS, Scrape};
use super::{ApiMeasurements, MeasuredRequests, RequestKind, ResourceSize, SCRAPES, Scope, ServerSize, scrape_harm};
use crate::resolve::scenario::api_load::EKS_SERVERS_MIN;
use sim_eks::api_op::Level;
use sim_kernel::{CompactSort, SortedMap};

/// The shortest time between two scrapes that gives rates, in seconds.
const WINDOW_MIN_S: f64 = 0.5;
/// The shortest time over which a peak is measured if the scrapes allow it, in seconds. The value is an assumption.
const PEAK_WINDOW_MIN_S: f64 = 10.0;
/// The metrics for the size of etcd's database, from the newest Kubernetes version to the oldest.
const ETCD_SIZE_METRICS: [&str; 3] =
    ["apiserver_storage_size_bytes", "apiserver_storage_db_total_size_in_bytes", "etcd_db_total_size_in_bytes"];

/// Two scrapes of one process.
#[derive(Clone, Copy)]
pub(super) struct Pair<'s> {
    pub first: &'s Scrape,
    pub last: &'s Scrape,
    pub seconds: f64,
}

impl<'s> Pair<'s> {
    fn of(first: &'s Scrape, last: &'s Scrape) -> Pair<'s> {
        Pair { first, last, seconds: clock(last) - clock(first) }
    }

    /// Returns whether a counter fell. The scrapes are then of different processes, whose start times were left out.
    fn has_fallen(&self) -> bool {
        self.first.series(REQUESTS).any(|(labels, count)| self.last.value(REQUESTS, labels).unwrap_or(0.0) < count)
    }

    /// Returns the time of the last scrape, in seconds since 1970. It is a few seconds early without a timestamp.
    fn end_time(&self) -> f64 {
        self.last.timestamp.unwrap_or(start_time(self.last) + clock(self.last))
    }

    /// Returns the increase per second of each series of a counter.
    fn rates(&self, metric: &'static str) -> impl Iterator<Item = (&Labels, f64)> {
        let rate = move |labels, value: f64| (value - self.first.value(metric, labels).unwrap_or(0.0)) / self.seconds;
        self.last.series(metric).map(move |(labels, value)| (labels, rate(labels, value))).filter(|(_, it)| *it > 0.0)
    }
}

/// Returns when the process started, in seconds since 1970, or 0 if the scrape does not say.
fn start_time(scrape: &Scrape) -> f64 {
    scrape.highest(START_TIME).unwrap_or(0.0)
}

/// Returns a time in seconds that is comparable between the scrapes of one process, or 0 if the scrape has none.
fn clock(scrape: &Scrape) -> f64 {
    scrape.timestamp.or(scrape.highest(CLOCK).map(|nanos| nanos / 1e9)).unwrap_or(0.0)
}

/// Sums the rates of a counter by a key that `key_of` derives from the labels.
pub(super) fn sum_rates<K: Ord>(
    pairs: &[Pair<'_>],
    metric: &'static str,
    key_of: impl Fn(&Labels) -> Option<K>,
) -> SortedMap<K, f64> {
    let mut sums = SortedMap::new();
    for (labels, rate) in pairs.iter().flat_map(|pair| pair.rates(metric)) {
        key_of(labels).into_iter().for_each(|key| *sums.entry(key).or_default() += rate);
    }
    sums
}

/// Groups scrapes by their process, each in the order in which they were taken.
pub(super) fn by_process<'s>(scrapes: impl Iterator<Item = &'s Scrape>) -> Vec<Vec<&'s Scrape>> {
    let mut by_start: SortedMap<u64, Vec<&Scrape>> = SortedMap::new();
    scrapes.for_each(|scrape| by_start.entry(start_time(scrape).to_bits()).or_default().push(scrape));
    let mut processes = Vec::new();
    for mut all in by_start.into_values() {
        all.compact_sort_by(|a, b| clock(a).total_cmp(&clock(b)));
        processes.extend(all.chunk_by(|a, b| !Pair::of(a, b).has_fallen()).map(<[_]>::to_vec));
    }
    processes
}

/// Returns the windows in which a process may have had its peak. A longer one is a mean of some of them.
fn windows<'s>(scrapes: &[&'s Scrape]) -> Vec<Pair<'s>> {
    let whole = Pair::of(scrapes[0], scrapes[scrapes.len() - 1]);
    let mut windows = Vec::from_iter((WINDOW_MIN_S..PEAK_WINDOW_MIN_S).contains(&whole.seconds).then_some(whole));
    for (index, first) in scrapes.iter().enumerate() {
        let later = scrapes[index + 1..].iter().map(|last| Pair::of(first, last));
        let mut long_enough = later.filter(|pair| pair.seconds >= PEAK_WINDOW_MIN_S).peekable();
        let shortest_s = long_enough.peek().map_or(0.0, |pair| pair.seconds);
        windows.extend(long_enough.take_while(|pair| pair.seconds < shortest_s + PEAK_WINDOW_MIN_S));
    }
    windows
}

pub(super) fn measure(all_scrapes: &[Scrape]) -> ApiMeasurements {
    let mut measured = ApiMeasurements::default();
    let scrapes: Vec<&Scrape> = all_scrapes.iter().filter(|scrape| scrape.has(REQUESTS)).collect();
    let processes = by_process(scrapes.iter().copied());
    let pairs = processes.iter().map(|all| Pair::of(all[0], all[all.len() - 1]));
    let (all_pairs, unpaired): (Vec<Pair<'_>>, Vec<Pair<'_>>) = pairs.partition(|pair| pair.seconds >= WINDOW_MIN_S);
    let windows: Vec<Pair<'_>> = processes.iter().flat_map(|all| windows(all)).collect();
    measured.harms = scrape_harm::harms(&windows, processes.iter().map(|all| all[all.len() - 1]));
    measured.harms.extend(scrape_harm::dns_harms(all_scrapes));
    // A process that was last seen before another started may have been replaced by it, so their rates do not add up.
    let running_at = |time: f64| {
        let is_running =
            |pair: &&Pair<'_>| (start_time(pair.last)..=pair.end_time().max(start_time(pair.last))).contains(&time);
        Vec::from_iter(all_pairs.iter().filter(is_running).copied())
    };
    let starts = || all_pairs.iter().map(|pair| start_time(pair.last));
    let pairs = running_at(starts().fold(0.0, f64::max));
    let Some(latest) = pairs.first().or(unpaired.first()).map(|pair| pair.last) else { return measured };

    let builds: Vec<&str> = latest.series("kubernetes_build_info").map(|(it, _)| it.get("git_version")).collect();
    let is_eks = builds.iter().all(|version| version.contains("-eks-"));
    // A process with one scrape may have been replaced by another, so only those with two are sure to run together.
    let together = starts().map(|start| running_at(start).len()).max().unwrap_or(0);
    let servers = together.max(if is_eks { EKS_SERVERS_MIN } else { 1 });
    let used_cores: f64 = sum_rates(&pairs, "process_cpu_seconds_total", |_| Some(())).values().sum();
    let seats: f64 = latest.series("apiserver_flowcontrol_nominal_limit_seats").map(|(_, seats)| seats).sum();
    measured.server = ServerSize {
        count: (!is_eks || servers > EKS_SERVERS_MIN).then_some(servers),
        cores: latest.highest("go_sched_gomaxprocs_threads"),
        seats: (seats > 0.0).then_some(seats),
        used_cores: (used_cores > 0.0).then(|| used_cores / pairs.len() as f64),
        memory_bytes: latest.highest("process_resident_memory_bytes"),
    };
    measured.etcd_bytes = scrapes.iter().copied().filter_map(etcd_bytes).reduce(f64::max);
    measured.etcd_live_bytes =
        scrapes.iter().filter_map(|it| it.highest(super::scrape::ETCD_LIVE_BYTES)).reduce(f64::max);
    measured.resources = resource_sizes(latest, &pairs);
    let Some(longest) = pairs.iter().max_by(|a, b| a.seconds.total_cmp(&b.seconds)) else {
        measured.warnings.push(no_pair_warning(&scrapes, &unpaired).to_owned());
        return measured;
    };
    if pairs.len() < servers {
        measured.warnings.push(format!(
            "only {} of {servers} API servers has two scrapes, so the other is assumed to be as busy. Scrape several times",
            pairs.len()
        ));
    }
    if all_pairs.iter().any(|pair| start_time(pair.last) == 0.0) {
        measured.warnings.push(format!(
            "scrapes without {START_TIME} may be of different API servers, so their rates may be wrong. Keep all lines of /metrics"
        ));
    }
    measured.source = Some((SCRAPES, longest.seconds));
    measured.requests = requests(&pairs, &windows, servers as f64);
    measured.etcd_growth = etcd_growth(longest, &measured.resources).map(|growth| (growth, longest.seconds));
    measured
}

fn no_pair_warning(scrapes: &[&Scrape], processes: &[Pair<'_>]) -> &'static str {
    match () {
        () if scrapes.len() == 1 => "one scrape gives no rates. Take another a few minutes later",
        () if (1..scrapes.len()).contains(&scrapes.iter().filter(|scrape| start_time(scrape) == 0.0).count()) => {
            "a scrape is cut off, so the scrapes give no rates. Keep all lines of /metrics"
        }
        () if processes.len() == scrapes.len() => {
            "the scrapes come from different API servers, so they give no rates. Scrape several times, a minute apart"
        }
        () if scrapes.iter().all(|scrape| clock(scrape) == 0.0) => {
            "the scrapes do not say when they were taken, so they give no rates. Keep all lines of /metrics"
        }
        () => "the scrapes were taken at the same time, so they give no rates. Take another a few minutes later",
    }
}

/// Classifies the requests of a series.
pub(super) fn kind_of(labels: &Labels) -> Option<RequestKind> {
    let resource = (labels.get("group"), labels.get("resource"), labels.get("subresource"));
    let kind = RequestKind::new(labels.get("verb"), resource, Scope::of_label(labels.get("scope")))?;
    Some(RequestKind { is_cached: kind.is_cached || !labels.get("dry_run").is_empty(), ..kind })
}

/// Sums the rates of each kind of request. A streamed list is a watch that begins with a list from the cache.
fn request_rates(pairs: &[Pair<'_>]) -> SortedMap<RequestKind, f64> {
    let streamed = |labels: &Labels| {
        let scope = Scope::of_label(labels.get("scope"));
        Some(RequestKind {
            is_cached: true,
            ..RequestKind::new("LIST", (labels.get("group"), labels.get("resource"), ""), scope)?
        })
    };
    let mut rates = sum_rates(pairs, REQUESTS, kind_of);
    for (kind, rate) in sum_rates(pairs, STREAMED_LISTS, streamed) {
        *rates.entry(kind).or_default() += rate;
    }
    rates
}

/// Returns the requests of `pairs` with their mean latency and without a peak, if there were `servers` such processes.
pub(super) fn mean_requests(pairs: &[Pair<'_>], servers: f64) -> Vec<MeasuredRequests> {
    let seconds = sum_rates(pairs, "apiserver_request_duration_seconds_sum", kind_of);
    let counts = sum_rates(pairs, "apiserver_request_duration_seconds_count", kind_of);
    let measured = |(kind, rate): (RequestKind, f64)| MeasuredRequests {
        processes: None,
        latency_s: seconds.get(&kind).zip(counts.get(&kind)).map(|(seconds, count)| seconds / count),
        kind,
        mean: rate * servers / pairs.len() as f64,
        peak: 0.0,
    };
    request_rates(pairs).into_iter().map(measured).collect()
}

fn requests(pairs: &[Pair<'_>], windows: &[Pair<'_>], servers: f64) -> Vec<MeasuredRequests> {
    let mut all: SortedMap<RequestKind, MeasuredRequests> =
        mean_requests(pairs, servers).into_iter().map(|it| (it.kind.clone(), it)).collect();
    for (kind, rate) in windows.iter().flat_map(|window| request_rates(&[*window])) {
        let known = all.entry(kind.clone()).or_insert(MeasuredRequests {
            kind,
            mean: 0.0,
            peak: 0.0,
            latency_s: None,
            processes: None,
        });
        known.peak = known.peak.max(rate * servers);
    }
    // No label ties a request to its priority level, so all but heartbeats go to the busiest level.
    let level_of = |labels: &Labels| {
        let levels = [Level::System, Level::WorkloadHigh, Level::WorkloadLow, Level::GlobalDefault];
        levels.into_iter().find(|level| level.name() == labels.get("priority_level"))
    };
    let dispatched =
        windows.iter().flat_map(|it| sum_rates(&[*it], "apiserver_flowcontrol_dispatched_requests_total", level_of));
    let busiest = dispatched.max_by(|a, b| a.1.total_cmp(&b.1)).map_or(Level::WorkloadLow, |(level, _)| level);
    let with_level = |it: MeasuredRequests| MeasuredRequests {
        peak: it.peak.max(it.mean),
        kind: RequestKind {
            level: if it.kind.level == Level::WorkloadLow { busiest } else { it.kind.level },
            ..it.kind
        },
        ..it
    };
    all.into_values().map(with_level).collect()
}

fn object_counts(scrape: &Scrape) -> SortedMap<String, f64> {
    let mut counts = SortedMap::new();
    for (labels, count) in scrape.series("apiserver_storage_objects").chain(scrape.series("apiserver_resource_objects"))
    {
        let highest: &mut f64 = counts.entry(labels.resource()).or_default();
        *highest = highest.max(count);
    }
    counts
}

fn resource_sizes(latest: &Scrape, pairs: &[Pair<'_>]) -> SortedMap<String, ResourceSize> {
    let by_resource = |metric, is_counted: &dyn Fn(&Labels) -> bool| {
        sum_rates(pairs, metric, |labels| is_counted(labels).then(|| labels.resource()))
    };
    let all = |metric| by_resource(metric, &|_| true);
    let is_write = |labels: &Labels| {
        ["POST", "PUT", "PATCH", "APPLY"].contains(&labels.get("verb"))
            && ["", "status"].contains(&labels.get("subresource"))
    };
    let is_get = |labels: &Labels| labels.get("verb") == "GET" && labels.get("subresource").is_empty();
    let is_list_of =
        |labels: &Labels, is_one: bool| labels.get("verb") == "LIST" && (labels.get("scope") == "resource") == is_one;
    let responses = |is_counted: &dyn Fn(&Labels) -> bool| {
        ["apiserver_response_sizes_sum", "apiserver_response_sizes_count"].map(|metric| by_resource(metric, is_counted))
    };
    let events = ["apiserver_watch_events_sizes_sum", "apiserver_watch_events_sizes_count"].map(all);
    // A response to a GET may be a short error, so it is the last resort.
    let object_bytes = [responses(&is_write), events, responses(&is_get)];
    let returned =
        ["apiserver_cache_list_returned_objects_total", "apiserver_storage_list_returned_objects_total"].map(all);
    let (lists, single_lists) =
        (by_resource(REQUESTS, &|it| is_list_of(it, false)), by_resource(REQUESTS, &|it| is_list_of(it, true)));
    let (sent, writes) = (all("apiserver_watch_events_total"), all("apiserver_watch_cache_events_received_total"));
    let estimates: SortedMap<String, f64> = latest
        .series("apiserver_resource_size_estimate_bytes")
        .map(|(labels, bytes)| (labels.resource(), bytes))
        .collect();

    let counts = object_counts(latest);
    let size_of = |name: &String| {
        let ratio = |[sums, counts]: &[SortedMap<String, f64>; 2]| Some(sums.get(name)? / counts.get(name)?);
        let listed: f64 = returned.iter().filter_map(|objects| objects.get(name)).sum();
        let listed = listed - single_lists.get(name).unwrap_or(&0.0);
        // The API server counts objects once a minute, and reports 0 until then.
        let objects = counts.get(name).copied().filter(|count| *count > 0.0);
        let stored_bytes = estimates.get(name).copied().filter(|bytes| *bytes > 0.0);
        ResourceSize {
            objects,
            object_bytes: (stored_bytes.zip(objects).map(|(bytes, objects)| bytes / objects))
                .or_else(|| object_bytes.iter().find_map(ratio)),
            list_length: lists.get(name).map(|lists| listed / lists).filter(|length| *length > 0.0),
            watchers: writes.get(name).map(|writes| sent.get(name).unwrap_or(&0.0) / writes),
            has_pages: false,
        }
    };
    counts.keys().chain(all(REQUESTS).keys()).map(|name| (name.clone(), size_of(name))).collect()
}

fn etcd_bytes(scrape: &Scrape) -> Option<f64> {
    ETCD_SIZE_METRICS.iter().find_map(|metric| scrape.highest(metric))
}

/// Returns the growth of etcd in bytes per second. New objects fill the free pages of the file before it grows, so
/// they count too.
fn etcd_growth(pair: &Pair<'_>, resources: &SortedMap<String, ResourceSize>) -> Option<f64> {
    let (before, after) = (object_counts(pair.first), object_counts(pair.last));
    let added_bytes = |(name, count): (&String, &f64)| {
        let earlier = before.get(name).filter(|count| **count > 0.0 && name != "events")?;
        Some((count - earlier) * resources.get(name)?.object_bytes?)
    };
    let file_bytes = etcd_bytes(pair.last)? - etcd_bytes(pair.first)?;
    Some(file_bytes.max(after.iter().filter_map(added_bytes).sum()).max(0.0) / pair.seconds)
}
