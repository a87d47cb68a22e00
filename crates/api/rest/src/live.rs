//! `GET /v2/changes`: tells clients when the indexes have something new, as server-sent events.
//!
//! **Invariants**
//! - Nobody asks the brokers while nobody listens. However many listen, each partition has one
//!   follower.
//! - A client gets an event once it listens, so that it misses nothing between two connections.
//! - An event says nothing about what has changed, so callers of all tenants share the followers.
//!   A stream ends when its caller's rights change.
//! - A client gets at most one event in [`CHANGES_PAUSE`], however much happens.
//!
//! A broker that cannot say when its index moves may have something new at any time: then clients
//! are told to look again every [`CHANGES_GUESS`], without an age.

use std::convert::Infallible;
use std::sync::{Arc, Weak};
use std::time::Duration;

use antidote::Mutex;
use axum::body::{Body, Bytes};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use futures::stream::{FuturesUnordered, unfold};
use serde_json::{Value, json};
use skep_dispatch::{Brokers, Queries, QueryError};
use skep_gateway::access::Caller;
use skep_gateway::limits::{
    CHANGES_AGE_MAX, CHANGES_GUESS, CHANGES_LISTENERS_MAX, CHANGES_PAUSE, CHANGES_SIGN_OF_LIFE,
    CHANGES_WAIT,
};
use skep_protocol::{Key, PartitionId};
use skep_query::{Answer as Answered, Changes, Question, Reached};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Instant, sleep, sleep_until};

use super::asked::{Answer, Asked};
use super::older::Older;
use super::problem::Problem;
use super::shape::Schemas;

/// From this age on, clients are told that what they see is old.
const OLD: Duration = Duration::from_secs(2);

/// Pause between two questions to a partition: half of that between two events.
const FOLLOWER_PAUSE: Duration = CHANGES_PAUSE.checked_div(2).expect("2 is not 0");

/// Time before the first event: followers that begin with it know the age of the answers then.
const FIRST_PAUSE: Duration = Duration::from_millis(50);

/// Everybody who listens at this server.
pub struct Live {
    places: Arc<Semaphore>,
    followers: Arc<Followers>,
}

/// What the followers of the partitions know. It is there as long as they run.
type Followers = Mutex<Weak<watch::Sender<Vec<Seen>>>>;

/// What is known about an index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Seen {
    /// How often it has moved, or may have.
    changes: u64,
    /// For how long it has lacked something; `None` if nobody can say.
    behind: Option<Duration>,
}

impl Default for Live {
    fn default() -> Live {
        Live {
            places: Arc::new(Semaphore::new(CHANGES_LISTENERS_MAX)),
            followers: Arc::default(),
        }
    }
}

impl Live {
    /// A place among those who listen.
    fn place(&self) -> Result<OwnedSemaphorePermit, Problem> {
        let place = Arc::clone(&self.places).try_acquire_owned();
        place.map_err(|_| {
            let detail = format!(
                "{CHANGES_LISTENERS_MAX} clients listen for changes already; ask every two seconds instead"
            );
            let status = StatusCode::TOO_MANY_REQUESTS;
            Problem::new(status, "RESOURCE_EXHAUSTED", detail)
        })
    }

    /// What the followers know. The first who listens starts them.
    fn listen(
        &self,
        queries: &Arc<dyn Queries>,
        brokers: &Arc<dyn Brokers>,
        partitions: u32,
    ) -> watch::Receiver<Vec<Seen>> {
        let mut known = lock(&self.followers);
        if let Some(sender) = known.upgrade() {
            extend(&sender, partitions);
            return sender.subscribe();
        }
        let (sender, receiver) = watch::channel(vec![Seen::default(); partitions as usize]);
        let sender = Arc::new(sender);
        *known = Arc::downgrade(&sender);
        // It ends when nobody listens any longer, and servers end all who listen.
        let followers = Arc::clone(&self.followers);
        let (queries, brokers) = (Arc::clone(queries), Arc::clone(brokers));
        tokio::spawn(follow_all(followers, sender, queries, brokers));
        receiver
    }
}

fn lock(followers: &Followers) -> antidote::MutexGuard<'_, Weak<watch::Sender<Vec<Seen>>>> {
    followers.lock()
}

/// Makes room for added partitions, which may have rows already.
fn extend(sender: &watch::Sender<Vec<Seen>>, partitions: u32) {
    sender.send_if_modified(|all| {
        let added = Seen {
            changes: 1,
            behind: None,
        };
        let has_grown = all.len() < partitions as usize;
        all.resize(all.len().max(partitions as usize), added);
        has_grown
    });
}

/// Follows all partitions, also those that are added, until nobody listens.
async fn follow_all(
    followers: Arc<Followers>,
    sender: Arc<watch::Sender<Vec<Seen>>>,
    queries: Arc<dyn Queries>,
    brokers: Arc<dyn Brokers>,
) {
    let mut following = FuturesUnordered::new();
    let initial = sender.borrow().len();
    loop {
        extend(&sender, brokers.topology().partition_count());
        let added = following.len()..sender.borrow().len();
        following.extend(added.map(|place| follow(place, place >= initial, &sender, &*queries)));
        tokio::select! {
            _ = following.next() => return,
            () = sleep(CHANGES_PAUSE) => continue,
            () = sender.closed() => {}
        }
        let mut known = lock(&followers);
        // Somebody may have come in the meantime.
        if sender.receiver_count() == 0 {
            *known = Weak::new();
            return;
        }
    }
}

/// Follows the partition at this place, for ever. Listeners may have missed changes if it `is_late`.
async fn follow(
    place: usize,
    is_late: bool,
    sender: &watch::Sender<Vec<Seen>>,
    queries: &dyn Queries,
) {
    let partition = PartitionId(place as u32 + 1);
    let (mut since, mut lag) = (None, Lag::default());
    let mut is_guess = is_late;
    let mut answered = None;
    loop {
        match ask(queries, partition, since, CHANGES_WAIT).await {
            Ok(reached) => {
                answered = Some(Instant::now());
                let has_moved = since.map_or(is_guess, |since| since != reached.indexed);
                since = Some(reached.indexed);
                let behind = Some(lag.after(Instant::now(), &reached));
                sender.send_if_modified(|all| {
                    let seen = &mut all[place];
                    let before = *seen;
                    seen.changes += u64::from(has_moved);
                    seen.behind = behind;
                    *seen != before
                });
                sleep(FOLLOWER_PAUSE).await;
            }
            Err(error) => {
                // While nobody answers, what clients see grows older. Who refuses cannot say.
                let is_silent = matches!(error, QueryError::Unavailable(_));
                let behind = answered.filter(|_| is_silent).map(|at| at.elapsed());
                sender.send_modify(|all| {
                    all[place].changes += 1;
                    all[place].behind = behind;
                });
                (since, is_guess) = (None, true);
                sleep(CHANGES_GUESS).await;
            }
        }
    }
}

/// Asks how far the index of a partition is, once it is elsewhere than at `since`.
async fn ask(
    queries: &dyn Queries,
    partition: PartitionId,
    since: Option<i64>,
    patience: Duration,
) -> Result<Reached, QueryError> {
    let question = Question::Changes(Changes {
        since,
        patience_ms: patience.as_millis() as u64,
    });
    match queries.ask(partition, &question).await? {
        Answered::Reached(reached) => Ok(reached),
        _ => Err(QueryError::Unavailable("it answers something else".into())),
    }
}

/// Finds out how old the rows of an index are.
#[derive(Default)]
struct Lag {
    /// A position that the index lacked, and since when.
    lacked: Option<(Instant, i64)>,
    /// How long it took to get to the one before.
    last: Duration,
}

impl Lag {
    fn after(&mut self, now: Instant, reached: &Reached) -> Duration {
        if reached.indexed >= reached.committed {
            *self = Lag::default();
            return Duration::ZERO;
        }
        let (since, position) = *self.lacked.get_or_insert((now, reached.committed));
        let age = now - since;
        if reached.indexed >= position {
            self.last = age;
            self.lacked = Some((now, reached.committed));
        }
        age.max(self.last)
    }
}

/// A client that listens.
struct Listener {
    known: watch::Receiver<Vec<Seen>>,
    /// The only partition that it wants to hear of, if it wants only one.
    only: Option<usize>,
    told: Option<Seen>,
    /// When it may get the next event.
    next: Instant,
    /// When it has to come again.
    end: Instant,
    stop: watch::Receiver<bool>,
    caller: Caller,
    _place: OwnedSemaphorePermit,
}

impl Listener {
    /// What is known about the partitions that it wants to hear of.
    fn seen(&mut self) -> Seen {
        let all = self.known.borrow_and_update();
        let all = match self.only {
            Some(place) => &all[place..=place],
            None => &all[..],
        };
        let behind = |seen: &Seen| seen.behind;
        Seen {
            changes: all.iter().map(|seen| seen.changes).sum(),
            behind: all
                .iter()
                .map(behind)
                .reduce(|a, b| Some(a?.max(b?)))
                .flatten(),
        }
    }

    /// The next event or sign of life; `None` if the client has to come again.
    async fn next(&mut self) -> Option<Bytes> {
        let silence = Instant::now() + CHANGES_SIGN_OF_LIFE;
        loop {
            let now = Instant::now();
            if now >= self.next {
                let seen = self.seen();
                if let Some(event) = event(self.told, seen) {
                    (self.told, self.next) = (Some(seen), now + CHANGES_PAUSE);
                    return Some(event);
                }
            }
            let is_early = self.next > now;
            let stopped = async {
                // An error means that the server is gone.
                let _ = self.stop.wait_for(|stops| *stops).await;
            };
            tokio::select! {
                () = stopped => return None,
                _ = self.caller.changed() => return None,
                () = sleep_until(self.end) => return None,
                () = sleep_until(silence) => return Some(Bytes::from_static(b":\n\n")),
                () = sleep_until(self.next), if is_early => {}
                changed = self.known.changed(), if !is_early => changed.ok()?,
            }
        }
    }
}

/// The event for somebody who has been told one thing, now that another is known.
fn event(told: Option<Seen>, seen: Seen) -> Option<Bytes> {
    let is_old = |seen: Seen| seen.behind.is_some_and(|behind| behind >= OLD);
    let name = match told {
        None => "change",
        Some(told) if told.changes != seen.changes => "change",
        Some(told) if is_old(told) || is_old(seen) => {
            (told.behind != seen.behind).then_some("behind")?
        }
        Some(_) => return None,
    };
    let behind = seen.behind.map(|behind| behind.as_millis() as u64);
    let data = json!({ "behindMs": behind });
    Some(format!("event: {name}\ndata: {data}\n\n").into())
}

/// Events, for as long as the client wants them.
pub struct Events(Listener);

impl Answer for Events {
    fn describe(_: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        let about = "Events `change` and `behind`, each with `behindMs`";
        let schema = json!({"type": "string", "description": about});
        (200, Some(("text/event-stream", schema)))
    }

    fn respond(self, _: Option<Older>) -> Response {
        let events = unfold(self.0, |mut listener| async {
            let event = listener.next().await?;
            Some((Ok::<_, Infallible>(event), listener))
        });
        let headers = [
            (header::CONTENT_TYPE.as_str(), "text/event-stream"),
            (header::CACHE_CONTROL.as_str(), "no-store"),
            // Otherwise nginx collects them.
            ("x-accel-buffering", "no"),
        ];
        (headers, Body::from_stream(events)).into_response()
    }
}

/// Tells when something is new, in all partitions or in that of a process instance.
pub async fn changes(asked: Asked, (): ()) -> Result<Events, Problem> {
    let partitions = asked.gateway.brokers.topology().partition_count();
    if partitions == 0 {
        let detail = "No broker is known yet; try again once the gateway has found some";
        let status = StatusCode::SERVICE_UNAVAILABLE;
        return Err(Problem::new(status, "UNAVAILABLE", detail));
    }
    let only = match asked.query("processInstanceKey") {
        None => None,
        Some(key) => Some(partition_of(&key, partitions)?),
    };
    let place = asked.live.place()?;
    let first = PartitionId(only.unwrap_or_default() as u32 + 1);
    let asked_first = ask(&*asked.queries, first, None, Duration::ZERO).await;
    if let Err(error @ QueryError::Disabled) = asked_first {
        return Err(error.into());
    }
    let now = Instant::now();
    Ok(Events(Listener {
        known: asked
            .live
            .listen(&asked.queries, &asked.gateway.brokers, partitions),
        only,
        told: None,
        next: now + FIRST_PAUSE,
        end: now + CHANGES_AGE_MAX,
        stop: asked.gateway.stop.subscribe(),
        caller: asked.caller.clone(),
        _place: place,
    }))
}

/// The place of a process instance's partition.
fn partition_of(key: &str, partitions: u32) -> Result<usize, Problem> {
    let number: i64 = key.parse().map_err(|_| {
        Problem::invalid_argument(format!(
            "Expected processInstanceKey to be a key, which is a whole number, but it is '{key}'"
        ))
    })?;
    let partition = Key(number).partition();
    let exists = (1..=i64::from(partitions)).contains(&partition);
    let place = exists.then(|| partition as usize - 1);
    place.ok_or_else(|| {
        Problem::not_found(format!("There is no process instance with the key '{key}'"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(number: u64) -> Duration {
        Duration::from_secs(number)
    }

    #[test]
    fn age_of_an_index_is_that_of_what_it_lacks() {
        let (mut lag, begin) = (Lag::default(), Instant::now());
        let mut after = |time, indexed, committed| {
            let reached = Reached { indexed, committed };
            lag.after(begin + seconds(time), &reached)
        };
        assert_eq!(after(0, 10, 10), seconds(0));
        assert_eq!(
            after(5, 10, 20),
            seconds(0),
            "it lacks something from now on"
        );
        assert_eq!(after(8, 15, 30), seconds(3));
        assert_eq!(after(9, 25, 40), seconds(4));
        // It has what was there four seconds ago, and goes on like that.
        assert_eq!(after(10, 35, 50), seconds(4));
        assert_eq!(after(11, 50, 50), seconds(0));
    }

    #[test]
    fn one_listener_too_many_is_refused_until_another_goes() {
        let live = Live::default();
        let mut places: Vec<_> = (0..CHANGES_LISTENERS_MAX)
            .map(|_| live.place().unwrap())
            .collect();
        assert_eq!(live.place().unwrap_err().parts().0, 429);
        places.pop();
        assert!(live.place().is_ok());
    }

    #[test]
    fn event_says_whether_anything_is_new_or_only_old() {
        let named = |told, seen| {
            let event = event(told, seen)?;
            let text = String::from_utf8(event.to_vec()).unwrap();
            let name = text.lines().next().unwrap().strip_prefix("event: ");
            Some(name.unwrap().to_owned())
        };
        let seen = |changes, behind| Seen {
            changes,
            behind: Some(seconds(behind)),
        };
        let told = Some(seen(1, 0));
        assert_eq!(named(None, seen(0, 0)).as_deref(), Some("change"));
        assert_eq!(named(told, seen(2, 0)).as_deref(), Some("change"));
        assert_eq!(named(told, seen(1, 3)).as_deref(), Some("behind"));
        assert_eq!(named(told, seen(1, 1)), None);
        let old = Some(seen(1, 3));
        assert_eq!(named(old, seen(1, 0)).as_deref(), Some("behind"));
        assert_eq!(named(old, seen(1, 3)), None);
    }
}
