//! Runs random, overlapping faults and changes of every kind, on a cluster that has a target for each kind.

use super::{load, run};
use crate::fault_and_change_generator::{CLUSTER, KINDS, append_if_valid, random_kind};
use sim_kernel::{RunKey, StreamId};
use std::collections::BTreeSet;

const STEPS_STREAM: StreamId = StreamId::new("fuzz/steps");

/// The number of kinds of faults and changes that each scenario takes from `KINDS`, in order, so that the scenarios
/// together cover every kind. Each scenario then gets the same number of additional kinds, chosen at random.
const KINDS_PER_SCENARIO: usize = 4;
const ROUNDS: usize = 4;

const KARPENTER: &str = "\n[autoscaler]\nkind = 'karpenter'\n\n[[node_pools]]\nname = 'default'\n";
const CLUSTER_AUTOSCALER: &str = "\n[autoscaler]\nkind = 'cluster-autoscaler'\n";

/// A change that adds a security group rule, so that a later change has a rule to revoke.
const ALLOW_RULE_CHANGE: &str = "\n[[changes]]\nkind = 'security_group.allow'\ngroup = 'ControlPlaneSecurityGroup'\n\
                    rule = '443 from 10.9.0.0/16'\nat = '1s'\n";

#[test]
#[ignore = "slow"]
fn random_faults_and_changes_complete_and_pass_conservation_checks() {
    let mut unseen: BTreeSet<&str> = KINDS.iter().map(|kind| kind.name.as_str()).collect();
    let batches = (0..ROUNDS).flat_map(|round| KINDS.chunks(KINDS_PER_SCENARIO).map(move |kinds| (round, kinds)));
    for (number, (round, kinds)) in (0..).zip(batches) {
        let mut draw = RunKey::new(1, 0).draw(STEPS_STREAM, number, 0);
        let autoscaler = [KARPENTER, "", KARPENTER, CLUSTER_AUTOSCALER][round % 4];
        let mut text = format!("duration = '6m'\n{CLUSTER}{autoscaler}{ALLOW_RULE_CHANGE}");
        let drawn: Vec<_> = kinds.iter().map(|_| random_kind(&mut draw)).collect();
        for kind in kinds.iter().chain(drawn) {
            let repeats = if draw.chance(0.2) { "\nrepeat = 3\nevery = '20s'" } else { "" };
            let timing = format!("at = '{}s'{repeats}", draw.below(200));
            if append_if_valid(&mut text, &kind.random_toml(&timing, &mut draw)) {
                unseen.remove(kind.name.as_str());
            }
        }
        let model = load(&text).unwrap_or_else(|errors| panic!("{errors}"));
        assert!(std::panic::catch_unwind(|| run(model)).is_ok(), "{text}");
    }
    assert!(unseen.is_empty(), "never accepted: {unseen:?}");
}
