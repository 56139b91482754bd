//! Checks which component of the engine may change which other.
//!
//! The check reads the source as text. A component changes another if it calls one of the other's handlers, borrows one
//! of its types mutably, or changes a field of `World` that has such a type.

use super::read_source_files;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs;
use std::path::Path;

/// Each component, and the others that it may change. Before you add a pair, look for a way to let the owner decide.
const MAY_CHANGE: [(&str, &str); 17] = [
    ("api_server", "clients controllers etcd faults kubelet leader_election metrics network node_autoscaling"),
    ("clients", "api_server cluster controllers kubelet metrics network node_autoscaling scheduler"),
    (
        "cluster",
        "api_server clients controllers ec2 fargate kubelet metrics network node_autoscaling scheduler traffic",
    ),
    (
        "controllers",
        "api_server clients cluster ec2 fargate faults kubelet metrics network node_autoscaling scheduler traffic",
    ),
    ("creation", "controllers ec2 fargate metrics network"),
    ("dependencies", "metrics traffic"),
    (
        "ec2",
        "clients cluster controllers creation fargate faults kubelet metrics network node_autoscaling scheduler \
         traffic",
    ),
    ("etcd", "api_server faults kubelet metrics"),
    ("fargate", "clients cluster controllers ec2 kubelet metrics network scheduler"),
    (
        "faults",
        "api_server clients cluster controllers dependencies ec2 etcd fargate kubelet metrics network \
         node_autoscaling scheduler traffic",
    ),
    (
        "kubelet",
        "api_server clients cluster controllers ec2 fargate faults metrics network node_autoscaling scheduler \
         traffic",
    ),
    ("leader_election", "api_server clients controllers metrics"),
    ("metrics", "cluster fargate kubelet traffic"),
    ("network", "api_server clients cluster controllers etcd faults kubelet metrics traffic"),
    ("node_autoscaling", "api_server clients cluster controllers ec2 fargate faults kubelet metrics scheduler"),
    ("scheduler", "clients cluster controllers fargate faults metrics node_autoscaling"),
    ("traffic", "cluster dependencies faults kubelet metrics node_autoscaling"),
];

/// The methods of the standard library's containers that change them, apart from those that end in `_mut`.
const CHANGING_STD_METHODS: &str = "append clear drain entry extend fill get_or_insert get_or_insert_with insert pop \
    pop_front push push_back remove replace resize retain swap_remove take truncate";
const ASSIGNMENTS: [&str; 6] = [" = ", " =\n", " += ", " -= ", " |= ", " &= "];
const QUESTION_WORDS: &str = "are can cannot did does has have is may must needs should wants was were will would";

const MAX_WORLD_METHODS: usize = 800;
const MAX_CLUSTER_STATE_FIELDS: usize = 20;

/// A file of the engine, without its comments and tests.
struct EngineFile {
    component: String,
    code: String,
}

struct Method {
    name: String,
    is_of_world: bool,
    takes_mut_self: bool,
}

fn engine_files() -> Vec<EngineFile> {
    let mut files = Vec::new();
    for (path, code) in read_source_files("src/engine") {
        let mut parts = path.iter().map(|part| part.to_string_lossy());
        let folder = parts.by_ref().skip_while(|part| part != "engine").nth(1).expect("a file below engine");
        if !path.to_string_lossy().ends_with("tests.rs") {
            files.push(EngineFile { component: folder.trim_end_matches(".rs").to_owned(), code: as_plain_code(&code) });
        }
    }
    files
}

/// Removes the comments, and puts each chain of method calls on one line.
fn as_plain_code(text: &str) -> String {
    let mut code = String::new();
    for line in text.lines().filter(|line| !line.trim_start().starts_with("//")) {
        if line.trim_start().starts_with('.') {
            code.push_str(line.trim_start());
        } else {
            code.push('\n');
            code.push_str(line);
        }
    }
    code
}

fn is_identifier_character(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Splits off the identifier with which `text` starts.
fn split_identifier(text: &str) -> (&str, &str) {
    text.split_at(text.find(|it| !is_identifier_character(it)).unwrap_or(text.len()))
}

/// Returns the text after the parentheses or brackets with which `text` starts.
fn skip_brackets(text: &str) -> &str {
    let mut depth = 0;
    for (index, character) in text.char_indices() {
        depth += i32::from("([".contains(character)) - i32::from(")]".contains(character));
        if depth == 0 {
            return &text[index + 1..];
        }
    }
    ""
}

fn methods_in(code: &str) -> Vec<Method> {
    let mut methods = Vec::new();
    for block in code.split("\nimpl").skip(1) {
        let block = block.split("\n}").next().unwrap_or(block);
        for function in block.split(" fn ").skip(1) {
            let parameters = function.split_once('(').map_or("", |(_, rest)| rest.trim_start());
            let (name, takes_mut_self) = (split_identifier(function).0.to_owned(), parameters.starts_with("&mut self"));
            methods.push(Method { name, is_of_world: block.starts_with(" World {"), takes_mut_self });
        }
    }
    methods
}

/// Returns the name and type of each field of a struct.
fn fields_of<'a>(code: &'a str, name: &str) -> Vec<(&'a str, &'a str)> {
    let body = code.split_once(&format!("struct {name} {{")).expect("the struct is in this file").1;
    let lines = body.lines().take_while(|line| *line != "}");
    let fields = lines.filter_map(|line| line.split_once(": "));
    fields.map(|(field, field_type)| (field.rsplit(' ').next().unwrap_or(field), field_type)).collect()
}

/// Returns the component of each name that a file imports from the engine.
fn imported_names(code: &str) -> BTreeMap<&str, &str> {
    let mut components = BTreeMap::new();
    for import in code.split("use crate::engine::").skip(1) {
        let (component, names) = split_identifier(import.split(';').next().unwrap_or(import));
        for name in names.split(|it| !is_identifier_character(it)).filter(|it| it.starts_with(char::is_uppercase)) {
            components.insert(name, component);
        }
    }
    components
}

fn code_of_root<'a>(files: &'a [EngineFile], type_name: &str) -> &'a str {
    let definition = format!("pub struct {type_name} {{");
    &files.iter().find(|file| file.code.contains(&definition)).expect("the struct is in the engine").code
}

/// What the check knows about the engine as a whole.
struct Owners<'a> {
    /// The component of each field of `World`, and of each of its methods that takes `&mut self`.
    of_member: BTreeMap<String, &'a str>,
    /// Each method that takes `&mut self`, with its component.
    changing_methods: BTreeSet<(&'a str, String)>,
}

impl<'a> Owners<'a> {
    fn of(files: &'a [EngineFile]) -> Self {
        let (mut of_member, mut changing_methods) = (BTreeMap::new(), BTreeSet::new());
        let world = code_of_root(files, "World");
        let imports = imported_names(world);
        for (field, field_type) in fields_of(world, "World") {
            let owner = field_type.split(|it| !is_identifier_character(it)).find_map(|name| imports.get(name));
            of_member.extend(owner.map(|owner| (field.to_owned(), *owner)));
        }
        for file in files {
            for method in methods_in(&file.code).into_iter().filter(|method| method.takes_mut_self) {
                if method.is_of_world {
                    of_member.insert(format!("{}(", method.name), &file.component);
                } else {
                    changing_methods.insert((file.component.as_str(), method.name));
                }
            }
        }
        Owners { of_member, changing_methods }
    }

    /// Returns whether the `chain` of fields, indices and calls that follows a field of `owner` changes that field.
    fn is_changed_by(&self, owner: &'a str, mut chain: &str) -> bool {
        loop {
            if chain.starts_with(['(', '[']) {
                chain = skip_brackets(chain);
                continue;
            }
            let Some(rest) = chain.trim_start_matches('?').strip_prefix('.') else {
                return ASSIGNMENTS.iter().any(|operator| chain.starts_with(operator));
            };
            let (name, rest) = split_identifier(rest);
            if rest.starts_with('(') && ["iter", "into_iter", "clone"].contains(&name) {
                return false;
            }
            // The objects in `cluster` have the types, and thus the methods, of the controllers that manage them.
            let definer = if owner == "cluster" { "controllers" } else { owner };
            let is_changing = name.ends_with("_mut")
                || CHANGING_STD_METHODS.split_whitespace().any(|method| method == name)
                || [owner, definer].iter().any(|it| self.changing_methods.contains(&(*it, name.to_owned())));
            if rest.starts_with('(') && is_changing {
                return true;
            }
            chain = rest;
        }
    }

    /// Returns the components that `code` changes.
    fn changed_by<'c>(&self, code: &'c str) -> BTreeSet<&'c str>
    where
        'a: 'c,
    {
        let (mut changed, imports) = (BTreeSet::new(), imported_names(code));
        for borrowed in code.split("mut ").skip(1) {
            changed.extend(imports.get(split_identifier(borrowed).0));
        }
        // A component that adds a method to another's type can change it in that method.
        for block in code.split("\nimpl ").skip(1) {
            if block.split("\n}").next().is_some_and(|methods| methods.contains("&mut self")) {
                changed.extend(imports.get(split_identifier(block).0));
            }
        }
        for block in code.split("\nimpl World {").skip(1) {
            let block = block.split("\n}").next().unwrap_or(block);
            for (start, receiver) in block.match_indices("self.").chain(block.match_indices("world.")) {
                let (member, chain) = split_identifier(&block[start + receiver.len()..]);
                if chain.starts_with('(') {
                    changed.extend(self.of_member.get(&format!("{member}(")));
                } else if let Some(&owner) = self.of_member.get(member)
                    && (block[..start].ends_with("&mut ") || self.is_changed_by(owner, chain))
                {
                    changed.insert(owner);
                }
            }
        }
        changed
    }
}

/// Draws `MAY_CHANGE` as the diagram of ARCHITECTURE.md.
fn diagram() -> String {
    let numbers: String = (1..=MAY_CHANGE.len()).map(|number| format!("{number:3}")).collect();
    let mut text = format!("{:19}{numbers}\n", "");
    for (row, (component, others)) in MAY_CHANGE.iter().enumerate() {
        write!(text, "{:2} {component:16}", row + 1).unwrap();
        for (column, _) in MAY_CHANGE {
            text += if others.split_whitespace().any(|other| other == column) { "  x" } else { "  ." };
        }
        text.push('\n');
    }
    text
}

#[test]
fn components_change_only_the_listed_components() {
    let files = engine_files();
    let owners = Owners::of(&files);
    let is_component = |name: &str| MAY_CHANGE.iter().any(|(component, _)| *component == name);
    let mut found = BTreeSet::new();
    for file in files.iter().filter(|file| !["event", "settings", "world"].contains(&file.component.as_str())) {
        assert!(is_component(&file.component), "the component {} is not listed", file.component);
        for other in owners.changed_by(&file.code) {
            if other != file.component && is_component(other) {
                found.insert((file.component.as_str(), other));
            }
        }
    }
    let mut listed = BTreeSet::new();
    for (component, others) in MAY_CHANGE {
        listed.extend(others.split_whitespace().map(|other| (component, other)));
    }
    assert_eq!(Vec::from_iter(found.difference(&listed)), Vec::<&(&str, &str)>::new(), "these pairs are new");
    assert_eq!(Vec::from_iter(listed.difference(&found)), Vec::<&(&str, &str)>::new(), "these pairs are gone");
}

#[test]
fn each_way_to_change_a_component_is_found() {
    let files = engine_files();
    let owners = Owners::of(&files);
    let changed_by = |statement: &str| {
        let import = "use crate::engine::ec2::state::Ec2;";
        let code = as_plain_code(&format!("{import}\nimpl World {{\n    fn f(&mut self) {{\n{statement}\n    }}\n}}"));
        Vec::from_iter(owners.changed_by(&code)).join(" ")
    };
    assert_eq!(changed_by("self.start_kubelets(calendar);"), "kubelet");
    assert_eq!(changed_by("self.ec2\n.set_desired_size(group, 3);"), "ec2");
    assert_eq!(changed_by("self.cluster.nodes[id(0)].story = None;"), "cluster");
    assert_eq!(changed_by("let raft = &mut self.etcd.raft;"), "etcd");
    assert_eq!(changed_by("self.dependencies.push(dependency);"), "dependencies");
    assert_eq!(changed_by("let resize = |ec2: &mut Ec2| {};"), "ec2");
    assert_eq!(changed_by("let is_empty = self.ec2.node_groups().len() == 0;"), "");
}

#[test]
fn architecture_page_shows_the_listed_pairs() {
    let page = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../ARCHITECTURE.md")).unwrap();
    assert!(page.contains(&diagram()), "ARCHITECTURE.md needs this diagram:\n{}", diagram());
}

#[test]
fn world_and_cluster_state_stay_small() {
    let files = engine_files();
    let methods = read_source_files("src").into_iter().flat_map(|(_, code)| methods_in(&as_plain_code(&code)));
    let world_methods = methods.filter(|method| method.is_of_world).count();
    assert!((1..=MAX_WORLD_METHODS).contains(&world_methods), "World has {world_methods} methods");
    let fields = fields_of(code_of_root(&files, "ClusterState"), "ClusterState").len();
    assert!((1..=MAX_CLUSTER_STATE_FIELDS).contains(&fields), "ClusterState has {fields} fields");
}

#[test]
fn no_method_that_changes_state_is_named_like_a_question() {
    let mut questions = Vec::new();
    for folder in ["..", "../../scenarios", "../../reports/src", "../../src"] {
        for (path, code) in read_source_files(folder) {
            for method in methods_in(&as_plain_code(&code)).into_iter().filter(|method| method.takes_mut_self) {
                if QUESTION_WORDS.split(' ').any(|word| method.name.split('_').next() == Some(word)) {
                    questions.push(format!("{}: {}", path.display(), method.name));
                }
            }
        }
    }
    assert!(questions.is_empty(), "{questions:#?}");
}
