//! A backup that is restored into more partitions than it has.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Instant;

use skep_gateway::proto::gateway_client::GatewayClient;
use skep_gateway::proto::{CreateProcessInstanceRequest, PublishMessageRequest};
use skep_protocol::Key;
use tokio::runtime::Runtime;
use tonic::transport::{Channel, Endpoint};

use crate::common::cluster::Cluster;
use crate::common::orders::Created;
use crate::common::{PAUSE, Place, Running, TIMEOUT, request};
use crate::continuous::{KEEP_ALL, await_recorded};

/// Orders wait until they are paid, and are then shipped. A message `asked` has a sample shipped.
const PROCESSES: &str = r#"<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="definitions" targetNamespace="test">
<bpmn:message id="paid" name="paid"><bpmn:extensionElements><zeebe:subscription correlationKey="=number"/></bpmn:extensionElements></bpmn:message>
<bpmn:message id="asked" name="asked"/>
<bpmn:process id="order" isExecutable="true">
<bpmn:startEvent id="start"/><bpmn:sequenceFlow id="f1" sourceRef="start" targetRef="catch"/>
<bpmn:intermediateCatchEvent id="catch"><bpmn:messageEventDefinition id="d1" messageRef="paid"/></bpmn:intermediateCatchEvent>
<bpmn:sequenceFlow id="f2" sourceRef="catch" targetRef="ship"/>
<bpmn:serviceTask id="ship"><bpmn:extensionElements><zeebe:taskDefinition type="ship"/></bpmn:extensionElements></bpmn:serviceTask>
</bpmn:process>
<bpmn:process id="sample" isExecutable="true">
<bpmn:startEvent id="begin"><bpmn:messageEventDefinition id="d2" messageRef="asked"/></bpmn:startEvent>
<bpmn:sequenceFlow id="f3" sourceRef="begin" targetRef="pack"/>
<bpmn:serviceTask id="pack"><bpmn:extensionElements><zeebe:taskDefinition type="ship"/></bpmn:extensionElements></bpmn:serviceTask>
</bpmn:process></bpmn:definitions>"#;

struct Shop {
    place: Place,
    runtime: Runtime,
}

impl Shop {
    fn client(&self) -> GatewayClient<Channel> {
        let address = format!("http://{}", self.place.variable("ZEEBE_ADDRESS"));
        let _context = self.runtime.enter();
        GatewayClient::new(Endpoint::from_shared(address).unwrap().connect_lazy())
    }

    fn order(&self, numbers: Range<u32>) -> Created {
        let mut client = self.client();
        let create = |number| CreateProcessInstanceRequest {
            bpmn_process_id: "order".to_owned(),
            version: -1,
            variables: format!(r#"{{"number":"order-{number}"}}"#),
            ..CreateProcessInstanceRequest::default()
        };
        let mut all = Created::default();
        for number in numbers {
            let created = client.create_process_instance(create(number));
            let created = self.runtime.block_on(created).unwrap().into_inner();
            all.keys.push(created.process_instance_key);
        }
        all
    }

    fn tell(&self, name: &str, correlation_key: String) {
        let message = PublishMessageRequest {
            name: name.to_owned(),
            // Subscriptions may still be on their way.
            time_to_live: 600_000,
            correlation_key,
            ..PublishMessageRequest::default()
        };
        let mut client = self.client();
        let published = client.publish_message(message);
        self.runtime.block_on(published).unwrap();
    }

    fn pay(&self, numbers: impl IntoIterator<Item = u32>) {
        for number in numbers {
            self.tell("paid", format!("order-{number}"));
        }
    }

    fn ship(&self, count: u32) {
        let worked = self.place.skep(&["work", "ship", "--idle", "2s"]);
        assert!(
            worked.contains(&format!("Completed {count} jobs")),
            "{worked}"
        );
    }

    /// Waits until a search finds so many.
    fn await_found(&self, port: u16, entities: &str, count: u64) {
        let end = Instant::now() + TIMEOUT;
        loop {
            let path = format!("/v2/{entities}/search");
            let (status, body) = request(port, "POST", &path, "{}");
            let found: serde_json::Value = serde_json::from_str(&body).unwrap_or_default();
            if found["page"]["totalItems"] == count {
                return;
            }
            assert!(Instant::now() < end, "{count} {entities}: {status} {body}");
            std::thread::sleep(PAUSE);
        }
    }

    fn lose_and_restore(&self, broker: Running, id: u64) -> Running {
        broker.kill();
        self.place.lose_data();
        self.place.skep(&["restore", &format!("--backupId={id}")]);
        self.place.start()
    }
}

/// The partitions that have the orders.
fn partitions(orders: &Created) -> BTreeSet<i64> {
    let keys = orders.keys.iter();
    keys.map(|key| Key(*key).partition()).collect()
}

#[test]
fn orders_go_on_after_a_restore_into_more_partitions() {
    let mut shop = Shop {
        place: Place::new(2),
        runtime: Runtime::new().unwrap(),
    };
    let broker = shop.place.start();
    let file = shop.place.directory.path().join("shop.bpmn");
    std::fs::write(&file, PROCESSES).unwrap();
    shop.place.skep(&["deploy", file.to_str().unwrap()]);
    assert_eq!(partitions(&shop.order(0..12)), [1, 2].into());
    shop.place.take_backup(1);

    shop.place.set("ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT", "3");
    let broker = shop.lose_and_restore(broker, 1);
    assert_eq!(partitions(&shop.order(12..24)), [1, 2, 3].into());
    // Half of the orders from before, and half of the new ones.
    shop.pay((0..24).step_by(2));
    shop.tell("asked", String::new());
    shop.tell("asked", "somebody".to_owned());
    shop.ship(14);
    shop.place.take_backup(2);

    let broker = shop.lose_and_restore(broker, 2);
    shop.pay((1..24).step_by(2));
    shop.ship(12);
    drop(broker);
}

#[test]
fn a_moment_is_restored_into_more_partitions() {
    let mut place = Place::new(2);
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS", "true");
    place.set(KEEP_ALL[0], KEEP_ALL[1]);
    place.set("ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL", "200ms");
    place.set("ZEEBE_BROKER_DATA_BACKUP_CHECKPOINTINTERVAL", "100ms");
    let port = place.serve_rest();
    let mut shop = Shop {
        place,
        runtime: Runtime::new().unwrap(),
    };
    let broker = shop.place.start();
    shop.place.take_backup(1);
    // The journal has the deployment, too.
    let file = shop.place.directory.path().join("shop.bpmn");
    std::fs::write(&file, PROCESSES).unwrap();
    shop.place.skep(&["deploy", file.to_str().unwrap()]);
    let before = shop.order(0..10);
    await_recorded(&shop.place, 2, &before);
    broker.kill();
    shop.place.lose_data();

    shop.place.set("ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT", "5");
    let told = shop.place.skep(&["restore"]);
    assert!(told.contains("3 begin without any instances"), "{told}");
    let broker = shop.place.start();
    let all = before.and(shop.order(10..25));
    assert_eq!(partitions(&all), (1..=5).collect());
    let keys: BTreeSet<i64> = all.keys.iter().copied().collect();
    assert_eq!(keys.len(), 25);
    shop.await_found(port, "process-instances", 25);
    shop.await_found(port, "process-definitions", 2);
    shop.pay(0..25);
    shop.ship(25);
    drop(broker);
}

/// From one broker with two partitions to three with five, which all of them keep.
#[test]
fn a_cluster_grows_in_every_direction() {
    let small = Shop {
        place: Place::new(2),
        runtime: Runtime::new().unwrap(),
    };
    let broker = small.place.start();
    let file = small.place.directory.path().join("shop.bpmn");
    std::fs::write(&file, PROCESSES).unwrap();
    small.place.skep(&["deploy", file.to_str().unwrap()]);
    small.order(0..10);
    small.place.take_backup(1);
    broker.kill();

    let mut cluster = Cluster::new(3, 5, 3);
    let backups = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    cluster.set(backups, small.place.variable(backups));
    for place in &cluster.places {
        place.skep(&["restore", "--backupId=1"]);
    }
    let brokers = cluster.start();
    cluster.await_topology(2, |topology| {
        (1..=5).all(|partition| topology.leader(partition).is_some())
    });
    let large = Shop {
        place: cluster.places.pop().unwrap(),
        runtime: small.runtime,
    };
    assert_eq!(partitions(&large.order(10..30)), (1..=5).collect());
    large.pay(0..30);
    large.ship(30);
    drop(brokers);
}
