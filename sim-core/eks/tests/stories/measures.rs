//! What a record measures is what the list says that objectives may bound.

use crate::story::story;
use sim_eks::record::{MEASURES, client_measures, service_measures_of, unit_of, workload_measures};
use sim_study::Unit;

#[test]
fn a_record_has_exactly_the_listed_measures_in_their_order() {
    for (told, nodes) in [("an empty cluster", 0), ("a cluster", 6)] {
        let mut story = story(nodes).zone_a_goes_dark();
        // A StatefulSet has the measures of a quorum too.
        story.plan.deployments[0].control.kind = sim_eks::plan::WorkloadKind::StatefulSet;
        let of_clients = client_measures(&story.plan.clients, &story.plan.workloads);
        let of_workloads = workload_measures(&story.plan.deployments);
        let of_services: Vec<String> =
            story.plan.deployments.iter().flat_map(|planned| service_measures_of(&planned.name)).collect();
        let own = of_clients.iter().chain(&of_workloads).chain(&of_services).map(String::as_str);
        let listed: Vec<&str> = MEASURES.iter().copied().chain(own).collect();
        let record = story.record();
        let names: Vec<&str> = record.measures.iter().map(|measure| measure.name.as_str()).collect();
        assert_eq!(names, listed, "{told}");
        for measure in &record.measures {
            let is_number = |unit| matches!(unit, Unit::Count | Unit::PerSecond | Unit::Usd);
            let told = unit_of(&measure.name);
            assert!(told == measure.unit || is_number(told) && is_number(measure.unit), "{}", measure.name);
        }
    }
}
