//! Compares the history and the audit log with the ledger.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::ledger::{Orders, Receipt};
use crate::operations::Operation;
use crate::site::{Site, instance_key};
use crate::violation::{Check, ensure};
use crate::world::World;

/// What the searches of a site give, by the keys of process instances.
struct Rows {
    ended: Vec<u64>,
    /// One for each audit entry of a creation.
    audited: Vec<u64>,
    /// Those of them that are marked as abandoned work.
    abandoned: Vec<u64>,
}

impl Site {
    /// The items that a search finds. An answer that admits a gap is an error.
    pub fn items(&self, entity: &str, filter: &Value) -> Check<Vec<Value>> {
        let query = json!({"filter": filter, "page": {"limit": 10_000}});
        let page = self.rest().post(&format!("/v2/{entity}/search"), &query)?;
        ensure!(
            page["isHistoryIncomplete"] != true,
            "history",
            "the {entity} stay incomplete"
        );
        Ok(page["items"].as_array().cloned().unwrap_or_default())
    }

    fn rows(&self) -> Check<Rows> {
        let creations = json!({"operationType": "CREATE", "entityType": "PROCESS_INSTANCE", "result": "SUCCESS"});
        let ended = self.items("process-instances", &json!({"state": "COMPLETED"}))?;
        let entries = self.items("audit-logs", &creations)?;
        let marked = entries
            .iter()
            .filter(|it| !it["abandonedTimeline"].is_null());
        Ok(Rows {
            ended: ended.iter().map(instance_key).collect::<Check<_>>()?,
            audited: entries.iter().map(instance_key).collect::<Check<_>>()?,
            abandoned: marked.map(instance_key).collect::<Check<_>>()?,
        })
    }

    /// Runs an instance that ends at once, and so exists only in the history.
    pub fn issue_receipt(&self, text: &str) -> Check<u64> {
        let request = json!({"processDefinitionId": "receipt", "variables": {"text": text}});
        instance_key(&self.rest().post("/v2/process-instances", &request)?)
    }
}

impl World {
    /// Whether the operator's settings, or the loss of every copy, can cost history.
    pub const fn may_lack_history(&self) -> bool {
        let (settings, faults) = (&self.primary.settings, &self.faults);
        let lacks_archive =
            !settings.continuous || faults.damage || faults.history_damage || faults.mixed;
        !settings.index_backup
            || faults.index_damage
            || faults.has_discarded
            || faults.local_index && lacks_archive
    }

    /// Notes what a restore has dropped of the orders that the store had before it.
    pub fn note_abandoned(&mut self, operation: Operation, stored: &Orders) {
        use Operation::{Restore, RestoreInPlace, Undo};
        let (faults, present) = (&self.faults, &self.primary.orders);
        let may_be_gone = self.may_lack_history()
            || self.incident.may_lose
            || self.primary.settings.holds_level
            || faults.damage
            || faults.history_damage
            || faults.mixed;
        let abandoned = &mut self.ledger.abandoned;
        if matches!(operation, Restore { .. } | RestoreInPlace(_) | Undo) {
            abandoned.extend(stored);
        }
        abandoned.retain(|number| !may_be_gone && !present.contains(number));
    }

    /// The primary gets all its history, and no backup is complete without an index.
    pub fn check_history(&mut self) -> Check {
        self.attend(|world| {
            let rows = world.primary.rows()?;
            world.compare(&rows)
        })?;
        for backup in self.recorded()?.backups {
            let has_index = !backup.details.iter().any(|it| it.omits_index());
            ensure!(
                has_index || !self.primary.settings.index_backup,
                "history",
                "backup {} has no index",
                backup.backup_id
            );
        }
        Ok(())
    }

    /// A search may fail or admit a gap, but not conceal one.
    pub fn check_no_silent_gap(&mut self) -> Check {
        match self.primary.rows() {
            Ok(rows) => self.compare(&rows),
            Err(_) => Ok(()),
        }
    }

    fn compare(&mut self, rows: &Rows) -> Check {
        if self.may_lack_history() && self.primary.reports("HISTORY_LOST") {
            self.ledger.excused = self.ledger.sent;
        }
        let (ledger, orders) = (&self.ledger, &self.primary.orders);
        let count = |keys: &[u64], key: u64| keys.iter().filter(|it| **it == key).count();
        let is_due = |order: &u32| *order > ledger.excused && orders.contains(order);
        let due = ledger.receipts.iter().filter(|it| is_due(&it.next));
        let due = BTreeSet::from_iter(due.map(|it| it.key));
        let missing = Vec::from_iter(due.iter().filter(|key| count(&rows.ended, **key) != 1));
        ensure!(
            missing.is_empty(),
            "history",
            "the ended instances {missing:?} are not found once"
        );
        let is_abandoned = |it: &&Receipt| it.previous.is_some_and(|it| !orders.contains(&it));
        let mut abandoned = ledger.receipts.iter().filter(is_abandoned);
        let revived = abandoned.find(|it| rows.ended.contains(&it.key));
        ensure!(
            revived.is_none(),
            "history",
            "{revived:?} is abandoned work"
        );
        let created = orders.iter().filter(|it| is_due(it));
        let created = created.map(|it| ledger.orders[it].key).chain(due);
        let missing = Vec::from_iter(created.filter(|key| count(&rows.audited, *key) != 1));
        ensure!(
            missing.is_empty(),
            "audit",
            "the creations of {missing:?} do not have one entry"
        );
        let dropped = ledger.abandoned.iter().filter(|it| **it > ledger.excused);
        let unmarked = |it: &&u32| count(&rows.abandoned, ledger.orders[*it].key) != 1;
        let missing = Vec::from_iter(dropped.filter(unmarked));
        ensure!(
            missing.is_empty(),
            "audit",
            "the abandoned orders {missing:?} do not have one marked entry"
        );
        Ok(())
    }
}
