//! Variants: the same scenario with something of its own in each, to be run side by side. What a variant has is laid over
//! the scenario's tree, and the whole is resolved as any scenario is.

use super::fields::{Errors, Fields};
use super::overlay::{LeftOut, completed, left_out};
use super::sets::{self, Set};
use super::tree::{Item, Line, Node};
use crate::problem::{InputError, quoted};
use sim_eks::plan::{Network, Note, NoteKind, Plan, Variant};

/// Most variants of a scenario: more are a sweep, and no reader compares them side by side.
const MOST: usize = 8;

/// A variant as a scenario of its own, not yet checked.
pub(crate) struct Written {
    pub name: String,
    pub tree: Item,
    /// The same with lists that take the place of the scenario's, where those of `tree` are laid over them by name.
    pub alone: Option<Item>,
    /// Where it is written.
    place: String,
    /// Its field.
    field: String,
    /// Whether faults and changes are those of the scenario.
    pub inherits_steps: bool,
    /// The measures on which it has objectives of its own.
    bounded: Vec<String>,
}

impl Written {
    /// Sets keys in it, as far as it has them.
    pub fn set(&mut self, keys: &[Set], line: Line) {
        let trees = std::iter::once(&mut self.tree).chain(&mut self.alone);
        for tree in trees {
            sets::apply(tree, keys, line);
            super::objectives::settle_conditions(tree);
        }
    }

    /// The variant with its resolved plan, whose own objectives bear its name.
    pub fn resolved(&self, mut plan: Plan) -> Variant {
        for objective in plan.objectives.iter_mut().filter(|objective| self.bounded.contains(&objective.measure)) {
            objective.text = format!("{} in the variant {}", objective.text, quoted(&self.name));
            objective.variant = Some(self.name.clone());
        }
        Variant { name: self.name.clone(), plan }
    }

    /// Says that what the variant lists cannot be laid over what the scenario lists.
    pub fn stands_alone(&self, error: &InputError) -> Note {
        let text = format!(
            "the lists of the variant {} replace the scenario's lists because merging them fails: {}: {}",
            quoted(&self.name),
            error.field,
            error.problem
        );
        Note { kind: NoteKind::Warning, place: self.place.clone(), field: self.field.clone(), text }
    }
}

/// Which of the plans of a scenario is resolved.
pub(crate) enum Column<'a> {
    /// The scenario itself, beside its variants.
    Scenario(&'a [Variant]),
    /// A variant.
    Variant(&'a Written),
}

impl Column<'_> {
    /// Whether a fault finds what it takes: in this plan, or, as faults are written once for all, in another one.
    pub fn finds(&self, own: &Network, has: impl Fn(&Network) -> bool) -> bool {
        has(own)
            || match self {
                Column::Scenario(variants) => variants.iter().any(|variant| has(&variant.plan.cluster.network)),
                Column::Variant(variant) => variant.inherits_steps,
            }
    }
}

/// The variants of a file, each laid over the scenario. One that is wrong in itself is left out: its errors are noted.
/// So is one with its own cluster, where the user gives the cluster: `is_given`.
pub(crate) fn read(
    file: &Fields,
    tree: &Item,
    is_given: bool,
    notes: &mut Vec<Note>,
    errors: &mut Errors,
) -> Vec<Written> {
    let tables = file.tables("variants").map_or(&[][..], Vec::as_slice);
    if tables.len() > MOST {
        errors.add(
            file.line_of("variants"),
            "variants",
            format!("expected at most {MOST} variants, found {}", tables.len()),
        );
        return Vec::new();
    }
    let scenario = without(tree, &["base", "variants"]);
    let mut taken: Vec<&String> = file.text("base").into_iter().collect();
    let mut written = Vec::new();
    for (table, own) in tables.iter().zip(tree.list("variants").unwrap_or_default()) {
        let Some(name) = table.text("name") else { continue };
        check(table, own, name, &taken, errors);
        taken.push(name);
        if is_given && table.has("cluster") {
            let place = errors.place(table.line_of("cluster"));
            let text = format!(
                "the variant {} is skipped because it changes the cluster, and your own cluster is used",
                quoted(name)
            );
            notes.push(Note { kind: NoteKind::Warning, place, field: table.field("cluster"), text });
        } else if !errors.has_within(&table.path) {
            let own = without(own, &["name"]);
            // The scenario's objectives join the variant's own once both are resolved.
            let scenario = without(&scenario, if table.has("objectives") { &["objectives"] } else { &[] });
            let completed = completed(&own, &scenario);
            let left_out = left_out(&completed, &scenario).into_iter();
            notes.extend(left_out.map(|left_out| note_of(left_out, name, table, errors)));
            let inherits_steps = !table.has("faults") && !table.has("changes");
            written.push(Written {
                name: name.clone(),
                tree: scenario.under(&completed),
                alone: (completed != own).then(|| scenario.under(&own)),
                place: errors.place(table.line),
                field: table.path.clone(),
                inherits_steps,
                bounded: super::leaves_of(table, "objectives").iter().map(|leaf| leaf.path.clone()).collect(),
            });
        }
    }
    written
}

/// Says what the scenario has and a variant has not.
fn note_of(left_out: LeftOut, variant: &str, table: &Fields, errors: &Errors) -> Note {
    let (kind, hint) = match left_out.runs {
        true => (NoteKind::Warning, "; list them in the variant to keep them"),
        false => (NoteKind::Filled, ""),
    };
    let text = format!("the variant {} drops {} from the scenario{hint}", quoted(variant), left_out.what);
    let place = errors.place(left_out.line);
    Note { kind, place, field: table.field(&left_out.key), text }
}

/// Puts the variants beside the plan of the scenario; what only they have to note is noted there.
pub(crate) fn join(plan: &mut Plan, base: &str, mut variants: Vec<Variant>) {
    for Variant { name, plan: variant } in &mut variants {
        variant.objectives.retain(|objective| objective.variant.is_some());
        variant.objectives.splice(..0, plan.objectives.iter().cloned());
        // What one line of the file leads to need not be warned of for each variant.
        let is_told = |note: &Note| {
            let is_same = |told: &Note| (told.kind, &told.place, &told.field) == (note.kind, &note.place, &note.field);
            note.kind == NoteKind::Warning && !note.place.is_empty() && plan.notes.iter().any(is_same)
        };
        let notes = std::mem::take(&mut variant.notes).into_iter();
        let notes = notes.filter(|note| !plan.notes.contains(note) && !is_told(note));
        let notes = notes.map(|note| Note { text: format!("{} (in the variant {})", note.text, quoted(name)), ..note });
        let notes: Vec<Note> = notes.collect();
        plan.notes.extend(notes);
    }
    if !variants.is_empty() {
        base.clone_into(&mut plan.base);
    }
    plan.variants = variants;
}

fn check(table: &Fields, own: &Item, name: &String, taken: &[&String], errors: &mut Errors) {
    if own.entries().len() == 1 {
        let problem = "the variant changes nothing; add a key such as parameters or network";
        errors.add(table.line, table.path.clone(), problem);
    }
    if taken.contains(&name) {
        let problem = format!("{} is already the name of another variant or of the base scenario", quoted(name));
        errors.add(table.line_of("name"), table.field("name"), problem);
    }
}

/// A table without some of its keys.
fn without(table: &Item, keys: &[&str]) -> Item {
    let kept = table.entries().iter().filter(|entry| !keys.contains(&entry.key.as_str()));
    Item { line: table.line, node: Node::Table(kept.cloned().collect()) }
}
