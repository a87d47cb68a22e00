//! Runs the example of docs/guides/agents.md: an agent, its tools, and a person who approves.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::time::Instant;

use crate::common::{PAUSE, Place, Running, TIMEOUT, repository, request};

const COMPLAINT: &str = r#"{"complaint": "Order 4711 has not arrived."}"#;

fn page() -> String {
    std::fs::read_to_string(repository().join("docs/guides/agents.md")).unwrap()
}

#[test]
fn page_shows_the_agent() {
    let worker = repository().join("examples/agent/worker.py");
    let worker = std::fs::read_to_string(worker).unwrap();
    assert!(
        page().contains(&format!("\n```python\n{worker}```\n")),
        "docs/guides/agents.md does not show examples/agent/worker.py as it is"
    );
    assert!(page().contains(&format!(
        "\nskep start complaint --variables '{COMPLAINT}'\n"
    )));
}

/// The blocks of the page that show an instance, without keys and times.
fn shown_instances() -> Vec<String> {
    let page = page();
    let blocks = page.split("\n```text\n").skip(1);
    let blocks = blocks.map(|block| block.split("\n```").next().unwrap());
    let instances = blocks.filter(|block| block.starts_with("complaint "));
    instances.map(without_numbers).collect()
}

fn without_numbers(text: &str) -> String {
    let is_kept = |character: &char| !character.is_ascii_digit();
    text.trim_end().chars().filter(is_kept).collect()
}

/// Waits until `skep instances show` shows an instance as a page does.
#[track_caller]
fn await_shown(place: &Place, key: &str, expected: &str) -> String {
    let end = Instant::now() + TIMEOUT;
    loop {
        let shown = place.skep(&["instances", "show", key]);
        if without_numbers(&shown) == expected {
            return shown;
        }
        assert!(
            Instant::now() < end,
            "{shown}\nwithout its numbers, this is not what docs/guides/agents.md has:\n{expected}"
        );
        std::thread::sleep(PAUSE);
    }
}

#[test]
#[ignore = "needs camunda-orchestration-sdk, which ./test extended installs"]
fn agent_uses_its_tools_and_a_person_approves() {
    let mut place = Place::without_store(1);
    let port = place.serve_rest();
    let _broker = place.start();
    let example = repository().join("examples/agent");
    place.skep(&["deploy", example.to_str().unwrap()]);
    let started = place.skep(&["start", "complaint", "--variables", COMPLAINT]);
    let key = started.split(' ').nth(2).unwrap();

    let python = repository().join(".tools/workers/python/.venv/bin/python");
    let mut worker = place.command(python.to_str().unwrap());
    worker
        .arg(example.join("worker.py"))
        .envs([("PYTHONUNBUFFERED", "1"), ("LOGURU_LEVEL", "WARNING")]);
    let mut worker = Running::spawn_until(&mut worker, "The agent uses refund");

    let [waiting, done] = &shown_instances()[..] else {
        panic!("docs/guides/agents.md shows the instance twice");
    };
    let shown = await_shown(&place, key, waiting);
    let (_, task) = shown.split_once("to complete user task ").unwrap();
    let path = format!("/v2/user-tasks/{}/completion", task.lines().next().unwrap());
    let approval = r#"{"variables": {"approved": true}}"#;
    assert_eq!(request(port, "POST", &path, approval).0, 204);

    worker.await_line("Paid 24 euros back");
    worker.await_line("The agent answers: Your order is lost, sorry. You get 24 euros back.");
    await_shown(&place, key, done);
    let variables = place.skep(&["variables", key]);
    assert!(variables.contains("You get 24 euros back."), "{variables}");
}
