//! The task that polls the other brokers, holds the replicas back, and rejoins.

use std::sync::Arc;
use std::time::Duration;

use skep_backup::RestoreError;
use skep_backup_service::store::Predecessor;
use skep_config::OnEmptyStart;
use skep_data_dir::ownership::Ownership;
use skep_data_dir::{Census, EmptyStart, Reset, RestoreMarker, Switch, record_fingerprint};
use skep_recovery::in_place::{ALL_TIMEOUT, places};
use skep_recovery::standby::sites::SUPERSEDED;
use skep_recovery::standby::{Adoption, adopt};
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, warn};

use super::quorum::groups;
use super::rejoin::Situation;
use super::report::{Content, Report, Reports};
use super::{ASK_TIMEOUT, Departure, Membership, UNSETTLED_INTERVAL};

/// Interval of the polls while all connected brokers vote. Losing a vote changes the topology.
const SETTLED_INTERVAL: Duration = Duration::from_secs(5);
/// How long a reason to rejoin must last: every running broker is dialled in that time.
const REJOIN_DELAY: Duration = Duration::from_millis(1_500);
/// How long an empty broker waits for restored ones to elect a leader.
const MISPLACED_DELAY: Duration = Duration::from_secs(10);

/// Every running broker dials its former peers within this time.
const DIAL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a broker that could serve alone waits for the layout of its peers.
const LAYOUT_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether a condition has held for some time.
#[derive(Default)]
struct Streak(Option<Instant>);

impl Streak {
    fn lasts(&mut self, holds: bool, time: Duration) -> bool {
        self.0 = holds.then(|| self.0.unwrap_or_else(Instant::now));
        self.0.is_some_and(|since| since.elapsed() >= time)
    }
}

impl Membership {
    /// Runs until it is dropped, or the broker has to stop.
    pub async fn run(self: Arc<Self>) {
        let watching = async { self.departure.send_replace(Some(self.watch().await)) };
        tokio::join!(
            self.check_empty_start(),
            self.log_wait(),
            self.confirm_files(),
            watching
        );
    }

    /// Until this has run, copied files count as a copy at every start.
    async fn confirm_files(&self) {
        if self.is_standby() {
            return;
        }
        let partitions = &self.router.local.partitions;
        let votes = |report: Report| partitions.iter().all(|one| report.votes_in(one.id.0));
        while !votes(self.report()) {
            sleep(UNSETTLED_INTERVAL).await;
        }
        if let Err(error) = record_fingerprint(&self.config.data.directory) {
            warn!(%error, "the fingerprint of the data directory could not be recorded");
        }
    }

    async fn watch(&self) -> Departure {
        let (mut replaced, mut misplaced) = (Streak::default(), Streak::default());
        let mut was_member = false;
        loop {
            let mut changed = std::pin::pin!(self.router.view.changed.notified());
            changed.as_mut().enable();
            was_member |= self.is_member();
            match self.retire(was_member) {
                Ok(true) => return Departure::Rejoin,
                Ok(false) => {}
                Err(error) => error!(%error, "this removed broker cannot set its data aside yet"),
            }
            self.poll().await;
            self.settle_empty_start();
            self.find_diverged_data();
            let is_held = self.hold().is_some() && self.is_member();
            let model = self
                .situation(self.full_report())
                .model()
                .filter(|it| self.can_adopt(it));
            let reason = self.misplacement().filter(|_| model.is_none());
            if misplaced.lasts(reason.is_some(), MISPLACED_DELAY) {
                return Departure::Misplaced(reason.unwrap_or_default());
            }
            if replaced.lasts(model.is_some(), REJOIN_DELAY)
                && let Some(model) = model
            {
                match self.rejoin(model).await {
                    Ok(true) => return Departure::Rejoin,
                    Ok(false) => {}
                    Err(error) => error!(%error, "this broker cannot rejoin its cluster yet"),
                }
                replaced = Streak::default();
            }
            sleep(UNSETTLED_INTERVAL).await;
            if !is_held && self.is_settled() {
                let _ = timeout(SETTLED_INTERVAL, changed).await;
            }
        }
    }

    /// Whether this broker has been removed, and must restart as a spare one. Data that it still has
    /// may be the only copy of work that a forced removal has lost, so it is set aside.
    fn retire(&self, was_member: bool) -> Result<bool, RestoreError> {
        let ownership = self
            .router
            .local
            .role
            .ownership()
            .filter(|_| !self.is_member());
        let has_data = ownership.is_some_and(|it| it.has_replicas());
        if has_data {
            warn!("this broker was removed from its cluster, and sets its data aside");
            places(&self.config).begin_empty(Reset {
                marker: self.marker.clone().map(without_partitions),
                owner: Some(Ownership::of_empty_replica(&self.config)),
                store_owner: places(&self.config).store_owner(),
                has_diverged: false,
            })?;
        }
        Ok(has_data || was_member && ownership.is_some())
    }

    /// Whether the replicas can rely on the layout in effect. A replica that needs no other one
    /// could otherwise serve from a volume that is empty, or older than a change.
    pub fn knows_layout(&self) -> bool {
        let (cluster, nodes) = (&self.config.cluster, &self.router.nodes);
        let layout = cluster.layout();
        let has_peers =
            layout.size() > 1 || cluster.internal.iter().any(|it| !it.contacts.is_empty());
        let is_sole_voter = layout
            .placement
            .values()
            .any(|it| *it == [self.config.node_id]);
        // The contact points of a cluster that began with this broker may name no other.
        let is_empty = self.marker.is_none()
            && self
                .router
                .local
                .role
                .ownership()
                .is_some_and(|it| it.led().is_empty());
        // However slow they are, they may have its data.
        let would_found = is_empty && layout.size() == 1;
        let is_unchecked = self.empty_start() == EmptyStart::Unchecked
            && self.predecessor() == Predecessor::Pending;
        let patience = if is_unchecked {
            LAYOUT_TIMEOUT
        } else {
            DIAL_TIMEOUT
        };
        let may_be_dialled = would_found && self.started.elapsed() < patience;
        !(has_peers && is_sole_voter)
            || self.started.elapsed() >= LAYOUT_TIMEOUT && !would_found
            || !(may_be_dialled || would_found && self.lacks_required_contact())
                && nodes.has_tried_contacts()
                && nodes.layouts.is_current(&layout)
    }

    /// Without a store, only the contact points can tell an empty start from a first one.
    fn lacks_required_contact(&self) -> bool {
        let mut others = self.router.nodes.contacted();
        others.remove(&self.router.own);
        let mut internal = self.config.cluster.internal.iter();
        self.config.backup.on_empty_start == OnEmptyStart::Wait
            && self.host.store().is_none()
            // One of the contact points may be this broker.
            && internal.any(|it| it.contacts.len() > others.len() + 1)
    }

    /// Reports an empty broker that keeps waiting for the layout.
    pub(super) fn slow_contacts(&self) -> Option<String> {
        let text = "This broker has no data, and a contact point does not respond. It starts no cluster of its own, because that broker may have its data. Check that broker, or remove it from zeebe.broker.cluster.initialContactPoints";
        (self.started.elapsed() >= LAYOUT_TIMEOUT && !self.knows_layout()).then(|| text.to_owned())
    }

    fn is_settled(&self) -> bool {
        let reports = self.reports();
        let votes = |broker, id| {
            reports
                .get(&broker)
                .is_none_or(|it: &Report| it.is_standby || it.votes_in(id))
        };
        let is_alone = self.state().strangers().next().is_none();
        is_alone
            && reports.len() > self.connected().len()
            && groups(&self.config)
                .all(|group| group.brokers.iter().all(|one| votes(*one, group.id)))
    }

    /// Whether a replica that has had a leader is on the disk, but not open yet. A sole voter waits
    /// for its peers' layout first, and reports no content meanwhile.
    fn has_unopened_work(&self) -> bool {
        let Some(ownership) = self.router.local.role.ownership() else {
            return false;
        };
        let led = ownership.led();
        self.router.local.partitions.iter().any(|one| {
            one.raft.get().is_none() && ownership.has_begun(one.id.0) && led.contains(&one.id.0)
        })
    }

    fn situation(&self, mut own: Report) -> Situation<'_> {
        if self.has_unopened_work() {
            own.content = Content::Used;
        }
        let mut situation = Situation {
            config: &self.config,
            own,
            peers: self.peers(),
            strangers: Default::default(),
        };
        for (broker, stranger) in self.state().strangers() {
            let group: &mut Reports = situation.strangers.entry(stranger.incarnation).or_default();
            group.extend(stranger.report.clone().map(|report| (broker, report)));
        }
        // Nothing lifts this fence, and without data there is no work to save first. The broker
        // may have been removed long before its former cluster was superseded.
        if situation.is_empty() && self.router.local.fence.get() >= SUPERSEDED {
            situation.own.is_changing = self.is_leaving() || self.has_promised();
        }
        situation
    }

    /// Whether this standby broker should be a replica of the primary that its peers run.
    pub fn is_beside_primary(&self) -> bool {
        self.situation(self.report()).model().is_some()
    }

    fn can_adopt(&self, model: &Report) -> bool {
        // Data of another node id or shape is a mistake in the configuration.
        let is_own_data = self.is_standby() || self.router.local.role.ownership().is_some();
        let log = model.store_owner.as_ref().map(|owner| owner.key.as_str());
        is_own_data
            && match model.is_standby {
                true => self.config.backup.continuous.is_some(),
                false => self.host.may_join(log),
            }
    }

    /// Why this empty broker must not start a cluster.
    fn misplacement(&self) -> Option<String> {
        let reason = self
            .state()
            .strangers()
            .find(|(_, it)| it.incarnation != [0; 16])?
            .1
            .reason
            .clone();
        (!self.is_standby() && self.marker.is_none() && self.situation(self.report()).is_empty()).then(|| format!(
            "this broker has no data and was not restored, and {reason}. Brokers without data would start an empty cluster beside the restored one"
        ))
    }

    /// Why the replicas must not start yet. The backup store is read-only meanwhile.
    pub fn hold(&self) -> Option<String> {
        let promise = self.state().promise.clone();
        let promise =
            promise.filter(|it| self.has_promised() && self.is_committed(it) != Some(false));
        let reason = match promise {
            Some(Switch { id, .. }) => Some(format!(
                "This broker has promised to take part in the restore {id}, and waits for the others to tell its outcome. Start them"
            )),
            None => {
                self.state().promise = None;
                let undecided = || {
                    self.empty_start_problem()
                        .filter(|_| self.awaits_decision())
                };
                let spare = (!self.is_member()).then(|| "This broker is not a member".to_owned());
                self.misplacement().or_else(undecided).or(spare)
            }
        };
        if let Some(store) = self.host.store() {
            store.set_read_only(reason.is_some());
        }
        reason
    }

    /// Waits until the replicas may start.
    pub async fn released(&self) {
        while self.hold().is_some() {
            sleep(UNSETTLED_INTERVAL).await;
        }
    }

    fn is_committed(&self, switch: &Switch) -> Option<bool> {
        let mut census = Census {
            decided: self.router.nodes.has_refused(switch.incarnation.0),
            undecided: self.connected().into_iter().collect(),
        };
        let state = self.state();
        let others = state
            .strangers()
            .filter(|(_, it)| it.incarnation != switch.incarnation.0);
        census.undecided.extend(others.map(|(broker, _)| broker));
        census.verdict(
            self.config.cluster.size(),
            switch.decided_by,
            self.started.elapsed() >= ALL_TIMEOUT,
        )
    }

    /// Records that the next start adopts the role and incarnation of `model`, unless this
    /// broker's data is the more recent.
    async fn rejoin(&self, model: Report) -> Result<bool, RestoreError> {
        let own = self.report();
        let has_work =
            (own.content == Content::Used || self.has_unopened_work()) && !own.is_standby;
        let is_decided = own.has_diverged || model.is_recovering;
        if let Some(store) = self.host.store().filter(|_| has_work && !is_decided) {
            // A majority of old snapshots does not own the store.
            let owner = timeout(ASK_TIMEOUT, store.unproven_owner()).await;
            if !matches!(owner, Ok(Ok(Some(_)))) {
                return Ok(false);
            }
        }
        warn!(content = ?own.content, as_standby = model.is_standby, "the other brokers have other data; this one rejoins them as an empty replica");
        match model.is_standby {
            true => adopt(&self.config, Adoption::default())?,
            false => places(&self.config).begin_empty(Reset {
                marker: model.marker.map(without_partitions),
                owner: Some(Ownership::of_empty_replica(&self.config)),
                store_owner: model.store_owner,
                has_diverged: has_work,
            })?,
        }
        Ok(true)
    }
}

fn without_partitions(marker: RestoreMarker) -> RestoreMarker {
    RestoreMarker {
        partitions: Vec::new(),
        // The cluster tells its present one.
        layout: None,
        ..marker
    }
}
