//! An explicit-state model checker: a breadth-first search, which finds a shortest counterexample.

use std::collections::{HashSet, VecDeque};
use std::fmt::Debug;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

/// The name of an invariant that does not hold.
pub type Violation = &'static str;

/// A state of a system with finitely many.
pub trait Model: Clone + Hash {
    /// Something that can happen.
    type Event: Copy + Debug;

    /// The events that can happen next.
    fn events(&self) -> Vec<Self::Event>;

    /// Lets one of them happen.
    fn apply(&mut self, event: Self::Event) -> Result<(), Violation>;

    /// Checks a state, once.
    fn check(&self) -> Result<(), Violation>;
}

/// The events that lead to a violation.
#[derive(Debug)]
pub struct Counterexample<E> {
    /// The invariant.
    pub violation: Violation,
    /// The events, from the initial state on.
    pub trace: Vec<E>,
}

/// Visits every reachable state, and returns their number. States are compared by a 64-bit hash.
pub fn explore<M: Model>(initial: M) -> Result<usize, Counterexample<M::Event>> {
    let hash = |state: &M| BuildHasherDefault::<DefaultHasher>::new().hash_one(state);
    let mut seen = HashSet::from([hash(&initial)]);
    let mut steps: Vec<(Option<usize>, M::Event)> = Vec::new();
    let mut queue = VecDeque::from([(None, initial)]);
    while let Some((at, state)) = queue.pop_front() {
        for event in state.events() {
            let mut next = state.clone();
            let applied = next.apply(event);
            if applied.is_ok() && !seen.insert(hash(&next)) {
                continue;
            }
            steps.push((at, event));
            if let Err(violation) = applied.and_then(|()| next.check()) {
                let path = std::iter::successors(steps.last(), |(before, _)| steps.get((*before)?));
                let mut trace = Vec::from_iter(path.map(|(_, event)| *event));
                trace.reverse();
                return Err(Counterexample { violation, trace });
            }
            queue.push_back((Some(steps.len() - 1), next));
        }
    }
    Ok(seen.len())
}
