//! Counts the voters of a partition. Pure functions.

use skep_admin::members::LostQuorum;
use skep_config::BrokerConfig;
use skep_protocol::quorum;

use super::report::{Content, Replica, Reports};

/// A partition and the brokers that keep it.
pub(super) struct Group {
    pub id: u32,
    pub brokers: Vec<u32>,
}

pub(super) fn groups(config: &BrokerConfig) -> impl Iterator<Item = Group> {
    (1..=config.partitions_count()).map(|id| Group {
        id,
        brokers: config.cluster.replicas(id),
    })
}

/// Why partitions would have no quorum or no history without this broker.
pub(super) fn stop_obstacles(config: &BrokerConfig, reports: &Reports, broker: u32) -> Vec<String> {
    let kept = groups(config).filter(|group| group.brokers.contains(&broker));
    kept.filter_map(|group| group.stop_obstacle(reports, broker))
        .collect()
}

/// Why the others, although they have the votes, could not elect a leader without this broker.
pub(super) fn link_obstacles(config: &BrokerConfig, reports: &Reports, broker: u32) -> Vec<String> {
    let reaches = |one: u32, other: u32| reports[&one].connected.contains(&other);
    let kept = groups(config).filter(|group| group.brokers.contains(&broker));
    kept.filter_map(|group| {
        let (id, mut voters) = (group.id, group.brokers.clone());
        voters.retain(|one| *one != broker && reports.get(one).is_some_and(|it| it.votes_in(id)));
        let can_lead = |&leader: &u32| {
            let follows = |&&one: &&u32| one == leader || reaches(leader, one) || reaches(one, leader);
            voters.iter().filter(follows).count() >= group.quorum()
        };
        (voters.len() >= group.quorum() && !voters.iter().any(can_lead)).then(|| format!(
            "Partition {id} has no quorum without broker {broker}, because brokers {voters:?} cannot reach each other. Repair the network between them"
        ))
    })
    .collect()
}

impl Group {
    pub fn quorum(&self) -> usize {
        quorum::majority(self.brokers.len())
    }

    fn stop_obstacle(&self, reports: &Reports, broker: u32) -> Option<String> {
        let others = self.brokers.iter().filter(|other| **other != broker);
        let (voters, missing): (Vec<u32>, Vec<u32>) =
            others.partition(|other| reports.get(other).is_some_and(|it| it.votes_in(self.id)));
        let id = self.id;
        if voters.len() >= self.quorum() {
            let lacks_index = |voter: &u32| reports[voter].replicas[&id].lacks_index;
            return voters.iter().all(lacks_index).then(|| format!(
                "Partition {id} has no history without broker {broker}. Wait until one of the brokers {voters:?} has its index"
            ));
        }
        Some(match self.brokers.len() {
            ..3 => format!(
                "Partition {id} has fewer than three replicas, so it is unavailable while broker {broker} is stopped"
            ),
            _ => format!(
                "Partition {id} has no quorum without broker {broker}. Wait until brokers {missing:?} run and have caught up, with working disks"
            ),
        })
    }

    /// For a partition without a leader: whether lost data prevents the election, and any is left.
    pub fn loss(&self, reports: &Reports) -> Option<LostQuorum> {
        let replica = |broker: &u32| reports.get(broker)?.replicas.get(&self.id);
        let running = || {
            self.brokers
                .iter()
                .filter_map(|broker| Some((*broker, replica(broker)?)))
        };
        let is_quorum = |holds: &dyn Fn(&Replica) -> bool| {
            running().filter(|(_, one)| holds(one)).count() >= self.quorum()
        };
        let (survivor, best) = running().max_by_key(|(_, one)| (one.last, one.votes))?;
        let is_first_start = match best.content() {
            Content::Empty => true,
            Content::Restored => {
                running().all(|(_, one)| one.last == best.last)
                    || is_quorum(&|one| one.last == best.last)
            }
            Content::Used => false,
        };
        let can_elect = running()
            .any(|(_, candidate)| candidate.votes && is_quorum(&|one| one.supports(candidate)));
        let lost = running()
            .filter(|(broker, one)| !one.supports(best) || *broker == survivor && !one.votes);
        let lost: Vec<u32> = lost.map(|(broker, _)| broker).collect();
        (!is_first_start && !can_elect && !lost.is_empty()).then(|| LostQuorum {
            partition_id: self.id,
            survivor,
            last_term: best.last.0,
            last_index: best.last.1,
            lost,
            absent: self
                .brokers
                .iter()
                .copied()
                .filter(|one| replica(one).is_none())
                .collect(),
        })
    }
}

/// The diagnosis for health.
pub(super) fn describe(loss: &LostQuorum) -> String {
    let LostQuorum {
        partition_id,
        survivor,
        lost,
        absent,
        ..
    } = loss;
    let advice = match absent.is_empty() {
        true => "Put their volumes back if they still exist. Otherwise".to_owned(),
        false => format!("Start brokers {absent:?}. If their data is lost too,"),
    };
    format!(
        "Partition {partition_id} has no quorum: brokers {lost:?} have lost their data, or have an older copy or a restore. {advice} run 'skep cluster recover' to continue from broker {survivor}, or restore all brokers"
    )
}
