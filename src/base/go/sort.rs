//! Sorting that accepts an inconsistent order, as Go's does. Rust's own may panic on one, and the
//! "natural" orders of go-yaml and kubectl have cycles: `a2` < `a10` < `a1b` < `a2`.

use std::cmp::Ordering;

/// A merge sort, which keeps equal items in their order.
pub fn stable<T>(mut items: Vec<T>, compare: &dyn Fn(&T, &T) -> Ordering) -> Vec<T> {
    if items.is_sorted_by(|a, b| compare(a, b).is_le()) {
        return items;
    }
    let mut sorted = Vec::with_capacity(items.len());
    let second_half = items.split_off(items.len() / 2);
    let mut second_half = stable(second_half, compare).into_iter().peekable();
    for item in stable(items, compare) {
        while let Some(smaller) = second_half.next_if(|other| compare(other, &item).is_lt()) {
            sorted.push(smaller);
        }
        sorted.push(item);
    }
    sorted.extend(second_half);
    sorted
}
