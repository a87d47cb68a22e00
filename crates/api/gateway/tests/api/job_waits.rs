//! Polls and job streams that wait at three brokers, each of which leads one partition.

use std::sync::Arc;

use futures::future::BoxFuture;
use skep_dispatch::{BrokerError, BrokerInfo, JobWaits, Role, Topology, Withdrawal};
use skep_gateway::proto::{ActivateJobsRequest, StreamActivatedJobsRequest};
use skep_protocol::node_message::{JobWait, JobsFound};
use skep_protocol::{JobIntent, NodeId, PartitionId};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use crate::support::*;

/// A wait at a broker, which fails if this is dropped.
struct Held {
    node: u32,
    wait: JobWait,
    withdrawal: Withdrawal,
    answer: oneshot::Sender<JobsFound>,
}

impl Held {
    fn answer(self, jobs: u64, more: &[PartitionId]) {
        let mut found = JobsFound::default();
        found
            .batch
            .jobs
            .extend((1..=jobs).map(|one| job(key(self.node, one), 3, "")));
        found.more.extend(more);
        self.answer.send(found).unwrap();
    }

    async fn answer_once_withdrawn(mut self, jobs: u64) {
        (&mut self.withdrawal).await.unwrap_err();
        self.answer(jobs, &[]);
    }
}

struct Holder(mpsc::UnboundedSender<Held>);

impl JobWaits for Holder {
    fn await_jobs(
        &self,
        node: NodeId,
        wait: JobWait,
        withdrawal: Withdrawal,
    ) -> BoxFuture<'_, Result<JobsFound, BrokerError>> {
        let (answer, answered) = oneshot::channel();
        let _ = self.0.send(Held {
            node: node.0,
            wait,
            withdrawal,
            answer,
        });
        Box::pin(async { answered.await.map_err(|_| BrokerError::Timeout) })
    }
}

struct Scene {
    brokers: Arc<Fake>,
    served: Served,
    held: mpsc::UnboundedReceiver<Held>,
}

fn leaders(count: u32) -> Topology {
    let broker = |one| BrokerInfo {
        node: NodeId(one),
        ..topology(3, &[one], Role::Leader).brokers()[0].clone()
    };
    Topology::new((1..=count).map(broker).collect(), 3, 3, 1)
}

impl Scene {
    /// Every ordinary activation finds one job.
    async fn new() -> Scene {
        Scene::finding(1).await
    }

    async fn finding(jobs: usize) -> Scene {
        let brokers = Fake::new(3, move |partition, command| match wanted(command) {
            Some(_) => batch(vec![job(key(partition.0, 99), 3, ""); jobs]),
            None => echo(command),
        });
        brokers.set_topology(leaders(3));
        let (holder, held) = mpsc::unbounded_channel();
        brokers.waits.get_or_init(|| Box::new(Holder(holder)));
        let served = start(Arc::clone(&brokers)).await;
        Scene {
            brokers,
            served,
            held,
        }
    }

    /// Starts a poll, which ends with the number of its jobs.
    fn poll(&self, max_jobs_to_activate: i32) -> JoinHandle<usize> {
        let request = ActivateJobsRequest {
            r#type: "pay".to_owned(),
            timeout: 60_000,
            max_jobs_to_activate,
            request_timeout: 600_000,
            ..Default::default()
        };
        let mut client = self.served.client.clone();
        tokio::spawn(async move {
            let mut answers = client.activate_jobs(request).await.unwrap().into_inner();
            let mut jobs = 0;
            while let Some(answer) = answers.message().await.unwrap() {
                jobs += answer.jobs.len();
            }
            jobs
        })
    }

    async fn held<const N: usize>(&mut self) -> [Held; N] {
        let mut all = Vec::new();
        for _ in 0..N {
            all.push(self.held.recv().await.unwrap());
        }
        all.try_into().ok().unwrap()
    }
}

#[tokio::test]
async fn lone_poll_is_split_and_gets_the_jobs_of_all_brokers() {
    let mut scene = Scene::new().await;
    let poll = scene.poll(10);
    let [a, b, c] = scene.held().await;
    assert_eq!(
        [&a, &b, &c].map(|one| one.wait.wanted.max_jobs_to_activate),
        [4, 3, 3]
    );
    b.answer(3, &[PartitionId(2)]);
    a.answer_once_withdrawn(2).await;
    c.answer_once_withdrawn(0).await;
    assert_eq!(poll.await.unwrap(), 6);
    let [(partition, rest)] = scene.brokers.seen().try_into().unwrap();
    assert_eq!(
        (partition.0, wanted(&rest).unwrap().max_jobs_to_activate),
        (2, 5)
    );
}

/// Polls until a poll ends while its waits at two brokers are open, and returns those.
async fn kept(scene: &mut Scene) -> [Held; 2] {
    loop {
        let mut poll = scene.poll(10);
        let [a, mut b, c] = scene.held().await;
        a.answer(1, &[]);
        tokio::select! {
            biased;
            _ = &mut b.withdrawal => {}
            jobs = &mut poll => {
                assert_eq!(jobs.unwrap(), 1);
                return [b, c];
            }
        }
        b.answer(0, &[]);
        c.answer_once_withdrawn(0).await;
        assert_eq!(poll.await.unwrap(), 1);
    }
}

#[tokio::test]
async fn job_of_a_kept_wait_is_returned_if_the_worker_does_not_come() {
    let mut scene = Scene::new().await;
    let [b, c] = kept(&mut scene).await;
    b.answer(1, &[]);
    c.answer_once_withdrawn(0).await;
    let returned = scene.brokers.until_seen(JobIntent::Fail, 1).await;
    assert_eq!(returned[0].key.0, key(2, 1));
}

#[tokio::test]
async fn next_poll_takes_over_the_kept_waits_and_their_share_of_the_jobs() {
    loop {
        let mut scene = Scene::new().await;
        let [b, _c] = kept(&mut scene).await;
        let poll = scene.poll(8);
        let [renewed] = scene.held().await;
        // On a busy machine, the poll may come too late.
        if renewed.wait.wanted.max_jobs_to_activate == 2 {
            b.answer(3, &[]);
            assert_eq!((renewed.node, poll.await.unwrap()), (1, 3));
            assert!(scene.held.is_empty() && scene.brokers.seen().is_empty());
            return;
        }
    }
}

#[tokio::test]
async fn poll_with_jobs_ends_although_a_broker_hangs() {
    let mut scene = Scene::new().await;
    let poll = scene.poll(10);
    let [a, b, hung] = scene.held().await;
    a.answer(2, &[]);
    b.answer_once_withdrawn(0).await;
    let patience = skep_gateway::GatewayConfig::default().request_timeout / 2;
    let ended = tokio::time::timeout(patience, poll).await;
    assert_eq!(ended.unwrap().unwrap(), 2);
    hung.answer_once_withdrawn(1).await;
    let returned = scene.brokers.until_seen(JobIntent::Fail, 1).await;
    assert_eq!(returned[0].key.0, key(3, 1));
}

#[tokio::test]
async fn poll_among_others_costs_one_request() {
    let mut scene = Scene::new().await;
    scene.poll(10);
    let _covering = scene.held::<3>().await;
    let poll = scene.poll(10);
    let [only] = scene.held().await;
    assert_eq!(only.wait.wanted.max_jobs_to_activate, 10);
    only.answer(1, &[]);
    assert_eq!(poll.await.unwrap(), 1);
    assert!(scene.held.is_empty() && scene.brokers.seen().is_empty());
}

#[tokio::test]
async fn client_that_leaves_returns_its_jobs_and_its_brokers() {
    let mut scene = Scene::new().await;
    let leaving = scene.poll(10);
    let [late, _b, _c] = scene.held().await;
    scene.poll(10);
    let [staying] = scene.held().await;
    leaving.abort();
    late.answer_once_withdrawn(1).await;
    let returned = scene.brokers.until_seen(JobIntent::Fail, 1).await;
    assert_eq!(returned[0].key.0, key(1, 1));
    staying.answer_once_withdrawn(0).await;
    assert_eq!(scene.held().await.map(|one| one.node), [1, 2, 3]);
    assert_eq!(
        scene.brokers.seen().len(),
        1,
        "it has not waited for a probe"
    );
}

#[tokio::test]
async fn poll_spreads_to_a_new_leader() {
    let mut scene = Scene::new().await;
    scene.brokers.set_topology(leaders(1));
    scene.poll(10);
    let [first] = scene.held().await;
    scene.brokers.set_topology(leaders(2));
    scene.brokers.announce_on(PartitionId(2), None);
    first.answer_once_withdrawn(0).await;
    assert_eq!(scene.held().await.map(|one| one.node), [1, 2]);
}

#[tokio::test]
async fn poll_that_cannot_wait_at_brokers_asks_the_partitions() {
    let mut scene = Scene::new().await;
    assert_eq!(scene.poll(2).await.unwrap(), 2);
    assert!(scene.held.is_empty());
    let poll = scene.poll(10);
    drop(scene.held::<3>().await);
    assert_eq!(poll.await.unwrap(), 3);
}

#[tokio::test]
async fn poll_for_one_job_has_a_place_among_the_waiters() {
    let mut scene = Scene::finding(0).await;
    let poll = scene.poll(1);
    let [only] = scene.held().await;
    only.answer(1, &[]);
    assert_eq!(poll.await.unwrap(), 1);
}

#[tokio::test]
async fn poll_for_one_job_withdraws_its_wait_before_it_follows_an_announcement() {
    let mut scene = Scene::finding(0).await;
    let poll = scene.poll(1);
    for (passes, jobs) in [(1, 0), (2, 1)] {
        let [only] = scene.held().await;
        assert_eq!(scene.brokers.seen().len(), 3 * passes);
        scene.brokers.announce_on(PartitionId(2), None);
        only.answer_once_withdrawn(jobs).await;
    }
    assert_eq!(poll.await.unwrap(), 1);
    assert_eq!(scene.brokers.seen().len(), 6);
}

#[tokio::test]
async fn stream_renews_its_waits_until_its_client_leaves() {
    let mut scene = Scene::new().await;
    let request = StreamActivatedJobsRequest {
        r#type: "pay".to_owned(),
        timeout: 1_000,
        ..Default::default()
    };
    let mut jobs = scene
        .served
        .client
        .stream_activated_jobs(request)
        .await
        .unwrap()
        .into_inner();
    let [first, _others @ ..] = scene.held::<6>().await;
    assert!(first.wait.only_new);
    first.answer(1, &[]);
    assert_eq!(jobs.message().await.unwrap().unwrap().key, key(1, 1));
    let [renewed] = scene.held().await;
    drop(jobs);
    renewed.answer_once_withdrawn(1).await;
    scene.brokers.until_seen(JobIntent::Fail, 1).await;
}
