//! Builds the result of `ekssim compare`, which lists every metric that differs, the largest differences first.

use super::choice::{Choice, Contender, gain_for_users, usd};
use super::{COMPARED_METRICS_MAX, RESIZED, columns, metric_comparison_cells, row_with_differences};
use crate::answer::headline::limits::describe_first_over_limit;
use crate::answer::requests::audience::Side;
use crate::answer::requests::comparison::add_request_tables;
use crate::answer::{Answer, Entry, accident};
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::judge::Judged;
use crate::diagnosis::scope::base_scenario;
use crate::diagnosis::{Report, RunWarning, variants};
use crate::results::comparison::Comparison;
use crate::results::sentence_format::{capitalized, uncapitalized};
use crate::results::short_answer::{NextStep, Topic, format_names};
use crate::results::study_result::label::Label;
use crate::results::{Cell, Column, Detail, Fix, Row, RunResults, StudyResult, VerdictStatus};
use serde_json::json;
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::record::LimitStatus;
use sim_kernel::CompactSort;
use sim_study::{Findings, Unit, paired_among};

/// The terminal shows the values of at most this many metrics that have no objective. Further metrics are listed by
/// name only.
const SHOWN_METRICS_MAX: usize = 12;

/// The start of the note that lists those, which the page does not need.
pub(crate) const OTHER_METRICS_NOTE: &str = "These metrics differ too (see report.html): ";

/// The name of the row without any change.
pub const UNCHANGED: &str = "as it is";

impl Report {
    /// Removes the variants with their results, so that other runs can take their place.
    pub fn clear_variants(&mut self) {
        self.document.plan = base_scenario(self.model()).plan;
        self.document.variants.clear();
        self.variant_objects.clear();
        self.variant_blast_radii.clear();
        self.variant_warnings.clear();
        self.variant_blames.clear();
    }

    /// Appends the base scenario of another run as a variant.
    pub fn add_run_as_variant(&mut self, name: &str, other: &Report) {
        let model = base_scenario(other.model());
        self.document.plan.variants.push(sim_eks::plan::Variant { name: name.to_owned(), plan: model.plan });
        self.variant_objects.push(model.objects);
        self.variant_blast_radii.push(other.blast_radius.clone());
        self.add_variant(name, other.findings.clone(), other.detailed_records(), &other.diagnoses_of_objectives());
        if let Some(fit) = &other.fit {
            self.add_fit_of_variant(name, fit);
        }
    }

    /// Compares the unmodified scenario with its variants. The variants are sorted by their largest difference in a
    /// metric that has an objective, in descending order. A second table lists the other metrics that differ.
    pub fn compared(&self) -> StudyResult {
        let mut order: Vec<usize> = (0..self.variants.len()).collect();
        let distance_of = |index: usize| {
            let metric_distance = |metric: &str| {
                max_relative_difference(&metric_comparison_cells(self, std::iter::once(&self.variants[index]), metric))
            };
            self.plan.objectives.iter().map(|objective| metric_distance(&objective.measure)).fold(0.0, f64::max)
        };
        order.compact_sort_by(|a, b| distance_of(*b).total_cmp(&distance_of(*a)));
        let judged = self.judged_rows(&order, true);
        let mut result = StudyResult { study: "compare".to_owned(), ..self.table_of_choices(&order, &judged) };
        let others = other_metrics_table(self, &order);
        let unchanged = if self.objects().has_example_cluster { "the example cluster" } else { "today's cluster" };
        let findings =
            Vec::from_iter(std::iter::once(&self.findings).chain(order.iter().map(|it| &self.variants[*it].findings)));
        let contenders = self.contenders(&order, &result.rows, &judged, &findings);
        let choice =
            Choice::among(&contenders, &|one, other| gain_for_users(&self.plan, findings[one], findings[other]));
        let closest = &contenders[choice.closest];
        let fields = json!({ "name": closest.name, "usd_a_month": closest.usd, "misses": choice.best.is_none() });
        result.named.insert("closest".to_owned(), fields);
        let recommended = choice.best.filter(|best| judged[*best].passes());
        result.named.insert("recommended".to_owned(), json!(recommended.map(|at| &result.rows[at].name)));
        let mut answer = conclude(&result.rows, &choice, &others, unchanged);
        answer.add_open_rows(&result.rows, &judged, &choice.study);
        answer.extend(self.exceeded_limits(&order, result.rows[0].outcome == Some(VerdictStatus::Missed)));
        for variant in self.variants.iter().filter(|it| it.findings.runs == self.findings.runs) {
            answer.add(Entry::also(format!("{} changes no result of any run", variant.name)));
        }
        answer.extend(self.service_outage_sentences());
        result.notes.extend(self.worst_zone().map(|_| "Each row shows the results for its worst zone.".to_owned()));
        let minor = others.rows.iter().filter(|row| row.is_minor);
        let mut minor: Vec<&str> =
            minor.filter_map(|row| row.cells.iter().find_map(|cell| cell.measure.as_deref())).collect();
        // Each of dozens of services has its own metrics.
        if minor.iter().filter(|name| name.starts_with("service.")).count() > SHOWN_METRICS_MAX {
            minor.retain(|name| !name.starts_with("service."));
            minor.push("service.*");
        }
        if !minor.is_empty() {
            result.notes.insert(0, format!("{OTHER_METRICS_NOTE}{}.", minor.join(", ")));
        }
        // If the runs have no objectives in common, only other metrics show how they differ.
        let differing = others.rows.iter().filter(|_| answer.screen.verdict.is_none()).take(COMPARED_METRICS_MAX);
        let metrics = Vec::from_iter(differing.filter_map(|row| row.cells.iter().find_map(|it| it.measure.as_deref())));
        let (comparison, table) = self.side_by_side(&order, &result, recommended, &metrics);
        if let Some(best) = recommended.filter(|_| result.rows.len() > 1) {
            answer.extend(explain_choice(&comparison, best, unchanged));
        }
        answer.add(Entry::context(
            Topic::Tested,
            format!("every row was tested in this scenario: {}", uncapitalized(&self.plan.title)),
        ));
        comparison.attach_to(&mut result);
        answer.screen.add_table(table);
        result.details.push(others);
        let requests = Vec::from_iter(self.sides(&order, &BlastRadius::default()).iter().map(Side::request_rows));
        add_request_tables(&mut result, &Vec::from_iter(&requests));
        result
            .with_answer(answer)
            .with_reasons(&choice.study, &self.run_warnings_by_row())
            .with_input_warnings(&Vec::from_iter(std::iter::once(self.spec()).chain(self.variant_specs())))
            .with_scope_of_rows(&judged)
    }

    /// A row's distance from passing is what it misses and today's cluster does not.
    fn contenders<'a>(
        &self,
        order: &[usize],
        rows: &'a [Row],
        judged: &'a [Judged],
        findings: &[&Findings],
    ) -> Vec<Contender<'a>> {
        let (all, over_today) = (self.model(), names_over_limit(&self.blast_radius));
        let (variants, today) = (Vec::from_iter(all.variant_models()), base_scenario(all.clone()));
        let is_missed = |cell: &Cell| cell.outcome == Some(VerdictStatus::Missed);
        let mut contenders = Vec::new();
        for (at, (row, judged)) in rows.iter().zip(judged).enumerate() {
            let variant = at.checked_sub(1).map(|at| order[at]);
            let over =
                variant.and_then(|it| self.variant_blast_radii.get(it)).map(names_over_limit).unwrap_or_default();
            let new_misses =
                row.cells.iter().zip(&rows[0].cells).filter(|(own, old)| is_missed(own) && !is_missed(old));
            contenders.push(Contender {
                name: &row.name,
                usd: usd(row),
                changes: variant.and_then(|it| variants.get(it)).map_or(0, |it| today.differences(it).len()),
                judged,
                is_lucky: accident::is_served_by_accident(findings[at]),
                distance: new_misses.count() + over.iter().filter(|name| !over_today.contains(name)).count(),
            });
        }
        contenders
    }

    /// Names a service over its limit for each row that has one. The table has only the chance of that.
    fn exceeded_limits(&self, order: &[usize], is_missed_today: bool) -> Vec<Entry> {
        let (over_today, mut texts, mut alike) = (names_over_limit(&self.blast_radius), Vec::new(), Vec::new());
        for &index in order {
            if let Some(radius) = self.variant_blast_radii.get(index)
                && let Some(outage) = describe_first_over_limit(radius)
            {
                // An old outage must not look like the alternative's doing.
                let label = self.label_of_row(&self.variants[index].name);
                match names_over_limit(radius).iter().all(|name| over_today.contains(name)) {
                    true => alike.push(format!("\"{label}\"")),
                    false => texts.push(format!("with \"{label}\", {outage}")),
                }
            }
        }
        if let Some(outage) = describe_first_over_limit(&self.blast_radius) {
            let mut text = format!("without a change, {outage}");
            // A row that misses has its cause already.
            let first = self.blast_radius.limits.iter().flat_map(|it| it.with_status(LimitStatus::Over)).next();
            if let Some(service) = first.filter(|it| !is_missed_today && !it.explanation.is_empty()) {
                text += &format!(". The cause is that {}", uncapitalized(&service.explanation));
            }
            text.extend(
                (!alike.is_empty()).then(|| format!(". A limit is still exceeded with {}", format_names(&alike))),
            );
            texts.insert(0, text);
        }
        texts.into_iter().map(|text| Entry::context(Topic::Down, text)).collect()
    }

    /// Returns the warnings about the runs. Each warning is labeled with the name of its table row: the base plan or a
    /// variant.
    fn run_warnings_by_row(&self) -> Vec<RunWarning> {
        let named = |warning: RunWarning| match warning.configuration {
            Some(_) => warning,
            None => warning.in_configuration(&self.plan.base),
        };
        self.run_warnings().into_iter().map(named).collect()
    }
}

/// Says what to do with the recommended row, and where its price differs most from that of the first.
fn explain_choice(Comparison { table, costs, .. }: &Comparison, best: usize, unchanged: &str) -> Vec<Entry> {
    if best == 0 {
        return vec![Entry::context(Topic::Fix, format!("Nothing: keep {unchanged}"))];
    }
    let price = |row: usize| costs.rows.get(row)?.cells.last()?.value.map(f64::round);
    let (name, difference) = (&table.rows[best].name, price(best).zip(price(0)).map_or(0.0, |(own, base)| own - base));
    let change = if name == RESIZED { "resize the cluster".to_owned() } else { format!("choose {name}") };
    let mut entries = vec![Entry::context(Topic::Fix, format!("{}, {}", capitalized(&change), Fix::price(difference)))];
    let items = costs.rows.get(best).into_iter().flat_map(|row| costs.columns.iter().zip(&row.cells).rev().skip(1));
    let changes = items.filter_map(|(column, cell)| Some((&column.heading, cell.difference.as_ref()?.value)));
    if let Some((item, usd)) =
        changes.max_by(|a, b| (a.1 * difference).total_cmp(&(b.1 * difference))).filter(|_| difference != 0.0)
    {
        let (amount, side) = (Cell::usd(usd.abs()).text, if usd < 0.0 { "less" } else { "more" });
        let text = format!(
            "the largest difference from {unchanged} is in the bill for {item}, which is {amount} a month {side}"
        );
        let rest = (difference - usd).round();
        let side = if rest < 0.0 { "less" } else { "more" };
        let rest = (rest.abs() >= 1.0).then(|| format!(". The other items cost {} {side}", Cell::usd(rest.abs()).text));
        entries.push(Entry::context(Topic::Also, text + &rest.unwrap_or_default()));
    }
    let resized = table.rows.iter().position(|row| row.name == RESIZED && row.outcome == Some(VerdictStatus::Met));
    let saving = resized.filter(|at| *at != best).and_then(|at| Some(price(0)? - price(at)?));
    if let Some(usd) = saving.filter(|usd| *usd >= 1.0) {
        let text =
            format!("If you would rather keep the architecture, resizing alone saves {} a month", Cell::usd(usd).text);
        entries.push(Entry::context(Topic::Question, text));
    }
    entries
}

fn names_over_limit(radius: &BlastRadius) -> Vec<&String> {
    radius.limits.iter().flat_map(|limits| limits.with_status(LimitStatus::Over)).map(|service| &service.name).collect()
}

/// Returns a table that compares all pairs of alternatives, including the base plan. The 5 % significance level is
/// divided among all comparisons (Bonferroni correction).
pub fn pairs(results: &RunResults) -> Detail {
    let objectives = &results.plan.objectives;
    let findings = std::iter::once(&results.findings).chain(results.variants.iter().map(|variant| &variant.findings));
    let all: Vec<_> = variants::names(results).into_iter().zip(findings).collect();
    let comparisons = all.len() * (all.len() - 1) / 2 * crate::diagnosis::verdict::limits::test_count(objectives);
    let mut rows = Vec::new();
    for (index, (first, base)) in all.iter().enumerate() {
        rows.extend(all[index + 1..].iter().map(|(second, other)| Row {
            name: format!("{second} against {first}"),
            outcome: None,
            ..row_with_differences(objectives, base, other, &paired_among(base, other, comparisons as u32))
        }));
    }
    Detail { heading: "each against each".to_owned(), columns: columns(objectives, &[]), rows }
}

/// `unchanged` is what a sentence calls the row without any change.
fn conclude(rows: &[Row], choice: &Choice, others: &Detail, unchanged: &str) -> Answer {
    let subject = |row: &Row| match row.name.as_str() {
        UNCHANGED => unchanged.to_owned(),
        RESIZED => "today's architecture at its cheapest size".to_owned(),
        name => name.to_owned(),
    };
    let Some((base, verdict)) = rows.first().and_then(|row| Some((row, row.outcome?))) else {
        let largest = others.rows.first().map(|row| {
            let values = rows.iter().zip(&row.cells).map(|(it, cell)| format!("{} with {}", cell.brief(), subject(it)));
            format!("the largest difference is in {}: {}", row.name, format_names(&Vec::from_iter(values)))
        });
        return Answer::new(largest.unwrap_or_else(|| "no difference found".to_owned()));
    };
    let best = choice.best.map(|best| &rows[best]);
    let text = match best {
        _ if rows.len() == 1 => {
            let verb = if best.is_some() { "meets" } else { "is not shown to meet" };
            let verb = if verdict == VerdictStatus::Missed && best.is_none() { "does not meet" } else { verb };
            format!("{}, at {} a month, {verb} every objective", subject(base), Cell::usd(usd(base)).text)
        }
        Some(best) => {
            let claim = match (choice.passing_count, &choice.advantage) {
                (1, _) if !choice.lucky.is_empty() => {
                    "is the only choice that meets every objective by design".to_owned()
                }
                (1, _) => "is the only choice that is shown to meet every objective".to_owned(),
                (count, None) => format!("is the cheapest of {count} choices that meet every objective"),
                (_, Some((other, gain))) => {
                    format!(
                        "meets every objective, and is better than {} at about its price ({gain})",
                        subject(&rows[*other])
                    )
                }
            };
            format!("{}, at {} a month, {claim}", subject(best), Cell::usd(usd(best)).text)
        }
        None if !choice.lucky.is_empty() => {
            format!(
                "no choice is recommended: {} meets every objective only by accident",
                subject(&rows[choice.lucky[0]])
            )
        }
        None => {
            let alternatives = match &rows[1..] {
                [only] => only.name.clone(),
                others => format!("any of {} alternatives", others.len()),
            };
            let is_decided = choice.study.evidence().of_runs == Some(VerdictStatus::Missed);
            match is_decided {
                true => format!("neither {} nor {alternatives} meets every objective", subject(base)),
                false => format!("it is undecided whether {} or {alternatives} meets every objective", subject(base)),
            }
        }
    };
    let mut answer = Answer::new(choice.study.headline(text));
    answer.extend(accident::caveat(&Vec::from_iter(choice.lucky.iter().map(|at| subject(&rows[*at])))));
    let why_missed = |row: &Row| {
        row.why
            .clone()
            .filter(|_| row.outcome == Some(VerdictStatus::Missed) && row.why != choice.study.describe_reason())
    };
    if let Some(why) = why_missed(base) {
        let is_shared = rows.iter().all(|row| why_missed(row) == why_missed(base));
        let who = if is_shared { "every row".to_owned() } else { subject(base) };
        answer.add(
            Label::Why
                .entry(format!("{who} misses a target: {why}"))
                .in_full(format!("\"{}\" misses: {why}", base.name)),
        );
    }
    for row in rows.iter().filter(|row| why_missed(row) != why_missed(base)) {
        let text = why_missed(row).map(|why| format!("{} misses a target: {why}", subject(row)));
        answer.extend(text.map(|text| Entry::context(Topic::Cause, text)));
    }
    if verdict == VerdictStatus::Missed && choice.study.overruling_reason().is_none() {
        // An alternative of `--try` is named after its setting. The command drops this step for any other.
        answer.suggest(best.map_or(NextStep::Advise(Vec::new()), |best| NextStep::Run(vec![best.name.clone()])));
    }
    answer
}

/// Returns a table of the metrics that differ between configurations and have no objective. Times down and slow come
/// first, and then the metrics that the run summary shows. Within each group, the largest difference comes first.
fn other_metrics_table(results: &RunResults, order: &[usize]) -> Detail {
    let variants = || order.iter().map(|index| &results.variants[*index]);
    let has_column = |name: &str| {
        name == super::MONTHLY_COST_METRIC || results.plan.objectives.iter().any(|objective| objective.measure == name)
    };
    let mut names: Vec<&str> = Vec::new();
    for estimate in results.findings.total.iter().chain(variants().flat_map(|variant| &variant.findings.total)) {
        if !has_column(&estimate.name)
            && !estimate.name.ends_with(".excess")
            && !names.contains(&estimate.name.as_str())
        {
            names.push(&estimate.name);
        }
    }
    let mut found: Vec<((u64, bool), f64, Row)> = Vec::new();
    for name in names {
        let cells = metric_comparison_cells(results, variants(), name);
        let (is_in_summary, distance) = (
            variants::is_shown_in_comparison(&results.plan, name) && !variants::is_superseded(name, &results.findings),
            max_relative_difference(&cells),
        );
        if distance > 0.0 {
            found.push((
                (seconds_of_harm_apart(name, &cells), is_in_summary),
                distance,
                Row { name: Column::of_measure(name).heading, cells, ..Row::default() },
            ));
        }
    }
    found.compact_sort_by(|a, b| b.0.cmp(&a.0).then(b.1.total_cmp(&a.1)));
    // A client that is alone in its class, and has its name, has the same times.
    found.dedup_by(|next, kept| next.0.0 > 0 && (next.0.0, &next.2.name) == (kept.0.0, &kept.2.name));
    let names = std::iter::once(&results.plan.base).chain(variants().map(|variant| &variant.name));
    Detail {
        heading: "what else differs".to_owned(),
        columns: names.map(|name| Column::new(name, name)).collect(),
        rows: found
            .into_iter()
            .enumerate()
            .map(|(index, (_, _, row))| Row { is_minor: index >= SHOWN_METRICS_MAX, ..row })
            .collect(),
    }
}

/// Returns the largest significant difference in a time down or slow, or 0 for any other metric.
fn seconds_of_harm_apart(metric: &str, cells: &[Cell]) -> u64 {
    if !matches!(Requester::parse(metric), Some((_, RequestMetric::TimeDown | RequestMetric::TimeSlow))) {
        return 0;
    }
    let differences = cells.iter().filter_map(|cell| cell.difference.as_ref()).filter(|it| it.is_significant);
    differences.map(|difference| difference.value.abs() as u64).max().unwrap_or(0)
}

/// Returns the largest relative difference between the first cell and any other cell, from 0 to 1. Differences that are
/// not statistically significant count as 0.
///
/// For an availability, the function compares the unavailabilities. For example, 99 % and 99.9 % become 1 % and 0.1 %,
/// whose relative difference is 0.9.
fn max_relative_difference(cells: &[Cell]) -> f64 {
    let Some((base, others)) = cells.split_first() else { return 0.0 };
    let distance_to = |other: &Cell| match (base.value, other.value, &other.difference) {
        _ if base.brief() == other.brief() => 0.0,
        (_, _, Some(difference)) if difference.interval.is_some() && !difference.is_significant => 0.0,
        (Some(a), Some(b), _) if base.unit == Some(Unit::Share) && a.min(b) > 0.5 && a.max(b) <= 1.0 => {
            (a - b).abs() / (1.0 - a.min(b))
        }
        (Some(a), Some(b), _) => (a - b).abs() / a.abs().max(b.abs()),
        _ => 1.0,
    };
    others.iter().map(distance_to).fold(0.0, f64::max)
}
