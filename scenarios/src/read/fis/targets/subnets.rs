//! Targets that are subnets.

use super::{Candidate, Keys, Resolver, resource_id};
use crate::read::fis::document::Selection;
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{Subnet, ZoneId};

type Subnets<'a> = Vec<Candidate<'a, &'a Subnet>>;

/// The tags by which load balancers find their subnets, and whether such a subnet is public.
const ROLE_TAGS: [(&str, bool); 2] = [("kubernetes.io/role/elb", true), ("kubernetes.io/role/internal-elb", false)];
/// The tag by which Karpenter usually finds the subnets for its nodes.
const DISCOVERY_TAG: &str = "karpenter.sh/discovery";

impl<'a> Resolver<'a> {
    /// Returns the keys of one `subnet.disrupt` fault for each zone that has a subnet of the target.
    pub fn subnets(&self) -> Option<Vec<Keys>> {
        self.check_attributes(&[]);
        let all = &self.context.model.cluster.network.subnets;
        let candidate = |item: &'a Subnet| {
            let described = self.context.ids.subnets.get(&item.cidr.to_string()).and_then(|found| found.first());
            Candidate { item, name: item.name.clone(), tags: described.map(|(_, tags)| tags) }
        };
        let mut candidates: Subnets<'a> = all.iter().map(candidate).collect();
        let zones = self.zones_of_subnets(&candidates)?;
        candidates.retain(|subnet| zones.contains(&subnet.item.zone));
        match self.mapped_kind_is_public() {
            Some(is_public) => candidates.retain(|subnet| subnet.item.public == is_public),
            None => candidates = self.identify_subnets(candidates)?,
        }
        let selected = self.select_named(candidates)?;
        let keys = |zone: ZoneId| {
            Some(vec![("zone", self.context.zone_name(zone)), ("subnets", subnets_key(all, &selected, zone)?)])
        };
        Some(zones.into_iter().filter_map(keys).collect())
    }

    pub(super) fn has_subnet_id(&self, subnet: &Subnet, id: &str) -> bool {
        let described = self.context.ids.subnets.get(&subnet.cidr.to_string());
        let is_eksctl_entry = |(kind, key): &(&str, String)| {
            *kind == kind_of(subnet) && (subnet.name == *key || subnet.name == format!("{kind}-{key}"))
        };
        subnet.name == id
            || described.into_iter().flatten().any(|(known, _)| known == id)
            || self.context.ids.eksctl_subnets.get(id).is_some_and(is_eksctl_entry)
    }

    /// If the user has mapped the target to `public` or `private`, returns whether it is `public`.
    fn mapped_kind_is_public(&self) -> Option<bool> {
        let [kind] = &self.mapped_names()?[..] else { return None };
        (kind == "private" || kind == "public").then_some(kind == "public")
    }

    /// Returns the zones of the target. A drill usually cuts off one zone, so a target whose zone is unknown is not
    /// assumed to cover all zones.
    fn zones_of_subnets(&self, all: &Subnets<'a>) -> Option<Vec<ZoneId>> {
        let (context, zones) = (self.context, self.zones()?);
        if zones.len() == 1 || self.has_zone_filter() || !self.has_unknown_zone(all) {
            return Some(zones);
        }
        if context.settings.zone.is_some() {
            return context.zone(&self.target.name).map(|zone| vec![zone]);
        }
        let unknown = "the input files do not say in which zone the target's subnets are";
        if !context.input.has_cluster {
            let zone = *zones.first()?;
            self.warn(
                DiagnosticKind::Assumption,
                &self.target.name,
                format!("{unknown}, so {} is assumed", context.zone_name(zone)),
            );
            return Some(vec![zone]);
        }
        let advice = format!("name it with --set fis.zone=ZONE, or the subnets with {}", self.mapping_flag());
        context.findings.reject(&self.target.name, format!("{unknown}; {advice}"));
        None
    }

    /// Whether the target selects its subnets only by their kind, or by IDs and tags that the files lack.
    fn has_unknown_zone(&self, all: &Subnets<'a>) -> bool {
        if self.mapped_names().is_some() {
            return self.mapped_kind_is_public().is_some();
        }
        let (arns, tags) = (&self.target.arns, &self.target.tags);
        let is_known_id = |id: &str| all.iter().any(|it| self.has_subnet_id(it.item, id));
        let is_known_tag = |key: &str, value: &str| {
            let is_in_every_zone = key == DISCOVERY_TAG || Self::cluster_of_tag(key, value).is_some();
            is_in_every_zone
                || is_listed(all, key)
                || all.iter().any(|it| self.has_usual_tag(it.item, key, value) == Some(true))
        };
        match self.target.selection {
            Selection::Count(1) => false,
            _ if !arns.is_empty() => !arns.iter().any(|arn| is_known_id(resource_id(&arn.value))),
            _ => tags.iter().any(|(key, tag)| !is_known_tag(key, &tag.value)),
        }
    }

    fn identify_subnets(&self, mut candidates: Subnets<'a>) -> Option<Subnets<'a>> {
        let is_mapped = self.mapped_names().is_some();
        let tags = self.target.tags.iter().filter(|(key, _)| !is_mapped && !is_listed(&candidates, key));
        let unlisted: Vec<(&str, &str)> = tags.map(|(key, tag)| (key.as_str(), tag.value.as_str())).collect();
        for (key, value) in &unlisted {
            if candidates.iter().any(|it| self.may_have_tag(it.item, key, value)) {
                candidates.retain(|it| self.may_have_tag(it.item, key, value));
            }
        }
        let has_arn = |subnet: &&Subnet, arn: &str| self.has_subnet_id(subnet, resource_id(arn));
        let has_tag = |subnet: &&Subnet, key: &str, value: &str| {
            self.has_usual_tag(subnet, key, value).filter(|_| unlisted.iter().any(|(other, _)| *other == key))
        };
        self.identify("subnet", candidates, &has_arn, &has_tag)
    }

    /// Evaluates a role tag, or a `Name` tag with the subnet's kind and zone. eksctl and the Terraform VPC module
    /// generate such names, as in `SubnetPrivateEUWEST1A` and `shop-private-eu-west-1a`. Returns `None` for any other
    /// tag.
    fn has_usual_tag(&self, subnet: &Subnet, key: &str, value: &str) -> Option<bool> {
        if let Some((_, is_public)) = ROLE_TAGS.iter().find(|(role, _)| *role == key) {
            return Some(subnet.public == *is_public);
        }
        let name = value.to_lowercase().replace('-', "");
        let zone = self.context.zone_name(subnet.zone).replace('-', "");
        (key == "Name" && name.contains(kind_of(subnet)) && name.contains(&zone)).then_some(true)
    }

    /// Whether a subnet could plausibly have a tag that no file lists. For example, a public subnet would not have
    /// `Tier=private`.
    fn may_have_tag(&self, subnet: &Subnet, key: &str, value: &str) -> bool {
        let cluster = &self.context.model.cluster;
        if key == DISCOVERY_TAG {
            let mut used = cluster.node_groups.iter().flat_map(|group| &group.subnets);
            return used.any(|index| cluster.network.subnets[*index].name == subnet.name);
        }
        let opposite = if subnet.public { "private" } else { "public" };
        !value.to_lowercase().contains(opposite)
    }
}

fn kind_of(subnet: &Subnet) -> &'static str {
    if subnet.public { "public" } else { "private" }
}

/// Whether a file lists a tag with this key for one of the subnets.
fn is_listed(subnets: &Subnets<'_>, key: &str) -> bool {
    subnets.iter().any(|subnet| subnet.tags.is_some_and(|tags| tags.contains_key(key)))
}

/// Returns the `subnets` key for the selected subnets of a zone, or `None` if the zone has none. The value is `all`,
/// `private` or `public` if possible, because these keywords also cover the subnets that the model does not list, such
/// as those of a database.
fn subnets_key(all: &[Subnet], selected: &[&Subnet], zone: ZoneId) -> Option<String> {
    let names: Vec<&str> = selected.iter().filter(|it| it.zone == zone).map(|it| it.name.as_str()).collect();
    let equals = |public: Option<bool>| {
        let covered = all.iter().filter(|it| it.zone == zone && public.is_none_or(|public| it.public == public));
        covered.map(|subnet| subnet.name.as_str()).eq(names.iter().copied())
    };
    let keyword = [("all", None), ("private", Some(false)), ("public", Some(true))].into_iter().find(|it| equals(it.1));
    (!names.is_empty()).then(|| keyword.map_or_else(|| names.join(","), |(keyword, _)| keyword.to_owned()))
}
