//! Brokers as processes of the program.

use std::collections::HashSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::Arc;

use antidote::Mutex;
use rustix::process::{Pid, Signal, kill_process};

use super::{Host, Process, Variables};
use crate::violation::Check;

pub struct Program {
    path: PathBuf,
    directory: PathBuf,
    pub store: PathBuf,
    log: Option<String>,
    /// The children that have not been reaped.
    running: Mutex<HashSet<Pid>>,
}

struct Broker {
    program: Arc<Program>,
    child: Child,
    log: PathBuf,
}

impl Program {
    pub fn new(path: &Path, directory: &Path, log: Option<String>) -> Check<Program> {
        let store = directory.join("store");
        fs::create_dir(&store)?;
        Ok(Program {
            path: path.canonicalize()?,
            directory: directory.to_owned(),
            store,
            log,
            running: Mutex::default(),
        })
    }

    pub fn start(self: &Arc<Self>, host: Host, variables: Variables) -> Check<Box<dyn Process>> {
        let log = self
            .directory
            .join(format!("{}.{}.log", host.site, host.broker));
        let file = fs::File::create(&log)?;
        let child = Command::new(&self.path)
            .arg("broker")
            .current_dir(&self.directory)
            .envs(variables)
            .envs(self.log.iter().map(|filter| ("RUST_LOG", filter)))
            .stdout(file.try_clone()?)
            .stderr(file)
            .spawn()?;
        self.running.lock().insert(Pid::from_child(&child));
        Ok(Box::new(Broker {
            program: Arc::clone(self),
            child,
            log,
        }))
    }

    pub fn suspend(&self, is_suspended: bool) {
        let signal = if is_suspended {
            Signal::STOP
        } else {
            Signal::CONT
        };
        for pid in self.running.lock().iter() {
            kill_process(*pid, signal).expect("a child exists until it is reaped");
        }
    }
}

impl Process for Broker {
    fn terminate(&self) {
        if let Some(pid) = self
            .program
            .running
            .lock()
            .get(&Pid::from_child(&self.child))
        {
            kill_process(*pid, Signal::TERM).expect("a child exists until it is reaped");
        }
    }

    fn exit_reason(&mut self) -> Option<String> {
        let status = self.child.try_wait().ok()??;
        self.program
            .running
            .lock()
            .remove(&Pid::from_child(&self.child));
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        Some(format!(
            "{status}: {}",
            log.lines().last().unwrap_or_default()
        ))
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.program
            .running
            .lock()
            .remove(&Pid::from_child(&self.child));
        // It may have ended already.
        let _ = self.child.kill().and_then(|()| self.child.wait());
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        if self.program.log.is_some() {
            println!("{}:\n{log}", self.log.display());
        }
        assert!(
            std::thread::panicking() || !log.contains("panicked at"),
            "{log}"
        );
    }
}
