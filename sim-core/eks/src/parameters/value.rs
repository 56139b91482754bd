//! Parameter value types: parsing, formatting, range checks, and the replacement of distributions with their medians.

use crate::prices::{InstancePrices, SavingsPlans};
use crate::quantity::{
    Access, Backend, ByVersion, Date, Override, Placement, Price, Tier, Volumes, parse_duration, show_duration,
};
use sim_kernel::{Distribution, SimDuration};

/// A type that a parameter's value can have.
pub trait Value: Sized {
    /// The name of the type, as shown by `ekssim explain` and in error messages.
    const KIND: &'static str;
    /// Parses a value. The error describes the accepted input.
    fn parse(text: &str) -> Result<Self, ValueError>;
    /// Formats the value so that it round-trips through [`Value::parse`].
    fn show(&self) -> String;
    /// Returns the number to check against the parameter's allowed range, in seconds for durations; `None` if the type
    /// has no ordering.
    fn magnitude(&self) -> Option<f64> {
        None
    }
    /// Replaces a distribution with its median. Values of other types are unchanged.
    fn still(&mut self) {}
}

/// An invalid parameter path or value.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum ValueError {
    /// No parameter has that path.
    #[error("unknown parameter `{path}`")]
    NoSuchParameter {
        /// The unknown path.
        path: String,
    },
    /// The text cannot be parsed as the parameter's type.
    #[error("expected {allowed}, found \"{found}\"")]
    Malformed {
        /// The invalid input.
        found: String,
        /// The expected type.
        kind: &'static str,
        /// A description of the accepted input.
        allowed: String,
    },
    /// The value has the right type but is out of range.
    #[error("expected {}, found {found}", .range.replace("..", " to "))]
    OutOfRange {
        /// The out-of-range input.
        found: String,
        /// The range, both ends included.
        range: String,
    },
}

/// The inclusive range of a parameter's allowed values, declared as `low..high`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Range {
    /// The smallest allowed value, in seconds for durations.
    pub low: f64,
    /// The largest allowed value, in seconds for durations.
    pub high: f64,
}

impl Range {
    /// Parses a range such as `1s..10m`. Returns `None` for an empty string, which allows every value.
    pub(crate) fn parse(text: &str) -> Option<Range> {
        let (low, high) = text.split_once("..")?;
        Some(Range { low: parse_bound(low)?, high: parse_bound(high)? })
    }

    /// Whether the range contains `magnitude`.
    pub(crate) fn contains(&self, magnitude: f64) -> bool {
        (self.low..=self.high).contains(&magnitude)
    }
}

fn parse_bound(text: &str) -> Option<f64> {
    text.parse().ok().or_else(|| parse_duration(text).ok().map(|duration| duration.as_secs_f64()))
}

/// Parses a value and checks that it is within `range`.
pub(super) fn parse_in_range<V: Value>(text: &str, range: &'static str) -> Result<V, ValueError> {
    let value = V::parse(text)?;
    let is_in_range = match (Range::parse(range), value.magnitude()) {
        (Some(range), Some(magnitude)) => range.contains(magnitude),
        _ => true,
    };
    if is_in_range {
        Ok(value)
    } else {
        Err(ValueError::OutOfRange { found: text.to_owned(), range: range.to_owned() })
    }
}

fn malformed_error(found: &str, kind: &'static str, allowed: impl Into<String>) -> ValueError {
    ValueError::Malformed { found: found.to_owned(), kind, allowed: allowed.into() }
}

impl Value for SimDuration {
    const KIND: &'static str = "duration";
    fn parse(text: &str) -> Result<Self, ValueError> {
        parse_duration(text).map_err(|why| malformed_error(text, Self::KIND, why))
    }
    fn show(&self) -> String {
        show_duration(*self)
    }
    fn magnitude(&self) -> Option<f64> {
        Some(self.as_secs_f64())
    }
}

impl Value for Distribution {
    const KIND: &'static str = "distribution of durations";
    fn parse(text: &str) -> Result<Self, ValueError> {
        text.parse::<Distribution>()
            .map_err(|why| malformed_error(text, Self::KIND, format!("a {} ({why})", Self::KIND)))
    }
    fn show(&self) -> String {
        self.to_string()
    }
    fn magnitude(&self) -> Option<f64> {
        Some(self.mean())
    }
    fn still(&mut self) {
        *self = Distribution::still(self);
    }
}

impl Value for u64 {
    const KIND: &'static str = "count";
    fn parse(text: &str) -> Result<Self, ValueError> {
        text.trim().parse().map_err(|_| malformed_error(text, Self::KIND, "a non-negative integer"))
    }
    fn show(&self) -> String {
        self.to_string()
    }
    fn magnitude(&self) -> Option<f64> {
        Some(*self as f64)
    }
}

impl Value for f64 {
    const KIND: &'static str = "number";
    fn parse(text: &str) -> Result<Self, ValueError> {
        let number: Option<f64> = match text.trim().strip_suffix('%') {
            Some(percent) => percent.trim().parse().ok().map(|percent: f64| percent / 100.0),
            None => text.trim().parse().ok(),
        };
        number
            .filter(|number| number.is_finite())
            .ok_or_else(|| malformed_error(text, Self::KIND, "a number such as 0.1, or 10%"))
    }
    fn show(&self) -> String {
        self.to_string()
    }
    fn magnitude(&self) -> Option<f64> {
        Some(*self)
    }
}

impl Value for bool {
    const KIND: &'static str = "flag";
    fn parse(text: &str) -> Result<Self, ValueError> {
        match text.trim() {
            "true" | "on" | "yes" => Ok(true),
            "false" | "off" | "no" => Ok(false),
            _ => Err(malformed_error(text, Self::KIND, "true or false")),
        }
    }
    fn show(&self) -> String {
        self.to_string()
    }
}

macro_rules! impl_value_via_from_str {
    ($($kind:ty, $name:literal;)+) => { $(
        impl Value for $kind {
            const KIND: &'static str = $name;
            fn parse(text: &str) -> Result<Self, ValueError> {
                text.parse().map_err(|why: String| malformed_error(text, Self::KIND, why))
            }
            fn show(&self) -> String {
                self.to_string()
            }
        }
    )+ };
}

impl_value_via_from_str! {
    Volumes, "volumes";
    Backend, "backend";
    Access, "access";
    ByVersion, "auto or flag";
    Date, "date";
    SavingsPlans, "savings plans";
    InstancePrices, "instance prices";
}

impl Value for Override {
    const KIND: &'static str = "number or auto";
    fn parse(text: &str) -> Result<Self, ValueError> {
        text.parse().map_err(|why: String| malformed_error(text, Self::KIND, why))
    }
    fn show(&self) -> String {
        self.to_string()
    }
    fn magnitude(&self) -> Option<f64> {
        self.0
    }
}

impl Value for Placement {
    const KIND: &'static str = "placement";
    fn parse(text: &str) -> Result<Self, ValueError> {
        text.parse().map_err(|why| malformed_error(text, Self::KIND, why))
    }
    fn show(&self) -> String {
        self.to_string()
    }
}

impl Value for Price {
    const KIND: &'static str = "price";
    fn parse(text: &str) -> Result<Self, ValueError> {
        text.parse().map_err(|why: String| malformed_error(text, Self::KIND, why))
    }
    fn show(&self) -> String {
        self.to_string()
    }
    fn magnitude(&self) -> Option<f64> {
        self.highest()
    }
}

impl Value for Tier {
    const KIND: &'static str = "tier";
    fn parse(text: &str) -> Result<Self, ValueError> {
        text.parse().map_err(|why: String| malformed_error(text, Self::KIND, why))
    }
    fn show(&self) -> String {
        self.to_string()
    }
}
