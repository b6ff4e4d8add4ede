# Downloads Apache Kafka from Maven Central. Sourced from the repository root by the tests and the benchmarks.
CACHE=${BARNABAS_INTEROP_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-interop}

# Puts the jars that tests/interop/java/pom.xml lists into $CACHE/java/jars, unless they are there already.
download_kafka_jars() {
    local pom=tests/interop/java/pom.xml
    [ -f "$CACHE/java/.complete" ] && cmp -s $pom "$CACHE/java/pom.xml" && return 0
    echo "Downloading Apache Kafka to $CACHE/java"
    # Maven only adds files, so the jars of an earlier version would stay on the class path.
    rm -rf "$CACHE/java/jars" "$CACHE/java/.complete"
    mkdir -p "$CACHE/java" && cp $pom "$CACHE/java/" &&
        (cd "$CACHE/java" && mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars && touch .complete)
}
