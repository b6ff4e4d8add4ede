#!/usr/bin/env bash
# Cross-builds the two programs and the unit tests for arm64 in a Debian 12 tree, and runs the tests under qemu-user.
# The emulator keeps the host's page size and memory ordering, so this test finds no faults that depend on them.
#
#   tests/service/arm64.sh [CTEST_ARG...]
#
# The test needs root, and is skipped (exit code 77) without it. debian_tree.sh lists its environment variables.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/service/debian_tree.sh

# Libraries are installed for arm64, and tools for the host.
PACKAGES='gcc-aarch64-linux-gnu qemu-user pkgconf:arm64 openssl'
for package in $PACKAGES_BUILD libcmocka-dev librdkafka-dev; do
    case $package in
    gcc | pkg-config) ;;
    lib*-dev | zlib1g-dev) PACKAGES+=" $package:arm64" ;;
    *) PACKAGES+=" $package" ;;
    esac
done

begin_test
make_workstation bookworm
as_user "sudo dpkg --add-architecture arm64; . conf/debian_packages.sh; packages_need $PACKAGES" || fail 'cannot install the cross compiler'
as_user 'PKG_CONFIG=aarch64-linux-gnu-pkg-config cmake --preset dev --log-level=WARNING -DBARNABAS_WERROR=ON \
        -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_C_COMPILER=aarch64-linux-gnu-gcc \
        -DCMAKE_CROSSCOMPILING_EMULATOR=qemu-aarch64
    cmake --build --preset dev --target barnabasd barnabas tests/unit/all' || fail 'the build for arm64 failed'
as_user "ctest --test-dir build/dev --output-on-failure --no-tests=error -j $(nproc) -L unit ${*@Q}" || fail 'the unit tests failed on arm64'
