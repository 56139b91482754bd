//! The tornado charts of a sensitivity analysis.

use crate::diagnosis::sensitivity::{Sensitivity, TestedAssumption, TestedEnd};
use crate::formats::chart::{BarEnd, TornadoBar, TornadoChart};
use sim_kernel::CompactSort;

/// An assumption gets a bar in a tornado chart only if it changes the objective's value by at least this fraction.
const TORNADO_BAR_CHANGE_MIN: f64 = 0.01;

impl Sensitivity {
    /// Returns a tornado chart for the objective that decides the verdict. Each other objective gets a chart if some
    /// assumption affects its value. The list is empty unless all assumptions were tested.
    pub(crate) fn tornado_charts(&self) -> Vec<TornadoChart> {
        let charts = (0..self.objectives.len()).filter(|_| self.is_full).filter_map(|index| self.tornado_chart(index));
        charts.filter(|chart| !chart.bars.is_empty()).collect()
    }

    fn tornado_chart(&self, objective: usize) -> Option<TornadoChart> {
        let reference = &self.objectives[objective];
        let original = reference.result.value?;
        let bar_end = |end: &TestedEnd| {
            let effect = end.effects.get(objective)?;
            let label = format!("{} → {}", end.value, reference.format_effect(effect));
            Some(BarEnd { value: effect.value?, label, verdict: effect.outcome })
        };
        let bar = |assumption: &TestedAssumption| TornadoBar {
            name: assumption.key.clone(),
            ends: assumption.ends.iter().filter_map(bar_end).collect(),
        };
        let has_effect = |assumption: &&TestedAssumption| {
            let mut effects = assumption.ends.iter().filter_map(|end| end.effects.get(objective));
            effects.any(|effect| reference.relative_change(effect) >= TORNADO_BAR_CHANGE_MIN)
        };
        let mut bars: Vec<TornadoBar> = self.assumptions.iter().filter(has_effect).map(bar).collect();
        if bars.is_empty() && objective == 0 {
            // Draw the chart anyway, to show that no assumption affects the objective that decides the verdict.
            bars = self.assumptions.iter().map(bar).collect();
        }
        bars.compact_sort_by(|one, other| {
            other.value_range_width(original).total_cmp(&one.value_range_width(original))
        });
        Some(TornadoChart {
            title: format!("{}, at the ends of each plausible range", reference.heading()),
            unit: reference.unit,
            original_value: (original, format!("as assumed: {}", reference.format_effect(&reference.result))),
            threshold: (reference.threshold(), format!("target {}", reference.objective.text)),
            bars,
        })
    }
}
