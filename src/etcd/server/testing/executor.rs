//! A single-threaded executor in virtual time. Every choice it makes comes from one seed.
//!
//! A woken task runs after a random delay, so each seed interleaves tasks differently. Tasks belong
//! to processes, which can be killed or paused and have their own clock and file system.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    fmt,
    ops::Range,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    pin::Pin,
    rc::Rc,
    sync::{Arc, LazyLock},
    task::{Context, Poll, Wake, Waker},
    time::{Duration, Instant},
};

use tokio::sync::oneshot;

/// Virtual time.
pub(crate) type Micros = u64;
/// A process ID, never reused within a run.
pub(crate) type Pid = usize;

pub(crate) const MS: Micros = 1000;
/// The process of the clients and the network, which no fault touches.
pub(crate) const OUTSIDE: Pid = 0;
/// A run that takes more polls than this is spinning.
const MAX_POLLS: u64 = 2_000_000;

/// Virtual time 0. Only differences from it matter.
pub(crate) static EPOCH: LazyLock<Instant> = LazyLock::new(Instant::now);

thread_local! {
    static EXECUTOR: RefCell<Executor> = RefCell::default();
    static ACTIVE: Cell<bool> = const { Cell::new(false) };
    static TRACING: Cell<bool> = const { Cell::new(false) };
    static RANDOM: Cell<u64> = const { Cell::new(0) };
}

/// The result of a run.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Report {
    /// The message of the first panic, in a checker or in a member.
    pub(crate) failure: Option<String>,
    /// How often each fault and state was [`reached`].
    pub(crate) counters: BTreeMap<&'static str, u64>,
    /// A hash of which task ran when, and of everything passed to [`digest`].
    pub(crate) digest: u64,
}

#[derive(Default)]
struct Executor {
    now: Micros,
    current: Pid,
    processes: Vec<Process>,
    tasks: Vec<Task>,
    woken: Vec<usize>,
    /// By time, then in order of insertion.
    agenda: BTreeMap<u64, Step>,
    steps: u64,
    report: Report,
}

enum Step {
    Poll(usize),
    Wake(Waker),
}

#[derive(Default)]
struct Process {
    name: String,
    file_system: Option<Rc<dyn vfs::FileSystem>>,
    killed: bool,
    paused_until: Micros,
    clock_ahead: Micros,
}

struct Task {
    pid: Pid,
    /// `None` while it runs and after it has ended.
    future: Option<Pin<Box<dyn Future<Output = ()>>>>,
    waker: Waker,
    is_thread: bool,
    scheduled: bool,
    stalled_until: Micros,
}

struct TaskWaker(usize);

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        with(|executor| executor.woken.push(self.0));
    }
}

fn with<T>(work: impl FnOnce(&mut Executor) -> T) -> T {
    EXECUTOR.with_borrow_mut(work)
}

impl Executor {
    const STEP_BITS: u32 = 24;

    fn schedule(&mut self, at: Micros, step: Step) {
        self.steps += 1;
        self.agenda.insert(at << Self::STEP_BITS | self.steps, step);
    }

    /// Advances time to the next step.
    fn next(&mut self) -> Option<Step> {
        // tokio's `watch` channels and hash maps wake tasks in an order that no seed controls.
        self.woken.sort_unstable();
        while let Some(id) = self.woken.pop() {
            let task = &mut self.tasks[id];
            if task.future.is_some() && !std::mem::replace(&mut task.scheduled, true) {
                let delay = if task.is_thread {
                    thread_delay()
                } else {
                    random(1..100)
                };
                self.schedule(self.now + delay, Step::Poll(id));
            }
        }
        loop {
            let (key, step) = self.agenda.pop_first()?;
            self.now = key >> Self::STEP_BITS;
            let Step::Poll(id) = step else {
                return Some(step);
            };
            let task = &self.tasks[id];
            let resume = task
                .stalled_until
                .max(self.processes[task.pid].paused_until);
            if resume <= self.now {
                return Some(step);
            }
            self.schedule(resume + random(0..100), step);
        }
    }

    fn enter(&mut self, pid: Pid) {
        self.current = pid;
        vfs::mount(self.processes[pid].file_system.clone());
    }
}

/// How long a thread takes to get to its work. It stands in for disk latency too.
pub(crate) fn thread_delay() -> Micros {
    random(1..if chance(2) { 40 * MS } else { 2 * MS })
}

/// Runs `main` until it returns or any task panics.
pub(crate) fn run(seed: u64, tracing: bool, main: impl Future<Output = ()> + 'static) -> Report {
    ACTIVE.set(true);
    TRACING.set(tracing);
    RANDOM.set(seed);
    with(|executor| executor.processes.push(Process::default()));
    spawn(OUTSIDE, main);
    let failure = run_main().err();
    (0..with(|executor| executor.processes.len())).for_each(kill);
    ACTIVE.set(false);
    Report {
        failure,
        ..EXECUTOR.take().report
    }
}

fn run_main() -> Result<(), String> {
    for _ in 0..MAX_POLLS {
        match with(Executor::next).ok_or("liveness: deadlock")? {
            Step::Wake(waker) => waker.wake(),
            Step::Poll(id) => {
                if poll(id)?.is_ready() && id == 0 {
                    return Ok(());
                }
            }
        }
    }
    Err("liveness: the run doesn't end".into())
}

fn poll(id: usize) -> Result<Poll<()>, String> {
    let (future, waker, now) = with(|executor| {
        executor.enter(executor.tasks[id].pid);
        let task = &mut executor.tasks[id];
        task.scheduled = false;
        (task.future.take(), task.waker.clone(), executor.now)
    });
    let Some(mut future) = future else {
        return Ok(Poll::Pending);
    };
    digest(now << 20 | id as u64);
    let mut context = Context::from_waker(&waker);
    match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(&mut context))) {
        Ok(Poll::Ready(())) => return Ok(Poll::Ready(())),
        Ok(Poll::Pending) => with(|executor| executor.tasks[id].future = Some(future)),
        Err(panic) if panic.is::<Hang>() => {}
        Err(panic) => {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or(panic.downcast_ref::<&str>().copied());
            return Err(text.unwrap_or("a panic").to_owned());
        }
    }
    Ok(Poll::Pending)
}

struct Hang;

/// Ends the calling task, like a system call that never returns.
pub(crate) fn hang() -> ! {
    resume_unwind(Box::new(Hang))
}

/// Whether the calling thread is running a simulation.
pub(crate) fn active() -> bool {
    ACTIVE.get()
}

pub(crate) fn tracing() -> bool {
    TRACING.get()
}

/// Prints a line if a single seed is being replayed.
pub(crate) fn trace(line: fmt::Arguments<'_>) {
    if tracing() {
        let name = with(|executor| executor.processes[executor.current].name.clone());
        println!("{:10.3} {name:2} {line}", now() as f64 / 1000.0);
    }
}

/// Counts a fault or a state.
pub(crate) fn reached(what: &'static str) {
    trace(format_args!("[{what}]"));
    with(|executor| *executor.report.counters.entry(what).or_default() += 1);
}

pub(crate) fn digest(value: u64) {
    with(|executor| executor.report.digest = mix(executor.report.digest ^ value));
}

/// The output function of SplitMix64.
fn mix(value: u64) -> u64 {
    let value = (value ^ value >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ value >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ value >> 31
}

pub(crate) fn random(range: Range<u64>) -> u64 {
    let state = RANDOM.get().wrapping_add(0x9e37_79b9_7f4a_7c15);
    RANDOM.set(state);
    range.start + mix(state) % (range.end - range.start)
}

pub(crate) fn chance(percent: u64) -> bool {
    random(0..100) < percent
}

pub(crate) fn pick<T: Clone>(items: &[T]) -> T {
    items[random(0..items.len() as u64) as usize].clone()
}

/// The true time.
pub(crate) fn now() -> Micros {
    with(|executor| executor.now)
}

/// The time on the calling process's monotonic clock.
pub(crate) fn local_now() -> Micros {
    with(|executor| executor.now + executor.processes[executor.current].clock_ahead)
}

pub(crate) fn instant() -> Instant {
    *EPOCH + Duration::from_micros(local_now())
}

/// Sleeps until the calling process's clock shows `deadline`.
pub(crate) fn sleep_until(deadline: Micros) -> impl Future<Output = ()> {
    let mut scheduled = None;
    std::future::poll_fn(move |context| {
        with(|executor| {
            let at = deadline.saturating_sub(executor.processes[executor.current].clock_ahead);
            if at <= executor.now {
                return Poll::Ready(());
            }
            if scheduled.replace(at) != Some(at) {
                executor.schedule(at, Step::Wake(context.waker().clone()));
            }
            Poll::Pending
        })
    })
}

pub(crate) fn sleep(duration: Micros) -> impl Future<Output = ()> {
    sleep_until(local_now() + duration)
}

pub(crate) fn current() -> Pid {
    with(|executor| executor.current)
}

pub(crate) fn new_process(name: String, file_system: Rc<dyn vfs::FileSystem>) -> Pid {
    with(|executor| {
        executor.processes.push(Process {
            name,
            file_system: Some(file_system),
            ..Process::default()
        });
        executor.processes.len() - 1
    })
}

pub(crate) fn spawn(pid: Pid, task: impl Future<Output = ()> + 'static) {
    add_task(pid, Box::pin(task), false);
}

pub(crate) fn spawn_thread(work: impl Future<Output = ()> + 'static) {
    add_task(current(), Box::pin(work), true);
}

/// Runs `work` in another process. The channel closes if that is killed.
pub(crate) fn call<T: 'static>(
    pid: Pid,
    work: impl Future<Output = T> + 'static,
) -> oneshot::Receiver<T> {
    let (sender, receiver) = oneshot::channel();
    spawn(pid, async { drop(sender.send(work.await)) });
    receiver
}

fn add_task(pid: Pid, future: Pin<Box<dyn Future<Output = ()>>>, is_thread: bool) {
    if with(|executor| executor.processes[pid].killed) {
        return;
    }
    with(|executor| {
        let id = executor.tasks.len();
        executor.woken.push(id);
        executor.tasks.push(Task {
            pid,
            future: Some(future),
            waker: Arc::new(TaskWaker(id)).into(),
            is_thread,
            scheduled: false,
            stalled_until: 0,
        });
    });
}

/// Drops all tasks of another process.
pub(crate) fn kill(pid: Pid) {
    let caller = current();
    let futures: Vec<_> = with(|executor| {
        executor.enter(pid);
        executor.processes[pid].killed = true;
        let tasks = executor.tasks.iter_mut().filter(|task| task.pid == pid);
        tasks.filter_map(|task| task.future.take()).collect()
    });
    drop(futures);
    with(|executor| executor.enter(caller));
}

/// Whether the caller is a destructor that a real crash wouldn't run.
pub(crate) fn is_dying() -> bool {
    std::thread::panicking() || with(|executor| executor.processes[executor.current].killed)
}

/// Stops a process for a while, like SIGSTOP. Its clock keeps running.
pub(crate) fn pause(pid: Pid, duration: Micros) {
    with(|executor| executor.processes[pid].paused_until = executor.now + duration);
}

/// Stops one of a process's threads for a while, like a slow disk.
pub(crate) fn stall(pid: Pid, duration: Micros) {
    with(|executor| {
        let tasks = executor.tasks.iter_mut();
        let threads = tasks.filter(|task| task.pid == pid && task.is_thread);
        if let Some(thread) = threads.max_by_key(|_| random(0..1000)) {
            thread.stalled_until = executor.now + duration;
        }
    });
}

/// Moves a process's monotonic clock forward, which fires its timers early.
pub(crate) fn jump(pid: Pid, ahead: Micros) {
    with(|executor| {
        executor.processes[pid].clock_ahead += ahead;
        let ids = (0..executor.tasks.len()).filter(|id| executor.tasks[*id].pid == pid);
        executor.woken.extend(ids);
    });
}
