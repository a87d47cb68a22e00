//! Clients that keep ordering, paying and shipping at one broker.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

use antidote::Mutex;
use serde_json::{Value, json};

use crate::client::Client;

/// Time between two orders, whether or not earlier ones are answered.
const INTERVAL: Duration = Duration::from_millis(200);
/// Above the numbers in the ledger.
const FIRST_NUMBER: u64 = 1_000_000;

pub struct Load {
    pub gateway: Mutex<Client>,
    /// When each start or publication was sent, and how long it took if it has succeeded.
    requests: Mutex<BTreeMap<Instant, Option<Duration>>>,
    /// Acknowledged orders whose job no worker has seen, and when they were acknowledged.
    open: Mutex<BTreeMap<u64, Instant>>,
}

impl Load {
    /// It runs until the history ends.
    pub fn begin(gateway: Client) -> Arc<Load> {
        let load = Arc::new(Load {
            gateway: Mutex::new(gateway),
            requests: Mutex::default(),
            open: Mutex::default(),
        });
        let (customers, worker) = (Arc::clone(&load), Arc::clone(&load));
        spawn(move || {
            for number in FIRST_NUMBER..u64::MAX {
                let load = Arc::clone(&customers);
                spawn(move || load.order(number));
                sleep(INTERVAL);
            }
        });
        spawn(move || {
            loop {
                worker.ship();
                sleep(INTERVAL);
            }
        });
        load
    }

    fn client(&self) -> Client {
        self.gateway.lock().clone()
    }

    fn succeeds(&self, path: &str, body: &Value) -> bool {
        let sent = Instant::now();
        self.requests.lock().insert(sent, None);
        let is_ok = self.client().post(path, body).is_ok();
        self.requests
            .lock()
            .insert(sent, is_ok.then(|| sent.elapsed()));
        is_ok
    }

    fn order(&self, number: u64) {
        let order = json!({"processDefinitionId": "order", "variables": {"number": number}});
        if self.succeeds("/v2/process-instances", &order) {
            self.open.lock().insert(number, Instant::now());
            let payment = json!({"name": "paid", "correlationKey": number.to_string(), "timeToLive": 86_400_000});
            while !self.succeeds("/v2/messages/publication", &payment) {
                sleep(Duration::from_secs(1));
            }
        }
    }

    fn ship(&self) {
        let request = json!({"type": "ship", "maxJobsToActivate": 100, "timeout": 5_000, "requestTimeout": 2_000});
        let answer = self
            .client()
            .post("/v2/jobs/activation", &request)
            .unwrap_or_default();
        for job in answer["jobs"].as_array().into_iter().flatten() {
            self.open
                .lock()
                .remove(&job["variables"]["number"].as_u64().unwrap_or_default());
            let (client, key) = (self.client(), job["jobKey"].as_str().unwrap_or_default());
            let path = format!("/v2/jobs/{key}/completion");
            spawn(move || client.post(&path, &json!({})));
        }
    }

    /// Of the requests since then that are older than `limit`, the share that succeeded within it.
    pub fn success(&self, since: Instant, limit: Duration) -> f64 {
        let requests = self.requests.lock();
        let due = requests.range(since..Instant::now() - limit);
        let good = due
            .clone()
            .filter(|(_, took)| took.is_some_and(|took| took <= limit));
        good.count() as f64 / due.count() as f64
    }

    /// The orders that have been open for longer.
    pub fn older_than(&self, age: Duration) -> usize {
        self.open
            .lock()
            .values()
            .filter(|since| since.elapsed() > age)
            .count()
    }
}
