//! Connects `skep_cluster::scaling` to the parts of this broker.

mod first_start;
pub mod host;
mod parts;
pub mod port;
pub mod supervisor;

use std::sync::{Arc, Weak};

use skep_admin::orders::Order;
use skep_cluster::record::RecordService;
use skep_cluster::scaling::Scaling;
use skep_partition::Receiver;

use crate::management::ManagedNode;
use crate::replicas::{self, Shared};
use crate::scaling::host::Host;
use crate::scaling::parts::Parts;
use crate::scaling::supervisor::Supervisor;

/// Takes over the partitions that the router was made with.
pub fn supervisor(shared: &Shared, receivers: Vec<Receiver>) -> Arc<Supervisor> {
    let Shared {
        config,
        data,
        log,
        router,
        transfers,
        membership,
        exporters,
        ..
    } = shared.clone();
    let parts = Parts {
        config,
        data,
        log,
        router,
        transfers,
        membership,
        exporters,
    };
    let shared = shared.clone();
    Supervisor::new(
        parts,
        receivers,
        Box::new(move |partition, receiver, voters| {
            let shared = shared.clone();
            Box::pin(async move {
                let ownership = shared.router.local.role.ownership()?;
                replicas::start(&shared, ownership, &partition, receiver, voters).await
            })
        }),
    )
}

/// The node owns the result, hence the weak reference.
pub fn open(host: Host, record: &RecordService, node: Weak<ManagedNode>) -> Arc<Scaling> {
    let Parts {
        config,
        router,
        membership,
        ..
    } = host.parts.clone();
    Scaling::new(
        config,
        router,
        Arc::clone(&record.register),
        membership,
        Box::new(host),
        Box::new(move || Box::pin(obstacle(node.clone()))),
    )
}

async fn obstacle(node: Weak<ManagedNode>) -> Option<String> {
    let Some(node) = node.upgrade() else {
        return Some("The broker is stopping".to_owned());
    };
    if let Err(fenced) = node.site.check_unfenced() {
        return Some(fenced.to_string());
    }
    let report = node.in_place.obey(Order::Report).await.ok()?;
    let restore = report.leads.or(report.part.map(|part| part.id))?;
    Some(format!(
        "The restore {restore} is in progress. Wait for it, or cancel it"
    ))
}
