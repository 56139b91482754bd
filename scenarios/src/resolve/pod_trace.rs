//! Reads pod traces in CSV format: one row per pod, with its arrival time, requests and duration.
//!
//! Columns are matched by name, in any order and ignoring case. The usual columns are `arrival_s`, `cpu_milli`,
//! `memory_mib` and `duration_s`. These other columns are accepted too:
//! - `creation_time`, `scheduled_time` and `deletion_time`, as in published cluster traces, instead of `arrival_s` and
//!   `duration_s`.
//! - `cpu` and `memory`, which hold Kubernetes quantities, instead of `cpu_milli` and `memory_mib`.
//! - `gpus` or `num_gpu` for the GPU request.
//!
//! Unknown columns are ignored and listed in a note.
//!
//! A pod without a deletion time runs until the end of the simulation. If the times are dates or Unix timestamps, the
//! trace starts at the arrival of the earliest pod.

use crate::text::problem::{InputError, InputErrors, did_you_mean};
use crate::text::quantity::{parse_cpu, parse_memory, show_cpu, show_memory};
use crate::text::source;
use crate::text::source::table::{
    Decimal, ERRORS_MAX, FileNote, NumberFormat, Row, Table, TimeFormatDetector, TimeParser, is_null, is_totals_label,
    parse_elapsed_nanos, skipped_totals_warning,
};
use crate::text::typed_quantity::{MemoryRole, check_memory, respell_cpu, respell_memory};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Note, PlannedWorkload, PodTrace, SchedulingConstraints, TracePod, WorkloadSettings};
use sim_eks::quantity::{Resources, counted, show_duration};
use sim_kernel::{Digest, SimDuration, SimTime};
use std::collections::BTreeMap;
use std::path::Path;

/// The maximum size of a trace file in MiB, which is enough for about ten million pods.
const TRACE_FILE_SIZE_MAX_MIB: u64 = 512;
/// Maximum arrival time and duration, in seconds: ten years.
const TRACE_TIME_MAX_SECONDS: u64 = 10 * 366 * 86_400;
const TRACE_TIME_MAX_NANOS: u64 = TRACE_TIME_MAX_SECONDS * 1_000_000_000;
/// The maximum requests of a pod, in millicores, MiB and GPUs. The limits are larger than any real machine.
const POD_MILLI_CPU_MAX: u64 = 100_000_000;
const POD_MEMORY_MIB_MAX: u64 = 1_000_000_000;
const POD_GPUS_MAX: u64 = 1_000;

/// The accepted names of each column. If the header has several of a column's names, the earliest name in the list is
/// used.
const CPU_COLUMN_NAMES: &[&str] = &["cpu_milli", "cpu"];
const MEMORY_COLUMN_NAMES: &[&str] = &["memory_mib", "memory"];
const ARRIVAL_COLUMN_NAMES: &[&str] = &["arrival_s", "creation_time"];
const DURATION_COLUMN_NAMES: &[&str] = &["duration_s", "deletion_time"];
const SCHEDULED_TIME_COLUMN_NAMES: &[&str] = &["scheduled_time"];
const GPU_COLUMN_NAMES: &[&str] = &["gpus", "num_gpu"];
/// The name of the column with the pod names. This column is used only to recognize a spreadsheet's "Total" row.
const POD_NAME_COLUMN_NAMES: &[&str] = &["name"];

/// The time range of a trace to replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    /// The time in the trace that corresponds to the start of the run. Pods that are running at that time in the trace
    /// are created at the start of the run.
    pub from: SimDuration,
    /// The length of the replayed part of the trace. Pods that arrive later are skipped. `None` replays the trace until
    /// the run ends.
    pub length: Option<SimDuration>,
}

/// A parsed pod trace. The trace's pods are grouped by shape, which is a distinct combination of CPU, memory and GPU
/// requests. A Deployment with zero replicas serves as the pod template for each shape.
#[derive(Debug)]
pub struct ParsedTrace {
    /// The pods of the trace, in order of arrival.
    pub trace: PodTrace,
    /// One Deployment for each distinct combination of requests, to be appended to the plan's Deployments.
    pub shapes: Vec<PlannedWorkload>,
    /// Notes for the report.
    pub notes: Vec<Note>,
}

/// Reads the pods of a trace that arrive before `end`.
///
/// The caller appends [`ParsedTrace::shapes`] to the plan's Deployments. `first_shape` is the number of Deployments
/// that the plan has before that.
///
/// # Errors
/// Returns all errors in the file, up to a limit, each with its line and column.
pub fn read(path: &Path, end: SimTime, first_shape: u32) -> Result<ParsedTrace, InputErrors> {
    read_window(path, Window { from: SimDuration::ZERO, length: None }, end, first_shape)
}

/// Like [`read`], but reads only the pods within `window`.
///
/// # Errors
/// Same as [`read`].
pub(crate) fn read_window(
    path: &Path,
    window: Window,
    end: SimTime,
    first_shape: u32,
) -> Result<ParsedTrace, InputErrors> {
    read_with_diagnostics(path, window, end, first_shape).map(|(trace, _)| trace)
}

/// Like [`read_window`]. Also returns the diagnostics behind the notes, whose kinds can decide a verdict.
pub(crate) fn read_with_diagnostics(
    path: &Path,
    window: Window,
    end: SimTime,
    first_shape: u32,
) -> Result<(ParsedTrace, Vec<Diagnostic>), InputErrors> {
    let file_error = |line: usize, why: String| InputErrors::from(InputError::new(path, line, "", why));
    let text = source::read(path, TRACE_FILE_SIZE_MAX_MIB, "a pod trace in CSV format")
        .map_err(|problem| file_error(problem.line, problem.why))?;
    let text = text.trim_start_matches('\u{feff}');
    let table = Table::open(path, text, is_known_column);
    let columns = Columns::from_header(path, &table)?;
    let until = window.length.map_or(end, |length| end.min(SimTime::ZERO + length));
    let mut reader = TraceReader::new(&table, columns, window, until)?;
    table.for_each_row(|row| {
        reader.read_row(row);
        reader.errors.len() < ERRORS_MAX
    });
    if !reader.errors.is_empty() {
        return Err(InputErrors::new(reader.errors));
    }
    if reader.pods.is_empty() && reader.pods_after_window + reader.pods_before_window == 0 {
        return Err(file_error(0, "the file has no pods; expected one row per pod below the header".to_owned()));
    }
    Ok(reader.into_trace(text, end, first_shape))
}

fn is_known_column(name: &str) -> bool {
    [
        CPU_COLUMN_NAMES,
        MEMORY_COLUMN_NAMES,
        ARRIVAL_COLUMN_NAMES,
        DURATION_COLUMN_NAMES,
        SCHEDULED_TIME_COLUMN_NAMES,
        GPU_COLUMN_NAMES,
        POD_NAME_COLUMN_NAMES,
    ]
    .into_iter()
    .flatten()
    .any(|known| *known == name)
}

/// A column of the trace file. `name` is the accepted column name that the header uses.
#[derive(Clone, Copy, Debug, Default)]
struct Column {
    index: usize,
    name: &'static str,
}

/// The recognized columns of a trace.
struct Columns {
    cpu: Column,
    memory: Column,
    arrival: Column,
    duration: Column,
    scheduled_time: Option<Column>,
    gpus: Option<Column>,
    name: Option<Column>,
}

impl Columns {
    fn from_header(path: &Path, table: &Table<'_>) -> Result<Columns, InputErrors> {
        let mut errors = Vec::new();
        let mut find = |aliases: &[&'static str]| match table.find_column(aliases) {
            Ok(found) => found.map(|(index, name)| Column { index, name }),
            Err(error) => {
                errors.push(error);
                Some(Column::default())
            }
        };
        let optional = [find(SCHEDULED_TIME_COLUMN_NAMES), find(GPU_COLUMN_NAMES), find(POD_NAME_COLUMN_NAMES)];
        let needed = [CPU_COLUMN_NAMES, MEMORY_COLUMN_NAMES, ARRIVAL_COLUMN_NAMES, DURATION_COLUMN_NAMES]
            .map(|aliases| (aliases, find(aliases)));
        for (aliases, _) in needed.iter().filter(|(_, found)| found.is_none()) {
            let hint =
                did_you_mean(aliases[0], table.column_names.iter().map(String::as_str).filter(|name| !name.is_empty()));
            let all = [ARRIVAL_COLUMN_NAMES, CPU_COLUMN_NAMES, MEMORY_COLUMN_NAMES, DURATION_COLUMN_NAMES]
                .map(|names| names[0])
                .join(", ");
            let problem = format!("missing column{hint}; expected the columns {all}");
            errors.push(InputError::new(path, table.header_line, aliases.join(" or "), problem));
        }
        if !errors.is_empty() {
            return Err(InputErrors::new(errors));
        }
        let [cpu, memory, arrival, duration] = needed.map(|(_, found)| found.unwrap_or_default());
        let [scheduled, gpus, name] = optional;
        Ok(Columns { cpu, memory, arrival, duration, scheduled_time: scheduled, gpus, name })
    }

    /// Returns the indices of the columns that hold numbers or times.
    fn numeric_indices(&self) -> Vec<usize> {
        let needed = [self.cpu, self.memory, self.arrival, self.duration];
        needed.into_iter().chain(self.scheduled_time).chain(self.gpus).map(|column| column.index).collect()
    }

    fn has_deletion_time(&self) -> bool {
        self.duration.name != DURATION_COLUMN_NAMES[0]
    }

    /// Returns whether `row` is a spreadsheet's "Total" row instead of a pod.
    ///
    /// A label such as `total` in the `name` column is enough. Any other column might hold pod names, so a label there
    /// counts only if the row also has no arrival time.
    fn is_totals_row(&self, row: &Row<'_>) -> bool {
        let has_arrival = row.get(self.arrival.index).starts_with(|letter: char| letter.is_ascii_digit());
        self.name.is_some_and(|name| is_totals_label(row.get(name.index))) || !has_arrival && row.is_totals_row()
    }

    /// Detects the file's number and time formats.
    fn detect_formats(&self, table: &Table<'_>) -> Result<(NumberFormat, TimeParser), InputError> {
        let (mut numbers, mut detector, indices) =
            (NumberFormat::new(table), TimeFormatDetector::default(), self.numeric_indices());
        let ends =
            [self.scheduled_time, Some(self.duration)].into_iter().flatten().filter(|_| self.has_deletion_time());
        let times: Vec<usize> = [self.arrival].into_iter().chain(ends).map(|column| column.index).collect();
        table.for_each_row(|row| {
            if !self.is_totals_row(row) {
                indices.iter().for_each(|index| numbers.observe(row, *index));
                times.iter().for_each(|index| detector.observe(row.line, *index, row.get(*index), &numbers));
            }
            true
        });
        Ok((numbers, detector.finish(table, self.arrival.name)?))
    }
}

struct TraceReader<'a> {
    table: &'a Table<'a>,
    columns: Columns,
    numeric_indices: Vec<usize>,
    number_format: NumberFormat,
    time_parser: TimeParser,
    /// The time at which the trace starts, in nanoseconds. For dates and Unix timestamps, this is the earliest arrival.
    /// For relative times, this is 0.
    origin_nanos: u64,
    window: Window,
    /// Pods that arrive at or after this time are skipped.
    arrival_cutoff: SimTime,
    errors: Vec<InputError>,
    shape_indices: BTreeMap<PodRequests, u32>,
    pods: Vec<TracePod>,
    /// The number of pods that arrive after the end of the run or window.
    pods_after_window: usize,
    /// The number of pods that end before the window starts.
    pods_before_window: usize,
    /// The number of pods that are running when the window starts.
    pods_running_at_start: usize,
    /// The line numbers of the "Total" rows, which are skipped.
    total_row_lines: Vec<usize>,
    /// The warning about the first memory request of less than 1Mi.
    tiny_memory: Option<FileNote>,
}

/// A pod's requests: millicores, MiB and GPUs.
type PodRequests = (u64, u64, u64);

impl<'a> TraceReader<'a> {
    fn new(table: &'a Table<'a>, columns: Columns, window: Window, until: SimTime) -> Result<Self, InputError> {
        let (numbers, clock) = columns.detect_formats(table)?;
        let mut earliest = None;
        if clock.is_absolute() {
            table.for_each_row(|row| {
                let arrival =
                    clock.parse_nanos(row.get(columns.arrival.index), &numbers).filter(|_| !columns.is_totals_row(row));
                earliest = earliest.into_iter().chain(arrival).min();
                true
            });
        }
        Ok(TraceReader {
            table,
            numeric_indices: columns.numeric_indices(),
            columns,
            number_format: numbers,
            time_parser: clock,
            origin_nanos: earliest.unwrap_or(0),
            window,
            arrival_cutoff: until,
            errors: Vec::new(),
            shape_indices: BTreeMap::new(),
            pods: Vec::new(),
            pods_after_window: 0,
            pods_before_window: 0,
            pods_running_at_start: 0,
            total_row_lines: Vec::new(),
            tiny_memory: None,
        })
    }

    fn read_row(&mut self, row: &Row<'_>) {
        if self.columns.is_totals_row(row) {
            return self.total_row_lines.push(row.line);
        }
        if let Err(error) = self.table.check_row(row, &self.numeric_indices) {
            return self.errors.push(error);
        }
        let Columns { cpu, memory, arrival, duration, gpus, .. } = self.columns;
        let milli_cpu = self.parse_request(row, cpu, POD_MILLI_CPU_MAX);
        let memory_mib = self.parse_request(row, memory, POD_MEMORY_MIB_MAX);
        let gpus = gpus.map_or(Some(0), |gpus| self.parse_request(row, gpus, POD_GPUS_MAX));
        let arrival_nanos = self.parse_time(row, arrival);
        let run_nanos = match self.columns.has_deletion_time() {
            true => self.parse_run_time_nanos(row, arrival_nanos),
            false => {
                let nanos = parse_elapsed_nanos(row.get(duration.index), &self.number_format);
                self.check_time_limit(row, duration, nanos)
            }
        };
        if let (Some(cpu), Some(memory), Some(gpus), Some(arrival_nanos), Some(run_nanos)) =
            (milli_cpu, memory_mib, gpus, arrival_nanos, run_nanos)
        {
            self.add_pod(
                (cpu, memory, gpus),
                SimDuration::from_nanos(arrival_nanos),
                SimDuration::from_nanos(run_nanos),
            );
        }
    }

    /// Adds a pod to the trace, unless the pod ends before the replayed time window or arrives after the window.
    fn add_pod(&mut self, size: PodRequests, trace_arrival: SimDuration, run_time: SimDuration) {
        let from = self.window.from;
        let trace_end = trace_arrival + run_time;
        if trace_arrival < from && trace_end <= from {
            self.pods_before_window += 1;
            return;
        }
        let was_running = trace_arrival < from;
        let arrival = SimTime::ZERO + if was_running { SimDuration::ZERO } else { trace_arrival - from };
        if arrival >= self.arrival_cutoff {
            self.pods_after_window += 1;
            return;
        }
        self.pods_running_at_start += usize::from(was_running);
        let duration = if was_running { trace_end - from } else { run_time };
        let next = self.shape_indices.len() as u32;
        let shape = *self.shape_indices.entry(size).or_insert(next);
        self.pods.push(TracePod { arrival, duration, shape });
    }

    /// Returns the nanoseconds for which a pod runs, from its scheduled time to its deletion time. The arrival time is
    /// used if the row has no scheduled time.
    fn parse_run_time_nanos(&mut self, row: &Row<'_>, arrival: Option<u64>) -> Option<u64> {
        let from = match self.columns.scheduled_time {
            Some(column) if !is_null(row.get(column.index)) => self.parse_time(row, column),
            _ => arrival,
        }?;
        let deletion = self.columns.duration;
        if is_null(row.get(deletion.index)) {
            return Some(TRACE_TIME_MAX_NANOS);
        }
        let run_nanos = self.parse_time(row, deletion)?.checked_sub(from);
        self.report_if_invalid(row, deletion, run_nanos, || "a time after the pod was created and scheduled".to_owned())
    }

    /// Parses a resource request. Fractions round up, as in Kubernetes.
    fn parse_request(&mut self, row: &Row<'_>, column: Column, max: u64) -> Option<u64> {
        let (cell, numbers) = (row.get(column.index), &self.number_format);
        let read = match column.name {
            "cpu" => respell_cpu(cell, numbers).and_then(|text| parse_cpu(&text).ok()),
            "memory" => {
                let text = respell_memory(cell, numbers).unwrap_or_default();
                if self.tiny_memory.is_none()
                    && let Some((kind, problem)) = check_memory(&text, MemoryRole::Request)
                {
                    self.tiny_memory = Some((kind, format!("line {}: memory: {problem}", row.line)));
                }
                parse_memory(&text).ok()
            }
            _ => match numbers.split_number_and_unit(cell) {
                Some((number, "")) => Decimal::read(&number).and_then(Decimal::ceil),
                _ => None,
            },
        };
        let allowed = || match column.name {
            "cpu" => "a CPU quantity such as 250m or 0.5".to_owned(),
            "memory" => "a memory quantity such as 256Mi or 2Gi".to_owned(),
            _ => format!("an integer from 0 to {max}"),
        };
        self.report_if_invalid(row, column, read.filter(|amount| *amount <= max), allowed)
    }

    /// Parses a time as nanoseconds since the start of the trace.
    fn parse_time(&mut self, row: &Row<'_>, column: Column) -> Option<u64> {
        let Some(nanos) = self.time_parser.parse_nanos(row.get(column.index), &self.number_format) else {
            self.errors.push(self.time_parser.invalid_time_error(self.table, row, column.index));
            return None;
        };
        let since_start = nanos.checked_sub(self.origin_nanos);
        match self.time_parser.is_absolute() {
            true => {
                self.report_if_invalid(row, column, since_start.filter(|nanos| *nanos <= TRACE_TIME_MAX_NANOS), || {
                    "a time within ten years after the first pod's arrival".to_owned()
                })
            }
            false => self.check_time_limit(row, column, since_start),
        }
    }

    fn check_time_limit(&mut self, row: &Row<'_>, column: Column, nanos: Option<u64>) -> Option<u64> {
        let nanos = nanos.filter(|nanos| *nanos <= TRACE_TIME_MAX_NANOS);
        self.report_if_invalid(row, column, nanos, || {
            format!("seconds from 0 to {TRACE_TIME_MAX_SECONDS}, such as 12.5")
        })
    }

    fn report_if_invalid(
        &mut self,
        row: &Row<'_>,
        column: Column,
        read: Option<u64>,
        allowed: impl Fn() -> String,
    ) -> Option<u64> {
        if read.is_none() {
            self.errors.push(self.table.invalid_cell_error(row, column.index, &allowed()));
        }
        read
    }

    fn into_trace(mut self, text: &str, end: SimTime, first_shape: u32) -> (ParsedTrace, Vec<Diagnostic>) {
        self.pods.sort_by_key(|row| row.arrival); // stable, so ties keep the file's order
        let file = self.table.file_name();
        let note = |(kind, text)| Diagnostic::new(kind, file.clone(), "pods", text);
        let diagnostics = Vec::from_iter(self.notes(end).into_iter().map(note));
        let notes = diagnostics.iter().map(Diagnostic::to_note).collect();
        let mut shapes: Vec<(PodRequests, u32)> = self.shape_indices.into_iter().collect();
        shapes.sort_by_key(|(_, shape)| *shape);
        let shapes = shapes.into_iter().map(|(size, _)| template_deployment(size)).collect();
        let trace = PodTrace { file, digest: trace_digest(text, self.window), first_shape, rows: self.pods };
        (ParsedTrace { trace, shapes, notes }, diagnostics)
    }

    /// Returns notes on the columns and pods that were used or skipped.
    fn notes(&self, end: SimTime) -> Vec<FileNote> {
        let read: Vec<usize> =
            self.numeric_indices.iter().copied().chain(self.columns.name.map(|name| name.index)).collect();
        let mut notes = Vec::from_iter(self.table.ignored_columns_note(&read));
        notes.extend(self.total_row_lines.first().copied().map(skipped_totals_warning));
        notes.extend(self.number_format.ambiguity_warning());
        notes.extend(self.time_parser.warning.clone());
        notes.extend(self.tiny_memory.clone());
        let (pods, late) = (self.pods.len(), self.pods_after_window);
        let all = pods + late + self.pods_before_window;
        let from = show_duration(self.window.from);
        if self.pods_running_at_start > 0 {
            let running = counted(self.pods_running_at_start, "pod");
            notes.push((
                DiagnosticKind::AppliedDefault,
                format!("running in the trace at {from}, and so created at the start of the run: {running}"),
            ));
        }
        if self.pods_before_window > 0 {
            notes.push((
                DiagnosticKind::AppliedDefault,
                format!("{} of {all} pods end before {from} and are skipped", self.pods_before_window),
            ));
        }
        let last = self.pods.last().map_or(SimTime::ZERO, |row| row.arrival);
        let left = end.saturating_since(last).as_nanos() / 1_000_000_000;
        notes.push(match late {
            0 => (
                DiagnosticKind::AppliedDefault,
                format!("{}; the last one arrives {left} s before the end of the run", counted(pods, "pod")),
            ),
            _ if self.window.from > SimDuration::ZERO => (
                DiagnosticKind::AppliedDefault,
                format!("{late} of {all} pods arrive after the selected part of the trace and are skipped"),
            ),
            _ => (
                DiagnosticKind::RunSetup,
                format!("{late} of {all} pods arrive after the end of the run and are skipped"),
            ),
        });
        notes
    }
}

/// Returns a hash of the trace's text and of the replayed time window.
fn trace_digest(text: &str, Window { from, length }: Window) -> Digest {
    let whole = Digest::of_bytes(text.as_bytes());
    let is_whole = from == SimDuration::ZERO && length.is_none();
    if is_whole { whole } else { Digest::of_bytes(format!("{whole} {from:?} {length:?}").as_bytes()) }
}

/// Builds a zero-replica Deployment that serves as the template for all trace pods with these requests.
fn template_deployment((milli_cpu, memory_mib, gpus): PodRequests) -> PlannedWorkload {
    let gpu_suffix = if gpus > 0 { format!("-{gpus}-gpus") } else { String::new() };
    let placing = SchedulingConstraints { gpus: gpus as u32, ..SchedulingConstraints::default() };
    PlannedWorkload {
        namespace: "trace".to_owned(),
        name: format!("{}-{}{gpu_suffix}", show_cpu(milli_cpu), show_memory(memory_mib)),
        replicas: 0,
        requests: Resources { milli_cpu, memory_mib },
        node_selector: BTreeMap::new(),
        tolerations: Vec::new(),
        spread_zones: false,
        control: WorkloadSettings { placing, ..WorkloadSettings::default() },
    }
}
