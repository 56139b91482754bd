//! Reads the calls between workloads, and finds the workloads that traffic reaches through them.

pub(super) mod guessed_calls;
mod stages;

use super::target_directory::TargetDirectory;
use super::values::{
    HOUR, ZERO, optional_str, read_client_policy, read_duration_in_range, read_percent_fraction, read_u32, reject,
    reject_keys_if_set,
};
use super::{classes, tables};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{Alternative, CallSettings, ClientBalancing};
use sim_eks::plan::traffic::{Algorithm, Call, Reuse};
use sim_kernel::{SortedMap, SortedSet};

/// Maximum number of workloads in one call chain.
const DEPTH_MAX: usize = 64;

/// A call between workloads, with the table that defines it. `caller` is a Deployment index, and `call.to` is a target
/// index of the [`TargetDirectory`].
#[derive(Clone)]
pub(super) struct DeclaredCall<'f> {
    pub caller: usize,
    pub call: Call,
    pub settings: CallSettings,
    pub fields: &'f Fields,
}

/// Reads the `[[calls]]` tables, sorted by caller and then by the `stage` key. A call that the user wrote replaces a
/// call of the same name that was guessed from manifests or found in telemetry.
pub(super) fn read<'f>(file: &'f Fields, directory: &TargetDirectory, errors: &mut Errors) -> Vec<DeclaredCall<'f>> {
    let mut all: Vec<DeclaredCall<'_>> =
        tables(file, "calls").iter().filter_map(|fields| read_call(file, fields, directory, errors)).collect();
    let is_user_defined =
        |listed: &DeclaredCall<'_>| !listed.settings.guessed && listed.fields.flag("measured") != Some(&true);
    let user_defined = all.iter().filter(|listed| is_user_defined(listed));
    let user_defined: SortedSet<String> = user_defined.map(|listed| listed.call.name.clone()).collect();
    all.retain(|listed| is_user_defined(listed) || !user_defined.contains(&listed.call.name));
    let mut names = SortedSet::new();
    for DeclaredCall { call, fields, .. } in all.iter().filter(|listed| !names.insert(&listed.call.name)) {
        reject(fields, "name", format!("duplicate call {}; give each call a unique name", quoted(&call.name)), errors);
    }
    stages::sort_into_stages(all, errors)
}

fn read_call<'f>(
    file: &Fields,
    fields: &'f Fields,
    directory: &TargetDirectory,
    errors: &mut Errors,
) -> Option<DeclaredCall<'f>> {
    let (from, to) =
        (directory.resolve_deployment(fields, "from", errors), directory.resolve_callee(fields, "to", errors));
    let (mut client, settings) = (read_client_policy(fields, errors), read_call_settings(file, fields, errors));
    if settings.balancing.is_some() {
        if fields.has("connections") && client.connections != Reuse::Multiplexed {
            reject(
                fields,
                "balancing",
                "client-side balancing applies to gRPC clients and requires connections = \"multiplexed\"",
                errors,
            );
        }
        client.connections = Reuse::Multiplexed;
    }
    let (share, fan_out) = (read_percent_fraction(fields, "share", errors)?, read_u32(fields, "fan_out")?);
    if fan_out > 1 && share < 1.0 {
        reject(fields, "share", "cannot be set together with a fan_out above 1", errors);
    }
    let (from, to) = (from?, to?);
    let name =
        fields.text("name").cloned().unwrap_or_else(|| format!("{}-{}", directory.name(from), directory.name(to)));
    let call = Call { name, to, fan_out: f64::from(fan_out) * share, required: *fields.flag("required")?, client };
    Some(DeclaredCall { caller: from, call, settings, fields })
}

fn read_call_settings(file: &Fields, fields: &Fields, errors: &mut Errors) -> CallSettings {
    let mut settings = CallSettings::default();
    if let Some(class_names) = fields.texts("classes") {
        if class_names.is_empty() {
            reject(fields, "classes", "the list is empty; remove the key to include all classes", errors);
        }
        let sources =
            classes::source_classes(file).filter(|(_, class)| class_names.iter().any(|one| one.text == *class));
        settings.sources = Some(sources.map(|(name, _)| name.to_owned()).collect());
    }
    let weight = f64::from(read_u32(fields, "weight").unwrap_or(1));
    settings.alternative = fields.text("one_of").map(|group| Alternative::new(group, weight));
    if !fields.has("one_of") {
        reject_keys_if_set(fields, &["weight"], "requires one_of; use share for a single call", errors);
    }
    settings.balancing = read_client_balancing(fields, errors);
    settings.max_connection_age = classes::read_max_connection_age(fields, errors);
    settings.guessed = fields.flag("guessed") == Some(&true);
    settings
}

fn read_client_balancing(fields: &Fields, errors: &mut Errors) -> Option<ClientBalancing> {
    let mut balancing = ClientBalancing::new(match optional_str(fields, "balancing")? {
        "round-robin" => Algorithm::RoundRobin,
        "least-request" => Algorithm::LeastOutstanding,
        "random" => Algorithm::Random,
        _ => {
            reject_keys_if_set(fields, &["resolve_interval", "dns_ttl"], "requires client-side balancing", errors);
            return None;
        }
    });
    let [interval, ttl] =
        ["resolve_interval", "dns_ttl"].map(|key| read_duration_in_range(fields, key, ZERO..=HOUR, errors));
    balancing.resolve_interval = interval.unwrap_or(balancing.resolve_interval);
    balancing.dns_ttl = ttl.unwrap_or(balancing.dns_ttl);
    Some(balancing)
}

/// Keeps the calls for which `keep` is true, each in its stage.
pub(super) fn retain<'f>(calls: &mut Vec<DeclaredCall<'f>>, mut keep: impl FnMut(&mut DeclaredCall<'f>) -> bool) {
    // The calls of one stage run in parallel, and `with_previous = false` marks the first call of a stage. If that
    // first call is removed, the caller's next call must take over the mark. This set holds the callers for which that
    // is still to be done.
    let mut without_first_call = SortedSet::new();
    calls.retain_mut(|listed| {
        if without_first_call.remove(&listed.caller) {
            listed.settings.with_previous = false;
        }
        let is_kept = keep(listed);
        without_first_call.extend((!is_kept && !listed.settings.with_previous).then_some(listed.caller));
        is_kept
    });
}

/// Stores the non-default settings of these calls in the model.
pub(super) fn store_settings<'a, 'f: 'a>(calls: impl Iterator<Item = &'a DeclaredCall<'f>>, model: &mut Model) {
    let non_default = calls.filter(|listed| listed.settings != CallSettings::default());
    model.objects.traffic.calls.extend(non_default.map(|listed| (listed.call.name.clone(), listed.settings.clone())));
}

/// The calls of each caller, in the order of their declaration.
type CallsByCaller<'a, 'f> = SortedMap<usize, Vec<&'a DeclaredCall<'f>>>;

pub(super) fn group_by_caller<'a, 'f>(calls: &'a [DeclaredCall<'f>]) -> CallsByCaller<'a, 'f> {
    let mut by_caller = CallsByCaller::new();
    calls.iter().for_each(|call| by_caller.entry(call.caller).or_default().push(call));
    by_caller
}

/// Returns the destinations in `entries` and all destinations that they call, directly or indirectly. Callers come
/// before their callees. Returns `None` if the calls form a cycle or are nested too deeply.
pub(super) fn reachable_targets(
    entries: impl DoubleEndedIterator<Item = usize>,
    calls: &CallsByCaller<'_, '_>,
    directory: &TargetDirectory,
    errors: &mut Errors,
) -> Option<Vec<usize>> {
    let mut walk = CallGraphSearch {
        calls,
        directory,
        call_chain: Vec::new(),
        finished: SortedSet::new(),
        post_order: Vec::new(),
    };
    for entry in entries.rev() {
        walk.visit(entry, errors)?;
    }
    walk.post_order.reverse();
    Some(walk.post_order)
}

/// A depth-first search of the call graph.
struct CallGraphSearch<'a, 'f> {
    calls: &'a CallsByCaller<'a, 'f>,
    directory: &'a TargetDirectory,
    call_chain: Vec<usize>,
    finished: SortedSet<usize>,
    post_order: Vec<usize>,
}

impl CallGraphSearch<'_, '_> {
    fn visit(&mut self, target: usize, errors: &mut Errors) -> Option<()> {
        if self.finished.contains(&target) {
            return Some(());
        }
        let (calls, directory) = (self.calls, self.directory);
        self.call_chain.push(target);
        for &member in directory.shared_service_workloads(target).iter().rev() {
            self.visit(member, errors)?;
        }
        for DeclaredCall { call, fields, .. } in calls.get(&target).into_iter().flatten().rev() {
            if directory
                .shared_service_workloads(call.to)
                .iter()
                .chain([&call.to])
                .any(|called| self.call_chain.contains(called))
            {
                reject(fields, "to", "the calls form a cycle, so a request would never finish", errors);
                return None;
            }
            if self.call_chain.len() >= DEPTH_MAX {
                let problem = format!("the call chain exceeds the limit of {DEPTH_MAX} workloads");
                reject(fields, "to", problem, errors);
                return None;
            }
            self.visit(call.to, errors)?;
        }
        self.finished.insert(target);
        self.post_order.extend(self.call_chain.pop());
        Some(())
    }
}
