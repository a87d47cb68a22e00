# Shared by the scripts that run brokers on this machine. They set $skep, the program, and $data, the parent of the data directories.
# SKEP_CLUSTER_PORT, SKEP_CLUSTER_MANAGEMENT_PORT and SKEP_CLUSTER_REST_PORT are the first ports; each broker has the next ten.
first="${SKEP_CLUSTER_PORT:-26500}" first_management="${SKEP_CLUSTER_MANAGEMENT_PORT:-9600}" first_rest="${SKEP_CLUSTER_REST_PORT:-8080}"
brokers=()

# Unbuffered, which sed offers only with options that are not portable. It outlives Ctrl-C, to show the brokers' last lines.
prefix() {
    trap '' INT
    while IFS= read -r line || [ -n "$line" ]; do printf '%s  %s\n' "$1" "$line"; done
}

# start_broker NAME NUMBER: the number selects the ports.
start_broker() {
    local gateway=$((first + 10 * $2)) management=$((first_management + 10 * $2)) rest=$((first_rest + 10 * $2))
    export ZEEBE_BROKER_NETWORK_HOST=127.0.0.1 SERVER_ADDRESS=127.0.0.1 MANAGEMENT_SERVER_ADDRESS="${MANAGEMENT_SERVER_ADDRESS:-127.0.0.1}"
    export ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT="$((gateway + 2))" ZEEBE_BROKER_GATEWAY_NETWORK_PORT="$gateway"
    export MANAGEMENT_SERVER_PORT="$management" SERVER_PORT="$rest" ZEEBE_BROKER_DATA_DIRECTORY="$data/$1"
    mkdir -p "$data"
    # SKEP_CLUSTER_COMMAND is what each of them does: runs, or restores.
    # shellcheck disable=SC2086
    "$skep" ${SKEP_CLUSTER_COMMAND:-broker} > >(prefix "$1") 2>&1 &
    brokers+=($!)
    trap 'kill "${brokers[@]}" 2>/dev/null || true' TERM INT
    echo "broker $1: process $!, console http://127.0.0.1:$rest, gateway 127.0.0.1:$gateway, management http://127.0.0.1:$management, data in $data/$1"
}

# The first wait ends with a signal, the second with the brokers.
await_brokers() { wait "${brokers[@]}" || wait "${brokers[@]}" || true; }

# process_of NAME LOG: the process id that start_broker has printed last.
process_of() { sed -n "s/^broker $1: process \([0-9]*\),.*/\1/p" "$2" | tail -n 1; }

say() { printf '\n==> %s\n' "$*"; }
# Shows a command and runs it, as somebody would type it.
tour() { printf '\n$ skep %s\n' "$*"; "$skep" "$@"; }
# Runs a command until it succeeds, at most two minutes: what takes part in a cluster is there after a moment.
until_it_works() {
    for _ in $(seq 240); do "$@" >/dev/null 2>&1 && return; sleep 0.5; done
    "$@"
}

# Whether a broker leads or follows in each of its partitions, and votes there.
is_ready() (
    exec 3<>"/dev/tcp/127.0.0.1/$((first_management + 10 * $1))"
    printf 'GET /ready HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' >&3
    read -r _ status _ <&3
    [[ "$status" = 2* ]]
)
