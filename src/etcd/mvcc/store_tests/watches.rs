use std::sync::atomic::AtomicUsize;

use super::*;
use crate::{Error, Wake, WatchEvents, WatchStream};

#[derive(Default)]
struct Notifier(AtomicUsize);

impl Wake for Notifier {
    fn wake(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

fn watch(key: &str, end: &str, start_revision: i64) -> pb::WatchCreateRequest {
    pb::WatchCreateRequest {
        key: key.to_owned().into(),
        range_end: end.to_owned().into(),
        start_revision,
        ..Default::default()
    }
}

fn stream(bench: &Fixture) -> (WatchStream, Arc<Notifier>) {
    let notifier = Arc::new(Notifier::default());
    (bench.store.watch_stream(notifier.clone()), notifier)
}

/// Watch, revision and the events as text.
fn show(events: &[WatchEvents]) -> Vec<String> {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    events
        .iter()
        .map(|response| {
            let mut line = format!("{}@{}", response.watch_id, response.revision);
            if response.compact_revision != 0 {
                line += &format!(" compacted {}", response.compact_revision);
            }
            for event in &response.events {
                let kv = event.kv.as_ref().unwrap();
                let sign = if event.r#type == 0 { "=" } else { "-" };
                let (key, value) = (text(&kv.key), text(&kv.value));
                line += &format!(" {key}{sign}{value}:{}", kv.mod_revision);
                if let Some(before) = &event.prev_kv {
                    line += &format!("(was {})", text(&before.value));
                }
            }
            line
        })
        .collect()
}

fn drain(stream: &WatchStream) -> Vec<String> {
    let mut all = Vec::new();
    loop {
        let taken = stream.take(1000).unwrap();
        if taken.is_empty() {
            return all;
        }
        all.extend(show(&taken));
    }
}

#[test]
fn a_watch_sees_later_changes() {
    let bench = Fixture::new();
    bench.put("a", "0");
    let (stream, notifier) = stream(&bench);
    assert_eq!(stream.create(&watch("a", "", 0)).unwrap(), (0, 2));
    assert_eq!(stream.create(&watch("a", "c", 0)).unwrap(), (1, 2));
    bench.put("a", "1");
    bench.put("b", "1");
    bench.put("c", "1");
    bench.delete("a", "z");
    assert!(notifier.0.load(Ordering::Relaxed) > 0);
    assert_eq!(
        drain(&stream),
        [
            "0@3 a=1:3",
            "1@3 a=1:3",
            "1@4 b=1:4",
            "0@6 a-:6",
            "1@6 a-:6 b-:6"
        ]
    );
    assert!(stream.cancel(1));
    assert!(!stream.cancel(1));
    bench.put("b", "2");
    assert!(drain(&stream).is_empty());
}

#[test]
fn a_watch_from_the_past_catches_up_once() {
    let bench = Fixture::new();
    for n in 0..5 {
        bench.put("a", &n.to_string());
    }
    bench.delete("a", "");
    let (stream, notifier) = stream(&bench);
    stream.create(&watch("a", "", 5)).unwrap();
    assert!(notifier.0.load(Ordering::Relaxed) > 0, "it has something");
    bench.put("a", "x");
    assert_eq!(drain(&stream), ["0@8 a=3:5 a=4:6 a-:7 a=x:8"]);
    bench.put("a", "y");
    assert_eq!(drain(&stream), ["0@9 a=y:9"]);
}

#[test]
fn a_watch_in_the_future_waits() {
    let bench = Fixture::new();
    let (stream, _) = stream(&bench);
    stream.create(&watch("a", "", 4)).unwrap();
    for n in 2..6 {
        bench.put("a", &n.to_string());
    }
    assert_eq!(drain(&stream), ["0@4 a=4:4", "0@5 a=5:5"]);
}

#[test]
fn a_long_history_comes_in_parts_and_whole_transactions() {
    let bench = Fixture::new();
    for n in 0..1500 {
        let pair = |key: &str| op(Op::RequestPut(put(key, &n.to_string())));
        let txn = pb::TxnRequest {
            success: vec![pair("a"), pair("b")],
            ..Default::default()
        };
        bench.txn(txn).unwrap();
    }
    bench.store.commit().unwrap();
    let (stream, _) = stream(&bench);
    stream.create(&watch("a", "c", 2)).unwrap();
    let mut parts = Vec::new();
    loop {
        let taken = stream.take(1).unwrap();
        let Some(part) = taken.into_iter().next() else {
            break;
        };
        let revisions: Vec<i64> = part
            .events
            .iter()
            .map(|e| e.kv.as_ref().unwrap().mod_revision)
            .collect();
        assert_eq!(revisions.len() % 2, 0);
        parts.push(revisions);
    }
    assert_eq!(parts.len(), 2);
    let all: Vec<i64> = parts.concat();
    let expected: Vec<i64> = (2..1502).flat_map(|n| [n, n]).collect();
    assert_eq!(all, expected);
}

#[test]
fn a_slow_client_loses_no_events_and_blocks_no_one() {
    let bench = Fixture::new();
    let (slow, _) = stream(&bench);
    let (quick, _) = stream(&bench);
    slow.create(&watch("a", "", 0)).unwrap();
    quick.create(&watch("a", "", 0)).unwrap();
    let mut seen = 0;
    for n in 0..1000 {
        bench.put("a", &n.to_string());
        seen += drain(&quick).len();
        if n % 100 == 0 {
            bench.store.watch_sync_step().unwrap();
        }
    }
    assert_eq!(seen, 1000);
    let mut revisions = Vec::new();
    loop {
        let taken = slow.take(3).unwrap();
        if taken.is_empty() {
            break;
        }
        for part in taken {
            let of = |e: &wire::mvccpb::Event| e.kv.as_ref().unwrap().mod_revision;
            revisions.extend(part.events.iter().map(of));
        }
    }
    assert_eq!(revisions, (2..1002).collect::<Vec<i64>>());
}

#[test]
fn a_watch_of_compacted_history_is_cancelled() {
    let bench = Fixture::new();
    for n in 0..5 {
        bench.put("a", &n.to_string());
    }
    bench.compact_all(4);
    let (stream, _) = stream(&bench);
    stream.create(&watch("a", "", 3)).unwrap();
    stream.create(&watch("a", "", 4)).unwrap();
    assert_eq!(drain(&stream), ["0@0 compacted 4", "1@6 a=2:4 a=3:5 a=4:6"]);
    assert!(!stream.cancel(0), "it is gone");
}

#[test]
fn filters_and_prev_kv() {
    let bench = Fixture::new();
    let (stream, _) = stream(&bench);
    let with_filter = |filter: pb::watch_create_request::FilterType| pb::WatchCreateRequest {
        filters: vec![filter.into()],
        prev_kv: true,
        ..watch("a", "", 0)
    };
    use pb::watch_create_request::FilterType;
    stream.create(&with_filter(FilterType::Noput)).unwrap();
    stream.create(&with_filter(FilterType::Nodelete)).unwrap();
    bench.put("a", "1");
    bench.put("a", "2");
    bench.delete("a", "");
    assert_eq!(
        drain(&stream),
        ["1@2 a=1:2", "1@3 a=2:3(was 1)", "0@4 a-:4(was 2)"]
    );
}

#[test]
fn only_synced_watches_get_progress() {
    let bench = Fixture::new();
    bench.put("a", "1");
    let (stream, _) = stream(&bench);
    assert!(stream.progress_all());
    assert!(drain(&stream).is_empty());
    stream.create(&watch("a", "", 2)).unwrap();
    assert!(!stream.progress_all());
    stream.progress(0);
    assert_eq!(drain(&stream), ["0@2 a=1:2"]);
    stream.progress(0);
    assert!(stream.progress_all());
    assert_eq!(drain(&stream), ["0@2", "-1@2"]);
}

#[test]
fn ids_and_ranges_are_checked() {
    let bench = Fixture::new();
    let (stream, _) = stream(&bench);
    let own = pb::WatchCreateRequest {
        watch_id: 1,
        ..watch("a", "", 0)
    };
    assert_eq!(stream.create(&own).unwrap().0, 1);
    assert!(matches!(stream.create(&own), Err(Error::WatchIdExists)));
    assert_eq!(stream.create(&watch("a", "", 0)).unwrap().0, 0);
    assert_eq!(stream.create(&watch("a", "", 0)).unwrap().0, 2);
    let empty = stream.create(&watch("b", "a", 0));
    assert!(matches!(empty, Err(Error::WatchRangeEmpty)));
    // No key and no end: everything.
    assert_eq!(stream.create(&watch("", "\0", 0)).unwrap().0, 3);
    bench.put("zzz", "1");
    assert_eq!(drain(&stream), ["3@2 zzz=1:2"]);
}

#[test]
fn a_swapped_state_does_not_disturb_watches() {
    let source = Fixture::new();
    for n in 0..10 {
        source.put("a", &n.to_string());
    }
    source.store.commit().unwrap();
    let bench = Fixture::new();
    bench.put("a", "0");
    let (stream, _) = stream(&bench);
    stream.create(&watch("a", "", 0)).unwrap();
    let copy = bench.dir.path().join("incoming");
    let mut file = std::fs::File::create(&copy).unwrap();
    let snapshot = source.store.snapshot().unwrap();
    snapshot.write_to(&mut file).unwrap();
    bench.store.restore_from(&|| Ok(open_db(&copy))).unwrap();
    assert_eq!(bench.store.revision(), 11);
    assert_eq!(bench.hash_kv(), source.hash_kv());
    let seen = drain(&stream).concat();
    assert!(seen.contains("a=1:3") && seen.contains("a=9:11"), "{seen}");
}

#[test]
fn watches_of_the_same_keys_share_one_encoding() {
    let bench = Fixture::new();
    bench.put("a", "1");
    bench.put("b", "1");
    let (stream, _) = stream(&bench);
    for end in ["c", "c", ""] {
        stream.create(&watch("a", end, 0)).unwrap();
    }
    bench.delete("a", "z");
    let taken = stream.take_shared(9).unwrap();
    assert!(std::ptr::eq(
        taken[0].events.encoded(),
        taken[1].events.encoded()
    ));
    for (at, count) in [(0, 2), (2, 1)] {
        let response = pb::WatchResponse {
            events: taken[0].events[..count].to_vec(),
            ..Default::default()
        };
        assert_eq!(
            taken[at].events.encoded(),
            prost::Message::encode_to_vec(&response)
        );
    }
}

#[test]
fn a_resumed_compaction_keeps_the_deletions_of_its_revision() {
    let bench = Fixture::with(Config {
        compaction_batch: 1,
        ..Config::default()
    });
    bench.put("a", "0");
    bench.delete("a", "");
    bench.compact(3).unwrap();
    // The index, then the put.
    assert!(bench.store.compact_step().unwrap() && bench.store.compact_step().unwrap());
    let bench = bench.reopen();
    while bench.store.compact_step().unwrap() {}
    let (stream, _) = stream(&bench);
    stream.create(&watch("a", "", 3)).unwrap();
    assert_eq!(drain(&stream), ["0@3 a-:3"]);
}

#[test]
fn a_snapshot_does_not_cancel_an_idle_watch() {
    let (source, bench) = (Fixture::new(), Fixture::new());
    let (stream, _) = stream(&bench);
    stream.create(&watch("idle", "", 0)).unwrap();
    for member in [&source, &bench] {
        member.put("a", "0");
        member.put("a", "1");
        member.compact_all(3);
    }
    let db = source.store.db.read().clone();
    bench.store.restore_from(&|| Ok(db.clone())).unwrap();
    assert!(drain(&stream).is_empty());
}
