//! Finds the imports between the modules of a crate. Test crates include this file with `#[path]`.
//!
//! An import is any path that starts with `crate::` or `super::`. Test code and the crate root are excluded.

#![allow(dead_code)] // Each test crate uses a part.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// The import graph. It maps each top-level module to the top-level modules that it imports.
type Graph = BTreeMap<String, BTreeSet<String>>;

/// Returns the import cycles among the top-level modules in the folder `src`. Each cycle is a group of modules that
/// import each other, directly or indirectly.
///
/// # Panics
/// Panics if a module imports an item through a re-export in the crate root. Such a path hides which module defines the
/// item.
pub fn cycles(src: &Path) -> Vec<Vec<String>> {
    let mut graph = Graph::new();
    for file in source_files(src) {
        let imports = graph.entry(file.module[0].clone()).or_default();
        imports.extend(file.imports().into_iter().map(|path| path[0].to_owned()));
    }
    assert!(graph.len() > 1, "{} has no modules", src.display());
    for (module, imports) in &graph {
        for name in imports {
            assert!(graph.contains_key(name), "{module} imports crate::{name}; name the module that defines it");
        }
    }
    cycles_in(&graph)
}

/// A file of product code.
pub struct SourceFile {
    /// The path of its module below the crate root.
    pub module: Vec<String>,
    code: String,
}

impl SourceFile {
    /// Returns each path that the file refers to, from the crate root.
    pub fn imports(&self) -> Vec<Vec<&str>> {
        imports_of(&self.code, &Vec::from_iter(self.module.iter().map(String::as_str)))
    }

    /// Returns the words and punctuation marks of the code, without tests, comments and literals.
    pub fn tokens(&self) -> Vec<&str> {
        without_tests(&tokenize(&self.code))
    }
}

/// Returns the files in the folder `src`, apart from the crate root.
pub fn source_files(src: &Path) -> Vec<SourceFile> {
    let mut files = Vec::new();
    add_folder(src, &[], &mut files);
    files
}

/// Returns the files in the folder `src`, with the crate root.
pub fn source_files_with_root(src: &Path) -> Vec<SourceFile> {
    let mut files = source_files(src);
    let code = fs::read_to_string(src.join("lib.rs")).expect("a readable crate root");
    files.push(SourceFile { module: Vec::new(), code });
    files
}

fn add_folder(folder: &Path, parent: &[&str], files: &mut Vec<SourceFile>) {
    for entry in fs::read_dir(folder).expect("a readable source folder") {
        let path = entry.expect("a readable folder entry").path();
        let name = path.file_stem().and_then(|stem| stem.to_str()).expect("a UTF-8 file name");
        if name == "tests" || parent.is_empty() && ["lib", "main"].contains(&name) {
            continue;
        }
        let module = if name == "mod" { parent.to_vec() } else { [parent, &[name]].concat() };
        if path.is_dir() {
            add_folder(&path, &module, files);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let code = fs::read_to_string(&path).expect("a readable source file");
            files.push(SourceFile { module: module.into_iter().map(str::to_owned).collect(), code });
        }
    }
}

fn cycles_in(graph: &Graph) -> Vec<Vec<String>> {
    let reachable: BTreeMap<_, _> = graph.keys().map(|module| (module, reachable_from(graph, module))).collect();
    let mut cycles = BTreeSet::new();
    for (module, others) in &reachable {
        let members = others.iter().filter(|other| reachable[*other].contains(module));
        cycles.insert(members.map(|member| member.to_string()).collect::<Vec<_>>());
    }
    cycles.into_iter().filter(|members| members.len() > 1).collect()
}

fn reachable_from<'a>(graph: &'a Graph, start: &'a String) -> BTreeSet<&'a String> {
    let (mut reached, mut pending) = (BTreeSet::new(), vec![start]);
    while let Some(module) = pending.pop() {
        pending.extend(graph[module].iter().filter(|import| reached.insert(*import)));
    }
    reached
}

/// Returns the paths that the source file `code` of `module` refers to, such as `[a, X]` for `crate::a::X`.
fn imports_of<'c>(code: &'c str, module: &[&'c str]) -> Vec<Vec<&'c str>> {
    let tokens = without_tests(&tokenize(code));
    let mut imports = Vec::new();
    // A stack with one entry for each unclosed `{`, with the name of the inline module that the brace starts.
    let mut braces: Vec<Option<&str>> = Vec::new();
    let mut rest = &tokens[..];
    loop {
        rest = match rest {
            [] => return imports,
            ["pub", "(", "in", path @ ..] => &path[path.iter().take_while(|token| **token != ")").count()..],
            ["crate" | "super", "::", ..] => {
                read_path(rest, module.iter().chain(braces.iter().flatten()).copied().collect(), &mut imports)
            }
            ["mod", name, "{", after @ ..] => {
                braces.push(Some(name));
                after
            }
            ["{", after @ ..] => {
                braces.push(None);
                after
            }
            ["}", after @ ..] => {
                braces.pop();
                after
            }
            [_, after @ ..] => after,
        };
    }
}

fn without_tests<'c>(mut rest: &[&'c str]) -> Vec<&'c str> {
    let mut kept = Vec::new();
    loop {
        rest = match rest {
            [] => return kept,
            ["#", "[", "cfg", "(", "test", ")", "]", item @ ..] => skip_item(item),
            [token, after @ ..] => {
                kept.push(*token);
                after
            }
        };
    }
}

/// Parses the path or `use` tree at the start of `tokens`, which continues `path`, and returns the remaining tokens.
/// Adds each complete path to `imports`.
fn read_path<'t, 'c>(tokens: &'t [&'c str], mut path: Vec<&'c str>, imports: &mut Vec<Vec<&'c str>>) -> &'t [&'c str] {
    match tokens {
        ["crate", "::", rest @ ..] => read_path(rest, Vec::new(), imports),
        ["super", "::", rest @ ..] => read_path(rest, path[..path.len() - 1].to_vec(), imports),
        ["{", group @ ..] => {
            let mut rest = group;
            loop {
                rest = match rest {
                    ["}", after @ ..] => return after,
                    ["as", _, after @ ..] | [",", after @ ..] => after,
                    _ => read_path(rest, path.clone(), imports),
                };
            }
        }
        [name, "::", rest @ ..] => read_path(rest, [path, vec![name]].concat(), imports),
        [name, rest @ ..] => {
            path.push(name);
            imports.push(path);
            rest
        }
        [] => panic!("a path is incomplete"),
    }
}

/// Skips the item, statement or field at the start of `tokens`, and returns the remaining tokens.
fn skip_item<'t, 'c>(tokens: &'t [&'c str]) -> &'t [&'c str] {
    let mut nesting = 0;
    for (index, token) in tokens.iter().enumerate() {
        match *token {
            "{" | "(" | "[" => nesting += 1,
            "}" | ")" | "]" if nesting == 0 => return &tokens[index..],
            "}" | ")" | "]" => nesting -= 1,
            _ => {}
        }
        if nesting == 0 && ["}", ";", ","].contains(token) {
            return &tokens[index + 1..];
        }
    }
    &[]
}

/// Splits code into words, `::` and single punctuation marks. Comments, string literals and character literals are
/// dropped.
fn tokenize(code: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = code.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = ignored_length(rest).unwrap_or_else(|| {
            let word = rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
            let length = if rest.starts_with("::") { 2 } else { word.max(first.len_utf8()) };
            tokens.push(&rest[..length]);
            length
        });
        rest = rest[length..].trim_start();
    }
    tokens
}

/// Returns the length in bytes of the comment or literal that `code` starts with, if any.
fn ignored_length(code: &str) -> Option<usize> {
    let end_of = |closing: &str, from: usize| code[from..].find(closing).map(|at| from + at + closing.len());
    if let Some(raw) = code.strip_prefix('r').or(code.strip_prefix("br")) {
        let body = raw.trim_start_matches('#').strip_prefix('"')?;
        return end_of(&format!("\"{}", "#".repeat(raw.len() - body.len() - 1)), code.len() - body.len());
    }
    match code.as_bytes() {
        [b'/', b'/', ..] => end_of("\n", 2).or(Some(code.len())),
        [b'/', b'*', ..] => end_of("*/", 2),
        [b'\'', b'\\', ..] => end_of("'", 3),
        // A lifetime also starts with `'`. Only a character literal has a closing quote after one character.
        [b'\'', ..] => code.char_indices().nth(2).filter(|(_, c)| *c == '\'').map(|(at, _)| at + 1),
        [b'"', body @ ..] => {
            let mut at = 0;
            while body[at] != b'"' {
                at += if body[at] == b'\\' { 2 } else { 1 };
            }
            Some(at + 2)
        }
        _ => None,
    }
}

#[test]
fn imports_are_found_in_use_groups_and_super_paths() {
    for (code, depth, expected) in [
        ("use crate::{a, b::{self, X as Y}, c::*};", 2, "a b c"),
        ("use super::a::X; fn f() { super::b::g::<u8>() }", 1, "a b"),
        ("use super::{sibling, super::a}; use super::super::{b, c::X};", 2, "a b c"),
        ("mod inner { use super::X; use super::super::a; } use super::b;", 1, "a b"),
        ("pub(in crate::a) fn f<'x>() { g('\"', \"crate::b \\\" {\", r#\"\"crate::c\"#) } // crate::d", 1, ""),
        ("#[cfg(test)] use crate::a; use crate::b; #[cfg(test)] mod tests { use crate::c; }", 1, "b"),
    ] {
        let top_level: BTreeSet<&str> =
            imports_of(code, &["m", "n"][..depth]).into_iter().map(|path| path[0]).collect();
        assert_eq!(Vec::from_iter(top_level.into_iter().filter(|name| *name != "m")).join(" "), expected, "{code}");
    }
}

#[test]
fn module_graph_finds_indirect_cycles() {
    let edges = [("a", "b"), ("b", "c"), ("c", "a"), ("d", "a"), ("e", "e")];
    let graph = edges.map(|(from, to)| (from.to_owned(), BTreeSet::from([to.to_owned()]))).into();
    assert_eq!(cycles_in(&graph), [["a", "b", "c"]]);
}
