//! Turns a goal into steps, or says why it is impossible.

use std::collections::{BTreeMap, BTreeSet};

use skep_admin::layout::{BROKERS_MAX, Layout, PARTITIONS_MAX};
use skep_admin::record::ClusterRecord;
use skep_admin::scaling::{Brokers, Goal, Operation, Plan};
use skep_protocol::quorum;

use super::placement::{Target, place};
use super::steps::{apply, apply_forced};

/// What the planning broker has observed.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    /// The time, in epoch milliseconds.
    pub now_ms: u64,
    /// The brokers that answer, members or not.
    pub connected: BTreeSet<u32>,
    /// The zones of the brokers that name one.
    pub zones: BTreeMap<u32, String>,
    /// The size of each partition's state and index.
    pub partition_bytes: BTreeMap<u32, u64>,
    /// The disk space that each broker has for new replicas.
    pub free_bytes: BTreeMap<u32, u64>,
    /// The brokers whose replica of a partition has data.
    pub holders: BTreeMap<u32, BTreeSet<u32>>,
}

/// Why there is no plan.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    /// The goal is impossible.
    #[error("{0}")]
    Invalid(String),
    /// It is impossible in the cluster's present state.
    #[error("{0}")]
    Conflict(String),
}

use PlanError::{Conflict, Invalid};

const FORCE_HINT: &str =
    "Start them, or remove them with 'skep cluster remove IDS --force' (?force=true)";

/// Plans a change that loses nothing.
pub fn plan(record: &ClusterRecord, goal: &Goal, facts: &Facts) -> Result<Plan, PlanError> {
    if let Some(change) = &record.change {
        return Err(Conflict(format!(
            "The change {} is in progress. Wait for it with 'skep cluster changes', or end it with 'skep cluster cancel'",
            change.id
        )));
    }
    let layout = record.layout();
    let mut plan = empty_plan(record, facts);
    plan.operations = match *goal {
        Goal::Resize {
            ref brokers,
            partitions,
            replication_factor,
        } => {
            let factor = replication_factor.unwrap_or(layout.replication_factor);
            plan.expected.replication_factor = factor;
            let target = Target {
                brokers: &resolve(&layout, brokers)?,
                partitions: partitions.unwrap_or(layout.partition_count()),
                replication_factor: factor as usize,
            };
            resize(&layout, &target, facts)?
        }
        _ => Vec::from_iter(single_step(&layout, goal, facts)?),
    };
    for operation in &plan.operations {
        apply(&mut plan.expected, operation);
    }
    check_quorums(&plan, facts)?;
    check_space(&plan, facts)?;
    plan.warnings = warnings(&plan, facts);
    Ok(plan)
}

fn empty_plan(record: &ClusterRecord, facts: &Facts) -> Plan {
    let finished = record.finished_changes.iter().map(|it| it.id);
    let last = finished.chain(record.change.iter().map(|it| it.id)).max();
    Plan {
        id: facts.now_ms.max(last.unwrap_or(0) + 1),
        current: record.layout(),
        expected: record.layout(),
        operations: Vec::new(),
        warnings: Vec::new(),
    }
}

fn resolve(layout: &Layout, wanted: &Brokers) -> Result<BTreeSet<u32>, PlanError> {
    let brokers = match wanted {
        Brokers::Edit { add, remove } => {
            if let Some(broker) = add.intersection(remove).next() {
                return Err(Invalid(format!(
                    "Broker {broker} cannot be both added and removed. To replace its disk, start it with an empty data directory"
                )));
            }
            remove
                .iter()
                .try_for_each(|it| require_member(layout, *it))?;
            &(&layout.brokers | add) - remove
        }
        Brokers::Count(count) => {
            let unused = (0..).filter(|id| !layout.brokers.contains(id));
            let all = layout.brokers.iter().copied().chain(unused);
            all.take((*count).min(BROKERS_MAX + 1) as usize).collect()
        }
        Brokers::Exactly(brokers) => brokers.clone(),
    };
    match brokers.last() {
        None => Err(Invalid("A cluster needs a broker; keep one".to_owned())),
        Some(BROKERS_MAX..) => Err(Invalid(format!(
            "A cluster has at most {BROKERS_MAX} brokers; choose ids below that number"
        ))),
        Some(_) => Ok(brokers),
    }
}

fn require_member(layout: &Layout, broker: u32) -> Result<(), PlanError> {
    match layout.brokers.contains(&broker) {
        true => Ok(()),
        false => Err(Invalid(format!(
            "Broker {broker} is not a member; the members are {:?}",
            Vec::from_iter(&layout.brokers)
        ))),
    }
}

fn resize(layout: &Layout, target: &Target, facts: &Facts) -> Result<Vec<Operation>, PlanError> {
    let (size, count) = (target.brokers.len(), layout.partition_count());
    if !(1..=size).contains(&target.replication_factor) {
        return Err(Invalid(format!(
            "The replication factor would be {}, but must be from 1 to the number of brokers, {size}. Choose it with --replicas (replicationFactor)",
            target.replication_factor
        )));
    }
    if !(count..=PARTITIONS_MAX).contains(&target.partitions) {
        return Err(Invalid(format!(
            "The number of partitions must be from the present {count} to {PARTITIONS_MAX}: instances never leave their partition, so none can be removed"
        )));
    }
    let added = target.brokers - &layout.brokers;
    if let Some(broker) = added.difference(&facts.connected).next()
        && !facts.zones.is_empty()
    {
        return Err(Conflict(format!(
            "The zone of broker {broker} is unknown, because it is not connected. Start it first"
        )));
    }
    let placement = place(&layout.placement, target, facts);
    let mut operations =
        Vec::from_iter(added.iter().map(|&broker| Operation::BrokerAdd { broker }));
    for (partition, voters) in placement.range(..=count) {
        operations.extend(moves(layout, *partition, voters, facts));
    }
    // A broker that is removed first does not keep the new partitions waiting.
    let removed = layout.brokers.difference(target.brokers);
    operations.extend(removed.map(|&broker| Operation::BrokerRemove { broker }));
    operations.extend(growth(layout, &placement));
    Ok(operations)
}

/// The steps that make all partitions of `placement` usable.
fn growth(layout: &Layout, placement: &BTreeMap<u32, Vec<u32>>) -> Vec<Operation> {
    let new = placement.range(layout.partition_count() + 1..);
    let mut operations =
        Vec::from_iter(
            new.map(|(partition, voters)| Operation::PartitionBootstrap {
                partition: *partition,
                brokers: voters.clone(),
            }),
        );
    let count = placement.len() as u32;
    if count > layout.routing.active_partitions {
        operations.extend([
            Operation::StartPartitionScaleUp { count },
            Operation::AwaitRedistribution { count },
            Operation::UpdateRoutingState { count },
        ]);
    }
    operations
}

fn join(partition: u32, broker: u32, priority: u32, facts: &Facts) -> Operation {
    Operation::PartitionJoin {
        partition,
        broker,
        priority,
        bytes: facts.partition_bytes.get(&partition).copied(),
    }
}

/// Joins come first, and then the preferred leader, so that a leaving one hands over only once.
fn moves(layout: &Layout, partition: u32, wanted: &[u32], facts: &Facts) -> Vec<Operation> {
    let current = layout.replicas(partition);
    let joining = wanted.iter().filter(|broker| !current.contains(broker));
    let mut operations = Vec::from_iter(joining.map(|it| join(partition, *it, 1, facts)));
    if current[0] != wanted[0] {
        operations.push(Operation::PartitionReconfigurePriority {
            partition,
            broker: wanted[0],
            priority: (current.len() + operations.len()) as u32,
        });
    }
    let mut leaving = Vec::from_iter(current.iter().filter(|it| !wanted.contains(it)));
    leaving.sort_by_key(|broker| facts.connected.contains(broker));
    let leave = |&broker: &u32| Operation::PartitionLeave { partition, broker };
    operations.extend(leaving.into_iter().map(leave));
    operations
}

/// `None` if the goal is reached already.
fn single_step(
    layout: &Layout,
    goal: &Goal,
    facts: &Facts,
) -> Result<Option<Operation>, PlanError> {
    let voters_of = |partition: u32, broker: u32| {
        require_member(layout, broker)?;
        match layout.replicas(partition) {
            [] => Err(Invalid(format!(
                "There is no partition {partition}; choose one from 1 to {}",
                layout.partition_count()
            ))),
            voters => Ok(voters),
        }
    };
    Ok(match *goal {
        Goal::Resize { .. } => None,
        Goal::AddBroker(broker) => {
            resolve(layout, &Brokers::Exactly([broker].into()))?;
            (!layout.brokers.contains(&broker)).then_some(Operation::BrokerAdd { broker })
        }
        Goal::RemoveBroker(broker) => {
            require_member(layout, broker)?;
            if let Some(partition) = layout.partitions_of(broker).first() {
                return Err(Invalid(format!(
                    "Broker {broker} has a replica of partition {partition}. 'skep cluster remove {broker}' moves its replicas first"
                )));
            }
            Some(Operation::BrokerRemove { broker })
        }
        Goal::JoinPartition {
            broker,
            partition,
            priority,
        } => Some(match voters_of(partition, broker)?.contains(&broker) {
            true => Operation::PartitionReconfigurePriority {
                partition,
                broker,
                priority,
            },
            false => join(partition, broker, priority, facts),
        }),
        Goal::LeavePartition { broker, partition } => match voters_of(partition, broker)? {
            [only] if *only == broker => {
                return Err(Invalid(format!(
                    "Broker {broker} has the only replica of partition {partition}. Add another one first"
                )));
            }
            voters => (voters.contains(&broker))
                .then_some(Operation::PartitionLeave { partition, broker }),
        },
    })
}

/// Checks that each step has a quorum. A broker that is added is expected to start.
fn check_quorums(plan: &Plan, facts: &Facts) -> Result<(), PlanError> {
    let mut layout = plan.current.clone();
    let is_absent = |it: &u32| plan.current.brokers.contains(it) && !facts.connected.contains(it);
    let check = |layout: &Layout, partition: u32| {
        let voters = layout.replicas(partition);
        let absent = Vec::from_iter(voters.iter().copied().filter(is_absent));
        match quorum::survives(absent.len(), voters.len()) {
            true => Ok(()),
            false => Err(Conflict(format!(
                "Partition {partition} would have no quorum without brokers {absent:?}, which are not connected. {FORCE_HINT}"
            ))),
        }
    };
    for operation in &plan.operations {
        match *operation {
            Operation::PartitionJoin { partition, .. }
            | Operation::PartitionLeave { partition, .. }
            | Operation::PartitionReconfigurePriority { partition, .. } => {
                check(&layout, partition)?;
                apply(&mut layout, operation);
                check(&layout, partition)?;
            }
            Operation::BrokerRemove { broker } => {
                apply(&mut layout, operation);
                let absent = Vec::from_iter(layout.brokers.iter().copied().filter(is_absent));
                if facts.connected.contains(&broker)
                    && !quorum::survives(absent.len(), layout.brokers.len())
                {
                    return Err(Conflict(format!(
                        "Without broker {broker}, the cluster would have no quorum, because brokers {absent:?} are not connected. Start or remove them first"
                    )));
                }
            }
            _ => apply(&mut layout, operation),
        }
    }
    Ok(())
}

fn check_space(plan: &Plan, facts: &Facts) -> Result<(), PlanError> {
    let mut needed: BTreeMap<u32, u64> = BTreeMap::new();
    for operation in &plan.operations {
        if let Operation::PartitionJoin { broker, bytes, .. } = operation {
            *needed.entry(*broker).or_default() += bytes.unwrap_or(0);
        }
    }
    needed.into_iter().try_for_each(|(broker, bytes)| {
        match facts.free_bytes.get(&broker) {
            Some(free) if *free < bytes => Err(Conflict(format!(
                "Broker {broker} would receive {} MB, but has only {} MB of disk space beyond its reserve. Enlarge its volume, or add more brokers",
                bytes.div_ceil(1 << 20),
                free >> 20
            ))),
            _ => Ok(()),
        }
    })
}

fn warnings(plan: &Plan, facts: &Facts) -> Vec<String> {
    let (current, expected, mut warnings) = (&plan.current, &plan.expected, Vec::new());
    let gains = |it: &&u32| {
        !current.brokers.contains(it)
            || !expected
                .partitions_of(**it)
                .is_subset(&current.partitions_of(**it))
    };
    let absent = Vec::from_iter(expected.brokers.difference(&facts.connected).filter(gains));
    if !absent.is_empty() {
        warnings.push(format!(
            "The change waits for brokers {absent:?}, which are not connected. Start each with its nodeId, the same clusterName, and a member in initialContactPoints."
        ));
    }
    let fewest = expected.placement.values().map(Vec::len).min();
    if !plan.operations.is_empty() && expected.size() > 1 && fewest < Some(3) {
        warnings.push("A partition with fewer than three replicas is unavailable while one of its brokers is down.".to_owned());
    }
    let (before, after) = (current.routing, expected.routing);
    if after.partition_count > before.partition_count {
        warnings.push(format!(
            "Added partitions cannot be removed. Messages, and the instances that they start, stay on the first {}.",
            after.message_partitions
        ));
    }
    let unnamed = expected
        .brokers
        .iter()
        .filter(|it| !facts.zones.contains_key(it));
    let unnamed = Vec::from_iter(unnamed);
    if !unnamed.is_empty() && unnamed.len() < expected.brokers.len() {
        warnings.push(format!(
            "Brokers {unnamed:?} name no zone (zeebe.broker.cluster.zone), and count as one."
        ));
    }
    warnings
}

/// Plans the removal of brokers that are gone, whether or not a quorum is left. Partitions keep
/// their remaining replicas. Also returns whether acknowledged work may be lost.
pub fn plan_forced(
    record: &ClusterRecord,
    goal: &Goal,
    facts: &Facts,
) -> Result<(Plan, bool), PlanError> {
    let (mut plan, layout) = (empty_plan(record, facts), record.layout());
    let remaining = forced_members(&layout, goal, facts)?;
    let removed = &layout.brokers - &remaining;
    let removals = removed
        .iter()
        .map(|&broker| Operation::BrokerForceRemove { broker });
    plan.operations = removals.collect();
    let (mut unsafe_partitions, running) = (Vec::new(), record.change.as_ref());
    for &partition in layout.placement.keys() {
        let all = layout.replicas_with_learner(partition);
        let holders = facts.holders.get(&partition).cloned().unwrap_or_default();
        // A learner may have become a voter that the record does not know yet.
        let stays = |it: &u32| layout.keeps(*it, partition) || holders.contains(it);
        let brokers = Vec::from_iter(
            all.iter()
                .copied()
                .filter(|it| remaining.contains(it) && stays(it)),
        );
        let is_counted = partition <= layout.partition_count();
        if is_counted && !brokers.iter().any(|it| holders.contains(it)) {
            return Err(Conflict(format!(
                "No remaining broker has the data of partition {partition}. Start one of the brokers {all:?} with its volume, or restore a backup"
            )));
        }
        if is_counted && !quorum::is_majority(brokers.len(), all.len()) {
            unsafe_partitions.push(partition);
        }
        let is_unsettled = running.is_some_and(|it| {
            it.operations
                .iter()
                .skip(it.completed)
                .any(|it| concerns(it, partition))
        });
        if !brokers.is_empty() && (brokers.len() < all.len() || is_unsettled) {
            let operation = Operation::PartitionForceReconfigure { partition, brokers };
            plan.operations.push(operation);
        }
    }
    apply_forced(&mut plan.expected, &plan.operations);
    let growth = growth(&layout, &plan.expected.placement);
    growth.iter().for_each(|it| apply(&mut plan.expected, it));
    plan.operations.extend(growth);
    plan.expected.replication_factor = layout.replication_factor.min(remaining.len() as u32);
    plan.warnings = forced_warnings(&removed, &unsafe_partitions, running.map(|it| it.id));
    Ok((plan, !unsafe_partitions.is_empty()))
}

/// Whether a step of the replaced change may have altered the members of a partition's log.
fn concerns(operation: &Operation, id: u32) -> bool {
    matches!(
        *operation,
        Operation::PartitionJoin { partition, .. }
        | Operation::PartitionLeave { partition, .. }
        | Operation::PartitionForceReconfigure { partition, .. } if partition == id
    )
}

fn forced_members(layout: &Layout, goal: &Goal, facts: &Facts) -> Result<BTreeSet<u32>, PlanError> {
    let remaining = match goal {
        Goal::Resize {
            brokers,
            partitions: None,
            replication_factor: None,
        } => resolve(layout, brokers)?,
        _ => BTreeSet::new(),
    };
    if remaining.is_empty() || remaining == layout.brokers || !remaining.is_subset(&layout.brokers)
    {
        return Err(Invalid("'force' only removes brokers. Name them, and add brokers, replicas or partitions in a second change".to_owned()));
    }
    let removed = &layout.brokers - &remaining;
    if let Some(broker) = removed.intersection(&facts.connected).next() {
        return Err(Conflict(format!(
            "Broker {broker} is running. Remove it without 'force', which loses nothing, or stop it first"
        )));
    }
    // Otherwise both sides of a network partition could continue.
    if let Some(broker) = remaining.difference(&facts.connected).next() {
        return Err(Conflict(format!(
            "Broker {broker} would remain, but is not connected. Start it, or remove it too"
        )));
    }
    Ok(remaining)
}

fn forced_warnings(removed: &BTreeSet<u32>, lossy: &[u32], replaced: Option<u64>) -> Vec<String> {
    let removed = Vec::from_iter(removed);
    let mut warnings = Vec::from_iter(replaced.map(|id| format!("The change {id} is cancelled.")));
    if lossy.is_empty() {
        warnings
            .push("Every partition keeps a quorum, so no acknowledged work is lost.".to_owned());
    } else {
        warnings.push(format!(
            "Partitions {lossy:?} have no quorum without brokers {removed:?}. Acknowledged work that only those brokers had is lost; what the backup store has of it stays restorable. A new timeline begins, and keys jump forward." ));
        warnings.push("Other partitions keep what that work had caused, and may then wait for messages or use definitions that are lost. Only a restore brings all partitions to the same moment.".to_owned());
        warnings.push(format!(
            "Make sure that brokers {removed:?} are down, and not only cut off: together they would serve until they reach a remaining broker."
        ));
    }
    warnings.push(
        "No replica is replaced. Afterwards, 'skep cluster scale' restores their number."
            .to_owned(),
    );
    warnings
}
