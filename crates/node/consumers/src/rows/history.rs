//! Gives the replication of rows the decisions of its exporter.

use std::cell::RefCell;

use skep_config::BrokerConfig;
use skep_exporter::{Available, Decider, Decision, Election, Epochs, SinkKind, SinkState};
use skep_index::export::History;

use crate::exporters::Seen;

/// The past of one partition.
pub struct Timelines {
    cluster: String,
    pub decider: RefCell<Decider>,
}

impl Timelines {
    pub fn new(config: &BrokerConfig, seen: &Seen) -> Timelines {
        let (status, lineage) = (seen.status.clone(), seen.lineage.clone());
        let store = Some(seen.checkpoints.clone());
        Timelines {
            cluster: config.cluster_name.clone(),
            decider: Decider::new(SinkKind::Rows, seen.partition, status, lineage, store).into(),
        }
    }

    fn timeline(&self) -> Result<u64, String> {
        self.decider.borrow().lineage().claim_id(SinkKind::Rows)
    }
}

impl History for Timelines {
    fn present(&self) -> Result<(String, String), String> {
        Ok((self.cluster.clone(), format!("{:016x}", self.timeline()?)))
    }

    fn decide(&self, sink: &SinkState, available: Available) -> Result<Decision, String> {
        let decided = self.decider.borrow_mut().decide(sink, available);
        decided.map_err(|error| error.to_string())
    }

    fn partition_count(&self) -> u32 {
        self.decider.borrow().lineage().partition_count()
    }

    fn election(&self) -> Option<Election> {
        self.decider.borrow().epochs().and_then(Epochs::election)
    }

    fn has_written(&self) {
        self.decider.borrow_mut().has_written();
    }
}
