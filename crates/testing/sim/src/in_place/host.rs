//! The clock, peers and disk of a simulated broker. Each call becomes an event of the simulation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Wake, Waker};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use futures::channel::oneshot;
use futures::future::{BoxFuture, Either, pending, select};
use skep_admin::orders::{self, Order, Report};
use skep_admin::{Estimate, Point, PreviousData, Reply, RequestError, Selection};
use skep_backup::Cancel;
use skep_data_dir::{Incarnation, Switch};
use skep_recovery::in_place::{Clock, Disk, FromStore, Peers, Read};

use crate::in_place::{Action, Brokers, Data, violation};
use crate::violation::Check;

/// How long a broker waits for the answer to an order.
const ORDER_TIMEOUT: Duration = Duration::from_secs(10);

/// How long it takes on average to restore beside the data.
const PREPARE_MS: i64 = 2_000;

/// Lost orders, and as many lost answers, in a thousand.
const LOST: u64 = 8;

/// A task of a broker.
pub struct Task(BoxFuture<'static, ()>, Arc<Woken>);

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Task {
    pub fn new(future: BoxFuture<'static, ()>) -> Task {
        Task(future, Arc::new(Woken(AtomicBool::new(true))))
    }
}

/// One run of a broker.
pub struct Process {
    node: usize,
    cluster_size: u32,
    memory: Mutex<Memory>,
}

/// What a run shares with the simulation.
#[derive(Default)]
pub struct Memory {
    /// The connected brokers.
    pub connected: BTreeSet<usize>,
    /// The refused brokers, with their incarnations.
    pub refused: BTreeMap<usize, Incarnation>,
    now_ms: i64,
    spawned: Vec<Task>,
    /// With their delays; `None` for a random one.
    calls: Vec<(Option<i64>, Action)>,
}

impl Brokers {
    /// Polls a broker's tasks in a fixed order until all wait, and schedules their calls.
    pub(super) fn run_tasks(&mut self, node: usize) {
        let broker = &mut self.all[node];
        let Some(process) = broker.process.clone() else {
            return;
        };
        process.memory().now_ms = self.now + broker.clock_ahead_ms;
        loop {
            broker.tasks.append(&mut process.memory().spawned);
            let is_woken = |Task(_, woken): &Task| woken.0.swap(false, Ordering::Relaxed);
            let Some(index) = broker.tasks.iter().position(is_woken) else {
                break;
            };
            let Task(future, woken) = &mut broker.tasks[index];
            let waker = Waker::from(Arc::clone(woken));
            if future
                .as_mut()
                .poll(&mut Context::from_waker(&waker))
                .is_ready()
            {
                broker.tasks.remove(index);
            }
        }
        let calls = std::mem::take(&mut process.memory().calls);
        for (delay, action) in calls {
            let delay = delay.unwrap_or_else(|| self.lag());
            self.during_run(node, delay, action);
        }
    }

    /// Sends an order to the current run of a broker. It can arrive after its sender has crashed.
    fn deliver(&mut self, to: usize, order: Order, answer: oneshot::Sender<Reply<Report>>) {
        let (lag, is_lost, is_answered) = (self.lag(), self.fault(LOST), !self.fault(LOST));
        let obey: Action = Box::new(move |brokers, _| {
            brokers.ask(to, |it| async move {
                let report = it.obey(order).await;
                is_answered.then(|| answer.send(report))
            });
            Ok(())
        });
        if !is_lost && self.all[to].serves() {
            self.during_run(to, lag, obey);
        }
    }
}

/// Waits forever for a value that was lost.
fn receive<T: Send + 'static>(receiver: oneshot::Receiver<T>) -> BoxFuture<'static, T> {
    Box::pin(async {
        match receiver.await {
            Ok(value) => value,
            Err(_) => pending().await,
        }
    })
}

impl Process {
    pub fn new(node: usize, cluster_size: u32) -> Process {
        let memory = Mutex::default();
        Process {
            node,
            cluster_size,
            memory,
        }
    }

    pub fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock()
    }

    /// Acts on the simulation after a random delay.
    pub fn call<T: Send + 'static>(
        &self,
        action: impl FnOnce(&mut Brokers, &mut dyn Data) -> Check<T> + Send + 'static,
    ) -> BoxFuture<'static, T> {
        self.call_after(None, action)
    }

    fn call_after<T: Send + 'static>(
        &self,
        delay: Option<i64>,
        action: impl FnOnce(&mut Brokers, &mut dyn Data) -> Check<T> + Send + 'static,
    ) -> BoxFuture<'static, T> {
        let (sender, receiver) = oneshot::channel();
        let action: Action = Box::new(move |brokers, data| {
            // The caller may have stopped waiting.
            let _ = sender.send(action(brokers, data)?);
            Ok(())
        });
        self.memory().calls.push((delay, action));
        receive(receiver)
    }

    fn on_disk<T: Send + 'static>(
        &self,
        action: impl FnOnce(&mut Brokers, usize, &mut dyn Data) -> Check<T> + Send + 'static,
    ) -> BoxFuture<'static, Reply<T>> {
        let node = self.node;
        self.call(move |brokers, data| action(brokers, node, data).map(Ok))
    }
}

impl Clock for Process {
    fn now_ms(&self) -> i64 {
        self.memory().now_ms
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'_, ()> {
        self.call_after(Some(time.as_millis() as i64), |_, _| Ok(()))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.memory().spawned.push(Task::new(task));
    }
}

impl Peers for Process {
    fn members(&self) -> Vec<u32> {
        (0..self.cluster_size).collect()
    }
    fn is_connected(&self, broker: u32) -> bool {
        self.memory().connected.contains(&(broker as usize))
    }

    fn has_refused(&self, incarnation: Incarnation) -> bool {
        self.memory().refused.values().any(|it| *it == incarnation)
    }

    fn send(&self, broker: u32, order: Order) -> BoxFuture<'_, Reply<Report>> {
        Box::pin(async move {
            if self.is_connected(broker) {
                let (sender, receiver) = oneshot::channel();
                let sent = self.call_after(Some(0), move |brokers, _| {
                    brokers.deliver(broker as usize, order, sender);
                    Ok(())
                });
                sent.await;
                if let Either::Left((report, _)) =
                    select(receive(receiver), self.sleep(ORDER_TIMEOUT)).await
                {
                    // The answer takes time, too.
                    return self.call(|_, _| Ok(report)).await;
                }
            }
            Err(RequestError::Lost("no answer".to_owned()).in_transport())
        })
    }
}

fn no_restore_point() -> RequestError {
    RequestError::Conflict("there is no restore point".to_owned())
}

impl Disk for Process {
    fn switch(&self) -> BoxFuture<'_, Reply<Option<Switch>>> {
        self.on_disk(|brokers, node, _| Ok(brokers.all[node].switch.clone()))
    }

    fn record(&self, switch: Option<Switch>) -> BoxFuture<'_, Reply<()>> {
        self.on_disk(|brokers, node, _| {
            match switch {
                Some(switch) => brokers.record(node, switch)?,
                None => brokers.all[node].switch = None,
            }
            Ok(())
        })
    }

    fn check(&self, selection: Selection, _: FromStore) -> BoxFuture<'_, Reply<orders::Check>> {
        let cut = self.on_disk(move |brokers, node, data| match selection.point {
            Point::At(cut) => Ok(Some(cut)),
            _ => data.wanted_cut(brokers.all[node].life),
        });
        Box::pin(async move {
            let point = Point::At(cut.await?.ok_or_else(no_restore_point)?);
            Ok(orders::Check {
                found: Selection {
                    point,
                    timeline: Some(1),
                },
                estimate: Estimate::default(),
                notes: Vec::new(),
                shared_until_ms: None,
            })
        })
    }

    fn prepare(
        &self,
        (selection, _): (Selection, bool),
        id: String,
        _: Arc<Read>,
        _: Cancel,
    ) -> BoxFuture<'_, Reply<Incarnation>> {
        Box::pin(async move {
            let time = self.call(|brokers, _| Ok(brokers.random.wait(PREPARE_MS)));
            self.sleep(Duration::from_millis(time.await as u64)).await;
            let prepared = self.on_disk(move |brokers, node, data| {
                let (Point::At(cut), Some(_)) = (selection.point, selection.timeline) else {
                    return Err(violation(format!("{selection:?} is not pinned")));
                };
                let broker = &mut brokers.all[node];
                broker.next = data.life_at(broker.life, &id, cut)?;
                Ok(broker.next.map(|life| data.incarnation(life)))
            });
            prepared.await?.ok_or_else(no_restore_point)
        })
    }

    fn drop_prepared(&self) -> BoxFuture<'_, Reply<()>> {
        self.on_disk(|brokers, node, _| {
            brokers.all[node].next = None;
            Ok(())
        })
    }

    fn complete(&self, switch: Switch) -> BoxFuture<'_, Reply<()>> {
        self.on_disk(|brokers, node, data| brokers.complete(node, switch, data))
    }

    fn previous(&self) -> BoxFuture<'_, Reply<Vec<PreviousData>>> {
        self.on_disk(|brokers, node, _| {
            let ids = brokers.all[node].kept.keys().cloned();
            let all = ids.map(|restore_id| PreviousData {
                restore_id,
                bytes: 0,
            });
            Ok(all.collect())
        })
    }

    fn incarnation_before(&self, id: String) -> BoxFuture<'_, Reply<Option<Incarnation>>> {
        self.on_disk(move |brokers, node, data| {
            let life = brokers.all[node].kept.get(&id);
            Ok(life.map(|life| data.incarnation(*life)))
        })
    }

    fn discard(&self, id: String) -> BoxFuture<'_, Reply<()>> {
        self.on_disk(move |brokers, node, _| {
            brokers.all[node].kept.remove(&id);
            Ok(())
        })
    }
}
