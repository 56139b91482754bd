//! The figures of a run's opening table for several configurations, and their cost after the change.

use super::Requests;
use super::row::{RequestRow, detail};
use super::table::{has_users, screen_table};
use crate::answer::Answer;
use crate::answer::alternatives::month;
use crate::diagnosis::blast_radius::BlastRadius;
use crate::results::short_answer::Weight;
use crate::results::{Cell, Column, Row, StudyResult};
use sim_eks::Plan;
use sim_eks::measures::requests::Requester;
use sim_kernel::internal::CompactSort;
use sim_study::Findings;

/// The most services that get a table, and the most traffic sources and API clients.
const TABLES_MAX: usize = 4;

/// Rows with their relevance.
type RankedRows = Vec<((bool, bool, u64), RequestRow)>;

/// The figures of one configuration.
#[derive(Default)]
pub struct RequestRows {
    services: RankedRows,
    clients: RankedRows,
    /// Whether an objective is on API clients, and no service with users is harmed.
    is_about_api: bool,
    /// The monthly cost after the change, and whether it differs from that before.
    cost_after: (Cell, bool),
}

impl RequestRows {
    /// Collects the figures.
    pub fn of(plan: &Plan, findings: &Findings, radius: &BlastRadius) -> RequestRows {
        let clients =
            Requests::all(plan, findings).into_iter().map(|it| (it.relevance(plan), RequestRow::of_client(it)));
        let (mut services, mut is_any_harmed) = (Vec::new(), plan.has_traffic());
        for service in radius.users.iter().filter(|it| has_users(it)) {
            let harm_s = service.time_lost_s.unwrap_or(0.0) + service.time_slow_s.unwrap_or(0.0);
            is_any_harmed |= harm_s >= 1.0;
            let relevance = (service.time_slow_s.is_some(), service.is_over_limit, harm_s as u64);
            services.push((relevance, RequestRow::of_service(service, findings)));
        }
        let mut judged = plan.objectives.iter().filter_map(|it| Requester::parse(findings.pooled_or_same(&it.measure)));
        let is_about_api =
            !is_any_harmed && judged.any(|it| matches!(it.0, Requester::Class(_) | Requester::Client(_)));
        let mut cost = Cell::measured(findings, "cost.month.end");
        cost.text = cost.value.map_or(cost.text, |usd| Cell::usd(usd).text);
        let differs = cost.value.zip(month(findings)).is_some_and(|(after, before)| (after - before).abs() >= 1.0);
        RequestRows { services, clients: clients.collect(), is_about_api, cost_after: (cost, differs) }
    }

    fn row(&self, name: &str) -> Option<&RequestRow> {
        self.services.iter().chain(&self.clients).map(|(_, row)| row).find(|row| row.name == name)
    }
}

fn most_relevant_names<'r>(all: &[&'r RequestRows], rows: fn(&RequestRows) -> &RankedRows) -> Vec<&'r str> {
    let (mut ranked, mut names) = (Vec::from_iter(all.iter().flat_map(|it| rows(it))), Vec::new());
    ranked.compact_sort_by_key(|(relevance, _)| std::cmp::Reverse(*relevance));
    for (_, row) in ranked {
        if names.len() < TABLES_MAX && !names.contains(&row.name.as_str()) {
            names.push(row.name.as_str());
        }
    }
    names
}

/// Stores the answer of a study that has one row for each of `all`, and shows its first `tables` tables. The main table
/// gains the cost after the change, and the most relevant services and clients get a table each. The first of those is shown too.
pub fn add_request_tables(
    mut result: StudyResult,
    mut answer: Answer,
    tables: usize,
    all: &[&RequestRows],
) -> StudyResult {
    if all.iter().any(|it| it.cost_after.1) {
        result.columns.push(Column::new("usd_a_month_after", "monthly cost after"));
        result.rows.iter_mut().zip(all).for_each(|(row, it)| row.cells.push(it.cost_after.0.clone()));
    }
    result.add_tables(&mut answer.screen, tables);
    let (services, clients) = (most_relevant_names(all, |it| &it.services), most_relevant_names(all, |it| &it.clients));
    let first = services.first().filter(|_| !all.iter().all(|it| it.is_about_api)).or(clients.first());
    if let (Some(name), Some(main)) = (first, answer.screen.tables.first()) {
        let mut rows = Vec::new();
        for (row, figures) in main.rows.iter().zip(all) {
            let figures =
                figures.row(name).cloned().unwrap_or(RequestRow { share_of_runs: 1.0, ..RequestRow::default() });
            rows.push((RequestRow { name: row.cells[0].clone(), ..figures }, row.weight.max(Weight::Important)));
        }
        answer.screen.tables.splice(1..1, screen_table(name, &rows, Vec::new()).without_empty_columns());
    }
    for name in clients.into_iter().chain(services) {
        let rows =
            result.rows.iter().map(|it| Row { name: it.name.clone(), settings: it.settings.clone(), ..Row::default() });
        result.details.push(detail(name, rows.zip(all.iter().map(|it| it.row(name))).collect()));
    }
    result.with_answer(answer)
}
