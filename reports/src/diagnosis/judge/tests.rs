use super::miss::{ASSUMED_MAXIMUM, ASSUMED_RATE};
use super::*;
use crate::diagnosis::Cause;
use sim_eks::objects::{DefectKind, Diagnostic, Effect, SettingGroup};

fn defect(kind: DiagnosticKind) -> Defect {
    Diagnostic::new(kind, "", "shop/web", "text").to_defect().expect("the kind decides")
}

fn unknown(group: SettingGroup) -> Defect {
    let mut gap = defect(DiagnosticKind::UnknownSetting);
    gap.settings = vec![group];
    gap
}

fn model_gap(object: &str, reason: &str) -> Defect {
    let mut gap = Defect::new(DefectKind::ModelGap, object, Severity::Open, "text");
    gap.reason = reason.to_owned();
    gap
}

fn miss(causes: &[Cause]) -> Miss {
    Miss { origins: vec!["shop/web".to_owned()], causes: causes.to_vec(), ..Miss::default() }
}

fn evidence(defects: &[Defect], misses: &[Miss]) -> Evidence {
    let of_runs = Some(if misses.is_empty() { Met } else { Missed });
    Evidence { of_runs, defects: defects.to_vec(), misses: misses.to_vec(), ..Evidence::default() }
}

fn verdict(defects: &[Defect], misses: &[Miss]) -> VerdictStatus {
    judge(evidence(defects, misses)).verdict().expect("there are objectives")
}

#[test]
fn every_kind_of_diagnostic_has_its_effect_unless_it_is_accepted() {
    for &kind in DiagnosticKind::ALL.iter().filter(|it| **it != DiagnosticKind::Unrendered) {
        let mut defects = Vec::from_iter(Diagnostic::new(kind, "", "web", "text").to_defect());
        let expected = match kind.effect() {
            Effect::Broken => Missed,
            Effect::Unjudged => Open,
            Effect::Risk | Effect::Note => Met,
        };
        assert_eq!(verdict(&defects, &[]), expected, "{kind:?}");
        assert_eq!(verdict(&defects, &[miss(&[Cause::SingleReplica, Cause::Toleration])]), Missed, "{kind:?}");
        defects.iter_mut().for_each(|it| it.accepted = Some("known".to_owned()));
        assert_eq!(verdict(&defects, &[]), Met, "{kind:?}");
    }
}

#[test]
fn unanswered_part_keeps_from_passing_and_excuses_nothing() {
    for (misses, expected) in [(vec![], Open), (vec![miss(&[Cause::Other])], Missed)] {
        assert_eq!(judge(Evidence { gaps: vec![Gap::NoCluster], ..evidence(&[], &misses) }).verdict(), Some(expected));
    }
}

#[test]
fn unknown_setting_excuses_only_the_causes_that_depend_on_it() {
    use Cause::*;
    use SettingGroup::*;
    for (group, dependent, independent) in [
        (Topology, NodesInOneZone, PreStop),
        (Nodes, NoSpareCapacity, SingleNatGateway),
        (Network, SingleNatGateway, NoSpareCapacity),
        (AllowedAddresses, SecurityGroup, SingleNatGateway),
        (Manifests, NoDisruptionBudget, ReplicasInOneZone),
        (Databases, DependencyOutage, NodesInOneZone),
        (Version, VersionSkew, ZonalVolume),
        (Names, NodeSelector, NodesInOneZone),
    ] {
        let gap = [unknown(group)];
        assert_eq!(verdict(&gap, &[miss(&[dependent, Toleration])]), Open, "{group:?}");
        assert_eq!(verdict(&gap, &[miss(&[independent, Toleration])]), Missed, "{group:?}");
        assert_eq!(verdict(&gap, &[miss(&[dependent]), miss(&[independent])]), Missed, "{group:?}");
        assert_eq!(verdict(&gap, &[]), if matches!(group, Names | AllowedAddresses) { Met } else { Open });
    }
}

#[test]
fn only_unknown_topology_excuses_the_loss_of_the_only_zone() {
    let lost = [Miss { loses_only_zone: true, ..miss(&[Cause::ReplicasInOneZone, Cause::NoSpareCapacity]) }];
    let others = [unknown(SettingGroup::Nodes), unknown(SettingGroup::Manifests), model_gap("shop/web", "")];
    assert_eq!(verdict(&others, &lost), Missed);
    assert_eq!(verdict(&[unknown(SettingGroup::Topology)], &lost), Open);
}

#[test]
fn gap_in_one_workload_excuses_no_other() {
    let down = [miss(&[Cause::SingleReplica])];
    assert_eq!(verdict(&[model_gap("shop/web", "")], &down), Open);
    let other = judge(evidence(&[model_gap("shop/cart", "")], &down));
    assert_eq!((other.verdict(), other.reported_defects()[0].severity), (Some(Missed), Severity::Named));
}

#[test]
fn assumption_is_reported_only_with_the_miss_that_it_excuses() {
    for (reason, cause) in [(ASSUMED_RATE, Cause::TooFewReplicas), (ASSUMED_MAXIMUM, Cause::NodeGroupMaximum)] {
        for (misses, expected) in [(vec![], Met), (vec![miss(&[cause])], Open), (vec![miss(&[Cause::PreStop])], Missed)]
        {
            let judged = judge(Evidence { assumptions: vec![model_gap("web", reason)], ..evidence(&[], &misses) });
            assert_eq!(judged.verdict(), Some(expected));
            assert_eq!(judged.reported_defects().len(), usize::from(expected == Open));
        }
    }
}

#[test]
fn broken_object_outranks_assumed_replicas() {
    for (defects, expected) in [(vec![], Open), (vec![defect(DiagnosticKind::NoTargets)], Missed)] {
        let assumed = Evidence { assumes_replicas: true, ..evidence(&defects, &[miss(&[Cause::SingleReplica])]) };
        assert_eq!(judge(assumed).verdict(), Some(expected));
    }
}

#[test]
fn study_has_only_the_reasons_of_all_its_rows_in_any_order() {
    let (broken, doubt) = (defect(DiagnosticKind::NoRoute), defect(DiagnosticKind::UnreadFile));
    for (shared, expected) in [(vec![], Met), (vec![doubt], Open)] {
        let healthy = judge(evidence(&shared, &[]));
        let faulty = judge(evidence(&[vec![broken.clone()], shared].concat(), &[]));
        assert!(faulty.is_outranked_by(&healthy));
        assert!(!healthy.is_outranked_by(&faulty));
        for rows in [[healthy.clone(), faulty.clone()], [faulty.clone(), healthy.clone()]] {
            assert_eq!(healthy.apart_from_shared_reasons(&rows), Some(Met));
            assert_eq!(faulty.apart_from_shared_reasons(&rows), Some(Missed));
            assert_eq!(judge_study(&rows, Some(Met)).verdict(), Some(expected));
        }
    }
}

#[test]
fn miss_on_an_assumption_stays_open_beside_a_row_with_another_doubt() {
    let rows = [vec![], vec![defect(DiagnosticKind::RejectedSetting)]].map(|defects| {
        judge(Evidence { assumes_replicas: true, ..evidence(&defects, &[miss(&[Cause::SingleReplica])]) })
    });
    assert_eq!(rows.each_ref().map(|it| it.apart_from_shared_reasons(&rows)), [Some(Open); 2]);
}
