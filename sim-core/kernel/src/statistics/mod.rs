//! Statistics of a run, in bounded memory: time averages, moments and quantiles.
//!
//! Each statistic is a plain value that can be serialized and compared. Histograms are merged across replications. They use
//! integers, so the merge order does not matter.

mod histogram;
mod summary;
mod time_average;

pub use histogram::{Bucket, Histogram, HistogramError};
pub use summary::Summary;
pub use time_average::TimeAverage;
