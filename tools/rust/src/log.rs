//! Where the library's warnings go.
use crate::{error::text, sys};
use std::os::raw::{c_char, c_void};
use std::panic::catch_unwind;

unsafe extern "C" fn write_line(user: *mut c_void, line: *const c_char) {
    let (write, line) = (
        std::mem::transmute::<*mut c_void, fn(&str)>(user),
        text(line),
    );
    drop(catch_unwind(|| write(&line)));
}

/// Sends warnings of lost locks and ignored settings to `write`, instead of the standard error:
/// `driftlock::set_log(|line| log::warn!("{line}"))`. It runs on any thread, and must not block.
pub fn set_log(write: fn(&str)) {
    // SAFETY: `write_line` takes the pointer for the function that it is.
    unsafe { sys::driftlock_set_log(write_line, write as *mut c_void) }
}
