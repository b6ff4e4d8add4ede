#!/bin/bash
# The image's health check: succeeds if the node answers /readyz with 200, and otherwise prints the reason.

# run.sh puts the settings on the broker's command line, because a health check does not see variables that the
# container's command has set.
setting() { grep -hsz "^--set=$1=" /proc/[0-9]*/cmdline | tr '\0' '\n' | sed -n '$s/.*=//p'; }

address=$(setting metrics.listener)
[ -n "$address" ] || { echo 'barnabasd is not running, or was not started by /etc/kafka/docker/run'; exit 1; }
[[ $address != :* ]] || address=localhost$address
scheme=http
[[ $(setting metrics.security.protocol) != *[Ss][Ss][Ll] ]] || scheme=https

# The certificate is not verified, because the request stays in the container and has no secret.
curl --silent --show-error --fail-with-body --globoff --insecure --noproxy '*' --max-time 4 "$scheme://$address/readyz" || exit 1
