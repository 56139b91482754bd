//! The table of former names refers to today's names as text, so a rename could orphan a row.

use crate::studies::shared::cluster_incidents::Event;
use reports::diagnosis::cause::CAUSES;
use scenarios::former_names::{Accepted, accepting};
use sim_eks::objects::{DefectKind, DiagnosticKind};

#[test]
fn weaknesses_keep_their_former_names() {
    let count = |kind| CAUSES.iter().filter(|cause| !accepting(kind, &cause.name()).is_empty()).count();
    let kinds = [Accepted::Outage, Accepted::BlockedOperation, Accepted::LostWork, Accepted::Weakness];
    assert_eq!(kinds.map(count), [10, 1, 1, 1]);
}

#[test]
fn defects_and_regressions_keep_their_former_names() {
    for (kind, name, former) in [
        (Accepted::Defect, DefectKind::NotReady.name(), "unavailable"),
        (Accepted::Defect, DiagnosticKind::ClosedPort.name(), "security-group"),
        (Accepted::Regression, Event::ZoneOutage.name(), "zone-lost"),
        (Accepted::Regression, Event::NodeFailure.name(), "node-lost"),
        (Accepted::Regression, Event::NodeUpgrade.name(), "node-upgrade"),
        (Accepted::RegressionOfApplication, Event::SubnetCut.name(), "zone-lost"),
        (Accepted::RegressionOfApplication, Event::NatOutage.name(), "peak-nat-lost"),
    ] {
        assert!(accepting(kind, name).contains(&former), "{name}");
    }
}
