//! Lists the work of a side timeline by process instance, from the records in its log archive.
//!
//! **Invariants**
//! - A list says so if it may lack something. It has no variable values.
//! - A broker runs and keeps one pass over the archive, which can outlast a request. It serves only
//!   its own requester.

mod dropped;
mod limits;
mod pass;
mod tally;
#[cfg(test)]
mod tests;
mod work;

use std::ops::Bound::{Excluded, Unbounded};
use std::sync::{Arc, Weak};

use antidote::Mutex;
use skep_admin::diverged::{Divergence, Query};
use skep_admin::instances::{Mode, Outcome, Requester, Selection};
use skep_admin::{Reply, RequestError};
use skep_backup::RestoreError;
use skep_protocol::{Key, ValueType};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

pub use self::dropped::archived_after;
use self::limits::{INSTANCES_MAX, PAGE_MAX, PASS_FRESH, PASS_KEPT, WAIT};
use self::work::Work;
use crate::instances::{Restorer, current_of};
use crate::past::PastError;

/// The result of a pass.
struct Finished {
    result: Reply<(Divergence, Work)>,
    at: Instant,
}

struct Job {
    timeline: Option<u32>,
    after: i64,
    requester: Option<Requester>,
    /// The task owns the result, which expires with it.
    finished: watch::Receiver<Option<Weak<Finished>>>,
    is_delivered: bool,
    task: JoinHandle<()>,
}

impl Drop for Job {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Job {
    fn start(
        restorer: Restorer,
        timeline: Option<u32>,
        after: i64,
        requester: Option<Requester>,
    ) -> Job {
        let (sender, finished) = watch::channel(None);
        let task = tokio::spawn(async move {
            let pass = restorer.read(None, move |restorer, reader| {
                let mut work = Work::new(restorer.rights.clone(), after, INSTANCES_MAX);
                Ok((pass::read(reader, timeline, &mut work)?, work))
            });
            let mut result = pass.await.map_err(|error| match error {
                PastError::Invalid(_) | PastError::Restore(RestoreError::NoTimeline { .. }) => {
                    RequestError::Invalid(error.to_string())
                }
                _ => RequestError::Failed(error.to_string()),
            });
            if let Ok((head, work)) = &mut result
                && let Err(error) = add_restored(&restorer, head.timeline, work).await
            {
                head.notes.push(format!(
                    "Instances that are restored or were started again may not be marked, and missing documents and messages are not listed: {error}"
                ));
            }
            let finished = Arc::new(Finished {
                result,
                at: Instant::now(),
            });
            sender.send_replace(Some(Arc::downgrade(&finished)));
            drop(restorer);
            sleep(PASS_KEPT).await;
        });
        Job {
            timeline,
            after,
            requester,
            finished,
            is_delivered: false,
            task,
        }
    }

    /// Whether it has or will have the page after this key. A repeated first page is read again.
    fn serves(&self, timeline: Option<u32>, after: i64) -> bool {
        let is_own = (self.timeline, self.after) == (timeline, after);
        let Some(finished) = self.finished.borrow().clone() else {
            return is_own;
        };
        finished
            .upgrade()
            .is_some_and(|finished| match &finished.result {
                _ if is_own => !self.is_delivered && finished.at.elapsed() < PASS_FRESH,
                Ok((head, work)) => {
                    let has_more = work
                        .instances
                        .last_key_value()
                        .is_some_and(|(last, _)| *last > after);
                    [self.timeline, head.timeline].contains(&timeline)
                        && after > self.after
                        && has_more
                }
                Err(_) => false,
            })
    }
}

/// The listings of a broker. Dropping it stops them.
#[derive(Default)]
pub struct Divergences(Mutex<Option<Job>>);

impl Divergences {
    /// Returns a page, or says after a short wait that the archive is still being read. `is_current`
    /// says whether the restorer's cluster has the current timeline: a fenced one does not.
    pub async fn list(
        &self,
        restorer: Restorer,
        query: Query,
        requester: Option<Requester>,
        is_current: bool,
    ) -> Reply<Divergence> {
        let limit = query.limit.unwrap_or(PAGE_MAX);
        if !(1..=PAGE_MAX).contains(&limit) {
            return Err(RequestError::Invalid(format!(
                "The limit must be between 1 and {PAGE_MAX}"
            )));
        }
        let after = query.after.map_or(0, |key| key.0);
        let Some(finished) = self
            .finished(&restorer, query.timeline, after, requester.as_ref())
            .await?
        else {
            return Ok(Divergence {
                is_reading: true,
                ..Divergence::default()
            });
        };
        let (head, work) = finished.result.as_ref().map_err(Clone::clone)?;
        let mut page = page(head, work, after, limit as usize, requester.is_none());
        if !(page.instances.is_empty() || is_current && add_current(&restorer, &mut page).await) {
            page.notes.push("The current state of these instances is not shown: this site has no search index of the current timeline that answers".to_owned());
        }
        Ok(page)
    }

    async fn finished(
        &self,
        restorer: &Restorer,
        timeline: Option<u32>,
        after: i64,
        requester: Option<&Requester>,
    ) -> Reply<Option<Arc<Finished>>> {
        let lock = || self.0.lock();
        let mut finished = match &mut *lock() {
            Some(job) if job.requester.as_ref() == requester && job.serves(timeline, after) => {
                job.finished.clone()
            }
            Some(job) if job.finished.borrow().is_none() => {
                return Err(RequestError::Conflict("This broker is reading the log archive for another listing. Try again when it has finished".to_owned()));
            }
            slot => slot
                .insert(Job::start(
                    restorer.clone(),
                    timeline,
                    after,
                    requester.cloned(),
                ))
                .finished
                .clone(),
        };
        let _ = timeout(WAIT, finished.wait_for(Option::is_some)).await;
        let result = finished.borrow().as_ref().and_then(Weak::upgrade);
        if let Some(job) = lock()
            .as_mut()
            .filter(|job| job.finished.same_channel(&finished))
        {
            job.is_delivered |= result.is_some();
        }
        Ok(result)
    }
}

/// A client's rights cover only process instances, so only an operator gets the other changes.
fn page(head: &Divergence, work: &Work, after: i64, limit: usize, is_operator: bool) -> Divergence {
    let mut page = head.clone();
    let mut rest = work.instances.range((Excluded(after), Unbounded));
    page.instances
        .extend(rest.by_ref().take(limit).map(|(_, one)| one.clone()));
    let last = page.instances.last().map(|one| one.process_instance_key);
    page.next = last.filter(|_| work.is_cut || rest.next().is_some());
    if !is_operator {
        page.notes
            .push("Only process instances that you may read are listed".to_owned());
    } else if after == 0 {
        page.changes = work.changes.values().flatten().cloned().collect();
        page.changes.sort_by_key(|change| change.time_ms);
        page.changes_omitted = work.changes_omitted;
        page.inputs.clone_from(&work.inputs);
    }
    page
}

/// Previews the restore, which shows the missing inputs, and the instances that are restored
/// already or were started again.
async fn add_restored(
    restorer: &Restorer,
    timeline: Option<u32>,
    work: &mut Work,
) -> Result<(), PastError> {
    let restorable = work.instances.values().filter(|one| one.is_restorable);
    let keys = Vec::from_iter(restorable.map(|one| one.process_instance_key));
    let most = restorer.limits.instances;
    if keys.len() > most {
        return Err(PastError::Invalid(format!(
            "more than {most} would have to be checked"
        )));
    }
    let with_inputs = [ValueType::Document, ValueType::Message]
        .iter()
        .any(|kind| work.changes.contains_key(kind));
    if keys.is_empty() && !with_inputs {
        return Ok(());
    }
    let selection = Selection {
        mode: Mode::Preview,
        process_instance_keys: keys,
        timeline,
        with_inputs,
        ..Selection::default()
    };
    let plan = restorer.plan(selection).await?;
    for (key, reason) in plan.duplicates() {
        if let Some(one) = work.instances.get_mut(&key.0) {
            (one.duplicate_reason, one.is_restorable) = (Some(reason.clone()), false);
        }
    }
    let preview = plan.report();
    work.inputs = preview.inputs;
    for report in preview.instances {
        if report.outcome == Outcome::AlreadyRestored
            && let Some(one) = work
                .instances
                .get_mut(&report.former_process_instance_key.0)
        {
            (one.restored_as, one.is_restorable) = (report.process_instance_key, false);
        }
    }
    Ok(())
}

/// Adds the rows of the search index; `false` if there are none of the current timeline.
async fn add_current(restorer: &Restorer, page: &mut Divergence) -> bool {
    let keys: Vec<String> = page
        .instances
        .iter()
        .map(|one| one.process_instance_key.into())
        .collect();
    let Ok(Ok(mut rows)) = timeout(WAIT, current_of(&*restorer.cluster, &keys)).await else {
        return false;
    };
    // A former primary serves the side timeline until its rebase is done.
    if page
        .instances
        .iter()
        .any(|one| one.is_created && rows.contains_key(&Key(one.process_instance_key.0)))
    {
        return false;
    }
    for instance in &mut page.instances {
        instance.current = rows.remove(&Key(instance.process_instance_key.0));
    }
    true
}
