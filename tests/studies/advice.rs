//! How many runs the advisor takes to confirm a change.

use crate::tests::support::TestDir;

#[test]
#[ignore = "slow"]
fn six_pairs_of_runs_confirm_a_change_that_helps_in_each() {
    let dir = TestDir::new();
    dir.write(
        "case.toml",
        "duration = '12m'\nclients = []\nfaults = [{ kind = 'zone.cut_off', zone = 'a', at = '1m' }]
cluster.node_groups = [{ name = 'general', desired = 3 }]
deployments = [{ name = 'web', replicas = 6 }]
objectives = { 'workload.web.recovery' = '<= 4m' }",
    );
    let simulation = crate::Simulation::new(dir.path().join("case.toml").to_string_lossy());
    let load = |sets: &[String]| sets.iter().fold(simulation.clone(), |it, set| it.set(set)).load().ok();
    let advisor = crate::studies::Advisor::new(load(&[]).expect("a valid scenario"), &load);
    let advise = |runs| {
        let store = crate::Store::default();
        let advice = advisor.advise(&crate::RunOptions { runs, finished: Some(&store), ..Default::default() });
        (advice.expect("advice").answer().sentences[0].text.clone(), store.len())
    };
    let (headline, runs) = advise(crate::StoppingRule::default());
    let (_, runs_with_all_pairs) = advise(crate::StoppingRule::Exactly(18));
    assert!(headline.contains("instead of"), "{headline}");
    assert_eq!(runs_with_all_pairs - runs, 18 - 6);
}
