//! A zonal shift of the cluster (Amazon Application Recovery Controller): the zone that its traffic and its new nodes keep
//! out of. Somebody shifts by hand, or AWS does so by itself while it takes a zone for impaired; one zone at a time, and
//! somebody's will comes first.

use crate::cause::Cause;
use crate::ids::NodeId;
use crate::plan::ZoneId;

/// The shift of a cluster.
#[derive(Clone, Debug, Default)]
pub struct ZonalShift {
    /// The last fact of it.
    pub story: Cause,
    /// By hand: the zone, and the step of the plan.
    by_hand: Option<(ZoneId, u32)>,
    by_aws: Option<ZoneId>,
    /// The faults that impair a zone now, by their steps.
    impaired: Vec<(ZoneId, u32)>,
    cordoned: Vec<NodeId>,
}

impl ZonalShift {
    /// The zone that is shifted away from.
    pub fn away(&self) -> Option<ZoneId> {
        self.by_hand.map(|(zone, _)| zone).or(self.by_aws)
    }

    /// Somebody shifts away from a zone. `false` if a shift by hand is under way: it has to end first.
    pub fn begins_by_hand(&mut self, zone: ZoneId, step: u32) -> bool {
        let is_free = self.by_hand.is_none();
        if is_free {
            self.by_hand = Some((zone, step));
        }
        is_free
    }

    /// The shift that began with a step expires.
    pub fn ends_by_hand(&mut self, step: u32) {
        self.by_hand = self.by_hand.filter(|(_, by)| *by != step);
    }

    /// A fault impairs a zone.
    pub fn is_impaired(&mut self, zone: ZoneId, step: u32) {
        self.impaired.push((zone, step));
    }

    /// A fault is over.
    pub fn recovers(&mut self, step: u32) {
        self.impaired.retain(|(_, by)| *by != step);
    }

    /// AWS looks at a zone, and shifts away from it or back.
    pub fn aws_looks(&mut self, zone: ZoneId) {
        let is_impaired = self.impaired.iter().any(|(of, _)| *of == zone);
        match self.by_aws {
            None if is_impaired => self.by_aws = Some(zone),
            Some(away) if away == zone && !is_impaired => self.by_aws = None,
            _ => {}
        }
    }

    /// The shift has a node cordoned.
    pub fn cordons(&mut self, node: NodeId) {
        self.cordoned.push(node);
    }

    /// The shift is over: the nodes that it had cordoned.
    pub fn lets_go(&mut self) -> Vec<NodeId> {
        std::mem::take(&mut self.cordoned)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn somebodys_will_comes_before_that_of_aws() {
        let mut shift = ZonalShift::default();
        shift.is_impaired(ZoneId(1), 7);
        shift.aws_looks(ZoneId(1));
        assert_eq!(shift.away(), Some(ZoneId(1)));
        assert!(shift.begins_by_hand(ZoneId(2), 8) && !shift.begins_by_hand(ZoneId(0), 9));
        assert_eq!(shift.away(), Some(ZoneId(2)));
        shift.ends_by_hand(9);
        assert_eq!(shift.away(), Some(ZoneId(2)), "what was refused has no end");
        shift.ends_by_hand(8);
        assert_eq!(shift.away(), Some(ZoneId(1)));
    }

    #[test]
    fn aws_shifts_back_once_nothing_impairs_the_zone() {
        let mut shift = ZonalShift::default();
        (7..9).for_each(|step| shift.is_impaired(ZoneId(1), step));
        shift.aws_looks(ZoneId(1));
        shift.recovers(7);
        shift.aws_looks(ZoneId(1));
        assert_eq!(shift.away(), Some(ZoneId(1)));
        shift.recovers(8);
        shift.aws_looks(ZoneId(0));
        assert_eq!(shift.away(), Some(ZoneId(1)), "another zone tells nothing");
        shift.aws_looks(ZoneId(1));
        assert_eq!(shift.away(), None);
    }
}
