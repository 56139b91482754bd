//! Benchmarks of the model's hot paths: `cargo bench --workspace --bench hot_paths`. Each is a short run that spends most of its
//! time in one hot path.
//!
//! Each benchmark runs twice to show the speedup: once with the simulator's optimizations, and once with `exact=true`,
//! which turns them off.
#![allow(missing_docs, reason = "criterion's macro makes a public function")]

use criterion::{Criterion, criterion_group, criterion_main};
use scenarios::{Extras, Request, load_model};
use sim_eks::{Model, Run};
use sim_study::ReplicableModel;
use std::sync::Arc;

/// The name, scenario and `--set` arguments of each benchmark.
const BENCHMARK_CASES: [(&str, &str, &[&str]); 5] = [
    ("leader leases and commands", "steady-state", &["duration=1h"]),
    ("node leases", "steady-state", &["duration=10m", "nodes=500"]),
    ("steady traffic", "steady-state", &["duration=30m", r#"traffic=[{ name = "service-1", rate = "500/s" }]"#]),
    ("zone outage", "az-failure", &[]),
    ("evictions and scheduling", "az-failure", &["nodes=90", "duration=25m"]),
];

fn load_case_model(scenario: &str, sets: &[&str], is_exact: bool) -> Arc<Model> {
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).chain([format!("exact={is_exact}")]).collect();
    let request = Request { scenario, cluster: None, sets: &sets, still: false };
    Arc::new(load_model(&request, Extras::default()).unwrap_or_else(|errors| panic!("{errors}")))
}

fn bench_hot_paths(criterion: &mut Criterion) {
    for (name, scenario, sets) in BENCHMARK_CASES {
        let mut group = criterion.benchmark_group(name);
        group.sample_size(10);
        for (mode, is_exact) in [("fast", false), ("exact", true)] {
            let model = load_case_model(scenario, sets, is_exact);
            group.bench_function(mode, |bencher| {
                bencher.iter(|| {
                    let mut run = Run::of_model(&model, 1, 0);
                    run.run_until(model.end()).expect("the run completes");
                    run.finish_detailed()
                });
            });
        }
        group.finish();
    }
}

criterion_group!(benches, bench_hot_paths);
criterion_main!(benches);
