//! The rate limit of each tenant at one gateway.
//!
//! **Absent on purpose**: jobs and commands by key. They finish work, so refusing them would only
//! increase the load.

use std::collections::HashMap;
use std::num::NonZeroU32;
use std::time::Instant;

use antidote::Mutex;
use skep_protocol::Tenant;
use skep_system::rate::{Bucket, Rate};

use crate::failure::Failure;
use crate::limits::RATE_LIMITED_TENANTS_MAX;

/// A token bucket for each tenant, which holds the requests of one second.
#[derive(Debug)]
pub struct TenantLimits {
    per_second: u32,
    buckets: Mutex<HashMap<Tenant, Bucket>>,
}

impl TenantLimits {
    /// Allows each tenant this many requests, at most a billion, that start new work.
    pub fn new(per_second: NonZeroU32) -> TenantLimits {
        TenantLimits {
            per_second: per_second.get(),
            buckets: Mutex::default(),
        }
    }

    pub(crate) fn take(&self, tenant: &Tenant, now: Instant) -> Result<(), Failure> {
        let limit = self.per_second;
        let mut buckets = self.buckets.lock();
        if buckets.len() > RATE_LIMITED_TENANTS_MAX {
            buckets.clear();
        }
        let full = || Bucket::new(Rate::new(limit, limit), now);
        match buckets.entry(tenant.clone()).or_insert_with(full).take(now) {
            true => Ok(()),
            false => Err(Failure::TenantRate(tenant.clone(), limit)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn tenant_at_its_limit_does_not_affect_another() {
        let limits = TenantLimits::new(NonZeroU32::new(4).unwrap());
        let start = Instant::now();
        let admitted = |id, millis| {
            let (tenant, now) = (
                Tenant::from_stored(id),
                start + Duration::from_millis(millis),
            );
            (0..100)
                .filter(|_| limits.take(&tenant, now).is_ok())
                .count()
        };
        assert_eq!(admitted("north", 0), 4);
        assert_eq!(admitted("south", 0), 4);
        assert_eq!(admitted("north", 500), 2);
    }
}
