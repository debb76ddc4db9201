use crate::{error::check, lock::nanoseconds, sys, Error, Lock, LockFuture, Mode, Result, Wait};
use std::{
    ffi::CString,
    mem,
    os::{raw::c_char, unix::ffi::OsStrExt},
    path::PathBuf,
    ptr::{self, NonNull},
    sync::Arc,
    time::Duration,
};

/// Where and how to connect. A setting that keeps its default comes from the environment
/// (`DRIFTLOCK_SERVER`, `DRIFTLOCK_KEY_FILE`, `DRIFTLOCK_CLIENT_ID`, `DRIFTLOCK_NAMESPACE`), else from
/// `/etc/driftlock/client.toml`. If `server` is given, that file's namespace does not apply.
#[derive(Debug, Clone)]
pub struct Config {
    /// `HOST:PORT`, or several with commas.
    pub server: String,
    /// As `driftlock keygen` writes it.
    pub key_file: PathBuf,
    /// Chooses an entry of a key file that has several.
    pub client_id: u64,
    /// The namespace of all this client's locks, 0 to 65535; or [`Config::UNSET_NAMESPACE`].
    pub namespace: u32,
    /// The lease term wanted; zero takes the node's default.
    pub term: Duration,
    /// How long to wait for an answer; zero means 5 s.
    pub timeout: Duration,
    /// Extra time for which locks stay taken if the lease expires; a minute at most.
    pub lock_delay: Duration,
    /// Shown to people who ask who holds a lock; up to 200 bytes.
    pub description: String,
    /// Lets the node grant a lock before it is asked for.
    pub early_grants: bool,
}

impl Config {
    /// The default of [`Config::namespace`], which leaves the choice to the environment.
    pub const UNSET_NAMESPACE: u32 = u32::MAX;
}

impl Default for Config {
    fn default() -> Self {
        Self {
            server: String::new(),
            key_file: PathBuf::new(),
            client_id: 0,
            namespace: Self::UNSET_NAMESPACE,
            term: Duration::ZERO,
            timeout: Duration::ZERO,
            lock_delay: Duration::ZERO,
            description: String::new(),
            early_grants: false,
        }
    }
}

#[derive(Debug)]
struct Handle(*mut sys::Client);

// SAFETY: any number of threads may use a client of libdriftlock.
unsafe impl Send for Handle {}
unsafe impl Sync for Handle {}

impl Drop for Handle {
    fn drop(&mut self) {
        // SAFETY: every lock and every request under way has a reference to this handle.
        unsafe { sys::driftlock_disconnect(self.0) }
    }
}

/// Clones share one session. Dropping the last of them and of their locks closes it, which blocks.
/// Locks are not reentrant: they exclude other threads and tasks as they exclude other machines.
#[derive(Debug, Clone)]
pub struct Client {
    handle: Arc<Handle>,
    hold_max: Duration,
    hold_min: Duration,
    grace: Option<Duration>,
    stands_by: bool,
    resizes: bool,
    priority: u8,
    asks_to_yield: bool,
    items: Option<Arc<Items>>,
}

#[derive(Debug)]
struct Items {
    pointers: Vec<*const c_char>,
    _names: Vec<CString>,
}

// SAFETY: the pointers refer to the names, and neither is changed.
unsafe impl Send for Items {}
unsafe impl Sync for Items {}

fn c_string(field: &str, bytes: &[u8]) -> Result<CString> {
    CString::new(bytes).map_err(|_| Error::Invalid(format!("{field} contains a zero byte")))
}

impl Client {
    /// Connects as the environment says.
    pub fn from_env() -> Result<Self> {
        Self::connect(&Config::default())
    }

    /// Opens a session, blocking.
    pub fn connect(config: &Config) -> Result<Self> {
        Self::new(config, false, Duration::ZERO)
    }

    /// Like [`Client::connect`]. If a lease runs out, its locks are suspended for up to `within`
    /// instead of lost; an hour at most. See [`Lock::await_resume`].
    pub fn connect_resuming(config: &Config, within: Duration) -> Result<Self> {
        Self::new(config, false, within)
    }

    /// Like [`Client::connect`], but succeeds while no node answers. Later calls wait for one.
    pub fn connect_lazy(config: &Config) -> Result<Self> {
        Self::new(config, true, Duration::ZERO)
    }

    fn new(config: &Config, lazy: bool, resume_within: Duration) -> Result<Self> {
        let server = c_string("server", config.server.as_bytes())?;
        let key_file = c_string("key_file", config.key_file.as_os_str().as_bytes())?;
        let description = c_string("description", config.description.as_bytes())?;
        let or_null = |text: &CString| match text.as_bytes() {
            [] => ptr::null(),
            _ => text.as_ptr(),
        };
        let namespace = match config.namespace {
            Config::UNSET_NAMESPACE => None,
            id => Some(
                u16::try_from(id)
                    .map_err(|_| Error::Invalid(format!("a namespace is 0 to 65535, not {id}")))?,
            ),
        };
        let options = sys::Options {
            size: mem::size_of::<sys::Options>(),
            server: or_null(&server),
            key_file: or_null(&key_file),
            client_id: config.client_id,
            term_ns: nanoseconds(config.term),
            timeout_ns: nanoseconds(config.timeout),
            namespace_id: namespace.unwrap_or(0),
            on_event: None,
            user: ptr::null_mut(),
            lock_delay_ms: config.lock_delay.as_millis().try_into().unwrap_or(u32::MAX),
            description: description.as_ptr(),
            early_grants: config.early_grants.into(),
            use_environment: 0,
            slots: 0,
            lazy: lazy.into(),
            names_namespace: namespace.is_some().into(),
            resume_within_ns: nanoseconds(resume_within),
        };
        let mut raw = ptr::null_mut();
        // SAFETY: the strings outlive the call, which copies them.
        check(unsafe { sys::driftlock_connect(&options, &mut raw) })?;
        Ok(Self {
            handle: Arc::new(Handle(raw)),
            hold_max: Duration::ZERO,
            hold_min: Duration::ZERO,
            grace: None,
            stands_by: false,
            resizes: false,
            priority: 0,
            asks_to_yield: false,
            items: None,
        })
    }

    /// Ends the waits of all clones, and makes [`Lock::is_held`] false. Each lock stays taken until it
    /// is dropped, or its leader has returned. This call waits for leaders, for their grace or
    /// [`Config::timeout`], whichever is longer. If a leader calls it, it returns at once.
    pub fn close(&self) -> Result<()> {
        // SAFETY: the call frees nothing.
        check(unsafe { sys::driftlock_close(self.raw()) })
    }

    /// Closes, and releases all locks at once, even if work still runs under them.
    pub fn abandon(&self) -> Result<()> {
        // SAFETY: the call frees nothing.
        unsafe { sys::driftlock_work_abandon(self.raw()) };
        self.close()
    }

    pub(crate) fn raw(&self) -> *mut sys::Client {
        self.handle.0
    }

    pub(crate) fn options(&self, mode: Mode, wait: Wait) -> sys::LockOptions {
        let items = self.items.as_ref().map(|items| items.pointers.as_slice());
        sys::LockOptions {
            priority: self.priority.into(),
            ask_to_yield: self.asks_to_yield.into(),
            any_of: items.map(|items| NonNull::from(items).cast()),
            any_of_count: items.map_or(0, <[_]>::len),
            hold_max_ns: nanoseconds(self.hold_max),
            stands_by: self.stands_by.into(),
            hold_min_ns: nanoseconds(self.hold_min),
            resizes: self.resizes.into(),
            grace_ns: self.grace.map_or(0, |grace| nanoseconds(grace).max(1)),
            ..mode.options(wait)
        }
    }

    /// A clone whose single locks are lost, and released, after so long without [`Lock::extend`].
    pub fn with_hold_max(&self, hold_max: Duration) -> Self {
        Self {
            hold_max,
            ..self.clone()
        }
    }

    /// A clone whose single locks stay taken for at least so long after their grant, as by
    /// [`Lock::keep`]. So a job that several hosts start at one time runs once.
    pub fn with_hold_min(&self, hold_min: Duration) -> Self {
        Self {
            hold_min,
            ..self.clone()
        }
    }

    /// A clone whose leaders get this time to stop, in place of one second; see [`Client::lead`].
    pub fn with_grace(&self, grace: Duration) -> Self {
        Self {
            grace: Some(grace),
            ..self.clone()
        }
    }

    /// A clone that gives a semaphore in use with another size the size that it states.
    pub fn resizing(&self) -> Self {
        Self {
            resizes: true,
            ..self.clone()
        }
    }

    /// A clone whose waits for single locks pass those of a lower priority. It is 0 to 100.
    pub fn with_priority(&self, priority: u8) -> Self {
        Self {
            priority,
            ..self.clone()
        }
    }

    /// A clone whose waits ask holders of a lower priority to step down; see [`Lock::step_down`].
    pub fn asking_to_yield(&self) -> Self {
        Self {
            asks_to_yield: true,
            ..self.clone()
        }
    }

    /// A clone for which a name is that of a pool. Its lock is whichever of these items is free;
    /// see [`Lock::item`].
    pub fn any_of(&self, items: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Self> {
        let names = items
            .into_iter()
            .map(|item| c_string("an item", item.as_ref().as_bytes()))
            .collect::<Result<Vec<_>>>()?;
        Ok(Self {
            items: Some(Arc::new(Items {
                pointers: names.iter().map(|name| name.as_ptr()).collect(),
                _names: names,
            })),
            ..self.clone()
        })
    }

    /// A clone that waits as a candidate in an election: its long waits raise no alert.
    pub fn standing_by(&self) -> Self {
        Self {
            stands_by: true,
            ..self.clone()
        }
    }

    /// The node's forecast of this client's wait for the lock, or of a new one, blocking. Zero if
    /// the lock is free, or has not had waiters before.
    pub fn expected_wait(&self, name: impl AsRef<[u8]>) -> Result<Duration> {
        let (name, mut wait_ns) = (name.as_ref(), 0);
        // SAFETY: the name outlives the call.
        check(unsafe {
            sys::driftlock_expected_wait(self.raw(), name.as_ptr(), name.len(), &mut wait_ns)
        })?;
        Ok(Duration::from_nanos(wait_ns as u64))
    }

    /// Waits for an exclusive lock.
    pub fn lock(&self, name: impl AsRef<[u8]>) -> Result<Lock> {
        self.acquire(name, Mode::Exclusive, Wait::Forever)
    }

    /// Takes an exclusive lock, or fails with [`Error::Busy`].
    pub fn try_lock(&self, name: impl AsRef<[u8]>) -> Result<Lock> {
        self.acquire(name, Mode::Exclusive, Wait::No)
    }

    /// Takes a lock in any mode, blocking.
    pub fn acquire(&self, name: impl AsRef<[u8]>, mode: Mode, wait: Wait) -> Result<Lock> {
        let (name, options, mut raw) = (name.as_ref(), self.options(mode, wait), ptr::null_mut());
        // SAFETY: the name outlives the call.
        check(unsafe {
            sys::driftlock_acquire(self.raw(), name.as_ptr(), name.len(), &options, &mut raw)
        })?;
        Ok(Lock::new(self, raw))
    }

    /// [`Client::lock`] as a future.
    pub fn lock_async(&self, name: impl AsRef<[u8]>) -> LockFuture {
        self.acquire_async(name, Mode::Exclusive, Wait::Forever)
    }

    /// [`Client::acquire`] as a future.
    pub fn acquire_async(&self, name: impl AsRef<[u8]>, mode: Mode, wait: Wait) -> LockFuture {
        LockFuture::new(self.clone(), name.as_ref().to_vec(), mode, wait)
    }

    /// Takes 1 to 16 locks, all or none, blocking.
    pub fn lock_all(&self, group: &[(&str, Mode)], wait: Wait) -> Result<Vec<Lock>> {
        let members: Vec<_> = group
            .iter()
            .map(|(name, mode)| sys::GroupMember {
                key: name.as_ptr(),
                key_length: name.len(),
                mode: mode.number(),
            })
            .collect();
        let mut locks = vec![ptr::null_mut(); group.len()];
        // SAFETY: both arrays have `group.len()` elements.
        check(unsafe {
            sys::driftlock_acquire_group(
                self.raw(),
                members.as_ptr(),
                group.len(),
                wait.nanoseconds(),
                locks.as_mut_ptr(),
            )
        })?;
        Ok(locks.into_iter().map(|raw| Lock::new(self, raw)).collect())
    }
}
