//! Terraform resource addresses as source positions. A plan is a single line of JSON, so each resource gets a
//! pseudo-line, which messages show as its address.

use crate::scenario::tree::Line;
use sim_kernel::internal::SortedMap;

/// Maps each pseudo-line to its Terraform resource address.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Addresses {
    by_line: SortedMap<Line, String>,
    /// The selector after `#` in each `-f` argument, by file index.
    pub selectors: SortedMap<u32, String>,
}

impl Addresses {
    pub fn insert(&mut self, line: Line, address: &str) {
        self.by_line.entry(line).or_insert_with(|| address.to_owned());
    }

    pub fn get(&self, line: Line) -> Option<&str> {
        self.by_line.get(&line).map(String::as_str)
    }

    /// Adds the addresses of another import, whose file indices start at `offset`.
    pub fn append(&mut self, other: &Addresses, offset: u32) {
        let lines =
            other.by_line.iter().map(|(line, address)| (Line { file: line.file + offset, ..*line }, address.clone()));
        self.by_line.extend(lines);
        self.selectors.extend(other.selectors.iter().map(|(file, selector)| (file + offset, selector.clone())));
    }

    /// Formats a position: `web.yaml:12`, `plan.json: module.eks.aws_eks_cluster.this[0]`, or only the file.
    pub fn place(&self, file: &str, line: Line) -> String {
        match self.get(line) {
            Some(address) => format!("{file}: {address}"),
            None if line.number == 0 => file.to_owned(),
            None => format!("{file}:{}", line.number),
        }
    }
}
