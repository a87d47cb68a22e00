//! A standby follows its primary through a restore, or stays behind it.

use super::*;
use crate::common::orders::{create, deploy, each_once};
use crate::identity_recovery::{User, secure};

#[test]
fn restore_of_the_primary_never_revives_an_old_password() {
    let mut a = primary(1, 2);
    let mut b = standby_of(&a, 1, 2);
    a.places.iter_mut().chain(&mut b.places).for_each(secure);
    let _brokers = (a.start(), launch(&b.places[0]));
    let root = User(&a.places[0], "root", "first");
    let id = jiff::Timestamp::now().as_millisecond() * 1_000_000;
    root.signs_in();
    root.does(&[
        "identity user create ann < old",
        &format!("backup take {id} --wait"),
        "identity user update ann --set-password < new",
    ]);
    let signs_in = |name, password| User(&b.places[0], name, password).run("identity whoami");
    let restore = format!("restore cluster --backupId={id} --yes");
    for (name, line) in [
        ("first", None),
        ("second", Some(&*restore)),
        ("third", Some("restore undo --yes")),
    ] {
        std::thread::scope(|scope| {
            scope.spawn(|| {
                root.does(line.as_slice());
                root.signs_in();
                root.does(&[&format!("identity user create {name} < secret")]);
            });
            let end = Instant::now() + TIMEOUT;
            while let (1.., text) = signs_in(name, "secret") {
                assert!(line.is_none() || signs_in("ann", "old").0 != 0);
                assert!(Instant::now() < end, "{name}: {text}");
                // Failed attempts are rate limited.
                std::thread::sleep(std::time::Duration::from_millis(500));
            }
        });
    }
}

#[test]
fn delayed_standby_is_promoted_to_before_a_mistake() {
    let a = primary(1, 2);
    let (mut b, prompt) = (standby_of(&a, 1, 2), standby_of(&a, 1, 2));
    b.set("ZEEBE_BROKER_STANDBY_DELAY", "1h");
    let _brokers = (a.start(), launch(&b.places[0]));
    deploy(&a.places[0]);
    let _prompt = start_standby(&prompt);
    let created = create(&a.places[0], 6);
    await_caught_up(&prompt);
    let before = format!("--to={}", jiff::Timestamp::now());
    create(&a.places[0], 4);
    await_caught_up(&prompt);
    await_standby(&b.places[0], |status| status["following"]["lagMs"].is_u64());
    b.places[0].skep(&["standby", "promote", &before, "--yes", "--force"]);
    await_active(&b);

    // The other standby has applied the mistake, and goes back.
    switch_to(&prompt);
    assert_eq!(each_once(&created, &prompt.places[0]), 6);
}
