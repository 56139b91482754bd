//! Links workloads to databases and caches by the host names in their configuration, and writes the scenario's
//! `dependencies` and `calls` tables.

use super::DependencyCandidate;
use crate::known::aws_hosts::zonal_service_of;
use crate::tables::account::Fate;
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::import_notes::DEPENDENCY_COUNT_KEYS;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{DependencyKind, Diagnostic, DiagnosticKind};
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// The maximum number of names in a message.
const LISTED_NAMES_MAX: usize = 3;
/// The maximum number of standby instances that a scenario allows for one dependency.
const STANDBYS_MAX: usize = 15;

/// A host name that occurs in the configuration of a workload and points outside the cluster.
#[derive(Clone, Debug)]
pub(crate) struct ExternalHost {
    /// The name of the workload that has this host name in its configuration, as the scenario's `calls` refer to it.
    /// `None` if the workload serves no requests.
    pub calling_workload: Option<String>,
    /// The lowercase host name. The value may be a secret, so it is printed only if it belongs to a known
    /// service of AWS.
    pub host: String,
    pub line: Line,
}

/// The databases and caches that the files describe.
#[derive(Debug, Default)]
pub(crate) struct DependencyCandidates {
    all: Vec<DependencyCandidate>,
    /// The cluster's VPC.
    vpc: Option<String>,
}

impl DependencyCandidates {
    pub(super) fn new(mut all: Vec<DependencyCandidate>, vpc: Option<String>) -> DependencyCandidates {
        // Sort the databases and caches, so that their generated names do not depend on the order of the input files.
        all.compact_sort_by(|one, other| {
            (one.is_imported_only_if_called, &one.name).cmp(&(other.is_imported_only_if_called, &other.name))
        });
        DependencyCandidates { all, vpc }
    }

    /// Returns the display name of the database or cache behind each endpoint.
    pub fn names_by_host(&self) -> SortedMap<&str, String> {
        let mut names = SortedMap::new();
        for candidate in &self.all {
            let is_cache = matches!(candidate.kind, DependencyKind::Elasticache | DependencyKind::Regional);
            let name = format!("{} {}", if is_cache { "cache" } else { "database" }, candidate.name);
            names.extend(candidate.hosts.iter().map(|host| (host.as_str(), name.clone())));
        }
        names
    }

    /// Returns the `dependencies` and `calls` tables. New entries get names that are not yet used in `scenario`.
    pub fn into_tables(self, hosts: &[ExternalHost], scenario: &Item, diagnostics: &mut Diagnostics) -> Table {
        let mut by_host: SortedMap<&str, Vec<usize>> = SortedMap::new();
        for (index, candidate) in self.all.iter().enumerate() {
            candidate.hosts.iter().collect::<SortedSet<_>>().into_iter().for_each(|host| {
                by_host.entry(host).or_default().push(index);
            });
        }
        let called: SortedSet<usize> =
            hosts.iter().filter_map(|used| by_host.get(used.host.as_str())).flatten().copied().collect();
        for DependencyCandidate { line, name, failure, .. } in called.iter().map(|index| &self.all[*index]) {
            if let Some(failure) = failure {
                diagnostics.warn(
                    failure.kind,
                    *line,
                    format!("database {name}"),
                    format!("its status is {}, and a workload has its address", failure.state),
                );
            }
        }
        let names = self.select_and_name_dependencies(&called, scenario, diagnostics);
        let is_cache =
            |index: &&usize| matches!(self.all[**index].kind, DependencyKind::Elasticache | DependencyKind::Regional);
        let caches = names.keys().filter(is_cache).count();
        let unknown = hosts.iter().filter(|used| !by_host.contains_key(used.host.as_str()));
        warn_of_unknown_hosts(unknown, [names.len() - caches, caches], diagnostics);
        for used in hosts {
            if let Some(index) = by_host.get(used.host.as_str()).and_then(|all| all.first()) {
                let fate =
                    if self.all[*index].kind == DependencyKind::Regional { Fate::RunByAws } else { Fate::Simulated };
                diagnostics.account.add(format!("the host {}", used.host), used.line, fate, &names[index]);
            }
        }
        let dependencies: Vec<Table> =
            names.iter().map(|(index, name)| dependency_table(&self.all[*index], name)).collect();
        let calls = call_tables(hosts, &by_host, &names, scenario);
        let uncalled = names.iter().filter(|(index, _)| !called.contains(index));
        if let Some((first, _)) = uncalled.clone().next() {
            let text = format!(
                "no workload's configuration refers to an endpoint of {}. Their outages are reported, but fail no \
                 requests unless you add [[calls]]",
                format_name_list(uncalled.map(|(_, name)| name.as_str()))
            );
            diagnostics.applied_defaults.push(Message {
                line: self.all[*first].line,
                subject: "dependencies".to_owned(),
                text,
            });
        }
        if let Some(first) = calls.first() {
            let text = "with traffic, each request is assumed to call every database and cache in its pod's configuration \
                 once, and to fail if a call fails";
            diagnostics.applied_defaults.push(Message {
                line: first.line(),
                subject: "calls".to_owned(),
                text: text.to_owned(),
            });
        }
        let mut lists = Table::new(Line { file: 1, number: 1 });
        for (list, tables) in [("dependencies", dependencies), ("calls", calls)] {
            lists.set_table_list(list, tables.first().map(Table::line).unwrap_or_default(), tables);
        }
        lists
    }

    /// Selects the databases and caches that become entries in the scenario's `dependencies`. Returns a unique name for
    /// each, by its index in `self.all`.
    fn select_and_name_dependencies(
        &self,
        called: &SortedSet<usize>,
        scenario: &Item,
        diagnostics: &mut Diagnostics,
    ) -> SortedMap<usize, String> {
        let mut taken = entry_names_in_lists(scenario, &["deployments", "jobs", "services", "dependencies"]);
        let (mut names, mut in_other_vpc) = (SortedMap::new(), Vec::new());
        for (index, candidate) in self.all.iter().enumerate() {
            let is_in_other_vpc = self.vpc.is_some() && candidate.vpc.is_some() && self.vpc != candidate.vpc;
            if called.contains(&index) || !is_in_other_vpc && !candidate.is_imported_only_if_called {
                let is_cache = matches!(candidate.kind, DependencyKind::Elasticache | DependencyKind::Regional);
                names.insert(
                    index,
                    reserve_unique_name(&candidate.name, if is_cache { "-cache" } else { "-db" }, &mut taken),
                );
            } else if !candidate.is_imported_only_if_called {
                in_other_vpc.push(candidate);
            }
        }
        if let Some(first) = in_other_vpc.first() {
            let names = format_name_list(in_other_vpc.iter().map(|candidate| candidate.name.as_str()));
            let text = format!("ignored, because they are in another VPC and no workload refers to them: {names}");
            diagnostics.applied_defaults.push(Message { line: first.line, subject: "dependencies".to_owned(), text });
        }
        names
    }
}

fn dependency_table(candidate: &DependencyCandidate, name: &str) -> Table {
    let DependencyCandidate { line, kind, primary_zone: zone, .. } = candidate;
    let mut table = Table::new(*line);
    table.set_text("name", *line, name).set_text("type", *line, kind.name());
    if let Some(zone) = zone {
        table.set_text("zone", *line, zone);
    }
    let count = kind.fixed_standbys().unwrap_or(candidate.standby_zones.len().min(STANDBYS_MAX));
    let may_share_zone = kind.fixed_standbys().is_none();
    let known =
        candidate.standby_zones.iter().flatten().filter(|standby| may_share_zone || Some(*standby) != zone.as_ref());
    let known: Vec<String> = known.take(count).cloned().collect();
    let are_all_known = known.len() == count;
    table.set_text_list("standby_zones", *line, known);
    if !are_all_known && may_share_zone {
        table.set_integer("standbys", *line, count as u64);
    }
    if zone.is_none() || !are_all_known {
        table.set_text_list("zones", *line, candidate.possible_zones.clone());
    }
    table
}

/// Returns one `calls` table for each dependency that a workload's configuration refers to. If several cache shards
/// share a host name, each request calls only one of these shards.
fn call_tables(
    hosts: &[ExternalHost],
    by_host: &SortedMap<&str, Vec<usize>>,
    names: &SortedMap<usize, String>,
    scenario: &Item,
) -> Vec<Table> {
    let (mut tables, mut linked, mut taken) =
        (Vec::new(), SortedSet::new(), entry_names_in_lists(scenario, &["calls"]));
    for ExternalHost { calling_workload: caller, host, line } in hosts {
        let (Some(caller), Some(shards)) = (caller, by_host.get(host.as_str())) else { continue };
        for shard in shards.iter().filter(|shard| linked.insert((caller, **shard))) {
            let (mut table, to) = (Table::new(*line), &names[shard]);
            let short = caller.rsplit('/').next().unwrap_or(caller);
            table.set_text("name", *line, reserve_unique_name(&format!("{short}-{to}"), "", &mut taken));
            table.set_text("from", *line, caller).set_text("to", *line, to);
            if shards.len() > 1 {
                table.set_text("one_of", *line, &names[&shards[0]]);
            }
            table.set_flag("guessed", *line, true);
            tables.push(table);
        }
    }
    tables
}

/// Warns of the host names of stores and brokers that match no resource in the input. `described` holds the number of
/// imported databases and the number of imported caches.
fn warn_of_unknown_hosts<'h>(
    hosts: impl Iterator<Item = &'h ExternalHost>,
    described: [usize; 2],
    diagnostics: &mut Diagnostics,
) {
    let mut by_advice: SortedMap<String, (Line, usize, SortedSet<&str>)> = SortedMap::new();
    // Count the unknown databases and caches by the first DNS label of their host names. The writer and reader
    // endpoints of a database share that label, so the database is counted once.
    let mut unknown: [SortedSet<&str>; 2] = Default::default();
    for ExternalHost { host, line, .. } in hosts {
        let Some(known) = zonal_service_of(host) else { continue };
        let service = usize::from(known.is_cache);
        // The brokers of MSK are called b-1, b-2 and so on.
        let is_broker = |label: &str| label.strip_prefix("b-").is_some_and(|number| number.parse::<u16>().is_ok());
        let is_prefix = |label: &&str| ["master", "replica", "clustercfg"].contains(label) || is_broker(label);
        unknown[service].extend(host.split('.').find(|label| !is_prefix(label)));
        let is_proxy = host.split('.').any(|label| label.starts_with("proxy-")) && host.contains(".rds.");
        let advice = match is_proxy && !host.starts_with("proxy-") {
            true => {
                "RDS Proxy is not read, so list the database behind it in [[dependencies]] and [[calls]]".to_owned()
            }
            false if known.commands.is_empty() => {
                format!(
                    "list each {} with its zones there, and in [[calls]]",
                    if known.is_cache { "cache" } else { "store" }
                )
            }
            false => format!("add the output of {}", known.commands),
        };
        diagnostics.account.add(format!("the host {host}"), *line, Fate::Unresolved, "no file describes it");
        by_advice.entry(advice).or_insert((*line, service, SortedSet::new())).2.insert(host);
    }
    for (advice, (line, service, hosts)) in by_advice {
        let text = format!(
            "the input does not describe {}, and faults only affect hosts that it describes or that [[dependencies]] \
             lists; {advice}",
            format_name_list(hosts.into_iter())
        );
        let needed = (described[service] + unknown[service].len()) as u64;
        diagnostics.unknown_dependency_warnings.insert(DEPENDENCY_COUNT_KEYS[service].to_owned(), needed);
        let warning = Diagnostic::new(DiagnosticKind::Assumption, "", "dependencies", text);
        diagnostics.warnings.push((line, warning.about(DEPENDENCY_COUNT_KEYS[service])));
    }
}

fn entry_names_in_lists(scenario: &Item, lists: &[&str]) -> SortedSet<String> {
    let tables = lists.iter().filter_map(|list| scenario.list(list)).flatten();
    tables.filter_map(|table| table.text("name")).map(str::to_owned).collect()
}

/// Returns a name that is not in `taken`, and adds it to `taken`. For the name `shop` and the suffix `-db`, it tries
/// `shop`, `shop-db`, `shop-db-2` and so on.
fn reserve_unique_name(name: &str, suffix: &str, taken: &mut SortedSet<String>) -> String {
    let numbered = (2..).map(|number| format!("{name}{suffix}-{number}"));
    let mut names = [name.to_owned(), format!("{name}{suffix}")].into_iter().chain(numbered);
    names.find(|name| taken.insert(name.clone())).expect("the numbered candidates are unbounded")
}

/// Formats the first few names and the number of remaining ones: `a, b, c and 2 more`.
fn format_name_list<'n>(names: impl Iterator<Item = &'n str>) -> String {
    short_list(names, LISTED_NAMES_MAX, ListStyle::Commas)
}
