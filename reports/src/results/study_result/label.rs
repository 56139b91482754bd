//! The labels that begin the sentences of a result, such as `why` or `fix`. This module also converts a label to and
//! from the string that [`Sentence::label`] and `result.json` store.

use crate::results::Sentence;
use crate::results::short_answer::{Place, Topic};

/// Defines [`Label`] from rows of the form `Variant(name, topic, place)`.
macro_rules! labels {
    ($($(#[$doc:meta])* $variant:ident($name:literal $(, $topic:ident, $place:ident)?))*) => {
        /// The role of a sentence in a result. The main conclusion has no label.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Label {
            $($(#[$doc])* $variant,)*
        }

        const LABELS: &[(Label, &str, &[(Topic, Place)])] =
            &[$((Label::$variant, $name, &[$((Topic::$topic, Place::$place))?])),*];
    };
}

// The names appear in `result.json`, so they must not change.
labels! {
    /// The explanation of the verdict.
    Why("why", Cause, Answer)
    /// What paired runs show about a fault, a change or a rise in load.
    Trigger("trigger", Trigger, Answer)
    /// What paired runs show about a setting.
    Effect("effect", Cause, Details)
    /// The breakdown of the lost time or failed requests by stage, such as detection or scheduling.
    Stages("stages", Cause, Details)
    /// A missed objective in addition to the main one.
    AlsoMissed("also missed")
    /// A caveat on the verdict, such as a worse result in another zone.
    Caveat("but", But, Answer)
    /// Pods that could not run even before the first fault.
    UnhealthyBaseline("unhealthy", Warning, Answer)
    /// A problem in the input or in the runs.
    Warning("Warning", Warning, Answer)
    /// An assumption that may decide the verdict.
    InputToVerify("check", Check, Answer)
    /// The services that go down completely.
    ServicesDown("down", Down, Answer)
    /// The outages of external dependencies.
    Dependency("dependency", Down, Answer)
    /// The effects of a run's faults and changes.
    Effects("effects")
    /// The outcome of a long-running operation, such as a node group update, in one run.
    Outcome("outcome", Also, Details)
    /// The result of a variant.
    Variant("variant")
    /// The results if the fault hits one of the other zones.
    OtherZones("zones", Tested, Details)
    /// A suggested remedy.
    Fix("fix", Fix, Answer)
    /// The edit that applies a recommendation to the input files.
    Change("change", Change, Answer)
    /// The verdict that `ekssim advise` gives for the current cluster, before any recommended change is applied.
    CurrentState("as it is", Today, Answer)
    /// A problem that remains after the changes that `ekssim advise` recommends.
    RemainingProblem("remains", Left, Answer)
    /// The suggested next step if `ekssim size` finds no cluster size that meets the objectives.
    NextStep("next", Fix, Answer)
    /// The reason why the next smaller cluster size is not enough. `ekssim size` uses this label instead of `why` if
    /// the chosen size does not conclusively meet the objectives either.
    LimitingFactor("limit", Cause, Answer)
    /// The peak load that `ekssim size` plans for.
    PeakLoad("load", Load, Answer)
    /// How fast the load may rise.
    Step("step", Load, Answer)
    /// The replicas that the known load needs.
    Replicas("replicas", Load, Answer)
    /// The nodes that run at the cluster size that `ekssim size` chose.
    Nodes("nodes")
    /// The spare capacity at the cluster size that `ekssim size` chose.
    Headroom("headroom", Margin, Details)
    /// The result of Fargate as an alternative to nodes.
    Fargate("Fargate")
    /// The services that are down for longer than their limits.
    OverLimit("over limit")
    /// The callers that an outage probably affects, based on calls that were guessed from their configuration.
    ProbablyAffected("probably affected")
    /// The services that stay within their limits.
    WithinLimits("within limits")
    /// Replicas that wait for a zonal volume while their service works.
    Redundancy("less redundancy")
    /// The availability and latency of the Kubernetes API.
    Api("Kubernetes API", Api, Answer)
    /// The success rate and latency of application requests.
    Requests("all requests", Requests, Answer)
    /// An object that is still needed after a change, but is gone or no longer works.
    Broken("broken", Broken, Answer)
    /// An object that a change deletes or replaces, with an unknown effect.
    Unchecked("not checked", Removed, Answer)
    /// A tested change that only the owner can tell is safe.
    Question("question", Question, Details)
    /// The control plane tier that a cluster needs.
    Tier("tier", Tier, Answer)
    /// The result with all changes.
    After("after", After, Answer)
    /// A weakness that the team accepts.
    Accepted("accepted", Accepted, Details)
    /// The environment, the limits file and the rendered sources.
    Input("input", Input, Answer)
}

impl Label {
    /// Returns the name that [`Sentence::label`] and `result.json` use.
    pub(crate) const fn name(self) -> &'static str {
        LABELS[self as usize].1
    }

    /// Returns the usual topic and place on the first screen, unless no topic has this meaning.
    pub(crate) fn topic_and_place(self) -> Option<(Topic, Place)> {
        LABELS[self as usize].2.first().copied()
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
    LABELS.iter().find(|(_, known, _)| is_match(name, known)).map(|(label, ..)| (*label, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_label_survives_a_round_trip_through_json() {
        for &(label, name, _) in LABELS {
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
