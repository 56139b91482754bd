//! The labels that begin the sentences of a result, such as `why` or `fix`. This module also converts a label to and
//! from the string that [`Sentence::label`] and `result.json` store.

use crate::results::Sentence;

/// The role of a sentence in a result. The main conclusion has no label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Label {
    /// The explanation of the verdict.
    Why,
    /// The breakdown of the lost time or failed requests by stage, such as detection or scheduling.
    Stages,
    /// A missed objective in addition to the main one.
    AlsoMissed,
    /// A caveat on the verdict, such as a worse result in another zone.
    Caveat,
    /// Pods that could not run even before the first fault.
    UnhealthyBaseline,
    /// A problem in the input or in the runs.
    Warning,
    /// An assumption that may decide the verdict.
    InputToVerify,
    /// The services that go down completely.
    ServicesDown,
    /// The outages of external dependencies.
    Dependency,
    /// The effects of a run's faults and changes.
    Effects,
    /// The outcome of a long-running operation, such as a node group update, in one run.
    Outcome,
    /// The result of a variant.
    Variant,
    /// The results if the fault hits one of the other zones.
    OtherZones,
    /// A suggested remedy.
    Fix,
    /// The edit that applies a recommendation to the input files.
    Change,
    /// The verdict that `ekssim advise` gives for the current cluster, before any recommended change is applied.
    CurrentState,
    /// A problem that remains after the changes that `ekssim advise` recommends.
    RemainingProblem,
    /// The suggested next step if `ekssim size` finds no cluster size that meets the objectives.
    NextStep,
    /// The reason why the next smaller cluster size is not enough. `ekssim size` uses this label instead of `why` if
    /// the chosen size does not conclusively meet the objectives either.
    LimitingFactor,
    /// The peak load that `ekssim size` plans for.
    PeakLoad,
    /// The nodes that run at the cluster size that `ekssim size` chose.
    Nodes,
    /// The spare capacity at the cluster size that `ekssim size` chose.
    Headroom,
    /// The result of Fargate as an alternative to nodes.
    Fargate,
    /// The services that are down for longer than their limits.
    OverLimit,
    /// The callers that an outage probably affects, based on calls that were guessed from their configuration.
    ProbablyAffected,
    /// The services that stay within their limits.
    WithinLimits,
    /// Replicas that wait for a zonal volume while their service works.
    Redundancy,
    /// The availability and latency of the Kubernetes API.
    Api,
    /// The success rate and latency of application requests.
    Requests,
    /// An object that is still needed after a change, but is gone or no longer works.
    Broken,
    /// An object that a change deletes or replaces, with an unknown effect.
    Unchecked,
    /// A tested change that only the owner can tell is safe.
    Question,
    /// The control plane tier that a cluster needs.
    Tier,
    /// The result with all changes.
    After,
    /// A weakness that the team accepts.
    Accepted,
}

/// Every label with its name. The order must match the enum, because `Label::name` indexes this array. The names appear
/// in `result.json`, so they must not change.
const LABEL_NAMES: [(Label, &str); 35] = [
    (Label::Why, "why"),
    (Label::Stages, "stages"),
    (Label::AlsoMissed, "also missed"),
    (Label::Caveat, "but"),
    (Label::UnhealthyBaseline, "unhealthy"),
    (Label::Warning, "Warning"),
    (Label::InputToVerify, "check"),
    (Label::ServicesDown, "down"),
    (Label::Dependency, "dependency"),
    (Label::Effects, "effects"),
    (Label::Outcome, "outcome"),
    (Label::Variant, "variant"),
    (Label::OtherZones, "zones"),
    (Label::Fix, "fix"),
    (Label::Change, "change"),
    (Label::CurrentState, "as it is"),
    (Label::RemainingProblem, "remains"),
    (Label::NextStep, "next"),
    (Label::LimitingFactor, "limit"),
    (Label::PeakLoad, "load"),
    (Label::Nodes, "nodes"),
    (Label::Headroom, "headroom"),
    (Label::Fargate, "Fargate"),
    (Label::OverLimit, "over limit"),
    (Label::ProbablyAffected, "probably affected"),
    (Label::WithinLimits, "within limits"),
    (Label::Redundancy, "less redundancy"),
    (Label::Api, "Kubernetes API"),
    (Label::Requests, "all requests"),
    (Label::Broken, "broken"),
    (Label::Unchecked, "not checked"),
    (Label::Question, "question"),
    (Label::Tier, "tier"),
    (Label::After, "after"),
    (Label::Accepted, "accepted"),
];

impl Label {
    /// Returns the name that [`Sentence::label`] and `result.json` use.
    pub const fn name(self) -> &'static str {
        LABEL_NAMES[self as usize].1
    }

    pub(crate) fn sentence(self, text: impl Into<String>) -> Sentence {
        Sentence { label: Some(self.name()), text: text.into(), outcome: None }
    }

    /// Returns the label of a sentence; `None` if the sentence has no label or an unknown one.
    pub(crate) fn of(sentence: &Sentence) -> Option<Label> {
        Label::label_and_text(sentence).map(|(label, _)| label)
    }

    /// Returns the label of a sentence and the text after it.
    pub(crate) fn label_and_text(sentence: &Sentence) -> Option<(Label, &str)> {
        split_label_with(sentence, |name, known| name == known)
    }

    /// Like [`Label::label_and_text`], but matches the label case-insensitively.
    pub(crate) fn label_and_text_ignoring_case(sentence: &Sentence) -> Option<(Label, &str)> {
        split_label_with(sentence, str::eq_ignore_ascii_case)
    }
}

fn split_label_with(sentence: &Sentence, is_match: fn(&str, &str) -> bool) -> Option<(Label, &str)> {
    // `result.json` has no field for the label. In a sentence that was read from that file, it is a prefix of the text.
    let (name, text) =
        sentence.label.map(|name| (name, &sentence.text[..])).or_else(|| sentence.text.split_once(": "))?;
    LABEL_NAMES.iter().find(|(_, known)| is_match(name, known)).map(|(label, _)| (*label, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_label_survives_a_round_trip_through_json() {
        for (label, name) in LABEL_NAMES {
            assert_eq!(label.name(), name);
            let sentence = label.sentence("web: down for 5m");
            let stored: Sentence = serde_json::from_value(serde_json::json!(sentence)).expect("a sentence");
            assert_eq!([&sentence, &stored].map(Label::label_and_text), [Some((label, "web: down for 5m")); 2]);
        }
    }

    #[test]
    fn unknown_prefixes_are_not_parsed_as_labels() {
        let custom = Sentence { label: Some("hint"), text: "why: see above".to_owned(), outcome: None };
        assert_eq!(Label::of(&custom), None);
        assert_eq!(Label::of(&Sentence::answer(None, "MISSED: 1 objective")), None);
        assert_eq!(Label::of(&Sentence::answer(None, "But: another zone is worse")), None);
    }
}
