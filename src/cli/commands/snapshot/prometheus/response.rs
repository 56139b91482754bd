//! A response of the Prometheus HTTP API (<https://prometheus.io/docs/prometheus/latest/querying/api/>).

use serde::Deserialize;
use std::collections::BTreeMap;

pub type Labels = BTreeMap<String, String>;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ApiResponse {
    pub status: String,
    pub data: Option<ResponseData>,
    pub error_type: Option<String>,
    pub error: Option<String>,
    pub warnings: Option<Vec<String>>,
}

#[derive(Deserialize)]
pub struct ResponseData {
    /// The series of the result. The field is optional because a server written in Go may serialize an empty list as
    /// `null`.
    pub result: Option<Vec<Series>>,
}

/// One series of an instant vector or a range vector (matrix).
#[derive(Deserialize)]
pub struct Series {
    #[serde(default)]
    pub metric: Labels,
    value: Option<(f64, StringEncodedFloat)>,
    #[serde(default)]
    values: Vec<(f64, StringEncodedFloat)>,
    pub histogram: Option<(f64, NativeHistogram)>,
}

/// A native histogram.
#[derive(Deserialize)]
pub struct NativeHistogram {
    pub sum: StringEncodedFloat,
    /// The buckets, each as its boundary rule, lower bound, upper bound and non-cumulative count.
    #[serde(default)]
    pub buckets: Vec<(u8, StringEncodedFloat, StringEncodedFloat, StringEncodedFloat)>,
}

/// A number that the API encodes as a JSON string. It can be `NaN` or `+Inf`.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub struct StringEncodedFloat(pub f64);

impl TryFrom<String> for StringEncodedFloat {
    type Error = std::num::ParseFloatError;

    fn try_from(text: String) -> Result<StringEncodedFloat, Self::Error> {
        text.parse().map(StringEncodedFloat)
    }
}

impl StringEncodedFloat {
    /// Returns the number if it is a valid measurement. `NaN` and infinities result from a division by zero, and are
    /// treated as missing data.
    pub fn valid_value(self) -> Option<f64> {
        // The absolute value turns -0 into 0.
        (0.0..1e15).contains(&self.0).then(|| self.0.abs())
    }
}

impl Series {
    /// Returns the times and values of the valid samples.
    pub fn samples(&self) -> impl Iterator<Item = (f64, f64)> {
        self.value.iter().chain(&self.values).filter_map(|(time, value)| Some((*time, value.valid_value()?)))
    }
}
