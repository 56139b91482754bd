//! AWS Regions and their Availability Zones.
//!
//! Zone letters differ by account: one account's `us-east-1a` may be another's `us-east-1c`. The table lists every
//! letter in use. Source: AWS's public list of Regions and zones (general knowledge, November 2026). eksctl avoids some
//! zones by their zone ID, and the letters of those zones are assumed; see [`Region::passed_over`].

/// An AWS Region and its zones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Region {
    /// The name, such as `eu-west-1`.
    pub name: &'static str,
    /// The letters of its zones, in order.
    pub letters: &'static str,
    /// The letters of the zones that are not chosen automatically when the user lists no zones.
    ///
    /// eksctl avoids the zone IDs use1-az3, usw1-az2 and cac1-az3. Their letters depend on the account, and this table
    /// assumes us-east-1e, us-west-1c and ca-central-1c. ap-northeast-1b is skipped too, because new accounts cannot
    /// use it.
    pub passed_over: &'static str,
}

const fn region_with_zones(name: &'static str, letters: &'static str) -> Region {
    Region { name, letters, passed_over: "" }
}

/// All Regions, sorted by name.
const REGIONS: [Region; 45] = [
    region_with_zones("af-south-1", "abc"),
    region_with_zones("ap-east-1", "abc"),
    region_with_zones("ap-east-2", "abc"),
    Region { name: "ap-northeast-1", letters: "abcd", passed_over: "b" },
    region_with_zones("ap-northeast-2", "abcd"),
    region_with_zones("ap-northeast-3", "abc"),
    region_with_zones("ap-south-1", "abc"),
    region_with_zones("ap-south-2", "abc"),
    region_with_zones("ap-southeast-1", "abc"),
    region_with_zones("ap-southeast-2", "abc"),
    region_with_zones("ap-southeast-3", "abc"),
    region_with_zones("ap-southeast-4", "abc"),
    region_with_zones("ap-southeast-5", "abc"),
    region_with_zones("ap-southeast-6", "abc"),
    region_with_zones("ap-southeast-7", "abc"),
    Region { name: "ca-central-1", letters: "abcd", passed_over: "c" },
    region_with_zones("ca-west-1", "abc"),
    region_with_zones("cn-north-1", "abcd"),
    region_with_zones("cn-northwest-1", "abc"),
    region_with_zones("eu-central-1", "abc"),
    region_with_zones("eu-central-2", "abc"),
    region_with_zones("eu-isoe-west-1", "abc"),
    region_with_zones("eu-north-1", "abc"),
    region_with_zones("eu-south-1", "abc"),
    region_with_zones("eu-south-2", "abc"),
    region_with_zones("eu-west-1", "abc"),
    region_with_zones("eu-west-2", "abc"),
    region_with_zones("eu-west-3", "abc"),
    region_with_zones("eusc-de-east-1", "abc"),
    region_with_zones("il-central-1", "abc"),
    region_with_zones("me-central-1", "abc"),
    region_with_zones("me-south-1", "abc"),
    region_with_zones("mx-central-1", "abc"),
    region_with_zones("sa-east-1", "abc"),
    Region { name: "us-east-1", letters: "abcdef", passed_over: "e" },
    region_with_zones("us-east-2", "abc"),
    region_with_zones("us-gov-east-1", "abc"),
    region_with_zones("us-gov-west-1", "abc"),
    region_with_zones("us-iso-east-1", "abc"),
    region_with_zones("us-iso-west-1", "abc"),
    region_with_zones("us-isob-east-1", "abc"),
    region_with_zones("us-isob-west-1", "abc"),
    region_with_zones("us-isof-south-1", "abc"),
    Region { name: "us-west-1", letters: "abc", passed_over: "c" },
    region_with_zones("us-west-2", "abcd"),
];

/// Looks up a region by its exact name.
pub fn region(name: &str) -> Option<&'static Region> {
    REGIONS.iter().find(|region| region.name == name)
}

/// Returns the sorted names of all Regions.
pub fn region_names() -> impl Iterator<Item = &'static str> {
    REGIONS.iter().map(|region| region.name)
}

impl Region {
    /// Returns `count` zones: those in `present`, which may be letters, and then the first others.
    pub(crate) fn first_zones(&self, count: usize, present: &[&str]) -> Result<Vec<String>, String> {
        let full_name = |zone: &&str| format!("{}{zone}", if zone.len() == 1 { self.name } else { "" }).to_lowercase();
        let mut zones = Vec::from_iter(present.iter().map(full_name));
        for zone in self.eligible_zones() {
            if !zones.contains(&zone) {
                zones.push(zone);
            }
        }
        if count > zones.len() {
            return Err(format!("expected at most the {} usable zones of {}, found {count}", zones.len(), self.name));
        }
        zones.truncate(count);
        Ok(zones)
    }

    /// Returns the sorted names of all zones.
    pub fn zones(&self) -> Vec<String> {
        self.letters.chars().map(|letter| format!("{}{letter}", self.name)).collect()
    }

    /// Returns the sorted names of the zones that eksctl may select.
    pub fn eligible_zones(&self) -> Vec<String> {
        let eligible = self.letters.chars().filter(|&letter| !self.passed_over.contains(letter));
        eligible.map(|letter| format!("{}{letter}", self.name)).collect()
    }

    /// Whether the Region has a zone with this name.
    pub(crate) fn has_zone(&self, zone: &str) -> bool {
        self.zones().iter().any(|name| name == zone)
    }

    /// Whether a name has the form of a Local Zone or Wavelength Zone of this Region, such as `us-west-2-lax-1a`.
    pub(crate) fn has_local_zone_form(&self, zone: &str) -> bool {
        let Some(rest) = zone.strip_prefix(self.name).and_then(|rest| rest.strip_prefix('-')) else { return false };
        let rest = rest.strip_prefix("wl1-").unwrap_or(rest);
        let Some((location, number)) = rest.rsplit_once('-') else { return false };
        let is_valid_location =
            location.len() >= 3 && location.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-');
        let letters = number.trim_start_matches(|c: char| c.is_ascii_digit());
        is_valid_location
            && letters.len() < number.len()
            && letters.len() == 1
            && letters.as_bytes()[0].is_ascii_lowercase()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn regions_are_sorted_and_have_at_least_two_eligible_zones() {
        assert!(REGIONS.windows(2).all(|pair| pair[0].name < pair[1].name));
        for each in &REGIONS {
            assert_eq!(region(each.name), Some(each));
            assert!(each.eligible_zones().len() >= 2, "{}", each.name);
        }
        assert_eq!(region("eu-west-9"), None);
    }

    #[test]
    fn local_zones_are_distinguished_from_availability_zones() {
        let oregon = region("us-west-2").expect("in the table");
        for (zone, local) in [
            ("us-west-2-lax-1a", true),
            ("us-west-2-wl1-las-wlz-1a", true),
            ("us-west-2a", false),
            ("us-west-2-", false),
            ("us-east-1-bos-1a", false),
            ("us-west-2-lax-1", false),
        ] {
            assert_eq!(oregon.has_local_zone_form(zone), local, "{zone}");
        }
        assert!(oregon.has_zone("us-west-2d") && !oregon.has_zone("us-west-2e"));
    }
}
