//! Finds rejected, failed and slow requests in scrapes.

use super::harm::{Harm, Window, slow_on_average};
use super::scrape::{DNS_RESPONSES, Labels, REJECTIONS, REQUESTS, Scrape};
use super::scrape_pairs::{Pair, by_process, kind_of, mean_requests, sum_rates};
use super::{SCRAPES, is_dns_label};
use sim_eks::objects::DefectKind;
use sim_kernel::SortedMap;

/// The histograms of latency. The second leaves out the time in queues and webhooks.
const HISTOGRAMS: [&str; 2] =
    ["apiserver_request_duration_seconds_bucket", "apiserver_request_sli_duration_seconds_bucket"];

/// Returns the harm in each of `windows`, and that since the start of each process in `latest`.
pub(super) fn harms<'s>(windows: &[Pair<'s>], latest: impl Iterator<Item = &'s Scrape>) -> Vec<Harm> {
    let mut harms = Vec::new();
    for pair in windows {
        harms.extend(harms_between(*pair, Window::Seconds(pair.seconds)));
        if !HISTOGRAMS.iter().any(|histogram| pair.last.has(histogram)) {
            harms.extend(slow_on_average(&mean_requests(&[*pair], 1.0), pair.seconds, SCRAPES));
        }
    }
    let (start, window) = (Scrape::default(), Window::SinceStart);
    harms.extend(latest.flat_map(|last| harms_between(Pair { first: &start, last, seconds: 1.0 }, window)));
    harms
}

fn harms_between(pair: Pair<'_>, window: Window) -> Vec<Harm> {
    // With a length of one second, the rates are counts.
    let pair = [Pair { seconds: 1.0, ..pair }];
    let harm_of =
        |labels: &Labels| kind_of(labels)?.harm_of(labels.get("code").parse().ok()?, labels.get("subresource"));
    let totals = sum_rates(&pair, REQUESTS, |labels| Some(kind_of(labels)?.reads_or_writes()));
    let all: f64 = totals.values().sum();
    let mut harms = rejections_by_level(&pair, all, window);
    // A whole scrape lacks that counter only if nothing was rejected, and its 429s come from a watch cache that is being
    // filled. Earlier snapshots dropped the counter, and the histograms too.
    if harms.is_empty() && !HISTOGRAMS.iter().any(|histogram| pair[0].last.has(histogram)) {
        let rejected = sum_rates(&pair, REQUESTS, |it| (harm_of(it)? == DefectKind::ApiRejections).then_some(()));
        harms.push(Harm::new(DefectKind::ApiRejections, "requests", [rejected.values().sum(), all], window, SCRAPES));
    }
    let is_error = |labels: &Labels| harm_of(labels) == Some(DefectKind::ApiErrors);
    for (subject, failed) in
        sum_rates(&pair, REQUESTS, |it| Some(kind_of(it).filter(|_| is_error(it))?.reads_or_writes()))
    {
        harms.push(Harm::new(DefectKind::ApiErrors, subject, [failed, totals[&subject]], window, SCRAPES));
    }
    for histogram in HISTOGRAMS {
        let bucket = |is_last: bool| {
            let is_counted = move |labels: &&Labels| (labels.get("le") == "+Inf") == is_last;
            sum_rates(&pair, histogram, |it| {
                Some(kind_of(Some(it).filter(is_counted)?).filter(|it| it.must_be_quick())?.reads_or_writes())
            })
        };
        let (quick, has_bound) = (bucket(false), pair[0].last.series(histogram).any(|(it, _)| it.get("le") != "+Inf"));
        for (subject, total) in bucket(true).into_iter().filter(|_| has_bound) {
            let slow = total - quick.get(&subject).unwrap_or(&0.0);
            harms.push(Harm::new(DefectKind::SlowApi, subject, [slow, total], window, SCRAPES));
        }
    }
    harms
}

/// `all` is the number of requests of all levels, which stands in if that of one level is unknown.
fn rejections_by_level(pair: &[Pair<'_>], all: f64, window: Window) -> Vec<Harm> {
    let name = |labels: &Labels, label| {
        Some(labels.get(label)).filter(|it| it.split('.').all(is_dns_label)).unwrap_or("other").to_owned()
    };
    let dispatched =
        sum_rates(pair, "apiserver_flowcontrol_dispatched_requests_total", |it| Some(name(it, "priority_level")));
    let mut by_level: SortedMap<String, Vec<(String, f64)>> = SortedMap::new();
    for ((level, schema), count) in
        sum_rates(pair, REJECTIONS, |it| Some((name(it, "priority_level"), name(it, "flow_schema"))))
    {
        by_level.entry(level).or_default().push((schema, count));
    }
    let harm = |(level, schemas): (String, Vec<(String, f64)>)| {
        let rejected: f64 = schemas.iter().map(|(_, count)| count).sum();
        let total = dispatched
            .get(&level)
            .map_or(if dispatched.is_empty() { all } else { rejected }, |served| served + rejected);
        let main = schemas.into_iter().max_by(|a, b| a.1.total_cmp(&b.1)).map(|(schema, _)| schema);
        let client = main.map(|schema| format!("the flow schema {schema}")).unwrap_or_default();
        Harm { client, ..Harm::new(DefectKind::ApiRejections, &level, [rejected, total], window, SCRAPES) }
    };
    by_level.into_iter().map(harm).collect()
}

/// Returns the queries that each CoreDNS pod answered with SERVFAIL, between its scrapes or since its start.
pub(super) fn dns_harms(scrapes: &[Scrape]) -> Vec<Harm> {
    let start = Scrape::default();
    let count = |pod: Vec<&Scrape>| {
        let total = |scrape: &Scrape| scrape.series(DNS_RESPONSES).map(|(_, count)| count).sum::<f64>();
        let by_total = |a: &&Scrape, b: &&Scrape| total(a).total_cmp(&total(b));
        let first = pod.iter().copied().min_by(by_total).filter(|_| pod.len() > 1).unwrap_or(&start);
        let pair = Pair { first, last: pod.iter().copied().max_by(by_total)?, seconds: 1.0 };
        let counts = sum_rates(&[pair], DNS_RESPONSES, |labels| Some(labels.get("rcode") == "SERVFAIL"));
        let window = if pod.len() > 1 { Window::BetweenScrapes } else { Window::SinceStart };
        Some(Harm::new(
            DefectKind::DnsFailures,
            "queries",
            [*counts.get(&true)?, counts.values().sum()],
            window,
            SCRAPES,
        ))
    };
    by_process(scrapes.iter().filter(|scrape| scrape.has(DNS_RESPONSES))).into_iter().filter_map(count).collect()
}
