//! Who holds a lock, and the election of a leader.
use crate::{
    error::{check, text},
    sys, Client, Lock, Mode, Result, Wait,
};
use std::os::raw::{c_int, c_void};
use std::panic::{catch_unwind, resume_unwind, AssertUnwindSafe};
use std::{any::Any, mem::ManuallyDrop, ops::ControlFlow, slice};

/// Who has a lock.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct State {
    /// The number of holders; 0 if the lock is free.
    pub holders: u32,
    /// The length of the queue.
    pub waiters: u32,
    /// The token of the newest holder, or 0. The next three fields are that holder's too.
    pub token: u64,
    /// The id of its key.
    pub client_id: u64,
    /// Its program, process, host and description, for people.
    pub who: String,
    /// Where its requests come from, such as `192.0.2.7:40000`.
    pub address: String,
    /// The newest holder's value; see [`Lock::set_value`].
    pub value: Vec<u8>,
    /// Whether the newest holder's lock is kept; see [`Lock::keep`].
    pub is_kept: bool,
    /// In a watch: changes before this one may have been missed.
    pub follows_gap: bool,
}

unsafe fn state_of(holder: &sys::Holder) -> Option<State> {
    (holder.known != 0).then(|| State {
        holders: holder.holders,
        waiters: holder.waiters,
        token: holder.token,
        client_id: holder.client_id,
        who: text(holder.who),
        address: text(holder.address),
        value: slice::from_raw_parts(holder.value, holder.value_length).to_vec(),
        is_kept: holder.kept_until_ns != 0,
        follows_gap: holder.follows_gap != 0,
    })
}

/// A closure that the library calls. A panic must not unwind through C, so it is kept for later.
struct Callback<'a, Argument> {
    closure: &'a mut dyn FnMut(Argument) -> bool,
    panic: Option<Box<dyn Any + Send>>,
}

impl<Argument: 'static> Callback<'_, Argument> {
    /// Runs `library` with the pointer that [`Callback::call`] takes.
    fn during(
        closure: &mut dyn FnMut(Argument) -> bool,
        library: impl FnOnce(*mut c_void) -> c_int,
    ) -> Result<()> {
        let panic = None;
        let mut callback = Callback { closure, panic };
        let outcome = library((&mut callback as *mut Callback<Argument>).cast());
        match callback.panic {
            Some(panic) => resume_unwind(panic),
            None => check(outcome),
        }
    }

    /// False once the closure has panicked.
    unsafe fn call(user: *mut c_void, argument: Argument) -> bool {
        let this = &mut *user.cast::<Self>();
        this.panic.is_none()
            && catch_unwind(AssertUnwindSafe(|| (this.closure)(argument))).unwrap_or_else(|panic| {
                this.panic = Some(panic);
                false
            })
    }
}

unsafe extern "C" fn on_answer(user: *mut c_void, holder: &sys::Holder) {
    *user.cast::<State>() = state_of(holder).unwrap_or_default();
}

unsafe extern "C" fn on_change(user: *mut c_void, holder: &sys::Holder) -> c_int {
    Callback::call(user, state_of(holder)).into()
}

unsafe extern "C" fn on_lead(user: *mut c_void, lock: *mut sys::Lock) {
    Callback::call(user, lock);
}

impl Client {
    /// Tells who has the lock, blocking.
    pub fn query(&self, name: impl AsRef<[u8]>) -> Result<State> {
        let (name, mut state) = (name.as_ref(), State::default());
        let user = (&mut state as *mut State).cast();
        // SAFETY: the name and the state outlive the call.
        check(unsafe {
            sys::driftlock_query(self.raw(), name.as_ptr(), name.len(), on_answer, user)
        })?;
        Ok(state)
    }

    /// Calls `told` with the lock's state at once, and after every change of holder or value in
    /// order, until it breaks. `None` says that no node can tell the state now.
    pub fn watch(
        &self,
        name: impl AsRef<[u8]>,
        mut told: impl FnMut(Option<State>) -> ControlFlow<()>,
    ) -> Result<()> {
        let name = name.as_ref();
        let mut closure = |state| matches!(told(state), ControlFlow::Continue(()));
        // SAFETY: the name outlives the call, and `on_change` passes what the closure takes.
        Callback::during(&mut closure, |user| unsafe {
            sys::driftlock_watch(self.raw(), name.as_ptr(), name.len(), on_change, user)
        })
    }

    /// Leader election: waits for the lock, also through outages, and calls `lead`. That must return
    /// once [`Lock::is_held`] is false; the client then competes again. If `lead` returns while it
    /// holds the lock, the lock is released and the election ends. `is_held` becomes false a grace
    /// before another client can lead.
    pub fn lead(&self, name: impl AsRef<[u8]>, mut lead: impl FnMut(&Lock)) -> Result<()> {
        let (name, options) = (name.as_ref(), self.options(Mode::Exclusive, Wait::Forever));
        let mut closure = |raw| {
            lead(&Borrowed(ManuallyDrop::new(Lock::new(self, raw))).0);
            true
        };
        // SAFETY: the name outlives the call, and `on_lead` passes what the closure takes.
        Callback::during(&mut closure, |user| unsafe {
            sys::driftlock_lead_with(
                self.raw(),
                name.as_ptr(),
                name.len(),
                &options,
                on_lead,
                user,
            )
        })
    }
}

/// A lock that the library owns and releases.
struct Borrowed(ManuallyDrop<Lock>);

impl Drop for Borrowed {
    fn drop(&mut self) {
        // SAFETY: the lock is not used again.
        unsafe { ManuallyDrop::take(&mut self.0) }.disown();
    }
}
