//! Majority quorums. The simulators count on their own, so that they can check this.

/// The smallest majority of `voters`.
pub const fn majority(voters: usize) -> usize {
    voters / 2 + 1
}

/// Whether `count` of `voters` are a majority.
pub const fn is_majority(count: usize, voters: usize) -> bool {
    count >= majority(voters)
}

/// Whether a majority of `voters` remains without the `absent` ones.
pub const fn survives(absent: usize, voters: usize) -> bool {
    is_majority(voters.saturating_sub(absent), voters)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_half_is_no_quorum() {
        assert_eq!([1, 2, 3, 4, 5].map(majority), [1, 2, 2, 3, 3]);
        assert!(is_majority(3, 4) && !is_majority(2, 4) && !is_majority(0, 0));
        assert!(survives(1, 4) && !survives(2, 4) && !survives(5, 4));
    }
}
