# The functions behind conf/demo.sh --secure, which sets its nodes up like those of a real cluster (common/docs/setup.md).
# All keys and passwords are generated in $WORK, which only its owner can read.

secure_brokers() {
    local n setting arguments=()
    for n in $BROKERS $SPARE; do arguments+=("127.0.0.$n"); done
    while read -r setting; do
        arguments+=(--config "$setting")
    done < <(sed -n 's/^\([a-z.]*\) = /\1=/p' "$WORK/broker.ini")
    # The cluster's context stays out of the operator's own console.ini.
    XDG_CONFIG_HOME=$WORK quietly build/dev/console/barnabas cluster init "${arguments[@]}" --port "$PORT" --out "$WORK/cluster"
    for n in $BROKERS $SPARE; do
        quietly "$PROGRAM" setup "$WORK/cluster/127.0.0.$n" --prefix "$WORK/data-$n"
    done
    CONSOLE_OPTIONS=(--command-config "$WORK/cluster/admin.properties")
}

create_users() {
    local -x XDG_STATE_HOME=$WORK # Keeps these changes out of the operator's own change journal.
    quietly console user provision writer 'write=*' transactional-id=invoicing --out "$WORK"
    quietly console user provision reader 'read=*' 'group=*' --out "$WORK"
    print_line "To see an ACL deny a write: echo hello | kcat -P -F $WORK/reader.kcat -t orders"
}
