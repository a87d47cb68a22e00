//! A node's copy of the directory, against the engines of two partitions.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use skep_dispatch::{
    BrokerError, BrokerInfo, Brokers, Health, JobsAvailable, PartitionInfo, Role, Topology,
};
use skep_engine::tables::identity;
use skep_engine::{Context, Engine, EngineConfig, Input, Outcome, Rules, TimeZone};
use skep_gateway::DirectoryFeed;
use skep_identity::limits::DELTAS_KEPT;
use skep_identity::{Directory, Entry, Initialization, Kind};
use skep_protocol::IdentityIntent::{Create, Delete, Replace, Update};
use skep_protocol::preview::Preview;
use skep_protocol::values::{Identity, Purge};
use skep_protocol::*;
use skep_state::{MemoryStore, Overlay, Transaction};
use tokio::sync::broadcast;
use tokio::time::{Instant, advance};

const CONTEXT: Context = Context {
    runaway: None,
    is_long_chain: false,
    time: 0,
    seed: 0,
    first_position: Position(1),
    key_floor: 0,
    feature_level: FeatureLevel::LATEST,
};

#[derive(Default)]
struct State {
    partitions: Vec<(Engine, Overlay)>,
    down: Vec<u32>,
    /// What was sent to a partition while it was down.
    undelivered: Vec<(u32, Envelope)>,
    /// One of these is executed after each read, from the end.
    meanwhile: Vec<Command>,
    pages_read: usize,
}

impl State {
    fn new() -> State {
        let partition = |id| {
            let engine = Engine::new(EngineConfig {
                partition: PartitionId(id),
                partition_count: 2,
                message_partitions: 2,
                time_zone: TimeZone::UTC,
                controls_clock: true,
                rules: Rules::default(),
                has_unique_business_ids: false,
            });
            let mut state = Overlay::new(Arc::new(MemoryStore::default()));
            state.begin_batch();
            (engine, state)
        };
        State {
            partitions: vec![partition(1), partition(2)],
            ..State::default()
        }
    }

    fn evaluate(&mut self, id: u32, input: Input) -> Outcome {
        let (engine, state) = &mut self.partitions[id as usize - 1];
        let mut txn = Transaction::new(state);
        let outcome = engine.process(input, &mut txn, &CONTEXT).unwrap();
        let writes = txn.into_writes();
        state.absorb(writes);
        for record in &outcome.records {
            let mut bytes = Vec::new();
            record.value.encode(&mut bytes);
            assert!(
                !String::from_utf8_lossy(&bytes).contains("$hash"),
                "{record:?}"
            );
        }
        let commands = outcome.sends.iter().map(|send| {
            let (number, command) = (send.number, send.command.clone());
            (send.target, EnvelopeBody::Command { number, command })
        });
        let acknowledgements = outcome
            .acknowledgements
            .iter()
            .map(|&(target, number)| (target, EnvelopeBody::Acknowledgement { number }));
        for (target, body) in commands.chain(acknowledgements) {
            let envelope = Envelope {
                source: PartitionId(id),
                checkpoint_id: CheckpointId::NONE,
                generation: 0,
                body,
                cut: CutId::NONE,
                channel: None,
            };
            if self.down.contains(&target.0) {
                self.undelivered.push((target.0, envelope));
            } else {
                self.evaluate(target.0, Input::Envelope(envelope));
            }
        }
        outcome
    }

    fn heal(&mut self) {
        self.down.clear();
        for (target, envelope) in std::mem::take(&mut self.undelivered) {
            self.evaluate(target, Input::Envelope(envelope));
        }
    }

    fn run(&mut self, command: Command) -> ResponseResult {
        let request = Some(RequestId {
            gateway: 1,
            request: 1,
        });
        self.evaluate(1, Input::Client { command, request })
            .responses
            .remove(0)
            .result
    }

    /// Creates groups that fill several pages.
    fn fill(&mut self, prefix: &str) {
        for number in 0..50 {
            self.run(change(Create, group(&format!("{prefix}{number}"))))
                .unwrap();
        }
    }

    /// The directory of both partitions.
    fn stored(&self) -> Directory {
        let load = |at: usize| identity::load(&Transaction::new(&self.partitions[at].1)).unwrap();
        assert_eq!(load(0), load(1));
        load(0)
    }
}

struct Cluster(Mutex<State>);

impl Cluster {
    fn new(entries: Vec<Entry>) -> (Arc<Cluster>, Arc<DirectoryFeed>) {
        let cluster = Arc::new(Cluster(Mutex::new(State::new())));
        let initialization = Initialization {
            entries,
            ..Initialization::default()
        };
        (cluster.clone(), DirectoryFeed::new(cluster, initialization))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    async fn assert_followed_by(&self, feed: &DirectoryFeed) {
        let seen = feed.refresh().await.unwrap();
        assert_eq!(*seen, self.state().stored());
    }
}

impl Brokers for Cluster {
    fn feature_level(&self) -> FeatureLevel {
        FeatureLevel::LATEST
    }

    fn execute<'a>(
        &'a self,
        _: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<ResponseResult, BrokerError>> {
        ready(Ok(self.state().run(command.clone()))).boxed()
    }

    fn dry_run<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<Result<Preview, Rejection>, BrokerError>> {
        let mut state = self.state();
        if state.down.contains(&partition.0) {
            return futures::future::pending().boxed();
        }
        let (engine, overlay) = &mut state.partitions[partition.0 as usize - 1];
        let tried = engine
            .dry_run(command.clone(), &mut Transaction::new(overlay), &CONTEXT)
            .unwrap();
        state.pages_read += tried
            .iter()
            .flat_map(|it| &it.identity)
            .flat_map(|it| &it.after)
            .count();
        if let Some(command) = state.meanwhile.pop() {
            state.run(command).unwrap();
        }
        ready(Ok(tried)).boxed()
    }

    fn topology(&self) -> Arc<Topology> {
        let leader = |id| PartitionInfo {
            partition: PartitionId(id),
            role: Role::Leader,
            health: Health::Healthy,
        };
        let broker = BrokerInfo {
            node: NodeId(0),
            host: String::new(),
            port: 0,
            version: String::new(),
            partitions: vec![leader(1), leader(2)],
        };
        Arc::new(Topology::new(vec![broker], 1, 2, 1))
    }

    fn jobs_available(&self) -> broadcast::Receiver<JobsAvailable> {
        broadcast::channel(1).1
    }
}

fn user(id: &str) -> Entry {
    Entry {
        password_hash: "$hash".into(),
        ..Entry::new(Kind::User, id)
    }
}

fn group(id: &str) -> Entry {
    Entry {
        description: "x".repeat(4_000),
        ..Entry::named(Kind::Group, id, id)
    }
}

fn change(intent: IdentityIntent, entry: Entry) -> Command {
    Command::new(Key::NONE, intent, Identity::of(entry))
}

#[tokio::test(start_paused = true)]
async fn copy_follows_by_deltas_or_by_pages_that_change() {
    let (cluster, feed) = Cluster::new(Vec::new());
    cluster.state().fill("g");
    cluster.assert_followed_by(&feed).await;
    assert_eq!(cluster.state().pages_read, 0);
    for number in 0..=DELTAS_KEPT {
        cluster
            .state()
            .run(change(Create, user(&number.to_string())))
            .unwrap();
    }
    cluster.state().meanwhile = vec![
        change(Delete, user("0")),
        change(Create, user("ann")),
        change(Delete, group("g9")),
    ];
    cluster.assert_followed_by(&feed).await;
    assert!(cluster.state().pages_read > 2);
}

#[tokio::test(start_paused = true)]
async fn copy_notices_another_timeline_with_the_same_version() {
    let (cluster, feed) = Cluster::new(Vec::new());
    for timeline in [&["a"][..], &["b"], &["c", "d"], &["c"], &[]] {
        *cluster.state() = State::new();
        for id in timeline {
            cluster.state().run(change(Create, user(id))).unwrap();
        }
        cluster.assert_followed_by(&feed).await;
    }
}

#[tokio::test(start_paused = true)]
async fn another_partition_serves_unless_it_lacks_a_revocation() {
    let (cluster, feed) = Cluster::new(Vec::new());
    cluster.state().run(change(Create, user("ann"))).unwrap();
    cluster
        .state()
        .run(change(Create, user("ann")))
        .unwrap_err();
    cluster.state().down = vec![1];
    cluster.assert_followed_by(&feed).await;

    cluster.state().down = vec![2];
    assert!(feed.current().unwrap().password_hash("ann").is_some());
    let deadline = Instant::now() + Duration::from_secs(15);
    feed.apply(Delete, Identity::of(user("ann")), None, deadline)
        .await
        .unwrap_err();
    assert_eq!(feed.current().unwrap().password_hash("ann"), None);
    cluster.state().down = vec![1];
    advance(Duration::from_secs(5)).await;
    assert!(feed.refresh().await.is_err());
    assert_eq!(feed.last().unwrap().password_hash("ann"), None);
}

/// The outcome of a change, as its client sees it.
async fn outcome(feed: &DirectoryFeed, intent: IdentityIntent, id: &str) -> String {
    let deadline = Instant::now() + Duration::from_secs(15);
    match feed
        .apply(intent, Identity::of(user(id)), None, deadline)
        .await
    {
        Ok(_) => "Ok".to_owned(),
        Err(failure) => format!("{:?}: {failure}", failure.code()),
    }
}

#[tokio::test(start_paused = true)]
async fn revocation_succeeds_only_when_every_partition_has_it() {
    let (cluster, feed) = Cluster::new(vec![]);
    cluster.state().down = vec![2];
    for id in ["ann", "bob"] {
        assert_eq!(outcome(&feed, Create, id).await, "Ok");
    }
    for (intent, start) in [
        (Update, "Aborted: The change is stored"),
        (Update, "Aborted: The change is stored"),
        (Delete, "Aborted: The change is stored"),
        (Delete, "Aborted: There is no user 'ann'"),
    ] {
        let text = outcome(&feed, intent, "ann").await;
        assert!(
            text.starts_with(start) && text.contains("partition 2"),
            "{text}"
        );
    }

    // A partition that returns during the wait does not fail the request.
    let heal = async {
        tokio::time::sleep(Duration::from_secs(2)).await;
        cluster.state().heal();
    };
    assert_eq!(tokio::join!(outcome(&feed, Delete, "bob"), heal).0, "Ok");
    assert!(outcome(&feed, Delete, "ann").await.starts_with("NotFound"));
    cluster.state().down = vec![1];
    let other = DirectoryFeed::new(cluster.clone(), Initialization::default());
    cluster.assert_followed_by(&other).await;
}

#[tokio::test(start_paused = true)]
async fn revocation_fails_if_partition_1_cannot_confirm_it() {
    let (cluster, feed) = Cluster::new(vec![]);
    assert_eq!(outcome(&feed, Create, "ann").await, "Ok");
    // Partition 1 still executes the command, and answers nothing afterwards.
    cluster.state().down = vec![1, 2];
    let text = outcome(&feed, Delete, "ann").await;
    assert!(text.starts_with("Aborted: The change is stored"), "{text}");
    assert!(feed.current().is_err());
}

#[tokio::test(start_paused = true)]
async fn copy_that_no_partition_confirms_expires() {
    let (cluster, feed) = Cluster::new(vec![]);
    cluster.assert_followed_by(&feed).await;
    cluster.state().down = vec![1, 2];
    assert!(feed.current().is_ok());
    // Open streams take one more second to notice.
    advance(Duration::from_secs(4)).await;
    assert!(feed.current().is_err());
}

#[tokio::test(start_paused = true)]
async fn initialization_holds_over_an_outage_and_a_purge() {
    let (cluster, feed) = Cluster::new(vec![group("configured")]);
    let is_shown = async || feed.refresh().await.unwrap().contains(&group("configured"));
    cluster.state().down = vec![1, 2];
    assert!(feed.refresh().await.is_err());
    cluster.state().down.clear();
    assert!(is_shown().await);

    let deadline = Instant::now() + Duration::from_secs(15);
    feed.apply(Delete, Identity::of(group("configured")), None, deadline)
        .await
        .unwrap();
    assert!(!is_shown().await);

    cluster.state().run(change(Create, user("ann"))).unwrap();
    cluster
        .state()
        .run(Command::new(
            Key::NONE,
            PurgeIntent::Purge,
            Purge::default(),
        ))
        .unwrap();
    assert!(is_shown().await);
    cluster.assert_followed_by(&feed).await;
    let purged = cluster.state().stored();
    assert!(!purged.contains(&user("ann")) && purged.check_setup().is_err());
}

#[tokio::test(start_paused = true)]
async fn replacement_is_hidden_until_complete_and_happens_once() {
    let mut source = State::new();
    source.fill("kept");
    source.run(change(Create, user("ann"))).unwrap();
    let kept = source.stored();
    let (cluster, feed) = Cluster::new(Vec::new());
    cluster.state().fill("before");
    cluster.state().fill("later");

    let mut page = Identity::of(user("ann"));
    (page.head.restore_id, page.has_more) = ("r1".into(), true);
    cluster
        .state()
        .run(Command::new(Key::NONE, Replace, page))
        .unwrap();
    assert!(feed.refresh().await.is_err());
    cluster
        .state()
        .run(change(Create, user("bob")))
        .unwrap_err();

    feed.replace(&kept, "r1").await.unwrap();
    let replaced = cluster.state().stored();
    assert!(replaced.stored_after("").eq(kept.stored_after("")));
    assert!(replaced.head.is_set_up);
    cluster.state().run(change(Delete, user("ann"))).unwrap();
    feed.replace(&kept, "r1").await.unwrap();
    assert!(!cluster.state().stored().contains(&user("ann")));
    cluster.assert_followed_by(&feed).await;
}
