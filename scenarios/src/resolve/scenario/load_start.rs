//! Decides the load at which a run starts, and reads the key `load_at`.
//!
//! A built-in scenario is short, and asks what an incident does at the worst time. It therefore holds the user's traffic at
//! its peak. A scenario that the user wrote keeps its timeline.

use super::ScenarioSource;
use super::traffic::values::reject;
use crate::resolve::{peak, quiet_hour};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::typed_quantity::parse_percent;
use sim_eks::Model;
use sim_eks::objects::{DailyLoad, MeasuredLoad};
use sim_kernel::SimDuration;

const KEY: &str = "load_at";
/// The keys that say how much load a traffic source sends.
const DEMAND_KEYS: [&str; 5] = ["rate", "users", "file", "shape", "peak"];

/// The level of the load at which a run starts.
#[derive(Clone, Copy)]
pub(super) struct LoadStart {
    /// The fraction of the time that a curve stays below the rate of the run; `None` if the run follows it.
    percentile: Option<f64>,
    /// The length of the curves that the run follows nevertheless, because it sees all of them and has no incident.
    followed_up_to: Option<SimDuration>,
    /// Whether a spike or ramp counts as a steady peak, because the question is about capacity.
    holds_surges: bool,
    /// Whether the traffic of the scenario file is a built-in example, which keeps its timeline.
    is_built_in: bool,
    judges_quiet_hour: bool,
}

impl LoadStart {
    pub fn read(file: &Fields, source: &ScenarioSource, duration: SimDuration, errors: &mut Errors) -> LoadStart {
        let (is_built_in, stated) = (source.is_built_in(), file.text(KEY).map(String::as_str));
        let has_incident = file.has("faults") || file.has("changes");
        let (percentile, judges_quiet_hour) = match stated {
            None if is_built_in => (Some(1.0), has_incident && !source.is_about_capacity()),
            None | Some("curve") => (None, false),
            Some("peak") => (Some(1.0), false),
            Some("peak-and-quiet") => (Some(1.0), true),
            Some(text) => {
                let percent = parse_percent(text).filter(|it| text.contains('%') && (0.0..=100.0).contains(it));
                if percent.is_none() {
                    let expected = "expected peak, peak-and-quiet, curve or a percentile from 0% to 100%";
                    reject(file, KEY, format!("{expected}, found {}", quoted(text)), errors);
                }
                (percent.map(|it| it / 100.0), false)
            }
        };
        let holds_surges = source.is_about_capacity() || is_built_in && source.name.starts_with("incidents/growth");
        LoadStart {
            percentile,
            followed_up_to: (stated.is_none() && !has_incident).then_some(duration),
            holds_surges: holds_surges && percentile.is_some(),
            is_built_in,
            judges_quiet_hour,
        }
    }

    /// Returns the percentile at which the run holds the curve of a traffic source, if it does.
    pub fn of_curve(self, traffic: &Fields, length: SimDuration) -> Option<f64> {
        let is_followed = self.followed_up_to.is_some_and(|duration| length <= duration);
        self.percentile.filter(|_| !is_followed && !self.is_example(traffic))
    }

    pub fn holds_surge(self, traffic: &Fields) -> bool {
        self.holds_surges && !self.is_example(traffic)
    }

    /// Returns the measured load that the scenario names, or else the one that goes with its start.
    pub fn measured_load(self, file: &Fields) -> Option<MeasuredLoad> {
        match file.text("measured_load").map(String::as_str) {
            Some("peak") => Some(MeasuredLoad::Peak),
            Some(_) => Some(MeasuredLoad::AsWritten),
            None => (self.percentile == Some(1.0)).then_some(MeasuredLoad::Peak),
        }
    }

    /// Gives each HPA the replicas that it has long had at the load of the run.
    pub fn settle_replicas(self, file: &Fields, set_paths: &[&str], model: &mut Model) {
        let has_example = file.tables("traffic").into_iter().flatten().any(|it| self.is_example(it));
        let is_steady = self.percentile.is_some() && !has_example;
        // A spike that is held at its peak has levels too, but is not raised.
        if let Some(percentile) =
            self.percentile.filter(|percentile| is_steady && !self.holds_surges && *percentile < 1.0)
        {
            let hour = (percentile * DailyLoad::HOURS as f64) as usize;
            peak::limit_raised_rates(model, &|levels| if hour == 0 { levels.lowest } else { levels.hours[hour] });
        }
        if is_steady || model.objects.measured.load == Some(MeasuredLoad::Peak) {
            let has_set_replicas = set_paths.iter().any(|path| path.ends_with(".replicas"));
            peak::settle_replicas(model, is_steady && !has_set_replicas);
        }
    }

    /// Marks an incident that must also be judged in the quiet hour.
    pub fn mark_quiet_hour(self, model: &mut Model) {
        model.objects.daily_load.judges_quiet_hour =
            self.judges_quiet_hour && !model.objects.has_example_cluster && quiet_hour::leaves_few_pods(model);
    }

    fn is_example(self, traffic: &Fields) -> bool {
        let is_of_user = |key: &&str| traffic.has(key) && traffic.line_of(key).file != 0;
        let is_shaped = traffic.text("shape").is_some_and(|it| it != "constant") && traffic.line_of("shape").file == 0;
        self.is_built_in && (is_shaped || !DEMAND_KEYS.iter().any(is_of_user))
    }
}
