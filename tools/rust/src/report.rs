//! What a program tells its host's agent about itself.
use crate::{
    error::{check, Error, Result},
    sys,
};
use std::{ffi::CString, time::Duration};

/// Reports the use and limit of a resource of the program's own, in any unit, such as a pool.
/// A process may report 4 resources, with names of up to 15 bytes.
///
/// A report counts for the clients of this process, else for its nearest parent that has one, such
/// as the command of `driftlock lead`. The call never blocks, and does nothing without an agent.
pub fn report_usage(name: &str, used: f64, limit: f64) -> Result<()> {
    let name = CString::new(name)
        .map_err(|_| Error::Invalid("the name of a resource has a zero byte".into()))?;
    // SAFETY: the name is a C string that outlives the call.
    check(unsafe { sys::driftlock_report_usage(name.as_ptr(), used, limit) })
}

/// Reports that the program makes progress, and will say so again `within` that time: 1 s to
/// 7 days. With `None`, the agent learns the usual time. Call it also while there is no work.
pub fn report_progress(within: Option<Duration>) -> Result<()> {
    let within_ns = within.map_or(0, |time| time.as_nanos().clamp(1, i64::MAX as u128) as i64);
    // SAFETY: the function takes a number alone.
    check(unsafe { sys::driftlock_report_progress(within_ns) })
}
