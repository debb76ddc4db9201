//! Distributed locks with leases and fencing tokens.
//!
//! ```no_run
//! let client = driftlock::Client::from_env()?;
//! let lock = client.lock("nightly")?; // released when dropped
//! println!("token {}", lock.token());
//! # Ok::<(), driftlock::Error>(())
//! ```
//!
//! A thread of libdriftlock renews leases and keeps locks over restarts and failovers.
//! [`Client::lock_async`] works with any executor.
#![deny(missing_docs)]

mod client;
mod election;
mod error;
mod future;
mod kept;
mod lock;
mod log;
mod loss;
mod report;
mod sys;

pub use client::{Client, Config};
pub use election::State;
pub use error::{last_refusal, Error, Result};
pub use future::LockFuture;
pub use kept::LockInUse;
pub use lock::{Lock, Mode, Wait};
pub use log::set_log;
pub use loss::Loss;
pub use report::{report_progress, report_usage};
