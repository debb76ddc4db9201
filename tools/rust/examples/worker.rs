//! The program of tests/clients/workers.py for Rust.
use driftlock::{Client, Config, Lock, Mode, Result, Wait};
use std::{collections::HashMap, env, io, io::Write, thread, time::Duration, time::Instant};

struct Command(Vec<String>);

impl Command {
    fn time(&self, index: usize) -> Duration {
        Duration::from_millis(self.0[3 + index].parse().unwrap())
    }

    fn say(&self, word: &str) {
        let line = format!("{} {word}\n", self.0[1]);
        io::stdout().write_all(line.as_bytes()).unwrap();
    }

    fn connect(&self) -> Result<Client> {
        let number = |name| env::var(name).ok().map(|text| text.parse().unwrap());
        let config = Config {
            server: self.0[2].trim_matches('-').into(),
            key_file: env::var("CODE_KEY_FILE").unwrap_or_default().into(),
            client_id: number("CODE_CLIENT_ID").map_or(0, u64::from),
            namespace: number("CODE_NAMESPACE").unwrap_or(Config::UNSET_NAMESPACE),
            term: self.time(0),
            timeout: self.time(1),
            ..Config::default()
        };
        Client::connect_resuming(&config, self.time(2))
    }

    fn close(&self, client: &Client) {
        client.close().unwrap();
        self.say("closed");
    }

    fn work(&self, client: &Client, lock: &Lock) {
        self.say("begin");
        if !self.time(3).is_zero() {
            self.close(client);
        }
        while lock.is_held() {
            thread::sleep(Duration::from_millis(20));
        }
        self.say("told");
        thread::sleep(self.time(0));
        self.say("end");
    }

    fn obey(&self, client: &Client) {
        match self.0[0].as_str() {
            "lead" => {
                let mut candidate = client.with_hold_max(self.time(2));
                if !self.time(1).is_zero() {
                    candidate = candidate.with_grace(self.time(1));
                }
                let _closed = candidate.lead(&self.0[2], |lock| self.work(client, lock));
                self.say("over");
            }
            "hold" => {
                if let Ok(lock) = client.lock(&self.0[2]) {
                    self.work(client, &lock);
                }
                self.say("over");
            }
            "abandon" => {
                client.abandon().unwrap();
                self.say("closed");
            }
            "wait" => {
                let client = client.with_hold_min(self.time(1));
                let lock = client.acquire(&self.0[2], Mode::Exclusive, Wait::For(self.time(0)));
                self.say(if lock.is_ok() { "granted" } else { "over" });
            }
            "busy" => {
                let end = Instant::now() + self.time(0);
                while Instant::now() < end {}
                self.say("idle");
            }
            _ => self.close(client),
        }
    }
}

fn main() {
    let mut clients = HashMap::new();
    for line in io::stdin().lines() {
        let command = Command(line.unwrap().split(' ').map(String::from).collect());
        if command.0[0] == "open" {
            match command.connect() {
                Ok(client) => {
                    clients.insert(command.0[1].clone(), client);
                    command.say("opened");
                }
                Err(error) => {
                    eprintln!("{error}");
                    command.say("refused");
                }
            }
        } else {
            let client = clients[&command.0[1]].clone();
            thread::spawn(move || command.obey(&client));
        }
    }
}
