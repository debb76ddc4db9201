//! The declarations of driftlock.h that this crate uses.
use std::{
    os::raw::{c_char, c_int, c_void},
    ptr::NonNull,
};

#[repr(C)]
pub struct Client([u8; 0]);
#[repr(C)]
pub struct Lock([u8; 0]);

#[repr(C)]
pub struct Options {
    pub size: usize,
    pub server: *const c_char,
    pub key_file: *const c_char,
    pub client_id: u64,
    pub term_ns: i64,
    pub timeout_ns: i64,
    pub namespace_id: u16,
    pub on_event: Option<extern "C" fn(*mut c_void, c_int)>,
    pub user: *mut c_void,
    pub lock_delay_ms: u32,
    pub description: *const c_char,
    pub early_grants: c_int,
    pub use_environment: c_int,
    pub slots: usize,
    pub lazy: i64,
    pub names_namespace: i64,
    pub resume_within_ns: i64,
}

#[repr(C)]
pub struct Holder {
    pub known: c_int,
    pub holders: u32,
    pub waiters: u32,
    pub token: u64,
    pub client_id: u64,
    pub who: *const c_char,
    pub address: *const c_char,
    pub follows_gap: c_int,
    pub value: *const u8,
    pub value_length: usize,
    pub kept_until_ns: i64,
}

#[repr(C)]
pub struct ListedLock {
    pub key: *const u8,
    pub key_length: usize,
    pub mode: c_int,
    pub is_kept: c_int,
    pub holders: u32,
    pub waiters: u32,
    pub token: u64,
}

#[repr(C)]
#[derive(Default)]
pub struct LockOptions {
    pub size: usize,
    pub mode: c_int,
    pub wait_ns: i64,
    pub hold_ns: i64,
    pub permits: u16,
    pub permits_max: u16,
    pub reserved: u32,
    pub exclude_own: c_int,
    pub interruptible: c_int,
    pub hold_max_ns: i64,
    pub stands_by: i64,
    pub hold_min_ns: i64,
    pub resizes: i64,
    pub grace_ns: i64,
    pub priority: i32,
    pub ask_to_yield: i32,
    pub any_of: Option<NonNull<*const c_char>>,
    pub any_of_count: usize,
}

#[repr(C)]
pub struct GroupMember {
    pub key: *const u8,
    pub key_length: usize,
    pub mode: c_int,
}

pub const HANDLE_SIZE: usize = 256;
pub const INVALID: c_int = -2;
pub type Callback = unsafe extern "C" fn(*const c_void, u64, c_int, *mut Lock);

extern "C" {
    pub fn driftlock_last_error() -> *const c_char;
    pub fn driftlock_last_refusal() -> *const c_char;
    pub fn driftlock_outcome_name(outcome: c_int) -> *const c_char;
    pub fn driftlock_connect(options: &Options, client: &mut *mut Client) -> c_int;
    pub fn driftlock_work_abandon(client: *mut Client);
    pub fn driftlock_close(client: *mut Client) -> c_int;
    pub fn driftlock_disconnect(client: *mut Client);
    pub fn driftlock_acquire(
        client: *mut Client,
        key: *const u8,
        length: usize,
        options: &LockOptions,
        lock: &mut *mut Lock,
    ) -> c_int;
    pub fn driftlock_acquire_group(
        client: *mut Client,
        members: *const GroupMember,
        count: usize,
        wait_ns: i64,
        locks: *mut *mut Lock,
    ) -> c_int;
    pub fn driftlock_acquire_start(
        client: *mut Client,
        key: *const u8,
        length: usize,
        options: &LockOptions,
        done: Callback,
        user: *const c_void,
    ) -> u64;
    pub fn driftlock_acquire_cancel(client: *mut Client, operation: u64);
    pub fn driftlock_convert(lock: *mut Lock, mode: c_int, wait_ns: i64) -> c_int;
    pub fn driftlock_release(lock: *mut Lock) -> c_int;
    pub fn driftlock_release_start(lock: *mut Lock);
    pub fn driftlock_decline(lock: *mut Lock);
    pub fn driftlock_await_resume(lock: *const Lock, wait_ns: i64) -> c_int;
    pub fn driftlock_still_held(lock: *const Lock) -> c_int;
    pub fn driftlock_remaining_ns(lock: *const Lock) -> i64;
    pub fn driftlock_report_usage(name: *const c_char, used: f64, limit: f64) -> c_int;
    pub fn driftlock_report_progress(within_ns: i64) -> c_int;
    pub fn driftlock_extend(lock: *const Lock) -> c_int;
    pub fn driftlock_item(lock: *const Lock, item: &mut [u8; 64]) -> usize;
    pub fn driftlock_should_step_down(lock: *const Lock) -> c_int;
    pub fn driftlock_expected_wait(
        client: *mut Client,
        key: *const u8,
        length: usize,
        wait_ns: &mut i64,
    ) -> c_int;
    pub fn driftlock_query(
        client: *mut Client,
        key: *const u8,
        length: usize,
        callback: unsafe extern "C" fn(*mut c_void, &Holder),
        user: *mut c_void,
    ) -> c_int;
    pub fn driftlock_watch(
        client: *mut Client,
        key: *const u8,
        length: usize,
        callback: unsafe extern "C" fn(*mut c_void, &Holder) -> c_int,
        user: *mut c_void,
    ) -> c_int;
    pub fn driftlock_lead_with(
        client: *mut Client,
        key: *const u8,
        length: usize,
        options: &LockOptions,
        callback: unsafe extern "C" fn(*mut c_void, *mut Lock),
        user: *mut c_void,
    ) -> c_int;
    pub fn driftlock_list(
        client: *mut Client,
        prefix: *const u8,
        length: usize,
        visit: unsafe extern "C" fn(*mut c_void, &ListedLock),
        user: *mut c_void,
    ) -> c_int;
    pub fn driftlock_keep(lock: *const Lock, for_ns: i64, handle: *mut c_char) -> c_int;
    pub fn driftlock_extend_kept(client: *mut Client, handle: *const c_char, for_ns: i64) -> c_int;
    pub fn driftlock_release_kept(client: *mut Client, handle: *const c_char) -> c_int;
    pub fn driftlock_set_value(lock: *const Lock, value: *const u8, length: usize) -> c_int;
    pub fn driftlock_set_log(
        write: unsafe extern "C" fn(*mut c_void, *const c_char),
        user: *mut c_void,
    );
    pub fn driftlock_token(lock: *const Lock) -> u64;
}
