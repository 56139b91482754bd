//! Describes margins, and the crashes that no margin explains.

use super::{Bound, Evidence, Margin, Resource, history_of, judged_workloads};
use reports::diagnosis::Cause;
use reports::show_value;
use scenarios::quantity::show_memory;
use sim_eks::Model;
use sim_eks::objects::ContainerHistory;
use sim_eks::quantity::counted;
use sim_eks::spec::NoteTopic;
use sim_study::Unit;

/// The widest margin that an audit mentions. It is what the remedy for a thin one leaves.
const NOTABLE_SPARE_MAX: f64 = 0.25;

/// A failure in the real cluster for which the input shows no setting to change.
pub(crate) struct Crash {
    pub workload: usize,
    pub cause: Cause,
    /// A clause that states it.
    pub text: String,
}

impl Crash {
    pub fn all(model: &Model) -> Vec<Crash> {
        let of = |workload| history_of(model, workload).iter().filter_map(move |it| Crash::of(model, workload, it));
        let evicted =
            |workload| history_of(model, workload).iter().filter_map(move |it| Crash::evictions(model, workload, it));
        judged_workloads(model).flat_map(|workload| of(workload).chain(evicted(workload))).collect()
    }

    fn evictions(model: &Model, workload: usize, history: &ContainerHistory) -> Option<Crash> {
        let pods = counted(Some(history.evicted_pods as usize).filter(|pods| *pods > 0)?, "pod");
        let lack = match &history.evicted_for[..] {
            "" => String::new(),
            "ephemeral-storage-limit" => " for exceeding its limit on ephemeral storage".to_owned(),
            resource => format!(" for lack of {resource}"),
        };
        let text = format!("a kubelet evicted {pods} of {}{lack}", model.workload_full_name(workload));
        Some(Crash { workload, cause: Cause::Evicted, text })
    }

    fn of(model: &Model, workload: usize, history: &ContainerHistory) -> Option<Crash> {
        let listed =
            model.containers_of(workload).iter().find(|it| it.name == history.name || it.is_main && history.is_main);
        let pod_limit = || model.deployments.get(workload).filter(|_| history.is_main)?.control.memory.limit_mib;
        let has_limit = listed.and_then(|it| it.memory_limit_mib).or_else(pod_limit).is_some();
        let name = subject(model, workload, (!history.is_main).then_some(&history.name));
        let (cause, text) = match history {
            ContainerHistory { crash_looping_pods: pods @ 1.., exit_code, .. } => {
                let code = exit_code.map_or_else(String::new, |code| format!(" with exit code {code}"));
                (Cause::CrashLoop, format!("{name} keeps crashing{code} {}", extent(*pods, history.restarts)))
            }
            // An init container has no margin, because the model does not keep its limit.
            ContainerHistory { oom_killed_pods: pods @ 1.., oom_limit_mib, .. } if !has_limit => {
                let reason = match oom_limit_mib {
                    Some(_) if history.is_main || listed.is_some() => return None,
                    Some(limit) => format!("at its limit of {}", show_memory(*limit)),
                    None => "without a memory limit, so its node ran out of memory,".to_owned(),
                };
                (Cause::OomKill, format!("{name} was OOM-killed {reason} {}", extent(*pods, history.restarts)))
            }
            _ => return None,
        };
        Some(Crash { workload, cause, text })
    }
}

fn subject(model: &Model, workload: usize, container: Option<&String>) -> String {
    let name = model.workload_full_name(workload);
    container.map_or(name.clone(), |container| format!("container {container} of {name}"))
}

fn extent(pods: u32, restarts: u32) -> String {
    let restarts = if restarts > 1 { format!(" (up to {restarts} restarts)") } else { String::new() };
    format!("in {}{restarts}", counted(pods as usize, "pod"))
}

impl Margin {
    /// Returns a noun phrase, such as `memory of shop/search`.
    pub fn title(&self, model: &Model) -> String {
        let sidecar = self.container.as_ref().filter(|_| self.is_sidecar);
        let sidecar = sidecar.map_or_else(String::new, |name| format!(", {name}"));
        let node = if matches!(self.bound, Bound::SharedNode(_)) { "node " } else { "" };
        format!("{node}{} of {}{sidecar}", self.resource.name(), model.workload_full_name(self.workload))
    }

    /// Formats the margin, rounded down so that it never promises too much.
    pub fn format_spare(&self) -> String {
        match (self.spare() * 100.0 + 1e-6).floor() {
            percent if percent < 0.0 || matches!(self.evidence, Evidence::Killed { .. }) => "none".to_owned(),
            percent => format!("+{percent} %"),
        }
    }

    /// Returns a clause that states the need and the ceiling.
    pub fn describe(&self, model: &Model) -> String {
        let name = subject(model, self.workload, self.container.as_ref().filter(|_| self.is_sidecar));
        let [need, ceiling] = [self.need, self.ceiling].map(|amount| match self.resource {
            Resource::Memory => show_memory(amount as u64),
            _ => show_value(Unit::Seconds, amount),
        });
        let about = if self.evidence == Evidence::Estimated { "about " } else { "" };
        match (self.bound, self.evidence) {
            (Bound::Probe(probe), Evidence::Killed { pods, restarts }) => format!(
                "a probe has killed {name} before it had started, {}, and its {probe} probe allows only {ceiling}",
                extent(pods, restarts)
            ),
            (Bound::Probe(probe), _) => format!("{name} takes {need} to start, and its {probe} probe allows {ceiling}"),
            (Bound::MemoryLimit | Bound::NodeMemory, Evidence::Killed { pods, restarts }) => {
                let bound = if self.bound == Bound::MemoryLimit { "its limit is" } else { "its node has" };
                format!("{name} was OOM-killed {}, and {bound} {ceiling}", extent(pods, restarts))
            }
            (Bound::SharedNode(pod_mib), _) => format!(
                "{name} uses up to {} of memory but requests {}, and one of its nodes is {:.0} % full",
                show_memory(pod_mib),
                show_memory(super::memory::request_mib(model, self.workload)),
                100.0 * self.used()
            ),
            (Bound::MemoryLimit, _) => format!("{name} uses {about}{need} of memory, and its limit is {ceiling}"),
            (Bound::NodeMemory, _) => {
                format!("{name} uses {about}{need} of memory without an effective limit, and its node has {ceiling}")
            }
            _ => format!("{name} uses {:.0} % of what its most replicas can serve", 100.0 * self.need / self.ceiling),
        }
    }

    /// Returns what happens when the margin runs out.
    pub fn symptom(&self) -> &'static str {
        match self.bound {
            Bound::MemoryLimit => "OOM kills",
            Bound::NodeMemory => "its node runs out of memory",
            Bound::SharedNode(_) => "evictions, or the node hangs",
            Bound::Probe(_) => "new pods never start",
            Bound::CpuLimit => "throttled; requests queue",
            Bound::NodeCpu => "its nodes saturate; requests queue",
            Bound::Workers => "all workers busy; requests queue",
        }
    }

    /// Returns why a thin margin does not decide, or `None` if it does or is not thin.
    pub fn excuse(&self) -> Option<&'static str> {
        let reason = match self.evidence {
            Evidence::ByDesign => "its heap or cache stays near the limit by design, and it was not OOM-killed",
            _ => "only whole pods were measured; add kubectl top pods --containers",
        };
        (self.is_thin() && !self.decides()).then_some(reason)
    }
}

/// Returns the sentence that says which margins were not judged, and how to measure them.
pub(crate) fn not_judged(model: &Model, margins: &[Margin]) -> Option<String> {
    Some(format!("Margins of {} were not judged: ekssim snapshot measures them", unjudged_resources(model, margins)?))
}

/// Returns the sentence that names the thinnest margin, if it passes but a busy day could use it up.
pub(crate) fn thinnest_passing(model: &Model, margins: &[Margin]) -> Option<String> {
    let is_notable =
        |it: &&Margin| !it.is_thin() && it.evidence == Evidence::Measured && it.spare() < NOTABLE_SPARE_MAX;
    let margin = margins.iter().find(is_notable)?;
    Some(format!(
        "The next margin to run out is the {} ({}): {}",
        margin.title(model),
        margin.format_spare(),
        margin.symptom()
    ))
}

/// Names the resources of which no workload has a measurement.
pub(crate) fn unjudged_resources(model: &Model, margins: &[Margin]) -> Option<&'static str> {
    let has = |resource| margins.iter().any(|margin| margin.resource == resource);
    let has_memory = has(Resource::Memory)
        || model.objects.measured.workloads.values().any(|measured| measured.memory_mib.highest().is_some());
    let has_unknown_startup = sim_eks::spec::Spec::of(model).has_note(NoteTopic::StartupTime);
    match (has_memory, has(Resource::Startup) || !has_unknown_startup) {
        (true, true) => None,
        (false, true) => Some("memory"),
        (true, false) => Some("startup"),
        (false, false) => Some("memory and startup"),
    }
}
