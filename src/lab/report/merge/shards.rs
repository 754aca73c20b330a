//! Compares the manifests: which version was graded, and whether all shards are there.

use std::collections::{BTreeMap, BTreeSet};

use engine::class::{Manifest, Shard};

use super::{Results, difference};
use crate::problem::{Problem, ProblemKind};

/// A manifest with its path.
pub(super) type Found = (String, Manifest);

/// A manifest may claim any number of shards.
const MAX_MISSING_SHARDS: usize = 10_000;

/// The key with the greatest sum of votes. A tie is decided by the keys, not by their order.
pub(super) fn most_common<K: Ord>(votes: impl IntoIterator<Item = (K, usize)>) -> Option<K> {
    let mut sums = BTreeMap::new();
    for (key, count) in votes {
        *sums.entry(key).or_insert(0) += count;
    }
    let best = sums.into_iter().max_by_key(|(_, sum)| *sum);
    best.map(|(key, _)| key)
}

fn version(manifest: &Manifest) -> (&str, &str, &str, &str) {
    let assignment = &manifest.assignment;
    let kubedrill = &manifest.kubedrill_version;
    let values = &manifest.values_sha256;
    (&assignment.id, &assignment.sha256, kubedrill, values)
}

/// Splits the manifests into those of the version with the most results, and the others.
pub(super) fn by_version<'a>(
    manifests: &'a [Found],
    results: &Results,
    problems: &mut Vec<Problem>,
) -> (Vec<&'a Found>, Vec<&'a Found>) {
    let votes = manifests
        .iter()
        .map(|(_, manifest)| (version(manifest), matching_results(manifest, results)));
    let Some(chosen) = most_common(votes) else {
        let message = "there is no manifest, which is a file such as shard-1-of-1.json";
        problems.push(Problem::new(ProblemKind::MissingShard, message));
        return (Vec::new(), Vec::new());
    };
    let (current, others): (Vec<_>, Vec<_>) = manifests
        .iter()
        .partition(|(_, manifest)| version(manifest) == chosen);
    let words = |(id, sha256, kubedrill, _): (&str, &str, &str, &str)| {
        format!("{id} (sha256 {sha256:.12}, kubedrill {kubedrill})")
    };
    for (path, manifest) in &others {
        let (found, wanted) = (words(version(manifest)), words(chosen));
        let message = if found == wanted {
            format!("{path} was graded with another secret, --seed or --set than this report")
        } else {
            format!("{path} is for {found}, but this report is for {wanted}")
        };
        problems.push(Problem::new(ProblemKind::OtherVersion, message));
    }
    (current, others)
}

fn matching_results(manifest: &Manifest, results: &Results) -> usize {
    let mut count = 0;
    for student in &manifest.students {
        for lab in &student.labs {
            let key = (student.student.clone(), lab.lab.clone());
            let mut copies = results.get(&key).into_iter().flatten();
            let version = &manifest.kubedrill_version;
            count += usize::from(copies.any(|(_, one)| difference(one, lab, version).is_none()));
        }
    }
    count
}

/// Names the shards that are missing or of another class. Returns how many students are in no
/// manifest.
pub(super) fn check_class(manifests: &[Found], problems: &mut Vec<Problem>) -> usize {
    let votes = manifests.iter().map(|(_, manifest)| {
        let class = &manifest.class;
        ((class.size, &class.sha256), manifest.students.len())
    });
    let Some((size, sha256)) = most_common(votes) else {
        return 0;
    };
    let mut names = BTreeSet::new();
    let mut shards = BTreeMap::new();
    for (path, manifest) in manifests {
        let class = &manifest.class;
        if class.sha256 == *sha256 {
            names.extend(manifest.students.iter().map(|one| &one.student));
            shards.insert(manifest.shard, manifest.students.len());
        } else {
            let message = format!(
                "{path} is for a class of {} (sha256 {:.12}), but this report is for one of {size} \
                 (sha256 {sha256:.12})",
                class.size, class.sha256
            );
            problems.push(Problem::new(ProblemKind::OtherClass, message));
        }
    }
    // The class may have been graded more than once, in different numbers of shards.
    let unknown = size.saturating_sub(names.len());
    if unknown > 0 {
        let votes = shards.iter().map(|(shard, size)| (shard.count, *size));
        let count = most_common(votes).unwrap_or(1);
        // Shards beyond the size of the class are empty.
        let all = (1..=count.min(size)).map(|index| Shard { index, count });
        let missing = all.filter(|shard| !shards.contains_key(shard));
        let mut messages: Vec<_> = missing
            .take(MAX_MISSING_SHARDS)
            .map(|shard| format!("shard {shard}: {} was not found", shard.file_name()))
            .collect();
        if messages.is_empty() {
            messages.push(format!("the manifests lack {unknown} of {size} students"));
        }
        let problem = |message| Problem::new(ProblemKind::MissingShard, message);
        problems.extend(messages.into_iter().map(problem));
    }
    unknown
}
