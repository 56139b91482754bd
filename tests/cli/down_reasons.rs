//! Tests that all studies agree on what "down" means. Each reason for being down has a healthy and a weak cluster, and
//! every command must tell the two apart, both within and over the service's limit. A command whose incidents lack the
//! failure must find nothing.

mod cases;

use crate::output_formats::parse_and_validate_result;
use crate::support::TestDir;
use cases::Case;
use ekssim::Simulation;
use serde_json::Value;
use sim_eks::record::DownReasonKind;

/// Declares the tests of each reason. The match is exhaustive, so a new reason does not compile without its case.
macro_rules! test_reasons {
    ($($module:ident: $reason:ident => $case:ident,)+) => {
        fn case_of(reason: DownReasonKind) -> Case {
            match reason {
                $(DownReasonKind::$reason => cases::$case,)+
            }
        }

        $(mod $module {
            test_reasons!(@tests $reason: weak_cluster_has_the_reason);
            test_reasons!(@tests $reason: #[ignore = "slow"] run, #[ignore = "slow"] audit, #[ignore = "slow"] diff);
            test_reasons!(@tests $reason: #[ignore = "slow"] size, #[ignore = "slow"] advise);

            #[test]
            #[ignore = "a long sweep"]
            fn long_sweep_of_availability() {
                super::availability(&super::Clusters::of(super::DownReasonKind::$reason));
            }
        })+
    };
    (@tests $reason:ident: $($(#[$attribute:meta])* $check:ident),+) => {$(
        #[test]
        $(#[$attribute])*
        fn $check() {
            super::$check(&super::Clusters::of(super::DownReasonKind::$reason));
        }
    )+};
}

test_reasons! {
    no_serving_pod: NoServingPod => NO_SERVING_POD,
    quorum_lost: QuorumLost => QUORUM_LOST,
    primary_failover: PrimaryFailover => PRIMARY_FAILOVER,
    primary_lost: PrimaryLost => PRIMARY_LOST,
    dependency_unavailable: DependencyUnavailable => DEPENDENCY_UNAVAILABLE,
    needs: Needs => NEEDS,
    lookups_fail: LookupsFail => LOOKUPS_FAIL,
    no_healthy_target: NoHealthyTarget => NO_HEALTHY_TARGET,
    overloaded: Overloaded => OVERLOADED,
    requests_fail: RequestsFail => REQUESTS_FAIL,
}

#[test]
#[ignore = "slow"]
fn availability_counts_the_downtime_of_a_service() {
    availability(&Clusters::of(DownReasonKind::QuorumLost));
}

const SERVICE: &str = "default/app";
/// The limit that the weak cluster exceeds and the healthy one keeps.
const TIGHT_LIMIT_S: f64 = 120.0;
/// The limit that both clusters keep.
const LOOSE_LIMIT_S: f64 = 7_200.0;
const NODES: &str = "[network]\nnat = \"HighlyAvailable\"\n[cluster]\nregion = \"eu-west-1\"\nzones = [\"a\", \"b\", \"c\"]\n\
    [[cluster.node_groups]]\nname = \"general\"\ninstance_type = \"m5.large\"\ndesired = 3\nmax = 6\n";
const SCENARIO: &str = "duration = \"15m\"\nwarm_up = \"30s\"\nservice_limits = true\n";

/// A directory with the scenario `incident.toml` and four clusters. `healthy.toml` and `over.toml` have the tight
/// limit, and `healthy-loose.toml` and `within.toml` have the loose one.
struct Clusters {
    dir: TestDir,
    reason: DownReasonKind,
    case: Case,
}

impl Clusters {
    fn of(reason: DownReasonKind) -> Clusters {
        let (dir, case) = (TestDir::new(), case_of(reason));
        dir.write("incident.toml", &format!("{SCENARIO}{}at = \"1m\"\n", case.incident.step));
        for (name, app, limit_s) in [
            ("healthy", case.healthy, TIGHT_LIMIT_S),
            ("healthy-loose", case.healthy, LOOSE_LIMIT_S),
            ("within", case.weak, LOOSE_LIMIT_S),
            ("over", case.weak, TIGHT_LIMIT_S),
        ] {
            let limits = format!(
                "[service_limits]\npublic = \"{LOOSE_LIMIT_S}s\"\nother = \"{LOOSE_LIMIT_S}s\"\n\
                 services = {{ \"{SERVICE}\" = \"{limit_s}s\" }}\ntime_lost.public = \"{LOOSE_LIMIT_S}s\"\n"
            );
            dir.write(
                &format!("{name}.toml"),
                &format!("{NODES}{limits}[[deployments]]\nname = \"app\"\n{}", app.concat()),
            );
        }
        Clusters { dir, reason, case }
    }

    /// Runs a command with few replications, and returns its `result.json`.
    fn result(&self, line: &str, replications: u32) -> Value {
        let (code, _, err) = self.dir.run(&format!("{line} --replications {replications} --out out --quiet"));
        assert!([0, 99].contains(&code), "{line}: {err}");
        parse_and_validate_result(&self.dir.read("out/result.json"))
    }

    /// Returns the results of a command for the healthy cluster, the weak one within its limit, and the weak one over
    /// it.
    fn results(&self, command: &str) -> [Value; 3] {
        ["healthy", "within", "over"].map(|cluster| self.result(&format!("{command} -f {cluster}.toml"), 1))
    }

    /// Returns whether the answer of a study names the service, or the origin of its outage.
    fn is_named_in(&self, result: &Value) -> bool {
        // The arithmetic of a capacity plan names a healthy service too.
        let sentences =
            list(&result["answer"]).iter().map(|it| text(&it["text"])).filter(|it| !it.starts_with("load: "));
        let words = sentences.flat_map(|it| it.split([' ', ',', '.', ';', ':']));
        words.into_iter().any(|word| word == SERVICE || word == self.case.origin)
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn verdicts(results: &[Value; 3]) -> [&str; 3] {
    results.each_ref().map(|result| text(&result["verdict"]))
}

/// Returns whether any entry whose `key` is the service has a downtime above the tight limit.
fn has_long_outage<'v>(mut entries: impl Iterator<Item = &'v Value>, key: &str) -> bool {
    entries.any(|it| it[key] == SERVICE && it["downtime_s"].as_f64() > Some(TIGHT_LIMIT_S))
}

fn weak_cluster_has_the_reason(clusters: &Clusters) {
    let file = |name: &str| clusters.dir.path().join(name);
    let simulation = Simulation::new(file("incident.toml").to_string_lossy()).file(file("over.toml")).replications(2);
    let report = simulation.run().expect("a valid cluster");
    let mut reasons = Vec::new();
    for record in report.detailed_records() {
        let downtimes = [SERVICE, clusters.case.origin].into_iter().filter_map(|it| record.details.downtime_of(it));
        let longest = downtimes.filter_map(|downtime| downtime.longest_period(report.plan.end()));
        reasons.extend(longest.map(|period| DownReasonKind::of(&period.reason)));
    }
    assert!(reasons.contains(&clusters.reason), "{reasons:?}");
}

fn run(clusters: &Clusters) {
    let results = clusters.results("run incident.toml");
    assert_eq!(verdicts(&results), ["met", "met", "missed"]);
    let is_listed =
        |result: &Value| has_long_outage(list(&result["blast_radius"]["limits"]["services"]).iter(), "name");
    assert_eq!(results.each_ref().map(is_listed), [false, true, true]);
}

fn audit(clusters: &Clusters) {
    let Some(incident) = clusters.case.incident.in_audit else {
        return assert_eq!(clusters.result("audit --no-fixes -f over.toml", 1)["verdict"], "met");
    };
    let results = clusters.results("audit --no-fixes");
    use DownReasonKind::{DependencyUnavailable, Needs, NoServingPod, Overloaded, PrimaryLost, QuorumLost};
    // Only the end of one of the audit's faults ends these outages, so no limit is loose enough.
    let has_bound = !matches!(
        clusters.reason,
        DependencyUnavailable | Needs | NoServingPod | Overloaded | PrimaryLost | QuorumLost
    );
    assert_eq!(verdicts(&results), ["met", if has_bound { "met" } else { "missed" }, "missed"]);
    assert!(has_bound || results[1]["answer"].to_string().contains("go down until the "), "{}", results[1]["answer"]);
    let is_within_limit = |result: &Value| {
        has_long_outage(
            list(&result["audit"]["within_limit"]).iter().filter(|it| it["incident"] == incident),
            "service",
        )
    };
    let [healthy, within, over] = results.each_ref().map(is_within_limit);
    assert_eq!([healthy, within || !has_bound, over], [false, true, false]);
    let findings = list(&results[2]["audit"]["findings"]);
    let in_incident = findings.iter().filter(|it| list(&it["incidents"]) == [incident]);
    assert!(has_long_outage(in_incident, "service"), "{findings:?}");
}

fn diff(clusters: &Clusters) {
    let worsens_service = |[old, new]: [&str; 2]| {
        let result = clusters.result(&format!("diff {old}.toml {new}.toml --scenario incident.toml"), 2);
        list(&result["regression_names"]).iter().any(|name| *name == format!("regression:incident:{SERVICE}"))
    };
    let changes = [["within", "healthy-loose"], ["healthy-loose", "within"], ["healthy", "over"]];
    assert_eq!(changes.map(worsens_service), [false, true, true]);
}

fn size(clusters: &Clusters) {
    // Otherwise `size` would add the replicas that end an overload.
    let replicas = if clusters.reason == DownReasonKind::Overloaded { " deployments.app.replicas=3" } else { "" };
    let results = clusters.results(&format!("size incident.toml --nodes 3..3{replicas}"));
    assert_eq!(verdicts(&results), ["met", "met", "missed"]);
    assert_eq!(results.each_ref().map(|result| clusters.is_named_in(result)), [false, true, true]);
}

fn advise(clusters: &Clusters) {
    let results = clusters.results("advise incident.toml");
    assert_eq!(results.each_ref().map(|result| text(&result["rows"][0]["verdict"])), ["met", "met", "missed"]);
    assert_eq!(results.each_ref().map(|result| clusters.is_named_in(result)), [false, true, true]);
}

/// Limits play no part in a year's downtime, so one weak cluster is enough.
fn availability(clusters: &Clusters) {
    let incident = clusters.case.incident.in_year.unwrap_or("node-lost");
    let rates = ekssim::studies::INCIDENTS.map(|name| format!("--rate {name}={}", u8::from(name == incident)));
    let downtime_s = ["healthy", "within"].map(|cluster| {
        let result = clusters.result(&format!("availability -f {cluster}.toml {}", rates.join(" ")), 1);
        60.0 * result["minutes_a_year"]["value"].as_f64().expect("a number")
    });
    // A zone outage hits a single primary in only one case of three.
    let are_long = downtime_s.map(|seconds| seconds > TIGHT_LIMIT_S / 3.0);
    assert_eq!(are_long, [false, clusters.case.incident.in_year.is_some()], "{downtime_s:?}");
}
