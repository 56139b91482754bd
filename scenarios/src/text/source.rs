//! Reads input files as text, with clear errors for directories, pipes, devices, binary data and oversized files.

pub(crate) mod limits;
pub(crate) mod stream;
pub(crate) mod table;
pub(crate) mod terraform;

use sim_kernel::Digest;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::Path;
pub use table::{parse_time, show_time};

/// The reason why a file could not be read as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreadable {
    /// The line of the first invalid byte, or 0 for the whole file.
    pub line: usize,
    /// The error message, without a final period.
    pub why: String,
}

/// Reads a regular text file of at most `max_size_mib` MiB. `expected` describes the kind of file for error messages, such
/// as "a TOML scenario".
///
/// The file may be in UTF-8, or in UTF-16 with a byte order mark, and may be gzipped. Pipes and devices are rejected
/// without being opened, because a pipe without a writer would block forever.
///
/// # Errors
/// Fails if the file is unreadable, too large, or not text.
pub fn read(path: &Path, max_size_mib: u64, expected: &str) -> Result<String, Unreadable> {
    let file_error = |why: String| Unreadable { line: 0, why };
    let io_error = |error: io::Error| file_error(describe_io_error(&error));
    let metadata = fs::metadata(path).map_err(io_error)?;
    if metadata.is_dir() {
        return Err(file_error(format!("expected {expected}, found a directory")));
    }
    if !metadata.is_file() {
        return Err(file_error(format!(
            "expected {expected}, found a pipe or device; write the input to a regular file"
        )));
    }
    let bytes_max = max_size_mib << 20;
    let mut bytes = Vec::new();
    if metadata.len() <= bytes_max {
        // The limit also applies while reading, because the file may grow.
        let file = File::open(path).and_then(stream::decompressing_reader).map_err(io_error)?;
        file.take(bytes_max + 1).read_to_end(&mut bytes).map_err(io_error)?;
    }
    if metadata.len().max(bytes.len() as u64) > bytes_max {
        return Err(file_error(format!("the file is larger than {max_size_mib} MiB; expected {expected}")));
    }
    decode_file_bytes(&bytes).map_err(|line| {
        let why = format!("this line is not valid UTF-8; expected {expected}, saved as UTF-8");
        Unreadable { line, why }
    })
}

/// Returns a digest of a regular file's bytes, without holding them all in memory.
pub(crate) fn digest_of(path: &Path) -> Option<Digest> {
    let file = path.is_file().then(|| File::open(path).ok())??;
    let mut digest = Digest::EMPTY;
    loop {
        let mut block = digest.to_string().into_bytes();
        if (&file).take(1 << 20).read_to_end(&mut block).ok()? == 0 {
            return Some(digest);
        }
        digest = Digest::of_bytes(&block);
    }
}

/// Returns whether a character must be escaped in output files. This applies to control characters and to Unicode
/// bidirectional formatting characters.
pub(crate) fn needs_escape(letter: char) -> bool {
    letter.is_control()
        || matches!(letter, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Formats an I/O error for the user.
pub(crate) fn describe_io_error(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => "no such file".to_owned(),
        ErrorKind::PermissionDenied => "permission denied".to_owned(),
        ErrorKind::Other => error.to_string(),
        _ => format!("cannot read the file: {error}"),
    }
}

/// Decodes a file's bytes and normalizes the line endings. The encoding is UTF-8 unless a byte order mark indicates
/// UTF-16. On failure, returns the line number of the first invalid byte.
pub(crate) fn decode_file_bytes(bytes: &[u8]) -> Result<String, usize> {
    decode_by_byte_order_mark(bytes).map(normalize_line_endings)
}

/// Converts carriage returns to newlines if the text has no newline. Some spreadsheets on macOS write such files.
fn normalize_line_endings(text: String) -> String {
    if text.contains('\n') { text } else { text.replace('\r', "\n") }
}

/// Decodes bytes without changing line endings, and drops the byte order mark.
fn decode_by_byte_order_mark(bytes: &[u8]) -> Result<String, usize> {
    match bytes {
        [0xff, 0xfe, rest @ ..] => decode_utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => decode_utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] => decode_utf8(rest),
        _ => decode_utf8(bytes),
    }
}

fn decode_utf8(bytes: &[u8]) -> Result<String, usize> {
    let text = str::from_utf8(bytes);
    let line = |until: usize| bytes[..until].iter().filter(|byte| **byte == b'\n').count() + 1;
    text.map(str::to_owned).map_err(|error| line(error.valid_up_to()))
}

fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, usize> {
    let (units, rest) = bytes.as_chunks::<2>();
    let mut text = String::with_capacity(units.len());
    let line = |text: &str| text.matches('\n').count() + 1;
    for read in char::decode_utf16(units.iter().copied().map(unit)) {
        text.push(read.map_err(|_| line(&text))?);
    }
    if rest.is_empty() { Ok(text) } else { Err(line(&text)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lone_carriage_returns_become_line_feeds() {
        assert_eq!(normalize_line_endings("a\rb\r".to_owned()), "a\nb\n");
        assert_eq!(normalize_line_endings("a\r\nb\r\n".to_owned()), "a\r\nb\r\n");
    }

    #[test]
    fn decoding_follows_the_byte_order_mark() {
        let text = "a: 1\nname: Zoë 🦀\n";
        let in_units = |mark: [u8; 2], bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            mark.into_iter().chain(text.encode_utf16().flat_map(bytes)).collect()
        };
        let marked = [b"\xef\xbb\xbf", text.as_bytes()].concat();
        let little = in_units([0xff, 0xfe], u16::to_le_bytes);
        for bytes in [text.as_bytes(), &marked, &little, &in_units([0xfe, 0xff], u16::to_be_bytes)] {
            assert_eq!(decode_by_byte_order_mark(bytes).as_deref(), Ok(text));
        }
        assert_eq!(decode_by_byte_order_mark(&little[..little.len() - 1]), Err(2), "a truncated code unit on line 2");
        assert_eq!(decode_by_byte_order_mark(b"a: 1\nname: Zo\xeb\n"), Err(2), "Latin-1 is not detected");
    }
}
