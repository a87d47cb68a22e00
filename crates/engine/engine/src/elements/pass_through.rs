//! Elements without behaviour of their own: none events, manual tasks, undefined tasks, and events
//! whose behaviour is in their completion.

use crate::behaviours::incidents::Step;
use crate::behaviours::{lifecycle, subscriptions};
use crate::instances::ElementInstance;
use crate::processing::Processing;

pub(crate) fn activate(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    subscriptions::open(p, instance)?;
    lifecycle::activated_and_done(p, instance);
    Ok(())
}
