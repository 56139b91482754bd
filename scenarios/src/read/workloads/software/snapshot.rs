//! Reduces the configuration of a pod to the settings that the table of known software checks, so that
//! `ekssim snapshot` can drop the rest.

use super::super::addresses::ConfigurationText;
use super::super::selectors::Labels;
use super::settings::{CONFIG_MAPS_READ, DEVELOPMENT_MODE, LOCAL_SESSIONS, Settings};
use crate::known::known_software::{Fact, ROWS, Row, strip_image_tag};

/// Returns environment variables that satisfy the same `known.txt` conditions as `text`, the configuration of a pod
/// that runs `images`. Each value is a word from `known.txt`, a number or a checksum, and never the user's text.
pub(in crate::read::workloads) fn equivalent_variables(
    images: &[&str],
    text: &ConfigurationText,
) -> Vec<(String, String)> {
    let settings = Settings::read(&Labels::new(), text);
    let has_image =
        |row: &&Row| images.iter().any(|image| row.images.iter().any(|name| strip_image_tag(image).ends_with(*name)));
    let mut kept: Vec<(&str, String)> = Vec::new();
    for pair in ROWS.iter().filter(has_image).flat_map(|row| settings_of_row(row, &settings)) {
        if !kept.contains(&pair) {
            kept.push(pair);
        }
    }
    let has_read_files = text.mounted_config_maps > 0 && text.missing_config_maps == 0;
    if has_read_files && ROWS.iter().filter(has_image).any(Row::reads_settings) {
        kept.push((CONFIG_MAPS_READ, "true".to_owned()));
    }
    kept.extend(settings.is_development_mode().then(|| (DEVELOPMENT_MODE, "true".to_owned())));
    if settings.has_local_sessions() {
        kept.push((LOCAL_SESSIONS.0, LOCAL_SESSIONS.1.to_owned()));
    }
    let variable = |(index, (key, value)): (usize, (&str, String))| {
        (format!("SETTING_{:02}_{}", index + 1, key.to_ascii_uppercase()), value)
    };
    kept.into_iter().enumerate().map(variable).collect()
}

fn settings_of_row(row: &'static Row, settings: &Settings) -> Vec<(&'static str, String)> {
    let mut kept = Vec::new();
    let shared = row.facts.iter().filter_map(|fact| fact.value.strip_prefix('='));
    for key in row.group.iter().skip(1).copied().chain(shared) {
        kept.extend(settings.values(key).first().map(|value| (key, format!("id-{}", checksum(value)))));
    }
    let numbers = row.facts.iter().filter_map(Fact::setting).map(|(key, _)| key).chain(row.timer.map(|(key, _)| key));
    kept.extend(
        numbers.flat_map(|keys| keys.split('|')).filter_map(|key| Some((key, settings.number(key)?.to_string()))),
    );
    let of_facts = row.facts.iter().flat_map(|fact| &fact.conditions).chain(row.stateless.iter().flatten());
    let conditions = row.conditions.iter().chain(of_facts).copied().chain(Some(row.unless).filter(|it| !it.is_empty()));
    let terms = conditions.flat_map(|condition| condition.split('|')).map(|term| term.trim_start_matches('!'));
    for term in terms.filter(|term| !term.starts_with([':', '@']) && settings.satisfies(term)) {
        kept.push(match (term.split_once('='), term.split_once('~')) {
            (Some((key, value)), _) => (key, value.to_owned()),
            (_, Some((key, part))) => (key, format!("*{part}*")),
            _ => (term, "true".to_owned()),
        });
    }
    kept
}

/// Returns a checksum that distinguishes the installations in a namespace, but is too short to reveal `text`.
fn checksum(text: &str) -> u16 {
    text.bytes().fold(0_u16, |sum, byte| sum.wrapping_mul(31).wrapping_add(u16::from(byte)))
}
