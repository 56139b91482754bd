//! What `size` says: the cheapest candidate, what limits its neighbours, and the lines to change.

use super::{Entry, Size};
use reports::{Answer, Cell, Detail, Row, Sentence};
use serde_json::{Value, json};
use sim_eks::quantity::counted;
use sim_study::Judged;

/// Open candidates that are named.
const NAMED: usize = 5;

pub(super) fn answer(asked: &Size, entries: &[Entry<'_>], best: Option<usize>, zones: &[Row], empty: Answer) -> Answer {
    let objectives = entries.first().map_or(&[][..], |entry| &entry.candidate.combination.plan.objectives);
    let row = |(at, entry): (usize, &Entry<'_>)| {
        let is_chosen = best == Some(at);
        Some(Row { is_chosen, is_minor: !is_chosen && !is_at_an_edge(entries, at), ..entry.row.clone()? })
    };
    let rows: Vec<Row> = entries.iter().enumerate().filter_map(row).collect();
    let cheaper = &entries[..best.unwrap_or(entries.len())];
    let mut sentences = best.map_or_else(|| none_meets(entries), |at| found(&entries[at], cheaper, entries.len()));
    sentences.extend(too_close(cheaper));
    sentences.extend(zones.iter().filter(|zone| zone.outcome == Some(Judged::Missed)).map(|zone| {
        Sentence::answer(zone.outcome, format!("but: it misses if the fault strikes {}{}", zone.name, because(zone)))
    }));
    let effort = format!(
        "{} of {} were run; the page has them all. Dearer ones and other zones get a first look only, which may leave them open.",
        rows.len(),
        counted(entries.len(), "candidate")
    );
    let columns = reports::columns(objectives, &[]);
    let zones = zones.iter().map(|zone| Row { why: None, ..zone.clone() }).collect();
    Answer {
        verdict: sentences[0].outcome,
        sentences,
        named: [("best".to_owned(), best.map_or(Value::Null, |at| named(&entries[at])))].into(),
        heading: asked.title.clone(),
        details: vec![Detail {
            heading: "the answer, with the fault in".to_owned(),
            columns: columns.clone(),
            rows: zones,
        }],
        columns,
        pictures: reports::frontiers(objectives, &rows),
        rows,
        notes: asked.notes.iter().cloned().chain([effort]).collect(),
        ..empty
    }
}

fn found(best: &Entry<'_>, cheaper: &[Entry<'_>], all: usize) -> Vec<Sentence> {
    let candidate = best.candidate;
    let (name, price) = (&candidate.combination.name, Cell::usd(best.usd_a_month).text);
    let first = format!("{name}, {price} a month: the cheapest of {all} that meets every objective");
    let mut sentences = vec![Sentence::answer(Some(Judged::Met), first)];
    match cheaper.iter().rfind(|entry| entry.candidate.family() == candidate.family()) {
        Some(smaller) => sentences.extend(misses(smaller)),
        None if candidate.nodes > 1 => {
            sentences.push(Sentence::answer(None, "but: no smaller size was tried, and one may do: widen --nodes"));
        }
        None => {}
    }
    match &candidate.changes[..] {
        [] => sentences.push(Sentence::change("none; the cluster has this size")),
        changes => sentences.extend(changes.iter().map(Sentence::change)),
    }
    sentences
}

fn none_meets(entries: &[Entry<'_>]) -> Vec<Sentence> {
    let all = counted(entries.len(), "candidate");
    let first = match entries.iter().all(|entry| entry.outcome() == Some(Judged::Missed)) {
        true => Sentence::answer(Some(Judged::Missed), format!("none of {all} meets every objective")),
        false => Sentence::answer(Some(Judged::Open), format!("none of {all} is shown to meet every objective")),
    };
    let next = || Sentence::answer(None, "next: widen --nodes or --types, or ask `ekssim advise` what else would help");
    std::iter::once(first).chain(entries.last().and_then(misses).into_iter().flat_map(|why| [why, next()])).collect()
}

fn misses(entry: &Entry<'_>) -> Option<Sentence> {
    let row = entry.row.as_ref().filter(|row| row.outcome == Some(Judged::Missed))?;
    Some(Sentence::why(format!("{} misses{}", row.name, because(row))))
}

fn because(row: &Row) -> String {
    row.why.as_ref().map_or_else(String::new, |why| format!(": {why}"))
}

fn too_close(cheaper: &[Entry<'_>]) -> Option<Sentence> {
    let open: Vec<&Entry<'_>> = cheaper.iter().filter(|entry| entry.outcome() == Some(Judged::Open)).collect();
    let runs = counted(open.first()?.runs as usize, "run");
    let names: Vec<&str> = open.iter().take(NAMED).map(|entry| &*entry.candidate.combination.name).collect();
    let more = if open.len() > NAMED { format!(" and {} more", open.len() - NAMED) } else { String::new() };
    let text = format!("too close to call in {runs}: {}{more} (--max-replications raises the limit)", names.join(", "));
    Some(Sentence::answer(Some(Judged::Open), text))
}

/// Whether the next size of the same family has another verdict, or was not run.
fn is_at_an_edge(entries: &[Entry<'_>], at: usize) -> bool {
    let next = entries[at + 1..].iter().find(|other| other.candidate.family() == entries[at].candidate.family());
    next.is_none_or(|next| next.outcome() != entries[at].outcome())
}

fn named(Entry { candidate, usd_a_month, .. }: &Entry<'_>) -> Value {
    json!({
        "nodes": candidate.nodes,
        "instance_type": candidate.instance_type,
        "usd_a_month": (usd_a_month * 100.0).round() / 100.0,
        "set": candidate.sets,
        "changes": candidate.changes,
    })
}
