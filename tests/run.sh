#!/usr/bin/env bash
# Installs missing Debian packages, builds Barnabas and runs its tests. CTest runs the C tests, and pytest the others.
#
#   tests/run.sh                        the quick suite, built in build/dev like the demo
#   tests/run.sh PATH [PYTEST_ARG...]   the Python tests in a file or folder; PATH::NAME selects one test
#   tests/run.sh -k NAME | -m MARKER    the Python tests with that name or marker; long ones run only with "-m long"
#   tests/run.sh CTEST_ARG...           some C tests, such as "-R quorum" or "-L unit" (labels are folder names)
#   tests/run.sh --lint [--format]      the usual checkers on new files, which --format formats; see tests/lint/new_files.py
#   tests/run.sh --ci                   what every change must pass, in 30 minutes; see run_ci below; needs root and Debian 12
#   tests/run.sh --all                  everything but the long tests; see run_all below; needs root and Debian 12
#   tests/run.sh --coverage             the quick suite, then line coverage; the report is build/coverage/report/index.html
#
# Exit status: 0 if all passed, 1 if a build or a test failed, 2 if packages cannot be installed.
# With --ci, --all or CI=true, compiler warnings are errors. With CI=true, a skipped test is a failure.
# With --ci, BARNABAS_BASE is the commit that the change starts from; see tests/ci_selection.py.
set -u -o pipefail
cd "$(dirname "$0")/.." || exit 1
. conf/debian_packages.sh
. tests/python_environment.sh

export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
[[ ${CI:-} != true && ${1:-} != --ci && ${1:-} != --all ]] || BARNABAS_WERROR=ON
CORES=$(nproc)
QUICK='not slow and not interop and not long'
SMALL_JOURNAL=log.journal.bytes=4194304 # With the default, which --all keeps, the quick tests' nodes would write 8 GB of zeros.
CI_SLOW_TESTS_SECONDS=160 # After this time, --ci starts no more slow tests.
WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-tests.XXXXXX") || exit 1
trap 'rm -rf "$WORK"' EXIT

# install_packages [NAME...]: installs these packages and those of the quick suite, or exits.
install_packages() {
    use_python_environment && packages_need $PACKAGES_BUILD $PACKAGES_TEST "$@" && packages_unpack_kerberos || exit 2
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

# build PRESET [TARGET...]
build() {
    configure "$1" && ninja -C "build/$1" "${@:2}"
}

# run_ctest PRESET [CTEST_ARG...]
run_ctest() {
    local results
    results=$(mktemp "$WORK/ctest.XXXXXX") || return
    ctest --test-dir "build/$1" --output-on-failure --no-tests=error -j $((CORES + 1)) --output-junit "$results.xml" "${@:2}" |
        tee "$results" || return
    [ "${CI:-}" != true ] || ! grep -F '(Skipped)' "$results"
}

# run_pytest PRESET [PYTEST_ARG...]
run_pytest() {
    BARNABAS_BUILD=build/$1 pytest --junitxml "$(mktemp "$WORK/pytest.XXXXXX").xml" --maxprocesses 16 "${@:2}"
}

# step COMMAND...: runs the command, and records its status and time for the summary. Returns that status.
step() {
    local started=$SECONDS status=0
    echo "After $SECONDS s: $*"
    "$@" || status=$?
    echo "$status $((SECONDS - started)) $*" >>"$WORK/steps"
    return "$status"
}

# Prints the summary, and exits with 1 if a step has failed.
finish() {
    tests/summary.py "$WORK" "$SECONDS"
    exit
}

# start_background NICENESS COMMAND...: tests with real nodes mostly wait, so steps that only compute run beside them.
start_background() {
    : >"$WORK/background.log"
    (
        trap 'exit 130' INT # A background job would otherwise ignore SIGINT, and so would its tests.
        renice -n "$1" -p "$BASHPID" >/dev/null
        "${@:2}"
        exit 0 # Each step has recorded its own status.
    ) >>"$WORK/background.log" 2>&1 &
    BACKGROUND_PID=$! BACKGROUND_COMMAND=${*:2}
}

# Shows the output of the background steps until they end.
finish_background() {
    tail -n +1 -f --pid "$BACKGROUND_PID" "$WORK/background.log"
    wait "$BACKGROUND_PID" || echo "$? 0 $BACKGROUND_COMMAND" >>"$WORK/steps"
}

quick_c_tests() {
    step build "$1" --quiet unit_test_programs && BARNABAS_QUICK=1 step run_ctest "$1" -LE 'slow|exhaustive'
}

# Every worker imports all the files that it is given, so those without a quick test are left out first.
quick_python_tests() {
    local tests
    tests=$(BARNABAS_BUILD=build/$1 pytest tests -m "$QUICK" --collect-only -q) || { echo "$tests" && return 1; }
    run_pytest "$1" $(sed -n 's|::.*||; T; s|^|tests/|p' <<<"$tests" | sort -u) -m "$QUICK" -n "$2" --setting "$SMALL_JOURNAL"
}

run_quick() {
    step build "$1" test_programs || finish
    start_background 5 quick_c_tests "$1"
    step quick_python_tests "$1" $((5 * CORES))
    finish_background
}

# Writes the order of the slow tests: those of the changed modules, and then the others in an order that differs for each change.
select_slow_tests() {
    tests/ci_selection.py >"$WORK/selection" || return
    # The test of the packages takes minutes, which it is worth only if the packaging has changed.
    sed -i '/^rotating .*test_systemd.py$/d' "$WORK/selection"
}

selected_slow_tests() {
    run_pytest asan $(cut -d ' ' -f 2 "$WORK/selection") -m '(slow or interop) and not long' -n $((2 * CORES + 1)) \
        --start-within "$CI_SLOW_TESTS_SECONDS"
}

run_ci() {
    step tests/lint/new_files.py || finish
    step select_slow_tests && step build asan && step build release installed_files sim {unit_,}test_programs || finish
    # The cases marked SLOW_TEST and the long scenarios would take half of the budget under sanitizers, so only the release build runs them.
    local scenarios='^sim_(disaster|old_disks|undelete|hung_disk|producer_expiry|growth|disk_loss|revert|copy|full_disks|link_faults|healing|full_follower)$'
    BARNABAS_QUICK=1 step run_ctest asan -LE exhaustive -E "$scenarios"
    step run_ctest release -R "^test_|$scenarios" -E test_request_work
    start_background 19 step tests/sim/run_seeds.sh build/release/tests/sim/sim
    # Only this build of barnabasd is optimized at link time.
    step run_pytest release tests/integration/test_{crash_report,failover}.py tests/stored -m "$QUICK" -n $((2 * CORES)) --setting "$SMALL_JOURNAL"
    step quick_python_tests asan $((3 * CORES))
    step selected_slow_tests
    finish_background
}

# These steps run at the lowest priority, so they must have no time limits. They must not build in build/release either.
seeds_and_static_analysis() {
    step tests/sim/compare_builds.py build/{release,asan}/tests/sim/sim
    step tests/lint/clang_tidy.py
    step tests/sim/run_seeds.sh build/release/tests/sim/sim
}

run_all() {
    step tests/lint/new_files.py
    step build asan && step build release installed_files sim unsanitized_tests && step build dev barnabasd barnabas || finish
    step run_ctest asan -LE exhaustive
    step run_ctest release -L unsanitized
    start_background 19 seeds_and_static_analysis
    step tests/mutants/run.py --build build/release --sample 12
    step tests/lint/console_only_build.sh
    step tests/lint/without_features.sh
    step python3 -m tests.lint.macos_build
    step tests/integration/tsan.sh
    step run_pytest release tests -m unsanitized
    step run_pytest asan tests -n $((2 * CORES + 1))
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
--lint)
    install_packages $PACKAGES_TEST_ALL
    step tests/lint/new_files.py "${@:2}"
    ;;
--ci)
    install_packages $PACKAGES_TEST_ALL
    run_ci
    ;;
--all)
    install_packages $PACKAGES_TEST_ALL
    run_all
    ;;
--coverage)
    install_packages gcovr
    step build coverage || finish
    find build/coverage -name '*.gcda' -delete
    run_quick coverage
    step tests/coverage.py
    ;;
-k | -m)
    install_packages
    step build dev test_programs || finish
    step run_pytest dev tests "$@"
    ;;
-*)
    install_packages
    step build dev || finish
    step run_ctest dev "$@"
    ;;
*)
    install_packages
    step build dev test_programs || finish
    step run_pytest dev "$@"
    ;;
esac
finish
