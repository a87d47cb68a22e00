//! Tells operators what a broker's settings no longer decide, and that a change is in progress.

use skep_admin::conditions::{Condition, Kind};
use skep_config::Layout;

use super::Scaling;

impl Scaling {
    /// The conditions that concern the layout.
    pub fn conditions(&self) -> Vec<Condition> {
        let (cluster, node) = (&self.config.cluster, self.config.node_id);
        let (layout, mut conditions) = (cluster.layout(), Vec::new());
        if !layout.brokers.contains(&node) {
            return vec![
                Kind::SpareBroker.because(match self.router.nodes.brokers().is_empty() {
                    true => format!(
                        "Broker {node} is not a member, and reaches none at its contact points"
                    ),
                    false => format!(
                        "Broker {node} is not a member. 'skep cluster scale --add {node}' adds it"
                    ),
                }),
            ];
        }
        if let Some(change) = self.record().and_then(|it| it.change) {
            let (id, step, steps) = (change.id, change.completed + 1, change.operations.len());
            let cause = format!("The change {id} is at step {step} of {steps}");
            conditions.push(Kind::ClusterChanging.because(cause));
        } else if let Some(cause) = difference(&cluster.configured, &layout) {
            // Only an edit makes the settings of an unchanged cluster differ.
            let kind = if layout.version == 0 {
                Kind::LayoutIgnored
            } else {
                Kind::LayoutDiffers
            };
            conditions.push(kind.because(cause));
        }
        conditions
    }
}

/// Names the settings that differ from the layout, and the command that would apply them.
fn difference(configured: &Layout, layout: &Layout) -> Option<String> {
    let names = [
        ("clusterSize", "brokers"),
        ("partitionsCount", "partitions"),
        ("replicationFactor", "replicas"),
    ];
    let (mut differences, mut command) = (Vec::new(), "skep cluster scale".to_owned());
    let values = configured.numbers().into_iter().zip(layout.numbers());
    for ((setting, option), (wanted, actual)) in names.into_iter().zip(values) {
        if wanted != actual {
            differences.push(format!(
                "{setting} is {wanted}, but the cluster has {actual}"
            ));
            command += &format!(" --{option} {wanted}");
        }
    }
    if differences.is_empty() {
        return (layout.version == 0 && configured.placement != layout.placement).then(|| {
            "The configured partitioning differs from the cluster's, and has no effect. POST /actuator/cluster/brokers/{id}/partitions/{id} moves a replica".to_owned()
        });
    }
    let differences = differences.join("; ");
    Some(if configured.partition_count() < layout.partition_count() {
        differences
    } else if layout.version == 0 {
        format!("{differences}. To apply the configuration, run '{command}'")
    } else {
        format!(
            "{differences}. Only if you have edited the configuration to change the cluster again, run '{command}'"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edited_settings_are_answered_with_the_command() {
        let layout = Layout::round_robin(2, 3, 3);
        assert_eq!(difference(&layout, &layout), None);
        assert_eq!(
            difference(&Layout::round_robin(6, 5, 3), &layout).as_deref(),
            Some(
                "clusterSize is 5, but the cluster has 3; partitionsCount is 6, but the cluster has 2. To apply the configuration, run 'skep cluster scale --brokers 5 --partitions 6'"
            )
        );
        let fewer = difference(&Layout::round_robin(1, 3, 3), &layout);
        assert_eq!(
            fewer.as_deref(),
            Some("partitionsCount is 1, but the cluster has 2")
        );
        let changed = Layout {
            version: 1,
            ..layout
        };
        let stale = difference(&Layout::round_robin(2, 1, 1), &changed).unwrap();
        assert!(stale.contains("Only if you have edited"), "{stale}");
    }
}
