# The functions behind conf/demo.sh --secure. All keys and passwords are generated in $WORK, which only its owner can read.

generate_certificates() {
    local request=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 365)
    quietly "${request[@]}" -subj '/CN=Barnabas demo CA' -keyout "$WORK/ca.key" -out "$WORK/ca.pem"
    quietly "${request[@]}" -subj /CN=127.0.0.1 -CA "$WORK/ca.pem" -CAkey "$WORK/ca.key" -addext basicConstraints=CA:FALSE \
        -addext subjectAltName=IP:127.0.0.1 -keyout "$WORK/node.pem" -out "$WORK/node.crt"
    cat "$WORK/node.crt" >>"$WORK/node.pem"
}

# write_client_config USER PASSWORD: writes USER.kcat for kcat, and USER.properties for the console and Kafka's tools.
write_client_config() {
    local common=(security.protocol=SASL_SSL sasl.mechanism=SCRAM-SHA-512)
    printf '%s\n' "${common[@]}" "ssl.ca.location=$WORK/ca.pem" "sasl.username=$1" "sasl.password=$2" >"$WORK/$1.kcat"
    printf '%s\n' "${common[@]}" ssl.truststore.type=PEM "ssl.truststore.location=$WORK/ca.pem" \
        "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"$1\" password=\"$2\";" \
        >"$WORK/$1.properties"
    chmod 600 "$WORK/$1".*
}

# Formats the brokers with the users "node" and "admin", because nobody could log in to create them later.
secure_brokers() {
    local n node_password admin_password settings
    node_password=$(openssl rand -hex 16) admin_password=$(openssl rand -hex 16)
    generate_certificates
    settings=$(<conf/demo/secure.ini)
    settings=${settings//@WORK@/"$WORK"}
    print_line "${settings//@PASSWORD@/$node_password}" >>"$WORK/broker.ini"
    chmod 600 "$WORK/broker.ini"
    for n in $BROKERS $SPARE; do
        set_broker_options "$n"
        quietly "$PROGRAM" format "${BROKER_OPTIONS[@]}" --cluster-id barnabas-secure-demo-A \
            --add-scram @<(echo "SCRAM-SHA-512=[name=node,password=$node_password]") \
            --add-scram @<(echo "SCRAM-SHA-512=[name=admin,password=$admin_password]")
    done
    write_client_config admin "$admin_password"
    CONSOLE_OPTIONS=(--command-config "$WORK/admin.properties")
}

# The ACLs come first, so that any broker that accepts a user's login also knows the user's rights.
create_users() {
    local user password
    local -x XDG_STATE_HOME=$WORK # Keeps these changes out of the operator's own journal.
    quietly console acl allow writer producer 'topic:*' transactional-id:invoicing
    quietly console acl allow reader consumer 'topic:*' 'group:*'
    for user in writer reader; do
        password=$(openssl rand -hex 16)
        quietly console user create "$user" <<<"$password"
        write_client_config "$user" "$password"
    done
    print_line "To see an ACL deny a write: echo hello | kcat -P -F $WORK/reader.kcat -b 127.0.0.1:$PORT -t orders"
}
