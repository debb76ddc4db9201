//! Against the node that the environment names; tests/clients starts one.
use driftlock::{Client, Config, Error, Lock, Mode, Result, Wait};
use std::sync::{
    atomic::{AtomicU64, Ordering::SeqCst},
    Arc, Mutex,
};
use std::task::{Context, Poll, Wake};
use std::{future::Future, ops::ControlFlow, pin::Pin, thread, time::Duration};

struct Unpark(thread::Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

fn poll<F: Future + Unpin + Send>(future: &mut F) -> Poll<F::Output> {
    let waker = Arc::new(Unpark(thread::current())).into();
    Pin::new(future).poll(&mut Context::from_waker(&waker))
}

fn block_on<F: Future + Unpin + Send>(mut future: F) -> F::Output {
    loop {
        match poll(&mut future) {
            Poll::Ready(output) => return output,
            Poll::Pending => thread::park(),
        }
    }
}

#[test]
fn a_lock_outlives_its_client_and_ends_when_dropped() -> Result<()> {
    let (lock, other) = (Client::from_env()?.lock("drop")?, Client::from_env()?);
    assert!(lock.is_held() && !lock.remaining().is_zero());
    assert_eq!(other.try_lock("drop").err(), Some(Error::Busy));
    let briefly = Wait::For(Duration::from_millis(200));
    assert_eq!(
        other.acquire("drop", Mode::Shared, briefly).err(),
        Some(Error::Timeout)
    );
    let token = lock.token();
    drop(lock);
    assert!(other.lock("drop")?.token() > token);
    Ok(())
}

#[test]
fn threads_take_turns_under_rising_tokens() -> Result<()> {
    let (client, last) = (Client::from_env()?, AtomicU64::new(0));
    thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| {
                for _ in 0..5 {
                    let lock = block_on(client.lock_async("turns")).unwrap();
                    assert!(last.swap(lock.token(), SeqCst) < lock.token());
                    thread::sleep(Duration::from_millis(1));
                    assert_eq!(last.load(SeqCst), lock.token());
                }
            });
        }
    });
    Ok(())
}

#[test]
fn a_dropped_future_keeps_nothing() -> Result<()> {
    let client = Client::from_env()?;
    let lock = client.lock("future")?;
    let mut queued = Client::from_env()?.lock_async("future");
    let mut granted_late = client.lock_async("future");
    assert!(poll(&mut queued).is_pending() && poll(&mut granted_late).is_pending());
    drop(queued);
    lock.unlock()?;
    drop(granted_late);
    client.lock("future")?.unlock()
}

#[test]
fn groups_conversions_and_semaphores() -> Result<()> {
    let client = Client::from_env()?;
    let mut locks = client.lock_all(
        &[("a", Mode::Shared), ("b", Mode::Exclusive)],
        Wait::Forever,
    )?;
    let reader = client.acquire("a", Mode::Shared, Wait::No)?;
    assert_eq!(
        locks[0].convert(Mode::Exclusive, Wait::No),
        Err(Error::Busy)
    );
    let token = reader.token();
    reader.unlock()?;
    locks[0].convert(Mode::Exclusive, Wait::Forever)?;
    assert!(locks[0].token() > token);
    let take = |permits| client.acquire("pool", Mode::Semaphore { permits, size: 3 }, Wait::No);
    let _two = take(2)?;
    assert_eq!(take(2).err(), Some(Error::Busy));
    let refusal = block_on(client.lock_async("pool")).err();
    assert_eq!(refusal, Some(Error::Refused("mode_conflict".into())));
    assert!(driftlock::last_refusal().ends_with("a semaphore of size 3"));
    take(1)?.unlock()
}

#[test]
fn errors_name_their_cause() -> Result<()> {
    let config = Config {
        key_file: "absent.key".into(),
        ..Config::default()
    };
    assert!(Client::connect(&config)
        .unwrap_err()
        .to_string()
        .contains("absent.key"));
    let error = block_on(Client::from_env()?.lock_async("")).unwrap_err();
    assert!(error.to_string().contains("needs a name"));
    Ok(())
}

#[test]
fn a_loss_can_be_awaited() -> Result<()> {
    let lock = Client::from_env()?.lock("revoked")?;
    assert!(poll(&mut lock.lost()).is_pending());
    let mut revoking = std::process::Command::new("sh")
        .args([
            "-c",
            "sleep 0.3; $ADMIN_COMMAND force-release --now revoked",
        ])
        .spawn()
        .unwrap();
    block_on(lock.lost());
    assert!(!lock.is_held() && revoking.wait().unwrap().success());
    Ok(())
}

#[test]
fn a_watcher_sees_the_leader_come_and_go() -> Result<()> {
    let (client, observer) = (Client::from_env()?, Client::from_env()?);
    assert_eq!(observer.query("leader")?.holders, 0);
    let (mut seen, mut led) = (vec![], vec![]);
    observer.watch("leader", |state| {
        seen.push(state.unwrap().token);
        if seen.len() == 1 {
            let lead = |lock: &Lock| {
                assert_eq!(observer.query("leader").unwrap().token, lock.token());
                led.push(lock.token());
            };
            client.lead("leader", lead).unwrap();
        }
        match seen.len() {
            3 => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        }
    })?;
    assert_eq!(seen, [0, led[0], 0]);
    Ok(())
}

#[test]
fn a_dropped_future_leaves_no_least_hold() -> Result<()> {
    let client = Client::from_env()?;
    let first = client.lock("daily")?;
    let mut future = client
        .with_hold_min(Duration::from_secs(600))
        .lock_async("daily");
    assert!(poll(&mut future).is_pending());
    first.unlock()?;
    while !client.query("daily")?.is_kept {
        thread::sleep(Duration::from_millis(10));
    }
    drop(future);
    client
        .acquire("daily", Mode::Exclusive, Wait::For(Duration::from_secs(60)))?
        .unlock()
}

#[test]
fn a_leader_that_panics_releases_its_lock() -> Result<()> {
    let client = Client::from_env()?;
    let leader = client.clone();
    let ended = thread::spawn(move || leader.lead("panics", |_| panic!("on purpose"))).join();
    assert!(ended.is_err());
    client.lock("panics")?.unlock()
}

#[test]
fn transfers_between_any_accounts() -> Result<()> {
    let client = &Client::connect_lazy(&Config::default())?;
    let accounts = &[(); 6].map(|()| Mutex::new(()));
    thread::scope(|scope| {
        for i in 0..30 {
            scope.spawn(move || {
                let pair = [i % 6, (i % 6 + 1 + i / 6) % 6];
                let names = pair.map(|number| format!("account/{number}"));
                let group = [&names[0], &names[1]].map(|name| (name.as_str(), Mode::Exclusive));
                let _locks = client.lock_all(&group, Wait::Forever).unwrap();
                let _inside = pair.map(|number| accounts[number].try_lock().unwrap());
                thread::sleep(Duration::from_millis(2));
            });
        }
    });
    let _last = client.lock("account/5")?;
    let group = ["account/0", "account/1", "account/5"].map(|name| (name, Mode::Exclusive));
    let briefly = Wait::For(Duration::from_millis(1500));
    assert_eq!(client.lock_all(&group, briefly).err(), Some(Error::Timeout));
    assert_eq!(client.lock_all(&group, Wait::No).err(), Some(Error::Busy));
    client.lock("account/0")?.unlock()
}

#[test]
fn a_kept_lock_outlives_its_client() -> Result<()> {
    let (hour, other) = (Duration::from_secs(3600), Client::from_env()?);
    let lock = Client::from_env()?.with_hold_min(hour).lock("kept/a")?;
    lock.set_value("why")?;
    assert!(lock.set_value([0; 1025]).is_err());
    let handle = lock.keep(Duration::from_secs(1))?;
    drop(lock);
    assert_eq!(other.try_lock("kept/a").err(), Some(Error::Busy));
    assert_eq!(other.query("kept/a")?.value, b"why");
    assert!(matches!(&other.list("kept/")?[..], [one] if one.is_kept && one.name == b"kept/a"));
    other.extend_kept(&handle, 2 * hour)?;
    other.release_kept(&handle)?;
    assert_eq!(other.extend_kept(&handle, hour).err(), Some(Error::Lost));
    other.lock("kept/a").map(drop)
}

#[test]
fn a_higher_priority_gets_the_item_of_a_lower_one() -> Result<()> {
    let gpus = Client::from_env()?.any_of(["gpu9", "gpu10"])?;
    let (low, high) = (gpus.lock("gpus")?, gpus.with_priority(9).lock("gpus")?);
    let item = low.item();
    assert!(item.is_some() && item != high.item());
    assert_eq!(gpus.try_lock("gpus").err(), Some(Error::Busy));
    let asker = gpus.with_priority(5).asking_to_yield();
    let next = thread::spawn(move || block_on(asker.lock_async("gpus")));
    block_on(low.step_down());
    assert!(low.is_held() && !high.should_step_down());
    drop(low);
    assert_eq!(next.join().unwrap()?.item(), item);
    let refused = gpus.any_of([""; 0])?.lock("gpus");
    assert!(matches!(refused, Err(Error::Invalid(_))));
    Ok(())
}
