//! The volumes that hold the members' WALs: their fsync latency and active faults.

use crate::cause::Cause;
use crate::ids::MemberId;
use crate::parameters::EtcdParameters;
use crate::quantity::Volume;
use sim_kernel::{Distribution, Draw, SimDuration, SimTime};

/// The volumes that hold the write-ahead logs of all etcd members.
#[derive(Clone, Debug)]
pub struct LogVolumes {
    volumes: Vec<LogVolume>,
}

#[derive(Clone, Debug)]
struct LogVolume {
    fsync_time: Distribution,
    /// The factor by which a fault slows each fsync; 1 on a healthy volume.
    slowdown_factor: u32,
    stalled_until: SimTime,
    fault_cause: Cause,
}

impl LogVolume {
    fn healthy(member: MemberId, parameters: &EtcdParameters) -> Self {
        let distribution = match parameters.volumes.of(member.index()) {
            Volume::GeneralPurpose => &parameters.fsync,
            Volume::Io2 => &parameters.fsync_io2,
            Volume::Gp2 => &parameters.fsync_gp2,
        };
        LogVolume {
            fsync_time: distribution.clone(),
            slowdown_factor: 1,
            stalled_until: SimTime::ZERO,
            fault_cause: None,
        }
    }

    fn median_fsync_time(&self) -> SimDuration {
        SimDuration::from_secs_f64(self.fsync_time.median()) * u64::from(self.slowdown_factor)
    }
}

impl LogVolumes {
    /// Creates healthy volumes for `members` members.
    pub fn new(members: u8, parameters: &EtcdParameters) -> Self {
        LogVolumes { volumes: (0..members).map(|member| LogVolume::healthy(MemberId(member), parameters)).collect() }
    }

    /// Draws the duration of an fsync that a member starts at `now`.
    pub fn fsync(&self, member: MemberId, now: SimTime, draw: &mut Draw) -> SimDuration {
        let volume = &self.volumes[member.index()];
        volume.fsync_time.duration(draw) * u64::from(volume.slowdown_factor)
            + volume.stalled_until.saturating_since(now)
    }

    /// Returns the distribution of a member's fsync time, without slowdowns and stalls.
    pub(crate) fn fsync_distribution(&self, member: MemberId) -> &Distribution {
        &self.volumes[member.index()].fsync_time
    }

    /// Applies the most severe of `slowdowns` to a member's fsyncs. Each slowdown is a pair. The first item optionally
    /// replaces the distribution of the fsync time, and the second item multiplies that time.
    pub fn slow_down(&mut self, member: MemberId, slowdowns: &[(Option<Distribution>, u32)]) {
        let volume = &mut self.volumes[member.index()];
        let slowed = |(distribution, factor): &(Option<Distribution>, u32)| LogVolume {
            fsync_time: distribution.clone().unwrap_or_else(|| volume.fsync_time.clone()),
            slowdown_factor: *factor,
            ..volume.clone()
        };
        if let Some(slowest) = slowdowns.iter().map(slowed).max_by_key(LogVolume::median_fsync_time) {
            *volume = slowest;
        }
    }

    /// Stalls a member's volume. No fsync ends before `until`.
    pub fn stall(&mut self, member: MemberId, until: SimTime) {
        self.volumes[member.index()].stalled_until = until;
    }

    /// Sets the timeline event that reports a member's disk fault.
    pub fn set_fault_cause(&mut self, member: MemberId, cause: Cause) {
        self.volumes[member.index()].fault_cause = cause;
    }

    /// Returns the timeline event that reports a member's disk fault, if it has one.
    pub fn fault_cause(&self, member: MemberId) -> Cause {
        self.volumes[member.index()].fault_cause
    }

    /// Removes all faults from a member's volume.
    pub fn heal(&mut self, member: MemberId, parameters: &EtcdParameters) {
        self.volumes[member.index()] = LogVolume::healthy(member, parameters);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;
    use sim_kernel::{RunKey, StreamId};

    fn fsync_ms(volumes: &LogVolumes, member: u8, at: SimTime) -> f64 {
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("test/volume"), 0, 0);
        volumes.fsync(MemberId(member), at, &mut draw).as_secs_f64() * 1e3
    }

    #[test]
    fn volume_types_and_faults_are_per_member() {
        let mut parameters = Parameters::default();
        parameters.set("etcd.volumes", "general-purpose,io2,gp2").expect("three kinds");
        let etcd = parameters.still().etcd;
        let mut volumes = LogVolumes::new(3, &etcd);
        let start = SimTime::ZERO;
        let healthy = [0, 1, 2].map(|member| fsync_ms(&volumes, member, start));
        assert!((healthy[0] - 0.55).abs() < 0.01 && (healthy[1] - 0.3).abs() < 0.01, "{healthy:?}");
        volumes.slow_down(MemberId(0), &[(None, 2), (None, 10), (None, 3)]);
        volumes.slow_down(MemberId(1), &[(Some(Distribution::constant(0.03)), 1)]);
        volumes.stall(MemberId(2), start + SimDuration::from_secs(1));
        let slow = [0, 1, 2].map(|member| fsync_ms(&volumes, member, start));
        assert!((slow[0] - 10.0 * healthy[0]).abs() < 1e-6 && slow[1] == 30.0, "{slow:?}");
        assert!((slow[2] - 1000.0 - healthy[2]).abs() < 1e-6, "{slow:?}");
        (0..3).for_each(|member| volumes.heal(MemberId(member), &etcd));
        assert_eq!([0, 1, 2].map(|member| fsync_ms(&volumes, member, start)), healthy);
    }

    /// The gp2 measurement in etcd-io/etcd issue 9544 has a mean of 0.94 ms. The Amazon EBS user guide gives a mean
    /// latency below 0.5 ms for io2 Block Express.
    #[test]
    fn fsync_distributions_match_measured_means() {
        let etcd = Parameters::default().etcd;
        let mean_ms = |distribution: &Distribution| distribution.mean() * 1e3;
        assert!((0.5..1.3).contains(&mean_ms(&etcd.fsync_gp2)), "{}", mean_ms(&etcd.fsync_gp2));
        assert!((0.2..0.5).contains(&mean_ms(&etcd.fsync_io2)), "{}", mean_ms(&etcd.fsync_io2));
        assert!((0.5..0.7).contains(&mean_ms(&etcd.fsync)), "{}", mean_ms(&etcd.fsync));
    }
}
