//! A FIFO queue with a capacity limit.

use std::collections::VecDeque;

use super::Flow;

/// A FIFO queue that rejects arrivals when it is full.
#[derive(Clone, Debug, PartialEq)]
pub struct BoundedQueue<T> {
    waiting: VecDeque<T>,
    capacity: usize,
    flow: Flow,
}

impl<T> BoundedQueue<T> {
    /// Creates an empty queue for up to `capacity` customers. `usize::MAX` makes it unbounded.
    #[must_use]
    pub(crate) fn new(capacity: usize) -> Self {
        Self { waiting: VecDeque::new(), capacity, flow: Flow::default() }
    }

    /// Appends `customer` to the queue.
    ///
    /// # Errors
    /// Returns `customer` if the queue is full.
    #[inline]
    pub(crate) fn push(&mut self, customer: T) -> Result<(), T> {
        self.flow.arrived += 1;
        if self.waiting.len() < self.capacity {
            self.waiting.push_back(customer);
            Ok(())
        } else {
            self.flow.refused += 1;
            Err(customer)
        }
    }

    /// Removes and returns the first customer.
    #[inline]
    pub(crate) fn pop(&mut self) -> Option<T> {
        let first = self.waiting.pop_front()?;
        self.flow.left += 1;
        Some(first)
    }

    /// Removes `customer` from any position in linear time. Returns false if it is not in the queue.
    pub(crate) fn withdraw(&mut self, customer: &T) -> bool
    where
        T: PartialEq,
    {
        let index = self.waiting.iter().position(|waiting| waiting == customer);
        let found = index.and_then(|index| self.waiting.remove(index)).is_some();
        self.flow.withdrawn += u64::from(found);
        found
    }

    /// Returns the number of waiting customers.
    #[inline]
    #[must_use]
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Returns the arrival and departure counts.
    #[must_use]
    #[cfg(test)]
    pub(crate) fn flow(&self) -> Flow {
        self.flow
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queue_is_fifo_and_rejects_when_full() {
        let mut queue = BoundedQueue::new(2);
        assert_eq!([queue.push('a'), queue.push('b'), queue.push('c')], [Ok(()), Ok(()), Err('c')]);
        assert_eq!((queue.pop(), queue.push('d')), (Some('a'), Ok(())));
        assert!(queue.withdraw(&'b') && !queue.withdraw(&'a'));
        assert_eq!((queue.pop(), queue.pop()), (Some('d'), None));
        assert_eq!(queue.flow(), Flow { arrived: 4, left: 2, refused: 1, withdrawn: 1 });
        assert_eq!(queue.flow().inside(), queue.len() as u64);
    }
}
