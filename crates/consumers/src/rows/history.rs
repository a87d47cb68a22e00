//! Relates the checkpoint of a row sink to the partition's timelines and epochs.

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::time::Instant;

use skep_config::BrokerConfig;
use skep_exporter::{Election, Lineage, Owner, OwnerWatch, Relation, SUPERSEDED};
use skep_index::export::{Ancestry, Checkpoint, History};
use skep_protocol::Position;
use skep_protocol::routing::DEPLOYMENT_PARTITION;

use crate::exporters::Seen;
use crate::exporters::identity::{Identity, shared_timeline};
use crate::exporters::lineage::StoreLineage;

const FOREIGN: &str = "the database has the history of another cluster or of a restored copy, which this one would overwrite; give one of them another 'schema'. If a copy has taken it from this cluster, stop the copy and run 'skep exporters enable' (see 'Recovery' in docs/guides/postgresql.md)";

/// The timelines of one partition.
pub struct Timelines {
    cluster: String,
    lineage: Arc<StoreLineage>,
    /// Whether the sink has been on the present timeline since the broker started.
    has_owned: Cell<bool>,
    election: Cell<Option<Election>>,
    owner: RefCell<OwnerWatch>,
}

impl Timelines {
    pub fn new(config: &BrokerConfig, seen: &Seen) -> Timelines {
        Timelines {
            cluster: config.cluster_name.clone(),
            lineage: Arc::clone(&seen.store),
            has_owned: Cell::new(false),
            election: Cell::new(None),
            owner: OwnerWatch::new(Arc::clone(&seen.contest)).into(),
        }
    }

    /// Notes that the sink is not on the present timeline, which has just begun.
    pub fn forget_ownership(&self) {
        self.has_owned.set(false);
    }

    /// The id of the present timeline, unique to this cluster if possible.
    fn timeline(&self) -> Result<u64, String> {
        let id = self.lineage.current()?.id;
        let unique = self.lineage.identity.as_ref().and_then(Identity::unique);
        Ok(unique.filter(|_| id == shared_timeline()).unwrap_or(id))
    }

    /// If the sink has left the present timeline: up to where it agrees with it.
    fn own_until(&self, checkpoint: &Checkpoint) -> Result<Option<Position>, String> {
        let own = self.present()?.1;
        Ok(checkpoint
            .earlier
            .iter()
            .find(|one| one.0 == own)
            .map(|one| one.1))
    }

    /// The relation through the latest of the sink's earlier timelines that this cluster knows.
    fn by_earlier(&self, checkpoint: &Checkpoint) -> Result<Relation, String> {
        for (id, until) in &checkpoint.earlier {
            let Ok(id) = u64::from_str_radix(id, 16) else {
                continue;
            };
            match self.lineage.relation(id, *until)? {
                Relation::Unrecorded => {}
                Relation::Ancestor => return Ok(Relation::Branched(*until)),
                relation => return Ok(relation),
            }
        }
        Ok(Relation::Foreign)
    }
}

impl History for Timelines {
    fn present(&self) -> Result<(String, String), String> {
        let timeline = self.timeline()?;
        Ok((self.cluster.clone(), format!("{timeline:016x}")))
    }

    fn partition_count(&self) -> u32 {
        self.lineage.partition_count()
    }

    fn election(&self) -> Option<Election> {
        self.election.get()
    }

    fn reclaims(&self, checkpoint: &Checkpoint, heartbeat: i64) -> Result<bool, String> {
        let Ok(timeline) = u64::from_str_radix(&checkpoint.timeline, 16) else {
            return Ok(false);
        };
        Ok(self.own_until(checkpoint)?.is_some()
            && self.lineage.may_reclaim_from(timeline)?
            && self
                .owner
                .borrow_mut()
                .reclaims(heartbeat, Instant::now())?)
    }

    fn check_owner(&self, owner: Owner) -> Result<(), String> {
        let timeline = owner.timeline;
        if timeline == self.timeline()? {
            return owner.check_partition(self.lineage.partition, &*self.lineage, FOREIGN);
        }
        let is_single = self
            .lineage
            .identity
            .as_ref()
            .is_some_and(|own| own.unique().is_some());
        let relation = self.lineage.relation(timeline, Position(0))?;
        if is_single && timeline == shared_timeline() || relation == Relation::Foreign {
            return Err(FOREIGN.to_owned());
        }
        if relation == Relation::Superseded {
            return Err(SUPERSEDED.to_owned());
        }
        if self.lineage.descent()?.awaits_owner(relation) {
            self.owner
                .borrow_mut()
                .check(owner.heartbeat, Instant::now())?;
        }
        if relation == Relation::Unrecorded && self.lineage.partition != DEPLOYMENT_PARTITION {
            return Err(format!(
                "waiting for partition 1; if it is refused, {FOREIGN}"
            ));
        }
        Ok(())
    }

    fn relate(&self, checkpoint: &Checkpoint, heartbeat: i64) -> Result<Ancestry, String> {
        let position = checkpoint.position;
        let Ok(timeline) = u64::from_str_radix(&checkpoint.timeline, 16) else {
            return Ok(Ancestry::Unknown);
        };
        let is_own = timeline == self.timeline()?;
        let relation = if is_own {
            self.has_owned.set(true);
            self.owner.borrow_mut().owns();
            Relation::Ancestor
        } else if let Some(until) = self.own_until(checkpoint)?
            && self.reclaims(checkpoint, heartbeat)?
        {
            Relation::Branched(until)
        } else {
            self.lineage.relation(timeline, position)?
        };
        let relation = match relation {
            // Two running clusters must not take the database from each other in turn.
            Relation::Unknown if self.has_owned.get() => Relation::Foreign,
            Relation::Unrecorded if !self.has_owned.get() => self.by_earlier(checkpoint)?,
            // The store may have the timeline without its ancestors.
            Relation::Unknown => match self.by_earlier(checkpoint)? {
                branched @ Relation::Branched(_) => branched,
                _ => Relation::Unknown,
            },
            relation => relation,
        };
        let (ours, end) = self
            .lineage
            .epochs(position, checkpoint.epochs.election())?
            .ok_or("the index has failed")?;
        self.election.set(ours.election());
        let is_same_log = is_own || self.lineage.is_renamed(relation)?;
        let (theirs, mut owner) = ((&checkpoint.epochs, position), self.owner.borrow_mut());
        match owner.verify(
            (relation, is_same_log),
            (&ours, end),
            theirs,
            (heartbeat, Instant::now()),
        )? {
            Relation::Ancestor => Ok(Ancestry::Ancestor),
            Relation::Branched(at) => Ok(Ancestry::Branch(at)),
            Relation::Foreign | Relation::Unrecorded => Err(FOREIGN.to_owned()),
            Relation::Unknown => Ok(Ancestry::Unknown),
            Relation::Superseded => Err(SUPERSEDED.to_owned()),
        }
    }
}
