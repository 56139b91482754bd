//! A platform-independent rolling hash of all handled events. Runs that handled the same events at the same times have
//! the same digest. Two different runs have the same digest with a probability of 1 in 2^64.
//!
//! The mixing function is defined here because the hashers in `std` may change between Rust releases. Like wyhash, it
//! folds 128-bit products to 64 bits. Each 64-bit word of an event is multiplied independently, so the CPU can pipeline
//! the multiplications. Only one multiplication per event depends on the previous event.

use std::fmt;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::time::SimTime;

/// 2^64 divided by the golden ratio: an odd constant with well-mixed bits.
const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
/// The first 64 bits of the fractional part of pi, which form an odd number.
const PI_FRACTION_BITS: u64 = 0x243f_6a88_85a3_08d3;

/// A 64-bit digest of the events handled so far, or of arbitrary bytes.
///
/// Displayed and serialized as 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digest(u64);

impl Digest {
    /// The digest of a run before its first event.
    pub const EMPTY: Digest = Digest(PI_FRACTION_BITS);

    /// Returns the digest of `bytes`, such as a serialized plan.
    pub fn of_bytes(bytes: &[u8]) -> Digest {
        let mut hasher = EventHasher::new();
        hasher.write_u64(bytes.len() as u64);
        hasher.write(bytes);
        Digest::EMPTY.combine(hasher)
    }

    /// Updates the digest with `event`, which was handled at time `now`.
    #[inline]
    pub fn record_event<E: Hash>(&mut self, now: SimTime, event: &E) {
        let mut hasher = EventHasher::new();
        hasher.write_u64(now.as_nanos());
        event.hash(&mut hasher);
        *self = self.combine(hasher);
    }

    #[inline]
    fn combine(self, hasher: EventHasher) -> Digest {
        Digest(folded_multiply(self.0.rotate_left(29) ^ hasher.sum, GOLDEN_RATIO).wrapping_add(PI_FRACTION_BITS))
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.pad(&format!("{:016x}", self.0))
    }
}

impl Serialize for Digest {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Digest, D::Error> {
        let text = String::deserialize(deserializer)?;
        let is_lower_hex = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        if text.len() != 16 || !text.bytes().all(is_lower_hex) {
            return Err(de::Error::custom(format!(
                "expected a digest of 16 hexadecimal digits (0-9, \
                a-f), found {text:?}"
            )));
        }
        u64::from_str_radix(&text, 16).map(Digest).map_err(de::Error::custom)
    }
}

/// A hasher for one event. Each 64-bit word is mixed with a constant that depends on the word's position, so the order
/// of the words affects the hash.
///
/// Every integer is hashed as a 64-bit word, so the hash does not depend on the platform's byte order or pointer size.
/// Slices and arrays of integers are the exception: `std` passes their raw bytes, and this hasher reads the bytes as
/// little-endian.
struct EventHasher {
    sum: u64,
    position_key: u64,
}

impl EventHasher {
    #[inline]
    fn new() -> EventHasher {
        EventHasher { sum: 0, position_key: GOLDEN_RATIO }
    }
}

impl Hasher for EventHasher {
    #[inline]
    fn write_u64(&mut self, word: u64) {
        self.sum = self.sum.wrapping_add(folded_multiply(word ^ self.position_key, PI_FRACTION_BITS));
        self.position_key = self.position_key.wrapping_add(GOLDEN_RATIO);
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        words.iter().for_each(|word| self.write_u64(u64::from_le_bytes(*word)));
        if !rest.is_empty() {
            let mut word = [0; 8];
            word[..rest.len()].copy_from_slice(rest);
            self.write_u64(u64::from_le_bytes(word));
        }
    }

    #[inline]
    fn write_u8(&mut self, word: u8) {
        self.write_u64(u64::from(word));
    }

    #[inline]
    fn write_u16(&mut self, word: u16) {
        self.write_u64(u64::from(word));
    }

    #[inline]
    fn write_u32(&mut self, word: u32) {
        self.write_u64(u64::from(word));
    }

    #[inline]
    fn write_u128(&mut self, word: u128) {
        self.write_u64(word as u64);
        self.write_u64((word >> 64) as u64);
    }

    #[inline]
    fn write_usize(&mut self, word: usize) {
        self.write_u64(word as u64);
    }

    #[inline]
    fn write_i8(&mut self, word: i8) {
        self.write_u64(word as u64);
    }

    #[inline]
    fn write_i16(&mut self, word: i16) {
        self.write_u64(word as u64);
    }

    #[inline]
    fn write_i32(&mut self, word: i32) {
        self.write_u64(word as u64);
    }

    #[inline]
    fn write_i64(&mut self, word: i64) {
        self.write_u64(word as u64);
    }

    #[inline]
    fn write_i128(&mut self, word: i128) {
        self.write_u128(word as u128);
    }

    #[inline]
    fn write_isize(&mut self, word: isize) {
        self.write_u64(word as u64);
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.sum
    }
}

/// Returns the XOR of the two halves of the 128-bit product.
#[inline]
fn folded_multiply(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    (product as u64) ^ ((product >> 64) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Hash)]
    enum Event {
        Arrival(u32),
        Departure { request: u32, seat: u8 },
    }

    fn digest_of(events: &[(u64, Event)]) -> Digest {
        let mut digest = Digest::EMPTY;
        for (nanos, event) in events {
            digest.record_event(SimTime::from_nanos(*nanos), event);
        }
        digest
    }

    #[test]
    fn digest_values_are_pinned() {
        let digest = digest_of(&[(1, Event::Arrival(7)), (2, Event::Departure { request: 7, seat: 1 })]);
        assert_eq!(digest.to_string(), "f8e955a14b4a10b0");
        assert_eq!(Digest::of_bytes(b"a plan of eighteen").to_string(), "686b74c36d987c8e");
    }

    #[test]
    fn digest_depends_on_time_order_and_every_field() {
        let all = [
            digest_of(&[]),
            digest_of(&[(1, Event::Arrival(7))]),
            digest_of(&[(2, Event::Arrival(7))]),
            digest_of(&[(1, Event::Arrival(8))]),
            digest_of(&[(1, Event::Departure { request: 7, seat: 0 })]),
            digest_of(&[(1, Event::Departure { request: 0, seat: 7 })]),
            digest_of(&[(1, Event::Arrival(7)), (1, Event::Arrival(8))]),
            digest_of(&[(1, Event::Arrival(8)), (1, Event::Arrival(7))]),
        ];
        for (index, digest) in all.iter().enumerate() {
            assert!(!all[..index].contains(digest), "case {index} repeats an earlier digest");
        }
    }

    #[test]
    fn byte_digest_depends_on_length() {
        assert_ne!(Digest::of_bytes(b""), Digest::of_bytes(b"\0"));
        assert_ne!(Digest::of_bytes(b"\0"), Digest::of_bytes(b"\0\0"));
    }
}
