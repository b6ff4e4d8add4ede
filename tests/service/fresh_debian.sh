#!/usr/bin/env bash
# Runs the two commands of the README in a fresh Debian, as an ordinary user who has sudo and micromamba.
#
#   tests/service/fresh_debian.sh bookworm|trixie [CTEST_ARG...]
#
# The test needs root and micromamba, and is skipped (exit code 77) without them. debian_tree.sh lists its environment variables.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/service/debian_tree.sh

[ $# -gt 0 ] || fail 'name a Debian release: bookworm or trixie'
SUITE=$1
shift
begin_test
make_workstation "$SUITE"
as_user conf/demo.sh || fail "conf/demo.sh failed on Debian $SUITE"
as_user "BARNABAS_WERROR=ON tests/run.sh ${*@Q}" || fail "tests/run.sh failed on Debian $SUITE"
