//! The events and the invariants of the model.

use skep_explore::{Model, Violation};
use skep_ownership::{
    Access, Admission, BranchMark, History, Liveness, Log, Request, State, Tenure, Verdict,
};

use crate::bugs::Bug;
use crate::cluster::{Cluster, Volumes, Write};
use crate::coverage;
use crate::view::{PARTIAL_VIEWS, View};

const PRODUCTION: usize = 0;
pub const COPY: usize = 1;
pub const STANDBY: usize = 2;
/// The log of a promoted standby until the history has it.
pub const UNRECORDED: u8 = u8::MAX;
/// More rounds than any cluster needs without further incidents.
const ROUNDS_MAX: usize = 60;

#[derive(Clone, Copy, Default, Hash)]
pub struct Session {
    /// `None` once its members have stopped, which only a probe can find out.
    pub holder: Option<usize>,
    pub site: usize,
    pub log: Option<u8>,
    pub has_intent: bool,
    pub has_former_intent: bool,
}

#[derive(Clone, Hash)]
pub struct World {
    pub bug: Option<Bug>,
    /// Whether it has partial views, outages, unrelated clusters and unrecorded promotions. They
    /// multiply the states, and only then is the coverage recorded.
    pub is_wide: bool,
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
    Unrelated,
}

#[derive(Clone, Copy, Debug)]
pub enum Event {
    Step(usize, View),
    /// An empty start is reported or accepted.
    Check(usize),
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
    /// A promotion that the history does not record, because the standby was using a copy of it.
    PromoteElsewhere,
    /// A request to the store fails.
    Outage(usize),
}

pub fn ensure(holds: bool, violation: Violation) -> Result<(), Violation> {
    holds.then_some(()).ok_or(violation)
}

impl World {
    /// Production owns the store, and has archived one unit of work since a snapshot of its volumes.
    pub fn new(incidents: u8, bug: Option<Bug>) -> World {
        let mut world = World {
            bug,
            is_wide: false,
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
                site: Some(PRODUCTION),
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

    pub fn wide(incidents: u8, bug: Option<Bug>) -> World {
        World {
            is_wide: true,
            ..World::new(incidents, bug)
        }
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
        let (log, site) = (Some(0), Some(PRODUCTION));
        let empty = Volumes::default();
        match content {
            Content::Clone => Volumes {
                request: None,
                ..self.clusters[PRODUCTION].volumes
            },
            Content::Snapshot => Volumes { log, site, ..empty },
            Content::Restore => Volumes {
                work: self.current_work(),
                restored: Some(self.owed),
                ..empty
            },
            Content::Undo => Volumes {
                log,
                site,
                work: self.archives[0],
                request: Some(Request::InPlace),
                ..empty
            },
            Content::Empty => Volumes {
                is_unchecked: true,
                verdict: Some(Verdict::New),
                ..empty
            },
            Content::Unrelated => Volumes {
                is_unrelated: true,
                ..empty
            },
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

    /// Adds the log of a promoted standby.
    pub fn supersede(&mut self, work: u8) -> Option<u8> {
        self.history.logs[usize::from(self.history.current.unwrap_or(0))].is_superseded = true;
        Some(self.add_log(work))
    }

    fn promote(&mut self) {
        let work = self.current_work();
        let log = self.supersede(work);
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

    fn promote_elsewhere(&mut self) {
        let volumes = Volumes {
            log: Some(UNRECORDED),
            work: self.current_work(),
            ..Volumes::default()
        };
        self.install(STANDBY, volumes);
    }

    fn fail(&mut self, at: usize) -> Result<(), Violation> {
        let cluster = &mut self.clusters[at];
        let was_refused = cluster.permit.commands == Admission::Refuse;
        cluster.permit = cluster.permit.after_failure(true);
        coverage::record_state(cluster.permit.state);
        let is_refused = cluster.permit.commands == Admission::Refuse;
        cluster.has_served |= !is_refused;
        ensure(
            is_refused == was_refused,
            "an outage changes no restriction",
        )
    }

    /// The partial views in which a broker would do something else than with the complete one.
    fn other_steps(&self, at: usize) -> impl Iterator<Item = Event> {
        let complete = self.decide(at, View::Complete).1;
        let differs = move |view: &View| {
            let (facts, decision) = self.decide(at, *view);
            let has_effect = decision.action.is_some() || decision.verdict != complete.verdict;
            has_effect && decision != complete || view.check(&facts, &decision).is_err()
        };
        let views = PARTIAL_VIEWS.into_iter().filter(differs);
        views.map(move |view| Event::Step(at, view))
    }

    /// Archives a unit of work, as the guard of the store would allow it now.
    fn work(&mut self, at: usize) -> Result<(), Violation> {
        let view = match self.clusters[at].volumes.stale_log {
            Some(_) => View::Stale,
            None => View::Complete,
        };
        let (facts, decision) = self.decide(at, view);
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
                self.clusters[at].volumes.is_unchecked = false;
                is_busy |= self.step(at, View::Complete)?;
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
            let is_foreign = permit.state == State::Foreign
                && volumes.log.is_none()
                && volumes.restored.is_none();
            ensure(
                permit.state == State::Owner || permit.commands == Admission::Refuse || is_foreign,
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
                (is_free, Event::Step(at, View::Complete)),
                (cluster.volumes.is_unchecked, Event::Check(at)),
                (
                    is_free && cluster.volumes.stale_log.is_some(),
                    Event::Step(at, View::Stale),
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
                (is_free && has_incident && self.is_wide, Event::Outage(at)),
            ];
            events.extend(
                (is_free && self.is_wide)
                    .then(|| self.other_steps(at))
                    .into_iter()
                    .flatten(),
            );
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
            if !self.is_used[STANDBY] {
                events.push(Event::Promote);
                events.extend(self.is_wide.then_some(Event::PromoteElsewhere));
            }
            events.extend(self.is_wide.then_some(Event::Install(COPY, Unrelated)));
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
                    | Event::PromoteElsewhere
                    | Event::Outage(_)
            ),
        });
        match event {
            Event::Step(at, view) => _ = self.step(at, view)?,
            Event::Check(at) => self.clusters[at].volumes.is_unchecked = false,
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
            Event::PromoteElsewhere => self.promote_elsewhere(),
            Event::Outage(at) => self.fail(at)?,
        }
        Ok(())
    }

    fn check(&self) -> Result<(), Violation> {
        let owners = self
            .running()
            .filter(|at| self.decide(*at, View::Complete).1.state == State::Owner);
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
