//! Tests of the judge, on evidence that needs no run.

use reports::VerdictStatus::{Met, Open};
use reports::diagnosis::judge::{Evidence, judge};
use sim_eks::objects::SettingGroup::{AllowedAddresses, Names, Nodes};
use sim_eks::objects::{Diagnostic, DiagnosticKind};

/// One Terraform variable without a value can leave several groups of settings unknown.
#[test]
fn unknown_value_keeps_from_passing_if_any_of_its_settings_can_hide_harm() {
    for (settings, expected) in [([AllowedAddresses, Names], Met), ([Nodes, Names], Open)] {
        let mut gap = Diagnostic::new(DiagnosticKind::UnknownSetting, "", "var.env", "").to_defect().expect("a gap");
        gap.settings = settings.to_vec();
        let evidence = Evidence { of_runs: Some(Met), defects: vec![gap], ..Evidence::default() };
        assert_eq!(judge(evidence).verdict(), Some(expected), "{settings:?}");
    }
}
