"""Compares the console with real serializers. Those in Python get their own interpreter, with a newer confluent-kafka than other tests."""
import json
import subprocess

import pytest

from tests.interop.mixed_cluster import stop_and_check
from tests.support.downloads import node_command, python_command
from tests.support.java import apicurio
from tests.support.programs import BARNABAS, ROOT
from tests.support.schema_registry_fixture import Registry

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

REQUIREMENTS = ('confluent-kafka[avro,json,protobuf]==2.16.2', 'protobuf==7.37.1', 'fastavro==1.16.0')


@pytest.mark.parametrize('registry', ['stand-in', 'apicurio'])
def test_console_decodes_like_the_deserializers(broker, cleanup, registry):
    urls = [cleanup.enter_context(apicurio())] if registry == 'apicurio' else []
    command = python_command('-m', 'tests.interop.python.check_schemas', broker.address, *urls, requirements=REQUIREMENTS)
    subprocess.run(command, cwd=ROOT, check=True)
    stop_and_check(broker)


def test_deserializers_read_what_the_console_produces(broker, cleanup, tmp_path):
    order = {'name': 'Zoë', 'count': -7, 'ratio': 0.1, 'paid': True, 'state': 'PAID', 'sizes': [1, -300], 'tags': {'a': 'b'}, 'next': {'name': 'x'}}
    types = {'name': ['null', 'string'], 'count': 'long', 'ratio': 'double', 'paid': 'boolean',
             'state': {'type': 'enum', 'name': 'State', 'symbols': ['NEW', 'PAID']}, 'sizes': {'type': 'array', 'items': 'int'},
             'tags': {'type': 'map', 'values': 'string'}, 'next': {'type': 'record', 'name': 'Next', 'fields': [{'name': 'name', 'type': 'string'}]},
             'price': {'type': 'bytes', 'logicalType': 'decimal', 'precision': 9, 'scale': 2}, 'at': {'type': 'long', 'logicalType': 'timestamp-millis'}}
    fields = [{'name': name, 'type': kind} for name, kind in types.items()] + [{'name': 'rank', 'type': 'int', 'default': 3}]
    proto = ('syntax = "proto3"; package shop; message Order { enum State { NEW = 0; PAID = 1; } string name = 1; int32 count = 2; double ratio = 3; '
             'bool paid = 4; State state = 5; repeated sint32 sizes = 6; map<string, string> tags = 7; Order next = 8; }')
    (tmp_path / 'order.proto').write_text(proto)
    subprocess.run(['protoc', '-o', 'order.pb', 'order.proto'], cwd=tmp_path, check=True)
    registry = Registry()
    cleanup.callback(registry.close)
    console = [BARNABAS, '-b', broker.address, '--timeout', '60', '--schema-registry', registry.url, 'topic']
    subprocess.run([*console, 'create', 'orders', '1', '1'], check=True)
    for kind, schema, value in (('AVRO', {'type': 'record', 'name': 'shop.Order', 'fields': fields}, dict(order, price=-19.9, at='1970-01-01T00:00:01.5Z')),
                                ('PROTOBUF', proto, order), ('JSON', {'type': 'object', 'required': ['name']}, order)):
        registry.add(kind, schema, kind)
        subprocess.run([*console, 'produce', 'orders', '--value-schema', kind, json.dumps(value)], check=True)

    def lines(*command):
        return [json.loads(line) for line in subprocess.check_output(command, cwd=tmp_path).splitlines()]

    values = [record['value_hex'] for record in lines(*console, 'consume', 'orders', '--no-decode', '--format', 'json')]
    confluent = python_command(ROOT / 'tests/interop/python/deserialize.py', requirements=REQUIREMENTS)
    assert lines(*confluent, registry.url, *values) == [dict(order, price='-19.90', at='1970-01-01 00:00:01.500000+00:00', rank=3), order, order]
    # KafkaJS ignores logical types.
    assert lines(*node_command('deserialize.js'), registry.url, *values) == [
        dict(order, price={'type': 'Buffer', 'data': [0xf8, 0x3a]}, at=1500, rank=3), order, order]
    stop_and_check(broker)
