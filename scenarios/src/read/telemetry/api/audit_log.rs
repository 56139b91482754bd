//! Counts the requests in audit logs, in bounded memory. Of each event it keeps only the verb, the resource, the time,
//! the harm and the sender. A sender is named only if it is a service account or a component.

use super::harm::{Harm, SLOW_S, Window};
use super::{AUDIT_LOG, MeasuredRequests, RequestKind, ResourceSize, Scope, Verb, is_dns_label};
use serde::Deserialize;
use sim_eks::api_op::Level;
use sim_eks::objects::DefectKind;
use sim_kernel::{SortedMap, SortedSet};
use std::collections::{BTreeMap, BTreeSet};

/// The most kinds of request that are told apart. Further ones lose their resource and their sender.
const KINDS_MAX: usize = 4_000;
/// The most counts by kind and interval. Beyond it, the intervals get twice as long.
const COUNTS_MAX: usize = 300_000;
/// The shortest interval over which the peak is measured, in seconds.
const INTERVAL_MIN_S: i64 = 60;
/// The number of requests that are remembered to find repeated ones.
const SAMPLED_REQUESTS: usize = 256;
/// The weight of a list of many objects in the search for the peak. The value is an assumption.
const LIST_WEIGHT: f64 = 20.0;
/// The size of an object if no scrape gives it. The value is an assumption.
const ASSUMED_OBJECT_BYTES: f64 = 5_000.0;
/// The resources whose objects go away without a logged request, or take two requests to delete.
const UNCOUNTED_RESOURCES: [&str; 3] = ["events", "leases", "pods"];

/// The fields of an audit event that are read.
#[derive(Debug, Default)]
pub(super) struct Event {
    pub id: String,
    pub stage: String,
    pub verb: String,
    pub uri: String,
    pub user: User,
    pub addresses: Vec<String>,
    pub object: ObjectReference,
    pub status: Status,
    pub received_at: String,
    pub finished_at: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct User {
    username: String,
    groups: Vec<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct ObjectReference {
    api_group: String,
    resource: String,
    subresource: String,
    namespace: String,
    name: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Status {
    code: u16,
    message: String,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Totals {
    index: u32,
    requests: u64,
    succeeded: u64,
    /// The requests for a further page of a list.
    continued: u64,
    latency_s: f64,
    /// The requests from each address, for up to [`ADDRESSES_MAX`] of them.
    requests_by_address: SortedMap<String, u64>,
}

/// The requests from this many addresses are taken to be spread evenly over the API servers.
const ADDRESSES_MAX: usize = 32;

impl Totals {
    /// Returns how many equal processes are as concentrated as the senders, so that an idle standby does not count.
    fn processes(&self) -> Option<u32> {
        let counts = || self.requests_by_address.values().map(|count| *count as f64);
        let (sum, squares): (f64, f64) = (counts().sum(), counts().map(|count| count * count).sum());
        (1..ADDRESSES_MAX).contains(&self.requests_by_address.len()).then(|| (sum * sum / squares).round() as u32)
    }
}

/// The requests of one or more audit logs.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct AuditLog {
    totals: BTreeMap<RequestKind, Totals>,
    /// The number of requests by interval and [`Totals::index`].
    counts: BTreeMap<(i64, u32), u32>,
    /// The number of those that were rejected, failed or slow.
    harmed: BTreeMap<(i64, u32, DefectKind), u32>,
    /// The mean rates in the busiest of the merged files, which the others must not dilute.
    rates_of_busiest_file: BTreeMap<RequestKind, f64>,
    /// The hashes of the streamed lists that have started and not ended.
    open_streams: BTreeSet<u64>,
    /// How often the length of an interval has doubled.
    doublings: u32,
    /// The times of the first and the last request of each interval, in seconds since 1970.
    spans: BTreeMap<i64, [f64; 2]>,
    /// How often the requests with the lowest hashes occur. This sample does not depend on the order of the events.
    occurrences: BTreeMap<u64, u64>,
    /// The number of events, including those that are not replayed.
    pub events: u64,
    /// The number of entries that were cut off or damaged.
    pub(super) damaged: u64,
    /// Whether any event has a valid time.
    pub(super) has_valid_events: bool,
}

/// Returns the weight of a request in the search for the peak.
fn weight_of(kind: &RequestKind) -> f64 {
    if kind.scope >= Scope::Namespace { LIST_WEIGHT } else { 1.0 }
}

/// Parses a timestamp such as `2026-03-01T12:00:00.123456Z` into seconds since 1970.
fn parse_timestamp(text: &str) -> Option<f64> {
    let digits =
        text.split_once('.').map_or("", |(_, rest)| rest.split(|it: char| !it.is_ascii_digit()).next().unwrap_or(""));
    let fraction = digits.bytes().rev().fold(0.0, |sum, digit| (sum + f64::from(digit - b'0')) / 10.0);
    Some(crate::text::source::parse_time(text)? as f64 + fraction)
}

impl Event {
    /// Returns the value of a query parameter, still percent-encoded.
    fn parameter(&self, key: &str) -> Option<&str> {
        let (_, query) = self.uri.split_once('?')?;
        query.split('&').find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='))
    }

    /// Returns the FNV-1a hash of the request. A client can choose the id, so the time is part of it.
    fn hash(&self) -> u64 {
        let bytes = self.received_at.bytes().chain(self.id.bytes());
        bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
    }

    /// Returns whether the request is a watch that begins with all objects, as the informers of client-go 1.35 send it.
    fn is_streamed_list(&self) -> bool {
        self.verb == "watch" && self.parameter("sendInitialEvents") == Some("true")
    }

    /// Returns the harm that the response shows. A watch cache that is still being filled also answers 429.
    fn harm(&self, kind: &RequestKind, latency_s: f64) -> Option<DefectKind> {
        let is_starting = self.status.message.starts_with("storage is (re)initializing");
        let of_code = kind.harm_of(self.status.code, &self.object.subresource).filter(|_| !is_starting);
        of_code.or((kind.must_be_quick() && latency_s > SLOW_S).then_some(DefectKind::SlowApi))
    }

    fn kind(&self) -> Option<RequestKind> {
        let ObjectReference { api_group, resource, subresource, namespace, name } = &self.object;
        let fields = self.parameter("fieldSelector").unwrap_or_default();
        let scope = match () {
            () if !name.is_empty() => Scope::Object,
            () if fields.contains("spec.nodeName%3") || fields.contains("spec.nodeName=") => Scope::Node,
            () if !namespace.is_empty() => Scope::Namespace,
            () => Scope::Cluster,
        };
        let verb = if self.is_streamed_list() { "list" } else { &self.verb };
        let mut kind = RequestKind::new(verb, (api_group, resource, subresource), scope)?;
        let is_from_cache =
            self.is_streamed_list() || !kind.verb.is_write() && self.parameter("resourceVersion") == Some("0");
        kind.is_cached |= is_from_cache || self.parameter("dryRun").is_some();
        // The watch cache ignores the page size of such a list.
        let limit = self.parameter("limit").filter(|_| kind.scope >= Scope::Namespace && !is_from_cache);
        kind.limit = limit.and_then(|limit| limit.parse().ok()).filter(|limit| *limit > 0);
        (kind.sender, kind.level) = self.user.sender_and_level(&kind);
        Some(kind)
    }
}

impl User {
    /// Returns a name that is safe to show, and the priority level that the default flow schemas give.
    fn sender_and_level(&self, request: &RequestKind) -> (String, Level) {
        let is_election =
            request.resource == "leases" && matches!(request.verb, Verb::Get | Verb::Create | Verb::Update);
        let built_in = if is_election { Level::LeaderElection } else { Level::WorkloadHigh };
        let (sender, level) = match self.username.split(':').collect::<Vec<_>>()[..] {
            ["system", "node", ..] if ["leases", "nodes"].contains(&request.resource.as_str()) => {
                ("kubelets".into(), Level::NodeHigh)
            }
            ["system", "node", ..] => ("kubelets".into(), Level::System),
            ["system", "serviceaccount", namespace, name] if is_dns_label(namespace) && is_dns_label(name) => {
                (format!("{namespace}/{name}"), if namespace == "kube-system" { built_in } else { Level::WorkloadLow })
            }
            ["system", "serviceaccount", ..] => ("other service accounts".into(), Level::WorkloadLow),
            ["system", name @ ("kube-controller-manager" | "kube-scheduler" | "apiserver")] => (name.into(), built_in),
            ["eks", ..] => ("EKS".into(), built_in),
            _ => ("users and IAM roles".into(), Level::GlobalDefault),
        };
        (sender, if self.groups.iter().any(|group| group == "system:masters") { Level::Exempt } else { level })
    }
}

impl AuditLog {
    fn interval_s(&self) -> i64 {
        INTERVAL_MIN_S << self.doublings
    }

    pub(super) fn add_event(&mut self, event: &Event) {
        self.events += 1;
        let Some(received_at) = parse_timestamp(&event.received_at) else { return self.damaged += 1 };
        self.has_valid_events = true;
        let Some(kind) = event.kind().filter(|_| self.admit_stage(event)) else { return };
        let duration_s = parse_timestamp(&event.finished_at).map_or(0.0, |end| (end - received_at).max(0.0));
        // The end of a stream says nothing about its list.
        let latency_s = if event.is_streamed_list() { 0.0 } else { duration_s };
        let harm = event.harm(&kind, latency_s);
        let succeeded = u64::from(event.status.code < 400);
        let continued = u64::from(event.parameter("continue").is_some_and(|token| !token.is_empty()));
        // Only a pod has an address of its own. Other clients may share that of a NAT gateway, or reconnect each time.
        let address = event.addresses.first().filter(|_| kind.sender.contains('/'));
        let requests_by_address = address.into_iter().map(|address| (address.clone(), 1)).collect();
        let index = self
            .add_totals(kind, &Totals { index: 0, requests: 1, succeeded, continued, latency_s, requests_by_address });
        self.add_count(received_at as i64, index, 1);
        harm.into_iter().for_each(|harm| self.add_harmed(received_at as i64, index, harm, 1));
        // A stream that ends in the log may have begun long before it.
        if !event.is_streamed_list() || duration_s < INTERVAL_MIN_S as f64 {
            self.extend_span([received_at; 2]);
        }
        self.add_occurrences(event.hash(), 1);
    }

    /// A request can be logged at several stages. It counts at its end, and a streamed list at its start if the log has it.
    fn admit_stage(&mut self, event: &Event) -> bool {
        match event.stage.as_str() {
            "RequestReceived" => false,
            "ResponseStarted" => {
                event.is_streamed_list()
                    && self.open_streams.len() < COUNTS_MAX
                    && self.open_streams.insert(event.hash())
            }
            _ => !event.is_streamed_list() || !self.open_streams.remove(&event.hash()),
        }
    }

    fn add_harmed(&mut self, second: i64, index: u32, harm: DefectKind, count: u32) {
        let sum = self.harmed.entry((second / self.interval_s(), index, harm)).or_default();
        *sum = sum.saturating_add(count);
    }

    fn add_occurrences(&mut self, hash: u64, count: u64) {
        *self.occurrences.entry(hash).or_default() += count;
        if self.occurrences.len() > SAMPLED_REQUESTS {
            self.occurrences.pop_last();
        }
    }

    fn add_totals(&mut self, mut kind: RequestKind, added: &Totals) -> u32 {
        if self.totals.len() >= KINDS_MAX && !self.totals.contains_key(&kind) {
            kind = RequestKind { resource: "other".to_owned(), sender: "others".to_owned(), limit: None, ..kind };
        }
        let index = self.totals.len() as u32;
        let totals = self.totals.entry(kind).or_insert(Totals { index, ..Totals::default() });
        totals.requests += added.requests;
        totals.succeeded += added.succeeded;
        totals.continued += added.continued;
        totals.latency_s += added.latency_s;
        for (address, count) in added.requests_by_address.iter() {
            if totals.requests_by_address.len() < ADDRESSES_MAX {
                *totals.requests_by_address.entry(address.clone()).or_default() += count;
            }
        }
        totals.index
    }

    fn add_count(&mut self, second: i64, index: u32, count: u32) {
        let sum = self.counts.entry((second / self.interval_s(), index)).or_default();
        *sum = sum.saturating_add(count);
        while self.counts.len() > COUNTS_MAX {
            self.double_intervals();
        }
    }

    fn double_intervals(&mut self) {
        self.doublings += 1;
        for ((interval, index), count) in std::mem::take(&mut self.counts) {
            let sum = self.counts.entry((interval / 2, index)).or_default();
            *sum = sum.saturating_add(count);
        }
        for ((interval, index, harm), count) in std::mem::take(&mut self.harmed) {
            self.add_harmed(interval / 2 * self.interval_s(), index, harm, count);
        }
        std::mem::take(&mut self.spans).into_values().for_each(|span| self.extend_span(span));
    }

    fn extend_span(&mut self, [first, last]: [f64; 2]) {
        let [start, end] = self.spans.entry(first as i64 / self.interval_s()).or_insert([first, last]);
        (*start, *end) = (start.min(first), end.max(last));
    }

    /// Adds the requests of another file.
    pub fn merge(&mut self, other: AuditLog) {
        let work =
            |rates: &BTreeMap<RequestKind, f64>| rates.iter().map(|(kind, rate)| weight_of(kind) * rate).sum::<f64>();
        let rates = other.mean_rates();
        if work(&rates) > work(&self.rates_of_busiest_file) {
            self.rates_of_busiest_file = rates;
        }
        while self.doublings < other.doublings {
            self.double_intervals();
        }
        let interval_s = other.interval_s();
        let indices: BTreeMap<u32, u32> =
            other.totals.into_iter().map(|(kind, totals)| (totals.index, self.add_totals(kind, &totals))).collect();
        for ((interval, index), count) in other.counts {
            self.add_count(interval * interval_s, indices[&index], count);
        }
        for ((interval, index, harm), count) in other.harmed {
            self.add_harmed(interval * interval_s, indices[&index], harm, count);
        }
        other.spans.into_values().for_each(|span| self.extend_span(span));
        other.occurrences.into_iter().for_each(|(hash, count)| self.add_occurrences(hash, count));
        self.events += other.events;
        self.damaged += other.damaged;
        self.has_valid_events |= other.has_valid_events;
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        if self.totals.is_empty() {
            return vec!["the audit log has no completed requests other than watches, so it gives no rates".to_owned()];
        }
        if self.covered_seconds().is_none() {
            return vec!["the audit log covers less than a second, so it gives no rates".to_owned()];
        }
        let mut warnings = Vec::new();
        if self.damaged > 0 {
            let count = self.damaged;
            warnings.push(format!("{count} of the audit log's entries are cut off or damaged, and are not counted"));
        }
        let sampled: u64 = self.occurrences.values().sum();
        let percent = 100 * (sampled - self.occurrences.len() as u64) / sampled;
        if percent > 0 {
            warnings.push(format!(
                "about {percent}% of the audit log's requests repeat others, so its rates are too high. Pass files that \
                 do not overlap"
            ));
        }
        warnings
    }

    /// Returns the length of the log without its gaps, or `None` if it is shorter than a second.
    fn covered_seconds(&self) -> Option<f64> {
        // A cluster renews leases all the time, so an interval without requests is a gap between the files. A log
        // without leases was filtered, and its silences are real.
        let has_leases = self.totals.keys().any(|kind| kind.resource == "leases");
        let (mut seconds, mut previous) = (0.0, None);
        for (&interval, &[first, last]) in &self.spans {
            let adjacent = previous.filter(|(earlier, _)| !has_leases || earlier + 1 == interval);
            seconds += last - adjacent.map_or(first, |(_, end)| end);
            previous = Some((interval, last));
        }
        (seconds >= 1.0).then_some(seconds)
    }

    fn mean_rates(&self) -> BTreeMap<RequestKind, f64> {
        let Some(seconds) = self.covered_seconds() else { return BTreeMap::new() };
        self.totals.iter().map(|(kind, totals)| (kind.clone(), totals.requests as f64 / seconds)).collect()
    }

    /// Returns the harm in each interval: to each priority level that rejects, and to the reads and the writes.
    pub(super) fn harms(&self) -> Vec<Harm> {
        let kinds: SortedMap<u32, &RequestKind> = self.totals.iter().map(|(kind, it)| (it.index, kind)).collect();
        let subject = |index: u32, harm| match harm {
            DefectKind::ApiRejections => kinds[&index].level.name(),
            _ => kinds[&index].reads_or_writes(),
        };
        let mut by_sender: SortedMap<(i64, DefectKind, &str), SortedMap<&str, f64>> = SortedMap::new();
        for (&(interval, index, harm), &count) in &self.harmed {
            let senders = by_sender.entry((interval, harm, subject(index, harm))).or_default();
            *senders.entry(&kinds[&index].sender).or_default() += f64::from(count);
        }
        let harm = |((interval, harm, name), senders): ((i64, DefectKind, &str), SortedMap<&str, f64>)| {
            let counts = self.counts.range((interval, 0)..=(interval, u32::MAX));
            let total =
                counts.filter(|((_, index), _)| subject(*index, harm) == name).map(|(_, it)| f64::from(*it)).sum();
            let seconds = self.spans.get(&interval).map_or(1.0, |[first, last]| (last - first).max(1.0));
            let main = senders.iter().max_by(|a, b| a.1.total_cmp(b.1)).map_or("", |(sender, _)| sender);
            let counts = [senders.values().sum(), total];
            Harm { client: main.to_owned(), ..Harm::new(harm, name, counts, Window::Seconds(seconds), AUDIT_LOG) }
        };
        by_sender.into_iter().map(harm).collect()
    }

    /// Returns the resources of which a list took several pages.
    pub(super) fn paged_resources(&self) -> impl Iterator<Item = &str> {
        self.totals.iter().filter(|(_, it)| it.continued > 0 && it.succeeded > 0).map(|(kind, _)| &*kind.resource)
    }

    /// Returns the seconds that the log covers and its requests, or `None` if it is too short.
    pub(super) fn requests(&self) -> Option<(f64, Vec<MeasuredRequests>)> {
        let seconds = self.covered_seconds()?;
        let (interval_s, mut weights) = (self.interval_s(), vec![1.0; self.totals.len()]);
        self.totals.iter().for_each(|(kind, totals)| weights[totals.index as usize] = weight_of(kind));
        let mut work: BTreeMap<i64, f64> = BTreeMap::new();
        for (&(interval, index), &count) in &self.counts {
            *work.entry(interval).or_default() += weights[index as usize] * f64::from(count);
        }
        let busiest = work.iter().max_by(|a, b| a.1.total_cmp(b.1)).map(|(interval, _)| *interval)?;
        // A path that was only ever refused may hold anything, such as a name.
        let real: SortedSet<&String> =
            self.totals.iter().filter(|(_, it)| it.succeeded > 0).map(|(it, _)| &it.resource).collect();
        let measured = |(kind, totals): (&RequestKind, &Totals)| {
            let mean = totals.requests as f64 / seconds;
            let at_peak =
                self.counts.get(&(busiest, totals.index)).map_or(0.0, |count| f64::from(*count) / interval_s as f64);
            let resource = if real.contains(&&kind.resource) { kind.resource.clone() } else { "other".to_owned() };
            MeasuredRequests {
                kind: RequestKind { resource, ..kind.clone() },
                mean,
                peak: mean.max(at_peak).max(self.rates_of_busiest_file.get(kind).copied().unwrap_or(0.0)),
                processes: totals.processes(),
                latency_s: Some(totals.latency_s / totals.requests as f64),
            }
        };
        Some((seconds, self.totals.iter().map(measured).collect()))
    }

    /// Returns the bytes of the objects that were created and not deleted.
    pub(super) fn net_created_bytes(&self, resources: &SortedMap<String, ResourceSize>) -> f64 {
        let counted =
            self.totals.iter().filter(|(kind, _)| !kind.is_cached && !UNCOUNTED_RESOURCES.contains(&&*kind.resource));
        let bytes = counted.map(|(kind, totals)| {
            let sign = f64::from(i8::from(kind.verb == Verb::Create) - i8::from(kind.verb == Verb::Delete));
            let size = resources.get(&kind.resource).and_then(|it| it.object_bytes).unwrap_or(ASSUMED_OBJECT_BYTES);
            sign * totals.succeeded as f64 * size
        });
        bytes.sum::<f64>().max(0.0)
    }
}
