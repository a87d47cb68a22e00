//! Crash recovery of an in-place restore, before a broker opens its data.

use std::time::Duration;

use futures::future::{Either, select};
use skep_admin::Reply;
use skep_data_dir::{AtStart, Census, Stage, Switch};
use tokio::sync::watch;
use tracing::info;

use crate::in_place::host::{Clock, Disk};

/// After this time the answers of most brokers are enough; until then all are awaited.
pub const ALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Completes a committed switch, or removes what will not be needed. `was_committed` asks the other
/// brokers about a promise. Returns whether the data was exchanged.
pub async fn settle<F: Future<Output = Reply<bool>>>(
    disk: &dyn Disk,
    own: u32,
    was_committed: impl FnOnce(Switch) -> F,
) -> Reply<bool> {
    let switch = disk.switch().await?;
    let mut switch = match (AtStart::of(switch.as_ref(), own), switch) {
        (AtStart::Complete, Some(switch)) => switch,
        (AtStart::Ask, Some(switch)) => match was_committed(switch.clone()).await? {
            true => switch,
            // The broker keeps its promise while it runs.
            false => return Ok(false),
        },
        (action, _) => {
            if action == AtStart::Forget {
                disk.record(None).await?;
            }
            disk.drop_prepared().await?;
            return Ok(false);
        }
    };
    if switch.stage == Stage::Promised {
        // After a crash during the exchange, the others might answer differently.
        switch.stage = Stage::Keeping;
        disk.record(Some(switch.clone())).await?;
    }
    disk.complete(switch.clone()).await?;
    let Switch { id, undone, .. } = switch;
    info!(
        id,
        undone, "the data directory is restored; the previous data is kept"
    );
    Ok(true)
}

/// Waits until enough brokers have answered, and returns whether the switch was committed. The
/// sender of `heard` must outlive the call.
pub async fn await_verdict(
    clock: &dyn Clock,
    mut heard: watch::Receiver<Census>,
    cluster_size: u32,
    decided_by: u32,
) -> bool {
    let (mut timeout, mut most_are_enough) = (clock.sleep(ALL_TIMEOUT), false);
    loop {
        let verdict = heard
            .borrow_and_update()
            .verdict(cluster_size, decided_by, most_are_enough);
        if let Some(verdict) = verdict {
            return verdict;
        }
        match select(Box::pin(heard.changed()), &mut timeout).await {
            Either::Left((Ok(()), _)) => {}
            Either::Left((Err(_), _)) => return false,
            Either::Right(_) => most_are_enough = true,
        }
        if most_are_enough {
            timeout = Box::pin(std::future::pending());
        }
    }
}
