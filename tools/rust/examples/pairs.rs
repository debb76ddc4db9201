//! Acquire and release, beside a bare socket to Redis for each thread.
//! tools/bench/interfaces.py runs it, and has the protocol.
use driftlock::Client;
use std::future::Future;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{mpsc, Arc, Mutex};
use std::task::{Context, Wake, Waker};
use std::time::{Duration, Instant};
use std::{env, iter, process, thread};

static NUMBER: AtomicU64 = AtomicU64::new(0);

fn names(worker: usize, is_new: bool, end: Instant) -> impl Iterator<Item = String> {
    let process = process::id();
    iter::repeat_with(move || match is_new {
        true => format!("{process}/{}", NUMBER.fetch_add(1, Ordering::Relaxed)),
        false => format!("worker/{worker}"),
    })
    .take_while(move |_| Instant::now() < end)
}

fn in_redis(names: impl Iterator<Item = String>) -> usize {
    let socket = TcpStream::connect("127.0.0.1:6379").unwrap();
    socket.set_nodelay(true).unwrap();
    let mut answers = BufReader::new(&socket).lines();
    let mut ask = |request: String| {
        (&socket).write_all(request.as_bytes()).unwrap();
        answers.next().unwrap().unwrap()
    };
    let unlock = env::var("UNLOCK_SCRIPT").unwrap();
    let pair = |name: &String| {
        assert_eq!(ask(format!("SET {name} me NX PX 30000\r\n")), "+OK");
        assert_eq!(ask(format!("EVALSHA {unlock} 1 {name} me\r\n")), ":1");
    };
    names.inspect(pair).count()
}

/// Tells the executor which task can go on.
struct Ready(usize, Mutex<mpsc::Sender<usize>>);

impl Wake for Ready {
    fn wake(self: Arc<Self>) {
        self.1.lock().unwrap().send(self.0).ok();
    }
}

/// All workers are tasks of this thread. A dropped lock is released without a wait.
fn in_tasks(client: &Client, workers: Vec<impl Iterator<Item = String>>) -> usize {
    let (sender, ready) = mpsc::channel();
    let mut tasks = Vec::new();
    for (index, names) in workers.into_iter().enumerate() {
        let waker = Waker::from(Arc::new(Ready(index, Mutex::new(sender.clone()))));
        waker.wake_by_ref();
        let task = Box::pin(async move {
            let mut pairs = 0;
            for name in names {
                drop(client.lock_async(name).await.unwrap());
                pairs += 1;
            }
            pairs
        });
        tasks.push(Some((task, waker)));
    }
    let (mut left, mut pairs) = (tasks.len(), 0);
    while left > 0 {
        let slot = &mut tasks[ready.recv().unwrap()];
        let polled = slot
            .as_mut()
            .map(|(task, waker)| task.as_mut().poll(&mut Context::from_waker(waker)));
        if let Some(std::task::Poll::Ready(count)) = polled {
            (*slot, left, pairs) = (None, left - 1, pairs + count);
        }
    }
    pairs
}

fn in_threads<T: Send>(workers: Vec<T>, work: impl Fn(T) -> usize + Sync) -> usize {
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for names in workers {
            threads.push(scope.spawn(|| work(names)));
        }
        threads.into_iter().map(|each| each.join().unwrap()).sum()
    })
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::from_env()?;
    let is_async = env::args().any(|word| word == "async");
    let pair = |name: &String| client.lock(name).unwrap().unlock().unwrap();
    for line in std::io::stdin().lines() {
        let line = line?;
        let words: Vec<_> = line.split(' ').collect();
        let began = Instant::now();
        let end = began + Duration::from_secs_f64(words[3].parse()?);
        let workers = (0..words[1].parse()?)
            .map(|worker| names(worker, words[2] == "new", end))
            .collect();
        let pairs = match words[0] {
            "redis" => in_threads(workers, in_redis),
            _ if is_async => in_tasks(&client, workers),
            _ => in_threads(workers, |names| names.inspect(pair).count()),
        };
        println!("{}", pairs as f64 / began.elapsed().as_secs_f64());
    }
    Ok(())
}
