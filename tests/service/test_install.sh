#!/usr/bin/env bash
# Installs into a temporary prefix and checks the programs, example config, man pages, manual, completions and units.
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
"$ROOT/bin/barnabasd" --config "$ROOT/share/barnabas/broker.ini" --check-config >/dev/null || fail 'the example config is invalid'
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
SOURCES=$(dirname "$0")/../..
for docs in "$ROOT"/share/doc/barnabas{,d}; do
    diff -r -x alerts.md -x json-fields.md -x metrics.md "$SOURCES/common/docs" "$docs" || fail "$docs is not the whole manual"
    "$ROOT/bin/barnabas" --help=alerts | cmp - "$docs/alerts.md" || fail "$docs lacks the alerts"
    "$ROOT/bin/barnabas" --help=json | cmp - "$docs/json-fields.md" || fail "$docs lacks the JSON fields"
    "$ROOT/bin/barnabasd" --help=metrics | cmp - "$docs/metrics.md" || fail "$docs lacks the metrics"
done
runbooks=$(sed -n 's/^ *runbook: //p' "$ROOT/share/barnabas/monitoring/alerts.yml")
[ -n "$runbooks" ] || fail 'the alerts have no runbook links'
while IFS='#' read -r page anchor; do
    [[ $page == "$ROOT"/* ]] && grep -qix "### $anchor" "$page" || fail "an alert links to $page#$anchor, which is not installed"
done <<<"$runbooks"
[ -f "$ROOT/lib/sysusers.d/barnabas.conf" ] || fail 'no sysusers.d file'

for name in $(sed -nE 's/^#([a-z.]+) = .*/\1/p' "$ROOT/share/barnabas/broker.ini"); do
    grep -q "^\.B $name = " "$ROOT/share/man/man8/barnabasd.8" || fail "broker.ini suggests the unknown setting $name"
done

# check_completion PREVIOUS_WORD CURRENT_WORD EXPECTED
check_completion() {
    local COMPREPLY=() COMP_WORDS=("$1" "$2")
    _barnabasd "$ROOT/bin/barnabasd" "$2" "$1"
    [ "${COMPREPLY[*]}" = "$3" ] || fail "bash completes '$1 $2' as '${COMPREPLY[*]}', not '$3'"
}
. "$ROOT/share/bash-completion/completions/barnabasd"
check_completion barnabasd f format
check_completion --verbose --check-c --check-config
check_completion format --stand --standalone
check_completion --set node.i node.id=
check_completion --config f ''

for unit in "$ROOT"/lib/systemd/system/barnabas{-mirror@,d,d@}.service; do
    grep -qE "^ExecStart=$ROOT/bin/barnabasd? " "$unit" || fail "$unit does not use the installation prefix"
    systemd-analyze verify --man=no "$unit" >"$WORK/verify.log" 2>&1 && ! grep -qE 'barnabas(d|-mirror)' "$WORK/verify.log" ||
        fail "$(cat "$WORK/verify.log")"
done
sed 's/^Type=notify/Type=notifi/' "$unit" >"$WORK/wrong@.service"
systemd-analyze verify --man=no "$WORK/wrong@.service" 2>&1 | grep -q notifi || fail 'systemd-analyze accepted a deliberately invalid unit'
