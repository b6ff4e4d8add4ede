#!/usr/bin/env bash
# Avro C 1.11.1 (Debian 12's libavro23) rejects a valid schema in which a default value contains a zero byte. That is how
# a decimal with the default 0 is written. Avro for Python 1.11.1 accepts the schema. Output seen:
#
#   Python: accepted
#   C: Error parsing JSON: \u0000 is not allowed without JSON_ALLOW_NUL near '"\u0000"'
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download libavro23=1.11.1-1 python3-avro=1.11.1+dfsg-2 libjansson4=2.14-2 libsnappy1v5=1.1.9-3
for package in *.deb; do dpkg-deb -x "$package" .; done
LD_LIBRARY_PATH=$(echo "$work"/usr/lib/*-linux-*) PYTHONPATH=usr/lib/python3/dist-packages python3 - <<'PYTHON'
import ctypes
import json

import avro.schema

decimal = {'type': 'bytes', 'logicalType': 'decimal', 'precision': 9, 'scale': 2}
text = json.dumps({'type': 'record', 'name': 'Order', 'fields': [{'name': 'price', 'type': decimal, 'default': '\0'}]})
avro.schema.parse(text)
print('Python: accepted')
library = ctypes.CDLL('libavro.so.23')
library.avro_strerror.restype = ctypes.c_char_p
failed = library.avro_schema_from_json_length(text.encode(), ctypes.c_size_t(len(text)), ctypes.byref(ctypes.c_void_p()))
result = library.avro_strerror().decode() if failed else 'accepted'
print('C:', result)
assert 'JSON_ALLOW_NUL' in result, 'the behaviour has changed'
PYTHON
