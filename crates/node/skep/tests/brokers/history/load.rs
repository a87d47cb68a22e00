//! The load: clients continuously create orders, complete their jobs and pay them. The number of
//! open orders is limited.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use futures::{StreamExt, stream};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::TIMEOUT;
use super::client::{Answers, Client, Job, Published};
use super::ledger::{Ledger, Step, is_kept};

const CREATORS: usize = 8;
const WORKERS_PER_STEP: usize = 2;
const JOBS_PER_CALL: i32 = 32;
/// Timeout of activated jobs: short, so that a restored broker soon makes those of the load's
/// workers available again, but long enough that no worker is ever late.
const JOB_TIMEOUT_MS: i64 = 20_000;
/// Deliveries after which the load rests beside a backup.
const DELIVERIES_BESIDE: usize = 300;
/// Interval between two checks.
const PAUSE: Duration = Duration::from_millis(2);
/// The value that the load's workers write into the variables of an order.
pub const NAME: &str = "live";

/// The running load.
pub struct Load {
    shared: Arc<Shared>,
    creators: Vec<JoinHandle<()>>,
    others: Vec<JoinHandle<()>>,
}

/// The size of the load.
#[derive(Clone, Copy)]
pub struct Size {
    /// The maximum number of undelivered orders.
    pub window: usize,
    /// The pause between two orders of one client.
    pub pause: Duration,
}

struct Shared {
    client: Client,
    ledger: Arc<Ledger>,
    size: Size,
    window: Semaphore,
    delivered: AtomicUsize,
    /// No orders are created while so many are delivered.
    rests_from: AtomicUsize,
    no_more_orders: AtomicBool,
    end: AtomicBool,
}

impl Load {
    pub fn start(runtime: &Handle, client: Client, ledger: Arc<Ledger>, size: Size) -> Load {
        let shared = Arc::new(Shared {
            client,
            ledger,
            size,
            window: Semaphore::new(size.window),
            delivered: AtomicUsize::new(0),
            rests_from: AtomicUsize::new(usize::MAX),
            no_more_orders: AtomicBool::new(false),
            end: AtomicBool::new(false),
        });
        let creators = (0..CREATORS)
            .map(|_| runtime.spawn(create(Arc::clone(&shared))))
            .collect();
        let others = [Step::Prepare, Step::Bill, Step::Deliver]
            .into_iter()
            .flat_map(|step| [step; WORKERS_PER_STEP])
            .map(|step| runtime.spawn(work(Arc::clone(&shared), step)))
            .collect();
        Load {
            shared,
            creators,
            others,
        }
    }

    /// Waits until `count` more orders are delivered.
    #[track_caller]
    pub fn await_deliveries(&self, count: usize) {
        let delivered = || self.shared.delivered.load(Ordering::Relaxed);
        let goal = delivered() + count;
        let end = Instant::now() + TIMEOUT;
        while delivered() < goal {
            assert!(Instant::now() < end, "nothing is delivered any more");
            let ended = self
                .creators
                .iter()
                .chain(&self.others)
                .any(JoinHandle::is_finished);
            assert!(!ended, "a client of the load has failed");
            std::thread::sleep(PAUSE);
        }
    }

    /// Goes on for a while beside `wait`, and then rests until it ends. A backup gives way to commands,
    /// so on a busy machine it would take minutes otherwise.
    pub fn beside(&self, wait: impl FnOnce()) {
        let (shared, order) = (&self.shared, Ordering::Relaxed);
        let rests_from = shared.delivered.load(order) + DELIVERIES_BESIDE;
        shared.rests_from.store(rests_from, order);
        wait();
        shared.rests_from.store(usize::MAX, order);
    }

    /// Stops creating orders, waits until all existing ones are delivered, and ends the load.
    pub async fn finish(self) {
        self.shared.no_more_orders.store(true, Ordering::Relaxed);
        for creator in self.creators {
            creator.await.unwrap();
        }
        let all = timeout(
            TIMEOUT,
            self.shared
                .window
                .acquire_many(self.shared.size.window as u32),
        )
        .await;
        drop(all.expect("all orders are delivered").unwrap());
        self.shared.end.store(true, Ordering::Relaxed);
        for other in self.others {
            other.await.unwrap();
        }
    }
}

async fn create(shared: Arc<Shared>) {
    while !shared.no_more_orders.load(Ordering::Relaxed) {
        if shared.delivered.load(Ordering::Relaxed) >= shared.rests_from.load(Ordering::Relaxed) {
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        shared.window.acquire().await.unwrap().forget();
        let order = shared.ledger.begin();
        let instance = shared.client.create(order, is_kept(order)).await;
        shared.ledger.created(order, instance);
        if instance.is_none() {
            // The order may never reach its delivery.
            shared.window.add_permits(1);
        }
        if paid_after(order).is_none() {
            pay(&shared, order).await;
        }
        tokio::time::sleep(shared.size.pause).await;
    }
}

/// The step after which the message of an order is published: before the order waits for it, at
/// about the same time, or afterwards.
fn paid_after(order: usize) -> Option<Step> {
    [None, Some(Step::Prepare), Some(Step::Bill)][order % 3]
}

async fn pay(shared: &Shared, order: usize) {
    shared.ledger.sending(order, |order| &mut order.paid);
    match shared.client.pay(order, NAME).await {
        Published::New(message) => shared.ledger.message(order, message),
        // The response to the first call was lost.
        Published::Known if shared.ledger.answers() == Answers::MayBeLost => {}
        Published::Known => panic!("the message of order {order} is there before it was sent"),
    }
    shared.ledger.acknowledged(order, |order| &mut order.paid);
}

async fn work(shared: Arc<Shared>, step: Step) {
    while !shared.end.load(Ordering::Relaxed) {
        let jobs = shared
            .client
            .activate(step, JOBS_PER_CALL, JOB_TIMEOUT_MS)
            .await;
        stream::iter(jobs)
            .for_each_concurrent(None, |job| complete(&shared, step, job))
            .await;
    }
}

async fn complete(shared: &Shared, step: Step, job: Job) {
    let order = job.order;
    if !shared.ledger.job(step, &job) {
        return;
    }
    shared.ledger.sending(order, |order| order.step_mut(step));
    shared.client.complete(job.key, step, NAME).await;
    shared
        .ledger
        .acknowledged(order, |order| order.step_mut(step));
    if paid_after(order) == Some(step) {
        pay(shared, order).await;
    }
    if step == Step::Deliver {
        shared.delivered.fetch_add(1, Ordering::Relaxed);
        if !shared.ledger.orders()[order].doubtful {
            shared.window.add_permits(1);
        }
    }
}
