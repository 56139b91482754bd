//! Parsing and formatting of the values that users write, such as durations, resource amounts, prices and dates.

use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;
use sim_kernel::duration_text::{TIME_UNITS, parse_typed_duration};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::sync::Arc;

/// Bytes per gigabyte, the unit of etcd's quota and database size.
pub(crate) const BYTES_PER_GB: f64 = 1e9;
/// Bytes in a MiB.
pub(crate) const BYTES_PER_MIB: f64 = 1_048_576.0;

/// Formats a count with its noun, such as `1 node` or `3 nodes`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Parses a duration such as `90s`, `8m30s`, `1.5h`, `250 ms` or `5 minutes`. Also accepts the ISO 8601 format that
/// AWS FIS uses, such as `PT30M`.
///
/// # Errors
/// Returns a description of the accepted formats.
pub fn parse_duration(text: &str) -> Result<SimDuration, String> {
    parse_typed_duration(text).ok_or_else(|| "a duration such as 250ms, 30s, 8m30s, 1.5h or PT30M".to_owned())
}

/// Formats a duration without rounding, such as `8m30s` or `1s500ms`. [`parse_duration`] parses the result back to the
/// same duration.
pub fn show_duration(duration: SimDuration) -> String {
    let mut rest = duration.as_nanos();
    if rest == 0 {
        return "0s".to_owned();
    }
    let mut text = String::new();
    for (scale, unit, _) in TIME_UNITS.iter().rev() {
        let count = rest / scale;
        rest %= scale;
        if count > 0 {
            text.push_str(&format!("{count}{unit}"));
        }
    }
    text
}

/// Formats a measured duration with about three significant digits: `1.19s`, `18.3s`, `22m41s`.
pub(crate) fn format_elapsed(elapsed: SimDuration) -> String {
    const MILLI: u64 = 1_000_000;
    let nanos = elapsed.as_nanos();
    let step = match nanos / MILLI {
        0..1_000 => MILLI,
        1_000..10_000 => 10 * MILLI,
        10_000..60_000 => 100 * MILLI,
        _ => 1_000 * MILLI,
    };
    match nanos.saturating_add(step / 2) / step * step {
        0 => "0s".to_owned(),
        rounded => SimDuration::from_nanos(rounded).to_string(),
    }
}

/// An amount of CPU and memory, such as a pod's requests or a node's allocatable resources.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resources {
    /// CPU in millicores.
    pub milli_cpu: u64,
    /// Memory in MiB.
    pub memory_mib: u64,
}

/// The zone placement of a control plane component: random, or pinned by the user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Placement {
    /// The zones are chosen at random for each replication.
    #[default]
    Drawn,
    /// The component is pinned to these zones. Each zone is given by its name (`eu-west-1a`), last letter (`a`) or
    /// position (`first`, `second`).
    Zones(Vec<String>),
}

impl FromStr for Placement {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let trimmed = text.trim();
        if trimmed == "drawn" {
            return Ok(Placement::Drawn);
        }
        let zones: Vec<String> = trimmed.split(',').map(|zone| zone.trim().to_owned()).collect();
        if zones.iter().any(|zone| zone.is_empty() || zone.contains(char::is_whitespace)) {
            return Err("`drawn`, or zones such as `a,b` or `eu-west-1a`".to_owned());
        }
        Ok(Placement::Zones(zones))
    }
}

impl TryFrom<String> for Placement {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Placement> for String {
    fn from(placement: Placement) -> String {
        placement.to_string()
    }
}

impl fmt::Display for Placement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Placement::Drawn => f.write_str("drawn"),
            Placement::Zones(zones) => f.write_str(&zones.join(",")),
        }
    }
}

/// The tier of a control plane: standard, or provisioned with a fixed capacity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Tier {
    /// The standard tier, which scales with load.
    #[default]
    Standard,
    /// The provisioned XL tier.
    Xl,
    /// The provisioned 2XL tier.
    Xl2,
    /// The provisioned 4XL tier.
    Xl4,
    /// The provisioned 8XL tier.
    Xl8,
}

impl Tier {
    /// All tiers with their names, smallest first.
    pub const ALL: [(Tier, &'static str); 5] =
        [(Tier::Standard, "standard"), (Tier::Xl, "xl"), (Tier::Xl2, "2xl"), (Tier::Xl4, "4xl"), (Tier::Xl8, "8xl")];

    /// Returns the comma-separated tier names, for error messages.
    pub(crate) fn names() -> String {
        Self::ALL.map(|(_, name)| name).join(", ")
    }
}

impl FromStr for Tier {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let query = text.trim().to_ascii_lowercase();
        let found = Self::ALL.iter().find(|(_, name)| *name == query);
        found.map(|(tier, _)| *tier).ok_or_else(|| format!("one of {}", Self::names()))
    }
}

impl TryFrom<String> for Tier {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Tier> for String {
    fn from(tier: Tier) -> String {
        tier.to_string()
    }
}

impl fmt::Display for Tier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = Self::ALL.iter().find(|(tier, _)| tier == self).map_or("", |(_, name)| *name);
        f.write_str(name)
    }
}

/// An EBS volume type for etcd's disk. The type determines the fsync latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Volume {
    /// A general purpose volume. The fsync latencies for this type were measured in a virtual machine.
    GeneralPurpose,
    /// io2 Block Express.
    Io2,
    /// gp2, the older general purpose type, which has a long latency tail.
    Gp2,
}

const VOLUME_TYPE_NAMES: [(&str, Volume); 3] =
    [("general-purpose", Volume::GeneralPurpose), ("io2", Volume::Io2), ("gp2", Volume::Gp2)];

/// The volume types of the etcd members: either one type for all members, or three types, one per zone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volumes(Vec<Volume>);

impl Volumes {
    /// Returns the volume type of the etcd member with this index.
    pub(crate) fn of(&self, member: usize) -> Volume {
        self.0[member % self.0.len()]
    }
}

impl FromStr for Volumes {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let volume =
            |name: &str| VOLUME_TYPE_NAMES.iter().find(|(known, _)| *known == name.trim()).map(|(_, volume)| *volume);
        let volumes: Option<Vec<Volume>> = text.split(',').map(volume).collect();
        let valid = volumes.filter(|volumes| matches!(volumes.len(), 1 | 3));
        valid
            .map(Volumes)
            .ok_or_else(|| "general-purpose, io2 or gp2 (one type for all zones, or three for one per zone)".to_owned())
    }
}

impl fmt::Display for Volumes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |volume: &Volume| {
            VOLUME_TYPE_NAMES.iter().find(|(_, known)| known == volume).map_or("?", |(name, _)| *name)
        };
        f.write_str(&self.0.iter().map(name).collect::<Vec<_>>().join(","))
    }
}

/// Declares an enum for a parameter whose value is one of a few keywords, and implements parsing and formatting for the
/// enum.
macro_rules! keyword_enum {
    ($(#[$doc:meta])* $name:ident { $( $(#[$word_doc:meta])* $word:ident = $text:literal, )+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum $name { $( $(#[$word_doc])* $word, )+ }

        impl FromStr for $name {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                match text.trim() {
                    $( $text => Ok($name::$word), )+
                    _ => Err([$( $text ),+].join(" or ")),
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(match self { $( $name::$word => $text, )+ })
            }
        }
    };
}

keyword_enum! {
    /// etcd's consensus backend.
    Backend {
        /// Raft among the members.
        Raft = "raft",
        /// A multi-zone journal service, which replaces Raft.
        Journal = "journal",
    }
}

keyword_enum! {
    /// A setting that turns a Kubernetes feature on or off, or lets the cluster's version decide.
    ByVersion {
        /// Enabled if the cluster's version has the feature.
        Auto = "auto",
        /// Always enabled.
        On = "true",
        /// Always disabled.
        Off = "false",
    }
}

impl ByVersion {
    /// Returns whether the feature is enabled in a cluster of version 1.`minor`. The feature was introduced in version
    /// 1.`since`.
    pub(crate) fn holds(self, minor: u32, since: u32) -> bool {
        match self {
            ByVersion::Auto => minor >= since,
            ByVersion::On => true,
            ByVersion::Off => false,
        }
    }
}

keyword_enum! {
    /// The mode in which API servers connect to etcd.
    Access {
        /// An API server has one connection to each etcd member.
        Direct = "direct",
        /// An API server has one connection through a load balancer, which picks the etcd member.
        Balancer = "balancer",
    }
}

/// A price in US dollars, by region.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Price {
    /// The price in any region that has no entry in `regions`.
    everywhere: Option<f64>,
    /// Shared between clones, because a model with NodePools has thousands of prices.
    regions: Arc<[(String, f64)]>,
}

impl PartialEq for Price {
    fn eq(&self, other: &Price) -> bool {
        self.everywhere == other.everywhere
            && (Arc::ptr_eq(&self.regions, &other.regions) || self.regions == other.regions)
    }
}

impl Price {
    /// The region whose prices are used to estimate unknown prices in other regions.
    pub const REFERENCE: &str = "us-east-1";
    /// The text for an unknown price.
    const UNKNOWN_KEYWORD: &str = "unknown";

    /// Builds a price from per-region values, skipping unknown ones.
    pub fn of_regions(prices: &[(&str, Option<f64>)]) -> Self {
        let known = prices.iter().filter_map(|(region, price)| Some(((*region).to_owned(), (*price)?)));
        Price { everywhere: None, regions: known.collect() }
    }

    /// Returns the price in a region without estimating it. Returns `None` if no price is set for that region.
    pub fn known(&self, region: &str) -> Option<f64> {
        let listed = self.regions.iter().find(|(known, _)| known == region).map(|(_, price)| *price);
        listed.or(self.everywhere)
    }

    /// Returns the price in a region. An unknown price is estimated as `ratio` times the price in us-east-1. A `ratio`
    /// of 0 disables that estimate.
    #[cfg(test)]
    pub(crate) fn of(&self, region: &str, ratio: f64) -> Option<f64> {
        let assumed = || self.known(Self::REFERENCE).filter(|_| ratio > 0.0).map(|price| price * ratio);
        self.known(region).or_else(assumed)
    }

    /// Returns a value whose hash covers every price.
    pub(crate) fn hashable(&self) -> impl Hash {
        struct Bits<'a>(&'a Price);
        impl Hash for Bits<'_> {
            fn hash<H: Hasher>(&self, hasher: &mut H) {
                (self.0.everywhere.map(f64::to_bits), self.0.regions.len()).hash(hasher);
                self.0.regions.iter().for_each(|(region, usd)| (region, usd.to_bits()).hash(hasher));
            }
        }
        Bits(self)
    }

    /// Returns the highest price of any region.
    pub(crate) fn highest(&self) -> Option<f64> {
        self.regions.iter().map(|(_, price)| *price).chain(self.everywhere).reduce(f64::max)
    }
}

impl FromStr for Price {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = || "US dollars, such as 0.05, or by region: us-east-1 0.05, ap-northeast-2 0.06".to_owned();
        let dollars = |text: &str| text.parse::<f64>().ok().filter(|usd| usd.is_finite() && *usd >= 0.0);
        let (mut price, mut regions) = (Price::default(), Vec::<(String, f64)>::new());
        if text.trim() == Self::UNKNOWN_KEYWORD {
            return Ok(price);
        }
        for part in text.split(',') {
            match part.split_whitespace().collect::<Vec<_>>()[..] {
                [usd] if price.everywhere.is_none() => price.everywhere = Some(dollars(usd).ok_or_else(invalid)?),
                [region, usd] if regions.iter().all(|(known, _)| known != region) => {
                    regions.push((region.to_owned(), dollars(usd).ok_or_else(invalid)?));
                }
                _ => return Err(invalid()),
            }
        }
        Ok(Price { regions: regions.into(), ..price })
    }
}

impl TryFrom<String> for Price {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Price> for String {
    fn from(price: Price) -> String {
        price.to_string()
    }
}

impl fmt::Display for Price {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let regions = self.regions.iter().map(|(region, usd)| format!("{region} {usd}"));
        let parts: Vec<String> = self.everywhere.iter().map(f64::to_string).chain(regions).collect();
        f.write_str(if parts.is_empty() { Self::UNKNOWN_KEYWORD.to_owned() } else { parts.join(", ") }.as_str())
    }
}

/// A number that overrides a value from the built-in price list. `None`, written as `auto`, keeps the built-in value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "SerializedOverride", into = "SerializedOverride")]
pub struct Override(pub Option<f64>);

/// The serialized form of an [`Override`]. Run records written by version 0.1.0 store a bare number.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum SerializedOverride {
    Number(f64),
    Text(String),
}

impl Override {
    const AUTO_KEYWORD: &str = "auto";
}

impl FromStr for Override {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        if text == Self::AUTO_KEYWORD {
            return Ok(Override(None));
        }
        let number = match text.strip_suffix('%') {
            Some(percent) => percent.trim().parse().map(|percent: f64| percent / 100.0),
            None => text.parse(),
        };
        let number = number.ok().filter(|number| number.is_finite());
        number.map(|number| Override(Some(number))).ok_or_else(|| "auto, a number such as 1.1, or 110%".to_owned())
    }
}

impl TryFrom<SerializedOverride> for Override {
    type Error = String;

    fn try_from(serialized: SerializedOverride) -> Result<Self, String> {
        match serialized {
            SerializedOverride::Number(number) => Ok(Override(Some(number))),
            SerializedOverride::Text(text) => text.parse(),
        }
    }
}

impl From<Override> for SerializedOverride {
    fn from(value: Override) -> Self {
        value.0.map_or_else(|| SerializedOverride::Text(Override::AUTO_KEYWORD.to_owned()), SerializedOverride::Number)
    }
}

impl fmt::Display for Override {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(number) => write!(f, "{number}"),
            None => f.write_str(Self::AUTO_KEYWORD),
        }
    }
}

/// A calendar date, such as `2026-11-20`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Date {
    /// The year.
    pub year: u16,
    /// The month, 1 to 12.
    pub month: u8,
    /// The day of the month, 1 to 31.
    pub day: u8,
}

impl Date {
    /// Creates a date without validating it.
    pub const fn new(year: u16, month: u8, day: u8) -> Self {
        Date { year, month, day }
    }

    /// Returns the number of days from `other` to this date, which is negative if `other` is later.
    pub fn days_since(self, other: Date) -> i64 {
        self.days_since_epoch() - other.days_since_epoch()
    }

    /// Returns the number of days since a fixed epoch. The formula treats March as the first month, which puts the leap
    /// day at the end of the year.
    fn days_since_epoch(self) -> i64 {
        let (month, year) = ((i64::from(self.month) + 9) % 12, i64::from(self.year) - i64::from(self.month < 3));
        let before_month = (153 * month + 2) / 5;
        365 * year + year / 4 - year / 100 + year / 400 + before_month + i64::from(self.day)
    }
}

impl FromStr for Date {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts: Vec<&str> = text.trim().split('-').collect();
        let date = match parts[..] {
            [year, month, day] if year.len() == 4 => (year.parse().ok(), month.parse().ok(), day.parse().ok()),
            _ => (None, None, None),
        };
        let (Some(year), Some(month), Some(day)) = date else { return Err("a date such as 2026-11-20".to_owned()) };
        let leap = u16::is_multiple_of(year, 4) && (!u16::is_multiple_of(year, 100) || u16::is_multiple_of(year, 400));
        let days = match month {
            2 => 28 + u8::from(leap),
            4 | 6 | 9 | 11 => 30,
            1..=12 => 31,
            _ => 0,
        };
        if (1..=days).contains(&day) { Ok(Date { year, month, day }) } else { Err("a valid calendar date".to_owned()) }
    }
}

impl TryFrom<String> for Date {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Date> for String {
    fn from(date: Date) -> String {
        date.to_string()
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04}-{:02}-{:02}", self.year, self.month, self.day)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elapsed_time_is_rounded_to_a_readable_precision() {
        let shown = [0, 412, 1_186, 18_299, 59_990, 1_361_400].map(|ms| format_elapsed(SimDuration::from_millis(ms)));
        assert_eq!(shown, ["0s", "412ms", "1.19s", "18.3s", "1m", "22m41s"]);
    }

    #[test]
    fn regional_price_falls_back_to_scaled_reference_price() {
        let price: Price = "us-east-1 0.045, ap-northeast-2 0.059".parse().expect("two regions");
        assert_eq!(price.of("ap-northeast-2", 2.0), Some(0.059));
        assert_eq!(price.of("eu-west-1", 2.0), Some(0.09));
        assert_eq!((price.of("eu-west-1", 0.0), price.known("eu-west-1")), (None, None));
        assert_eq!("0.07".parse::<Price>().expect("a number").of("eu-west-1", 2.0), Some(0.07));
        assert_eq!("unknown".parse::<Price>().expect("a word").of("us-east-1", 2.0), None);
        for text in ["us-east-1 0.045, ap-northeast-2 0.059", "0.07", "0.07, us-east-1 0.1", "unknown"] {
            assert_eq!(text.parse::<Price>().expect("a price").to_string(), text);
        }
        for invalid in ["", "-1", "us-east-1", "us-east-1 x", "us-east-1 1, us-east-1 2", "1, 2", "a 1 2"] {
            assert!(invalid.parse::<Price>().is_err(), "{invalid}");
        }
    }

    #[test]
    fn override_parses_and_serializes_as_a_number_or_auto() {
        for (text, number) in [("auto", None), ("1.12", Some(1.12)), ("40%", Some(0.4)), ("0", Some(0.0))] {
            assert_eq!(text.parse(), Ok(Override(number)), "{text}");
        }
        for invalid in ["", "Auto", "x", "nan", "inf%"] {
            assert!(invalid.parse::<Override>().is_err(), "{invalid}");
        }
        let json = |value| serde_json::to_string(&Override(value)).expect("plain data");
        assert_eq!((json(None), json(Some(1.12))), ("\"auto\"".to_owned(), "1.12".to_owned()));
        assert_eq!(
            serde_json::from_str::<Override>("1.12").expect("version 0.1.0 stores a bare number"),
            Override(Some(1.12))
        );
    }

    #[test]
    fn invalid_dates_are_rejected() {
        assert_eq!("2028-02-29".parse(), Ok(Date::new(2028, 2, 29)));
        assert!(Date::new(2026, 11, 20) < Date::new(2026, 12, 2));
        for invalid in ["2026-2", "2026-02-29", "2026-13-01", "26-01-01", "2026-04-31", "x", "2026-00-01"] {
            assert!(invalid.parse::<Date>().is_err(), "{invalid}");
        }
    }

    #[test]
    fn durations_parse_exactly_in_go_and_iso_formats() {
        for (text, nanos) in [
            ("0.3ms", 300_000),
            ("8m30s", 510_000_000_000),
            ("PT30M", 1_800_000_000_000),
            ("1.5h", 5_400_000_000_000),
            ("0", 0),
        ] {
            assert_eq!(parse_duration(text), Ok(SimDuration::from_nanos(nanos)), "{text}");
        }
        for invalid in ["", "5", "s", "1.2.3s", "-1s", "1 fortnight", "99999999999999h"] {
            assert!(parse_duration(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn formatted_durations_round_trip() {
        for nanos in [0, 1, 999, 1_500_000_000, 510_000_000_000, 86_400_000_000_001] {
            let duration = SimDuration::from_nanos(nanos);
            assert_eq!(parse_duration(&show_duration(duration)), Ok(duration));
        }
    }
}
