//! The integration tests of `sim-kernel`. They share one binary, so that they are compiled and linked once.

mod calendar;
mod distributions;
mod draws;
mod stations;
mod theory;
