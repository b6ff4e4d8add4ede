use std::{env, error::Error, process::Command};
use testcontainers::{ImageExt, bollard::models::PortBinding, runners::SyncRunner};
use testcontainers_modules::kafka::apache;

fn run_tests(servers: &str) {
    let script = env::var("ROUND_TRIP").unwrap();
    assert!(Command::new(script).arg(servers).status().unwrap().success());
}

fn main() -> Result<(), Box<dyn Error>> {
    // RECIPE
    Ok(())
}
