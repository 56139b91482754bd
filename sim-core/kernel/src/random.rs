//! Keyed random draws: the same key gives the same values, regardless of the caller and the order of calls.
//!
//! A [`Draw`] is a pure function of four values: the [`RunKey`], a [`StreamId`] that says what is drawn, the ID of an
//! entity, and an ordinal number. For example, the entity can be an etcd member, and the ordinal can count the member's
//! fsync calls. No state is kept between draws. Each request is its own entity, so adding a request does not change the
//! random values of other requests.
//!
//! The generator is Philox2x64 with seven rounds (Salmon, Moraes, Dror and Shaw, "Parallel random numbers: as easy as
//! 1, 2, 3", SC 2011). It is tested against the vectors published with Random123. According to the paper, six rounds
//! already pass the BigCrush test suite. As measured for this crate, seven rounds take 3.4 ns, ten rounds take 5.0 ns,
//! and Philox4x32-10 takes 10.7 ns.
//!
//! ```
//! use sim_kernel::{RunKey, StreamId};
//!
//! const FSYNC: StreamId = StreamId::new("etcd/fsync");
//! let run = RunKey::new(7, 0);
//! let (member, count) = (2, 1_000);
//! let first = run.draw(FSYNC, member, count).uniform();
//! assert_eq!(run.draw(FSYNC, member, count).uniform(), first);
//! assert_ne!(run.draw(FSYNC, member, count + 1).uniform(), first);
//! ```

use std::convert::Infallible;
use std::fmt;

use rand::TryRng;
use serde::{Deserialize, Serialize};

use crate::time::SimDuration;

/// The ID of an independent stream of random numbers, derived from a name such as `"etcd/fsync"`.
///
/// The name seeds the stream, so changing the name changes the simulation's results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StreamId(u64);

impl StreamId {
    /// Creates the ID by hashing `name` with FNV-1a and the SplitMix64 finalizer. Similar names give unrelated IDs.
    #[must_use]
    pub const fn new(name: &str) -> Self {
        let bytes = name.as_bytes();
        let mut hash = 0xcbf2_9ce4_8422_2325_u64;
        let mut i = 0;
        while i < bytes.len() {
            hash = (hash ^ bytes[i] as u64).wrapping_mul(0x0000_0100_0000_01b3);
            i += 1;
        }
        Self(split_mix_finalize(hash))
    }
}

/// The key from which all random numbers of a run are computed. It is derived from the seed, the replication number and
/// any calls of [`RunKey::branch`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RunKey(u64);

impl RunKey {
    /// Returns the key for a seed and a replication number. Replications of one seed have distinct keys.
    #[must_use]
    pub const fn new(seed: u64, replication: u32) -> Self {
        let seed = split_mix_finalize(seed.wrapping_add(GOLDEN_RATIO));
        Self(split_mix_finalize(seed.wrapping_add(replication as u64)))
    }

    /// Returns the key for branch `k` of this run. A branch is a copy of a run that continues with different random
    /// numbers. These numbers are independent of the original run and of other branches.
    #[must_use]
    pub const fn branch(self, k: u32) -> Self {
        // `SQRT_3_FRACTION_BITS` differs from the constant that `new` uses. Otherwise, a branch of one replication
        // could get the same key as another replication.
        let parent = split_mix_finalize(self.0 ^ SQRT_3_FRACTION_BITS);
        Self(split_mix_finalize(parent.wrapping_add(k as u64)))
    }

    /// Returns a sequence of random numbers that depends only on this key and the arguments. `stream` says what is
    /// drawn, `entity` identifies an object such as a node or a request, and `ordinal` distinguishes several draws for
    /// that object. The numbers are computed lazily.
    #[inline]
    #[must_use]
    pub const fn draw(self, stream: StreamId, entity: u64, ordinal: u64) -> Draw {
        Draw { key: self.0 ^ stream.0, philox_counter: [entity, ordinal], words_consumed: 0, buffered_word: 0 }
    }
}

impl fmt::Display for RunKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// A short sequence of random 64-bit words. The arguments of [`RunKey::draw`] determine the whole sequence.
///
/// Most distributions consume one word. Rejection sampling and mixtures consume more, which does not affect any other
/// `Draw`.
///
/// `Draw` implements the `rand` traits, so it can also be used with `rand_distr`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Draw {
    key: u64,
    philox_counter: [u64; 2],
    words_consumed: u64,
    buffered_word: u64,
}

impl Draw {
    /// Returns the next 64 random bits.
    #[inline]
    pub fn next_u64(&mut self) -> u64 {
        let block = self.words_consumed / 2;
        let is_second = self.words_consumed % 2 == 1;
        self.words_consumed = self.words_consumed.wrapping_add(1);
        if is_second {
            return self.buffered_word;
        }
        // The key grows by `SQRT_3_FRACTION_BITS` per block of two words. Philox itself adds `GOLDEN_RATIO` to the key
        // in each round. If the two increments were equal, later blocks would reuse the round keys of block 0.
        let [value, spare] =
            philox2x64::<7>(self.philox_counter, self.key.wrapping_add(block.wrapping_mul(SQRT_3_FRACTION_BITS)));
        self.buffered_word = spare;
        value
    }

    /// Returns a uniform value in the open interval (0, 1). The value is an odd multiple of 2^-53, so the possible
    /// values are symmetric about 0.5.
    #[inline]
    pub fn uniform(&mut self) -> f64 {
        word_to_uniform(self.next_u64())
    }

    /// Returns an unbiased uniform integer in `0..n`, by multiplication with rejection (Lemire, ACM TOMACS 2019).
    ///
    /// # Panics
    ///
    /// If `n` is 0.
    #[inline]
    pub fn below(&mut self, n: u64) -> u64 {
        assert!(n > 0, "the range must not be empty");
        let (mut choice, mut rest) = wide_product(self.next_u64(), n);
        if rest < n {
            let excess = n.wrapping_neg() % n;
            while rest < excess {
                (choice, rest) = wide_product(self.next_u64(), n);
            }
        }
        choice
    }

    /// Returns a uniformly distributed random duration that is at least zero and less than `span`.
    #[inline]
    pub fn part_of(&mut self, span: SimDuration) -> SimDuration {
        SimDuration::from_nanos(wide_product(self.next_u64(), span.as_nanos()).0)
    }

    /// Returns true with the given probability: never at 0 or less, and always at 1 or more.
    #[inline]
    pub fn chance(&mut self, probability: f64) -> bool {
        self.uniform() < probability
    }

    /// Samples the standard normal distribution by inverse transform sampling. A larger uniform value gives a larger
    /// sample, so runs with the same seed stay correlated.
    #[inline]
    pub fn normal(&mut self) -> f64 {
        standard_normal_quantile(self.uniform())
    }

    /// Samples the exponential distribution with mean 1 by inverse transform sampling. The result is between 0 and 37.
    #[inline]
    pub fn exponential(&mut self) -> f64 {
        -libm::log(1.0 - self.uniform())
    }
}

impl TryRng for Draw {
    type Error = Infallible;

    #[inline]
    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok((self.next_u64() >> 32) as u32)
    }

    #[inline]
    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(self.next_u64())
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        for chunk in bytes.chunks_mut(8) {
            chunk.copy_from_slice(&self.next_u64().to_le_bytes()[..chunk.len()]);
        }
        Ok(())
    }
}

/// Converts a random word to a uniform value; see [`Draw::uniform`].
#[inline]
pub(crate) fn word_to_uniform(word: u64) -> f64 {
    const STEP: f64 = 1.0 / (1_u64 << 53) as f64;
    ((word >> 11) | 1) as f64 * STEP
}

/// Returns the `p`-quantile of the standard normal distribution.
///
/// `p` must be between 0 and 1. The result is -infinity for 0 and infinity for 1. The relative error is about 1e-16.
///
/// Source: algorithm AS 241, PPND16 (Wichura, Applied Statistics 37, 1988).
#[must_use]
pub(crate) fn standard_normal_quantile(p: f64) -> f64 {
    let q = p - 0.5;
    if q.abs() <= 0.425 {
        return q * evaluate_rational_function(0.180_625 - q * q, &CENTRAL_COEFFICIENTS);
    }
    let r = (-libm::log(if q < 0.0 { p } else { 1.0 - p })).sqrt();
    let tail = if r == f64::INFINITY {
        r
    } else if r <= 5.0 {
        evaluate_rational_function(r - 1.6, &NEAR_TAIL_COEFFICIENTS)
    } else {
        evaluate_rational_function(r - 5.0, &FAR_TAIL_COEFFICIENTS)
    };
    tail.copysign(q)
}

/// The coefficients of a rational function: one `[numerator, denominator]` pair for each power of x, lowest power
/// first. With pairs, both polynomials can be evaluated together.
type RationalCoefficients = [[f64; 2]; 8];

const fn pair_coefficients(numerator: [f64; 8], denominator: [f64; 8]) -> RationalCoefficients {
    let mut pairs = [[0.0; 2]; 8];
    let mut power = 0;
    while power < 8 {
        pairs[power] = [numerator[power], denominator[power]];
        power += 1;
    }
    pairs
}

#[expect(clippy::excessive_precision, reason = "the digits are as published")]
const CENTRAL_COEFFICIENTS: RationalCoefficients = pair_coefficients(
    [
        3.387_132_872_796_366_608,
        1.331_416_678_917_843_774_5e2,
        1.971_590_950_306_551_442_7e3,
        1.373_169_376_550_946_112_5e4,
        4.592_195_393_154_987_145_7e4,
        6.726_577_092_700_870_085_3e4,
        3.343_057_558_358_812_810_5e4,
        2.509_080_928_730_122_672_7e3,
    ],
    [
        1.0,
        4.231_333_070_160_091_125_2e1,
        6.871_870_074_920_579_083e2,
        5.394_196_021_424_751_107_7e3,
        2.121_379_430_158_659_586_7e4,
        3.930_789_580_009_271_061e4,
        2.872_908_573_572_194_267_4e4,
        5.226_495_278_852_854_561e3,
    ],
);

#[expect(clippy::excessive_precision, reason = "the digits are as published")]
const NEAR_TAIL_COEFFICIENTS: RationalCoefficients = pair_coefficients(
    [
        1.423_437_110_749_683_577_34,
        4.630_337_846_156_545_295_9,
        5.769_497_221_460_691_405_5,
        3.647_848_324_763_204_605_04,
        1.270_458_252_452_368_382_58,
        2.417_807_251_774_506_117_7e-1,
        2.272_384_498_926_918_458_33e-2,
        7.745_450_142_783_414_076_4e-4,
    ],
    [
        1.0,
        2.053_191_626_637_758_821_87,
        1.676_384_830_183_803_849_4,
        6.897_673_349_851_000_045_5e-1,
        1.481_039_764_274_800_745_9e-1,
        1.519_866_656_361_645_719_66e-2,
        5.475_938_084_995_344_946e-4,
        1.050_750_071_644_416_843_24e-9,
    ],
);

#[expect(clippy::excessive_precision, reason = "the digits are as published")]
const FAR_TAIL_COEFFICIENTS: RationalCoefficients = pair_coefficients(
    [
        6.657_904_643_501_103_777_2,
        5.463_784_911_164_114_369_9,
        1.784_826_539_917_291_335_8,
        2.965_605_718_285_048_912_3e-1,
        2.653_218_952_657_612_309_3e-2,
        1.242_660_947_388_078_438_6e-3,
        2.711_555_568_743_487_578_15e-5,
        2.010_334_399_292_288_132_65e-7,
    ],
    [
        1.0,
        5.998_322_065_558_879_376_9e-1,
        1.369_298_809_227_358_053_1e-1,
        1.487_536_129_085_061_485_25e-2,
        7.868_691_311_456_132_591e-4,
        1.846_318_317_510_054_681_8e-5,
        1.421_511_758_316_445_888_7e-7,
        2.044_263_103_389_939_785_64e-15,
    ],
);

/// Evaluates a rational function with Estrin's scheme, which allows instruction-level parallelism.
#[inline]
fn evaluate_rational_function(x: f64, coefficients: &RationalCoefficients) -> f64 {
    let (x2, x4) = (x * x, (x * x) * (x * x));
    let sum = |low: [f64; 2], high: [f64; 2], x: f64| [low[0] + high[0] * x, low[1] + high[1] * x];
    let [a, b, c, d, e, f, g, h] = *coefficients;
    let lower = sum(sum(a, b, x), sum(c, d, x), x2);
    let upper = sum(sum(e, f, x), sum(g, h, x), x2);
    let [numerator, denominator] = sum(lower, upper, x4);
    numerator / denominator
}

/// The amount that Philox adds to its key in each round: 2^64 divided by the golden ratio.
const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;

/// The fractional part of the square root of 3, times 2^64. It serves as a second mixing constant that is unrelated to
/// `GOLDEN_RATIO`.
const SQRT_3_FRACTION_BITS: u64 = 0xbb67_ae85_84ca_a73b;

/// Computes Philox2x64 with `ROUNDS` rounds. For a given key, different counters always give different results.
#[inline]
const fn philox2x64<const ROUNDS: u32>(counter: [u64; 2], key: u64) -> [u64; 2] {
    let [mut left, mut right] = counter;
    let mut key = key;
    let mut round = 0;
    while round < ROUNDS {
        let (high, low) = wide_product(left, 0xd2b7_4407_b1ce_6e93);
        (left, right) = (high ^ key ^ right, low);
        key = key.wrapping_add(GOLDEN_RATIO);
        round += 1;
    }
    [left, right]
}

/// Returns the high and low halves of the 128-bit product.
#[inline]
const fn wide_product(a: u64, b: u64) -> (u64, u64) {
    let product = a as u128 * b as u128;
    ((product >> 64) as u64, product as u64)
}

/// Applies the SplitMix64 finalizer (Stafford's variant 13). The function is a bijection, and each input bit affects
/// every output bit.
const fn split_mix_finalize(mut x: u64) -> u64 {
    x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The counters, keys and results are from Random123's file `kat_vectors`, for 7 and for 10 rounds.
    #[test]
    fn philox_matches_published_vectors() {
        const PI: [u64; 3] = [0x243f_6a88_85a3_08d3, 0x1319_8a2e_0370_7344, 0xa409_3822_299f_31d0];
        let seven = philox2x64::<7>;
        assert_eq!(seven([0, 0], 0), [0xb41d_a69f_bfef_c666, 0x511e_9ce1_a553_4056]);
        assert_eq!(seven([!0, !0], !0), [0xa469_6cc0_4462_015d, 0x7247_82da_e171_69e9]);
        assert_eq!(seven([PI[0], PI[1]], PI[2]), [0x98ed_1534_392b_f372, 0x6752_8b15_6888_2fd5]);
        let ten = philox2x64::<10>;
        assert_eq!(ten([0, 0], 0), [0xca00_a045_9843_d731, 0x66c2_4222_c9a8_45b5]);
        assert_eq!(ten([!0, !0], !0), [0x65b0_21d6_0cd8_310f, 0x4d02_f322_2f86_df20]);
        assert_eq!(ten([PI[0], PI[1]], PI[2]), [0x0a5e_742c_2997_341c, 0xb0f8_83d3_8000_de5d]);
    }

    #[test]
    fn draw_consumes_consecutive_philox_blocks() {
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("a"), 5, 9);
        let key = draw.key;
        let [w0, w1] = philox2x64::<7>([5, 9], key);
        let [w2, _] = philox2x64::<7>([5, 9], key.wrapping_add(SQRT_3_FRACTION_BITS));
        assert_eq!([draw.next_u64(), draw.next_u64(), draw.next_u64()], [w0, w1, w2]);
    }

    #[test]
    fn normal_quantile_inverts_the_cdf() {
        for i in 1..400 {
            let x = -8.0 + 0.04 * f64::from(i);
            let p = 0.5 * libm::erfc(-x / std::f64::consts::SQRT_2);
            if x < 3.0 {
                let error = (standard_normal_quantile(p) - x).abs();
                assert!(error < 1e-13 * (1.0 + x.abs()) / p.min(1.0 - p).clamp(1e-3, 0.1), "{x}: {error:e}");
            }
        }
        assert_eq!(standard_normal_quantile(0.5), 0.0);
        assert_eq!(standard_normal_quantile(0.0), f64::NEG_INFINITY);
        assert_eq!(standard_normal_quantile(1.0), f64::INFINITY);
    }
}
