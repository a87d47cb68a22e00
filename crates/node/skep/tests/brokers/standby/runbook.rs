//! Runs the commands of docs/guides/standby-runbook.md as they are written.

use std::path::Path;

use super::{
    await_caught_up, await_standby, is_active, launch, primary, standby_of, start_standby,
};
use crate::common::cluster::Cluster;
use crate::common::orders::{create, deploy, each_once};
use crate::common::{Place, SKEP, repository, text_of};
use crate::guides::{exchanges, shows};

const SCREEN_LINES: usize = 50;

fn set_intervals(site: &mut Cluster, interval: &str) {
    site.set("ZEEBE_BROKER_DATA_BACKUP_CHECKPOINTINTERVAL", interval);
    site.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", interval);
}

#[track_caller]
fn follow(terminal: &Place, block: &str) -> String {
    let lines = Vec::from_iter(block.lines().map(str::trim));
    let run = |(command, shown): (String, String)| {
        let printed = run(terminal, &format!("exec 2>&1\n{command}"));
        assert!(shows(&shown, &printed), "{printed}\nnot\n{shown}");
        printed
    };
    exchanges(&lines.join("\n")).into_iter().map(run).collect()
}

#[track_caller]
fn run(terminal: &Place, commands: &str) -> String {
    let mut shell = terminal.command("bash");
    let output = shell
        .args(["-euo", "pipefail", "-c", commands])
        .output()
        .unwrap();
    let text = text_of(&output);
    println!("{commands}\n{text}");
    assert!(output.status.success(), "{commands}\n{text}");
    text
}

/// An operator's shell, which has none of the brokers' settings.
fn terminal(old: &Place, new: &Place) -> Place {
    let mut terminal = Place::without_store(1);
    // These two point at unused ports, so a command that lacks an address fails.
    terminal
        .variables
        .retain(|(name, _)| name == "SKEP_MANAGEMENT" || name == "ZEEBE_ADDRESS");
    let programs = Path::new(SKEP).parent().unwrap().display();
    terminal.set(
        "PATH",
        &format!("{programs}:{}", std::env::var("PATH").unwrap()),
    );
    terminal.set("OLD", old.variable("SKEP_MANAGEMENT"));
    terminal.set("NEW", new.variable("SKEP_MANAGEMENT"));
    terminal
}

#[test]
fn the_runbook_recovers_every_acknowledged_instance() {
    let page =
        std::fs::read_to_string(repository().join("docs/guides/standby-runbook.md")).unwrap();
    let steps = page.lines().take_while(|line| !line.starts_with('|'));
    assert!(steps.count() <= SCREEN_LINES);
    let blocks = page.split("```").skip(1).step_by(2);
    let blocks: Vec<_> = blocks
        .map(|it| it.strip_prefix("console\n").unwrap())
        .collect();
    let [check, promote, rejoin, switch_back] = blocks[..] else {
        panic!("this test must run every block: {blocks:?}");
    };

    let mut east = primary(1, 2);
    let mut west = standby_of(&east, 1, 2);
    west.places[0].serve_rest();
    let broker = east.places[0].start();
    deploy(&east.places[0]);
    let archived = create(&east.places[0], 10);
    let _west = start_standby(&west);
    // From now on, the primary acknowledges work that it does not archive.
    assert_eq!(broker.stop(), Some(0));
    set_intervals(&mut east, "1h");
    let broker = east.places[0].start();
    let mut last = create(&east.places[0], 10);
    broker.kill();
    set_intervals(&mut east, "500ms");

    let (old, new) = (&east.places[0], &west.places[0]);
    let terminal = terminal(old, new);
    assert!(follow(&terminal, check).contains("Data until"));
    assert!(!is_active(new));
    follow(&terminal, promote);
    assert!(is_active(new));
    let later = create(new, 10);

    let _east = launch(old);
    await_standby(old, |_| true);
    assert!(!is_active(old));
    let diverged = follow(&terminal, rejoin);
    assert!(diverged.contains("The list is complete"), "{diverged}");
    let restore = diverged
        .lines()
        .find(|it| it.trim().starts_with("skep restore instances"));
    let restored = run(
        &terminal,
        &format!(r#"{} --address "$NEW" --yes"#, restore.expect(&diverged)),
    );
    // They have new keys, in the last column.
    let keys = restored
        .lines()
        .filter_map(|row| row.rsplit(' ').next()?.parse::<i64>().ok());
    last.keys.retain(|key| !diverged.contains(&key.to_string()));
    last.keys.extend(keys);

    await_caught_up(&east);
    follow(&terminal, switch_back);
    assert!(is_active(old) && !is_active(new));
    assert_eq!(each_once(&archived.and(last).and(later), old), 30);
}
