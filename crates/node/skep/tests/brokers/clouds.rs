//! Backups in Google Cloud Storage, Azure and SeaweedFS, with servers that `./test` installs, and
//! the guarantees that the stores of all clouds keep.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::sync::Arc;

use skep_blob::testkit::conforms;
use skep_blob::{AzureConfig, AzureCredentials, CloudBlobStore, Credentials, GcsConfig, S3Config};

use crate::common::clouds::{ACCOUNT, ACCOUNT_KEY, BUCKET, Emulator, place_with};
use crate::common::restorable::files_below;
use crate::common::s3::{self, S3};
use crate::common::seaweed::Seaweed;
use crate::common::{Place, repository};
use crate::restore_preview::await_archive;

/// Checks the store, takes two backups, loses everything, restores the first one, and deletes it.
fn backs_up_and_restores(place: &Place) {
    let checked = place.skep(&["backup", "check-store"]);
    assert!(checked.contains("OK       delete"), "{checked}");
    let broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    place.skep(&["start", "order", "--count", "20"]);
    place.skep(&["backup", "take", "1", "--wait"]);
    place.skep(&["backup", "take", "2", "--wait"]);
    broker.kill();
    place.lose_data();
    assert!(place.skep(&["backup", "verify", "1"]).contains("sound"));
    place.skep(&["restore", "--backupId=1"]);
    let broker = place.start();
    let worked = place.skep(&["work", "payment", "--idle", "2s"]);
    assert!(worked.contains("Completed 20 jobs"), "{worked}");
    place.skep(&["backup", "delete", "1"]);
    let list = place.skep(&["backup", "list"]);
    assert!(list.contains("\n2 ") && !list.contains("\n1 "), "{list}");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
#[ignore = "needs an emulator, which ./test extended installs"]
fn backups_in_google_cloud_storage_are_restored() {
    let root = tempfile::tempdir().unwrap();
    let google = Emulator::of_google(root.path());
    backs_up_and_restores(&place_with(&[
        ("STORE", "GCS"),
        ("GCS_BUCKETNAME", BUCKET),
        ("GCS_BASEPATH", "/clusters/one=1/"),
        ("GCS_HOST", &google.endpoint),
        ("GCS_AUTH", "NONE"),
    ]));
}

#[test]
#[ignore = "needs an emulator, which ./test extended installs"]
fn backups_in_azure_are_restored() {
    let root = tempfile::tempdir().unwrap();
    let azure = Emulator::of_azure(root.path());
    let endpoint = &azure.endpoint;
    backs_up_and_restores(&place_with(&[
        ("STORE", "AZURE"),
        ("AZURE_BASEPATH", BUCKET),
        (
            "AZURE_CONNECTIONSTRING",
            &format!("AccountName={ACCOUNT};AccountKey={ACCOUNT_KEY};BlobEndpoint={endpoint};"),
        ),
    ]));
}

#[test]
#[ignore = "needs SeaweedFS, which ./test extended installs"]
fn backups_in_seaweedfs_are_restored() {
    let root = tempfile::tempdir().unwrap();
    let seaweed = Seaweed::start(root.path());
    let mut place = s3::place_for(&seaweed.checker.endpoint(), 2);
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_APICALLTIMEOUT", "60s");
    backs_up_and_restores(&place);
    // The server does verify signatures.
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_SECRETKEY", "another-secret");
    let (code, text) = place.fails(&["backup", "check-store"]);
    assert!(
        code == 3 && text.contains("SignatureDoesNotMatch"),
        "{text}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs emulators and versitygw, which ./test extended installs"]
async fn the_stores_of_all_clouds_keep_their_guarantees() {
    let root = tempfile::tempdir().unwrap();
    let [one, two, three] = ["s3", "google", "azure"].map(|name| root.path().join(name));
    for directory in [&one, &two, &three] {
        std::fs::create_dir(directory).unwrap();
    }
    let s3 = S3::start(&one);
    let config = S3Config {
        endpoint: Some(s3.endpoint()),
        region: Some("us-east-1".to_owned()),
        credentials: Credentials::Given {
            access_key: s3::ACCESS.to_owned(),
            secret_key: s3::SECRET.to_owned(),
        },
        base_path: "clusters/one two".to_owned(),
        ..S3Config::new(s3::BUCKET)
    };
    conforms(Arc::new(CloudBlobStore::s3(&config).unwrap()), 1_100).await;

    let google = Emulator::of_google(&two);
    let config = GcsConfig {
        host: Some(google.endpoint.clone()),
        authenticated: false,
        base_path: "clusters/one two".to_owned(),
        ..GcsConfig::new(BUCKET)
    };
    conforms(Arc::new(CloudBlobStore::gcs(&config).unwrap()), 300).await;

    let azure = Emulator::of_azure(&three);
    let config = AzureConfig {
        credentials: AzureCredentials::Key(ACCOUNT_KEY.to_owned()),
        creates_container: true,
        ..AzureConfig::new(&azure.endpoint, ACCOUNT, BUCKET)
    };
    conforms(Arc::new(CloudBlobStore::azure(&config).unwrap()), 300).await;
}

/// A file that describes the directory below `place` as another store.
fn elsewhere(place: &Place) -> String {
    let directory = place.directory.path().join("copies");
    std::fs::create_dir(&directory).unwrap();
    let file = place.directory.path().join("copies.yaml");
    let keys = format!(
        "zeebe.broker.data.backup:\n  store: FILESYSTEM\n  filesystem.basePath: {}\n",
        directory.display()
    );
    std::fs::write(&file, keys).unwrap();
    file.to_str().unwrap().to_owned()
}

#[test]
fn a_cluster_is_restored_from_the_copy_of_its_lost_store() {
    let mut place = Place::new(2);
    place.set("ZEEBE_BROKER_DATA_BACKUP_APPENDONLY", "true");
    let copies = elsewhere(&place);
    let broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    place.skep(&["start", "order", "--count", "20"]);
    place.skep(&["backup", "take", "1", "--wait"]);
    place.skep(&["backup", "copy", "1", "--to", &copies]);
    place.skep(&["backup", "take", "2", "--wait"]);
    let copied = place.skep(&["backup", "copy", "latest", "--to", &copies]);
    assert!(copied.contains("Backup 2 is in"), "{copied}");

    // The broker keeps everything, and says so; somebody else deletes.
    let (_, text) = place.fails(&["backup", "delete", "1"]);
    assert!(text.contains("appendOnly"), "{text}");
    place.skep(&["backup", "delete", "1", "--store"]);
    broker.kill();
    place.lose_data();
    std::fs::remove_dir_all(place.directory.path().join("backups")).unwrap();

    let store = format!("--store={copies}");
    let verified = place.skep(&["backup", "verify", "latest", &store]);
    assert!(verified.contains("sound"), "{verified}");
    let directory = place.directory.path().join("copies");
    place.set(
        "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH",
        directory.to_str().unwrap(),
    );
    place.skep(&["restore", "--backupId=2"]);
    let broker = place.start();
    let worked = place.skep(&["work", "payment", "--idle", "2s"]);
    assert!(worked.contains("Completed 20 jobs"), "{worked}");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn a_copy_to_the_same_store_is_refused_under_any_name() {
    let place = Place::new(1);
    let file = elsewhere(&place);
    let broker = place.start();
    place.take_backup(1);
    assert_eq!(broker.stop(), Some(0));
    let [store, copies] = ["backups", "copies"].map(|name| place.directory.path().join(name));
    let copy = ["backup", "copy", "1", "--to", &file];
    std::fs::remove_dir(&copies).unwrap();
    std::os::unix::fs::symlink(&store, &copies).unwrap();
    let (code, text) = place.fails(&copy);
    assert!(code == 2 && text.contains("name another one"), "{text}");

    // These files have the same times, but are another store.
    std::fs::remove_file(&copies).unwrap();
    let mut cp = std::process::Command::new("cp");
    assert!(
        cp.arg("-a")
            .args([store, copies])
            .status()
            .unwrap()
            .success()
    );
    let copied = place.skep(&copy);
    assert!(copied.contains("0 objects copied"), "{copied}");
}

#[test]
fn a_copy_replaces_the_damaged_segment_that_it_finds() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    let file = elsewhere(&place);
    let broker = place.start();
    await_archive(&place);
    place.take_backup(1);
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    assert_eq!(broker.stop(), Some(0));
    let copy = ["backup", "copy", "latest", "--to", &file, "--json"];
    place.skep(&copy);
    let segments = files_below(&place.directory.path().join("copies/journal"));
    let last = segments.iter().max().unwrap();
    let intact = std::fs::read(last).unwrap();
    std::fs::write(last, vec![0; intact.len()]).unwrap();
    let told = place.skep(&copy);
    assert!(told.contains(r#""repairedObjects":1"#), "{told}");
    assert_eq!(std::fs::read(last).unwrap(), intact);
}

#[test]
fn copies_of_encrypted_backups_are_not_left_readable() {
    let mut place = Place::new(1);
    let copies = elsewhere(&place);
    let key = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
    place.set("ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY", key);
    let (code, text) = place.fails(&["backup", "copy", "latest", "--to", &copies]);
    assert_eq!(code, 2, "{text}");
    assert!(text.contains("encryption.key"), "{text}");
    assert!(!text.contains(key), "{text}");
}
