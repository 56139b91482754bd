//! The evaluator against the recordings of OpenTofu in `tests/terraform`, and against random source.

use super::*;
use crate::read::terraform::{digest, parse_root_module};
use ekssim_terraform::Reason;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value as Json, json};

const FAILS: &str = "it fails";

fn recordings() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/terraform").canonicalize().expect("the recordings")
}

/// Evaluates an expression in a root module that also has the blocks of `module`.
fn value_in(module: &str, expression: &str) -> Result<Json, Reason> {
    let directory = tempfile::tempdir().expect("a directory");
    let root = directory.path().canonicalize().expect("a path");
    let text = format!("{module}\nresource \"probe\" \"it\" {{\n  value = ({expression}\n)\n}}\n");
    std::fs::write(root.join("main.tf"), text).expect("a file");
    let read = |sources: &mut Sources| {
        let is_needed = &|type_name: &str, _: &str| type_name == "probe";
        let root = &Root { directory: root.clone(), ..Root::default() };
        let inputs = Inputs {
            root,
            neighbors: &[],
            lists_network: false,
            names: &(),
            is_hashed: |_| false,
            is_hidden,
            is_needed,
        };
        let evaluation = evaluate(sources, &inputs);
        match evaluation.gaps.first() {
            Some(gap) => Err(gap.cause.reason.clone()),
            None => evaluation
                .instances
                .first()
                .map_or(Ok(Json::Null), |it| it.attributes["value"].to_json())
                .map_err(|it| it.reason.clone()),
        }
    };
    with_sources(vec![root.clone()], read).expect("a thread")
}

/// Returns each recorded expression with its value, or [`FAILS`].
fn recorded_expressions() -> &'static [(String, Json)] {
    static CASES: std::sync::LazyLock<Vec<(String, Json)>> = std::sync::LazyLock::new(|| {
        let text = std::fs::read_to_string(recordings().join("expressions.jsonl")).expect("a file");
        let cases = text.lines().map(|line| serde_json::from_str::<Json>(line).expect("JSON"));
        cases
            .map(|it| {
                (it["expression"].as_str().expect("text").to_owned(), it.get("value").cloned().unwrap_or(FAILS.into()))
            })
            .collect()
    });
    &CASES
}

#[test]
fn expressions_agree_with_tofu_console() {
    let mut differences = String::new();
    for (expression, expected) in recorded_expressions() {
        match value_in("", &format!("try({expression}\n, \"{FAILS}\")")) {
            Ok(value) if value == *expected => {}
            Ok(value) => differences += &format!("{expression:?} is {value} instead of {expected}\n"),
            Err(_) => differences += &format!("{expression:?} is unknown instead of {expected}\n"),
        }
    }
    let known = std::fs::read_to_string(recordings().join("known_differences.txt")).expect("a file");
    assert!(known.lines().filter(|line| !line.starts_with('#')).eq(differences.lines()), "\n{differences}");
}

/// Whether source has every value that a plan knows, and no other. Sets have no order, and a plan writes an unset
/// value as null, 0, false or empty.
fn agrees(planned: &Json, unknown: &Json, ours: &Json) -> bool {
    match (planned, ours) {
        _ if *unknown == true => true,
        (Json::Object(one), Json::Object(other)) => {
            one.keys().chain(other.keys()).all(|key| agrees(&planned[key], &unknown[key], &ours[key]))
        }
        (Json::Array(one), Json::Array(other)) => {
            one.len() == other.len()
                && (0..one.len()).all(|at| other.iter().any(|it| agrees(&one[at], &unknown[at], it)))
        }
        _ => planned == ours || digest::of_value(planned) == 0 && digest::of_value(ours) == 0,
    }
}

#[test]
fn configurations_agree_with_their_plans_on_every_attribute_that_is_read() {
    let mut differences = Vec::new();
    for name in ["managed", "modules", "self-managed", "fargate", "auto-mode", "layered"] {
        let directory = recordings().join("configurations").join(name);
        let read = |sources: &mut Sources| {
            let text = &|path: &Path| path.display().to_string();
            let request = RootRequest {
                root: &Root { directory: directory.clone(), ..Root::default() },
                kind: RootKind::Cluster,
                neighbors: &[],
                state_names: &(),
                names_environment: |_| false,
                is_compared: false,
                folder: &directory,
                name: text,
                word: text,
            };
            SourceRoot::read(sources, &request)
        };
        let root = with_sources(vec![directory.clone()], read).expect("a thread");
        assert_eq!(root.gaps, [], "{name}");
        let plan = parse_root_module(
            &source::read(&recordings().join(format!("plans/{name}.json.gz")), 8, "").expect("a plan"),
        );
        let ours = root.document.root_module.resources;
        assert_eq!(ours.len(), plan.resources.len(), "{name}");
        for planned in &plan.resources {
            let own = ours.iter().find(|it| it.address == planned.address).expect("the same addresses");
            for key in planned.attributes.keys().chain(own.attributes.keys()) {
                let [one, other] = [planned, own].map(|it| it.attributes.get(key).unwrap_or(&Json::Null));
                if !agrees(one, &planned.after_unknown[key], other) {
                    differences.push(format!("{name}: {}.{key} is {other} instead of {one}", own.address));
                }
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn no_operation_turns_an_unknown_value_into_a_default() {
    let module = "variable \"size\" {}\ndata \"terraform_remote_state\" \"vpc\" {}\nresource \"aws_subnet\" \"a\" {}\n\
                  locals {\n  broken = [][0]\n}\n";
    let unknowns = [
        "var.size",
        "data.terraform_remote_state.vpc.outputs.size",
        "uuid()",
        "aws_subnet.a.cidr_block",
        "local.broken",
        "local.undeclared",
    ];
    let operations = [
        "try(X, 3)",
        "try(X.inner, 3)",
        "can(X)",
        "coalesce(X, 3)",
        "X == null",
        "X ? 1 : 0",
        "lookup(X, \"a\", 3)",
        "lookup({a = 1}, X, 3)",
        "length(compact([X]))",
        "length(toset([X, 1]))",
        "length(X[*])",
        "length(try([X.a], []))",
        "[for it in [1] : it if X]",
        "merge({a = 1}, X).a",
        "contains([1], X)",
        "length(flatten([X]))",
        "true && X",
    ];
    for unknown in unknowns {
        for expression in operations.map(|it| it.replace('X', unknown)) {
            assert!(value_in(module, &expression).is_err(), "{expression}");
        }
        assert_eq!(
            value_in(module, &format!("[merge({{a = {unknown}}}, {{b = 2}}).b, false && {unknown}]")),
            Ok(json!([2, false]))
        );
    }
}

#[test]
fn for_expression_may_span_lines_and_an_object_may_repeat_a_key() {
    let module = "locals {\n  a = { for it in [1, 2] : \"#${it}\" => it > 1 ? # large\n    {\n x = 1\n x = 2\n \"x\" : 2\n \"x\" : 3\n }\n    : null }\n}";
    assert_eq!(value_in(module, "local.a"), Ok(json!({"#1": null, "#2": {"x": 3}})));
}

#[test]
fn runaway_source_meets_a_stated_limit() {
    let chain = |length: usize, link: &str| {
        let links = (0..length).map(|at| format!("  v{at} = {}\n", link.replace('X', &format!("local.v{}", at + 1))));
        format!("locals {{\n{}  v{length} = \"text\"\n}}\n", String::from_iter(links))
    };
    let nested = format!("{}1{}", "[".repeat(10_000), "]".repeat(10_000));
    for (module, expression, limit) in [
        ("locals {\n  a = local.b\n  b = try(local.a, 1)\n}", "local.a", "depends on itself"),
        (&chain(2_000, "X"), "local.v0", "1000 levels"),
        (&chain(60, "[X, X]"), "local.v0", "500000 elements"),
        (&chain(60, "\"${X}${X}\""), "local.v0", "8 MB"),
        ("", &nested, "64 nested levels"),
        ("", "setproduct(range(1000), range(1000), range(1000))", "500000 elements"),
        (&chain(17, "[X, X]"), "[for it in range(1000) : keys({a = local.v0})]", "million steps"),
        ("resource \"probe\" \"many\" {\n  count = 1e12\n}", "1", "20000 resources"),
        ("module \"again\" {\n  source = \"./\"\n}", "1", "16 levels"),
        ("", "try(file(\"../other\"), \"\")", "outside the repository"),
    ] {
        let reason = value_in(module, expression).expect_err(limit).to_string();
        assert!(reason.contains(limit), "{reason}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, rng_seed: RngSeed::Fixed(87), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn unknown_literal_changes_no_known_result(case in 0..1_500_usize, choice in 0..100_usize) {
        let expression = format!("try({}\n, \"{FAILS}\")", recorded_expressions()[case].0);
        let outside_text = expression.find(['"', '<']).unwrap_or_default();
        let literals = regex_lite::Regex::new(r"[ (\[](\d+|true|false)[ ,)\]]").expect("a pattern");
        let literals = Vec::from_iter(literals.captures_iter(&expression[..outside_text]).filter_map(|it| it.get(1)));
        if let Some(literal) = literals.get(choice % literals.len().max(1)) {
            let changed = [&expression[..literal.start()], "var.it", &expression[literal.end()..]].concat();
            if let (Ok(before), Ok(after)) = (value_in("", &expression), value_in("variable \"it\" {}", &changed)) {
                // The unknown branch of a conditional may have made the other one a string, or have failed.
                prop_assert!(before == FAILS || before.to_string().replace('"', "") == after.to_string().replace('"', ""), "{changed}: {after}");
            }
        }
    }

    #[test]
    fn damaged_expression_gives_a_value_or_a_reason_that_quotes_no_value(case in 0..1_500_usize, at in 0..200_usize, junk in "[\\[\\]{}()\"$%~*.,?:é\\\\\n-]{0,3}|-?9e18|null") {
        let mut letters = Vec::from_iter(recorded_expressions()[case].0.replace("(\"", "(\"planted").chars());
        let at = at % letters.len();
        letters.splice(at..=at, junk.chars());
        if let Err(reason) = value_in("", &String::from_iter(letters)) {
            prop_assert!(!reason.to_string().contains("planted"), "{reason}");
        }
    }
}
