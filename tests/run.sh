#!/usr/bin/env bash
# Installs missing Debian packages, builds Barnabas and runs its tests. CTest runs the C tests, and pytest the others.
#
#   tests/run.sh                        the quick suite, built in build/dev like the demo
#   tests/run.sh PATH [PYTEST_ARG...]   the Python tests in a file or folder; PATH::NAME selects one test
#   tests/run.sh -k NAME | -m MARKER    the Python tests with that name or marker; long ones run only with "-m long"
#   tests/run.sh CTEST_ARG...           some C tests, such as "-R quorum" or "-L unit" (labels are folder names)
#   tests/run.sh --all                  all that a change must pass, as listed in run_all below; needs root and Debian 12
#   tests/run.sh --coverage             the quick suite, then line coverage; the report is build/coverage/report/index.html
#
# Exit status: 0 if all passed, 1 if a build or a test failed, 2 if packages cannot be installed.
# With --all or CI=true, compiler warnings are errors. With CI=true, a skipped test is a failure.
set -u -o pipefail
cd "$(dirname "$0")/.." || exit 1
. conf/debian_packages.sh

export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
[ "${CI:-}" != true ] && [ "${1:-}" != --all ] || BARNABAS_WERROR=ON
CORES=$(nproc)
FAILED=()
WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-tests.XXXXXX") || exit 1
trap 'rm -rf "$WORK"' EXIT

# install_packages [NAME...]: installs these packages and those of the quick suite, or exits.
install_packages() {
    packages_need $PACKAGES_BUILD $PACKAGES_TEST "$@" && packages_unpack_kerberos || exit 2
}

# configure PRESET: this takes seconds, so it is left to Ninja unless the presets or the options have changed.
configure() {
    local cache=build/$1/CMakeCache.txt werror=${BARNABAS_WERROR:-OFF}
    if [ "build/$1/build.ninja" -nt CMakePresets.json ] && grep -qx 'BARNABAS_TESTS:.*=ON' "$cache" &&
        grep -qx "BARNABAS_WERROR:.*=$werror" "$cache"; then
        return 0
    fi
    cmake --preset "$1" -DBARNABAS_TESTS=ON -DBARNABAS_WERROR="$werror" >/dev/null
}

# build PRESET [TARGET...]: configures and builds, or exits.
build() {
    configure "$1" && ninja -C "build/$1" "${@:2}" || exit 1
}

# run_ctest PRESET [CTEST_ARG...]
run_ctest() {
    ctest --test-dir "build/$1" --output-on-failure --no-tests=error -j $((CORES + 1)) "${@:2}" | tee "$WORK/ctest.log" || return
    [ "${CI:-}" != true ] || ! grep -F '(Skipped)' "$WORK/ctest.log"
}

# run_pytest PRESET [PYTEST_ARG...]
run_pytest() {
    BARNABAS_BUILD=build/$1 pytest-3 "${@:2}"
}

# step COMMAND...: runs the command. A failure is reported at the end, so that the remaining steps still run.
step() {
    echo "After $SECONDS s: $*"
    "$@" || FAILED+=("$*")
}

report_failures() {
    [ "${#FAILED[@]}" -eq 0 ] || printf 'Failed: %s\n' "${FAILED[@]}"
    [ "${#FAILED[@]}" -eq 0 ]
}

# start_background NICENESS COMMAND...: tests with real nodes mostly wait, so steps that only compute run beside them.
start_background() {
    : >"$WORK/background.log"
    (
        trap 'exit 130' INT # A background job would otherwise ignore SIGINT, and so would its tests.
        renice -n "$1" -p "$BASHPID" >/dev/null
        FAILED=()
        "${@:2}"
        report_failures
    ) >>"$WORK/background.log" 2>&1 &
    BACKGROUND_PID=$! BACKGROUND_COMMAND=${*:2}
}

# Shows the output of the background steps until they end.
finish_background() {
    tail -n +1 -f --pid "$BACKGROUND_PID" "$WORK/background.log"
    wait "$BACKGROUND_PID" || FAILED+=("$BACKGROUND_COMMAND")
}

quick_c_tests() {
    ninja -C "build/$1" --quiet || exit 1
    step run_ctest "$1" -LE 'slow|exhaustive'
}

run_quick() {
    build "$1" test_programs
    start_background 5 quick_c_tests "$1"
    step run_pytest "$1" tests -m 'not slow and not interop and not long' -n $((3 * CORES)) --maxprocesses 16
    finish_background
}

# These run at the lowest priority, so they must have no time limits. They must not build in build/release either.
seeds_and_static_analysis() {
    step tests/sim/compare_builds.py build/{release,asan}/tests/sim/sim
    step tests/lint/clang_tidy.py
    step tests/sim/run_seeds.sh build/release/tests/sim/sim
}

run_all() {
    step build asan
    step build release installed_files sim unsanitized_tests
    step build dev barnabasd barnabas
    step run_ctest asan -LE exhaustive
    step run_ctest release -L unsanitized
    start_background 19 seeds_and_static_analysis
    step tests/mutants/run.py --build build/release --sample 12
    step tests/lint/console_only_build.sh
    step tests/integration/tsan.sh
    step run_pytest release tests -m unsanitized
    step run_pytest asan tests -n $((2 * CORES + 1)) --maxprocesses 16 --durations 20
    finish_background
}

case ${1:-} in
-h | --help)
    sed -n '2,/^set/s/^# \?//p' tests/run.sh
    exit 0
    ;;
'')
    install_packages
    run_quick dev
    ;;
--all)
    install_packages $PACKAGES_TEST_ALL
    run_all
    ;;
--coverage)
    install_packages gcovr
    build coverage
    find build/coverage -name '*.gcda' -delete
    run_quick coverage
    step tests/coverage.py
    ;;
-k | -m)
    install_packages
    build dev test_programs
    step run_pytest dev tests "$@"
    ;;
-*)
    install_packages
    build dev
    step run_ctest dev "$@"
    ;;
*)
    install_packages
    build dev test_programs
    step run_pytest dev "$@"
    ;;
esac

echo "Finished in $SECONDS s"
report_failures && echo 'All steps passed.'
