//! Reads the output of `kubectl cluster-info dump`, which has the logs of the pods between its lists of objects.

use std::io::{self, BufRead, Read};

const START_OF_LOGS: &[u8] = b"==== START logs for ";
const END_OF_LOGS: &[u8] = b"==== END logs for ";
/// The most bytes of a line that are examined at once.
const PIECE_BYTES_MAX: u64 = 1 << 20;

/// Returns whether a file begins like such a dump, whose first list is that of the nodes.
pub(crate) fn is_cluster_info_dump(start: &str) -> bool {
    let has = |part: &str| start.contains(part);
    let is_object =
        start.trim_start().starts_with('{') || start.trim_start_matches("---").trim_start().starts_with("apiVersion:");
    is_object && (has("\"kind\": \"NodeList\"") || has("\nkind: NodeList") || has("\n==== START logs for "))
}

/// A reader that replaces each line of a log with an empty one, so that the objects keep their line numbers.
pub(super) struct WithoutLogs<R> {
    reader: R,
    line: io::Cursor<Vec<u8>>,
    is_in_logs: bool,
}

impl<R: BufRead> WithoutLogs<R> {
    pub fn new(reader: R) -> Self {
        WithoutLogs { reader, line: io::Cursor::default(), is_in_logs: false }
    }
}

impl<R: BufRead> Read for WithoutLogs<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.line.fill_buf()?.is_empty() {
            self.line.set_position(0);
            let line = self.line.get_mut();
            line.clear();
            self.reader.by_ref().take(PIECE_BYTES_MAX).read_until(b'\n', line)?;
            if !line.is_empty() && (self.is_in_logs || line.starts_with(START_OF_LOGS)) {
                // A log need not end with a line break.
                self.is_in_logs = !line.windows(END_OF_LOGS.len()).any(|part| part == END_OF_LOGS);
                *line = b"\n".to_vec();
            }
        }
        self.line.read(into)
    }
}
