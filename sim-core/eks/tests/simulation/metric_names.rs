//! Checks that the metrics in a run's `Record` are exactly the metrics that a scenario's objectives may refer to.

use crate::harness::base_scenario;
use sim_eks::record::{
    MEASURES, client_measures, service_downtime_metric, service_measures_of, unit_of, workload_measures,
};
use sim_study::Unit;

#[test]
fn record_has_exactly_the_listed_metrics_in_order() {
    for (label, nodes) in [("an empty cluster", 0), ("a cluster", 6)] {
        let mut scenario = base_scenario(nodes).with_zone_a_outage();
        // Use a StatefulSet, because it has quorum metrics in addition to the metrics of a Deployment.
        scenario.plan.deployments[0].control.kind = sim_eks::plan::WorkloadKind::StatefulSet;
        let client_names = client_measures(&scenario.plan.clients, &scenario.plan.workloads);
        let workload_names = workload_measures(&scenario.plan.deployments);
        let names = || scenario.plan.deployments.iter().map(|planned| planned.name.as_str());
        let service_names: Vec<String> =
            names().flat_map(service_measures_of).chain(names().map(service_downtime_metric)).collect();
        let per_object = client_names.iter().chain(&workload_names).chain(&service_names).map(String::as_str);
        let listed: Vec<&str> = MEASURES.iter().copied().chain(per_object).collect();
        let record = scenario.run_to_end();
        let names: Vec<&str> = record.measures.iter().map(|measure| measure.name.as_str()).collect();
        assert_eq!(names[..listed.len()], listed, "{label}");
        for name in &names[listed.len()..] {
            assert!(
                ["api.attempt_success", "service.time_lost", "service.public_time_lost"].contains(name)
                    || sim_eks::measures::requests::Requester::parse(name).is_some(),
                "{name}"
            );
        }
        for measure in &record.measures {
            let is_number = |unit| matches!(unit, Unit::Count | Unit::PerSecond | Unit::Usd);
            let expected = unit_of(&measure.name);
            assert!(expected == measure.unit || is_number(expected) && is_number(measure.unit), "{}", measure.name);
        }
    }
}
