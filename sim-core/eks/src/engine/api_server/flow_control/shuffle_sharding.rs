//! Shuffle sharding: each flow is assigned a small subset of the queues (its *hand*, dealt from the *deck* of all
//! queues), so that two flows rarely share all their queues.

/// The queues that shuffle sharding has assigned to a flow, in the order in which they were picked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hand {
    cards: [u16; Hand::MOST],
    size: usize,
}

impl Hand {
    /// The maximum number of queues that can be assigned to one flow.
    pub(crate) const MOST: usize = 16;

    /// Returns the indices of the queues in the hand.
    pub fn cards(&self) -> &[u16] {
        &self.cards[..self.size]
    }
}

/// Returns the number of queues to assign to each flow: `size`, limited by the total number of queues (`deck`) and by
/// [`Hand::MOST`].
pub(super) fn effective_hand_size(deck: u64, size: u64) -> usize {
    size.min(deck).min(Hand::MOST as u64) as usize
}

/// Picks `size` distinct queues, at most `Hand::MOST`, out of `deck` queues for the flow with this `hash`.
///
/// The hash is read as a mixed-radix number with one digit per picked queue, so all selections are equally likely. For
/// the same hash, the result for a smaller `size` is a prefix of the result for a larger one.
pub fn deal(mut hash: u64, deck: u64, size: u64) -> Hand {
    let size = effective_hand_size(deck, size);
    let mut cards = [0; Hand::MOST];
    let mut sorted = [0; Hand::MOST];
    for (dealt, dealt_card) in cards.iter_mut().take(size).enumerate() {
        let remaining = deck - dealt as u64;
        let mut card = (hash % remaining) as u16;
        hash /= remaining;
        // `card` counts only the queues that are left. Skip those that are already dealt.
        let mut position = 0;
        while position < dealt && sorted[position] <= card {
            card += 1;
            position += 1;
        }
        for later in (position..dealt).rev() {
            sorted[later + 1] = sorted[later];
        }
        sorted[position] = card;
        *dealt_card = card;
    }
    Hand { cards, size }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_hands_are_equally_likely() {
        let mut seen = [[[0; 5]; 5]; 5];
        for hash in 0..600 {
            let hand = deal(hash, 5, 3);
            let [a, b, c] = [0, 1, 2].map(|card| hand.cards()[card] as usize);
            seen[a][b][c] += 1;
        }
        let counts: Vec<u32> = seen.iter().flatten().flatten().copied().filter(|count| *count > 0).collect();
        assert_eq!(counts, [10; 60], "60 ordered hands, ten hashes each");
    }

    #[test]
    fn smaller_hand_is_a_prefix_of_a_larger_one() {
        let hash = 0x9e37_79b9_7f4a_7c15;
        let whole = deal(hash, 64, 6);
        assert!((0..=6).all(|size| deal(hash, 64, size).cards() == &whole.cards()[..size as usize]));
    }
}
