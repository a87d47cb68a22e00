//! The file exporters of a cluster name their timeline alike.

use std::collections::BTreeSet;

use serde_json::Value;

use super::control::export_files;
use super::eventually;
use crate::common::cluster::Cluster;
use crate::common::fault_proxy::{FaultProxy, Mode};
use crate::common::repository;
use crate::common::restorable::files_below;
use crate::common::s3::{S3, store_in_s3};

/// Starts two brokers that lead one partition each, and deploys a process to both.
fn deploy_without_store(mode: Mode, check: impl FnOnce(&Cluster, &FaultProxy)) {
    let root = tempfile::tempdir().unwrap();
    let s3 = S3::start(root.path());
    let proxy = FaultProxy::start(s3.port);
    proxy.set(mode);
    let mut cluster = Cluster::new(2, 2, 1);
    for place in &mut cluster.places {
        place.unset("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
        store_in_s3(place, &proxy.endpoint());
        export_files(place);
    }
    let _brokers = cluster.start();
    let order = repository().join("examples/order.bpmn");
    cluster.places[0].insist(&["deploy", order.to_str().unwrap()]);
    check(&cluster, &proxy);
}

/// The timeline ids in the files; an error until every broker has exported a record.
fn timeline_ids(cluster: &Cluster) -> Result<BTreeSet<String>, String> {
    let mut ids = BTreeSet::new();
    for place in &cluster.places {
        let files = files_below(&place.directory.path().join("exports"));
        let text = String::from_iter(files.iter().flat_map(std::fs::read_to_string));
        let (complete, _) = text.rsplit_once('\n').ok_or("nothing is exported")?;
        for line in complete.lines() {
            ids.insert(serde_json::from_str::<Value>(line).unwrap()["timelineId"].to_string());
        }
    }
    Ok(ids)
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn records_wait_until_the_brokers_agree_on_the_timeline() {
    deploy_without_store(Mode::Close, |cluster, proxy| {
        eventually(|| {
            let (_, report) = cluster.places[0].get("/actuator/exporters");
            match report.contains("the brokers have not agreed on their timeline") {
                true => Ok(()),
                false => timeline_ids(cluster).map(drop),
            }
        });
        proxy.set(Mode::Pass);
        let ids = eventually(|| timeline_ids(cluster));
        assert_eq!(ids.len(), 1, "{ids:?}");
    });
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn store_that_refuses_the_cluster_does_not_stop_the_export() {
    let denied = Mode::Answer("403 Forbidden", "<Error><Code>AccessDenied</Code></Error>");
    deploy_without_store(denied, |cluster, _| {
        assert!(!eventually(|| timeline_ids(cluster)).is_empty());
    });
}
