//! Repeats one role change with a fault at each of its requests in turn.

use super::operations::Operation;
use super::sites::{Change, Counted, Fault, LEASE, Request, SiteOperation, Strike};
use super::stores::View;
use super::world::empty_data;
use super::{Bug, Outcome, simulate};

/// A role change, and the fault that it has to survive.
#[derive(Clone, Copy, Debug)]
pub struct Sweep {
    /// The role change.
    pub request: Request,
    /// Number of brokers of each site.
    pub brokers: usize,
    /// The fault.
    pub fault: Fault,
    /// Where it strikes.
    pub counted: Counted,
}

impl Sweep {
    /// Returns at how many requests the fault has struck, or the first run with a violation.
    pub fn run(self, bug: Option<Bug>) -> Result<u64, Outcome> {
        let Sweep {
            request,
            brokers,
            fault,
            counted,
        } = self;
        let sites = 1 + usize::from(matches!(request, Request::PromoteTwice(_)));
        // A lease would hide a fence that a switchover lifts too early.
        let lease = (request != Request::Switchover).then_some(LEASE);
        let mut after = 0;
        loop {
            let strike = Some(Strike {
                fault,
                after,
                counted,
            });
            let change = Change {
                request,
                site: 0,
                is_prepared: true,
                strike,
            };
            let mut has_struck = false;
            let outcome = simulate(1, bug, async |world| {
                world.trace = vec![format!("{self:?}")];
                (
                    world.config.view,
                    world.config.index,
                    world.config.scheduled,
                ) = (View::Plain, false, false);
                world.cluster.data = empty_data(&mut world.ledger, 2, brokers);
                world.add_standbys(&vec![brokers; sites], lease);
                world
                    .step(1, Operation::Site(SiteOperation::Change(change)))
                    .await?;
                has_struck = world.sites.has_struck;
                world.start_standbys().await;
                world.follow_new_work().await
            });
            match (&outcome.violation, has_struck) {
                (Some(_), _) => return Err(outcome),
                (None, false) => return Ok(after),
                (None, true) => after += 1,
            }
        }
    }
}
