use crate::sys;
use std::{
    cell::RefCell,
    ffi::CStr,
    fmt,
    os::raw::{c_char, c_int},
};

/// Why a call failed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// Another holder has the lock, and the call was not to wait.
    Busy,
    /// The lock was not free in time.
    Timeout,
    /// The lease is over or the lock was revoked.
    Lost,
    /// No node answered; whether one has acted is not known.
    NoAnswer(String),
    /// A bad argument or key file.
    Invalid(String),
    /// Another status of the protocol, by its name: `denied`, `quota`, `not_ready` and so on.
    /// [`last_refusal`] has the cause.
    Refused(String),
}

/// The result of this crate's calls.
pub type Result<T> = std::result::Result<T, Error>;

pub(crate) unsafe fn text(pointer: *const c_char) -> String {
    CStr::from_ptr(pointer).to_string_lossy().into_owned()
}

thread_local!(static REFUSAL: RefCell<String> = RefCell::default());

/// The cause of the last [`Error::Refused`] that a call or a future returned on this thread, such
/// as "others use this name as a semaphore of size 4".
pub fn last_refusal() -> String {
    REFUSAL.with(|cause| cause.borrow().clone())
}

pub(crate) fn note_refusal(cause: String) {
    REFUSAL.with(|last| last.replace(cause));
}

/// To be called on the thread that got the outcome.
pub(crate) fn check(outcome: c_int) -> Result<()> {
    // SAFETY: all three functions return a C string that is valid until this thread's next call.
    let cause = || unsafe { text(sys::driftlock_last_error()) };
    Err(match outcome {
        0 => return Ok(()),
        2 => Error::Busy,
        3 => Error::Timeout,
        4..=6 => Error::Lost,
        8 => Error::Invalid("a semaphore needs 1 <= permits <= size <= 65534".into()),
        -1 => Error::NoAnswer(cause()),
        sys::INVALID => Error::Invalid(cause()),
        _ => {
            note_refusal(unsafe { text(sys::driftlock_last_refusal()) });
            Error::Refused(unsafe { text(sys::driftlock_outcome_name(outcome)) })
        }
    })
}

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Busy => out.write_str("another holder has the lock"),
            Self::Timeout => out.write_str("the lock was not free in time"),
            Self::Lost => out.write_str("the lock is not held any more"),
            Self::NoAnswer(cause) | Self::Invalid(cause) => out.write_str(cause),
            Self::Refused(status) => write!(out, "the node refuses: {status}"),
        }
    }
}

impl std::error::Error for Error {}
