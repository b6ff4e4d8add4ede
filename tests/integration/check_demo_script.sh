#!/usr/bin/env bash
# Tests conf/demo.sh with and without a terminal, and interrupted by signals. The demo must show a healthy cluster
# and leave no processes or files behind.
set -u
cd "$(dirname "$0")/../.." || exit 1
WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-demotest.XXXXXX") || exit 1
trap 'rm -rf "$WORK"' EXIT
export TMPDIR=$WORK

fail() {
    printf 'demo: %s\n' "$*"
    tail -n 40 "$WORK/out"
    exit 1
}

# Lists leftover demo processes, recognized by the TMPDIR in their environment.
left_over() {
    local pid found=
    for pid in /proc/[0-9]*; do
        [ "${pid#/proc/}" != "$$" ] || continue
        if { tr '\0' '\n' <"$pid/environ" | grep -qx "TMPDIR=$WORK"; } 2>/dev/null &&
            grep -qaE 'barnabasd|kcat|demo.sh|shop.py' "$pid/cmdline" 2>/dev/null; then
            found="$found $(tr '\0' ' ' <"$pid/cmdline")"
        fi
    done
    printf '%s' "$found"
}

check_clean() {
    local tries=0
    until [ -z "$(left_over)" ]; do
        tries=$((tries + 1))
        [ "$tries" -lt 50 ] || fail "processes left running after $1:$(left_over)"
        sleep 0.1
    done
    [ -z "$(find "$WORK" -mindepth 1 -maxdepth 1 -name 'barnabas-demo.*')" ] || fail "files left after $1"
}

conf/demo.sh </dev/null >"$WORK/out" 2>&1 || fail "exited with code $?"
in_sync=$(grep -E '^orders +[0-5] +[123] .*( +[123],[123],[123]){2} .*ok' "$WORK/out")
[ "$(wc -l <<<"$in_sync")" -eq 6 ] || fail 'expected six partitions with a leader and three replicas in sync'
[ "$(awk '{ print $3 }' <<<"$in_sync" | sort -u | wc -l)" -eq 3 ] || fail 'leaders are not spread over all brokers'
grep -qE '^fulfilment +Stable +classic +range +[123] +2 +[0-9]+ ' "$WORK/out" || fail 'expected a stable group with two members'
[ "$(grep -cE '^orders +[0-5] +[0-9]+ +[0-9]+ +[0-9]+ .* fulfilment-[12]' "$WORK/out")" -eq 6 ] || fail 'no committed offsets'
grep -q 'fulfilment-1' "$WORK/out" && grep -q 'fulfilment-2' "$WORK/out" || fail 'one member has no partitions'
check_clean 'a normal exit'

for signal in INT TERM HUP; do
    # Shell background jobs ignore SIGINT, so Python starts the demo and signals its process group.
    python3 - "$signal" "$WORK/out" <<'PY' || fail "the demo did not exit on SIG$signal"
import os, signal, subprocess, sys, time
signal.signal(signal.SIGINT, signal.default_int_handler)
with open(sys.argv[2], 'w') as out:
    demo = subprocess.Popen(['conf/demo.sh'], stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True)
    end = time.monotonic() + 120
    while '\nbrokers ' not in open(sys.argv[2]).read():
        if time.monotonic() > end or demo.poll() is not None:
            sys.exit('the demo did not start its brokers')
        time.sleep(0.02)
    time.sleep(0.3)
    os.killpg(demo.pid, getattr(signal, 'SIG' + sys.argv[1]))
    demo.wait(60)
PY
    check_clean "SIG$signal"
done

python3 -B tests/integration/check_demo_survives_broker_failure.py >"$WORK/out" 2>&1 || fail 'the interactive test failed'
check_clean 'kill and start'
python3 -B tests/integration/check_demo_survives_broker_failure.py --secure >"$WORK/out" 2>&1 || fail 'the secure demo failed'
check_clean 'the secure demo'
conf/demo.sh --tiered </dev/null >"$WORK/out" 2>&1 || fail "the tiered demo exited with code $?"
grep -qE '^page-views +6 +3 +2( +[0-9.]+ [KM]iB){2} ' "$WORK/out" || fail 'expected a local and a remote size'
check_clean 'the tiered demo'

# If the default port is in use, the demo reports the owning process and chooses other ports.
python3 - "$WORK/out" <<'PY' || fail 'a port conflict was not handled'
import re, socket, subprocess, sys
taken = socket.socket()
taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
try:
    taken.bind(('127.0.0.1', 9092))
    taken.listen()
except OSError:
    pass
with open(sys.argv[1], 'w') as out:
    code = subprocess.call(['conf/demo.sh'], stdin=subprocess.DEVNULL, stdout=out, stderr=out)
text = open(sys.argv[1]).read()
ok = code == 0 and re.search(r'in use by .*\(pid \d+\)|in use by another process', text) and re.search(r'/barnabas -b 127\.0\.0\.1:\d+', text)
sys.exit(0 if ok else 1)
PY
check_clean 'a port conflict'
