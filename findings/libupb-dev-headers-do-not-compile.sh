#!/usr/bin/env bash
# Debian 12's libupb-dev 0.0.0~git200730-1 cannot be used: none of its three headers compiles, because they include headers
# that the package omits. It also ships libupb_reflection.so and libupb_json.so without any header. Output seen:
#
#   decode.h: upb/table.int.h: No such file or directory
#   encode.h: upb/table.int.h: No such file or directory
#   msg.h: upb/table.int.h: No such file or directory
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download libupb-dev=0.0.0~git200730-1 libupb0=0.0.0~git200730-1
for package in *.deb; do dpkg-deb -x "$package" .; done
ls usr/lib/*/libupb_reflection.so usr/lib/*/libupb_json.so >/dev/null
for header in usr/include/upb/*.h; do
    problem=$(LC_ALL=C gcc -fsyntax-only -Iusr/include -xc "$header" 2>&1 | sed -n 's/.*fatal error: //p')
    echo "${header##*/}: ${problem:-compiles}"
    [ "$problem" = 'upb/table.int.h: No such file or directory' ] || { echo 'the behaviour has changed'; exit 1; }
done
