//! The tests of the public interface, in one program, so that it is linked once.

mod host;
mod json;
mod language;
mod large;
mod limits;
mod mappings;
mod patterns;
mod robustness;
mod round_trip;
mod rule_index;
mod zeebe;
