//! The table of a run's answer: the public services, and then whatever else is harmed.

use super::row::{COLUMNS, NO_PERCENTILE, NO_PERCENTILE_NOTE, RequestRow, services_of};
use super::{NOTABLE_HARM_S, ROW_NOUN, Requests};
use crate::diagnosis::blast_radius::{BlastRadius, ServiceFigures};
use crate::diagnosis::{Diagnosis, Report};
use crate::results::numbers::{MISSING_VALUE, format_chance};
use crate::results::short_answer::{Place, Table, TableRow};
use crate::results::summary::count_with_noun;
use sim_eks::measures::requests::RequestMetric::{self, Latency, Served, TimeDown, TimeLost, TimeSlow};
use sim_eks::record::{PUBLIC_TIME_LOST, RunPhase};
use sim_kernel::CompactSort;

/// The most services in an answer, and the most traffic sources or API clients. The page has all.
const SERVICES_MAX: usize = 8;
const CLIENTS_MAX: usize = 6;
/// An API client that loses less time than this, in seconds, is unharmed. The value is an assumption.
const UNHARMED_LOSS_MAX_S: f64 = 10.0;
/// The longest name that leaves room for all columns.
const NAME_LENGTH_MAX: usize = 28;

/// The definition that stands below every table with this figure.
pub const TIME_LOST_NOTE: &str = "Time lost is the share of requests that fail, multiplied by how long they fail.";

pub(super) const GUESSED_CALLS_NOTE: &str =
    "* includes the outages of services that it seems to call, going by its manifest.";
pub(crate) const UNFINISHED_NOTE: &str = "> marks what is not over when the run ends.";

/// Returns the table. All API clients have a row if the scenario `is_about_api`.
pub(crate) fn table(report: &Report, is_about_api: bool) -> Table {
    let mut rows = service_rows(report);
    let further = rows.iter().filter(|(_, place)| *place == Place::Details).count();
    let namespace = strip_shared_namespace(&mut rows);
    let (sources, clients): (Vec<_>, Vec<_>) =
        Requests::all(&report.plan, &report.findings).into_iter().partition(|it| it.is_traffic());
    // A service's row sums its sources, so they need rows of their own only if they share one.
    let with_traffic = report.blast_radius.users.iter().filter(|it| it.time_slow_s.is_some()).count();
    if report.plan.traffic.sources.len() > with_traffic {
        for (index, source) in sources.into_iter().enumerate() {
            rows.push((RequestRow::of_client(source), Place::answer_if(index < CLIENTS_MAX)));
        }
    }
    for (index, client) in clients.iter().enumerate() {
        let share = client.share_of_runs();
        let [lost_s, down_s, slow_s] = [TimeLost, TimeDown, TimeSlow].map(|it| client.value(it).unwrap_or(0.0) / share);
        // The first client shows a short delay for all of them.
        let is_slow = slow_s >= if index == 0 { UNHARMED_LOSS_MAX_S } else { NOTABLE_HARM_S };
        let is_harmed = lost_s.max(down_s) >= UNHARMED_LOSS_MAX_S || is_slow || client.value(TimeDown).is_none();
        // Beside a service that exceeds its limit, only an outage of the API matters.
        let is_notable = is_harmed && (down_s >= BlastRadius::BRIEF_S || !report.blast_radius.exceeds_a_limit());
        let is_in_answer = rows.is_empty() || index < CLIENTS_MAX && (is_about_api || is_notable);
        let name = format!("Kubernetes API ({})", client.short_name());
        rows.push((RequestRow { name, ..RequestRow::of_client(*client) }, Place::answer_if(is_in_answer)));
    }
    let heading = namespace.map(|it| format!("namespace {it}")).unwrap_or_default();
    let mut table = lay_out(&heading, &rows, &answer_columns(&rows), RequestRow::answer_text);
    table.note = legend(&rows, &table);
    if further > 0 {
        table.note += &format!(" The report lists {}.", count_with_noun(further as u64, "more service"));
    }
    table
}

/// Returns the rows of the public services alone, with every column, for the detailed summary.
pub(crate) fn public_services(report: &Report) -> Option<Table> {
    let public = report.blast_radius.users.iter().filter(|it| it.is_public);
    let rows = Vec::from_iter(public.map(|it| (RequestRow::of_service(it, &report.findings), Place::Answer)));
    let mut table =
        lay_out("public service", &rows, &COLUMNS.map(|(metric, _, heading)| (metric, heading)), RequestRow::text);
    table.columns.last_mut()?.0 = "in runs".to_owned();
    let mut notes =
        Vec::from_iter(rows.iter().any(|(row, _)| row.assumes_latency).then_some("~ Assumed service time."));
    notes.extend(rows.iter().any(|(row, _)| row.has_guessed_calls).then_some("* With guessed calls."));
    Table { note: notes.join(" "), ..table }.without_empty_columns()
}

/// Returns the columns that say something about the rows of the answer.
fn answer_columns(rows: &[(RequestRow, Place)]) -> Vec<(RequestMetric, &'static str)> {
    let [before, during, after] = RunPhase::ALL.map(|phase| Latency(99, Some(phase)));
    let any =
        |holds: &dyn Fn(&RequestRow) -> bool| rows.iter().any(|(row, place)| *place == Place::Answer && holds(row));
    let seconds = |row: &RequestRow, metric| row.value(metric).unwrap_or(0.0);
    let is_slow = |row: &RequestRow| seconds(row, TimeSlow) >= UNHARMED_LOSS_MAX_S.max(2.0 * seconds(row, TimeLost));
    let is_slow_after = |row: &RequestRow| {
        row.answer_text(after) == NO_PERCENTILE || row.value(before).is_some_and(|it| seconds(row, after) > 2.0 * it)
    };
    let columns = [
        (Served, "requests served", true),
        (TimeLost, "time lost", true),
        (TimeDown, "time down", any(&|row| seconds(row, TimeDown) > 0.0)),
        (TimeSlow, "time slow", any(&is_slow)),
        (Latency(50, None), "p50 latency", true),
        (Latency(99, None), "p99 latency", true),
        (before, "p99 before", true),
        (during, "p99 during", true),
        (after, "p99 after", any(&is_slow_after)),
    ];
    let shown =
        columns.into_iter().filter(|(metric, _, is_telling)| *is_telling && any(&|row| !row.text(*metric).is_empty()));
    shown.map(|(metric, heading, _)| (metric, heading)).collect()
}

/// Lays out those of `columns` that some row has, and the chance of the rows that do not describe every run.
fn lay_out(
    heading: &str,
    rows: &[(RequestRow, Place)],
    columns: &[(RequestMetric, &str)],
    text: fn(&RequestRow, RequestMetric) -> &str,
) -> Table {
    let columns = Vec::from_iter(columns.iter().filter(|it| rows.iter().any(|(row, _)| !row.text(it.0).is_empty())));
    let mut table_rows = Vec::new();
    for (row, place) in rows {
        let mut cells = vec![format!("{}{}", row.name, if row.has_guessed_calls { "*" } else { "" })];
        for (metric, _) in &columns {
            cells.push(Some(text(row, *metric)).filter(|it| !it.is_empty()).unwrap_or(MISSING_VALUE).to_owned());
        }
        cells.push(if row.share_of_runs < 1.0 { format_chance(row.share_of_runs) } else { String::new() });
        table_rows.push(TableRow::new(None, *place, cells));
    }
    let headings = Vec::from_iter([heading].into_iter().chain(columns.iter().map(|it| it.1)).chain(["chance"]));
    Table::new(ROW_NOUN, &headings, 1..headings.len(), table_rows)
}

/// Explains the terms and the marks that the rows of the answer have.
fn legend(rows: &[(RequestRow, Place)], table: &Table) -> String {
    let any = |holds: fn(&RequestRow) -> bool| rows.iter().any(|(row, place)| *place == Place::Answer && holds(row));
    let has_column = |heading: &str| table.columns.iter().any(|(it, _)| it == heading);
    let mut cells = table.rows.iter().filter(|row| row.place == Place::Answer).flat_map(|row| &row.cells);
    let notes = [
        (any(|row| row.value(TimeLost) > Some(0.0)), TIME_LOST_NOTE),
        (has_column("time down"), "Down means that most requests fail."),
        (has_column("time slow"), "Slow means that the p99 is over its limit."),
        (cells.clone().any(|it| it.starts_with('>')), UNFINISHED_NOTE),
        (cells.any(|it| it == NO_PERCENTILE), NO_PERCENTILE_NOTE),
        (any(|row| row.assumes_latency), "~ marks an estimate, because the input gives no response time."),
        (any(|row| row.has_guessed_calls), GUESSED_CALLS_NOTE),
        (any(|row| row.share_of_runs < 1.0), "A row with a chance is harmed this much only in that share of runs."),
    ];
    Vec::from_iter(notes.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note)).join(" ")
}

/// Returns whether a service has a row although nothing may happen to it.
pub(crate) fn has_users(service: &ServiceFigures) -> bool {
    service.is_public || service.time_slow_s.is_some()
}

pub(crate) fn has_row(service: &ServiceFigures) -> bool {
    has_users(service)
        || service.is_over_limit
        || service.doubt.is_some()
        || service.is_down_at_end
        || service.time_lost_s.unwrap_or(0.0).max(service.time_down_s) >= BlastRadius::BRIEF_S
}

/// Returns the services with users and those that are harmed. The one in the headline comes first.
fn service_rows(report: &Report) -> Vec<(RequestRow, Place)> {
    let mut services = services_of(&report.blast_radius);
    services.retain(has_row);
    let in_headline =
        report.blast_radius.limits.as_ref().and_then(|it| it.services.first()).filter(|it| !it.is_brief());
    let is_harmed =
        |it: &ServiceFigures| it.is_over_limit || it.doubt.is_some() || it.time_down_s >= BlastRadius::BRIEF_S;
    let has_room = services.len() <= SERVICES_MAX;
    services.compact_sort_by_key(|it| {
        (
            in_headline.is_none_or(|first| first.name != it.name),
            !(has_room || it.is_over_limit),
            !(has_room || is_harmed(it)),
            !has_users(it),
        )
    });
    let row = |(index, service): (usize, &ServiceFigures)| {
        (RequestRow::of_service(service, &report.findings), Place::answer_if(index < SERVICES_MAX))
    };
    services.iter().enumerate().map(row).collect()
}

/// Shortens long names by the namespace that all rows of the answer share, and returns it.
fn strip_shared_namespace(rows: &mut [(RequestRow, Place)]) -> Option<String> {
    let namespace = rows.first()?.0.name.split_once('/')?.0.to_owned();
    let prefix = format!("{namespace}/");
    let mut names = rows.iter().filter(|(_, place)| *place == Place::Answer).map(|(row, _)| &row.name);
    if !names.clone().all(|name| name.starts_with(&prefix)) || names.all(|name| name.len() <= NAME_LENGTH_MAX) {
        return None;
    }
    for (row, _) in rows {
        row.name = row.name.strip_prefix(&prefix).unwrap_or(&row.name).to_owned();
    }
    Some(namespace)
}

/// Says why a public service loses requests, if no outage does.
pub(crate) fn describe_loss(report: &Report) -> Option<String> {
    let first = report.blast_radius.users.first().filter(|it| it.is_public && !it.is_over_limit)?;
    if first.time_lost_s? - first.lost_by_guess_s < (2.0 * first.time_down_s).max(1.0) {
        return None;
    }
    let diagnosis = Diagnosis::of_records(&report.model(), &report.detailed_records(), PUBLIC_TIME_LOST)?;
    Some(diagnosis.main_cause()?.text().to_owned())
}
