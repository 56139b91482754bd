//! Holds the scenario before and after a change as two trees of TOML values. The source lines of both trees refer to
//! one list of files, so values can be copied from one tree to the other.

use super::edits::{self, Edit, PathSegment};
use super::eksctl;
use crate::load::import::toml_writer;
use crate::tables::imported::{EksctlSource, Imported};
use crate::tables::tree::{Item, Line, Node};

/// The key under which a tree stores its eksctl file.
pub(super) const EKSCTL_KEY: &str = "eksctl";
/// The pod labels that change with every release of a chart.
const VERSION_LABELS: [&str; 2] = ["app.kubernetes.io/version", "helm.sh/chart"];
pub(super) const WORKLOAD_LIST_KEYS: [&str; 3] = ["deployments", "jobs", "daemon_sets"];

/// The scenario tables before and after the change.
#[derive(Clone, Debug)]
pub(super) struct ScenarioTrees {
    /// The `Imported` of the old input. The file names and Terraform resource addresses of the new input are appended
    /// to its own.
    base_import: Imported,
    pub before: Item,
    pub after: Item,
    after_eksctl_file: Option<EksctlSource>,
}

/// The lists that say something about a cluster, and are no settings of it.
const REMARK_KEYS: [&str; 2] = ["notes", "defects"];

impl ScenarioTrees {
    pub fn new(before: &Imported, after: &Imported) -> ScenarioTrees {
        let mut base = before.clone();
        let offset = base.files.len() as u32;
        base.files.extend(after.files.iter().cloned());
        base.addresses.append(&after.addresses, offset);
        let mut trees = [before.tables.clone(), after.tables.clone()];
        // Shift the file numbers of the new tree past the old files. File number 0 stands for the scenario that is
        // being run, so it stays 0.
        crate::tables::tree::map_source_lines(&mut trees[1], &|line| Line {
            file: if line.file == 0 { 0 } else { line.file + offset },
            ..line
        });
        let dumps = before.tables.get("observed_cluster").zip(after.tables.get("observed_cluster"));
        let has_two_dumps = dumps.is_some_and(|(old, new)| !edits::is_equivalent("", old, new));
        for (tree, side) in trees.iter_mut().zip([before, after]) {
            REMARK_KEYS.into_iter().for_each(|key| edits::set_at_path(tree, &[key_segment(key)], &[]));
            // Two dumps are compared as they are without an eksctl file.
            if let Some(observed) = side.tables.get("observed_cluster").filter(|_| has_two_dumps) {
                tree.remove("observed_cluster");
                tree.set("cluster", observed.clone());
            }
            if let Some(cluster) = &side.eksctl_file {
                // A scenario may refer to an eksctl file that is not among the input files.
                base.files.push(cluster.path.clone());
                edits::set_at_path(
                    tree,
                    &[key_segment(EKSCTL_KEY)],
                    &[eksctl::parse_tree(&cluster.text, base.files.len() as u32)],
                );
            }
        }
        let [before, tree] = trees;
        ScenarioTrees { base_import: base, before, after: tree, after_eksctl_file: after.eksctl_file.clone() }
    }

    /// Returns the differences between the old and the new scenario in two lists. The first has the edits that can
    /// affect a simulation. The second has the edits of the eksctl file that have no effect.
    pub fn effective_and_no_op_edits(&self) -> (Vec<Edit>, Vec<Edit>) {
        let mut all = edits::diff_trees(&self.before, &self.after);
        let unselected: Vec<&str> =
            VERSION_LABELS.into_iter().filter(|label| self.is_unused_by_selectors(label)).collect();
        all.retain(|edit| match edit.path_segments()[..] {
            [list, _, "labels", label] if WORKLOAD_LIST_KEYS.contains(&list) => !unselected.contains(&label),
            [
                "deployments",
                _,
                "replicas_assumed" | "more_replicas_reason" | "keeps_sessions" | "assumed_replication",
            ] => false,
            [list, .., "image"] if WORKLOAD_LIST_KEYS.contains(&list) => {
                repository_in(&edit.before) != repository_in(&edit.after)
            }
            _ => true,
        });
        let detector = eksctl::NoOpEditDetector::new(&self.before, &self.after);
        all.into_iter().partition(|edit| !detector.as_ref().is_some_and(|detector| detector.is_no_op(edit)))
    }

    /// Whether a label occurs only on pods and in no selector.
    fn is_unused_by_selectors(&self, label: &str) -> bool {
        [&self.before, &self.after].into_iter().all(|tree| {
            let workloads = WORKLOAD_LIST_KEYS.into_iter().filter_map(|list| tree.list(list)).flatten();
            let labeled = workloads.filter(|it| it.get("labels").is_some_and(|labels| labels.get(label).is_some()));
            labeled.count() == toml_writer::to_toml(tree).matches(label).count()
        })
    }

    /// Returns the old tree with the given edits applied.
    pub fn tree_with_edits<'e>(&self, applied: impl IntoIterator<Item = &'e Edit>) -> Item {
        let mut tree = self.before.clone();
        applied.into_iter().for_each(|edit| edits::set_at_path(&mut tree, &edit.path, &edit.after));
        tree
    }

    /// Converts a scenario tree back to an `Imported`, which can be loaded as a model.
    pub fn tree_to_imported(&self, mut tree: Item) -> Imported {
        let cluster = tree.get(EKSCTL_KEY).and_then(|config| {
            let matches_side = |side: &Item| {
                side.get(EKSCTL_KEY).is_some_and(|side_config| edits::is_equivalent("", side_config, config))
            };
            match (matches_side(&self.before), matches_side(&self.after)) {
                (true, _) => self.base_import.eksctl_file.clone(),
                (_, true) => self.after_eksctl_file.clone(),
                _ => self
                    .base_import
                    .eksctl_file
                    .clone()
                    .map(|file| EksctlSource { text: eksctl::tree_to_yaml(config), ..file }),
            }
        });
        edits::set_at_path(&mut tree, &[key_segment(EKSCTL_KEY)], &[]);
        if cluster.is_some() {
            crate::tables::user_input::set_cluster_aside(&mut tree, true);
        }
        for key in REMARK_KEYS {
            edits::set_at_path(
                &mut tree,
                &[key_segment(key)],
                &Vec::from_iter(self.base_import.tables.get(key).cloned()),
            );
        }
        Imported { tables: tree, eksctl_file: cluster, ..self.base_import.clone() }
    }

    /// Returns the address of the Terraform resource that has the synthetic line number `line`.
    pub fn terraform_address(&self, line: Line) -> Option<&str> {
        self.base_import.addresses.get(line)
    }

    /// Returns the name of the file that contains `line`, without its directory.
    pub fn file_name(&self, line: Line) -> String {
        let path = (line.file as usize).checked_sub(1).and_then(|index| self.base_import.files.get(index));
        path.map_or_else(String::new, |path| {
            path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
        })
    }

    /// Formats a source line for messages, as `web.yaml:12` or as a file name with a Terraform resource address.
    pub fn source_location(&self, line: Line) -> String {
        self.base_import.addresses.format_position(&self.file_name(line), line)
    }
}

pub(super) fn key_segment(name: &str) -> PathSegment {
    PathSegment::Key(name.to_owned())
}

fn repository_in(image: &[Item]) -> Option<&str> {
    let Node::Text(image) = &image.first()?.node else { return None };
    Some(image_repository(image))
}

/// Returns an image reference without its tag and digest.
pub fn image_repository(image: &str) -> &str {
    let image = image.split_once('@').map_or(image, |(name, _)| name);
    image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).map_or(image, |(name, _)| name)
}
