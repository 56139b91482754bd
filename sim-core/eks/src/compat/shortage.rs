//! A shortage of capacity, which the engine now keeps as a fault.

use crate::cause::Cause;
use crate::ids::GroupId;
use crate::plan::{Offering, ZoneId};

/// EC2 has no instances to launch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shortage {
    /// The step of the plan that brought it.
    pub step: u32,
    /// Where; `None` is everywhere.
    pub zone: Option<ZoneId>,
    /// For which group; `None` is for all.
    pub group: Option<GroupId>,
    /// Of which instance type; `None` is of all.
    pub instance_type: Option<String>,
    /// Whether only Spot instances are short.
    pub spot: bool,
    /// The fact that tells of it.
    pub cause: Cause,
}

impl Shortage {
    /// Whether it keeps a group from launching one of its offerings in a zone.
    pub fn holds(&self, group: GroupId, zone: ZoneId, offering: &Offering) -> bool {
        (offering.spot || !self.spot)
            && self.instance_type.as_ref().is_none_or(|short| *short == offering.instance_type)
            && self.concerns(group, zone)
    }

    /// Whether it is one of instances that a group would launch in a zone.
    pub fn concerns(&self, group: GroupId, zone: ZoneId) -> bool {
        self.zone.is_none_or(|short| short == zone) && self.group.is_none_or(|short| short == group)
    }
}
