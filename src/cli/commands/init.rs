//! `ekssim init`: writes the environments of a repository, or a design file, which describes a cluster with one public
//! service and its targets.

mod environments;

use crate::cli::arguments::Init;
use crate::cli::exit::{Completion, Failure};
use crate::cli::{shell, terminal};
use scenarios::growth::{ASSUMED_CPU_PER_REQUEST, ASSUMED_SERVICE_TIME};
use scenarios::quantity::{show_cpu, show_memory};
use scenarios::scenario::workload::pods_fitting_on_node;
use scenarios::typed_quantity::{canonical_rate, check_latency_target, kubernetes_cpu, kubernetes_memory};
use scenarios::{InputError, InputErrors, catalogue, load_design};
use sim_eks::Model;
use sim_eks::objects::DiagnosticKind;
use sim_eks::quantity::{counted, parse_duration, show_duration};
use sim_kernel::duration_text::parse_compact_duration;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// The design. A line has at most one placeholder, which is named after its option unless the line is a comment.
const TEMPLATE: &str = include_str!("init/design.template");
const INSTANCE_SIZES: [&str; 7] = ["large", "xlarge", "2xlarge", "4xlarge", "8xlarge", "16xlarge", "32xlarge"];
/// The fewest replicas that a node of the default type holds.
const REPLICAS_PER_NODE_MIN: u64 = 3;
/// How busy the default number of replicas may be with a zone lost.
const UTILIZATION_MAX: f64 = 0.6;
/// What the comment shows in the place of a limit that the user did not pass.
const EXAMPLE_LIMIT: &str = "1m";

/// Writes the file, and prints the commands that use it.
///
/// # Errors
/// If an option is invalid, the file exists, or I/O fails.
pub fn init(arguments: &Init) -> Result<Completion, Failure> {
    if let Some(directory) = arguments.bare_directory()
        && environments::write(directory)?
    {
        return Ok(Completion::Success);
    }
    let path = match arguments.path.extension().filter(|_| !arguments.path.is_dir()) {
        None if arguments.path == Path::new(".") => Init::FILE.into(),
        None => arguments.path.join(Init::FILE),
        Some(extension) if extension.eq_ignore_ascii_case("toml") => arguments.path.clone(),
        Some(_) => {
            return Err(Failure::Usage(format!("{}: expected a .toml file or a directory", arguments.path.display())));
        }
    };
    let mut design = arguments.clone();
    let usable = catalogue::region(&design.region).map_or(3, |region| region.eligible_zones().len().min(3));
    let zones = *design.zones.get_or_insert(usable as u64);
    let model = choose_instance_type(&mut design)?;
    let with_spare_zone = |needed: u64| needed.div_ceil(zones - 1) * zones;
    let replicas = *design.replicas.get_or_insert(with_spare_zone(replicas_for_load(&model)).max(2 * zones));
    let nodes = *design.nodes.get_or_insert(with_spare_zone(nodes_for(replicas, &model)));
    load(&design)?;
    write_new(&path, &render(&design)).map_err(|error| match path.symlink_metadata() {
        Ok(_) => Failure::Usage(format!(
            "{}: exists already; name another file, as in: ekssim init NAME.toml",
            path.display()
        )),
        Err(_) => Failure::System(format!("{}: cannot be written: {error}", path.display())),
    })?;

    let file = shell::join_quoted([&*path.to_string_lossy()]);
    let (pods, instance_type) =
        (counted(replicas as usize, "replica"), design.instance_type.as_deref().unwrap_or_default());
    let (name, region) = (&design.name, &design.region);
    let mut text =
        format!("Wrote {file}: {pods} of {name} on {nodes} × {instance_type}, in {zones} zones of {region}.\n");
    text += &describe_quantities(&design, &model);
    if design.service_time.is_none() || design.cpu_per_request.is_none() {
        text += "What a request costs is assumed. Check service_time and cpu_per_request in the file.\n";
    }
    if nodes * replicas_per_node(&model) < replicas {
        text += &format!("These nodes hold at most {} of the replicas.\n", nodes * replicas_per_node(&model));
    }
    terminal::print(&format!(
        "{text}\nNext     ekssim run zone-outage {file}\n         ekssim size {file}\n         \
         ekssim compare zone-outage {file} --try fargate --try karpenter\n"
    ))?;
    Ok(Completion::Success)
}

/// Says how the quantities were understood, and which of them seem to lack their unit.
fn describe_quantities(design: &Init, model: &Model) -> String {
    let requests = model.deployments[0].requests;
    let (cpu, memory) = (show_cpu(requests.milli_cpu), show_memory(requests.memory_mib));
    let understood = |text: &str| parse_duration(text).map_or_else(|_| text.to_owned(), show_duration);
    let mut text = format!(
        "A pod requests {cpu} of CPU and {memory} of memory. Requests arrive at {}.\n\
         The targets are a p99 latency of {} and an availability of {}.\n",
        canonical_rate(&design.rate),
        understood(&design.p99),
        availability(design),
    );
    if let Some(limit) = &design.downtime {
        text += &format!("One incident may take the service down for {}.\n", understood(limit));
    }
    if let Some(limit) = &design.time_lost {
        text += &format!("The limit on time lost in one incident is {}.\n", understood(limit));
    }
    for diagnostic in &model.diagnostics {
        if matches!(diagnostic.kind, DiagnosticKind::MissingUnit | DiagnosticKind::TinyRequest) {
            text += &format!("Check {}: {}.\n", diagnostic.field, diagnostic.text);
        }
    }
    text
}

/// Sets the instance type unless it is stated, and returns a model with that type.
fn choose_instance_type(design: &mut Init) -> Result<Model, Failure> {
    let stated = design.instance_type.take();
    let mut fitting = None;
    for name in stated.map_or_else(|| INSTANCE_SIZES.map(|size| format!("m6i.{size}")).to_vec(), |name| vec![name]) {
        design.instance_type = Some(name);
        let model = load(design)?;
        match replicas_per_node(&model) {
            0 => {}
            REPLICAS_PER_NODE_MIN.. => return Ok(model),
            _ => fitting = Some(model),
        }
    }
    let (cpu, memory, name) = (&design.cpu, &design.memory, design.instance_type.as_deref().unwrap_or_default());
    fitting.ok_or_else(|| {
        Failure::Usage(format!(
            "a pod with --cpu {cpu} and --memory {memory} does not fit on {name}; choose a larger --instance-type"
        ))
    })
}

fn replicas_per_node(model: &Model) -> u64 {
    pods_fitting_on_node(&model.cluster.node_groups[0], &model.cluster, model.deployments[0].requests)
}

/// Returns the nodes that hold `replicas` and the add-ons, each pod of which displaces whole replicas.
fn nodes_for(replicas: u64, model: &Model) -> u64 {
    let (own, mut places) = (model.deployments[0].requests, replicas);
    for add_on in &model.deployments[1..] {
        let by_cpu = add_on.requests.milli_cpu.div_ceil(own.milli_cpu.max(1));
        let by_memory = add_on.requests.memory_mib.div_ceil(own.memory_mib.max(1));
        places += u64::from(add_on.replicas) * by_cpu.max(by_memory).min(replicas_per_node(model));
    }
    places.div_ceil(replicas_per_node(model))
}

/// Returns the replicas whose workers and CPU requests suffice for the rate.
fn replicas_for_load(model: &Model) -> u64 {
    let (Some(source), Some(server)) = (model.traffic.sources.first(), model.traffic.servers.first()) else { return 0 };
    let service_s = server.service_time.as_ref().map_or(0.0, |time| time.mean());
    let of_workers = service_s / model.parameters.server.workers as f64;
    let cores = model.deployments[0].requests.milli_cpu.max(100) as f64 / 1000.0;
    let of_cpu = server.cpu_per_request.map_or(0.0, |time| time.as_secs_f64()) / cores;
    (source.demand.rates(service_s)[1] * of_workers.max(of_cpu) / UTILIZATION_MAX).ceil() as u64
}

/// Loads the design, and attributes each error to the option that filled in its line.
fn load(design: &Init) -> Result<Model, InputErrors> {
    load_design(&render(design)).map_err(|errors| {
        let attributed = errors.0.into_iter().map(|error| {
            match TEMPLATE.lines().nth(error.line.saturating_sub(1)).and_then(placeholder) {
                Some(option) => InputError::new(Path::new(&format!("--{option}")), 0, "", error.problem),
                None => InputError::new(Path::new("init"), 0, error.field, error.problem),
            }
        });
        InputErrors::new(attributed.collect())
    })
}

fn placeholder(line: &str) -> Option<&str> {
    line.split_once('$')?.1.split(' ').next()
}

fn render(design: &Init) -> String {
    let mut text = String::new();
    for line in TEMPLATE.lines() {
        // A limit that is stated counts as the user's choice, and then also applies to the failover of a database.
        let is_unstated = match placeholder(line) {
            Some("downtime") => design.downtime.is_none(),
            Some("time-lost") => design.time_lost.is_none() && design.downtime.is_none(),
            _ => false,
        };
        if is_unstated {
            text += "# ";
        }
        match placeholder(line) {
            Some(option) => text += &line.replace(&format!("${option}"), &value_of(option, design).to_string()),
            None => text += line,
        }
        text.push('\n');
    }
    text
}

/// Returns an option's value as JSON, whose strings and integers are TOML too. A count that is not chosen yet is 1.
fn value_of(option: &str, design: &Init) -> serde_json::Value {
    match option {
        "region" => design.region.as_str().into(),
        "zones" => design.zones.into(),
        "instance-type" => design.instance_type.as_deref().into(),
        "nodes" => design.nodes.unwrap_or(1).into(),
        "name" => design.name.as_str().into(),
        "replicas" => design.replicas.unwrap_or(1).into(),
        "cpu" => kubernetes_cpu(&design.cpu).into(),
        "memory" => kubernetes_memory(&design.memory).into(),
        "service-time" => canonical_duration(design.service_time.as_deref().unwrap_or(ASSUMED_SERVICE_TIME)).into(),
        "cpu-per-request" => {
            canonical_duration(design.cpu_per_request.as_deref().unwrap_or(ASSUMED_CPU_PER_REQUEST)).into()
        }
        "rate" => canonical_rate(&design.rate).into(),
        "p99" => canonical_latency(&design.p99).into(),
        "availability" => availability(design).into(),
        "downtime" => canonical_duration(design.downtime.as_deref().unwrap_or(EXAMPLE_LIMIT)).into(),
        "time-lost" => {
            let limit = design.time_lost.as_deref().or(design.downtime.as_deref());
            canonical_duration(limit.unwrap_or(EXAMPLE_LIMIT)).into()
        }
        "backend" => format!("{}-backend", design.name).into(),
        "database" => format!("{}-db", design.name).into(),
        "worker" => format!("{}-worker", design.name).into(),
        _ => unreachable!("each placeholder has a value"),
    }
}

fn availability(design: &Init) -> String {
    let is_percent = design.availability.parse().is_ok_and(|number: f64| number > 1.0);
    format!("{}{}", design.availability, if is_percent { "%" } else { "" })
}

/// Spells `200 ms` as `200ms`. Anything else, such as `1.5s` or a distribution, is returned as it is.
fn canonical_duration(text: &str) -> String {
    match parse_duration(text) {
        Ok(duration) if parse_compact_duration(text).is_none() => show_duration(duration),
        _ => text.to_owned(),
    }
}

/// Like [`canonical_duration`], but neither hides a doubtful `200 m` nor turns a deliberate `20 min` into one.
fn canonical_latency(text: &str) -> String {
    let canonical = canonical_duration(text);
    if check_latency_target(text).or(check_latency_target(&canonical)).is_some() { text.to_owned() } else { canonical }
}

fn write_new(path: &Path, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    // Half a design could be valid, and lack its targets.
    File::create_new(path)?.write_all(text.as_bytes()).inspect_err(|_| drop(fs::remove_file(path)))
}
