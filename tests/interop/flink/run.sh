#!/usr/bin/env bash
# Downloads Apache Flink and runs exactly_once.py with a Flink job. It is not part of CI. Run tests/interop/run.sh once
# beforehand, to install the other clients. BARNABASD selects the broker.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
cache=${BARNABAS_INTEROP_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/barnabas-interop}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$here/pom.xml" "$work"
(cd "$work" && mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars)
javac -cp "$work/jars/*" -d "$work" "$here/ExactlyOnceFlink.java"
FLINK_CLASSPATH="$work:$work/jars/*" JARS=$cache/java/jars "$cache/python/bin/python" -B "$here/../exactly_once.py" flink
