//! actor NAME HOLD_MAX_MS: holds a lock, extends it on request, and tells its state for each line.
use std::time::Duration;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let words: Vec<_> = std::env::args().collect();
    let hold_max = Duration::from_millis(words[2].parse()?);
    let client = driftlock::Client::from_env()?.with_hold_max(hold_max);
    println!("asks");
    let lock = client.lock(&words[1])?;
    println!("granted");
    for line in std::io::stdin().lines() {
        let line = line?;
        if let Some(used) = line.strip_prefix("usage ") {
            driftlock::report_usage("heap", used.parse()?, 1.0)?;
        } else if line == "progress" {
            driftlock::report_progress(Some(Duration::from_secs(1)))?;
        }
        let is_held = match line.as_str() {
            "extend" => lock.extend().is_ok(),
            _ => lock.is_held(),
        };
        let has_forecast = !client.expected_wait(&words[1])?.is_zero();
        println!("state {is_held} {} {has_forecast}", lock.should_step_down());
    }
    Ok(())
}
