//! Reads the output of `kubectl top pods`, with or without `-A`, `--containers`, `--no-headers`, `--sum` and `--show-swap`.
//!
//! A file may hold the output of several runs of the command. A new run starts at a header, or at a pod that the
//! current run has already listed.

use super::readings::{ContainerUsage, Reading, parse_exact_quantity};
use super::{NamespacedName, Source};
use crate::text::problem::{InputError, expected_found_message};
use crate::text::yaml::truncate_for_message;
use sim_kernel::{SortedMap, SortedSet};
use std::path::Path;

const TOP_NODES_ERROR: &str = "found the output of kubectl top nodes, which does not say what uses the CPU; run: kubectl top pods \
     -A --containers";

/// The optional columns before the CPU column.
#[derive(Clone, Copy, PartialEq)]
struct Columns {
    has_namespace: bool,
    has_container: bool,
}

impl Columns {
    fn name_column_count(self) -> usize {
        1 + usize::from(self.has_namespace) + usize::from(self.has_container)
    }
}

/// Returns the line number and cells of each line. Skips empty lines, comments, shell prompts, warnings and separator
/// lines.
fn lines(text: &str) -> impl Iterator<Item = (usize, Vec<&str>)> {
    let is_remark = |line: &str| ["#", "$ ", "Warning:", "________"].iter().any(|start| line.starts_with(start));
    let end = if text.contains('\n') { '\n' } else { '\r' };
    let lines = (1..).zip(text.split(end).map(str::trim)).filter(move |(_, line)| !line.is_empty() && !is_remark(line));
    lines.map(|(number, line)| (number, line.split_whitespace().collect()))
}

/// Like [`lines`], but also skips timestamps.
fn rows(text: &str) -> impl Iterator<Item = (usize, Vec<&str>)> {
    lines(text).filter(|(_, cells)| !is_timestamp(cells))
}

/// Whether a line is the output of `date`, which a shell loop prints before each run.
fn is_timestamp(cells: &[&str]) -> bool {
    let is_time = |bytes: &[u8]| matches!(bytes, [b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'5']);
    cells.iter().any(|cell| cell.as_bytes().windows(6).any(is_time))
        && !cells.iter().any(|cell| cell.ends_with(':') || cell.contains(['"', '=']))
        && !is_header(cells)
        && cpu_column_index(cells).is_none()
}

/// Returns whether a text starts with the output of `date`.
pub(crate) fn starts_with_timestamp(start: &str) -> bool {
    lines(start).next().is_some_and(|(_, cells)| is_timestamp(&cells))
}

fn is_header(cells: &[&str]) -> bool {
    cells.contains(&"CPU(cores)")
}

/// Returns the index of the CPU column in a row. That column has a value such as `5m`, and the next column has a memory
/// amount or a percentage.
fn cpu_column_index(cells: &[&str]) -> Option<usize> {
    let has_unit = |cell: &str, unit| cell.strip_suffix(unit).is_some_and(|number| number.parse::<u64>().is_ok());
    cells.windows(2).position(|pair| has_unit(pair[0], "m") && (has_unit(pair[1], "Mi") || has_unit(pair[1], "%")))
}

/// Returns whether a text starts like the output of `kubectl top`.
pub(crate) fn is_top_output(start: &str) -> bool {
    let is_name = |cell: &&str| cell.starts_with(char::is_alphanumeric) && !cell.contains([':', '=', '"']);
    rows(start).next().is_some_and(|(_, cells)| match cpu_column_index(&cells) {
        Some(position) => (1..=3).contains(&position) && cells[..position].iter().all(is_name),
        None => is_header(&cells) && matches!(cells[0], "NAMESPACE" | "POD" | "NAME"),
    })
}

/// Returns whether a text starts like the output of `kubectl top pods`.
pub(crate) fn is_top_pods_output(start: &str) -> bool {
    is_top_output(start) && rows(start).next().is_some_and(|(_, cells)| !is_node_row(&cells))
}

fn is_node_row(cells: &[&str]) -> bool {
    cells.iter().any(|cell| cell.ends_with('%') || cell.ends_with("(%)"))
}

/// Parses a text that [`is_top_output`] accepts.
///
/// # Errors
/// Fails on the first line that is not a table row, or if there are no rows.
pub(crate) fn read_top(path: &Path, text: &str) -> Result<Vec<Reading>, InputError> {
    let mut readings = Vec::new();
    let mut pods: SortedMap<NamespacedName, SortedMap<String, ContainerUsage>> = SortedMap::new();
    let mut columns = None;
    let mut finish_reading = |pods: &mut SortedMap<_, _>| {
        readings.extend((!pods.is_empty()).then(|| Reading { source: Source::KubectlTop, pods: std::mem::take(pods) }));
    };
    for (line, cells) in rows(text) {
        let error = |(field, problem): (&str, String)| InputError::new(path, line, field, problem);
        if is_node_row(&cells) {
            return Err(error(("", TOP_NODES_ERROR.to_owned())));
        }
        if is_header(&cells) {
            finish_reading(&mut pods);
            columns =
                Some(Columns { has_namespace: cells.contains(&"NAMESPACE"), has_container: cells.contains(&"POD") });
        } else if cpu_column_index(&cells) != Some(0) {
            // Rows that start with the CPU column are skipped: they are the totals that `--sum` prints.
            let columns = *columns.get_or_insert_with(|| guess_columns(&cells, text));
            let (pod, container, used) = parse_row(&cells, columns).map_err(error)?;
            if pods.get(&pod).is_some_and(|containers| containers.contains_key(container)) {
                finish_reading(&mut pods);
            }
            pods.entry(pod).or_default().insert(container.to_owned(), used);
        }
    }
    finish_reading(&mut pods);
    if readings.is_empty() {
        return Err(InputError::new(
            path,
            0,
            "",
            expected_found_message("a row for each pod", "only the header of kubectl top"),
        ));
    }
    Ok(readings)
}

/// Guesses the columns of a table without a header. If there are two name columns, they are either namespace and pod,
/// or pod and container. The pod column is the one in which more names end in a generated suffix, such as `-x7k2p` or
/// `-0`.
fn guess_columns(first: &[&str], text: &str) -> Columns {
    let score = |column: usize| {
        let names = rows(text).filter_map(|(_, cells)| cells.get(column).copied());
        let is_suffix =
            |end: &str| end.parse::<u32>().is_ok() || end.len() == 5 && !end.contains(['a', 'e', 'i', 'o', 'u']);
        let looks_generated = |name: &&str| name.rsplit_once('-').is_some_and(|(_, end)| is_suffix(end));
        names.filter(looks_generated).collect::<SortedSet<_>>().len()
    };
    match cpu_column_index(first) {
        Some(3) => Columns { has_namespace: true, has_container: true },
        Some(2) => {
            let namespace = score(1) >= score(0);
            Columns { has_namespace: namespace, has_container: !namespace }
        }
        _ => Columns { has_namespace: false, has_container: false },
    }
}

/// Parses a row into its pod, container name and usage. On failure, returns the name of the invalid column and a
/// message.
fn parse_row<'t>(
    cells: &[&'t str],
    columns: Columns,
) -> Result<(NamespacedName, &'t str, ContainerUsage), (&'static str, String)> {
    let names = columns.name_column_count();
    // Allow one extra column at the end, which `--show-swap` adds.
    let is_shifted = cpu_column_index(cells).is_some_and(|position| position != names);
    if is_shifted || !(names + 2..=names + 3).contains(&cells.len()) {
        let shape = format!("a row of kubectl top with {} columns", names + 2);
        return Err(("", expected_found_message(shape, format!("\"{}\"", truncate_for_message(&cells.join(" "))))));
    }
    // kubectl always prints a unit, so a number without a unit means that the row was truncated.
    let cell = |index: usize, field, example: &str| {
        let found = parse_exact_quantity(cells[index]).filter(|_| cells[index].ends_with(['m', 'i']));
        found.ok_or_else(|| {
            (field, expected_found_message(example, format!("\"{}\"", truncate_for_message(cells[index]))))
        })
    };
    let cores = cell(names, "CPU(cores)", "a quantity such as 250m")?;
    let bytes = cell(names + 1, "MEMORY(bytes)", "a quantity such as 512Mi")?;
    let namespace = columns.has_namespace.then(|| cells[0].to_owned());
    let pod = NamespacedName { namespace, name: cells[usize::from(columns.has_namespace)].to_owned() };
    Ok((pod, if columns.has_container { cells[names - 1] } else { "" }, ContainerUsage { cores, bytes }))
}
