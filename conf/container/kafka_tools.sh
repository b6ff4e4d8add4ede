#!/bin/bash
# Stands in for Kafka's scripts in the health checks and setup scripts of compose files; see common/docs/containers.md.
# The name of the link that runs this file selects the tool. Under its own name, it prints the names of the tools.
#
# Each tool translates its options into commands of the console, and prints what Kafka's tool prints.
# tests/interop/test_kafka_scripts.py compares the two.
set -u -o pipefail
export LC_ALL=C

# Unlike this release's tools, the stand-ins print no warnings about deprecated options and metric names, and no lines for unsupported
# APIs.
KAFKA_RELEASE=4.4.0

# For each tool, the command of the console that does the same. A tool without a function of its name only says so.
declare -A CONSOLE_COMMANDS=(
    [cub]='cluster check --wait'
    [kafka-acls]='acl'
    [kafka-broker-api-versions]='broker list --apis'
    [kafka-cluster]='cluster describe'
    [kafka-configs]='topic alter, broker alter, user or quota'
    [kafka-console-consumer]='topic consume'
    [kafka-console-producer]='topic produce'
    [kafka-consumer-groups]='group'
    [kafka-delegation-tokens]='token'
    [kafka-delete-records]='topic truncate'
    [kafka-features]='cluster describe --features'
    [kafka-get-offsets]='partition list'
    [kafka-groups]='group list'
    [kafka-leader-election]='partition elect'
    [kafka-log-dirs]='broker list --dirs'
    [kafka-metadata-quorum]='quorum'
    [kafka-reassign-partitions]='partition reassign'
    [kafka-share-groups]='group'
    [kafka-streams-groups]='group'
    [kafka-topics]='topic'
    [kafka-transactions]='transaction'
)

declare -A option=() # The value of each given option, by its name without dashes. A repeated one has a line for each value.
words=()             # The other arguments.
connection=()        # The console's options that select the cluster.
timeout_s=60         # Kafka's default.api.timeout.ms

warn() { printf '%s: %s\n' "$tool" "$*" >&2; }
fail() { warn "$@"; exit 1; }
refuse() { fail "$1 is not supported in the Barnabas image; use the console: barnabas ${CONSOLE_COMMANDS[$tool]} (see its --help)"; }
has() { [[ -v option[$1] ]]; }
console() { barnabas "${connection[@]}" "$@"; }
to_seconds() { printf '%d.%03d' $((10#$1 / 1000)) $((10#$1 % 1000)); }

# Like Kafka's tools, this succeeds if the reader has left, as `grep -q` does.
print() { printf '%s\n' "$1" 2>/dev/null || [ -p /dev/stdout ] || fail 'cannot write to standard output'; }

# parse_options SPECIFICATION ARGUMENT...
#
# The specification has a word for each option: its name, any other names after "|", and at the end ":" if it has a value,
# or "+" if it may have several. An option may have one dash or two. As in Kafka, only some tools allow abbreviations.
parse_options() {
    local -A specifications=()
    local specification name value
    for specification in $1; do
        value=${specification%[:+]}
        for name in ${value//|/ }; do specifications[$name]=$specification; done
    done
    shift
    while (($# > 0)); do
        if [[ $1 != -?* ]]; then
            words+=("$1") && shift
            continue
        fi
        name=${1#-} && name=${name#-} && name=${name%%=*}
        if [[ -v allows_abbreviations && -n $name && -z ${specifications[$name]:-} ]]; then
            name=$(compgen -W "${!specifications[*]}" -- "$name")
        fi
        specification=${specifications[${name:-?}]:-}
        [ -n "$specification" ] || refuse "the option ${1%%=*}"
        name=${specification%%[|:+]*} value=
        if [[ $1 == *=* ]]; then
            [[ $specification == *[:+] ]] || fail "--$name takes no value"
            value=${1#*=}
        elif [[ $specification == *[:+] ]]; then
            (($# > 1)) || fail "--$name needs a value"
            shift && value=$1
        fi
        shift
        [[ $value != *$'\n'* ]] || refuse "a line break in --$name"
        if has "$name" && [[ $specification == *+ ]]; then
            value=${option[$name]}$'\n'$value
        elif has "$name" && [ "$value" != "${option[$name]}" ]; then
            fail "--$name is given twice; give it once"
        fi
        option[$name]=$value
    done
}

# Parses the options of the tools that have no subcommands, which skip any other word.
parse_tool_options() {
    parse_options "version $1" "${@:2}"
    ! has version || { print "$KAFKA_RELEASE"; exit; }
    ((${#words[@]} == 0)) || warn "ignoring arguments that belong to no option: ${words[*]}"
}

require() { has "$1" || fail "the option --$1 is required"; }
forbid() { ! has "$1" || ! has "$2" || fail "--$1 cannot be combined with --$2"; }
require_number() { ! has "$1" || [[ ${option[$1]} =~ ^$2$ ]] || fail "--$1 ${option[$1]}: expected $3"; }

# The console would read orders:1 as a partition, and orders* as a pattern.
require_topic_name() {
    require topic
    [[ ${option[topic]} =~ ^[A-Za-z0-9._-]+$ ]] || fail "--topic ${option[topic]}: use only letters, digits, '.', '_' and '-'"
}

# Prints the address of the broker that was configured for this ZooKeeper, which is known only in that broker's container.
broker_for_zookeeper() {
    local configured=${KAFKA_CFG_ZOOKEEPER_CONNECT:-${KAFKA_ZOOKEEPER_CONNECT:-}} listener
    [[ -n $1 && ${configured//:2181/} == "${1//:2181/}" ]] ||
        fail "there is no ZooKeeper, and $1 is not this container's KAFKA_ZOOKEEPER_CONNECT; name a broker instead, as in --bootstrap-server HOST:9092"
    local listeners=${KAFKA_CFG_LISTENERS:-${KAFKA_LISTENERS:-}}
    local advertised=${KAFKA_CFG_ADVERTISED_LISTENERS:-${KAFKA_ADVERTISED_LISTENERS:-:${KAFKA_PORT:-9092}}}
    local name=${KAFKA_CFG_INTER_BROKER_LISTENER_NAME:-${KAFKA_INTER_BROKER_LISTENER_NAME:-PLAINTEXT}}
    listener=${listeners:-$advertised} && listener=${listener//[[:space:]]/}
    [[ ,$listener != *,"$name"://* ]] || { listener=,$listener && listener=${listener#*,"$name"://}; }
    listener=${listener%%,*} && listener=${listener#*://}
    [[ -n $listeners && $listener != :* && $listener != 0.0.0.0:* ]] || listener=localhost:${listener##*:}
    warn "there is no ZooKeeper; using this container's broker at $listener"
    echo "$listener"
}

# Puts --command-config and --command-property into one file, in which a later line overrides an earlier one.
collect_properties() {
    {
        ! has command-config || cat -- "${option[command-config]}" || fail 'cannot read the file with the client properties'
        echo
        sed 's/\\/\\\\/g' <<<"${option[command-property]:-}"
    } >"$scratch/client.properties"
}

# take_property NAME: prints the value of a property that this script applies, and hides it from the console.
take_property() {
    local start="^[[:space:]]*${1//./\\.}[[:space:]]*[=:[:space:]][[:space:]]*"
    sed -n "s/[[:space:]]*\$//; s/$start//p" "$scratch/client.properties" | tail -n 1
    sed -i "s/$start.*//" "$scratch/client.properties"
}

# Sets `connection`. The console gets a directory of its own for its change journal, because the home directory and /tmp may be
# read-only or another user's, and because a health check that creates topics would fill a lasting one.
connect() {
    forbid zookeeper bootstrap-server
    ! has zookeeper || option[bootstrap-server]=$(broker_for_zookeeper "${option[zookeeper]}") || exit
    require bootstrap-server
    umask 077 # The console warns of a readable file with a password.
    scratch=$(mktemp -d -p /dev/shm 2>/dev/null || mktemp -d) || fail 'cannot create a temporary directory; set TMPDIR'
    trap 'rm -rf "$scratch"' EXIT
    export XDG_STATE_HOME=$scratch XDG_CONFIG_HOME=$scratch
    collect_properties
    local timeout_ms
    timeout_ms=$(take_property default.api.timeout.ms)
    [[ $timeout_ms =~ ^[0-9]*$ ]] || fail "default.api.timeout.ms=$timeout_ms: expected milliseconds"
    [ -z "$timeout_ms" ] || timeout_s=$(to_seconds "$timeout_ms")
    # An address without a host, such as :9092, means this one.
    connection=(--bootstrap-server "$(sed -E 's#[[:space:]]##g; s#(^|,|//):#\1localhost:#g; s#,$##' <<<"${option[bootstrap-server]}")"
        --command-config "$scratch/client.properties")
}

# list_csv ARGUMENT...: prints a listing without carriage returns. It may be incomplete, as when a broker is down, because
# the stand-ins show only what any broker knows.
list_csv() {
    local rows
    rows=$(console --sample 0 --format csv "$@") || [[ $? == 3 && -n $rows ]] || return
    echo "${rows//$'\r'/}"
}

# Runs a command of the console that takes as long as its input or the user wants. It gets one signal, even if the whole process
# group gets it too, since a second one would end it before it has committed its offsets.
run_until_signal() {
    local child status signal_status=
    setpriv --pdeathsig TERM setsid barnabas "${connection[@]}" "$@" <&0 &
    child=$!
    trap 'signal_status=130; trap "" INT TERM; kill "$child"' INT
    trap 'signal_status=143; trap "" INT TERM; kill "$child"' TERM
    wait "$child"
    status=$?
    [ -z "$signal_status" ] || wait "$child"
    return "${signal_status:-$status}"
}

# Kafka prints these errors on standard output, where scripts look for them.
topics_fail() { print "Error while executing topic command : $1"; exit 1; }

# Sets `topics` to the names that match --topic, which is a regular expression or a list.
topics_select() {
    local pattern=${option[topic]:-.*} names
    names=$(console --timeout "$timeout_s" topic list --names --format csv | sed '1d; s/\r$//') ||
        topics_fail 'the topics could not be listed'
    ! has exclude-internal || names=$(sed -E '/^__(consumer_offsets|transaction_state|share_group_state)$/d' <<<"$names")
    pattern=${pattern//,/|}
    topics=$(grep -xP -- "(?=.)(?:${pattern//[\"\' ]/})" <<<"$names") || (($? == 1)) ||
        topics_fail "${option[topic]} is an invalid regex."
}

topics_select_existing() {
    topics_select
    [ -n "$topics" ] || has if-exists || ! has topic || topics_fail "Topic '${option[topic]}' does not exist as expected"
}

topics_list() {
    topics_select
    print "$topics"
}

topics_create() {
    local -A configs=()
    local name=${option[topic]} config output
    while read -r config; do
        [[ $config =~ ^([^=[:space:]]+)[[:space:]]*=[[:space:]]*([^=]*)$ ]] || topics_fail "--config $config: expected KEY=VALUE"
        configs[${BASH_REMATCH[1]}]=${BASH_REMATCH[1]}=${BASH_REMATCH[2]}
    done < <(! has config || printf '%s\n' "${option[config]}")
    output=$(console --timeout "$timeout_s" topic create -- \
        "$name" "${option[partitions]:--1}" "${option[replication-factor]:--1}" "${configs[@]}")
    case $? in
    0) print "Created topic $name." && return ;;
    # Asking afterwards also covers another script that creates the topic at the same moment.
    1) [[ $output == *'already exists'* || $output == *TOPIC_ALREADY_EXISTS* ]] && output=exists ;;
    esac
    [ "$output" = exists ] || topics_fail "topic $name was not created"$'\n'"$output"
    ! has if-not-exists || return 0
    warn "TopicExistsException: add --if-not-exists to accept an existing topic"
    topics_fail "Topic '$name' already exists."
}

# topics_change VERB [OPTION...]: runs a command of the console for each selected topic.
topics_change() {
    local name output
    topics_select_existing
    for name in $topics; do
        output=$(console --timeout "$timeout_s" topic "$@" --confirm="$name" -- "$name") ||
            topics_fail "cannot $1 topic $name"$'\n'"$output"
        [[ $output != *'Nothing to do'* ]] || topics_fail "Topic already has ${option[partitions]} partition(s)."
    done
}

topics_delete() { topics_change delete; }

topics_alter() {
    require partitions
    topics_change alter --partitions "${option[partitions]}"
}

# The awk function that splits a line of CSV into cell[], by the names in the first line.
READ_CSV='function read_csv(   i, rest, text) {
    for (rest = $0 ","; match(rest, /^("([^"]|"")*"|[^,]*),/); rest = substr(rest, RLENGTH + 1)) {
        text = substr(rest, 1, RLENGTH - 1)
        if (text ~ /^"/) { text = substr(text, 2, length(text) - 2); gsub(/""/, "\"", text) }
        if (NR == 1) names[++i] = text; else cell[names[++i]] = text
    }
}
{ read_csv() } NR == 1 { next }'

# describe_topic NAME: prints the first line of a topic, from the listing in `summaries`. Kafka's tool always lists
# min.insync.replicas, because the controller stores a value, which the console counts as a default.
describe_topic() {
    local configs
    configs=$(list_csv topic describe --config -- "$1" | awk "$READ_CSV"'
        cell["name"] == "min.insync.replicas" || cell["source"] != "default" && cell["name"] != "" {
            printf "%s%s=%s", count++ ? "," : "", cell["name"], cell["value"] }') || return
    NAME=$1 CONFIGS=$configs awk "$READ_CSV"' cell["topic"] == ENVIRON["NAME"] "" {
        printf "Topic: %s\tTopicId: %s\tPartitionCount: %s\tReplicationFactor: %s\tConfigs: %s\n",
            cell["topic"], cell["topic_id"], cell["partitions"], cell["replication_factor"], ENVIRON["CONFIGS"] }' <<<"$summaries"
}

# describe_partitions NAME: prints the other lines, from the listing in `partitions`. The console does not read the last known
# eligible replicas, of which a partition with a leader has none.
describe_partitions() {
    NAME=$1 awk -v under_replicated="${option[under-replicated-partitions]+1}" -v unavailable="${option[unavailable-partitions]+1}" "$READ_CSV"'
        function brokers(flag,   count, ids, flags, i, list) {
            count = split(cell["replicas.broker"], ids, "|")
            split(cell[flag], flags, "|")
            for (i = 1; i <= count; i++) if (flag == "" || flags[i] == "true") list = list (list == "" ? "" : ",") ids[i]
            return list
        }
        cell["topic"] != ENVIRON["NAME"] "" { next }
        { is_offline = cell["leader"] == "" }
        (under_replicated && cell["state"] !~ /^(under-|offline)/) || (unavailable && !is_offline) { next }
        { printf "\tTopic: %s\tPartition: %s\tLeader: %s\tReplicas: %s\tIsr: %s\tElr: %s\tLastKnownElr: %s\n",
            cell["topic"], cell["partition"], is_offline ? "none" : cell["leader"], brokers(""), brokers("replicas.in_sync"),
            brokers("replicas.eligible"), is_offline ? "N/A" : "" }' <<<"$partitions"
}

# Unlike Kafka's tool, this sorts topics and settings by name, lists the ISR in the order of the replicas, and includes the settings
# that only Barnabas has.
topics_describe() {
    local name summaries partitions output
    ! has if-exists || require topic
    forbid under-replicated-partitions unavailable-partitions
    topics_select_existing
    [ -n "$topics" ] || return 0
    summaries=$(list_csv topic list --columns topic,topic_id,partitions,replication_factor) &&
        partitions=$(list_csv partition list) &&
        output=$(for name in $topics; do
            has under-replicated-partitions || has unavailable-partitions || describe_topic "$name" || exit
            describe_partitions "$name" || exit
        done) || topics_fail 'the topics could not be described'
    [ -z "$output" ] || print "$output"
}

kafka-topics() {
    local -A accepted=(
        [list]='exclude-internal'
        [create]='if-not-exists partitions replication-factor config'
        [describe]='if-exists exclude-internal under-replicated-partitions unavailable-partitions'
        [delete]='if-exists'
        [alter]='if-exists partitions')
    local common='bootstrap-server zookeeper command-config topic' action='' name
    parse_tool_options "${!accepted[*]} ${common// /: }: partitions: replication-factor: config+ if-exists if-not-exists
        exclude-internal under-replicated-partitions unavailable-partitions" "$@"
    for name in "${!accepted[@]}"; do
        ! has "$name" || action+=$name
    done
    [[ -n $action && -v accepted[$action] ]] || fail 'give exactly one of --list, --create, --describe, --delete and --alter'
    for name in "${!option[@]}"; do
        [[ " $action $common ${accepted[$action]} " == *" $name "* ]] || refuse "--$name with --$action"
    done
    [[ $action == list || $action == describe ]] || require topic
    # An unset variable in `--delete --topic "$NAME"` must not select all topics.
    [[ ${option[topic]-.} == *[^[:space:]]* ]] || fail '--topic is empty'
    require_number partitions '[1-9][0-9]*' 'a positive number'
    require_number replication-factor '[1-9][0-9]*' 'a positive number'
    connect
    "topics_$action"
}

kafka-broker-api-versions() {
    local rows
    parse_tool_options 'bootstrap-server: command-config:' "$@"
    timeout_s=5 # Kafka's tool does not wait for a broker to start.
    connect
    # Like Kafka's tool, this succeeds even if an advertised address is unreachable. Only the console is offered the private APIs.
    rows=$(list_csv --timeout "$timeout_s" broker list --apis | awk "$READ_CSV"'
        cell["key"] + 0 >= 20000 { next }
        cell["broker"] != broker "" {
            broker = cell["broker"]; separator = "("
            printf "%s%s (id: %s rack: %s isFenced: false) -> ", ending, cell["address"], broker, cell["rack"] == "" ? "null" : cell["rack"]
        }
        cell["api"] == "" { printf "ERROR: no response"; ending = "\n"; next }
        { printf "%s\n\t%s(%s): %s%s [usable: %s]", separator, cell["api"], cell["key"], cell["min"],
            cell["min"] == cell["max"] ? "" : " to " cell["max"], cell["max"]; separator = ","; ending = "\n)\n" }
        END { printf "%s", ending }') || return 1
    print "$rows"
}

kafka-cluster() {
    local allows_abbreviations=1 id
    parse_options 'bootstrap-server|b|bootstrap-controller|C: command-config|c|config:' "$@"
    [ "${words[*]}" = cluster-id ] || refuse "the command '${words[*]}'"
    connect
    id=$(console --timeout "$timeout_s" cluster describe --id) || return 1
    print "Cluster ID: $id"
}

kafka-metadata-quorum() {
    local allows_abbreviations=1 id status
    parse_options 'bootstrap-server|bootstrap-controller: command-config: status' "$@"
    [ "${words[*]}" = describe ] && has status || refuse 'a command other than describe --status'
    connect
    id=$(console --timeout "$timeout_s" cluster describe --id) || return 1
    # The JSON has a line for each field, and a node's first field is its id.
    status=$(console --timeout "$timeout_s" quorum describe --format json | awk -v id="$id" '
        { name = $1; gsub(/[":]/, "", name); value = $2; sub(/,$/, "", value); field[name] = value }
        name == "voters" || name == "observers" { kind = name }
        name == "node" { nodes[kind] = nodes[kind] (nodes[kind] == "" ? "" : "}, ") "{\"id\": " value }
        name == "directory_id" && value != "null" { nodes[kind] = nodes[kind] ", \"directoryId\": " value }
        name == "endpoints" && value ~ /:/ { gsub(/,/, "\", \"", value); nodes[kind] = nodes[kind] ", \"endpoints\": [" value "]" }
        name == "last_caught_up_ms" && kind == "voters" {
            caught_up[field["node"]] = value
            if (slowest == "" || field["lag"] + 0 > lag) { slowest = field["node"]; lag = field["lag"] + 0 }
        }
        function list(kind) { return "[" nodes[kind] (nodes[kind] == "" ? "" : "}") "]" }
        END {
            leader = field["leader"]
            if (leader !~ /^[0-9]/) exit 1
            lag_ms = slowest == leader ? 0 : caught_up[slowest] == "null" ? -1 : caught_up[leader] - caught_up[slowest]
            printf "ClusterId:              %s\nLeaderId:               %s\nLeaderEpoch:            %s\nHighWatermark:          %s\n",
                id, leader, field["leader_epoch"], field["high_watermark"]
            printf "MaxFollowerLag:         %.0f\nMaxFollowerLagTimeMs:   %.0f\nCurrentVoters:          %s\nCurrentObservers:       %s\n",
                lag, lag_ms, list("voters"), list("observers")
        }') || return 1
    print "$status"
}

# Confluent's `cub kafka-ready BROKERS SECONDS` waits until the cluster has that many brokers.
cub() {
    local allows_abbreviations=1 count
    parse_options 'bootstrap-server|b|bootstrap_broker_list: zookeeper|z|zookeeper_connect: command-config|c|config:' "$@"
    [[ ${words[*]} =~ ^kafka-ready\ ([0-9]+)\ ([0-9]+)$ ]] || refuse "the command '${words[*]}'"
    local expected=$((10#${words[1]})) deadline=$((SECONDS + 10#${words[2]}))
    connect
    while :; do
        count=$(list_csv broker list --apis --columns broker 2>"$scratch/errors" | sed 1d | uniq | wc -l)
        ((count < expected || count == 0)) || return 0
        ((SECONDS < deadline)) || break
        sleep 0.5
    done
    cat "$scratch/errors" >&2
    fail "expected $expected brokers, but found only $count within ${words[2]} s"
}

# read_format_properties OPTION FLAG: sets `has_keys` and `separator` from the properties of the reader or the formatter.
read_format_properties() {
    local property
    has_keys=false separator=$'\t'
    while IFS= read -r property; do
        case ${property%%=*}=$(tr -d ' ' <<<"${property#*=}" | tr '[:upper:]' '[:lower:]') in
        "$2"=true) has_keys=true ;;
        "$2"=*) has_keys=false ;;
        key.separator=*) separator=${property#*=} ;;
        print.value=false) refuse "the property $property" ;;
        print.value=true | print.*=false | parse.headers=false | ignore.error=false) ;; # These are the defaults.
        *) refuse "the property $property" ;;
        esac
    done < <(! has "$1" || printf '%s\n' "${option[$1]}")
}

# Like Kafka's tool, this waits a minute for the broker, and lets it create a missing topic. Unlike that tool, it needs the topic even
# if the input is empty, drops a leading byte order mark, and ends a line at a carriage return only before a line feed.
kafka-console-producer() {
    local arguments=(--auto-create --input-format lines --partitioner murmur2)
    # The console always waits for all replicas, so --sync changes nothing.
    parse_tool_options 'bootstrap-server|broker-list: topic: command-config|producer.config: command-property|producer-property+
        reader-property|property+ sync request-required-acks:' "$@"
    [[ ${option[request-required-acks]:-all} == @(all|-1) ]] || refuse '--request-required-acks other than all'
    require_topic_name
    read_format_properties reader-property parse.key
    ! $has_keys || arguments+=(--key-separator "$separator")
    connect
    # The console retries for three times its timeout, which makes Kafka's max.block.ms.
    run_until_signal --timeout 20 topic produce "${arguments[@]}" -- "${option[topic]}" >/dev/null
    local status=$?
    return $((status == 0 || status > 128 ? status : 1))
}

# Replaces the console's summary with Kafka's, which scripts look for. Fails if the console has said nothing.
report_consumed() {
    local line count=0 status=1
    trap '' INT TERM
    while IFS= read -r line; do
        status=0
        [[ ! $line =~ ^barnabas:\ (stopped[^:]*|complete|INCOMPLETE):\ ([0-9,]+)\  ]] || count=${BASH_REMATCH[2]//,/}
        [[ $line == 'barnabas: '@(stopped*|complete:*|*' differs from its '*|*' records differ') ]] || printf '%s\n' "$line"
    done
    echo "Processed a total of $count messages"
    return "$status"
}

# Adds the options that say where the consumer starts, and which records it reads, to `arguments`.
consumer_select_records() {
    local group reset isolation
    group=$(take_property group.id) reset=$(take_property auto.offset.reset) isolation=$(take_property isolation.level)
    [[ -z $group || ${option[group]:-$group} == "$group" ]] || fail "--group ${option[group]} contradicts group.id=$group"
    [ -z "$group" ] || option[group]=$group
    forbid group partition
    forbid offset from-beginning
    ! has offset || require partition
    [[ ${reset:-latest} == @(earliest|latest) ]] || refuse "auto.offset.reset=$reset"
    ! has from-beginning || [ "$reset" != latest ] || fail '--from-beginning contradicts auto.offset.reset=latest'
    ! has partition || reset= # Kafka's tool then seeks, whatever the property says.
    ! has from-beginning || reset=earliest
    reset=${option[offset]:-${reset:-latest}}
    arguments+=(--from "${reset,,}")
    ! has partition || arguments+=(--partition "${option[partition]}")
    ! has group || arguments+=(--as-group "${option[group]}")
    case ${option[isolation-level]:-${isolation:-read_uncommitted}} in
    read_uncommitted) arguments+=(--uncommitted) ;;
    read_committed) ;;
    *) fail 'the isolation level must be read_committed or read_uncommitted' ;;
    esac
}

kafka-console-consumer() {
    local arguments=(--follow --auto-create --no-decode --format raw) limit timeout_ms reporter status
    parse_tool_options 'bootstrap-server: topic: command-config|consumer.config: command-property|consumer-property+
        formatter-property|property+ formatter: from-beginning max-messages: timeout-ms: group: partition: offset: isolation-level:' "$@"
    [[ ${option[formatter]:-kafka.tools.DefaultMessageFormatter} == @(kafka.tools|org.apache.kafka.tools.consumer).DefaultMessageFormatter ]] ||
        refuse "the formatter ${option[formatter]}"
    require_topic_name
    require_number max-messages '(-1|[0-9]+)' 'a number'
    require_number timeout-ms '-?[0-9]+' 'milliseconds'
    require_number offset '([0-9]+|earliest|latest)' 'an offset, earliest or latest'
    read_format_properties formatter-property print.key
    if $has_keys; then arguments+=(--columns key,value --key-separator "$separator"); else arguments+=(--columns value); fi
    connect
    consumer_select_records
    limit=${option[max-messages]:--1} timeout_ms=${option[timeout-ms]:--1}
    [ "$limit" != 0 ] || { report_consumed </dev/null >&2; return 0; }
    [ "$limit" = -1 ] || arguments+=(--limit "$limit")
    [[ $timeout_ms == -* ]] || arguments+=(--idle-timeout "$(to_seconds $((10#$timeout_ms + 1)))")
    exec {errors}> >(report_consumed >&2)
    reporter=$!
    # Kafka's tool waits for the broker and the topic without a limit; an hour is the console's.
    run_until_signal --timeout 3600 topic consume "${arguments[@]}" -- "${option[topic]}" 2>&"$errors"
    status=$?
    exec {errors}>&-
    # The console is silent only if its reader has left, which is no error for Kafka's tool.
    wait "$reporter" || ((status > 1)) || return 0
    # Nor is a broker or a topic that is still missing after --timeout-ms.
    [[ $status != 3 || $timeout_ms == -* ]] || ((SECONDS < 10#$timeout_ms / 1000 || SECONDS < 3)) || return 0
    return $((status == 0 || status > 128 ? status : 1))
}

tool=${0##*/} && tool=${tool%.sh}
[ "$tool" != kafka_tools ] || { printf '%s\n' "${!CONSOLE_COMMANDS[@]}"; exit; }
[[ -v CONSOLE_COMMANDS[$tool] ]] || fail 'this is not the name of a known tool'
declare -F "$tool" >/dev/null || refuse 'this tool'
trap '' PIPE
# Process 1 ignores a signal that has no handler.
trap 'exit 130' INT
trap 'exit 143' TERM
"$tool" "$@"
