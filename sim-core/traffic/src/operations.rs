//! The kinds of requests that one Service handles, each with its own sequence of calls.

use sim_kernel::Distribution;

use crate::balancing::ProxyRole;
use crate::layout::check::{CheckResult, check_index, check_range, layout_error};
use crate::topology::{ServiceOptions, Topology};

/// The maximum combined number of operation steps and downstream calls in a Service. Step indices and call counts are
/// stored in 16 bits.
const STEPS_AND_CALLS_MAX: usize = 60_000;

/// A kind of request to a Service, such as one API route. The calling service's [`OperationStep`] may specify the
/// operation; otherwise it is drawn at random.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Operation {
    /// The weight of this operation, from 0 to 10^12. If a caller does not specify an operation, one is drawn in
    /// proportion to the weights. If all weights are 0, such a request has no operation.
    pub weight: f64,
    /// Overrides the service time that the Service or a [`ClassCost`](crate::ClassCost) sets. The mean CPU time scales
    /// in proportion.
    pub service_time: Option<Distribution>,
    /// The downstream calls that this operation makes. A call that no operation lists as a step is common to all
    /// requests, and is made before these steps.
    pub steps: Vec<OperationStep>,
}

impl Operation {
    /// The maximum number of operations per Service.
    pub(crate) const MAX: usize = 255;

    /// Creates an operation without steps or its own service time.
    pub fn new(weight: f64) -> Self {
        Self { weight, service_time: None, steps: Vec::new() }
    }
}

/// One step of an [`Operation`]. A step makes one of the Service's downstream calls. All steps that make the same call
/// share that call's connections, client settings and request counts.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct OperationStep {
    /// The call to make, as an index into [`Service::calls`](crate::Service::calls).
    pub call: u16,
    /// Overrides [`Call::fan_out`](crate::Call::fan_out).
    pub fan_out: f64,
    /// Whether this step runs in parallel with the previous one.
    pub with_previous: bool,
    /// The operation to request, as an index into the called Service's operations; `None` for a random one.
    pub operation: Option<u8>,
}

impl OperationStep {
    /// Creates a step that makes a call once, after the previous step.
    pub fn new(call: u16) -> Self {
        Self { call, fan_out: 1.0, with_previous: false, operation: None }
    }
}

impl Topology {
    pub(crate) fn check_operations(&self) -> CheckResult {
        self.services.iter().enumerate().try_for_each(|(index, options)| {
            let checked = self.check_operations_of(index, options);
            checked
                .or_else(|error| layout_error(&format!("services[{index}].operations.{}", error.field), error.problem))
        })
    }

    fn check_operations_of(&self, service: usize, options: &ServiceOptions) -> CheckResult {
        check_range("cpu_variation", options.cpu_variation.unwrap_or(1.0), 0.1..=10.0)?;
        check_range("length", options.operations.len(), 0..=Operation::MAX)?;
        let steps: usize = options.operations.iter().map(|operation| operation.steps.len()).sum();
        if steps > 0 {
            check_range("steps", steps + options.calls.len(), 0..=STEPS_AND_CALLS_MAX)?;
        }
        for operation in &options.operations {
            check_range("weight", operation.weight, 0.0..=1e12)?;
            operation.steps.iter().try_for_each(|step| self.check_step(service, step))?;
            let calls: f64 = operation.steps.iter().map(|step| step.fan_out.ceil()).sum();
            check_range("calls", calls, 0.0..=STEPS_AND_CALLS_MAX as f64)?;
        }
        Ok(())
    }

    fn check_step(&self, service: usize, step: &OperationStep) -> CheckResult {
        let (calls, index) = (&self.layout.services[service].calls, usize::from(step.call));
        check_index("call", index, calls.len())?;
        check_range("fan_out", step.fan_out, 0.0..=1000.0)?;
        let proxy = self.services[service].calls[index].proxy.as_ref();
        if proxy.is_some_and(|proxy| matches!(proxy.role, ProxyRole::Gateway)) {
            return layout_error("call", "a route cannot be a step".into());
        }
        let operation_count = self.services[calls[index].to.index()].operations.len();
        step.operation.iter().try_for_each(|&operation| check_index("operation", operation.into(), operation_count))
    }
}
