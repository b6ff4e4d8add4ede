#!/bin/bash
# The init container: installs this pod's files from the Secret, sets its rack, and formats an empty volume.
# Only this container sees the other nodes' keys and the token for the Kubernetes API.
#
# Failure modes: after any error, the kubelet runs the script again. It never formats a volume on a guess.
set -euo pipefail
trap 'exit 143' TERM # Process 1 ignores a signal that has no handler.
umask 077
CONFIG=/etc/barnabas
VOLUME=/var/lib/barnabas
RESPONSE=$CONFIG/.response

fail() {
    echo "$POD: $*" >&2
    exit 1
}

# call_api PATH [CURL_OPTION...]: prints the HTTP status, and writes the body to RESPONSE.
call_api() {
    local host=$KUBERNETES_SERVICE_HOST
    [[ $host != *:* ]] || host=[$host]
    curl --silent --show-error --globoff --noproxy '*' --max-time 20 --retry 3 --cacert /mnt/api/ca.crt \
        --header @- --output "$RESPONSE" --write-out '%{http_code}' "${@:2}" \
        "https://$host:$KUBERNETES_SERVICE_PORT/api/v1/$1" <<<"Authorization: Bearer $(</mnt/api/token)" ||
        fail 'cannot reach the Kubernetes API: let the network policies allow that'
}

install_files() {
    local file
    [ -e "/mnt/secret/$POD.broker.ini" ] ||
        fail "the Secret $RELEASE has no files for this pod: add it with 'barnabas cluster init', and apply secret.json"
    rm -f "$CONFIG"/initial-*
    # The kubelet replaces the link ..data, so the files below its target are of one version.
    for file in "$(realpath /mnt/secret/..data)/$POD".*; do
        cat "$file" >"$CONFIG/${file##*/"$POD".}"
    done
    # The kubelet restarts a failing container only every five minutes, so voters that gave up waiting might never run together.
    grep -q '^initial\.broker\.registration\.timeout\.ms' "$CONFIG/broker.ini" ||
        printf '\ninitial.broker.registration.timeout.ms = 2147483647\n' >>"$CONFIG/broker.ini"
}

set_rack() {
    local status zone
    status=$(call_api "nodes/$KUBERNETES_NODE?pretty=true")
    [ "$status" = 200 ] || fail "cannot read the zone of $KUBERNETES_NODE; check the chart's ClusterRole: $(<"$RESPONSE")"
    zone=$(grep -F -m 1 "\"$ZONE_LABEL\": \"" "$RESPONSE" | cut -d '"' -f 4) ||
        fail "$KUBERNETES_NODE has no label $ZONE_LABEL: add it, or change the value zoneLabel"
    printf '\nbroker.rack = %s\n' "$zone" >>"$CONFIG/broker.ini"
}

read_cluster_id() {
    sed -n 's/^cluster\.id *= *\([^ ]*\).*/\1/p' "$1"
}

# claim_first_volume ID: records the node's first volume outside any volume, and fails if that was another one.
# Server-side apply refuses to change a field of another manager, so one request tests and sets it.
claim_first_volume() {
    local name=$RELEASE-first-volumes cluster_id status
    cluster_id=$(read_cluster_id "$CONFIG/broker.ini")
    status=$(call_api "namespaces/$NAMESPACE/configmaps/$name?fieldManager=$1" --request PATCH \
        --header 'Content-Type: application/apply-patch+yaml' \
        --data "{apiVersion: v1, kind: ConfigMap, metadata: {name: $name}, data: {$POD.$cluster_id: $1}}") || exit 1
    [[ $status != 20[01] ]] || return 0
    grep -q FieldManagerConflict "$RESPONSE" || fail "cannot write the ConfigMap $name; check the chart's Role: $(<"$RESPONSE")"
    return 1
}

# The list of initial controllers names a directory id, which stands for the votes and replicas on the node's first volume.
format_volume() {
    local options=(--no-initial-controllers)
    # The id lets an interrupted first start repeat its claim.
    [ -s "$VOLUME/claim" ] || cat /proc/sys/kernel/random/uuid >"$VOLUME/claim"
    sync "$VOLUME/claim" "$VOLUME"
    if [ -e "$CONFIG/initial-controllers" ] && claim_first_volume "$(<"$VOLUME/claim")"; then
        options=("--initial-controllers=$(<"$CONFIG/initial-controllers")" "--add-scram=@$CONFIG/initial-admin")
    else
        echo "$POD has an empty volume, and will join the other nodes. If they have no quorum, see \"Lost volumes\" in kubernetes.md"
    fi
    barnabasd format --config "$CONFIG/broker.ini" --ignore-formatted "${options[@]}"
}

install_files
[ -z "$ZONE_LABEL" ] || set_rack
[ ! -e "/mnt/chart/$POD.paused" ] || echo "$POD waits until it is removed from the value pausedPods"
while [ -e "/mnt/chart/$POD.paused" ]; do
    sleep 1
done
if [ ! -e "$VOLUME/broker/meta.properties" ]; then
    format_volume
elif [ "$(read_cluster_id "$VOLUME/broker/meta.properties")" != "$(read_cluster_id "$CONFIG/broker.ini")" ]; then
    # If this volume counted as the first one, its replacement could never create the cluster.
    fail "meta.properties on the volume data-$POD and the Secret $RELEASE have different cluster ids:" \
        'apply the files of the original cluster, or see "Starting again" in kubernetes.md'
elif [ -e "$CONFIG/initial-controllers" ] && claim_first_volume "$(</proc/sys/kernel/random/uuid)"; then
    echo "restored the entry of $POD in the ConfigMap $RELEASE-first-volumes"
fi
rm -f "$VOLUME/claim" "$RESPONSE" "$CONFIG"/initial-*
