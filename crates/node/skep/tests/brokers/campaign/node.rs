//! A broker process into which the campaign injects faults.

use std::fs::File;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus};
use std::time::Instant;

use crate::campaign::preload::FaultFile;
use crate::common::{PAUSE, Place, SKEP, TIMEOUT};

pub struct Node {
    pub place: Place,
    pub faults: FaultFile,
    child: Option<Child>,
}

impl Node {
    pub fn new(mut place: Place, library: &Path) -> Node {
        let faults = FaultFile::create(place.directory.path().join("faults"));
        place.set("SKEP_TEST_FAULTS", faults.path.to_str().unwrap());
        place.set("SKEP_TEST_PRELOAD", library.to_str().unwrap());
        Node {
            place,
            faults,
            child: None,
        }
    }

    /// Starts the broker unless it is running. Its log is appended to a file.
    pub fn start(&mut self) {
        if self.runs() {
            return;
        }
        let log = self.place.directory.path().join("log");
        let log = File::options().create(true).append(true).open(log).unwrap();
        let mut command = self.place.command(SKEP);
        command
            .arg("broker")
            .env("LD_PRELOAD", self.place.variable("SKEP_TEST_PRELOAD"))
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        self.child = Some(command.spawn().unwrap());
    }

    pub fn runs(&mut self) -> bool {
        let ended = |child: &mut Child| child.try_wait().unwrap().is_some();
        self.child.as_mut().is_some_and(|child| !ended(child))
    }

    pub fn process(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Whether the process is stopped by SIGSTOP.
    pub fn is_paused(&self) -> bool {
        let status = self
            .process()
            .and_then(|process| std::fs::read_to_string(format!("/proc/{process}/stat")).ok());
        // The state follows the program's name, which is in parentheses.
        status.is_some_and(|status| status.contains(") T "))
    }

    /// The exit status, if the process has ended by itself.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.as_mut()?.try_wait().unwrap()
    }

    /// Waits until the process has ended by itself.
    #[track_caller]
    pub fn await_end(&mut self) -> ExitStatus {
        let end = Instant::now() + TIMEOUT;
        loop {
            if let Some(status) = self.ended() {
                return status;
            }
            assert!(Instant::now() < end, "it goes on");
            std::thread::sleep(PAUSE);
        }
    }

    /// Kills the process unless it has ended.
    pub fn kill(&mut self) {
        let Some(mut child) = self.child.take() else {
            return;
        };
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// Stops the process with SIGTERM and waits until it has ended.
    pub fn stop(&mut self) {
        self.signal("TERM");
        // A paused process would not receive the signal.
        self.signal("CONT");
        let status = self.child.take().map(|mut child| child.wait().unwrap());
        let code = status.map(|status| (status.code(), status.signal()));
        assert!(matches!(code, None | Some((Some(0), None))), "{code:?}");
    }

    pub fn signal(&self, signal: &str) {
        if let Some(child) = &self.child {
            let sent = Command::new("kill")
                .args(["-s", signal, &child.id().to_string()])
                .status();
            assert!(sent.unwrap().success());
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            self.place.directory.disable_cleanup(true);
            let directory = self.place.directory.path();
            let log = std::fs::read(directory.join("log")).unwrap_or_default();
            println!("kept: {}, with this log:", directory.display());
            println!("{}", String::from_utf8_lossy(&log));
        }
    }
}
