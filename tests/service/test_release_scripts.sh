#!/usr/bin/env bash
# Checks the scripts behind the version, the packages' maintainer and changelog, the restart delay and the demo's
# progress display. The argument is the project's version.
set -u
cd "$(dirname "$0")/../.." || exit 1
ROOT=$PWD
WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-release.XXXXXX") || exit 1
trap 'rm -rf "$WORK"' EXIT
unset DEBFULLNAME DEBEMAIL EMAIL
export GIT_CONFIG_GLOBAL=$WORK/gitconfig GIT_CONFIG_NOSYSTEM=1
cd "$WORK" || exit 1

# expect PATTERN ACTUAL
expect() { [[ $2 == $1 ]] || { printf 'line %d: expected %q, but got %q\n' "${BASH_LINENO[0]}" "$1" "$2"; exit 1; }; }

maintainer() { env "$@" "$ROOT/conf/debian/maintainer.sh" 2>/dev/null; }
expect 'A B <a@example.org>' "$(maintainer DEBFULLNAME='A B' DEBEMAIL=a@example.org)"
expect 'C D <a@example.org>' "$(maintainer DEBEMAIL='C D <a@example.org>')"
expect "?* <$(id -un)@?*>" "$(maintainer)"

# version FOLDER [CMAKE_OPTION]
version() {
    cmake -DSOURCE_DIR="$WORK/$1" -DRELEASE=1.2.3 -DOUTPUT="$WORK/version.c" "${@:2}" -P "$1/common/build_version.cmake"
    sed -n 's/.*return "\(.*\)";/\1/p' version.c
}
mkdir -p source/common archive
# If this tree is itself an archive, the placeholder has been replaced.
sed 's/^set(commit ".*")/set(commit "$Format:%H$")/' "$ROOT/common/build_version.cmake" >source/common/build_version.cmake
cp "$ROOT/.gitattributes" source
expect 1.2.3 "$(version source)"
expect 1.2.3+0123abcd "$(version source -DCOMMIT=0123abcdef)"
if command -v git >/dev/null; then
    printf '[user]\nname = Git User\nemail = git@example.org\n' >gitconfig
    expect 'Git User <git@example.org>' "$(maintainer)"
    expect 'Git User <a@example.org>' "$(maintainer DEBEMAIL=a@example.org)"
    (cd source && git init -q && git add . && git commit -qm first && git archive HEAD) | tar -x -C archive
    commit=$(git -C source rev-parse HEAD)
    expect "1.2.3+${commit:0:8}" "$(version source)"
    expect "1.2.3+${commit:0:8}" "$(version archive)"
fi

changelog() { "$ROOT/conf/debian/changelog.py" barnabasd "$1" 'A B <a@example.org>' 2>&1; }
expect "barnabasd ($1+git1) unstable; *  \* *"$'\n -- A B <a@example.org>  ???, ?? ??? 20?? 00:00:00 +0000' "$(changelog "$1+git1")"
expect '*add a section for it' "$(changelog 99.0.0)"

expect '*- *' "$("$ROOT/conf/release.sh" notes "v$1")"
expect '*correct one of them' "$("$ROOT/conf/release.sh" notes v99.0.0 2>&1)"

# restart RESULT: prints the seconds that the next start sleeps, in addition to RestartSec=1.
restart() {
    SERVICE_RESULT=$1 "$ROOT/conf/systemd/restart-delay" record
    PATH=$WORK/bin:$PATH "$ROOT/conf/systemd/restart-delay" wait | grep -x '[0-9]*' || echo 0
}
mkdir bin run && printf '#!/bin/sh\necho "$1"\n' >bin/sleep && chmod +x bin/sleep
export RUNTIME_DIRECTORY=$WORK/run
"$ROOT/conf/systemd/restart-delay" wait
expect '0 1 3 7 15 31 59 59' "$(for _ in {1..8}; do restart signal; done | xargs)"
echo $(($(cat run/started) - 300)) >run/started
expect '0 1 0 0 1' "$(for result in core-dump watchdog success exit-code exit-code; do restart "$result"; done | xargs)"

# progress TERM SHELL_COMMAND: prints what a step of the demo writes to a terminal.
progress() {
    TERM=$1 WORK=$WORK python3 -c 'import pty, sys; pty.spawn(sys.argv[1:], stdin_read=lambda fd: b"")' \
        bash -c '. "$0/conf/demo/progress.sh"; with_progress Building sh -c "$1"; echo "status $?"' "$ROOT" "$2" </dev/null
}
expect $'*\rBuilding: 25%, * s\e\\[K*\r\e\\[Kstatus 0\r' "$(progress xterm 'echo "[10/40] Compiling"')"
expect $'*\rBuilding: 42%, * s*' "$(progress xterm 'echo pmstatus:libuv1:amd64:42.8571:Unpacking')"
expect $'Building\r\n*status 0\r' "$(progress dumb 'echo "[10/40] Compiling"')"
expect $'*\e\\[Kno such header\r\nBuilding failed with status 3*status 3\r' "$(progress xterm 'echo "[1/40] a"; echo no such header >&2; exit 3')"
