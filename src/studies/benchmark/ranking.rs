//! Which architecture to choose, which is the next step up, and which are beaten.
//!
//! The choice is that of `compare`: the cheapest architecture that keeps the user's targets. The time that users lose in a
//! year only decides between two at about the same price.

use super::measurement::Total;
use super::targets::{IncidentVerdict, NORMAL_OPERATION, TargetVerdict};
use super::year::YearlyLoss;
use crate::studies::shared::year::NODE_UPGRADE;
use reports::VerdictStatus;
use reports::answer::alternatives::{Choice, Contender};
use reports::diagnosis::judge::Judged;
use reports::results::benchmark::{FigureRow, Figures, Order, Sample};
use sim_kernel::CompactSort;
use sim_study::Unit;

/// A yearly time lost is much longer than another if it exceeds that by this many seconds, and by this fraction. Both are
/// assumed. Five minutes are a tenth of what 99.99 % allows.
const YEARLY_TOLERANCE_S: f64 = 300.0;
const YEARLY_TOLERANCE: f64 = 0.1;
/// An accident that shortens one outage by more than this rules an architecture out. It is assumed.
const ACCIDENT_TOLERANCE_S: f64 = 60.0;

/// What the ranking needs to know of one architecture, besides its figures.
pub(super) struct Architecture {
    pub name: String,
    /// The monthly price, in whole US dollars.
    pub usd: f64,
    /// In how many settings it differs from the first architecture.
    pub changes: usize,
    /// The verdict on its input.
    pub input: Judged,
    pub lacks_capacity: bool,
    /// Whether it is down less than another in some scenario, but only by accident.
    pub is_lucky: bool,
}

pub(super) struct Ranking {
    pub architectures: Vec<Architecture>,
    pub figures: Figures,
    pub years: Vec<YearlyLoss>,
    /// Their totals.
    pub yearly: FigureRow,
    /// The time lost in each scenario that has no rate.
    pub stress_tests: Vec<FigureRow>,
    /// The sums over the scenarios.
    pub down: FigureRow,
    pub impaired: FigureRow,
    failed: FigureRow,
    /// The monthly price of each architecture, in whole US dollars.
    pub usd: Vec<f64>,
    /// The architectures, the cheapest first.
    pub by_price: Vec<usize>,
    /// The verdict of each on the user's targets.
    pub targets: Vec<TargetVerdict>,
    pub choice: Choice,
}

/// Takes each architecture's time down in one scenario, and whether an accident kept it short. Returns those that the
/// accident favors.
pub(super) fn favored_by_accident(cases: &[(Option<&Sample>, bool)]) -> Vec<usize> {
    let down_s = |at: usize| cases[at].0.map_or(0.0, Sample::value);
    let most_s = (0..cases.len()).filter(|at| !cases[*at].1).map(down_s).fold(0.0, f64::max);
    (0..cases.len()).filter(|at| cases[*at].1 && down_s(*at) + ACCIDENT_TOLERANCE_S < most_s).collect()
}

/// Chooses by the incidents for which `is_judged` holds.
pub(super) fn choose(
    architectures: &[Architecture],
    years: &[YearlyLoss],
    is_judged: &dyn Fn(&IncidentVerdict) -> bool,
) -> (Vec<TargetVerdict>, Choice) {
    let mut targets = Vec::new();
    for (architecture, year) in architectures.iter().zip(years) {
        targets.push(TargetVerdict::of(&architecture.input, year.verdicts.iter().filter(|it| is_judged(it))));
    }
    let loses_much_more = |one: usize, other: usize| {
        let [own, others] = [one, other].map(|it| years[it].total.value());
        own > others + YEARLY_TOLERANCE_S.max(YEARLY_TOLERANCE * others)
    };
    let mut contenders = Vec::new();
    for (at, (architecture, target)) in architectures.iter().zip(&targets).enumerate() {
        let Architecture { name, usd, changes, is_lucky, .. } = architecture;
        // Among those that miss in as many incidents, the year says which is closer.
        let distance = 2 * target.missed().count() + usize::from((0..years.len()).any(|it| loses_much_more(at, it)));
        contenders.push(Contender {
            name,
            usd: *usd,
            changes: *changes,
            judged: &target.judged,
            is_lucky: *is_lucky,
            distance,
        });
    }
    let choice = Choice::among(&contenders, &|one, other| loses_much_more(other, one).then(String::new));
    (targets, choice)
}

impl Ranking {
    pub fn new(
        rows: Vec<(FigureRow, Option<Total>)>,
        mut years: Vec<YearlyLoss>,
        architectures: Vec<Architecture>,
    ) -> Ranking {
        let names = Vec::from_iter(architectures.iter().map(|it| &it.name));
        let usd = Vec::from_iter(architectures.iter().map(|it| it.usd));
        let [down, impaired, failed] = [Total::Down, Total::Impaired, Total::Failed].map(|total| {
            let parts = rows.iter().filter(|(_, it)| *it == Some(total));
            sum(&Vec::from_iter(parts.map(|(row, _)| row)), names.len())
        });
        let mut figures = Figures { rows: rows.into_iter().map(|(row, _)| row).collect() };
        for rows in figures.rows.chunk_by_mut(|a, b| a.scenario == b.scenario) {
            for (one, name) in names.iter().enumerate() {
                for other in 0..names.len() {
                    for at in rows_won(rows, one, other) {
                        rows[at].samples[other].worse_than.push((*name).clone());
                    }
                }
            }
        }
        let mut by_price = Vec::from_iter(0..names.len());
        by_price.compact_sort_by(|a, b| usd[*a].total_cmp(&usd[*b]).then(names[*a].cmp(names[*b])));
        let yearly = FigureRow { samples: years.iter().map(|it| it.total.clone()).collect(), ..sum(&[], 0) };
        // A blocked upgrade loses no time, which must not favor it over one that completes.
        let can_any_upgrade =
            architectures.iter().zip(&years).any(|(it, year)| !it.lacks_capacity && !year.is_upgrade_blocked);
        for (architecture, year) in architectures.iter().zip(&mut years) {
            if architecture.lacks_capacity {
                year.verdicts.insert(0, IncidentVerdict::missed(NORMAL_OPERATION, "some pods are unschedulable"));
            }
            if year.is_upgrade_blocked && can_any_upgrade {
                year.verdicts.push(IncidentVerdict::missed(NODE_UPGRADE, "it does not complete"));
            }
        }
        let (targets, choice) = choose(&architectures, &years, &IncidentVerdict::is_judged);
        let stress_tests = Vec::new();
        Ranking {
            architectures,
            figures,
            years,
            yearly,
            stress_tests,
            down,
            impaired,
            failed,
            usd,
            by_price,
            targets,
            choice,
        }
    }

    pub fn fits_nowhere(&self) -> bool {
        self.architectures.iter().all(|it| it.lacks_capacity)
    }

    /// Returns the choice or, if none is shown to keep the targets, the closest.
    pub fn choice(&self) -> usize {
        self.choice.closest
    }

    /// Returns whether the choice is shown to keep the targets.
    pub fn passes(&self) -> bool {
        self.choice.best.is_some_and(|best| self.targets[best].judged.passes())
    }

    /// Returns the architectures that are as near to the targets as the choice, the cheapest first.
    fn candidates(&self) -> impl Iterator<Item = usize> {
        let standing = |at: usize| (self.targets[at].missed().count(), self.targets[at].judged.verdict());
        let equals = self.by_price.iter().copied().filter(move |it| standing(*it) == standing(self.choice()));
        equals.filter(|it| !self.choice.lucky.contains(it))
    }

    /// Returns a cheaper architecture that more runs could make the choice.
    pub fn undecided_rival(&self) -> Option<usize> {
        let is_open = |at: &usize| self.targets[*at].judged.evidence().of_runs == Some(VerdictStatus::Open);
        self.by_price.iter().copied().filter(|it| self.usd[*it] < self.usd[self.choice()]).find(is_open)
    }

    /// Returns the replications of the suite's scenarios.
    pub fn replications(&self) -> usize {
        self.down.samples.iter().map(|sample| sample.values.len()).min().unwrap_or(0)
    }

    pub fn yearly_replications(&self) -> usize {
        self.yearly.samples.iter().map(|sample| sample.values.len()).min().unwrap_or(0)
    }

    pub fn is_decided(&self) -> bool {
        self.passes() && self.yearly_replications() >= Sample::PAIRS_MIN && self.undecided_rival().is_none()
    }

    /// Returns the cheapest architecture above the choice that is better in some scenario, and looks worse in no total.
    pub fn next_step_up(&self) -> Option<usize> {
        let choice = self.choice();
        let is_no_worse = |it: usize| {
            self.impaired.samples[it].value() <= self.impaired.samples[choice].value()
                && !looks_worse(&self.failed, it, choice)
                && !looks_worse(&self.yearly, it, choice)
        };
        self.candidates()
            .find(|it| self.usd[*it] > self.usd[choice] && is_no_worse(*it) && !self.advantages(*it, choice).is_empty())
    }

    /// Returns the rows in which `one` is better than `other`, the largest gain of time first.
    pub fn advantages(&self, one: usize, other: usize) -> Vec<&FigureRow> {
        let mut found = Vec::new();
        for rows in self.figures.by_scenario() {
            found.extend(rows_won(rows, one, other).into_iter().map(|at| &rows[at]));
        }
        let gain = |row: &FigureRow| row.samples[other].value() - row.samples[one].value();
        found.compact_sort_by(|a, b| gain(b).total_cmp(&gain(a)));
        found
    }

    /// Returns whether `one` costs no more than `other` and looks worse in no row, and is cheaper or better in one.
    fn beats(&self, one: usize, other: usize) -> bool {
        let may_be_worse = |row: &FigureRow| match row.compare(one, other) {
            Order::Unknown => row.samples[one].values.len() != row.samples[other].values.len(),
            Order::Close => is_cut_short_more_often(&row.samples[one], &row.samples[other]),
            order => matches!(order, Order::Worse | Order::MaybeWorse),
        };
        self.replications() >= Sample::PAIRS_MIN
            && self.usd[one] <= self.usd[other]
            && !self.figures.rows.iter().chain([&self.yearly]).any(may_be_worse)
            && (self.usd[one] < self.usd[other] || !self.advantages(one, other).is_empty())
    }

    /// Returns each architecture that is beaten, with the cheapest one that beats it.
    pub fn beaten(&self) -> Vec<(usize, usize)> {
        let winner = |loser: usize| self.candidates().find(|it| self.beats(*it, loser));
        let choice = self.choice();
        self.by_price.iter().filter(|it| **it != choice).filter_map(|loser| Some((*loser, winner(*loser)?))).collect()
    }
}

/// Returns the rows of one scenario in which `one` is better than `other`. A lesser figure counts only if no graver one
/// looks worse: a quick recovery from a total outage is no win.
fn rows_won(rows: &[FigureRow], one: usize, other: usize) -> Vec<usize> {
    let mut won = Vec::new();
    for (at, row) in rows.iter().enumerate() {
        match row.compare(one, other) {
            Order::Better => won.push(at),
            Order::Worse | Order::MaybeWorse => break,
            _ => {}
        }
    }
    won
}

/// Compares the replications that both samples have.
fn is_cut_short_more_often(one: &Sample, other: &Sample) -> bool {
    let pairs = one.values.len().min(other.values.len());
    let count = |sample: &Sample| sample.unfinished.partition_point(|at| *at < pairs);
    count(one) > count(other)
}

fn looks_worse(row: &FigureRow, one: usize, other: usize) -> bool {
    matches!(row.compare(one, other), Order::Worse | Order::MaybeWorse)
}

/// Adds up rows, replication by replication. Where a fault cannot happen, such as a NAT failure without a gateway, the
/// architecture gets the best figure of the others: it would still take time to scale out.
fn sum(rows: &[&FigureRow], columns: usize) -> FigureRow {
    let mut samples = Vec::new();
    for column in 0..columns {
        let mut parts = Vec::new();
        for row in rows {
            let best =
                row.samples.iter().filter(|it| !it.values.is_empty()).min_by(|a, b| a.value().total_cmp(&b.value()));
            parts.extend(if row.samples[column].values.is_empty() { best } else { Some(&row.samples[column]) });
        }
        let mut sums = Vec::new();
        for at in 0..parts.iter().map(|part| part.values.len()).min().unwrap_or(0) {
            let is_unfinished = parts.iter().any(|part| part.unfinished.binary_search(&at).is_ok());
            sums.push((parts.iter().map(|part| part.values[at]).sum(), is_unfinished));
        }
        samples.push(Sample::new(parts.first().and_then(|part| part.mean.unit).unwrap_or(Unit::Seconds), &sums));
    }
    FigureRow { scenario: String::new(), when: String::new(), figure: String::new(), samples }
}

#[cfg(test)]
mod tests {
    use super::*;
    use VerdictStatus::{Met, Missed, Open};
    use reports::diagnosis::judge::{Evidence, judge};

    fn verdict(name: &str, events_a_year: f64, of_runs: VerdictStatus) -> IncidentVerdict {
        IncidentVerdict::new(name, events_a_year, judge(Evidence { of_runs: Some(of_runs), ..Evidence::default() }))
    }

    type Parts = (Vec<(FigureRow, Option<Total>)>, Vec<YearlyLoss>, Vec<Architecture>);

    /// Each architecture is its price, its time down and its time impaired in one incident, which happens ten times a year
    /// and gets the verdict.
    fn parts(all: &[([u32; 3], VerdictStatus)], runs: usize) -> Parts {
        let sample = |value: u32| Sample::new(Unit::Seconds, &vec![(value.into(), false); runs]);
        let row = |at: usize| FigureRow { samples: all.iter().map(|it| sample(it.0[at])).collect(), ..sum(&[], 0) };
        let (mut years, mut architectures) = (Vec::new(), Vec::new());
        for (at, ([usd, down_s, _], of_runs)) in all.iter().enumerate() {
            let verdicts = vec![verdict("outage", 10.0, *of_runs)];
            years.push(YearlyLoss { total: sample(10 * down_s), verdicts, ..YearlyLoss::default() });
            architectures.push(Architecture {
                name: at.to_string(),
                usd: f64::from(*usd),
                changes: at,
                input: verdict("", 0.0, Met).judged,
                lacks_capacity: false,
                is_lucky: false,
            });
        }
        (vec![(row(1), Some(Total::Down)), (row(2), Some(Total::Impaired))], years, architectures)
    }

    fn rank(all: &[([u32; 3], VerdictStatus)], runs: usize) -> Ranking {
        let (rows, years, architectures) = parts(all, runs);
        Ranking::new(rows, years, architectures)
    }

    #[test]
    fn further_replications_do_not_count_as_being_cut_short_more_often() {
        let sample =
            |runs, cut_short| Sample::new(Unit::Seconds, &Vec::from_iter((0..runs).map(|at| (9.0, at < cut_short))));
        assert!(!is_cut_short_more_often(&sample(36, 36), &sample(18, 18)));
        assert!(is_cut_short_more_often(&sample(36, 11), &sample(18, 10)));
    }

    #[test]
    fn low_price_does_not_make_up_for_a_missed_target() {
        let ranking = rank(&[([500, 1, 300], Missed), ([750, 0, 400], Met)], 6);
        assert_eq!((ranking.choice(), ranking.is_decided()), (1, true));
    }

    #[test]
    fn year_decides_only_at_about_the_same_price() {
        assert_eq!(rank(&[([500, 50, 400], Met), ([750, 0, 400], Met)], 6).choice(), 0);
        assert_eq!(rank(&[([745, 50, 400], Met), ([750, 0, 400], Met)], 6).choice(), 1);
    }

    #[test]
    fn closest_is_named_but_not_decided_if_all_miss() {
        let ranking = rank(&[([500, 300, 300], Missed), ([750, 90, 400], Missed)], 6);
        assert_eq!((ranking.choice(), ranking.passes(), ranking.is_decided()), (1, false, false));
    }

    #[test]
    fn very_rare_incident_is_not_judged() {
        let (rows, mut years, architectures) = parts(&[([500, 0, 400], Met), ([750, 0, 400], Met)], 6);
        years[0].verdicts.push(verdict("two-zones-lost", 1e-5, Missed));
        assert_eq!(Ranking::new(rows, years, architectures).choice(), 0);
    }

    #[test]
    fn what_users_do_not_feel_is_only_a_step_up() {
        let ranking = rank(&[([700, 0, 1800], Met), ([750, 0, 400], Met), ([2000, 0, 300], Met)], 6);
        assert_eq!((ranking.choice(), ranking.next_step_up()), (0, Some(1)));
        assert_eq!(ranking.beaten(), []);
    }

    #[test]
    fn architecture_is_beaten_by_a_cheaper_one_that_is_nowhere_worse_but_not_by_its_copy() {
        let all = [[700, 0, 400], [700, 0, 400], [900, 0, 400], [800, 90, 100]].map(|it| (it, Met));
        assert_eq!(rank(&all, 6).beaten(), [(2, 0)]);
    }

    #[test]
    fn undecided_cheaper_architecture_leaves_the_choice_open() {
        let ranking = rank(&[([500, 9, 400], Open), ([750, 0, 400], Met)], 6);
        assert_eq!((ranking.choice(), ranking.undecided_rival(), ranking.is_decided()), (1, Some(0), false));
    }

    #[test]
    fn cluster_that_is_too_small_is_not_chosen() {
        let (rows, years, mut architectures) = parts(&[([500, 0, 400], Met), ([750, 0, 400], Met)], 6);
        architectures[0].lacks_capacity = true;
        assert_eq!(Ranking::new(rows, years, architectures).choice(), 1);
    }

    #[test]
    fn accident_favors_an_architecture_only_if_another_is_down_much_longer_without_it() {
        let favored = |other_down_s: f64, is_shared| {
            let [own, other] = [40.0, other_down_s].map(|seconds| Sample::new(Unit::Seconds, &[(seconds, false)]));
            favored_by_accident(&[(Some(&own), true), (Some(&other), is_shared)]).len()
        };
        assert_eq!([favored(350.0, false), favored(350.0, true), favored(40.0, false)], [1, 0, 0]);
    }

    #[test]
    fn scenario_that_does_not_apply_counts_like_the_best_of_the_others() {
        let samples =
            [&[][..], &[(600.0, false)], &[(90.0, false)]].map(|runs| Sample::new(Unit::Seconds, runs)).into();
        let total = sum(&[&FigureRow { samples, ..sum(&[], 0) }], 3);
        assert_eq!(Vec::from_iter(total.samples.iter().map(Sample::value)), [90.0, 600.0, 90.0]);
    }

    #[test]
    fn few_runs_leave_the_choice_open() {
        let ranking = rank(&[([500, 300, 300], Missed), ([750, 0, 400], Met), ([900, 0, 400], Met)], 2);
        assert_eq!((ranking.choice(), ranking.is_decided()), (1, false));
        assert_eq!(ranking.beaten(), []);
    }
}
