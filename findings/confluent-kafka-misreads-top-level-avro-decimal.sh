#!/usr/bin/env bash
# For a schema that is just an Avro decimal, such as the key of a table with a NUMERIC id, confluent-kafka 2.8.0 writes and
# reads a Decimal. Version 2.16.2 ignores the logical type of top-level bytes: its deserializer returns the older version's
# record as bytes, with the length prefix and without an error, and its serializer raises AttributeError. Output seen:
#
#   2.8.0 writes 0407c6
#   2.8.0 reads Decimal('19.90')
#   2.16.2 fails to write: 'decimal.Decimal' object has no attribute 'encode'
#   2.16.2 reads b'\x04\x07\xc6'
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cat >"$work/test.py" <<'PYTHON'
import decimal
import json

from confluent_kafka import __version__ as version
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

schema = json.dumps({'type': 'bytes', 'logicalType': 'decimal', 'precision': 9, 'scale': 2})
registry, context = SchemaRegistryClient.new_client({'url': 'mock://'}), SerializationContext('t', MessageField.KEY)
prefix = b'\0' + registry.register_schema('t-key', Schema(schema, 'AVRO')).to_bytes(4, 'big')
try:
    print(version, 'writes', AvroSerializer(registry, schema)(decimal.Decimal('19.90'), context)[5:].hex())
except AttributeError as error:
    print(version, 'fails to write:', error)
print(version, 'reads', repr(AvroDeserializer(registry)(prefix + bytes.fromhex('0407c6'), context)))
PYTHON
python3 -m venv "$work/venv"
for version in 2.8.0 2.16.2; do
    "$work/venv/bin/pip" install -q --disable-pip-version-check "confluent-kafka[avro,schemaregistry]==$version" fastavro==1.14.0
    "$work/venv/bin/python" "$work/test.py" | tee -a "$work/output"
done
sed -n 's/^#   //p' "$0" | cmp -s - "$work/output" || { echo 'the behaviour has changed' >&2; exit 1; }
