//! Builds the sentence of the run summary that names the services that go down. The summary labels this sentence
//! `down`.

use crate::answer::Entry;
use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::{BlastRadius, DownService, format_outage_duration};
use crate::results::VariantFindings;
use crate::results::study_result::label::Label;
use crate::results::summary::count_with_noun;
use sim_eks::list_format::{ListStyle, short_list};
use std::collections::BTreeSet;

/// The maximum number of services or variants that the sentence lists by name.
const LISTED_NAMES_MAX: usize = 3;

impl BlastRadius {
    pub(crate) fn entry(&self) -> Option<Entry> {
        let (never, down): (Vec<&DownService>, Vec<_>) = self.down.iter().partition(|service| service.never_served);
        let (brief, down): (Vec<&DownService>, Vec<_>) = down.into_iter().partition(|service| service.is_brief());
        let mut clauses = Vec::new();
        if !down.is_empty() {
            let verb = if down.len() == 1 { "goes" } else { "go" };
            let at_once = match self.most_down as usize {
                peak if peak < down.len() => format!(", up to {peak} in one run"),
                _ => String::new(),
            };
            let (all, names) =
                (count_with_noun(self.services.into(), "service"), format_services_with_downtimes(&down));
            clauses.push(format!("{} of {all} {verb} down completely{at_once}: {names}", down.len()));
        }
        if !brief.is_empty() {
            let verb = if brief.len() == 1 { "is" } else { "are" };
            let subject =
                if down.is_empty() { format_services_with_downtimes(&brief) } else { format!("{} more", brief.len()) };
            clauses.push(format!("{subject} {verb} down only briefly"));
        }
        if !never.is_empty() {
            let verb = if never.len() == 1 { "is" } else { "are" };
            let names = short_list(never.iter().map(|service| &service.name), LISTED_NAMES_MAX, ListStyle::Commas);
            clauses.push(format!("{names} {verb} not running even before the fault"));
        }
        (!clauses.is_empty()).then(|| Label::ServicesDown.entry(clauses.join("; ")))
    }
}

impl Report {
    /// Returns up to two sentences. The first names the services that go down in the unmodified scenario. The second
    /// covers the variants in which a different set of services goes down.
    pub(crate) fn service_outage_sentences(&self) -> Vec<Entry> {
        let names = |radius: &BlastRadius| -> BTreeSet<String> {
            radius.down.iter().filter(|service| !service.is_brief()).map(|service| service.name.clone()).collect()
        };
        let variants = self.variants.iter().zip(&self.variant_blast_radii);
        let others = variants.filter(|(_, radius)| names(radius) != names(&self.blast_radius));
        let (unaffected, affected): (Vec<_>, Vec<_>) = others.partition(|(_, radius)| names(radius).is_empty());
        let outages = |(variant, radius): &(&VariantFindings, &BlastRadius)| {
            let first = radius.down.first().map(format_service_with_downtime).unwrap_or_default();
            match radius.down.len() {
                1 => format!("with \"{}\", {first} goes down", variant.name),
                count => format!("with \"{}\", {count} services go down, such as {first}", variant.name),
            }
        };
        let mut clauses: Vec<String> = affected.iter().map(outages).collect();
        if clauses.len() > LISTED_NAMES_MAX {
            let more = clauses.split_off(LISTED_NAMES_MAX).len();
            clauses.push(format!("{} with other outages", count_with_noun(more as u64, "more variant")));
        }
        if !unaffected.is_empty() {
            let has_brief = unaffected.iter().any(|(_, radius)| !radius.down.is_empty());
            let limit = if has_brief { " for more than a few seconds" } else { "" };
            let names = unaffected.iter().map(|(variant, _)| format!("\"{}\"", variant.name));
            let variants = short_list(names, LISTED_NAMES_MAX, ListStyle::And);
            clauses.push(format!("with {variants}, no service goes down{limit}"));
        }
        let variant_sentence = (!clauses.is_empty()).then(|| Label::ServicesDown.entry(clauses.join("; ")));
        let base_sentence = self.blast_radius.entry().filter(|_| self.blast_radius.limits.is_none());
        base_sentence.into_iter().chain(variant_sentence).collect()
    }
}

fn format_services_with_downtimes(services: &[&DownService]) -> String {
    short_list(services.iter().copied().map(format_service_with_downtime), LISTED_NAMES_MAX, ListStyle::Commas)
}

fn format_service_with_downtime(service: &DownService) -> String {
    if service.never_served {
        return format!("{} (not running)", service.name);
    }
    let chance = service.chance();
    let runs = if chance > 0.0 && chance < 1.0 {
        format!(", in {} of pod placements", crate::results::numbers::format_chance(chance))
    } else {
        String::new()
    };
    format!("{} ({}{runs})", service.name, format_outage_duration(service.downtime_s, service.is_unfinished))
}
