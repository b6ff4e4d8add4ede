# Downloads Apache Kafka and Apicurio Registry from Maven Central. Sourced from the repository root by the tests, the
# benchmarks and the demo.
CACHE=${BARNABAS_INTEROP_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-interop}

# download_kafka_jars [NAME]: puts the jars that tests/interop/NAME/pom.xml lists into $CACHE/NAME/jars, unless they are
# there already. The default name is java.
download_kafka_jars() {
    local pom=tests/interop/${1:-java}/pom.xml target=$CACHE/${1:-java}
    [ -f "$target/.complete" ] && cmp -s "$pom" "$target/pom.xml" && return 0
    echo "Downloading Apache Kafka to $target"
    # Maven only adds files, so the jars of an earlier version would stay on the class path.
    rm -rf "$target/jars" "$target/.complete"
    mkdir -p "$target" && cp "$pom" "$target/" &&
        (cd "$target" && mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars && touch .complete)
}

APICURIO_VERSION=2.3.1.Final
APICURIO=$CACHE/apicurio-$APICURIO_VERSION

# Unpacks Apicurio Registry into $APICURIO, unless it is there already.
download_apicurio() {
    [ ! -f "$APICURIO/.complete" ] || return 0
    mkdir -p "$APICURIO" && (cd "$APICURIO" &&
        mvn -q -B dependency:copy -Dartifact=io.apicurio:apicurio-registry-app:$APICURIO_VERSION:tar.gz:all -DoutputDirectory=. &&
        tar xzf ./*.tar.gz && rm ./*.tar.gz && touch .complete)
}
