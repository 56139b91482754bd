//! Tests that `record.json` stores the model's Kubernetes objects and the details of timeline events.

use crate::support::{TestDir, data};
use ekssim::{Report, RunOptions, Simulation, StoppingRule, study_model};
use sim_eks::Model;
use sim_eks::plan::Variant;

fn model_with_local_storage(do_not_disrupt: bool) -> Model {
    let mut model = Simulation::new(data("causes/volume.toml")).set("duration=4m").load().expect("a valid scenario");
    let workload = model.objects.workloads.entry("default/db".to_owned()).or_default();
    workload.template.has_local_storage = true;
    workload.template.do_not_disrupt = do_not_disrupt;
    model
}

fn run(model: Model) -> Report {
    study_model(model, &RunOptions { runs: StoppingRule::Exactly(1), ..RunOptions::default() }).expect("a run")
}

#[test]
fn record_restores_the_objects_of_a_model_and_its_variants() {
    let (mut base, other) = (model_with_local_storage(false), model_with_local_storage(true));
    base.variants.push(Variant { name: "pinned".to_owned(), plan: other.plan });
    base.variant_objects = vec![other.objects];
    let report = run(base.clone());
    let json = report.to_json();
    assert_eq!(json.matches("has_local_storage").count(), 1, "the variant stores only what differs");
    let read = Report::from_json(&json).expect("a record");
    assert_eq!(read.model(), base);
    assert_eq!(read.detailed_records()[0].details, report.detailed_records()[0].details);
    assert_eq!(read.plan_hash, base.hash().to_string());
    assert!(read.to_html().contains("template.do_not_disrupt none"));
}

#[test]
fn compare_lists_differences_in_kubernetes_objects() {
    let dir = TestDir::new();
    let reports = [false, true].map(|pinned| run(model_with_local_storage(pinned)));
    assert_ne!(reports[0].plan_hash, reports[1].plan_hash);
    dir.write("one.json", &reports[0].to_json());
    dir.write("two.json", &reports[1].to_json());
    let (_, out, _) = dir.run("compare one.json two.json");
    let words = out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("workloads default/db: template.do_not_disrupt none -> true"), "{out}");
}

#[test]
fn report_leaves_the_record_that_it_reads_unchanged() {
    let dir = TestDir::new().with_pages();
    // The unknown key imitates a record from another version of ekssim. The key would be lost if `ekssim report`
    // rewrote the record.
    let stored =
        run(model_with_local_storage(false)).to_json().replacen("\"seed\":", "\"unknown_key\":1,\n\"seed\":", 1);
    std::fs::create_dir(dir.path().join("old")).expect("a directory");
    dir.write("old/record.json", &stored);
    let (_, _, err) = dir.run("report old");
    assert!(err.is_empty() && dir.read("old/report.html").contains("<html"), "{err}");
    assert!(dir.read("old/record.json") == stored);
}
