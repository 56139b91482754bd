//! The pod CPU samples of metrics-server's last scrape.

use super::consumer::CpuSample;
use crate::ids::PodId;
use sim_kernel::SimTime;

/// The CPU usage of each pod at metrics-server's last scrape.
#[derive(Clone, Debug, Default)]
pub(crate) struct MetricsServerSamples {
    scraped_at: SimTime,
    /// The number of scrapes that produced new samples. A sample is current only if it carries this number.
    scrape_count: u32,
    /// The latest sample of each pod, with the number of the scrape that took it.
    latest_by_pod: Vec<Option<(u32, CpuSample)>>,
}

impl MetricsServerSamples {
    /// Replaces all samples with those of a new scrape.
    pub(super) fn replace(&mut self, now: SimTime, samples: impl Iterator<Item = (PodId, CpuSample)>) {
        self.scraped_at = now;
        self.scrape_count += 1;
        for (pod, sample) in samples {
            if self.latest_by_pod.len() <= pod.index() {
                self.latest_by_pod.resize(pod.index() + 1, None);
            }
            self.latest_by_pod[pod.index()] = Some((self.scrape_count, sample));
        }
    }

    /// Records a scrape whose samples equal the previous ones.
    pub(super) fn record_unchanged_scrape(&mut self, now: SimTime) {
        self.scraped_at = now;
    }

    /// Returns the time of the last scrape.
    pub fn scraped_at(&self) -> SimTime {
        self.scraped_at
    }

    #[inline]
    pub fn sample_of(&self, pod: PodId) -> Option<CpuSample> {
        self.latest_by_pod
            .get(pod.index())?
            .filter(|(number, _)| *number == self.scrape_count)
            .map(|(_, sample)| sample)
    }
}
