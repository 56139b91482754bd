//! Finds the resources that a data source selects by tags or filters.
//!
//! The result is known only if every candidate is known to match or not, and all matches are in one VPC. The account is
//! assumed to have no other match, and to be the same unless the providers say otherwise.
//!
//! Source: the EC2 API reference, the filters of DescribeSubnets and DescribeVpcs.

use super::roots::Inventory;
use super::{Evaluator, Owner};
use crate::unknown::{Outcome, Reason, Stop};
use crate::value::{Data, Value};

/// Each data source, with the type that it looks for.
const TYPES: [(&str, &str); 9] = [
    ("data.aws_vpc", "aws_vpc"),
    ("data.aws_subnet", "aws_subnet"),
    ("data.aws_subnets", "aws_subnet"),
    ("data.aws_subnet_ids", "aws_subnet"),
    ("data.aws_security_group", "aws_security_group"),
    ("data.aws_route_table", "aws_route_table"),
    ("data.aws_route_tables", "aws_route_table"),
    ("data.aws_nat_gateway", "aws_nat_gateway"),
    ("data.aws_eks_cluster", "aws_eks_cluster"),
];
/// The names of the filters and arguments, each with the attribute that it tests.
const FILTERS: [(&str, &str); 13] = [
    ("vpc-id", "vpc_id"),
    ("vpc_id", "vpc_id"),
    ("subnet-id", "id"),
    ("availability-zone", "availability_zone"),
    ("availabilityZone", "availability_zone"),
    ("availability_zone", "availability_zone"),
    ("cidr", "cidr_block"),
    ("cidr-block", "cidr_block"),
    ("cidr_block", "cidr_block"),
    ("map-public-ip-on-launch", "map_public_ip_on_launch"),
    ("group-name", "name"),
    ("name", "name"),
    ("tag-key", TAG_KEYS),
];
/// The arguments and filters that exclude no resource of the source.
const NEUTRAL: [&str; 7] = ["id", "count", "for_each", "depends_on", "provider", "region", "state"];
const TAG_KEYS: &str = "the keys of the tags";

/// An attribute or `tag:KEY`, with the list of the values that it may have.
type Condition = (String, Value);

fn is_accepted(actual: &Value, accepted: &Value) -> Outcome<bool> {
    let text = Value::from(&*actual.text()?);
    for one in accepted.items()? {
        let pattern = one.text()?;
        let is_match = if pattern.contains(['*', '?']) {
            let pattern = glob::Pattern::new(&one.exact_text()?.replace('[', "[[]"));
            let text = text.exact_text()?;
            pattern.is_ok_and(|it| it.matches(&text))
        } else {
            text.equals(&Value::from(&*pattern))?
        };
        if is_match {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Evaluator<'_> {
    /// Returns the resource that a data source of a single one stands for.
    pub(super) fn only_match(&mut self, lookup: usize) -> Outcome<Option<usize>> {
        let instance = self.resources[lookup].clone();
        let is_single = TYPES.iter().any(|(name, found)| *name == instance.type_name && name.ends_with(found));
        if !is_single {
            return Ok(None);
        }
        let id = self.block_attribute(&instance.block, "id", &instance.repetition.scope)?;
        if !id.is_null() {
            return self.resource_with_id(&id);
        }
        let matches = self.find_matches(lookup)?;
        Ok(matches.first().copied().filter(|_| matches.len() == 1))
    }

    pub(super) fn ids_of_matches(&mut self, lookup: usize) -> Outcome<Option<Value>> {
        let mut ids = Vec::new();
        for resource in self.find_matches(lookup)? {
            ids.push(self.resource_attribute(resource, "id")?);
        }
        Ok((!ids.is_empty()).then(|| Value::list(ids)))
    }

    /// Returns nothing if the matches are not known. It fails if the user can make them known.
    fn find_matches(&mut self, lookup: usize) -> Outcome<Vec<usize>> {
        let search = |it: &mut Self| {
            Ok(Value::list(it.search(lookup)?.into_iter().map(|it| Data::Resource(it).into()).collect()))
        };
        let found = self.once(Owner::Resource(lookup), "matching resources", &search)?;
        if let Data::Unknown(cause) = &found.data
            && matches!(cause.reason, Reason::MissingModule(..) | Reason::Variable(_))
        {
            return Err(Stop::Unknown(cause.clone()));
        }
        let resources =
            found.children().filter_map(|it| if let Data::Resource(index) = it.data { Some(index) } else { None });
        Ok(resources.collect())
    }

    /// The root module of the data source comes last, because its own resources often depend on the result.
    fn search(&mut self, lookup: usize) -> Outcome<Vec<usize>> {
        let is_neighbor = |index: &usize| {
            let root = self.root_at(*index);
            root.directory != self.root().directory && !root.is_of_other_environment
        };
        let neighbors = Vec::from_iter((0..self.roots.len()).filter(is_neighbor));
        let matches = self.search_in(&neighbors, lookup)?;
        // A data source for a cluster of the same root module is only the way to its credentials.
        if !matches.is_empty() || self.resources[lookup].type_name == "data.aws_eks_cluster" {
            return Ok(matches);
        }
        Ok(self.search_in(&[self.current], lookup).unwrap_or_default())
    }

    fn search_in(&mut self, roots: &[usize], lookup: usize) -> Outcome<Vec<usize>> {
        let (instance, mut candidates) = (self.resources[lookup].clone(), Vec::new());
        let Some((_, type_name)) = TYPES.into_iter().find(|it| it.0 == instance.type_name) else {
            return Ok(Vec::new());
        };
        let mut doubts = Vec::new();
        for &index in roots {
            let module = self.open(index);
            self.in_root(index, |it| it.collect_candidates(module, type_name, &mut candidates, &mut doubts));
        }
        if candidates.is_empty() && doubts.is_empty() {
            return Ok(Vec::new());
        }
        let Some(conditions) = self.conditions(lookup)? else { return Ok(Vec::new()) };
        let mut matches = Vec::new();
        for candidate in candidates {
            match self.evaluate_candidate(lookup, candidate, &conditions) {
                Ok(is_match) => matches.extend(is_match.then_some(candidate)),
                Err(doubt) => doubts.push((self.modules[self.resources[candidate].module].root, doubt)),
            }
        }
        let roots = Vec::from_iter(matches.iter().map(|it| self.modules[self.resources[*it].module].root));
        // A module that is not installed elsewhere is unlikely to add to a match.
        doubts.retain(|(root, doubt)| {
            let is_missing = matches!(doubt, Stop::Unknown(it) if matches!(it.reason, Reason::MissingModule(..)));
            !is_missing || roots.is_empty() || roots.contains(root)
        });
        if let Some(cause) = doubts.into_iter().map(|it| it.1.into_unknown()).min() {
            return Err(Stop::Unknown(cause));
        }
        for (resource, root) in matches.iter().zip(&roots).skip(1) {
            let [first, own] = [matches[0], *resource].map(|it| self.resource_attribute(it, "vpc_id"));
            let is_twin =
                |other: &usize| other != root && self.root_at(*other).directory == self.root_at(*root).directory;
            if !first?.equals(&own?)? || roots.iter().any(is_twin) {
                return Ok(Vec::new());
            }
        }
        roots.iter().for_each(|it| self.roots[*it].is_read = true);
        Ok(matches)
    }

    /// Adds the resources of a type in a module and its descendants. A doubt has its root module.
    fn collect_candidates(
        &mut self,
        module: usize,
        type_name: &str,
        found: &mut Vec<usize>,
        doubts: &mut Vec<(usize, Stop)>,
    ) {
        let instance = self.modules[module].clone();
        for (address, block) in &instance.configuration.blocks {
            let mut inventory = Inventory::default();
            self.add_to_inventory(&instance.configuration, &instance.names, block, &mut inventory);
            if !inventory.types.contains(type_name) {
                let unread = inventory.unread_network.filter(|_| type_name != "aws_eks_cluster");
                doubts.extend(unread.map(|it| (self.current, it)));
                continue;
            }
            let all = self.named_value(module, address).unwrap_or_else(Value::from);
            for one in all.children().chain([&all]) {
                match &one.data {
                    Data::Resource(resource) => found.push(*resource),
                    Data::Module(child) => self.collect_candidates(*child, type_name, found, doubts),
                    Data::Unknown(cause) => doubts.push((self.current, Stop::Unknown(cause.clone()))),
                    _ => {}
                }
            }
        }
    }

    /// Returns `None` if the data source has no condition, or one that is not supported.
    fn conditions(&mut self, lookup: usize) -> Outcome<Option<Vec<Condition>>> {
        let (block, mut given) = (self.resources[lookup].block.clone(), Vec::new());
        for (name, _) in block.arguments.iter().filter(|it| !NEUTRAL.contains(&&*it.0) && it.0 != "tags") {
            let value = self.set_attribute(lookup, name)?;
            given.extend((!value.is_null()).then(|| (name.clone(), Value::list(vec![value]))));
        }
        let tags = self.set_attribute(lookup, "tags")?;
        if !tags.is_null() {
            given.extend(tags.fields()?.iter().map(|(key, it)| (format!("tag:{key}"), Value::list(vec![it.clone()]))));
        }
        for filter in self.set_attribute(lookup, "filter")?.known()?.children() {
            given.push((self.attribute(filter, "name")?.exact_text()?.to_string(), self.attribute(filter, "values")?));
        }
        let mut conditions = Vec::new();
        for (name, values) in given.into_iter().filter(|it| !NEUTRAL.contains(&&*it.0)) {
            values.require_known()?;
            match FILTERS.iter().find(|it| it.0 == name) {
                _ if name.starts_with("tag:") => conditions.push((name, values)),
                Some((_, "vpc_id")) if block.labels[0] == "aws_vpc" => conditions.push(("id".to_owned(), values)),
                Some((_, attribute)) => conditions.push(((*attribute).to_owned(), values)),
                None => return Ok(None),
            }
        }
        Ok(Some(conditions).filter(|it| !it.is_empty()))
    }

    /// One condition that fails decides, whatever is unknown about the others.
    fn evaluate_candidate(&mut self, lookup: usize, candidate: usize, conditions: &[Condition]) -> Outcome<bool> {
        let [asked, own] = [lookup, candidate].map(|resource| {
            self.once(Owner::Resource(resource), "region of the provider", &|it| it.region(resource))?.exact_text()
        });
        if asked.is_ok_and(|asked| own.is_ok_and(|own| own != asked)) {
            return Ok(false);
        }
        let [asked, own] = [lookup, candidate].map(|it| self.account_of(it));
        if asked.zip(own).is_some_and(|(asked, own)| asked != own) {
            return Ok(false);
        }
        let [asked, own] = [lookup, candidate].map(|it| self.provider_attribute(it, "profile")?.exact_text());
        let mut outcome = match asked.is_ok_and(|asked| own.is_ok_and(|own| own != asked)) {
            true => Err(Stop::limit("the providers have different profiles")),
            false => Ok(true),
        };
        for condition in conditions {
            match self.evaluate_lookup_condition(candidate, condition) {
                Ok(true) => {}
                Ok(false) => return Ok(false),
                Err(doubt) => outcome = outcome.and(Err(doubt)),
            }
        }
        outcome
    }

    /// Returns the only account that the provider of a resource allows, or that of the role which it assumes.
    fn account_of(&mut self, resource: usize) -> Option<String> {
        if let Ok([only]) = self.provider_attribute(resource, "allowed_account_ids").ok()?.items() {
            return Some(only.exact_text().ok()?.to_string());
        }
        let roles = self.provider_attribute(resource, "assume_role").ok()?;
        let arn = roles.children().last()?.field("role_arn")?.exact_text().ok()?;
        arn.split(':').nth(4).map(str::to_owned)
    }

    fn evaluate_lookup_condition(&mut self, candidate: usize, (attribute, accepted): &Condition) -> Outcome<bool> {
        self.spend(accepted.size)?;
        if !attribute.starts_with("tag:") && attribute != TAG_KEYS {
            return is_accepted(&self.resource_attribute(candidate, attribute)?, accepted);
        }
        let all_tags = |it: &mut Self| it.derived(candidate, "tags_all", &Value::null());
        for (key, value) in self.once(Owner::Resource(candidate), "all tags", &all_tags)?.fields()? {
            let is_match = match attribute.strip_prefix("tag:") {
                _ if value.is_null() => false,
                Some(asked) => key == asked && is_accepted(value, accepted)?,
                None => is_accepted(&key.as_str().into(), accepted)?,
            };
            if is_match {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
