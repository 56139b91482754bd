//! The answer of suites 1 and 2: what to choose, what the next step costs, and where the choice is weak.

use super::ranking::Ranking;
use super::report::format_time_lost;
use super::targets::NORMAL_OPERATION;
use super::turning_points;
use crate::studies::shared::year::{YEAR_LEAVES_OUT, describe_stray_failures, do_guesses_matter};
use reports::answer::requests::TIME_LOST_NOTE;
use reports::answer::{Answer, Entry};
use reports::results::benchmark::{FigureRow, Sample};
use reports::results::sentence_format::capitalized;
use reports::results::short_answer::{NextStep, Place, Problem, Table, TableRow, Topic, format_names};
use reports::results::study_result::label::Label;
use reports::{StudyResult, VerdictStatus};
use serde_json::{Value, json};
use sim_eks::quantity::counted;
use sim_kernel::CompactSort;

/// Of more architectures than this, the answer explains only the choice and the cheapest.
const FEW_ARCHITECTURES: usize = 4;
/// The most scenarios whose miss by the chosen architecture the answer describes.
const DESCRIBED_MISSES_MAX: usize = 2;

/// Puts a ranking into words.
pub(super) struct Wording<'a> {
    pub ranking: &'a Ranking,
    /// The verdict on the input of each architecture.
    pub judged: &'a [reports::diagnosis::judge::Judged],
    pub names: &'a [String],
    /// Whose workloads ran.
    pub workloads: &'static str,
    /// Whether the time lost is measured with requests, and not only by the pods that serve.
    pub has_requests: bool,
    /// Whether the zones of the choice share a NAT gateway.
    pub shares_nat_gateway: bool,
}

impl Wording<'_> {
    /// `result` has the causes and fixes.
    pub fn answer(&self, result: &StudyResult) -> Answer {
        let (ranking, choice) = (self.ranking, self.ranking.choice());
        let mut answer = Answer::new(self.judged[choice].headline(self.headline()).without_target());
        answer.extend(ranking.by_price.iter().filter_map(|at| self.describe_failure(*at)));
        if !ranking.choice.lucky.is_empty() {
            let names = format_names(&Vec::from_iter(ranking.choice.lucky.iter().map(|it| &self.names[*it])));
            let reason = reports::answer::accident::ACCIDENT;
            answer.add(
                Label::Caveat
                    .entry(format!("{names} cannot be chosen, because services stay up only by accident: {reason}")),
            );
        }
        let blocked = Vec::from_iter(self.names.iter().zip(&ranking.years).filter(|it| it.1.is_upgrade_blocked));
        if !blocked.is_empty() {
            let names = format_names(&Vec::from_iter(blocked.iter().map(|it| it.0)));
            let text = format!(
                "a node upgrade does not complete with {names}, so the year lacks its harm. Run ekssim audit for the cause"
            );
            answer.add(Label::Caveat.entry(text));
        }
        if self.shares_nat_gateway {
            let text = "while the zone of its NAT gateway is down, no pod reaches the internet. Calls to that are not simulated";
            answer.add(Label::Caveat.entry(format!("with {}, {text}", self.names[choice])));
        }
        answer.extend(self.without_guesses().map(|text| Label::Caveat.entry(text)));
        if ranking.years[choice].omits_strays {
            answer.add(Label::Caveat.entry(describe_stray_failures(&ranking.years[choice].service)));
        }
        let is_missed = ranking.targets[choice].missed().next().is_some();
        if !ranking.passes() && ranking.targets[choice].judged.evidence().of_runs != Some(VerdictStatus::Open) {
            let note = if is_missed {
                "Fix it by hand, or run ekssim audit on that cluster for a patch."
            } else {
                "To decide, settle the doubt above."
            };
            answer.screen.next_note = Some(note.to_owned());
            answer.screen.next_steps.extend(is_missed.then_some(NextStep::Audit));
        } else if self.names.len() > 1 && ranking.is_decided() {
            answer.add(Entry::context(Topic::Fix, format!("Choose {}", self.names[choice])));
            answer.add(Entry::also(self.next_step()));
        } else if self.names.len() > 1 {
            let runs = (2 * ranking.yearly_replications()).max(crate::StoppingRule::FIRST as usize);
            answer.screen.next_note = Some(format!("To decide, repeat it with --replications {runs}."));
        }
        let beaten = ranking.beaten();
        if !beaten.is_empty() {
            let pairs = Vec::from_iter(
                beaten.iter().map(|(loser, by)| format!("{} by {}", self.names[*loser], self.names[*by])),
            );
            let text = format!("Beaten or matched on price and, within 10 %, on every row: {}", format_names(&pairs));
            answer.add(Entry::also(text).in_details());
        }
        answer.screen.add_table(self.table());
        let mut tested =
            "The rule is to choose the cheapest that keeps the targets in normal operation and in a year of incidents. \
                          The stress tests do not decide it"
                .to_owned();
        if !self.has_requests {
            tested += ". No service is public, so only downtime counts";
        }
        answer.add(Entry::context(Topic::Tested, tested));
        for other in ranking.by_price.iter().rev().filter(|it| **it != choice) {
            let Some(loss) = ranking.advantages(choice, *other).first().map(|row| self.versus(row, *other, choice))
            else {
                continue;
            };
            answer.add(Entry::also(format!("with {}, {loss}", self.names[*other])).in_details());
        }
        self.add_weaknesses(result, &mut answer);
        answer
    }

    fn headline(&self) -> String {
        let (ranking, choice) = (self.ranking, self.ranking.choice());
        let (name, price) = (&self.names[choice], usd(ranking.usd[choice]));
        let lost = format_time_lost(ranking.yearly.samples[choice].value());
        let runs = counted(ranking.yearly_replications(), "replication");
        let doubt = match ranking.undecided_rival() {
            _ if ranking.fits_nowhere() => {
                return format!("Some pods are unschedulable on {} even before a fault", format_names(self.names));
            }
            _ if self.names.len() == 1 => {
                return format!("With {name}, users lose {lost} a year, at {price} a month");
            }
            _ if !ranking.passes() => {
                return format!(
                    "For {}, no architecture is shown to keep the targets. The closest is {name}, at {price} a month",
                    self.workloads
                );
            }
            _ if ranking.yearly_replications() < Sample::PAIRS_MIN => "cannot prove it".to_owned(),
            Some(rival) => {
                format!("do not decide between it and {}, at {}", self.names[rival], usd(ranking.usd[rival]))
            }
            None => {
                return format!(
                    "For {}, choose {name}: its users lose {lost} a year, at {price} a month",
                    self.workloads
                );
            }
        };
        format!("For {}, {name} looks best, at {price} a month, but {runs} {doubt}", self.workloads)
    }

    /// Says where an architecture does not keep the targets, unless the headline has the reason.
    fn describe_failure(&self, at: usize) -> Option<Entry> {
        let (target, name) = (&self.ranking.targets[at], &self.names[at]);
        let Some(worst) = target.failed.first().filter(|it| it.judged.evidence().of_runs != Some(VerdictStatus::Met))
        else {
            let own = target.judged.describe_reason_beyond(&self.judged[self.ranking.choice()])?;
            return Some(Label::Caveat.entry(format!("{name} is not shown to pass. {own}")));
        };
        let is_missed = worst.judged.verdict() == Some(VerdictStatus::Missed);
        let others = Vec::from_iter(target.missed().filter(|it| it.name != worst.name).map(|it| &it.name));
        let verb = if is_missed { "misses" } else { "may miss" };
        let mut text = format!("{name} {verb} a target in the incident \"{}\"", worst.name);
        if worst.name == NORMAL_OPERATION {
            text = format!("{name} {verb} a target in {NORMAL_OPERATION}");
        }
        if !worst.why.is_empty() {
            text += &format!(": {}", worst.why);
        }
        if !others.is_empty() && worst.name != NORMAL_OPERATION {
            text += &format!(". It also misses one in {}", format_names(&others));
        }
        // The reader asks first why the choice is what it is, and why it is not the cheapest.
        let is_asked_about = at == self.ranking.choice() || self.ranking.by_price.first() == Some(&at);
        Some(
            Entry::context(Topic::Cause, text)
                .placed(Place::answer_if(is_asked_about || self.names.len() <= FEW_ARCHITECTURES)),
        )
    }

    /// Gives the years without the guessed calls, where those change them much.
    fn without_guesses(&self) -> Option<String> {
        let mut figures = Vec::new();
        for (name, year) in self.names.iter().zip(&self.ranking.years) {
            if do_guesses_matter(year.total.value(), year.without_guesses_s) {
                figures.push(format!("{name} loses {}", format_time_lost(year.without_guesses_s)));
            }
        }
        figures.first()?;
        Some(format!("the time lost includes guessed calls. Without them, {} a year", figures.join(", and ")))
    }

    fn next_step(&self) -> String {
        let (ranking, choice) = (self.ranking, self.ranking.choice());
        if let Some(next) = ranking.next_step_up() {
            let (more, gain) = (usd(ranking.usd[next] - ranking.usd[choice]), ranking.advantages(next, choice)[0]);
            let mut losses =
                Vec::from_iter(ranking.advantages(choice, next).iter().map(|row| format!("when {}", row.when)));
            losses.compact_sort();
            losses.dedup();
            let loss = match &losses[..] {
                [] => String::new(),
                [only] => format!(", but it is worse {only}"),
                all => format!(", but it is worse in {} scenarios", all.len()),
            };
            return format!(
                "The next step up, {}, costs {more} more: {}{loss}",
                self.names[next],
                self.versus(gain, next, choice)
            );
        }
        if ranking.usd.iter().any(|price| *price > ranking.usd[choice]) {
            return "None of the more expensive architectures is shown to be better overall".to_owned();
        }
        let cheaper = ranking.by_price.iter().copied().rfind(|it| ranking.usd[*it] < ranking.usd[choice]);
        let Some(cheaper) = cheaper else { return "All cost the same".to_owned() };
        format!(
            "The step up to it from {} costs {}",
            self.names[cheaper],
            usd(ranking.usd[choice] - ranking.usd[cheaper])
        )
    }

    fn versus(&self, row: &FigureRow, one: usize, other: usize) -> String {
        let [one, other] =
            [one, other].map(|it| &row.samples[it]).map(|it| if it.value() > 0.0 { it.mean.brief() } else { "none" });
        format!("when {}, {one} instead of {other} ({})", row.when, row.figure)
    }

    fn table(&self) -> Table {
        let (ranking, choice, mut rows) = (self.ranking, self.ranking.choice(), Vec::new());
        for &at in &ranking.by_price {
            let harmful = ranking.years[at].incidents.iter().filter(|it| it.seconds_a_year() >= 0.5);
            let cause = harmful.max_by(|a, b| a.seconds_a_year().total_cmp(&b.seconds_a_year()));
            let stress_tests = ranking.stress_tests.iter().map(|it| &it.samples[at]);
            let worst = stress_tests.max_by(|a, b| a.value().total_cmp(&b.value()));
            let cells = vec![
                self.names[at].clone(),
                usd(ranking.usd[at]),
                ranking.yearly.samples[at].mean.brief().to_owned(),
                worst.map_or("", |it| it.mean.brief()).to_owned(),
                cause.map(|it| it.name.replace('-', " ")).unwrap_or_default(),
            ];
            let is_chosen = at == choice && self.names.len() > 1 && ranking.is_decided();
            let verdict = ranking.targets[at].judged.verdict();
            rows.push(TableRow { is_chosen, ..TableRow::new(verdict, Place::Answer, cells) });
        }
        let headings =
            ["architecture", "monthly cost", "time lost a year", "worst stress test", "main cause in the year"];
        let on_stress_tests = match ranking.stress_tests.is_empty() {
            true => "",
            false => " A stress test is a rare event, and its column has the time lost.",
        };
        let note = format!("{TIME_LOST_NOTE}{on_stress_tests} {YEAR_LEAVES_OUT}.");
        Table { note, ..Table::new("architecture", &headings, 1..4, rows) }
    }

    /// Adds the scenarios in which the choice misses the suite's target, each with its figures and its fix.
    fn add_weaknesses(&self, result: &StudyResult, answer: &mut Answer) {
        let (choice, mut described) = (self.ranking.choice(), 0);
        for (rows, verdicts) in self.ranking.figures.by_scenario().zip(&result.rows) {
            let Some(fix) = &verdicts.cells[choice].fix else { continue };
            let harmed = rows.iter().filter(|row| row.samples[choice].value() > 0.0);
            let figures = harmed.take(2).map(|row| format!("{}: {}", row.figure, row.samples[choice].mean.brief()));
            let figures = figures.reduce(|all, next| format!("{all}; {next}")).map(|it| format!(" ({it})"));
            let (name, when, place) =
                (&self.names[choice], &verdicts.name, Place::answer_if(described < DESCRIBED_MISSES_MAX));
            let text = format!(
                "when {when}, {name} misses a stricter target, which does not decide the choice{}",
                figures.unwrap_or_default()
            );
            let remedy = Entry::context(Topic::Question, format!("for the case in which {when}, {fix}"));
            if described == 0 {
                let problem = Problem { title: capitalized(&text), ..Problem::default() };
                answer.extend([Entry::problem(problem).only_on_screen(), remedy.about(0)]);
            } else {
                answer.extend([Entry::context(Topic::Down, text).placed(place), remedy.placed(place)]);
            }
            described += 1;
        }
    }

    pub fn year_to_json(&self) -> Value {
        let mut architectures = Vec::new();
        for (name, year) in self.names.iter().zip(&self.ranking.years) {
            let incidents = year.incidents.iter().map(|it| {
                json!({ "name": it.name, "is_routine": it.is_routine, "events_a_year": it.events_a_year, "each": it.each })
            });
            let incidents = Value::from_iter(incidents);
            architectures.push(
                json!({ "name": name, "service": year.service, "time_lost": year.total, "time_lost_without_guesses_s": year.without_guesses_s, "incidents": incidents }),
            );
        }
        let points = turning_points::to_json(self.ranking);
        json!({ "architectures": architectures, "stress_tests": self.ranking.stress_tests, "turning_points": points })
    }

    pub fn to_json(&self) -> Value {
        let (ranking, names) = (self.ranking, self.names);
        let total = |at: usize| json!({ "architecture": names[at], "down": ranking.down.samples[at].mean, "impaired": ranking.impaired.samples[at].mean });
        let beaten =
            ranking.beaten().into_iter().map(|(loser, by)| json!({ "architecture": names[loser], "by": names[by] }));
        let mut targets = Vec::new();
        for (name, target) in names.iter().zip(&ranking.targets) {
            let failed = target
                .failed
                .iter()
                .map(|it| json!({ "name": it.name, "verdict": it.judged.verdict(), "why": it.why }));
            targets.push(json!({ "architecture": name, "verdict": target.judged.verdict(), "incidents": Value::from_iter(failed) }));
        }
        json!({
            "architecture": names[ranking.choice()],
            "decided": ranking.is_decided(),
            "misses": !ranking.passes(),
            "targets": targets,
            "next_step_up": ranking.next_step_up().map(|it| &names[it]),
            "beaten": Value::from_iter(beaten),
            "totals": Value::from_iter((0..names.len()).map(total)),
        })
    }
}

fn usd(amount: f64) -> String {
    reports::Cell::usd(amount).text
}
