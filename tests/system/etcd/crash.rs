//! Repeatedly kills one, two or all three `kubedrill etcd` members at random times under load. No
//! acknowledged write may be lost, the members must converge, and every database must pass upstream's
//! `etcdutl`.
//!
//! Single-member crashes are tested in the server crate. For a longer run:
//! `KUBEDRILL_CRASH_KILLS=500 cargo test --test system etcd::crash`. The timing derives from
//! `KUBEDRILL_CRASH_SEED`, which a failure prints.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use serde_json::Value;
use testkit::wait_until;

use crate::support::etcd::{Cluster, Plan};
use crate::support::load::{expect_all, write};
use crate::support::side::Side;
use crate::support::{peer, run};

const MEMBERS: usize = 3;
const WRITERS: usize = 3;
/// The default number of kills.
const KILLS: usize = 20;
/// How many writes are acknowledged between two rounds, at least.
const WRITES: usize = 20;

/// Frequent snapshots and fast elections.
const FLAGS: &[&str] = &[
    "--snapshot-count=100",
    "--experimental-snapshot-catchup-entries=20",
    "--heartbeat-interval=20",
    "--election-timeout=200",
];

fn setting(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

/// Numbers that follow from a seed (xorshift).
struct Rng(u64);

impl Rng {
    fn below(&mut self, end: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % end
    }
}

/// Whom a round kills: mostly one, sometimes the leader, two, or all at once.
fn victims(cluster: &Cluster, rng: &mut Rng) -> Vec<usize> {
    let first = rng.below(MEMBERS as u64) as usize;
    match rng.below(8) {
        0 => (0..MEMBERS).collect(),
        1 => (0..MEMBERS).filter(|at| *at != first).collect(),
        2..=4 => vec![cluster.leader()],
        _ => vec![first],
    }
}

/// Kills until it was done often enough.
fn kill_at_random(cluster: &mut Cluster, wanted: usize, rng: &mut Rng, count: &AtomicUsize) {
    let mut killed = 0;
    while killed < wanted {
        // In the midst of writes, not between them.
        let wanted = count.load(Ordering::SeqCst) + WRITES;
        wait_until("more writes", || count.load(Ordering::SeqCst) >= wanted);
        let victims = victims(cluster, rng);
        thread::sleep(Duration::from_millis(rng.below(60)));
        for at in &victims {
            cluster.kill(*at);
            killed += 1;
        }
        // Some restart at once, before the others have noticed.
        thread::sleep(Duration::from_millis(rng.below(3) * 200));
        for at in victims {
            cluster.run(at);
            // And some die while they start.
            if rng.below(6) == 0 {
                thread::sleep(Duration::from_millis(rng.below(150)));
                cluster.kill(at);
                killed += 1;
                cluster.run(at);
            }
        }
    }
}

#[test]
fn members_killed_under_load_lose_nothing() {
    let wanted = setting("KUBEDRILL_CRASH_KILLS").map_or(KILLS, |kills| kills as usize);
    let seed = setting("KUBEDRILL_CRASH_SEED").unwrap_or_else(|| {
        // Process ids differ from run to run; xorshift must not begin with 0.
        u64::from(std::process::id()) << 8 | 1
    });
    eprintln!("KUBEDRILL_CRASH_SEED={seed}");
    let mut rng = Rng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
    let plan = Plan {
        flags: FLAGS,
        ..Plan::default()
    };
    let mut cluster = Cluster::start(&[Side::Ours; MEMBERS], &plan);
    let (stop, count) = (AtomicBool::new(false), AtomicUsize::new(0));
    let members: Vec<_> = (0..MEMBERS).map(|at| cluster.endpoint(at)).collect();
    let acknowledged: Vec<String> = thread::scope(|scope| {
        let writers: Vec<_> = (0..WRITERS)
            .map(|writer| {
                let (members, stop, count) = (&members, &stop, &count);
                scope.spawn(move || write(writer, members, stop, count, Duration::ZERO))
            })
            .collect();
        // Writers stop whatever happens here.
        let killing = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            kill_at_random(&mut cluster, wanted, &mut rng, &count);
        }));
        stop.store(true, Ordering::SeqCst);
        let written = writers
            .into_iter()
            .flat_map(|writer| writer.join().expect("a writer"))
            .collect();
        if let Err(panic) = killing {
            std::panic::resume_unwind(panic);
        }
        written
    });
    eprintln!("{} acknowledged writes", acknowledged.len());
    cluster.settle();
    cluster.expect_equal();
    for at in 0..MEMBERS {
        expect_all(&cluster, at, &acknowledged);
    }
    expect_sound_files(&mut cluster);
}

/// Our `etcdutl` accepts every member's database. In live mode, upstream's agrees with it.
fn expect_sound_files(cluster: &mut Cluster) {
    (0..MEMBERS).for_each(|at| cluster.kill(at));
    for at in 0..MEMBERS {
        let db = cluster.dir(at).join("member/snap/db").display().to_string();
        let look = ["snapshot", "status", db.as_str(), "--write-out=json"];
        let theirs = run(peer("3.5/etcdutl").args(look), "").expect(0);
        let ours = run(cluster.home.kubedrill(["etcdutl"]).args(look), "").expect(0);
        let (theirs, ours): (Value, Value) = (
            serde_json::from_str(&theirs.stdout).expect("JSON"),
            serde_json::from_str(&ours.stdout).expect("JSON"),
        );
        assert_eq!(ours, theirs, "m{at}");
    }
}
