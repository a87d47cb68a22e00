//! Runs operator histories.

use std::process::ExitCode;

#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn main() -> ExitCode {
    skep_histories::run()
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
fn main() -> ExitCode {
    eprintln!("operator histories need Linux with glibc; run them in a container");
    ExitCode::FAILURE
}
