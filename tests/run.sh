#!/usr/bin/env bash
# Installs missing Debian packages, builds Barnabas and runs its tests.
#
#   tests/run.sh              unit, broker, integration, console and short simulator tests, from one build
#   tests/run.sh CTEST_ARG... a selection of tests, such as "-R quorum" or "-L unit" (labels are folder names)
#   tests/run.sh --all        the tests under sanitizers, then the stages listed below; needs root and Debian 12
#   tests/run.sh --coverage   the quick tests, then line coverage; the report is build/coverage/report/index.html
#
# Exit status: 0 if all passed, 1 if a test failed, 2 if packages cannot be installed.
# With CI=true, compiler warnings are errors and a skipped test is a failure.
set -u
cd "$(dirname "$0")/.." || exit 1
. conf/debian_packages.sh
. tests/exhaustive_tests.sh

# Each stage is a script under tests/ that exits with 0, or with 77 if it cannot run on this machine.
STAGES='service/systemd_container integration/tsan integration/check_memory_leaks integration/check_demo_script lint/console_only_build'
# These stages only compute, so they run at low priority beside the interoperability tests, which mostly wait.
COMPUTE_STAGES='lint/compiler_warnings lint/clang_tidy sim/run_seeds broker/run_release_tests'
WERROR=${BARNABAS_WERROR:-OFF}
[ "${CI:-}" != true ] || WERROR=ON
PASSED=0
FAILED=()
SKIPPED=()
LOG=$(mktemp "${TMPDIR:-/tmp}/barnabas-tests.XXXXXX") || exit 1
trap 'rm -f "$LOG"' EXIT

# Configures and builds the CMake preset $1, and exits on failure.
build() {
    cmake --preset "$1" -DBARNABAS_WERROR="$WERROR" >"$LOG" 2>&1 || { cat "$LOG" >&2; exit 1; }
    cmake --build --preset "$1" || exit 1
}

# Runs ctest with several tests per core, because tests with real brokers mostly wait.
# Usage: run_ctest PRESET JOBS_PER_CORE [CTEST_ARG...]
run_ctest() {
    local name result status
    UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1} \
        ctest --test-dir "build/$1" --output-on-failure --no-tests=error -j "$(($2 * $(nproc)))" "${@:3}" 2>&1 | tee "$LOG"
    status=${PIPESTATUS[0]}
    while read -r name result; do
        case $result in
        Passed) PASSED=$((PASSED + 1)) ;;
        Skipped) SKIPPED+=("$name") ;;
        *) FAILED+=("$name") ;;
        esac
    done < <(sed -nE 's/^ *[0-9]+\/[0-9]+ Test +#[0-9]+: ([^ ]+) [ .*]*([A-Za-z]+).*/\1 \2/p' "$LOG")
    [ "$status" -eq 0 ] || [ "${#FAILED[@]}" -gt 0 ] || FAILED+=(ctest)
}

run_stage() {
    echo "Running $1 (after $SECONDS s)"
    "$@"
    case $? in
    0) PASSED=$((PASSED + 1)) ;;
    77) SKIPPED+=("$1") ;;
    *) FAILED+=("$1") ;;
    esac
}

run_interop_and_compute_stages() {
    local stage pid
    (
        renice -n 19 -p "$BASHPID" >/dev/null
        FAILED=() SKIPPED=()
        for stage in $COMPUTE_STAGES; do
            run_stage "tests/$stage.sh"
        done
        [ -z "${FAILED[*]}${SKIPPED[*]}" ] || { printf 'Failed: %s\n' "${FAILED[@]}" "${SKIPPED[@]}"; exit 1; }
    ) >"$LOG" 2>&1 &
    pid=$!
    run_stage tests/interop/run.sh --short
    if wait "$pid"; then PASSED=$((PASSED + 1)); else FAILED+=("at least one of $COMPUTE_STAGES"); fi
    cat "$LOG"
}

case ${1:-} in
-h | --help)
    sed -n '2,/^set/s/^# \?//p' tests/run.sh
    exit 0
    ;;
--all)
    packages_need $PACKAGES_BUILD $PACKAGES_TEST $PACKAGES_TEST_ALL && packages_unpack_kerberos || exit 2
    build asan
    run_ctest asan 2 -E "$EXHAUSTIVE_PATTERN"
    run_interop_and_compute_stages
    for stage in $STAGES; do
        run_stage "tests/$stage.sh"
    done
    ;;
--coverage)
    packages_need $PACKAGES_BUILD $PACKAGES_TEST gcovr && packages_unpack_kerberos || exit 2
    build coverage
    find build/coverage -name '*.gcda' -delete
    run_ctest coverage 4 -LE slow
    run_stage tests/coverage.py
    ;;
*)
    packages_need $PACKAGES_BUILD $PACKAGES_TEST && packages_unpack_kerberos || exit 2
    build dev
    [ $# -gt 0 ] || set -- -LE slow
    run_ctest dev 4 "$@"
    ;;
esac

[ "${#SKIPPED[@]}" -eq 0 ] || printf 'Skipped: %s\n' "${SKIPPED[@]}"
[ "${CI:-}" != true ] || FAILED+=("${SKIPPED[@]}")
[ "${#FAILED[@]}" -eq 0 ] || printf 'Failed: %s\n' "${FAILED[@]}"
echo "Finished in $SECONDS s"
echo "$PASSED passed, ${#FAILED[@]} failed"
[ "${#FAILED[@]}" -eq 0 ]
