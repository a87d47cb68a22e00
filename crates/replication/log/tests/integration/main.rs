//! The tests of the public interface, in one program, so that it is linked once.

mod awaited;
mod crash;
mod cut;
mod erasure;
mod golden;
mod large;
