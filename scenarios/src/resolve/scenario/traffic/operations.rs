//! Reads `operations`. An operation is one kind of request that a workload or dependency serves, such as an API
//! endpoint. Each operation lists the calls that it makes, and an entry in that list is called a step.
//!
//! # Operations and their steps
//!
//! A request has the operation that its caller's step names, or else a random one by `weight`. All steps with one call
//! share its connections, timeout, retries and metrics. The call's own `share` or `fan_out` multiplies each step's, and
//! its `stage` has no effect. Calls that are in no step run first. Setting the workload's `service_time` with `--set`
//! or in a variant removes those of its operations.

use super::tables;
use super::target_directory::TargetDirectory;
use super::values::{read_percent_fraction, read_time_distribution, read_u32, reject};
use crate::resolve::scenario::deployment_index::tables_by_deployment;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::{did_you_mean, quoted};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, Operation, OperationStep};
use sim_eks::plan::traffic::Call;
use sim_kernel::SortedMap;

/// The simulator's limits for one workload or dependency: the number of operations, and the total number of calls that
/// those operations make.
const OPERATIONS_MAX: usize = 255;
const OPERATION_CALLS_MAX: u64 = 50_000;

/// The operations (kinds of request) of each destination. The entries of `traffic.servers` come first, followed by the
/// external dependencies.
pub(super) struct Operations(Vec<Vec<Operation>>);

impl Operations {
    /// Reads the `operations` tables. If operations use a call, the call's `fan_out` is set to the mean number of times
    /// that one request makes the call.
    ///
    /// The entries of `traffic.servers` must already have all their calls. `reached` holds the [`TargetDirectory`]
    /// index of each of those entries.
    pub fn read(
        file: &Fields,
        reached: &[usize],
        directory: &TargetDirectory,
        model: &mut Model,
        errors: &mut Errors,
    ) -> Self {
        let deployment_tables = tables_by_deployment(file, &model.deployments);
        let server_tables = model.traffic.servers.iter().zip(reached).map(|(server, target)| {
            deployment_tables[server.deployment].filter(|_| !directory.shared_services.contains_key(target))
        });
        let owners: Vec<Option<&Fields>> = server_tables.chain(tables(file, "dependencies").iter().map(Some)).collect();
        let mut all =
            Self(owners.iter().map(|owner| owner.map_or(Vec::new(), |it| read_operations(it, errors))).collect());
        for (server, owner) in owners.iter().enumerate().take(reached.len()) {
            let steps = owner.iter().flat_map(|it| tables(it, "operations")).flat_map(|it| tables(it, "steps"));
            let mut problems =
                steps.filter_map(|step| Some((step, all.unknown_reference_warning(step, server, model)?)));
            if let Some((step, text)) = problems.next() {
                let (place, field) = (errors.format_position(step.line), "operations".to_owned());
                model.diagnostics.push(Diagnostic::new(DiagnosticKind::IgnoredInput, place, field, text));
            }
        }
        all.set_mean_fan_outs(reached, directory, model);
        all
    }

    /// Stores the operations in the model, keyed by server name. The names in `traffic.servers` must be final.
    pub fn store(self, model: &mut Model) {
        let names: Vec<String> = model.full_traffic().servers.iter().map(|server| server.name.clone()).collect();
        for (name, operations) in names.into_iter().zip(self.0).filter(|(_, operations)| !operations.is_empty()) {
            model.objects.traffic.servers.entry(name).or_default().operations = operations;
        }
    }

    /// Returns a warning if an entry of an operation's `steps` names an unknown call or operation. Without the warning,
    /// a typo would silently remove calls. An unknown name is not an error, because a scenario variant may remove
    /// calls.
    fn unknown_reference_warning(&self, step: &Fields, server: usize, model: &Model) -> Option<String> {
        let (server, name) = (&model.traffic.servers[server], step.text("call")?);
        let Some(call) = server.calls.iter().find(|call| call.name == *name) else {
            let hint = did_you_mean(name, server.calls.iter().map(|call| call.name.as_str()));
            return Some(format!("{} has no call {}, so its steps are skipped{hint}", server.name, quoted(name)));
        };
        let (requested, known) = (step.text("operation")?, self.0.get(call.to)?);
        (!known.is_empty() && known.iter().all(|operation| operation.name != *requested)).then(|| {
            let hint = did_you_mean(requested, known.iter().map(|operation| operation.name.as_str()));
            format!("the target of {name} has no operation {}, so a random one is used{hint}", quoted(requested))
        })
    }

    /// Sets the `fan_out` of each call to the mean number of times that one request makes the call.
    ///
    /// That mean depends on the mix of operations that the caller receives. So the request rates are propagated from
    /// the traffic sources through `traffic.servers`, in which callers come before their callees.
    fn set_mean_fan_outs(&mut self, reached: &[usize], directory: &TargetDirectory, model: &mut Model) {
        let traffic = &mut model.plan.traffic;
        let mut arrivals = vec![ArrivalRates::default(); self.0.len()];
        for source in &traffic.sources {
            arrivals[source.server].without_operation += source.demand.rates(1.0)[1];
        }
        for (index, server) in traffic.servers.iter_mut().enumerate() {
            let (inbound, operations) = (std::mem::take(&mut arrivals[index]), &mut self.0[index]);
            let (total, members) = (inbound.total(), directory.shared_service_workloads(reached[index]));
            for member in members.iter().filter_map(|member| reached.iter().position(|target| target == member)) {
                arrivals[member].without_operation += total / members.len() as f64;
            }
            let fractions = inbound.operation_fractions(operations);
            for call in &mut server.calls {
                let Some(callee) = arrivals.get_mut(call.to) else { continue };
                update_call_fan_out(call, operations, &fractions, total, callee);
            }
        }
    }
}

/// Updates one call of a server that receives `rate` requests per second. `fractions` holds the fraction of those requests
/// for each operation.
///
/// First, each operation step that uses `call` has its fan-out multiplied by `call.fan_out`. Then `call.fan_out`
/// becomes the mean number of calls per request. The resulting call rate is added to `callee`.
fn update_call_fan_out(
    call: &mut Call,
    operations: &mut [Operation],
    fractions: &[f64],
    rate: f64,
    callee: &mut ArrivalRates,
) {
    let mut mean = None;
    for (operation, fraction) in operations.iter_mut().zip(fractions) {
        for step in operation.steps.iter_mut().filter(|step| step.call == call.name) {
            step.fan_out *= call.fan_out;
            let count = fraction * f64::from(step.times) * step.fan_out;
            *mean.get_or_insert(0.0) += count;
            callee.add(step.operation.as_ref(), rate * count);
        }
    }
    match mean {
        Some(mean) => call.fan_out = mean,
        None => callee.add(None, rate * call.fan_out),
    }
}

/// The requests per second that one workload or dependency receives, split by operation.
#[derive(Clone, Default)]
struct ArrivalRates {
    /// The rate of the requests whose caller selects a specific operation, keyed by operation name.
    by_operation: SortedMap<String, f64>,
    without_operation: f64,
}

impl ArrivalRates {
    fn add(&mut self, operation: Option<&String>, rate: f64) {
        match operation {
            Some(name) => *self.by_operation.entry(name.clone()).or_default() += rate,
            None => self.without_operation += rate,
        }
    }

    fn total(&self) -> f64 {
        self.without_operation + self.by_operation.values().sum::<f64>()
    }

    /// Returns the fraction of the requests that each operation receives. Requests that select no operation are split
    /// by the operations' weights. If there are no requests at all, only the weights count.
    fn operation_fractions(&self, operations: &[Operation]) -> Vec<f64> {
        let total = self.total();
        let named = |operation: &Operation| self.by_operation.get(&operation.name).map_or(0.0, |rate| rate / total);
        let named: Vec<f64> = operations.iter().map(|it| if total > 0.0 { named(it) } else { 0.0 }).collect();
        let rest = (1.0 - named.iter().sum::<f64>()).max(0.0);
        let weights = operations.iter().map(|operation| operation.weight).sum::<f64>().max(1.0);
        operations.iter().zip(&named).map(|(operation, named)| named + rest * operation.weight / weights).collect()
    }
}

fn read_operations(owner: &Fields, errors: &mut Errors) -> Vec<Operation> {
    let listed = tables(owner, "operations");
    if listed.len() > OPERATIONS_MAX {
        let problem = format!("expected at most {OPERATIONS_MAX} operations, found {}", listed.len());
        reject(owner, "operations", problem, errors);
        return Vec::new();
    }
    let mut operations: Vec<Operation> = Vec::new();
    for fields in listed {
        let Some(operation) = read_operation(fields, errors) else { continue };
        if operations.iter().any(|other| other.name == operation.name) {
            reject(fields, "name", format!("duplicate operation {}", quoted(&operation.name)), errors);
        }
        operations.push(operation);
    }
    let steps: u64 = operations.iter().flat_map(|it| &it.steps).map(|step| u64::from(step.times)).sum();
    if steps > OPERATION_CALLS_MAX {
        reject(
            owner,
            "operations",
            format!("expected at most {OPERATION_CALLS_MAX} calls in all steps, found {steps}"),
            errors,
        );
    }
    operations
}

fn read_operation(fields: &Fields, errors: &mut Errors) -> Option<Operation> {
    let service_time = read_time_distribution(fields, "service_time", errors);
    let steps = tables(fields, "steps").iter().filter_map(|fields| read_operation_step(fields, errors)).collect();
    let mut operation = Operation::new(fields.text("name")?, f64::from(read_u32(fields, "weight")?));
    (operation.service_time, operation.steps) = (service_time, steps);
    Some(operation)
}

fn read_operation_step(fields: &Fields, errors: &mut Errors) -> Option<OperationStep> {
    let (share, fan_out) = (read_percent_fraction(fields, "share", errors)?, read_u32(fields, "fan_out")?);
    if fan_out > 1 && share < 1.0 {
        reject(fields, "share", "cannot be set together with a fan_out above 1", errors);
    }
    let mut step = OperationStep::new(fields.text("call")?);
    (step.times, step.fan_out) = (read_u32(fields, "times")?, f64::from(fan_out) * share);
    (step.with_previous, step.operation) = (*fields.flag("parallel")?, fields.text("operation").cloned());
    Some(step)
}
