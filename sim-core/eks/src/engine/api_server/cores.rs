//! The CPU cores of an API server. Requests, TLS handshakes and watch notifications all compete for them.
//!
//! CPU jobs are scheduled round-robin in time slices, like goroutines. A job that is shorter than a slice runs to
//! completion. If other jobs are waiting, a longer job moves to the back of the queue after each slice. So a LIST that
//! takes seconds does not block small requests. To save events, the end of a slice is scheduled only while a job is
//! waiting.
//!
//! Waking a sleeping thread costs CPU time. Only idle cores pay this cost, because a busy core takes the next request
//! without sleeping. Go's work-stealing run queues are modelled as one queue, and garbage collection is not modelled.

use crate::ids::{ConnectionRef, RequestRef};
use crate::record::Balance;
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;

/// A unit of CPU work on an API server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CpuJob {
    /// The processing of a request that API Priority and Fairness has admitted.
    Request(RequestRef),
    /// The TLS handshake of a new connection.
    Handshake(ConnectionRef),
    /// The encoding of committed changes for their watchers.
    FanOut,
    /// The initial LISTs of a starting API server.
    Start,
}

/// A timer that fires when the job on a core finishes or uses up its time slice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CoreTimer {
    /// The index of the core.
    pub core: u8,
    /// The sequence number of this timer on its core. The timer is stale if the core has set a newer one.
    pub generation: u32,
    /// The time at which the timer fires.
    pub at: SimTime,
}

/// Identical cores that share one run queue.
#[derive(Clone, Debug)]
pub struct Cores {
    cores: Vec<Core>,
    /// A bit mask of the idle cores.
    idle_mask: u128,
    time_slice: SimDuration,
    /// The waiting jobs, each with the CPU time that it still needs.
    run_queue: VecDeque<(CpuJob, SimDuration)>,
    /// The total CPU time that the queued jobs need for their next time slice.
    queued_slice_time: SimDuration,
    timers_to_schedule: Vec<CoreTimer>,
    busy_time: SimDuration,
    jobs_arrived: u64,
    jobs_finished: u64,
    jobs_dropped: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Core {
    timer_generation: u32,
    job: Option<RunningJob>,
}

/// A job that is running on a core.
#[derive(Clone, Copy, Debug)]
struct RunningJob {
    job: CpuJob,
    /// The time at which the job started on this core. The job's time slices are counted from this time.
    started_at: SimTime,
    /// The time at which the job will finish if it is not preempted.
    ends_at: SimTime,
    /// The time at which the core's timer fires: either `ends_at` or the end of a time slice.
    timer_fires_at: SimTime,
}

impl Cores {
    /// The maximum number of cores of an API server.
    pub(crate) const MOST: u64 = 128;

    /// Creates `count` idle cores, at most `Cores::MOST`, with a time slice of `slice`.
    pub fn new(count: u64, slice: SimDuration) -> Self {
        let count = count.clamp(1, Self::MOST);
        Cores {
            cores: vec![Core::default(); count as usize],
            idle_mask: Self::all_idle_mask(count),
            time_slice: slice,
            run_queue: VecDeque::new(),
            queued_slice_time: SimDuration::ZERO,
            timers_to_schedule: Vec::new(),
            busy_time: SimDuration::ZERO,
            jobs_arrived: 0,
            jobs_finished: 0,
            jobs_dropped: 0,
        }
    }

    #[inline]
    fn all_idle_mask(core_count: u64) -> u128 {
        u128::MAX >> (Self::MOST - core_count)
    }

    /// Returns the number of cores.
    pub(crate) fn count(&self) -> usize {
        self.cores.len()
    }

    /// Returns the number of running and queued jobs.
    pub(crate) fn job_count(&self) -> u64 {
        self.run_queue.len() as u64 + self.busy_core_count()
    }

    /// Returns the total CPU time requested so far, over all cores.
    pub(crate) fn busy_time(&self) -> SimDuration {
        self.busy_time
    }

    fn busy_core_count(&self) -> u64 {
        self.cores.len() as u64 - u64::from(self.idle_mask.count_ones())
    }

    /// Adds `cpu`, the CPU time of sending a change to watchers, to [`Cores::busy_time`] without occupying a core. The
    /// caller later submits the work of several changes together, as one [`CpuJob::FanOut`].
    pub(crate) fn charge_fan_out_cpu(&mut self, cpu: SimDuration) {
        self.busy_time += cpu;
    }

    /// Adds the cost of waking threads for a new request to [`Cores::busy_time`]. The cost is `cpu` multiplied by the
    /// fraction of cores that are idle. It delays no job.
    #[inline]
    pub(crate) fn charge_wakeup_cpu(&mut self, cpu: SimDuration) {
        self.busy_time += if self.idle_mask == Self::all_idle_mask(self.cores.len() as u64) {
            cpu
        } else {
            cpu.scaled(f64::from(self.idle_mask.count_ones()) / self.cores.len() as f64)
        };
    }

    /// Whether a new job would get a core immediately.
    pub(super) fn has_idle_core(&self) -> bool {
        self.idle_mask != 0
    }

    /// Counts the CPU job of a request that is not simulated step by step (the fast path). The job is assumed to run on
    /// an idle core and to delay no other job.
    #[inline]
    pub(super) fn record_uncontended_job(&mut self, cpu: SimDuration) {
        self.jobs_arrived += 1;
        self.jobs_finished += 1;
        self.busy_time += cpu;
    }

    /// Submits a job that needs `cpu` time. The caller must then schedule the timers from [`Cores::pop_timer`].
    pub(crate) fn submit(&mut self, now: SimTime, job: CpuJob, cpu: SimDuration) {
        self.jobs_arrived += 1;
        // `charge_fan_out_cpu` has already counted the CPU time of a fan-out job.
        if job != CpuJob::FanOut {
            self.busy_time += cpu;
        }
        if self.has_idle_core() {
            let core = self.idle_mask.trailing_zeros() as usize;
            self.idle_mask &= self.idle_mask - 1;
            return self.start_job(core, now, job, cpu);
        }
        if self.run_queue.is_empty() {
            self.preempt_at_slice_ends(now);
        }
        self.enqueue(job, cpu);
    }

    /// Handles the expiry of a timer from [`Cores::pop_timer`]. Returns the job that has finished, if any.
    pub(crate) fn on_timer(&mut self, now: SimTime, core: u8, generation: u32) -> Option<CpuJob> {
        let index = core as usize;
        if self.cores[index].timer_generation != generation {
            return None;
        }
        let running = self.cores[index].job.expect("a core with a timer has a job");
        let is_finished = now >= running.ends_at;
        if is_finished {
            self.jobs_finished += 1;
        } else if self.run_queue.is_empty() {
            self.set_timer(index, running.ends_at);
            return None;
        } else {
            self.enqueue(running.job, running.ends_at.saturating_since(now));
        }
        match self.dequeue() {
            Some((job, cpu)) => self.start_job(index, now, job, cpu),
            None => {
                self.cores[index].job = None;
                self.idle_mask |= 1 << core;
            }
        }
        is_finished.then_some(running.job)
    }

    /// Removes and returns a core timer that the caller still has to schedule.
    pub(crate) fn pop_timer(&mut self) -> Option<CoreTimer> {
        self.timers_to_schedule.pop()
    }

    /// Drops and returns all jobs, as when the API server dies.
    pub(crate) fn drop_all(&mut self) -> Vec<CpuJob> {
        self.jobs_dropped += self.job_count();
        self.timers_to_schedule.clear();
        self.queued_slice_time = SimDuration::ZERO;
        let mut dropped: Vec<CpuJob> = self.run_queue.drain(..).map(|(job, _)| job).collect();
        for core in &mut self.cores {
            dropped.extend(core.job.take().map(|running| running.job));
            core.timer_generation += 1;
        }
        self.idle_mask = Self::all_idle_mask(self.cores.len() as u64);
        dropped
    }

    /// Returns the job counts for a conservation check: each submitted job must be finished, dropped, queued or
    /// running. `station` is the name under which the counts are reported.
    pub(crate) fn balance(&self, station: String) -> Balance {
        let (arrived, left, lost) = (self.jobs_arrived, self.jobs_finished, self.jobs_dropped);
        Balance { station, arrived, left, refused: 0, lost, inside: self.job_count() }
    }

    fn enqueue(&mut self, job: CpuJob, cpu: SimDuration) {
        self.queued_slice_time += cpu.min(self.time_slice);
        self.run_queue.push_back((job, cpu));
    }

    fn dequeue(&mut self) -> Option<(CpuJob, SimDuration)> {
        let (job, cpu) = self.run_queue.pop_front()?;
        self.queued_slice_time =
            SimDuration::from_nanos(self.queued_slice_time.as_nanos() - cpu.min(self.time_slice).as_nanos());
        Some((job, cpu))
    }

    /// Returns how long a new short job would wait for a core: until every queued job has run for one slice.
    pub(crate) fn wait(&self) -> SimDuration {
        self.queued_slice_time / self.cores.len() as u64
    }

    /// Returns how long one of `watchers` watchers waits to be notified of a change. `fraction` (0 to 1) is this
    /// watcher's position in the order of notifications. Each notification takes `cpu_per_watcher`, and the work is
    /// spread over all cores.
    pub fn fan_out_delay(&self, cpu_per_watcher: SimDuration, watchers: u64, fraction: f64) -> SimDuration {
        (cpu_per_watcher * watchers / self.cores.len() as u64).scaled(fraction)
    }

    fn start_job(&mut self, core: usize, now: SimTime, job: CpuJob, cpu: SimDuration) {
        let ends_at = now + cpu;
        self.cores[core].job = Some(RunningJob { job, started_at: now, ends_at, timer_fires_at: ends_at });
        let slice = if self.run_queue.is_empty() { cpu } else { cpu.min(self.time_slice) };
        self.set_timer(core, now + slice);
    }

    /// Moves each core's timer to the end of the current time slice, unless the timer fires earlier. Called when a job
    /// enters the empty run queue.
    fn preempt_at_slice_ends(&mut self, now: SimTime) {
        for core in 0..self.cores.len() {
            let running = self.cores[core].job.expect("jobs queue only when all cores are busy");
            let slices = now.saturating_since(running.started_at).as_nanos() / self.time_slice.as_nanos();
            let end = running.started_at + self.time_slice * (slices + 1);
            if end < running.timer_fires_at {
                self.set_timer(core, end);
            }
        }
    }

    fn set_timer(&mut self, core: usize, at: SimTime) {
        let state = &mut self.cores[core];
        state.timer_generation += 1;
        let running = state.job.as_mut().expect("only a busy core has a timer");
        running.timer_fires_at = at;
        self.timers_to_schedule.push(CoreTimer { core: core as u8, generation: state.timer_generation, at });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::{Calendar, RunKey, StreamId};

    const ONE_MILLISECOND: SimDuration = SimDuration::from_millis(1);
    const TIME_SLICE: SimDuration = SimDuration::from_millis(10);

    fn request_job(slot: u32) -> CpuJob {
        CpuJob::Request(RequestRef { slot, generation: 0 })
    }

    fn at_ms(ms: u64) -> SimTime {
        SimTime::ZERO + ONE_MILLISECOND * ms
    }

    /// Simulates `jobs` on `count` cores. Each job is a pair of an arrival time and a CPU time, and the jobs are sorted
    /// by arrival. Returns each job's time from arrival to completion, and the number of timer events.
    fn simulate_jobs(count: u64, jobs: impl Iterator<Item = (SimTime, SimDuration)>) -> (Vec<SimDuration>, usize) {
        let (mut cores, mut calendar, mut events) = (Cores::new(count, TIME_SLICE), Calendar::new(), 0);
        let jobs: Vec<_> = jobs.collect();
        let mut response_times = vec![SimDuration::ZERO; jobs.len()];
        let mut next = 0;
        loop {
            let arrival = jobs.get(next).map_or(SimTime::MAX, |job| job.0);
            if let Some((now, (core, generation))) = calendar.pop_until(arrival) {
                events += 1;
                if let Some(CpuJob::Request(done)) = cores.on_timer(now, core, generation) {
                    response_times[done.slot as usize] = now.saturating_since(jobs[done.slot as usize].0);
                }
            } else if let Some((now, cpu)) = jobs.get(next) {
                calendar.advance_to(*now);
                cores.submit(*now, request_job(next as u32), *cpu);
                next += 1;
            } else {
                assert!(cores.balance(String::new()).holds() && cores.job_count() == 0);
                return (response_times, events);
            }
            while let Some(timer) = cores.pop_timer() {
                calendar.schedule(timer.at, (timer.core, timer.generation));
            }
        }
    }

    /// Nine of the queued jobs each need a whole 10 ms slice, and the tenth needs 2 ms. Two cores share these 92 ms, so
    /// the wait is 46 ms.
    #[test]
    fn new_job_waits_for_one_time_slice_of_each_queued_job() {
        let mut cores = Cores::new(2, TIME_SLICE);
        assert_eq!(cores.wait(), SimDuration::ZERO);
        for slot in 0..2 {
            cores.submit(at_ms(0), request_job(slot), ONE_MILLISECOND * 5);
        }
        assert_eq!(cores.wait(), SimDuration::ZERO, "all cores are busy, and the queue is empty");
        for slot in 2..11 {
            cores.submit(at_ms(0), request_job(slot), ONE_MILLISECOND * 1000);
        }
        cores.submit(at_ms(0), request_job(11), ONE_MILLISECOND * 2);
        assert_eq!(cores.wait(), ONE_MILLISECOND * 46);
        assert_eq!(cores.drop_all().len(), 12);
        assert_eq!(cores.wait(), SimDuration::ZERO);
    }

    #[test]
    fn wake_up_cost_applies_only_to_idle_cores() {
        let mut cores = Cores::new(2, TIME_SLICE);
        let costs: Vec<SimDuration> = (0..3)
            .map(|slot| {
                let before = cores.busy_time();
                cores.charge_wakeup_cpu(ONE_MILLISECOND * 2);
                cores.submit(at_ms(0), request_job(slot), ONE_MILLISECOND);
                SimDuration::from_nanos(cores.busy_time().as_nanos() - before.as_nanos())
            })
            .collect();
        assert_eq!(costs, [ONE_MILLISECOND * 3, ONE_MILLISECOND * 2, ONE_MILLISECOND]);
        assert_eq!(cores.pop_timer().map(|timer| timer.at), Some(at_ms(1)), "the wake-up cost delays no job");
    }

    #[test]
    fn short_job_preempts_long_job_at_end_of_slice() {
        let (response_times, events) =
            simulate_jobs(1, [(at_ms(0), ONE_MILLISECOND * 1000), (at_ms(503), ONE_MILLISECOND * 2)].into_iter());
        assert_eq!(
            response_times,
            [ONE_MILLISECOND * 1002, ONE_MILLISECOND * 9],
            "the short job arrives 7 ms before the end of a slice"
        );
        assert_eq!(events, 4, "slices have no events while the queue is empty");
    }

    #[test]
    fn long_jobs_run_round_robin() {
        let (response_times, _) = simulate_jobs(
            1,
            [(at_ms(0), ONE_MILLISECOND * 30), (at_ms(0), ONE_MILLISECOND * 30), (at_ms(0), ONE_MILLISECOND * 5)]
                .into_iter(),
        );
        assert_eq!(
            response_times,
            [ONE_MILLISECOND * 55, ONE_MILLISECOND * 65, ONE_MILLISECOND * 25],
            "10 10 5 10 10 10 10"
        );
    }

    #[test]
    fn crash_drops_all_jobs_and_invalidates_timers() {
        let mut cores = Cores::new(1, TIME_SLICE);
        cores.submit(at_ms(0), request_job(0), ONE_MILLISECOND);
        let timer = cores.pop_timer().expect("the job has a timer");
        cores.submit(at_ms(0), request_job(1), ONE_MILLISECOND);
        assert_eq!(cores.drop_all(), [request_job(1), request_job(0)]);
        assert_eq!(cores.on_timer(at_ms(1), timer.core, timer.generation), None);
        assert!(cores.balance(String::new()).holds() && cores.job_count() == 0);
    }

    /// Compares the cores with an M/M/c queue. With exponential service times, time slicing does not change the
    /// distribution of the number of jobs in the system. The mean time in the system therefore follows the Erlang C
    /// formula for any slice length.
    #[test]
    fn mean_time_in_system_matches_erlang_c() {
        let (count, load, mean) = (4_u32, 0.8, 0.015);
        let mut clock = 0.0;
        let key = RunKey::new(7, 0);
        let jobs = (0..200_000).map(|job| {
            let mut draw = key.draw(StreamId::new("test/cores"), job, 0);
            clock += draw.exponential() * mean / (load * f64::from(count));
            (SimTime::ZERO + SimDuration::from_secs_f64(clock), SimDuration::from_secs_f64(draw.exponential() * mean))
        });
        let (response_times, _) = simulate_jobs(u64::from(count), jobs);
        let measured = response_times.iter().map(|response_time| response_time.as_secs_f64()).sum::<f64>()
            / response_times.len() as f64;
        let offered = load * f64::from(count);
        let (mut term, mut sum) = (1.0, 1.0);
        for servers in 1..count {
            term *= offered / f64::from(servers);
            sum += term;
        }
        let tail = term * offered / f64::from(count) / (1.0 - load);
        let expected = mean + tail / (sum + tail) * mean / (f64::from(count) * (1.0 - load));
        assert!((measured / expected - 1.0).abs() < 0.03, "{measured} against {expected}");
    }
}
