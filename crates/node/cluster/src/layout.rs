//! Puts the recorded layout into effect on a broker, and tells it to the nodes that have no record:
//! gateways, standbys, and brokers that are new or have lost their volume.
//!
//! **Invariant**: replicas follow a layout only when it is durable. Otherwise a restart could
//! return to one that lacks a replica which already votes.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use skep_config::{BrokerConfig, Layout};
use skep_consumers::exporters::Exporters;
use skep_protocol::{NodeId, PartitionId};
use skep_record::changes::expected_layout;
use skep_transport::RequestError;
use tokio::time::sleep;
use tracing::{info, warn};

use crate::announcements::{Announcement, Source};
use crate::request_kind::RequestKind;
use crate::router::Router;

const ASK_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause after a failed exchange or write.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Sets the layout with which a broker starts, before it joins its cluster.
pub fn open(config: &BrokerConfig, router: &Router) {
    let stored = skep_data_dir::read_layout(&config.data.directory);
    let source = match stored.is_ok_and(|it| it.is_some()) || config.cluster.layout().version > 0 {
        true => Source::Stored,
        false => Source::Configuration,
    };
    let starting = Announcement {
        source,
        epoch: 0,
        layout: (*config.cluster.layout()).clone(),
    };
    publish(router, recorded(router).unwrap_or(starting));
}

/// Puts each new layout into effect, and tells it to the other nodes. Never ends.
pub async fn follow(config: Arc<BrokerConfig>, router: Arc<Router>, exporters: Arc<Exporters>) {
    let (config, router) = (&config, &*router);
    let following = async {
        while router.local.role.ownership().is_some() {
            let layout = next(config, router).await;
            let store = exporters.store();
            store.inspect(|it| it.set_cluster_size(layout.size()));
            config.cluster.set_layout(layout);
            router.view.changed.notify_waiters();
        }
    };
    tokio::join!(following, announce(router));
}

/// The number of replicas that share the memory budget, now or after the running change.
pub fn budget_shares(config: &BrokerConfig, router: &Router) -> usize {
    let record = router.local.role.record().and_then(|it| it.record());
    let expected = record.map_or(0, |it| {
        expected_layout(&it).partitions_of(config.node_id).len()
    });
    expected.max(config.local_partitions())
}

fn recorded(router: &Router) -> Option<Announcement> {
    let record = router.local.role.record()?.record()?;
    Some(Announcement {
        source: Source::Record,
        epoch: record.epoch,
        layout: record.layout(),
    })
}

/// Routing follows a layout at once.
fn publish(router: &Router, own: Announcement) {
    let (layout, is_recorded) = (own.layout.clone(), own.source > Source::Configuration);
    let state = &router.nodes.layouts.0;
    if state.send_if_modified(|state| state.own.replace(own) != state.own) {
        router.view.set_layout(&layout, is_recorded);
        router.nodes.set_shape(router.view.shape());
    }
}

/// Routes to the partitions that a standby has added while it followed the archive.
pub fn publish_growth(config: &BrokerConfig, router: &Router) {
    let (layout, local) = (config.cluster.layout(), &router.local);
    let is_grown = |own: &Announcement| own.layout.version < layout.version;
    if local.role.standby().is_none() || !router.nodes.layouts.0.borrow().own.iter().any(is_grown) {
        return;
    }
    for id in layout
        .partitions_of(config.node_id)
        .into_iter()
        .map(PartitionId)
    {
        if local.partitions.get(id).is_none() {
            // The replicas of a standby do not run.
            drop(local.add_partition(id));
            local
                .partitions
                .get(id)
                .inspect(|it| local.partitions.set_joining(it, false));
        }
    }
    let grown = Announcement {
        source: Source::Stored,
        epoch: 0,
        layout: (*layout).clone(),
    };
    publish(router, grown);
}

/// The layout that this broker should have.
fn latest(router: &Router) -> Option<Announcement> {
    recorded(router).or_else(|| {
        let state = router.nodes.layouts.0.borrow();
        let own = state.own.as_ref()?;
        let better = state.best_heard().filter(|it| it.rank() > own.rank());
        let better = better.filter(|it| it.source > Source::Configuration);
        // Each broker of a standby grows when its own data reaches that point.
        let is_growth = |heard: &Layout| {
            let grown = own.layout.clone().with_partitions(heard.partition_count());
            router.local.role.standby().is_some()
                && (grown.version, &grown.placement) == (heard.version, &heard.placement)
        };
        let better = better.filter(|it| !is_growth(&it.layout));
        Some(better.map_or_else(
            || own.clone(),
            |heard| Announcement {
                source: Source::Stored,
                epoch: 0,
                layout: heard.layout.clone(),
            },
        ))
    })
}

/// Waits for another layout than the one in effect, and makes it durable.
pub async fn next(config: &Arc<BrokerConfig>, router: &Router) -> Layout {
    let (register, mut is_stored) = (router.local.role.record(), false);
    let mut contacts = router.nodes.layouts.0.subscribe();
    loop {
        let record_changed = register.map(|it| it.changed());
        publish_growth(config, router);
        let Some(own) = latest(router) else {
            return std::future::pending().await;
        };
        let (layout, source) = (own.layout.clone(), own.source);
        publish(router, own);
        let is_new = layout != *config.cluster.layout();
        // An edited configuration must not decide about the next generation.
        if is_new || !is_stored && source == Source::Record {
            is_stored = store(config, router, &layout).await;
            if !is_stored {
                sleep(RETRY_PAUSE).await;
                continue;
            }
        }
        if is_new {
            let (brokers, partitions) = (layout.size(), layout.partition_count());
            info!(
                version = layout.version,
                brokers, partitions, "the layout has changed"
            );
            return layout;
        }
        match record_changed {
            Some(changed) => tokio::select! {
                biased;
                () = changed => {}
                _ = contacts.changed() => {}
            },
            None => drop(contacts.changed().await),
        }
    }
}

async fn store(config: &Arc<BrokerConfig>, router: &Router, layout: &Layout) -> bool {
    if let Some(register) = router.local.role.record()
        && !register.store().await
    {
        return false;
    }
    let (config, layout) = (Arc::clone(config), layout.clone());
    let writing = move || skep_data_dir::store_layout(&config, &layout);
    let written = tokio::task::spawn_blocking(writing).await;
    if let Ok(Err(error)) = &written {
        warn!(%error, "the layout cannot be stored; retrying");
    }
    matches!(written, Ok(Ok(())))
}

/// Exchanges layouts on each new connection, and tells changes. Never ends.
pub async fn announce(router: &Router) {
    let state = &router.nodes.layouts.0;
    let (mut changes, mut exchanges) = (state.subscribe(), FuturesUnordered::new());
    let mut busy = std::collections::BTreeSet::new();
    loop {
        {
            let state = changes.borrow_and_update();
            for (node, contact) in &state.contacts {
                if state.is_due(*node, contact) && busy.insert(contact.connection) {
                    exchanges.push(exchange(router, *node, contact.connection));
                }
            }
        }
        tokio::select! {
            biased;
            Some(connection) = exchanges.next() => { busy.remove(&connection); }
            _ = changes.changed() => {}
        }
    }
}

/// Returns `connection` when the next exchange may begin.
async fn exchange(router: &Router, node: NodeId, connection: u64) -> u64 {
    let state = &router.nodes.layouts.0;
    let own = state.borrow().own.clone();
    let request = RequestKind::Layout.encode(&serde_json::to_vec(&own).unwrap_or_default());
    let answer = router.nodes.ask_member(node, request, ASK_TIMEOUT);
    let answer = match answer.await {
        Ok(bytes) => Some(bytes),
        Err(RequestError::Refused { .. }) => None,
        Err(_) => {
            sleep(RETRY_PAUSE).await;
            return connection;
        }
    };
    state.send_modify(|state| {
        let contact = state.contacts.get_mut(&node);
        if let Some(contact) = contact.filter(|it| it.connection == connection) {
            let heard = answer
                .as_ref()
                .and_then(|it| serde_json::from_slice(it).ok());
            let heard = [contact.heard.take(), heard.flatten()]
                .into_iter()
                .flatten();
            contact.heard = heard.max_by_key(Announcement::rank);
            contact.told = own.as_ref().map(Announcement::rank);
        }
    });
    connection
}
