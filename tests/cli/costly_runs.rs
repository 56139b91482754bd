//! A study with millions of requests in each run ends once its verdict is clear, and shows how far it has come.

use crate::support::TestDir;
use serde_json::Value;

/// Returns a scenario of 2.2 million requests, whose p99 of about 70 ms has this target.
fn costly_scenario(p99_target: &str) -> TestDir {
    let dir = TestDir::new();
    let scenario = format!(
        "duration = '60m'\nreplications = 1\ncluster.node_groups = [{{ name = 'general', desired = 3 }}]\n\
         deployments = [{{ name = 'web', replicas = 6, workers = 50, service_time = 'lognormal(median 20ms, p95 50ms)' }}]\n\
         load_balancers = [{{ name = 'web', type = 'alb' }}]\ntraffic = [{{ name = 'web', rate = '600/s' }}]\n\
         objectives = {{ 'traffic.latency.p99' = '<= {p99_target}', 'traffic.availability' = '>= 99.9%' }}\n"
    );
    dir.write("in.toml", &scenario);
    dir
}

/// Returns the exit code, and the runs and simulated requests of the first phase.
fn effort(dir: &TestDir, options: &str) -> (i32, u64, u64) {
    let (code, _, err) = dir.run(&format!("run in.toml --sensitivity off --stats --out out {options}"));
    let line = err.lines().find(|line| line.starts_with("phase ")).expect(&err);
    let numbers: Vec<u64> = line.split(' ').filter_map(|word| word.parse().ok()).collect();
    (code, numbers[0], numbers[1])
}

#[test]
#[ignore = "slow"]
fn miss_ends_the_runs_unless_the_user_has_set_a_limit() {
    let dir = costly_scenario("30ms");
    let (code, runs, _) = effort(&dir, "");
    assert_eq!((code, runs), (99, 18));
    let (code, runs, _) = effort(&dir, "--max-replications 36");
    assert_eq!((code, runs), (99, 36));
}

#[test]
#[ignore = "slow"]
fn healthy_service_passes_with_few_simulated_requests_on_any_number_of_threads() {
    let dir = costly_scenario("300ms");
    let [one, two] = ["--threads 1", "--threads 2"].map(|it| (effort(&dir, it), dir.read("out/result.json")));
    assert_eq!(one, two);
    let ((code, runs, requests), result) = one;
    assert_eq!((code, &serde_json::from_str::<Value>(&result).expect("JSON")["verdict"]), (0, &"met".into()));
    assert!((10_000..100_000).contains(&(requests / runs)), "{requests} requests in {runs} runs");
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn terminal_shows_the_phases_and_an_early_answer_that_change_no_result() {
    let dir = costly_scenario("300ms");
    let screen =
        crate::short_summary::terminal_output(&dir, 100, "size in.toml --replications 3 --out shown --color never");
    let positions = ["Testing sizes", " left", "MET", "Testing other choices"].map(|text| screen.find(text));
    assert!(positions[0].is_some() && positions[..3].is_sorted() && positions[3].is_some(), "{screen}");
    assert!(positions[2] < screen.rfind("Testing other choices"), "{screen}");
    dir.run("size in.toml --replications 3 --out piped");
    assert_eq!(dir.read("shown/result.json"), dir.read("piped/result.json"));
}
