//! Reads a text file that a user names, whatever it turns out to be: a folder, a pipe, noise, a device without end.

pub(crate) mod stream;
pub(crate) mod table;
pub(crate) mod terraform;

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::Path;
pub use table::{parse_time, show_time};

/// Why a file could not be read as a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreadable {
    /// The line of the first byte that is no text; 0 is the whole file.
    pub line: usize,
    /// What was found and what is wanted; no final period.
    pub why: String,
}

/// Reads a regular text file of at most `mib_max` MiB; `wanted` says in errors what it should be: `a TOML scenario`. The text
/// is UTF-8, or UTF-16 where a byte-order mark says so, as Windows saves "Unicode". The file may be gzipped.
///
/// Nothing else is opened, since a pipe that nobody writes to would keep the program waiting.
///
/// # Errors
/// Why it cannot be read.
pub fn read(path: &Path, mib_max: u64, wanted: &str) -> Result<String, Unreadable> {
    let whole = |why: String| Unreadable { line: 0, why };
    let system = |error: io::Error| whole(why_unreadable(&error));
    let about = fs::metadata(path).map_err(system)?;
    if about.is_dir() {
        return Err(whole(format!("expected {wanted}, found a directory")));
    }
    if !about.is_file() {
        return Err(whole(format!("expected {wanted}, found a pipe or device; write the input to a regular file")));
    }
    let bytes_max = mib_max << 20;
    let mut bytes = Vec::new();
    if about.len() <= bytes_max {
        // It may grow while it is read.
        let file = File::open(path).and_then(stream::decompressed).map_err(system)?;
        file.take(bytes_max + 1).read_to_end(&mut bytes).map_err(system)?;
    }
    if about.len().max(bytes.len() as u64) > bytes_max {
        return Err(whole(format!("the file is larger than {mib_max} MiB; expected {wanted}")));
    }
    decoded(&bytes).map_err(|line| {
        let why = format!("this line is not valid UTF-8; expected {wanted}, saved as UTF-8");
        Unreadable { line, why }
    })
}

/// Whether a character steers a terminal or the direction of writing, so that files must hold it as an escape sequence.
pub(crate) fn needs_escape(letter: char) -> bool {
    letter.is_control()
        || matches!(letter, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Why the system does not let a file be read.
pub(crate) fn why_unreadable(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => "no such file".to_owned(),
        ErrorKind::PermissionDenied => "permission denied".to_owned(),
        ErrorKind::Other => error.to_string(),
        _ => format!("cannot read the file: {error}"),
    }
}

/// The text of a file's bytes, in UTF-8 or in the encoding that its byte-order mark names, or the line that is none.
pub(crate) fn decoded(bytes: &[u8]) -> Result<String, usize> {
    text_of(bytes).map(with_lines)
}

/// A text whose lines end with a carriage return alone, as some spreadsheets on a Mac save them, with the usual ends.
fn with_lines(text: String) -> String {
    if text.contains('\n') { text } else { text.replace('\r', "\n") }
}

/// The text of a file without its byte-order mark, or the line that is none.
fn text_of(bytes: &[u8]) -> Result<String, usize> {
    match bytes {
        [0xff, 0xfe, rest @ ..] => of_utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => of_utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] => of_utf8(rest),
        _ => of_utf8(bytes),
    }
}

fn of_utf8(bytes: &[u8]) -> Result<String, usize> {
    let text = str::from_utf8(bytes);
    let line = |until: usize| bytes[..until].iter().filter(|byte| **byte == b'\n').count() + 1;
    text.map(str::to_owned).map_err(|error| line(error.valid_up_to()))
}

fn of_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, usize> {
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
    fn lines_may_end_with_a_carriage_return_alone() {
        assert_eq!(with_lines("a\rb\r".to_owned()), "a\nb\n");
        assert_eq!(with_lines("a\r\nb\r\n".to_owned()), "a\r\nb\r\n");
    }

    #[test]
    fn a_text_is_the_same_in_every_encoding_that_says_what_it_is() {
        let text = "a: 1\nname: Zoë 🦀\n";
        let in_units = |mark: [u8; 2], bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            mark.into_iter().chain(text.encode_utf16().flat_map(bytes)).collect()
        };
        let marked = [b"\xef\xbb\xbf", text.as_bytes()].concat();
        let little = in_units([0xff, 0xfe], u16::to_le_bytes);
        for bytes in [text.as_bytes(), &marked, &little, &in_units([0xfe, 0xff], u16::to_be_bytes)] {
            assert_eq!(text_of(bytes).as_deref(), Ok(text));
        }
        assert_eq!(text_of(&little[..little.len() - 1]), Err(2), "half a letter at the end, where line 2 would end");
        assert_eq!(text_of(b"a: 1\nname: Zo\xeb\n"), Err(2), "a code page says nothing of itself");
    }
}
