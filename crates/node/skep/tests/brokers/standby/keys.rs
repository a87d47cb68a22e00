//! Role changes while encryption is enabled or disabled.

use std::path::Path;

use super::{
    STORE, await_active, await_caught_up, await_standby, is_active, launch, primary, standby_of,
    start_standby, switch_to,
};
use crate::common::cluster::Cluster;
use crate::common::orders::{create, deploy, each_once};

fn encrypt(site: &mut Cluster, is_on: bool) {
    const KEY: &str = "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY";
    const PLAIN: &str = "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_ALLOWUNENCRYPTED";
    site.places[0].unset(if is_on { PLAIN } else { KEY });
    match is_on {
        true => site.set(KEY, "Dw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8="),
        false => site.set(PLAIN, "true"),
    }
}

fn fail_over_during_a_change(was_encrypted: bool) {
    let mut old = primary(1, 1);
    let [mut new, mut third] = [(); 2].map(|()| standby_of(&old, 1, 1));
    for site in [&mut old, &mut new, &mut third] {
        encrypt(site, was_encrypted);
    }
    let running = old.start();
    deploy(&old.places[0]);
    let mut promoted = start_standby(&new);
    start_standby(&third).remove(0).stop();
    drop(running);
    new.places[0].skep(&["standby", "promote", "--yes"]);
    let markers = Path::new(old.places[0].variable(STORE)).join("sealed/standby/superseded");
    assert_eq!(markers.exists(), was_encrypted);
    let created = create(&new.places[0], 2);

    encrypt(&mut old, !was_encrypted);
    let returned = launch(&old.places[0]);
    let status = await_standby(&old.places[0], |_| true);
    assert_eq!(status["role"], "FENCED", "{status}");
    assert!(status.to_string().contains("encryption settings"));
    assert!(!is_active(&old.places[0]));
    drop(returned);
    let other = if was_encrypted {
        "history"
    } else {
        "sealed/history"
    };
    assert!(
        !Path::new(old.places[0].variable(STORE))
            .join(other)
            .exists()
    );
    encrypt(&mut old, was_encrypted);
    let returned = launch(&old.places[0]);
    await_caught_up(&old);
    drop(returned);

    promoted.remove(0).stop();
    encrypt(&mut new, !was_encrypted);
    let promoted = launch(&new.places[0]);
    await_active(&new);
    new.places[0].insist(&["backup", "take", "--wait"]);
    // The third site is still in the log of the old primary, which the new history lacks.
    encrypt(&mut third, !was_encrypted);
    let mut running = start_standby(&third);
    switch_to(&third);
    drop(promoted);

    // The first history still names the second site as the owner.
    running.remove(0).stop();
    encrypt(&mut third, was_encrypted);
    let running = launch(&third.places[0]);
    await_active(&third);
    drop(running);
    let empty = tempfile::tempdir().unwrap();
    third.set(STORE, empty.path().to_str().unwrap());
    let _running = launch(&third.places[0]);
    await_active(&third);
    assert_eq!(each_once(&created, &third.places[0]), 2);
}

#[test]
fn old_primary_that_returns_with_a_key_is_fenced() {
    fail_over_during_a_change(false);
}

#[test]
fn old_primary_that_returns_without_its_key_is_fenced() {
    fail_over_during_a_change(true);
}
