#!/usr/bin/env bash
# Checks that the console builds and passes its quick tests without the features connect, backups and mirror, or without those
# that the arguments name. It removes their lines and their folders in a copy of the sources, build/without-features.
#
# The tests need a broker, which is $BARNABASD or else that of build/dev.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck disable=SC1091
. tests/python_environment.sh
# shellcheck disable=SC2119
use_python_environment || exit 2
[ $# != 0 ] || set -- connect backups mirror
export BARNABASD=${BARNABASD:-$PWD/build/dev/broker/barnabasd}
COPY=$PWD/build/without-features

fail() {
    echo "without-features: $*"
    exit 1
}

[ -x "$BARNABASD" ] || fail "$BARNABASD is missing; build it first"
# The copy keeps its build folder and the files' times, so that the next run builds only what has changed.
mkdir -p "$COPY" || exit 1
find "$COPY" -mindepth 1 -maxdepth 1 ! -name build -exec rm -r {} + || fail "cannot empty $COPY"
tar -c --exclude=./build --exclude=./.git . | tar -x -C "$COPY" || fail 'cannot copy the sources'
cd "$COPY" || exit 1
for feature in "$@"; do
    grep -q "X($feature)" console/features/list.c || fail "console/features/list.c has no feature $feature"
    sed -i "/X($feature)/d" console/features/list.c
    rm -rf "console/features/$feature" "tests/console/features/$feature"
done
rm -r tests/console/all_features

cmake --preset dev -DBARNABAS_TESTS=ON -DBARNABAS_WERROR=ON >/dev/null || fail 'CMake failed'
ninja -C build/dev --quiet console_test_programs || fail 'the build failed'
BARNABAS_QUICK=1 ctest --test-dir build/dev --output-on-failure --no-tests=error -j "$(nproc)" -R '^test_console_' \
    -LE slow || fail 'the C tests failed'
BARNABAS_BUILD=build/dev pytest tests/console -n "$((3 * $(nproc)))" \
    -m 'not slow and not interop and not long and not all_features' || fail 'the Python tests failed'
echo "without-features: the console builds and passes its tests without $*"
