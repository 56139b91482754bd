//! Uses Terraform resource addresses as source positions in messages.
//!
//! A Terraform plan is a single line of JSON, so line numbers cannot locate a resource. The importer therefore gives
//! each resource a synthetic line number. Messages show the resource address instead of that number.

use crate::tables::tree::Line;
use sim_kernel::internal::SortedMap;

/// The Terraform resource address for each synthetic line number.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct TerraformAddresses {
    by_line: SortedMap<Line, String>,
    /// The part after `#` in each `-f FILE#ADDRESS` argument, by file number. The address selects one cluster in the
    /// file.
    pub cluster_selectors: SortedMap<u32, String>,
    /// The name of each file that stands for rendered output, whose lines would mean nothing to the user.
    pub rendered_files: SortedMap<u32, String>,
}

impl TerraformAddresses {
    pub fn insert(&mut self, line: Line, address: &str) {
        self.by_line.entry(line).or_insert_with(|| address.to_owned());
    }

    pub fn get(&self, line: Line) -> Option<&str> {
        self.by_line.get(&line).map(String::as_str)
    }

    /// Adds the addresses from another import. `offset` is added to the file numbers of the other import.
    pub fn append(&mut self, other: &TerraformAddresses, offset: u32) {
        let lines =
            other.by_line.iter().map(|(line, address)| (Line { file: line.file + offset, ..*line }, address.clone()));
        self.by_line.extend(lines);
        self.rendered_files.extend(other.rendered_files.iter().map(|(file, name)| (file + offset, name.clone())));
        self.cluster_selectors
            .extend(other.cluster_selectors.iter().map(|(file, selector)| (file + offset, selector.clone())));
    }

    /// Formats a source position: `web.yaml:12`, `plan.json: module.eks.aws_eks_cluster.this[0]`, or only the file
    /// name.
    pub fn format_position(&self, file: &str, line: Line) -> String {
        if let Some(name) = self.rendered_files.get(&line.file) {
            // Every overlay has a file of the same name.
            return if file.len() < name.len() { name } else { file }.to_owned();
        }
        match self.get(line) {
            Some(address) => format!("{file}: {address}"),
            None if line.number == 0 => file.to_owned(),
            None => format!("{file}:{}", line.number),
        }
    }
}
