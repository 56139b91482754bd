//! Scenarios: what a user asks, as a TOML file, and how it becomes a validated plan.
//!
//! ```text
//!   file --tree--> values with lines --fields (against the format)--> typed fields --resolve--> Plan, or all its errors
//! ```

mod allocatable;
mod autoscaler;
mod capacity_buffers;
mod check;
mod cluster;
mod dependencies;
mod fargate;
mod fields;
pub(crate) mod format;
pub(crate) mod given;
mod jobs;
mod measured;
pub(crate) mod network;
mod node_pools;
mod objectives;
mod objects;
mod observed_nodes;
mod overlay;
mod places;
mod placing;
mod pod_start;
mod prices;
pub mod quantity;
pub(crate) mod sets;
pub(crate) mod settings;
pub(crate) mod specified;
mod steps;
mod times;
pub(crate) mod told;
mod traffic;
pub(crate) mod tree;
mod variants;
mod warm_up;
mod webhooks;
mod workload;

use crate::catalogue::VERSIONS_OF_EKS;
use crate::eksctl::{self, ClusterFile};
use crate::environment::Variables;
use crate::import::Imported;
use crate::library::{built_in, library};
use crate::lint::{self, Depth};
use crate::pod_trace::{self, Window};
use crate::problem::{InputError, InputErrors, did_you_mean};
use crate::source;
pub use check::{check_at_rest, check_scenario};
use fields::{Errors, Fields, Leaf};
pub(crate) use places::Places;
use sets::Set;
use sim_eks::plan::{
    Change, Client, Cluster, Creation, Deployment, Modes, Note, NoteKind, PodTrace, Step, Support, Wishes,
};
use sim_eks::quantity::show_duration;
use sim_eks::{Model, Parameters, Plan};
use sim_kernel::{SimDuration, SimTime};
use std::path::{Path, PathBuf};
use tree::{Item, Line, quoted, shortened};
use variants::Column;
pub use warm_up::share_default_warm_up;

/// What a user asks for on the command line.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The name of a built-in scenario, or the path of a file that ends in `.toml`.
    pub scenario: &'a str,
    /// An eksctl file whose cluster takes the place of the scenario's (`--cluster`).
    pub cluster: Option<&'a Path>,
    /// Parameters, each `path=value` (`--set`), stronger than the scenario file.
    pub sets: &'a [String],
    /// Replaces every law by its median and takes jitter away (`--still`).
    pub still: bool,
}

/// Largest file that is read, in MiB. A scenario has a few kB; more is a mistake.
const MIB_MAX: u64 = 4;
/// Longest run: a month. Shortest: a second.
const DURATION_MAX: SimDuration = SimDuration::from_secs(31 * 86_400);
const DURATION_MIN: SimDuration = SimDuration::from_secs(1);

/// Reads and checks everything that a request names, and resolves it into a plan.
///
/// # Errors
/// All that is wrong with it, each with its file, line and field, in the order of the lines.
pub fn load(request: &Request<'_>) -> Result<Plan, InputErrors> {
    load_with_pods(request, None)
}

/// The same with the pod trace of `--pods`, which takes the place of the scenario's.
///
/// # Errors
/// As [`load`], and all that is wrong with the trace.
pub fn load_with_pods(request: &Request<'_>, pods: Option<&Path>) -> Result<Plan, InputErrors> {
    load_with_trace(request, &TraceRequest { file: pods, ..TraceRequest::default() })
}

/// A pod trace, and which part of it is run. What is `None` is as the scenario says.
#[derive(Clone, Copy, Debug, Default)]
pub struct TraceRequest<'a> {
    /// The file (`--pods`).
    pub file: Option<&'a Path>,
    /// The time of the trace at which the run begins (`--pods-from`).
    pub from: Option<SimDuration>,
    /// How long pods of the trace arrive (`--pods-for`).
    pub length: Option<SimDuration>,
}

/// The same with a part of a pod trace.
///
/// # Errors
/// As [`load`], and all that is wrong with the trace.
pub fn load_with_trace(request: &Request<'_>, pods: &TraceRequest<'_>) -> Result<Plan, InputErrors> {
    load_with(request, Extras { pods: *pods, ..Extras::default() })
}

/// What a request may bring beside the scenario, the cluster and the parameters.
#[derive(Clone, Copy, Debug, Default)]
pub struct Extras<'a> {
    /// The pod trace that takes the place of the scenario's, and which part of it is run.
    pub pods: TraceRequest<'a>,
    /// Where the values of placeholders in the cluster's file come from (`--env`).
    pub variables: Option<Variables>,
    /// What people have (`-f`): its cluster and its workloads take the place of the scenario's.
    pub imported: Option<&'a Imported>,
}

/// The same with all that a request may bring.
///
/// # Errors
/// As [`load`], and all that is wrong with what it brings.
pub fn load_with(request: &Request<'_>, extras: Extras<'_>) -> Result<Plan, InputErrors> {
    load_model(request, extras).map(Model::into_plan)
}

/// Reads and checks everything that a request names, and resolves it into a plan with its Kubernetes objects.
///
/// # Errors
/// As [`load_with`].
pub fn load_model(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_named(request, extras, Depth::Quick)
}

fn load_named(request: &Request<'_>, extras: Extras<'_>, depth: Depth) -> Result<Model, InputErrors> {
    let source = find(request.scenario)?;
    if let Some(error) = extras.imported.and_then(Imported::no_workload)
        && source.is_built_in()
        && extras.pods.file.is_none()
    {
        return Err(error.clone().into());
    }
    let loaded = load_source(&source, request, extras, depth);
    let imported =
        extras.imported.filter(|imported| imported.has_cluster()).and_then(|imported| imported.files().first());
    let given = request.cluster.or(imported.map(PathBuf::as_path));
    match given.filter(|_| built_in(request.scenario).is_some()) {
        Some(cluster) => loaded.map_err(|errors| of_cluster(errors, &source, cluster)),
        None => loaded,
    }
}

/// What is wrong with a built-in scenario on a user's cluster is no fault of the scenario's file, which the user does not have:
/// the cluster lacks what is asked about.
fn of_cluster(errors: InputErrors, source: &Source, cluster: &Path) -> InputErrors {
    let translated = errors.0.into_iter().map(|error| {
        if error.file != source.file {
            return error;
        }
        InputError::new(cluster, 0, "", format!("{} cannot run on this cluster: {}", source.name, error.problem))
    });
    InputErrors::new(translated.collect())
}

/// What `ekssim create` runs: the creation of the cluster of a file, and nothing else.
const CREATION: &str = include_str!("../create.toml");

/// The plan of the creation of a cluster, as `eksctl create cluster` does it.
///
/// # Errors
/// All that is wrong with the file, or with the parameters.
pub fn load_creation(cluster: &Path, sets: &[String], still: bool) -> Result<Plan, InputErrors> {
    load_creation_with(cluster, sets, still, None)
}

/// The same with placeholders of the file filled in from variables, where there are some.
///
/// # Errors
/// As [`load_creation`].
pub fn load_creation_with(
    cluster: &Path,
    sets: &[String],
    still: bool,
    variables: Option<Variables>,
) -> Result<Plan, InputErrors> {
    let extras = Extras { variables, ..Extras::default() };
    load_creation_of(&Request { scenario: "create", cluster: Some(cluster), sets, still }, extras)
}

/// The same of a cluster that `--cluster` or `-f` names, with what runs on it.
///
/// # Errors
/// As [`load_creation`].
pub fn load_creation_of(request: &Request<'_>, extras: Extras<'_>) -> Result<Plan, InputErrors> {
    load_creation_model(request, extras).map(Model::into_plan)
}

/// The same with the Kubernetes objects.
///
/// # Errors
/// As [`load_creation`].
pub fn load_creation_model(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_source(&Source::made("create", CREATION), request, extras, Depth::Quick)
}

/// A cluster and what runs on it (`-f`) in an hour in which nothing happens.
///
/// # Errors
/// All that is wrong with it.
pub fn load_at_rest(imported: &Imported, sets: &[String], variables: Option<Variables>) -> Result<Plan, InputErrors> {
    load_model_at_rest(imported, sets, variables).map(Model::into_plan)
}

/// The same with the Kubernetes objects.
///
/// # Errors
/// As [`load_at_rest`].
pub fn load_model_at_rest(
    imported: &Imported,
    sets: &[String],
    variables: Option<Variables>,
) -> Result<Model, InputErrors> {
    let request = Request { scenario: "at-rest", cluster: None, sets, still: false };
    let extras = Extras { variables, imported: Some(imported), ..Extras::default() };
    load_source(&Source::made(request.scenario, check::AT_REST), &request, extras, Depth::Quick)
}

fn load_source(source: &Source, request: &Request<'_>, extras: Extras<'_>, depth: Depth) -> Result<Model, InputErrors> {
    let mut asked = Asked::of(request, extras);
    let imported = extras.imported.map_or(&[][..], Imported::files);
    let sets = PathBuf::from("--set");
    let mut files: Vec<PathBuf> = [&source.file].into_iter().chain(imported).chain([&sets]).cloned().collect();
    let of_sets = Line { file: files.len() as u32 - 1, number: 0 };
    let mut own = tree::parse(&source.text)
        .map_err(|error| InputError::new(&source.file, error.line, "", format!("invalid TOML: {}", error.why)))?;
    sets::additions::prepare(&mut asked.keys, &own, &mut files);
    let mut errors = Errors::new(&files).with_addresses(extras.imported.map(Imported::addresses));
    let mut notes = Vec::new();
    traffic::stand_in::retarget(&mut own, extras.imported.map(Imported::tables), &asked.keys, &mut notes);
    let given = extras.imported.map(|it| traffic::measured::without_replaced(it.tables(), &own, &asked.keys));
    let mut tree = given.map_or_else(|| own.clone(), |given| given::under(&own, &given));
    asked.sort_keys(&tree);
    apply_sets(&mut tree, &asked.keys, of_sets, &mut notes, &mut errors);
    let file = fields::check(&tree, &format::SCENARIO, "", &mut errors);
    let mut written = variants::read(&file, &tree, asked.brings_cluster, &mut notes, &mut errors);
    // What is set holds in each variant that has it, whatever the variant says.
    written.iter_mut().for_each(|variant| variant.set(&asked.keys, of_sets));
    let resolve_and_lint = |file: &Fields, column: &Column<'_>, errors: &mut Errors| {
        let mut model = resolve(file, column, source, &asked, errors)?;
        if errors.are_none() {
            lint::run(&mut model, &Places { file, errors, is_cluster_replaced: asked.cluster.is_some() }, depth);
        }
        Some(model)
    };
    let mut variants = Vec::new();
    let mut variant_objects = Vec::new();
    let mut wrong = Vec::new();
    for variant in &written {
        let try_with = |tree| {
            let mut errors = errors.scratch();
            let file = fields::check(tree, &format::SCENARIO, "", &mut errors);
            let plan = resolve_and_lint(&file, &Column::Variant(variant), &mut errors);
            (plan, errors)
        };
        let (mut plan, mut errors) = try_with(&variant.tree);
        if let Some(alone) = variant.alone.as_ref().filter(|_| !errors.are_none()) {
            // Files from before lists were laid over by name still load.
            let (other, theirs) = try_with(alone);
            if theirs.are_none() {
                notes.extend(errors.first().map(|error| variant.stands_alone(error)));
                (plan, errors) = (other, theirs);
            }
        }
        if let Some(Model { plan, objects, .. }) = plan {
            variants.push(variant.resolved(plan));
            variant_objects.push(objects);
        }
        wrong.push((variant, errors));
    }
    let plan = resolve_and_lint(&file, &Column::Scenario(&variants), &mut errors);
    wrong.into_iter().for_each(|(variant, theirs)| errors.adopt_of_variant(&variant.name, theirs));
    let plan = errors.into_result(plan)?;
    let mut plan = plan.expect("what cannot be resolved is an error");
    notes.extend(asked.note_of_example(&plan).filter(|_| source.is_built_in()));
    plan.notes.extend(notes);
    plan.variant_objects = variant_objects;
    share_default_warm_up(variants.iter_mut().map(|variant| &mut variant.plan).chain([&mut plan.plan]));
    variants::join(&mut plan, file.text("base").map_or("", String::as_str), variants);
    Ok(plan)
}

/// Applies the settings of the command line to a scenario, and adjusts what depends on them.
fn apply_sets(tree: &mut Item, keys: &[Set], line: Line, notes: &mut Vec<Note>, errors: &mut Errors) {
    for (set, problem) in sets::apply(tree, keys, line) {
        match set.addition.filter(|_| set.is_of_flag()) {
            Some(addition) => errors.add(addition.line, "", problem),
            None => errors.add(line, shortened(&set.path), problem),
        }
    }
    notes.extend(sets::additions::fit_duration(tree, keys));
    sets::additions::fit_title(tree, keys);
    objectives::settle_conditions(tree);
}

/// What a request has beside the scenario, sorted by what it goes to.
struct Asked<'a> {
    /// An eksctl file whose cluster takes the place of the scenario's.
    cluster: Option<&'a Path>,
    /// Whether a cluster is given, so that the scenario's own one is not meant.
    brings_cluster: bool,
    /// `--set` of keys of the scenario.
    keys: Vec<Set>,
    /// The same of the cluster, where that is an eksctl file's.
    keys_of_file: Vec<Set>,
    /// `--set` of parameters.
    parameters: Vec<String>,
    still: bool,
    extras: Extras<'a>,
}

impl<'a> Asked<'a> {
    fn of(request: &Request<'a>, extras: Extras<'a>) -> Self {
        let (keys, parameters) = sets::split(request.sets);
        let of_import = extras.imported.and_then(Imported::cluster_file);
        let cluster = request.cluster.or(of_import.map(|file| file.path.as_path()));
        let brings_cluster = cluster.is_some() || extras.imported.is_some_and(Imported::has_cluster);
        Asked { cluster, brings_cluster, keys, keys_of_file: Vec::new(), parameters, still: request.still, extras }
    }

    fn brings_workloads(&self) -> bool {
        self.extras.imported.is_some_and(|imported| imported.tables().get("deployments").is_some())
    }

    /// Says so if the user gives a cluster without workloads, or workloads without a cluster: the scenario's example stands in.
    fn note_of_example(&self, plan: &Plan) -> Option<Note> {
        let has_pods = self.brings_workloads() || plan.pod_trace.is_some();
        let is_warned = plan.notes.iter().any(|note| note.kind == NoteKind::Warning && note.field == "workloads");
        let text = match (self.brings_cluster, has_pods) {
            (false, true) => {
                "no input file describes a cluster, so the scenario's example cluster is used; add your cluster with -f"
            }
            (true, false) if !is_warned => {
                "no input file has workloads, so the scenario's example pods are used; add your workloads with -f"
            }
            _ => return None,
        };
        Some(Note { kind: NoteKind::Filled, place: String::new(), field: "example".to_owned(), text: text.to_owned() })
    }

    /// Whether the sizes of the node groups are those of an eksctl file, or chosen.
    fn node_groups(&self, file: &Fields) -> observed_nodes::Groups {
        let sizes = [sets::NODES, "desired", "desiredCapacity", "min", "minSize", "max", "maxSize"];
        let is_size = |set: &Set| set.segments.last().is_some_and(|key| sizes.contains(&key.as_str()));
        let is_file = self.cluster.is_some() || file.text("cluster").is_some();
        match is_file && !self.keys_of_file.iter().any(is_size) {
            true => observed_nodes::Groups::Declared,
            false => observed_nodes::Groups::Chosen,
        }
    }

    /// Leaves what is set of the cluster to the reader of eksctl files, if the cluster is in one.
    fn sort_keys(&mut self, scenario: &Item) {
        if self.cluster.is_some() || scenario.text("cluster").is_some() {
            let is_of_cluster = |set: &Set| ["cluster", sets::NODES].contains(&set.segments[0].as_str());
            let is_other_file = |set: &Set| set.segments.len() == 1 && set.segments[0] == "cluster";
            let keys = std::mem::take(&mut self.keys).into_iter();
            (self.keys_of_file, self.keys) = keys.partition(|set| is_of_cluster(set) && !is_other_file(set));
        }
    }
}

/// A scenario's text, and what it is called.
struct Source {
    name: String,
    /// The file as errors name it.
    file: PathBuf,
    /// Where paths in the file start from; built-in scenarios hold none.
    folder: PathBuf,
    text: String,
}

impl Source {
    fn is_built_in(&self) -> bool {
        built_in(&self.name).is_some_and(|known| known.text == self.text)
    }

    /// A scenario of the program's own, that is not among the built-in ones.
    fn made(name: &str, text: &str) -> Source {
        let (file, text) = (PathBuf::from(format!("{name}.toml")), text.to_owned());
        Source { name: name.to_owned(), file, folder: PathBuf::new(), text }
    }
}

fn find(scenario: &str) -> Result<Source, InputErrors> {
    if let Some(built_in) = built_in(scenario) {
        let (name, text) = (built_in.name.to_owned(), built_in.text.to_owned());
        return Ok(Source { file: format!("{name}.toml").into(), name, folder: PathBuf::new(), text });
    }
    let path = Path::new(scenario);
    if scenario.is_empty() {
        let problem = "expected a built-in scenario or a .toml file, found an empty name";
        return Err(InputError::new(Path::new("scenario"), 0, "", problem).into());
    }
    let ends_in = |wanted: &str| path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case(wanted));
    if ends_in("yaml") || ends_in("yml") {
        let problem = "expected a scenario, found a YAML file; to run a scenario on it, use -f: az-failure -f FILE";
        return Err(InputError::new(path, 0, "", problem).into());
    }
    if !ends_in("toml") {
        let names = || library().iter().map(|built_in| built_in.name);
        let allowed = names().collect::<Vec<_>>().join(", ");
        let hint = did_you_mean(scenario, names());
        let problem = format!("not a built-in scenario or a .toml file{hint}; the built-in scenarios are {allowed}");
        return Err(InputError::new(path, 0, "", problem).into());
    }
    let wrong = |line: usize, why: &str| InputErrors::from(InputError::new(path, line, "", why));
    let text = source::read(path, MIB_MAX, "a TOML scenario").map_err(|problem| wrong(problem.line, &problem.why))?;
    if text.trim().is_empty() {
        return Err(wrong(
            0,
            "the file is empty; expected a TOML scenario (`ekssim scenarios az-failure` prints an example)",
        ));
    }
    let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let folder = path.parent().unwrap_or(Path::new("")).to_owned();
    Ok(Source { name, file: path.to_owned(), folder, text })
}

/// Turns fields into a plan; `None` only after an error.
fn resolve(
    file: &Fields,
    column: &Column<'_>,
    source: &Source,
    asked: &Asked<'_>,
    errors: &mut Errors,
) -> Option<Model> {
    let mut notes = told::notes(file);
    let (duration, warm_up) = times(file, &mut notes, errors);
    let mut clients = workload::clients(file, &mut notes, errors);
    let workloads = workload::workloads(file, errors);
    let cluster = cluster(file, source, asked, &mut notes, errors);
    let objectives = objectives::resolve(leaves_of(file, "objectives"), (&clients, &workloads), errors);
    let mut settings = settings(file, asked, cluster.as_ref(), errors);
    let (mut cluster, wishes) = cluster?;
    workload::daemon_sets(file, &mut cluster, duration, errors);
    network::apply(file, &mut clients, &mut cluster, &mut notes, errors);
    let scales = autoscaler::kind(file, &wishes, asked.cluster.is_some());
    node_pools::resolve(file, scales, &mut cluster, &mut notes, errors);
    network::settle(file, asked.cluster.is_some(), &mut cluster, &mut notes, errors);
    let nodes = observed_nodes::resolve(file, asked.node_groups(file), &mut cluster, &mut notes, errors);
    prices::of_region(&mut cluster, &mut notes);
    cluster.settle_max_pods(&settings.parameters.vpc_cni);
    let creation = creation(file, &mut cluster, &wishes, &mut clients, errors);
    settings.check(&cluster, errors);
    notes.extend(warning_of_support(&cluster, &settings.parameters));
    if asked.still {
        settings.still(&mut notes);
    }
    let pods = traced_pods(file, source, &asked.extras.pods, errors);
    let mut deployments = workload::deployments(file, &cluster, pods.is_some(), &mut notes, errors);
    if source.is_built_in() && !asked.brings_workloads() || !file.has("deployments") {
        traffic::stand_in::add_deployments(file, &mut deployments, &mut notes);
    }
    jobs::jobs(file, &mut deployments, duration, &mut notes, errors);
    workload::check_lists(file, &deployments, errors);
    let autoscaler = autoscaler::resolve(file, scales, &cluster, &mut deployments, &mut notes, errors);
    let second = autoscaler::second(file, scales, &cluster, &mut deployments, &mut notes, errors);
    let capacity_buffers = capacity_buffers::resolve(file, scales, &deployments, errors);
    objectives::check_workloads(leaves_of(file, "objectives"), &deployments, errors);
    let webhooks = webhooks::resolve(file, &deployments, errors);
    let stage = steps::Stage {
        file,
        cluster: &cluster,
        deployments: &deployments,
        workloads: &workloads,
        webhooks: &webhooks,
        clients: &clients,
        column,
        duration,
        warm_up,
    };
    let (steps, every_zone) = steps::resolve(file, &stage, &mut notes, errors);
    note_upgrades(&cluster, &steps, &mut notes);
    let pod_trace = pods.and_then(|pods| read_trace(&pods, duration, &mut deployments, &mut notes, errors));
    let title = file.text("title").unwrap_or(&source.name).clone();
    let plan = Plan {
        scenario: source.name.clone(),
        question: file.text("question").unwrap_or(&title).clone(),
        title,
        duration,
        warm_up,
        replications: *file.count("replications")? as u32,
        deployments,
        clients,
        workloads,
        webhooks,
        autoscaler,
        capacity_buffers,
        steps,
        stop_conditions: steps::stop_conditions::resolve(file, errors),
        objectives,
        settings: settings.list(errors),
        parameters: settings.parameters,
        cluster,
        notes,
        base: String::new(),
        variants: Vec::new(),
        pod_trace,
        creation,
        churn: file.table("workload").map_or(0.0, |workload| workload::churn(workload, errors)),
        traffic: Default::default(),
        modes: Modes::default(),
    };
    let mut model = Model::from(plan);
    (model.objects.nodes, model.objects.node_autoscaling.second) = (nodes, second);
    model.objects.every_zone = every_zone;
    model.objects.exact = file.flag("exact").is_some_and(|exact| *exact);
    if asked.cluster.is_none() {
        model.objects.kubelet_versions = cluster::kubelet_versions(file, &model.cluster, errors);
    }
    objects::resolve(file, &mut model, errors);
    dependencies::resolve(file, asked.still, &mut model, errors);
    traffic::resolve(file, &source.folder, &mut model, errors);
    measured::resolve(file, &mut model, errors);
    objects::resolve_cpu_limits(file, &mut model, errors);
    warm_up::fit(file, &mut model, errors);
    Some(model)
}

/// The parameters of a plan, whose cluster is absent where it is wrong.
fn settings(
    file: &Fields,
    asked: &Asked<'_>,
    cluster: Option<&(Cluster, Wishes)>,
    errors: &mut Errors,
) -> settings::Settings {
    let version = cluster.map(|(cluster, _)| cluster.version);
    let of_cluster = cluster.map_or(&[][..], |(_, wishes)| &wishes.parameters);
    settings::resolve(leaves_of(file, "parameters"), &asked.parameters, (version, of_cluster), errors)
}

/// Reads the part of a pod trace that is run, and adds the shapes of its pods to the Deployments.
fn read_trace(
    (path, window): &(PathBuf, Window),
    duration: SimDuration,
    deployments: &mut Vec<Deployment>,
    notes: &mut Vec<Note>,
    errors: &mut Errors,
) -> Option<PodTrace> {
    let read = pod_trace::read_window(path, *window, SimTime::ZERO + duration, deployments.len() as u32);
    let read = read.map_err(|others| errors.adopt(others)).ok()?;
    notes.extend(read.notes);
    deployments.extend(read.shapes);
    Some(read.trace)
}

fn leaves_of<'f>(file: &'f Fields, table: &str) -> &'f [Leaf] {
    file.leaves(table).map_or(&[][..], Vec::as_slice)
}

/// How the cluster comes into being, if it does so in the run: nobody uses it before.
fn creation(
    file: &Fields,
    cluster: &mut Cluster,
    wishes: &Wishes,
    clients: &mut Vec<Client>,
    errors: &mut Errors,
) -> Option<Creation> {
    if !file.flag("created").is_some_and(|created| *created) {
        return None;
    }
    for key in ["clients", "changes", "autoscaler"].into_iter().filter(|key| file.has(key)) {
        let problem =
            "cannot be set together with created = true, because the cluster does not exist at the start of the run";
        errors.add(file.line_of(key), key, problem);
    }
    clients.clear();
    // eksctl needs the public endpoint until it has done.
    cluster.network.access.public |= wishes.ends_private;
    Some(Creation::of(cluster, wishes))
}

/// A warning of a cluster's version, if EKS supports it at a surcharge, or no more. A plan has it among its notes.
pub fn support_warning(file: &ClusterFile) -> Option<Note> {
    let mut parameters = Parameters::default();
    for (path, value) in &file.wishes.parameters {
        parameters.set(path, value).expect("what the file of a cluster sets was tried");
    }
    warning_of_support(&file.cluster, &parameters)
}

fn warning_of_support(cluster: &Cluster, parameters: &Parameters) -> Option<Note> {
    let (version, day) = (cluster.version, parameters.cost.date);
    let known = VERSIONS_OF_EKS.contains(&version.minor);
    let text = match parameters.control_plane.extended_support {
        true => Support::of(version, day).warning(version, day),
        false => Support::warning_without_extended(version, day),
    };
    text.filter(|_| known).map(warning_of_version)
}

/// Warns of upgrades beyond the newest version of EKS.
fn note_upgrades(cluster: &Cluster, steps: &[Step], notes: &mut Vec<Note>) {
    let upgrades = steps.iter().filter(|step| step.change == Change::UpgradeControlPlane).count() as u32;
    let (last, newest) = (cluster.version.minor + upgrades, *VERSIONS_OF_EKS.end());
    if upgrades > 0 && last > newest {
        let text = format!(
            "the latest EKS version known to this release is 1.{newest}; the upgrade to 1.{last} is simulated anyway"
        );
        notes.push(warning_of_version(text));
    }
}

fn warning_of_version(text: String) -> Note {
    Note { kind: NoteKind::Warning, place: String::new(), field: "version".to_owned(), text }
}

/// The pod trace and its part that is run: the command line's, else the scenario's.
fn traced_pods(
    file: &Fields,
    source: &Source,
    asked: &TraceRequest<'_>,
    errors: &mut Errors,
) -> Option<(PathBuf, Window)> {
    let workload = file.table("workload");
    let own = || Some(source.folder.join(workload?.text("pods")?));
    let duration = |key: &str| workload.and_then(|workload| workload.duration(key)).copied();
    let from = asked.from.or_else(|| duration("pods_from")).unwrap_or(SimDuration::ZERO);
    let length = asked.length.or_else(|| duration("pods_for"));
    let path = asked.file.map(Path::to_owned).or_else(own);
    if path.is_none() && (from > SimDuration::ZERO || length.is_some()) {
        let line = workload
            .map_or(Line::default(), |workload| workload.line_of("pods_from").max(workload.line_of("pods_for")));
        errors.add(line, "workload.pods", "missing pod trace; set this key or use --pods to replay a part of a trace");
    }
    Some((path?, Window { from, length }))
}

/// The length of the run and of its warm-up; after an error a length that hides no other error.
fn times(file: &Fields, notes: &mut Vec<Note>, errors: &mut Errors) -> (SimDuration, SimDuration) {
    let Some(&duration) = file.duration("duration") else { return (DURATION_MAX, SimDuration::from_nanos(0)) };
    if !(DURATION_MIN..=DURATION_MAX).contains(&duration) {
        let problem = format!("expected 1s to 31d, found {}", show_duration(duration));
        errors.add(file.line_of("duration"), "duration", problem);
    }
    let Some(&warm_up) = file.duration("warm_up") else {
        let (tenth, note) = warm_up::default_of(duration);
        notes.extend((!file.is_spoilt("warm_up")).then_some(note));
        return (duration, tenth);
    };
    if warm_up >= duration {
        let problem =
            format!("{} must be shorter than the duration, {}", show_duration(warm_up), show_duration(duration));
        errors.add(file.line_of("warm_up"), "warm_up", problem);
    }
    (duration, warm_up)
}

/// The cluster of `--cluster`, or of the file that the scenario names, or of its table.
fn cluster(
    file: &Fields,
    source: &Source,
    asked: &Asked<'_>,
    notes: &mut Vec<Note>,
    errors: &mut Errors,
) -> Option<(Cluster, Wishes)> {
    let path = match (asked.cluster, file.text("cluster"), file.table("cluster")) {
        (Some(path), _, _) => path.to_owned(),
        (None, Some(path), _) => source.folder.join(path),
        (None, None, Some(table)) => {
            let cluster = cluster::inline(table, file.table("network"), notes, errors)?;
            return Some((cluster, Wishes::default()));
        }
        (None, None, None) => {
            if !file.is_spoilt("cluster") {
                let problem =
                    "missing required key; add a [cluster] table or the path of an eksctl file, or use --cluster FILE";
                errors.add(0, "cluster", problem);
            }
            return None;
        }
    };
    let imported = asked.extras.imported.and_then(Imported::cluster_file).filter(|file| file.path == path);
    let text = match imported {
        Some(file) => Ok(file.text.clone()),
        None => eksctl::text_of(&path, asked.extras.variables),
    };
    match text.and_then(|text| eksctl::parse_changed(&path, &text, &asked.keys_of_file)) {
        Ok(read) => {
            notes.extend(read.notes.into_iter().map(|note| by_file_name(note, &path)));
            let mut cluster = read.cluster;
            network::note_of_file(file.table("network"), notes, errors);
            network::declare_groups(file.table("network"), &mut cluster.network, errors);
            Some((cluster, read.wishes))
        }
        Err(others) => {
            if asked.cluster.is_none() && !path.exists() {
                let problem = format!("the file {} does not exist", quoted(&path.to_string_lossy()));
                errors.add(file.line_of("cluster"), "cluster", problem);
            } else {
                errors.adopt(others);
            }
            None
        }
    }
}

/// A note whose place names the file without its folders: a plan is the same on every machine.
fn by_file_name(note: Note, path: &Path) -> Note {
    let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy();
    let place = match note.place.strip_prefix(&*path.to_string_lossy()) {
        Some(line) => format!("{name}{line}"),
        None => note.place,
    };
    Note { place, ..note }
}
