#!/usr/bin/env bash
# Builds with warnings as errors. The optimizer and clang each find faults that the sanitizer build does not.
#
#   tests/lint/compiler_warnings.sh [PRESET...]   by default release (the programs, with gcc -O2) and clang (everything)
set -u
cd "$(dirname "$0")/../.." || exit 1
LOG=$(mktemp "${TMPDIR:-/tmp}/barnabas-warnings.XXXXXX") || exit 1
trap 'rm -f "$LOG"' EXIT
status=0
[ $# -gt 0 ] || set -- release clang
for preset in "$@"; do
    if cmake --preset "$preset" -DBARNABAS_WERROR=ON >"$LOG" 2>&1 && cmake --build --preset "$preset" -- -k0 >>"$LOG" 2>&1; then
        printf '%s: no warnings\n' "$preset"
    else
        grep -A 6 -E 'error:|warning:|CMake Error' "$LOG" || tail -n 20 "$LOG"
        printf '%s: FAILED\n' "$preset"
        status=1
    fi
done
exit "$status"
