//! Tests of runs and studies that need the library's private items. They are among its unit tests.

mod advice;
mod autoscaler_advice;
mod former_names;
mod planted;
mod remedies;
mod runs;
#[expect(dead_code, reason = "the tests of the command use the rest")]
#[path = "../cli/support.rs"]
mod support;
#[path = "../support/sweeps.rs"]
mod sweeps;
mod warnings;
