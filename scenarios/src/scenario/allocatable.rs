//! What the nodes of a group give to pods, where that is known better than from their instance type.

use super::fields::{Errors, Fields, Leaf};
use crate::catalogue;
use crate::problem::{did_you_mean, quoted};
use crate::quantity::{parse_cpu, parse_memory};
use sim_eks::plan::Offering;

/// What is known, by instance type.
#[derive(Debug, Default)]
pub(super) struct Allocatable(Vec<(String, Room)>);

/// What a node gives to pods; `None` is what its instance type says.
#[derive(Clone, Copy, Debug, Default)]
struct Room {
    milli_cpu: Option<u64>,
    memory_mib: Option<u64>,
    pods: Option<u32>,
}

/// Reads the key of a node group; what is wrong is noted.
pub(super) fn read(fields: &Fields, errors: &mut Errors) -> Allocatable {
    let mut known = Allocatable::default();
    for leaf in fields.leaves("allocatable").into_iter().flatten() {
        match room(leaf) {
            Ok(room) => known.0.push((leaf.path.clone(), room)),
            Err(problem) => errors.add(leaf.line, format!("{}.{}", fields.field("allocatable"), leaf.path), problem),
        }
    }
    known
}

fn room(leaf: &Leaf) -> Result<Room, String> {
    if catalogue::instance_type(&leaf.path).is_none() {
        let hint = did_you_mean(&leaf.path, catalogue::instance_type_names());
        return Err(format!("unknown EC2 instance type {}{hint}", quoted(&leaf.path)));
    }
    let mut room = Room::default();
    for part in leaf.text.split(',') {
        let (key, value) = part.split_once('=').unwrap_or((part, ""));
        let (key, value) = (key.trim(), value.trim());
        let found = |wanted: String| format!("expected {wanted}, found {}", quoted(part));
        match key {
            "cpu" => room.milli_cpu = Some(parse_cpu(value).map_err(found)?),
            "memory" => room.memory_mib = Some(parse_memory(value).map_err(found)?),
            "pods" => room.pods = Some(value.parse().map_err(|_| found("an integer number of pods".to_owned()))?),
            _ => {
                return Err(found("a comma-separated list of cpu=QUANTITY, memory=QUANTITY or pods=NUMBER".to_owned()));
            }
        }
    }
    Ok(room)
}

impl Allocatable {
    /// Whether it says how many pods a node holds, so that neither EKS nor the VPC CNI has a say.
    pub fn has_pods(&self) -> bool {
        self.0.iter().any(|(_, room)| room.pods.is_some())
    }

    /// The offering with what is known of its type.
    pub fn applied_to(&self, mut offering: Offering) -> Offering {
        if let Some((_, room)) = self.0.iter().find(|(name, _)| *name == offering.instance_type) {
            let own = offering.allocatable;
            offering.allocatable.milli_cpu = room.milli_cpu.unwrap_or(own.milli_cpu);
            offering.allocatable.memory_mib = room.memory_mib.unwrap_or(own.memory_mib);
            offering.max_pods = room.pods.unwrap_or(offering.max_pods);
        }
        offering
    }
}
