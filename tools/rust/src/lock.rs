use crate::{error::check, sys, Client, Error, Loss, Result};
use std::{
    mem,
    os::raw::c_int,
    ptr,
    time::{Duration, Instant},
};

/// How much of a lock is wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// No other holder.
    Exclusive,
    /// Beside other shared holders.
    Shared,
    /// Some permits of a semaphore.
    Semaphore {
        /// How many are wanted.
        permits: u16,
        /// How many there are; the same for all its users, except with [`Client::resizing`].
        size: u16,
    },
}

/// How long to wait for a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wait {
    /// Fail with [`Error::Busy`].
    No,
    /// Fail with [`Error::Timeout`] after this time.
    For(Duration),
    /// Fail with [`Error::Timeout`] at this instant. A past instant acts as [`Wait::No`].
    Until(Instant),
    /// As long as it takes.
    Forever,
}

pub(crate) fn nanoseconds(time: Duration) -> i64 {
    time.as_nanos().try_into().unwrap_or(i64::MAX)
}

impl Wait {
    pub(crate) fn nanoseconds(self) -> i64 {
        nanoseconds(match self {
            Self::No => Duration::ZERO,
            Self::For(time) => time,
            Self::Until(end) => end.saturating_duration_since(Instant::now()),
            Self::Forever => Duration::MAX,
        })
    }
}

impl Mode {
    pub(crate) fn number(self) -> c_int {
        match self {
            Self::Exclusive => 0,
            Self::Shared => 1,
            Self::Semaphore { .. } => 2,
        }
    }

    pub(crate) fn options(self, wait: Wait) -> sys::LockOptions {
        let (permits, permits_max) = match self {
            Self::Semaphore { permits, size } => (permits, size),
            _ => (0, 0),
        };
        sys::LockOptions {
            size: mem::size_of::<sys::LockOptions>(),
            mode: self.number(),
            wait_ns: wait.nanoseconds(),
            permits,
            permits_max,
            exclude_own: 1,
            ..Default::default()
        }
    }
}

/// A granted lock. Dropping it releases it in the background.
#[derive(Debug)]
#[must_use = "the lock is released when this is dropped"]
pub struct Lock {
    raw: *mut sys::Lock,
    _client: Client,
}

// SAFETY: any thread may release a lock, and the calls behind `&self` only read. For all calls
// below: `raw` is this value's alone, and `_client` outlives it.
unsafe impl Send for Lock {}
unsafe impl Sync for Lock {}

impl Lock {
    pub(crate) fn new(client: &Client, raw: *mut sys::Lock) -> Self {
        Self {
            raw,
            _client: client.clone(),
        }
    }

    pub(crate) fn raw(&self) -> *const sys::Lock {
        self.raw
    }

    /// Ends this value without a release.
    pub(crate) fn disown(mut self) {
        self.raw = ptr::null_mut();
    }

    /// Releases a grant that has not reached the program. Its least hold ends too.
    pub(crate) fn decline(mut self) {
        unsafe { sys::driftlock_decline(mem::replace(&mut self.raw, ptr::null_mut())) }
    }

    /// The fencing token, which rises with every grant. Pass it to the resource.
    pub fn token(&self) -> u64 {
        unsafe { sys::driftlock_token(self.raw) }
    }

    /// True until a grace before a node might grant the lock to another client. Once false, it is
    /// true again only if the lock is resumed.
    pub fn is_held(&self) -> bool {
        unsafe { sys::driftlock_still_held(self.raw) != 0 }
    }

    /// Blocks while the lock is suspended. Afterwards it is held, with the same token, unless the
    /// result is [`Error::Lost`] or [`Error::Timeout`].
    pub fn await_resume(&self, wait: Wait) -> Result<()> {
        check(unsafe { sys::driftlock_await_resume(self.raw, wait.nanoseconds()) })
    }

    /// How long the lock is sure to be held without another renewal.
    pub fn remaining(&self) -> Duration {
        Duration::from_nanos(unsafe { sys::driftlock_remaining_ns(self.raw) } as u64)
    }

    /// Completes once [`Lock::is_held`] is false: at the end of the lease, or within 100 ms of a
    /// revocation. Select on it beside the work that the lock guards.
    pub fn lost(&self) -> Loss<'_> {
        Loss::new(self, false)
    }

    /// The lock's item, if it is of a pool; see [`Client::any_of`].
    pub fn item(&self) -> Option<String> {
        let mut name = [0; 64];
        let length = unsafe { sys::driftlock_item(self.raw, &mut name) };
        (length != 0).then(|| String::from_utf8_lossy(&name[..length]).into_owned())
    }

    /// Whether a waiter of a higher priority asks for the lock, or a node expects this program to
    /// fail soon and another waits. Then finish, and unlock.
    pub fn should_step_down(&self) -> bool {
        unsafe { sys::driftlock_should_step_down(self.raw) != 0 }
    }

    /// Like [`Lock::lost`], and completes also within 100 ms of [`Lock::should_step_down`].
    pub fn step_down(&self) -> Loss<'_> {
        Loss::new(self, true)
    }

    /// Starts the longest hold anew, without a request. [`Error::Lost`] if it is too late.
    pub fn extend(&self) -> Result<()> {
        match unsafe { sys::driftlock_extend(self.raw) } {
            0 => Err(Error::Lost),
            _ => Ok(()),
        }
    }

    /// Makes it shared or exclusive, blocking. An upgrade issues a new token.
    pub fn convert(&mut self, mode: Mode, wait: Wait) -> Result<()> {
        check(unsafe { sys::driftlock_convert(self.raw, mode.number(), wait.nanoseconds()) })
    }

    /// Releases it and waits for the node's answer. [`Error::Lost`] if it was not held until now.
    pub fn unlock(mut self) -> Result<()> {
        if !self.is_held() {
            return Err(Error::Lost);
        }
        check(unsafe { sys::driftlock_release(mem::replace(&mut self.raw, ptr::null_mut())) })
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        unsafe { sys::driftlock_release_start(self.raw) }
    }
}
