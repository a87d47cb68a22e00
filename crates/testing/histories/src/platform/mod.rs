//! What sites run on: simulated nodes with a bucket in memory, or real processes with a directory.

pub mod bucket;
mod network;
mod real;
pub mod simulated;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use skep_blob::{BlobRef, LocalBlobStore};
use skep_tls::Network;

use crate::violation::Check;
use real::Program;
use simulated::Simulation;

/// Settings, as environment variables.
pub type Variables = Vec<(String, String)>;

/// A broker's machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Host {
    pub site: u8,
    pub broker: u8,
}

/// The process of a broker. Dropping it kills it.
pub trait Process {
    /// Asks it to stop cleanly.
    fn terminate(&self);

    /// Why it has ended, if it has.
    fn exit_reason(&mut self) -> Option<String>;
}

#[derive(Clone)]
pub enum Platform {
    Simulated(Arc<Simulation>),
    Real(Arc<Program>),
}

impl Platform {
    pub fn simulated(seed: u64) -> Platform {
        Platform::Simulated(Simulation::new(seed))
    }

    pub fn real(program: &Path, directory: &Path, log: Option<String>) -> Check<Platform> {
        Ok(Platform::Real(Arc::new(Program::new(
            program, directory, log,
        )?)))
    }

    /// Only a simulation controls clocks and the store's requests.
    pub fn simulation(&self) -> Option<&Simulation> {
        match self {
            Platform::Simulated(simulation) => Some(simulation),
            Platform::Real(_) => None,
        }
    }

    /// The first of four consecutive ports.
    pub fn allocate(&self, host: Host) -> Check<SocketAddr> {
        Ok(match self {
            Platform::Simulated(_) => (network::address(host), 26_500).into(),
            Platform::Real(_) => ([127, 0, 0, 1], skep_ports::free_port_block(4)?).into(),
        })
    }

    pub fn start(&self, host: Host, variables: Variables) -> Check<Box<dyn Process>> {
        match self {
            Platform::Simulated(simulation) => simulation.start(host, variables),
            Platform::Real(program) => program.start(host, variables),
        }
    }

    /// The operator's network.
    pub fn network(&self) -> Network {
        self.simulation()
            .map_or(Network::Tcp, Simulation::operator_network)
    }

    /// The operator's connection to the store, which has no faults.
    pub fn store(&self) -> BlobRef {
        match self {
            Platform::Simulated(simulation) => simulation.bucket.direct(),
            Platform::Real(program) => Arc::new(LocalBlobStore::at(&program.store)),
        }
    }

    /// Suspends all brokers meanwhile, so that the store does not change.
    pub fn exclusively<T>(&self, action: impl FnOnce() -> T) -> T {
        let suspend = |is_suspended| match self {
            Platform::Simulated(_) => skep_sim_os::suspend_others(is_suspended),
            Platform::Real(program) => program.suspend(is_suspended),
        };
        suspend(true);
        let result = action();
        suspend(false);
        result
    }
}
