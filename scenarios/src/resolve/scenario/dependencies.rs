//! Reads the scenario's `dependencies` list, which describes services outside the cluster such as databases. Also
//! validates the objectives and faults that refer to a dependency.

use super::parameter_values::zone_names;
use super::traffic::values::{HOUR, MONTH, read_duration_in_range, read_time_distribution, reject};
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::{did_you_mean, quoted, truncated_input};
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Dependency, DependencyKind, Diagnostic, DiagnosticKind, InstanceZone};
use sim_eks::plan::Cluster;
use sim_eks::quantity::show_duration;
use sim_eks::record::{dependency_measures, is_about_dependencies};
use sim_kernel::SimDuration;

/// The maximum number of dependencies. A limit is needed because each dependency adds its own metrics. The limit is
/// high because one ElastiCache cluster can have 500 shards.
const DEPENDENCIES_MAX: usize = 1000;
/// The maximum number of standby instances of a dependency. The value is Aurora's limit on replicas.
const STANDBYS_MAX: usize = 15;
/// The keys that describe zones and standbys. They are invalid for a regional service, which has neither.
const ZONAL_KEYS: [&str; 4] = ["zone", "zones", "standby_zones", "standbys"];

/// Adds the dependencies to the model. The model must already contain the scenario's faults and changes. If `no_jitter`
/// is set, each distribution is replaced by its median.
pub(super) fn resolve(file: &Fields, no_jitter: bool, model: &mut Model, errors: &mut Errors) {
    let tables = file.tables("dependencies").map_or(&[][..], Vec::as_slice);
    if tables.len() > DEPENDENCIES_MAX {
        let problem = format!("expected at most {DEPENDENCIES_MAX} dependencies, found {}", tables.len());
        return reject(file, "dependencies", problem, errors);
    }
    for fields in tables {
        let Some(mut dependency) = read_dependency(fields, &model.cluster, errors) else { continue };
        check_unique_name(fields, file, model, errors);
        if no_jitter {
            for time in [&mut dependency.failover_time, &mut dependency.restart_time, &mut dependency.latency] {
                *time = time.still();
            }
        }
        model.objects.dependencies.push(dependency);
    }
    if model.objects.dependencies.len() == tables.len() && !file.is_invalid("dependencies") {
        check_objectives(file, model, errors);
        add_assumption_notes(tables, model, errors);
        check_faults(file, &model.objects.dependencies, errors);
    }
}

fn read_dependency(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Dependency> {
    let (name, word) = (fields.text("name")?, fields.text("type")?);
    let kind = DependencyKind::ALL.iter().find(|kind| kind.name() == word)?;
    let mut dependency = Dependency::new(name, *kind);
    dependency.source = errors.format_position(fields.line);
    if *kind == DependencyKind::Regional {
        for key in ZONAL_KEYS.into_iter().filter(|key| fields.has(key)) {
            reject(fields, key, "does not apply to a regional service, which has no zone or standby", errors);
        }
    } else {
        read_zones(fields, cluster, &mut dependency, errors);
    }
    for (key, value) in [
        ("failover_time", &mut dependency.failover_time),
        ("restart_time", &mut dependency.restart_time),
        ("latency", &mut dependency.latency),
    ] {
        *value = read_time_distribution(fields, key, errors).unwrap_or_else(|| value.clone());
    }
    if dependency.latency.mean() <= 0.0 {
        reject(fields, "latency", "must be greater than 0", errors);
    }
    for (key, max, value) in [
        ("detection_time", HOUR, &mut dependency.detection_time),
        ("dns_ttl", MONTH, &mut dependency.dns_ttl),
        ("client_dns_cache", MONTH, &mut dependency.client_dns_cache),
        ("client_dead_after", MONTH, &mut dependency.client_dead_after),
    ] {
        *value = read_duration_in_range(fields, key, SimDuration::ZERO..=max, errors).unwrap_or(*value);
    }
    dependency.workers = fields.count("workers").map(|workers| *workers as u32);
    if fields.has("workers") && !fields.has("latency") {
        reject(fields, "workers", "requires latency, because the two give the capacity together", errors);
    }
    dependency.request_bytes = fields.count("request_bytes").map(|bytes| *bytes as u32);
    Some(dependency)
}

fn read_zones(fields: &Fields, cluster: &Cluster, dependency: &mut Dependency, errors: &mut Errors) {
    let mut zones_of = |key: &str| -> Vec<InstanceZone> {
        let found = read_zone_names(fields, key).into_iter().filter_map(|name| {
            let zone = find_zone(name, cluster);
            if zone.is_none() {
                let problem = format!("unknown zone {}; the zones are {}", quoted(name), zone_names(&cluster.zones));
                reject(fields, key, problem, errors);
            }
            zone
        });
        found.collect()
    };
    dependency.primary = zones_of("zone").pop();
    dependency.zones = zones_of("zones");
    let known = zones_of("standby_zones");
    let (kind, configured) = (dependency.kind, fields.count("standbys").map(|count| *count as usize));
    let count = kind.fixed_standbys().or(configured).unwrap_or(known.len().min(STANDBYS_MAX));
    if configured.is_some_and(|configured| configured != count) {
        reject(
            fields,
            "standbys",
            format!("the number of standbys is always {count} for the type {}; remove the key", kind.name()),
            errors,
        );
    }
    if known.len() > count {
        let problem = format!("the number of zones ({}) is greater than the number of standbys ({count})", known.len());
        reject(fields, "standby_zones", problem, errors);
    }
    let needs_separate_zones = matches!(kind, DependencyKind::RdsMultiAz | DependencyKind::RdsMultiAzCluster);
    if needs_separate_zones && dependency.primary.as_ref().is_some_and(|primary| known.contains(primary)) {
        reject(fields, "standby_zones", "a Multi-AZ standby cannot be in the same zone as the primary", errors);
    }
    dependency.standbys = known.into_iter().map(Some).chain(std::iter::repeat(None)).take(count).collect();
}

fn read_zone_names<'f>(fields: &'f Fields, key: &str) -> Vec<&'f str> {
    let listed = fields.texts(key).into_iter().flatten().map(|item| &item.text);
    fields.text(key).into_iter().chain(listed).map(String::as_str).collect()
}

/// Looks up the zone of a dependency or load balancer in the cluster's Region.
///
/// A zone of another Region maps to the zone with the same letter. For example, `us-east-1a` maps to `eu-west-1a`. This
/// lets a user import only a database and simulate it with the example cluster of a built-in scenario.
pub(super) fn find_zone(name: &str, cluster: &Cluster) -> Option<InstanceZone> {
    if let Some(zone) = cluster.zone(name) {
        return Some(InstanceZone::Planned(zone));
    }
    let name = name.to_ascii_lowercase();
    let (_, letter) = split_zone(&name)?;
    Some(match cluster.zone(letter) {
        Some(zone) => InstanceZone::Planned(zone),
        None => InstanceZone::Other(format!("{}{letter}", cluster.region)),
    })
}

/// Splits a zone name such as `eu-west-1a` into the Region and the zone letter. For a name such as `a`, the Region is
/// empty.
fn split_zone(name: &str) -> Option<(&str, &str)> {
    let region = name.strip_suffix(|letter: char| letter.is_ascii_lowercase())?;
    let is_region = region.contains('-') && region.ends_with(|digit: char| digit.is_ascii_digit());
    (region.is_empty() || is_region).then(|| name.split_at(region.len()))
}

/// Reports an error if another dependency, workload or Service has the same name as this dependency. Names must be
/// unique, because the scenario's `calls` identify their target by name.
fn check_unique_name(fields: &Fields, file: &Fields, model: &Model, errors: &mut Errors) {
    let Some(name) = fields.text("name") else { return };
    let services = file.tables("services").into_iter().flatten().filter_map(|service| service.text("name"));
    let other = if model.objects.dependencies.iter().any(|other| other.name == *name) {
        "another dependency"
    } else if model.deployments.iter().map(|deployment| &deployment.name).chain(services).any(|other| other == name) {
        "a workload or Service"
    } else {
        return;
    };
    reject(fields, "name", format!("{other} is also named {}; choose another name", quoted(name)), errors);
}

fn check_faults(file: &Fields, all: &[Dependency], errors: &mut Errors) {
    for fields in file.tables("faults").into_iter().flatten() {
        let Some(name) = fields.text("dependency") else { continue };
        let problem = match all.iter().find(|dependency| dependency.name == *name) {
            Some(found) if found.kind == DependencyKind::Regional && fields.kind == "dependency.failover" => {
                format!("{} is regional and has no primary; use dependency.down", quoted(name))
            }
            Some(_) => continue,
            None if all.is_empty() => {
                format!("unknown dependency {}; the scenario has no [[dependencies]]", quoted(name))
            }
            None => unknown_name_message(name, all.iter().map(|dependency| dependency.name.as_str())),
        };
        reject(fields, "dependency", problem, errors);
    }
}

fn check_objectives(file: &Fields, model: &Model, errors: &mut Errors) {
    let metrics = dependency_measures(&model.objects.dependencies);
    let leaves = file.leaves("objectives").into_iter().flatten();
    for leaf in leaves.filter(|leaf| is_about_dependencies(&leaf.path) && !metrics.contains(&leaf.path)) {
        let problem = match did_you_mean(&leaf.path, metrics.iter().map(String::as_str)) {
            _ if metrics.is_empty() => "this metric requires an entry in [[dependencies]]".to_owned(),
            hint if !hint.is_empty() => format!("unknown metric{hint}"),
            _ => format!("unknown metric; expected a metric such as {}", metrics[..metrics.len().min(5)].join(", ")),
        };
        errors.add(leaf.line, format!("objectives.{}", truncated_input(&leaf.path)), problem);
    }
}

/// Adds a note for each assumption that the simulation makes about dependencies. Each note names the dependencies that
/// it affects.
fn add_assumption_notes(tables: &[Fields], model: &mut Model, errors: &Errors) {
    let has_zone_fault = sim_eks::spec::Spec::of(model).steps().any(|step| step.zone_of_zonal_step().is_some());
    let (region, all) = (&model.plan.cluster.region, &model.objects.dependencies);
    let mut notes = Vec::new();
    let mut note = |kind, key: &str, applies: &dyn Fn(&Fields, &Dependency) -> bool, text: &str| {
        let mut affected = tables.iter().zip(all).filter(|(fields, dependency)| applies(fields, dependency));
        let Some((fields, first)) = affected.next() else { return };
        let names = std::iter::once(&first.name).chain(affected.map(|(_, dependency)| &dependency.name));
        let text = text.replace("NAME", &short_list(names, 1, ListStyle::Commas));
        notes.push(Diagnostic::new(kind, errors.format_position(fields.line), format!("dependencies.{key}"), text));
    };
    note(
        if has_zone_fault { DiagnosticKind::Assumption } else { DiagnosticKind::AppliedDefault },
        "zone",
        &|_, dependency| dependency.kind != DependencyKind::Regional && dependency.primary.is_none(),
        "the zone of NAME's primary is unknown, so each replication picks one at random. A fault in one given zone therefore hits it only in some runs",
    );
    let is_foreign = |name: &str| {
        split_zone(&name.to_ascii_lowercase())
            .is_some_and(|(zone_region, _)| !zone_region.is_empty() && zone_region != region.as_str())
    };
    note(
        DiagnosticKind::Assumption,
        "zones",
        &|fields, _| ZONAL_KEYS.iter().flat_map(|key| read_zone_names(fields, key)).any(is_foreign),
        &format!(
            "the zones of NAME are not in the cluster's Region {region}, so the zones with the same letters are used"
        ),
    );
    note(
        DiagnosticKind::AppliedDefault,
        "client_dead_after",
        &|fields, dependency| !dependency.standbys.is_empty() && !fields.has("client_dead_after"),
        &format!(
            "{} for the clients of NAME. A driver without a socket timeout keeps a dead connection for 15 minutes",
            show_duration(Dependency::CLIENT_DEAD_AFTER)
        ),
    );
    note(
        DiagnosticKind::NotModeled,
        "type",
        &|_, _| true,
        "for NAME: connection and throughput limits, reads from replicas, and the security rules, gateways and VPC resolver on the network path",
    );
    model.diagnostics.extend(notes);
}
