# Downloads Apache Kafka from Maven Central. Sourced from the repository root by the tests and the benchmarks.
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
