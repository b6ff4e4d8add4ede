#!/usr/bin/env bash
# Tests the Debian packages under systemd. This script packages the release build, checks the packages with lintian,
# boots a debootstrap tree with systemd-nspawn, runs container_checks.sh there and checks the shutdown at power-off.
#
# The test needs root and namespaces, and is skipped (exit code 77) without them. debian_tree.sh lists its environment variables.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/service/debian_tree.sh

BOOT_SECONDS=400

# Removes the two cgroups that systemd-nspawn leaves behind.
remove_groups() {
    local controllers path root
    while IFS=: read -r _ controllers path; do
        case $controllers in
        name=systemd) root=/sys/fs/cgroup/systemd ;;
        '') if [ -d /sys/fs/cgroup/unified ]; then root=/sys/fs/cgroup/unified; else root=/sys/fs/cgroup; fi ;;
        *) continue ;;
        esac
        find "$root$path/payload" "$root$path/supervisor" -depth -type d -exec rmdir {} \; 2>/dev/null
    done </proc/self/cgroup
}

# The packages are made from build/release, so nothing is compiled if an earlier stage has built it.
build() {
    DEBFULLNAME='Package Test' DEBEMAIL=builder@example.org conf/build_packages.sh >"$WORK/build.log" 2>&1 || fail "$(tail -n 20 "$WORK/build.log")"
    lintian --allow-root --fail-on error,warning build/packages/*.deb || fail 'lintian rejected the packages'
    echo 'lintian: no errors or warnings'
}

write_settings() {
    cat >"$WORK/tree/etc/barnabas/$1.ini" <<INI
[broker]
node.id = $1
process.roles = broker,controller
listeners = PLAINTEXT://127.0.0.1:909$1,CONTROLLER://127.0.0.1:919$1
controller.listener.names = CONTROLLER
controller.quorum.voters = 1@127.0.0.1:9191,2@127.0.0.1:9192,3@127.0.0.1:9193
INI
}

prepare_container() {
    local node unit=$WORK/tree/etc/systemd/system
    mkdir -p "$WORK/tree" "$WORK/result"
    tar -C "$WORK/tree" -xf "$ARCHIVE" || exit 1
    cp -r build/packages "$WORK/tree/packages" || exit 1
    mkdir -p "$WORK/tree/etc/barnabas" "$WORK/tree/var/log/journal"
    for node in 1 2 3; do write_settings "$node"; done
    printf '[broker]\nnode.id = one\n' >"$WORK/tree/etc/barnabas/wrong.ini"
    cp tests/service/container_checks.sh "$WORK/tree/container_checks.sh"
    cat >"$unit/inside.service" <<'UNIT'
[Unit]
Description=Broker service test
[Service]
Type=oneshot
ExecStart=/bin/bash /container_checks.sh
StandardOutput=append:/result/log
StandardError=inherit
# Start poweroff.target directly, because the minimal container has no logind.
ExecStopPost=/bin/systemctl --no-block --job-mode=replace-irreversibly start poweroff.target
UNIT
    mkdir -p "$unit/multi-user.target.wants"
    ln -s ../inside.service "$unit/multi-user.target.wants/inside.service"
}

boot() {
    timeout --kill-after=10 "$BOOT_SECONDS" systemd-nspawn --boot --register=no --keep-unit --private-network \
        --system-call-filter=cachestat --machine="barnabas-$$" --bind="$WORK/result:/result" --directory="$WORK/tree" </dev/null >"$WORK/console" 2>&1
    local status=$?
    remove_groups
    if [ ! -s "$WORK/result/log" ]; then
        tail -n 10 "$WORK/console"
        skip 'systemd does not boot under systemd-nspawn here'
    fi
    journalctl -D "$WORK/tree/var/log/journal" -o short-monotonic --no-pager >"$WORK/journal" 2>/dev/null
    cat "$WORK/result/log"
    [ "$status" -ne 124 ] || fail "the container did not power off within $BOOT_SECONDS s"
}

fail_with_journal() {
    grep -E 'barnabas|network' "$WORK/journal" | tail -n 60
    fail "$*"
}

# At power-off, the brokers must shut down cleanly before the network stops.
check_power_off() {
    local node
    for node in 1 2 3; do
        [ -f "$WORK/tree/var/lib/barnabas/$node/.kafka_cleanshutdown" ] ||
            fail_with_journal "broker $node was not stopped cleanly at power-off"
    done
    awk '/Stopped target.* network-online.target/ { network = NR }
        /Stopped barnabasd@[123].service/ { last = NR }
        END { exit !(last > 0 && network > last) }' "$WORK/journal" || fail_with_journal 'the network stopped before the brokers'
    ! grep -qE 'barnabasd@[123].*(timed out|SIGABRT|core-dump)' "$WORK/journal" || fail_with_journal 'a broker timed out or crashed during shutdown'
    printf 'power-off: clean\n'
}

begin_test systemd systemd-container lintian
build
make_archive "$(. /etc/os-release && printf '%s' "$VERSION_CODENAME")" systemd systemd-sysv dbus $PACKAGES_RUN
prepare_container
boot
grep -q '^inside: passed$' "$WORK/result/log" || fail 'the checks in container_checks.sh failed'
check_power_off
