//! Three brokers are upgraded from the previous release under load, backed up to S3, deleted and
//! restored. Every instance then completes.
//!
//! `SKEP_MODELS` names a directory of models to use instead of the examples. The load consists of
//! those that the previous release completes without any variables.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Instant;

use serde_json::{Value, json};

use crate::common::cluster::{Cluster, await_ready};
use crate::common::s3::{S3, store_in_s3};
use crate::common::{PAUSE, Place, Running, SKEP, TIMEOUT, repository, try_request};
use crate::feature_level::await_latest;

/// A model that needs more rounds of work than this is taken to loop.
const ROUNDS_MAX: usize = 20;
/// Instances that must start between the upgrades of two brokers.
const STARTS_PER_STEP: usize = 100;

/// A REST client that uses the brokers in turn.
struct Client {
    ports: Vec<u16>,
    requests: AtomicUsize,
}

impl Client {
    fn post(&self, path: &str, body: &Value) -> Option<Value> {
        let port = self.ports[self.requests.fetch_add(1, Relaxed) % self.ports.len()];
        let (status, answer) =
            try_request(port, "POST", &format!("/v2/{path}"), &body.to_string()).ok()?;
        (status < 300).then(|| serde_json::from_str(&answer).unwrap_or_default())
    }

    /// One field of all entities that match.
    fn search(&self, entities: &str, filter: &Value, field: &str) -> Option<BTreeSet<String>> {
        let query = json!({"filter": filter, "page": {"limit": 10_000}});
        let found = self.post(&format!("{entities}/search"), &query)?;
        let items = found["items"].as_array()?.iter();
        items
            .map(|item| item[field].as_str().map(String::from))
            .collect()
    }

    fn instances(&self, state: &str, field: &str) -> BTreeSet<String> {
        await_some(|| self.search("process-instances", &json!({"state": state}), field))
    }

    fn start(&self, definition: &str) -> Option<String> {
        let created = self.post(
            "process-instances",
            &json!({"processDefinitionKey": definition}),
        )?;
        created["processInstanceKey"].as_str().map(String::from)
    }

    /// Completes the jobs and user tasks that are waiting now.
    fn work(&self) {
        for (entities, field) in [("jobs", "jobKey"), ("user-tasks", "userTaskKey")] {
            let waiting = self.search(entities, &json!({"state": "CREATED"}), field);
            for key in waiting.unwrap_or_default() {
                self.post(&format!("{entities}/{key}/completion"), &json!({}));
            }
        }
    }
}

#[track_caller]
fn await_some<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let end = Instant::now() + TIMEOUT;
    loop {
        if let Some(found) = attempt() {
            return found;
        }
        assert!(Instant::now() < end, "timed out");
        std::thread::sleep(PAUSE);
    }
}

/// Deploys the models, and returns the keys of the definitions whose instances complete.
fn deploy(place: &Place, client: &Client) -> BTreeSet<String> {
    let directory = std::env::var("SKEP_MODELS").unwrap_or("examples".to_owned());
    for file in std::fs::read_dir(repository().join(directory)).unwrap() {
        let path = file.unwrap().path();
        // These depend on time, chance or other instances, or block a completion.
        let unsuitable = [
            "timeCycle",
            "random",
            "signalEventDefinition",
            "taskListener",
        ];
        let text = std::fs::read_to_string(&path);
        if text.is_ok_and(|text| !unsuitable.iter().any(|word| text.contains(word))) {
            place.run(&["deploy", path.to_str().unwrap()]);
        }
    }
    let field = "processDefinitionKey";
    for definition in await_some(|| client.search("process-definitions", &json!({}), field)) {
        client.start(&definition);
    }
    (0..ROUNDS_MAX).for_each(|_| client.work());
    await_some(|| {
        let active = client.instances("ACTIVE", "processInstanceKey");
        for key in &active {
            client.post(&format!("process-instances/{key}/cancellation"), &json!({}));
        }
        active.is_empty().then_some(())
    });
    &client.instances("COMPLETED", field) - &client.instances("TERMINATED", field)
}

/// Runs `steps` under load, and returns the acknowledged instances. The argument of `steps` waits
/// for more of them.
fn under_load(
    client: &Client,
    definitions: &BTreeSet<String>,
    steps: impl FnOnce(&dyn Fn()) + Send,
) -> BTreeSet<String> {
    let count = AtomicUsize::new(0);
    let progress = || {
        let wanted = count.load(Relaxed) + STARTS_PER_STEP;
        await_some(|| (count.load(Relaxed) >= wanted).then_some(()));
    };
    std::thread::scope(|scope| {
        let steps = scope.spawn(|| steps(&progress));
        let (mut started, mut definitions) = (BTreeSet::new(), definitions.iter().cycle());
        while !steps.is_finished() {
            client.work();
            for definition in definitions.by_ref().take(20) {
                started.extend(client.start(definition));
                // Limits the rate, so that one page of a search has all instances.
                std::thread::sleep(PAUSE);
            }
            count.store(started.len(), Relaxed);
        }
        started
    })
}

#[test]
#[ignore = "needs versitygw and an earlier build's program, which ./test extended installs"]
fn upgraded_cluster_is_restored_and_completes_everything() {
    let previous = std::env::var("SKEP_PREVIOUS_PROGRAM").unwrap();
    let root = tempfile::tempdir().unwrap();
    let s3 = S3::start(root.path());
    let mut cluster = Cluster::new(3, 3, 3);
    cluster
        .places
        .iter_mut()
        .for_each(|place| store_in_s3(place, &s3.endpoint()));
    cluster.set("ZEEBE_BROKER_DATA_BACKUP_S3_APICALLTIMEOUT", "60s");
    let client = Client {
        ports: cluster.places.iter_mut().map(Place::serve_rest).collect(),
        requests: AtomicUsize::new(0),
    };
    let places = &cluster.places;
    let start = |place: &Place, program: &str| {
        Running::spawn_until(place.command(program).arg("broker"), "joins its cluster")
    };
    let mut brokers: Vec<_> = places.iter().map(|place| start(place, &previous)).collect();
    places.iter().for_each(await_ready);
    let definitions = deploy(&places[0], &client);
    assert!(!definitions.is_empty());

    let mut started = under_load(&client, &definitions, |progress| {
        for place in places {
            progress();
            assert_eq!(brokers.remove(0).stop(), Some(0));
            brokers.push(start(place, SKEP));
            await_ready(place);
        }
        places.iter().for_each(await_latest);
        progress();
    });
    started.extend(
        definitions
            .iter()
            .map(|key| await_some(|| client.start(key))),
    );
    let active = client.instances("ACTIVE", "processInstanceKey");
    assert!(!active.is_empty());
    places[0].take_backup(1);

    brokers.into_iter().for_each(Running::kill);
    for place in places {
        place.lose_data();
        place.skep(&["restore", "--backupId=1"]);
    }
    let _brokers = cluster.start();
    await_some(|| {
        client.work();
        let completed = client.instances("COMPLETED", "processInstanceKey");
        (started.is_subset(&completed)
            && client.instances("ACTIVE", "processInstanceKey").is_empty())
        .then_some(())
    });
    println!(
        "{} instances of {} processes completed; {} were active at the backup",
        started.len(),
        definitions.len(),
        active.len()
    );
}
