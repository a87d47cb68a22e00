//! Merges the sorted answers of all partitions into one page.
//!
//! A partition is asked again only when its rows are used up, so memory is bounded by the page and
//! one answer of each partition.

use futures::future::try_join_all;
use skep_gateway::failure::Failure;
use skep_gateway::limits::PAGE_BYTES_MAX;
use skep_protocol::PartitionId;
use skep_query::{Found, Item, Paging, Search, SearchRequest, compare_places};
use skep_system::memory::Collected;
use tokio::time::timeout;

use super::{Indexes, timed_out};
use crate::problem::Problem;

/// The rows of one partition.
struct Source {
    partition: PartitionId,
    /// The next row comes last.
    rows: Vec<Item>,
    has_more: bool,
}

impl Source {
    fn new(partition: PartitionId, mut found: Found, search: &Search) -> Source {
        if search.before.is_none() {
            found.items.reverse();
        }
        Source {
            partition,
            rows: found.items,
            has_more: found.is_cut,
        }
    }
}

impl Indexes {
    /// The page that a request asks for. `prepare` edits each row before its size is counted.
    pub async fn page(
        &self,
        request: &SearchRequest,
        prepare: impl Fn(&mut String) + Send + Sync,
    ) -> Result<Found, Problem> {
        let mut search = request.search()?;
        let partitions = self.partitions_of(request.entity, &search.condition)?;
        if search.skip > 0 {
            let places = Search {
                limit: search.skip,
                ..search.clone()
            };
            let mut skipped = self.merge(&partitions, &places, |_| {}).await?;
            let mut rows = std::mem::take(&mut skipped.items);
            if (rows.len() as u64) < search.skip {
                return Ok(skipped);
            }
            search.after = rows.pop().map(|last| last.place);
            (search.limit, search.skip) = (search.limit - search.skip, 0);
        }
        let mut page = self.merge(&partitions, &search, prepare).await?;
        // An index that has stopped counting may have any number of further rows.
        request
            .order
            .check_skipped(if page.is_more { u64::MAX } else { page.total })?;
        // Clients that know only the standard fields learn that the total is a lower bound.
        page.is_more |= self.incomplete.as_ref().is_some_and(|it| it.is_noted());
        // A cursor continues after a short page, but the next offset would skip rows.
        if page.is_cut && matches!(request.order.paging, Paging::From(_)) {
            return Err(Problem::invalid_argument(format!(
                "The page would exceed {} MiB. Set page.limit to {} or less, or use page.after instead of page.from.",
                PAGE_BYTES_MAX >> 20,
                page.items.len()
            )));
        }
        Ok(page)
    }

    /// The rows of a search in order. Only the first and the last one keep their places, which can
    /// be as large as the rows.
    pub(super) async fn merge(
        &self,
        partitions: &[PartitionId],
        search: &Search,
        prepare: impl Fn(&mut String) + Send + Sync,
    ) -> Result<Found, Problem> {
        let collected = &self.memory.begin_read();
        // An answer counts at once, since it waits for those of the other partitions.
        let answers = partitions.iter().map(|partition| async move {
            let found = self.search(*partition, search.clone()).await?;
            collected.grow(bytes_of(&found)).map_err(Failure::Memory)?;
            Ok::<_, Problem>(found)
        });
        let answers = try_join_all(answers).await?;
        let mut page = Found {
            total: answers.iter().map(|found| found.total).sum(),
            is_more: answers.iter().any(|found| found.is_more),
            ..Found::default()
        };
        let sources = partitions.iter().zip(answers);
        let sources = sources.map(|(partition, found)| Source::new(*partition, found, search));
        let filled = self.fill(&mut page, sources.collect(), search, prepare, collected);
        timeout(self.time_limit, filled).await.map_err(|_| {
            timed_out("The page was not read in time. Lower page.limit.".to_owned())
        })??;
        if search.before.is_some() {
            page.items.reverse();
        }
        Ok(page)
    }

    async fn fill(
        &self,
        page: &mut Found,
        mut sources: Vec<Source>,
        search: &Search,
        prepare: impl Fn(&mut String) + Send + Sync,
        collected: &Collected,
    ) -> Result<(), Problem> {
        let mut bytes = 0;
        for remaining in (0..search.limit).rev() {
            let Some((source, mut row)) = take_next(&mut sources, search) else {
                break;
            };
            prepare(&mut row.json);
            bytes += row.json.len();
            if bytes > PAGE_BYTES_MAX && !page.items.is_empty() {
                page.is_cut = true;
                break;
            }
            if source.rows.is_empty() && source.has_more && remaining > 0 {
                let mut rest = Search {
                    limit: remaining,
                    ..search.clone()
                };
                match &mut rest.before {
                    Some(before) => before.clone_from(&row.place),
                    None => rest.after = Some(row.place.clone()),
                }
                let found = self.search(source.partition, rest).await?;
                collected.grow(bytes_of(&found)).map_err(Failure::Memory)?;
                *source = Source::new(source.partition, found, search);
            }
            if let [_, .., previous] = &mut page.items[..] {
                previous.place = Vec::new();
            }
            page.items.push(row);
        }
        Ok(())
    }
}

fn bytes_of(found: &Found) -> usize {
    found.items.iter().map(|row| row.json.len()).sum()
}

/// Takes the next row in the direction of paging.
fn take_next<'a>(sources: &'a mut [Source], search: &Search) -> Option<(&'a mut Source, Item)> {
    let heads = sources.iter().enumerate();
    let heads = heads.filter_map(|(index, source)| Some((index, &source.rows.last()?.place)));
    let (index, _) = heads.min_by(|(_, a), (_, b)| match search.before {
        Some(_) => compare_places(b, a, &search.sort),
        None => compare_places(a, b, &search.sort),
    })?;
    let row = sources[index].rows.pop()?;
    Some((&mut sources[index], row))
}
