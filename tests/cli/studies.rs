//! Studies of several plans: which size will do, what becomes of a cluster as something changes, architectures side by side, a
//! year, a drill. Each answer is worked out by hand or must follow from what is given.

use crate::support::{Place, told};
use serde_json::Value;
use std::fs;

/// Twelve pods of which two fit on a node. A third of the nodes is lost, and none can be launched: nine nodes leave six.
const BY_HAND: &str = r#"
title = "A zone is lost, and nothing can be launched"
duration = "16m"
warm_up = "1m"

[cluster]
region = "eu-west-1"

[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
desired = 6

[[deployments]]
name = "web"
replicas = 12
cpu = "800m"
memory = "256Mi"

[[faults]]
kind = "zone.power_loss"
zone = "first"
at = "2m"

[[faults]]
kind = "capacity.shortage"
at = "2m"

[objectives]
"workload.recovery" = "<= 10m"
"#;

fn by_hand() -> Place {
    let place = Place::new();
    place.write("hand.toml", BY_HAND);
    place
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

#[test]
fn the_right_size_is_the_one_that_can_be_worked_out_by_hand() {
    let place = by_hand();
    for seed in 1..=10 {
        let (code, out, _) = place.run(&format!("size hand.toml --nodes 7..10 --seed {seed} --format json"));
        assert_eq!(code, 0);
        let best = &json(&out)["best"];
        assert_eq!(
            (best["nodes"].as_u64(), best["instance_type"].as_str()),
            (Some(9), Some("m5.large")),
            "seed {seed}"
        );
        assert!(best["usd_a_month"].as_f64().is_some_and(|usd| usd > 800.0), "{best}");
        assert_eq!(best["changes"][0], "hand.toml:12: desired 6 → 9");
    }
}

#[test]
fn more_load_wants_more_nodes_and_other_types_are_chosen_by_their_price() {
    let place = by_hand();
    let best = |line: &str| {
        json(&place.run(&format!("size hand.toml {line} --replications 3 --format json")).1)["best"].clone()
    };
    // Eighteen pods want nine nodes after the loss; four of them fit on a node of twice the size.
    assert_eq!(best("--nodes 9..15 --traffic-grows 1.5x")["nodes"], 14);
    assert_eq!(best("--nodes 9..15 --load web=1.5")["nodes"], 14);
    let larger = best("--nodes 4..9 --types m5.large,m5.xlarge");
    assert_eq!((larger["nodes"].as_u64(), larger["instance_type"].as_str()), (Some(9), Some("m5.large")), "{larger}");
    let text = place.run("size hand.toml --nodes 5..7 --replications 3").1;
    assert!(text.starts_with("none of 3 candidates surely meets every objective"), "{text}");
}

#[test]
fn a_sweep_names_the_cliff_and_what_changes_there() {
    let place = by_hand();
    let (code, out, _) = place.run("sweep hand.toml nodes=7..10 --replications 3 --measure nodes.replaced");
    assert_eq!(code, 0);
    let first = out.split("\n\n").next().unwrap_or_default().replace('\n', " ");
    assert!(first.starts_with("missed up to nodes=8, met from 9") && first.contains("capacity"), "{out}");
    let (_, out, _) = place.run("sweep hand.toml nodes=8,9 cluster.version=1.34,1.35 --replications 2 --format json");
    let settings = &json(&out)["rows"][3]["settings"];
    assert_eq!((&settings["nodes"], &settings["cluster.version"]), (&"9".into(), &"1.35".into()));
}

#[test]
fn shards_give_the_bytes_of_one_process() {
    let place = by_hand();
    let run = |line: &str| {
        let (code, out, err) = place.run(line);
        assert!(code == 0 || code == 99, "{line}: {err}");
        out
    };
    let study = "size hand.toml --nodes 8..9 --replications 3";
    let whole = run(&format!("{study} --format json"));
    let shards = 16;
    for number in 1..=shards {
        run(&format!("{study} --shard {number}/{shards} --out parts --threads 1"));
    }
    assert_eq!(run("merge parts --format json"), whole);

    fs::remove_file(place.path().join("parts/shard-07-of-16.runs")).expect("it was written");
    let (code, _, err) = place.run("merge parts");
    assert!(code == 2 && err.contains("1 of 16 shards are missing: 7"), "{err}");
    run(&format!("{study} --shard 7/{shards} --out parts"));
    assert_eq!(run("merge parts --format json"), whole);

    run("run hand.toml --replications 4 --out one --quiet");
    run("run hand.toml --replications 4 --shard 1/2 --out half");
    run("run hand.toml --replications 4 --shard 2/2 --out half");
    run("merge half --out merged");
    assert_eq!(place.read("merged/record.json"), place.read("one/record.json"));
    run("run hand.toml --seed 2 --replications 4 --shard 1/2 --out other");
    let (code, _, err) = place.run("merge half/shard-1-of-2.runs other/shard-1-of-2.runs");
    assert!(code == 2 && err.contains("is of another study than"), "{err}");
}

#[test]
fn what_is_no_shard_or_has_changed_since_is_refused() {
    let place = by_hand();
    place.run("run hand.toml --replications 1 --shard 1/1 --out parts");
    let shard = place.path().join("parts/shard-1-of-1.runs");
    let bytes = fs::read(&shard).expect("it was written");
    let refused = |message: &str| {
        let (code, _, err) = place.run("merge parts/shard-1-of-1.runs");
        assert!(code == 2 && err.contains(message), "{message}: {err}");
    };
    place.write("hand.toml", &BY_HAND.replace("800m", "700m"));
    refused("what the study asks has changed since");
    fs::write(&shard, &bytes[..bytes.len() / 2]).expect("it can be written");
    refused("it was cut off");
    fs::write(&shard, "something else").expect("it can be written");
    refused("is no file of runs");
}

#[test]
fn a_year_is_made_of_its_incidents() {
    let place = by_hand();
    let year =
        |line: &str| json(&place.run(&format!("availability -f hand.toml --replications 1 --format json {line}")).1);
    let own = "--rate no-new-nodes=0 --rate zone-cut-off=0 --rate two-zones-lost=0 --rate node-lost=0";
    let never = year(&format!("{own} --rate zone-lost=0"));
    assert_eq!((&never["chance"]["value"], &never["bad_year_minutes"]), (&1.0.into(), &0.into()), "{never}");
    let often = year(&format!("{own} --rate zone-lost=500"));
    let minutes = often["minutes_a_year"]["value"].as_f64().expect("a number");
    let row = &often["rows"][0]["cells"];
    let [rate, each] = ["a_year", "seconds_each"].map(|cell| row[cell]["value"].as_f64().expect("a number"));
    assert!(rate == 500.0 && (rate * each / 60.0 - minutes).abs() < 1e-6 && minutes > 10.0, "{often}");
}

#[test]
fn architectures_answer_a_suite_and_the_misses_are_explained() {
    let place = by_hand();
    let (code, out, _) = place.run("benchmark private hand.toml --replications 1 --format json");
    assert_eq!(code, 0);
    let answer = json(&out);
    let rows = answer["rows"].as_array().expect("rows");
    assert_eq!((answer["suite"].as_u64(), rows.len()), (Some(1), 13), "twelve questions and the price");
    let outside = rows.iter().find(|row| row["name"] == "people work from outside").expect("a question of the suite");
    let outcome = |column: &str| outside["cells"][column]["outcome"].as_str().unwrap_or_default().to_owned();
    assert_eq!((outcome("private"), outcome("hand")), ("missed".to_owned(), "met".to_owned()));
    let why = outside["why"].as_str().expect("a reason");
    assert!(why.contains("network.access=public-and-private mends it"), "{why}");
}

#[test]
fn a_drill_is_compared_with_the_model() {
    let place = by_hand();
    let run = |measured: &str| {
        let line = format!("calibrate hand.toml --set nodes=9 --replications 2 workload.recovery={measured}");
        place.run(&line)
    };
    let (code, _, err) = run("soon");
    assert!(code == 2 && err.contains("workload.recovery"), "{err}");
    let (code, out, _) = run("9m");
    assert!(code == 0 && out.contains("measured 9m") && out.contains("node_lifecycle.toleration="), "{out}");
}

#[test]
fn wrong_ranges_and_names_are_refused_before_anything_runs() {
    let place = by_hand();
    for (line, message) in [
        ("size hand.toml --nodes 9..6", "--nodes 9..6: a range goes upwards"),
        ("size hand.toml --group other", "--group other: there is no such node group; there are general"),
        ("size hand.toml --load wep=2x", "--load wep: the cluster runs no workload of this name"),
        ("size hand.toml --types m5.huge", "m5.huge"),
        ("sweep hand.toml nodes", "nodes: wanted is PATH=A..B"),
        ("sweep hand.toml nodess=1..3", "did you mean nodes"),
        (
            "sweep hand.toml nodes=1..200 cluster.version=1.30,1.31,1.32,1.33,1.34,1.35",
            "1200 combinations are too many",
        ),
        ("availability --rate comet=1", "--rate comet: there is no such incident; there are zone-lost"),
        ("benchmark nowhere.yaml", "nowhere.yaml"),
        ("run hand.toml --shard 3/2", "a shard is its number and how many there are, such as 3/16"),
    ] {
        let (code, out, err) = told(place.ekssim(line));
        assert_eq!((code, out.as_str()), (2, ""), "{line}: {err}");
        assert!(err.contains(message), "{line}: {err}");
    }
}
