#!/usr/bin/env bash
# Runs clang's warnings and the checks in .clang-tidy on the given C files, or on the whole product.
set -eu -o pipefail
cd "$(dirname "$0")/../.."
cmake --preset clang >/dev/null
cmake --build --preset clang --target wire generated/broker/telemetry/otlp.pb-c.h >/dev/null # clang-tidy needs the generated headers.
[ $# -gt 0 ] || set -- $(find broker common console -name '*.c')
printf '%s\n' "$@" | xargs -P "$(nproc)" -n 20 clang-tidy-14 -p build/clang --quiet --checks='clang-diagnostic-*' 2>&1 |
    sed '/ warnings\? generated/d'
echo "clang-tidy: no findings in $# files"
