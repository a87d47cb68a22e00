//! Runs real brokers in a temporary directory, and observes them from outside.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use crate::BrokerArguments;
use crate::directory::{bytes_below, copy_below};
use crate::failure::Failure;

/// Timeout for a broker to become ready.
const READY_WITHIN: Duration = Duration::from_secs(120);
/// Interval of checking whether a broker is ready: the precision of the measurement.
const READY_INTERVAL: Duration = Duration::from_millis(1);

/// The variable that names the kind of backup store.
const STORE: &str = "ZEEBE_BROKER_DATA_BACKUP_STORE";

/// Directories, ports and configuration of one or more brokers. With several, each has a replica of
/// every partition.
pub struct Place {
    program: PathBuf,
    /// Whether brokers run on the first processor alone.
    pinned: bool,
    directory: tempfile::TempDir,
    nodes: Vec<Node>,
}

/// Which way data is copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// From the broker.
    Keep,
    /// To the broker.
    Take,
}

/// Configuration of a broker.
struct Node {
    variables: Vec<(&'static str, String)>,
    data: PathBuf,
    gateway: u16,
    management: u16,
    internal: u16,
}

/// Running brokers; they are killed when this is dropped.
pub struct Broker {
    children: Vec<Child>,
}

/// Reserves a port.
pub fn free_port() -> Result<u16, Failure> {
    skep_ports::free_port().map_err(|error| Failure::io("find a free port", error))
}

impl Place {
    /// Creates empty directories and chooses free ports.
    pub fn new(arguments: &BrokerArguments) -> Result<Place, Failure> {
        Place::with_spares(arguments, 0)
    }

    /// The same with more brokers than the configuration counts.
    pub fn with_spares(arguments: &BrokerArguments, spares: u32) -> Result<Place, Failure> {
        let program = &arguments.program;
        let program = program.canonicalize().map_err(|error| {
            let hint =
                "Build it with: cargo build --release --workspace, or name it with --program";
            Failure::io(format!("find {}. {hint}", program.display()), error)
        })?;
        let directory = tempfile::Builder::new()
            .prefix("skep-load-")
            .tempdir_in(&arguments.directory)
            .and_then(|directory| {
                fs::create_dir(directory.path().join("backups")).map(|()| directory)
            })
            .map_err(|error| {
                Failure::io(
                    format!("make a place below {}", arguments.directory.display()),
                    error,
                )
            })?;
        let mut nodes = Vec::new();
        let internal = (0..arguments.brokers + spares)
            .map(|_| free_port())
            .collect::<Result<Vec<u16>, _>>()?;
        for number in 0..internal.len() {
            nodes.push(Node::new(arguments, directory.path(), number, &internal)?);
        }
        Ok(Place {
            program,
            pinned: arguments.pinned,
            directory,
            nodes,
        })
    }

    /// Lets the first broker serve the REST API, and returns its address.
    pub fn serve_rest(&mut self) -> Result<String, Failure> {
        let port = free_port()?;
        self.nodes[0].variables.extend([
            ("CAMUNDA_REST_ENABLED", "true".to_owned()),
            ("SERVER_PORT", port.to_string()),
            ("SERVER_ADDRESS", "127.0.0.1".to_owned()),
        ]);
        Ok(format!("http://127.0.0.1:{port}"))
    }

    /// Sets a variable of the configuration for all brokers.
    pub fn set(&mut self, name: &'static str, value: &str) {
        for node in &mut self.nodes {
            node.variables.push((name, value.to_owned()));
        }
    }

    /// The path for a file that is deleted with this place.
    pub fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// The address of the first broker's gateway.
    pub fn gateway(&self) -> String {
        self.gateway_of(0)
    }

    /// The address of one of the gateways.
    pub fn gateway_of(&self, broker: usize) -> String {
        format!("http://127.0.0.1:{}", self.nodes[broker].gateway)
    }

    /// The ports at which the brokers reach each other.
    pub fn internal_ports(&self) -> impl Iterator<Item = u16> {
        self.nodes.iter().map(|node| node.internal)
    }

    /// Size of the data directories in bytes.
    pub fn data_bytes(&self) -> Result<u64, Failure> {
        self.nodes.iter().map(|node| bytes_below(&node.data)).sum()
    }

    /// Size of the backup store in bytes.
    pub fn backup_bytes(&self) -> Result<u64, Failure> {
        bytes_below(&self.directory.path().join("backups"))
    }

    fn command(&self, node: &Node) -> Command {
        self.prepared(node, Command::new(&self.program))
    }

    fn prepared(&self, node: &Node, mut command: Command) -> Command {
        command
            .current_dir(self.directory.path())
            .envs(node.variables.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .stdout(Stdio::null());
        command
    }

    fn spawn(&self, node: &Node) -> Result<Child, Failure> {
        let mut command = match self.pinned {
            false => self.command(node),
            true => {
                let mut command = self.prepared(node, Command::new("taskset"));
                command.args(["-c", "0"]).arg(&self.program);
                command
            }
        };
        let spawned = command.arg("broker").spawn();
        spawned.map_err(|error| Failure::io(format!("start {}", self.program.display()), error))
    }

    /// Starts the brokers, and waits only until their management API answers.
    pub fn begin(&self) -> Result<Broker, Failure> {
        self.start_until("/metrics")
    }

    fn start_until(&self, path: &str) -> Result<Broker, Failure> {
        let mut broker = Broker {
            children: Vec::new(),
        };
        for node in &self.nodes {
            broker.children.push(self.spawn(node)?);
        }
        for number in 0..self.nodes.len() {
            self.await_answer(&mut broker, number, path)?;
        }
        Ok(broker)
    }

    /// Starts the brokers, and returns the time until all are ready.
    pub fn start(&self) -> Result<(Broker, Duration), Failure> {
        let begun = Instant::now();
        let broker = self.start_until("/ready")?;
        Ok((broker, begun.elapsed()))
    }

    /// Starts one of the brokers again, and waits until it is ready.
    pub fn restart(&self, broker: &mut Broker, number: usize) -> Result<(), Failure> {
        broker.children[number] = self.spawn(&self.nodes[number])?;
        self.await_ready(broker, number)
    }

    /// Starts one of the brokers again at the lowest priority, so that it stands for one on another
    /// machine: it takes the processors only when the others leave them.
    pub fn begin_aside(&self, broker: &mut Broker, number: usize) -> Result<(), Failure> {
        let mut command = self.prepared(&self.nodes[number], Command::new("nice"));
        let spawned = command.arg("-n19").arg(&self.program).arg("broker").spawn();
        broker.children[number] = spawned.map_err(|error| Failure::io("run nice", error))?;
        // Its start is no part of a catch-up, and would not disturb others on a machine of its own.
        self.await_answer(broker, number, "/metrics")
    }

    fn await_ready(&self, broker: &mut Broker, number: usize) -> Result<(), Failure> {
        self.await_answer(broker, number, "/ready")
    }

    fn await_answer(&self, broker: &mut Broker, number: usize, path: &str) -> Result<(), Failure> {
        let begun = Instant::now();
        let ready = || self.nodes[number].get(path);
        // Earlier releases report readiness before they bind the gateway's port.
        let gateway = (Ipv4Addr::LOCALHOST, self.nodes[number].gateway);
        while !ready().is_ok_and(|answer| answer.starts_with("HTTP/1.1 2"))
            || path == "/ready" && TcpStream::connect(gateway).is_err()
        {
            if begun.elapsed() > READY_WITHIN {
                return Err(Failure::Program("the broker does not get ready".to_owned()));
            }
            if let Ok(Some(status)) = broker.children[number].try_wait() {
                return Err(Failure::Program(format!("the broker ended with {status}")));
            }
            std::thread::sleep(READY_INTERVAL);
        }
        Ok(())
    }

    /// Runs another command of the program with the first broker's configuration, and returns its
    /// duration.
    pub fn run(&self, arguments: &[&str]) -> Result<Duration, Failure> {
        self.run_at(&self.nodes[0], arguments)
    }

    /// Runs a command for each broker, one after the other, and returns the longest duration.
    pub fn run_at_all(&self, arguments: &[&str]) -> Result<Duration, Failure> {
        let mut times = self.nodes.iter().map(|node| self.run_at(node, arguments));
        times.try_fold(Duration::ZERO, |longest, time| Ok(longest.max(time?)))
    }

    fn run_at(&self, node: &Node, arguments: &[&str]) -> Result<Duration, Failure> {
        let begun = Instant::now();
        let output = self
            .command(node)
            .args(arguments)
            .output()
            .map_err(|error| Failure::io(format!("run {}", self.program.display()), error))?;
        if output.status.success() {
            Ok(begun.elapsed())
        } else {
            let text = String::from_utf8_lossy(&output.stderr);
            Err(Failure::Program(format!(
                "skep {}: {}\n{text}",
                arguments.join(" "),
                output.status
            )))
        }
    }

    /// Keeps the first broker's data in another directory, or takes it from there.
    pub fn copy_data(&self, with: &Path, way: Way) -> Result<(), Failure> {
        let data = &self.nodes[0].data;
        match way {
            Way::Keep => copy_below(data, with),
            Way::Take => copy_below(with, data),
        }
    }

    /// Deletes all data.
    pub fn lose_data(&self) -> Result<(), Failure> {
        let mut nodes = self.nodes.iter();
        let lost = nodes.try_for_each(|node| fs::remove_dir_all(&node.data));
        lost.map_err(|error| Failure::io("delete the data", error))
    }

    /// Deletes the data of one of the brokers.
    pub fn lose_data_of(&self, number: usize) -> Result<(), Failure> {
        let lost = fs::remove_dir_all(&self.nodes[number].data);
        lost.map_err(|error| Failure::io("delete the data", error))
    }

    /// A metric of one of the brokers.
    pub fn metric_of(&self, number: usize, name: &str) -> Result<f64, Failure> {
        Ok(sum_of(name, &self.nodes[number].metrics()?))
    }

    /// Calls the management API of the first broker, and returns the body of its answer.
    pub fn manage(&self, method: &str, path: &str, body: &str) -> Result<String, Failure> {
        self.manage_at(0, method, path, body)
    }

    /// The same for any of the brokers.
    pub fn manage_at(
        &self,
        number: usize,
        method: &str,
        path: &str,
        body: &str,
    ) -> Result<String, Failure> {
        let answer = self.nodes[number].call(method, path, body);
        let answer = answer.map_err(|error| Failure::io(format!("{method} {path}"), error))?;
        match answer.split_once("\r\n\r\n") {
            Some((head, body)) if head.starts_with("HTTP/1.1 2") => Ok(body.to_owned()),
            _ => Err(Failure::Program(format!("{method} {path}: {answer}"))),
        }
    }

    /// Sum of a metric over all brokers, and over its labels unless the name has them.
    pub fn metric(&self, name: &str) -> Result<f64, Failure> {
        self.metrics([name]).map(|[sum]| sum)
    }

    /// The same for several metrics, with one request to each broker.
    pub fn metrics<const N: usize>(&self, names: [&str; N]) -> Result<[f64; N], Failure> {
        let text = self.scrape()?;
        Ok(names.map(|name| sum_of(name, &text)))
    }

    /// The highest sample of each metric at any broker; 0 if there is none.
    pub fn highest_samples<const N: usize>(&self, names: [&str; N]) -> Result<[f64; N], Failure> {
        let text = self.scrape()?;
        Ok(names.map(|name| samples_of(name, &text).fold(0.0, f64::max)))
    }

    fn scrape(&self) -> Result<String, Failure> {
        self.nodes.iter().map(Node::metrics).collect()
    }
}

impl Node {
    /// Configures the broker with this number; brokers reach each other at the ports `internal`.
    fn new(
        arguments: &BrokerArguments,
        place: &Path,
        number: usize,
        internal: &[u16],
    ) -> Result<Node, Failure> {
        let (gateway, management) = (free_port()?, free_port()?);
        let backups = place.join("backups").display().to_string();
        let data = place.join(format!("data-{number}"));
        let contacts: Vec<String> = internal
            .iter()
            .map(|port| format!("127.0.0.1:{port}"))
            .collect();
        // Another store can be chosen by the variables with which this program is started.
        let store = std::env::var(STORE).unwrap_or_else(|_| "FILESYSTEM".to_owned());
        let variables = vec![
            ("ZEEBE_BROKER_DATA_DIRECTORY", data.display().to_string()),
            (STORE, store),
            // The measurements that include it switch it on.
            ("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "false".to_owned()),
            ("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH", backups),
            (
                "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
                arguments.partitions.to_string(),
            ),
            ("ZEEBE_BROKER_CLUSTER_NODEID", number.to_string()),
            (
                "ZEEBE_BROKER_CLUSTER_CLUSTERSIZE",
                arguments.brokers.to_string(),
            ),
            (
                "ZEEBE_BROKER_CLUSTER_REPLICATIONFACTOR",
                arguments.brokers.to_string(),
            ),
            (
                "ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS",
                contacts.join(","),
            ),
            (
                "ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT",
                internal[number].to_string(),
            ),
            ("ZEEBE_BROKER_NETWORK_HOST", "127.0.0.1".to_owned()),
            ("ZEEBE_BROKER_GATEWAY_NETWORK_PORT", gateway.to_string()),
            ("MANAGEMENT_SERVER_PORT", management.to_string()),
            ("MANAGEMENT_SERVER_ADDRESS", "127.0.0.1".to_owned()),
            ("CAMUNDA_REST_ENABLED", "false".to_owned()),
            ("SKEP_MANAGEMENT", format!("http://127.0.0.1:{management}")),
        ];
        Ok(Node {
            variables,
            data,
            gateway,
            management,
            internal: internal[number],
        })
    }

    fn metrics(&self) -> Result<String, Failure> {
        self.get("/metrics")
            .map_err(|error| Failure::io("read the metrics", error))
    }

    fn get(&self, path: &str) -> std::io::Result<String> {
        self.call("GET", path, "")
    }

    fn call(&self, method: &str, path: &str, body: &str) -> std::io::Result<String> {
        let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.management))?;
        let length = body.len();
        let request = format!(
            "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes())?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        Ok(answer)
    }
}

fn sum_of(name: &str, metrics: &str) -> f64 {
    samples_of(name, metrics).sum()
}

fn samples_of(name: &str, metrics: &str) -> impl Iterator<Item = f64> {
    metrics.lines().filter_map(move |line| {
        let (labels, value) = line.strip_prefix(name)?.split_once(' ')?;
        (labels.is_empty() || labels.starts_with('{')).then(|| value.parse::<f64>().ok())?
    })
}

fn proc(process: u32, file: &str) -> Result<String, Failure> {
    let path = format!("/proc/{process}/{file}");
    fs::read_to_string(&path).map_err(|error| Failure::io(format!("read {path}"), error))
}

/// CPU time that a process has used.
pub fn cpu_of(process: u32) -> Result<Duration, Failure> {
    let stat = proc(process, "stat")?;
    // The program's name is in parentheses; the fields after it start with the third. User and
    // system time are fields 14 and 15.
    let fields = stat.rsplit_once(')').map_or("", |(_, fields)| fields);
    let times = fields.split_whitespace().skip(11).take(2);
    let ticks: u64 = times.filter_map(|field| field.parse::<u64>().ok()).sum();
    let per_second = rustix::param::clock_ticks_per_second();
    Ok(Duration::from_secs_f64(ticks as f64 / per_second as f64))
}

impl Broker {
    /// Number of brokers.
    pub fn count(&self) -> usize {
        self.children.len()
    }

    /// Resident memory of all brokers in MB: the current sum, and the sum of their maxima.
    pub fn memory(&self) -> Result<(f64, f64), Failure> {
        let sum = |field| self.megabytes(field).map(|all| all.iter().sum());
        Ok((sum("VmRSS:")?, sum("VmHWM:")?))
    }

    /// The highest resident memory that any broker has had, in MB.
    pub fn peak_memory(&self) -> Result<f64, Failure> {
        Ok(self.megabytes("VmHWM:")?.into_iter().fold(0.0, f64::max))
    }

    fn megabytes(&self, field: &str) -> Result<Vec<f64>, Failure> {
        let of = |child: &Child| {
            let status = proc(child.id(), "status")?;
            let line = status.lines().find_map(|line| line.strip_prefix(field));
            let kib = line.and_then(|line| line.trim().trim_end_matches(" kB").parse::<f64>().ok());
            kib.map(|kib| kib * 1024.0 / 1e6)
                .ok_or_else(|| Failure::Program(format!("/proc has no {field}")))
        };
        self.children.iter().map(of).collect()
    }

    /// CPU time that the brokers have used.
    pub fn cpu(&self) -> Result<Duration, Failure> {
        self.children.iter().map(|child| cpu_of(child.id())).sum()
    }

    /// Voluntary and involuntary context switches of each thread of the brokers.
    pub fn switches(&self) -> Result<BTreeMap<String, u64>, Failure> {
        let mut switches = BTreeMap::new();
        for child in &self.children {
            let threads = fs::read_dir(format!("/proc/{}/task", child.id()));
            let threads = threads.map_err(|error| Failure::io("list threads", error))?;
            for thread in threads.flatten() {
                // The thread may have ended meanwhile.
                let status = fs::read_to_string(thread.path().join("status")).unwrap_or_default();
                let counts = status.lines().filter_map(|line| {
                    let (_, count) = line.split_once("ctxt_switches:")?;
                    count.trim().parse::<u64>().ok()
                });
                switches.insert(thread.file_name().display().to_string(), counts.sum());
            }
        }
        Ok(switches)
    }

    /// Kills all brokers, without a graceful shutdown.
    pub fn kill(mut self) -> Result<(), Failure> {
        (0..self.children.len()).try_for_each(|number| self.kill_one(number))
    }

    /// Stops one of them where it is, or lets it go on.
    pub fn suspend_one(&self, number: usize, is_suspended: bool) -> Result<(), Failure> {
        let signal = if is_suspended {
            Signal::STOP
        } else {
            Signal::CONT
        };
        let sent = kill_process(Pid::from_child(&self.children[number]), signal);
        sent.map_err(|error| Failure::io("signal the broker", error.into()))
    }

    /// Stops one of them cleanly.
    pub fn stop_one(&mut self, number: usize) -> Result<(), Failure> {
        let child = &mut self.children[number];
        let sent = kill_process(Pid::from_child(child), Signal::TERM).map_err(std::io::Error::from);
        sent.and_then(|()| child.wait())
            .map(|_| ())
            .map_err(|error| Failure::io("stop the broker", error))
    }

    /// Kills one of them.
    pub fn kill_one(&mut self, number: usize) -> Result<(), Failure> {
        // An instrumented program writes its profile only when it exits.
        if std::env::var_os("LLVM_PROFILE_FILE").is_some()
            && matches!(self.children[number].try_wait(), Ok(None))
        {
            return self.stop_one(number);
        }
        let child = &mut self.children[number];
        child
            .kill()
            .and_then(|()| child.wait())
            .map(|_| ())
            .map_err(|error| Failure::io("kill the broker", error))
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        for number in 0..self.children.len() {
            // The process may have ended already.
            let _ = self.kill_one(number);
        }
    }
}
