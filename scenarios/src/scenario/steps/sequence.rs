//! What depends on several steps together: overlapping faults, and changes that build on earlier ones.

use super::Written;
use crate::problem::quoted;
use crate::scenario::fields::Errors;
use crate::scenario::network;
use sim_eks::plan::{Change, Cluster, Note, NoteKind, Step, ZoneId};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

/// A rule can be taken only from a security group that has it, or gets it.
pub(super) fn refuse_lost_rules(steps: &[Written], cluster: &Cluster, errors: &mut Errors) {
    let vpc = &cluster.network;
    for written in steps {
        let Change::SecurityRule { group, rule, allow: false } = &written.step.change else { continue };
        let added = Change::SecurityRule { group: *group, rule: rule.clone(), allow: true };
        let group = &vpc.security_groups[*group];
        if !group.inbound.contains(rule) && !steps.iter().any(|other| other.step.change == added) {
            let rules: Vec<String> = group.inbound.iter().map(|rule| quoted(&network::show_rule(rule, vpc))).collect();
            let rules = if rules.is_empty() { "none".to_owned() } else { rules.join(", ") };
            let problem = format!("{} has no such inbound rule; its inbound rules are: {rules}", group.name);
            errors.add(written.line, format!("{}.rule", written.field), problem);
        }
    }
}

/// Who leaves the ranges of the public endpoint as they are, leaves them as the last change before has them.
pub(super) fn keep_ranges(steps: &mut [Written], cluster: &Cluster, notes: &mut Vec<Note>, errors: &Errors) {
    let mut before = cluster.network.access.clone();
    for written in steps {
        let Change::EndpointAccess { access } = &mut written.step.change else { continue };
        if written.keeps_ranges {
            access.public_cidrs.clone_from(&before.public_cidrs);
        }
        if *access == before {
            let place = errors.place(written.line);
            let text = "EKS rejects an update that changes nothing".to_owned();
            notes.push(Note { kind: NoteKind::Warning, place, field: written.field.clone(), text });
        }
        before.clone_from(access);
    }
}

/// A thing that has failed cannot fail again before it returns: such a file means something else.
pub(super) fn refuse_overlaps(steps: &[Written], errors: &mut Errors) {
    for (index, later) in steps.iter().enumerate() {
        for earlier in &steps[..index] {
            let (Some((what, from, until)), Some((same, start, end))) = (extent(&earlier.step), extent(&later.step))
            else {
                continue;
            };
            if what == same && start < until && from < end {
                if earlier.field == later.field {
                    let problem = format!(
                        "the fault repeats while {} is still down; `every` must be at least the duration",
                        what.0
                    );
                    return errors.add(later.line, format!("{}.every", later.field), problem);
                }
                let time = |nanos| show_duration(SimDuration::from_nanos(nanos));
                let back = if until == u64::MAX { "on".to_owned() } else { format!("to {}", time(until)) };
                let problem = format!(
                    "overlaps {} on line {}: {} is down from {} {back}, and this fault starts at {}",
                    earlier.field,
                    earlier.line.number,
                    what.0,
                    time(from),
                    time(start),
                );
                errors.add(later.line, later.field.clone(), problem);
                break;
            }
        }
    }
}

/// What a fault takes away, and which of its kind.
type Taken = (&'static str, usize);

/// What a fault takes away, from when to when, in nanoseconds.
fn extent(step: &Step) -> Option<(Taken, u64, u64)> {
    let (what, which, lasts) = match &step.change {
        Change::ZonePowerLoss { zone, lasts } => ("the zone", Some(zone.index()), lasts),
        Change::ApiServerLoss { zone, lasts } => ("the zone's API server", zone.map(ZoneId::index), lasts),
        Change::EtcdMemberLoss { zone, lasts } => ("the zone's etcd member", zone.map(ZoneId::index), lasts),
        Change::StsTrouble { lasts, .. } => ("STS", Some(0), lasts),
        Change::ZoneCut { zone, lasts, .. } => ("the zone's network", Some(zone.index()), lasts),
        Change::WebhookTrouble { webhook, lasts, .. } => ("the webhook", Some(*webhook), lasts),
        _ => return None,
    };
    // The leader moves on: a second loss takes another one.
    let which = which?;
    let start = step.at.as_nanos();
    let end = lasts.map_or(u64::MAX, |lasts| start.saturating_add(lasts.as_nanos()));
    Some(((what, which), start, end))
}
