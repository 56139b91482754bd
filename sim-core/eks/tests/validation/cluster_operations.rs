//! Validation group C6, EKS operations: (c) an endpoint access update, (d) a version upgrade and (f) an administrator
//! lockout. Part (a) is in `cluster_creation.rs`.
//!
//! In (c), the update time is drawn from a distribution that was chosen to cover the measured times. The test checks
//! that the whole operation still takes the measured time when the replacement of the API servers is included.

use crate::harness::{TestScenario, base_scenario, find_timeline_event};
use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows, rule_evidence};
use sim_eks::Record;
use sim_eks::plan::{Change, Client, ClientLocation, EndpointAccess, ExternalClient, Network, Peer, Rule};
use sim_kernel::SimDuration;

const TYPICAL_ACCESS_UPDATE_EVIDENCE: Evidence = calibration_evidence("C6 (c)", sources::ENDPOINT_ACCESS_UPDATE);
const SHORTEST_ACCESS_UPDATE_EVIDENCE: Evidence = calibration_evidence("C6 (c)", sources::EKSCTL_LOG_2024);
const SHORTEST_UPGRADE_EVIDENCE: Evidence = calibration_evidence("C6 (d)", sources::UPGRADE_LOG_2025);
const LONGEST_UPGRADE_EVIDENCE: Evidence = calibration_evidence("C6 (d)", sources::UPGRADE_LOG_2020);
const ADMIN_LOCKOUT_EVIDENCE: Evidence = rule_evidence("C6 (f)", sources::SECURITY_GROUPS);

fn access_update_scenario(access: EndpointAccess, minutes: u64) -> TestScenario {
    let group = base_scenario(3).plan.cluster.network.security_groups.len();
    let mut scenario = base_scenario(3).at(10, Change::EndpointAccess { access }).with_duration_minutes(minutes);
    scenario.plan.cluster.network.add_group("admin-host".to_owned(), Vec::new());
    let address = "192.168.1.100".parse().expect("an address");
    let place = ClientLocation::Subnet { subnet: 0, address, groups: vec![group] };
    let class = ExternalClient::Admin;
    scenario.plan.clients.push(Client { name: "admin host".to_owned(), class, place, count: 1, oidc: false });
    scenario.plan.warm_up = SimDuration::from_mins(30);
    scenario
}

/// Returns the duration of the endpoint access update, in minutes.
fn access_update_duration_minutes(record: &Record) -> f64 {
    let (began, ended) = ("endpoint access update from", "endpoint/updated");
    let at = |text: &str| find_timeline_event(record, text).unwrap_or_else(|| panic!("{text}")).first;
    at(ended).saturating_since(at(began)).as_secs_f64() / 60.0
}

#[test]
#[ignore = "slow"]
fn endpoint_access_update_takes_minutes() {
    let restricted = "198.51.100.1/32".parse().expect("a range");
    let access = EndpointAccess { public: true, private: true, public_cidrs: vec![restricted] };
    let mut minutes: Vec<f64> =
        access_update_scenario(access, 40).run_with_seeds(0..200).iter().map(access_update_duration_minutes).collect();
    minutes.sort_by(f64::total_cmp);
    let label = |rank: &str| format!("endpoint access update, {rank} of 200, min (circular: `endpoint.update_time`)");
    check_rows(&[
        SHORTEST_ACCESS_UPDATE_EVIDENCE.comparison_row(
            label("shortest"),
            1.35,
            minutes[0],
            Tolerance::Between(1.0, 1.35),
        ),
        TYPICAL_ACCESS_UPDATE_EVIDENCE.comparison_row(
            label("median"),
            "5; 8 in another log",
            minutes[100],
            Tolerance::Between(5.0, 8.0),
        ),
    ]);
}

/// Compares the shortest and longest simulated upgrades with two real upgrade logs, from 2025 and 2020.
#[test]
#[ignore = "slow"]
fn upgrade_duration_matches_published_logs() {
    let upgraded = base_scenario(3).at(6, Change::UpgradeControlPlane).with_duration_minutes(45);
    let upgrade_minutes = |record: &Record| {
        let at = |text: &str| find_timeline_event(record, text).unwrap_or_else(|| panic!("{text}")).first;
        let duration = at("control-plane/updated 1.35").saturating_since(at("control-plane/update 1.35"));
        duration.as_secs_f64() / 60.0
    };
    let mut minutes: Vec<f64> = upgraded.run_with_seeds(0..200).iter().map(upgrade_minutes).collect();
    minutes.sort_by(f64::total_cmp);
    let label = |rank: &str| format!("version upgrade, {rank} of 200, min (circular: `control_plane.upgrade_time`)");
    check_rows(&[
        SHORTEST_UPGRADE_EVIDENCE.comparison_row(label("shortest"), 9.917, minutes[0], Tolerance::Between(8.0, 9.917)),
        LONGEST_UPGRADE_EVIDENCE.comparison_row(label("longest"), 24.2, minutes[199], Tolerance::Relative(0.05)),
    ]);
}

/// The cluster has only the private endpoint, and no security group rule allows the admin host. So all API calls from
/// the host time out. A rule on the control plane's security group restores access by allowing port 443 from the host's
/// address.
#[test]
fn security_group_rule_ends_admin_lockout() {
    let private = EndpointAccess { public: false, private: true, public_cidrs: Vec::new() };
    let locked = access_update_scenario(private, 60);
    let success_rate = |scenario: &TestScenario| {
        let record = scenario.run_to_end();
        let admin = record.clients.iter().find(|client| client.class == "admin").expect("the class");
        let (sent, succeeded) = admin.verbs.iter().fold((0, 0), |(a, b), verb| (a + verb.sent, b + verb.succeeded));
        succeeded as f64 / sent as f64
    };
    let rule = Rule::port(443, Peer::Cidr("192.168.1.100/32".parse().expect("a range")));
    let repair = Change::SecurityRule { group: Network::CONTROL_PLANE_GROUP, rule, allow: true };
    let row = |label: &str, reference: f64, actual| {
        ADMIN_LOCKOUT_EVIDENCE.comparison_row(
            format!("success rate of the admin host's calls, {label}"),
            reference,
            actual,
            Tolerance::Exact,
        )
    };
    check_rows(&[
        row("private only", 0.0, success_rate(&locked)),
        row("with port 443 allowed from its /32", 1.0, success_rate(&locked.at(25, repair))),
    ]);
}
