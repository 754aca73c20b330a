//! Sets of completion indexes, written as `1,3-5`.

/// Inclusive ranges in ascending order, which don't touch.
#[derive(Clone, Default)]
pub(crate) struct Indexes(Vec<(i64, i64)>);

impl Indexes {
    /// Keeps only the indexes below `completions`, which can shrink.
    pub(crate) fn parse(text: &str, completions: i64) -> Self {
        let mut indexes = Self::default();
        for part in text.split(',') {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            if let (Ok(first), Ok(last)) = (first.parse::<i64>(), last.parse::<i64>())
                && first < completions
            {
                indexes.insert_range(first, last.clamp(first, completions - 1));
            }
        }
        indexes
    }

    pub(crate) fn insert(&mut self, index: i64) {
        self.insert_range(index, index);
    }

    pub(crate) fn extend(&mut self, other: &Self) {
        for &(first, last) in &other.0 {
            self.insert_range(first, last);
        }
    }

    fn insert_range(&mut self, first: i64, last: i64) {
        let start = self.0.partition_point(|range| range.1 + 1 < first);
        let end = self.0.partition_point(|range| range.0 <= last + 1);
        let touching = self.0.drain(start..end);
        let merged = touching.fold((first, last), |a, b| (a.0.min(b.0), a.1.max(b.1)));
        self.0.insert(start, merged);
    }

    pub(crate) fn contains(&self, index: i64) -> bool {
        let next = self.0.get(self.0.partition_point(|range| range.1 < index));
        next.is_some_and(|range| range.0 <= index)
    }

    pub(crate) fn count(&self) -> i64 {
        self.0.iter().map(|(first, last)| last - first + 1).sum()
    }

    /// How many indexes are in both sets.
    pub(crate) fn overlap(&self, other: &Self) -> i64 {
        let mut union = self.clone();
        union.extend(other);
        self.count() + other.count() - union.count()
    }

    /// The indexes below `completions` that are not in the set, in ascending order.
    pub(crate) fn missing(&self, completions: i64) -> impl Iterator<Item = i64> {
        let starts = [0]
            .into_iter()
            .chain(self.0.iter().map(|range| range.1 + 1));
        let ends = self.0.iter().map(|range| range.0).chain([completions]);
        starts.zip(ends).flat_map(|(start, end)| start..end)
    }

    pub(crate) fn text(&self) -> String {
        let parts = self.0.iter().map(|(first, last)| match last - first {
            0 => first.to_string(),
            1 => format!("{first},{last}"),
            _ => format!("{first}-{last}"),
        });
        parts.collect::<Vec<_>>().join(",")
    }
}
