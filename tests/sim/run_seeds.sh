#!/usr/bin/env bash
# Runs 200 ordinary simulator seeds and 58 others, or COUNT ordinary ones from FIRST_SEED on.
# Further arguments are options of the simulator, such as --tiering.
# tests/long.sh sim runs thousands of new ones.
# Pass the program of the release build, which is much faster than a sanitizer build.
set -uo pipefail
SIM=${1:?usage: tests/sim/run_seeds.sh SIM_PROGRAM [FIRST_SEED COUNT [OPTION...]]}
first=${2:-1}
end=$((first + ${3:-200}))
{
    for ((seed = first; seed < end; seed += 25)); do
        echo "--seed $seed --count $((end - seed < 25 ? end - seed : 25))"
    done
    [[ $# -gt 1 ]] || printf '%s\n' '--quorum --seed 1 --count 50' '--twice --seed 1001 --count 8'
} | xargs -P "$(nproc)" -L 1 "$SIM" "${@:4}" 2>&1 | awk '
    { print; fflush() }
    /^[0-9]+ seeds, [0-9]+ failed, / { seeds += $1; failed += $3; early += $5; excused += $13; undone += $18 }
    /FAILED: the simulator aborted$/ { seeds++; failed++ } # Its process prints no summary.
    END {
        printf "total: %d seeds, %d failed, %d ended before the final checks (%.1f %%), %d with an excused loss, ",
            seeds, failed, early, seeds ? 100 * early / seeds : 0, excused
        printf "%d with irreparable damage undone by the simulator\n", undone
    }'
