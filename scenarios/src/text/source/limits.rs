//! The limits on one document, which keep the memory of a streaming parser bounded. Each item of a list of Kubernetes
//! objects counts as a document.

use std::io::{self, Read};

/// The most bytes of one document. etcd stores no object of more than a few MB, but a response of the AWS CLI can
/// describe thousands of resources.
pub(crate) const DOCUMENT_BYTES_MAX: usize = 64 << 20;
/// The most keys and values of one document. Each takes up to 100 bytes once it is parsed.
pub(crate) const DOCUMENT_VALUES_MAX: usize = 4_000_000;

/// Returns the message for a part of a file, such as an object, that exceeds [`DOCUMENT_BYTES_MAX`].
pub(crate) fn too_large_message(part: &str) -> String {
    format!("this {part} exceeds the limit of {} MiB", DOCUMENT_BYTES_MAX >> 20)
}

/// Fails at a JSON value that exceeds [`DOCUMENT_BYTES_MAX`]. It serves the parsers that keep only small parts of a large
/// document, because serde_json still holds each string whole.
pub(crate) struct LimitedJsonValues<R> {
    reader: R,
    /// The bytes since a value last ended.
    length: usize,
    is_quoted: bool,
    is_escaped: bool,
}

impl<R> LimitedJsonValues<R> {
    pub fn new(reader: R) -> Self {
        LimitedJsonValues { reader, length: 0, is_quoted: false, is_escaped: false }
    }
}

impl<R: Read> Read for LimitedJsonValues<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.length > DOCUMENT_BYTES_MAX {
            return Err(io::Error::other(too_large_message("value")));
        }
        let count = self.reader.read(into)?;
        for byte in &into[..count] {
            self.length += 1;
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.is_quoted => self.is_escaped = true,
                b'"' => self.is_quoted = !self.is_quoted,
                b',' | b'}' if !self.is_quoted => self.length = 0,
                _ => {}
            }
        }
        Ok(count)
    }
}
