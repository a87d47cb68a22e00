//! Relates the checkpoint of a row sink to the partition's timelines.

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_config::BrokerConfig;
use skep_exporter::{Lineage, OwnerWatch, Relation};
use skep_index::export::{Ancestry, Checkpoint, History};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{Index, Position};

use crate::exporters::identity::shared_timeline;
use crate::exporters::lineage::StoreLineage;
use crate::index::RowSource;

/// Time in which a former leader learns that it has been replaced.
const STEP_DOWN_TIME: Duration = Duration::from_secs(30);

const FOREIGN: &str = "the database has the history of another cluster or of a restored copy, which this one would overwrite; give one of them another 'schema' (see 'Recovery' in docs/guides/postgresql.md)";

/// The timelines of one partition.
pub struct Timelines {
    cluster: String,
    lineage: Arc<StoreLineage>,
    step_down_time: Duration,
    start: Cell<Start>,
    /// Whether the sink has been on the present timeline since the broker started.
    has_owned: Cell<bool>,
    owner: RefCell<OwnerWatch>,
}

/// What a leader knows about the start of its term. If the sink is beyond it, there is a newer
/// leader, or the data directory was replaced by an older copy, which begins no timeline.
#[derive(Clone, Copy)]
enum Start {
    Unknown,
    /// The end of the log.
    Entry(Index),
    /// The position of the index when it had read that far.
    At(Position),
    /// Since when the sink is known to be at a later position.
    Exceeded(Position, Instant),
    Checked,
}

impl Timelines {
    pub fn new(config: &BrokerConfig, lineage: Arc<StoreLineage>) -> Timelines {
        Timelines {
            cluster: config.cluster_name.clone(),
            lineage,
            step_down_time: match config.cluster.replication_factor {
                1 => Duration::ZERO,
                _ => STEP_DOWN_TIME,
            },
            start: Cell::new(Start::Unknown),
            has_owned: Cell::new(false),
            owner: RefCell::default(),
        }
    }

    /// Notes that this replica does not export.
    pub fn follow(&self) {
        self.start.set(Start::Unknown);
    }

    /// Whether the index has reached the start of this leader's term.
    pub fn has_begun(&self, source: &RowSource) -> std::io::Result<bool> {
        let end = match self.start.get() {
            Start::Unknown => source.log.appended_end()?,
            Start::Entry(end) => end,
            _ => return Ok(true),
        };
        let reached = source.shown.progress().filter(|(_, next)| *next >= end);
        let position = reached.map(|(index, _)| index.indexed());
        self.start
            .set(position.map_or(Start::Entry(end), Start::At));
        Ok(position.is_some())
    }

    /// Notes that this leader has tried to commit, so that a later position may be its own.
    pub fn written(&self, is_confirmed: bool) {
        if is_confirmed || matches!(self.start.get(), Start::At(_)) {
            self.start.set(Start::Checked);
        }
    }

    /// The id of the present timeline, unique to this cluster if possible.
    fn timeline(&self) -> Result<u64, String> {
        let id = self.lineage.current()?.id;
        let unique = self.lineage.identity.as_ref().and_then(|own| own.unique);
        Ok(unique.filter(|_| id == shared_timeline()).unwrap_or(id))
    }

    /// The relation through the latest of the sink's earlier timelines that this cluster knows.
    fn by_earlier(&self, checkpoint: &Checkpoint) -> Result<Relation, String> {
        for (id, until) in &checkpoint.earlier {
            let Ok(id) = u64::from_str_radix(id, 16) else {
                continue;
            };
            match self.lineage.relation(id, *until)? {
                Relation::Unrecorded => {}
                Relation::Ancestor if self.check_start(*until)? == Ancestry::Unknown => {
                    return Ok(Relation::Unknown);
                }
                Relation::Ancestor => return Ok(Relation::Branched(*until)),
                relation => return Ok(relation),
            }
        }
        Ok(Relation::Foreign)
    }

    fn check_start(&self, position: Position) -> Result<Ancestry, String> {
        let since = match self.start.get() {
            Start::At(start) if position > start => Instant::now(),
            Start::Exceeded(known, since) if known == position => since,
            _ => return Ok(Ancestry::Ancestor),
        };
        self.start.set(Start::Exceeded(position, since));
        if since.elapsed() >= self.step_down_time {
            return Ok(Ancestry::Unknown);
        }
        Err(format!(
            "the database is at position {}, ahead of this leader; waiting to see whether there is a newer leader",
            position.0
        ))
    }
}

impl History for Timelines {
    fn present(&self) -> Result<(String, String), String> {
        let timeline = self.timeline()?;
        Ok((self.cluster.clone(), format!("{timeline:016x}")))
    }

    fn check_owner(&self, timeline: &str, heartbeat: i64) -> Result<(), String> {
        let Ok(timeline) = u64::from_str_radix(timeline, 16) else {
            return Ok(());
        };
        let is_single = self
            .lineage
            .identity
            .as_ref()
            .is_some_and(|own| own.unique.is_some());
        let relation = self.lineage.relation(timeline, Position(0))?;
        if is_single && timeline == shared_timeline() || relation == Relation::Foreign {
            return Err(FOREIGN.to_owned());
        }
        if timeline != self.timeline()? && !self.has_owned.get() && self.lineage.may_be_copy()? {
            self.owner.borrow_mut().check(heartbeat, Instant::now())?;
        }
        if relation == Relation::Unrecorded && self.lineage.partition != DEPLOYMENT_PARTITION {
            return Err(format!(
                "waiting for partition 1; if it is refused, {FOREIGN}"
            ));
        }
        Ok(())
    }

    fn relate(&self, checkpoint: &Checkpoint) -> Result<Ancestry, String> {
        let position = checkpoint.position;
        let Ok(timeline) = u64::from_str_radix(&checkpoint.timeline, 16) else {
            return Ok(Ancestry::Unknown);
        };
        // On the shared timeline, only the position tells clusters of several brokers apart.
        if timeline == shared_timeline()
            && let Some(own) = &self.lineage.identity
            && (own.unique.is_some() || self.check_start(position)? == Ancestry::Unknown)
        {
            return Err(FOREIGN.to_owned());
        }
        if timeline == self.timeline()? {
            self.has_owned.set(true);
            return self.check_start(position);
        }
        let relation = match self.lineage.relation(timeline, position)? {
            Relation::Unrecorded if !self.has_owned.get() => self.by_earlier(checkpoint)?,
            // The store may have the timeline without its ancestors.
            Relation::Unknown if !self.has_owned.get() => match self.by_earlier(checkpoint)? {
                branched @ Relation::Branched(_) => branched,
                _ => Relation::Unknown,
            },
            relation => relation,
        };
        match relation {
            Relation::Ancestor => self.check_start(position),
            Relation::Branched(at) => Ok(Ancestry::Branch(at)),
            Relation::Foreign | Relation::Unrecorded => Err(FOREIGN.to_owned()),
            // Two running clusters must not take the database from each other in turn.
            Relation::Unknown if self.has_owned.get() => Err(FOREIGN.to_owned()),
            Relation::Unknown => Ok(Ancestry::Unknown),
            Relation::Superseded => Err(format!(
                "the database follows the later timeline {timeline:016x}, so this cluster must not write to it"
            )),
        }
    }
}
