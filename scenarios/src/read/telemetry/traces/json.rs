//! A pull parser for streams of JSON values, in constant memory.
//!
//! Unlike serde_json's stream reader, this parser scans whole blocks of input and keeps every digit of a number. Its
//! errors name the invalid field, but never quote the field's value.

use crate::text::problem::expected_found_message;
use crate::text::source::describe_io_error;
use std::io::{ErrorKind, Read};

/// The maximum stored length of a string, in bytes. Longer strings are truncated, because the import needs only names
/// and the beginning of each URL.
const STRING_BYTES_MAX: usize = 1024;
/// The maximum stored length of a JSON key, in bytes. Every key that the import reads is shorter.
const KEY_BYTES_MAX: usize = 40;
/// The maximum nesting depth of a skipped value.
const DEPTH_MAX: usize = 128;

pub(super) type Result<T> = std::result::Result<T, Box<Error>>;

/// A parse error.
#[derive(Debug, PartialEq)]
pub(super) enum Error {
    /// The stream ends inside a value.
    Truncated,
    /// A value is invalid. `field` is its path, such as `.data[0].spans`.
    InvalidValue { field: String, problem: String },
    /// Any other error, such as a syntax or I/O error. It has no field path, because it can occur inside a skipped
    /// value, whose keys could contain private user data.
    Other(String),
}

impl Error {
    /// Creates the error for an invalid value, with an empty field path. Each enclosing object or array adds to the
    /// path as the error propagates.
    pub fn invalid_value(what: &str, found: &str) -> Box<Error> {
        Box::new(Error::InvalidValue { field: String::new(), problem: expected_found_message(what, found) })
    }

    /// Creates the error for a missing required field.
    pub fn missing_field(key: &str, what: &str) -> Box<Error> {
        Error::invalid_value(what, "none").with_path_prefix(&format!(".{key}"))
    }

    fn syntax(what: &str) -> Box<Error> {
        Box::new(Error::Other(format!("invalid JSON: {}", expected_found_message(what, "another character"))))
    }

    fn with_path_prefix(mut self: Box<Self>, segment: &str) -> Box<Self> {
        if let Error::InvalidValue { field, .. } = &mut *self {
            field.insert_str(0, segment);
        }
        self
    }
}

/// A pull parser over a stream of JSON values.
pub(super) struct JsonReader<'a> {
    reader: &'a mut dyn Read,
    buffer: Vec<u8>,
    position: usize,
    buffered_bytes: usize,
    line: usize,
    /// The text of the string, number or literal that was read last.
    last_token: Vec<u8>,
    depth: usize,
}

impl<'a> JsonReader<'a> {
    pub fn new(reader: &'a mut dyn Read) -> Self {
        JsonReader {
            reader,
            buffer: vec![0; 1 << 16],
            position: 0,
            buffered_bytes: 0,
            line: 1,
            last_token: Vec::new(),
            depth: 0,
        }
    }

    /// Returns the current line number, starting at 1.
    pub fn line(&self) -> usize {
        self.line
    }

    /// Moves to the next top-level value, and returns whether there is one. Skips comment lines and byte order marks.
    /// If several files were concatenated, a byte order mark can precede any top-level value.
    pub fn advance_to_value(&mut self) -> Result<bool> {
        loop {
            match self.peek() {
                Ok(0xef | 0xbb | 0xbf) => self.position += 1,
                Ok(b'#' | b'/') => {
                    while self.peek_byte().is_ok_and(|byte| byte != b'\n') {
                        self.position += 1;
                    }
                }
                Ok(_) => return Ok(true),
                Err(error) if *error == Error::Truncated => return Ok(false),
                Err(error) => return Err(error),
            }
        }
    }

    /// Skips whitespace, and returns the first byte of the next token.
    pub fn peek(&mut self) -> Result<u8> {
        loop {
            match self.peek_byte()? {
                b'\n' => self.line += 1,
                b' ' | b'\t' | b'\r' => {}
                byte => return Ok(byte),
            }
            self.position += 1;
        }
    }

    /// Reads an object or `null`. Calls `field` with each key, converted from snake case to camel case. The callback
    /// must read or skip the key's value.
    pub fn read_object(&mut self, mut field: impl FnMut(&mut Self, &str) -> Result<()>) -> Result<()> {
        let mut key = [0; KEY_BYTES_MAX];
        let mut has_more = self.enter_collection(b'{', b'}', "an object")?;
        while has_more {
            self.read_key()?;
            let key = to_camel_case(&self.last_token, &mut key);
            field(self, key).map_err(|error| error.with_path_prefix(&format!(".{key}")))?;
            has_more = self.advance_to_next_entry(b'}')?;
        }
        Ok(())
    }

    /// Reads an object whose keys are user data, and also accepts `null`. Calls `entry` with each unchanged key. In the
    /// field path of an error, `*` replaces the key.
    pub fn read_map(&mut self, mut entry: impl FnMut(&mut Self, String) -> Result<()>) -> Result<()> {
        let mut has_more = self.enter_collection(b'{', b'}', "an object")?;
        while has_more {
            self.read_key()?;
            let key = String::from_utf8_lossy(&self.last_token).into_owned();
            entry(self, key).map_err(|error| error.with_path_prefix(".*"))?;
            has_more = self.advance_to_next_entry(b'}')?;
        }
        Ok(())
    }

    /// Reads an array or `null`. Calls `item` for each element. The callback must read or skip the element.
    pub fn read_array(&mut self, mut item: impl FnMut(&mut Self) -> Result<()>) -> Result<()> {
        let mut has_more = self.enter_collection(b'[', b']', "an array")?;
        let mut index = 0;
        while has_more {
            item(self).map_err(|error| error.with_path_prefix(&format!("[{index}]")))?;
            index += 1;
            has_more = self.advance_to_next_entry(b']')?;
        }
        Ok(())
    }

    /// Reads a string, number or boolean as text. Returns an empty string for `null`. `what` describes the expected
    /// value in the error message.
    pub fn read_scalar(&mut self, what: &str) -> Result<&str> {
        match self.peek()? {
            b'{' | b'[' => return Err(self.wrong_type_error(what)),
            b'"' => self.read_string()?,
            _ => self.read_literal()?,
        }
        if !self.last_token.is_ascii() {
            self.last_token = String::from_utf8_lossy(&self.last_token).into_owned().into_bytes();
        }
        Ok(str::from_utf8(&self.last_token).unwrap_or_default())
    }

    /// Reads a scalar and converts it with `parse`. If that fails, the error says that `what` was expected.
    pub fn parse_scalar<T>(&mut self, what: &str, parse: impl FnOnce(&str) -> Option<T>) -> Result<T> {
        let found = match self.peek()? {
            b'"' => "another string",
            b'-' | b'0'..=b'9' => "another number",
            b'n' => "null",
            _ => "a boolean",
        };
        parse(self.read_scalar(what)?).ok_or_else(|| Error::invalid_value(what, found))
    }

    /// Skips a value of any type.
    pub fn skip(&mut self) -> Result<()> {
        match self.peek()? {
            b'{' => self.read_object(|json, _| json.skip()),
            b'[' => self.read_array(Self::skip),
            b'"' => self.read_string(),
            _ => self.read_literal(),
        }
    }

    /// Returns the error to report when the next value has the wrong type. `what` describes the expected type, such as
    /// "an array".
    pub fn wrong_type_error(&mut self, what: &str) -> Box<Error> {
        let found = match self.peek() {
            Ok(b'{') => Ok("an object"),
            Ok(b'[') => Ok("an array"),
            Ok(b'"') => Ok("a string"),
            Ok(b't' | b'f') => self.read_literal().map(|()| "a boolean"),
            Ok(b'n') => self.read_literal().map(|()| "null"),
            Ok(_) => self.read_literal().map(|()| "a number"),
            Err(error) => Err(error),
        };
        found.map_or_else(|error| error, |found| Error::invalid_value(what, found))
    }

    /// Returns the next byte without consuming it.
    fn peek_byte(&mut self) -> Result<u8> {
        while self.position == self.buffered_bytes {
            match self.reader.read(&mut self.buffer) {
                Ok(0) => return Err(Box::new(Error::Truncated)),
                Ok(count) => (self.position, self.buffered_bytes) = (0, count),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(Box::new(Error::Other(describe_io_error(&error)))),
            }
        }
        Ok(self.buffer[self.position])
    }

    fn take_byte(&mut self) -> Result<u8> {
        let byte = self.peek_byte()?;
        self.position += 1;
        Ok(byte)
    }

    /// Consumes the opening bracket of an object or array, and returns whether any entries follow. An empty collection
    /// or `null` is consumed completely.
    fn enter_collection(&mut self, opening: u8, closing: u8, what: &str) -> Result<bool> {
        match self.peek()? {
            b'n' => return self.read_literal().map(|()| false),
            byte if byte != opening => return Err(self.wrong_type_error(what)),
            _ => self.position += 1,
        }
        if self.peek()? == closing {
            self.position += 1;
            return Ok(false);
        }
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(Box::new(Error::Other(format!("the JSON exceeds the limit of {DEPTH_MAX} levels of nesting"))));
        }
        Ok(true)
    }

    /// Consumes the comma or closing bracket after an entry of an object or array. Returns whether another entry
    /// follows.
    fn advance_to_next_entry(&mut self, closing: u8) -> Result<bool> {
        let byte = self.peek()?;
        if byte != b',' && byte != closing {
            return Err(Error::syntax(if closing == b'}' { "a comma or }" } else { "a comma or ]" }));
        }
        self.position += 1;
        self.depth -= usize::from(byte == closing);
        Ok(byte == b',')
    }

    /// Reads a key into `self.last_token`, and consumes the colon after the key.
    fn read_key(&mut self) -> Result<()> {
        if self.peek()? != b'"' {
            return Err(Error::syntax("a key in double quotes"));
        }
        self.read_string()?;
        if self.peek()? != b':' {
            return Err(Error::syntax("a colon"));
        }
        self.position += 1;
        Ok(())
    }

    /// Reads a quoted string into `self.last_token`. The next byte must be the opening quote.
    fn read_string(&mut self) -> Result<()> {
        self.position += 1;
        self.last_token.clear();
        loop {
            self.peek_byte()?;
            let block = &self.buffer[self.position..self.buffered_bytes];
            let special_byte_index = block.iter().position(|&byte| byte == b'"' || byte == b'\\' || byte == b'\n');
            let length = special_byte_index.unwrap_or(block.len());
            self.last_token
                .extend_from_slice(&block[..length.min(STRING_BYTES_MAX.saturating_sub(self.last_token.len()))]);
            self.position += length;
            match special_byte_index.map(|_| self.take_byte()).transpose()? {
                Some(b'"') => return Ok(()),
                Some(b'\\') => self.read_escape()?,
                Some(_) => return Err(self.unclosed_string_error()),
                None => {}
            }
        }
    }

    /// Returns the error for a line that ends inside a string. If no further input follows, the error is
    /// `Error::Truncated`.
    fn unclosed_string_error(&mut self) -> Box<Error> {
        let line = self.line;
        let error = self.peek().err().unwrap_or_else(|| {
            Box::new(Error::Other(format!(
                "invalid JSON: {}",
                expected_found_message("a closing quote", "the end of the line")
            )))
        });
        self.line = line;
        error
    }

    /// Reads an escape sequence. UTF-16 surrogate pairs are not decoded, because they never occur in workload names.
    /// Each half of a pair becomes U+FFFD.
    fn read_escape(&mut self) -> Result<()> {
        let letter = match self.take_byte()? {
            byte @ (b'"' | b'\\' | b'/') => char::from(byte),
            b'b' => '\u{8}',
            b'f' => '\u{c}',
            b'n' => '\n',
            b'r' => '\r',
            b't' => '\t',
            b'u' => {
                let mut code = 0;
                for _ in 0..4 {
                    let digit = char::from(self.take_byte()?).to_digit(16);
                    code = code * 16 + digit.ok_or_else(|| Error::syntax("a hexadecimal digit"))?;
                }
                char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER)
            }
            _ => return Err(Error::syntax("an escape sequence")),
        };
        if self.last_token.len() < STRING_BYTES_MAX {
            self.last_token.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
        }
        Ok(())
    }

    /// Reads a number, `true`, `false` or `null` into `self.last_token`. `null` is stored as an empty string.
    fn read_literal(&mut self) -> Result<()> {
        self.last_token.clear();
        while let byte @ (b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' | b'-' | b'+' | b'.') = self.peek_byte()?
            && self.last_token.len() < STRING_BYTES_MAX
        {
            self.last_token.push(byte);
            self.position += 1;
        }
        let is_integer = |text: &[u8]| !text.is_empty() && text.iter().all(u8::is_ascii_digit);
        match &self.last_token[..] {
            b"null" => self.last_token.clear(),
            b"true" | b"false" => {}
            // Some tools store every number as a float, and write 2 as `2.0`.
            [digits @ .., b'.', b'0'] if is_integer(digits) => self.last_token.truncate(self.last_token.len() - 2),
            text if is_integer(text) || str::from_utf8(text).is_ok_and(|text| text.parse::<f64>().is_ok()) => {}
            _ => return Err(Error::syntax("a value")),
        }
        Ok(())
    }
}

/// Converts a key from snake case to camel case, such as `start_time` to `startTime`. Protobuf's JSON mapping allows
/// both spellings.
fn to_camel_case<'k>(key: &[u8], into: &'k mut [u8; KEY_BYTES_MAX]) -> &'k str {
    let mut length = 0;
    let mut starts_word = false;
    for &byte in &key[..key.len().min(KEY_BYTES_MAX)] {
        if byte != b'_' {
            into[length] = if starts_word { byte.to_ascii_uppercase() } else { byte };
            length += 1;
        }
        starts_word = byte == b'_';
    }
    str::from_utf8(&into[..length]).unwrap_or_default()
}
