#!/bin/bash
# Starts the node in a container. barnabasd reads the KAFKA_* and KAFKA_CFG_* variables itself. This script adds the other
# conventions of the images of Apache (KIP-975), Confluent, Bitnami and wurstmeister; see common/docs/containers.md.
#
#   /etc/kafka/docker/run [NAME=VALUE...] [BARNABASD_OPTION...]
#
# Compose files call those images' scripts, so the Containerfile links their names to this one. main() lists them.
#
# Steps:
#   1. Read the arguments, the properties file, and the variables that name a file or a command.
#   2. Translate the other images' variables into settings: ZooKeeper, listeners, security.
#   3. Choose the data directory, and the user that runs the node.
#   4. Let barnabasd check the settings. Nothing has been written until here.
#   5. Format the directory if barnabasd's own first start is not enough, update the SCRAM users, and create KAFKA_CREATE_TOPICS.
#   6. Replace this process with barnabasd.
#
# A refusal exits with status 2, as barnabasd does for an invalid setting.
set -eu
shopt -s nullglob
trap 'exit 143' TERM # Process 1 ignores a signal that has no handler.

IMAGE_USER=1000
IMAGE_VOLUME=/var/lib/kafka/data
DEFAULT_CLUSTER_ID=5L6g3nShT-eMCtK--X86sw # Volumes of apache/kafka have this id.
BITNAMI_CONFIG=/opt/bitnami/kafka/config
DOCKER_SOCKET=/var/run/docker.sock
UNUSED_LOGIN=unused
SCRAM_FILE=.barnabas-scram-users # In the first data directory; see write_scram_file.

# A pattern for a volume's mount point, and the data directory in that volume. The first match is preferred.
# The last rows are no image's convention, but such a volume is evidently meant for the data.
DATA_VOLUMES=(
    "$IMAGE_VOLUME ."
    '/bitnami/kafka/data .'
    '/bitnami/kafka data'
    '/bitnami kafka/data'
    '/tmp/kraft-combined-logs .'
    '/tmp/kafka-logs .'
    '/kafka kafka-logs'
    '/var/lib/kafka kafka-logs' # The image's own volume hides its subdirectory "data".
    '*/kafka*data kafka-logs'
    '*/kafka-logs kafka-logs'
    '*/kraft-*logs kafka-logs'
)

# Bitnami's older names, and their settings.
ALIASES=(
    'KAFKA_LOGS_DIRS log.dirs'
    'KAFKA_MAX_MESSAGE_BYTES message.max.bytes'
    'KAFKA_SEGMENT_BYTES log.segment.bytes'
)

# Variables with a command that prints the value of a setting.
SETTING_COMMANDS=(
    'BROKER_ID_COMMAND broker.id'
    'KAFKA_BROKER_ID_COMMAND broker.id'
    'KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND controller.quorum.voters'
    'KAFKA_NODE_ID_COMMAND node.id'
    'RACK_COMMAND broker.rack'
)

# Bitnami's variables for logins and TLS.
SASL_VARIABLES=(KAFKA_CLIENT_{USERS,PASSWORDS} KAFKA_{BROKER,INTER_BROKER,CONTROLLER}_{USER,PASSWORD})
TLS_VARIABLES=(KAFKA_CERTIFICATE_PASSWORD KAFKA_TLS_{TYPE,TRUSTSTORE_FILE,CLIENT_AUTH,INTER_BROKER_AUTH,CONTROLLER_AUTH})

# Bitnami's image also reads each of these variables from the file that NAME_FILE names.
FILE_VARIABLES=("${SASL_VARIABLES[@]}" "${TLS_VARIABLES[@]}" KAFKA_{OPTS,CLUSTER_ID,KRAFT_CLUSTER_ID,INITIAL_CONTROLLERS,MOUNTED_CONF_DIR}
    KAFKA_CFG_{LISTENERS,ADVERTISED_LISTENERS,LISTENER_SECURITY_PROTOCOL_MAP,INTER_BROKER_LISTENER_NAME,ZOOKEEPER_CONNECT}
    KAFKA_CFG_{CONTROLLER_QUORUM_{VOTERS,BOOTSTRAP_SERVERS},SASL_{ENABLED_MECHANISMS,MECHANISM_{INTER_BROKER,CONTROLLER}_PROTOCOL}})

config=                  # The user's properties file, if any.
declare -A properties=() # Its settings.
declare -A origins=()    # For each variable that this script has set, what the user wrote instead.
mounts=()                # The mount points, without the root and the image's own anonymous volume.
options=()               # Arguments for barnabasd.
format_options=()        # Arguments for `barnabasd format`. Without any or SCRAM users, the first start formats the directory.
user=$UID                # The node's user.
as_user=()               # A command prefix that changes to that user.
data_dirs=()             # The log directories. The first one has the metadata.
is_bitnami=false
had_zookeeper=false

declare -A scram_passwords=() # The SCRAM users of Bitnami's variables, by MECHANISM,NAME.
scram_mechanisms=             # The enabled ones, each between spaces.
controller_user=              # The user that logs in to the controllers with SCRAM, as MECHANISM,NAME.

### Messages and settings

# log LEVEL WORD...
log() {
    local message="${*:2}"
    if [ "$(get logger.format)" = json ]; then
        message=${message//\\/\\\\}
        message=${message//\"/\\\"}
        printf '{"level":"%s","message":"%s"}\n' "$1" "${message//[[:cntrl:]]/ }" >&2
    else
        TZ=UTC printf '%(%FT%T)T.000Z %s %s\n' -1 "$1" "$message" >&2
    fi
}

refuse() {
    log ERROR "$@"
    exit 2
}

# find_variable SETTING: sets `variable` to the name of the variable that barnabasd reads for the setting.
find_variable() {
    local name=${1//_/__}
    name=${name//-/___}
    name=${name//./_}
    variable=KAFKA_${name^^}
    [[ -v $variable || ! -v KAFKA_CFG_${name^^} ]] || variable=KAFKA_CFG_${name^^}
}

# get SETTING: prints the value from the environment or the file, without white space.
get() {
    local variable value
    find_variable "$1"
    value=${!variable-${properties[$1]-}}
    printf '%s' "${value//[[:space:]]/}"
}

has() {
    local variable
    find_variable "$1"
    [ -n "${!variable-${properties[$1]-}}" ]
}

# origin_of SETTING: prints where the user has set it.
origin_of() {
    local variable
    find_variable "$1"
    if [[ -v $variable || ! -v properties[$1] ]]; then echo "${origins[$variable]:-$variable}"; else echo "$1 in $config"; fi
}

# put SETTING VALUE ORIGIN: errors about the setting will name ORIGIN.
put() {
    local variable
    find_variable "$1"
    export "$variable=$2"
    origins[$variable]=$3
}

put_default() { has "$1" || put "$@"; }

# has_role ROLE: a node without process.roles has both.
has_role() { ! has process.roles || [[ $(get process.roles) = *$1* ]]; }

# Succeeds if the only bootstrap server is one of this node's listeners.
bootstraps_from_itself() {
    local server address
    server=$(get controller.quorum.bootstrap.servers)
    [[ -n $server && $server != *,* && $(get listeners), = *:${server##*:},* ]] || return 1
    for address in $(getent ahosts "${server%:*}" | cut -d ' ' -f 1); do
        [[ $address != 127.* && " ::1 $(hostname -I) " != *" $address "* ]] || return 0
    done
    return 1
}

# Succeeds if the node is a broker and the only controller.
is_standalone() {
    has_role broker && has_role controller && [[ $(get controller.quorum.voters) != *,?* && ${KAFKA_INITIAL_CONTROLLERS:-} != *,?* ]] &&
        { ! has controller.quorum.bootstrap.servers || bootstraps_from_itself; }
}

random_id() { head -c 16 /dev/urandom | base64 | tr -d = | tr +/ AB; }
random_loopback() { echo "127.$((RANDOM % 254 + 1)).$((RANDOM % 256)).$((RANDOM % 254 + 1))"; }

### Step 1: the input

# put_argument OPTION SETTING VALUE: barnabasd rejects an unknown name only in its own option, but a secret must not be an argument.
put_argument() {
    if [[ $1 = --set && ${2,,} = *@(password|passphrase|secret|token|.key|.jaas.config|.connection.string) ]]; then
        put "$2" "${3//\\/\\\\}" "$1"
    else
        put "$2" "$3" "$1"
        [[ $1 = --override || $2=$3 = *log.dir* ]] || options+=("$1" "$2=$3")
    fi
}

parse_arguments() {
    while [ $# -gt 0 ]; do
        [[ $1 != --@(config|data-dir|set|override)=* ]] || set -- "${1%%=*}" "${1#*=}" "${@:2}"
        case $1 in
        -c | --config) config=${2:?$1 needs a file} && shift ;;
        --data-dir) put log.dirs "${2:?$1 needs a directory}" "$1" && shift ;;
        --set | --override)
            [[ ${2:-} =~ ^[[:alnum:]._-]+= ]] || refuse "$1 needs KEY=VALUE"
            put_argument "$1" "${2%%=*}" "${2#*=}"
            shift
            ;;
        *) options+=("$1") ;;
        esac
        shift
    done
}

# Where an engine's own volume is at IMAGE_VOLUME, its directory has a random name. The next container gets another one.
# A /tmp in memory is for a read-only root, not for the data.
read_mounts() {
    local source target rest
    while read -r _ _ _ source target rest; do
        [[ $target != /tmp || $rest != *' - tmpfs '* ]] || continue
        [[ $target = / || ($target = "$IMAGE_VOLUME" && $source =~ /[0-9a-f]{64}(/_data)?$) ]] || mounts+=("$target")
    done </proc/self/mountinfo
}

read_file_variables() {
    local name file
    for name in "${FILE_VARIABLES[@]}"; do
        file=${name}_FILE
        [ -n "${!file:-}" ] || continue
        [[ -f ${!file} && -r ${!file} ]] || refuse "$file: cannot read ${!file}: mount that file, or set $name instead"
        export "$name=$(<"${!file}")"
        origins[$name]=$file
        unset "$file"
    done
}

detect_bitnami() {
    local name
    for name in "${!KAFKA_CFG_@}" "${!KAFKA_TLS_@}" "${SASL_VARIABLES[@]}" "${TLS_VARIABLES[@]}" ALLOW_PLAINTEXT_LISTENER KAFKA_ENABLE_KRAFT; do
        [[ ! -v $name ]] || is_bitnami=true
    done
    [[ " ${mounts[*]}" != *@( |/opt)/bitnami* ]] || is_bitnami=true
    bitnami_mounted=${KAFKA_MOUNTED_CONF_DIR:-/bitnami/kafka/config}
    unset KAFKA_ENABLE_KRAFT KAFKA_MOUNTED_CONF_DIR
}

find_config() {
    local file files=()
    if [[ -n $config && ! -e $config && $(realpath -m "$config") = /@(etc|opt|opt/bitnami)/kafka/*@(server|kafka).properties ]]; then
        log INFO "this image has no $config, so the settings come from the environment"
        config=
    fi
    [ -z "$config" ] || return 0
    for file in {/mnt/shared/config,"$bitnami_mounted",/opt/bitnami/kafka/conf{ig,},/opt/kafka{,_*}/config{,/kraft},/etc/kafka{,/kraft}}/server.properties \
        /etc/kafka/kafka.properties; do
        [[ ! -f $file || ! -s $file || $file -ef ${files[0]:-} ]] || files+=("$file")
    done
    [ ${#files[@]} -le 1 ] || refuse "both ${files[0]} and ${files[1]} have settings for the node: mount only one of them"
    config=${files[0]:-}
}

read_config() {
    local line
    [ -n "$config" ] || return 0
    [[ $config = *.properties ]] || refuse "the name of $config must end in .properties: rename it, or run barnabasd --config itself"
    [ -r "$config" ] || refuse "cannot read $config: mount that file, and let user $UID read it"
    while read -r line || [ -n "$line" ]; do
        [[ ! $line =~ ^([a-z][a-z0-9._-]*)[[:space:]]*[=:[:space:]](.*) ]] || properties[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]//\\/}
    done < <(tr -d '\r' <"$config" | sed -e '/^[[:space:]]*[#!]/d' -e ':a' -e '/\\$/{N;s/\\\n[[:space:]]*//;ba}')
    options=(--config "$config" "${options[@]}")
}

# A variable must not open a listener that the file secures. Nor may the file silently drop a protection that a variable asks for.
drop_replaced_variables() {
    local name setting
    [[ $config = "$bitnami_mounted"/* && -n ${!KAFKA_CFG_*} ]] || return 0
    for name in "${!KAFKA_CFG_@}"; do
        setting=${name#KAFKA_CFG_} setting=${setting,,} setting=${setting//_/.}
        [[ $setting=${!name} = @(authorizer.class.name|log.retention.@(ms|minutes|hours|bytes)|log.cleanup.policy|min.insync.replicas)=?* ||
            $setting=${!name} = @(*ssl.client.auth=required|max.connection*=?*) ]] || continue
        [[ " ${properties[$setting]-} " = *[\ =:]"${!name} "* ]] ||
            refuse "$name would have no effect, because $config replaces the KAFKA_CFG_ variables: put $setting=${!name} into that" \
                'file, or remove the variable'
    done
    log WARN "as in Bitnami's image, $config replaces these variables:" "${!KAFKA_CFG_@}"
    unset "${!KAFKA_CFG_@}"
}

# run_command VARIABLE: sets `output` to the output of the command in the variable.
run_command() {
    output=$(bash -c "${!1}") && [ -n "$output" ] ||
        refuse "$1 has failed or printed nothing: replace it with a fixed value. This image has no docker, jq or wget"
}

read_indirect_variables() {
    local row name setting output command
    # Compose passes an undefined ${NAME} as an empty value.
    for name in KAFKA_{,CFG_}{BROKER_ID,NODE_ID,PROCESS_ROLES,LISTENERS,ADVERTISED_LISTENERS,LOG_DIRS}; do
        [ -n "${!name:-}" ] || unset "$name"
    done
    for row in "${ALIASES[@]}" "${SETTING_COMMANDS[@]}"; do
        read -r name setting <<<"$row"
        output=${!name:-}
        [ -n "$output" ] || continue
        [[ $name != *_COMMAND ]] || run_command "$name"
        put_default "$setting" "$output" "$name"
        unset "$name"
    done
    for command in HOSTNAME_COMMAND PORT_COMMAND; do
        for name in "${!KAFKA_@}"; do
            [[ ${!name} = *"_{$command}"* ]] || continue
            [[ -v $command ]] || refuse "$name contains _{$command}: set $command too"
            run_command $command
            export "$name=${!name//"_{$command}"/"$output"}"
        done
    done
    # Bitnami's image keeps the underscore in these two names of listeners.
    for name in "${!KAFKA_CFG_LISTENER_NAME_SASL_SSL_@}" "${!KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_@}"; do
        export "${name/_SASL_/_SASL__}=${!name}"
        origins[${name/_SASL_/_SASL__}]=$name
        unset "$name"
    done
}

# Sets `topics` to the entries of KAFKA_CREATE_TOPICS, each as NAME:PARTITIONS:REPLICAS:CLEANUP_POLICY.
read_topics() {
    local entry entries
    topics=()
    IFS=${KAFKA_CREATE_TOPICS_SEPARATOR-,} read -r -d '' -a entries < <(printf '%s\0' "${KAFKA_CREATE_TOPICS:-}")
    for entry in "${entries[@]}"; do
        entry=${entry//[[:space:]\"\']/}
        [[ $entry =~ ^([[:alnum:]._-]+(:[0-9]*(:[0-9]*(:[a-z,]*)?)?)?)?$ ]] ||
            refuse "KAFKA_CREATE_TOPICS: '$entry' is not in the format NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY]"
        [ -z "$entry" ] || topics+=("$entry")
    done
    unset KAFKA_CREATE_TOPICS KAFKA_CREATE_TOPICS_SEPARATOR
}

# A client's first request would create the topic with the default cleanup policy, whose retention deletes records after a week.
check_topic_policies() {
    local entry
    for entry in "${topics[@]}"; do
        [[ $entry != *:*:*:*compact* ]] || is_standalone ||
            refuse "KAFKA_CREATE_TOPICS has no effect in a cluster of several nodes, so ${entry%%:*} would not be compacted:" \
                "remove the variable, and run barnabas topic create ${entry%%:*} --config cleanup.policy=${entry##*:}"
    done
}

### Step 2: the settings

refuse_several_brokers() {
    refuse "$1, so this seems to be one of several brokers. This image has no ZooKeeper, and each of them would form its own cluster." \
        "If it is the only broker, $2. Otherwise replace $(origin_of zookeeper.connect) on every broker with" \
        "KAFKA_PROCESS_ROLES, KAFKA_CONTROLLER_QUORUM_VOTERS and a CONTROLLER listener, as in conf/container/compose.yaml"
}

# A container cannot see the others, so the settings are the only evidence. ZooKeeper gave 1001 to the first broker without an id.
check_single_broker() {
    local name value entry
    for name in broker.id node.id; do
        value=$(get $name)
        [[ $value != +([0-9]) || $value = @(0|1|1001) ]] || refuse_several_brokers "$(origin_of $name) is $value" 'set that to 1'
    done
    for name in "${!KAFKA_@}" "${!properties[@]}"; do
        [[ ${name^^} = *@(REPLICATION?FACTOR|MIN?ISR|MIN?INSYNC?REPLICAS) ]] || continue
        if [[ $name = KAFKA_* ]]; then value=${!name}; else value=$(get "$name") name=$(origin_of "$name"); fi
        [[ $value != +([0-9]) ]] || ((10#$value <= 1)) || refuse_several_brokers "$name is $value" 'set that to 1'
    done
    for entry in "${topics[@]}"; do
        IFS=: read -r name _ value _ <<<"$entry"
        ((10#${value:-1} <= 1)) || refuse_several_brokers "KAFKA_CREATE_TOPICS gives $name $value replicas" 'change that to 1'
    done
}

# A node that is the only voter needs no controller listener, so its controller has no port.
replace_zookeeper() {
    if has zookeeper.connect && ! has process.roles && ! has controller.quorum.voters; then
        check_single_broker
        had_zookeeper=true
        log INFO "$(origin_of zookeeper.connect) is not used: this image has no ZooKeeper, so the node runs its own KRaft controller," \
            "as the only broker of its cluster"
    elif has zookeeper.connect; then
        log INFO "$(origin_of zookeeper.connect) is not used, because the node has KRaft settings"
    fi
    unset "${!KAFKA_ZOOKEEPER_@}" "${!KAFKA_CFG_ZOOKEEPER_@}"
    if [[ $(get authorizer.class.name) = kafka.security.@(authorizer.AclAuthorizer|auth.SimpleAclAuthorizer) ]]; then
        log WARN "$(origin_of authorizer.class.name): StandardAuthorizer replaces ZooKeeper's authorizer. Create the ACLs again"
        put authorizer.class.name org.apache.kafka.metadata.authorizer.StandardAuthorizer "$(origin_of authorizer.class.name)"
    fi
}

# published_port PORT: prints the host's port for it. Like wurstmeister's image, this finds the container by its host name.
published_port() {
    local pattern="\"Ports\":\{.*\"$1/tcp\":\[\{[^}]*\"HostPort\":\"([1-9][0-9]*)\""
    [[ $(curl --silent --max-time 10 --noproxy '*' --unix-socket $DOCKER_SOCKET "http://localhost/containers/$HOSTNAME/json") =~ $pattern ]] &&
        echo "${BASH_REMATCH[1]}" && return
    log WARN "$DOCKER_SOCKET has named no published port $1 for a container $HOSTNAME, so the node advertises $1." \
        'If the host publishes another port, clients cannot connect: set KAFKA_ADVERTISED_PORT to it'
}

# Kafka 2 had a host name and a port in place of listeners. Kubernetes also sets KAFKA_PORT, to a URL.
translate_host_and_port() {
    local host port advertised_port output origin
    host=$(get advertised.host.name) port=$(get port) advertised_port=$(get advertised.port) origin=$(origin_of advertised.host.name)
    [[ $port = +([0-9]) ]] || port=
    if [[ -z $host && -n ${HOSTNAME_COMMAND:-} ]] && ! has listeners && ! has advertised.listeners; then
        run_command HOSTNAME_COMMAND
        host=$output origin=HOSTNAME_COMMAND
    fi
    [ -n "$host" ] || origin=$(origin_of advertised.port)
    if [[ -n $host && -z $advertised_port && -S $DOCKER_SOCKET ]] && $had_zookeeper && ! $is_bitnami && ! has listeners && ! has advertised.listeners; then
        advertised_port=$(published_port "${port:-9092}")
    fi
    if [[ -n $port$(get host.name) && $(get advertised.listeners) != *,?* ]] && ! has process.roles; then
        put_default listeners "PLAINTEXT://$(get host.name):${port:-9092}" "$(origin_of "$([ -n "$port" ] && echo port || echo host.name)")"
    fi
    if [[ -n $host$advertised_port ]] && ! has advertised.listeners && ! has process.roles; then
        put_default listeners PLAINTEXT://:9092 "$origin"
        put advertised.listeners "PLAINTEXT://$host:${advertised_port:-${port:-9092}}" "$origin"
    elif [ -n "$host$advertised_port" ]; then
        log INFO "$origin is not used: as in Kafka, only the listeners give the advertised addresses"
    fi
    unset KAFKA_{,CFG_}{HOST_NAME,PORT,ADVERTISED_HOST_NAME,ADVERTISED_PORT}
}

# Prints the controller listener that the voters imply.
controller_listener() {
    local name id address=:9093
    name=$(get controller.listener.names) id=$(get node.id)$(has node.id || get broker.id)
    [[ ! ,$(get controller.quorum.voters) =~ ,${id:-1}@([^,]*) ]] || address=${BASH_REMATCH[1]}
    [[ $address = @(localhost|127.*):* ]] || address=:${address##*:}
    name=${name%%,*}
    echo "${name:-CONTROLLER}://$address"
}

# The images of Confluent and Apache bind the advertised ports. Those of Bitnami and wurstmeister bind 9092, and so does this one
# unless it has to replace the former.
add_listeners() {
    local advertised listeners=PLAINTEXT://:9092 origin='the default listeners' controller
    advertised=$(get advertised.listeners)
    if [[ -z $advertised$config ]] && ! has process.roles && ! $had_zookeeper && ! $is_bitnami && [[ ${!KAFKA_*} != *LISTENER* ]]; then
        options=(--config /etc/kafka/docker/server.properties "${options[@]}")
        return
    fi
    if [[ $advertised = @(*,*|!(PLAINTEXT://*)) ]] || { ! $is_bitnami && { $had_zookeeper || has process.roles; }; }; then
        [ -z "$advertised" ] || listeners=$(sed -E 's|://[^,]*:|://:|g' <<<"$advertised") origin=$(origin_of advertised.listeners)
    fi
    controller=$(controller_listener)
    if ! has_role broker; then
        listeners=$controller
    elif has_role controller && [[ -n $(get controller.quorum.voters)$(get controller.listener.names) && ,$listeners != *,${controller%%:*}:* ]]; then
        listeners+=,$controller
    fi
    put listeners "$listeners" "$origin"
}

complete_listeners() {
    # Testcontainers for .NET ends this list with a comma.
    [[ ${KAFKA_ADVERTISED_LISTENERS:-} != *, ]] || KAFKA_ADVERTISED_LISTENERS=${KAFKA_ADVERTISED_LISTENERS%,}
    translate_host_and_port
    has listeners || add_listeners
    # confluent-local has this default.
    [[ ,$(get listeners) != *,PLAINTEXT_HOST:* ]] ||
        put_default listener.security.protocol.map CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT "$(origin_of listeners)"
}

# listeners_with PROTOCOL_PATTERN: prints the names of such listeners. A broker's connection to the controllers counts as one.
listeners_with() {
    local name protocol map
    map=$(get listener.security.protocol.map)
    for name in $(get listeners | tr , '\n' | cut -d : -f 1) $(has_role controller || controller_listener | cut -d : -f 1); do
        protocol=${name^^}
        [[ ! ,${map^^} =~ .*,$protocol:([A-Z_]+) ]] || protocol=${BASH_REMATCH[1]}
        [[ $protocol != $1 ]] || echo "${name,,}"
    done
}

# Prints controller, inter_broker or client.
role_of_listener() {
    local controllers inter_broker
    controllers=$(get controller.listener.names) inter_broker=$(get inter.broker.listener.name)$(get security.inter.broker.protocol)
    controllers=${controllers:-CONTROLLER}
    [[ -n $inter_broker || $(get advertised.listeners) = *,* ]] || inter_broker=$(get advertised.listeners | cut -d : -f 1)
    inter_broker=${inter_broker:-PLAINTEXT}
    if [[ ,${controllers,,}, = *,$1,* ]]; then
        echo controller
    elif [ "$1" = "${inter_broker,,}" ]; then
        echo inter_broker
    else
        echo client
    fi
}

# bitnami_file NAME: prints the path of a mounted file. Bitnami's image copies one directory over the other.
bitnami_file() {
    if [ -e "$bitnami_mounted/$1" ]; then echo "$bitnami_mounted/$1"; else echo "$BITNAMI_CONFIG/$1"; fi
}

# warn_unused REASON VARIABLE...
warn_unused() {
    local name
    for name in "${@:2}"; do
        [ -z "${!name:-}" ] || log WARN "$name has no effect, because $1"
    done
}

# put_store SETTING FILE: a PEM file's text is the value, and any other file's path.
put_store() {
    [[ -f $2 && -r $2 ]] || refuse "$(origin_of listeners) has a TLS listener, but $2 cannot be read: mount it, or correct KAFKA_TLS_TYPE"
    if [[ $1 = *.location ]]; then put "$1" "$2" "$2"; else put "$1" "$(sed -z 's/\r//g; s/\n/\\n/g' "$2")" "$2"; fi
}

put_bitnami_stores() {
    local type=${KAFKA_TLS_TYPE:-JKS} password=${KAFKA_CERTIFICATE_PASSWORD:-} truststore store
    type=${type^^}
    [[ $type = @(JKS|PEM) ]] || refuse "KAFKA_TLS_TYPE is $type: set it to JKS or PEM"
    truststore=${KAFKA_TLS_TRUSTSTORE_FILE:-$(bitnami_file "certs/kafka.truststore.${type,,}")}
    if ! has ssl.keystore.location && ! has ssl.keystore.key && [ $type = PEM ]; then
        put_store ssl.keystore.key "$(bitnami_file certs/kafka.keystore.key)"
        put_store ssl.keystore.certificate.chain "$(bitnami_file certs/kafka.keystore.pem)"
    elif ! has ssl.keystore.location && ! has ssl.keystore.key; then
        put_store ssl.keystore.location "$(bitnami_file certs/kafka.keystore.jks)"
    fi
    has ssl.truststore.location || has ssl.truststore.certificates ||
        put_store "ssl.truststore.$([ $type = PEM ] && echo certificates || echo location)" "$truststore"
    for store in keystore truststore; do
        put_default ssl.$store.type $type KAFKA_TLS_TYPE
        [[ -z $password || $type = PEM ]] || put_default ssl.$store.password "${password//\\/\\\\}" KAFKA_CERTIFICATE_PASSWORD
    done
    [ -z "$password" ] || put_default ssl.key.password "${password//\\/\\\\}" KAFKA_CERTIFICATE_PASSWORD
}

# Unlike Kafka, Bitnami's image requires client certificates by default.
# A SASL_SSL listener checks them only with KAFKA_TLS_LISTENERNAME_CLIENT_AUTH.
translate_bitnami_tls() {
    local listeners listener name role
    listeners=$(listeners_with '*SSL')
    if [[ -z $listeners && ${KAFKA_TLS_CLIENT_AUTH:-} = required ]] && has_role broker; then
        refuse 'KAFKA_TLS_CLIENT_AUTH is required, but no listener has TLS, so no client would need a certificate:' \
            'give a listener the protocol SSL in KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP, or remove the variable'
    fi
    [ -n "$listeners" ] || warn_unused 'no listener has TLS' KAFKA_TLS_{CLIENT,INTER_BROKER,CONTROLLER}_AUTH
    for listener in $listeners; do
        role=$(role_of_listener "$listener") name=KAFKA_TLS_${listener^^}_CLIENT_AUTH
        name=${name//[^A-Z0-9]/_}
        [[ -v $name || $role = client ]] || name=KAFKA_TLS_${role^^}_AUTH
        [ -z "${!name:-}" ] || put_default "listener.name.$listener.ssl.client.auth" "${!name}" "$name"
        unset "$name"
    done
    [[ -z $listeners || -z ${KAFKA_TLS_CLIENT_AUTH:-} ]] || put_default ssl.client.auth "$KAFKA_TLS_CLIENT_AUTH" KAFKA_TLS_CLIENT_AUTH
    # Bitnami's defaults apply neither beside its mounted file, nor to the stores of Confluent's image.
    if [[ -n $listeners && $config != "$bitnami_mounted"/* && ! -v KAFKA_SSL_KEYSTORE_FILENAME ]]; then
        [ -z "$(listeners_with SSL)" ] || put_default ssl.client.auth required "the default of Bitnami's image"
        put_bitnami_stores
    else
        warn_unused 'the stores are set elsewhere, or no listener has TLS' KAFKA_CERTIFICATE_PASSWORD KAFKA_TLS_{TYPE,TRUSTSTORE_FILE}
    fi
    unset "${TLS_VARIABLES[@]}"
}

# jaas_option NAME VALUE: the value is escaped for JAAS, and again for a properties file.
jaas_option() {
    local value=${2//\\/\\\\}
    value=${value//\"/\\\"}
    printf ' %s="%s"' "$1" "${value//\\/\\\\}"
}

# add_scram_user MECHANISM NAME PASSWORD: in --add-scram, a value with a comma needs quotes, and nothing escapes a quote.
add_scram_user() {
    [[ $3 != @(\"*|*\"*,*|*,*\"*|*[$'\r\n']*) ]] || refuse "the password of $2 cannot be used with SCRAM: remove its double quotes and" \
        'line ends, or set KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN'
    scram_passwords[$1,$2]=$3
}

# put_login LISTENER MECHANISM: uses the arrays `users` and `passwords`, and `login` and `secret` if the node itself logs in.
# As in Bitnami's image, the user's own JAAS entry or file has priority, but SCRAM users are created all the same.
put_login() {
    local module=plain.PlainLoginModule entry='' i
    [ "$2" = PLAIN ] || module=scram.ScramLoginModule scram_mechanisms+=" $2 "
    [ -z "$login" ] || entry=$(jaas_option username "$login")$(jaas_option password "$secret")
    for i in "${!users[@]}"; do
        case $2 in
        PLAIN) entry+=$(jaas_option "user_${users[i]}" "${passwords[i]}") ;;
        SCRAM-*) [ "${users[i]}" = "$UNUSED_LOGIN" ] || add_scram_user "$2" "${users[i]}" "${passwords[i]}" ;;
        esac
    done
    [[ $2 != @(PLAIN|SCRAM-*) ]] || has_jaas_file ||
        put_default "listener.name.$1.${2,,}.sasl.jaas.config" "org.apache.kafka.common.security.$module required$entry;" KAFKA_CLIENT_USERS
}

has_jaas_file() { has java.security.auth.login.config || [[ ${KAFKA_OPTS:-} = *-Djava.security.auth.login.config=* ]]; }

# add_node_login ROLE LISTENER: sets `login` and `secret`, and adds them to the users. The default password of Bitnami's older
# images is public, so it is not used.
add_node_login() {
    local user=KAFKA_${1^^}_USER password=KAFKA_${1^^}_PASSWORD default=user
    [ "$1" = inter_broker ] || default=controller_user
    if [ -n "${!password:-}" ]; then
        login=${!user:-$default} secret=${!password}
    elif has_jaas_file || has "listener.name.$2.$(get "sasl.mechanism.${1/_/.}.protocol" | tr A-Z a-z).sasl.jaas.config"; then
        return
    elif is_standalone; then
        login=$UNUSED_LOGIN secret=$(random_id) # The only node never connects to itself.
    else
        refuse "the nodes log in to listener ${2^^}, and this image has no default password: set $user and $password"
    fi
    [[ " ${users[*]} " = *" $login "* ]] || users+=("$login") passwords+=("$secret")
}

put_logins() {
    local listener=$1 role mechanisms mechanism login='' secret='' users=() passwords=()
    role=$(role_of_listener "$listener") mechanisms=$(get "listener.name.$listener.sasl.enabled.mechanisms")
    mechanisms=${mechanisms:-$(get sasl.enabled.mechanisms)}
    if [ "$role" != controller ]; then
        IFS=',; ' read -r -a users <<<"${KAFKA_CLIENT_USERS:-${KAFKA_BROKER_USER:-}}"
        IFS=',; ' read -r -a passwords <<<"${KAFKA_CLIENT_PASSWORDS:-${KAFKA_BROKER_PASSWORD:-}}"
        [ ${#users[@]} = ${#passwords[@]} ] ||
            refuse 'KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS must have the same number of entries. A comma, semicolon or space ends an entry'
    fi
    if [ "$role" != client ]; then
        put_default "sasl.mechanism.${role/_/.}.protocol" "${mechanisms%%,*}" "$(origin_of sasl.enabled.mechanisms)"
        add_node_login "$role" "$listener"
    fi
    if [ "$role" = controller ]; then
        mechanisms=$(get sasl.mechanism.controller.protocol)
        controller_user=$mechanisms,$login
        put_default "listener.name.$listener.sasl.enabled.mechanisms" "$mechanisms" "$(origin_of sasl.mechanism.controller.protocol)"
    fi
    for mechanism in ${mechanisms//,/ }; do put_login "$listener" "$mechanism"; done
}

# Succeeds if a variable or a file names users, or if another mechanism finds them elsewhere.
has_users() {
    [ -n "${KAFKA_CLIENT_USERS:-}${KAFKA_BROKER_USER:-}${KAFKA_INTER_BROKER_PASSWORD:-}${KAFKA_CONTROLLER_PASSWORD:-}" ] || has_jaas_file ||
        [[ "${!KAFKA_*} ${!properties[*]} $(get sasl.enabled.mechanisms)" = *@(_JAAS_CONFIG|.jaas.config|OAUTHBEARER)* ]]
}

translate_bitnami_sasl() {
    local listeners listener jaas
    listeners=$(listeners_with 'SASL_*') jaas=$(bitnami_file kafka_jaas.conf)
    [ ! -f "$jaas" ] || put_default java.security.auth.login.config "$jaas" "$jaas"
    if [ -z "$listeners" ]; then
        if [[ -n ${KAFKA_CLIENT_PASSWORDS:-} && -z ${ALLOW_PLAINTEXT_LISTENER:-}$(listeners_with SSL) ]] && has_role broker; then
            refuse 'KAFKA_CLIENT_PASSWORDS is set, but no listener has SASL, so no client would need a password: give a listener the' \
                'protocol SASL_PLAINTEXT or SASL_SSL in KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP, or set ALLOW_PLAINTEXT_LISTENER=yes'
        fi
        warn_unused 'no listener has SASL' "${SASL_VARIABLES[@]}"
    else
        has_users || refuse "$(origin_of listeners) has a SASL listener, and this image has no default user:" \
            'set KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS'
        put_default sasl.enabled.mechanisms PLAIN,SCRAM-SHA-256,SCRAM-SHA-512 "$(origin_of listeners)"
        for listener in $listeners; do put_logins "$listener"; done
    fi
    unset "${SASL_VARIABLES[@]}" KAFKA_CLIENT_LISTENER{,_NAME} KAFKA_CLIENT_SASL_MECHANISM
}

translate_bitnami() {
    local name
    if [[ ${ALLOW_PLAINTEXT_LISTENER:-yes} != @([Yy]es|YES|[Tt]rue|TRUE|1) && -n $(listeners_with PLAINTEXT) ]]; then
        refuse "ALLOW_PLAINTEXT_LISTENER forbids a listener without TLS or SASL: secure every listener, or set it to yes"
    fi
    for name in "${!KAFKA_@}"; do
        [[ $name != *_@(LOCATION|TRUSTSTORE_FILE) || ${!name} != "$BITNAMI_CONFIG"/* ]] ||
            export "$name=$(bitnami_file "${!name#"$BITNAMI_CONFIG"/}")"
    done
    translate_bitnami_tls
    translate_bitnami_sasl
    # Bitnami's factor of 1 is not copied, so that the internal topics grow with the cluster. Beside a factor of 2, the
    # broker's own minimum would stop transactions during every restart.
    for name in transaction.state.log share.coordinator.state.topic; do
        [[ $(get $name.replication.factor) != 2 ]] || put_default $name.min.isr 1 "the default of Bitnami's image"
    done
}

### Step 3: the data directory and the user

# Succeeds if the path outlives the container, or is on another file system that the user has chosen.
is_mounted() {
    local mount
    for mount in "${mounts[@]}"; do
        # The image's own volume hides what is mounted above it.
        [[ $1/ != "$mount"/* || ($1/ = "$IMAGE_VOLUME"/* && $mount/ != "$IMAGE_VOLUME"/*) ]] || return 0
    done
    return 1
}

# stored DIRECTORY KEY: prints a value of the directory's meta.properties.
stored() { [ ! -r "$1/meta.properties" ] || sed -n "s/^$2=//p" "$1/meta.properties" | tr -d '\\\r'; }

# Sets `volumes` to the mount points of the data volumes, and `volume_dirs` to their data directories.
find_volume_dirs() {
    local row pattern subdirectory mount dir
    volumes=() volume_dirs=()
    for row in "${DATA_VOLUMES[@]}"; do
        read -r pattern subdirectory <<<"$row"
        for mount in "${mounts[@]}"; do
            [[ $mount = $pattern && -d $mount ]] || continue
            dir=$mount/$subdirectory
            [[ ! -f $mount/meta.properties && $subdirectory != . ]] || dir=$mount
            [[ " ${volume_dirs[*]} " = *" $mount "* ]] || volume_dirs+=("$dir") volumes+=("$mount")
        done
    done
}

# find_formatted DIRECTORY...: sets `formatted` to those of the directories that have data, without repetitions.
find_formatted() {
    local dir
    formatted=()
    for dir in "$@"; do
        [[ ! -f $dir/meta.properties || $dir -ef ${formatted[0]:-} ]] || formatted+=("$dir")
        [ "$(stored "$dir" version)" = 0 ] || continue
        refuse "$dir has the data of a Kafka broker that used ZooKeeper, which this image cannot open. Nothing was changed." \
            "To start empty, $(is_mounted "$dir" && echo 'mount a new volume' || echo 'run docker compose up --renew-anon-volumes')." \
            "To keep the records, start the former image again, and copy them to a new broker: see mirror.md"
    done
}

# Sets `dir` to the directory that has data, or else to the one in a mounted volume.
# wurstmeister's image names the directory after the container, so each of its containers has left another one.
find_default_dir() {
    local others
    find_formatted "${volume_dirs[@]}" "$IMAGE_VOLUME" /tmp/{kafka,kraft-combined}-logs /kafka/kafka-logs-*
    [ ${#formatted[@]} -le 1 ] || refuse "both ${formatted[0]} and ${formatted[1]} have data: set KAFKA_LOG_DIRS to one of them"
    dir=${formatted[0]:-${volume_dirs[0]:-$IMAGE_VOLUME}}
    [[ ${#formatted[@]} = 0 && ${#volumes[@]} != 0 ]] || return 0
    # A volume may have had another mount point, or the former container another log.dirs.
    mapfile -t others < <(find "${volumes[@]}" -maxdepth 4 -name meta.properties -printf '%h\n' 2>/dev/null)
    find_formatted "${others[@]}"
    [ ${#formatted[@]} = 0 ] || refuse "the node would start empty in $dir, but ${formatted[0]} has data: set KAFKA_LOG_DIRS to one of them"
}

# Many files mount one image's volume, but set log.dirs to another image's default. Their data was never kept.
choose_data_dirs() {
    local setting=log.dirs dir formatted volumes volume_dirs metadata_dir
    find_volume_dirs
    has log.dirs || setting=log.dir
    IFS=, read -r -a data_dirs <<<"$(get $setting)"
    metadata_dir=$(get metadata.log.dir)
    [[ ${data_dirs[*]}$metadata_dir != *'${'* ]] || refuse "a data directory has a variable in its path: set KAFKA_LOG_DIRS to the path itself"
    [[ ${#data_dirs[@]} != 0 ]] || has_role broker || data_dirs=(${metadata_dir:+"$metadata_dir"})
    find_formatted "${data_dirs[@]}"
    if [ ${#data_dirs[@]} = 0 ]; then
        find_default_dir
        data_dirs=("$dir")
        put log.dirs "$dir" "the volume for $dir"
    elif [[ ${#data_dirs[@]} = 1 && ${#formatted[@]} = 0 && ${#volume_dirs[@]} != 0 ]] && ! is_mounted "${data_dirs[0]}"; then
        find_default_dir
        log WARN "$(origin_of $setting) is ${data_dirs[0]}, which is lost with the container, so the data is in the volume for $dir instead"
        data_dirs=("$dir")
        put log.dirs "$dir" "the volume for $dir"
    fi
    if [[ -n $metadata_dir && ! -f $metadata_dir/meta.properties ]] && ! is_mounted "$metadata_dir" && is_mounted "${data_dirs[0]}"; then
        log WARN "$(origin_of metadata.log.dir) is $metadata_dir, which is lost with the container, so the metadata is in ${data_dirs[0]} instead"
        metadata_dir=${data_dirs[0]}
        put metadata.log.dir "$metadata_dir" "the volume for $metadata_dir"
    fi
    data_dirs=(${metadata_dir:+"$metadata_dir"} "${data_dirs[@]}")
    [ ${#volume_dirs[@]} = 0 ] || check_volumes_are_used "$(origin_of $setting)"
    for dir in "${data_dirs[@]}"; do
        is_mounted "$dir" || log INFO "the data in $dir is lost with the container: to keep it, mount a volume there"
    done
}

# check_volumes_are_used ORIGIN: the node must not write beside a data volume, or start empty beside one that has data.
check_volumes_are_used() {
    local dir formatted
    for dir in "${data_dirs[@]}"; do
        is_mounted "$dir" || refuse "$dir is lost with the container, although a volume is mounted for ${volume_dirs[0]}:" \
            "mount a volume there too, or move any data into that volume and set KAFKA_LOG_DIRS=${volume_dirs[0]}"
    done
    find_formatted "${data_dirs[@]}"
    for dir in "${volume_dirs[@]}"; do
        [[ ${#formatted[@]} != 0 || ! -f $dir/meta.properties ]] ||
            refuse "$1 names an empty directory, but $dir has data: remove that setting, or the volume with the data"
    done
}

is_formatted() { [ -f "${data_dirs[0]}/meta.properties" ]; }

# Bitnami's image generates a cluster id, and apache/kafka ignores KAFKA_CLUSTER_ID. Nodes that are given no id must agree on one.
choose_ids() {
    local id
    id=$(stored "${data_dirs[0]}" cluster.id)
    [ -z "${KAFKA_KRAFT_CLUSTER_ID:-}" ] || put_default cluster.id "$KAFKA_KRAFT_CLUSTER_ID" KAFKA_KRAFT_CLUSTER_ID
    [ "$id" != $DEFAULT_CLUSTER_ID ] || unset KAFKA_CLUSTER_ID
    [ -z "${CLUSTER_ID:-}" ] || put cluster.id "$CLUSTER_ID" CLUSTER_ID
    put_default cluster.id "${id:-$1}" "${data_dirs[0]}/meta.properties"
    unset KAFKA_KRAFT_CLUSTER_ID
    id=$(stored "${data_dirs[0]}" node.id)
    [[ -z $id || $(get broker.id) = [0-9]* ]] || put_default node.id "$id" "${data_dirs[0]}/meta.properties"
}

# nearest_file PATH: prints the path, or else its nearest parent that exists.
nearest_file() {
    local path=$1
    until [ -e "$path" ]; do path=$(dirname "$path"); done
    echo "$path"
}

# Sets `file` to a part of the data that the node's user cannot write to. Fails if there is none.
find_unwritable() {
    local path
    for path in "${data_dirs[@]/%//meta.properties}" "${data_dirs[@]}"; do
        file=$(nearest_file "$path")
        "${as_user[@]}" test -w "$file" || return 0
    done
    return 1
}

# Succeeds if only root can have put the data where it is. Otherwise a node could become root at its next start, for example by
# replacing its directory with a link.
data_belongs_to_root() {
    local path
    for path in "${data_dirs[@]/%//meta.properties}"; do
        path=$(nearest_file "$path")
        while [ -n "$(find "$path" -maxdepth 0 -uid 0 ! -perm /022)" ]; do
            [[ $path != [/.] ]] && ! mountpoint -q "$path" || continue 2
            path=$(dirname "$path")
        done
        return 1
    done
}

# The image's group tells that root is the image's default, and not the user's choice.
is_root_by_default() { [[ $UID = 0 && $(id -g) = "$IMAGE_USER" ]]; }
can_change_user() { is_root_by_default && setpriv --reuid $IMAGE_USER true 2>/dev/null; }

# become UID:GID
become() {
    local pipe
    user=${1%:*}
    # The engine gives these pipes to the container's user, and only their owner can open /dev/stderr. Without CAP_CHOWN, they stay root's.
    for pipe in /proc/$$/fd/[012]; do [ ! -p "$pipe" ] || chown "$user" "$pipe" 2>/dev/null || true; done
    as_user=(setpriv --reuid "$user" --regid "${1#*:}" --keep-groups --no-new-privs)
    [[ ${HOME:-} != /root || $user = 0 ]] || as_user+=(env HOME=/home/appuser)
}

# Sets `user` and `as_user` to the first of these that can write to the data: its owner, the image's user, and root. The data's group is
# used only if necessary: the files of Bitnami's image belong to user 1001, in directories of root's group. No file changes its owner.
choose_user() {
    local owner candidate file
    owner=$(stat -c %u:%g "$(nearest_file "${data_dirs[0]}/meta.properties")")
    for candidate in {"${owner%:*}",$IMAGE_USER}:{$IMAGE_USER,"${owner#*:}"}; do
        [[ $candidate != 0:* ]] || continue
        become "$candidate"
        find_unwritable || return 0
    done
    data_belongs_to_root || return 0
    become 0:0
    log WARN "the node runs as root, who owns ${data_dirs[0]}. To avoid that, give its files to user $IMAGE_USER"
}

check_user() {
    local file owner
    if find_unwritable; then
        owner=$(stat -c %u:%g "$file")
        refuse "user $user cannot write to $file: mount a writable volume there," \
            "or run the container as the owner, with user: \"${owner/#0:*/root}\""
    elif is_root_by_default && ! can_change_user; then
        log WARN "the node runs as root, because the container lacks the capability to change its user. To avoid that," \
            "set user: \"$IMAGE_USER\", and start with a new volume or give the files in ${data_dirs[0]} to that user"
    fi
}

# Like choose_user, but from the variables and the mounts alone. It reports nothing.
guess_user() {
    local owner
    owner=$(exec 2>/dev/null && read_mounts && choose_data_dirs && choose_user && echo "$user:$("${as_user[@]}" id -g)") ||
        owner=$IMAGE_USER:$IMAGE_USER
    become "$owner"
}

### Steps 4 to 6

# name_variables TEXT: prints the text with a variable in place of each name of a setting.
name_variables() {
    local words word name variable settings result=()
    settings=$'\n'$(barnabasd --help=settings)
    read -r -a words <<<"${1//the listeners setting/listeners=}"
    for word in "${words[@]}"; do
        name=${word%%[=,:;]*}
        if [[ $name = listener.name.*.* || (($name = *.* || $word = listeners=*) && $settings = *$'\n'"$name = "*) ]]; then
            find_variable "$name"
            [[ -z ${!KAFKA_CFG_*} || (-v $variable && ! -v origins[$variable]) ]] || variable=KAFKA_CFG_${variable#KAFKA_}
            word=${word#"$name"} word=$variable${word%=}
        fi
        result+=("$word")
    done
    echo "${result[*]}"
}

# Sets `effective` to the output of --print-config. An error of barnabasd is "ORIGIN: SETTING: TEXT". The user has not written the variables
# of `origins`, and without a file has written no name of a setting.
check_settings() {
    local level line variable
    effective=$("${as_user[@]}" barnabasd "${options[@]}" --print-config 2>&1) && return
    while read -r level line; do
        [[ $level = @(ERROR|WARN) ]] || line="$level $line" level=ERROR
        if [[ -z $config && $line =~ ^default:\ ([^ ]+):(.*) ]]; then
            line=$(name_variables "${BASH_REMATCH[1]} (not set):${BASH_REMATCH[2]}")
        elif [[ -z $config && $line =~ ^([^ ]+:\ [^ ]+:)(.*) ]]; then
            line="${BASH_REMATCH[1]} $(name_variables "${BASH_REMATCH[2]}")"
        elif [ -z "$config" ]; then
            line=$(name_variables "$line")
        fi
        for variable in "${!origins[@]}"; do line=${line//"\$$variable:"/"${origins[$variable]}:"}; done
        log "$level" "$line"
    done <<<"$effective"
    exit 2
}

effective_value() { sed -n "s/^$1=\(.*\)  # .*/\1/p" <<<"$effective"; }

# A controller whose only bootstrap server is itself has no quorum to join.
choose_initial_voters() {
    has_role controller && ! has controller.quorum.voters && ! is_formatted || return 0
    if [ -n "${KAFKA_INITIAL_CONTROLLERS:-}" ]; then
        format_options+=(--initial-controllers "$KAFKA_INITIAL_CONTROLLERS")
    elif bootstraps_from_itself; then
        format_options+=(--standalone)
    fi
}

# scram_credential MECHANISM,NAME: prints an argument of --add-scram. A removed user gets a password that it cannot have.
scram_credential() {
    local password=${scram_passwords[$1]-$(random_id)}
    [[ $password != *,* ]] || password=\"$password\"
    printf '%s=[name=%s,password=%s]\n' "${1%%,*}" "${1#*,}" "$password"
}

# with_credentials OPTION COMMAND...: adds the option for each line of standard input. The host's users can see a process's arguments,
# so each credential goes through a pipe, which the node's user must have created in order to open it.
with_credentials() {
    "${as_user[@]}" bash -c 'option=$1 && shift
        while IFS= read -r line; do exec {pipe}< <(printf "%s\n" "$line") && set -- "$@" "$option" "@/dev/fd/$pipe"; done
        exec "$@"' - "$@"
}

# scram_digest SALT MECHANISM,NAME
scram_digest() { printf %s "$1${scram_passwords[$2]}" | sha256sum | cut -d ' ' -f 1; }

# write_scram_file [LINE...]: notes the passwords that the variables have had, each as "SALT DIGEST MECHANISM,NAME". Only a change of a
# variable is applied, or else a restart would undo `barnabas user alter`, and bring a leaked password back.
write_scram_file() {
    local key salt lines=("$@")
    for key in "${!scram_passwords[@]}"; do
        salt=$(random_id)
        lines+=("$salt $(scram_digest "$salt" "$key") $key")
    done
    printf '%s\n' "${lines[@]}" | "${as_user[@]}" bash -c 'umask 077 && cat >"$1.new" && sync "$1.new" && mv "$1.new" "$1"' - \
        "${data_dirs[0]}/$SCRAM_FILE"
}

format() {
    local key
    for key in "${!scram_passwords[@]}"; do scram_credential "$key"; done |
        with_credentials --add-scram barnabasd format "${options[@]}" "${format_options[@]}" --set logger.level=error >&2
    [ ${#scram_passwords[@]} = 0 ] || write_scram_file
}

# Sets `changed_users` to the users that the variables have added, changed or removed, and `disabled_lines` to the lines of SCRAM_FILE
# whose mechanism is not enabled. Without that file, every user counts as changed.
find_changed_users() {
    local salt digest key
    local -A is_unchanged=()
    changed_users=() disabled_lines=()
    [[ -n $scram_mechanisms ]] && is_formatted || return 0
    while read -r salt digest key; do
        if [[ $key != SCRAM-SHA-@(256|512),[!-]* ]]; then
            continue
        elif [[ $scram_mechanisms != *" ${key%%,*} "* ]]; then
            disabled_lines+=("$salt $digest $key")
        elif [ -z "${scram_passwords[$key]+set}" ]; then
            changed_users+=("$key")
        elif [ "$digest" = "$(scram_digest "$salt" "$key")" ]; then
            is_unchanged[$key]=true
        fi
    done < <([ ! -e "${data_dirs[0]}/$SCRAM_FILE" ] || "${as_user[@]}" cat "${data_dirs[0]}/$SCRAM_FILE")
    for key in "${!scram_passwords[@]}"; do ${is_unchanged[$key]:-false} || changed_users+=("$key"); done
}

# One of several nodes cannot change a user before it serves clients. The controllers' user is exempt: with a stale password, the nodes
# cannot log in to each other, and a node that has missed its change could never catch up.
check_changed_users() {
    local key errors
    errors=$(for key in "${changed_users[@]}"; do [ "$key" = "$controller_user" ] || scram_credential "$key"; done |
        with_credentials --check-scram barnabasd "${options[@]}" --print-config 2>&1 >/dev/null) && return
    errors=$(sed -n 's/^ERROR \(--check-scram: \)\?//p' <<<"$errors")
    refuse "a former password would still log in, because the cluster's SCRAM users differ from the variables: ${errors//$'\n'/; }." \
        "Start the nodes with the users and passwords that the cluster has, make the change with barnabas user alter or delete," \
        'and then change the variables'
}

# Bitnami's image runs its scripts before the first start, and wurstmeister's before each.
run_init_scripts() {
    local script
    for script in /docker-entrypoint-initdb.d/*.sh; do
        is_formatted || "${as_user[@]}" bash "$script" || refuse "$script has failed: correct or remove it"
    done
    [ -z "${CUSTOM_INIT_SCRIPT:-}" ] || bash -c 'eval "$CUSTOM_INIT_SCRIPT"' || refuse 'CUSTOM_INIT_SCRIPT has failed: correct or remove it'
}

# start_private_node ADDRESS JAAS_ENTRY: starts the node with a listener at that loopback address, and sets `node` to its process id.
# The clients' listeners move to the same host, where nobody looks for them. Without them, their settings would be errors.
start_private_node() {
    local listeners=SETUP://$1 map controllers listener output line
    map=SETUP:SASL_PLAINTEXT,$(effective_value listener.security.protocol.map) controllers=$(effective_value controller.listener.names)
    controllers=${controllers:-CONTROLLER}
    for listener in $(effective_value listeners | tr , ' '); do
        if [[ ,${controllers^^}, = *,$(cut -d : -f 1 <<<"${listener^^}"),* ]]; then
            has listener.security.protocol.map || map+=,${listener%%:*}:PLAINTEXT
        else
            listener=${listener%%:*}://${1%:*}:${listener##*:}
        fi
        listeners+=,$listener
    done
    exec {output}< <(
        put listener.name.setup.plain.sasl.jaas.config "$2" ''
        [[ $(get authorizer.class.name) = ?(none) ]] || put super.users "User:setup;$(effective_value super.users)" ''
        ! has security.inter.broker.protocol || unset KAFKA_{,CFG_}SECURITY_INTER_BROKER_PROTOCOL
        exec "${as_user[@]}" barnabasd "${options[@]}" --ready-message ready --set logger.level=error --set metrics.listener= \
            --set "listeners=$listeners" --set "advertised.listeners=SETUP://$1" --set "listener.security.protocol.map=$map" \
            --set inter.broker.listener.name=SETUP --set sasl.mechanism.inter.broker.protocol=PLAIN \
            --set listener.name.setup.sasl.enabled.mechanisms=PLAIN
    )
    node=$!
    trap 'kill "$node" 2>/dev/null && wait "$node" || true' EXIT
    while read -r -u "$output" line; do [ "$line" != ready ] || return 0; done
    refuse 'the node did not start, so the SCRAM users and the topics of the variables were not applied'
}

private_console() {
    barnabas -b "$address" --command-config <(printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN "sasl.jaas.config=$jaas;") "$@"
}

create_topic() {
    local name partitions replicas policy output
    IFS=: read -r name partitions replicas policy <<<"$1"
    output=$(private_console topic create "$name" ${partitions:+-p "$partitions"} ${replicas:+-r "$replicas"} \
        ${policy:+--config "cleanup.policy=$policy"} 2>&1) || refuse "KAFKA_CREATE_TOPICS: cannot create $1: ${output//$'\n'/; }"
    log INFO "KAFKA_CREATE_TOPICS: created the topic $name"
}

# The console takes half a second for each topic, so up to 16 are created at a time.
create_missing_topics() {
    local existing entry job jobs=() status=0
    existing=$(set -o pipefail && private_console topic list --format csv --columns topic --sample 0 | tr -d '\r' | tail -n +2) ||
        refuse 'KAFKA_CREATE_TOPICS: cannot list the existing topics'
    for entry in "${topics[@]}"; do
        ! grep -qxF -e "${entry%%:*}" <<<"$existing" || continue
        existing+=$'\n'${entry%%:*}
        create_topic "$entry" &
        jobs+=($!)
        [ $((${#jobs[@]} % 16)) != 0 ] || wait $! || status=$?
    done
    for job in "${jobs[@]}"; do wait "$job" || status=$?; done
    [ $status = 0 ] || exit $status
}

# apply_user MECHANISM,NAME
apply_user() {
    local name=${1#*,} mechanism=${1%%,*} output verb
    if [ -z "${scram_passwords[$1]+set}" ]; then
        output=$(private_console user delete "$name" "${mechanism,,}" --confirm "$name" 2>&1) ||
            refuse "cannot delete the $mechanism user $name: ${output//$'\n'/; }"
        log INFO "deleted the $mechanism user $name, which the variables no longer have"
        return
    fi
    for verb in alter create; do
        output=$(printf '%s\n' "${scram_passwords[$1]}" | private_console user $verb "$name" "${mechanism,,}" 2>&1) || continue
        log INFO "set the $mechanism password of $name"
        return
    done
    refuse "cannot set the $mechanism password of $name: ${output//$'\n'/; }"
}

# The users and the topics are applied in a run of their own, on a listener that only this script can log in to. No client or health
# check then sees the node without them, and the user's listeners may require any login.
apply_on_private_node() {
    local address password jaas key
    local -x XDG_STATE_HOME=/dev/shm # For the console's change journal. The root file system may be read-only.
    address=$(random_loopback):19405 password=$(random_id)
    jaas="org.apache.kafka.common.security.plain.PlainLoginModule required username=\"setup\" password=\"$password\""
    start_private_node "$address" "$jaas user_setup=\"$password\";"
    for key in "${changed_users[@]}"; do apply_user "$key"; done
    [ ${#topics[@]} = 0 ] || create_missing_topics
    trap - EXIT
    kill "$node"
    wait "$node"
}

apply_users_and_topics() {
    local changed_users disabled_lines
    find_changed_users
    if is_standalone; then
        [ $((${#changed_users[@]} + ${#topics[@]})) = 0 ] || apply_on_private_node
    else
        [ ${#topics[@]} = 0 ] || log WARN 'KAFKA_CREATE_TOPICS has no effect in a cluster of several nodes: use barnabas topic create'
        if [ ${#changed_users[@]} != 0 ]; then
            check_changed_users
            log WARN 'in a cluster of several nodes, only the first start creates SCRAM users: add later ones with barnabas user create'
        fi
    fi
    [ ${#changed_users[@]} = 0 ] || write_scram_file "${disabled_lines[@]}"
}

exec_node() {
    local ready protocol address
    # Each Kafka module of Testcontainers waits for one of these messages.
    ready="Barnabas is ready. For tools that wait for a message of Kafka: Kafka Server started;"
    ready+=" Transitioning from RECOVERY to RUNNING; [KafkaServer id=$(effective_value node.id)] started"
    [ "$(effective_value logger.format)" != json ] || ready="{\"level\":\"INFO\",\"message\":\"$ready\"}"
    # The health check needs metrics.listener. The default is a random loopback address, because nodes may share a network.
    protocol=$(effective_value metrics.security.protocol) address=$(effective_value metrics.listener)
    exec "${as_user[@]}" barnabasd --ready-message "$ready" "${options[@]}" ${protocol:+"--set=metrics.security.protocol=$protocol"} \
        "--set=metrics.listener=${address:-$(random_loopback):19404}"
}

# prepare CLUSTER_ID: steps 1 to 4. The id is for a new cluster, unless a variable names another.
prepare() {
    read_mounts
    read_file_variables
    detect_bitnami
    find_config
    read_config
    drop_replaced_variables
    read_indirect_variables
    read_topics

    replace_zookeeper
    complete_listeners
    ! $is_bitnami || translate_bitnami
    check_topic_policies

    choose_data_dirs
    choose_ids "$1"
    ! can_change_user || choose_user
    check_user

    check_settings
}

start() {
    parse_arguments "$@" ${KAFKA_EXTRA_FLAGS:-}
    unset KAFKA_EXTRA_FLAGS
    prepare $DEFAULT_CLUSTER_ID
    if [[ " ${options[*]} " != *\ --@(check-config|print-config|version|help)* ]]; then
        run_init_scripts
        choose_initial_voters
        if (((${#format_options[@]} + ${#scram_passwords[@]}) > 0)) && [ "$(effective_value log.dirs.auto.format.enable)" != false ]; then
            is_formatted || format
        fi
        apply_users_and_topics
    fi
    unset KAFKA_INITIAL_CONTROLLERS
    exec_node
}

# Start scripts often format on every start, with a new random id. As in Confluent's image, CLUSTER_ID has priority.
kafka_storage() {
    local id=$DEFAULT_CLUSTER_ID given=()
    [ "${1:-}" != random-uuid ] || { random_id && return; }
    [ "${1:-}" = format ] || refuse 'kafka-storage has only the commands format and random-uuid in this image: see barnabasd --help'
    shift
    while [ $# -gt 0 ]; do
        [[ $1 != --@(config|cluster-id)=* ]] || set -- "${1%%=*}" "${1#*=}" "${@:2}"
        case $1 in
        -c | --config) config=${2:?$1 needs a file} && shift ;;
        -t | --cluster-id) id=${2:?$1 needs an id} && shift ;;
        *) given+=("$1") ;;
        esac
        shift
    done
    prepare "$id"
    [[ " ${given[*]} " = *\ @(-[sIN]|--standalone|--initial-controllers|--no-initial-controllers)[\ =]* ]] || choose_initial_voters
    format_options+=("${given[@]}")
    if is_formatted; then log INFO "${data_dirs[0]} is already formatted"; else format; fi
}

main() {
    # A command such as `barnabasd recover-quorum` must not leave files of root among the node's.
    if [[ $0 = */barnabasd ]]; then
        ! can_change_user || guess_user
        exec "${as_user[@]}" /usr/bin/barnabasd "$@"
    fi
    while [[ ${1:-} =~ ^[A-Za-z_][A-Za-z0-9_]*= ]]; do
        export "${1?}"
        shift
    done
    # Bitnami's directory of settings is beside the data, so the node can put files and links there. Root must not read them.
    if [ -e "${KAFKA_MOUNTED_CONF_DIR:-/bitnami/kafka/config}" ] && can_change_user; then
        guess_user
        [ "$user" = 0 ] || exec "${as_user[@]}" bash "$0" "$@"
    fi
    case $0 in
    *entrypoint.sh) [ $# = 0 ] || exec "$@" ;;
    */kafka/setup.sh) return ;;
    *kafka-storage*)
        kafka_storage "$@"
        return
        ;;
    *kafka-server-start*) set -- --config "${1:?usage: $0 FILE [--override KEY=VALUE]...}" "${@:2}" ;;
    */confluent/docker/run) # The files are empty, but scripts for KRaft append commands to them.
        . /etc/confluent/docker/bash-config
        bash /etc/confluent/docker/configure
        bash /etc/confluent/docker/ensure
        ;;
    esac
    start "$@"
}

main "$@"
