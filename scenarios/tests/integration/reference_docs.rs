//! The pages in `docs/reference/` match the program's output, and the gallery shows each built-in scenario.

use scenarios::{Page, library, reference};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

fn read_docs_file(file: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs").join(file);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn reference_pages_match_the_program_output() {
    for (page, name) in [(Page::Scenario, "scenario"), (Page::Parameters, "parameters"), (Page::Measures, "metrics")] {
        let file = format!("reference/{name}.md");
        assert!(read_docs_file(&file) == reference(page), "run `ekssim reference {name} > docs/{file}`");
    }
}

#[test]
fn gallery_shows_each_built_in_scenario() {
    let gallery = read_docs_file("guides/gallery.md");
    for scenario in library() {
        let name = scenario.name;
        assert!(gallery.contains(&format!("`ekssim run {name}`")), "{name} has no command");
        assert!(gallery.contains(&format!("(../gallery/{name}.svg)")), "{name} has no chart");
        assert!(!read_docs_file(&format!("gallery/{name}.svg")).is_empty(), "{name}");
    }
}

/// Collects the names of all properties in a part of the schema.
fn collect_keys<'s>(schema: &'s Value, keys: &mut BTreeSet<&'s str>) {
    for (name, property) in schema["properties"].as_object().into_iter().flatten() {
        keys.insert(name);
        // Parameters and objectives have their own reference pages.
        if name != "parameters" && name != "objectives" {
            collect_keys(property, keys);
        }
    }
    for nested in schema.get("items").into_iter().chain(schema["anyOf"].as_array().into_iter().flatten()) {
        collect_keys(nested, keys);
    }
}

#[test]
fn scenario_reference_has_every_key_and_each_table_once() {
    let (page, schema) = (reference(Page::Scenario), scenarios::schema());
    let mut keys = BTreeSet::new();
    collect_keys(&schema, &mut keys);
    assert!(keys.len() > 300, "{}", keys.len());
    for key in keys {
        assert!(page.contains(&format!("`{key}`")), "{key} is missing");
    }
    assert!(!page.contains("[variants.") && !page.contains("[jobs.containers"));
    assert_eq!(page.matches("### `zone.power_loss`").count(), 1);
    assert!(page.contains("| `toleration_seconds` (alias `evicted_after`) |"));
    assert!(page.contains("| `duration` (alias `lasts`) |"));
}

#[test]
fn scenario_reference_links_lead_to_its_headings() {
    let page = reference(Page::Scenario);
    let headings = page.lines().filter_map(|line| line.strip_prefix("## "));
    let anchors: BTreeSet<String> = headings
        .map(|title| {
            title.to_lowercase().replace(' ', "-").replace(|c: char| !c.is_alphanumeric() && !"_-".contains(c), "")
        })
        .collect();
    for link in page.split("](#").skip(1) {
        let anchor = link.split(')').next().expect("a first part");
        assert!(anchors.contains(anchor), "{anchor}");
    }
}
