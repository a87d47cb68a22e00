//! The function that tags what an AI agent has to give.

use super::{Answer, Args, Builtin, function, optional};
use crate::eval::Evaluator;

/// The parameters of `fromAi`, which no other function has.
pub(crate) const OF_FROM_AI: &[&str] = &["value", "description", "type", "schema", "options"];

pub(super) const FUNCTIONS: &[Builtin] = &[function("fromAi", &[optional(OF_FROM_AI, 1, from_ai)])];

/// The other arguments are read at deployment.
fn from_ai(_: &mut Evaluator<'_>, args: Args<'_>) -> Answer {
    Ok(args.value(0).clone())
}
