#!/bin/bash
# Runs inside the container that systemd_container.sh boots. Three service instances must start, form a cluster, restart
# after a crash and stop cleanly. Prints "inside: passed" on success.
set -u

log() { printf '%3d s  %s\n' "$SECONDS" "$*"; }

fail() {
    log "FAILED: $*"
    systemctl --no-pager --full status 'barnabasd@*'
    journalctl --no-pager -u 'barnabasd@*' | tail -n 60
    exit 1
}

property() { systemctl show -P "$2" "barnabasd@$1"; }

all_active() {
    local node
    for node in 1 2 3; do
        [ "$(property "$node" ActiveState)/$(property "$node" SubState)" = active/running ] || return 1
    done
}

# Succeeds if broker $1 reports all three brokers as up.
one_cluster() {
    local up
    up=$(barnabas -b 127.0.0.1:909"$1" --once brokers 2>&1 | grep -cE '^ *[123] .* (up|empty|evacuated)( |$)')
    [ "$up" -eq 3 ]
}

until_true() {
    local tries=0
    until "$@"; do
        tries=$((tries + 1))
        [ "$tries" -lt 100 ] || fail "timed out after 20 s: $*"
        sleep 0.2
    done
}

start_all() {
    systemctl start barnabasd@1 barnabasd@2 barnabasd@3 || fail 'systemctl start'
    all_active || fail 'not all services are active'
    log 'three services are active'
    for node in 1 2 3; do until_true one_cluster "$node"; done
    log 'the brokers formed a cluster'
}

# The unit's system call filter must allow mincore(), which the broker uses to avoid blocking on disk reads
# (broker/os/page_cache_prefetch.c).
mincore_allowed() {
    local number=27
    [ "$(uname -m)" = x86_64 ] || number=232
    cat >/run/mincore.pl <<'END'
my $bytes = "x" x 8192;
my $at = unpack("Q", pack("p", $bytes));
my $pages = "\0" x 8;
exit(syscall($ARGV[0], $at - $at % 4096, 4096, $pages) == 0 ? 0 : 1);
END
    systemd-run --quiet --wait -p "SystemCallFilter=$(property 1 SystemCallFilter)" -p SystemCallErrorNumber=EPERM \
        perl /run/mincore.pl "$number"
}

restarted() { [ "$(property 2 NRestarts)" = 1 ] && all_active; }

stop_in_order() {
    local node started
    for node in 1 2 3; do
        started=$SECONDS
        systemctl stop "barnabasd@$node" || fail "systemctl stop barnabasd@$node"
        [ "$(property "$node" ActiveState)/$(property "$node" Result)/$(property "$node" ExecMainStatus)" = inactive/success/0 ] ||
            fail "barnabasd@$node did not exit successfully"
        [ -f "/var/lib/barnabas/$node/.kafka_cleanshutdown" ] || fail "barnabasd@$node did not stop cleanly"
        [ $((SECONDS - started)) -le 15 ] || fail "barnabasd@$node took $((SECONDS - started)) s to stop"
        [ "$node" = 3 ] || [ "$(property 3 ActiveState)" = active ] || fail 'another instance stopped too'
        log "barnabasd@$node stopped after $((SECONDS - started)) s"
    done
}

id barnabas >/dev/null || fail 'systemd-sysusers did not create the user'
log 'booted'
start_all
[ "$(stat -c '%U %a' /var/lib/barnabas/1)" = 'barnabas 700' ] || fail 'the data directory has the wrong owner or mode'
[ "$(stat -c %U "/proc/$(property 1 MainPID)")" = barnabas ] || fail 'the broker does not run as its user'

mincore_allowed || fail 'the system call filter of the service blocks mincore'

systemctl kill -s KILL barnabasd@2
until_true restarted
until_true one_cluster 1
log 'the killed broker was restarted'

systemctl start barnabasd@wrong 2>/dev/null && fail 'the service started with an invalid config'
[ "$(property wrong ActiveState)/$(property wrong NRestarts)/$(property wrong ExecMainStatus)" = failed/0/2 ] ||
    fail 'an invalid config must give exit code 2 and no restart'
log 'the service with an invalid config was not restarted'

stop_in_order
start_all
log 'left running for the power-off'
echo 'inside: passed'
