#!/usr/bin/env bash
# Usage: tests/interop/with_apicurio.sh COMMAND...
# Starts Apicurio Registry, from Maven Central, and runs COMMAND with the address of its Confluent API as the last argument.
set -eu
. "$(dirname "$0")/kafka_jars.sh"
download_apicurio
log=$(mktemp)
java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dquarkus.http.host=127.0.0.1 -Dquarkus.http.port=0 -jar "$APICURIO"/*-runner.jar >"$log" 2>&1 &
pid=$!
trap 'kill $pid; wait $pid || true; rm "$log"' EXIT
trap 'exit 143' INT TERM
until url=$(grep -oP 'Listening on: \Khttp://[0-9.:]+' "$log") && grep -q 'Using In Memory' "$log"; do
    kill -0 $pid && [ $SECONDS -lt 400 ] || { tail -n 20 "$log"; exit 1; }
    sleep 0.5
done
"$@" "$url/apis/ccompat/v6"
