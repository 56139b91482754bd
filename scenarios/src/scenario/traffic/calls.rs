//! Calls between workloads, and which workloads traffic reaches through them.

use super::names::Directory;
use super::tables;
use super::values::{client, count, refuse, share};
use crate::scenario::fields::{Errors, Fields};
use crate::scenario::tree::quoted;
use sim_eks::plan::traffic::Call;
use std::collections::BTreeSet;

/// The most workloads in one chain of calls.
const DEPTH_MAX: usize = 64;

/// A call as it is listed; `from` and `call.to` are indices of Deployments.
pub(super) struct Listed<'f> {
    pub from: usize,
    pub call: Call,
    fields: &'f Fields,
}

pub(super) fn read<'f>(file: &'f Fields, directory: &Directory, errors: &mut Errors) -> Vec<Listed<'f>> {
    let all: Vec<Listed<'_>> =
        tables(file, "calls").iter().filter_map(|fields| call(fields, directory, errors)).collect();
    let mut names = BTreeSet::new();
    for Listed { call, fields, .. } in all.iter().filter(|listed| !names.insert(&listed.call.name)) {
        refuse(fields, "name", format!("there is another call {}; give each a name", quoted(&call.name)), errors);
    }
    all
}

fn call<'f>(fields: &'f Fields, directory: &Directory, errors: &mut Errors) -> Option<Listed<'f>> {
    let (from, to) = (directory.deployment(fields, "from", errors), directory.service(fields, "to", errors));
    let client = client(fields, errors);
    let (share, fan_out) = (share(fields, "share", errors)?, count(fields, "fan_out")?);
    if fan_out > 1 && share < 1.0 {
        refuse(fields, "share", "cannot stand beside a fan_out above 1", errors);
    }
    let (from, to) = (from?, to?);
    let name =
        fields.text("name").cloned().unwrap_or_else(|| format!("{}-{}", directory.name(from), directory.name(to)));
    let call = Call { name, to, fan_out: f64::from(fan_out) * share, required: *fields.flag("required")?, client };
    Some(Listed { from, call, fields })
}

/// The Deployments that requests reach from these, each before those that it calls; `None` after an error.
pub(super) fn reached(
    entries: impl DoubleEndedIterator<Item = usize>,
    calls: &[Listed<'_>],
    errors: &mut Errors,
) -> Option<Vec<usize>> {
    let mut done = Vec::new();
    for entry in entries.rev() {
        visit(entry, calls, &mut Vec::new(), &mut done, errors)?;
    }
    done.reverse();
    Some(done)
}

fn visit(
    own: usize,
    calls: &[Listed<'_>],
    chain: &mut Vec<usize>,
    done: &mut Vec<usize>,
    errors: &mut Errors,
) -> Option<()> {
    if done.contains(&own) {
        return Some(());
    }
    chain.push(own);
    for Listed { call, fields, .. } in calls.iter().rev().filter(|listed| listed.from == own) {
        if chain.contains(&call.to) {
            refuse(fields, "to", "closes a cycle of calls, in which a request would never end", errors);
            return None;
        }
        if chain.len() == DEPTH_MAX {
            refuse(
                fields,
                "to",
                format!("makes a chain of calls longer than the {DEPTH_MAX} workloads allowed"),
                errors,
            );
            return None;
        }
        visit(call.to, calls, chain, done, errors)?;
    }
    done.extend(chain.pop());
    Some(())
}
