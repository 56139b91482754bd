//! Converts a file's bytes to UTF-8 while streaming: decompresses gzip, transcodes UTF-16, and strips a byte order
//! mark.

use flate2::read::MultiGzDecoder;
use std::io::{self, Cursor, ErrorKind, Read, Take};

/// The highest compression ratio that is accepted for a large gzip file. Cluster dumps and traces have ratios below
/// 100, whereas a decompression bomb can reach about 1,000.
const MAX_COMPRESSION_RATIO: u64 = 500;
/// The decompressed size in bytes up to which the compression ratio is not checked.
const RATIO_CHECK_THRESHOLD_BYTES: u64 = 32 << 20;

/// Wraps a reader to yield UTF-8. Invalid UTF-16 is converted to invalid UTF-8, which lets the parser report the error
/// with a line number. The input may be gzipped, even twice, as Firehose delivers CloudWatch's logs.
pub(crate) fn utf8_reader<'a>(reader: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let (start, mut reader) = split_first_bytes(decompressing_reader(decompressing_reader(reader)?)?, 3)?;
    let unit = match start[..] {
        [0xef, 0xbb, 0xbf] => return Ok(reader),
        [0xff, 0xfe, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] => u16::from_be_bytes,
        _ => return Ok(Box::new(Cursor::new(start).chain(reader))),
    };
    reader = Box::new(Cursor::new(start[2..].to_vec()).chain(reader));
    Ok(Box::new(Utf16Reader {
        reader,
        to_code_unit: unit,
        unconverted_bytes: Vec::new(),
        utf8_output: Cursor::default(),
    }))
}

/// Wraps a reader to decompress gzip data. Other data passes through unchanged. The caller must limit the output size.
pub(crate) fn decompressing_reader<'a>(reader: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let (start, rest) = split_first_bytes(reader, 2)?;
    let is_gzip = start == [0x1f, 0x8b];
    let whole = Cursor::new(start).chain(rest);
    Ok(match is_gzip {
        true => Box::new(GzipReader { decoder: MultiGzDecoder::new(whole.take(u64::MAX)), decompressed_bytes: 0 }),
        false => Box::new(whole),
    })
}

/// Splits a stream into its first `count` bytes and the rest.
fn split_first_bytes<R: Read>(mut reader: R, count: u64) -> io::Result<(Vec<u8>, R)> {
    let mut start = Vec::new();
    reader.by_ref().take(count).read_to_end(&mut start)?;
    Ok((start, reader))
}

/// A gzip decoder that rejects decompression bombs.
struct GzipReader<R> {
    /// The decoder. Its input is wrapped in `Take` only to count the compressed bytes that were consumed.
    decoder: MultiGzDecoder<Take<R>>,
    decompressed_bytes: u64,
}

impl<R: Read> Read for GzipReader<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = self.decoder.read(into).map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => io::Error::other("unexpected end of gzip data; the file is truncated"),
            ErrorKind::InvalidInput | ErrorKind::InvalidData => {
                io::Error::other("invalid gzip data; the file is corrupt")
            }
            _ => error,
        })?;
        self.decompressed_bytes += count as u64;
        let consumed = u64::MAX - self.decoder.get_ref().limit();
        if self.decompressed_bytes > RATIO_CHECK_THRESHOLD_BYTES.max(consumed.saturating_mul(MAX_COMPRESSION_RATIO)) {
            return Err(io::Error::other(format!(
                "the gzip file expands to more than {MAX_COMPRESSION_RATIO} times its size; if that is intended, unpack it first"
            )));
        }
        Ok(count)
    }
}

/// Converts UTF-16 to UTF-8.
struct Utf16Reader<R> {
    reader: R,
    to_code_unit: fn([u8; 2]) -> u16,
    /// The bytes of an incomplete character at the end of the last block.
    unconverted_bytes: Vec<u8>,
    utf8_output: Cursor<Vec<u8>>,
}

impl<R: Read> Utf16Reader<R> {
    const BLOCK_BYTES: u64 = 1 << 16;
    /// A byte that never occurs in UTF-8.
    const INVALID_UTF8_BYTE: u8 = 0xff;

    fn convert_block(&mut self) -> io::Result<()> {
        let count = self.reader.by_ref().take(Self::BLOCK_BYTES).read_to_end(&mut self.unconverted_bytes)?;
        let is_last = (count as u64) < Self::BLOCK_BYTES;
        let (mut units, _) = self.unconverted_bytes.as_chunks::<2>();
        if let Some((last, complete)) = units.split_last()
            && !is_last
            && (0xd800..0xdc00).contains(&(self.to_code_unit)(*last))
        {
            units = complete;
        }
        let mut text = Vec::with_capacity(units.len());
        for letter in char::decode_utf16(units.iter().copied().map(self.to_code_unit)) {
            match letter {
                Ok(letter) if letter.is_ascii() => text.push(letter as u8),
                Ok(letter) => text.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes()),
                Err(_) => text.push(Self::INVALID_UTF8_BYTE),
            }
        }
        let converted = 2 * units.len();
        self.unconverted_bytes.drain(..converted);
        if is_last && self.unconverted_bytes.pop().is_some() {
            text.push(Self::INVALID_UTF8_BYTE);
        }
        self.utf8_output = Cursor::new(text);
        Ok(())
    }
}

impl<R: Read> Read for Utf16Reader<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.utf8_output.position() == self.utf8_output.get_ref().len() as u64 {
            self.convert_block()?;
        }
        self.utf8_output.read(into)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use std::io::Write;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(bytes).collect()
    }

    fn read(bytes: &[u8]) -> Result<Vec<u8>, String> {
        let mut text = Vec::new();
        utf8_reader(bytes).and_then(|mut reader| reader.read_to_end(&mut text)).map_err(|error| error.to_string())?;
        Ok(text)
    }

    #[test]
    fn every_encoding_gives_the_same_text_with_or_without_gzip() {
        // In the long text, a surrogate pair straddles the end of the first block.
        for text in [String::new(), "a".to_owned(), "Zoë 🦀\r\n".to_owned(), format!("a{}", "🦀".repeat(17_000))] {
            let marked = format!("\u{feff}{text}").into_bytes();
            for bytes in [text.clone().into(), marked, utf16(&text, u16::to_le_bytes), utf16(&text, u16::to_be_bytes)] {
                assert!(read(&bytes).unwrap() == text.as_bytes());
                assert!(read(&gzip(&bytes)).unwrap() == text.as_bytes());
            }
        }
    }

    #[test]
    fn invalid_utf16_becomes_invalid_utf8() {
        assert_eq!(read(b"\xff\xfea\0\0\xd8b\0c").unwrap(), b"a\xffb\xff");
    }

    #[test]
    fn concatenated_gzip_files_are_read_to_their_end() {
        assert_eq!(read(&[gzip(b"one "), gzip(b"two")].concat()).unwrap(), b"one two");
    }

    #[test]
    fn damaged_gzip_is_rejected() {
        let mut bytes = gzip(b"kind: Pod\n");
        let checksum = bytes.len() - 6;
        assert!(read(&bytes[..checksum]).unwrap_err().ends_with("the file is truncated"));
        bytes[checksum] ^= 1;
        assert!(read(&bytes).unwrap_err().ends_with("the file is corrupt"));
    }

    #[test]
    fn gzip_with_an_implausible_ratio_is_rejected_early() {
        let gigabyte = gzip(&vec![b' '; 1 << 20]).repeat(1024);
        assert!(read(&gigabyte).unwrap_err().contains("more than 500 times its size"));
    }
}
