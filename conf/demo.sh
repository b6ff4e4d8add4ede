#!/usr/bin/env bash
# Builds Barnabas, starts three brokers and the clients of a small shop, and opens the console.
# Quitting the console stops the cluster and deletes its data.
#
#   conf/demo.sh            run the demo
#   conf/demo.sh --secure   run it with TLS, SCRAM users and ACLs
#   conf/demo.sh --tiered   run it with tiered storage, on a directory in place of a bucket
#   conf/demo.sh --connect  run it with Kafka Connect and a schema registry, which need Java
#
# From a second terminal, where N is 1, 2 or 3:
#   conf/demo.sh kill N    crash broker N (SIGKILL)
#   conf/demo.sh stop N    shut broker N down cleanly (SIGTERM)
#   conf/demo.sh start N   restart broker N with its existing data
#   conf/demo.sh start 4   add a spare broker, on which the cluster rebuilds a lost one
#   conf/demo.sh stage P   begin problem P: slow-follower, stuck-group or hot-key
#   conf/demo.sh end P     end it
#
# Without a terminal, the demo leaves out its idle topics and groups, prints the
# groups, topics and partitions with their rates, and exits.
set -u
cd "$(dirname "$0")/.." || exit 1
. conf/debian_packages.sh
. conf/toolchain.sh
. conf/demo/idle.sh
. conf/demo/progress.sh
. conf/demo/secure.sh

BROKERS='1 2 3'
SPARE=4 # A broker that is no voter, and starts only on request.
SLOW_FOLLOWER=3
PROGRAM=build/dev/broker/barnabasd
WORK=
PROTOCOL=PLAINTEXT
TIERED=
CONNECT=
CONSOLE_OPTIONS=()
print_line() { printf '%s\n' "$*"; }
die() {
    print_line "$*" >&2
    exit 1
}

# quietly COMMAND...: shows the command's output only if it fails, which ends the demo.
quietly() { "$@" >"$WORK/setup.log" 2>&1 || die "Cannot set up the demo: $(cat "$WORK/setup.log")"; }

is_secure() { [ "$PROTOCOL" = SASL_SSL ]; }
# The nodes of the secure demo share their ports, and each has an address of its own.
client_address() {
    if is_secure; then
        printf '127.0.0.%s:%s' "$1" "$PORT"
    else
        printf '127.0.0.1:%s' $(($1 == SPARE ? PORT + 6 : PORT + $1 - 1))
    fi
}
controller_port() { printf '%s' $((PORT + $1 + 2)); }
metrics_port() { printf '%s' $((PORT - 9092 + 9403 + $1)); }

# Prints the bootstrap servers. The list has every broker, because the user may kill any of them.
addresses() {
    local n list=
    for n in $BROKERS; do list="$list,$(client_address "$n")"; done
    printf '%s' "${list#,}"
}

# Prints the pid of broker N, or nothing if it is not running. Another terminal may have restarted the broker, so
# the process is identified by its data directory.
broker_pid() {
    local file name
    for file in $(grep -lsF -- "$WORK/data-$1" /proc/[0-9]*/cmdline); do
        read -r name 2>/dev/null <"${file%cmdline}comm" || continue
        case $name in
        barnabasd | setsid)
            file=${file#/proc/}
            printf '%s' "${file%/cmdline}"
            return
            ;;
        esac
    done
}

# Sets BROKER_OPTIONS to the command-line options of broker N.
set_broker_options() {
    local n voters= roles=broker listeners="PLAINTEXT://$(client_address "$1")"
    BROKER_OPTIONS=(--set "metrics.listener=127.0.0.1:$(metrics_port "$1")")
    if [ "$1" = "$SLOW_FOLLOWER" ] && [ -e "$WORK/staged/slow-follower" ]; then
        # Each fetch waits for more than the shop writes, but ends before an offset commit times out.
        BROKER_OPTIONS+=(--set replica.fetch.min.bytes=10000000 --set replica.fetch.wait.max.ms=3700)
    fi
    if is_secure; then
        BROKER_OPTIONS=(--config "$WORK/data-$1/broker.ini")
        return
    fi
    [ "$1" = "$SPARE" ] || roles+=,controller listeners+=",CONTROLLER://127.0.0.1:$(controller_port "$1")"
    for n in $BROKERS; do voters="$voters,$n@127.0.0.1:$(controller_port "$n")"; done
    BROKER_OPTIONS+=(--config "$WORK/broker.ini" --data-dir "$WORK/data-$1" --set "node.id=$1"
        --set "process.roles=$roles" --set "listeners=$listeners"
        --set controller.listener.names=CONTROLLER --set "controller.quorum.voters=${voters#,}")
}

# Starts broker N in a new session, so that Ctrl-C in the terminal does not signal it.
launch_broker() {
    set_broker_options "$1"
    : >"$WORK/broker-$1.out"
    setsid "$PROGRAM" "${BROKER_OPTIONS[@]}" </dev/null >"$WORK/broker-$1.out" 2>>"$WORK/broker-$1.log" &
}

# await_broker N SECONDS: waits until broker N is ready. Returns 1 on timeout, and exits if the broker has died.
await_broker() {
    local tries=0
    until grep -q '^address' "$WORK/broker-$1.out" 2>/dev/null; do
        tries=$((tries + 1))
        if [ "$tries" -gt 10 ] && [ -z "$(broker_pid "$1")" ]; then
            tail -n 5 "$WORK/broker-$1.log" >&2
            die "Broker $1 did not start."
        fi
        [ "$tries" -lt $(($2 * 20)) ] || return 1
        sleep 0.05
    done
}

# Sets WORK, PORT and PROTOCOL to those of the current user's running demo.
find_demo() {
    local dir pid found=()
    for dir in "${TMPDIR:-/tmp}"/barnabas-demo.*; do
        [ -O "$dir" ] && [ -f "$dir/running" ] || continue
        read -r pid _ <"$dir/running"
        grep -qsF demo.sh "/proc/$pid/cmdline" && found+=("$dir")
    done
    case ${#found[@]} in
    0) die 'No demo is running. Start one with: conf/demo.sh' ;;
    1) WORK=${found[0]} ;;
    *) die "More than one demo is running: ${found[*]}. Quit all but one." ;;
    esac
    read -r pid PORT PROTOCOL <"$WORK/running"
}

signal_broker() {
    local pid tries=0
    pid=$(broker_pid "$2")
    [ -n "$pid" ] || die "Broker $2 is not running. Start it with: conf/demo.sh start $2"
    kill "-$1" "$pid" || exit 1
    until [ -z "$(broker_pid "$2")" ]; do
        tries=$((tries + 1))
        [ "$tries" -lt 600 ] || die "Broker $2 (pid $pid) did not exit within 30 seconds."
        sleep 0.05
    done
    print_line "Broker $2 (pid $pid) exited after SIG$1. Restart it with: conf/demo.sh start $2"
}

restart_broker() {
    local pid
    pid=$(broker_pid "$1")
    [ -z "$pid" ] || die "Broker $1 is already running (pid $pid)."
    launch_broker "$1"
    # If the demo exited while this broker was starting, nothing else will stop the broker, so kill it here.
    [ -f "$WORK/running" ] || { kill "$!"; die 'The demo is no longer running.'; }
    await_broker "$1" 15 ||
        die "Broker $1 (pid $(broker_pid "$1")) is waiting for a quorum. At least two brokers must be running."
    print_line "Broker $1 (pid $(broker_pid "$1")) is ready at $(client_address "$1")."
}

# Usage: control_broker kill|stop|start N
control_broker() {
    case $#:${2:-} in
    2:[1234]) ;;
    *)
        print_line "Usage: conf/demo.sh $1 N, where N is the broker id (1 to 4)" >&2
        exit 2
        ;;
    esac
    find_demo
    case $1 in
    kill) signal_broker KILL "$2" ;;
    stop) signal_broker TERM "$2" ;;
    start) restart_broker "$2" ;;
    esac
}

# Usage: control_problem stage|end PROBLEM. A problem lasts while $WORK/staged has a file of its name.
control_problem() {
    local effect
    case $#:${2:-} in
    2:slow-follower) effect="Broker $SLOW_FOLLOWER now fetches only every few seconds. Press 6 for the leader map." ;;
    2:stuck-group) effect='The consumer of the group billing now hangs. The overview reports it within a minute.' ;;
    2:hot-key) effect='customer-7 now orders faster than the group fulfilment can read one partition.' ;;
    *)
        print_line "Usage: conf/demo.sh $1 slow-follower|stuck-group|hot-key" >&2
        exit 2
        ;;
    esac
    find_demo
    if [ "$1" = stage ]; then
        mkdir -p "$WORK/staged" && : >"$WORK/staged/$2" || exit 1
        effect+=" To end this, run: conf/demo.sh end $2"
    else
        rm "$WORK/staged/$2" 2>/dev/null || die "The problem $2 is not staged."
        effect="The problem $2 has ended."
    fi
    if [ "$2" = slow-follower ]; then # The fetch settings need a restart.
        [ -z "$(broker_pid "$SLOW_FOLLOWER")" ] || signal_broker TERM "$SLOW_FOLLOWER" >/dev/null
        restart_broker "$SLOW_FOLLOWER"
    fi
    print_line "$effect"
}

# Stops the clients before the brokers, so that no client hangs waiting for a stopped broker.
cleanup() {
    local n pid tries=0 signal=TERM
    trap - EXIT
    trap '' INT TERM HUP
    [ -n "$WORK" ] || return
    rm -f "$WORK/running"
    kill $(jobs -p) 2>/dev/null
    while [ -n "$(jobs -pr)" ] && [ "$tries" -lt 40 ]; do
        tries=$((tries + 1))
        sleep 0.05
    done
    # Bash 5.2 can miss the exit of a child, as when the terminal closes. `wait` then blocks for as long as the brokers run.
    pid=$(jobs -p)
    disown -a
    kill -KILL $pid 2>/dev/null
    for n in $pid; do
        while [ -e "/proc/$n/exe" ]; do sleep 0.05; done
    done
    tries=0
    while :; do
        pid=$(for n in $BROKERS $SPARE; do printf '%s ' "$(broker_pid "$n")"; done)
        [ -n "${pid// /}" ] || break
        [ $((tries % 100)) -ne 0 ] || kill "-$signal" $pid 2>/dev/null
        tries=$((tries + 1))
        [ "$tries" -lt 100 ] || signal=KILL
        sleep 0.05
    done
    rm -rf "$WORK"
}

build() {
    with_progress 'Configuring the build' cmake --preset demo || exit 1
    with_progress 'Building Barnabas' cmake --build --preset demo || exit 1
}

# Prints the process that listens on a port as "name (pid N)", or nothing if the port is free.
port_owner() {
    local line
    line=$(ss -Hltnp "sport = :$1" 2>/dev/null | head -n 1)
    [ -n "$line" ] || return 0
    case $line in
    *users:*) printf '%s\n' "$line" | sed -n 's/.*users:(("\([^"]*\)",pid=\([0-9]*\).*/\1 (pid \2)/p' ;;
    *) printf 'another process\n' ;;
    esac
}

# Sets PORT so that the client, controller and metrics ports of all brokers are free.
choose_ports() {
    local holder port
    PORT=9092
    while [ "$PORT" -lt 10092 ]; do
        holder=
        for port in $(seq "$PORT" $((PORT + 6))) $(seq "$(metrics_port 1)" "$(metrics_port "$SPARE")") \
            ${CONNECT:+$(connect_port) $(registry_port)}; do
            holder=$(port_owner "$port")
            [ -z "$holder" ] || break
        done
        [ -n "$holder" ] || return 0
        print_line "Port $port is in use by $holder; trying the next port range"
        PORT=$((PORT + 10))
    done
    die "Cannot find seven consecutive free ports between 9092 and 10092"
}

start_brokers() {
    local n
    for n in $BROKERS; do launch_broker "$n"; done
    for n in $BROKERS; do
        await_broker "$n" 30 || die "Broker $n was not ready after 30 seconds: $(tail -n 5 "$WORK/broker-$n.log")"
    done
    # Without disown, the shell would print "Killed" over the console's screen when a broker is killed.
    disown -a
    print_line "data     $WORK"
    grep '^cluster' "$WORK/broker-1.out"
    print_line "brokers  $(addresses)"
    if is_secure; then
        print_line "metrics  prometheus --config.file $WORK/cluster/prometheus.yml"
    else
        print_line "metrics  http://127.0.0.1:$(metrics_port 1)/metrics, and ports $(metrics_port 2) and $(metrics_port 3)"
    fi
    print_line "To see a failover, run in a second terminal: conf/demo.sh kill 2, then conf/demo.sh start 2"
    print_line "To stage a problem: conf/demo.sh stage slow-follower, stuck-group or hot-key"
    print_line "To open another console: build/dev/console/barnabas -b 127.0.0.1:$PORT" "${CONSOLE_OPTIONS[@]}"
}

create_topics() {
    local -x XDG_STATE_HOME=$WORK # Keeps these changes out of the operator's own change journal.
    quietly console cluster check --wait --timeout 60
    quietly console cluster apply conf/demo/shop.yaml
}

tier_brokers() {
    mkdir "$WORK/bucket" || exit 1
    sed "s|@WORK@|$WORK|" conf/demo/tiered.ini >>"$WORK/broker.ini"
}

# A segment of page-views is closed after five seconds, and stays on the brokers for ten more.
tier_topics() {
    local -x XDG_STATE_HOME=$WORK
    quietly console topic alter page-views remote.storage.enable=true segment.ms=5s local.retention.ms=10s
    print_line "bucket   $WORK/bucket (rename it to see an outage of the object store)"
}

start_shop() {
    local n tries=0 configs=() reader=()
    ! is_secure || configs=("$WORK/writer.kcat" "$WORK/reader.kcat") reader=(-F "$WORK/reader.kcat")
    # A kcat consumer exits on an unknown topic, so wait until every broker has the last topic in its metadata.
    for n in $BROKERS; do
        until kcat "${reader[@]}" -L -b "$(client_address "$n")" 2>/dev/null | grep -q '"invoices" with 1 partition'; do
            tries=$((tries + 1))
            [ "$tries" -lt 200 ] || die "Broker $n does not list the demo's topics: $(tail -n 5 "$WORK/broker-$n.log")"
            sleep 0.1
        done
    done
    SHOP_STAGED=$WORK/staged python3 -B conf/demo/shop.py "$(addresses)" "${configs[@]}" </dev/null >"$WORK/shop.log" 2>&1 &
}

console() { build/dev/console/barnabas -b "$(addresses)" "${CONSOLE_OPTIONS[@]}" "$@"; }

# Succeeds if every partition of "orders" has a full ISR and a committed offset, and both of its consumers have an assignment.
is_steady() {
    console partition list --format json 2>/dev/null | python3 -c '
import json, sys
rows = [p for p in json.load(sys.stdin) if p["topic"] == "orders"]
ok = len(rows) == 6 and all(p["leader"] for p in rows)
ok = ok and all(len([r for r in p["replicas"] if r["in_sync"]]) == 3 for p in rows)
sys.exit(0 if ok else 1)' && console --sample 0 group list --format json 2>/dev/null | python3 -c '
import json, sys
groups = [g for g in json.load(sys.stdin) if g["group"] == "fulfilment"]
ok = groups and groups[0]["state"] == "Stable" and len(groups[0]["members"]) == 2
ok = ok and all(m["partitions"] for m in groups[0]["members"])
ok = ok and len([o for o in groups[0]["offsets"] if o["committed"] is not None]) == 6
sys.exit(0 if ok else 1)'
}

# Succeeds if some records of "page-views" are only in remote storage.
is_tiered() {
    console partition list page-views --format json | python3 -c '
import json, sys
sys.exit(0 if any(p["tiering"]["local_log_start_offset"] for p in json.load(sys.stdin)) else 1)'
}

await_steady() {
    local tries=0
    until { is_steady && { [ -z "$TIERED" ] || is_tiered; }; } 2>/dev/null; do
        tries=$((tries + 1))
        if [ "$tries" -gt 120 ]; then
            tail -n 5 "$WORK/shop.log" "$WORK"/broker-*.log >&2
            die "The partitions and the consumer group were not healthy after a minute. See the logs above."
        fi
        sleep 0.5
    done
}

# print_view ARGUMENTS...: prints a blank line and the output of a command, within 100 columns. On a busy host,
# status 1 is a warning about a slow broker, and 3 means that one did not respond in time.
print_view() {
    print_line
    console "$@" | fold -s -w 100
    case ${PIPESTATUS[0]} in 0 | 1 | 3) ;; *) exit 1 ;; esac
}

print_views() {
    local amounts=size,rec/s,bytes/s
    [ -z "$TIERED" ] || amounts=size,remote,rec/s
    print_view --sample 60 group list --columns group,state,members,rec/s,lag,behind,status
    print_view topic list --columns "topic,partitions,replicas,$amounts,follower_lag,state"
    print_view partition list orders --columns topic,part,leader,replicas,ISR,follower_lag,HW,rec/s,state
    print_view --sample 3 cluster check
    ! is_secure || print_view acl list
    [ -z "$CONNECT" ] || { print_view connector list && print_view schema list; }
}

has_terminal() { [ -t 0 ] && [ -t 1 ]; }

demo() {
    trap cleanup EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    trap 'exit 129' HUP
    WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-demo.XXXXXX") || exit 1
    toolchain_need && packages_need $PACKAGES_BUILD $PACKAGES_DEMO || exit 2
    [ -z "$CONNECT" ] || install_connect
    build
    choose_ports
    cat conf/demo/broker.ini >"$WORK/broker.ini"
    ! is_secure || secure_brokers
    [ -z "$TIERED" ] || tier_brokers
    print_line "$$ $PORT $PROTOCOL" >"$WORK/running"
    start_brokers
    create_topics
    ! is_secure || create_users
    [ -z "$TIERED" ] || tier_topics
    ! has_terminal || create_idle_objects
    start_shop
    [ -z "$CONNECT" ] || start_connect
    await_steady
    if has_terminal; then
        # The console's events begin after the setup above. It runs as a background job because bash defers traps
        # while a foreground command runs.
        console --from 0s <&0 &
        wait "$!"
        return
    fi
    print_views
}

case ${1:-} in
kill | stop | start) control_broker "$@" ;;
stage | end) control_problem "$@" ;;
'') demo ;;
--secure)
    PROTOCOL=SASL_SSL
    demo
    ;;
--tiered)
    TIERED=yes
    demo
    ;;
--connect)
    CONNECT=yes
    . conf/demo/connect.sh
    demo
    ;;
-h | --help) sed -n '2,/^[^#]/s/^# \{0,1\}//p' conf/demo.sh ;;
*)
    print_line "conf/demo.sh: unknown command '$1'; expected --secure, --tiered, --connect, kill, stop, start, stage or end" >&2
    exit 2
    ;;
esac
