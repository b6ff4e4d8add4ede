#!/usr/bin/env bash
# The Confluent-compatible API of Apicurio Registry 2.3.1 guesses a schema's type from its text, although the request states
# schemaType. It therefore rejects valid JSON Schemas of a string or an integer, as keys often have. Output seen:
#
#   object: {"id":1}
#   string: {"message":"Given schema is not from type: JSON","error_code":42201}
#   integer: {"message":"Failed to discover artifact type from content.","error_code":42201}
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

# register TYPE MORE_KEYWORDS EXPECTED
register() {
    local answer
    answer=$(curl -sS --noproxy '*' -H 'Content-Type: application/json' "$url/apis/ccompat/v6/subjects/$1/versions" \
        -d '{"schemaType": "JSON", "schema": "{\"type\": \"'"$1"'\"'"$2"'}"}')
    echo "$1: $answer"
    [[ $answer == *"$3"* ]] || { echo 'the behaviour has changed'; exit 1; }
}
register object ', \"properties\": {}' '"id"'
register string '' 'not from type: JSON'
register integer '' 'Failed to discover'
