//! The tests of the public interface, in one program, so that it is linked once.

mod hostile;
mod models;
mod support;
mod tck;
