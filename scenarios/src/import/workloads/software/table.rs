//! Parses `known.txt`, the table of known software. The file's first lines describe its format.

use std::sync::LazyLock;

/// An entry of `known.txt`, which describes one deployment mode of a piece of software. Unset fields are empty.
#[derive(Debug, Default)]
pub(super) struct Row {
    pub name: &'static str,
    pub images: Vec<&'static str>,
    pub label: &'static str,
    pub peer_ports: Vec<u64>,
    pub ports: Vec<u64>,
    pub conditions: Vec<&'static str>,
    /// The software family, such as `kafka`, followed by setting names. Workloads of one family form one installation
    /// if they have the same values for these settings.
    pub group: Vec<&'static str>,
    pub availability: &'static str,
    pub votes: Option<bool>,
    pub more_replicas: &'static str,
    pub reason: &'static str,
    pub detection_s: u64,
    pub promotion_s: u64,
    pub switchover_s: Option<u64>,
    pub timer: &'static str,
    pub tolerates: Option<u64>,
    pub is_proxy: bool,
    /// A risk that the simulation leaves out.
    pub warning: &'static str,
    /// The condition under which `warning` does not apply.
    pub unless: &'static str,
    /// An assumption that the simulation makes about the software.
    pub assumption: &'static str,
    source: &'static str,
}

/// The rows, in the order in which they are tried.
pub(super) static ROWS: LazyLock<Vec<Row>> = LazyLock::new(|| parse(include_str!("known.txt")));

fn parse(text: &'static str) -> Vec<Row> {
    let mut rows: Vec<Row> = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.strip_prefix('[') {
            Some(name) => rows.push(Row { name: name.trim_end_matches(']'), ..Row::default() }),
            None => rows.last_mut().expect("known.txt starts with a name").read_line(line),
        }
    }
    assert!(rows.iter().all(|row| row.source.starts_with("https://")), "every row of known.txt has a source");
    rows
}

impl Row {
    fn read_line(&mut self, line: &'static str) {
        let (key, value) = line.split_once(' ').expect("a line of known.txt has a key and a value");
        let number = |word: &str| word.parse::<u64>().expect("known.txt has a number here");
        match key {
            "images" => self.images = value.split(' ').collect(),
            "label" => self.label = value,
            "peer_ports" => self.peer_ports = value.split(' ').map(number).collect(),
            "port" => self.ports = value.split(' ').map(number).collect(),
            "when" => self.conditions = value.split(' ').collect(),
            "group" => self.group = value.split(' ').collect(),
            "availability" => self.availability = value,
            "votes" => self.votes = Some(value == "true"),
            "more_replicas" => (self.more_replicas, self.reason) = value.split_once(' ').unwrap_or((value, "")),
            "detection" => self.detection_s = number(value),
            "promotion" => self.promotion_s = number(value),
            "switchover" => self.switchover_s = Some(number(value)),
            "timer" => self.timer = value,
            "tolerates" => self.tolerates = Some(number(value)),
            "proxy" => self.is_proxy = value == "true",
            "warning" => self.warning = value,
            "unless" => self.unless = value,
            "assumption" => self.assumption = value,
            "source" => self.source = value,
            _ => unreachable!("known.txt has no key {key}"),
        }
    }
}
