//! Tests how a design grows without the reference: its examples, the spelling of quantities, and the search for keys.

use crate::support::TestDir;

const ZONE_OUTAGE: &str = "run zone-outage design.toml --replications 2 --sensitivity off --brief";

/// Runs `init`, and returns its directory and what it printed.
fn init(options: &str) -> (TestDir, String) {
    let dir = TestDir::new();
    let (code, out, err) = dir.run(&format!("init {options}"));
    assert_eq!(code, 0, "{err}");
    (dir, out)
}

/// Removes the comment marks from the lines that are headers or keys.
fn uncommented(paragraph: &str) -> String {
    let mut text = String::new();
    for line in paragraph.lines() {
        let rest = line.strip_prefix("# ").unwrap_or(line);
        let is_setting = rest.starts_with('[') || rest.split(' ').nth(1) == Some("=");
        text += if is_setting { rest } else { line };
        text.push('\n');
    }
    text
}

/// Returns the design with one paragraph uncommented, for each paragraph that has commented settings.
fn with_each_example(design: &str) -> Vec<String> {
    let mut designs = Vec::new();
    for paragraph in design.trim_end().split("\n\n") {
        if uncommented(paragraph).trim_end() != paragraph {
            designs.push(design.replace(paragraph, &uncommented(paragraph)));
        }
    }
    designs
}

#[test]
fn each_example_of_the_template_runs_without_its_comment_marks() {
    let (dir, _) = init("--rate 5/s");
    let design = dir.read("design.toml");
    let examples = with_each_example(&design);
    assert_eq!(examples.len(), 4, "the limits, a second tier, a database and a worker");
    for example in examples.into_iter().chain([uncommented(&design)]) {
        dir.write("design.toml", &example);
        let (code, out, err) = dir.run("check design.toml --strict");
        assert_eq!(code, 0, "{example}\n{out}{err}");
        let (_, out, err) =
            dir.run("run steady-state design.toml --set duration=6m --replications 2 --sensitivity off --brief");
        assert!(out.starts_with("MET"), "{example}\n{out}{err}");
    }
}

#[test]
fn failover_of_a_database_misses_only_a_limit_that_the_user_passed() {
    for (options, expected) in [("", 0), ("--downtime 1m", 99)] {
        let (dir, _) = init(&format!("--rate 5/s {options}"));
        let examples = with_each_example(&dir.read("design.toml"));
        dir.write("design.toml", examples.iter().find(|it| it.contains("\n[[dependencies]]")).expect("a database"));
        let (code, out, err) = dir.run(&format!("{ZONE_OUTAGE} --set dependencies.web-db.zone=a"));
        assert_eq!(code, expected, "{out}{err}");
    }
}

#[test]
fn init_states_only_the_limits_that_it_is_passed() {
    for (options, expected) in
        [("", [false, false]), ("--downtime 1m", [true, true]), ("--time-lost 20s", [false, true])]
    {
        let design = init(options).0.read("design.toml");
        assert_eq!(["\npublic = ", "\ntime_lost.public = "].map(|key| design.contains(key)), expected, "{options}");
    }
}

#[test]
fn init_writes_and_prints_the_quantities_that_it_understood() {
    let (typed, out) = init("--cpu '0.5 vCPU' --memory 1GB --rate '1,000 rps' --p99 '200 ms' --downtime '2 minutes'");
    let (canonical, _) = init("--cpu 0.5 --memory 1G --rate 1000/s --p99 200ms --downtime 2m");
    assert_eq!(typed.read("design.toml"), canonical.read("design.toml"));
    for understood in ["500m of CPU", "954Mi", "1000/s", "200ms", "for 2m"] {
        assert!(out.contains(understood), "{out}");
    }
}

#[test]
fn quantity_without_its_unit_is_named_and_never_met() {
    for (options, meant) in
        [("--memory 800m", Some("800Mi")), ("--p99 '200 m'", Some("200ms")), ("--memory 800Mi --p99 '20 min'", None)]
    {
        let (dir, out) = init(&format!("--rate 5/s {options}"));
        assert_eq!(out.split_once("did you mean ").map(|(_, rest)| &rest[..5]), meant, "{out}");
        let (_, out, err) =
            dir.run("run steady-state design.toml --set duration=6m --replications 2 --sensitivity off --brief");
        assert!(out.starts_with(if meant.is_some() { "OPEN" } else { "MET" }), "{options}: {out}{err}");
    }
}

#[test]
fn studies_answer_for_a_job_that_starts_after_their_runs() {
    let dir = TestDir::new();
    dir.write(
        "own.toml",
        "duration = '1h'\ncluster.node_groups = [{ name = 'general', desired = 6 }]\n\
         deployments = [{ name = 'web', replicas = 6 }]\njobs = [{ name = 'report', created = '40m', run_time = '5m' }]\n",
    );
    for study in ["headroom --set replications=1", "size --nodes 6..6 --replications 1"] {
        let (code, out, err) = dir.run(&format!("{study} -f own.toml --brief"));
        assert_eq!(code, 0, "{study}: {out}{err}");
    }
}

#[test]
fn unknown_key_gets_at_most_three_suggestions() {
    let (dir, _) = init("");
    let design = dir.read("design.toml");
    let with_key = |key: &str| design.replacen("\nreplicas = ", &format!("\n{key} = \"spot\"\nreplicas = "), 1);
    for (text, expected) in [
        (with_key("node_group"), "did you mean node_selector"),
        (with_key("colour"), "`ekssim explain deployments` lists the keys"),
        (design.clone() + "[[databases]]\nname = \"orders\"\n", "did you mean dependencies"),
    ] {
        dir.write("design.toml", &text);
        let (code, _, err) = dir.run("check design.toml");
        assert!(code == 2 && err.contains(expected) && err.matches(',').count() <= 1, "{err}");
    }
    dir.write("design.toml", &design);
    for set in ["deployments.web.node_group=spot", "etcd.colour=red"] {
        let (code, _, err) = dir.run(&format!("check design.toml --set {set}"));
        assert!(code == 2 && err.len() < 200, "{err}");
    }
}

#[test]
fn explain_searches_the_descriptions() {
    let dir = TestDir::new();
    for (word, expected) in [
        ("database", "dependencies"),
        ("RDS", "dependencies"),
        ("multi-az", "dependencies.NAME.type"),
        ("sqs", "interruption_queue"),
        ("keda", "served_by"),
        ("spot", "cluster.node_groups.NAME.spot"),
    ] {
        let (code, out, err) = dir.run(&format!("explain {word}"));
        assert!(code == 0 && out.contains(expected), "{word}: {out}{err}");
    }
    assert_eq!(dir.run("explain zebra").0, 2);
}
