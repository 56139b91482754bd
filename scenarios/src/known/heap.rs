//! Recognizes the settings that give a runtime a maximum heap size. Such a runtime grows to that size and stays there,
//! so its memory usage is near its limit by design.

/// The variable that stands for any such setting in a snapshot, which keeps neither arguments nor variables.
pub(crate) const HEAP_VARIABLE: &str = "MAX_HEAP_SIZE";

/// The start of each setting, with the bytes that a number without a unit stands for.
const SIZE_SETTINGS: [(&str, f64); 9] = [
    ("-Xmx", 1.0),
    ("-XX:MaxHeapSize=", 1.0),
    ("MAX_HEAP_SIZE=", 1.0),
    ("GOMEMLIMIT=", 1.0),
    ("--max-old-space-size=", MIB),
    ("--max_old_space_size=", MIB),
    ("--maxmemory=", 1.0),
    ("--wiredTigerCacheSizeGB=", 1024.0 * MIB),
    ("--innodb-buffer-pool-size=", 1.0),
];
const JVM_PERCENT: &str = "-XX:MaxRAMPercentage=";
/// The variables of .NET, whose values are hexadecimal.
const DOTNET_BYTES: &str = "DOTNET_GCHeapHardLimit=";
const DOTNET_PERCENT: &str = "DOTNET_GCHeapHardLimitPercent=";
/// The percentages of a memory limit that a heap plausibly fills. A smaller heap does not explain a full container, and
/// a larger one leaves too little for stacks, code and buffers. The values are assumptions.
const PLAUSIBLE_PERCENT: std::ops::RangeInclusive<u64> = 33..=90;
const MIB: f64 = 1_048_576.0;

/// A maximum heap size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MaxHeap {
    Mib(u64),
    PercentOfLimit(u64),
    /// The setting refers to a value that the input lacks.
    Unknown,
}

/// Formats a variable for [`MaxHeap::find`]. `is_limit` says that the downward API sets it to the container's limit.
pub(crate) fn variable(name: &str, value: &str, is_limit: bool) -> String {
    format!("{name}={}", if is_limit { "100%" } else { value })
}

impl MaxHeap {
    /// Searches a container's variables, followed by its command and arguments. The last setting counts, except that a
    /// JVM ignores a percentage if it also has a size.
    pub fn find(texts: impl IntoIterator<Item = String>) -> Option<MaxHeap> {
        let text = texts.into_iter().collect::<Vec<_>>().join(" ").replace("--maxmemory ", "--maxmemory=");
        let value = |setting: &str| Some(&text[text.rfind(setting)? + setting.len()..]);
        let sizes = SIZE_SETTINGS.iter().filter_map(|(setting, unit_bytes)| Some((value(setting)?, *unit_bytes)));
        let heap = match sizes.min_by_key(|(rest, _)| rest.len()) {
            Some((rest, _)) if rest.starts_with("off") => return None,
            Some((rest, unit_bytes)) => parse_size(rest, unit_bytes),
            None => match (value(JVM_PERCENT), value(DOTNET_BYTES)) {
                (Some(rest), _) => split_number(rest).map(|(percent, _)| MaxHeap::PercentOfLimit(percent as u64)),
                (_, Some(rest)) => parse_hexadecimal(rest).map(|bytes| MaxHeap::Mib(bytes >> 20)),
                _ => parse_hexadecimal(value(DOTNET_PERCENT)?).map(MaxHeap::PercentOfLimit),
            },
        };
        Some(heap.unwrap_or(MaxHeap::Unknown)).filter(|heap| *heap != MaxHeap::Mib(0))
    }

    /// Returns whether the heap explains a usage near a memory limit, and keeps it below that limit.
    pub fn fills(self, limit_mib: u64) -> bool {
        match self {
            MaxHeap::Mib(mib) => PLAUSIBLE_PERCENT.contains(&(mib.saturating_mul(100) / limit_mib.max(1))),
            MaxHeap::PercentOfLimit(percent) => PLAUSIBLE_PERCENT.contains(&percent),
            MaxHeap::Unknown => true,
        }
    }
}

fn split_number(text: &str) -> Option<(f64, &str)> {
    let (number, rest) = text.split_at(text.find(|it: char| !it.is_ascii_digit() && it != '.').unwrap_or(text.len()));
    Some((number.parse().ok()?, rest))
}

fn parse_hexadecimal(text: &str) -> Option<u64> {
    u64::from_str_radix(text.split(' ').next()?.trim_start_matches("0x"), 16).ok()
}

/// Parses the size at the start of `text`, such as `512m`, `2GiB` or `75%`.
fn parse_size(text: &str, unit_bytes: f64) -> Option<MaxHeap> {
    let (number, rest) = split_number(text)?;
    let unit_bytes = match rest.chars().next().map(|unit| unit.to_ascii_lowercase()) {
        Some('%') => return Some(MaxHeap::PercentOfLimit(number as u64)),
        Some('k') => 1024.0,
        Some('m') => MIB,
        Some('g') => 1024.0 * MIB,
        _ => unit_bytes,
    };
    Some(MaxHeap::Mib((number * unit_bytes / MIB) as u64))
}

#[cfg(test)]
mod tests {
    use super::MaxHeap::{self, Mib, PercentOfLimit, Unknown};

    #[test]
    fn only_a_plausible_share_of_the_limit_explains_a_full_container() {
        let heaps = [PercentOfLimit(25), PercentOfLimit(75), PercentOfLimit(100), Mib(256), Mib(768), Mib(1000)];
        assert_eq!(heaps.map(|heap| heap.fills(1024)), [false, true, false, false, true, false]);
    }

    #[test]
    fn last_setting_gives_the_size() {
        for (text, heap) in [
            ("JAVA_OPTS=-Xms1g -Xmx1536m", Some(Mib(1536))),
            ("JAVA_OPTS=-Xmx1g java -Xmx2G -jar app.jar", Some(Mib(2048))),
            ("JAVA_TOOL_OPTIONS=-XX:MaxRAMPercentage=75.0", Some(PercentOfLimit(75))),
            ("JAVA_OPTS=-Xmx1g -XX:MaxRAMPercentage=75", Some(Mib(1024))),
            ("DOTNET_GCHeapHardLimitPercent=0x4B", Some(PercentOfLimit(75))),
            ("GOMEMLIMIT= PORT=80", Some(Unknown)),
            ("GOMEMLIMIT=900MiB", Some(Mib(900))),
            ("NODE_OPTIONS=--max-old-space-size=460", Some(Mib(460))),
            ("redis-server --maxmemory 200mb", Some(Mib(200))),
            ("redis-server --maxmemory-policy noeviction", None),
            ("redis-server --maxmemory 0", None),
            ("GOMEMLIMIT=off", None),
            ("java -Xms1g é", None),
        ] {
            assert_eq!(MaxHeap::find([text.to_owned()]), heap, "{text}");
        }
    }
}
