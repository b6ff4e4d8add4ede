#!/usr/bin/env bash
# Runs 200 ordinary simulator seeds and 58 others, or COUNT ordinary ones from FIRST_SEED on.
# Further arguments are options of the simulator, such as --tiering.
# Fails if a seed fails, or if too many have an excused loss; see "Exemptions and excused losses" in tests/README.md.
# tests/long.sh sim runs thousands of new ones.
# Pass the program of the release build, which is much faster than a sanitizer build.
set -uo pipefail
SIM=${1:?usage: tests/sim/run_seeds.sh SIM_PROGRAM [FIRST_SEED COUNT [OPTION...]]}
USUAL_EXCUSED_PERCENT=20
first=${2:-1}
count=${3:-200}
end=$((first + count))
quorum_count=$(($# > 1 ? 0 : 50))
batch=25
is_bounded=1
for option in "${@:4}"; do
    case $option in
    --phases) batch=$count ;; # One process must see every phase.
    --exemptions | --stop | --verbose) ;;
    *) is_bounded=0 ;; # The option changes the faults, and with them the share of losses.
    esac
done
{
    for ((seed = first; seed < end; seed += batch)); do
        echo "--seed $seed --count $((end - seed < batch ? end - seed : batch))"
    done
    [[ $# -gt 1 ]] || printf '%s\n' "--quorum --seed 1 --count $quorum_count" '--twice --seed 1001 --count 8'
} | xargs -P "$(nproc)" -L 1 "$SIM" "${@:4}" 2>&1 | awk -v usual_percent="$USUAL_EXCUSED_PERCENT" \
    -v quorum_count="$quorum_count" -v is_bounded="$is_bounded" '
    { print; fflush() }
    /^[0-9]+ seeds, [0-9]+ failed, / { seeds += $1; failed += $3; early += $5; excused += $13; undone += $18 }
    /FAILED: the simulator aborted$/ { seeds++; failed++ } # Its process prints no summary.
    END {
        printf "total: %d seeds, %d failed, %d ended before the final checks (%.1f %%), %d with an excused loss, ",
            seeds, failed, early, seeds ? 100 * early / seeds : 0, excused
        printf "%d with irreparable damage undone by the simulator\n", undone
        # A quorum without brokers has no records to lose. Chance explains 4.5 standard deviations.
        usual = (seeds - quorum_count) * usual_percent / 100
        if (is_bounded && usual > 0 && excused > 1.4 * usual && excused > usual + 4.5 * sqrt(usual * (1 - usual_percent / 100))) {
            printf "FAILED: %d seeds have an excused loss, but about %d (%d %%) are usual; ", excused, usual, usual_percent
            print "compare the output of sim --exemptions with that of an earlier commit"
            exit 1
        }
    }'
