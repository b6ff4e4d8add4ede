#!/usr/bin/env bash
# Installs missing Debian packages, builds Barnabas and runs its tests.
#
#   tests/run.sh              unit, broker, integration, console and short simulator tests, from one build
#   tests/run.sh CTEST_ARG... a selection of tests, such as "-R quorum" or "-L unit" (labels are folder names)
#   tests/run.sh --all        the tests under sanitizers, and the stages in run_all below; needs root and Debian 12
#   tests/run.sh --coverage   the quick tests, then line coverage; the report is build/coverage/report/index.html
#
# Exit status: 0 if all passed, 1 if a test failed, 2 if packages cannot be installed.
# With CI=true, compiler warnings are errors and a skipped test is a failure.
set -u
cd "$(dirname "$0")/.." || exit 1
. conf/debian_packages.sh
. tests/exhaustive_tests.sh

WERROR=${BARNABAS_WERROR:-OFF}
[ "${CI:-}" != true ] || WERROR=ON
PASSED=0
FAILED=()
SKIPPED=()
STAGES=()
WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-tests.XXXXXX") || exit 1
trap 'rm -rf "$WORK"' EXIT
LOG=$WORK/log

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

# Runs a stage, which is a command under tests/ that exits with 0, or with 77 if it cannot run on this machine. Its output
# is printed when it ends, because other stages may be running.
run_stage() {
    local status started=$SECONDS output=$WORK/output.$BASHPID
    echo "Running tests/$1 (after $SECONDS s)"
    tests/$1 >"$output" 2>&1
    status=$?
    echo "$status $1" >>"$WORK/results"
    printf 'tests/%s ended with status %d in %d s\n%s\n' "$1" "$status" $((SECONDS - started)) "$(cat "$output")"
}

# Starts stages that run one after another in the background. Usage: start_stages NICENESS STAGE...
start_stages() {
    local stage
    STAGES+=("${@:2}")
    (
        trap 'exit 130' INT # A background job would otherwise ignore SIGINT, and so would its tests.
        [ "$1" -eq 0 ] || renice -n "$1" -p "$BASHPID" >/dev/null
        for stage in "${@:2}"; do
            run_stage "$stage"
        done
    ) &
}

# Waits for all stages and counts their results. A stage without a result has failed.
finish_stages() {
    local stage
    wait
    for stage in "${STAGES[@]}"; do
        if grep -sqxF "0 $stage" "$WORK/results"; then
            PASSED=$((PASSED + 1))
        elif grep -sqxF "77 $stage" "$WORK/results"; then
            SKIPPED+=("tests/$stage")
        else
            FAILED+=("tests/$stage")
        fi
    done
}

# Tests with real brokers mostly wait, so the stages that only compute run beside them at the lowest priority. Those stages
# must have no time limits. No two stages may build in the same directory at once.
run_all() {
    local builder
    build asan
    start_stages 19 'lint/compiler_warnings.sh release' broker/run_release_tests.sh sim/run_seeds.sh 'integration/tsan.sh --build' \
        'lint/console_only_build.sh --build'
    builder=$!
    run_ctest asan 2 -E "$EXHAUSTIVE_PATTERN"
    start_stages 0 'interop/run.sh --short'
    wait "$builder"
    start_stages 19 lint/clang_tidy.sh
    start_stages 0 service/systemd_container.sh integration/tsan.sh integration/check_demo_script.sh lint/console_only_build.sh
    finish_stages
}

case ${1:-} in
-h | --help)
    sed -n '2,/^set/s/^# \?//p' tests/run.sh
    exit 0
    ;;
--all)
    packages_need $PACKAGES_BUILD $PACKAGES_TEST $PACKAGES_TEST_ALL && packages_unpack_kerberos || exit 2
    run_all
    ;;
--coverage)
    packages_need $PACKAGES_BUILD $PACKAGES_TEST gcovr && packages_unpack_kerberos || exit 2
    build coverage
    find build/coverage -name '*.gcda' -delete
    run_ctest coverage 4 -LE slow
    start_stages 0 coverage.py
    finish_stages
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
