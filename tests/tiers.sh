# shellcheck shell=bash disable=SC2034
# Which tests ./test runs. ./test extended runs the others, also those marked #[ignore], except the
# ones that tests/suites.sh leaves to the campaign.

# Tools for developers, which the first tier does not build.
extended_packages="xtask skep-load"

# The first tier runs every test program whole, except these: of them, only the tests that match.
declare -A first_tier=(
    [skep::brokers]='^(broker|cluster|continuous|corpus|crash|defaults|dev|encrypted|import|in_place|keeper|metrics|rest_api|restored_cluster|scaling|search)::'
    [skep-histories::histories]='^(former_failures|sole_voter|a_change_waits|a_seed_repeats)'
    [skep-sim::integration]='^(cluster|exporters|seeds)::'
)

# first_tier_of MANIFEST TARGET EXECUTABLE: runs a test program, and prints its output if it fails.
first_tier_of() {
    local id selection output
    id=$(sed -n 's/^name = "\(.*\)"/\1/p' "$1" | head -1)::$2
    cd "$(dirname "$1")" || return
    # As Cargo sets them.
    export CARGO_MANIFEST_DIR=$PWD CARGO_PKG_NAME=${id%%::*}
    output=$("$3" --list --format=terse) || return
    mapfile -t selection < <(sed -n 's/: test$//p' <<<"$output" | grep -E "${first_tier[$id]:-.}")
    [ ${#selection[@]} -gt 0 ] || return 0
    if output=$("$3" --test-threads=3 --exact "${selection[@]}" 2>&1); then
        printf '%s  %s\n' "$(grep '^test result' <<<"$output" | tail -1)" "$id"
    else
        printf '%s\nFAILED: %s\n' "$output" "$id"
        return 1
    fi
}

# Prints nextest's filter for the tests that the first tier leaves out, apart from ignored ones.
second_tier_filter() {
    local name
    printf 'none()'
    for name in $extended_packages; do printf ' | package(=%s)' "$name"; done
    for name in "${!first_tier[@]}"; do printf ' | (binary_id(=%s) - test(/%s/))' "$name" "${first_tier[$name]}"; done
}
