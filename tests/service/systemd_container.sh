#!/usr/bin/env bash
# Tests the Debian packages under systemd. This script packages the release build, checks the packages with lintian,
# boots a debootstrap tree with systemd-nspawn, runs container_checks.sh there and checks the shutdown at power-off.
#
# The tree is cached in ${BARNABAS_SERVICE_CACHE:-~/.cache/barnabas-service}. The test needs root, namespaces,
# lintian, systemd-container and debootstrap, and is skipped (exit code 77) without them.
set -u
cd "$(dirname "$0")/../.." || exit 1
. conf/debian_packages.sh

CACHE=${BARNABAS_SERVICE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-service}
WORK=
BOOT_SECONDS=400

cleanup() {
    trap - EXIT INT TERM
    [ -z "$WORK" ] || rm -rf "$WORK"
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

skip() {
    printf 'SKIP: %s\n' "$*"
    exit 77
}

fail() {
    printf 'nspawn: %s\n' "$*"
    exit 1
}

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

check_prerequisites() {
    local program
    [ "$(id -u)" -eq 0 ] || skip 'systemd-nspawn and debootstrap need root'
    for program in debootstrap systemd-nspawn journalctl lintian; do
        command -v "$program" >/dev/null ||
            skip "$program is not installed: apt-get install debootstrap systemd-container systemd lintian"
    done
    unshare --mount --pid --net --ipc --uts --fork true 2>/dev/null || skip 'cannot create namespaces on this machine'
}

# Builds and caches a tar file of a minimal Debian with systemd and the runtime dependencies.
make_tree() {
    local suite mirror packages name
    suite=$(. /etc/os-release && printf '%s' "${VERSION_CODENAME:-}")
    packages=$(printf 'systemd,systemd-sysv,dbus'; printf ',%s' $PACKAGES_RUN)
    name=$CACHE/tree-$suite-$(printf '%s' "$packages" | cksum | cut -d ' ' -f 1).tar
    TREE=$name
    [ ! -f "$name" ] || return 0
    mirror=$(apt-get indextargets --format '$(CODENAME) $(REPO_URI)' 'Created-By: Packages' 2>/dev/null |
        sed -n "s/^$suite //p" | head -n 1)
    [ -n "$mirror" ] || skip "apt's sources name no mirror of '$suite'"
    printf 'Making a Debian %s tree (once; kept as %s)\n' "$suite" "$name"
    if ! debootstrap --variant=minbase --include="$packages" "$suite" "$WORK/base" "$mirror" >"$WORK/debootstrap.log" 2>&1; then
        tail -n 3 "$WORK/debootstrap.log"
        skip "debootstrap could not create the container file system"
    fi
    rm -rf "$WORK/base/var/cache/apt/archives" "$WORK/base/var/lib/apt/lists" "$WORK/base/usr/share/doc"
    mkdir -p "$CACHE" && tar --numeric-owner -C "$WORK/base" -cf "$name.new" . && mv "$name.new" "$name" || exit 1
    rm -rf "$WORK/base"
}

# The packages are made from build/release, so nothing is compiled if an earlier stage has built it.
build() {
    conf/build_packages.sh >"$WORK/build.log" 2>&1 || fail "$(tail -n 20 "$WORK/build.log")"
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
    tar -C "$WORK/tree" -xf "$TREE" || exit 1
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

WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-nspawn.XXXXXX") || exit 1
check_prerequisites
build
make_tree
prepare_container
boot
grep -q '^inside: passed$' "$WORK/result/log" || fail 'the checks in container_checks.sh failed'
check_power_off
