//! Validation that involves more than one fault or change: overlapping faults, and changes that depend on earlier
//! changes.

use super::LocatedStep;
use crate::resolve::scenario::network;
use crate::tables::fields::Errors;
use crate::text::problem::quoted;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Change, Cluster, Step, ZoneId};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

/// Rejects a `security_group.revoke` change whose rule never exists. A rule exists if the security group starts with
/// it, or if a `security_group.allow` change adds it.
pub(super) fn reject_revoking_unknown_rules(steps: &[LocatedStep], cluster: &Cluster, errors: &mut Errors) {
    let vpc = &cluster.network;
    for located in steps {
        let Change::SecurityRule { group, rule, allow: false } = &located.step.change else { continue };
        let added = Change::SecurityRule { group: *group, rule: rule.clone(), allow: true };
        let group = &vpc.security_groups[*group];
        if !group.inbound.contains(rule) && !steps.iter().any(|other| other.step.change == added) {
            let rules: Vec<String> =
                group.inbound.iter().map(|rule| quoted(&network::format_inbound_rule(rule, vpc))).collect();
            let rules = if rules.is_empty() { "none".to_owned() } else { rules.join(", ") };
            let problem = format!("{} has no such inbound rule; its inbound rules are: {rules}", group.name);
            errors.add(located.line, format!("{}.rule", located.table_path), problem);
        }
    }
}

/// Fills in `publicAccessCidrs` for each `endpoint.access` change that omits the list, using the list in effect before
/// the change. Also warns about `endpoint.access` changes that have no effect.
pub(super) fn inherit_public_cidrs(
    steps: &mut [LocatedStep],
    cluster: &Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &Errors,
) {
    let mut before = cluster.network.access.clone();
    for located in steps {
        let Change::EndpointAccess { access } = &mut located.step.change else { continue };
        if located.keeps_public_access_cidrs {
            access.public_cidrs.clone_from(&before.public_cidrs);
        }
        if *access == before {
            let place = errors.format_position(located.line);
            let text = "EKS rejects an update that changes nothing".to_owned();
            notes.push(Diagnostic::new(DiagnosticKind::RefusedOperation, place, located.table_path.clone(), text));
        }
        before.clone_from(access);
    }
}

/// Rejects a fault whose target is still down from another fault. Such an overlap is probably an error in the scenario.
pub(super) fn reject_overlapping_faults(steps: &[LocatedStep], errors: &mut Errors) {
    for (index, later) in steps.iter().enumerate() {
        for earlier in &steps[..index] {
            let (Some((target, from, until)), Some((later_target, start, end))) =
                (target_and_interval(&earlier.step), target_and_interval(&later.step))
            else {
                continue;
            };
            if target == later_target && start < until && from < end {
                if earlier.table_path == later.table_path {
                    let problem = format!(
                        "the fault repeats while {} is still down; `every` must be at least the duration",
                        target.0
                    );
                    return errors.add(later.line, format!("{}.every", later.table_path), problem);
                }
                let time = |nanos| show_duration(SimDuration::from_nanos(nanos));
                let end_text = if until == u64::MAX { "on".to_owned() } else { format!("to {}", time(until)) };
                let problem = format!(
                    "overlaps {} on line {}: {} is down from {} {end_text}, and this fault starts at {}",
                    earlier.table_path,
                    earlier.line.number,
                    target.0,
                    time(from),
                    time(start),
                );
                errors.add(later.line, later.table_path.clone(), problem);
                break;
            }
        }
    }
}

/// The target of a fault: a description such as "the zone", and the index of the zone or webhook.
type Target = (&'static str, usize);

/// Returns a fault's target, and its start and end times in nanoseconds.
fn target_and_interval(step: &Step) -> Option<(Target, u64, u64)> {
    let (target, index, duration) = match &step.change {
        Change::ZonePowerLoss { zone, lasts: duration } => ("the zone", Some(zone.index()), duration),
        Change::ApiServerLoss { zone, lasts: duration } => ("the zone's API server", zone.map(ZoneId::index), duration),
        Change::EtcdMemberLoss { zone, lasts: duration } => {
            ("the zone's etcd member", zone.map(ZoneId::index), duration)
        }
        Change::StsTrouble { lasts: duration, .. } => ("STS", Some(0), duration),
        Change::ZoneCut { zone, lasts: duration, .. } => ("the zone's network", Some(zone.index()), duration),
        Change::WebhookTrouble { webhook, lasts: duration, .. } => ("the webhook", Some(*webhook), duration),
        _ => return None,
    };
    // Skip a fault that targets the current leader. Leadership moves after the first such fault, so a second fault
    // affects a different member.
    let index = index?;
    let start = step.at.as_nanos();
    let end = duration.map_or(u64::MAX, |duration| start.saturating_add(duration.as_nanos()));
    Some(((target, index), start, end))
}
