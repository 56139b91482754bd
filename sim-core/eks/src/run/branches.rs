//! Estimates the availability of the API to external clients with less variance, by branching a run at its first fault.
//!
//! A zone outage fails about one command of an administrator in two runs, nearly always within seconds of the fault. Counting
//! those takes many runs. So the run is copied just before the fault, and each copy goes on for a short time with random
//! numbers of its own. The mean of the copies and the run replaces what the run alone counted in that time. All of them have
//! the same distribution, so the expected value stays the same. This is known as splitting.
//! The run itself is not affected.

use crate::api_op::ClientClass;
use crate::engine::Engine;
use crate::engine::world::World;
use crate::measures::measure;
use crate::model::Model;
use crate::objects::branches::{COPIES, LEAD, LENGTH, NODES_MAX};
use sim_kernel::{SimTime, Simulation, Stuck};
use sim_study::{Findings, Measure, Objective};

const CLASSES: [ClientClass; 2] = [ClientClass::Admin, ClientClass::Ci];

/// The branching of one run.
#[derive(Clone, Debug)]
pub(super) struct Branches {
    /// The classes of clients whose mean availability has an objective.
    classes: Vec<ClientClass>,
    fault: SimTime,
    stage: Stage,
    /// By class: the successes and failures of all copies at their end, less as many times those of the run at that time.
    excess: Vec<[i64; 2]>,
    /// The events of the copies.
    pub events: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Before,
    Copied,
    Compared,
    /// The run was changed after it had been copied.
    Abandoned,
}

impl Branches {
    /// `None` if no objective gains from it.
    pub fn of(model: &Model) -> Option<Branches> {
        let is_about_mean = |it: &&Objective| it.share_of_runs.is_none() && it.threshold < 1.0;
        let is_judged =
            |class: &ClientClass| model.objectives.iter().filter(is_about_mean).any(|it| it.measure == metric(*class));
        let classes: Vec<ClientClass> = CLASSES.into_iter().filter(is_judged).collect();
        if classes.is_empty() {
            return None;
        }
        let fault = model.objects.schedule(model).iter().find(|step| step.is_fault)?.at;
        let is_counted = fault >= SimTime::ZERO + model.warm_up + LEAD && fault + LENGTH <= model.end();
        // Copies have no application traffic, which could otherwise reach a command only through the pods of a webhook.
        let needs_traffic = model.has_traffic() && !model.webhooks.is_empty();
        let is_possible = is_counted && !needs_traffic && model.cluster.nodes() < NODES_MAX && !model.modes.probes_off;
        let excess = vec![[0; 2]; classes.len()];
        is_possible.then_some(Branches { classes, fault, stage: Stage::Before, excess, events: 0 })
    }

    /// When the run has to stop for [`Branches::advance`].
    pub fn due(&self) -> Option<SimTime> {
        match self.stage {
            Stage::Before => Some(self.fault - LEAD),
            Stage::Copied => Some(self.fault + LENGTH),
            Stage::Compared | Stage::Abandoned => None,
        }
    }

    /// Runs the copies, or compares the run with them.
    pub fn advance(&mut self, run: &mut Simulation<Engine>) -> Result<(), Stuck> {
        if self.stage == Stage::Copied {
            self.add(&run.model.0, -i64::from(COPIES));
            self.stage = Stage::Compared;
            return Ok(());
        }
        self.stage = Stage::Copied;
        let traffic = run.model.0.serving.take();
        let ran = (0..COPIES).try_for_each(|number| self.run_copy(run, number));
        run.model.0.serving = traffic;
        ran
    }

    fn run_copy(&mut self, run: &Simulation<Engine>, number: u32) -> Result<(), Stuck> {
        let mut copy = run.clone();
        // Callers of `Subject::branch` count from zero.
        copy.model.0.key = copy.model.0.key.branch(u32::MAX - number);
        copy.run_until(self.fault + LENGTH)?;
        self.add(&copy.model.0, 1);
        self.events += copy.handled() - run.handled();
        Ok(())
    }

    fn add(&mut self, world: &World, times: i64) {
        for (class, excess) in self.classes.iter().zip(&mut self.excess) {
            let outcomes = world.metrics.requests.outcomes(*class);
            excess.iter_mut().zip(outcomes).for_each(|(excess, count)| *excess += times * count as i64);
        }
    }

    /// The run gets a change that its copies did not have.
    pub fn on_change(&mut self) {
        if self.stage == Stage::Copied {
            self.stage = Stage::Abandoned;
        }
    }

    /// The estimates at the end of the run.
    pub fn measures(&self, world: &World) -> impl Iterator<Item = Measure> {
        let weight = if self.stage == Stage::Compared { 1.0 / f64::from(COPIES + 1) } else { 0.0 };
        self.classes.iter().zip(&self.excess).map(move |(class, excess)| {
            let own = world.metrics.requests.outcomes(*class);
            let [good, bad] = [0, 1].map(|index| own[index] as f64 + weight * excess[index] as f64);
            let name = format!("{}{}", metric(*class), Findings::EXPECTED);
            measure(name, (own != [0, 0]).then(|| good / (good + bad)))
        })
    }
}

fn metric(class: ClientClass) -> String {
    format!("api.availability.{}", class.name())
}
