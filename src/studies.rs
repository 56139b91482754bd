//! Studies of several plans: which is the cheapest that will do, what becomes of a cluster as one thing changes. Each takes
//! plans and gives an [`Answer`], which every format tells.

mod advice;
mod availability;
mod benchmark;
mod calibrate;
mod cell;
mod load;
mod size;
mod sweep;

pub use advice::{Remedy, advice, follow_up, remedies, runs_of_advice};
pub use availability::{Availability, Incident, RUNS as RUNS_OF_A_FORM, availability};
pub use benchmark::{Benchmark, Question, RUNS_MAX as RUNS_OF_A_CELL, benchmark};
pub use calibrate::{Calibration, Group, Knob, calibrate, scaled};
pub use cell::{Cell, month};
pub use load::Growth;
pub use reports::Answer;
pub use size::{Candidate, Size, size};
pub use sweep::{Sweep, sweep};
