#!/usr/bin/env bash
# Installs into a temporary prefix and checks the programs, example config, man pages, systemd unit and sd_notify
# messages.
set -u
BUILD=$1
command -v systemd-analyze >/dev/null || { echo 'SKIP: systemd-analyze is not installed'; exit 77; }
WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-service.XXXXXX") || exit 1
trap 'rm -rf "$WORK"' EXIT
fail() { printf 'service: %s\n' "$*"; exit 1; }

cmake --install "$BUILD" --prefix "$WORK/root/usr" >"$WORK/install.log" 2>&1 || { cat "$WORK/install.log"; exit 1; }
ROOT=$WORK/root/usr
"$ROOT/bin/barnabasd" --version | grep -q '^barnabasd [0-9]' || fail 'barnabasd does not run'
"$ROOT/bin/barnabas" --version | grep -q '^barnabas [0-9]' || fail 'barnabas does not run'
"$ROOT/bin/barnabasd" --config "$ROOT/share/doc/barnabas/broker.ini" --check-config >/dev/null || fail 'the example config is invalid'
for page in man1/barnabas.1 man8/barnabasd.8; do
    grep -q '^\.SH OPTIONS' "$ROOT/share/man/$page" || fail "no manual page $page"
    if command -v groff >/dev/null; then
        groff -man -Tutf8 -ww "$ROOT/share/man/$page" 2>"$WORK/groff.log" >/dev/null
        [ ! -s "$WORK/groff.log" ] || { cat "$WORK/groff.log"; fail "$page is not valid roff"; }
    fi
done
"$ROOT/bin/barnabasd" --help=settings | grep -o '^[a-z][a-z.]* =' | while read -r name _; do
    grep -q "^\.B $name = " "$ROOT/share/man/man8/barnabasd.8" || fail "barnabasd.8 does not document $name"
done || exit 1
[ -f "$ROOT/lib/sysusers.d/barnabas.conf" ] || fail 'no sysusers.d file'

UNIT=$ROOT/lib/systemd/system/barnabasd@.service
grep -q "^ExecStart=$ROOT/bin/barnabasd " "$UNIT" || fail 'the unit does not use the installation prefix'
systemd-analyze verify "$UNIT" >"$WORK/verify.log" 2>&1 || { cat "$WORK/verify.log"; exit 1; }
grep -q 'barnabasd@' "$WORK/verify.log" && { cat "$WORK/verify.log"; exit 1; }
# log.dirs in the config file takes precedence over the unit's default data directory.
printf 'log.dirs = /srv/a\n' >"$WORK/main.ini"
COMMAND=$(sed -n "s#/etc/barnabas/%i#$WORK/main#; s/^ExecStart=//p" "$UNIT")
$COMMAND --check-config | grep -q 'data in /srv/a$' || fail 'the unit overrides log.dirs'
sed 's/^Type=notify/Type=notifi/' "$UNIT" >"$WORK/wrong@.service"
systemd-analyze verify "$WORK/wrong@.service" 2>&1 | grep -q notifi || fail 'systemd-analyze accepted a deliberately invalid unit'

# Act as the service manager and check the sd_notify messages.
python3 - "$ROOT/bin/barnabasd" "$WORK" <<'PY' || fail 'unexpected sd_notify messages'
import os, signal, socket, subprocess, sys
binary, work = sys.argv[1:]
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(work + '/notify')
manager.settimeout(30)
with socket.socket() as probe:
    probe.bind(('127.0.0.1', 0))
    port = probe.getsockname()[1]
broker = subprocess.Popen([binary, '--data-dir', work + '/data', '--set', 'listeners=PLAINTEXT://127.0.0.1:%d' % port],
                          env=dict(os.environ, NOTIFY_SOCKET=work + '/notify'), stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL)
try:
    message = manager.recv(4096).decode()
    assert 'READY=1' in message, message
    socket.create_connection(('127.0.0.1', port), 5).close()
    broker.send_signal(signal.SIGTERM)
    message = manager.recv(4096).decode()
    assert 'STOPPING=1' in message, message
    assert broker.wait(30) == 0
finally:
    broker.kill()
PY
