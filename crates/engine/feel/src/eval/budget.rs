//! Counts the steps and the memory of an evaluation.
//!
//! Memory is an estimate, and the same on every machine: it grows with each created value, and
//! after a call or an iteration it falls to the most that the result can occupy.

use std::sync::Arc;

use super::{Evaluated, Evaluator, Stop};
use crate::error::Failure;
use crate::limits::{BYTES_PER_FUEL, FUEL_PER_ELEMENT};
use crate::value::Value;

/// Memory of an item or entry, and of an empty list or context.
const ELEMENT_BYTES: u64 = 48;
const CONTAINER_BYTES: u64 = 80;

impl Evaluator<'_> {
    /// Creates a list and charges fuel for its elements.
    pub(crate) fn list(&mut self, items: Vec<Value>) -> Evaluated {
        self.charge_elements(items.len())?;
        self.hold(CONTAINER_BYTES)?;
        Ok(Value::list(items)?)
    }

    /// Creates a context and charges fuel for its entries.
    pub(crate) fn context(&mut self, entries: Vec<(Arc<str>, Value)>) -> Evaluated {
        self.charge_elements(entries.len())?;
        self.hold(CONTAINER_BYTES)?;
        Ok(Value::context(entries)?)
    }

    /// Creates a string and charges fuel for its bytes.
    pub(crate) fn text(&mut self, text: String) -> Evaluated {
        self.charge_bytes(text.len())?;
        Ok(Value::from(text))
    }

    #[inline]
    pub(crate) fn charge(&mut self, steps: u64) -> Evaluated<()> {
        if let Some(rest) = self.fuel.checked_sub(steps) {
            self.fuel = rest;
            return Ok(());
        }
        Err(Stop::new(Failure::OutOfFuel {
            fuel: self.env.fuel,
        }))
    }

    pub(crate) fn charge_elements(&mut self, count: usize) -> Evaluated<()> {
        self.charge((count as u64).saturating_mul(FUEL_PER_ELEMENT))?;
        self.hold((count as u64).saturating_mul(ELEMENT_BYTES))
    }

    /// If the number of bytes is known in advance, this is called first, so that no large text is
    /// created in vain.
    pub(crate) fn charge_bytes(&mut self, count: usize) -> Evaluated<()> {
        self.charge((count / BYTES_PER_FUEL) as u64)?;
        self.hold(count as u64)
    }

    pub(crate) fn hold(&mut self, bytes: u64) -> Evaluated<()> {
        self.held_bytes = self.held_bytes.saturating_add(bytes);
        self.check_memory(self.held_bytes)
    }

    /// A result with shared parts is small until the caller writes it out, and copies that text.
    pub(super) fn check_result(&self, result: Value) -> Evaluated {
        self.check_memory(2 * result.bytes())?;
        Ok(result)
    }

    /// Fails if a value of this size must not be created.
    pub(crate) fn check_memory(&self, bytes: u64) -> Evaluated<()> {
        let limit = self.env.memory_bytes;
        if bytes > limit {
            return Err(Stop::new(Failure::OutOfMemory { limit }));
        }
        Ok(())
    }

    /// Notes that only `result` remains of the values created since the estimate was `before`.
    #[inline]
    pub(super) fn release(&mut self, before: u64, result: &Value) {
        if self.held_bytes == before {
            return;
        }
        let most = match result {
            // An empty list in a list has the most memory per written byte.
            Value::List(_) | Value::Context(_) | Value::Function(_) => {
                result.bytes() * (ELEMENT_BYTES + CONTAINER_BYTES) / 2
            }
            Value::String(_) | Value::Range(_) => result.bytes(),
            _ => 0,
        };
        self.held_bytes = self.held_bytes.min(before + most);
    }
}
