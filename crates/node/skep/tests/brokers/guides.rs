//! Runs the sessions that the guides show, and compares their output.
//!
//! A block marked `sh broker` starts the page's broker; without one, that is `skep dev`. In a block
//! marked `console`, commands follow `$ `. A line `...` stands for any lines. Keys, times, sizes,
//! paths and addresses may differ from the page's, but counts may not.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::time::Instant;

use crate::common::{PAUSE, Place, Running, TIMEOUT, repository};
use crate::workers::find_program;

/// The digits of a key of the first partitions.
const KEY_DIGITS: usize = 16;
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

fn keys(text: &str) -> impl Iterator<Item = String> {
    let numbers = text.split(|it: char| !it.is_ascii_digit());
    numbers.filter(|it| it.len() == KEY_DIGITS).map(Into::into)
}

/// The commands of a block, each with its output.
fn exchanges(block: &str) -> Vec<(String, String)> {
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
    place: Place,
    exports: String,
    /// The real key for each one of the page.
    keys: BTreeMap<String, String>,
}

impl Session {
    fn new() -> Session {
        let mut place = Place::without_store(1);
        place.unset("ZEEBE_BROKER_DATA_DIRECTORY");
        place.set("TZ", "UTC");
        place.serve_rest();
        find_program(&mut place);
        let examples = place.directory.path().join("examples");
        symlink(repository().join("examples"), examples).unwrap();
        Session {
            place,
            exports: String::new(),
            keys: BTreeMap::new(),
        }
    }

    fn start(&self, block: &str) -> Running {
        let (before, last) = block.rsplit_once('\n').unwrap_or(("", block));
        let mut shell = self.place.command("bash");
        let broker = Running::spawn(shell.args(["-euc", &format!("{before}\nexec {last}")]));
        // A reader is slower than the first backup.
        let end = Instant::now() + TIMEOUT;
        while let (status, state) = self.place.get("/actuator/backups")
            && (status >= 500 || status == 200 && !state.contains("COMPLETED"))
        {
            assert!(Instant::now() < end, "{state}");
            std::thread::sleep(PAUSE);
        }
        broker
    }

    /// Repeats a command until it prints what is shown, since backups and timers take their time.
    fn run(&mut self, command: &str, shown: &str) {
        let mut real = command
            .replace(
                "localhost:8080",
                self.place.variable("CAMUNDA_REST_ADDRESS"),
            )
            .replace("localhost:9600", self.place.variable("SKEP_MANAGEMENT"));
        for key in keys(command) {
            real = real.replace(&key, &self.keys[&key]);
        }
        let script = format!("exec 2>&1\n{}{real}", self.exports);
        let (end, mut first) = (Instant::now() + TIMEOUT, None);
        loop {
            let mut shell = self.place.command("bash");
            let output = shell.args(["-euc", &script]).output().unwrap();
            let printed = String::from_utf8(output.stdout).unwrap();
            if output.status.success() != shown.contains("error: ")
                && agrees(&masked(shown), &masked(&printed))
            {
                let pairs = keys(shown).zip(keys(&printed));
                self.keys.extend(pairs.filter(|_| !shown.contains("...\n")));
                break;
            }
            let first = first.get_or_insert(printed);
            assert!(Instant::now() < end, "$ {command}\n{first}\nnot\n{shown}");
            std::thread::sleep(10 * PAUSE);
        }
        if command.starts_with("export ") {
            self.exports += &format!("{real}\n");
        }
    }
}

fn follow(page: &str) {
    let text = std::fs::read_to_string(repository().join("docs/guides").join(page)).unwrap();
    let (mut session, mut broker) = (Session::new(), None::<Running>);
    for block in text.split("\n```").skip(1).step_by(2) {
        match block.split_once('\n') {
            Some(("sh broker", commands)) => {
                broker.take().map(Running::stop);
                broker = Some(session.start(commands));
            }
            Some(("console", block)) => {
                broker.get_or_insert_with(|| session.start("skep dev"));
                for (command, shown) in exchanges(block) {
                    session.run(&command, &shown);
                }
            }
            _ => {}
        }
    }
    assert!(broker.is_some(), "{page} shows no session");
}

macro_rules! guides {
    ($($name:ident: $page:literal,)+) => {
        const PAGES: &[&str] = &[$($page),+];
        $(#[test]
        fn $name() {
            follow($page);
        })+
    };
}

guides! {
    access_control: "access-control.md",
    backup_and_restore: "backup-and-restore.md",
    backup_disaster_recovery: "backup/disaster-recovery.md",
    backup_encryption: "backup/encryption.md",
    backup_off_site_copies: "backup/off-site-copies.md",
    backup_point_in_time_recovery: "backup/point-in-time-recovery.md",
    backup_restore: "backup/restore.md",
    backup_schedule: "backup/schedule.md",
    backup_stores: "backup/stores.md",
    backup_timelines: "backup/timelines.md",
    backup_verification: "backup/verification.md",
    capacity: "capacity.md",
    charts: "charts.md",
    developing: "developing.md",
    erasure: "erasure.md",
    exporters: "exporters.md",
    identity_recovery: "identity-recovery.md",
    mcp: "mcp.md",
    monitoring: "monitoring.md",
    restore_instances: "restore-instances.md",
    scaling: "scaling.md",
    searching: "searching.md",
    secrets: "secrets.md",
    security: "security.md",
    tasks: "tasks.md",
    tenants: "tenants.md",
    testing_processes: "testing-processes.md",
    troubleshooting: "troubleshooting.md",
    upgrade: "upgrade.md",
    waiting: "waiting.md",
}

#[test]
fn every_guide_with_a_session_is_followed() {
    for folder in ["", "backup/"] {
        for entry in repository()
            .join("docs/guides")
            .join(folder)
            .read_dir()
            .unwrap()
        {
            let entry = entry.unwrap();
            let page = format!("{folder}{}", entry.file_name().display());
            let text = std::fs::read_to_string(entry.path()).unwrap_or_default();
            assert_eq!(
                text.contains("```console"),
                PAGES.contains(&&*page),
                "{page}"
            );
        }
    }
}

#[test]
fn counts_must_agree_but_not_keys_and_times() {
    let agrees = |shown, printed| agrees(&masked(shown), &masked(printed));
    let shown = "3 jobs in 12 ms, key 2251799813685249";
    assert!(agrees(shown, "3 jobs  in 9 ms, key 2251799813685300"));
    assert!(!agrees(shown, "4 jobs in 12 ms, key 2251799813685249"));
    assert!(agrees("a\n...\nd", "a\nb\nc\nd") && !agrees("a\n...\nd", "a\nb"));
}
