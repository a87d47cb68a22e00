//! The preview of a rewind: the same selection and the same past states as in the operation, and a
//! dry run for each item.

use std::time::Duration;

use futures::{StreamExt, stream};
use skep_admin::rewinds::Preview;
use skep_dispatch::dependents::Unknown;
use skep_dispatch::rewind_items::{CHANGES, extreme, groups, of_lineages};
use skep_dispatch::{Brokers, Queries, QueryError};
use skep_protocol::values::{BatchOperationCreation, BatchOperationExecution, BatchOperationItem};
use skep_protocol::{Command, Key, PartitionId, Rejection};
use skep_query::{Answer, Question};
use skep_recovery::instances::Restorer;
use skep_recovery::instances::rewind::{Request, Until};
use skep_recovery::past::PastError;
use tokio::time::{Instant, sleep};

use super::tally::Tally;
use super::{PORTION_ITEMS, command, rewind};
use crate::batch_operations::items;
use crate::router::Router;

/// How long a partition may be without a leader, or too busy.
const PATIENCE: Duration = Duration::from_secs(30);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Says what a batch operation would rewind, without changing anything.
pub async fn preview(
    router: &Router,
    restorer: &Restorer,
    creation: BatchOperationCreation,
) -> Result<Preview, PastError> {
    let mut tally = Tally::default();
    for partition in (1..=router.topology().partition_count()).map(PartitionId) {
        let remote = Remote { router, partition };
        remote.add_to(&mut tally, restorer, &creation).await?;
    }
    Ok(tally.finish())
}

/// A partition that any node may lead.
struct Remote<'a> {
    router: &'a Router,
    partition: PartitionId,
}

fn unanswered(unknown: Unknown<QueryError>) -> PastError {
    match unknown {
        Unknown::Query(QueryError::Unavailable(reason)) => PastError::Unreachable(reason),
        unknown => PastError::Rejected(unknown.to_string()),
    }
}

impl Remote<'_> {
    async fn add_to(
        &self,
        tally: &mut Tally,
        restorer: &Restorer,
        creation: &BatchOperationCreation,
    ) -> Result<(), PastError> {
        let selection = items::rewind(creation).map_err(PastError::Invalid)?;
        if let Some((entity, condition, text)) = selection.and_then(|it| it.left_out()) {
            let count = extreme(entity, condition, &[], "processInstanceKey");
            let found = groups(self.search(Question::Count(count)))
                .await
                .map_err(unanswered)?;
            tally.warn(text, found.iter().map(|group| group.count).sum());
        }
        let mut search = items::search(creation, Key(0)).map_err(PastError::Invalid)?;
        let (mut waiting, mut until, mut is_last) = (Vec::new(), 0, false);
        while !is_last || !waiting.is_empty() {
            if is_last || waiting.len() >= PORTION_ITEMS {
                let done = self
                    .try_next(tally, restorer, creation, (&waiting, until))
                    .await?;
                waiting.drain(..done);
                continue;
            }
            let found = items::page(creation, &search, |question| self.search(question));
            let (found, mut items) = found.await.map_err(unanswered)?;
            is_last = !found.is_cut && (found.items.len() as u64) < search.limit;
            search.after = found.items.last().map(|last| last.place.clone());
            until = until.max(self.last_change(&items).await?);
            waiting.append(&mut items);
        }
        Ok(())
    }

    /// The time up to which the log archive is needed.
    async fn last_change(&self, items: &[BatchOperationItem]) -> Result<i64, PastError> {
        let mut last = items.iter().map(|item| item.cause_time).max();
        for (entity, field) in CHANGES.into_iter().filter(|_| !items.is_empty()) {
            let count = extreme(entity, of_lineages(items), &[], field);
            let found = groups(self.search(Question::Count(count)))
                .await
                .map_err(unanswered)?;
            last = last.max(found.first().and_then(|group| group.highest.number()));
        }
        Ok(last.unwrap_or_default())
    }

    /// Tries the first items, and returns their number.
    async fn try_next(
        &self,
        tally: &mut Tally,
        restorer: &Restorer,
        creation: &BatchOperationCreation,
        (items, until): (&[BatchOperationItem], i64),
    ) -> Result<usize, PastError> {
        let request = Request {
            partition: self.partition,
            instructions: creation.rewind.as_deref().cloned().unwrap_or_default(),
            items: items.to_vec(),
            until: Until::Time(until),
        };
        let portion = &restorer.read_rewind(request).await?;
        let tried = (0..portion.items.len()).map(|index| async move {
            let (item, past) = &portion.items[index];
            let send = |past| {
                let value = BatchOperationExecution {
                    past,
                    ..BatchOperationExecution::default()
                };
                self.dry_run(command(Key(0), item, value))
            };
            (item, rewind((creation, portion), (item, past), send).await)
        });
        let mut tried = stream::iter(tried).buffered(restorer.limits.in_flight);
        while let Some((item, result)) = tried.next().await {
            tally.add(item.item_key, result?);
        }
        Ok(portion.items.len())
    }

    async fn dry_run(&self, command: Command) -> Result<Result<(), Rejection>, PastError> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.router.dry_run(self.partition, &command).await {
                Ok(answer) => return Ok(answer.map(drop)),
                Err(_) if Instant::now() < deadline => sleep(RETRY_INTERVAL).await,
                Err(error) => return Err(PastError::Unreachable(error.to_string())),
            }
        }
    }

    async fn search(&self, question: Question) -> Result<Answer, QueryError> {
        match Queries::ask(self.router, self.partition, &question).await? {
            Answer::Incomplete(_) => Err(QueryError::Unavailable(
                "the history is being restored. Try again when it is complete".to_owned(),
            )),
            answer => Ok(answer),
        }
    }
}
