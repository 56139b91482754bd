//! Tests the conversion of spans into requests, visits and calls.

use super::*;

fn formatted_requests(span_tree: &str) -> Vec<String> {
    format_requests(&traces_from_text(span_tree))
}

#[test]
fn nested_client_spans_become_parallel_and_sequential_calls() {
    let span_tree = "
        web server 0 100
          web internal 5 90
            web client 10 30
              cart server 15 20
                cart internal 16 5
            web client 12 40
              stock server 20 10
          web client 60 20
            cart server 65 4";
    assert_eq!(formatted_requests(span_tree), ["web 100/40 [0:30 cart 20/20, 0:40 stock 10/10, 1:20 cart 4/4]"]);
}

#[test]
fn calls_that_barely_overlap_are_sequential() {
    let stages = |second_start: u32| {
        let traces = traces_from_text(&format!("a server 0 40\n b server 0 10\n c server {second_start} 10"));
        traces.service_requests[0].calls.iter().map(|call| call.stage.unwrap()).collect::<Vec<_>>()
    };
    assert_eq!([stages(4), stages(9), stages(10)], [[0, 0], [0, 1], [0, 1]]);
}

#[test]
fn zero_length_call_does_not_split_a_group_of_parallel_calls() {
    let traces = traces_from_text("a server 0 40\n b server 0 30\n c server 5 0\n d server 10 10");
    assert!(traces.service_requests[0].calls.iter().all(|call| call.stage == Some(0)));
}

#[test]
fn clock_skew_of_a_callee_changes_no_duration() {
    let skewed = |skew: u32| {
        let (server, client) = (1_012 + skew, 1_013 + skew);
        traces_from_text(&format!(
            "a server 1000 50\n a client 1010 20\n  b server {server} 15\n   b client {client} 5\n    c server 1014 2"
        ))
    };
    assert_eq!(format_requests(&skewed(0)), ["a 50/30 [0:20 b 15/10 [0:5 c 2/2]]"]);
    assert_eq!(format_requests(&skewed(500)), format_requests(&skewed(0)));
}

#[test]
fn span_without_a_kind_is_a_call_if_its_parent_is_in_another_service() {
    let span_tree = "
        nginx - 0 12
          nginx - 1 10
            text - 2 3
              text - 2.5 1
            user - 2 8
              user - 3 5
                store - 4 3
            late - 20 1";
    // The `user` span that starts at 3 ms only wraps the call to `store`. The clock of the service `late` runs ahead,
    // so its span appears to start after its parent has ended.
    let traces = traces_from_text(span_tree);
    assert_eq!(format_requests(&traces), ["nginx 12/3 [0:3 text 3/3, 0:8 user 8/3 [0:5 store 3/3], 1:1 late 1/1]"]);
    assert!(traces.service_requests[0].calls.iter().all(|call| !call.has_client_span));
}

#[test]
fn client_spans_without_a_server_become_calls_to_their_peers() {
    let span_tree = "
        web server 0 100 @k8s.namespace.name=shop
          web client 1 1 db.system=postgresql server.address=db-0.db.data.svc.cluster.local @k8s.namespace.name=shop
          web internal 3 2 db.system=redis net.peer.name=10.0.0.7 @k8s.namespace.name=shop
          web client 6 3 url.full=https://user:secret@API.example.com:443/cards/4111?key=secret error=true
          web client 10 4 peer.service=ledger server.address=gateway
          web client 20 5 server.address=10.0.0.9";
    let traces = traces_from_text(span_tree);
    assert_eq!(
        format_requests(&traces),
        ["web 100/90 [0:1 db? 1/1, 1:2 redis? 2/2, 2:3 api.example.com?! 3/3, 3:4 ledger? 4/4]"]
    );
    let database = &traces.services[1];
    assert_eq!(
        (database.namespace.as_deref(), database.kind, database.database_or_messaging_system.as_deref()),
        (Some("data"), ServiceKind::Database, Some("postgresql"))
    );
    assert_eq!(traces.counts.calls_with_unknown_callee, 1);
    assert!(!format!("{traces:?}").contains("secret"));
}

#[test]
fn call_without_server_span_gets_the_callee_of_similar_calls() {
    let span_tree = "
        web server 0 10
          web client 1 5 name=GetCart
            cart server 2 3
        web server 100 10
          web client 101 6 name=GetCart
        web server 200 10
          web client 201 7 server.address=cart:80 error=true";
    let traces = traces_from_text(span_tree);
    assert_eq!(format_requests(&traces)[1..], ["web 10/4 [0:6 cart? 6/6]", "web 10/3 [0:7 cart?! 7/7]"]);
    assert_eq!(traces.services.len(), 2);
    assert_eq!(traces.requests.iter().map(|request| request.is_complete).collect::<Vec<_>>(), [true, false, true]);
}

#[test]
fn consumers_and_calls_that_outlive_their_caller_are_asynchronous() {
    let span_tree = "
        order server 0 20
          order producer 5 2 messaging.system=kafka
            mail consumer 900 300
              mail consumer 901 290
            audit consumer 6 1
          order client 19 50
            stats server 20 40
        worker consumer 1000 30";
    let traces = traces_from_text(span_tree);
    let order = "order 20/18 [0:2 kafka? 2/2, ~:300 mail 300/300, ~:1 audit 1/1, ~:50 stats 40/40]";
    assert_eq!(format_requests(&traces), [order, "worker 30/30"]);
    assert_eq!([traces.requests[0].trigger, traces.requests[1].trigger], [Trigger::Client, Trigger::Message]);
}

#[test]
fn call_that_times_out_with_its_caller_is_awaited() {
    let span_tree = "a server 0 10 error=true\n a client 2 500\n  b server 3 490";
    assert_eq!(formatted_requests(span_tree), ["a! 10/0 [0:500 b 490/490]"]);
}

#[test]
fn server_span_fails_with_http_5xx_but_not_4xx() {
    let span_tree = "a server 0 1 http.status_code=404 error=true\na server 5 1 http.response.status_code=503";
    assert_eq!(formatted_requests(span_tree), ["a 1/1", "a! 1/1"]);
}

#[test]
fn services_behind_a_gateway_are_identified_without_application_spans() {
    let span_tree = "
        gateway.istio-system client 0 60 component=proxy node_id=router~10.0.0.1~gateway-x.istio-system~d parent=99
          page.shop server 2 50 component=proxy node_id=sidecar~10.0.0.2~page-v1-7d9f8c6b5d-x2k4q.shop~d
            page.shop client 10 20 component=proxy upstream_cluster=outbound|80||reviews.shop.svc.cluster.local
              reviews.shop server 11 15 component=proxy upstream_cluster=inbound|80||
            page.shop client 35 5 component=proxy upstream_cluster=outbound|80|v2|ratings.shop.svc.cluster.local";
    let traces = traces_from_text(span_tree);
    assert_eq!(format_requests(&traces), ["page 50/25 [0:20 reviews 15/15, 1:5 ratings? 5/5]"]);
    assert!(traces.services.iter().all(|service| service.namespace.as_deref() == Some("shop")));
}

#[test]
fn sidecars_around_a_traced_application_are_part_of_its_calls() {
    let span_tree = "
        web.shop server 0 52 component=proxy upstream_cluster=inbound|80||
          web server 1 50
            web client 10 30
              web.shop server 11 28 component=proxy upstream_cluster=outbound|80||cart.shop.svc.cluster.local
                web.shop client 11 27 component=proxy upstream_cluster=outbound|80||cart.shop.svc.cluster.local
                  cart.shop server 12 25 component=proxy upstream_cluster=inbound|80||
                    cart.shop client 12 24 component=proxy upstream_cluster=inbound|80||
                      CartService server 13 20";
    assert_eq!(formatted_requests(span_tree), ["web 50/20 [0:30 CartService 20/20]"]);
}

#[test]
fn retries_are_separate_calls() {
    let by_library = "a server 0 50\n a client 1 40\n  a client 2 10\n   b server 3 8 error=true\n  a client 30 10\n   b server 31 7";
    assert_eq!(formatted_requests(by_library), ["a 50/30 [0:10 b! 8/8, 1:10 b 7/7]"]);
    let by_proxy = "a server 0 50\n a client 1 40\n  b server 3 8 error=true\n  b server 31 7";
    assert_eq!(formatted_requests(by_proxy), ["a 50/35 [0:8 b! 8/8, 1:7 b 7/7]"]);
}

#[test]
fn load_generator_with_only_client_spans_is_skipped() {
    let traces = traces_from_text(
        "locust client 0 12\n web server 1 10\ncron internal 50 9\n cron client 51 5\n  web server 52 3",
    );
    assert_eq!(format_requests(&traces), ["web 10/10", "cron 9/4 [0:5 web 3/3]"]);
    assert_eq!(traces.requests[1].trigger, Trigger::Internal);
}

#[test]
fn internal_root_span_with_an_http_path_is_a_request_and_a_wrapper_span_is_not() {
    let span_tree = "
        web internal 0 10 http.route=/cart
          web internal 1 6
            cart internal 2 4
        web internal 100 900
          web server 101 5
          web server 500 7
        web client 600 1 db.system=redis";
    let traces = traces_from_text(span_tree);
    assert_eq!(format_requests(&traces), ["web 10/4 [0:6 cart 4/4]", "web 5/5", "web 7/7"]);
    assert!(traces.requests.iter().all(|request| request.trigger == Trigger::Client));
    assert_eq!(traces.counts.client_only_traces, 1);
}

#[test]
fn probes_and_scrapes_are_excluded_with_their_calls() {
    let span_tree = "
        web server 0 1 user_agent.original=kube-probe/1.30
          web client 0 1 db.system=redis
        web server 1 1 http.url=http://10.0.0.1:8080/metrics?x=1
        web server 2 1 name=/grpc.health.v1.Health/Check
        web server 3 1 http.route=/actuator/health/readiness
        web server 4 2 url.path=/patients/7/health";
    let traces = traces_from_text(span_tree);
    assert_eq!(
        (format_requests(&traces), traces.counts.health_checks_and_scrapes, traces.services.len()),
        (vec!["web 2/2".to_owned()], 4, 1)
    );
}

#[test]
fn orphan_spans_count_as_requests_only_at_services_with_external_traffic() {
    let whole: String =
        (0..20).map(|n| format!("web server {n} 9 parent=999\n web client {n} 5\n  cart server {n} 3\n")).collect();
    let cut = "cart server 30 3 parent=999\nweb client 31 5 parent=999\n cart server 32 3\n";
    let with_missing_parent = "web server 40 9 trace=500\ncart server 41 3 trace=500 parent=999";
    let traces = traces_from_text(&format!("{whole}{cut}{with_missing_parent}"));
    assert!(format_requests(&traces).iter().all(|request| request.starts_with("web 9/")));
    assert_eq!((traces.requests.len(), traces.counts.detached_spans), (21, 4));
    assert_eq!(traces.requests.iter().position(|request| !request.is_complete), Some(20));
}

#[test]
fn duplicates_and_cycles_are_dropped_and_counted() {
    let span_tree = "
        a server 0 10
          b server 1 5
          b server 1 5 id=2
          c server 1 1 id=7 parent=8
          c server 1 1 id=8 parent=7";
    let traces = traces_from_text(span_tree);
    assert_eq!(format_requests(&traces), ["a 10/5 [0:5 b 5/5]"]);
    assert_eq!((traces.counts.spans, traces.counts.duplicate_spans, traces.counts.detached_spans), (5, 1, 2));
}

#[test]
fn client_and_server_may_share_a_span_id() {
    let span_tree = "a server 0 10\n a client 1 8 id=7\n b server 2 6 id=7\n  b client 3 2 db.system=mysql";
    assert_eq!(formatted_requests(span_tree), ["a 10/2 [0:8 b 6/4 [0:2 mysql? 2/2]]"]);
}

#[test]
fn deep_trace_does_not_overflow_the_stack() {
    const DEPTH: usize = 3_000;
    let span_tree: String = (0..DEPTH).map(|n| format!("s{} server 0 1 trace=1 parent={n}\n", n % 2)).collect();
    let text = TraceFixture::parse(&span_tree).to_otlp();
    let reader = std::thread::Builder::new().stack_size(96 << 10).spawn(move || parse_trace_files(&[&text]).unwrap());
    let traces = reader.unwrap().join().unwrap();
    assert_eq!(traces.service_requests_of(&traces.requests[0]).len(), DEPTH);
}

#[test]
fn request_rate_is_corrected_for_sampling() {
    for (tags, rate) in [
        ("", 2.0),
        ("sampler.type=probabilistic sampler.param=0.25", 8.0),
        ("sampler.type=const sampler.param=true", 2.0),
        ("sampler.type=ratelimiting sampler.param=0.5", 2.0),
        ("w3c.tracestate=x=y,ot=rv:1;th:c", 8.0),
        ("w3c.tracestate=ot=p:3;r:9", 16.0),
        ("SampleRate=50", 100.0),
        ("@SampleRate=10", 20.0),
        ("SampleRate=0", 2.0),
    ] {
        let traces = traces_from_text(&(0..10).map(|n| format!("a server {} 1 {tags}\n", n * 500)).collect::<String>());
        assert_eq!(traces.rate(&traces.requests), Some(rate), "{tags}");
    }
}

#[test]
fn recorded_duration_excludes_the_gap_between_two_recordings() {
    let starts = (0..10).chain(3_600..3_610);
    let traces = traces_from_text(&starts.map(|second| format!("a server {second}000 1\n")).collect::<String>());
    assert_eq!((traces.recorded_duration, traces.counts.recording_gaps), (SimDuration::from_secs(20), 1));
    let single = traces_from_text("a server 0 1");
    assert_eq!(single.rate(&single.requests), None);
}

#[test]
fn services_have_workload_name_hints() {
    let span_tree = "
        Cart server 0 1 @k8s.deployment.name=basket @k8s.pod.name=basket-v2-7d9f8c6b5d-x2k4q @k8s.namespace.name=shop
        Cart server 1 1 @hostname=basket-v2-7d9f8c6b5d-bbbbb
        db.data server 2 1 @host.name=postgres-0
        unknown_service:java server 3 1 @k8s.pod.name=agent-x2k4q
        web.a server 4 1 @k8s.namespace.name=a @hostname=ip-10-0-0-1
        web server 5 1 @k8s.namespace.name=b @hostname=user-service";
    let traces = traces_from_text(span_tree);
    let shown = |it: &Service| format!("{} {:?} {:?} {}", it.name, it.namespace, it.workload_hints, it.pod_count);
    let expected = [
        r#"Cart Some("shop") ["basket", "basket-v2"] 2"#,
        r#"agent None ["agent"] 1"#,
        r#"db.data None ["postgres", "db"] 1"#,
        r#"web Some("a") ["web"] 1"#,
        r#"web Some("b") [] 1"#,
    ];
    assert_eq!(traces.services.iter().map(shown).collect::<Vec<_>>(), expected);
}
