//! Runs the sessions that the guides show, and compares their output.
//!
//! A block marked `sh NAME` replaces the program in that terminal; without one, `skep dev` runs in
//! the terminal `broker`. In other languages, the name is that of a file to write. In a block marked
//! `console`, commands follow `$ `. A line `...` stands for any lines. Keys, times, sizes, paths and
//! addresses may differ from the page's, but counts may not.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::time::Instant;

use crate::common::{
    PAUSE, Place, Running, SKEP, TIMEOUT, free_port, free_port_block, repository, request,
};
use crate::sinks::pushed::kafka::Kafka;
use crate::sinks::servers::{OpenSearch, Postgres};
use crate::workers::find_program;

/// The digits of a key of the first partitions.
const KEY_DIGITS: usize = 16;
/// Three brokers on one machine have ten ports each, after each default port.
const PORTS: u16 = 30;
const UNITS: [&str; 7] = ["ms", "s", "B", "KiB", "MiB", "GiB", "TiB"];

fn is_unit(word: &str) -> bool {
    UNITS.contains(&word.trim_matches(|it: char| it.is_ascii_punctuation()))
}

/// The words of each line, with `#` for those that differ between runs.
fn masked(text: &str) -> Vec<Vec<&str>> {
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    let mask = |line| {
        let words = Vec::from_iter(str::split_whitespace(line));
        let varies = |at: usize| {
            let word = words[at];
            let number = word.trim_matches(|it: char| it.is_ascii_punctuation());
            let is_count =
                number.parse::<u16>().is_ok() && !words.get(at + 1).is_some_and(|it| is_unit(it));
            let has_digit = word.contains(|it: char| it.is_ascii_digit());
            has_digit && !is_count || is_unit(word) || word.starts_with('/')
        };
        Vec::from_iter((0..words.len()).map(|at| if varies(at) { "#" } else { words[at] }))
    };
    lines.map(mask).collect()
}

fn agrees(shown: &[Vec<&str>], printed: &[Vec<&str>]) -> bool {
    match shown.split_first() {
        None => printed.is_empty(),
        Some((line, rest)) if *line == ["..."] => {
            (0..=printed.len()).any(|skipped| agrees(rest, &printed[skipped..]))
        }
        Some((line, rest)) => printed.first() == Some(line) && agrees(rest, &printed[1..]),
    }
}

pub fn shows(shown: &str, printed: &str) -> bool {
    agrees(&masked(shown), &masked(printed))
}

fn keys(text: &str) -> impl Iterator<Item = String> {
    let numbers = text.split(|it: char| !it.is_ascii_digit());
    numbers.filter(|it| it.len() == KEY_DIGITS).map(Into::into)
}

/// The commands of a block, each with its output.
pub fn exchanges(block: &str) -> Vec<(String, String)> {
    let mut exchanges: Vec<(String, String)> = Vec::new();
    for line in block.lines() {
        match (line.strip_prefix("$ "), exchanges.last_mut()) {
            (Some(command), _) => exchanges.push((command.to_owned(), String::new())),
            (None, Some((command, _))) if command.ends_with('\\') => {
                *command += &format!("\n{line}")
            }
            (None, Some((_, output))) => *output += &format!("{line}\n"),
            (None, None) => panic!("a session begins with a command: {line}"),
        }
    }
    exchanges
}

struct Session {
    terminals: BTreeMap<String, Running>,
    place: Place,
    exports: String,
    /// The real key or port for each one of the page.
    numbers: BTreeMap<String, String>,
}

impl Session {
    fn new() -> Session {
        let mut session = Session {
            terminals: BTreeMap::new(),
            place: Place::without_store(1),
            exports: String::new(),
            numbers: BTreeMap::new(),
        };
        let [gateway, management, rest] = [26500, 9600, 8080].map(|shown| {
            let first = free_port_block(PORTS);
            (0..PORTS).for_each(|offset| session.map_port(shown + offset, first + offset));
            first
        });
        let place = &mut session.place;
        place.serve_rest();
        place.use_backup_defaults();
        for (name, port) in [
            ("ZEEBE_BROKER_GATEWAY_NETWORK_PORT", gateway),
            ("SKEP_CLUSTER_PORT", gateway),
            ("MANAGEMENT_SERVER_PORT", management),
            ("SKEP_CLUSTER_MANAGEMENT_PORT", management),
            ("SERVER_PORT", rest),
            ("SKEP_CLUSTER_REST_PORT", rest),
        ] {
            place.set(name, &port.to_string());
        }
        place.set("ZEEBE_ADDRESS", &format!("127.0.0.1:{gateway}"));
        place.set("SKEP_MANAGEMENT", &format!("http://127.0.0.1:{management}"));
        place.set("CAMUNDA_REST_ADDRESS", &format!("http://127.0.0.1:{rest}"));
        place.unset("ZEEBE_BROKER_DATA_DIRECTORY");
        place.set("SKEP_PROGRAM", SKEP);
        place.set("TZ", "UTC");
        find_program(place);
        for name in ["examples", "deploy", "run", "tools"] {
            symlink(repository().join(name), place.directory.path().join(name)).unwrap();
        }
        session
    }

    /// A session that finds the programs of an installation of `./test`.
    fn with_tools(name: &str) -> Session {
        let mut session = Session::new();
        let programs = repository().join(".tools").join(name).join("bin");
        let path = format!("{}:{}", programs.display(), session.place.variable("PATH"));
        session.place.set("PATH", &path);
        session
    }

    fn map_port(&mut self, shown: u16, real: u16) {
        self.numbers.insert(shown.to_string(), real.to_string());
    }

    fn real(&self, text: &str) -> String {
        let runs = text
            .as_bytes()
            .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
        let runs = runs.map(|run| str::from_utf8(run).unwrap());
        runs.map(|run| self.numbers.get(run).map_or(run, String::as_str))
            .collect()
    }

    fn start(&mut self, terminal: &str, block: &str) {
        self.terminals.remove(terminal).map(Running::stop);
        if block == "# Ctrl-C" {
            return;
        }
        let block = self.real(block);
        let (before, last) = block.rsplit_once('\n').unwrap_or(("", &block));
        let script = format!("{}{before}\necho started\nexec {last}", self.exports);
        let mut shell = self.place.command("bash");
        let mut program = Running::spawn_until(shell.args(["-euc", &script]), "started");
        if terminal == "broker" {
            program.await_line("the broker is running");
            self.await_first_backup();
        }
        self.terminals.insert(terminal.to_owned(), program);
    }

    /// A reader is slower than the first backup.
    fn await_first_backup(&self) {
        let port = self.real("9600").parse().unwrap();
        let end = Instant::now() + TIMEOUT;
        while let (status, state) = request(port, "GET", "/actuator/backups?all=true", "")
            && (status >= 500 || status == 200 && !state.contains("COMPLETED"))
        {
            assert!(Instant::now() < end, "{state}");
            std::thread::sleep(PAUSE);
        }
    }

    /// Repeats a command until it prints what is shown, since backups and timers take their time.
    fn run(&mut self, command: &str, shown: &str) {
        let script = format!("exec 2>&1\n{}{}", self.exports, self.real(command));
        let run = |script: &str| {
            let mut shell = self.place.command("bash");
            let output = shell.args(["-euc", script]).output().unwrap();
            (
                output.status.success(),
                String::from_utf8(output.stdout).unwrap(),
            )
        };
        if command.starts_with("export ") {
            let (succeeded, variables) = run(&format!("{script}\nexport -p"));
            assert!(succeeded && shown.is_empty(), "$ {command}");
            self.exports = variables;
            return;
        }
        let (end, mut first) = (Instant::now() + TIMEOUT, None);
        loop {
            let (succeeded, printed) = run(&script);
            if succeeded != shown.contains("error: ") && shows(shown, &printed) {
                let pairs = keys(shown).zip(keys(&printed));
                self.numbers
                    .extend(pairs.filter(|_| !shown.contains("...\n")));
                return;
            }
            let first = first.get_or_insert_with(|| printed.clone());
            assert!(
                Instant::now() < end,
                "$ {command}\n{first}\nthen\n{printed}\nnot\n{shown}"
            );
            std::thread::sleep(10 * PAUSE);
        }
    }

    fn follow(mut self, page: &str) {
        let text = std::fs::read_to_string(repository().join("docs/guides").join(page)).unwrap();
        for block in text.split("\n```").skip(1).step_by(2) {
            let (mark, block) = block.split_once('\n').unwrap();
            match mark.split_once(' ') {
                Some(("sh", terminal)) => self.start(terminal, block),
                Some((_, file)) => {
                    let path = self.place.directory.path().join(file);
                    std::fs::write(path, self.real(block)).unwrap();
                }
                None if mark == "console" => {
                    // A store is checked before a broker uses it.
                    let rest = block.replace("$ skep backup check-store", "");
                    let needs_broker = ["$ skep ", "$ curl "].iter().any(|it| rest.contains(it));
                    if needs_broker && self.terminals.is_empty() {
                        self.start("broker", "skep dev");
                    }
                    for (command, shown) in exchanges(block) {
                        self.run(&command, &shown);
                    }
                }
                None => {}
            }
        }
    }
}

impl Drop for Session {
    /// A script that is killed would leave its brokers running.
    fn drop(&mut self) {
        self.terminals.remove("broker");
        for program in std::mem::take(&mut self.terminals).into_values() {
            program.stop();
        }
    }
}

macro_rules! guides {
    ($($name:ident: $page:literal,)+) => {
        const PAGES: &[&str] = &[$($page),+];
        $(#[test]
        fn $name() {
            Session::new().follow($page);
        })+
    };
}

guides! {
    access_control: "access-control.md",
    audit: "audit.md",
    backup_and_restore: "backup-and-restore.md",
    backup_disaster_recovery: "backup/disaster-recovery.md",
    backup_encryption: "backup/encryption.md",
    backup_off_site_copies: "backup/off-site-copies.md",
    backup_ownership: "backup/ownership.md",
    backup_point_in_time_recovery: "backup/point-in-time-recovery.md",
    backup_ransomware_protection: "backup/ransomware-protection.md",
    backup_restore: "backup/restore.md",
    backup_schedule: "backup/schedule.md",
    backup_stores: "backup/stores.md",
    backup_timelines: "backup/timelines.md",
    backup_verification: "backup/verification.md",
    capacity: "capacity.md",
    charts: "charts.md",
    clients: "clients.md",
    cluster: "cluster.md",
    connectors: "connectors.md",
    console: "console.md",
    deployment: "deployment.md",
    desktop_modeler: "desktop-modeler.md",
    developing: "developing.md",
    erasure: "erasure.md",
    exporters: "exporters.md",
    from_zeebe: "from-zeebe.md",
    identity_recovery: "identity-recovery.md",
    mcp: "mcp.md",
    monitoring: "monitoring.md",
    restore_instances: "restore-instances.md",
    rewind: "rewind.md",
    scaling: "scaling.md",
    searching: "searching.md",
    secrets: "secrets.md",
    security: "security.md",
    sign_in: "sign-in.md",
    standby: "standby.md",
    tasks: "tasks.md",
    tenants: "tenants.md",
    testing_processes: "testing-processes.md",
    troubleshooting: "troubleshooting.md",
    upgrade: "upgrade.md",
    waiting: "waiting.md",
}

#[test]
fn tracing() {
    let mut session = Session::new();
    session.map_port(4318, free_port());
    session.follow("tracing.md");
}

#[test]
#[ignore = "needs Python with standardwebhooks"]
fn webhook_guide() {
    let mut session = Session::with_tools("webhook-venv");
    session.map_port(8000, free_port());
    session.follow("webhooks.md");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn postgresql_guide() {
    let (mut session, server) = (Session::with_tools("postgresql"), Postgres::start());
    session.map_port(5432, server.port);
    for (name, value) in [
        ("PGHOST", "127.0.0.1"),
        ("PGPORT", &server.port.to_string()),
        ("PGDATABASE", "postgres"),
        ("PGUSER", "skep"),
        ("PGPASSWORD", Postgres::PASSWORD),
    ] {
        session.place.set(name, value);
    }
    session.follow("postgresql.md");
}

#[test]
#[ignore = "needs Kafka"]
fn kafka_guide() {
    let (mut session, server) = (
        Session::with_tools("kafka-venv"),
        Kafka::start(|_| Vec::new()),
    );
    session.map_port(9092, server.port);
    session.follow("kafka.md");
}

#[test]
#[ignore = "needs OpenSearch"]
fn opensearch_guide() {
    let (mut session, server) = (Session::new(), OpenSearch::start());
    session.map_port(9200, server.port);
    session.follow("opensearch.md");
}

#[test]
#[ignore = "needs Helm, which is installed with kube-apiserver"]
fn kubernetes_guide() {
    Session::with_tools("kubernetes").follow("kubernetes.md");
}

#[test]
fn every_guide_has_a_session() {
    // The first two are followed by `agents.rs` and `standby/runbook.rs`.
    let others = [
        "agents.md",
        "standby-runbook.md",
        "kafka.md",
        "kubernetes.md",
        "opensearch.md",
        "postgresql.md",
        "tracing.md",
        "webhooks.md",
    ];
    for folder in ["", "backup/"] {
        let entries = repository().join("docs/guides").join(folder).read_dir();
        for entry in entries
            .unwrap()
            .map(Result::unwrap)
            .filter(|it| it.path().is_file())
        {
            let page = format!("{folder}{}", entry.file_name().display());
            let text = std::fs::read_to_string(entry.path()).unwrap();
            assert!(
                PAGES.contains(&&*page) || others.contains(&&*page),
                "{page}"
            );
            assert!(text.contains("```console") || page == "agents.md", "{page}");
        }
    }
}

#[test]
fn counts_must_agree_but_not_keys_and_times() {
    let shown = "3 jobs in 12 ms, key 2251799813685249";
    assert!(shows(shown, "3 jobs  in 9 ms, key 2251799813685300"));
    assert!(!shows(shown, "4 jobs in 12 ms, key 2251799813685249"));
    assert!(shows("a\n...\nd", "a\nb\nc\nd") && !shows("a\n...\nd", "a\nb"));
}
