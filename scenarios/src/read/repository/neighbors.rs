//! Decides from names which Terraform root modules can be joined: those of one environment.

use super::folder::Folder;
use super::labels::{Label, Step, StepKind, usual_name, words};
use ekssim_terraform::{Root, StateNames};
use sim_kernel::SortedSet;

/// The words of a state's name that do not tell it from others.
const PLAIN_WORDS: [&str; 6] = ["terraform", "tfstate", "tf", "state", "env", "aws"];

/// Returns the words that name the environment of a root module. They are empty if all environments share it.
pub(super) fn environment_of(steps: &[Step]) -> SortedSet<String> {
    let of_values = steps.iter().rfind(|it| it.kind == StepKind::Values).map(|it| Label::new(&it.name).key);
    let usual = steps.iter().flat_map(|it| words(&it.name)).filter_map(usual_name).map(str::to_owned);
    let usual = SortedSet::from_iter(usual);
    match Label::of_path(steps) {
        Some(label) => label.key,
        None if usual.is_empty() => of_values.unwrap_or_default(),
        None => usual,
    }
}

/// Returns for each root module whether it is in another environment than `own`. Each has its directory first.
pub(super) fn are_in_other_environments<D: PartialEq>(own: &[Step], roots: &[(D, &[Step])]) -> Vec<bool> {
    let own = environment_of(own);
    let environments = Vec::from_iter(roots.iter().map(|it| environment_of(it.1)));
    let is_other = |((directory, _), environment): (&(D, &[Step]), &SortedSet<String>)| {
        let mut variants = roots.iter().zip(&environments).filter(|it| it.0.0 == *directory).map(|it| it.1);
        !environment.is_subset(&own) || variants.any(|it| it.is_subset(&own) && it.len() > environment.len())
    };
    roots.iter().zip(&environments).map(is_other).collect()
}

/// The root modules of a directory argument, each with the steps of its name.
pub(super) struct NamedRoots<'r> {
    pub folder: &'r Folder,
    pub roots: Vec<(&'r Root, &'r [Step])>,
}

impl NamedRoots<'_> {
    fn steps_of(&self, root: &Root) -> Option<&[Step]> {
        let own =
            self.roots.iter().find(|(it, _)| it.directory == root.directory && it.assignments == root.assignments);
        own.map(|it| it.1)
    }
}

impl StateNames for NamedRoots<'_> {
    fn may_name_state(&self, root: &Root, name: &str) -> bool {
        let directory = Step::of_path(&self.folder.relative(&root.directory), StepKind::Directory);
        self.steps_of(root).is_some_and(|steps| may_name_state(&directory, steps, name))
    }

    fn is_of_workspace(&self, root: &Root, workspace: &str) -> Option<bool> {
        let (words, own) = (Label::new(workspace).key, environment_of(self.steps_of(root)?));
        let is_named = |environment: &SortedSet<String>| !environment.is_empty() && environment.is_subset(&words);
        if self.roots.iter().any(|(it, steps)| it.directory == root.directory && is_named(&environment_of(steps))) {
            return Some(is_named(&own));
        }
        let names_another = !own.is_empty() && words.iter().any(|it| usual_name(it).is_some() && !own.contains(it));
        names_another.then_some(false)
    }
}

/// Whether a root module would usually give its state a name, as `vpc/` with `prod.tfvars` does `vpc-production` or
/// `prod/vpc/terraform.tfstate`. The `steps` start with those of its `directory`, and end with those of its tfvars.
fn may_name_state(directory: &[Step], steps: &[Step], name: &str) -> bool {
    let environment = environment_of(steps);
    let own_words = |text: &str| {
        let mut all = Label::new(text).key;
        all.retain(|it| !PLAIN_WORDS.contains(&&**it) && !environment.contains(it) && usual_name(it).is_none());
        all
    };
    let usual = Label::new(name).key.into_iter().filter(|it| usual_name(it).is_some());
    let is_of_environment = environment.is_empty() || SortedSet::from_iter(usual).is_subset(&environment);
    let directory = directory.iter().map(|it| own_words(&it.name)).rfind(|it| !it.is_empty());
    is_of_environment
        && directory.is_some_and(|own| name.split('/').map(own_words).rfind(|it| !it.is_empty()) == Some(own))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    /// `DIRECTORY:TFVARS`
    fn steps(text: &str) -> Vec<Step> {
        let (directory, values) = text.split_once(':').unwrap_or((text, ""));
        [Step::of_path(Path::new(directory), StepKind::Directory), vec![Step::new(values, StepKind::Values)]].concat()
    }

    #[test]
    fn root_module_joins_those_of_its_environment_and_the_shared_ones() {
        let roots =
            ["vpc", "vpc:production", "vpc:dev", "dns", "envs/dev/db", "envs/prod/db"].map(|it| (it, steps(it)));
        let roots = Vec::from_iter(roots.iter().map(|(it, steps)| (it.split(':').next(), &steps[..])));
        assert_eq!(are_in_other_environments(&steps("eks:prod"), &roots), [true, false, true, false, true, false]);
        assert_eq!(are_in_other_environments(&steps("eks"), &roots), [false, true, true, false, true, true]);
    }

    #[test]
    fn state_is_named_after_its_directory_and_environment() {
        for (root, name, expected) in [
            ("vpc:prod", "vpc-production", true),
            ("live/prod/vpc", "shop/prod/vpc/terraform.tfstate", true),
            ("network", "network.tfstate", true),
            ("vpc:prod", "vpc-staging", false),
            ("vpc", "legacy-vpc", false),
            ("vpc", "vpc/eks/terraform.tfstate", false),
        ] {
            let steps = steps(root);
            assert_eq!(may_name_state(&steps[..steps.len() - 1], &steps, name), expected, "{root}: {name}");
        }
    }
}
