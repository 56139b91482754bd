//! The instructions for the patches: a short text for the terminal, and the directory's README.

use crate::cli::commands::next_step::Next;
use crate::cli::shell;
use reports::harmless;
use scenarios::patch::manifest_diff::{MANIFESTS_DIFF, NoDiff};
use scenarios::patch::sources::ValuesPatch;
use scenarios::patch::{
    BY_SOURCE, COMPONENT, COPY, EKSCTL_DIFF, HELM_VALUES, ManualStep, ObjectPatch, POST_RENDERER, Patches, SIGNATURE,
    SourcePatches,
};
use sim_eks::quantity::counted;
use std::path::Path;

/// The instructions for applying and checking the patches in `folder`.
pub(super) struct Instructions<'a> {
    pub folder: &'a Path,
    pub patches: &'a Patches,
    /// The name and the settings of each change.
    pub changes: &'a [(&'a str, &'a [String])],
    /// The command that simulates the patched files.
    pub run_command: String,
    /// The command that simulates the user's own files, once they have all changes. `None` with standard input.
    pub run_command_after_diffs: Option<String>,
    /// The start of the README, as Markdown.
    pub introduction: String,
    /// A sentence for each deciding weakness that has no patch.
    pub remaining: &'a [String],
}

/// A section of the instructions: a heading and the steps below it.
type Section = (&'static str, Vec<Instruction>);
/// One step of the instructions: its text and its shell commands.
type Instruction = (String, Vec<String>);

impl Instructions<'_> {
    pub fn to_text(&self) -> String {
        let mut text = format!("\n{}\n", harmless(&self.summary()));
        for (heading, items) in self.sections(false) {
            text.push_str(&format!("{heading}\n"));
            for (sentence, commands) in items {
                text.push_str(&format!("  {}\n", harmless(&sentence)));
                text.extend(commands.iter().map(|command| format!("    {}\n", harmless(command))));
            }
        }
        text
    }

    /// Returns a one-line summary with the path of the instructions.
    pub fn to_summary_line(&self) -> String {
        harmless(&format!("{} See {}", self.summary(), self.folder.join("README.md").display()))
    }

    /// Returns the command that applies the diffs and checks the result, or shows the README if they lack an edit.
    pub fn next(&self) -> Next {
        let (patches, readme) = (self.patches, self.path_in_folder("README.md"));
        let has_eksctl_edit = patches.eksctl_file.is_none() || patches.diffs.for_git.contains(&EKSCTL_DIFF);
        let apply = self.git_command().filter(|_| has_eksctl_edit && patches.diffs.remaining.is_empty());
        let Some((apply, verify)) = apply.zip(self.run_command_after_diffs.as_ref()) else {
            return Next::command(shell::join_quoted(["cat", &readme]));
        };
        let note = match patches.manual_steps[..] {
            [] => (!patches.notes.is_empty()).then(|| format!("Read {readme} before you deploy.")),
            _ => Some(format!("Do the manual steps in {readme}, which this check assumes:")),
        };
        Next { note, command: Some(format!("{apply} && {verify}")) }
    }

    pub fn to_markdown(&self) -> String {
        let mut text = format!("<!-- {SIGNATURE} -->\n\n{}", self.introduction);
        if !self.changes.is_empty() {
            text.push_str("\nRun all commands from the directory where you ran ekssim.\n");
        }
        for (heading, items) in self.sections(true) {
            text.push_str(&format!("\n## {heading}\n"));
            for (sentence, commands) in items {
                text.push_str(&format!(
                    "\n{}\n{}",
                    escape_markdown(&sentence),
                    if commands.is_empty() { "" } else { "\n" }
                ));
                text.extend(commands.iter().map(|command| format!("    {}\n", harmless(command))));
            }
        }
        text
    }

    fn summary(&self) -> String {
        let (patches, folder) = (self.patches, self.folder.display());
        let new = patches.objects.iter().filter(|object| object.patch_type.is_none()).count();
        let counts = [
            (patches.objects.len() - new, "patched object"),
            (new, "new object"),
            (usize::from(patches.eksctl_file.is_some()), "eksctl diff"),
            (patches.manual_steps.len(), "manual step"),
        ];
        let parts: Vec<String> =
            counts.iter().filter(|(count, _)| *count > 0).map(|(count, noun)| counted(*count, noun)).collect();
        match parts.is_empty() {
            true => format!("No change is recommended, so {folder} has no combined patch."),
            false => format!("Wrote {folder}: {}. Your files are unchanged.", parts.join(", ")),
        }
    }

    /// Returns the sections of the instructions. `is_readme` adds the commands that change a running cluster directly,
    /// which would take too much space on the terminal.
    fn sections(&self, is_readme: bool) -> Vec<Section> {
        let patches = self.patches;
        let steps = |steps: &[ManualStep]| {
            steps.iter().map(|step| manual_step_instruction(step, is_readme)).collect::<Vec<Instruction>>()
        };
        let mut sections = vec![
            ("Manual steps", steps(&patches.manual_steps)),
            (
                "Not in a diff",
                if is_readme || self.has_manifests_diff() { self.remaining_changes() } else { Vec::new() },
            ),
            ("Apply", self.instructions_to_apply(is_readme)),
            ("Check", self.instructions_to_verify()),
            ("Notes", patches.notes.iter().map(|note| (note.clone(), Vec::new())).collect()),
        ];
        if is_readme {
            // Only the pods that are created after a Namespace has its label get a readiness gate.
            let (namespaces, others): (Vec<_>, Vec<_>) = patches.objects.iter().partition(|it| it.kind == "Namespace");
            let commands: Vec<String> =
                namespaces.into_iter().chain(others).map(|object| self.kubectl_command(object)).collect();
            let text = "Change the objects without kustomize. Helm or a GitOps controller will undo this.".to_owned();
            let objects = Some((text, commands)).filter(|(_, commands)| !commands.is_empty());
            sections.push(("On a running cluster", steps(&patches.cluster_steps).into_iter().chain(objects).collect()));
            sections.insert(
                3,
                (
                    "By Helm release or kustomization",
                    patches.sources.iter().flat_map(|it| self.instructions_for(it)).collect(),
                ),
            );
            sections.push(("What remains", self.remaining.iter().map(|text| (text.clone(), Vec::new())).collect()));
        }
        sections.retain(|(_, items)| !items.is_empty());
        sections
    }

    fn has_copy(&self) -> bool {
        self.patches.files.iter().any(|(name, _)| name == COPY)
    }

    fn has_manifests_diff(&self) -> bool {
        self.patches.diffs.for_git.contains(&MANIFESTS_DIFF)
    }

    fn git_command(&self) -> Option<String> {
        let diffs = &self.patches.diffs;
        let files: Vec<String> = diffs.for_git.iter().map(|name| self.path_in_folder(name)).collect();
        let words = ["git", "apply"].into_iter().chain(diffs.lacks_context.then_some("--unidiff-zero"));
        (!files.is_empty()).then(|| shell::join_quoted(words.chain(files.iter().map(String::as_str))))
    }

    fn remaining_changes(&self) -> Vec<Instruction> {
        let mut items = Vec::new();
        let mut remaining = self.patches.diffs.remaining.clone();
        remaining.sort_by_key(|(_, reason)| std::cmp::Reverse(*reason as u8));
        for group in remaining.chunk_by(|one, other| one.1 == other.1) {
            let reason = match group[0].1 {
                NoDiff::NotATextFile => "their source is standard input, or is not a UTF-8 file",
                NoDiff::Generated => "their source is a cluster's state or rendered output",
                NoDiff::OutsideWorkingDirectory => "their source is outside this directory",
                NoDiff::Unsupported => {
                    "their source cannot be edited safely, as with anchors, placeholders or a second object in a JSON file"
                }
                NoDiff::MayShowSecret => "a diff would show a comment, an alias or a value that may be secret",
            };
            let files =
                Vec::from_iter(group.iter().map(|(at, _)| self.path_in_folder(&self.patches.objects[*at].file)));
            items.push((format!("These changes remain, because {reason}: {}.", files.join(", ")), Vec::new()));
        }
        items
    }

    fn instructions_to_apply(&self, is_readme: bool) -> Vec<Instruction> {
        let mut items = Vec::new();
        items.extend(
            self.git_command()
                .map(|command| ("Change your files, unless a tool has generated them:".to_owned(), vec![command])),
        );
        if self.patches.diffs.is_ambiguous && !items.is_empty() {
            let text = "Do that before any other edit or patch. Once lines have moved, git may change a similar object instead.";
            items.push((text.to_owned(), Vec::new()));
        }
        if let Some(file) =
            self.patches.eksctl_file.as_ref().filter(|_| !self.patches.diffs.for_git.contains(&EKSCTL_DIFF))
        {
            let command = shell::join_quoted(["patch", &path_argument(file), &self.path_in_folder(EKSCTL_DIFF)]);
            items.push(("Change your eksctl file:".to_owned(), vec![command]));
        }
        let rendered = Vec::from_iter(self.patches.sources.iter().filter(|it| it.source_file.is_some()));
        let by_hand = rendered.iter().filter(|it| it.values != ValuesPatch::InDiff);
        items.extend(by_hand.map(|source| (self.edit_of_source(source), Vec::new())));
        if !self.patches.objects.is_empty() && rendered.is_empty() {
            let text = format!(
                "{} {} to the components of your kustomization.",
                if self.has_manifests_diff() {
                    format!("Instead of applying {MANIFESTS_DIFF}, you can add")
                } else {
                    "Add".to_owned()
                },
                self.path_in_folder(COMPONENT)
            );
            items.push(match self.has_copy() {
                true => (text + " To see the result:", vec![self.kustomize_command()]),
                false => (text, Vec::new()),
            });
            if is_readme {
                let text = "If that kustomization renames these objects or sets the same fields, add the Component to an \
                            overlay of it instead. Kustomize skips a patch whose target it does not find.";
                items.push((text.to_owned(), Vec::new()));
            } else if !self.patches.sources.is_empty() {
                let text = format!(
                    "{} has the same patches by Helm release or kustomization.",
                    self.path_in_folder(BY_SOURCE)
                );
                items.push((text, Vec::new()));
            }
        }
        if !is_readme && !items.is_empty() {
            items.push((
                format!("{} has the commands for a running cluster.", self.path_in_folder("README.md")),
                Vec::new(),
            ));
        }
        items
    }

    /// Says how to change a chart's values or a kustomization that ekssim has rendered.
    fn edit_of_source(&self, source: &SourcePatches) -> String {
        let (folder, file) = (self.path_in_folder(&source.folder), source.source_file.clone().unwrap_or_default());
        let (file, objects) = (file.display(), source.objects.join(", "));
        match &source.values {
            _ if !source.is_helm_release => format!(
                "For {objects}, copy {folder} into your repository, and add it to the components of {file}. If that file \
                 renames these objects or sets the same fields, make the changes there instead."
            ),
            ValuesPatch::NoKey(reason) => {
                format!("For {objects}, {reason}. {folder} has all changes, as a post-renderer.")
            }
            _ => format!(
                "For {objects}, merge {folder}/{HELM_VALUES} into the values in {file}. The chart then renders these changes."
            ),
        }
    }

    fn instructions_for(&self, source: &SourcePatches) -> Vec<Instruction> {
        let folder = self.path_in_folder(&source.folder);
        let contents =
            format!("{folder} is a Component for {}, and changes {}.", source.title, source.objects.join(", "));
        if !source.is_helm_release {
            return vec![(contents, Vec::new())];
        }
        let plugin = source.folder.rsplit('/').next().unwrap_or_default();
        let script = shell::join_quoted([format!("{folder}/{POST_RENDERER}").as_str()]);
        let install = shell::join_quoted(["helm", "plugin", "install", &folder]);
        let mut items = vec![
            (
                format!(
                    "{contents} It is also a post-renderer, unless the chart renders duplicate keys, which kustomize rejects. With Helm 3:"
                ),
                vec![format!("helm upgrade ... --post-renderer {script}")],
            ),
            ("With Helm 4:".to_owned(), vec![install, format!("helm upgrade ... --post-renderer {plugin}")]),
        ];
        if source.has_values {
            let text = match source.values {
                ValuesPatch::Unchecked => format!(
                    "{folder}/{HELM_VALUES} only guesses the keys, and has no hooks, probes or strategies. For values that are proved, pass the chart instead of its output."
                ),
                _ => {
                    let file = source.source_file.clone().unwrap_or_default();
                    format!(
                        "Or merge {folder}/{HELM_VALUES} into the values in {}. The chart then renders these changes.",
                        file.display()
                    )
                }
            };
            items.push((text, Vec::new()));
        }
        items
    }

    fn instructions_to_verify(&self) -> Vec<Instruction> {
        if self.changes.is_empty() {
            return Vec::new();
        }
        let is_all_in_diffs = !self.patches.diffs.for_git.is_empty() && self.patches.diffs.remaining.is_empty();
        let own_files = self.run_command_after_diffs.as_ref().filter(|_| is_all_in_diffs);
        let has_copy = own_files.is_none() && self.has_copy();
        let command = if has_copy {
            format!("{} | {}", self.kustomize_command(), self.run_command)
        } else {
            own_files.unwrap_or(&self.run_command).clone()
        };
        let manual = if self.patches.manual_steps.is_empty() { "" } else { ", with --set for the manual steps" };
        let mut items = vec![(format!("Simulate the patched files{manual}:"), vec![command])];
        if has_copy {
            let text = "The output of kustomize has only the simulated fields. Do not apply it to a cluster.";
            items.push((text.to_owned(), Vec::new()));
        }
        items
    }

    fn kustomize_command(&self) -> String {
        shell::join_quoted(["kubectl", "kustomize", &path_argument(self.folder)])
    }

    fn kubectl_command(&self, object: &ObjectPatch) -> String {
        let (file, resource) =
            (self.path_in_folder(&object.file), format!("{}/{}", object.kind.to_lowercase(), object.name));
        let mut words = match object.patch_type {
            Some(patch_type) => vec!["kubectl", "patch", &resource, "--type", patch_type, "--patch-file", &file],
            None => vec!["kubectl", "apply", "-f", &file],
        };
        words.extend(object.namespace.iter().flat_map(|namespace| ["-n", namespace]));
        shell::join_quoted(words)
    }

    fn path_in_folder(&self, name: &str) -> String {
        path_argument(&self.folder.join(name))
    }
}

fn manual_step_instruction(step: &ManualStep, mentions_change: bool) -> Instruction {
    let command = (!step.command.is_empty()).then(|| shell::join_quoted(step.command.iter().map(String::as_str)));
    let text =
        if mentions_change { format!("{} This is part of: {}.", step.text, step.change) } else { step.text.clone() };
    (text, command.into_iter().collect())
}

/// Formats a path as a command-line argument. A path that starts with `-` gets the prefix `./`, so that it does not
/// look like an option.
fn path_argument(path: &Path) -> String {
    let path = path.to_string_lossy();
    if path.starts_with('-') { format!("./{path}") } else { path.into_owned() }
}

/// Escapes Markdown syntax.
pub(super) fn escape_markdown(text: &str) -> String {
    let escape = |letter: char| "\\`*_[]<>&|".contains(letter).then_some('\\').into_iter().chain([letter]);
    harmless(text).chars().flat_map(escape).collect()
}
