//! Tests that `record.json` files from earlier releases can be read without losing or changing any data.

use crate::common::html;
use flate2::read::GzDecoder;
use reports::RunResults;
use serde_json::Value;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// The records in `tests/records/schema-2` were written by the first release (commit fbe1bcc), with `ekssim run NAME
/// --replications 1`.
#[test]
fn records_of_earlier_schemas_round_trip_without_loss() {
    let files = stored_record_paths();
    assert!(files.len() >= 4, "{files:?}");
    for file in files {
        let name = file.display();
        let written = std::io::read_to_string(GzDecoder::new(File::open(&file).expect("a stored record")))
            .expect("text in a gzip file");
        let results = RunResults::from_json(&written).unwrap_or_else(|error| panic!("{name}: {error}"));
        let before: Value = serde_json::from_str(&written).expect("JSON");
        let after: Value = serde_json::from_str(&results.to_json()).expect("JSON");
        let mut lost = Vec::new();
        collect_changed_values("", &before, &after, &mut lost);
        assert!(lost.is_empty(), "{name}: {lost:#?}");
        assert!(html(&results).contains(&results.plan.title), "{name}");
    }
}

fn stored_record_paths() -> Vec<PathBuf> {
    let records = Path::new(env!("CARGO_MANIFEST_DIR")).join("records");
    let folders = fs::read_dir(records).expect("a folder for each schema");
    let files = folders.flat_map(|folder| fs::read_dir(folder.expect("readable").path()).expect("a directory"));
    files.map(|file| file.expect("readable").path()).collect()
}

/// Adds to `lost` the JSON path of each value in `before` that is missing or different in `after`. Additional values in
/// `after` are allowed.
fn collect_changed_values(path: &str, before: &Value, after: &Value, lost: &mut Vec<String>) {
    match (before, after) {
        (Value::Object(before), Value::Object(after)) => {
            for (key, value) in before {
                collect_changed_values(&format!("{path}/{key}"), value, after.get(key).unwrap_or(&Value::Null), lost);
            }
        }
        (Value::Array(before), Value::Array(after)) if before.len() == after.len() => {
            for (index, (before, after)) in before.iter().zip(after).enumerate() {
                collect_changed_values(&format!("{path}/{index}"), before, after, lost);
            }
        }
        _ if before == after => {}
        _ => lost.push(format!("{path}: {before:.80} is {after:.80}")),
    }
}
