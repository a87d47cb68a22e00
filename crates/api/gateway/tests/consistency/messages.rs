//! Published messages, and the subscriptions that nearly match them.

use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;

use crate::world::{World, items, key};

fn receiver(id: &str, message: &str, key: &str) -> String {
    ProcessBuilder::new(id)
        .start()
        .message_catch("wait", message, key)
        .end()
        .xml()
}

/// Returns the path of the message.
fn publish(world: &World, name: &str, correlation_key: &str, time_to_live: i64) -> String {
    let message =
        json!({"name": name, "correlationKey": correlation_key, "timeToLive": time_to_live});
    format!(
        "/messages/{}",
        key(&world.post("/messages/publication", &message)["messageKey"])
    )
}

fn near_matches(world: &World, message: &str) -> Vec<Value> {
    items(&world.get(&format!("{message}/near-matches")))
}

#[test]
fn only_a_message_without_a_receiver_ends_as_expired() {
    let starter = ProcessBuilder::new("q")
        .message_start("start", "ordered")
        .end();
    let world = World::new(&[receiver("p", "paid", "=id"), starter.xml()]);
    world.engine().create("p", r#"{"id": "a"}"#);
    let messages = [
        ("paid", "a", 0),
        ("ordered", "", 0),
        ("paid", "b", 0),
        ("paid", "c", 500),
        ("paid", "d", 500),
    ];
    let messages =
        messages.map(|(name, key, time_to_live)| publish(&world, name, key, time_to_live));
    let states = || {
        messages
            .each_ref()
            .map(|path| world.get(path)["state"].clone())
    };
    assert_eq!(
        states(),
        [
            "CORRELATED",
            "CORRELATED",
            "EXPIRED",
            "BUFFERED",
            "BUFFERED"
        ]
    );
    world.flush();
    world.engine().create("p", r#"{"id": "c"}"#);
    world.engine().advance(1_000);
    assert_eq!(
        states(),
        [
            "CORRELATED",
            "CORRELATED",
            "EXPIRED",
            "CORRELATED",
            "EXPIRED"
        ]
    );
    assert_eq!(
        world
            .list("/messages/search", &json!({"state": "EXPIRED"}))
            .len(),
        2
    );
}

#[test]
fn nearest_subscription_is_found_among_many() {
    let starter = ProcessBuilder::new("q")
        .message_start("start", "ordered")
        .end();
    let world = World::new(&[receiver("p", "paid", "=id"), starter.xml()]);
    let early = publish(&world, "paid", "Box-47", 0);
    for id in (0..30)
        .map(|n| format!("n{n}"))
        .chain(["Box-47".to_owned()])
    {
        world.engine().create("p", &json!({"id": id}).to_string());
    }
    for (name, key, field) in [
        ("payed", "Box-47", "name"),
        ("paid", "box-47 ", "correlationKey"),
        ("paid", "Box-74", "correlationKey"),
        ("paid", "47", "correlationKey"),
        ("paid", "Bx-47", "correlationKey"),
    ] {
        let nearest = &near_matches(&world, &publish(&world, name, key, 0))[0];
        assert_eq!(nearest["subscription"]["correlationKey"], "Box-47", "{key}");
        assert_eq!(nearest["differences"], json!([field]));
    }
    let nearest = &near_matches(&world, &publish(&world, "Orderd", "", 0))[0];
    assert_eq!(nearest["subscription"]["messageName"], "ordered");
    assert!(
        near_matches(&world, &early)[0]["reason"]
            .to_string()
            .contains("longer time to live")
    );
    assert!(near_matches(&world, &publish(&world, "paid", "Box-47", 0)).is_empty());
    let late = publish(&world, "paid", "Box-47", 0);
    assert_eq!(
        near_matches(&world, &late)[0]["differences"],
        json!(["closed"])
    );
    assert_eq!(
        world
            .list("/message-subscriptions/search?open=false", &json!({}))
            .len(),
        1
    );
    assert!(near_matches(&world, &publish(&world, "unrelated", "x", 0)).is_empty());
}

#[test]
fn misspelt_key_is_explained_after_the_instance_has_ended() {
    let world = World::new(&[receiver("p", "paid", "=id")]);
    let instance = world.engine().create("p", r#"{"id": "B7"}"#);
    let message = publish(&world, "paid", "b7", 0);
    world.engine().cancel(instance).unwrap();
    let found = near_matches(&world, &message);
    assert_eq!(found[0]["differences"], json!(["correlationKey", "closed"]));
    world.engine().advance(1_000);
    assert!(near_matches(&world, &publish(&world, "paid", "b7", 0)).is_empty());
}

#[test]
fn key_that_may_be_a_hidden_variable_is_not_shown() {
    let world = World::new(&[receiver("p", "paid", "=id")]);
    world.list("/messages/search", &json!({}));
    world.flush();
    let shown = |name| world.get(&publish(&world, name, "DE02", 0))["correlationKey"].clone();
    assert_eq!(shown("other"), "DE02");
    world.engine().deploy(&receiver("q", "debited", "=iban"));
    assert_eq!(
        ["paid", "debited", "debitted"].map(shown),
        ["DE02", "***", "***"]
    );
}
