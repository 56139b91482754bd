//! What a pod requests, as the scheduler adds it up.

use super::part::Part;
use super::remarks::Remarks;
use crate::scenario::quantity::parse;
use crate::yaml::shortened;

/// What one pod requests and may use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Requests {
    /// Thousandths of a core.
    pub milli_cpu: u64,
    /// Bytes.
    pub memory: u64,
    /// Bytes, if each of its containers has a limit.
    pub memory_limit: Option<u64>,
    /// Thousandths of a core, if each of its containers has a limit.
    pub milli_cpu_limit: Option<u64>,
    pub gpus: u64,
}

const MIB: u64 = 1 << 20;

/// Resources of the model. Others keep a pod off nodes as well.
const KNOWN: [&str; 3] = ["cpu", "memory", "nvidia.com/gpu"];

impl Requests {
    /// Reads those of a pod's spec.
    pub fn of(spec: Part<'_>, remarks: &mut Remarks) -> Requests {
        check(spec, remarks);
        let bytes = |thousandths: u128| whole(thousandths.div_ceil(1_000));
        Requests {
            milli_cpu: whole(pod_sum(spec, "cpu", request)),
            memory: bytes(pod_sum(spec, "memory", request)),
            memory_limit: is_limited(spec, "memory").then(|| bytes(pod_sum(spec, "memory", limit))),
            milli_cpu_limit: is_limited(spec, "cpu").then(|| whole(pod_sum(spec, "cpu", limit))),
            gpus: whole(pod_sum(spec, "nvidia.com/gpu", request) / 1_000),
        }
    }
}

fn whole(amount: u128) -> u64 {
    u64::try_from(amount).unwrap_or(u64::MAX)
}

/// What containers ask of a resource together, in thousandths. Init containers run one after another before the others,
/// sidecars among them go on beside all that comes later; a pod's own amount stands above those of its containers.
///
/// Source: kubernetes/component-helpers, resource/helpers.go, PodRequests.
fn pod_sum(spec: Part<'_>, resource: &str, ask: fn(Part<'_>, &str) -> Option<u128>) -> u128 {
    let overhead = spec.get("overhead").and_then(|overhead| quantity(overhead, resource)).unwrap_or(0);
    if let Some(own) = ask(spec, resource) {
        return own + overhead;
    }
    let asked = |container: Part<'_>| ask(container, resource).unwrap_or(0);
    let (mut sidecars, mut most) = (0, 0);
    for init in spec.items("initContainers") {
        if is_sidecar(init) {
            sidecars += asked(init);
        } else {
            most = most.max(sidecars + asked(init));
        }
    }
    most.max(sidecars + spec.items("containers").map(asked).sum::<u128>()) + overhead
}

/// Whether an init container goes on beside the pod's others.
pub(super) fn is_sidecar(init: Part<'_>) -> bool {
    init.text("restartPolicy") == Some("Always")
}

/// What is requested, or else the limit: it is the request then.
fn request(asker: Part<'_>, resource: &str) -> Option<u128> {
    let requested = asker.at("resources.requests").and_then(|requests| quantity(requests, resource));
    requested.or_else(|| limit(asker, resource))
}

fn limit(asker: Part<'_>, resource: &str) -> Option<u128> {
    quantity(asker.at("resources.limits")?, resource)
}

fn quantity(amounts: Part<'_>, resource: &str) -> Option<u128> {
    parse(amounts.get(resource)?.node.text()?).map(|(thousandths, _)| thousandths)
}

fn is_limited(spec: Part<'_>, resource: &str) -> bool {
    let mut lasting = spec.items("containers").chain(spec.items("initContainers").filter(|init| is_sidecar(*init)));
    limit(spec, resource).is_some() || lasting.all(|container| limit(container, resource).is_some())
}

/// Notes amounts that are none, or hardly meant, and containers without requests.
fn check(spec: Part<'_>, remarks: &mut Remarks) {
    let askers = || spec.items("containers").chain(spec.items("initContainers")).chain([spec]);
    for amounts in
        askers().flat_map(|asker| [asker.at("resources.requests"), asker.at("resources.limits")].into_iter().flatten())
    {
        amounts.entries().for_each(|(resource, amount)| check_amount(resource, amount, remarks));
    }
    let lacks = |resource: &str| {
        request(spec, resource).is_none() && spec.items("containers").any(|each| request(each, resource).is_none())
    };
    let missing = match (lacks("cpu"), lacks("memory")) {
        (true, true) => "no request for CPU and memory",
        (true, false) => "no request for CPU",
        (false, true) => "no request for memory",
        (false, false) => return,
    };
    let text = format!("a container has {missing}: assumed 0, as the scheduler does");
    remarks.assume(spec.line(), text);
}

fn check_amount(resource: &str, amount: Part<'_>, remarks: &mut Remarks) {
    let text = amount.node.text().unwrap_or_default();
    let Some((thousandths, _)) = parse(text) else {
        let shown = amount.node.shown();
        return remarks.warn(amount.line(), format!("{resource}: found {shown}, which is no quantity; taken as 0"));
    };
    if resource == "memory" && thousandths > 0 && thousandths < 1_000 * u128::from(MIB) {
        let (number, shown) = (text.trim_end_matches(|c: char| !c.is_ascii_digit()), shortened(text));
        let problem = format!("memory: found {shown}, less than 1Mi; did you mean {number}Mi");
        return remarks.warn(amount.line(), problem);
    }
    if thousandths > 0 && !KNOWN.contains(&resource) {
        remarks.leave_out(format!("Pod.spec.containers.resources.{resource}"), amount.line());
    }
}

/// Shows bytes exactly, in the shortest way in which people write them.
pub(super) fn show_bytes(bytes: u64) -> String {
    const UNITS: [(&str, u64); 8] = [
        ("Ti", MIB << 20),
        ("Gi", MIB << 10),
        ("Mi", MIB),
        ("T", 1_000_000_000_000),
        ("G", 1_000_000_000),
        ("M", 1_000_000),
        ("Ki", 1 << 10),
        ("k", 1_000),
    ];
    let whole = UNITS.iter().filter(|(_, unit)| bytes > 0 && bytes.is_multiple_of(*unit));
    let shown = whole.map(|(suffix, unit)| format!("{}{suffix}", bytes / unit)).min_by_key(String::len);
    match shown {
        Some(shown) => shown,
        None if bytes == 0 => "0".to_owned(),
        // A bare number so small is taken for a forgotten unit.
        None if bytes < MIB => format!("{}.{:03}k", bytes / 1_000, bytes % 1_000),
        None => bytes.to_string(),
    }
}
