#!/usr/bin/env bash
# The Confluent-compatible API of Apicurio Registry 2.3.1 identifies a schema by its text alone. Registering a known text with a
# newer version of its import succeeds, but the registry keeps the old reference, even in another subject. Output seen:
#
#   price: registered with money version 1, stored with 1
#   price: registered with money version 2, stored with 1
#   cost: registered with money version 2, stored with 1
set -eu
work=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || { kill $pid; wait $pid || true; }; rm -rf "$work"' EXIT
cd "$work"
mvn -q -B dependency:copy -Dartifact=io.apicurio:apicurio-registry-app:2.3.1.Final:tar.gz:all -DoutputDirectory=.
tar xzf ./*.tar.gz
touch log
java -Xmx512m -Dquarkus.http.host=127.0.0.1 -Dquarkus.http.port=0 -jar ./*-runner.jar >log 2>&1 &
pid=$!
until url=$(grep -oP 'Listening on: \Khttp://[0-9.:]+' log) && grep -q 'Using In Memory' log; do
    kill -0 $pid && [ $SECONDS -lt 600 ] || { tail log; exit 1; }
    sleep 1
done

# request PATH [CURL_OPTION]...
request() {
    curl -fsS --noproxy '*' -H 'Content-Type: application/json' "$url/apis/ccompat/v6/subjects/$1" "${@:2}"
}
# register SUBJECT TEXT REFERENCE
register() {
    request "$1/versions" -o /dev/null -d '{"schemaType": "PROTOBUF", "schema": "syntax = \"proto3\"; '"$2"'", "references": ['"$3"']}'
}
# refer SUBJECT VERSION_OF_MONEY
refer() {
    register "$1" 'import \"money.proto\"; message Price { Money net = 1; }' '{"name": "money.proto", "subject": "money", "version": '"$2"'}'
    stored=$(request "$1/versions/latest" | grep -oP '"subject":"money","version":\K\d+')
    echo "$1: registered with money version $2, stored with $stored"
    [ "$stored" = 1 ] || { echo 'the behaviour has changed'; exit 1; }
}
register money 'message Money { int64 cents = 1; }' ''
register money 'message Money { int64 cents = 1; string currency = 2; }' ''
refer price 1
refer price 2
refer cost 2
