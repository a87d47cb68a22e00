//! A cluster of the model: what it observes, and what its actions do.

use skep_explore::Violation;
use skep_ownership::{
    Action, Admission, Beginning, BranchMark, Comparison, Decision, Facts, ForkChange, Liveness,
    Log, Membership, PeerData, Permit, Place, Presence, Request, Restore, State, Tenure, Verdict,
};

use crate::bugs::{Bug, decide};
use crate::coverage;
use crate::view::View;
use crate::world::{STANDBY, Session, UNRECORDED, World, ensure};

/// What outlives a restart.
#[derive(Clone, Copy, Default, Hash)]
pub struct Volumes {
    /// A bit for each unit of work.
    pub work: u8,
    pub log: Option<u8>,
    /// The log in the cache of a second broker, while that is stale.
    pub stale_log: Option<u8>,
    /// A log that was begun with its brokers' tokens, or in their session.
    pub begun: Option<u8>,
    pub verdict: Option<Verdict>,
    pub has_diverged: bool,
    /// Whether that is due to a forced recovery, which has found no other work in the archive.
    pub has_all_work: bool,
    /// For a restore, the work that the operator knew of.
    pub restored: Option<u8>,
    pub is_fragment: bool,
    /// Whether it has another name than the owner.
    pub is_unrelated: bool,
    /// Whether it is an empty start that is neither reported nor accepted.
    pub is_unchecked: bool,
    /// Where it last had the session.
    pub site: Option<usize>,
    pub request: Option<Request>,
}

#[derive(Clone, Copy, Default, Hash)]
pub struct Cluster {
    pub volumes: Volumes,
    pub is_running: bool,
    pub permit: Permit,
    pub liveness: Liveness,
    pub tenure: Tenure,
    pub is_compared: bool,
    /// Whether it may have acknowledged work, which it archives later.
    pub has_served: bool,
    pub has_worked: bool,
    pub has_archived: bool,
}

/// A conditional write of the history that is on its way.
#[derive(Clone, Copy, Hash)]
pub struct Write {
    /// `None` once the sender has stopped.
    pub sender: Option<usize>,
    /// The cluster that has the sender's volumes.
    pub site: Option<usize>,
    log: Option<u8>,
    work: u8,
    /// The work that an operator knowingly leaves behind with it.
    pub forgoes: u8,
    beginning: Option<Beginning>,
    change: ForkChange,
}

impl World {
    /// The decision of a broker with this view of its cluster.
    pub fn decide(&self, at: usize, view: View) -> (Facts<u8>, Decision<u8>) {
        let mut facts = self.facts(at, view);
        view.restrict(&mut facts, self.session.holder.is_some());
        let decision = decide(self.bug, &mut facts);
        if self.is_wide {
            coverage::record(&facts, &decision);
        }
        (facts, decision)
    }

    fn facts(&self, at: usize, view: View) -> Facts<u8> {
        let (cluster, session) = (&self.clusters[at], &self.session);
        let own = &cluster.volumes;
        let log = if view == View::Stale {
            own.stale_log
        } else {
            own.log
        };
        Facts {
            session: skep_ownership::Session {
                log: session.log,
                membership: if session.holder == Some(at) {
                    Membership::Own
                } else {
                    Membership::Outside
                },
                exists: true,
                is_elsewhere: session.site != at,
                may_run: true,
                liveness: cluster.liveness,
                is_probed: false,
                intent: session.has_intent.then_some(0),
                former_intent: session.has_former_intent.then_some(0),
                is_published: session.log == log,
            },
            history: self.history.clone(),
            cluster: skep_ownership::Cluster {
                log,
                known_logs: own.log.into_iter().chain(own.begun).collect(),
                verdict: own.verdict,
                is_empty_start: own.is_unchecked,
                is_held: false,
                restore: own.restored.map(|known| match self.owed & !known {
                    0 => Restore::Informed,
                    _ => Restore::Outdated,
                }),
                peers: PeerData::Unknown,
                has_owners_name: !own.is_unrelated,
                is_new: true,
                is_smaller: own.is_fragment,
                is_pod: false,
                place: match own.site {
                    None => Place::Unknown,
                    Some(site) if site == at => Place::Same,
                    Some(_) => Place::Moved,
                },
                is_in_owners_place: self.owners_site == at,
                presence: Presence::Quorum,
                has_all_responses: true,
                awaits_brokers: false,
                has_leaders: true,
                comparison: match (own.has_diverged, cluster.is_compared) {
                    (true, _) if own.has_all_work && !self.finds_later_work(at) => {
                        Comparison::Recovered
                    }
                    (true, _) => Comparison::Diverged,
                    (false, true) => Comparison::Continuous,
                    (false, false) => Comparison::Pending,
                },
                tenure: cluster.tenure,
                request: match log {
                    Some(UNRECORDED) => Some(Request::Promotion),
                    _ => own.request,
                },
            },
        }
    }

    /// Remembers the verdict of a step.
    fn remember(&mut self, at: usize, verdict: Option<Verdict>) -> Result<(), Violation> {
        let (own, is_owners_site) = (self.clusters[at].volumes, self.owners_site == at);
        match verdict {
            Some(Verdict::Writer) => {
                let has_moved = own.site.is_some_and(|it| it != at);
                ensure(!has_moved || is_owners_site, "a move begins a timeline")?;
                self.clusters[at].volumes.site = Some(at);
            }
            Some(Verdict::Clone) if own.site == Some(at) && !is_owners_site => ensure(
                self.session.site == at
                    || self
                        .log(own.log)
                        .is_none_or(|it| !it.has_moved || it.mark.is_some()),
                "a clone beside its original is a fork",
            )?,
            _ => {}
        }
        self.clusters[at].volumes.verdict = verdict.or(own.verdict);
        Ok(())
    }

    /// The second comparison of a recovery.
    fn finds_later_work(&self, at: usize) -> bool {
        let own = &self.clusters[at].volumes;
        self.session.holder == Some(at)
            && self.session.has_intent
            && self.bug != Some(Bug::RecoveryComparedOnce)
            && self.archives[usize::from(own.log.unwrap_or(0))] & !own.work != 0
    }

    /// Takes one step. Returns whether it had an effect outside the permit.
    pub fn step(&mut self, at: usize, view: View) -> Result<bool, Violation> {
        let (facts, decision) = self.decide(at, view);
        view.check(&facts, &decision)?;
        self.remember(at, decision.verdict)?;
        let (log, cluster) = (facts.cluster.log, &mut self.clusters[at]);
        let own = &mut cluster.volumes;
        if view == View::Complete {
            cluster.permit = cluster.permit.after(&facts, decision.state);
            cluster.has_served |= cluster.permit.commands == Admission::Accept;
        }
        let mut write = Write {
            sender: Some(at),
            site: Some(at),
            log,
            work: own.work,
            forgoes: match (facts.cluster.request, log) {
                // After an empty start, a restore asks by a rule of its own.
                (None, None) => own.restored.unwrap_or(u8::MAX),
                (None, Some(_)) => 0,
                (Some(_), _) => u8::MAX,
            },
            beginning: None,
            change: ForkChange::Keep,
        };
        match decision.action {
            None if !matches!(view, View::Complete | View::Stale) => return Ok(false),
            None => {
                cluster.liveness = Liveness::Unknown;
                own.request
                    .take_if(|it| *it != Request::InPlace || decision.state == State::Owner);
                return Ok(false);
            }
            Some(Action::Pause | Action::Join) => return Ok(false),
            Some(Action::Adopt(_)) if view == View::Stale => own.stale_log = None,
            Some(Action::Adopt(new)) => {
                (own.stale_log, own.log, own.begun) = (own.log, Some(new), None);
                (own.has_diverged, own.has_all_work, cluster.is_compared) = (false, false, false);
            }
            Some(Action::Compare) => {
                let archive = log.and_then(|it| self.archives.get(usize::from(it)));
                own.has_diverged |= archive.is_some_and(|it| it & !own.work != 0);
                cluster.is_compared = true;
            }
            Some(Action::Diverge) => (own.has_diverged, own.has_all_work) = (true, false),
            Some(Action::Probe) => cluster.liveness = Liveness::Awaited,
            Some(Action::Acquire(log)) => self.acquire(at, log)?,
            Some(Action::Intend) => self.session.has_intent = true,
            Some(Action::Publish) => self.session.log = log,
            Some(Action::Contest) => {
                self.history.logs[usize::from(log.unwrap_or(0))].mark = Some(BranchMark::Open);
                self.next_revision();
            }
            Some(Action::Amend(change)) => self.writes.push(Write { change, ..write }),
            Some(Action::Begin(beginning, change)) => {
                (write.beginning, write.change) = (Some(beginning), change);
                self.writes.push(write);
            }
        }
        Ok(true)
    }

    fn acquire(&mut self, at: usize, log: Option<u8>) -> Result<(), Violation> {
        let Cluster {
            volumes, liveness, ..
        } = self.clusters[at];
        if volumes.request != Some(Request::Choose) && volumes.log != Some(UNRECORDED) {
            ensure(!volumes.is_unchecked, "an empty start is recorded first")?;
            ensure(
                !volumes.is_unrelated || volumes.log.is_some() || self.owners_site == at,
                "a foreign store stays",
            )?;
            let is_over = self.session.holder.is_none()
                || self
                    .log(self.session.log)
                    .is_some_and(|it| it.is_superseded);
            ensure(
                is_over || liveness == Liveness::Silent,
                "a running owner stays",
            )?;
            ensure(
                !volumes.verdict.is_some_and(Verdict::is_isolated),
                "a copy must be chosen",
            )?;
            ensure(
                !volumes.is_fragment || volumes.log.is_some(),
                "no second cluster",
            )?;
            let is_rejected = self
                .log(log)
                .is_some_and(|it| it.mark == Some(BranchMark::Rejected));
            ensure(
                !is_rejected || volumes.request.is_some() || self.owners_site == at,
                "a choice lasts",
            )?;
        }
        let has_former_intent = self.session.has_intent || self.session.has_former_intent;
        self.session = Session {
            holder: Some(at),
            site: at,
            log,
            has_intent: false,
            has_former_intent,
        };
        self.clusters[at].volumes.request = volumes.request.map(Request::once_acquired);
        self.answer();
        for other in &mut self.clusters {
            if other.tenure != Tenure::Never && log.is_some() && other.volumes.log == log {
                other.tenure = Tenure::Shared;
            }
        }
        (self.clusters[at].tenure, self.clusters[at].liveness) =
            (Tenure::Exclusive, Liveness::Unknown);
        Ok(())
    }

    /// An answer competes with the new session of a cluster whose probe has timed out.
    pub fn answer(&mut self) {
        for cluster in self
            .clusters
            .iter_mut()
            .filter(|it| it.liveness != Liveness::Unknown)
        {
            cluster.liveness = Liveness::Answered;
        }
    }

    /// Revisions are relative: 0 is the present one, and writes for earlier ones fail.
    pub fn next_revision(&mut self) {
        self.writes.clear();
        (self.session.has_intent, self.session.has_former_intent) = (false, false);
    }

    pub fn add_log(&mut self, work: u8) -> u8 {
        let id = self.archives.len() as u8;
        self.archives.push(work);
        self.history.logs.push(Log {
            id,
            mark: None,
            is_superseded: false,
            has_moved: false,
        });
        id
    }

    pub fn deliver(&mut self, write: Write) -> Result<(), Violation> {
        let other = self.session.holder.filter(|it| Some(*it) != write.sender);
        ensure(
            other.is_none_or(|it| self.clusters[it].permit.state != State::Owner),
            "no late write",
        )?;
        let log = match (write.beginning, write.log) {
            (Some(_), Some(UNRECORDED)) => {
                let log = self.supersede(write.work);
                self.clusters[STANDBY].volumes.log = log;
                if self.session.log == Some(UNRECORDED) {
                    self.session.log = log;
                }
                log
            }
            (Some(Beginning::Resume | Beginning::Move), Some(log)) => {
                ensure(
                    write
                        .sender
                        .is_none_or(|it| self.clusters[it].volumes.log == Some(log)),
                    "no return to an abandoned log",
                )?;
                ensure(
                    !self.history.logs[usize::from(log)].is_superseded,
                    "a promotion is final",
                )?;
                Some(log)
            }
            (Some(_), _) => Some(self.add_log(write.work)),
            (None, log) => log,
        };
        let is_move = write.beginning == Some(Beginning::Move);
        let keeps_mark = write.change == ForkChange::Keep && (is_move || write.beginning.is_none());
        for one in &mut self.history.logs {
            one.has_moved |= is_move && Some(one.id) == log;
            one.mark = match Some(one.id) == log {
                true => one.mark.filter(|_| keeps_mark),
                false => write
                    .change
                    .apply(one.mark, Some(one.id) == self.history.current),
            };
        }
        if let Some(beginning) = write.beginning {
            (self.history.current, self.owners_site) =
                (log, write.site.unwrap_or(self.owners_site));
            let finder = match beginning {
                Beginning::First => write.site,
                Beginning::Branch => write.sender,
                Beginning::Resume | Beginning::Move => None,
            };
            finder
                .into_iter()
                .for_each(|it| self.clusters[it].volumes.begun = log);
        }
        self.owed &= !write.forgoes;
        self.next_revision();
        Ok(())
    }
}
