//! Uses Terraform resource addresses as source positions in messages.
//!
//! A Terraform plan is a single line of JSON, so line numbers cannot locate a resource. The importer therefore gives
//! each resource a synthetic line number. Messages show the resource address instead of that number.

use crate::tables::tree::Line;
use sim_kernel::SortedMap;
use std::path::PathBuf;
use std::sync::Arc;

/// The user's lines behind a resource that comes from source, each as `infra/eks.tf:12`, or as the `--var` that sets it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct SourceLines {
    /// The directory argument that the paths start from.
    pub folder: PathBuf,
    pub declaration: String,
    /// By dotted path.
    pub attributes: SortedMap<String, String>,
    /// Whether sensitive values were left out of a document, such as user data.
    pub has_secrets: bool,
    /// Whether it has `create_before_destroy`.
    pub is_created_first: bool,
    /// The dotted paths of its `ignore_changes`.
    pub ignored_changes: Vec<String>,
    /// In a comparison, the paths among those that the change edits.
    pub ignored_edits: Vec<String>,
    /// In a comparison, the computed attributes that the change omits, and that keep a value other than the default.
    pub kept_values: Vec<String>,
    /// A digest of each attribute that is not simulated or not known, by dotted path.
    pub discarded: SortedMap<String, u64>,
}

impl SourceLines {
    /// Returns the place of the first of these attributes that the user sets, or else of the resource.
    pub fn place_of(&self, paths: &[&str]) -> &str {
        paths.iter().find_map(|path| self.attributes.get(*path)).unwrap_or(&self.declaration)
    }

    /// Like [`Self::place_of`], from the working directory.
    pub fn full_place_of(&self, paths: &[&str]) -> String {
        let place = self.place_of(paths);
        let place =
            if place.starts_with("--") { place.to_owned() } else { self.folder.join(place).display().to_string() };
        if paths.iter().any(|it| self.ignores_changes_of(it)) {
            place + " and, because of ignore_changes, in AWS"
        } else {
            place
        }
    }

    pub fn ignores_changes_of(&self, path: &str) -> bool {
        let covers =
            |ignored: &String| path.strip_prefix(ignored).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        self.ignored_changes.iter().any(|it| it == "all" || covers(it))
    }
}

/// Returns the attributes that give a key of a node group, the cluster or the network its value.
pub(crate) fn attributes_of_key(key: &str) -> &'static [&'static str] {
    match key {
        "min" => &["scaling_config.min_size", "min_size"],
        "max" => &["scaling_config.max_size", "max_size"],
        "desired" => &["scaling_config.desired_size", "desired_capacity"],
        "instance_type" | "instance_types" => {
            &["instance_types", "mixed_instances_policy.launch_template.override.instance_type"]
        }
        "zones" | "subnets" => &["subnet_ids", "vpc_zone_identifier"],
        "spot" => &["capacity_type"],
        "ami_family" => &["ami_type"],
        "disk" | "volume_size" => &["disk_size"],
        "max_unavailable" => &["update_config.max_unavailable", "update_config.max_unavailable_percentage"],
        "version" => &["version"],
        "access" => &["vpc_config.endpoint_private_access", "vpc_config.endpoint_public_access"],
        "public_access_cidrs" => &["vpc_config.public_access_cidrs"],
        "zonal_shift" => &["zonal_shift_config.enabled"],
        "tier" => &["control_plane_scaling_config.tier"],
        "cidr" => &["cidr_block"],
        _ => &[],
    }
}

/// The Terraform resource address for each synthetic line number.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct TerraformAddresses {
    by_line: SortedMap<Line, String>,
    pub source_lines: SortedMap<Line, Arc<SourceLines>>,
    /// The tfvars files that the chosen environment gave to its source.
    pub variable_files: Vec<PathBuf>,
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

    /// Returns the address of a resource, or the line that sets `key` if it comes from source.
    pub fn describe(&self, line: Line, key: &str) -> Option<String> {
        let (address, lines) = (self.get(line)?, self.source_lines.get(&line));
        Some(lines.map_or_else(|| address.to_owned(), |it| it.place_of(attributes_of_key(key)).to_owned()))
    }

    /// Adds the addresses from another import. `offset` is added to the file numbers of the other import.
    pub fn append(&mut self, other: &TerraformAddresses, offset: u32) {
        let lines =
            other.by_line.iter().map(|(line, address)| (Line { file: line.file + offset, ..*line }, address.clone()));
        self.by_line.extend(lines);
        self.source_lines.extend(
            other.source_lines.iter().map(|(line, it)| (Line { file: line.file + offset, ..*line }, it.clone())),
        );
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
        if let Some(lines) = self.source_lines.get(&line) {
            return lines.declaration.clone();
        }
        match self.get(line) {
            Some(address) => format!("{file}: {address}"),
            None if line.number == 0 => file.to_owned(),
            None => format!("{file}:{}", line.number),
        }
    }
}
