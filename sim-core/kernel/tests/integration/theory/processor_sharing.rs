//! Tests that under processor sharing, the mean sojourn time (from arrival to departure) depends only on the mean of
//! the service time distribution.

use sim_kernel::stations::ProcessorSharing;

use super::batch_means::Estimate;
use super::queue_model::{Queue, Station};

const SERVICE_TIME_DISTRIBUTIONS: [&str; 4] =
    ["exponential(1s)", "1s", "gamma(shape 0.3, scale 3333.333333ms)", "mixture(0.9: 0.5s, 0.1: 5.5s)"];

fn run_processor_sharing_queue(seed: u64, rate: f64, service: &str, servers: u32) -> Queue {
    let station = Station::ProcessorSharing(ProcessorSharing::new(servers));
    let queue = Queue::new(seed, rate, service, station).run_to_completion();
    assert_eq!(queue.flow().inside(), 0, "all customers have departed");
    queue
}

fn estimate_mean_sojourn_time(queue: &Queue) -> Estimate {
    Estimate::from_batch_means(
        queue.batches.iter().map(|batch| batch.sojourn_times.mean().expect("a batch has customers")),
    )
}

/// With one shared server at utilization rho = 0.7, the mean sojourn time is the mean service time divided by 1 - rho,
/// for any service time distribution. A job with service time x takes x / (1 - rho) on average, so long jobs do not
/// block short ones.
#[test]
#[ignore = "slow"]
fn single_server_sojourn_depends_only_on_mean_service_time() {
    for (seed, service) in (20..).zip(SERVICE_TIME_DISTRIBUTIONS) {
        let queue = run_processor_sharing_queue(seed, 0.7, service, 1);
        estimate_mean_sojourn_time(&queue).assert_matches_theory(
            &format!("M/G/1-PS sojourn with {service}"),
            1.0 / 0.3,
            0.03,
        );
        // With a constant service time, no job is shorter than the mean, so there are no short jobs to check.
        if service != "1s" {
            let slowdown = Estimate::from_batch_means(queue.batches.iter().map(|batch| {
                batch.short_job_sojourn_and_service_sums[0] / batch.short_job_sojourn_and_service_sums[1]
            }));
            slowdown.assert_matches_theory(&format!("M/G/1-PS slowdown of the short with {service}"), 1.0 / 0.3, 0.03);
        }
    }
}

/// With c = 4 shared servers at utilization 0.8, the customer count is distributed as in an M/M/c queue, for any
/// service time distribution. The mean sojourn time is therefore the mean service time plus C / (c mu - lambda). C =
/// 0.59643 is the Erlang C probability for 4 servers at a load of 3.2.
#[test]
#[ignore = "slow"]
fn multi_server_sojourn_matches_mmc_queue() {
    for (seed, service) in (30..).zip(SERVICE_TIME_DISTRIBUTIONS) {
        let queue = run_processor_sharing_queue(seed, 3.2, service, 4);
        let theory = 1.0 + 0.596_430 / (4.0 - 3.2);
        estimate_mean_sojourn_time(&queue).assert_matches_theory(
            &format!("M/G/4-PS sojourn with {service}"),
            theory,
            0.03,
        );
    }
}
