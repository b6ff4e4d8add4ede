#!/usr/bin/env bash
# Cross-builds the tarball and the unit tests for arm64 in a Debian 12 tree, without optimization. It runs three nodes of the tarball,
# and then the unit tests, under qemu-user. The tarball replaces the one for arm64 in build/packages.
# The emulator keeps the host's page size and memory ordering, so this test finds no faults that depend on them.
#
#   tests/service/arm64.sh [--no-unit-tests | CTEST_ARG...]
#
# The test needs Linux 6.7, root and micromamba, and is skipped (exit code 77) without the last two.
# debian_tree.sh lists its environment variables.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/service/debian_tree.sh
. tests/python_environment.sh

begin_test qemu-user-static kcat
use_python_environment || exit 2
make_workstation bookworm
as_user 'sudo dpkg --add-architecture arm64; . conf/debian_packages.sh
    packages_need $(packages_for_arm64 $PACKAGES_BUILD libcmocka-dev librdkafka-dev openssl)' || fail 'cannot install the cross compiler'
# The tree was made without /usr/share/doc.
as_root 'apt-get -qq -y reinstall libc-bin ncurses-base >/dev/null' || fail 'cannot install the licences'
as_user '. conf/toolchain.sh; toolchain_need
    cmake --preset dev --log-level=WARNING -DBARNABAS_WERROR=ON --toolchain "$PWD/conf/portable/arm64.cmake"
    GZIP_LEVEL=1 conf/build_packages.sh --portable --arm64 --build-dir build/dev' || fail 'the build for arm64 failed'
rm -f build/packages/*-aarch64.tar.gz
install -D -m 644 -t build/packages "$TREE"/home/tester/barnabas/build/packages/*.tar.gz || exit 1
python3 -B -m pytest -m long tests/service/test_portable_arm64.py || fail 'the tarball failed on arm64'
[ "${1:-}" != --no-unit-tests ] || exit 0
as_user ". conf/toolchain.sh; toolchain_need
    cmake --build --preset dev --target tests/unit/all tests/console/all
    ctest --test-dir build/dev --output-on-failure --no-tests=error -j $(nproc) -L 'unit|console' -E 'console_terminal|verdicts' ${*@Q}" || fail 'the unit tests failed on arm64'
