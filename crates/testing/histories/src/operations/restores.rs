//! Restores of the whole cluster: offline, in place, and their undo.

use serde_json::{Value, json};
use skep_admin::{Overview, Point, Selection};

use crate::checks::restorer::{at, summary};
use crate::ledger::Orders;
use crate::settings::Settings;
use crate::violation::{Check, ensure};
use crate::world::World;

impl World {
    pub fn restore(&mut self, selection: Selection, settings: Settings) -> Check {
        // A tail that the store may never see.
        self.work()?;
        self.primary.kill(self.primary.brokers());
        let store = self.store();
        let attempt = self.try_restore(&store, selection)?;
        println!("    {}", summary(&attempt));
        let Ok(restored) = attempt else {
            return Ok(());
        };
        // Another shape runs on other machines.
        if settings.brokers != self.primary.settings.brokers {
            self.primary = self.new_site(settings)?;
        }
        (self.primary.settings, self.primary.orders) = (settings, restored.orders);
        self.primary.configured = None;
        for broker in self.primary.brokers() {
            self.restore_offline(self.primary.variables(broker), &store, selection)??;
        }
        (self.undo, self.restored_from, self.incident.timelines) = (None, Some(selection), Some(1));
        Ok(())
    }

    pub fn restore_in_place(&mut self, selection: Selection) -> Check {
        let request = match selection.point {
            Point::Backup(id) => json!({"backupId": id}),
            Point::At(ms) => {
                json!({"to": jiff::Timestamp::from_millisecond(ms)?.to_string(), "timeline": selection.timeline})
            }
            Point::Newest | Point::LatestBackup => return Ok(()),
        };
        let orders = self.try_restore(&self.store(), selection)??.orders;
        self.switch(&request, orders)
    }

    pub fn undo(&mut self) -> Check {
        self.undo.clone().map_or(Ok(()), |orders| {
            self.switch(&json!({"undo": "latest"}), orders)
        })
    }

    /// Only a fault excuses a failure, which then changes nothing.
    fn switch(&mut self, request: &Value, orders: Orders) -> Check {
        self.work()?;
        let admin = self.primary.admin();
        let kept = || -> Check<Vec<Value>> {
            let kept: Vec<Value> = admin.get("/v2/restore/kept")?;
            Ok(kept.iter().map(|data| data["restoreId"].clone()).collect())
        };
        let before = self.attend(|_| kept())?;
        let response = admin.post("/v2/restore", request);
        let has_switched = self.attend(|world| {
            for broker in world.primary.brokers() {
                let progress =
                    world
                        .primary
                        .management(broker)
                        .request("GET", "/v2/restore", &Value::Null)?;
                ensure!(
                    progress.status == 404 || progress.body["state"] == "FAILED",
                    "liveness",
                    "{progress:?}"
                );
            }
            Ok(kept()? != before)
        })?;
        ensure!(
            has_switched || self.incident.has_injection || self.faults.index_damage,
            "operation",
            "{response:?}, {:?}",
            admin.get::<Value>("/v2/restore")
        );
        if has_switched {
            self.undo = Some(std::mem::replace(&mut self.primary.orders, orders));
            self.incident.timelines = Some(1);
        }
        Ok(())
    }

    pub fn restore_ranges(&mut self) -> Check {
        let overview: Overview = self.attend(|world| {
            world
                .primary
                .admin()
                .get("/actuator/backupTimelines?sinceMs=0")
        })?;
        for range in overview.ranges {
            for time_ms in [range.from_ms, range.to_ms] {
                let attempt = self.try_restore(&self.store(), at(time_ms, range.timeline))?;
                ensure!(
                    attempt.is_ok(),
                    "status",
                    "{range:?} is shown, but {time_ms} gives {}",
                    summary(&attempt)
                );
            }
        }
        Ok(())
    }
}
