//! Values that were computed from a model, kept so that its runs and related models need not compute them again.
//!
//! What depends only on the cluster is computed once: the resolved NodePools, node classes and pod templates. The
//! models of one input share a `Memo` of those values. Each value holds its input and is compared with the model before
//! use, so results do not depend on the cache. Workloads and faults are resolved again for each incident, because a
//! fault changes the run's duration, and with it the Jobs of CronJobs and the synthetic requests.

use std::any::Any;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The number of values of one type that are kept. A study works on a base model and a few variations at a time.
const VALUES_PER_TYPE_MAX: usize = 4;

type Value = Arc<dyn Any + Send + Sync>;

/// A cache that clones share. It is not part of its owner's value, so all caches are equal.
///
/// Callers can change a model's public fields at any time. So each cached value holds the input that it was computed
/// from, and is compared with the current input before every use.
#[derive(Clone, Default)]
pub struct Memo(Arc<Shared>);

#[derive(Default)]
struct Shared {
    /// The values, with the most recently used one last.
    values: Mutex<Vec<Value>>,
    /// Held while a value is computed, so that threads that start together compute it only once.
    computing: Mutex<()>,
}

impl Memo {
    /// Returns a cached value for which `is_current` holds, or else computes one and caches it. `compute` receives the
    /// other cached values, whose parts it may reuse. It must not use this cache itself.
    pub fn get_or_compute<T: Any + Send + Sync>(
        &self,
        is_current: impl Fn(&T) -> bool,
        compute: impl FnOnce(&[Arc<T>]) -> T,
    ) -> Arc<T> {
        let known = self.values_of_type::<T>();
        let value = known.iter().find(|value| is_current(value)).cloned();
        if let Some(value) = value {
            self.keep(&value);
            return value;
        }
        let _computing = lock(&self.0.computing);
        let all = self.values_of_type::<T>();
        let mut added = all.iter().filter(|value| !known.iter().any(|known| Arc::ptr_eq(known, value)));
        let value = added.find(|value| is_current(value)).cloned().unwrap_or_else(|| Arc::new(compute(&all)));
        self.keep(&value);
        value
    }

    /// Returns the cached values of one type, with the most recently used one first.
    fn values_of_type<T: Any + Send + Sync>(&self) -> Vec<Arc<T>> {
        lock(&self.0.values).iter().rev().filter_map(|value| Arc::clone(value).downcast().ok()).collect()
    }

    /// Makes `value` the most recently used one, and drops the least recently used one if there are too many.
    fn keep<T: Any + Send + Sync>(&self, value: &Arc<T>) {
        let (value, mut values) = (Arc::clone(value) as Value, lock(&self.0.values));
        values.retain(|other| !Arc::ptr_eq(other, &value));
        values.push(value);
        if values.iter().filter(|value| value.is::<T>()).count() > VALUES_PER_TYPE_MAX {
            let oldest = values.iter().position(|value| value.is::<T>()).expect("there are values of this type");
            values.remove(oldest);
        }
    }
}

/// A panic cannot leave a cached value half written, so a poisoned lock is safe to use.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl PartialEq for Memo {
    fn eq(&self, _: &Memo) -> bool {
        true
    }
}

impl fmt::Debug for Memo {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Memo")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether the value for `input` had to be computed.
    fn is_computed(memo: &Memo, input: u32) -> bool {
        let mut is_computed = false;
        let value = memo.get_or_compute(
            |known: &u32| *known == input,
            |_| {
                is_computed = true;
                input
            },
        );
        assert_eq!(*value, input);
        is_computed
    }

    #[test]
    fn clones_share_their_values() {
        let memo = Memo::default();
        let clone = memo.clone();
        assert_eq!([is_computed(&memo, 1), is_computed(&clone, 1), is_computed(&clone, 2)], [true, false, true]);
    }

    #[test]
    fn least_recently_used_value_of_a_type_is_dropped() {
        let memo = Memo::default();
        let text = memo.get_or_compute(|_: &String| true, |_| "kept".to_owned());
        assert_eq!([1, 2, 3, 4, 1, 5].map(|input| is_computed(&memo, input)), [true, true, true, true, false, true]);
        assert_eq!([1, 2].map(|input| is_computed(&memo, input)), [false, true]);
        assert!(Arc::ptr_eq(&text, &memo.get_or_compute(|_: &String| true, |_| String::new())));
    }
}
