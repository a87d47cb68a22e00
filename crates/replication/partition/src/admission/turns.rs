//! Shares evaluation time equally among tenants, and a tenant's time among its processes
//! (start-time fair queueing). It reads no clock.
//!
//! **Invariant**: the items of one lane keep their order.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::time::Duration;

use skep_protocol::Tenant;

use crate::limits::TURN_CREDIT;

/// Idle lanes that are remembered besides twice the number of busy ones.
const IDLE_LANES: usize = 64;

/// Who takes turns: a process, a decision or a message name, within a tenant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Lane {
    tenant: u64,
    subject: u64,
}

impl Lane {
    /// Hashed, since clients choose the names and their length. A collision only shares a lane.
    pub fn of(tenant: &Tenant, subject: impl Hash) -> Lane {
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        Lane {
            tenant: hasher.hash_one(tenant.stored()),
            subject: hasher.hash_one(subject),
        }
    }

    /// The lane that stands for all of its tenant.
    pub const fn of_tenant(self) -> Lane {
        Lane { subject: 0, ..self }
    }
}

#[derive(Debug, Default)]
struct Account<I> {
    waiting: usize,
    /// The virtual time at which its next turn begins.
    start: Duration,
    inner: I,
}

/// One level of the sharing: among tenants, or among the lanes of one.
#[derive(Debug)]
struct Shares<I> {
    accounts: BTreeMap<u64, Account<I>>,
    /// Those with items, by the start of their turn.
    ready: BTreeSet<(Duration, u64)>,
    /// Virtual time: what one has had that was always waiting.
    clock: Duration,
    /// The number of accounts at which idle ones are dropped.
    prunes_at: usize,
}

impl<I> Default for Shares<I> {
    fn default() -> Shares<I> {
        Shares {
            accounts: BTreeMap::new(),
            ready: BTreeSet::new(),
            clock: TURN_CREDIT,
            prunes_at: IDLE_LANES,
        }
    }
}

impl<I: Default> Shares<I> {
    fn add(&mut self, key: u64) -> &mut Account<I> {
        if self.accounts.len() >= self.prunes_at {
            self.accounts
                .retain(|_, it| it.waiting > 0 || it.start > self.clock);
            self.prunes_at = 2 * self.accounts.len() + IDLE_LANES;
        }
        let account = self.accounts.entry(key).or_default();
        account.waiting += 1;
        if account.waiting == 1 {
            account.start = account.start.max(self.clock - TURN_CREDIT);
            self.ready.insert((account.start, key));
        }
        account
    }

    fn remove(&mut self, key: u64) -> &mut Account<I> {
        let account = self.accounts.get_mut(&key).expect("it has an item");
        account.waiting -= 1;
        if account.waiting == 0 {
            self.ready.remove(&(account.start, key));
        }
        account
    }

    fn first(&self) -> Option<(u64, &I)> {
        let (_, key) = self.ready.first()?;
        Some((*key, &self.accounts[key].inner))
    }

    fn waiting(&self, key: u64) -> usize {
        self.accounts.get(&key).map_or(0, |it| it.waiting)
    }

    /// How many would wait if this one did.
    fn rivals(&self, key: u64) -> usize {
        self.ready.len() + usize::from(self.waiting(key) == 0)
    }

    fn charge(&mut self, key: u64, took: Duration) -> &mut I {
        let rivals = self.rivals(key) as u32;
        let account = self.accounts.entry(key).or_default();
        let start = account.start.max(self.clock - TURN_CREDIT);
        let before = std::mem::replace(&mut account.start, start + took);
        self.clock = self.clock.max(start);
        if account.waiting > 0 {
            self.ready.remove(&(before, key));
            self.ready.insert((account.start, key));
        } else {
            // Otherwise ever new ones would stop the clock, and starve those that are ahead of it.
            self.clock += took / rivals;
        }
        &mut account.inner
    }
}

/// Waiting items, which are their own order of arrival.
#[derive(Debug)]
pub(crate) struct Turns<T> {
    arrivals: BTreeMap<T, Lane>,
    by_lane: BTreeSet<(Lane, T)>,
    tenants: Shares<Shares<()>>,
    /// The number of lanes with items.
    lanes: usize,
}

impl<T> Default for Turns<T> {
    fn default() -> Turns<T> {
        Turns {
            arrivals: BTreeMap::new(),
            by_lane: BTreeSet::new(),
            tenants: Shares::default(),
            lanes: 0,
        }
    }
}

impl<T: Ord + Copy> Turns<T> {
    pub fn len(&self) -> usize {
        self.arrivals.len()
    }

    pub fn is_empty(&self) -> bool {
        self.arrivals.is_empty()
    }

    pub fn contains(&self, item: T) -> bool {
        self.arrivals.contains_key(&item)
    }

    /// The number of lanes with items.
    pub const fn lanes(&self) -> usize {
        self.lanes
    }

    /// Adds an item that is not waiting yet.
    pub fn push(&mut self, lane: Lane, item: T) {
        let earlier = self.arrivals.insert(item, lane);
        assert!(earlier.is_none(), "an item waits once");
        self.by_lane.insert((lane, item));
        let account = self.tenants.add(lane.tenant).inner.add(lane.subject);
        self.lanes += usize::from(account.waiting == 1);
    }

    /// Removes an item, and returns its lane.
    pub fn remove(&mut self, item: T) -> Option<Lane> {
        let lane = self.arrivals.remove(&item)?;
        self.by_lane.remove(&(lane, item));
        let account = self.tenants.remove(lane.tenant).inner.remove(lane.subject);
        self.lanes -= usize::from(account.waiting == 0);
        Some(lane)
    }

    /// The item that has arrived first.
    pub fn oldest(&self) -> Option<(Lane, T)> {
        let (item, lane) = self.arrivals.first_key_value()?;
        Some((*lane, *item))
    }

    /// The first item of the lane that has had the least time, in the tenant that has.
    pub fn fairest(&self) -> Option<(Lane, T)> {
        let (tenant, lanes) = self.tenants.first()?;
        let ((subject, ()), (_, oldest)) = (lanes.first()?, self.oldest()?);
        let lane = Lane { tenant, subject };
        self.by_lane.range((lane, oldest)..).next().copied()
    }

    /// The number of a lane's items.
    pub fn waiting(&self, lane: Lane) -> usize {
        let tenant = self.tenants.accounts.get(&lane.tenant);
        tenant.map_or(0, |it| it.inner.waiting(lane.subject))
    }

    /// Whether a lane fills its share of so many places. A tenant's first item always has one.
    pub fn fills_share(&self, lane: Lane, places: usize) -> bool {
        let tenant = self.tenants.accounts.get(&lane.tenant);
        tenant.filter(|it| it.waiting > 0).is_some_and(|it| {
            let share = places / self.tenants.rivals(lane.tenant) / it.inner.rivals(lane.subject);
            self.waiting(lane) >= share
        })
    }

    /// Accounts for the evaluation of an item of a lane.
    pub fn charge(&mut self, lane: Lane, took: Duration) {
        self.tenants
            .charge(lane.tenant, took)
            .charge(lane.subject, took);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn lane(tenant: &str, process: u32) -> Lane {
        Lane::of(&Tenant::from_stored(tenant), process)
    }

    /// The percent of a minute that each lane gets if it always waits, by its cost in milliseconds.
    fn shares(turns: &mut Turns<u64>, lanes: &[(Lane, u32)]) -> Vec<u32> {
        let (mut used, mut items) = (vec![0; lanes.len()], 0..);
        for (lane, _) in lanes {
            (0..3).for_each(|_| turns.push(*lane, items.next().unwrap()));
        }
        while used.iter().sum::<u32>() < 60_000 {
            let (lane, item) = turns.fairest().unwrap();
            let place = lanes.iter().position(|it| it.0 == lane).unwrap();
            turns.remove(item);
            turns.charge(lane, MS * lanes[place].1);
            used[place] += lanes[place].1;
            turns.push(lane, items.next().unwrap());
        }
        while let Some((_, item)) = turns.oldest() {
            turns.remove(item);
        }
        used.iter().map(|time| (time + 300) / 600).collect()
    }

    #[test]
    fn tenants_share_the_time_and_then_their_processes() {
        let lanes = [(lane("a", 1), 50), (lane("a", 2), 1), (lane("b", 1), 7)];
        assert_eq!(shares(&mut Turns::default(), &lanes), [25, 25, 50]);
    }

    #[test]
    fn time_that_nobody_else_wanted_is_no_debt() {
        let (mut turns, busy) = (Turns::default(), (lane("", 1), 50));
        shares(&mut turns, &[busy]);
        assert_eq!(shares(&mut turns, &[busy, (lane("", 2), 1)]), [50, 50]);
    }

    #[test]
    fn quiet_lane_goes_first_and_each_keeps_its_order() {
        let (mut turns, busy, quiet) = (Turns::default(), lane("", 1), lane("", 2));
        (0..100).for_each(|item| turns.push(busy, item));
        turns.charge(busy, MS);
        turns.push(quiet, 101);
        turns.push(quiet, 100);
        assert_eq!(turns.oldest(), Some((busy, 0)));
        assert_eq!(turns.fairest(), Some((quiet, 100)));
        assert!(turns.fills_share(busy, 16) && !turns.fills_share(quiet, 16));
    }

    #[test]
    fn ever_new_names_fill_their_tenant_share_and_are_forgotten() {
        let mut turns = Turns::default();
        (0..20).for_each(|name| turns.push(lane("a", name), name));
        assert!(turns.fills_share(lane("a", 20), 16) && !turns.fills_share(lane("b", 1), 16));
        for name in 20..100_000 {
            let (first, item) = turns.oldest().unwrap();
            turns.remove(item);
            turns.charge(first, MS);
            turns.push(lane("a", name), name);
        }
        let accounts = turns.tenants.first().unwrap().1.accounts.len();
        assert!(accounts < 200, "{accounts}");
    }

    #[test]
    fn tenant_does_not_wait_for_the_first_turns_of_all_processes_of_another() {
        let (mut turns, quiet) = (Turns::default(), lane("b", 1));
        (0..30).for_each(|name| turns.push(lane("a", name), name));
        turns.charge(quiet, MS);
        turns.charge(lane("a", 0), 100 * MS);
        turns.push(quiet, 30);
        assert_eq!(turns.fairest(), Some((quiet, 30)));
    }
}
