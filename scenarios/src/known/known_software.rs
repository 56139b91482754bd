//! The table of known software, parsed from `known.txt`. The file's first lines describe its format.

use sim_kernel::SortedMap;
use std::sync::LazyLock;

/// An entry of `known.txt`, which describes one deployment mode of a piece of software. Unset fields are empty.
#[derive(Debug, Default)]
pub(crate) struct Row {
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
    /// The setting that replaces `detection_s`, and the milliseconds in its unit.
    pub timer: Option<(&'static str, u64)>,
    /// The scenario keys that depend on settings. Of several with the same key, the first that applies counts.
    pub facts: Vec<Fact>,
    /// The conditions under which a server with `ports` keeps no data that must last, if there are any.
    pub stateless: Option<Vec<&'static str>>,
    pub tolerates: Option<u64>,
    pub is_proxy: bool,
    /// A risk that the simulation leaves out.
    pub warning: &'static str,
    /// Whether `warning` says that the simulation is kinder than the software.
    pub is_unjudged: bool,
    /// The condition under which `warning` does not apply.
    pub unless: &'static str,
    /// Whether a source follows the row's last fact.
    has_source: bool,
}

/// A line `set KEY VALUE if CONDITIONS`.
#[derive(Debug)]
pub(crate) struct Fact {
    pub key: &'static str,
    pub value: &'static str,
    pub conditions: Vec<&'static str>,
}

impl Fact {
    /// Returns the setting that a value of the form `$SETTING` or `$SETTING+1` names, and the number to add.
    pub fn setting(&self) -> Option<(&'static str, u32)> {
        let name = self.value.strip_prefix('$')?;
        Some(name.strip_suffix("+1").map_or((name, 0), |name| (name, 1)))
    }
}

/// The rows, in the order in which they are tried.
pub(crate) static ROWS: LazyLock<Vec<Row>> = LazyLock::new(|| parse(include_str!("known_software/known.txt")));

fn parse(text: &'static str) -> Vec<Row> {
    let mut rows: Vec<Row> = Vec::new();
    let mut shared: SortedMap<&str, Vec<&'static str>> = SortedMap::new();
    let mut lines = Vec::new();
    for block in text.split("\n\n") {
        let mut own = block.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).peekable();
        match own.next_if(|line| line.starts_with("define ")) {
            Some(first) => _ = shared.insert(&first["define ".len()..], own.collect()),
            None => own.for_each(|line| match line.strip_prefix("use ") {
                Some(name) => lines.extend(shared.get(name).expect("known.txt defines this above")),
                None => lines.push(line),
            }),
        }
    }
    for line in lines {
        match line.strip_prefix('[') {
            Some(name) => rows.push(Row { name: name.trim_end_matches(']'), ..Row::default() }),
            None => rows.last_mut().expect("known.txt starts with a name").read_line(line),
        }
    }
    assert!(rows.iter().all(|row| row.has_source), "a source follows every fact of known.txt");
    rows
}

impl Row {
    fn read_line(&mut self, line: &'static str) {
        let (line, conditions) = match line.split_once(" if ") {
            Some((line, conditions)) if line.starts_with("set ") || line == "stateless" => {
                (line, conditions.split(' ').collect())
            }
            _ => (line, Vec::new()),
        };
        let (key, value) = line.split_once(' ').unwrap_or((line, ""));
        self.has_source = key == "source" && value.starts_with("https://");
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
            "timer" => self.timer = Some(value.strip_suffix(" s").map_or((value, 1), |name| (name, 1_000))),
            "set" => {
                let (key, value) = value.split_once(' ').expect("set has a key and a value");
                self.facts.push(Fact { key, value, conditions });
            }
            "stateless" => self.stateless = Some(conditions),
            "tolerates" => self.tolerates = Some(number(value)),
            "proxy" => self.is_proxy = value == "true",
            "warning" => self.warning = value,
            "unjudged" => (self.warning, self.is_unjudged) = (value, true),
            "unless" => self.unless = value,
            "source" => {}
            _ => unreachable!("known.txt has no key {key}"),
        }
    }
}

/// Returns whether an image belongs to a known data store. For a workload that is defined in a scenario file rather
/// than imported, the image is the only clue to its software.
pub(crate) fn is_data_store_image(image: &str) -> bool {
    let mut names = ROWS.iter().filter(|row| !row.ports.is_empty()).flat_map(|row| &row.images);
    names.any(|name| strip_image_tag(image).ends_with(*name))
}

/// Strips the tag and digest from an image reference.
pub(crate) fn strip_image_tag(image: &str) -> &str {
    let path = image.rfind('/').map_or(0, |slash| slash + 1);
    image[path..].find([':', '@']).map_or(image, |end| &image[..path + end])
}
