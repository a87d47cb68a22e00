//! Cluster variables are those of all partitions.

use skep_protocol::values::{ClusterVariable, CommandDistribution};
use skep_protocol::{ClusterVariableIntent as Intent, Command, CommandDistributionIntent, Key};

use super::world::World;
use crate::tables::cluster_variables;

fn partitions_behind(world: &mut World) -> Vec<u32> {
    let intent = CommandDistributionIntent::Acknowledge;
    let probe = Command::new(Key::NONE, intent, CommandDistribution::default());
    let first = &mut world.partitions[0];
    let preview = first.evaluator.dry_run(&first.content, probe).unwrap();
    preview.backlogs.iter().map(|it| it.partition_id).collect()
}

#[test]
fn a_cluster_variable_reaches_all_partitions() {
    for seed in 0..5 {
        let mut world = World::faulty(3, seed);
        for (intent, value, expected) in [
            (Intent::Create, "1", Some("1")),
            (Intent::Update, "2", Some("2")),
            (Intent::Delete, "", None),
            (Intent::Create, "3", Some("3")),
        ] {
            let variable = ClusterVariable {
                name: "a".to_owned(),
                value: value.to_owned(),
                ..ClusterVariable::default()
            };
            world
                .client(1, Command::new(Key::NONE, intent, variable))
                .unwrap();
            assert_eq!(partitions_behind(&mut world), [2, 3]);
            world.settle();
            assert!(partitions_behind(&mut world).is_empty());
            let mut keys = Vec::new();
            for id in 1..=3 {
                let found = cluster_variables::get(world.content(id), "", "a").unwrap();
                let value = found.as_ref().map(|one| &*one.value);
                assert_eq!(value, expected, "seed {seed}");
                keys.push(found.map(|one| one.variable_key));
            }
            assert!(keys.iter().all(|key| *key == keys[0]));
        }
    }
}
