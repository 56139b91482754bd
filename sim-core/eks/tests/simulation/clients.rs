//! API clients and their dependencies: authentication, webhooks, informers and retries.

use crate::harness::{
    self, TestScenario, at_minute, base_scenario, failure_count, find_timeline_event, metric_value, request_stats,
};
use sim_eks::plan::{
    Change, Selection, StsFailureMode, Webhook, WebhookFailureMode, WebhookRules, WorkloadCall, WorkloadClient, ZoneId,
};
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

fn with_sts_fault(scenario: TestScenario, failure_mode: StsFailureMode, minutes: u64) -> TestScenario {
    scenario.at(10, Change::StsTrouble { trouble: failure_mode, lasts: Some(SimDuration::from_mins(minutes)) })
}

/// An API server caches a verified token for 120 s, the default of `--authentication-token-webhook-cache-ttl`. Within
/// two minutes of the start of an STS outage, kubelets in all zones are therefore rejected. The controllers are
/// unaffected, because their credentials are verified by signature and not through STS.
#[test]
fn sts_outage_rejects_every_kubelet_once_its_cached_token_expires() {
    let record = with_sts_fault(base_scenario(60).with_external_clients(), StsFailureMode::Refuses, 20)
        .with_duration_minutes(45)
        .run_to_end();
    let refused = find_timeline_event(&record, "request/failed kubelet 401").expect("kubelets are refused");
    assert!(
        refused.first.saturating_since(at_minute(10)).as_secs_f64() < 20.0,
        "the first rejection is within 20 s: {refused:?}"
    );
    assert_eq!(metric_value(&record, "nodes.not_ready"), 60.0);
    let last = metric_value(&record, "nodes.last_not_ready");
    assert!((120.0..=190.0).contains(&last), "120 s of cache TTL, 50 s of grace: {last}");
    assert_eq!(metric_value(&record, "pods.evicted"), 0.0, "all zones are affected, so no pod is evicted");
    assert_eq!(metric_value(&record, "api.availability.controllers"), 1.0);
    let gets = request_stats(&record, "admin", "get");
    let fraction = failure_count(gets, "401") as f64 / gets.sent as f64;
    assert!((fraction - 20.0 / 40.0).abs() < 0.06, "each command has an uncached token: {fraction}");
    let recovered: Vec<_> = record.timeline.iter().filter(|event| event.text.contains("is Ready again")).collect();
    assert!(recovered.iter().all(|event| event.first >= at_minute(30)), "{recovered:?}");
    assert_eq!(recovered.iter().map(|event| event.count).sum::<u64>(), 60, "all nodes become Ready again");
}

/// The API server's authentication cache is keyed by token. A kubelet that renews its token during an STS outage misses
/// the cache and is rejected, however long the cache TTL is.
#[test]
#[ignore = "slow"]
fn longer_token_cache_ttl_helps_only_until_token_renewal() {
    let long = with_sts_fault(base_scenario(300), StsFailureMode::Refuses, 7)
        .with_duration_minutes(30)
        .set("authentication.cache_ttl", "1d");
    let fraction = metric_value(&long.run_to_end(), "nodes.not_ready") / 300.0;
    let expected = (7.0 * 60.0 - 50.0) / (14.0 * 60.0);
    assert!((fraction - expected).abs() < 0.08, "{fraction} against {expected}: renewed early enough to be NotReady");
    let uncached = long.set("authentication.token_renewal", "15m").set("authentication.cache_ttl", "1s");
    assert_eq!(metric_value(&uncached.run_to_end(), "nodes.not_ready"), 300.0);
}

#[test]
fn hanging_sts_causes_timeouts_but_slow_sts_only_adds_latency() {
    let silent = with_sts_fault(base_scenario(60).with_external_clients(), StsFailureMode::Silent, 10)
        .with_duration_minutes(30)
        .run_to_end();
    let renewals = request_stats(&silent, "kubelet", "renew node lease");
    assert!(
        failure_count(renewals, "timed out") > 0 && failure_count(renewals, "401") == 0,
        "the client times out after 10 s, the webhook after 30 s"
    );
    assert!(failure_count(request_stats(&silent, "admin", "get"), "401") > 0, "kubectl waits for the webhook's 30 s");
    let slow = StsFailureMode::Slow(SimDuration::from_secs(2));
    let record =
        with_sts_fault(base_scenario(60).with_external_clients(), slow, 10).with_duration_minutes(30).run_to_end();
    assert_eq!(metric_value(&record, "api.availability"), 1.0);
    assert_eq!(metric_value(&record, "nodes.not_ready"), 0.0);
    assert!(metric_value(&record, "api.latency.p99.admin") > 2.0);
}

/// An informer's watch ends after 300 to 600 s, and the informer resumes from the last resource version. Source:
/// client-go, tools/cache/reflector.go.
#[test]
fn kubelets_resume_watches_every_five_to_ten_minutes_without_relisting() {
    let record = base_scenario(300).run_to_end();
    let watches = request_stats(&record, "kubelet", "watch");
    let expected = 300.0 * 55.0 * 60.0 / 450.0;
    assert!((watches.sent as f64 / expected - 1.0).abs() < 0.05, "{} against {expected}", watches.sent);
    assert!(kubelet_relist_count(&record) == 0 && watches.failed.is_empty(), "{watches:?}");
}

fn kubelet_relist_count(record: &sim_eks::Record) -> u64 {
    let kubelets = record.clients.iter().find(|client| client.class == "kubelet").expect("kubelets");
    kubelets.verbs.iter().find(|verb| verb.verb == "list for informers").map_or(0, |verb| verb.succeeded)
}

/// After a connection reset, a client connects to another API server. The client resumes its watches if that server's
/// watch cache still has the client's resource version. The client relists if the version is too old, or if the
/// connection ended with an HTTP/2 health check timeout.
#[test]
fn kubelets_resume_after_a_reset_but_relist_after_a_timeout_or_an_expired_revision() {
    let server_loss = base_scenario(300)
        .pin_control_plane("a,b", "c", "b")
        .with_duration_minutes(30)
        .set("node_lifecycle.grace_period", "10m");
    let server_loss = server_loss.at(10, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: None });
    let reset = server_loss.clone().set("connection.read_idle", "10m").set("watch_cache.window_min", "10000");
    assert!(
        find_timeline_event(&reset.run_to_end(), "connection/reset kubelet").expect("by the health check").count > 100
    );
    assert_eq!(kubelet_relist_count(&reset.run_to_end()), 0);
    let short_history =
        kubelet_relist_count(&reset.set("watch_cache.window_min", "1").set("watch_cache.window_max", "1").run_to_end());
    let timed_out = kubelet_relist_count(
        &server_loss.set("watch_cache.window_min", "10000").set("nlb.reset_unhealthy_flows", "false").run_to_end(),
    );
    for relisted in [short_history, timed_out] {
        assert!((110..=190).contains(&relisted), "about half of 300 were on the dead server: {relisted}");
    }
}

/// A restarted API server has an empty watch history, so its clients cannot resume their watches and must relist.
#[test]
fn restarted_server_forces_its_watchers_to_relist() {
    let restart_both_servers = |seconds| {
        let duration = Some(SimDuration::from_secs(seconds));
        let scenario = base_scenario(90)
            .pin_control_plane("a,b", "c", "b")
            .with_duration_minutes(30)
            .set("watch_cache.window_min", "10000");
        let scenario = scenario.set("api_server.start_time", "1s").set("informer.bookmark_period", "0s");
        let scenario = scenario.at(10, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: duration });
        scenario.at(10, Change::ApiServerLoss { zone: Some(ZoneId(1)), lasts: duration })
    };
    let restarted = restart_both_servers(10).run_to_end();
    assert!(
        find_timeline_event(&restarted, "connection/reset kubelet").is_some(),
        "both servers restart without their connections"
    );
    assert_eq!(kubelet_relist_count(&restarted), 90);
}

/// A new controller leader becomes active only after its informers have finished their initial LISTs. Larger objects
/// therefore delay the failover.
#[test]
fn new_leader_becomes_active_after_its_initial_lists() {
    let scenario = base_scenario(30)
        .pin_control_plane("a,b", "c", "a")
        .without_jitter()
        .with_duration_minutes(12)
        .set("leader_election.informer_sync", "0s");
    let scenario = scenario.at(6, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: None });
    let failover = |bytes: &str| {
        let record = scenario.clone().set("object_bytes.pod", bytes).run_to_end();
        assert_eq!(request_stats(&record, "controllers", "list for informers").succeeded, 3, "three components");
        metric_value(&record, "controllers.failover")
    };
    // Three components each list 363 objects of 1.5 MB, or 545 MB. The LISTs run in parallel on four cores. Each
    // response is encoded at 600 MB/s and compressed at 300 MB/s.
    let extra = failover("1500000") - failover("100");
    assert!((extra - 545.0 / 600.0 - 545.0 / 300.0).abs() < 0.1, "{extra}");
}

/// From Kubernetes 1.35, informers get their initial objects as a stream. The API server holds only one object in
/// memory at a time, and does not compress the stream. Source: kubernetes/website, feature gate WatchListClient.
#[test]
fn streaming_lists_use_almost_no_server_memory_since_1_35() {
    let run_failover = |minor, bytes: &str| {
        let mut scenario = base_scenario(30)
            .pin_control_plane("a,b", "c", "a")
            .without_jitter()
            .with_duration_minutes(12)
            .set("leader_election.informer_sync", "0s");
        scenario.plan.cluster.version.minor = minor;
        scenario
            .set("object_bytes.pod", bytes)
            .set("api_server.cache_memory_factor", "0")
            .at(6, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: None })
            .run_to_end()
    };
    let memory = [34, 35].map(|minor| metric_value(&run_failover(minor, "1500000"), "limit.api_server.memory"));
    assert!(memory[0] > 0.05 && memory[1] < 0.001, "a LIST of 545 MB: {memory:?}");
    let extra = metric_value(&run_failover(35, "1500000"), "controllers.failover")
        - metric_value(&run_failover(35, "100"), "controllers.failover");
    assert!((extra - 545.0 / 600.0).abs() < 0.1, "encoded, and not compressed: {extra}");
}

/// The API client `submitter` only generates pod churn, and represents no real user. Faults therefore do not affect
/// this client, and `api.availability` excludes its requests.
#[test]
fn churn_client_survives_zone_outage_and_is_excluded_from_api_availability() {
    let mut churned =
        base_scenario(30).pin_control_plane("b,c", "b", "b").with_duration_minutes(30).with_zone_a_outage();
    churned.plan.churn = 4.0;
    let record = churned.run_to_end();
    let availability = metric_value(&record, "api.availability.submitter");
    assert!(availability > 0.98, "zone a is down for half an hour: {availability}");
    let user_verbs =
        record.clients.iter().filter(|client| client.class != "submitter").flat_map(|client| &client.verbs);
    let (succeeded, errors) = user_verbs.fold((0, 0), |(succeeded, errors), verb| {
        (
            succeeded + verb.succeeded,
            errors
                + verb
                    .failed
                    .iter()
                    .filter(|(name, _)| !name.starts_with("withheld"))
                    .map(|(_, count)| count)
                    .sum::<u64>(),
        )
    });
    assert!(errors > 0);
    assert_eq!(metric_value(&record, "api.attempt_success"), succeeded as f64 / (succeeded + errors) as f64);
}

fn operator_client(call: WorkloadCall, workers: u32, qps: u64) -> WorkloadClient {
    let (name, interval) = ("operator".to_owned(), SimDuration::ZERO);
    WorkloadClient {
        name,
        replicas: Some(1),
        workers,
        does: call,
        interval,
        qps,
        burst: 2 * qps,
        back_off: true,
        system: false,
        selection: Default::default(),
    }
}

fn with_in_cluster_client(mut scenario: TestScenario, workload: WorkloadClient) -> TestScenario {
    scenario.plan.workloads.push(workload);
    scenario
}

/// client-go's default rate limit is 5 requests per second, with a burst of 10.
#[test]
fn in_cluster_client_sends_at_its_rate_limit() {
    let sent = |qps| {
        let record = with_in_cluster_client(base_scenario(3), operator_client(WorkloadCall::Get, 4, qps))
            .with_duration_minutes(15)
            .run_to_end();
        assert_eq!(metric_value(&record, "api.availability.workload"), 1.0);
        request_stats(&record, "workload", "get").sent as f64
    };
    assert!((sent(5) / (5.0 * 600.0) - 1.0).abs() < 0.01, "{}", sent(5));
    assert!((sent(50) / (50.0 * 600.0) - 1.0).abs() < 0.01, "{}", sent(50));
}

#[test]
fn node_agents_list_periodically_and_on_restart_until_their_node_fails() {
    let agents = WorkloadClient {
        name: "agents".to_owned(),
        replicas: None,
        interval: SimDuration::from_mins(10),
        ..operator_client(WorkloadCall::List, 1, 5)
    };
    let baseline = with_in_cluster_client(base_scenario(60), agents.clone()).with_duration_minutes(35);
    let sent = |scenario: &TestScenario| request_stats(&scenario.run_to_end(), "workload", "list pods").sent;
    assert_eq!(sent(&baseline), 60 * 3);
    let restarted = sent(&baseline.clone().at(20, Change::RestartWorkload { workload: 0 }));
    assert!((200..=220).contains(&restarted), "1.5 intervals before, then at minutes 20 and 30: {restarted}");
    let lost = baseline.clone().at(10, Change::NodeLoss { zone: ZoneId(0), share: 1.0, lasts: None });
    let lost = sent(&lost.set("node_group.replace_instances", "false"));
    assert!((125..=135).contains(&lost), "20 agents of 60 end at minute 10 with their nodes: {lost}");
    let watching = WorkloadClient { does: WorkloadCall::Watch, ..agents };
    let record = with_in_cluster_client(base_scenario(60), watching)
        .with_duration_minutes(35)
        .at(20, Change::RestartWorkload { workload: 0 })
        .run_to_end();
    assert_eq!(request_stats(&record, "workload", "list pods for an informer").sent, 60, "once, at the restart");
}

#[test]
fn in_cluster_client_does_not_run_before_the_step_that_deploys_it() {
    let client = operator_client(WorkloadCall::Get, 1, 5);
    let client = WorkloadClient { interval: SimDuration::from_secs(10), ..client };
    let sent = |scenario: TestScenario| {
        request_stats(&scenario.with_duration_minutes(20).run_to_end(), "workload", "get").sent
    };
    let (always, deployed) = (
        sent(with_in_cluster_client(base_scenario(6), client.clone())),
        sent(with_in_cluster_client(base_scenario(6), client).at(15, Change::StartWorkload { workload: 0 })),
    );
    assert!(deployed * 3 <= always && deployed * 5 >= always, "5 of 20 minutes: {deployed} of {always}");
}

/// A LIST response contains only the selected pods. The watch cache looks up pods by node or namespace in an index, but
/// has to check a label selector against every pod. The API Priority and Fairness seats of a LIST depend on the total
/// number of pods, regardless of the selector.
#[test]
fn list_selector_reduces_cpu_time_but_not_apf_seats() {
    let median = |selection: Selection, parameter: &str, value: &str| {
        let lister = WorkloadClient {
            selection,
            interval: SimDuration::from_secs(10),
            ..operator_client(WorkloadCall::List, 1, 5)
        };
        let mut listed = with_in_cluster_client(base_scenario(30), lister)
            .without_jitter()
            .with_duration_minutes(10)
            .set("object_bytes.pod", "1000000");
        listed.plan.deployments[0].replicas = 180;
        let mut other = harness::deployment("other", 20);
        (other.namespace, other.control.labels) = ("shop".to_owned(), BTreeMap::from([other_app_label()]));
        listed.plan.deployments.push(other);
        let record = listed.set(parameter, value).run_to_end();
        request_stats(&record, "workload", "list pods").latency_s.expect("they succeed")[1]
    };
    let all = Selection::default();
    let shop = Selection { namespace: Some("shop".to_owned()), ..Selection::default() };
    let labelled = Selection { labels: BTreeMap::from([other_app_label()]), ..Selection::default() };
    let own_node = Selection { own_node: true, ..Selection::default() };
    let plain = |selection: &Selection| median(selection.clone(), "api_server.list_skip_cpu", "0s");
    // A megabyte takes 5 ms to encode and 3.3 ms to compress.
    let (all_pods, one_namespace) = (plain(&all), plain(&shop));
    assert!(
        (all_pods - one_namespace - 210.0 / 120.0).abs() < 0.1,
        "230 pods with kube-proxy's, and 20: {all_pods} and {one_namespace}"
    );
    assert!((plain(&labelled) - one_namespace).abs() < 0.01 && plain(&own_node) < one_namespace);
    let skipping = |selection: Selection| median(selection, "api_server.list_skip_cpu", "1ms");
    assert!((skipping(labelled) - one_namespace - 0.21).abs() < 0.01, "210 pods are examined and skipped");
    assert!((skipping(shop.clone()) - one_namespace).abs() < 0.01, "no pod is examined and skipped");
    let seats = |selection: Selection, bytes: &str| {
        let lister =
            WorkloadClient { selection, interval: SimDuration::ZERO, ..operator_client(WorkloadCall::List, 1, 1000) };
        let record = with_in_cluster_client(base_scenario(30), lister)
            .without_jitter()
            .with_duration_minutes(10)
            .set("flow_control.list_bytes_per_seat", bytes)
            .run_to_end();
        metric_value(&record, "limit.api_server.seats")
    };
    let none = Selection { namespace: Some("shop".to_owned()), ..Selection::default() };
    assert!(seats(none.clone(), "100000") > 5.0 * seats(none, "1000000000"), "ten seats for an empty response");
}

fn other_app_label() -> (String, String) {
    ("app".to_owned(), "other".to_owned())
}

/// Returns a scenario with an admission webhook. A separate Deployment with two pods serves the webhook.
fn webhook_scenario(rules: WebhookRules, ignores_failure: bool) -> TestScenario {
    let mut scenario = base_scenario(6).with_duration_minutes(60).set("node_group.replace_instances", "false");
    scenario.plan.deployments[0].replicas = 20;
    scenario.plan.deployments.push(harness::deployment("guard", 2));
    let timeout = SimDuration::from_secs(10);
    let name = "guard".to_owned();
    let webhook =
        Webhook { name, rules, deployment: Some(1), port: 443, exempts_itself: false, timeout, ignores_failure };
    scenario.plan.webhooks.push(webhook);
    scenario
}

/// While the webhook hangs, `failurePolicy: Fail` blocks pod creation. `failurePolicy: Ignore` only delays pod creation
/// by the webhook's timeout.
#[test]
fn hanging_webhook_blocks_or_delays_only_matching_writes() {
    let scaled = |ignores_failure| {
        let silent = WebhookFailureMode::Silent;
        let duration = Some(SimDuration::from_mins(20));
        webhook_scenario(WebhookRules::Pods, ignores_failure)
            .at(10, Change::WebhookTrouble { webhook: 0, trouble: silent, lasts: duration })
            .at(15, Change::ScaleDeployment { deployment: 0, replicas: 30 })
            .run_to_end()
    };
    let creation_stats = |record: &sim_eks::Record| {
        let creations = request_stats(record, "controllers", "create pod");
        (creations.succeeded, failure_count(creations, "webhook failed"), creations.latency_s.expect("some succeed"))
    };
    let (created, refused, _) = creation_stats(&scaled(false));
    // Each attempt takes the webhook's timeout of 10 s plus a backoff of 5 ms x 2^n. The 18th failure is 835 s after
    // the scale-up. The next attempt is at about 1,500 s, when the webhook has recovered.
    assert!(created == 10 && refused == 18, "every failed sync tries one pod, and the backoff grows: {refused}");
    let record = scaled(true);
    let (created, refused, latency) = creation_stats(&record);
    assert!(created == 10 && refused == 0 && (10.0..10.2).contains(&latency[1]), "{latency:?}");
    assert_eq!(metric_value(&record, "api.availability.kubelet"), 1.0);
}

/// A webhook with `failurePolicy: Fail` can block the creation of its own pods. Once all its pods are gone, such a
/// webhook cannot recover.
#[test]
fn webhook_that_intercepts_its_own_pods_cannot_recover_from_zero_replicas() {
    let created_pods = |exempts_itself, ignores_failure| {
        let mut scenario = webhook_scenario(WebhookRules::Pods, ignores_failure).with_duration_minutes(40);
        scenario.plan.webhooks[0].exempts_itself = exempts_itself;
        scenario = scenario.at(10, Change::ScaleDeployment { deployment: 1, replicas: 0 });
        scenario = scenario.at(20, Change::ScaleDeployment { deployment: 1, replicas: 2 });
        scenario = scenario.at(30, Change::ScaleDeployment { deployment: 0, replicas: 25 });
        request_stats(&scenario.run_to_end(), "controllers", "create pod").succeeded
    };
    assert_eq!(created_pods(false, false), 0, "neither its own pods nor the others");
    assert_eq!(created_pods(true, false), 7, "its own two first, then five others");
    assert_eq!(created_pods(false, true), 7);
}

/// Webhook pods on a failed node remain endpoints until the node is NotReady. Until then, calls to those pods hang.
#[test]
fn calls_to_failed_webhook_pods_hang_until_their_node_is_not_ready() {
    let scenario = webhook_scenario(WebhookRules::Pods, true).with_duration_minutes(20);
    let scenario = scenario.at(10, Change::NodeLoss { zone: ZoneId(0), share: 1.0, lasts: None });
    let scenario = scenario.at(10, Change::ScaleDeployment { deployment: 0, replicas: 30 });
    let scenario = scenario.at(12, Change::ScaleDeployment { deployment: 0, replicas: 50 });
    let records = scenario.run_with_seeds(0..6);
    let timeout_events = records.iter().filter_map(|record| find_timeline_event(record, "webhook/unanswered guard"));
    let spans: Vec<f64> =
        timeout_events.map(|event| event.last.saturating_since(at_minute(10)).as_secs_f64()).collect();
    assert!(spans.len() >= 2, "one of the two pods is in the zone in most runs");
    assert!(
        spans.iter().all(|span| *span < 60.0),
        "no call hangs in minute 12, after the dead endpoint is removed: {spans:?}"
    );
}

/// A hanging webhook that matches every write makes the controller leaders lose their leases. Even `failurePolicy:
/// Ignore` does not help: a lease renewal times out after 5 s, but the webhook call times out only after 10 s.
#[test]
fn hanging_webhook_on_all_writes_breaks_leader_election_despite_ignore_policy() {
    let (failure_mode, duration) = (WebhookFailureMode::Silent, Some(SimDuration::from_mins(10)));
    let hung = |rules| {
        let scenario = webhook_scenario(rules, true).with_duration_minutes(30);
        scenario.at(10, Change::WebhookTrouble { webhook: 0, trouble: failure_mode, lasts: duration }).run_to_end()
    };
    let all = hung(WebhookRules::All);
    assert!(
        find_timeline_event(&all, "leadership/gives-up").is_some()
            && metric_value(&all, "controllers.failover") > 500.0
    );
    assert!(failure_count(request_stats(&all, "kubelet", "renew node lease"), "timed out") > 0);
    assert_eq!(metric_value(&hung(WebhookRules::Pods), "api.availability"), 1.0);
}

/// During thirty minutes without any API server, pods keep running and none is evicted. A scale-up that is requested
/// during the outage is applied after the API recovers.
#[test]
fn thirty_minute_api_outage_does_not_affect_a_healthy_service() {
    let duration = Some(SimDuration::from_mins(30));
    let mut api_down = base_scenario(60)
        .pin_control_plane("a,b", "c", "b")
        .with_duration_minutes(60)
        .set("control_plane.repair", "false");
    for zone in [0, 1] {
        api_down = api_down.at(10, Change::ApiServerLoss { zone: Some(ZoneId(zone)), lasts: duration });
    }
    let record = api_down.run_to_end();
    assert_eq!((metric_value(&record, "workload.availability"), metric_value(&record, "pods.evicted")), (1.0, 0.0));
    assert_eq!(metric_value(&record, "nodes.not_ready_falsely"), 0.0, "the node lifecycle controller is down too");
    assert!((1795.0..1900.0).contains(&metric_value(&record, "api.outage.kubelet")), "and the start of a server");
    let relisted = kubelet_relist_count(&record);
    assert!((60..=75).contains(&relisted), "every kubelet relists when the API recovers: {relisted}");
    let scaled = api_down.at(20, Change::ScaleDeployment { deployment: 0, replicas: 610 }).run_to_end();
    assert!(
        find_timeline_event(&scaled, "change/refused").is_some_and(|event| event.count > 1),
        "the change is retried"
    );
    let created = request_stats(&scaled, "controllers", "create pod").succeeded;
    assert!(
        created == 10 && metric_value(&scaled, "pods.pending.end") == 0.0,
        "all pods are eventually created: {created}"
    );
}

/// The API server verifies an OIDC token by its signature, so OIDC clients can authenticate while STS hangs.
#[test]
fn oidc_client_authenticates_during_an_sts_outage() {
    let mut scenario = base_scenario(6).with_external_clients().with_duration_minutes(30);
    scenario.plan.clients[1].oidc = true;
    let record = with_sts_fault(scenario, StsFailureMode::Silent, 10).run_to_end();
    assert_eq!(metric_value(&record, "client.ci.availability"), 1.0);
    assert!(metric_value(&record, "client.admin.availability") < 0.95);
}

/// The scenario asks for an out-of-service taint that lasts five minutes, but the API is down at that time. If the API
/// is still down when the five minutes end, the taint is never added.
#[test]
fn temporary_taint_is_skipped_if_api_outage_outlasts_it() {
    let duration = |minutes| Some(SimDuration::from_mins(minutes));
    let tainted = |outage_minutes: u64| {
        let dead = base_scenario(9)
            .pin_control_plane("a,b", "c", "b")
            .with_duration_minutes(40)
            .set("node_group.replace_instances", "false");
        let mut scenario = dead.set("control_plane.repair", "false");
        scenario = scenario.at(5, Change::NodeLoss { zone: ZoneId(2), share: 1.0, lasts: None });
        for zone in [0, 1] {
            scenario =
                scenario.at(10, Change::ApiServerLoss { zone: Some(ZoneId(zone)), lasts: duration(outage_minutes) });
        }
        let record = scenario.at(12, Change::OutOfService { zone: ZoneId(2), lasts: duration(5) }).run_to_end();
        let refused = find_timeline_event(&record, "change/refused").expect("the API is down");
        assert!(refused.cause.is_some(), "{refused:?}");
        find_timeline_event(&record, "node/out-of-service adds").is_some()
    };
    assert_eq!([tainted(4), tainted(10)], [true, false]);
}
