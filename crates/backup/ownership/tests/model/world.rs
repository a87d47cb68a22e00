//! The events and the invariants of the model.

use skep_explore::{Model, Violation};
use skep_ownership::{
    Access, Admission, BranchMark, History, Liveness, Log, Request, State, Tenure,
};

use crate::bugs::Bug;
use crate::cluster::{Cluster, Volumes, Write};

const PRODUCTION: usize = 0;
pub const COPY: usize = 1;
const STANDBY: usize = 2;
/// More rounds than any cluster needs without further incidents.
const ROUNDS_MAX: usize = 60;

#[derive(Clone, Copy, Default, Hash)]
pub struct Session {
    /// `None` once its members have stopped, which only a probe can find out.
    pub holder: Option<usize>,
    pub log: Option<u8>,
    pub has_intent: bool,
    pub has_former_intent: bool,
}

#[derive(Clone, Hash)]
pub struct World {
    pub bug: Option<Bug>,
    /// How many more may happen.
    incidents: u8,
    pub clusters: [Cluster; 3],
    pub session: Session,
    pub history: History<u8>,
    pub owners_site: usize,
    /// The work in the archive of each log.
    pub archives: Vec<u8>,
    pub writes: Vec<Write>,
    /// The work that was archived since an operator last left other work behind.
    pub owed: u8,
    units: u8,
    is_used: [bool; 3],
}

/// What a site's volumes are replaced with.
#[derive(Clone, Copy, Debug)]
pub enum Content {
    Clone,
    Snapshot,
    Restore,
    Undo,
    Empty,
    Fragment,
}

#[derive(Clone, Copy, Debug)]
pub enum Event {
    Step(usize),
    StaleStep(usize),
    Work(usize),
    Start(usize),
    Answer,
    Deliver(usize),
    /// An incident if the members run.
    Timeout(usize),
    // The rest are incidents.
    Kill(usize),
    Install(usize, Content),
    Choose(usize),
    /// `skep cluster recover` at production, which forces a new cluster record.
    Recover,
    Promote,
}

pub fn ensure(holds: bool, violation: Violation) -> Result<(), Violation> {
    holds.then_some(()).ok_or(violation)
}

impl World {
    /// Production owns the store, and has archived one unit of work since a snapshot of its volumes.
    pub fn new(incidents: u8, bug: Option<Bug>) -> World {
        let mut world = World {
            bug,
            incidents,
            clusters: Default::default(),
            session: Session {
                holder: Some(PRODUCTION),
                log: Some(0),
                ..Session::default()
            },
            history: History {
                revision: 0,
                logs: Vec::new(),
                current: Some(0),
            },
            owners_site: PRODUCTION,
            archives: Vec::new(),
            writes: Vec::new(),
            owed: 1,
            units: 1,
            is_used: [true, false, false],
        };
        world.clusters[PRODUCTION] = Cluster {
            volumes: Volumes {
                work: 1,
                log: Some(world.add_log(1)),
                ..Volumes::default()
            },
            is_running: true,
            tenure: Tenure::Exclusive,
            has_archived: true,
            ..Cluster::default()
        };
        assert_eq!(world.settle(), Ok(()));
        world
    }

    pub fn log(&self, id: Option<u8>) -> Option<&Log<u8>> {
        self.history.logs.get(usize::from(id?))
    }

    fn running(&self) -> impl Iterator<Item = usize> + use<> {
        let running = self.clusters.map(|it| it.is_running);
        (0..3).filter(move |at| running[*at])
    }

    fn current_work(&self) -> u8 {
        self.archives[usize::from(self.history.current.unwrap_or(0))]
    }

    /// The holder, unless it has learnt that it is superseded.
    fn responder(&self) -> Option<usize> {
        self.session
            .holder
            .filter(|it| self.clusters[*it].permit.state != State::Superseded)
    }

    fn kill(&mut self, at: usize) {
        let Cluster {
            mut volumes,
            has_worked,
            has_served,
            ..
        } = self.clusters[at];
        volumes.request.take_if(|it| *it != Request::InPlace);
        volumes.begun.take_if(|_| volumes.log.is_some());
        self.clusters[at] = Cluster {
            volumes,
            has_worked,
            has_served,
            ..Cluster::default()
        };
        self.session.holder.take_if(|it| *it == at);
        self.writes
            .iter_mut()
            .for_each(|write| _ = write.sender.take_if(|it| *it == at));
    }

    fn install(&mut self, at: usize, volumes: Volumes) {
        self.kill(at);
        self.writes
            .iter_mut()
            .for_each(|write| _ = write.site.take_if(|it| *it == at));
        self.clusters[at] = Cluster {
            volumes,
            is_running: true,
            ..Cluster::default()
        };
        self.is_used[at] = true;
    }

    fn volumes(&self, content: Content) -> Volumes {
        let (empty, log) = (Volumes::default(), Some(0));
        match content {
            Content::Clone => Volumes {
                request: None,
                ..self.clusters[PRODUCTION].volumes
            },
            Content::Snapshot => Volumes { log, ..empty },
            Content::Restore => Volumes {
                work: self.current_work(),
                restored: Some(self.owed),
                ..empty
            },
            Content::Undo => Volumes {
                log,
                work: self.archives[0],
                request: Some(Request::InPlace),
                ..empty
            },
            Content::Empty => empty,
            Content::Fragment => Volumes {
                is_fragment: true,
                ..empty
            },
        }
    }

    fn recover(&mut self) {
        let own = &mut self.clusters[PRODUCTION].volumes;
        own.has_diverged = true;
        own.has_all_work = self.archives[usize::from(own.log.unwrap_or(0))] & !own.work == 0;
    }

    fn promote(&mut self) {
        let work = self.current_work();
        self.history.logs[usize::from(self.history.current.unwrap_or(0))].is_superseded = true;
        let log = Some(self.add_log(work));
        (self.history.current, self.owners_site) = (log, STANDBY);
        self.next_revision();
        self.install(
            STANDBY,
            Volumes {
                log,
                work,
                ..Volumes::default()
            },
        );
    }

    /// Archives a unit of work, as the guard of the store would allow it now.
    fn work(&mut self, at: usize) -> Result<(), Violation> {
        let is_stale = self.clusters[at].volumes.stale_log.is_some();
        let (facts, decision) = self.decide(at, is_stale);
        let permit = self.clusters[at].permit.after(&facts, decision.state);
        let Some(log) = self
            .log(facts.cluster.log)
            .filter(|_| decision.action.is_none() && permit.allows(Access::Archive))
            .cloned()
        else {
            return Ok(());
        };
        let (cluster, archive) = (
            &mut self.clusters[at],
            &mut self.archives[usize::from(log.id)],
        );
        // A known issue: after a restart, a superseded cluster cannot tell whether it is a clone.
        if log.is_superseded && cluster.tenure == Tenure::Never {
            return Ok(());
        }
        let continues = *archive & !cluster.volumes.work == 0;
        // The archiver compares the logs again before its first segment.
        if !std::mem::replace(&mut cluster.has_archived, true)
            && !continues
            && self.bug != Some(Bug::NoComparison)
        {
            cluster.volumes.has_diverged = true;
            return Ok(());
        }
        ensure(continues, "one writer of an archive")?;
        let unit = 1 << self.units;
        (cluster.volumes.work, cluster.has_worked) = (cluster.volumes.work | unit, true);
        (*archive, self.units) = (cluster.volumes.work, self.units + 1);
        if !log.is_superseded && log.mark != Some(BranchMark::Rejected) {
            self.owed |= unit;
            // A restore that is being recorded cannot know of it. The branch is contested again.
            for write in self.writes.iter_mut().filter(|_| log.mark.is_some()) {
                write.forgoes |= unit;
            }
        }
        Ok(())
    }

    /// Runs without incidents until nothing changes. This finds cycles, which reachability does not.
    fn settle(&mut self) -> Result<(), Violation> {
        for _ in 0..ROUNDS_MAX {
            let mut is_busy = false;
            for at in self.running() {
                if let Some(write) = self.writes.first() {
                    self.deliver(*write)?;
                }
                match (self.clusters[at].liveness, self.responder()) {
                    (Liveness::Awaited, Some(_)) => self.answer(),
                    (Liveness::Awaited, None) => self.clusters[at].liveness = Liveness::Silent,
                    _ => {}
                }
                is_busy |= self.step(at, false)?;
            }
            if !is_busy {
                return Ok(());
            }
        }
        Err("it settles")
    }

    /// In the end, each cluster owns the store, or refuses commands and names a way out that works.
    fn check_outcome(mut self) -> Result<(), Violation> {
        self.settle()?;
        for at in self.running() {
            let Cluster {
                permit, volumes, ..
            } = self.clusters[at];
            ensure(
                permit.state == State::Owner || permit.commands == Admission::Refuse,
                "served work is archived",
            )?;
            // Beside its running cluster, a fragment is told to rejoin.
            if permit.state.needs_choice()
                && (permit.state != State::Incomplete || self.responder().is_none())
            {
                ensure(
                    self.is_used != [true, false, false]
                        || volumes.is_fragment
                        || permit.state == State::Rejected,
                    "a recovery needs no operator",
                )?;
                let mut chosen = self.clone();
                chosen.clusters[at].volumes.request = Some(Request::Choose);
                chosen.settle()?;
                let is_decided = chosen
                    .history
                    .logs
                    .iter()
                    .all(|it| it.mark != Some(BranchMark::Open));
                ensure(
                    is_decided && chosen.clusters[at].permit.state == State::Owner,
                    "the advice helps",
                )?;
            }
        }
        Ok(())
    }
}

impl Model for World {
    type Event = Event;

    fn events(&self) -> Vec<Event> {
        let (mut events, has_incident) = (
            Vec::from_iter((0..self.writes.len()).map(Event::Deliver)),
            self.incidents > 0,
        );
        for (at, cluster) in self
            .clusters
            .iter()
            .enumerate()
            .filter(|(at, _)| self.is_used[*at])
        {
            let is_free = cluster.is_running && self.writes.iter().all(|it| it.sender != Some(at));
            let (is_probing, can_answer) = (
                cluster.liveness == Liveness::Awaited,
                self.responder().is_some(),
            );
            let possible = [
                (!cluster.is_running, Event::Start(at)),
                (is_free, Event::Step(at)),
                (
                    is_free && cluster.volumes.stale_log.is_some(),
                    Event::StaleStep(at),
                ),
                (
                    is_free && cluster.has_served && !cluster.has_worked,
                    Event::Work(at),
                ),
                (
                    cluster.liveness != Liveness::Unknown && can_answer,
                    Event::Answer,
                ),
                (
                    is_probing && (has_incident || !can_answer),
                    Event::Timeout(at),
                ),
                (cluster.is_running && has_incident, Event::Kill(at)),
                (is_free && has_incident, Event::Choose(at)),
            ];
            events.extend(
                possible
                    .into_iter()
                    .filter_map(|(is, event)| is.then_some(event)),
            );
        }
        if has_incident {
            use Content::*;
            let undo = self.clusters[PRODUCTION].volumes.restored.map(|_| Undo);
            events.extend(
                [Snapshot, Restore, Empty]
                    .into_iter()
                    .chain(undo)
                    .map(|it| Event::Install(PRODUCTION, it)),
            );
            events.extend([Clone, Restore, Fragment].map(|it| Event::Install(COPY, it)));
            let production = &self.clusters[PRODUCTION];
            events.extend(
                (production.is_running
                    && production.volumes.log.is_some()
                    && !production.volumes.has_diverged)
                    .then_some(Event::Recover),
            );
            events.extend((!self.is_used[STANDBY]).then_some(Event::Promote));
        }
        events
    }

    fn apply(&mut self, event: Event) -> Result<(), Violation> {
        self.incidents -= u8::from(match event {
            Event::Timeout(_) => self.responder().is_some(),
            _ => matches!(
                event,
                Event::Kill(_)
                    | Event::Install(..)
                    | Event::Choose(_)
                    | Event::Recover
                    | Event::Promote
            ),
        });
        match event {
            Event::Step(at) => _ = self.step(at, false)?,
            Event::StaleStep(at) => _ = self.step(at, true)?,
            Event::Work(at) => self.work(at)?,
            Event::Start(at) => self.clusters[at].is_running = true,
            Event::Answer => self.answer(),
            Event::Deliver(at) => self.deliver(self.writes[at])?,
            Event::Timeout(at) => self.clusters[at].liveness = Liveness::Silent,
            Event::Kill(at) => self.kill(at),
            Event::Install(at, content) => self.install(at, self.volumes(content)),
            Event::Choose(at) => self.clusters[at].volumes.request = Some(Request::Choose),
            Event::Recover => self.recover(),
            Event::Promote => self.promote(),
        }
        Ok(())
    }

    fn check(&self) -> Result<(), Violation> {
        let owners = self
            .running()
            .filter(|at| self.decide(*at, false).1.state == State::Owner);
        ensure(owners.count() <= 1, "one owner")?;
        let open = self
            .history
            .logs
            .iter()
            .filter(|it| it.mark == Some(BranchMark::Open));
        let offered = open.fold(self.current_work(), |all, it| {
            all | self.archives[usize::from(it.id)]
        });
        ensure(self.owed & !offered == 0, "no silent choice")?;
        self.clone().check_outcome()
    }
}
