//! Real `skep` processes in their own directories.

#![allow(dead_code, reason = "each test uses a part")]

pub mod certificates;
pub mod clouds;
pub mod cluster;
pub mod fault_proxy;
pub mod orders;
pub mod restorable;
pub mod s3;
pub mod seaweed;
pub mod small_disk;

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

/// Reached only by a program that hangs; not part of any measurement.
pub const TIMEOUT: Duration = Duration::from_secs(120);
/// Interval between two checks.
pub const PAUSE: Duration = Duration::from_millis(20);
/// The exit code of `skep` for a failed backup.
const BACKUP_FAILED: i32 = 7;

/// The program under test.
pub const SKEP: &str = env!("CARGO_BIN_EXE_skep");

/// The repository.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../..")
        .canonicalize()
        .unwrap()
}

/// The directories, ports and environment of a broker, whether it runs or not.
pub struct Place {
    pub directory: tempfile::TempDir,
    pub variables: Vec<(String, String)>,
    gateway_port: u16,
    management_port: u16,
}

/// A port reserved for this test.
pub fn free_port() -> u16 {
    skep_ports::free_port().unwrap()
}

/// The first of `count` consecutive ports, each reserved as with [`free_port`].
pub fn free_port_block(count: u16) -> u16 {
    skep_ports::free_port_block(count).unwrap()
}

impl Place {
    /// A place with backups in a directory.
    pub fn new(partitions: u32) -> Place {
        let mut place = Place::without_store(partitions);
        let backups = place.directory.path().join("backups");
        std::fs::create_dir(&backups).unwrap();
        place.set("ZEEBE_BROKER_DATA_BACKUP_STORE", "FILESYSTEM");
        place.set(
            "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH",
            backups.to_str().unwrap(),
        );
        place
    }

    /// A place without a backup store.
    pub fn without_store(partitions: u32) -> Place {
        let mut place = Place {
            directory: tempfile::tempdir().unwrap(),
            variables: Vec::new(),
            gateway_port: free_port(),
            management_port: free_port(),
        };
        let data = place.data();
        let (gateway, management) = (place.gateway_port, place.management_port);
        place.set("ZEEBE_BROKER_DATA_DIRECTORY", data.to_str().unwrap());
        place.set("ZEEBE_BROKER_DATA_DISK_FREESPACE_PROCESSING", "64MB");
        place.set(
            "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
            &partitions.to_string(),
        );
        // While builds run on the same machine, everything may stall for longer than the default
        // timeout.
        place.set("ZEEBE_BROKER_GATEWAY_CLUSTER_REQUESTTIMEOUT", "2m");
        place.set("ZEEBE_BROKER_NETWORK_HOST", "127.0.0.1");
        place.set("ZEEBE_BROKER_GATEWAY_NETWORK_PORT", &gateway.to_string());
        place.set("MANAGEMENT_SERVER_PORT", &management.to_string());
        place.set("MANAGEMENT_SERVER_ADDRESS", "127.0.0.1");
        place.set("CAMUNDA_REST_ENABLED", "false");
        // Most tests count on having only the backups that they take; see `use_backup_defaults`.
        place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "false");
        place.set("ZEEBE_BROKER_DATA_BACKUP_ONEMPTYSTART", "report");
        // Settings for the client commands.
        place.set("ZEEBE_ADDRESS", &format!("127.0.0.1:{gateway}"));
        let own = format!("http://127.0.0.1:{management}");
        place.set("SKEP_MANAGEMENT", &own);
        // Without `serve_rest`, a command must fail instead of reaching a broker at the default port.
        place.set("CAMUNDA_REST_ADDRESS", &own);
        place
    }

    /// Gives the broker the continuous backup and the wait for a restore, as by default.
    pub fn use_backup_defaults(&mut self) {
        self.unset("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS");
        self.unset("ZEEBE_BROKER_DATA_BACKUP_ONEMPTYSTART");
    }

    /// Lets the broker serve the REST API, at the port that is returned.
    pub fn serve_rest(&mut self) -> u16 {
        let port = free_port();
        self.set("CAMUNDA_REST_ENABLED", "true");
        self.set("SERVER_PORT", &port.to_string());
        self.set("SERVER_ADDRESS", "127.0.0.1");
        self.set("CAMUNDA_REST_ADDRESS", &format!("http://127.0.0.1:{port}"));
        port
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.push((name.to_owned(), value.to_owned()));
    }

    pub fn unset(&mut self, name: &str) {
        self.variables.retain(|(found, _)| found != name);
    }

    /// The value of an environment variable that was set.
    pub fn variable(&self, name: &str) -> &str {
        let set = self.variables.iter().rev().find(|(found, _)| found == name);
        &set.unwrap_or_else(|| panic!("{name} is not set")).1
    }

    pub fn data(&self) -> PathBuf {
        self.directory.path().join("data")
    }

    /// A command in this place's directory, with its environment.
    pub fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command
            .current_dir(self.directory.path())
            .envs(self.variables.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null());
        command
    }

    /// Runs `skep` and waits until it exits.
    pub fn run(&self, arguments: &[&str]) -> Output {
        self.command(SKEP).args(arguments).output().unwrap()
    }

    /// Runs `skep`, which must succeed; returns its output.
    pub fn skep(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments);
        let text = text_of(&output);
        assert!(
            output.status.success(),
            "skep {arguments:?}: {}\n{text}",
            output.status
        );
        text
    }

    /// Runs `skep`, which must fail; returns the exit code and the output.
    pub fn fails(&self, arguments: &[&str]) -> (i32, String) {
        let output = self.run(arguments);
        let text = text_of(&output);
        let code = output
            .status
            .code()
            .unwrap_or_else(|| panic!("skep {arguments:?}: {text}"));
        assert_ne!(code, 0, "skep {arguments:?} succeeded: {text}");
        (code, text)
    }

    /// Repeats a command until it succeeds, and returns its output. For commands that may be
    /// executed twice while a leader may fail.
    #[track_caller]
    pub fn insist(&self, arguments: &[&str]) -> String {
        let end = Instant::now() + TIMEOUT;
        loop {
            let output = self.run(arguments);
            let text = text_of(&output);
            if output.status.success() {
                return text;
            }
            let final_failure = output.status.code() == Some(BACKUP_FAILED);
            assert!(
                Instant::now() < end && !final_failure,
                "skep {arguments:?}: {}\n{text}",
                output.status
            );
            std::thread::sleep(PAUSE);
        }
    }

    /// Requests a backup until all partitions have written its checkpoint, even if leaders fail
    /// meanwhile.
    #[track_caller]
    pub fn begin_backup(&self, id: u64) {
        let (end, number) = (Instant::now() + TIMEOUT, id.to_string());
        let taken = format!("The latest backup has id {id}.");
        loop {
            let output = self.run(&["backup", "take", &number]);
            let text = text_of(&output);
            // The response to an earlier attempt was lost.
            if output.status.success() || text.contains(&taken) {
                return;
            }
            assert!(Instant::now() < end, "backup {id}: {text}");
            std::thread::sleep(PAUSE);
        }
    }

    /// Takes a backup and waits until it is completed, even if leaders fail meanwhile.
    #[track_caller]
    pub fn take_backup(&self, id: u64) {
        self.begin_backup(id);
        self.insist(&["backup", "wait", &id.to_string()]);
    }

    /// Starts a broker and waits until it reports that it is running.
    pub fn start(&self) -> Running {
        Running::spawn(self.command(SKEP).arg("broker"))
    }

    /// Sends a GET request to the management API; returns status and body.
    pub fn get(&self, path: &str) -> (u16, String) {
        self.ask("GET", path, "")
    }

    /// Sends a request to the management API; returns status and body.
    pub fn ask(&self, method: &str, path: &str, body: &str) -> (u16, String) {
        self.try_ask(method, path, body).unwrap()
    }

    /// Sends the credentials that `skep` would.
    fn try_ask(&self, method: &str, path: &str, body: &str) -> std::io::Result<(u16, String)> {
        let mut header = String::new();
        if self
            .variables
            .iter()
            .any(|(name, _)| name == "SKEP_MANAGEMENT_USERNAME")
        {
            let pair =
                ["USERNAME", "PASSWORD"].map(|it| self.variable(&format!("SKEP_MANAGEMENT_{it}")));
            header = format!(
                "authorization: Basic {}\r\n",
                BASE64_STANDARD.encode(pair.join(":"))
            );
        }
        send(self.management_port, (method, path), &header, body)
    }

    /// Like [`Place::get`], but the broker may not be running.
    pub fn try_get(&self, path: &str) -> std::io::Result<(u16, String)> {
        self.try_ask("GET", path, "")
    }

    /// Deletes the data directory.
    pub fn lose_data(&self) {
        std::fs::remove_dir_all(self.data()).unwrap();
    }
}

/// Sends an HTTP request to a port of this machine; returns status and body. The request's body is
/// JSON or empty.
pub fn request(port: u16, method: &str, path: &str, body: &str) -> (u16, String) {
    try_request(port, method, path, body).unwrap()
}

/// Like [`request`], but the connection may be refused or closed.
pub fn try_request(
    port: u16,
    method: &str,
    path: &str,
    body: &str,
) -> std::io::Result<(u16, String)> {
    send(port, (method, path), "", body)
}

fn send(
    port: u16,
    (method, path): (&str, &str),
    headers: &str,
    body: &str,
) -> std::io::Result<(u16, String)> {
    let mut connection = TcpStream::connect(("127.0.0.1", port))?;
    let head = format!(
        "{method} {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json\r\n"
    );
    let request = format!(
        "{head}{headers}content-length: {}\r\n\r\n{body}",
        body.len()
    );
    connection.write_all(request.as_bytes())?;
    let mut answer = String::new();
    connection.read_to_string(&mut answer)?;
    let parsed = answer.split_once("\r\n\r\n").and_then(|(head, body)| {
        let status = head.split(' ').nth(1)?.parse().ok()?;
        Some((status, body.to_owned()))
    });
    parsed.ok_or_else(|| std::io::ErrorKind::UnexpectedEof.into())
}

pub fn text_of(output: &Output) -> String {
    format!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    )
}

/// A running broker; killed when dropped.
pub struct Running {
    child: Child,
    output: mpsc::Receiver<String>,
    heard: Vec<String>,
}

impl Running {
    /// Its highest resident memory so far.
    pub fn peak_mebibytes(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let mut words = status
            .split_whitespace()
            .skip_while(|word| *word != "VmHWM:");
        words.nth(1).unwrap().parse::<u64>().unwrap() >> 10
    }

    /// Starts the command and waits until it reports that the broker is running.
    pub fn spawn(command: &mut Command) -> Running {
        Running::spawn_until(command, "the broker is running")
    }

    /// Starts the command and waits for a log line that contains `text`.
    pub fn spawn_until(command: &mut Command, text: &str) -> Running {
        let mut child = command
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit())
            .spawn()
            .unwrap();
        let stdout = child.stdout.take().unwrap();
        let (lines, output) = mpsc::channel();
        let process = child.id();
        std::thread::spawn(move || read_lines(process, stdout, &lines));
        let mut running = Running {
            child,
            output,
            heard: Vec::new(),
        };
        running.await_line(text);
        running
    }

    /// Waits for a further log line that contains `text`.
    #[track_caller]
    pub fn await_line(&mut self, text: &str) -> String {
        self.await_line_with(&[text])
    }

    /// Waits for a further log line that contains all of these texts.
    #[track_caller]
    pub fn await_line_with(&mut self, texts: &[&str]) -> String {
        loop {
            match self.output.recv_timeout(TIMEOUT) {
                Ok(line) => self.heard.push(line),
                Err(error) => {
                    let heard = self.heard.join("\n");
                    panic!("{texts:?} did not come ({error}). Until then:\n{heard}")
                }
            }
            let has_all = |line: &&String| texts.iter().all(|text| line.contains(text));
            if let Some(line) = self.heard.last().filter(has_all) {
                return line.clone();
            }
        }
    }

    /// The first log line that contains `text`; waits for it if necessary.
    pub fn line(&mut self, text: &str) -> String {
        let heard = self.heard.iter().find(|line| line.contains(text)).cloned();
        heard.unwrap_or_else(|| self.await_line(text))
    }

    /// Kills the process without a chance to clean up.
    pub fn kill(mut self) {
        self.child.kill().unwrap();
        let status = self.child.wait().unwrap();
        assert_eq!(status.signal(), Some(9), "it had ended before: {status}");
    }

    /// Waits until the process ends by itself; returns the exit code.
    pub fn ended(mut self) -> Option<i32> {
        self.child.wait().unwrap().code()
    }

    /// Stops the process with SIGTERM; returns the exit code.
    pub fn stop(self) -> Option<i32> {
        self.signal("TERM")
    }

    /// Sends a signal and waits until the process ends.
    pub fn signal(mut self, signal: &str) -> Option<i32> {
        self.begin_to_stop(signal);
        self.child.wait().unwrap().code()
    }

    /// Sends a signal without waiting for the end of the process.
    pub fn begin_to_stop(&mut self, signal: &str) {
        let sent = Command::new("kill")
            .args(["-s", signal, &self.child.id().to_string()])
            .status()
            .unwrap();
        assert!(sent.success());
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Also prints the lines: the test runner captures them, and shows them if the test fails.
fn read_lines(process: u32, stdout: impl Read, lines: &mpsc::Sender<String>) {
    for line in BufReader::new(stdout).lines().map_while(Result::ok) {
        println!("[{process}] {line}");
        if lines.send(line).is_err() {
            return;
        }
    }
}
