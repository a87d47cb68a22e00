//! What the brokers of a cluster say to each other and write down when it goes back in place. The
//! steps are those of `crates/broker/src/in_place`, and the rules its own: [`AtStart`], [`Census`] and
//! [`Promise`]. Messages are slow or lost, and brokers crash at any time.
//!
//! **Invariants**
//! - A broker switches only if that was decided.
//! - In the end all brokers are in the same life of the cluster: see `lives.rs`.

use std::collections::{BTreeMap, BTreeSet};

use skep_data_dir::{AtStart, Census, Incarnation, Promise, Stage, Switch};

use crate::lives::{Event, Lives};
use crate::settings::Plant;
use crate::violation::{Check, Violation};

/// How long a broker waits for the answer to an order.
const ORDER_TIMEOUT_MS: i64 = 10_000;

/// After this time before a start, the answers of most brokers are enough.
const ALL_TIMEOUT_MS: i64 = 10_000;

/// How long it takes on average to restore beside the data.
const PREPARE_MS: i64 = 3_000;

/// A broker, apart from its partitions.
#[derive(Debug, Default)]
pub struct Broker {
    /// On its disk: the life of the cluster that its data is of.
    pub life: usize,
    /// On its disk: what it has promised or decided.
    switch: Option<Switch>,
    /// On its disk: the life that it has prepared.
    next: Option<usize>,
    /// On its disk: what was there before restores.
    pub kept: BTreeMap<String, usize>,
    /// Number of its runs. What was sent to an earlier one is lost.
    pub run: u64,
    /// Whether it serves.
    pub serves: bool,
    /// Set while it asks the others before it starts, with the time since when.
    asks: Option<(Census, i64)>,
    part: Option<Part>,
    leads: Option<Led>,
    /// The brokers that it has refused, with the incarnations of their data.
    refused: BTreeMap<usize, Incarnation>,
}

/// How far a broker is with its part in a restore.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PartStage {
    Preparing,
    Prepared(usize),
    Promised,
    Switching,
}

#[derive(Debug, Clone)]
struct Part {
    id: String,
    stage: PartStage,
    led_by: usize,
}

/// What the leading broker is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LedStage {
    /// It asks all to prepare.
    Ordering,
    /// It waits until they have.
    Waiting,
    /// It collects promises.
    Promising,
    /// It tells the others that it is decided.
    Telling,
    /// It tells all to forget it.
    Dropping,
}

#[derive(Debug)]
struct Led {
    id: String,
    stage: LedStage,
    awaited: BTreeSet<usize>,
}

/// What a broker is told to do.
#[derive(Debug, Clone)]
pub enum Order {
    /// Restore the last moment until this cut beside the data.
    Prepare(String, i64),
    /// Promise to switch.
    Promise(Switch),
    /// Switch.
    Switch(String),
    /// Forget it.
    Drop(String),
}

impl Broker {
    /// Everything that is not on its disk is gone.
    pub fn stop(&mut self) {
        self.run += 1;
        self.serves = false;
        (self.asks, self.part, self.leads) = (None, None, None);
        self.refused.clear();
    }

    fn leads(&self, id: &str) -> bool {
        self.leads.as_ref().is_some_and(|led| led.id == id)
    }

    /// Whether it takes part in a restore, or has something to find out.
    pub fn is_busy(&self) -> bool {
        self.part.is_some() || self.leads.is_some() || self.switch.is_some()
    }

    fn stage(&self, id: &str) -> Option<PartStage> {
        let part = self.part.as_ref().filter(|part| part.id == id);
        part.map(|part| part.stage)
    }

    fn set_stage(&mut self, stage: PartStage) {
        if let Some(part) = &mut self.part {
            part.stage = stage;
        }
    }

    /// Forgets a restore that was not decided.
    fn give_up(&mut self, id: &str) {
        if self
            .stage(id)
            .is_none_or(|stage| stage == PartStage::Switching)
        {
            return;
        }
        self.switch
            .take_if(|switch| switch.stage == Stage::Promised);
        (self.next, self.part) = (None, None);
    }

    /// Writes down that it switches.
    fn decide(&mut self, id: &str) -> bool {
        match self.stage(id) {
            Some(PartStage::Switching) => true,
            Some(PartStage::Promised) => {
                if let Some(switch) = &mut self.switch {
                    switch.stage = Stage::Keeping;
                }
                self.set_stage(PartStage::Switching);
                true
            }
            _ => false,
        }
    }
}

fn violation(detail: String) -> Violation {
    Violation::new("in place", detail)
}

impl Lives {
    /// Whether two brokers are connected: those with data of another life refuse each other.
    fn are_connected(&self, one: usize, other: usize) -> bool {
        let (one, other) = (&self.brokers[one], &self.brokers[other]);
        one.serves && other.serves && one.life == other.life
    }

    fn all_are_connected(&self, to: usize) -> bool {
        (0..self.brokers.len()).all(|other| self.are_connected(to, other))
    }

    /// An operator asks a broker to take the cluster back to a moment, or to undo the last restore.
    pub fn ask_to_go_back(&mut self, leading: usize, undoes: bool) -> Check {
        let is_busy = self.brokers.iter().any(|broker| broker.leads.is_some());
        if is_busy || !self.all_are_connected(leading) {
            return Ok(());
        }
        (0..self.brokers.len()).for_each(|node| self.meet(node));
        let kept = self.brokers[leading].kept.last_key_value();
        let undone = kept
            .map(|(id, life)| (id.clone(), *life))
            .filter(|_| undoes);
        self.restores += 1;
        let id = format!("{:04}", self.restores);
        if let Some((undone, life)) = undone {
            self.lead(leading, &id, LedStage::Promising);
            let order = Order::Promise(Switch {
                undone: Some(undone),
                ..self.switch_to(&id, life, leading)
            });
            self.order_all(leading, &order);
            return Ok(());
        }
        let Some(cut) = self.wanted_cut(leading)? else {
            return Ok(());
        };
        self.lead(leading, &id, LedStage::Ordering);
        self.order_all(leading, &Order::Prepare(id, cut));
        Ok(())
    }

    fn switch_to(&self, id: &str, life: usize, decided_by: usize) -> Switch {
        Switch {
            id: id.to_owned(),
            stage: Stage::Promised,
            incarnation: self.incarnations[life],
            decided_by: decided_by as u32,
            undone: None,
            takes_store: false,
        }
    }

    fn lead(&mut self, leading: usize, id: &str, stage: LedStage) {
        self.note(leading, || format!("restore {id}: {stage:?}"));
        self.brokers[leading].leads = Some(Led {
            id: id.to_owned(),
            stage,
            awaited: BTreeSet::new(),
        });
    }

    fn order_all(&mut self, leading: usize, order: &Order) {
        for to in 0..self.brokers.len() {
            self.order(leading, to, order.clone());
        }
    }

    fn order(&mut self, from: usize, to: usize, order: Order) {
        let run = self.brokers[from].run;
        if let Some(led) = &mut self.brokers[from].leads {
            led.awaited.insert(to);
            let stage = led.stage;
            let lag = if from == to { 0 } else { self.lag() };
            self.after(lag, Event::Order((from, run), to, stage, order));
        }
    }

    /// An order arrives.
    pub fn obey(
        &mut self,
        (from, run): (usize, u64),
        to: usize,
        stage: LedStage,
        order: Order,
    ) -> Check {
        let is_reached = self.brokers[from].run == run && self.are_connected(from, to);
        let is_done = is_reached && self.do_as_told(from, to, order)?;
        let is_answered = is_reached && (from == to || !self.random.chance(30));
        let lag = match is_answered {
            true => self.lag(),
            false => ORDER_TIMEOUT_MS,
        };
        let answer = Event::Answer((from, run), to, stage, is_done && is_answered);
        self.after(lag, answer);
        Ok(())
    }

    fn do_as_told(&mut self, from: usize, to: usize, order: Order) -> Check<bool> {
        let broker = &mut self.brokers[to];
        Ok(match order {
            Order::Prepare(id, cut) => {
                if broker.part.is_some() {
                    return Ok(false);
                }
                broker.part = Some(Part {
                    id: id.clone(),
                    stage: PartStage::Preparing,
                    led_by: from,
                });
                let (run, takes) = (broker.run, self.random.wait(PREPARE_MS));
                self.after(takes, Event::Prepared(to, run, id, cut));
                true
            }
            Order::Promise(switch) => {
                let there = match &switch.undone {
                    Some(_) if broker.part.is_some() => None,
                    Some(undone) => broker.kept.get(undone).copied(),
                    None => match broker.stage(&switch.id) {
                        Some(PartStage::Prepared(life)) => Some(life),
                        _ => None,
                    },
                };
                if there.map(|life| self.incarnations[life]) != Some(switch.incarnation) {
                    return Ok(false);
                }
                broker.part = Some(Part {
                    id: switch.id.clone(),
                    stage: PartStage::Promised,
                    led_by: from,
                });
                broker.switch = Some(switch);
                // A bad moment.
                if from != to && self.random.chance(60) {
                    self.crash(to)?;
                }
                true
            }
            Order::Switch(id) => {
                let is_decided = broker.decide(&id);
                if is_decided {
                    self.leave(to)?;
                }
                is_decided
            }
            Order::Drop(id) => {
                broker.give_up(&id);
                true
            }
        })
    }

    /// A broker has restored a moment beside its data, or has found that it cannot.
    pub fn prepared(&mut self, node: usize, run: u64, id: &str, cut: i64) -> Check {
        let broker = &self.brokers[node];
        if broker.run != run || broker.stage(id) != Some(PartStage::Preparing) {
            return Ok(());
        }
        let life = self.life_at(node, id, cut)?;
        let broker = &mut self.brokers[node];
        broker.next = life;
        match life {
            Some(life) => broker.set_stage(PartStage::Prepared(life)),
            None => broker.part = None,
        }
        Ok(())
    }

    /// An answer arrives at the leading broker, or the time for it is over.
    pub fn answered(
        &mut self,
        (leading, run): (usize, u64),
        from: usize,
        stage: LedStage,
        is_done: bool,
    ) -> Check {
        let broker = &mut self.brokers[leading];
        let Some(led) = broker.leads.as_mut().filter(|led| led.stage == stage) else {
            return Ok(());
        };
        if broker.run != run || !led.awaited.remove(&from) {
            return Ok(());
        }
        let (id, is_last) = (led.id.clone(), led.awaited.is_empty());
        match stage {
            LedStage::Ordering | LedStage::Promising if !is_done => self.drop_all(leading, &id),
            _ if !is_last => {}
            LedStage::Ordering => led.stage = LedStage::Waiting,
            LedStage::Waiting => {}
            LedStage::Promising => return self.decide(leading, &id),
            LedStage::Telling => return self.leave(leading),
            LedStage::Dropping => broker.leads = None,
        }
        Ok(())
    }

    fn drop_all(&mut self, leading: usize, id: &str) {
        self.lead(leading, id, LedStage::Dropping);
        self.order_all(leading, &Order::Drop(id.to_owned()));
    }

    /// All have promised: the leading broker decides, and tells the others.
    fn decide(&mut self, leading: usize, id: &str) -> Check {
        // A planted bug: the decision is written down when the others know it.
        let is_late = self.plant == Some(Plant::DecisionLate);
        if !is_late && !self.brokers[leading].decide(id) {
            self.drop_all(leading, id);
            return Ok(());
        }
        self.decided.insert(id.to_owned());
        self.lead(leading, id, LedStage::Telling);
        for to in (0..self.brokers.len()).filter(|to| *to != leading) {
            self.order(leading, to, Order::Switch(id.to_owned()));
        }
        // Another bad moment: when some of the others know it. Without others, the broker starts again
        // at once.
        if self.brokers.len() == 1 {
            return self.leave(leading);
        }
        if self.random.chance(300) {
            let (run, lag) = (self.brokers[leading].run, self.lag());
            self.after(lag, Event::Crash(leading, run));
        }
        Ok(())
    }

    /// A broker starts again with the other content.
    fn leave(&mut self, node: usize) -> Check {
        if let Some(led) = &self.brokers[node].leads {
            let id = led.id.clone();
            self.brokers[node].decide(&id);
        }
        self.crash(node)
    }

    /// What a broker looks after each second while it runs.
    pub fn look(&mut self, node: usize) -> Check {
        self.meet(node);
        self.look_at_prepared(node);
        let broker = &self.brokers[node];
        let Some(Part { id, stage, led_by }) = broker.part.clone() else {
            return Ok(());
        };
        let is_led = (led_by != node && self.are_connected(node, led_by))
            .then(|| self.brokers[led_by].leads(&id));
        match stage {
            PartStage::Preparing | PartStage::Prepared(_) if is_led == Some(false) => {
                self.brokers[node].give_up(&id);
            }
            PartStage::Promised => {
                let incarnation = broker.switch.as_ref().map(|switch| switch.incarnation);
                let refused = &broker.refused;
                let has_switched = refused.values().any(|one| Some(*one) == incarnation);
                match Promise::judge(has_switched, is_led) {
                    Promise::Keep => {}
                    Promise::Forget => self.brokers[node].give_up(&id),
                    Promise::Follow if !self.decided.contains(&id) => {
                        return Err(violation(format!(
                            "broker {node} follows restore {id}, which nobody has decided"
                        )));
                    }
                    Promise::Follow => {
                        self.brokers[node].decide(&id);
                        return self.leave(node);
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Connects a broker with those that have the same data, and refuses the others.
    fn meet(&mut self, node: usize) {
        for other in 0..self.brokers.len() {
            if other == node || !self.brokers[other].serves {
                continue;
            }
            let life = self.brokers[other].life;
            let (incarnation, own) = (self.incarnations[life], self.brokers[node].life);
            let refused = &mut self.brokers[node].refused;
            if life != own {
                refused.insert(other, incarnation);
            } else if self.plant != Some(Plant::RefusalRemembered) {
                refused.remove(&other);
            }
        }
    }

    /// The leading broker looks whether all have prepared the same.
    fn look_at_prepared(&mut self, leading: usize) {
        let led = self.brokers[leading].leads.as_ref();
        let Some(led) = led.filter(|led| led.stage == LedStage::Waiting) else {
            return;
        };
        let id = led.id.clone();
        let stages = self.brokers.iter().map(|broker| broker.stage(&id));
        let stages: Option<Vec<_>> = stages.collect();
        let stages = stages.filter(|_| self.all_are_connected(leading));
        let first = stages.as_ref().map(|stages| stages[0]);
        match (stages, first) {
            (Some(stages), _) if stages.contains(&PartStage::Preparing) => {}
            (Some(stages), Some(PartStage::Prepared(life)))
                if stages
                    .iter()
                    .all(|stage| *stage == PartStage::Prepared(life)) =>
            {
                self.lead(leading, &id, LedStage::Promising);
                let switch = self.switch_to(&id, life, leading);
                self.order_all(leading, &Order::Promise(switch));
            }
            _ => self.drop_all(leading, &id),
        }
    }

    /// A broker that is down wants to start.
    pub fn start(&mut self, node: usize) -> Check {
        let broker = &mut self.brokers[node];
        if broker.serves || broker.asks.is_some() {
            return Ok(());
        }
        match AtStart::of(broker.switch.as_ref(), node as u32) {
            AtStart::Serve => broker.next = None,
            AtStart::Forget => (broker.switch, broker.next) = (None, None),
            // A planted bug: the promise is forgotten.
            AtStart::Ask if self.plant == Some(Plant::PromiseForgotten) => {
                (broker.switch, broker.next) = (None, None);
            }
            AtStart::Ask => {
                broker.asks = Some((Census::default(), self.now));
                return Ok(());
            }
            AtStart::Complete => self.complete(node)?,
        }
        self.serve(node)
    }

    /// A broker that asks before it starts hears from the others.
    pub fn ask_others(&mut self, node: usize) -> Check {
        let broker = &self.brokers[node];
        let (Some((mut census, since)), Some(switch)) = (broker.asks.clone(), &broker.switch)
        else {
            return Ok(());
        };
        for (other, one) in self.brokers.iter().enumerate() {
            let is_there = other != node && (one.serves || one.asks.is_some());
            if !is_there || self.random.chance(300) {
                continue;
            }
            match one.serves && self.incarnations[one.life] == switch.incarnation {
                true => census.decided = true,
                false => {
                    census.undecided.insert(other as u32);
                }
            }
        }
        let most_are_enough = self.now > since + ALL_TIMEOUT_MS;
        let size = self.brokers.len() as u32;
        let verdict = census.verdict(size, switch.decided_by, most_are_enough);
        let (id, led_by) = (switch.id.clone(), switch.decided_by as usize);
        self.brokers[node].asks = Some((census, since));
        match verdict {
            None => return Ok(()),
            Some(true) => {
                self.brokers[node].asks = None;
                self.complete(node)?;
            }
            Some(false) => {
                self.brokers[node].asks = None;
                // It keeps its promise while it runs.
                self.brokers[node].part = Some(Part {
                    id,
                    stage: PartStage::Promised,
                    led_by,
                });
            }
        }
        self.serve(node)
    }

    /// Puts the other content into place.
    fn complete(&mut self, node: usize) -> Check {
        let broker = &mut self.brokers[node];
        let Some(switch) = broker.switch.take() else {
            return Ok(());
        };
        if !self.decided.contains(&switch.id) {
            return Err(violation(format!(
                "broker {node} switches for restore {}, which nobody has decided",
                switch.id
            )));
        }
        let life = match &switch.undone {
            Some(undone) => broker.kept.remove(undone),
            None => broker.next.take(),
        };
        let Some(life) = life else {
            return Err(violation(format!(
                "broker {node} does not have what restore {} switches to",
                switch.id
            )));
        };
        let before = std::mem::replace(&mut broker.life, life);
        broker.kept.insert(switch.id.clone(), before);
        self.note(node, || {
            format!("restore {}: life {life} after {before}", switch.id)
        });
        self.arrive(node, life, before)
    }
}
