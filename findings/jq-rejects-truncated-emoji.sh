#!/usr/bin/env bash
# A JavaScript or Java producer that truncates a string inside an emoji writes a lone high surrogate, "\ud83d", which RFC 8259
# allows (section 8.2). jq 1.6 (Debian 12) rejects that record and ignores all later ones, although it accepts a lone low
# surrogate. Python reads all three records. Output seen:
#
#   Python reads ids: 1 2 3
#   jq reads ids: 1
#   parse error: Invalid \uXXXX\uXXXX surrogate pair escape at line 2, column 23
set -eu
script=$(realpath "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download jq=1.6-2.1+deb12u3 libjq1=1.6-2.1+deb12u3 libonig5=6.9.8-1
for package in *.deb; do dpkg-deb -x "$package" .; done
printf '%s\n' '{"id":1,"text":"\ude00"}' '{"id":2,"text":"\ud83d"}' '{"id":3,"text":"plain"}' >records
{
    python3 -c 'import json; print("Python reads ids:", *(json.loads(line)["id"] for line in open("records")))'
    echo "jq reads ids: $(LD_LIBRARY_PATH=$(echo usr/lib/*-linux-*) usr/bin/jq .id records 2>errors | xargs)"
    cat errors
} | tee output
sed -n 's/^#   //p' "$script" | cmp -s - output || { echo 'the behaviour has changed' >&2; exit 1; }
