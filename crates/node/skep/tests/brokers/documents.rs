//! Documents survive the loss of a broker, and come back with a restore. Deleted ones leave the disks.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;

use crate::common::cluster::{Cluster, await_ready};
use crate::common::orders::incompressible;
use crate::common::{Place, repository, request};
use crate::history_deletion::files_with;
use crate::sinks::servers::eventually;

/// Uploads a document, and calls `halfway` when half of it is sent.
pub fn upload(port: u16, id: &str, content: &str, halfway: impl FnOnce()) {
    let body =
        format!("--b\r\nContent-Disposition: form-data; name=file\r\n\r\n{content}\r\n--b--");
    let request = format!(
        "POST /v2/documents?documentId={id} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\
         content-type: multipart/form-data; boundary=b\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    let (first, second) = request.as_bytes().split_at(request.len() / 2);
    let mut connection = TcpStream::connect(("127.0.0.1", port)).unwrap();
    connection.write_all(first).unwrap();
    halfway();
    connection.write_all(second).unwrap();
    let mut answer = String::new();
    connection.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 201"), "{answer}");
}

fn call(port: u16, method: &str, id: &str) -> (u16, String) {
    request(port, method, &format!("/v2/documents/{id}"), "")
}

#[test]
fn documents_survive_broker_loss_and_restore() {
    let mut cluster = Cluster::new(3, 2, 3);
    let ports: Vec<u16> = cluster.places.iter_mut().map(Place::serve_rest).collect();
    let mut brokers = cluster.start();
    // The id "a" belongs to partition 2, "b" and "d" to partition 1.
    let topology = cluster.await_topology(0, |seen| seen.leader(1).is_some());
    let lost = topology.leader(1).unwrap();
    let (first, second) = ((lost + 1) % 3, (lost + 2) % 3);
    let large = incompressible(1, 5 << 20);
    upload(ports[lost], "a", "signed", || {});
    upload(ports[lost], "d", "", || {});
    upload(ports[first], "b", &large, || brokers.remove(lost).kill());
    let check = |port| {
        assert_eq!(call(port, "GET", "a"), (200, "signed".to_owned()));
        assert_eq!(call(port, "GET", "d"), (200, String::new()));
        let (status, content) = call(port, "GET", "b");
        assert!(content == large, "{status}, {} bytes", content.len());
    };
    check(ports[second]);
    cluster.places[first].take_backup(1);
    assert_eq!(call(ports[first], "DELETE", "a").0, 204);
    assert_eq!(call(ports[second], "GET", "a").0, 404);
    drop(brokers);

    let mut restored = Place::new(3);
    let store = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    restored.set(store, cluster.places[0].variable(store));
    let port = restored.serve_rest();
    restored.skep(&["restore", "--backupId=1"]);
    let _broker = restored.start();
    check(port);
}

/// Creates the directory that release 6db3a4c5 wrote for the documents "contract" and "draft".
fn copy_released_directory(target: &Path) {
    std::fs::create_dir(target).unwrap();
    for file in std::fs::read_dir(repository().join("testdata/golden/documents-v1")).unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), target.join(file.file_name())).unwrap();
    }
}

#[test]
fn directory_is_imported_again_after_a_restore() {
    let mut place = Place::new(1);
    let port = place.serve_rest();
    let mut broker = place.start();
    place.take_backup(1);
    let (copy, directory) = (
        place.directory.path().join("copy"),
        place.data().join("documents"),
    );
    copy_released_directory(&copy);
    std::fs::rename(copy, &directory).unwrap();
    assert_eq!(call(port, "GET", "contract"), (200, "signed".to_owned()));
    assert_eq!(call(port, "DELETE", "draft").0, 204);
    broker.await_line("the document directory is imported");
    assert_eq!(call(port, "GET", "draft").0, 404);

    place.skep(&["restore", "cluster", "--backupId=1", "--yes"]);
    broker.await_line("the document directory is imported");
    await_ready(&place);
    std::fs::remove_dir_all(directory).unwrap();
    assert_eq!(call(port, "GET", "contract"), (200, "signed".to_owned()));
    assert_eq!(call(port, "GET", "draft"), (200, "unsigned".to_owned()));
}

#[test]
fn deleted_document_leaves_no_bytes_on_any_broker() {
    let mut cluster = Cluster::new(3, 1, 3);
    let port = cluster.places[0].serve_rest();
    let restart = |brokers: Vec<crate::common::Running>| {
        for broker in brokers {
            broker.stop();
        }
        cluster.start()
    };
    let brokers = cluster.start();
    let contents = [1, 2].map(|number| incompressible(number * 1_000_000, 2_000));
    upload(port, "deleted", &contents[0], || {});
    upload(port, "kept", &contents[1], || {});
    // A stop writes the state.
    let brokers = restart(brokers);
    let before = format!("{:?}", files_with(&cluster, &contents[..1]));
    let places = ["/log/", "/partitions/"];
    assert!(places.iter().all(|it| before.contains(it)), "{before}");
    assert_eq!(call(port, "DELETE", "deleted").0, 204);
    // An index that has not read the deletion before the stop writes it only a minute later.
    let message = r#"{"name": "later", "correlationKey": "1"}"#;
    request(port, "POST", "/v2/messages/publication", message);
    cluster.await_equal_logs();
    eventually(|| {
        let (_, found) = request(port, "POST", "/v2/messages/search", "{}");
        found.contains("later").then_some(()).ok_or(found)
    });
    // The erasure must survive a restart.
    let _brokers = restart(brokers);
    eventually(|| {
        let left = files_with(&cluster, &contents[..1]);
        left.is_empty().then_some(()).ok_or(format!("{left:?}"))
    });
    assert!(!files_with(&cluster, &contents[1..]).is_empty());
    assert_eq!(call(port, "GET", "kept"), (200, contents[1].clone()));
}
