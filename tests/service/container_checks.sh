#!/bin/bash
# Runs inside the container that systemd_container.sh boots. It installs the packages, and checks what service.md
# says about them. Prints "inside: passed" on success.
set -u
export HOME=/root

log() { printf '%3d s  %s\n' "$SECONDS" "$*"; }

fail() {
    log "FAILED: $*"
    systemctl --no-pager --full status 'barnabas*'
    journalctl --no-pager -u 'barnabas*' | tail -n 60
    exit 1
}

# property INSTANCE NAME: an empty INSTANCE means barnabasd.service.
property() { systemctl show -P "$2" "barnabasd${1:+@$1}"; }
status_contains() { [[ $(property '' StatusText) == *"$1"* ]]; }
logged() { journalctl -q -u "$1" | grep -E "$2" >/dev/null; }
run() { "$@" >/run/command.log 2>&1 || fail "$*: $(cat /run/command.log)"; }

# Replaces the drop-in file of the unit $1 with standard input, like "systemctl edit".
override() { install -D -m 644 /dev/stdin "/etc/systemd/system/$1.service.d/override.conf" && systemctl daemon-reload; }

# Prints the code block of the installed guide that contains $1.
guide_block() { awk -v RS='```[a-z]*\n' -v text="$1" 'FNR % 2 == 0 && index($0, text)' /usr/share/doc/barnabasd/{service,migration}.md; }

all_active() {
    local node
    for node in 1 2 3; do
        [ "$(property "$node" ActiveState)/$(property "$node" SubState)" = active/running ] || return 1
    done
}

# Succeeds if broker $1 reports all three brokers as up.
one_cluster() {
    local up
    up=$(barnabas -b 127.0.0.1:909"$1" broker list 2>&1 | grep -cE '^ *[123] .* (up|empty|evacuated)( |$)')
    [ "$up" -eq 3 ]
}

until_true() {
    local tries=0
    until "$@"; do
        tries=$((tries + 1))
        [ "$tries" -lt 300 ] || fail "timed out after 60 s: $*"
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

# Runs a probe in the unit's sandbox. The broker silently becomes slower without these system calls and files.
check_sandbox() {
    local unit numbers='27 451 204 157' # mincore, cachestat, sched_getaffinity and prctl
    [ "$(uname -m)" = x86_64 ] || numbers='232 451 123 167'
    # The container has a system call filter of its own, so the unit's result is compared with an unconfined one.
    cat >/run/probe.pl <<'END'
print syscall($_ + 0, 0, 0, 0, 0) < 0 ? "$_: $!\n" : "$_: ok\n" for @ARGV;
open(my $groups, '<', '/proc/self/cgroup') && (() = glob('/sys/fs/cgroup/*')) or die 'cannot read the cgroup files';
for my $dir (split /:/, $ENV{STATE_DIRECTORY} // '') {
    system('cp', '/bin/true', $dir) == 0 or die "cannot write to $dir";
    system("$dir/true") != 0 or die "can run a program in $dir";
}
END
    printf '[Service]\nType=oneshot\nRestart=no\nExecStart=\nExecStart=perl /run/probe.pl %s\nStandardOutput=file:/run/probe.out\n' "$numbers" |
        override barnabasd@probe
    run systemctl start barnabasd@probe
    run diff /run/probe.out <(perl /run/probe.pl $numbers)
    log "system call probes: $(paste -s /run/probe.out)"
    for unit in barnabasd barnabasd@1; do
        run systemd-analyze security --threshold=20 "$unit"
        log "$(grep -o 'Overall exposure.*[0-9]' /run/command.log)"
    done
}

journal_has_fields() { journalctl -q NODE_ID=1 MODULE=replica TOPIC=kept PARTITION=0 PRIORITY=6 | grep leader >/dev/null; }
record_is_readable() { barnabas topic consume kept 2>&1 | grep -q first-record; }

check_installation() {
    run dpkg -i /packages/*.deb
    [ "$(property '' ActiveState)/$(property '' UnitFileState)" = inactive/disabled ] || fail 'the package started the service'
    [ "$(stat -c '%U:%G %a' /etc/barnabas/broker.ini)" = 'root:barnabas 640' ] || fail 'broker.ini has the wrong owner or mode'
    run ls /usr/share/{man/man1/barnabas.1.gz,man/man8/barnabasd.8.gz,doc/barnabas{,d}/{README,console,alerts,json-fields,metrics}.md,barnabas/monitoring/alerts.yml} \
        /usr/share/{bash-completion/completions/,zsh/vendor-completions/_}barnabas{,d}
    run zgrep -q 'first release' /usr/share/doc/barnabasd/changelog.gz
    [ "$(dpkg-query -W -f '${Maintainer}' barnabasd)" = 'Package Test <builder@example.org>' ] || fail 'the package has the wrong maintainer'
    run perl -e 'do "/etc/needrestart/conf.d/barnabasd.conf"; ($unit) = keys %{$nrconf{override_rc}}; exit !($unit && q(barnabasd@1) =~ $unit)'
    run systemctl enable --now barnabasd
    run barnabas topic create kept 1
    run barnabas topic produce kept <<<first-record
    until_true record_is_readable
    until_true journal_has_fields
    log 'the packages are installed, and barnabasd.service serves clients'
}

check_reload_and_upgrade() {
    local pid
    pid=$(property '' MainPID)
    echo 'log.retention.hours = many' >>/etc/barnabas/broker.ini
    systemctl reload barnabasd 2>/dev/null && fail 'systemctl reload did not report the invalid file'
    until_true status_contains 'reload failed'
    sed -i 's/= many/= 24/' /etc/barnabas/broker.ini
    run systemctl reload barnabasd
    until_true status_contains 'need a restart'
    # Installing the same version runs the maintainer scripts with the arguments of an upgrade.
    run dpkg -i /packages/*.deb
    run grep '= 24' /etc/barnabas/broker.ini
    [ "$(property '' ActiveState)/$(property '' MainPID)" = "active/$pid" ] || fail 'a reload or an upgrade restarted the broker'
    log 'reloads and a package upgrade left the broker running'
}

watchdog_was_fed_since() { [ "$(property '' WatchdogTimestampMonotonic)" -gt "$1" ]; }

check_watchdog() {
    [ "$(property '' WatchdogUSec)" = 1min ] || fail 'the unit has no watchdog'
    printf '[Service]\nWatchdogSec=4\nLimitCORE=0\n' | override barnabasd
    run systemctl restart barnabasd
    until_true watchdog_was_fed_since "$(property '' WatchdogTimestampMonotonic)"
    [ "$(property '' NRestarts)" = 0 ] || fail 'the watchdog restarted a healthy broker'
    kill -STOP "$(property '' MainPID)"
    until_true logged barnabasd "result 'watchdog'"
    until_true record_is_readable
    log 'the watchdog restarted a stopped process'
}

# The watchdog's SIGABRT has left a stack without names. With the symbols, the next one has them.
check_crash_report() {
    local id
    until_true logged barnabasd 'Please report this'
    id=$(journalctl -q -o cat -u barnabasd | sed -n 's/.* crashed: SIGABRT.* build id //p' | tail -n 1)
    run dpkg -i /packages/*.ddeb
    run ls "/usr/lib/debug/.build-id/${id:0:2}/${id:2}.debug"
    kill -SEGV "$(property '' MainPID)"
    until_true logged barnabasd ' main \(main.c:'
    until_true logged barnabasd 'status=11/SEGV'
    until_true record_is_readable
    run dpkg --purge barnabasd-dbgsym barnabas-dbgsym
    log 'a crash in the sandbox logged its stack'
}

check_removal() {
    printf '[broker]\nlisteners = PLAINTEXT://127.0.0.1:9099\n' >/etc/barnabas/other.ini
    run systemctl enable --now barnabasd@other
    run dpkg --remove barnabasd
    run ls /etc/barnabas/broker.ini /var/lib/barnabas/{broker,other}/.kafka_cleanshutdown
    run dpkg --purge barnabasd
    [ -z "$(find /etc -name broker.ini -o -type l -name 'barnabasd*')" ] || fail 'the purge left broker.ini or an enabled unit'
    override barnabasd <<<''
    run dpkg -i /packages/barnabasd_*.deb
    run systemctl start barnabasd
    until_true record_is_readable
    run systemctl stop barnabasd
    log 'removal stopped the brokers, and the purge kept the data'
}

# The mount point is the parent of all data directories, which must not also hide what the service remembers.
check_missing_disk() {
    mv /var/lib/barnabas /var/lib/barnabas.disk
    systemctl start barnabasd 2>/dev/null && fail 'the service started without its disk'
    until_true logged barnabasd 'mount its disk.*barnabasd format --config /etc/barnabas/broker.ini --ignore-formatted'
    [ -z "$(ls -A /var/lib/barnabas/broker)" ] || fail 'the service wrote to the mount point'
    run mount --bind /var/lib/barnabas.disk /var/lib/barnabas
    until_true record_is_readable
    run systemctl stop barnabasd
    umount /var/lib/barnabas && rm -r /var/lib/barnabas && mv /var/lib/barnabas.disk /var/lib/barnabas || fail 'cannot undo the mount'
    log 'the service waited for its disk, and then started unaided'
}

# start_fails_with TEXT: the service must fail without restarting, and its status must name the remedy.
start_fails_with() {
    systemctl start barnabasd 2>/dev/null && fail "the service started, although it should have asked for $1"
    [ "$(property '' ExecMainStatus)" = 3 ] && status_contains "$1" || fail "the error does not mention $1"
    systemctl reset-failed barnabasd
}

check_kafka_files() {
    run useradd --system kafka
    mkdir /data /etc/kafka && mv /var/lib/barnabas/broker /data/kafka && chown -R kafka: /data/kafka
    printf '%s\n' node.id=1 process.roles=broker,controller 'listeners=PLAINTEXT://127.0.0.1:9092,\' CONTROLLER://127.0.0.1:9093 \
        controller.listener.names=CONTROLLER controller.quorum.voters=1@127.0.0.1:9093 log.dir=/data/kafka >/etc/kafka/server.properties
    guide_block User=kafka | grep -v '=kafka$' | override barnabasd
    start_fails_with User=
    guide_block User=kafka | grep -v ReadWritePaths | override barnabasd
    start_fails_with ReadWritePaths=
    guide_block User=kafka | override barnabasd
    run systemctl start barnabasd
    until_true record_is_readable
    run systemctl stop barnabasd
    [ -z "$(find /data/kafka ! -user kafka)" ] || fail 'a data file does not belong to the user kafka'
    # The sample configuration of Kafka 4.4.0 uses this directory. A private /tmp would silently lose its contents.
    echo log.dirs=/tmp/kraft-combined-logs >>/etc/kafka/server.properties
    rm /var/lib/barnabas-service/broker/log-dirs
    start_fails_with ReadWritePaths=
    log "the unit runs with Kafka's user, configuration and directories"
}

issue_certificate() {
    openssl req -x509 -key /run/key.pem -subj /CN=localhost -addext subjectAltName=DNS:login.test,IP:127.0.0.1 -days 90 \
        -out /etc/barnabas/ca.pem &&
        openssl pkcs12 -export -inkey /run/key.pem -in /etc/barnabas/ca.pem -passout file:/etc/barnabas/keystore-password |
        install -m 640 -g barnabas /dev/stdin /etc/barnabas/node.p12
}

serves_metrics() { { printf 'GET /metrics HTTP/1.0\r\n\r\n' >&0 && grep -q ^process_resident_memory; } <>/dev/tcp/127.0.0.1/9404; }
serves_certificate() { openssl s_client -connect 127.0.0.1:9094 -CAfile /etc/barnabas/ca.pem -verify_return_error </dev/null >/dev/null 2>&1; }

# The sandbox must let the broker read a keystore and a credential, resolve and download a JWKS URL, and reload its certificate.
check_security_features() {
    local modulus provider
    openssl rand -hex 16 | install -m 600 /dev/stdin /etc/barnabas/keystore-password
    guide_block '\nLoadCredential=' | override barnabasd@secure
    openssl genrsa -out /run/key.pem 2048 && issue_certificate || fail 'cannot generate a certificate'
    modulus=$(openssl rsa -in /run/key.pem -noout -modulus | cut -d = -f 2 | basenc -d --base16 | basenc -w 0 --base64url)
    printf '{"keys": [{"kid": "1", "kty": "RSA", "e": "AQAB", "n": "%s"}]}' "${modulus//=/}" >/run/keys.json
    env -C /run openssl s_server -quiet -WWW -accept 127.0.0.1:8443 -key key.pem -cert /etc/barnabas/ca.pem &
    provider=$!
    cat >/etc/barnabas/secure.ini <<'END'
[broker]
listeners = SSL://127.0.0.1:9094,SASL_SSL://127.0.0.1:9095
inter.broker.listener.name = SSL
metrics.listener = 127.0.0.1:9404
sasl.enabled.mechanisms = OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url = https://login.test:8443/keys.json
sasl.oauthbearer.expected.issuer = https://login.test
sasl.oauthbearer.expected.audience = kafka
listener.name.sasl_ssl.oauthbearer.sasl.jaas.config = org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required
    ssl.truststore.location="/etc/barnabas/ca.pem";
ssl.truststore.location = /etc/barnabas/ca.pem
END
    guide_block ssl.keystore.password >>/etc/barnabas/secure.ini
    echo '127.0.0.1 login.test' >>/etc/hosts
    systemctl start barnabasd@secure || fail 'the service with TLS did not start'
    until_true serves_certificate
    until_true serves_metrics
    until_true logged barnabasd@secure 'loaded 1 '
    issue_certificate && systemctl reload barnabasd@secure || fail 'systemctl reload'
    until_true serves_certificate
    systemctl stop barnabasd@secure
    kill "$provider"
    log 'the sandbox permits keystores, credentials, a JWKS URL, metrics and reloading'
}

mirror_has_record() { barnabas -b 127.0.0.1:9098 topic consume copied.1 2>&1 | grep -q copied-record; }

check_mirror() {
    local files=/etc/barnabas/mirror-old
    printf '[broker]\nlisteners = PLAINTEXT://127.0.0.1:9097\n' >/etc/barnabas/source.ini
    printf '[broker]\nlisteners = PLAINTEXT://127.0.0.1:9098\n' >/etc/barnabas/destination.ini
    run systemctl start barnabasd@source barnabasd@destination
    run barnabas -b 127.0.0.1:9097 topic create copied.1 1
    run barnabas -b 127.0.0.1:9097 topic produce copied.1 <<<copied-record
    install -d -m 700 $files
    printf 'SOURCE=127.0.0.1:9097\nOPTIONS=copied.* --throttle 20MB\n' >$files/options
    touch $files/source.properties
    echo bootstrap.servers=127.0.0.1:9098 >$files/destination.properties
    run systemctl enable --now barnabas-mirror@old
    until_true mirror_has_record
    run systemd-analyze security --threshold=20 barnabas-mirror@old
    run dpkg --purge barnabas
    [ "$(systemctl show -P ActiveState barnabas-mirror@old)" = inactive ] || fail 'removing the console did not stop the mirror cleanly'
    [ -z "$(find /etc/systemd -name 'barnabas-mirror*')" ] || fail 'the purge left an enabled mirror'
    run dpkg -i /packages/barnabas_*.deb
    run systemctl stop barnabasd@source barnabasd@destination
    log 'the mirror copied a topic in its sandbox'
}

restarted() { [ "$(property 2 NRestarts)" = "$1" ] && [ "$(property 2 MainPID)" != 0 ]; }

is_waiting() { [ "$(property 2 SubState)" = start-pre ] && logged barnabasd@2 "delayed by $1 s"; }

check_restarts() {
    local crashes killed
    # By default, systemd 252 gives up after five starts in ten seconds.
    [ "$(property 2 StartLimitIntervalUSec)" = 0 ] || fail 'the number of restarts is limited'
    for crashes in 1 2 3; do
        killed=$SECONDS
        systemctl kill -s KILL barnabasd@2
        until_true restarted "$crashes"
    done
    [ $((SECONDS - killed)) -ge 4 ] || fail 'the third restart came after less than four seconds'
    until_true all_active
    systemctl kill -s KILL barnabasd@2
    until_true is_waiting 8
    run systemctl restart barnabasd@2
    [ "$(cat /run/barnabas/2/delay 2>/dev/null || echo 0)" = 0 ] || fail 'systemctl restart did not reset the delay'
    until_true one_cluster 1
    log 'the killed broker was restarted with a growing delay'
}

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

log 'booted'
check_installation
check_sandbox
check_reload_and_upgrade
check_watchdog
check_crash_report
check_removal
check_missing_disk
check_kafka_files
check_mirror

start_all
[ "$(stat -c '%U %a' /var/lib/barnabas/1)" = 'barnabas 700' ] || fail 'the data directory has the wrong owner or mode'
[ "$(stat -c %U "/proc/$(property 1 MainPID)")" = barnabas ] || fail 'the broker does not run as its user'

check_restarts

systemctl start barnabasd@wrong 2>/dev/null && fail 'the service started with an invalid config'
[ "$(property wrong ActiveState)/$(property wrong NRestarts)/$(property wrong ExecMainStatus)" = failed/0/2 ] ||
    fail 'an invalid config must give exit code 2 and no restart'
log 'the service with an invalid config was not restarted'

check_security_features
stop_in_order
start_all
log 'left running for the power-off'
echo 'inside: passed'
