//! Kept locks, values, and the list of locks in use.
use crate::{error::check, lock::nanoseconds, sys, Client, Error, Lock, Result};
use std::{ffi::CString, os::raw::c_void, slice, time::Duration};

/// A lock that somebody holds or waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LockInUse {
    /// Its full name.
    pub name: Vec<u8>,
    /// The number of holders.
    pub holders: u32,
    /// The length of the queue.
    pub waiters: u32,
    /// The token of the newest holder, or 0.
    pub token: u64,
    /// Whether the newest holder's lock is kept.
    pub is_kept: bool,
}

unsafe extern "C" fn on_listed(user: *mut c_void, lock: &sys::ListedLock) {
    (*user.cast::<Vec<LockInUse>>()).push(LockInUse {
        name: slice::from_raw_parts(lock.key, lock.key_length).to_vec(),
        holders: lock.holders,
        waiters: lock.waiters,
        token: lock.token,
        is_kept: lock.is_kept != 0,
    });
}

fn c_handle(handle: &str) -> Result<CString> {
    CString::new(handle).map_err(|_| Error::Invalid("this is not the handle of a kept lock".into()))
}

impl Lock {
    /// Keeps the lock taken for at least `time` from now, up to 30 days, although it is dropped,
    /// this program dies, or all nodes restart. Blocks until that is stored. Returns a handle for
    /// [`Client::extend_kept`] and [`Client::release_kept`] in any program.
    pub fn keep(&self, time: Duration) -> Result<String> {
        let mut handle = [0; sys::HANDLE_SIZE];
        // SAFETY: the buffer has the size that the library asks for, and gets a C string.
        check(unsafe { sys::driftlock_keep(self.raw(), nanoseconds(time), handle.as_mut_ptr()) })?;
        Ok(unsafe { crate::error::text(handle.as_ptr()) })
    }

    /// Sets what queries and watchers get as the lock's value, for as long as this hold lasts: a
    /// leader's address, for example. It has up to 1,024 bytes. Blocking.
    pub fn set_value(&self, value: impl AsRef<[u8]>) -> Result<()> {
        let value = value.as_ref();
        // SAFETY: the value outlives the call.
        check(unsafe { sys::driftlock_set_value(self.raw(), value.as_ptr(), value.len()) })
    }
}

impl Client {
    /// Keeps a kept lock for at least `time` from now, blocking. [`Error::Lost`] if it has ended.
    pub fn extend_kept(&self, handle: &str, time: Duration) -> Result<()> {
        let handle = c_handle(handle)?;
        // SAFETY: the handle outlives the call.
        check(unsafe { sys::driftlock_extend_kept(self.raw(), handle.as_ptr(), nanoseconds(time)) })
    }

    /// Ends a kept lock, blocking. [`Error::Lost`] if it has ended already.
    pub fn release_kept(&self, handle: &str) -> Result<()> {
        let handle = c_handle(handle)?;
        // SAFETY: the handle outlives the call.
        check(unsafe { sys::driftlock_release_kept(self.raw(), handle.as_ptr()) })
    }

    /// The locks in use in this client's namespace whose names begin with `prefix`, sorted by name.
    /// Blocking.
    pub fn list(&self, prefix: impl AsRef<[u8]>) -> Result<Vec<LockInUse>> {
        let (prefix, mut locks) = (prefix.as_ref(), Vec::new());
        let user = (&mut locks as *mut Vec<LockInUse>).cast();
        // SAFETY: the prefix and the list outlive the call.
        check(unsafe {
            sys::driftlock_list(self.raw(), prefix.as_ptr(), prefix.len(), on_listed, user)
        })?;
        Ok(locks)
    }
}
