//! Reads custom prices from a CSV file (`--prices`). A row names an instance type (`m5.large,0.081`) or the price
//! parameter of an AWS service (`nat_gateway_hour,0.04`). The file's prices override the scenario's parameters. A
//! `--set` argument overrides both the file and the scenario.

use crate::known::catalogue::{instance_type, instance_type_names};
use crate::text::problem::{InputError, InputErrors, did_you_mean, quoted, truncated_input};
use crate::text::source;
use crate::text::source::table::{ERRORS_MAX, FileNote, NumberFormat, Row, Table, skipped_totals_warning};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::Note;
use sim_eks::quantity::counted;
use sim_eks::{DECLARATIONS, Plan};
use sim_kernel::SortedMap;
use std::path::Path;

/// Maximum file size in MiB. A file with every instance type is about 50 kB.
const FILE_SIZE_MAX_MIB: u64 = 4;
/// The highest hourly price that a price file may contain, in US dollars.
const PRICE_MAX_USD: f64 = 1000.0;

const DOLLAR_SYMBOLS: [&str; 3] = ["$", "US$", "USD"];

const NAME_COLUMN: &str = "instance_type";
const PRICE_COLUMN: &str = "usd_per_hour";
/// The parameter that holds the prices of instance types.
const INSTANCE_PRICES_PARAMETER: &str = "cost.instance_prices";

/// The parameter overrides from a price file.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CustomPrices {
    /// The overrides, each in the `path=value` syntax of `--set`.
    pub sets: Vec<String>,
    /// Notes for the report.
    pub notes: Vec<Note>,
}

/// Reads a price file.
///
/// # Errors
/// Returns all errors in the file, up to a limit, each with its line and column.
pub fn read(path: &Path) -> Result<CustomPrices, InputErrors> {
    let file_error = |line: usize, why: String| InputErrors::from(InputError::new(path, line, "", why));
    let text = source::read(path, FILE_SIZE_MAX_MIB, "a price file in CSV format")
        .map_err(|problem| file_error(problem.line, problem.why))?;
    let table = Table::open(path, &text, |key| [NAME_COLUMN, PRICE_COLUMN].contains(&key));
    let column_index = |column: &'static str| {
        table.find_column(&[column])?.map(|(index, _)| index).ok_or_else(|| {
            let hint = did_you_mean(column, table.column_names.iter().map(String::as_str));
            let problem = format!("missing column{hint}; expected the header {NAME_COLUMN},{PRICE_COLUMN}");
            InputError::new(path, table.header_line, column, problem)
        })
    };
    let columns = match (column_index(NAME_COLUMN), column_index(PRICE_COLUMN)) {
        (Ok(item), Ok(price)) => [item, price],
        (item, price) => return Err(InputErrors::new([item.err(), price.err()].into_iter().flatten().collect())),
    };
    let mut reader = PriceReader::new(&table, columns);
    let mut errors = Vec::new();
    table.for_each_row(|row| {
        errors.extend(reader.read_row(row).err());
        errors.len() < ERRORS_MAX
    });
    if !errors.is_empty() {
        return Err(InputErrors::new(errors));
    }
    if reader.instance_prices.is_empty() && reader.service_prices.is_empty() {
        return Err(file_error(
            0,
            format!(
                "the file has no prices; expected a row such as m5.large,0.081 below the header {NAME_COLUMN},{PRICE_COLUMN}"
            ),
        ));
    }
    Ok(reader.into_prices())
}

impl CustomPrices {
    /// Records the price file as the source (`origin`) of each parameter value that came from the file, both in `plan`
    /// and in its variants. Also adds the notes about the price file to the plan.
    pub fn credit(self, plan: &mut Plan) {
        let Some(file) = self.notes.first().map(|note| note.place.clone()) else { return };
        let variants = plan.variants.iter_mut().map(|variant| &mut variant.plan.settings);
        for setting in variants.chain([&mut plan.settings]).flatten() {
            if self.sets.contains(&format!("{}={}", setting.path, setting.value)) {
                setting.origin.clone_from(&file);
            }
        }
        plan.notes.extend(self.notes);
    }
}

/// Collects the prices from the rows of a price file.
struct PriceReader<'a> {
    table: &'a Table<'a>,
    /// The indices of the name column and the price column.
    column_indices: [usize; 2],
    number_format: NumberFormat,
    /// The price in USD per hour of each instance type, with the line on which the price is given.
    instance_prices: SortedMap<String, (usize, f64)>,
    /// The price in USD of each AWS service, by parameter path, with the line on which the price is given.
    service_prices: SortedMap<String, (usize, f64)>,
    notes: Vec<FileNote>,
}

impl<'a> PriceReader<'a> {
    fn new(table: &'a Table<'a>, columns: [usize; 2]) -> Self {
        let (instances, services) = (SortedMap::new(), SortedMap::new());
        let remarks = Vec::from_iter(table.ignored_columns_note(&columns));
        PriceReader {
            table,
            column_indices: columns,
            number_format: NumberFormat::for_small_values(table),
            instance_prices: instances,
            service_prices: services,
            notes: remarks,
        }
    }

    fn read_row(&mut self, row: &Row<'_>) -> Result<(), InputError> {
        let (table, [name_column, price_column]) = (self.table, self.column_indices);
        if row.is_totals_row() {
            self.notes.push(skipped_totals_warning(row.line));
            return Ok(());
        }
        table.check_row(row, &self.column_indices)?;
        let item = row.get(name_column);
        let Some(usd) = self.parse_price(row.get(price_column)) else {
            return Err(table.invalid_cell_error(
                row,
                price_column,
                &format!("a price from 0 to {PRICE_MAX_USD} USD such as 0.096"),
            ));
        };
        // A price is rarely a whole number of dollars. The user may have written a decimal comma, as in `0,081`, which
        // splits the price across two CSV columns.
        if table.may_be_split_number(row, price_column) {
            let text = format!(
                "line {}: the price of {} is read as {usd} USD, not as {usd}.{}; write decimals with a point",
                row.line,
                truncated_input(item),
                truncated_input(row.get(price_column + 1))
            );
            self.notes.push((DiagnosticKind::Assumption, text));
        }
        let (prices, name) = match (instance_type(item), price_parameter_path(item)) {
            (Some(_), _) => (&mut self.instance_prices, item),
            (None, Some(path)) => (&mut self.service_prices, path),
            (None, None) => {
                let hint = did_you_mean(item, instance_type_names().chain(price_parameter_names()));
                let problem = format!(
                    "unknown value {}; expected an instance type or one of {}{hint}",
                    quoted(item),
                    price_parameter_names().collect::<Vec<_>>().join(", ")
                );
                return Err(table.cell_error(row.line, name_column, problem));
            }
        };
        match prices.insert(name.to_owned(), (row.line, usd)).filter(|(_, other)| *other != usd) {
            Some((first, other)) => Err(table.cell_error(
                row.line,
                price_column,
                format!("{name} costs {usd} here but {other} on line {first}"),
            )),
            None => Ok(()),
        }
    }

    /// Parses a price with or without a dollar sign. Returns `None` for other currencies.
    fn parse_price(&self, cell: &str) -> Option<f64> {
        let amount = DOLLAR_SYMBOLS.iter().find_map(|sign| cell.strip_prefix(sign)).unwrap_or(cell);
        let (number, unit) = self.number_format.split_number_and_unit(amount.trim_start())?;
        let is_dollars = unit.is_empty() || DOLLAR_SYMBOLS.contains(&unit);
        number.parse().ok().filter(|usd| is_dollars && (0.0..=PRICE_MAX_USD).contains(usd))
    }

    fn into_prices(self) -> CustomPrices {
        let file = self.table.file_name();
        let note = |kind, text| Diagnostic::new(kind, file.clone(), "prices", text).to_note();
        let (instances, services) = (self.instance_prices.len(), self.service_prices.len());
        let text =
            format!("custom prices for {} and {}", counted(instances, "instance type"), counted(services, "service"));
        let mut notes = vec![note(DiagnosticKind::AppliedDefault, text)];
        notes.extend(self.notes.into_iter().take(ERRORS_MAX).map(|(kind, text)| note(kind, text)));
        let mut sets: Vec<String> =
            self.service_prices.iter().map(|(path, (_, usd))| format!("{path}={usd}")).collect();
        if !self.instance_prices.is_empty() {
            let prices: Vec<String> =
                self.instance_prices.iter().map(|(name, (_, usd))| format!("{name} {usd}")).collect();
            sets.push(format!("{INSTANCE_PRICES_PARAMETER}={}", prices.join(", ")));
        }
        CustomPrices { sets, notes }
    }
}

/// Returns the short names of the price parameters: the parameter paths without the part before the first dot.
fn price_parameter_names() -> impl Iterator<Item = &'static str> {
    DECLARATIONS
        .iter()
        .filter(|declared| declared.kind == "price")
        .filter_map(|declared| declared.path.split('.').nth(1))
}

/// Returns the full path of a price parameter. `name` is either the full path or a short name such as
/// `nat_gateway_hour`.
fn price_parameter_path(name: &str) -> Option<&'static str> {
    let prices = DECLARATIONS.iter().filter(|declared| declared.kind == "price").map(|declared| declared.path);
    prices.into_iter().find(|path| *path == name || path.split('.').nth(1) == Some(name))
}
