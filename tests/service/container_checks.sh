#!/bin/bash
# Runs inside the container that systemd_container.sh boots. Three service instances must start, form a cluster, restart
# after a crash and stop cleanly. Prints "inside: passed" on success.
set -u

log() { printf '%3d s  %s\n' "$SECONDS" "$*"; }

fail() {
    log "FAILED: $*"
    systemctl --no-pager --full status 'barnabasd@*'
    journalctl --no-pager -u 'barnabasd@*' | tail -n 60
    exit 1
}

property() { systemctl show -P "$2" "barnabasd@$1"; }

all_active() {
    local node
    for node in 1 2 3; do
        [ "$(property "$node" ActiveState)/$(property "$node" SubState)" = active/running ] || return 1
    done
}

# Succeeds if broker $1 reports all three brokers as up.
one_cluster() {
    local up
    up=$(barnabas -b 127.0.0.1:909"$1" --once brokers 2>&1 | grep -cE '^ *[123] .* (up|empty|evacuated)( |$)')
    [ "$up" -eq 3 ]
}

until_true() {
    local tries=0
    until "$@"; do
        tries=$((tries + 1))
        [ "$tries" -lt 100 ] || fail "timed out after 20 s: $*"
        sleep 0.2
    done
}

start_all() {
    systemctl start barnabasd@1 barnabasd@2 barnabasd@3 || fail 'systemctl start'
    all_active || fail 'not all services are active'
    log 'three services are active'
    for node in 1 2 3; do until_true one_cluster "$node"; done
    log 'the brokers formed a cluster'
}

# The unit's system call filter must allow mincore(), which the broker uses to avoid blocking on disk reads
# (broker/os/page_cache_prefetch.c).
mincore_allowed() {
    local number=27
    [ "$(uname -m)" = x86_64 ] || number=232
    cat >/run/mincore.pl <<'END'
my $bytes = "x" x 8192;
my $at = unpack("Q", pack("p", $bytes));
my $pages = "\0" x 8;
exit(syscall($ARGV[0], $at - $at % 4096, 4096, $pages) == 0 ? 0 : 1);
END
    systemd-run --quiet --wait -p "SystemCallFilter=$(property 1 SystemCallFilter)" -p SystemCallErrorNumber=EPERM \
        perl /run/mincore.pl "$number"
}

secure_logged() { journalctl -q -u barnabasd@secure | grep -E "$1" >/dev/null; }

issue_certificate() {
    openssl req -x509 -key /run/key.pem -subj /CN=localhost -addext subjectAltName=DNS:login.test,IP:127.0.0.1 -days 90 \
        -out /etc/barnabas/ca.pem &&
        cat /run/key.pem /etc/barnabas/ca.pem | install -m 640 -g barnabas /dev/stdin /etc/barnabas/node.pem
}

serves_certificate() { openssl s_client -connect 127.0.0.1:9094 -CAfile /etc/barnabas/ca.pem -verify_return_error </dev/null >/dev/null 2>&1; }

# The sandbox must let the broker read a keystore, resolve and download a JWKS URL, and reload its certificate.
check_security_features() {
    local modulus provider
    openssl genrsa -out /run/key.pem 2048 && issue_certificate || fail 'cannot generate a certificate'
    modulus=$(openssl rsa -in /run/key.pem -noout -modulus | cut -d = -f 2 | basenc -d --base16 | basenc -w 0 --base64url)
    printf '{"keys": [{"kid": "1", "kty": "RSA", "e": "AQAB", "n": "%s"}]}' "${modulus//=/}" >/run/keys.json
    env -C /run openssl s_server -quiet -WWW -accept 127.0.0.1:8443 -key key.pem -cert /etc/barnabas/ca.pem &
    provider=$!
    cat >/etc/barnabas/secure.ini <<'END'
[broker]
listeners = SSL://127.0.0.1:9094,SASL_SSL://127.0.0.1:9095
inter.broker.listener.name = SSL
ssl.keystore.location = /etc/barnabas/node.pem
sasl.enabled.mechanisms = OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url = https://login.test:8443/keys.json
sasl.oauthbearer.expected.issuer = https://login.test
sasl.oauthbearer.expected.audience = kafka
listener.name.sasl_ssl.oauthbearer.sasl.jaas.config = org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required
    ssl.truststore.location="/etc/barnabas/ca.pem";
ssl.truststore.location = /etc/barnabas/ca.pem
END
    echo '127.0.0.1 login.test' >>/etc/hosts
    systemctl start barnabasd@secure || fail 'the service with TLS did not start'
    until_true serves_certificate
    until_true secure_logged 'loaded 1 '
    issue_certificate && systemctl reload barnabasd@secure || fail 'systemctl reload'
    until_true serves_certificate
    systemctl stop barnabasd@secure
    kill "$provider"
    log 'the sandbox permits keystores, a JWKS URL and reloading'
}

restarted() { [ "$(property 2 NRestarts)" = 1 ] && all_active; }

stop_in_order() {
    local node started
    for node in 1 2 3; do
        started=$SECONDS
        systemctl stop "barnabasd@$node" || fail "systemctl stop barnabasd@$node"
        [ "$(property "$node" ActiveState)/$(property "$node" Result)/$(property "$node" ExecMainStatus)" = inactive/success/0 ] ||
            fail "barnabasd@$node did not exit successfully"
        [ -f "/var/lib/barnabas/$node/.kafka_cleanshutdown" ] || fail "barnabasd@$node did not stop cleanly"
        [ $((SECONDS - started)) -le 15 ] || fail "barnabasd@$node took $((SECONDS - started)) s to stop"
        [ "$node" = 3 ] || [ "$(property 3 ActiveState)" = active ] || fail 'another instance stopped too'
        log "barnabasd@$node stopped after $((SECONDS - started)) s"
    done
}

id barnabas >/dev/null || fail 'systemd-sysusers did not create the user'
log 'booted'
start_all
[ "$(stat -c '%U %a' /var/lib/barnabas/1)" = 'barnabas 700' ] || fail 'the data directory has the wrong owner or mode'
[ "$(stat -c %U "/proc/$(property 1 MainPID)")" = barnabas ] || fail 'the broker does not run as its user'

mincore_allowed || fail 'the system call filter of the service blocks mincore'

systemctl kill -s KILL barnabasd@2
until_true restarted
until_true one_cluster 1
log 'the killed broker was restarted'

systemctl start barnabasd@wrong 2>/dev/null && fail 'the service started with an invalid config'
[ "$(property wrong ActiveState)/$(property wrong NRestarts)/$(property wrong ExecMainStatus)" = failed/0/2 ] ||
    fail 'an invalid config must give exit code 2 and no restart'
log 'the service with an invalid config was not restarted'

check_security_features
stop_in_order
start_all
log 'left running for the power-off'
echo 'inside: passed'
