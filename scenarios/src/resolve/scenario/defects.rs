//! Writes and reads the `[[defects]]` tables, and decides what each defect does to a verdict.

use super::traffic::values::read_percent_fraction;
use crate::known::audience::is_user_facing;
use crate::known::former_names::{self, Accepted};
use crate::tables::fields::{Errors, Fields};
use crate::tables::import_notes::{read_settings, write_settings};
use crate::tables::set_overrides::KeyOverride;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line, Node};
use sim_eks::Model;
use sim_eks::objects::{ContainerHistory, Defect, DefectKind, Diagnostic, DiagnosticKind, SettingGroup, Severity};
use sim_eks::plan::Change;
use sim_eks::preflight::PoolSettings;
use sim_eks::quantity::show_duration;
use sim_eks::spec::{NoteTopic, ServiceGraph, Spec};
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// The fewest harmed requests in a window whose fraction says anything. The value is an assumption.
pub(crate) const HARMED_REQUESTS_MIN: f64 = 5.0;
/// The fraction of harmed requests that decides. It is assumed, because the Kubernetes SLOs judge the 99th percentile.
const HARM_THRESHOLD: f64 = 0.01;
/// The `reason` of an unknown dependency that is a volume.
pub(crate) const MOUNTED: &str = "Volume";
const SEVERITIES: [(Severity, &str); 3] =
    [(Severity::Missed, "missed"), (Severity::Open, "open"), (Severity::Named, "named")];
/// The kinds of weakness as which an audit reports the pods of a dump that crash or are killed, and Kubernetes' reasons
/// for such pods. A team that accepts one of the weaknesses accepts that status too.
const KINDS_OF_RESTARTS: [&str; 4] = ["crash-loop", "oom-kill", "startup-margin", "liveness-probe"];
const REASONS_OF_RESTARTS: [&str; 3] = ["CrashLoopBackOff", "OOMKilled", "Error"];

/// Converts a defect to a scenario table. It applies from the minor version `since_version` of Kubernetes on.
pub(crate) fn to_table(defect: &Defect, since_version: u32) -> Table {
    let (line, severity) = (Line::default(), SEVERITIES[defect.severity as usize].1);
    let mut table = Table::new(line);
    let texts = [
        ("kind", defect.kind.name()),
        ("object", &defect.object),
        ("severity", severity),
        ("text", &defect.text),
        ("reason", &defect.reason),
        ("place", &defect.source),
    ];
    for (key, text) in texts.into_iter().filter(|(_, text)| !text.is_empty()) {
        table.set_text(key, line, text);
    }
    write_settings(&mut table, &defect.settings);
    if since_version > 0 {
        table.set_integer("since_version", line, since_version.into());
    }
    table
}

fn read(fields: &Fields) -> Option<Defect> {
    let text = |key| fields.text(key).cloned().unwrap_or_default();
    let (kind, _) = DefectKind::NAMES.into_iter().find(|(_, name)| *name == text("kind"))?;
    let (severity, _) = SEVERITIES.into_iter().find(|(_, name)| *name == text("severity"))?;
    let mut defect = Defect::new(kind, text("object"), severity, text("text"));
    (defect.reason, defect.source, defect.settings) = (text("reason"), text("place"), read_settings(fields));
    Some(defect)
}

/// Reads a defect that applies to the cluster's version. One of the next version blocks an upgrade, which decides only
/// in a scenario that has one.
fn read_for_version(fields: &Fields, model: &Model) -> Option<Defect> {
    let (mut defect, minor) = (read(fields)?, u64::from(model.cluster.version.minor));
    match fields.count("since_version").copied().unwrap_or(0) {
        since if since > minor + 1 => return None,
        since if since > minor => defect.kind = DefectKind::BlockedUpgrade,
        1.. if defect.kind == DefectKind::BlockedUpgrade => return None,
        _ => {}
    }
    let mut changes = Spec::of(model).planned_changes();
    if defect.kind == DefectKind::BlockedUpgrade && !changes.any(|it| matches!(it, Change::UpgradeControlPlane)) {
        defect.severity = Severity::Named;
    }
    Some(defect)
}

/// Judges an entry of `measured_api.harm`. Counters since a server's start may show harm that is long past, so they
/// matter only if no window was measured.
fn of_api_harm(harm: &Fields, has_window: bool, threshold: f64) -> Option<Defect> {
    let (kind, _) = DefectKind::NAMES.into_iter().find(|(_, name)| harm.text("kind").is_some_and(|it| it == name))?;
    let (group, harmed, total) = (harm.text("of")?, *harm.count("harmed")?, *harm.count("total")?);
    let is_frequent = harmed as f64 >= HARMED_REQUESTS_MIN.max(threshold * total as f64);
    let (severity, period) = match harm.duration("window") {
        Some(window) => {
            (if is_frequent { Severity::Missed } else { Severity::Named }, format!("in {}", show_duration(*window)))
        }
        None if harm.flag("recent") == Some(&true) => {
            (if is_frequent { Severity::Missed } else { Severity::Named }, "between two scrapes".to_owned())
        }
        None if is_frequent => {
            (if has_window { Severity::Named } else { Severity::Open }, "since it started".to_owned())
        }
        None => return None,
    };
    let what = match kind {
        DefectKind::ApiRejections if group == "requests" => format!("rejected {harmed} of {total} requests with 429"),
        DefectKind::ApiRejections => {
            format!("rejected {harmed} of {total} requests of the priority level {group} with 429")
        }
        DefectKind::ApiErrors => format!("failed {harmed} of {total} {group} with a server error"),
        DefectKind::DnsFailures => format!("answered {harmed} of {total} {group} with SERVFAIL"),
        _ => format!("took over 1 s for {harmed} of {total} {group}"),
    };
    // The upstream objective allows some slow requests, so they are no harm.
    (kind != DefectKind::SlowApi || is_frequent).then_some(())?;
    let client = harm.text("client").map_or_else(String::new, |client| format!(", most of them from {client}"));
    let (server, object) = if kind == DefectKind::DnsFailures {
        ("a CoreDNS pod", "kube-system/coredns")
    } else {
        ("the API", group.as_str())
    };
    let mut defect = Defect::new(kind, object, severity, format!("{server} {what} {period}{client}"));
    defect.source.clone_from(harm.text("source")?);
    Some(defect)
}

/// Adds the defects to the model. Call this once it is complete.
pub(super) fn resolve(file: &Fields, overrides: &[KeyOverride], model: &mut Model, errors: &mut Errors) {
    let stated = file.tables("defects").into_iter().flatten().filter_map(|table| read_for_version(table, model));
    let api = file.table("measured_api");
    let threshold = api.and_then(|it| read_percent_fraction(it, "harm_threshold", errors)).unwrap_or(HARM_THRESHOLD);
    let (harms, has_window) = (api.and_then(|it| it.tables("harm")), api.is_some_and(|it| it.has("window")));
    let measured = harms.into_iter().flatten().filter_map(|harm| of_api_harm(harm, has_window, threshold));
    let mut defects: Vec<Defect> = stated.chain(measured).collect();
    for name in (0..model.deployments.len())
        .filter(|it| model.selects_unknown_zone_id(*it))
        .map(|it| model.workload_full_name(it))
    {
        let text = format!(
            "{name} selects zone IDs, which differ between accounts. Add the output of kubectl get nodes -o yaml"
        );
        defects.push(Defect::new(DefectKind::ModelGap, name, Severity::Open, text));
    }
    if defects.is_empty() && model.objects.pods.is_empty() {
        return;
    }
    let workloads: SortedMap<String, usize> =
        (0..model.workload_count()).map(|index| (model.workload_full_name(index), index)).collect();
    defects.extend(gap_in_addresses(model, &workloads));
    remove_repaired(&mut defects, &workloads, model);
    attribute_to_services(&mut defects, &workloads, model);
    // The runs tell whether the new nodes are enough for the pods that were Pending in the dump.
    if adds_nodes(overrides, model) {
        for defect in defects.iter_mut().filter(|it| it.settings.contains(&SettingGroup::Nodes)) {
            defect.severity = Severity::Named;
        }
    }
    model.objects.defects = defects;
}

/// Returns whether `--set` allows nodes that the dump does not have.
fn adds_nodes(overrides: &[KeyOverride], model: &Model) -> bool {
    let (groups, observed) = (&model.cluster.node_groups, &model.objects.nodes);
    let roots = ["nodes", "cluster", "node_pools", "autoscaler"];
    let of_nodes =
        overrides.iter().map(|set| &set.segments).filter(|path| path.first().is_some_and(|it| roots.contains(&&**it)));
    let is_set = |keys: &[&str]| of_nodes.clone().flatten().any(|key| keys.contains(&key.as_str()));
    let is_offered = |name: &str| groups.iter().flat_map(|it| &it.offerings).any(|it| it.instance_type == name);
    let most = groups.iter().map(|it| if model.autoscaler.is_some() { it.max } else { it.desired } as usize);
    is_set(&["nodes", "desired", "desiredCapacity", "max", "maxSize", "limits", "kind"])
        && most.sum::<usize>() > observed.len()
        || is_set(&["instance_type", "instance_types", "instanceType"])
            && (observed.is_empty() || observed.iter().any(|node| !is_offered(&node.instance_type)))
}

/// Writes the released notes and defects from the diagnostics, and marks the defects that the team accepts.
/// What the `user_tables` accept holds in every scenario, also in one that does not take their limits.
pub(super) fn write_from_diagnostics(file: &Fields, user_tables: Option<&Item>, model: &mut Model) {
    let mut unknown = Vec::new();
    for gap in model.diagnostics.iter().filter(|it| it.kind == DiagnosticKind::UnknownSetting) {
        unknown.extend(if gap.settings.is_empty() { &[SettingGroup::Topology][..] } else { &gap.settings });
    }
    let accepted = file.table("service_limits").and_then(|limits| limits.leaves("accepted"));
    let mut accepted: SortedMap<String, &String> =
        accepted.into_iter().flatten().map(|entry| (entry.path.clone(), &entry.text)).collect();
    let of_user = user_tables.and_then(|tables| tables.get("service_limits")?.get("accepted"));
    for entry in of_user.map_or(&[][..], Item::entries) {
        if let Node::Text(reason) = &entry.item.node {
            accepted.entry(entry.key.clone()).or_insert(reason);
        }
    }
    for diagnostic in &mut model.diagnostics {
        doubt_if_unknown(diagnostic, &unknown);
        accept_unread_release(diagnostic, &accepted);
    }
    model.plan.notes = model.diagnostics.iter().map(|it| model.objects.note_kinds.add(it)).collect();
    let policies = model.diagnostics.iter().filter(|it| it.kind == DiagnosticKind::NetworkPolicy);
    model.objects.network_policies = policies.flat_map(Diagnostic::each).map(|it| it.object.clone()).collect();
    let mut defects = std::mem::take(&mut model.objects.defects);
    defects.extend(model.diagnostics.iter().flat_map(Diagnostic::each).filter_map(Diagnostic::to_defect));
    for defect in defects.iter_mut().filter(|it| it.is_of_diagnostic()) {
        if is_stopped_workload(&defect.object, model) {
            defect.severity = Severity::Named;
        }
    }
    for defect in &mut defects {
        let restarts = KINDS_OF_RESTARTS.into_iter().filter(|_| REASONS_OF_RESTARTS.contains(&defect.reason.as_str()));
        let restarts = restarts.filter(|_| defect.kind == DefectKind::NotReady);
        let kind = if defect.is_of_diagnostic() { &defect.reason } else { defect.kind.name() };
        let others = restarts.chain(former_names::accepting(Accepted::Defect, kind).iter().copied());
        let mut names = std::iter::once(defect.name()).chain(others.map(|kind| format!("{kind}:{}", defect.object)));
        defect.accepted = names.find_map(|name| Some((*accepted.get(&name)?).clone()));
    }
    defects.compact_sort_by_cached_key(|it| (it.severity, it.kind, it.object.clone(), it.text.clone()));
    defects.dedup();
    model.objects.defects = defects;
}

/// Turns an accepted release into unread pods like any others, whose defect then has the accepted name.
fn accept_unread_release(diagnostic: &mut Diagnostic, accepted: &SortedMap<String, &String>) {
    if diagnostic.kind != DiagnosticKind::Unrendered {
        return;
    }
    let note = diagnostic.to_note();
    if let NoteTopic::Unrendered(kind, name) = NoteTopic::new(diagnostic.kind, &note)
        && Defect::name_of_unread_release(kind, name).is_some_and(|it| accepted.contains_key(&it))
    {
        *diagnostic = Diagnostic::new(DiagnosticKind::UnreadObject, &note.place, format!("{kind} {name}"), &note.text)
            .concerning(SettingGroup::Manifests);
    }
}

/// A route, rule, subnet or add-on that seems to be missing may be among the settings that are not known.
fn doubt_if_unknown(diagnostic: &mut Diagnostic, unknown: &[SettingGroup]) {
    use DiagnosticKind::*;
    use SettingGroup::*;
    let (doubtful, settings): (_, &[_]) = match diagnostic.kind {
        ClosedPort => (DoubtfulFlow, &[Topology, Network, AllowedAddresses]),
        NoRoute | NodesCannotJoin => (DoubtfulFlow, &[Topology, Network]),
        UnboundClaim | ControllerCannotStart => (IncompleteObject, &[Topology, Manifests]),
        _ => return,
    };
    if settings.iter().any(|it| unknown.contains(it)) {
        diagnostic.kind = doubtful;
        std::sync::Arc::make_mut(&mut diagnostic.members).iter_mut().for_each(|it| doubt_if_unknown(it, unknown));
    }
}

/// Returns a gap of the model if a node of the dump runs more pods than the VPC CNI could give addresses to. Its `reason`
/// is the name of the cause that it may explain.
fn gap_in_addresses(model: &Model, workloads: &SortedMap<String, usize>) -> Option<Defect> {
    let mut running: SortedMap<&String, u32> = SortedMap::new();
    for pod in model.objects.pods.iter().filter(|pod| !pod.is_starting && model.pods_use_vpc_ipv4()) {
        let (Some(node), Some(&workload)) = (&pod.node, workloads.get(&pod.workload)) else { continue };
        *running.entry(node).or_default() += u32::from(!Spec::of(model).workload(workload).uses_host_network());
    }
    model.objects.nodes.iter().find_map(|node| {
        let group = model.cluster.node_groups.iter().find(|group| group.name == node.group)?;
        let offering = group.offerings.iter().find(|it| it.instance_type == node.instance_type)?;
        let addresses = PoolSettings::of(offering, &model.parameters.vpc_cni).max_addresses();
        let pods = running.get(&&node.name).filter(|pods| **pods > addresses)?;
        let text = format!(
            "node {} runs {pods} pods in the dump, but has addresses for {addresses} in the model. Add --set \
             vpc_cni.prefix_delegation=true if that is on, or --set network.overlay=true for an overlay network",
            node.name
        );
        let mut gap = Defect::new(DefectKind::ModelGap, &group.name, Severity::Open, text);
        gap.reason = "ip-addresses".to_owned();
        Some(gap)
    })
}

/// Removes the status of workloads that have been scaled to zero, or given what their containers were killed for.
fn remove_repaired(defects: &mut Vec<Defect>, workloads: &SortedMap<String, usize>, model: &mut Model) {
    let is_repaired = |defect: &Defect| {
        workloads.get(&defect.object).is_some_and(|&index| {
            let is_stopped = model.deployments.get(index).is_some_and(|it| it.replicas == 0);
            defect.kind.is_status_of_pods() && is_stopped
                || defect.kind == DefectKind::NotReady && has_outgrown_kills(model, index, &defect.object)
        })
    };
    let repaired: SortedSet<String> = defects.extract_if(.., |it| is_repaired(it)).map(|it| it.object).collect();
    let pods = model.objects.pods.iter_mut().filter(|pod| repaired.contains(&pod.workload));
    pods.for_each(|pod| pod.is_crash_looping = false);
}

/// Returns whether only memory limits and probes have killed a workload's containers, and all have been raised since.
fn has_outgrown_kills(model: &Model, workload: usize, name: &String) -> bool {
    let is_outgrown = |history: &ContainerHistory| {
        let mut containers = model.containers_of(workload).iter();
        let container = containers.find(|it| if history.is_main { it.is_main } else { it.name == history.name });
        let of_pod = || model.deployments.get(workload).filter(|_| history.is_main)?.control.memory.limit_mib;
        let limit_mib = container.and_then(|it| it.memory_limit_mib).or_else(of_pod);
        let allowance = container.and_then(|it| Some(it.probe_at_start()?.0.start_allowance()));
        history.crash_looping_pods == 0
            && (history.oom_killed_pods == 0 || history.oom_limit_mib.is_some_and(|old| limit_mib > Some(old)))
            && (history.probe_killed_pods == 0 || allowance > history.slowest_startup)
    };
    let all = model.objects.measured.containers.get(name).map_or(&[][..], Vec::as_slice);
    all.iter().any(|it| it.oom_killed_pods + it.probe_killed_pods > 0) && all.iter().all(is_outgrown)
}

/// Names the defects of workloads after their services. A workload without a Ready pod decides nothing if it is no
/// service, or if another workload keeps its service up.
fn attribute_to_services(defects: &mut Vec<Defect>, workloads: &SortedMap<String, usize>, model: &Model) {
    let graph = ServiceGraph::of(model);
    // What background work depends on is only in the account.
    defects.retain(|it| {
        let services = workloads
            .get(&it.object)
            .filter(|_| it.kind == DefectKind::UnknownDependency)
            .map(|it| graph.services_of(*it));
        services.is_none_or(|all| it.reason != MOUNTED || all.iter().any(|index| is_user_facing(model, &graph, *index)))
    });
    let is_down = |it: &&Defect| it.kind.is_status_of_pods() && it.severity != Severity::Named;
    let down: SortedSet<usize> =
        defects.iter().filter(is_down).filter_map(|it| workloads.get(&it.object)).copied().collect();
    let serves =
        |member: &usize| !down.contains(member) && model.deployments.get(*member).is_some_and(|it| it.replicas > 0);
    for defect in defects {
        let Some(&workload) = workloads.get(&defect.object) else { continue };
        let services = graph.services_of(workload).iter().map(|index| &graph.services()[*index]);
        let mut lost = services.clone().filter(|it| it.is_judged && !it.members.iter().any(serves));
        let is_daemon_set = workload >= model.deployments.len();
        let lost = lost.next();
        if defect.kind.is_status_of_pods() && lost.is_none() && !is_daemon_set {
            defect.severity = Severity::Named;
        }
        if let Some(service) = lost.or(services.clone().next()) {
            defect.object.clone_from(&service.name);
        }
    }
}

/// Adds diagnostics about the scenario, which decide nothing, to a model whose notes are already written.
pub(crate) fn add_late(model: &mut Model, is_first: bool, added: impl IntoIterator<Item = Diagnostic>) {
    let (start, at) = (model.diagnostics.len(), if is_first { 0 } else { model.notes.len() });
    model.diagnostics.extend(added);
    model.objects.has_assumed_rate = model.has_diagnostic(DiagnosticKind::AssumedRate);
    model.plan.notes.splice(at..at, model.diagnostics[start..].iter().map(|it| model.objects.note_kinds.add(it)));
}

/// Returns whether `object`, as `Kind/namespace/name`, is a workload that has no replicas and no autoscaler.
fn is_stopped_workload(object: &str, model: &Model) -> bool {
    let Some(("Deployment" | "StatefulSet", name)) = object.split_once('/') else { return false };
    sim_eks::plan::workloads_with_full_name(model, name).any(|index| {
        model.deployments.get(index).is_some_and(|it| it.replicas == 0) && !Spec::of(model).workload(index).has_hpa()
    })
}
