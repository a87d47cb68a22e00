//! What worked with an earlier release still works: its samples and README (`testdata/releases`),
//! and the environments in which it ran.

use std::path::PathBuf;

use crate::common::cluster::Cluster;
use crate::common::orders::{create, deploy, each_once};
use crate::common::s3::{S3, store_in_s3};
use crate::common::{Place, free_port, repository};
use crate::dev::await_health;
use crate::tour::{clone_of_the_repository, follow, running_in};

/// The folder of each release.
fn releases() -> Vec<PathBuf> {
    let entries = repository().join("testdata/releases").read_dir().unwrap();
    let all = Vec::from_iter(
        entries
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.is_dir()),
    );
    assert_eq!(all.len(), skep_protocol::FeatureLevel::RELEASED.0 as usize);
    all
}

#[test]
fn readme_of_each_release_works() {
    for release in releases() {
        let readme = std::fs::read_to_string(release.join("tour.md")).unwrap();
        let place = clone_of_the_repository();
        if readme.contains("rm -rf data") {
            // The folder by which ./run recognises a checkout that these releases have used.
            std::fs::create_dir(place.directory.path().join("backups")).unwrap();
        }
        let told = follow(&readme.replace("--count 20000", "--count 2000"), place);
        let jobs = if release.ends_with("0.3.0") { 1000 } else { 5 };
        assert!(
            told.contains(&format!("Completed {jobs} jobs of type shipping")),
            "{told}"
        );
        if release.ends_with("0.2.0") {
            assert_eq!(running_in(&told), ["1000", "1000", "0", "1000"], "{told}");
        }
    }
}

#[test]
fn configuration_file_of_each_release_works() {
    for release in releases() {
        let place = Place::new(1);
        let folder = place.directory.path().join("config");
        std::fs::create_dir(&folder).unwrap();
        std::fs::copy(
            release.join("application.yaml"),
            folder.join("application.yaml"),
        )
        .unwrap();
        let broker = place.start();
        deploy(&place);
        let created = create(&place, 3);
        place.take_backup(1);
        broker.kill();
        place.lose_data();
        place.skep(&["restore", "--backupId=1"]);
        let _broker = place.start();
        assert_eq!(each_once(&created, &place), 3, "{release:?}");
    }
}

#[test]
#[ignore = "needs an S3 server"]
fn deployment_samples_of_each_release_work() {
    for release in releases() {
        for name in ["systemd.env", "compose.env", "kubernetes.env"] {
            println!("{release:?}: {name}");
            let sample = std::fs::read_to_string(release.join(name)).unwrap();
            let size = if sample.contains("CLUSTERSIZE=3") {
                3
            } else {
                1
            };
            let mut cluster = Cluster::new(size, size, size);
            let s3 = S3::start(&cluster.places[0].directory.path().join("s3"));
            for place in &mut cluster.places {
                // The test's addresses, paths and secrets come later, and so replace the sample's.
                let pairs = sample.lines().map(|line| line.split_once('=').unwrap());
                place
                    .variables
                    .splice(..0, pairs.map(|(name, value)| (name.into(), value.into())));
                store_in_s3(place, &s3.endpoint());
                if sample.contains("MODE=BASIC") {
                    place.set(
                        "MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS",
                        "admin:sesame",
                    );
                    place.set("SKEP_MANAGEMENT_USERNAME", "admin");
                    place.set("SKEP_MANAGEMENT_PASSWORD", "sesame");
                }
            }
            let _brokers = cluster.start();
            let place = &cluster.places[0];
            deploy(place);
            let created = create(place, 3);
            place.take_backup(1);
            assert_eq!(each_once(&created, place), 3);
        }
    }
}

#[test]
fn unusable_otel_variables_only_cause_a_warning() {
    for (name, value) in [
        ("OTEL_TRACES_SAMPLER", "xray"),
        ("OTEL_EXPORTER_OTLP_CERTIFICATE", "missing.pem"),
    ] {
        let mut place = Place::new(1);
        place.set(
            "OTEL_EXPORTER_OTLP_ENDPOINT",
            &format!("https://127.0.0.1:{}", free_port()),
        );
        place.set(name, value);
        place.skep(&["backup", "check-store"]);
        assert!(place.start().line("no traces are sent").contains(name));
    }
}

#[test]
fn store_that_refuses_writer_sessions_shows_in_health() {
    let place = Place::new(1);
    // Unlike permissions, this also stops root.
    std::fs::write(place.directory.path().join("backups/writers"), "").unwrap();
    let _broker = place.start();
    await_health(&place, "writers");
}
