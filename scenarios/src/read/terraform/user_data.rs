//! Extracts kubelet settings from node user data: `bootstrap.sh` flags, nodeadm `NodeConfig` documents and Bottlerocket
//! TOML. User data may hold secrets, so only valid labels, taints and the pod limit are kept.

use super::observed_objects::text;
use crate::known::catalogue::mentions_reservations;
use crate::tables::tree::{self, Item};
use crate::text::yaml::{Node, parse_fragment};
use base64::prelude::{BASE64_STANDARD, Engine};
use sim_kernel::SortedMap;
use std::path::Path;

const TAINT_EFFECTS: [&str; 3] = ["NoSchedule", "PreferNoSchedule", "NoExecute"];

#[derive(Debug, Default, PartialEq)]
pub(super) struct UserData {
    pub labels: SortedMap<String, String>,
    /// The taints, each as key, value and effect.
    pub taints: Vec<[String; 3]>,
    pub max_pods: Option<u64>,
    /// The AMI type prefix, such as `AL2023_`, that the format of the user data implies. `None` if the user data does
    /// not join the node to a cluster.
    pub ami_type_prefix: Option<&'static str>,
    /// Whether a label or taint was ignored, because it is invalid or is computed when the node boots.
    pub has_ignored_settings: bool,
    /// Whether it changes what the kubelet reserves, which is not read.
    pub has_reservations: bool,
}

impl UserData {
    /// Reads user data in base64 or in plain text.
    pub fn read(given: &str) -> UserData {
        let decoded = decode_base64(given).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        let script = decoded.as_deref().unwrap_or(given).replace("\r\n", "\n");
        let mut found = UserData { has_reservations: mentions_reservations(&script), ..UserData::default() };
        if script.contains("settings.kubernetes") {
            found.ami_type_prefix = Some("BOTTLEROCKET_");
            found.read_bottlerocket_toml(&script);
            return found;
        }
        found.ami_type_prefix = script.contains("bootstrap.sh").then_some("AL2_");
        found.read_kubelet_flags(&script);
        // MIME boundaries and YAML document markers both start with two dashes.
        for part in script.split("\n--").filter(|part| part.contains("NodeConfig")) {
            found.ami_type_prefix = Some("AL2023_");
            let start = ["apiVersion", "\"apiVersion\"", "kind:"].iter().filter_map(|key| part.find(key)).min();
            let start = part.find("\n{").into_iter().chain(start).min().unwrap_or(0);
            match parse_fragment(Path::new(""), &part[start..], 0) {
                Ok(read) => read.roots.iter().for_each(|root| found.read_node_config(root)),
                Err(_) => found.has_ignored_settings = true,
            }
        }
        found
    }

    fn read_kubelet_flags(&mut self, script: &str) {
        let lines = script.lines().filter(|line| !line.trim_start().starts_with('#'));
        let is_separator = |letter: char| letter.is_whitespace() || "\"'\\[]".contains(letter);
        let mut words = lines.flat_map(|line| line.split(is_separator)).filter(|word| !word.is_empty()).peekable();
        while let Some(word) = words.next() {
            let word = word.find("--").map_or(word, |start| &word[start..]);
            let (flag, value) = word.split_once('=').unwrap_or((word, ""));
            let next = words.peek().copied().filter(|next| !next.starts_with('-')).unwrap_or_default();
            let items = (if value.is_empty() { next } else { value }).split(',').filter(|item| !item.is_empty());
            match flag {
                "--node-labels" => items.for_each(|item| {
                    let (key, value) = item.split_once('=').unwrap_or(("", ""));
                    self.add_label(key, value);
                }),
                "--register-with-taints" => items.for_each(|item| {
                    let (key, rest) = item.split_at(item.find(['=', ':']).unwrap_or(0));
                    self.add_taint(key, rest.trim_start_matches('='));
                }),
                "--max-pods" => self.max_pods = items.filter_map(|item| item.parse().ok()).next(),
                _ => {}
            }
        }
    }

    fn read_node_config(&mut self, root: &Node) {
        let Some(config) = ["spec", "kubelet", "config"].iter().try_fold(root, |node, key| node.peek(key)) else {
            return;
        };
        self.max_pods = text(config, &["maxPods"]).and_then(|pods| pods.parse().ok()).or(self.max_pods);
        for (_, taint) in config.peek("registerWithTaints").into_iter().flat_map(Node::items) {
            let [key, value, effect] = ["key", "value", "effect"].map(|key| text(taint, &[key]).unwrap_or_default());
            self.add_taint(key, &format!("{value}:{effect}"));
        }
    }

    fn read_bottlerocket_toml(&mut self, script: &str) {
        let root = tree::parse(script).ok();
        let Some(settings) = root.as_ref().and_then(|root| root.get("settings")?.get("kubernetes")) else {
            self.has_ignored_settings = true;
            return;
        };
        let text_of = |item: &Item| match &item.node {
            tree::Node::Text(text) | tree::Node::Integer(text) => Some(text.clone()),
            _ => None,
        };
        self.max_pods = settings.get("max-pods").and_then(text_of).and_then(|pods| pods.parse().ok());
        for label in settings.get("node-labels").into_iter().flat_map(Item::entries) {
            self.add_label(&label.key, &text_of(&label.item).unwrap_or_default());
        }
        for taint in settings.get("node-taints").into_iter().flat_map(Item::entries) {
            for value in taint.item.items().iter().chain([&taint.item]).filter_map(text_of) {
                self.add_taint(&taint.key, &value);
            }
        }
    }

    pub fn add_label(&mut self, key: &str, value: &str) {
        match !key.is_empty() && has_only_label_characters(key) && has_only_label_characters(value) {
            true => _ = self.labels.insert(key.to_owned(), value.to_owned()),
            false => self.has_ignored_settings = true,
        }
    }

    /// Adds a taint. `rest` is `VALUE:EFFECT`, where the value may be empty.
    pub fn add_taint(&mut self, key: &str, rest: &str) {
        let (value, effect) = rest.rsplit_once(':').unwrap_or(("", rest));
        let taint = [key, value, effect].map(str::to_owned);
        if key.is_empty()
            || !has_only_label_characters(key)
            || !has_only_label_characters(value)
            || !TAINT_EFFECTS.contains(&effect)
        {
            self.has_ignored_settings = true;
        } else if !self.taints.contains(&taint) {
            self.taints.push(taint);
        }
    }
}

fn has_only_label_characters(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./".contains(&byte))
}

/// Decodes base64, ignoring line breaks, padding and an incomplete last byte. Returns `None` if the text is not base64.
fn decode_base64(text: &str) -> Option<Vec<u8>> {
    let mut digits: Vec<u8> = text.bytes().filter(|byte| !b"=\r\n".contains(byte)).collect();
    let length = digits.len() * 3 / 4;
    // Pad to a multiple of four with `A`, the base64 digit for zero. The decoder would otherwise reject an incomplete
    // last group or nonzero trailing bits.
    digits.resize(digits.len().next_multiple_of(4), b'A');
    let mut bytes = BASE64_STANDARD.decode(digits).ok()?;
    bytes.truncate(length);
    Some(bytes)
}
