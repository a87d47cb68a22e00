//! The tests of the public interface, in one program, so that it is linked once.

mod backup_stores;
mod configuration;
mod deletion;
mod exporters;
mod flow_control;
mod global_listeners;
mod kafka;
mod keeper;
mod keys;
mod listen;
mod newer_names;
mod protection;
mod reference;
mod sign_in;
mod spring;
mod standby;
mod traces;
