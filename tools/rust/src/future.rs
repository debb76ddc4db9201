use crate::error::{check, last_refusal, note_refusal};
use crate::{sys, Client, Error, Lock, Mode, Result, Wait};
use std::os::raw::{c_int, c_void};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::{future::Future, pin::Pin};

#[derive(Debug, Default)]
struct State {
    outcome: Option<Result<Lock>>,
    refusal: String,
    waker: Option<Waker>,
}

/// Owned by the future and by the callback. The last one drops a grant that nobody has fetched.
#[derive(Debug)]
struct Shared {
    client: Client,
    state: Mutex<State>,
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for State {
    fn drop(&mut self) {
        if let Some(Ok(lock)) = self.outcome.take() {
            lock.decline();
        }
    }
}

/// Asks for a lock when first polled. Dropping it leaves the queue, and releases a late grant.
#[derive(Debug)]
#[must_use = "a future does nothing until it is polled"]
pub struct LockFuture {
    shared: Arc<Shared>,
    unsent: Option<(Vec<u8>, Mode, Wait)>,
    operation: u64, // 0: none is under way
}

unsafe extern "C" fn finish(user: *const c_void, _: u64, outcome: c_int, raw: *mut sys::Lock) {
    let shared = Arc::from_raw(user.cast::<Shared>());
    let waker = {
        let mut state = shared.state();
        state.outcome = Some(check(outcome).map(|()| Lock::new(&shared.client, raw)));
        state.refusal = last_refusal();
        state.waker.take()
    };
    drop(shared); // so that the task, not this thread, closes the session
    if let Some(waker) = waker {
        waker.wake();
    }
}

impl LockFuture {
    pub(crate) fn new(client: Client, name: Vec<u8>, mode: Mode, wait: Wait) -> Self {
        let state = Mutex::default();
        Self {
            shared: Arc::new(Shared { client, state }),
            unsent: Some((name, mode, wait)),
            operation: 0,
        }
    }

    fn send(&mut self, name: &[u8], options: &sys::LockOptions) {
        let user = Arc::into_raw(self.shared.clone()).cast();
        // SAFETY: `finish` takes `user` back once: the library calls it unless it returns 0.
        unsafe {
            self.operation = sys::driftlock_acquire_start(
                self.shared.client.raw(),
                name.as_ptr(),
                name.len(),
                options,
                finish,
                user,
            );
            if self.operation == 0 {
                finish(user, 0, sys::INVALID, std::ptr::null_mut());
            }
        }
    }
}

impl Future for LockFuture {
    type Output = Result<Lock>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.get_mut();
        if let Some((name, mode, wait)) = this.unsent.take() {
            let options = this.shared.client.options(mode, wait);
            this.send(&name, &options);
        }
        let mut state = this.shared.state();
        if let Some(outcome) = state.outcome.take() {
            this.operation = 0;
            if let Err(Error::Refused(_)) = outcome {
                note_refusal(state.refusal.clone());
            }
            return Poll::Ready(outcome);
        }
        state.waker = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Drop for LockFuture {
    fn drop(&mut self) {
        if self.operation != 0 {
            // SAFETY: the client is alive, and ignores an operation that is over.
            unsafe { sys::driftlock_acquire_cancel(self.shared.client.raw(), self.operation) }
        }
    }
}
