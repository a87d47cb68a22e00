//! The tests of the public interface, in one program, so that it is linked once.

mod check;
mod conformance;
mod local;
mod s3_checker;
mod s3_errors;
mod s3_peculiarities;
