//! The tests of the public interface, in one program, so that it is linked once.

mod json;
mod past;
mod samples;
mod support;
mod tail;
mod worker;
