//! The tests of the public interface, in one program, so that it is linked once.

mod cluster;
mod exporters;
mod plants;
mod seeds;
mod support;
