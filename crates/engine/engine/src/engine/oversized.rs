//! Repeats an evaluation that exceeded a limit when no client can be refused any more.
//!
//! The steps before the oversized one are kept, and it gets an evaluation of its own. If that is
//! too small as well, its element gets an incident. Evaluations that fit never come here.

use std::panic::{AssertUnwindSafe, catch_unwind};

use skep_state::{LimitExceeded, Txn};

use super::{Engine, Input, Watched, accept, evaluate};
use crate::processing::{Result, Retry};
use crate::subject::{Subject, Unwatched};
use crate::{Context, Outcome, limits};

enum Attempt {
    Done(Outcome),
    /// It has no effect. Of the follow-up commands, this many had begun.
    Failed {
        follow_ups: usize,
    },
}

impl Engine {
    /// Evaluates as much of an input as fits; `None` if not even an incident is possible.
    pub(super) fn retry_oversized(
        &mut self,
        input: &Input,
        txn: &mut dyn Txn,
        context: &Context,
        limit: LimitExceeded,
    ) -> Result<Option<Outcome>> {
        let mut attempt = |retry, follow_ups| self.attempt(input, txn, context, retry, follow_ups);
        let mut last = attempt(Retry::CheckMappings, limits::FOLLOW_UPS_MAX)?;
        if let Attempt::Failed {
            follow_ups: begun @ 1..,
        } = last
        {
            last = attempt(Retry::CheckMappings, begun - 1)?;
        }
        if let Attempt::Failed { .. } = last {
            last = attempt(Retry::RaiseIncident(limit), 0)?;
        }
        Ok(match last {
            Attempt::Done(outcome) => Some(outcome),
            Attempt::Failed { .. } => None,
        })
    }

    fn attempt(
        &mut self,
        input: &Input,
        txn: &mut dyn Txn,
        context: &Context,
        retry: Retry,
        follow_ups: usize,
    ) -> Result<Attempt> {
        let (mut p, _) = self.begin(txn, context)?;
        p.retry = Some(retry);
        p.follow_ups_left = follow_ups;
        let evaluated = catch_unwind(AssertUnwindSafe(|| {
            if let Some(first) = accept(&mut p, input)? {
                let subject = Subject::of_first(&first.command, false);
                let mut watched = Watched {
                    watch: &mut Unwatched,
                    subject: &mut None,
                };
                evaluate(&mut p, &first, subject, &mut watched)?;
            }
            p.hierarchies.error.take().map_or(Ok(()), Err)
        }));
        let follow_ups = follow_ups - p.follow_ups_left;
        // The final writes can exceed the limit, too.
        let finish =
            |result: Result<()>| catch_unwind(AssertUnwindSafe(|| result.map(|()| p.finish())));
        if let Ok(outcome) = evaluated.and_then(finish) {
            return outcome.map(Attempt::Done);
        }
        txn.revert();
        self.clear_caches();
        Ok(Attempt::Failed { follow_ups })
    }
}
