//! Timing of the simulated consensus: when proposals arrive, members catch up and sync, entries are
//! delivered and leaders change.

use bytes::Bytes;
use skep_partition::{ConsensusEvent, Event, Unproposed};
use skep_protocol::{CheckpointId, Index, LogEntry};

use crate::random::Random;
use crate::violation::Check;
use crate::world::{Place, Step, World};

/// Maximum number of entries delivered to a replica in one step.
const DELIVERED_MAX: u64 = 8;

impl World {
    /// Whether a member is slow at the moment.
    pub fn is_slow(&mut self, place: Place) -> bool {
        let now = self.now;
        self.random.chance(self.rates.slow) || self.host(place).slow_until > now
    }

    /// Delay until the next event reaches a member's replica.
    pub fn lag(&mut self, place: Place) -> i64 {
        let mean = if self.is_slow(place) { 3_000 } else { 2 };
        self.random.wait(mean) - 1
    }

    /// A replica proposes an entry, which arrives after a delay. Entries of one replica arrive in
    /// order.
    pub fn proposed(&mut self, place: Place, entry: Bytes) {
        if self.cluster.is_some() {
            return self.propose_for_real(place, entry);
        }
        let lag = self.lag(place);
        let now = self.now;
        let host = self.host(place);
        host.propose_at = host.propose_at.max(now + lag);
        let (at, term) = (host.propose_at, host.told_term);
        self.schedule_at(at, Step::Propose(place, term, entry, false));
    }

    /// Handles the arrival of a proposal.
    pub fn propose(&mut self, place: Place, term: u64, entry: Bytes, repeated: bool) -> Check {
        let group = &self.partitions[place.partition].group;
        let current = group.leader == Some(place.node) && group.term == term;
        if current && !repeated {
            if self.random.chance(self.rates.proposal_refused) {
                self.note(|| format!("{place:?}: a proposal is refused"));
                let why = Unproposed::DiskFull;
                let reason = "simulated".to_owned();
                self.tell(place, 0, ConsensusEvent::ProposalRefused { why, reason });
                return Ok(());
            }
            if self.random.chance(self.rates.proposal_repeated) {
                let after = self.random.wait(500);
                self.schedule(after, Step::Propose(place, term, entry.clone(), true));
            }
        } else if !self.is_taken_late(place.partition, &entry) {
            return Ok(());
        } else {
            self.note(|| {
                format!("{place:?}: a late or repeated proposal of term {term} is taken in")
            });
            self.counts.fenced += 1;
        }
        self.partitions[place.partition].group.append(entry);
        self.go_on(place.partition);
        Ok(())
    }

    /// Whether consensus appends a proposal although it does not come from the current leader.
    fn is_taken_late(&mut self, partition: usize, entry: &Bytes) -> bool {
        let led = self.partitions[partition].group.leader.is_some();
        if !led || !self.random.chance(self.rates.proposal_late) {
            return false;
        }
        // The start of an epoch deposes the leader without the consensus knowing it; the next
        // election repairs this.
        let is_epoch = matches!(LogEntry::decode_header(entry), Ok(None)) && !entry.is_empty();
        if is_epoch {
            if !self.random.chance(200) {
                return false;
            }
            self.elect_anew(partition, 2_000);
        }
        true
    }

    /// Schedules the next steps of a partition's consensus.
    pub fn go_on(&mut self, partition: usize) {
        if self.cluster.is_some() {
            return;
        }
        let (last, leader) = {
            let group = &self.partitions[partition].group;
            (group.last(), group.leader)
        };
        for node in 0..self.nodes.len() {
            let place = Place { partition, node };
            if !self.nodes[node].up {
                continue;
            }
            let member = &self.partitions[partition].group.members[node];
            let behind = leader.is_some() && (member.held < last || member.synced < member.held);
            let life = self.host(place).life;
            if behind && !self.host(place).replicating {
                self.host(place).replicating = true;
                let lag = self.lag(place);
                self.schedule(lag, Step::Replicate(place, life));
            }
            self.deliver_soon(place);
        }
    }

    fn deliver_soon(&mut self, place: Place) {
        let group = &self.partitions[place.partition].group;
        let member = &group.members[place.node];
        let ready = member.up && member.delivered < group.committed.min(member.held);
        if ready && !self.host(place).delivering {
            self.host(place).delivering = true;
            let (lag, life) = (self.lag(place), self.host(place).life);
            self.schedule(lag, Step::Deliver(place, life));
        }
    }

    /// Replicates more of the leader's log to a member, which then starts to sync it.
    pub fn replicate(&mut self, place: Place, life: u64) -> Check {
        if !self.alive(place, life) {
            return Ok(());
        }
        self.host(place).replicating = false;
        let entries = self.random.below(6);
        let group = &mut self.partitions[place.partition].group;
        if group.leader.is_some() {
            group.replicate(place.node, entries);
        }
        let held = group.members[place.node].held;
        let lag = self.lag(place);
        self.schedule(lag, Step::Sync(place, life, held));
        self.committed(place.partition)
    }

    /// Completes the sync of a member's entries.
    pub fn sync(&mut self, place: Place, life: u64, up_to: u64) -> Check {
        if !self.alive(place, life) {
            return Ok(());
        }
        self.partitions[place.partition]
            .group
            .sync(place.node, up_to);
        self.committed(place.partition)
    }

    /// Applies newly committed entries to the reference.
    fn committed(&mut self, partition: usize) -> Check {
        self.partitions[partition].group.advance();
        while let Some(entry) = self.next_committed(partition) {
            self.follow(partition, &entry)?;
        }
        self.go_on(partition);
        Ok(())
    }

    /// Applies the next entry to the reference.
    pub fn follow(&mut self, partition: usize, entry: &Bytes) -> Check {
        let forgets = self.random.chance(20);
        let held = &mut self.partitions[partition];
        let Some(batch) = held.reference.apply(entry)? else {
            return Ok(());
        };
        held.history.record(&batch);
        if forgets {
            held.reference.forget_memory();
        }
        if batch.header.checkpoint != CheckpointId::NONE {
            self.cut(partition, batch.header.checkpoint)?;
        }
        self.follow_cuts()
    }

    fn next_committed(&self, partition: usize) -> Option<Bytes> {
        let held = &self.partitions[partition];
        let next = held.reference.applied + 1;
        (next <= held.group.committed).then(|| held.group.entry(next).bytes.clone())
    }

    /// Delivers the next committed entries to a replica.
    pub fn deliver(&mut self, place: Place, life: u64) -> Check {
        if !self.alive(place, life) {
            return Ok(());
        }
        if let Some(until) = self.paused(place.node) {
            self.schedule_at(until, Step::Deliver(place, life));
            return Ok(());
        }
        self.host(place).delivering = false;
        let entries = self.random.below(DELIVERED_MAX) + 1;
        if self.cluster.is_some() {
            return self.hear(place, entries);
        }
        for _ in 0..entries {
            let partition = &mut self.partitions[place.partition];
            let group = &mut partition.group;
            let ready = group.committed.min(group.members[place.node].held);
            let index = group.members[place.node].delivered + 1;
            if index > ready || index > partition.reference.applied {
                break;
            }
            group.members[place.node].delivered = index;
            let entry = group.entry(index).clone();
            let event = ConsensusEvent::Committed {
                index: Index(index),
                term: entry.term,
                entry: entry.bytes,
            };
            self.handle(place, Event::Consensus(event))?;
            self.check_applied(place)?;
        }
        self.deliver_soon(place);
        Ok(())
    }

    /// Schedules an event for a replica, after all earlier ones.
    fn tell(&mut self, place: Place, after_ms: i64, event: ConsensusEvent) {
        let now = self.now;
        let host = self.host(place);
        host.notify_at = host.notify_at.max(now + after_ms);
        let (at, life) = (host.notify_at, host.life);
        self.schedule_at(at, Step::Notify(place, life, event));
    }

    /// Delivers an event to a replica.
    pub fn notify(&mut self, place: Place, life: u64, event: ConsensusEvent) -> Check {
        if !self.alive(place, life) {
            return Ok(());
        }
        match &event {
            ConsensusEvent::BecameLeader { term } => self.host(place).told_term = *term,
            ConsensusEvent::LostLeadership { .. } => self.host(place).told_term = 0,
            _ => {}
        }
        self.handle(place, Event::Consensus(event))
    }

    /// Schedules an election, if there is no leader.
    pub fn elect_soon(&mut self, partition: usize) {
        let simulated = self.cluster.is_none();
        let held = &mut self.partitions[partition];
        if simulated && held.group.leader.is_none() && !held.electing {
            held.electing = true;
            let after = self.random.between(50, 1_500);
            self.schedule(after, Step::Elect(partition));
        }
    }

    /// Elects a leader, if there is none.
    pub fn elect_if_needed(&mut self, partition: usize) -> Check {
        self.partitions[partition].electing = false;
        if self.leader(partition).is_some() {
            return Ok(());
        }
        self.elect(partition)?;
        self.elect_soon(partition);
        Ok(())
    }

    /// Schedules a new election although there is a leader.
    pub fn elect_anew(&mut self, partition: usize, mean_ms: i64) {
        let after = self.random.wait(mean_ms);
        self.schedule(after, Step::Depose(partition));
    }

    /// Elects one of the possible candidates, which may be the current leader. Without a majority,
    /// nobody is elected.
    pub fn elect(&mut self, partition: usize) -> Check {
        if self.cluster.is_some() {
            return Ok(());
        }
        let group = &mut self.partitions[partition].group;
        let electable = group.electable();
        if electable.is_empty() {
            return Ok(());
        }
        let (before, former, former_term) = (group.committed, group.leader, group.term);
        let leader = *self.random.pick(&electable);
        let group = &mut self.partitions[partition].group;
        group.elect(leader);
        let term = group.term;
        if self.random.chance(500) {
            let group = &mut self.partitions[partition].group;
            group.append(Bytes::new());
        }
        self.counts.elections += 1;
        self.note(|| {
            format!(
                "partition {}: node {leader} is elected for term {term}",
                partition + 1
            )
        });
        if let Some(former) = former {
            // The former leader is notified late. If a node succeeds itself, it is first notified
            // that it has lost the leadership.
            let late = if former == leader {
                0
            } else {
                self.learns_late(term)
            };
            let place = Place {
                partition,
                node: former,
            };
            self.tell(
                place,
                late,
                ConsensusEvent::LostLeadership { term: former_term },
            );
        }
        let place = Place {
            partition,
            node: leader,
        };
        let late = self.random.between(0, 5);
        self.tell(place, late, ConsensusEvent::BecameLeader { term });
        let held = &mut self.partitions[partition];
        if held.group.committed < before {
            held.history.check_lost(held.id, held.group.committed)?;
            self.ended = true;
        }
        self.go_on(partition);
        Ok(())
    }

    fn learns_late(&mut self, term: u64) -> i64 {
        let mut drawn = Random::new(self.random.next() ^ term);
        *drawn.pick(&[0, 5, 50, 800, 4_000])
    }
}
