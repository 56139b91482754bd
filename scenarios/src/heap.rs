//! Recognizes the settings that give a runtime a maximum heap size. Such a runtime grows to that size and stays there,
//! so its memory usage is near its limit by design.

/// The variable that stands for any such setting in a snapshot, which keeps neither arguments nor variables.
pub(crate) const HEAP_VARIABLE: &str = "MAX_HEAP_SIZE";

/// The start of each setting, with the bytes that a number without a unit stands for. 0 marks a share of the limit.
const SETTINGS: [(&str, f64); 12] = [
    ("-Xmx", 1.0),
    ("-XX:MaxHeapSize=", 1.0),
    ("-XX:MaxRAMPercentage=", 0.0),
    ("MAX_HEAP_SIZE=", 1.0),
    ("GOMEMLIMIT=", 1.0),
    ("--max-old-space-size=", MIB),
    ("--max_old_space_size=", MIB),
    ("DOTNET_GCHeapHardLimit=", 0.0),
    ("DOTNET_GCHeapHardLimitPercent=", 0.0),
    ("--maxmemory=", 1.0),
    ("--wiredTigerCacheSizeGB=", 1024.0 * MIB),
    ("--innodb-buffer-pool-size=", 1.0),
];
const MIB: f64 = 1_048_576.0;

/// A maximum heap size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MaxHeap {
    /// `None` if the size follows from the limit, or is not known.
    pub mib: Option<u64>,
}

impl MaxHeap {
    /// Searches a container's variables, each as `NAME=value`, followed by its command and arguments. The last setting
    /// counts.
    pub fn find(texts: impl IntoIterator<Item = String>) -> Option<MaxHeap> {
        let text = texts.into_iter().collect::<Vec<_>>().join(" ").replace("--maxmemory ", "--maxmemory=");
        let found = SETTINGS.iter().filter_map(|(setting, unit)| Some((text.rfind(setting)? + setting.len(), *unit)));
        let (start, unit_bytes) = found.max_by_key(|(start, _)| *start)?;
        let heap = MaxHeap { mib: parse_mib(&text[start..], unit_bytes) };
        (heap.mib != Some(0) && !text[start..].starts_with("off")).then_some(heap)
    }

    /// Returns whether the heap explains a usage near a memory limit, and keeps it below that limit. A heap of less than
    /// a third of the limit is assumed not to.
    pub fn fills(self, limit_mib: u64) -> bool {
        self.mib.is_none_or(|mib| (limit_mib / 3..limit_mib).contains(&mib))
    }
}

/// Parses the size at the start of `text`, such as `512m` or `2GiB`.
fn parse_mib(text: &str, unit_bytes: f64) -> Option<u64> {
    let (number, rest) = text.split_at(text.find(|it: char| !it.is_ascii_digit() && it != '.').unwrap_or(text.len()));
    let unit_bytes = match rest.chars().next().map(|unit| unit.to_ascii_lowercase()) {
        _ if unit_bytes == 0.0 => return None,
        Some('k') => 1024.0,
        Some('m') => MIB,
        Some('g') => 1024.0 * MIB,
        _ => unit_bytes,
    };
    Some((number.parse::<f64>().ok()? * unit_bytes / MIB) as u64)
}

#[cfg(test)]
mod tests {
    use super::MaxHeap;

    #[test]
    fn last_setting_gives_the_size() {
        for (text, mib) in [
            ("JAVA_OPTS=-Xms1g -Xmx1536m", Some(Some(1536))),
            ("JAVA_OPTS=-Xmx1g java -Xmx2G -jar app.jar", Some(Some(2048))),
            ("JAVA_TOOL_OPTIONS=-XX:MaxRAMPercentage=75.0", Some(None)),
            ("GOMEMLIMIT= PORT=80", Some(None)),
            ("GOMEMLIMIT=900MiB", Some(Some(900))),
            ("NODE_OPTIONS=--max-old-space-size=460", Some(Some(460))),
            ("redis-server --maxmemory 200mb", Some(Some(200))),
            ("redis-server --maxmemory-policy noeviction", None),
            ("redis-server --maxmemory 0", None),
            ("GOMEMLIMIT=off", None),
            ("java -Xms1g é", None),
        ] {
            assert_eq!(MaxHeap::find([text.to_owned()]).map(|heap| heap.mib), mib, "{text}");
        }
    }
}
