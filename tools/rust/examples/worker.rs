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

fn main() -> Result<()> {
    let mut clients = HashMap::new();
    for line in io::stdin().lines() {
        let command = Command(line.unwrap().split(' ').map(String::from).collect());
        if command.0[0] == "open" {
            let config = Config {
                server: command.0[2].clone(),
                key_file: env::var("DRIFTLOCK_KEY_FILE").unwrap().into(),
                term: command.time(0),
                timeout: command.time(1),
                ..Config::default()
            };
            let client = Client::connect_resuming(&config, command.time(2))?;
            clients.insert(command.0[1].clone(), client);
            command.say("opened");
        } else {
            let client = clients[&command.0[1]].clone();
            thread::spawn(move || command.obey(&client));
        }
    }
    Ok(())
}
