#![allow(clippy::unwrap_used, reason = "a test may panic")]

use super::*;
use crate::usage;

/// Commands that print no data: they run, write files, or only confirm. `feel` and `evaluate` always
/// print JSON.
const WITHOUT_DATA: [&str; 21] = [
    "init",
    "broker",
    "dev",
    "gateway",
    "work",
    "completions",
    "man",
    CONNECTION,
    "feel",
    "evaluate",
    "set",
    "unset",
    "skip",
    "complete",
    "create",
    "update",
    "assign",
    "unassign",
    "change-password",
    "recover-admin",
    "delete",
];

/// Verbs that destroy something, wherever they are.
const DESTROYING: [&str; 17] = [
    "delete",
    "cancel",
    "remove",
    "clean",
    "reset-state",
    "keys",
    "disable",
    "discard-previous",
    "undo",
    "choose",
    "scale",
    "replace",
    "recover",
    "accept-empty",
    "promote",
    "rejoin",
    "fire",
];

/// The commands without subcommands, with their paths.
fn leaves() -> Vec<(String, Command)> {
    let mut program = command();
    program.build();
    let (mut open, mut leaves) = (vec![program], Vec::new());
    while let Some(command) = open.pop() {
        open.extend(
            command
                .get_subcommands()
                .filter(|it| it.get_name() != "help")
                .cloned(),
        );
        if !command.has_subcommands() {
            leaves.push((command.get_bin_name().unwrap().to_owned(), command));
        }
    }
    assert!(leaves.len() > 100);
    leaves
}

fn has(command: &Command, option: &str) -> bool {
    command
        .get_arguments()
        .any(|it| it.get_long() == Some(option))
}

#[test]
fn whatever_prints_data_has_json() {
    for (path, command) in leaves() {
        let prints_data = !WITHOUT_DATA.contains(&command.get_name());
        assert!(has(&command, JSON) || !prints_data, "{path}");
    }
}

#[test]
fn whatever_destroys_has_a_dry_run_and_a_confirmation() {
    for (path, command) in leaves() {
        if DESTROYING.contains(&command.get_name()) || has(&command, "yes") {
            assert!(has(&command, "yes") && has(&command, "dry-run"), "{path}");
        }
    }
}

#[test]
fn whatever_connects_takes_the_one_address() {
    for (path, command) in leaves() {
        let connects = APIS.iter().any(|api| has(&command, api.option));
        assert_eq!(has(&command, address::OPTION), connects, "{path}");
    }
}

#[test]
fn overview_names_the_commands_on_one_screen() {
    let lines = Vec::from_iter(help::OVERVIEW.lines());
    assert!(lines.len() <= 24 && lines.iter().all(|line| line.len() <= 80));
    let rows = lines.iter().filter_map(|line| line.strip_prefix("  "));
    let mut named =
        Vec::from_iter(rows.flat_map(|row| row.split("  ").next().unwrap().split(", ")));
    let program = command();
    let shown = program.get_subcommands().filter(|it| !it.is_hide_set());
    let mut shown = Vec::from_iter(shown.map(Command::get_name));
    named.sort_unstable();
    shown.sort_unstable();
    assert_eq!(named, shown);
}

fn meaning(line: &str) -> String {
    let words = std::iter::once("skep").chain(line.split(' '));
    let parsed = usage::parse(words.map(OsString::from)).unwrap();
    format!("{:?}", parsed.with_addresses(&[]).unwrap())
}

#[test]
fn verbs_mean_what_the_released_spellings_do() {
    for (line, released) in [
        ("instances list", "instances"),
        ("instances list order --json", "instances order --json"),
        ("instances cancel 7 --yes", "cancel 7 --yes"),
        (
            "instances show 2251799813685249",
            "instance 2251799813685249",
        ),
        (
            "variables list 2251799813685249",
            "variables 2251799813685249",
        ),
        (
            "variables set 2251799813685249 a=1",
            "set 2251799813685249 a=1",
        ),
        ("forms delete f --version 1", "delete form f --version 1"),
        ("incidents list --process p", "incidents --process p"),
        ("jobs work pay -- list", "work pay -- list"),
        ("timers --process p", "timers list --process p"),
        ("backup", "backup list"),
        ("backup --json show 1", "backup show 1 --json"),
        ("cluster", "cluster status"),
        ("identity user", "identity user list"),
        ("--address a work pay -- b", "work pay -- b"),
        ("instances --json list", "instances --json"),
        ("instances --address a cancel order", "cancel order"),
        ("instances --tenant list cancel 7", "cancel 7 --tenant list"),
        ("instances --yes cancel order", "cancel order --yes"),
        ("identity --address=a user", "identity user list"),
        ("timers --address a list", "timers list"),
        ("restore --address a undo", "restore undo"),
    ] {
        assert_eq!(meaning(line), meaning(released), "{line}");
    }
    assert!(meaning("instances list list").contains(r#"words: ["list"]"#));
}
