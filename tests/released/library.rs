//! Programs written against the first release's crates: a custom model on the kernel, a study of it, and a scenario
//! from file to report. They must compile and run unchanged.

use crate::file;
use reports::{Document, Judged, PathsAt, Style, Writing};
use scenarios::Request;
use scenarios::catalogue::{instance_type, region};
use scenarios::scenario::quantity::{parse_cpu, show_memory};
use sim_eks::ids::GroupId;
use sim_eks::plan::{Change, ExternalClient, Modes, Step};
use sim_eks::probes::costs::{cost_measures, further_cost_measures};
use sim_eks::quantity::{Date, Tier, parse_duration, show_duration};
use sim_eks::record::BillLine;
use sim_eks::stations::compute::cluster_autoscaler::ClusterAutoscaler;
use sim_eks::{Confidence, DECLARATIONS, OMISSIONS, Parameters, Plan, Run, ValueError};
use sim_kernel::stations::{Arrival, BoundedQueue, FifoServers, ProcessorSharing, TokenBucket};
use sim_kernel::statistics::{Histogram, Summary, TimeAverage, WindowedSeries, Windows};
use sim_kernel::{Calendar, Digest, Law, Model, Purpose, RunKey, SimDuration, SimTime, Simulation, Stuck};
use sim_study::{
    Better, Case, Measure, Outcome, Replications, Series, Study, StudyError, Subject, Unit, paired, replicate,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

const ARRIVAL: Purpose = Purpose::new("desk/arrival");
const SERVICE: Purpose = Purpose::new("desk/service");
const DAY: SimTime = SimTime::from_nanos(8 * 3_600_000_000_000);

/// A service desk with two clerks and a FIFO queue of customers.
#[derive(Clone)]
struct Desk {
    key: RunKey,
    service: Law,
    clerks: FifoServers<u32>,
    came: Vec<SimTime>,
    stays: Histogram,
    inside: TimeAverage,
    by_hour: WindowedSeries,
}

#[derive(Clone, Copy, Debug, Hash)]
enum Event {
    Comes,
    Leaves,
}

impl Desk {
    fn begins(&self, customer: u32, calendar: &mut Calendar<Event>) {
        let mut draw = self.key.draw(SERVICE, u64::from(customer), 0);
        calendar.schedule_after(self.service.duration(&mut draw), Event::Leaves);
    }
}

impl Model for Desk {
    type Event = Event;

    fn handle(&mut self, now: SimTime, event: Event, calendar: &mut Calendar<Event>) {
        match event {
            Event::Comes => {
                let customer = self.came.len() as u32;
                self.came.push(now);
                self.inside.add(now, 1.0);
                match self.clerks.arrive(customer) {
                    Arrival::Started => self.begins(customer, calendar),
                    Arrival::Queued => {}
                    Arrival::Refused => unreachable!("the room has no end"),
                }
                let gap = Law::exponential(60.0).duration(&mut self.key.draw(ARRIVAL, 0, u64::from(customer)));
                calendar.schedule_after(gap, Event::Comes);
            }
            Event::Leaves => {
                // For these metrics it is enough to assume that customers leave in arrival order.
                let served = self.clerks.flow().left as usize;
                self.stays.record(now - self.came[served]);
                self.by_hour.record(now, 1.0);
                self.inside.add(now, -1.0);
                if let Some(next) = self.clerks.depart() {
                    self.begins(next, calendar);
                }
            }
        }
    }
}

/// The results of one simulated day.
struct Day {
    measures: Vec<Measure>,
    series: Vec<Series>,
    case: Case,
}

impl Outcome for Day {
    fn measures(&self) -> &[Measure] {
        &self.measures
    }
    fn series(&self) -> &[Series] {
        &self.series
    }
    fn case(&self) -> &Case {
        &self.case
    }
}

#[derive(Clone)]
struct DayAtTheDesk(Simulation<Desk>);

impl Subject for DayAtTheDesk {
    type Plan = Law;
    type Change = usize;
    type Record = Day;

    fn start(service: &Law, seed: u64, replication: u32) -> Self {
        let mut simulation = Simulation::new(Desk {
            key: RunKey::new(seed, replication),
            service: service.clone(),
            clerks: FifoServers::new(2),
            came: Vec::new(),
            stays: Histogram::default(),
            inside: TimeAverage::new(SimTime::ZERO, 0.0),
            by_hour: WindowedSeries::new(Windows::new(SimTime::ZERO, DAY, SimDuration::from_mins(60))),
        });
        simulation.future().schedule(SimTime::ZERO, Event::Comes);
        DayAtTheDesk(simulation)
    }
    fn run_until(&mut self, until: SimTime) -> Result<(), Stuck> {
        self.0.run_until(until)
    }
    fn branch(&mut self, k: u32) {
        self.0.model.key = self.0.model.key.branch(k);
    }
    fn apply(&mut self, clerks: &usize) {
        self.0.act(|desk, _| desk.clerks.set_servers(*clerks));
    }
    fn level(&self) -> f64 {
        0.0
    }
    fn end(_: &Law) -> SimTime {
        DAY
    }
    fn finish(self) -> Day {
        let desk = &self.0.model;
        let measure = |name: &str, unit, value| Measure {
            name: name.to_owned(),
            unit,
            better: Better::Down,
            value,
            definition: format!("The desk's {name}."),
        };
        let stay = desk.stays.mean().map(SimDuration::as_secs_f64);
        let values = desk.by_hour.counts().iter().map(|&count| Some(count as f64)).collect();
        let name = "served".to_owned();
        Day {
            measures: vec![
                measure("stay", Unit::Seconds, stay),
                measure("inside", Unit::Count, Some(desk.inside.mean(self.0.now()))),
            ],
            series: vec![Series { name, unit: Unit::Count, window_s: 3600.0, values, definition: "Customers.".into() }],
            case: Case { label: "a day".to_owned(), probability: 1.0 },
        }
    }
}

fn study<S: Subject>(plan: &S::Plan, count: u32) -> Study<S::Record> {
    let replications = Replications { count, threads: 2 };
    replicate::<S>(plan, 1, replications, &|_, _| {}, &AtomicBool::new(false)).expect("a study")
}

#[test]
fn custom_model_can_be_simulated_and_replicated() {
    let quick = study::<DayAtTheDesk>(&"lognormal(median 60s, p95 3m)".parse().expect("a law"), 8);
    let slow = study::<DayAtTheDesk>(&Law::lognormal(70.0, 210.0), 8);
    let stay = &quick.findings.total[0];
    assert_eq!((stay.name.as_str(), stay.n, quick.findings.replications, quick.records.len()), ("stay", 8, 8, 1));
    assert!(stay.mean.is_some_and(|mean| mean > 60.0) && stay.half_width.is_some(), "{stay:?}");
    let difference = &paired(&quick.findings, &slow.findings)[0];
    assert!(difference.mean.is_some_and(|mean| mean > 0.0), "{difference:?}");
    let stopped = AtomicBool::new(true);
    let replications = Replications { count: 1, threads: 1 };
    let study = replicate::<DayAtTheDesk>(&Law::constant(1.0), 1, replications, &|_, _| {}, &stopped);
    assert!(matches!(study, Err(StudyError::Interrupted)));
}

#[test]
fn run_can_be_cloned_and_branched() {
    let mut day = DayAtTheDesk::start(&Law::exponential(100.0), 7, 0);
    day.run_until(SimTime::from_nanos(DAY.as_nanos() / 2)).expect("time goes on");
    let (mut same, mut other) = (day.clone(), day.clone());
    other.branch(1);
    for run in [&mut day, &mut same, &mut other] {
        run.run_until(DAY).expect("time goes on");
    }
    assert_eq!(day.0.digest(), same.0.digest());
    assert_ne!(day.0.digest(), other.0.digest());
}

#[test]
fn kernel_stations_and_statistics_work_standalone() {
    let second = SimDuration::from_secs(1);
    let mut bucket = TokenBucket::per_second(1.0, 1);
    assert_eq!((bucket.take(SimTime::ZERO), bucket.take(SimTime::ZERO)), (Ok(()), Err(SimTime::ZERO + second)));
    let mut core = ProcessorSharing::new(1);
    core.arrive(SimTime::ZERO, "a", second);
    core.arrive(SimTime::ZERO, "b", second);
    assert_eq!(core.next_departure().map(|next| next.at), Some(SimTime::ZERO + second * 2));
    let mut queue = BoundedQueue::new(1);
    assert_eq!((queue.push(1), queue.push(2), queue.pop()), (Ok(()), Err(2), Some(1)));
    let mut summary = Summary::default();
    [1.0, 2.0, 3.0].into_iter().for_each(|value| summary.record(value));
    assert_eq!((summary.mean(), summary.variance()), (Some(2.0), Some(1.0)));
    assert!("lognormal(1ms)".parse::<Law>().is_err());
    assert_ne!(Digest::of_bytes(b"a"), Digest::of_bytes(b"b"));
}

#[test]
fn model_components_keep_their_released_api() {
    let (plan, second) = (question(), SimTime::ZERO + SimDuration::from_secs(1));
    let parameters = &plan.parameters.cluster_autoscaler;
    let mut scaler = ClusterAutoscaler::new(1);
    assert!(ClusterAutoscaler::is_healthy(parameters, 10, 3) && scaler.may_grow(second, GroupId(0)));
    assert!(!scaler.awaits(second, GroupId(0), 2, parameters), "nobody has told it to grow");
    let (part, what, unit, source) = ("control_plane".into(), "hours".into(), "h".into(), "its price".into());
    let line = BillLine { part, what, quantity: 2.0, unit, usd_per_unit: Some(0.1), source };
    let measures = cost_measures(std::slice::from_ref(&line), &plan, plan.end());
    assert_eq!((measures[0].name.as_str(), measures[0].value, measures.len()), ("cost.total", Some(0.2), 22));
    assert!(further_cost_measures(&[line], &plan, plan.end()).is_empty(), "neither Fargate nor EKS Auto Mode");
}

/// Loads the plan of a scenario file from the first release.
fn question() -> Plan {
    let scenario = file("question.toml");
    let sets = ["dns.ttl=30s".to_owned()];
    scenarios::load(&Request { scenario: &scenario, cluster: None, sets: &sets, still: false }).expect("a plan")
}

#[test]
#[ignore = "slow"]
fn scenario_can_be_loaded_run_and_reported() {
    let mut plan = question();
    plan.modes = Modes { explicit_heartbeats: true, ..Modes::default() };
    assert_eq!((plan.title.as_str(), plan.end().as_secs_f64()), ("A question of then", 720.0));
    assert!(matches!(plan.steps[..], [Step { change: Change::ZonePowerLoss { .. }, .. }]));
    assert!(plan.clients.iter().all(|client| client.class == ExternalClient::Admin));
    let private = Arc::new(plan.variant(&plan.variants[0]));
    let plan = Arc::new(plan);
    let Study { findings, records } = study::<Run>(&plan, 2);
    let other = study::<Run>(&private, 2);
    let mut document = Document::new("a program of then", 1, Arc::unwrap_or_clone(plan), findings, records);
    document.add_variant("private", other.findings, other.records);
    document.command = "none".to_owned();

    let again = Document::from_json(&document.to_json()).expect("what was written is read");
    assert_eq!(again.to_json(), document.to_json());
    let verdict = reports::verdict(&document);
    assert!(!verdict.missed && verdict.objectives.iter().all(|judged| judged.outcome == Judged::Met));
    let text = reports::terminal(&document, Style { colour: false, width: 100 });
    assert!(text.starts_with("A question of then") && reports::html(&document).contains("A question of then"));
    let dir = tempfile::tempdir().expect("a temporary directory");
    let out = dir.path().join("out");
    reports::check_place(&out).expect("a place for the files");
    let written = reports::write_all(&document, &out, Writing { log: None, stop: None }).expect("files");
    assert!(written.iter().any(|file| file.ends_with("record.json")), "{written:?}");
    assert!(reports::where_the_files_are(&out, &written).contains("report.html"));
}

#[test]
fn run_can_be_inspected_while_in_progress() {
    let plan = Arc::new(question());
    let mut run = Run::start(&plan, 1, 0);
    let mut moments = Vec::new();
    for minutes in [2, 4] {
        let at = SimTime::ZERO + SimDuration::from_mins(minutes);
        run.run_until(at).expect("time goes on");
        moments.push(PathsAt { at, access: run.network().access.clone(), paths: run.paths() });
    }
    let closed = |at: &PathsAt| at.paths.iter().filter(|path| !path.open).count();
    assert!(closed(&moments[0]) < closed(&moments[1]), "a dark zone closes ways");
    let case = run.case().label.clone();
    assert!(reports::paths_json(&plan, 1, &case, &moments).contains("\"moments\""));
    run.run_until(plan.end()).expect("time goes on");
    assert!(run.costs().events > 0);
    let record = run.finish();
    assert!(record.timeline.iter().any(|event| event.text.contains("loses power")));
    assert!(record.balances.iter().all(|balance| balance.holds()) && record.contradiction().is_none());
    assert!(record.measures().iter().any(|measure| measure.name == "api.availability"));
}

#[test]
#[ignore = "slow"]
fn input_files_can_be_parsed_explained_and_rejected() {
    let cluster = PathBuf::from(file("cluster.yaml"));
    let read = scenarios::eksctl::read(&cluster).expect("an eksctl file");
    assert_eq!((read.cluster.name.as_str(), read.cluster.nodes()), ("shop", 3));
    let creation = scenarios::load_creation(&cluster, &[], true).expect("a plan");
    assert!(creation.creation.is_some());
    let pods = PathBuf::from(file("scenarios/pods.csv"));
    let request = Request { scenario: "az-failure", cluster: Some(&cluster), sets: &[], still: true };
    let plan = scenarios::load_with_pods(&request, Some(&pods)).expect("a plan");
    assert!(plan.pod_trace.as_ref().is_some_and(|trace| trace.file.ends_with("pods.csv")));
    assert!(scenarios::show(&plan).contains("pods.csv"));
    assert!(scenarios::explain("etcd.election_timeout", Some(&plan)).is_ok_and(|text| text.contains("1s")));
    assert!(scenarios::schema()["properties"]["faults"].is_object());
    assert!(scenarios::library().iter().any(|built_in| built_in.name == "az-failure" && !built_in.text.is_empty()));
    let errors =
        scenarios::eksctl::parse(Path::new("x.yaml"), "kind: ClusterConfig\nmetadata: 7\n").expect_err("wrong");
    assert!(errors.0.iter().all(|error| error.file == Path::new("x.yaml") && !error.problem.is_empty()));
}

#[test]
fn catalogs_quantities_and_parameters_are_public() {
    let large = instance_type("m5.large").expect("a type that everybody knows");
    assert_eq!((large.vcpu, large.offering(29, false).max_pods), (2, 29));
    assert!(region("eu-west-1").is_some_and(|region| region.has_zone("eu-west-1a")));
    assert_eq!((parse_cpu("250m"), show_memory(1024)), (Ok(250), "1Gi".to_owned()));
    assert_eq!(parse_duration("PT1M30S").map(show_duration), Ok("1m30s".to_owned()));
    assert_eq!(Date::new(2026, 12, 18).days_since(Date::new(2026, 12, 17)), 1);
    assert!(large.allocatable(29).milli_cpu < 2_000);

    let mut parameters = Parameters::default();
    parameters.set("control_plane.tier", "xl").expect("a tier");
    assert_eq!((parameters.control_plane.tier, parameters.get("dns.ttl")), (Tier::Xl, Some("1m".to_owned())));
    assert!(matches!(parameters.set("dns.tll", "1s"), Err(ValueError::NoSuchParameter { .. })));
    assert!(DECLARATIONS.iter().any(|one| one.path == "dns.ttl" && one.confidence == Confidence::Documented));
    assert!(OMISSIONS.iter().all(|omission| !omission.what.is_empty() && !omission.effect.is_empty()));
}
