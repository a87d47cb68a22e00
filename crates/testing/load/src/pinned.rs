//! Gives the clients a processor of their own.

use std::process::Command;
use std::sync::mpsc;
use std::{fs, hint, thread};

use crate::failure::Failure;

/// Lets this process run on the second processor alone, and keeps that one from sleeping. A virtual
/// processor that sleeps has to wait for its host each time, and that would count as latency.
pub fn move_clients() -> Result<(), Failure> {
    run("taskset", &["-cp", "1", &std::process::id().to_string()])?;
    let (tell, told) = mpsc::channel();
    thread::spawn(move || {
        // In the idle class, this thread takes no time from the clients.
        let entered = enter_idle_class();
        let is_idle = entered.is_ok();
        let _ = tell.send(entered);
        // Without a hint of spinning, which tells the host to run something else.
        while hint::black_box(is_idle) {}
    });
    let ended = |_| Failure::Program("a thread has panicked".to_owned());
    told.recv().map_err(ended)?
}

/// Lets this thread run only when no other one wants to.
pub fn enter_idle_class() -> Result<(), Failure> {
    run("chrt", &["--idle", "--pid", "0", &own_thread()?])
}

fn own_thread() -> Result<String, Failure> {
    let link = fs::read_link("/proc/thread-self");
    let link = link.map_err(|error| Failure::io("read /proc/thread-self", error))?;
    Ok(link.file_name().unwrap_or_default().display().to_string())
}

fn run(program: &str, arguments: &[&str]) -> Result<(), Failure> {
    let output = Command::new(program).args(arguments).output();
    let output = output.map_err(|error| Failure::io(format!("run {program}"), error))?;
    let said = String::from_utf8_lossy(&output.stderr);
    match output.status.success() {
        true => Ok(()),
        false => Err(Failure::Program(format!("{program}: {}", said.trim()))),
    }
}
