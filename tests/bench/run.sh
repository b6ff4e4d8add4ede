#!/usr/bin/env bash
# Installs and builds what the benchmark suite needs, and runs it. See README.md, or run with --help.
set -eu
cd "$(dirname "$0")/../.."
. conf/debian_packages.sh
. tests/python_environment.sh
use_python_environment tests/bench/requirements.txt
export BARNABAS_BUILD=$PWD/build/release

if [ "${1:-}" = faults ]; then
    shift
    packages_need $PACKAGES_BUILD $PACKAGES_TEST iproute2
    cmake --preset release -DBARNABAS_TESTS=ON >/dev/null
    cmake --build --preset release --target barnabasd network_fault_injector
    TMPDIR=${TMPDIR:-/var/tmp} exec python3 -B -m tests.bench.failover.faults "$@"
fi

package=suite targets='barnabasd' baselines='--baseline=e036bfd --sync-baseline=048d64cc' output=build/bench
programs='bench_client bench_floor' packages=
if [ "${1:-}" = scale ]; then
    shift
    package=scale targets='barnabasd barnabas' baselines='--baseline=62735d98' output=build/bench/scale
elif [ "${1:-}" = cloud ] || [ "${1:-}" = secured ] || [ "${1:-}" = capacity ]; then
    package=$1 baselines='' output=build/bench/$1
    [ "$package" != capacity ] || targets='barnabasd barnabas'
    shift
    programs='bench_load bench_delay_proxy bench_device_model network_fault_injector' packages=libfuse3-dev
elif [ "${1:-}" = features ]; then
    package=$1 targets='barnabasd barnabas' baselines='' output=build/bench/$1 programs=bench_delay_proxy packages=jq
    shift
elif [ "${1:-}" = default_clients ]; then
    package=$1 baselines='' output=build/bench/$1 programs=bench_delay_proxy
    shift
fi

case " $* " in
*' -h '* | *' --help '*) exec python3 -B -m tests.bench.$package --help ;;
*' --no-kafka '*) ;;
*)
    { command -v javac && command -v mvn; } >/dev/null || packages_need default-jdk-headless maven
    python3 -B -m tests.support.downloads kafka >/dev/null
    ;;
esac
packages_need $PACKAGES_BUILD $PACKAGES_TEST $packages
cmake --preset release -DBARNABAS_TESTS=ON >/dev/null
cmake --build --preset release --target $targets $programs

if [[ " $*" != *' --baseline'[\ =]* ]]; then
    for pair in $baselines; do
        option=${pair%=*} commit=${pair#*=}
        [[ " $*" != *" $option"[\ =]* ]] && git cat-file -e "$commit" 2>/dev/null || continue
        tree=build/baseline-$commit
        if [ ! -x "$tree/build/release/broker/barnabasd" ]; then
            mkdir -p "$tree"
            git archive "$commit" | tar -x -C "$tree"
            (cd "$tree" && cmake --preset release >/dev/null && cmake --build --preset release --target $targets)
        fi
        set -- "$option" "$tree/build/release/broker/barnabasd" "$@"
    done
fi
# /tmp is often in memory, where fsync costs nothing.
TMPDIR=${TMPDIR:-/var/tmp} exec python3 -B -m tests.bench.$package --output $output "$@"
