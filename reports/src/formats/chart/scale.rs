//! Axis scales: their ranges, tick positions and tick labels.

use super::Chart;
use crate::results::numbers;
use plotters::coord::ranged1d::{KeyPointHint, NoDefaultFormatting, Ranged, ValueFormatter};
use sim_study::Unit;
use std::ops::Range;

/// A vertical or horizontal axis with its ticks.
#[derive(Clone, Debug, PartialEq)]
pub struct AxisScale {
    /// The value at the start of the axis.
    pub low: f64,
    /// The value at the end of the axis, greater than `low`.
    pub high: f64,
    /// Whether the axis is logarithmic.
    pub is_logarithmic: bool,
    /// The tick values and their labels.
    pub ticks: Vec<(f64, String)>,
}

impl AxisScale {
    /// Returns a value's relative position on the axis, clamped to the range from 0 to 1.
    fn relative_position(&self, value: f64) -> f64 {
        let along = |v: f64| if self.is_logarithmic { libm::log10(v.max(f64::MIN_POSITIVE)) } else { v };
        ((along(value) - along(self.low)) / (along(self.high) - along(self.low))).clamp(0.0, 1.0)
    }
}

impl Ranged for AxisScale {
    type FormatOption = NoDefaultFormatting;
    type ValueType = f64;

    fn map(&self, value: &f64, (begin, end): (i32, i32)) -> i32 {
        begin + libm::round(self.relative_position(*value) * f64::from(end - begin)) as i32
    }

    fn key_points<H: KeyPointHint>(&self, hint: H) -> Vec<f64> {
        // Plotters calls this once for minor grid lines, which we do not draw, and once for the ticks.
        let is_minor_grid = hint.weight().allow_light_points();
        if is_minor_grid { Vec::new() } else { self.ticks.iter().map(|(value, _)| *value).collect() }
    }

    fn range(&self) -> Range<f64> {
        self.low..self.high
    }
}

impl ValueFormatter<f64> for AxisScale {
    fn format_ext(&self, value: &f64) -> String {
        let tick = self.ticks.iter().find(|(tick, _)| tick == value);
        tick.map(|(_, label)| label.clone()).unwrap_or_default()
    }
}

/// Returns the time axis of a run. It starts at zero, has ticks at round times, and shows the unit on the last tick.
pub fn time_scale(end_s: f64, max_ticks: usize) -> AxisScale {
    let end = if end_s > 0.0 { end_s } else { 1.0 };
    let (unit_s, unit) = match end {
        e if e <= 180.0 => (1.0, "s"),
        e if e <= 3.0 * 3_600.0 => (60.0, "min"),
        e if e <= 4.0 * 86_400.0 => (3_600.0, "h"),
        _ => (86_400.0, "d"),
    };
    const STEPS: [f64; 16] =
        [1.0, 2.0, 5.0, 10.0, 15.0, 20.0, 30.0, 60.0, 120.0, 240.0, 500.0, 1e3, 2e3, 5e3, 1e4, 1e5];
    let step = STEPS.iter().find(|step| end / unit_s / *step <= max_ticks as f64).copied().unwrap_or(end / unit_s);
    let count = libm::floor(end / unit_s / step + 1e-9) as usize;
    let ticks = (0..=count).map(|n| {
        let shown = numbers::significant(n as f64 * step, 6);
        (n as f64 * step * unit_s, if n == count { format!("{shown} {unit}") } else { shown })
    });
    AxisScale { low: 0.0, high: end, is_logarithmic: false, ticks: ticks.collect() }
}

/// Returns a chart's vertical axis. The axis covers all finite values of the lines. It also covers the confidence
/// bands, except where they leave the valid range, such as 0 to 100 %.
pub fn value_scale(chart: &Chart) -> AxisScale {
    let lines = || chart.lines.iter().flat_map(|line| &line.values).flatten().copied();
    let positive = lines().all(|value| value >= 0.0);
    // A confidence interval can exceed the valid range, such as 0 to 100 % for a fraction, but the axis must not.
    let clamp_to_valid_range = |value: f64| match chart.unit {
        Unit::Share => value.clamp(0.0, 1.0),
        _ if positive => value.max(0.0),
        _ => value,
    };
    let bands = chart.lines.iter().filter_map(|line| line.band.as_ref());
    // On a logarithmic axis, ignore the lower bounds of the confidence bands. A lower bound can be many orders of
    // magnitude below the mean.
    let ends = bands.flat_map(|band| band.high.iter().chain(if chart.log { &[][..] } else { &band.low[..] }));
    let values = lines().chain(ends.flatten().copied()).map(clamp_to_valid_range);
    let usable = values.filter(|value| value.is_finite() && (!chart.log || *value > 0.0));
    let (low, high) = usable.fold((f64::INFINITY, f64::NEG_INFINITY), |(l, h), v| (l.min(v), h.max(v)));
    if low > high {
        return linear_scale(chart.unit, 0.0, 1.0);
    }
    match chart.unit {
        _ if chart.log => logarithmic_scale(chart.unit, low, high),
        Unit::Share if (0.9..1.0).contains(&low) => linear_scale(chart.unit, low - (1.0 - low).max(0.001) * 0.15, 1.0),
        Unit::Share if high > 0.5 => linear_scale(chart.unit, 0.0, high.max(1.0)),
        _ => linear_scale(chart.unit, low.min(0.0), if high > 0.0 { high } else { 1.0_f64.min(low.abs() + 1.0) }),
    }
}

/// Returns a linear axis that covers `values`. Long durations get ticks in minutes or hours, and costs of 20 USD or
/// more get ticks in whole dollars.
pub fn linear_scale_for_values(unit: Unit, values: impl Iterator<Item = f64>) -> AxisScale {
    let finite = values.filter(|value| value.abs() < 1e15);
    let (low, high) = finite.fold((f64::INFINITY, f64::NEG_INFINITY), |(l, h), v| (l.min(v), h.max(v)));
    let in_steps_of = |size: f64, suffix: &str| {
        let AxisScale { low, high, is_logarithmic: log, ticks } = linear_scale(Unit::Count, low / size, high / size);
        let ticks = ticks.into_iter().map(|(value, text)| (value * size, format!("{text} {suffix}"))).collect();
        AxisScale { low: low * size, high: high * size, is_logarithmic: log, ticks }
    };
    match unit {
        _ if low > high => linear_scale(unit, 0.0, 1.0),
        Unit::Usd if high >= 20.0 => in_steps_of(1.0, "USD"),
        Unit::Seconds if high > 3.0 * 3_600.0 => in_steps_of(3_600.0, "h"),
        Unit::Seconds if high > 180.0 => in_steps_of(60.0, "min"),
        _ if high - low < 1e-8 => linear_scale(unit, low.min(0.0), high.max(1.0)),
        _ => linear_scale(unit, low, high),
    }
}

/// Returns a linear axis that covers `low` to `high`, with three to five ticks at round values.
fn linear_scale(unit: Unit, low: f64, high: f64) -> AxisScale {
    let step = round_up_tick_step((high - low) / 4.0, unit);
    let first = libm::floor(low / step + 1e-9);
    let last = libm::ceil(high / step - 1e-9).max(first + 1.0);
    let ticks = (0..=(last - first) as usize).map(|n| {
        let value = (first + n as f64) * step;
        (value, tick_text(unit, value, step))
    });
    AxisScale { low: first * step, high: last * step, is_logarithmic: false, ticks: ticks.collect() }
}

/// Rounds `min_step` up to 1, 2 or 5 times a power of ten, and to an integer for counts.
fn round_up_tick_step(min_step: f64, unit: Unit) -> f64 {
    let power = libm::pow(10.0, libm::floor(libm::log10(min_step.max(1e-12))));
    let step = [1.0, 2.0, 5.0, 10.0].iter().map(|m| m * power).find(|s| *s >= min_step * 0.999).unwrap_or(10.0 * power);
    if unit == Unit::Count { libm::ceil(step).max(1.0) } else { step }
}

fn tick_text(unit: Unit, value: f64, step: f64) -> String {
    match unit {
        Unit::Share => {
            let decimals = libm::ceil(-libm::log10(step * 100.0) - 1e-9).clamp(0.0, 6.0) as usize;
            format!("{:.decimals$} %", value * 100.0)
        }
        _ => numbers::show(unit, value),
    }
}

/// Returns a logarithmic axis whose ends are 1, 2 or 5 times a power of ten. Ticks are at powers of ten. A narrow range
/// also has ticks at 2 and 5 times each power.
pub fn logarithmic_scale(unit: Unit, low: f64, high: f64) -> AxisScale {
    let steps = |from: i32, to: i32| {
        (from..=to).flat_map(|power| [1.0, 2.0, 5.0].map(|m| (m, m * libm::pow(10.0, f64::from(power)))))
    };
    let (from, to) = (libm::floor(libm::log10(low)) as i32, libm::ceil(libm::log10(high)) as i32);
    let bottom = steps(from, to).map(|(_, v)| v).filter(|v| *v <= low * 1.000_001).fold(f64::NAN, f64::max);
    let top = steps(from, to).map(|(_, v)| v).find(|v| *v >= high * 0.999_999).unwrap_or(high);
    let (bottom, top) = if top / bottom < 9.0 { (bottom / 2.0, bottom * 5.0) } else { (bottom, top) };
    let has_minor_ticks = top / bottom <= 120.0;
    let stride = ((to - from) / 6 + 1).max(1);
    let decade = |value: f64| (libm::round(libm::log10(value)) as i32).rem_euclid(stride) == 0;
    let ticks = steps(from - 1, to + 1)
        .filter(|(m, v)| {
            (has_minor_ticks || *m == 1.0 && decade(*v)) && *v >= bottom * 0.999_999 && *v <= top * 1.000_001
        })
        .map(|(_, v)| (v, numbers::show(unit, numbers::round_off_float_noise(v))));
    AxisScale { low: bottom, high: top, is_logarithmic: true, ticks: ticks.collect() }
}
