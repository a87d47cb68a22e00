//! Retry back-off policies of job types.

/// The delays before retries of a job type in a tenant, for failures that name no back-off.
#[derive(Clone, PartialEq, prost::Message)]
pub struct RetryBackoff {
    /// The job type.
    #[prost(string, tag = "1")]
    pub job_type: String,
    /// The first delay, in milliseconds.
    #[prost(int64, tag = "2")]
    pub initial_delay: i64,
    /// The factor from each delay to the next.
    #[prost(double, tag = "3")]
    pub multiplier: f64,
    /// The longest delay, in milliseconds.
    #[prost(int64, tag = "4")]
    pub max_delay: i64,
    /// Identifies the policy across updates; 0 in a client's command.
    #[prost(int64, tag = "5")]
    pub policy_key: i64,
    /// Its tenant in stored form; empty in a client's command.
    #[prost(string, tag = "6")]
    pub tenant: String,
}

impl RetryBackoff {
    /// The longest delay: a year. A longer one has the wrong unit.
    pub const DELAY_MAX: i64 = 365 * 24 * 60 * 60 * 1_000;

    /// The delay that follows a job's previous one, which is 0 at its first failure.
    pub fn delay_after(&self, previous: i64) -> i64 {
        let next = (previous as f64 * self.multiplier).round() as i64;
        next.max(self.initial_delay).min(self.max_delay)
    }
}
