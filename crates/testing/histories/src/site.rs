//! One cluster: its brokers, their volumes, and what its clients see.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Instant;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skep_admin::conditions::{Condition, Severity};
use skep_system::clock::now_ms;

use crate::client::Client;
use crate::ledger::{Ledger, Order, Orders, tag, tags};
use crate::platform::{Host, Platform, Process, Variables};
use crate::settings::{Settings, Shape};
use crate::violation::{Check, ensure, eventually};

/// The brokers of a site between changes.
pub const BROKERS_MAX: u8 = 3;
/// How many more a change may add.
const SPARE_BROKERS: u8 = 2;
const MANAGEMENT: u16 = 1;
const REST: u16 = 2;
const INTERNAL: u16 = 3;

pub struct Site {
    pub id: u8,
    pub settings: Settings,
    /// The size in its configuration, if a change has left that behind.
    pub configured: Option<Shape>,

    /// The orders that it should have.
    pub orders: Orders,
    platform: Platform,
    directory: PathBuf,
    addresses: Vec<SocketAddr>,
    /// Those of another site, in place of its own.
    pub foreign_contacts: Option<String>,
    /// The offset of the port at which brokers that start from now on listen for each other.
    pub internal_port: u16,
    processes: Vec<Option<Box<dyn Process>>>,
}

impl Site {
    /// A stopped site without data.
    pub fn new(id: u8, settings: Settings, platform: &Platform, directory: &Path) -> Check<Site> {
        let slots = 0..settings.brokers.max(BROKERS_MAX) + SPARE_BROKERS;
        let addresses = slots
            .clone()
            .map(|broker| platform.allocate(Host { site: id, broker }));
        Ok(Site {
            id,
            settings,
            configured: None,

            orders: Orders::new(),
            platform: platform.clone(),
            directory: directory.to_owned(),
            addresses: addresses.collect::<Check<_>>()?,
            foreign_contacts: None,
            internal_port: INTERNAL,
            processes: slots.map(|_| None).collect(),
        })
    }

    pub fn brokers(&self) -> Range<usize> {
        0..self.settings.brokers.into()
    }

    pub fn running(&self) -> impl Iterator<Item = usize> {
        (0..self.processes.len()).filter(|broker| self.processes[*broker].is_some())
    }

    pub fn volume(&self, broker: usize) -> PathBuf {
        self.directory.join(format!("volume-{}.{broker}", self.id))
    }

    fn exports(&self, broker: usize) -> PathBuf {
        self.directory.join(format!("exports-{}.{broker}", self.id))
    }

    /// The orders in the files of its exporters.
    pub fn exported(&self) -> Check<Orders> {
        let (mut paths, mut found) = (
            Vec::from_iter(self.brokers().map(|it| self.exports(it))),
            Orders::new(),
        );
        while let Some(path) = paths.pop() {
            if path.is_dir() {
                paths.extend(std::fs::read_dir(path)?.flatten().map(|it| it.path()));
            } else if path.is_file() {
                found.extend(tags(&std::fs::read(path)?));
            }
        }
        Ok(found)
    }

    fn address(&self, broker: usize, offset: u16) -> SocketAddr {
        SocketAddr::new(
            self.addresses[broker].ip(),
            self.addresses[broker].port() + offset,
        )
    }

    pub fn management(&self, broker: usize) -> Client {
        Client {
            network: self.platform.network(),
            address: self.address(broker, MANAGEMENT),
        }
    }

    /// The management API of the first running broker.
    pub fn admin(&self) -> Client {
        self.management(self.running().next().unwrap_or(0))
    }

    pub fn rest(&self) -> Client {
        self.rest_of(self.running().last().unwrap_or(0))
    }

    pub fn rest_of(&self, broker: usize) -> Client {
        Client {
            address: self.address(broker, REST),
            ..self.admin()
        }
    }

    pub fn contacts(&self) -> String {
        // A change may remove all configured brokers.
        let count = self
            .configured
            .map_or(self.brokers().end, |_| self.processes.len());
        let all = (0..count).map(|at| self.address(at, self.internal_port).to_string());
        Vec::from_iter(all).join(",")
    }

    pub fn variables(&self, broker: usize) -> Variables {
        let host = || self.addresses[broker].ip().to_string();
        let port = |offset| self.address(broker, offset).port().to_string();
        let own = [
            ("ZEEBE_BROKER_CLUSTER_NODEID", broker.to_string()),
            (
                "ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS",
                self.foreign_contacts
                    .clone()
                    .unwrap_or_else(|| self.contacts()),
            ),
            (
                "ZEEBE_BROKER_DATA_DIRECTORY",
                self.volume(broker).display().to_string(),
            ),
            (
                "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH",
                self.directory.join("store").display().to_string(),
            ),
            ("ZEEBE_BROKER_NETWORK_HOST", host()),
            ("ZEEBE_BROKER_NETWORK_ADVERTISEDHOST", host()),
            (
                "ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT",
                port(self.internal_port),
            ),
            ("ZEEBE_BROKER_GATEWAY_NETWORK_PORT", port(0)),
            ("MANAGEMENT_SERVER_ADDRESS", host()),
            ("MANAGEMENT_SERVER_PORT", port(MANAGEMENT)),
            ("SERVER_ADDRESS", host()),
            ("SERVER_PORT", port(REST)),
        ];
        let Shape {
            brokers,
            partitions,
        } = self.configured.unwrap_or(self.settings.shape());
        let settings = Settings {
            brokers,
            partitions,
            ..self.settings
        };
        let exporter = [
            (
                "ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME",
                "JsonLinesExporter".to_owned(),
            ),
            (
                "ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY",
                self.exports(broker).display().to_string(),
            ),
        ];
        own.into_iter()
            .chain(exporter.into_iter().filter(|_| settings.exports))
            .map(|(name, value)| (name.to_owned(), value))
            .chain(settings.variables())
            .collect()
    }

    /// Starts those of the brokers that do not run.
    pub fn start(&mut self, brokers: impl IntoIterator<Item = usize>) -> Check {
        for broker in brokers {
            if self.processes[broker].is_none() {
                let host = Host {
                    site: self.id,
                    broker: broker as u8,
                };
                self.processes[broker] = Some(self.platform.start(host, self.variables(broker))?);
            }
        }
        Ok(())
    }

    pub fn kill(&mut self, brokers: impl IntoIterator<Item = usize>) {
        brokers
            .into_iter()
            .for_each(|broker| self.processes[broker] = None);
    }

    pub fn stop(&mut self, brokers: Range<usize>) -> Check {
        let mut stopping: Vec<_> = self.processes[brokers]
            .iter_mut()
            .filter_map(Option::take)
            .collect();
        stopping.iter().for_each(|process| process.terminate());
        eventually(|| {
            stopping.retain_mut(|process| process.exit_reason().is_none());
            ensure!(stopping.is_empty(), "liveness", "a broker does not stop");
            Ok(())
        })
    }

    /// Restarts the brokers that have exited, and returns their reasons.
    pub fn supervise(&mut self) -> Check<BTreeSet<String>> {
        let mut reasons = BTreeSet::new();
        for broker in 0..self.processes.len() {
            if let Some(reason) = self.processes[broker]
                .as_mut()
                .and_then(|process| process.exit_reason())
            {
                println!("    broker {}.{broker} has exited: {reason}", self.id);
                reasons.insert(reason);
                self.kill([broker]);
                self.start([broker])?;
            }
        }
        Ok(reasons)
    }

    /// Whether a health probe succeeds on all running brokers.
    pub fn is(&self, probe: &str) -> bool {
        let path = format!("/actuator/health/{probe}");
        self.running()
            .all(|broker| self.management(broker).get::<Value>(&path).is_ok())
    }

    pub fn problems(&self) -> BTreeSet<String> {
        self.running()
            .flat_map(|broker| self.problems_of(broker))
            .collect()
    }

    pub fn problems_of(&self, broker: usize) -> Vec<String> {
        self.health_details(broker, "problems")
    }

    /// The warnings and critical conditions, each with its broker.
    pub fn conditions(&self) -> Vec<(usize, Condition)> {
        let of = |broker| {
            self.health_details::<Condition>(broker, "conditions")
                .into_iter()
                .map(move |it| (broker, it))
        };
        self.running()
            .flat_map(of)
            .filter(|(_, it)| it.severity > Severity::Notice)
            .collect()
    }

    /// Whether a broker has the condition with this code, of any severity.
    pub fn reports(&self, code: &str) -> bool {
        let of = |broker| self.health_details::<Condition>(broker, "conditions");
        self.running().flat_map(of).any(|it| it.code == code)
    }

    fn health_details<T: DeserializeOwned>(&self, broker: usize, name: &str) -> Vec<T> {
        let health = self
            .management(broker)
            .request("GET", "/actuator/health", &Value::Null);
        let listed = health.map_or(Value::Null, |it| it.body["details"][name].clone());
        serde_json::from_value(listed).unwrap_or_default()
    }

    /// Tries to create an order. The inner error is a refusal or an unknown outcome.
    pub fn order(&mut self, ledger: &mut Ledger) -> Check<Check<u32>> {
        self.order_at(self.running().last().unwrap_or(0), ledger)
    }

    /// The same through the gateway of this broker.
    pub fn order_at(&mut self, broker: usize, ledger: &mut Ledger) -> Check<Check<u32>> {
        ledger.sent += 1;
        let (number, skew_ms) = (
            ledger.sent,
            self.platform.simulation().map_or(0, |it| it.skew_ms()),
        );
        let sent_ms = now_ms().saturating_add_signed(skew_ms.min(0));
        let variables = json!({"tag": tag(number), "number": number});
        let request = json!({"processDefinitionId": "order", "variables": variables});
        let key = match self.rest_of(broker).post("/v2/process-instances", &request) {
            Ok(created) => instance_key(&created)?,
            Err(refusal) => {
                if refusal.detail.contains("/v2/process-instances: 503 ") {
                    ledger.refused.insert(number);
                }
                return Ok(Err(refusal));
            }
        };
        ledger.acknowledge(
            number,
            Order {
                key,
                sent_ms,
                acknowledged_ms: now_ms(),
                acknowledged: Instant::now(),
            },
        )?;
        self.orders.insert(number);
        ledger.record(&self.orders);
        Ok(Ok(number))
    }

    /// The acknowledged orders that a search finds.
    pub fn search(&self, ledger: &Ledger) -> Check<Orders> {
        let query = json!({"filter": {"name": "tag"}, "page": {"limit": 10_000}});
        let (page, mut found) = (
            self.rest().post("/v2/variables/search", &query)?,
            Orders::new(),
        );
        for variable in page["items"].as_array().into_iter().flatten() {
            let key = instance_key(variable)?;
            for number in tags(variable["value"].to_string().as_bytes()) {
                let is_same = ledger
                    .orders
                    .get(&number)
                    .is_none_or(|order| order.key == key);
                ensure!(
                    is_same && found.insert(number),
                    "keys",
                    "order {number} also has the key {key}"
                );
            }
        }
        ledger.acknowledged(found)
    }
}

pub fn instance_key(entity: &Value) -> Check<u64> {
    Ok(entity["processInstanceKey"]
        .as_str()
        .unwrap_or_default()
        .parse()?)
}
