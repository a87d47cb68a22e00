//! The arguments of the commands that change the layout, and the requests that they stand for.

use clap::{Args, value_parser};
use serde_json::{Value, json};
use skep_admin::layout::{BROKERS_MAX, PARTITIONS_MAX};

use crate::consent::Confirmation;

pub const SCALE_HELP: &str = "\
Examples:
  skep cluster scale --brokers 3 --replicas 3 --dry-run
  skep cluster scale --add 3,4 --partitions 6
  skep cluster scale --remove 1,2 --replicas 1

Start new brokers first, and stop removed ones only after the change has completed. Without options,
the replicas are spread evenly again. The exit code is 0 once the change has completed, 6 if it was
refused or cancelled, and 9 if its outcome is unknown. Ctrl-C stops watching, but not the change.";

/// `skep cluster scale`.
#[derive(Debug, Default, Args)]
pub struct Scaling {
    /// Number of brokers: the highest ids leave, or the lowest unused ones join
    #[arg(long, value_name = "N", value_parser = up_to(BROKERS_MAX), conflicts_with_all = ["add", "remove"])]
    pub brokers: Option<u32>,
    /// Node ids of the brokers that join, separated by commas
    #[arg(long, value_name = "IDS", value_delimiter = ',', value_parser = node_id())]
    pub add: Vec<u32>,
    /// Node ids of the brokers that leave, separated by commas
    #[arg(long, value_name = "IDS", value_delimiter = ',', value_parser = node_id())]
    pub remove: Vec<u32>,
    /// Number of partitions; it can never be lowered again
    #[arg(long, value_name = "N", value_parser = up_to(PARTITIONS_MAX))]
    pub partitions: Option<u32>,
    /// Number of replicas of each partition
    #[arg(long, value_name = "N", value_parser = up_to(BROKERS_MAX))]
    pub replicas: Option<u32>,
    /// Remove dead brokers even without a quorum; acknowledged work may be lost
    #[arg(long, requires = "remove", conflicts_with_all = ["brokers", "add", "partitions", "replicas"])]
    pub force: bool,
}

/// `skep cluster replace`.
#[derive(Debug, Args)]
pub struct Replacement {
    /// Node id of the broker that leaves
    #[arg(value_name = "DEAD", value_parser = node_id())]
    dead: u32,
    /// Node id of the new broker
    #[arg(long, value_name = "NEW", value_parser = node_id())]
    with: u32,
}

/// `skep cluster remove`.
#[derive(Debug, Args)]
pub struct Removal {
    /// Node ids of the brokers that leave
    #[arg(required = true, value_name = "IDS", value_delimiter = ',', value_parser = node_id())]
    ids: Vec<u32>,
    /// Remove dead brokers even without a quorum; acknowledged work may be lost
    #[arg(long)]
    force: bool,
}

/// Whether a change is executed, and awaited.
#[derive(Debug, Args)]
pub struct Execution {
    #[command(flatten)]
    pub confirmation: Confirmation,
    /// Return as soon as the cluster has accepted the request
    #[arg(long)]
    pub no_wait: bool,
}

impl From<Replacement> for Scaling {
    fn from(replacement: Replacement) -> Scaling {
        Scaling {
            add: vec![replacement.with],
            remove: vec![replacement.dead],
            ..Scaling::default()
        }
    }
}

impl From<Removal> for Scaling {
    fn from(removal: Removal) -> Scaling {
        Scaling {
            remove: removal.ids,
            force: removal.force,
            ..Scaling::default()
        }
    }
}

impl Scaling {
    /// The body of `PATCH /actuator/cluster`.
    pub fn body(&self) -> Value {
        json!({
            "brokers": {"count": self.brokers, "add": self.add, "remove": self.remove},
            "partitions": {"count": self.partitions, "replicationFactor": self.replicas},
        })
    }
}

fn node_id() -> clap::builder::RangedI64ValueParser<u32> {
    value_parser!(u32).range(0..i64::from(BROKERS_MAX))
}

fn up_to(max: u32) -> clap::builder::RangedI64ValueParser<u32> {
    value_parser!(u32).range(1..=i64::from(max))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::Command;
    use crate::cluster::ClusterCommand;

    fn parse(line: &str) -> Option<Scaling> {
        let words = ["skep", "cluster"].into_iter().chain(line.split(' '));
        let line = crate::usage::parse(words.map(Into::into)).ok()?;
        let Command::Cluster(cluster) = line.command else {
            panic!("it is another command");
        };
        Some(match cluster.arguments.command? {
            ClusterCommand::Scale { scaling, .. } => scaling,
            ClusterCommand::Replace { replacement, .. } => replacement.into(),
            ClusterCommand::Remove { removal, .. } => removal.into(),
            other => panic!("{other:?} has no target"),
        })
    }

    #[test]
    fn each_command_asks_for_its_brokers() {
        for (line, count, add, remove) in [
            ("scale", None, vec![], vec![]),
            ("scale --brokers 5 --no-wait", Some(5), vec![], vec![]),
            (
                "scale --add 3,4 --add 5 --remove 0",
                None,
                vec![3, 4, 5],
                vec![0],
            ),
            ("scale --remove 1 --force", None, vec![], vec![1]),
            ("replace 1 --with 3 --yes", None, vec![3], vec![1]),
            ("remove 1,2 4 --force", None, vec![], vec![1, 2, 4]),
        ] {
            let target = parse(line).unwrap();
            let expected = json!({"count": count, "add": add, "remove": remove});
            assert_eq!(target.body()["brokers"], expected, "{line}");
            assert_eq!(target.force, line.contains("--force"), "{line}");
        }
        let body = parse("scale --partitions 6 --replicas 3").unwrap().body();
        assert_eq!(
            body["partitions"],
            json!({"count": 6, "replicationFactor": 3})
        );
    }

    #[test]
    fn contradictory_and_impossible_arguments_are_refused() {
        for line in [
            "scale --brokers 3 --add 4",
            "scale --brokers 3 --remove 1",
            "scale --brokers 0",
            "scale --partitions 129",
            "scale --replicas=-1",
            "scale --add 64",
            "scale --remove=",
            "scale --remove 1,",
            "scale --force",
            "scale --brokers 1 --force",
            "scale --remove 1 --add 3 --force",
            "replace 1",
            "replace 1 --with 3 --force",
            "remove --force",
        ] {
            assert!(parse(line).is_none(), "{line}");
        }
    }
}
