//! `ekssim availability`: how much of a year a cluster loses, and to what.

use super::asker::Asker;
use super::studying::carry_out;
use crate::arguments::Availability;
use crate::exit::{Ended, Failure};
use ekssim::Runs;
use ekssim::studies::{self, Incident};
use sim_eks::Plan;
use sim_eks::plan::Deployment;
use sim_study::years::{MINUTES_OF_A_YEAR, Rate};
use std::sync::Arc;

/// The means of the fifths of the law of how long a zone is lost, minutes: lognormal, median 180, sigma 0.9.
const ZONE_LOST: [f64; 5] = [55.0, 113.0, 182.0, 294.0, 706.0];
/// The same of how long EC2 launches nothing: median 125, sigma 1.0.
const NO_NEW_NODES: [f64; 5] = [34.0, 75.0, 126.0, 216.0, 580.0];
/// How long nothing passes between zones, minutes: five events.
const CUT_OFF: [f64; 3] = [33.0, 61.0, 85.0];
/// How often a lost zone comes with a region without free instances, as in March and May 2026.
const WITHOUT_CAPACITY: f64 = 0.3;
/// Deployments whose rollouts are run, those with most pods.
const ROLLED_OUT: usize = 3;
/// How long a run goes on after an incident, minutes.
const AFTER: f64 = 40.0;
/// When the incidents begin, minutes.
const BEFORE: f64 = 10.0;

const CENSUS: &str = "AWS's dashboard, August 2025 to August 2026 (github.com/mimobn/aws-status-archive)";

/// Works out what a year costs.
///
/// # Errors
/// If the input is wrong, a signal came, or stdout cannot be written.
pub fn availability(arguments: &Availability) -> Result<Ended, Failure> {
    let question = arguments.asked.of("incidents/zone-lost");
    let year = Year { asker: Asker::new(&question)?, arguments };
    let base = year.asker.with(&[])?;
    let incidents = year.incidents(&base)?;
    let unknown = arguments.rates.iter().find(|(name, _)| incidents.iter().all(|incident| incident.name != *name));
    if let Some((name, _)) = unknown {
        let names = incidents.iter().map(|incident| incident.name.as_str()).collect::<Vec<_>>().join(", ");
        return Err(Failure::Usage(format!("--rate {name}: there is no such incident; there are {names}")));
    }
    let plans: Vec<Arc<Plan>> =
        incidents.iter().flat_map(|incident| &incident.forms).map(|(_, plan)| Arc::clone(plan)).collect();
    let asked = studies::Availability { keep: arguments.keep, measure: arguments.measure.clone(), incidents };
    carry_out(&arguments.asked, Runs::Exactly(studies::RUNS_OF_A_FORM), &plans, |study| {
        studies::availability(&asked, study)
    })
}

struct Year<'a> {
    asker: Asker<'a>,
    arguments: &'a Availability,
}

impl Year<'_> {
    /// Everything that may happen to a cluster.
    fn incidents(&self, base: &Plan) -> Result<Vec<Incident>, Failure> {
        let zones: Vec<&str> =
            base.cluster.zones.iter().filter(|zone| zone.in_cluster).map(|zone| zone.name.as_str()).collect();
        let count = zones.len() as f64;
        let is_busiest = base.cluster.region == "us-east-1";
        // The census counts zone-years, the long list of us-east-1 16 years of its six zones.
        let (lost, of) = if is_busiest { (8, 16.0 * 6.0) } else { (4, 108.0) };
        let counted = |events: u32, years: f64| Rate::Counted { events, years };
        let region = if is_busiest { counted(3, 1.0) } else { counted(6, 34.0) };
        let mut found = vec![
            self.incident("zone-lost", counted(lost, of / count), CENSUS, self.zone_lost(&zones)?),
            self.incident("no-new-nodes", region, CENSUS, self.lasting("no-new-nodes", &[], &NO_NEW_NODES, 1.0)?),
            self.incident(
                "zone-cut-off",
                counted(5, 34.0),
                CENSUS,
                self.of_zones("zone-cut-off", &zones, &CUT_OFF, 1.0)?,
            ),
        ];
        if zones.len() > 1 {
            let a_zone = Rate::Counted { events: lost, years: of }.a_year();
            let days = ZONE_LOST.iter().sum::<f64>() / ZONE_LOST.len() as f64 / MINUTES_OF_A_YEAR;
            let rate = Rate::known(count * (count - 1.0) * a_zone * a_zone * days);
            let source = "two independent losses at once; a common cause would come on top";
            let forms = self.lasting("two-zones-lost", &["faults.1"], &[ZONE_LOST[2] / 2.0], 1.0)?;
            found.push(self.incident("two-zones-lost", rate, source, forms));
        }
        let nodes = f64::from(base.cluster.nodes());
        if nodes > 0.0 {
            let rate = Rate::Between { rate: 0.02 * nodes, ends: [0.01 * nodes, 0.08 * nodes] };
            let source =
                "2 % of the instances a year, 1 to 8 %: repairs of servers (Vishwanath and Nagappan, SoCC 2010)";
            found.push(self.incident("node-lost", rate, source, vec![(1.0, self.plan("node-lost", &[])?)]));
        }
        if let Some(rollouts) = self.arguments.rollouts {
            let source = "yours: --rollouts";
            found.push(self.incident("rollout", Rate::known(rollouts), source, self.rollouts(base)?));
        }
        Ok(found)
    }

    /// An incident with the rate that was asked for, if one was.
    fn incident(&self, name: &str, rate: Rate, source: &str, forms: Vec<(f64, Arc<Plan>)>) -> Incident {
        let own = self.arguments.rates.iter().rev().find(|(own, _)| own == name).map(|(_, rate)| *rate);
        let source = own.map_or(source, |_| "yours: --rate").to_owned();
        Incident { name: name.to_owned(), rate: own.unwrap_or(rate), source, forms }
    }

    fn plan(&self, incident: &str, sets: &[String]) -> Result<Arc<Plan>, Failure> {
        let mut plan = self.asker.ask(&format!("incidents/{incident}"), sets)?;
        plan.variants.clear();
        Ok(Arc::new(plan))
    }

    /// A zone is lost, some of the times together with the capacity of its region.
    fn zone_lost(&self, zones: &[&str]) -> Result<Vec<(f64, Arc<Plan>)>, Failure> {
        let mut forms = self.of_zones("zone-lost", zones, &ZONE_LOST, 1.0 - WITHOUT_CAPACITY)?;
        // Which zone it is matters less than how long it lasts.
        forms.extend(self.lasting("zone-lost-no-capacity", &["faults.1"], &ZONE_LOST, WITHOUT_CAPACITY)?);
        Ok(forms)
    }

    /// An incident that strikes each zone as often, for each of some times.
    fn of_zones(
        &self,
        incident: &str,
        zones: &[&str],
        minutes: &[f64],
        chance: f64,
    ) -> Result<Vec<(f64, Arc<Plan>)>, Failure> {
        let mut forms = Vec::new();
        for zone in zones {
            for minutes in minutes {
                let sets =
                    lasting(&["faults.0"], *minutes).chain([format!("faults.0.zone={zone}")]).collect::<Vec<_>>();
                forms.push(self.plan(incident, &sets)?);
            }
        }
        let each = chance / forms.len() as f64;
        Ok(forms.into_iter().map(|plan| (each, plan)).collect())
    }

    /// An incident that lasts for each of some times; `with` names the steps that end with the first one.
    fn lasting(
        &self,
        incident: &str,
        with: &[&str],
        minutes: &[f64],
        chance: f64,
    ) -> Result<Vec<(f64, Arc<Plan>)>, Failure> {
        let steps: Vec<&str> = std::iter::once("faults.0").chain(with.iter().copied()).collect();
        let plans = minutes.iter().map(|minutes| self.plan(incident, &lasting(&steps, *minutes).collect::<Vec<_>>()));
        let plans = plans.collect::<Result<Vec<_>, _>>()?;
        let each = chance / plans.len() as f64;
        Ok(plans.into_iter().map(|plan| (each, plan)).collect())
    }

    /// A new version of each of the largest Deployments.
    fn rollouts(&self, base: &Plan) -> Result<Vec<(f64, Arc<Plan>)>, Failure> {
        let serves = |of: &&Deployment| of.control.job.is_none() && of.namespace != "kube-system";
        let mut largest: Vec<&Deployment> = base.deployments.iter().filter(serves).collect();
        largest.sort_by_key(|of| std::cmp::Reverse(of.replicas));
        largest.truncate(ROLLED_OUT);
        let set = |of: &&Deployment| format!("changes.0.deployment={}/{}", of.namespace, of.name);
        let plans = largest.iter().map(|of| self.plan("rollout", &[set(of)])).collect::<Result<Vec<_>, _>>()?;
        let each = 1.0 / plans.len().max(1) as f64;
        Ok(plans.into_iter().map(|plan| (each, plan)).collect())
    }
}

/// What makes steps last for so many minutes, and the run for some more.
fn lasting<'a>(steps: &'a [&str], minutes: f64) -> impl Iterator<Item = String> + 'a {
    let length = format!("duration={:.0}s", (BEFORE + minutes + AFTER) * 60.0);
    steps.iter().map(move |step| format!("{step}.lasts={:.0}s", minutes * 60.0)).chain([length])
}
