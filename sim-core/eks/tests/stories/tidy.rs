//! The code itself keeps the rules of ARCHITECTURE.md.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Every source file below a folder, with its text up to its unit tests.
fn sources(folder: &str) -> Vec<(PathBuf, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    let mut folders = vec![root];
    let mut files = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of sources") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("a source file");
                let code = text.split("#[cfg(test)]").next().expect("at least one part").to_owned();
                files.push((path, code));
            }
        }
    }
    assert!(files.len() > 5, "the sources of {folder} are here");
    files
}

/// The lines of code, without comments, that contain one of the words.
fn lines_with(files: &[(PathBuf, String)], words: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for (path, code) in files {
        for (number, line) in code.lines().enumerate() {
            let bare = line.split("//").next().expect("at least one part");
            if words.iter().any(|word| bare.contains(word)) {
                found.push(format!("{}:{}: {}", path.display(), number + 1, line.trim()));
            }
        }
    }
    found
}

/// The engine's source files other than the handlers and the files that dispatch events to them.
fn state_machines() -> Vec<(PathBuf, String)> {
    let mut files = sources("src/engine");
    let is_handler = |path: &Path| path.iter().any(|part| part == "handlers" || part == "handlers.rs");
    files.retain(|(path, _)| !is_handler(path) && !path.ends_with("engine/world.rs"));
    files
}

#[test]
fn only_handlers_name_the_world() {
    let found = lines_with(&state_machines(), &["World"]);
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn state_machines_do_not_know_the_calendar() {
    let mut files = state_machines();
    files.retain(|(path, _)| !path.ends_with("engine/event.rs"));
    let found = lines_with(&files, &["Calendar"]);
    assert!(found.is_empty(), "{found:#?}");
}

/// The modules of the crate that import each other, be it by way of others, and why that is so.
const CYCLES: [(&[&str], &str); 1] = [(
    &["parameters", "plan", "prices"],
    "prices that users set are values of parameters; what an instance of the plan costs is asked of both",
)];

/// By module of the crate, with its folder: the modules that it names.
fn imports() -> BTreeMap<String, BTreeSet<String>> {
    let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    for (path, code) in sources("src") {
        let below = path.strip_prefix(&root).expect("a source of the crate");
        let module = below.iter().next().expect("a name").to_string_lossy().trim_end_matches(".rs").to_owned();
        if module == "lib" {
            continue; // it names all of them
        }
        if module == "compat" {
            imports.entry(module).or_default(); // other modules only re-export it at the released paths
            continue;
        }
        let bare = code.lines().filter_map(|line| line.split("//").next());
        let named = bare.flat_map(|line| line.split("crate::").skip(1));
        let names = named.map(|name| name.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect());
        imports.entry(module).or_default().extend(names);
    }
    imports
}

/// All modules that one imports, be it by way of others.
fn reached<'a>(imports: &'a BTreeMap<String, BTreeSet<String>>, from: &'a str) -> BTreeSet<&'a str> {
    let (mut reached, mut next) = (BTreeSet::new(), vec![from]);
    while let Some(module) = next.pop() {
        let new = imports.get(module).into_iter().flatten().filter(|other| reached.insert(other.as_str()));
        next.extend(new.map(String::as_str));
    }
    reached
}

#[test]
fn modules_import_each_other_only_where_a_reason_is_given() {
    let imports = imports();
    let names_a_module = |name: &String| imports.contains_key(name);
    assert!(imports.values().flatten().all(names_a_module), "an import that is no module: {imports:#?}");
    let reached: BTreeMap<&str, BTreeSet<&str>> =
        imports.keys().map(|module| (module.as_str(), reached(&imports, module))).collect();
    let knot_of = |module: &str| -> Vec<&str> {
        reached[module].iter().copied().filter(|other| reached[other].contains(module)).collect()
    };
    let is_knot = |knot: &Vec<&str>| knot.len() > 1;
    let found: BTreeSet<Vec<&str>> = reached.keys().map(|module| knot_of(module)).filter(is_knot).collect();
    let known: BTreeSet<Vec<&str>> = CYCLES.iter().map(|(modules, _)| modules.to_vec()).collect();
    assert_eq!(found, known, "cycles between the modules of sim-eks, and those that are known");
}

#[test]
fn the_kernel_and_the_study_name_no_type_of_the_model() {
    for folder in ["../kernel/src", "../study/src"] {
        let found = lines_with(&sources(folder), &["sim_eks", "kubelet", "Kubelet", "Etcd", "ApiServer"]);
        assert!(found.is_empty(), "{found:#?}");
    }
}

/// A parameter that nothing reads would promise what the model does not do.
#[test]
fn every_parameter_is_read_outside_the_registry() {
    let mut files = sources("src");
    files.retain(|(path, _)| !path.to_string_lossy().contains("/parameters"));
    for declared in sim_eks::DECLARATIONS {
        let field = format!(".{}", declared.path.split('.').next_back().expect("a path has a name"));
        let is_read = |line: &str| {
            let mut after = line.split(&field).skip(1);
            after.any(|rest| !rest.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_' || c == '('))
        };
        assert!(files.iter().any(|(_, code)| code.lines().any(is_read)), "nothing reads {}", declared.path);
    }
}

/// A time in the code is a default that nobody sources: it belongs into `parameters/`, or beside its type in `objects/`. The windows of the series are
/// no part of the model.
#[test]
fn no_default_stands_outside_the_registry() {
    let mut found = lines_with(&sources("src"), &["from_secs(", "from_millis(", "from_micros(", "from_mins(", "Law::"]);
    let exempt = ["/plan.rs:", "/parameters/value.rs:", "/objects/"];
    found.retain(|line| !exempt.iter().any(|file| line.contains(file)));
    assert!(found.is_empty(), "{found:#?}");
}

/// Notes that were taken before the code was written are no source: the repository does not hold them.
#[test]
fn no_file_cites_a_document_that_the_repository_lacks() {
    let missing = concat!("facts", "/");
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")];
    let (mut read, mut found) = (0, Vec::new());
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of the repository") {
            let path = entry.expect("an entry").path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if path.is_dir() {
                folders.extend((name != "target" && !name.starts_with('.')).then_some(path));
                continue;
            }
            let is_text = ["rs", "md", "toml", "yaml", "txt", "html", "py"].iter().any(|kind| name.ends_with(kind));
            let Some(text) = is_text.then(|| fs::read_to_string(&path).ok()).flatten() else { continue };
            read += 1;
            let lines = text.lines().enumerate().filter(|(_, line)| line.contains(missing));
            found.extend(lines.map(|(number, line)| format!("{}:{}: {line}", path.display(), number + 1)));
        }
    }
    assert!(read > 100, "{read} files");
    assert!(found.is_empty(), "{found:#?}");
}
