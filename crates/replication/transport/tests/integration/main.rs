//! The tests of the public interface, in one program, so that it is linked once.

mod connections;
mod lanes;
mod tls;
