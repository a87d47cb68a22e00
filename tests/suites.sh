# shellcheck shell=bash disable=SC2034
# The suites of tests that need more than Rust: which tests belong to each, and what it needs of the
# machine. A test joins a suite by the reason of its #[ignore]. ./test extended and install-tools read this.

suites="lints disks postgresql opensearch kafka seaweedfs s3 emulators haproxy nginx promtool kubernetes python go node java browser"
# Exhaustive repetitions of what other tests try at random. The suite `releases` is left to the campaign too.
campaign_only="role_changes_survive_a_fault_at_each_write"
campaign_only+=" real_server_shows_losses_and_nothing_else"
campaign_only+=" kafka_and_webhook_agree_with_files_after_faults"
campaign_only+=" clusters_grow_shrink_and_are_repaired large_clusters_work clusters_make_progress_despite"
campaign_only+=" invariants_hold_with_partial_views_and_three_incidents"
# Searches among many seeds, for a planted bug or for one schedule.
campaign_only+=" planted_bugs_of_ a_slow_leader_that_stays_is_found is_noticed_with_the_real_consensus"
campaign_only+=" new_voters_report_no_empty_start returning_broker_does_not_take_its_cluster_for_a_clone"
campaign_only+=" entries_only_in_the_cache entries_committed_without_a_sync uncommitted_entries_in_a_journal"
# Long scenarios of subjects that shorter tests cover too.
campaign_only+=" whole_nodes_lose_nothing idle_sites_are_cheap a_removed_broker_joins_after a_removed_broker_does_not_isolate"
campaign_only+=" brokers_that_replace_all_others volumes_of_a_former_cluster_do_not_stop"
campaign_only+=" lost_partition_catches_up lagging_broker_fetches_only broker_with_a_full_disk_catches_up"
campaign_only+=" large_jobs_for_slow_workers large_requests_to_a_stalled_disk"
campaign_only+=" sinks_agree_after_faults retrying_clients_start_nothing_twice"
# The same with real clients and servers. The campaign installs these, and runs the tests by name.
campaign_with_tools="helm_chart_and_manifests_pass_their_suite c8ctl_spends_its_first_day java_project_works"
campaign_with_tools+=" spring_worker_collects_money released_data_grows_and_shrinks_under_a_client"
campaign_with_tools+=" tour_works_on_three_brokers_while_one_is_killed"
# The files of web/test/browser that ./test extended runs: the main jobs.
console_tests="story lists served"
# What the default filter of .config/nextest.toml excludes.
not_tests="write_until_killed write_with_a_limit write_the_golden_store"

# A regular expression for the reasons that name a suite's tools.
words_of() {
    case $1 in
    postgresql) echo PostgreSQL ;;
    opensearch) echo OpenSearch ;;
    kafka) echo Kafka ;;
    seaweedfs) echo SeaweedFS ;;
    s3) echo 'versitygw|S3 server' ;;
    emulators) echo emulator ;;
    haproxy) echo HAProxy ;;
    nginx | promtool) echo "$1" ;;
    kubernetes) echo kube-apiserver ;;
    python) echo 'Python|pyzeebe|camunda-orchestration-sdk' ;;
    go) echo 'zbctl|Go client' ;;
    node) echo 'Node.js|@camunda8|zeebe-node|c8ctl|oidc-provider' ;;
    java) echo 'Java client|camunda-client-java|Camunda Process Test' ;;
    browser) echo Chromium ;;
    otlp) echo 'OTLP receiver' ;;
    releases) echo 'earlier build' ;;
    *) echo '^$' ;;
    esac
}

# A line for each test that needs something: its name, and the reason.
needy_tests() {
    grep -rh -A3 --include='*.rs' '#\[ignore = "needs' crates |
        awk '/#\[ignore/ { reason = $0 } reason && match($0, /fn [a-z0-9_]+/) { print substr($0, RSTART + 3, RLENGTH - 3), reason; reason = "" }'
}

tests_of() {
    needy_tests | grep -E "\".*($(words_of "$1"))" | cut -d' ' -f1 || true
}

# Fails if a test belongs to no suite: nothing would be installed for it.
check_reasons() {
    local suite words='^$'
    for suite in $suites otlp releases; do words+="|\".*($(words_of "$suite"))"; done
    needy_tests | grep -vE "$words" >&2 || return 0
    echo "error: these tests name no tool that tests/suites.sh knows. Change the reason, or add the tool there." >&2
    return 1
}

has() { command -v "$1" >/dev/null; }
has_apt() { [ "$(id -u)" = 0 ] && has apt-get; }
has_conda() { has micromamba || has mamba || has conda; }
has_venv() { python3 -c 'import venv, ensurepip' 2>/dev/null; }
is_debian() { grep -qsx ID=debian /etc/os-release; }
is_debian_like() { grep -qsxE 'ID=(debian|ubuntu)' /etc/os-release; }

# Prints why a suite cannot run on this machine, if there is a reason.
obstacle_of() {
    local missing=()
    toolchain() { has "$1" || missing+=("$2"); }
    case $1 in
    runner | lints | postgresql | seaweedfs | opensearch | kubernetes) has_conda || missing+=("micromamba, mamba or conda") ;;&
    opensearch) has python3 || missing+=(Python) ;;
    s3 | emulators | go | otlp) toolchain go Go ;;&
    emulators | node | browser) toolchain npm "Node.js with npm" ;;&
    browser) has chromium-headless-shell || has chromium || is_debian || missing+=(Chromium) ;;
    python | kafka) has_venv || missing+=("Python with venv") ;;&
    java | elasticsearch | kafka) toolchain javac "a JDK" && toolchain mvn Maven ;;
    haproxy) PATH=/usr/sbin:/usr/bin has haproxy || is_debian_like || missing+=(HAProxy) ;;
    nginx) PATH=/usr/sbin:/usr/bin has nginx || is_debian_like || has_conda || missing+=(nginx) ;;
    promtool) has promtool || is_debian_like || missing+=("Prometheus's promtool") ;;
    # The campaign expects the behaviour of this release.
    ceph)
        grep -qsx VERSION_CODENAME=bookworm /etc/os-release || missing+=("Debian 12, for Ceph 16")
        has python3 || missing+=(Python)
        ;;
    # The guest is made with the machine's mmdebstrap, and gets its programs.
    pods)
        is_debian && has_apt && [ "$(uname -m)" = x86_64 ] || missing+=("root on Debian for x86-64")
        has_conda || missing+=("micromamba, mamba or conda")
        ;;
    disks)
        unshare --mount true 2>/dev/null || unshare --user --map-root-user --mount true 2>/dev/null ||
            missing+=("the right to mount a file system or to create a user namespace")
        ;;
    esac
    [ ${#missing[@]} = 0 ] || echo "needs ${missing[0]}${missing[1]:+ and ${missing[1]}}"
}
