#!/usr/bin/env bash
# Runs 200 ordinary simulator seeds and 58 others. tests/long.sh sim runs thousands of new ones.
# Pass the program of the release build, which is much faster than a sanitizer build.
set -u
SIM=${1:?usage: tests/sim/run_seeds.sh SIM_PROGRAM}
printf '%s\n' '--seed '{1,51,101,151}' --count 50' '--quorum --seed 1 --count 50' '--twice --seed 1001 --count 8' |
    xargs -P "$(nproc)" -L 1 "$SIM"
