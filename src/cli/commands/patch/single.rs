//! The patch of each weakness: its directory, its description, and its choice with `--only`.

use super::instructions::escape_markdown;
use crate::cli::exit::Failure;
use crate::studies::WeaknessPatch;
use reports::results::sentence_format::capitalized;
use scenarios::patch::Manifests;
use scenarios::patch::sources::ChartEdit;
use sim_eks::quantity::counted;

/// The most characters of a weakness's name that its directory has.
const NAME_LENGTH_MAX: usize = 100;

/// Returns a distinct directory for each patch, such as `patches/single-replica-shop-web`.
pub(super) fn directories(patches: &[WeaknessPatch]) -> Vec<String> {
    let mut directories = Vec::new();
    for patch in patches {
        let letters = patch.weaknesses.iter().take(1).flat_map(|name| name.chars()).take(NAME_LENGTH_MAX);
        let name: String =
            letters.map(|it| if it.is_ascii_alphanumeric() { it.to_ascii_lowercase() } else { '-' }).collect();
        let (mut directory, mut number) = (format!("patches/{name}"), 1);
        while directories.contains(&directory) {
            number += 1;
            directory = format!("patches/{name}-{number}");
        }
        directories.push(directory);
    }
    directories
}

/// Returns the patches that `names` select, each by a weakness or by a kind of weakness. A kind leaves out those
/// that the runs speak against.
pub(super) fn select(patches: &[WeaknessPatch], names: &[String]) -> Result<Vec<WeaknessPatch>, Failure> {
    let has_name = |patch: &WeaknessPatch, name: &String| {
        patch
            .weaknesses
            .iter()
            .any(|own| own == name || patch.objection.is_none() && own.split(':').next() == Some(name))
    };
    if let Some(unknown) = names.iter().find(|name| !patches.iter().any(|patch| has_name(patch, name))) {
        let known: Vec<String> = patches.iter().flat_map(|patch| patch.weaknesses.clone()).collect();
        let expected =
            if known.is_empty() { "There is none".to_owned() } else { format!("Expected one of {}", known.join(", ")) };
        return Err(Failure::Usage(format!("--only {unknown}: no patch has this name. {expected}")));
    }
    Ok(patches.iter().filter(|patch| names.iter().any(|name| has_name(patch, name))).cloned().collect())
}

/// Makes one patch of those that make the same edit in several releases of a chart.
pub(super) fn merged_by_chart(patches: Vec<WeaknessPatch>, manifests: &Manifests) -> Vec<WeaknessPatch> {
    let mut groups: Vec<(Option<ChartEdit>, WeaknessPatch, usize)> = Vec::new();
    for patch in patches {
        let edit = ChartEdit::of(&patch.sets, manifests);
        let is_alike = |it: &WeaknessPatch| {
            (it.is_recommended, &it.objection, &it.price) == (patch.is_recommended, &patch.objection, &patch.price)
        };
        match groups.iter_mut().find(|(known, first, _)| edit.is_some() && *known == edit && is_alike(first)) {
            Some((_, first, others)) => {
                first.weaknesses.extend(patch.weaknesses);
                first.sets.extend(patch.sets);
                first
                    .conditions
                    .extend(Vec::from_iter(patch.conditions.into_iter().filter(|it| !first.conditions.contains(it))));
                *others += 1;
            }
            None => groups.push((edit, patch, 0)),
        }
    }
    let mut merged = Vec::new();
    for (edit, mut patch, others) in groups {
        if let Some(ChartEdit { chart, .. }) = edit.filter(|_| others > 0) {
            patch.title += &format!(", and likewise for {} of the chart {chart}", counted(others, "more workload"));
            patch.price += ", for each";
        }
        merged.push(patch);
    }
    merged
}

/// Returns the start of a patch's own README, which can be the text of its pull request.
pub(super) fn introduction(patch: &WeaknessPatch) -> String {
    let status = match &patch.objection {
        Some(objection) => format!("not recommended: {objection}"),
        None if patch.is_recommended => "recommended".to_owned(),
        None => "your decision, because the input cannot show that it is safe".to_owned(),
    };
    let facts = [
        ("Status", status),
        ("Weakness", patch.weaknesses.join(", ")),
        ("Problem", patch.problem.clone()),
        (
            "Effect, simulated with the other patches",
            if patch.objection.is_some() { String::new() } else { patch.effect.clone() },
        ),
        ("Price", patch.price.clone()),
        ("Drawback", patch.drawback.clone()),
    ];
    let mut text = format!("# {}\n\n", escape_markdown(&capitalized(&patch.title)));
    for (heading, fact) in facts.iter().filter(|(_, fact)| !fact.is_empty()) {
        text += &format!("- **{heading}:** {}.\n", escape_markdown(fact));
    }
    if !patch.conditions.is_empty() {
        text += "\n## What you must know to be true\n\n";
        text.extend(patch.conditions.iter().map(|it| format!("- {}.\n", escape_markdown(&capitalized(it)))));
    }
    text + "\nThis patch is for your unchanged files. To combine it with another one for the same object or Helm release, pass `--only NAME` for both.\n"
}

/// Returns the start of the main README. Its files hold all of `patches` if those are chosen, or else the recommended ones.
pub(super) fn overview(patches: &[WeaknessPatch], are_chosen: bool) -> String {
    let rows = patches.iter().zip(directories(patches));
    let (included, others): (Vec<_>, Vec<_>) = rows.partition(|(patch, _)| are_chosen || patch.is_recommended);
    let mut text = format!("# {} changes\n\n{}", if are_chosen { "Chosen" } else { "Recommended" }, table(&included));
    if !others.is_empty() {
        text += "\n## Questions\n\nThe commands below leave these out. Apply one from its own directory, or choose all that you want with `--only NAME`.\n\n";
        text += &table(&others);
    }
    text
}

fn table(rows: &[(&WeaknessPatch, String)]) -> String {
    if rows.is_empty() {
        return "There are none.\n".to_owned();
    }
    let mut text =
        "| weakness | edit | effect with the other patches | price | drawback | you must know |\n| --- | --- | --- | --- | --- | --- |\n"
            .to_owned();
    for (patch, directory) in rows {
        text += &format!("| [{}]({directory}/README.md) ", escape_markdown(&patch.weaknesses.join(", ")));
        let effect = patch.objection.as_ref().unwrap_or(&patch.effect);
        for cell in [&patch.title, effect, &patch.price, &patch.drawback, &patch.conditions.join("; ")] {
            text += &format!("| {} ", escape_markdown(&cell.replace('\n', " ")));
        }
        text += "|\n";
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patch(name: &str) -> WeaknessPatch {
        let mut patch = WeaknessPatch::default();
        (patch.weaknesses, patch.title) = (vec![name.to_owned()], "a|b\n<c>".to_owned());
        patch
    }

    #[test]
    fn table_escapes_the_users_text() {
        assert!(overview(&[patch("a]")], true).contains("| [a\\]](patches/a-/README.md) | a\\|b \\<c\\> |"));
    }

    #[test]
    fn directories_are_distinct_and_stay_inside() {
        let names = directories(&["k:a/b-c", "k:a-b/C", "k:../x"].map(patch));
        assert_eq!(names, ["patches/k-a-b-c", "patches/k-a-b-c-2", "patches/k----x"]);
    }
}
