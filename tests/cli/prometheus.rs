//! `ekssim snapshot --prometheus` against a mock server on loopback: headers, errors and limits.
//! `tests/snapshot/real_prometheus.py` checks the queries against a real Prometheus.

use crate::support::{TestDir, capture_output};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

/// The end of the queried time window, in Unix seconds (2026-01-01 00:00 UTC).
const WINDOW_END: i64 = 1_767_225_600;
/// A substring of every secret in these tests. Searching the output for it detects a leaked secret.
const SECRET_MARKER: &str = "planted";

#[derive(Clone)]
struct Request {
    /// The request line and the headers.
    head: String,
    parameters: BTreeMap<String, String>,
}

impl Request {
    fn query_contains(&self, text: &str) -> bool {
        self.parameters["query"].contains(text)
    }

    /// Returns the evaluation times of a range query, or the single time of an instant query.
    fn evaluation_times(&self) -> Vec<i64> {
        let number = |name: &str| self.parameters.get(name).map(|text| text.parse::<i64>().expect("seconds"));
        match (number("start"), number("end"), number("step")) {
            (Some(start), Some(end), Some(step)) => (start..=end).step_by(step as usize).collect(),
            _ => vec![number("time").unwrap_or(WINDOW_END)],
        }
    }
}

/// An HTTP response: the status line with any extra headers, and the body.
type Response = (String, String);

struct MockPrometheus {
    url: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl MockPrometheus {
    fn new(respond: impl Fn(&Request) -> Response + Send + 'static) -> MockPrometheus {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let mock = MockPrometheus {
            url: format!("http://{}", listener.local_addr().expect("an address")),
            requests: Arc::default(),
        };
        let requests = Arc::clone(&mock.requests);
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let request = read_request(&stream);
                requests.lock().expect("a lock").push(request.clone());
                let (status, body) = respond(&request);
                let length = body.len();
                let response =
                    format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}");
                _ = stream.write_all(response.as_bytes());
            }
        });
        mock
    }

    fn requests(&self) -> Vec<Request> {
        self.requests.lock().expect("a lock").clone()
    }

    fn run_snapshot(&self, dir: &TestDir, options: &str) -> (i32, String, String) {
        run_snapshot_against(dir, &self.url, options, "")
    }
}

/// Runs `ekssim snapshot` without kubectl and aws on the `PATH`.
fn run_snapshot_against(dir: &TestDir, url: &str, options: &str, headers_variable: &str) -> (i32, String, String) {
    let window = if options.contains("--window") { "" } else { "--window 1h" };
    let mut command = dir.ekssim(&format!("snapshot -o out --prometheus {url} --end {WINDOW_END} {window} {options}"));
    command.env("PATH", dir.path()).env("EKSSIM_PROMETHEUS_HEADERS", headers_variable);
    capture_output(command)
}

fn read_request(stream: &TcpStream) -> Request {
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") && reader.read_line(&mut head).expect("a line") > 0 {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let mut body = String::new();
    reader.take(length.unwrap_or(0)).read_to_string(&mut body).expect("a body");
    let parameters = head.split(' ').nth(1).and_then(|target| target.split_once('?')).unwrap_or_default().1;
    let pairs = parameters.split('&').chain(body.split('&')).filter_map(|pair| pair.split_once('='));
    let form = pairs.map(|(name, value)| (name.to_owned(), percent_decode(&value.replace('+', " ")))).collect();
    Request { head, parameters: form }
}

fn percent_decode(text: &str) -> String {
    let mut parts = text.split('%');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| {
        format!("{text}{}{}", char::from(u8::from_str_radix(&part[..2], 16).expect("hex")), &part[2..])
    })
}

fn success_response(result: Value) -> Response {
    ("200 OK".to_owned(), json!({"status": "success", "data": {"result": result}}).to_string())
}

fn error_response(status: &str, kind: &str, message: &str) -> Response {
    (status.to_owned(), json!({"status": "error", "errorType": kind, "error": message}).to_string())
}

fn series_response(request: &Request, labels: Value, value: impl Fn(i64) -> &'static str) -> Response {
    let values: Vec<Value> = request.evaluation_times().into_iter().map(|time| json!([time, value(time)])).collect();
    success_response(json!([{"metric": labels, "values": values}]))
}

/// Responds like a Prometheus server that has only CPU metrics, for one workload. The workload uses 2 cores, except
/// that it uses 8 cores in the five minutes before `WINDOW_END - 1500`.
fn respond_with_cpu_only(request: &Request) -> Response {
    match request.query_contains("container_cpu_usage_seconds_total") {
        true if request.query_contains("max by (cluster") => series_response(request, json!({}), |_| "20"),
        true => series_response(request, json!({"namespace": "shop", "workload": "web"}), |time| {
            if time == WINDOW_END - 1500 { "8" } else { "2" }
        }),
        false => success_response(json!([])),
    }
}

fn saved_metrics(dir: &TestDir) -> Value {
    serde_json::from_str(&dir.read("out/prometheus.json")).expect("JSON")
}

fn saved_query(dir: &TestDir, metric: &str) -> Value {
    let file = saved_metrics(dir);
    let mut queries = file["queries"].as_array().expect("a list").iter();
    queries
        .find(|query| query["measure"] == metric && query["source"] != "istio-edges")
        .expect("the query is saved")
        .clone()
}

#[test]
fn every_request_has_the_headers_url_prefix_and_label_selector() {
    let (dir, mock) = (TestDir::new(), MockPrometheus::new(respond_with_cpu_only));
    dir.write("headers", "\u{feff}# the tenant\r\nX-Scope-OrgID: planted-tenant\r\n");
    let url = mock.url.replace("://", "://user:planted%2Fword@") + "/prom/api/v1/?key=planted-key";
    let options = "-H @headers -H 'X-Other: planted-other' -l cluster=prod -l '{env=~\"a|b,c\"}'";
    let (code, out, err) = run_snapshot_against(&dir, &url, options, "Cookie: planted-cookie");
    assert_eq!(code, 0, "{err}");
    assert!(out.contains("1 workload, 2.50 cores on average, 8.00 at the peak"), "{out}");
    assert!(out.contains("the 5m before 2025-12-31 23:35 UTC"), "{out}");
    let selector = r#"cluster="prod",env=~"a|b,c"}"#;
    assert!(
        err.contains(&format!("no data for Istio: istio_requests_total{{reporter=\"destination\",{selector}")),
        "{err}"
    );
    for request in &mock.requests()[1..] {
        for part in [
            "POST /prom/api/v1/query",
            "?key=planted-key ",
            "Basic dXNlcjpwbGFudGVkL3dvcmQ=",
            "tenant",
            "other",
            "cookie",
        ] {
            assert!(request.head.contains(part), "{part} is missing in {}", request.head);
        }
        let query = &request.parameters["query"];
        assert_eq!(query.matches("s])").count().max(1), query.matches(selector).count(), "{query}");
    }
    assert!(!(out + &err + &dir.read("out/prometheus.json")).contains(SECRET_MARKER));
}

#[test]
fn secrets_echoed_by_the_server_reach_neither_file_nor_messages() {
    let dir = TestDir::new();
    let mock = MockPrometheus::new(|request| match respond_with_cpu_only(request) {
        _ if request.query_contains("container_memory") => error_response("422 No", "execution", &request.head),
        (status, body) => (status, body.replacen('{', r#"{"warnings": ["store planted-token is down"],"#, 1)),
    });
    let (code, out, err) = mock.run_snapshot(&dir, "-H 'Authorization: Bearer planted-token'");
    assert!(code == 0 && err.contains("Prometheus warned: store *** is down"), "{err}");
    assert!(!(out + &err + &dir.read("out/prometheus.json")).contains(SECRET_MARKER), "{err}");
    assert!(saved_query(&dir, "memory")["error"].as_str().is_some_and(|error| error.contains("HTTP 422")));
    assert_eq!(saved_metrics(&dir)["warnings"].as_array().map(Vec::len), Some(2));
}

#[test]
fn redirect_is_not_followed() {
    let (dir, other) = (TestDir::new(), MockPrometheus::new(respond_with_cpu_only));
    let location = format!("307 Moved\r\nLocation: {}/login?state=planted", other.url);
    let mock = MockPrometheus::new(move |_| (location.clone(), String::new()));
    let (code, _, err) = mock.run_snapshot(&dir, "-H 'X-Token: planted'");
    assert!(
        code == 1 && err.contains(&format!("redirects to {} (HTTP 307)", other.url)) && !err.contains(SECRET_MARKER),
        "{err}"
    );
    assert!(other.requests().is_empty());
}

#[test]
fn server_errors_give_a_hint_and_write_nothing() {
    for (status, body, message) in [
        ("401 No", "planted", "access was denied (HTTP 401). Pass credentials"),
        ("403 No", "planted", "access was denied (HTTP 403)"),
        ("404 No", "planted", "must end where /api/v1/query begins"),
        ("200 OK", "\n<html>planted</html>", "found an HTML page"),
        ("200 OK", r#"{"status":"success","data":{"result":[{"planted"#, "found other content"),
        ("429 Slow\r\nRetry-After: 0", "", "limits the rate of queries (HTTP 429), in 4 attempts"),
        ("503 Down\r\nRetry-After: 0", "<html>planted", "unavailable (HTTP 503), in 4 attempts"),
        ("503 Down", r#"{"status":"error","errorType":"timeout","error":"planted"}"#, "Raise --timeout"),
    ] {
        let dir = TestDir::new();
        let (code, _, err) = MockPrometheus::new(move |_| (status.to_owned(), body.to_owned())).run_snapshot(&dir, "");
        assert!(code == 1 && err.contains(message) && !err.contains(SECRET_MARKER), "{status}: {err}");
        assert!(dir.entries().is_empty());
    }
}

#[test]
#[ignore = "slow"]
fn unresponsive_server_times_out() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let (code, _, err) = run_snapshot_against(&TestDir::new(), &url, "--timeout 1", "");
    assert!(code == 1 && err.contains("timed out"), "{err}");
}

#[test]
#[ignore = "slow"]
fn query_over_a_server_limit_is_split_and_gives_the_same_file() {
    let whole = TestDir::new();
    assert_eq!(MockPrometheus::new(respond_with_cpu_only).run_snapshot(&whole, "--window 7d").0, 0);
    let cpu = &saved_query(&whole, "cpu")["result"][0];
    assert_eq!((&cpu["peak"], cpu["values"].as_str().map(|it| it.split(' ').count())), (&json!(8.0), Some(168)));
    for (status, kind, message) in [
        ("422 No", "execution", "query processing would load too many samples into memory in query execution"),
        ("400 No", "bad_data", "exceeded maximum resolution of 11,000 points per timeseries"),
        ("503 No", "timeout", "query timed out in expression evaluation"),
    ] {
        let dir = TestDir::new();
        let is_large =
            |request: &Request| request.query_contains("container_cpu") && request.evaluation_times().len() > 100;
        let mock = MockPrometheus::new(move |request| {
            if is_large(request) { error_response(status, kind, message) } else { respond_with_cpu_only(request) }
        });
        assert_eq!(mock.run_snapshot(&dir, "--window 1w").0, 0);
        assert_eq!(saved_metrics(&dir), saved_metrics(&whole), "{message}");
    }
}

#[test]
fn throttled_query_is_retried_and_rejected_post_falls_back_to_get() {
    let (dir, count) = (TestDir::new(), Mutex::new(0));
    let mock = MockPrometheus::new(move |request| {
        let mut count = count.lock().expect("a lock");
        *count += 1;
        match *count % 3 {
            _ if request.head.starts_with("POST") => ("405 No".to_owned(), String::new()),
            0 => ("429 Slow\r\nRetry-After: 0".to_owned(), String::new()),
            _ => respond_with_cpu_only(request),
        }
    });
    let (code, _, err) = mock.run_snapshot(&dir, "");
    assert_eq!((code, &saved_query(&dir, "cpu")["result"][0]["mean"]), (0, &json!(2.5)), "{err}");
}

#[test]
fn native_histogram_is_saved_as_buckets_and_nan_is_a_gap() {
    let dir = TestDir::new();
    let mock = MockPrometheus::new(|request| {
        let web = json!({"destination_workload": "web"});
        let histogram = json!({"count": "10", "sum": "45", "buckets": [[0, "2", "4", "6"], [0, "8", "16", "4"]]});
        match request.query_contains(r#"reporter="destination"}"#) {
            true if request.query_contains("max by (cluster") => series_response(request, json!({}), |_| "20"),
            true if request.query_contains("istio_requests_total") => {
                series_response(request, web, |time| if time == WINDOW_END - 1500 { "NaN" } else { "10" })
            }
            true if request.query_contains("milliseconds{") => {
                success_response(json!([{"metric": web, "histogram": [WINDOW_END, histogram]}]))
            }
            _ => success_response(json!([])),
        }
    });
    assert_eq!(mock.run_snapshot(&dir, "").0, 0);
    let rate = &saved_query(&dir, "requests")["result"][0];
    assert_eq!((&rate["mean"], &rate["values"]), (&json!(10.0), &json!("10 10 10 10 10 _ _ _ 10 10 10 10")));
    let native = &saved_query(&dir, "latencyNative")["result"][0];
    assert_eq!((&native["mean"], &native["buckets"]), (&json!(45.0), &json!("2:0 4:6 8:6 16:10 +Inf:10")));
}

#[test]
#[ignore = "slow"]
fn http_metrics_of_an_application_give_its_request_rate() {
    for counter in ["http_server_request_duration_seconds_count", "http_requests_total"] {
        let dir = TestDir::new();
        let mock = MockPrometheus::new(move |request| match request.query_contains(counter) {
            true if request.query_contains("max by (cluster") => series_response(request, json!({}), |_| "20"),
            true if !request.query_contains("5..") => {
                series_response(request, json!({"serving_namespace": "shop", "serving_workload": "web"}), |_| "42")
            }
            _ => success_response(json!([])),
        });
        let (code, out, err) = mock.run_snapshot(&dir, "");
        assert!(code == 0 && out.contains("1 service, 42.00 requests/s"), "{out}{err}");
        let spec = "{template: {spec: {containers: [{name: web, image: web:1}]}}}";
        dir.write("out/web.yaml", &format!("kind: Deployment\nmetadata: {{name: web, namespace: shop}}\nspec: {spec}"));
        let (_, scenario, err) = dir.run("import -f out");
        assert!(scenario.contains("[[traffic]]") && scenario.contains("42/s"), "{scenario}{err}");
    }
}

#[test]
fn only_a_previous_metrics_file_is_overwritten() {
    let (dir, mock) = (TestDir::new(), MockPrometheus::new(respond_with_cpu_only));
    assert_eq!(mock.run_snapshot(&dir, "").0, 0);
    dir.write("out/snapshot.json", "kept");
    assert_eq!(mock.run_snapshot(&dir, "--window 2h").0, 0);
    assert_eq!(
        (saved_metrics(&dir)["window"]["start"].as_i64(), dir.read("out/snapshot.json").as_str()),
        (Some(WINDOW_END - 7200), "kept")
    );

    let before = saved_metrics(&dir);
    let expiring = MockPrometheus::new(|request| {
        if request.query_contains("istio") {
            ("401 No".to_owned(), String::new())
        } else {
            respond_with_cpu_only(request)
        }
    });
    assert_eq!((expiring.run_snapshot(&dir, "").0, saved_metrics(&dir)), (1, before));

    dir.write("out/prometheus.json", "mine");
    let (code, _, err) = mock.run_snapshot(&dir, "");
    assert!(
        code == 2 && err.contains("was not written by ekssim snapshot") && dir.read("out/prometheus.json") == "mine",
        "{err}"
    );
}

#[test]
fn invalid_options_are_rejected_without_quoting_secrets() {
    let (dir, mock) = (TestDir::new(), MockPrometheus::new(respond_with_cpu_only));
    dir.write("token", "\nplanted\n");
    let url = mock.url.as_str();
    for (url, options, message) in [
        (&url.replace("http://", "user:planted@")[..], "", "expected a URL"),
        (&url.replace("://", "://user:plan/planted@"), "", "Percent-encode"),
        (url, "-H 'Bearer planted'", "--header number 1: expected a header"),
        (url, "-H 'Authorization:'", "with a name and a value"),
        (url, "-H @token", "token:2: expected a header"),
        (url, "--ca-file token", "expected certificates in PEM format, found none"),
        (url, "-l 'a=\"b\"} or up{c=\"d\"'", "expected label matchers"),
        (url, "--window 90d", "from 5m to 31d"),
        (url, "--context prod", "cannot be used with"),
    ] {
        let (code, _, err) = run_snapshot_against(&dir, url, options, "");
        assert!(code == 2 && err.contains(message) && !err.contains(SECRET_MARKER), "{options}: {err}");
    }
    let (code, out, _) = mock.run_snapshot(&dir, "--dry-run");
    assert!(code == 0 && out.contains("rate(apiserver_request_total[300s])"), "{out}");
    assert!(mock.requests().is_empty());
}
