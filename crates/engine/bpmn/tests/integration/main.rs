//! The tests of the public interface, in one program, so that it is linked once.

mod ad_hoc;
mod corpus;
mod extensions;
mod hostile;
mod reporting;
mod rules;
mod support;
