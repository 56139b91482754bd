//! Tests of the kernel against queueing and reliability theory.
//!
//! Each test states its formula and precision. By default, a run has a warm-up of 20,000 customers followed by 32
//! batches of 30,000, and the mean service time is 1 s. A batch is hundreds of times longer than the queue's relaxation
//! time of 1 / (1 - sqrt(rho))^2 services (90 at rho = 0.8). The batch means are therefore nearly independent and give
//! the standard error.
//!
//! An estimate must be within four standard errors of theory, and two standard errors must be within the stated
//! precision. The second condition keeps a noisy run from passing.

mod availability;
mod estimate;
mod fifo;
mod processor_sharing;
mod queue;
mod reproducibility;
