//! The table of services and their limits.

use super::table::{CAUSE_HEADING, duration_cell, zone_letter};
use super::{LimitResults, ServiceResult};
use crate::results::numbers::{format_chance, show};
use crate::results::{Cell, Column, Detail, Row};
use sim_eks::record::LimitStatus;
use sim_study::Unit;

/// The name and heading of each column that follows the service name.
const COLUMNS: [(&str, &str); 5] =
    [("downtime", "down for"), ("limit", "limit"), ("chance", "chance"), ("zones", "zone"), ("cause", CAUSE_HEADING)];

impl LimitResults {
    /// Returns a table with a row for each service that went down, or `None` if none did. `is_minor` marks the services
    /// that are within their limits. If every service is within its limit, `is_minor` marks only the brief outages.
    pub(crate) fn to_table(&self, evaluated_zones: u32) -> Option<Detail> {
        let are_all_within = self.services.first()?.status == LimitStatus::Within;
        let row = |service: &ServiceResult| Row {
            is_minor: if are_all_within { service.is_brief() } else { service.status == LimitStatus::Within },
            ..service.to_row(evaluated_zones)
        };
        let columns = COLUMNS.map(|(name, heading)| Column::new(name, heading)).into();
        Some(Detail { heading: "affected service".to_owned(), columns, rows: self.services.iter().map(row).collect() })
    }
}

impl ServiceResult {
    fn to_row(&self, evaluated_zones: u32) -> Row {
        let limit = |seconds| Cell::figure(Unit::Seconds, seconds, show(Unit::Seconds, seconds));
        let zones = match self.zones.len() {
            _ if self.never_ran => String::new(),
            _ if self.zone_varies => "varies".to_owned(),
            count if count > 1 && count == evaluated_zones as usize => "any".to_owned(),
            _ => self.zones.iter().map(|zone| zone_letter(zone)).collect::<Vec<_>>().join(", "),
        };
        let cells = vec![
            duration_cell(self.downtime_s, self.is_unfinished),
            self.limit_s.map_or_else(|| Cell::words("none"), limit),
            Cell::figure(Unit::Share, self.chance(), format_chance(self.chance())),
            Cell::words(zones),
            Cell::words(
                self.describe_time_lost().map_or(self.cause.clone(), |it| format!("loses {it}; {}", self.cause)),
            ),
        ];
        let name = if self.is_dependency { format!("dependency {}", self.name) } else { self.name.clone() };
        Row { name, cells, ..Row::default() }
    }
}
