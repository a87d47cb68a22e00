//! A record of the clients' requests and responses with the times of one clock, and what a
//! consistent cut must therefore contain.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::{SystemTime, UNIX_EPOCH};

use super::client::{Answers, Job};

/// One in this many orders ends in a job that no worker completes while the load runs. It waits
/// there in each later backup, with its whole history in its variables, so that a missing order can
/// be detected.
const KEPT_EVERY: usize = 8;

/// The service tasks of the process, in order. Only kept orders have a job of the last one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Step {
    Prepare,
    Bill,
    Deliver,
    Archive,
}

impl Step {
    pub const ALL: [Step; 4] = [Step::Prepare, Step::Bill, Step::Deliver, Step::Archive];

    /// The job type of the step.
    pub fn job_type(self) -> &'static str {
        match self {
            Step::Prepare => "cut-prepare",
            Step::Bill => "cut-bill",
            Step::Deliver => "cut-deliver",
            Step::Archive => "cut-archive",
        }
    }

    /// The variable that the step's worker sets to its own name.
    pub fn variable(self) -> &'static str {
        match self {
            Step::Prepare => "prepared",
            Step::Bill => "billed",
            Step::Deliver => "delivered",
            Step::Archive => "archived",
        }
    }
}

/// When a request was sent and when its success was known; 0 for never.
#[derive(Debug, Clone, Copy, Default)]
pub struct Request {
    pub sent: u64,
    pub acknowledged: u64,
}

/// Whether a cut contains the effect of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InCut {
    /// The request was acknowledged before the backup was requested.
    Yes,
    /// The request was sent after the backup was acknowledged.
    No,
    /// The times overlap, so both outcomes are correct.
    Either,
}

/// When a backup was requested and when it was acknowledged: its cut lies between the two.
#[derive(Debug, Clone, Copy)]
pub struct Cut {
    pub backup: u64,
    pub asked: u64,
    pub answered: u64,
}

impl Request {
    pub fn in_cut(self, cut: &Cut) -> InCut {
        if self.acknowledged != 0 && self.acknowledged < cut.asked {
            InCut::Yes
        } else if self.sent == 0 || self.sent > cut.answered {
            InCut::No
        } else {
            InCut::Either
        }
    }
}

/// An instance, identified by its order number, and the steps completed while the load ran.
#[derive(Debug, Clone, Default)]
pub struct Order {
    pub instance: i64,
    /// The response to its creation was lost.
    pub doubtful: bool,
    pub created: Request,
    pub paid: Request,
    steps: [Request; 4],
}

impl Order {
    pub fn step(&self, step: Step) -> Request {
        self.steps[step as usize]
    }

    pub fn step_mut(&mut self, step: Step) -> &mut Request {
        &mut self.steps[step as usize]
    }
}

/// Whether the order waits for the restored broker at its last step.
pub fn is_kept(order: usize) -> bool {
    order.is_multiple_of(KEPT_EVERY)
}

/// The history of the load.
pub struct Ledger {
    answers: Answers,
    clock: AtomicU64,
    orders: Mutex<Vec<Order>>,
    /// Deadlines of activated jobs, by key.
    jobs: Mutex<HashMap<i64, i64>>,
    /// The job of each step of an order: there must never be a second one.
    steps: Mutex<HashMap<(usize, Step), i64>>,
    crossings: AtomicU64,
}

impl Ledger {
    pub fn new(answers: Answers) -> Ledger {
        Ledger {
            answers,
            clock: AtomicU64::new(0),
            orders: Mutex::default(),
            jobs: Mutex::default(),
            steps: Mutex::default(),
            crossings: AtomicU64::new(0),
        }
    }

    pub fn answers(&self) -> Answers {
        self.answers
    }

    /// The current time; every call returns a later one.
    pub fn now(&self) -> u64 {
        self.clock.fetch_add(1, Ordering::SeqCst) + 1
    }

    pub fn orders(&self) -> MutexGuard<'_, Vec<Order>> {
        self.orders.lock().unwrap()
    }

    /// Registers a new order whose creation request is about to be sent.
    pub fn begin(&self) -> usize {
        let mut orders = self.orders();
        let created = Request {
            sent: self.now(),
            acknowledged: 0,
        };
        orders.push(Order {
            created,
            ..Order::default()
        });
        orders.len() - 1
    }

    /// Records the response to a creation request; `None` if it was lost.
    pub fn created(&self, order: usize, instance: Option<i64>) {
        let now = self.now();
        match instance {
            Some(instance) => {
                self.is_instance(order, instance);
                self.orders()[order].created.acknowledged = now;
            }
            None => self.orders()[order].doubtful = true,
        }
    }

    /// Checks that an order has only one instance.
    fn is_instance(&self, number: usize, instance: i64) {
        let order = &mut self.orders()[number];
        assert!(
            order.instance == 0 || order.instance == instance,
            "order {number} has two instances, {} and {instance}",
            order.instance
        );
        order.instance = instance;
    }

    pub fn sending(&self, order: usize, request: impl FnOnce(&mut Order) -> &mut Request) {
        let now = self.now();
        let mut orders = self.orders();
        let request = request(&mut orders[order]);
        assert_eq!(request.sent, 0, "a step of order {order} is done twice");
        request.sent = now;
    }

    pub fn acknowledged(&self, order: usize, request: impl FnOnce(&mut Order) -> &mut Request) {
        let now = self.now();
        request(&mut self.orders()[order]).acknowledged = now;
    }

    /// Records an activated job and returns whether to complete it. A job may be activated again
    /// only after its timeout, which can happen if this process was suspended; the first worker
    /// then completes it nevertheless. If responses may be lost, clocks may be wrong as well.
    pub fn job(&self, step: Step, job: &Job) -> bool {
        self.is_instance(job.order, job.instance);
        let first = *self
            .steps
            .lock()
            .unwrap()
            .entry((job.order, step))
            .or_insert(job.key);
        assert_eq!(first, job.key, "{step:?} has another job: {job:?}");
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let Some(deadline) = self.jobs.lock().unwrap().insert(job.key, job.deadline) else {
            return true;
        };
        assert!(
            self.answers == Answers::MayBeLost || now.as_millis() as i64 >= deadline,
            "{job:?} comes twice"
        );
        false
    }

    /// Counts the message if its partition differs from that of the instance.
    pub fn message(&self, order: usize, message: i64) {
        let instance = self.orders()[order].instance;
        if instance != 0 && partition_of(message) != partition_of(instance) {
            self.crossings.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// How many messages are known to have been sent from one partition to another.
    pub fn crossings(&self) -> u64 {
        self.crossings.load(Ordering::Relaxed)
    }
}

fn partition_of(key: i64) -> i64 {
    key >> 51
}
