use crate::Lock;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};
use std::{future::Future, pin::Pin, thread};

/// A revocation or a failover can end a hold before its lease.
const CHECK_EVERY: Duration = Duration::from_millis(100);

type Alarm = (Instant, u64);
type Alarms = Option<BTreeMap<Alarm, Waker>>; // None while no thread rings them

// The crate depends on no executor, so it has a timer of its own.
static ALARMS: Mutex<Alarms> = Mutex::new(None);
static CHANGED: Condvar = Condvar::new();
static ALARMS_SET: AtomicU64 = AtomicU64::new(0);

fn alarms() -> MutexGuard<'static, Alarms> {
    ALARMS.lock().unwrap_or_else(PoisonError::into_inner)
}

// Wakers are woken and dropped outside the mutex: either may drop a task, and with it a `Loss`.
fn take(alarm: Alarm) -> Option<Waker> {
    alarms().as_mut()?.remove(&alarm)
}

fn ring() {
    loop {
        let pending = alarms();
        let next = pending.iter().flat_map(BTreeMap::keys).next().copied();
        match next {
            None => drop(CHANGED.wait(pending)),
            Some((at, _)) if at > Instant::now() => {
                drop(CHANGED.wait_timeout(pending, at - Instant::now()));
            }
            Some(due) => {
                drop(pending);
                take(due).into_iter().for_each(Waker::wake);
            }
        }
    }
}

/// The future of [`Lock::lost`].
#[derive(Debug)]
#[must_use = "a future does nothing until it is polled"]
pub struct Loss<'a> {
    lock: &'a Lock,
    or_step_down: bool,
    alarm: Option<Alarm>,
}

impl<'a> Loss<'a> {
    pub(crate) fn new(lock: &'a Lock, or_step_down: bool) -> Self {
        Self {
            lock,
            or_step_down,
            alarm: None,
        }
    }
}

impl Future for Loss<'_> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        drop(self.alarm.take().and_then(take));
        if !self.lock.is_held() || (self.or_step_down && self.lock.should_step_down()) {
            return Poll::Ready(());
        }
        let at = Instant::now() + self.lock.remaining().min(CHECK_EVERY);
        let alarm = (at, ALARMS_SET.fetch_add(1, Ordering::Relaxed));
        let start = || {
            thread::spawn(ring);
            BTreeMap::new()
        };
        let waker = context.waker().clone();
        alarms().get_or_insert_with(start).insert(alarm, waker);
        CHANGED.notify_one();
        self.alarm = Some(alarm);
        Poll::Pending
    }
}

impl Drop for Loss<'_> {
    fn drop(&mut self) {
        drop(self.alarm.and_then(take));
    }
}
