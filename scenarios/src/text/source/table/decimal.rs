//! Exact parsing of decimal numbers such as `10.5` and `1.05E+01`, without floating-point rounding.

/// A non-negative number with the value `digits * 10^exponent`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decimal {
    digits: u128,
    exponent: i32,
}

/// The maximum number of digits in a number, before and after the decimal point together.
const DIGITS_MAX: usize = 30;

impl Decimal {
    /// Parses a number, or returns `None` for any other text.
    pub fn read(text: &str) -> Option<Decimal> {
        let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let exponent: i32 = exponent.parse().ok().filter(|power| (-40..=40).contains(power))?;
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
        let count = whole.len() + fraction.len();
        if count == 0 || count > DIGITS_MAX || !is_number(whole) || !is_number(fraction) {
            return None;
        }
        let digits = whole.bytes().chain(fraction.bytes()).fold(0, |sum, byte| sum * 10 + u128::from(byte - b'0'));
        Some(Decimal { digits, exponent: exponent - fraction.len() as i32 })
    }

    /// Returns the number times `10^places`, rounded down, or `None` on overflow.
    pub fn scaled_floor(self, places: i32) -> Option<u64> {
        self.to_scaled_integer(places, |digits, divisor| digits / divisor)
    }

    /// Returns the number rounded up to an integer, or `None` on overflow.
    pub fn ceil(self) -> Option<u64> {
        self.to_scaled_integer(0, u128::div_ceil)
    }

    fn to_scaled_integer(self, places: i32, divide: fn(u128, u128) -> u128) -> Option<u64> {
        let power = self.exponent + places;
        let factor = 10u128.checked_pow(power.unsigned_abs());
        let scaled = match (factor, power >= 0) {
            (Some(factor), true) => self.digits.checked_mul(factor)?,
            (Some(factor), false) => divide(self.digits, factor),
            (None, true) if self.digits > 0 => return None,
            (None, _) => divide(self.digits, u128::MAX),
        };
        u64::try_from(scaled).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn numbers_are_read_exactly_in_every_form() {
        let nanos = |text| Decimal::read(text).and_then(|number| number.scaled_floor(9));
        for (text, expected) in [
            ("10.030123", 10_030_123_000),
            ("0", 0),
            ("1.0000000009", 1_000_000_000),
            ("1.05E+01", 10_500_000_000),
            ("1e-9", 1),
            ("0e40", 0),
            (".5", 500_000_000),
        ] {
            assert_eq!(nanos(text), Some(expected), "{text}");
        }
        for invalid in ["", "-1", "nan", "1.x", "1,234", "1.2.3", "e5", "1e", "99999999999999", "1e41"] {
            assert_eq!(nanos(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn amounts_are_rounded_up() {
        let whole = |text| Decimal::read(text).and_then(Decimal::ceil);
        assert_eq!([whole("100.0"), whole("100.1"), whole("1e-40")], [Some(100), Some(101), Some(1)]);
    }

    proptest! {
        #[test]
        fn floor_is_at_most_ceil_for_any_text(text in "[0-9.,eE+-]{0,40}") {
            if let Some(number) = Decimal::read(&text) {
                prop_assert!(number.scaled_floor(0) <= number.ceil());
            }
        }
    }
}
