"""Tests decoding with schema registries and local Protobuf files, and showing a record's schema.

tests/interop/python/check_schemas.py compares the decoded values with Confluent's deserializers."""
import base64
import json
import os
import pathlib
import re
import shlex
import socket
import struct
import subprocess
import uuid

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support import kafka_client
from tests.support.cluster import Cluster, wait_for, write_volume
from tests.support.record_batch_builder import batch_of, varint
from tests.support.schema_registry_fixture import Registry, reference
from tests.support.tmux_driver import Terminal

pytestmark = pytest.mark.slow
PROTOS = pathlib.Path(__file__).resolve().with_name('schemas')
# A shop.Order as written by ProtobufSerializer of confluent-kafka 2.16.2, without the schema id.
ORDER_INDEXES = b'\2\2'
ORDER_BYTES = bytes.fromhex(
    '080710011a050a016110011a040a00100022030a017822002a0b0a045a6fc3ab120308c60f32060a02f83a18023a0e08ffffffffffffffffff0110e8'
    '07420b1080b6ca91feffffffff014a2a0a280a0161122332210a0911000000000000f83f0a0208000a031a01620a0b2a090a070a0163120220015226'
    '0a20747970652e676f6f676c65617069732e636f6d2f73686f702e4f726465724964120208035a006000720082011008fcffffffffffffffff011203'
    '0a0179')
ORDER = (
    '{"order_id":7,"state":"PAID","counts":{"a":1,"":0},"lines":[{"sku":"x"},{"sku":""}],"customer":{"name":"Zoë","born":{"ye'
    'ar":1990,"month":0,"day":0}},"price":-19.90,"placed":"1969-12-31T23:59:59.000001Z","delay":"-0.500s","notes":{"a":[1.5,n'
    'ull,"b",{"c":true}]},"extra":{"@type":"type.googleapis.com/shop.OrderId","id":3},"rank":0,"discount":0,"voucher":{"sku":'
    '""},"lines_by_id":{"-4":{"sku":"y"}}}')
CITY = {'type': 'record', 'name': 'City', 'fields': [{'name': 'name', 'type': 'string'}]}
TRIP = {'type': 'record', 'name': 'Trip', 'fields': [{'name': 'to', 'type': 'City'}]}
NODE = 'syntax = "proto3"; message Node { int32 id = 1; Node next = 2; oneof pick { string text = 3; sint32 number = 4; } }'

EVENTS = [{'type': 'record', 'name': 'shop.' + name, 'fields': [{'name': 'order_id', 'type': 'long'}]} for name in ('Paid', 'Cancelled')]
# With this rule, the serializer of confluent-kafka 2.16.2 encrypts the fields that have the tag.
ENCRYPT = {'name': 'hide', 'kind': 'TRANSFORM', 'mode': 'WRITEREAD', 'type': 'ENCRYPT', 'tags': ['PII']}


def framed(entry, data):
    return struct.pack('>bi', 0, entry['id']) + data


def guid(entry):
    return b'\1' + uuid.UUID(entry['guid']).bytes


def delimited(number, data):
    size = varint(len(data) // 2)
    return bytes([number << 3 | 2, size[0] | len(data) % 2]) + size[1:] + data


class Schemas(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1).start()
        cls.addClassCleanup(cls.servers.close)

    def setUp(self):
        super().setUp()
        self.create()
        self.env['no_proxy'] = '*'
        self.registry = Registry()
        self.addCleanup(self.registry.close)
        self.url = '--schema-registry', self.registry.url

    def append(self, *values, **options):
        with kafka_client.Conn(self.leader().address) as conn:
            wait_for('the append', lambda: conn.produce(self.topic, {0: batch_of(values, **options)})[0][0] == 0)

    def add_order(self):
        customer = self.registry.add('common/customer.proto', (PROTOS / 'common/customer.proto').read_text(), 'PROTOBUF')
        return self.registry.add('shop.Order', (PROTOS / 'order.proto').read_text(), 'PROTOBUF', [reference('common/customer.proto', customer)])

    def add_trip(self):
        return self.registry.add('Trip', TRIP, references=[reference('City', self.registry.add('a city/1', CITY, deleted=True))])

    def descriptor_set(self, name, text):
        pathlib.Path(self.home, name).write_text(text)
        subprocess.run(['protoc', '-o', 'set.pb', name], cwd=self.home, check=True)
        return pathlib.Path(self.home, 'set.pb').read_bytes()

    def descriptor(self, text):
        data = self.descriptor_set('registered.proto', text)
        return base64.b64encode(data[2 + (data[1] >= 0x80):]).decode()

    def assert_not_decoded(self, reason, *options):
        self.assertEqual(self.consume('--from', '-1', '--value', 'absent', *options, status=1), [])
        self.assertIn(reason, self.stderr)

    def test_every_registry_and_format(self):
        order = self.add_order()
        self.append(framed(self.add_trip(), b'\x08Oslo'), framed(self.registry.add('notes', {}, 'JSON'), b'{"a": 1}'),
                    framed(order, ORDER_INDEXES + ORDER_BYTES), framed(order, b'\0\x08\5'),
                    # Order.Line follows a map. Python counts the map's entry type, and Java does not if it works from text.
                    framed(order, b'\4\2\2\n\1x'), framed(order, b'\4\2\0\n\1y'))
        for self.registry.dialect in 'confluent', 'redpanda', 'apicurio', 'karapace':
            self.assertEqual(self.values(*self.url), ['{"to":{"name":"Oslo"}}', '{"a": 1}', ORDER, '{"id":5}', '{"sku":"x"}', '{"sku":"y"}'])

    def test_other_framings(self):
        """The framings are those of Apicurio 3.1.7, also with send-indexes, and of @kafkajs/confluent-schema-registry 4.1.0."""
        shop = self.registry.add('shop', 'syntax = "proto3"; package shop; message Order { string id = 1; message Id {} } '
                                         'message Customer { string name = 1; message Id {} }', 'PROTOBUF')
        self.append(*[framed(shop, data) for data in (b'\7\n\5Order\n\1a', b'\n\n\x08Customer\n\1b', b'\2\0\7\n\5Order\n\1c', b'\n\6abcdef', b'')])
        named = ['{"id":"a"}', '{"name":"b"}', '{"id":"c"}']
        self.assertEqual(self.values(*self.url), named + ['{"id":"abcdef"}', '{"id":""}'])
        self.assertEqual(self.values(*self.url, '--value-message', 'shop.Customer'), named + ['{"name":"abcdef"}', '{"name":""}'])
        self.append(framed(shop, b'\4\n\2Id'))
        self.assert_not_decoded('does not identify one message', *self.url)

    def test_decoded_records_are_produced_with_their_framing(self):
        trip, order = self.add_trip(), self.add_order()
        self.append(framed(order, ORDER_INDEXES + ORDER_BYTES), framed(order, b'\t\n\7OrderId\x08\5'), framed(order, b'\x08\5'),
                    framed(order, b'\4\2\0\n\1y'), guid(trip) + b'\x08Rome', framed(self.registry.add('notes', {}, 'JSON'), b'{"a": 1}'))
        self.append(b'\x08\5', keys=[b'\x08Oslo'], headers={b'__key_schema_id': guid(trip), b'__value_schema_id': guid(order) + b'\0'})
        printed = self.barnabas('topic', 'consume', self.topic, '--format', 'json', *self.url).encode()
        self.produce(*self.url, data=printed.replace(b'Rome\\"', b'Rome\\",\\"zip\\":1'), status=1)
        self.assertRegex(self.stderr, 'line 5: .*field to: City has no field "zip"')
        self.produce(*self.url, data=printed.replace(b'_id":4', b'_id":2'), status=1)
        self.assertIn('does not fit the schema id', self.stderr)
        self.produce(*self.url, data=printed)
        records = [dict(record, offset=0) for record in self.consume('--no-decode')]
        self.assertEqual(records[7:], records[:7])

    def export(self, *options):
        return self.barnabas('topic', 'consume', self.topic, '--format', 'json', *self.url, *options).encode()

    def assert_second_half_is_a_copy(self):
        values = [record['value_hex'] for record in self.consume('--no-decode')]
        self.assertEqual(values[len(values) // 2:], values[:len(values) // 2])

    def test_types_of_events(self):
        events = self.registry.add('events', EVENTS)
        self.append(framed(events, b'\0\2'), framed(events, b'\2\2'), framed(self.add_trip(), b'\0'), framed(self.add_order(), b'\0\x08\5'),
                    framed(self.registry.add('note', {'title': 'Note'}, 'JSON'), b'{}'), framed(self.registry.add('n', '"int"'), b'\2'))
        types = ['shop.Paid', 'shop.Cancelled', 'Trip', 'shop.OrderId', 'Note', None]
        self.assertEqual([record.get('value_type') for record in self.consume(*self.url)], types)
        self.assertEqual(self.consume(*self.url, '--jq', '[.value_type, .key_type]'), [[name, None] for name in types])
        self.assertEqual(self.values(*self.url, '--value', 'OrderId'), ['{"id":5}'])
        table = self.barnabas('topic', 'consume', self.topic, *self.url)
        self.assertRegex(table, r'(?s)key +type +value\n.*null +shop.Cancelled  {"shop.Cancelled":{"order_id":1}}.*shop.OrderId +{"id":5}')
        self.assertEqual(self.consume(*self.url, '--to', '1', '--columns', 'type,value.order_id,value.shop.Paid.order_id'),
                         [{'type': name, 'value.order_id': 1, 'value.shop.Paid.order_id': paid} for name, paid in zip(types, (1, None))])
        self.command += self.url
        listed, page = self.screens(':messages %s-0 3' % self.topic, 'Enter')
        self.assertRegex(listed, r'(?s)key +type +value.*shop.OrderId +{"id":5}')
        self.assertRegex(self.screens(':messages %s-0 0' % self.topic)[0], 'shop.Cancelled +{"order_id":1}')
        self.assertIn('value, 8 bytes, shop.OrderId, schema 5', page)
        self.produce(*self.url, data=self.export().replace(b'"Trip"', b'"Visit"'), status=1)
        self.assertRegex(self.stderr, '(?s)line 3: .*the type "Trip" instead of "Visit".*--no-decode')
        self.produce(*self.url, data=self.export())
        self.assert_second_half_is_a_copy()

    def test_invalid_logical_values_return_only_on_request(self):
        schema = dict(CITY, fields=[{'name': 'id', 'type': {'type': 'string', 'logicalType': 'uuid'}},
                                    {'name': 'at', 'type': {'type': 'int', 'logicalType': 'time-millis'}},
                                    {'name': 'sum', 'type': {'type': 'bytes', 'logicalType': 'decimal', 'precision': 1}}])
        self.append(framed(self.registry.add('odd', schema), b'\2x\1\2\x7f'))
        self.produce(*self.url, data=self.export(), status=1)
        self.assertRegex(self.stderr, '(?s)field id: expected a UUID.*--no-validate.*--no-decode')
        self.produce(*self.url, '--no-validate', data=self.export())
        self.assert_second_half_is_a_copy()

    def test_bare_nan_does_not_return_as_a_string(self):
        self.append(framed(self.registry.add('notes', {}, 'JSON'), b'[NaN]'))
        self.produce(*self.url, data=self.export().replace(b'\\"]', b'\\",1]'), status=1)
        self.assertRegex(self.stderr, '(?s)cannot show the original value exactly.*--no-decode')
        self.produce(*self.url, data=self.export())
        self.assertEqual([record['value_hex'] for record in self.consume('--no-decode')], [framed({'id': 1}, b'[NaN]').hex()] * 2)

    def test_rules_for_writing_are_refused(self):
        add, rules = self.registry.add, {'domainRules': [ENCRYPT]}
        city = add('city', CITY, ruleSet=rules)
        entries = [(city, b'\0', '{"name": ""}'), (add('trip', TRIP, references=[reference('City', city)]), b'\0', '{"to": {"name": ""}}'),
                   (add('node', NODE, 'PROTOBUF', ruleSet={'encodingRules': [ENCRYPT]}), b'\0', '{}'),
                   (add('note', {}, 'JSON', ruleSet={'domainRules': [dict(ENCRYPT, disabled=True), {'name': 'hide'}]}), b'{}', '{}')]
        for entry, data, value in entries:
            for schema in entry['subject'], str(entry['id']):
                self.produce(*self.url, '--no-validate', '--value-schema', schema, value, status=1)
                self.assertIn('has the rule hide', self.stderr)
            self.append(framed(entry, data))
            self.produce(*self.url, data=self.export('--from', '-1'), status=1)
            self.assertRegex(self.stderr, '(?s)has the rule hide.*--no-decode')
        self.produce(*self.url, '--key-schema', 'city', '--key', '{"name": ""}', 'plain', status=1)
        self.assertEqual(len(self.consume()), len(entries))
        self.assertIn('rule: hide (ENCRYPT on WRITEREAD, tag PII)', self.barnabas('topic', 'describe', '--schema', *self.url, self.topic + '-0', '0'))
        add('reading', CITY, ruleSet={'domainRules': [dict(ENCRYPT, disabled=True), dict(ENCRYPT, mode='READ')], 'encodingRules': None,
                                      'migrationRules': [{'name': 'rename', 'type': 'JSONATA', 'mode': 'UPGRADE'}]})
        self.produce(*self.url, '--value-schema', 'reading', '{"name": ""}')

    def test_produce_with_a_subject(self):
        self.registry.add(self.topic + '-value', '"int"')
        self.registry.add(self.topic + '-value', CITY)
        self.add_order()
        self.registry.add('list', {'items': {'$ref': 'n'}}, 'JSON', [reference('n', self.registry.add('n', {'type': 'number'}, 'JSON'))])
        for arguments, reason in ((['0', '1'], 'subject 0: it is not in'), (['1', '1', 'true'], 'record 2: .*integer'),
                                  (['shop.Order', '{}'], 'has 3 messages'), (['list', '[1, ""]'], 'item 2: .*number'),
                                  (['shop.Order', '--value-message', 'shop.Order.Line', '{}'], 'follows a map'), (['1'], 'record 30001')):
            self.produce(*self.url, '--value-schema', *arguments, data=b'1\n' * 30000 + b'x\n', status=1)
            self.assertRegex(self.stderr, reason)
        self.produce(*self.url, '--value-schema', 'latest', '--key-schema', self.topic + '-value:1', '--key-separator', '=', data=b'7={"name":"a"}')
        self.produce(*self.url, '--value-message', 'shop.Order', ORDER, status=1)
        self.assertIn('add --value-schema', self.stderr)
        self.produce(*self.url, '--value-schema', 'shop.Order', '--value-message', 'shop.Order', ORDER)
        self.produce(*self.url, '--value-schema', 'latest', '--key-schema', '1', '-k', '8', '--tombstone')
        self.assertEqual([(record['key'], record['value']) for record in self.consume(*self.url)], [('7', '{"name":"a"}'), (None, ORDER), ('8', None)])

    def test_validation_can_be_skipped(self):
        self.registry.add('small', {'maximum': 9}, 'JSON')
        self.produce(*self.url, '--value-schema', 'small', '10', status=1)
        self.assertRegex(self.stderr, 'violates "maximum": 9.*--no-validate')
        self.produce(*self.url, '--value-schema', 'small', '--no-validate', '1x', status=1)
        self.assertIn('invalid JSON', self.stderr)
        self.produce(*self.url, '--value-schema', 'small', '--no-validate', '10')
        self.assertEqual(self.values(*self.url), ['10'])

    def test_editor(self):
        """The editor shows the file, and applies a sed script that it reads from the terminal."""
        self.append(framed(self.registry.add(self.topic + '-value', CITY), b'\x08Oslo'), keys=[b'\xff'], headers={b'h': b'1'})
        terminal = self.open_with_editor('clear; cat "$1"; echo script:; read -r script; clear; sed -i "$script" "$1"')

        def edit(shown, script):
            terminal.expect('(?s)%s.*script:' % shown)
            terminal.keys(script, 'Enter')

        def confirm(shown, offset):
            terminal.expect('(?s)Produce this record.*' + shown)
            terminal.keys('y')
            terminal.expect('Produced 1 record.*offset %d' % offset)

        terminal.expect('Oslo')
        terminal.keys('=')
        edit('"name": "Oslo"', 's/"name"/"nom"/')
        edit('Error: .*no field "nom"', 's/"nom": "Oslo"/"name": "Rome"/')
        confirm('Rome', 1)
        terminal.keys('p')
        edit('"partition": null', 's/absent//')
        terminal.expect('nothing was produced: the file is unchanged')
        terminal.keys('p')
        terminal.expect('script:')
        terminal.keys('C-c')
        terminal.expect('nothing was produced: the editor (was killed|exited)')
        terminal.keys('p')
        edit('---', 's/"value_schema": null/"value_schema": "latest"/; $s/^/{"name": "Bern"}/')
        confirm('Bern', 2)
        self.assertEqual([(record.get('key_hex'), len(record['headers']), record['value']) for record in self.consume('--from', '1', *self.url)],
                         [('ff', 1, '{"name":"Rome"}'), (None, 0, '{"name":"Bern"}')])
        self.assertEqual(list(pathlib.Path(self.home).glob('barnabas-*')), [])

    def open_with_editor(self, script):
        editor = pathlib.Path(self.home, 'editor')
        editor.write_text(script)
        terminal = Terminal(shlex.join(['VISUAL=', 'EDITOR=sh %s' % editor, 'TMPDIR=' + self.home, 'no_proxy=*', *self.command, *self.url]))
        self.addCleanup(terminal.close)
        terminal.keys('3')
        terminal.select(self.topic)
        terminal.keys(':topic tail ' + self.topic, 'Enter')
        terminal.expect('Following')
        return terminal

    def test_editor_keeps_the_bytes_of_unchanged_fields(self):
        """Encoding would drop the key's explicit zero, and indent the value."""
        key = framed(self.registry.add('k', 'syntax = "proto3"; message K { int32 id = 1; }', 'PROTOBUF'), b'\0\x08\0')
        value = framed(self.registry.add('v', {}, 'JSON'), b'{"to":"Oslo"}')
        self.append(value, keys=[key], headers={b'h': b'old'})
        terminal = self.open_with_editor('sed -i s/old/new/ "$1"')
        for shown, pressed in ('Oslo', '='), ('Produce this record', 'y'):
            terminal.expect(shown)
            terminal.keys(pressed)
        terminal.expect('Produced 1 record')
        copy = self.consume('--no-decode')[1]
        self.assertEqual((copy['key_hex'], copy['value_hex'], copy['headers'][0]['value']), (key.hex(), value.hex(), 'new'))

    def test_editor_gets_early_keys_and_no_sockets(self):
        self.append(framed(self.registry.add('v', CITY), b'\x08Oslo'))
        terminal = self.open_with_editor('echo "$(ls -l /proc/$$/fd | grep -c socket) sockets"; key=$(head -c 1); exit $key')
        terminal.expect('Oslo')
        terminal.keys('p7')
        terminal.expect('exited with status 7')
        terminal.keys('p')
        self.assertEqual(terminal.expect(r'(\d+) sockets')[1], '0')

    def test_editor_is_interrupted_while_the_registry_is_silent(self):
        with socket.create_server(('127.0.0.1', 0)) as silent:
            silent.settimeout(60)
            self.url = '--schema-registry', 'http://127.0.0.1:%d' % silent.getsockname()[1]
            terminal = self.open_with_editor("""sed -i 's/"value_schema": null/"value_schema": "1"/' "$1" """)
            terminal.keys('p')
            with silent.accept()[0]:
                terminal.keys('C-c')
                terminal.expect('nothing was produced: interrupted')

    def test_text_as_registries_rewrite_it(self):
        """Karapace 6.2 moves nested messages after the maps. Confluent's Java serializer spells a map out."""
        moved = self.registry.add('moved', 'syntax = "proto3"; message A { map<int32, int32> a = 1; map<int32, int32> b = 2; '
                                           'message B { int32 id = 1; } }', 'PROTOBUF')
        spelled = self.registry.add('spelled', 'syntax = "proto3"; message A { repeated .A.TagsEntry tags = 1; message TagsEntry { '
                                               'option map_entry = true; string key = 1; int32 value = 2; } }', 'PROTOBUF')
        self.append(framed(moved, b'\4\0\2\x08\1'), framed(spelled, b'\0\n\5\n\1a\x10\2'))
        self.assertEqual(self.values(*self.url), ['{"id":1}', '{"tags":{"a":2}}'])

    def test_extreme_values(self):
        """confluent-kafka 2.16.2 writes and reads all of these."""
        stamp = self.registry.add('stamp', 'syntax = "proto3"; import "google/protobuf/timestamp.proto"; '
                                           'message A { google.protobuf.Timestamp at = 1; }', 'PROTOBUF')
        fields = ['%s%d' % ('x' * 200, i) for i in range(1000)]
        wide = self.registry.add('wide', dict(CITY, fields=[{'name': name, 'type': ['null', 'int']} for name in fields]))
        sparse = self.registry.add('sparse', 'message A { repeated B b = 1; } message B { %s }' %
                                   ''.join('optional int32 f%d = %d;' % (i, i) for i in range(1, 200)), 'PROTOBUF')
        self.append(framed(sparse, b'\0' + delimited(1, b'\x08\1') * 2000),
                    framed(stamp, bytes.fromhex('000a0d08ff82d1ffaf0710ff93ebdc03')), framed(wide, bytes(len(fields))),
                    framed(self.registry.add('notes', {}, 'JSON'), b'[NaN,"NaN",-Infinity]'))
        self.assertEqual([json.loads(value) for value in self.values(*self.url)],
                         [{'b': [{'f1': 1}] * 2000}, {'at': '9999-12-31T23:59:59.999999999Z'}, dict.fromkeys(fields), ['NaN', 'NaN', '-Infinity']])

    @pytest.mark.long
    @pytest.mark.interop
    def test_binary_keys_that_resemble_ids(self):
        self.append(*[b'plain'] * 1001, keys=[struct.pack('>bi', 0, 100 + i) for i in range(1001)])
        self.append(framed(self.registry.add('a', '"long"'), b'\2'))
        self.assertEqual(self.values('--value', '1', *self.url), ['1'])

    def test_guids_and_headers(self):
        trip, order = self.add_trip(), self.add_order()
        self.append(b'\x08\5', keys=[b'\x08Oslo'], headers={b'__key_schema_id': guid(trip), b'__value_schema_id': guid(order) + b'\0'})
        self.append(guid(trip) + b'\x08Rome')
        self.append(ORDER_BYTES, headers={b'__value_schema_id': framed(order, ORDER_INDEXES)})
        first, second, third = self.consume(*self.url)
        self.assertEqual((first['key'], first['key_schema_guid'], first['value']), ('{"to":{"name":"Oslo"}}', trip['guid'], '{"id":5}'))
        self.assertEqual((second['value'], third['value'], third['value_schema_id']), ('{"to":{"name":"Rome"}}', ORDER, order['id']))
        self.assert_not_decoded('use --schema-registry')
        self.append(b'\x08Oslo', headers={b'__value_schema_id': guid(trip)})
        self.registry.dialect = 'redpanda'
        self.assert_not_decoded('schema %s: it is not in the registry' % trip['guid'], *self.url)

    def test_protobuf_encoding(self):
        node = self.registry.add('node', NODE, 'PROTOBUF')
        expected = {b'': '{"id":0}',
                    b'\x08\1\x08\2': '{"id":2}',
                    b'\x1a\1a\x20\3': '{"id":0,"number":-2}',
                    b'\x12\2\x08\1\x12\2\x1a\0': '{"id":0,"next":{"id":1,"text":""}}',
                    b'\x1a\1\xff': '{"id":0,"text":"0xff"}',
                    b'\x38\x96\1\x42\2hi\x4d\1\2\3\4': '{"id":0,"@unknown":[{"number":7,"value":150},{"number":8,"value":"0x6869"},'
                                                      '{"number":9,"value":"0x01020304"}]}'}
        self.append(*(framed(node, b'\0' + data) for data in expected))
        self.assertEqual(self.values(*self.url), list(expected.values()))
        deep = b''
        for _ in range(100):
            deep = delimited(2, deep)
        for data, reason in ((b'\0' + deep, 'nested too deeply'), (b'\0\x12\5\x08', 'Node: the bytes are not such a message'),
                             (b'\0\0\0', 'not such a message'), (b'\2\2', 'no message at'), (b'\4\0', 'indexes after the schema id')):
            self.append(framed(node, data))
            self.assert_not_decoded(reason, *self.url)

    def test_protobuf_that_json_cannot_show_is_restored_or_refused(self):
        schema = self.registry.add('odd', 'syntax = "proto3"; import "google/protobuf/struct.proto"; import "confluent/type/decimal.proto"; '
                                   'import "google/protobuf/timestamp.proto"; message Odd { string text = 1; google.protobuf.Value value = 2; '
                                   'confluent.type.Decimal price = 3; google.protobuf.Timestamp at = 4; map<int32, int32> map = 5; }', 'PROTOBUF')
        inexact = [b'\n\1\xff', b'\x12\0', delimited(2, b'\x11' + struct.pack('<d', float('inf'))), b'\x12\2\x08\1', delimited(3, b'\n\1\7\x10\1'),
                   delimited(3, b'\n\2\0\7'), b'\x22\2\x18\1', b'\x2a\2\x18\1']
        # decimal_to_protobuf(Decimal('19.90'), 2) of confluent-kafka 2.16.2 sets the precision to the number of digits.
        inexact.append(delimited(3, bytes.fromhex('0a0207c610041802')))
        values = [framed(schema, b'\0' + data) for data in inexact]
        self.append(*values, keys=values)
        records = self.consume(*self.url)
        self.assertIn('"price":19.90', records[-1]['value'])
        self.produce(*self.url, data=self.barnabas('topic', 'consume', self.topic, '--format', 'json', *self.url).encode())
        self.assertEqual([(record['key_hex'], record['value_hex']) for record in self.consume('--no-decode')], [(value.hex(),) * 2 for value in values] * 2)
        edited = dict(records[-1], value=records[-1]['value'].replace('19.90', '0.07'))
        for record, options in ((edited, ()), (dict(records[-1], value_original_hex=None), ()), (records[-1], ('--value-schema', str(schema['id']))),
                                (dict(records[-1], value_original_hex=framed({'id': 9}, values[-1][5:]).hex()), ())):
            self.produce(*self.url, '--input-format', 'json', *options, data=json.dumps(record).encode(), status=1)
            self.assertIn('remove "value_approximate"', self.stderr)
        self.produce(*self.url, '--input-format', 'json', data=json.dumps(dict(edited, value_approximate=None)).encode())
        self.assertIn('"price":0.07', self.values(*self.url)[-1])

        reasons = ['does not declare', 'duplicate', 'years 1 to 9999']
        values = [framed(schema, b'\0' + data) for data in (b'\x30\1', b'\x2a\0\x2a\0', delimited(4, b'\x08' + b'\xff' * 6 + b'\1'))]
        self.append(*values)
        for record, reason in zip(self.consume(*self.url)[-len(values):], reasons, strict=True):
            self.produce(*self.url, '--input-format', 'json', data=json.dumps(record).encode(), status=1)
            self.assertRegex(self.stderr, f'(?s){reason}.*--no-decode')
        self.produce(*self.url, '--input-format', 'json', '--no-validate', data=json.dumps(record).encode())
        self.assertEqual(self.consume('--no-decode')[-1]['value_hex'], values[-1].hex())

    def test_descriptors_and_missing_protoc(self):
        base = self.registry.add('base', self.descriptor(NODE), 'PROTOBUF')
        mixed = self.registry.add('mixed', 'syntax = "proto3"; import "a/node.proto"; message Tree { Node root = 1; }', 'PROTOBUF',
                                  [reference('a/node.proto', base)])
        self.append(framed(base, b'\0\x08\1'), framed(self.registry.add('text', NODE, 'PROTOBUF', serialized=base['schema']), b'\0\x08\2'),
                    framed(mixed, b'\0\n\2\x08\3'))
        self.assertEqual(self.values(*self.url), ['{"id":1}', '{"id":2}', '{"root":{"id":3}}'])
        self.assertIn('  string text = 3; // oneof pick\n', self.barnabas('topic', 'describe', '--schema', self.topic, *self.url))
        self.env['PATH'] = self.home
        self.assertEqual(self.values('--to', '1', *self.url), ['{"id":1}', '{"id":2}'])
        self.assert_not_decoded('install it (Debian: protobuf-compiler)', *self.url)

    def test_local_files(self):
        self.append(ORDER_BYTES, framed({'id': 9}, ORDER_INDEXES + ORDER_BYTES), keys=[b'\x08\1', b''])
        files = '--proto-file', str(PROTOS / 'order.proto')
        records = self.consume(*files, '--key-message', 'shop.OrderId', '--value-message', 'other=X,%s=shop.Order,Y' % self.topic)
        self.assertEqual([(record['key'], record['value']) for record in records], [('{"id":1}', ORDER), ('{"id":0}', ORDER)])
        self.assert_not_decoded('no message "Order"', *files, '--value-message', 'Order')
        self.assert_not_decoded('--value-message', *files)
        self.consume(*files, *files, status=2)
        self.assert_not_decoded('use --proto-file', '--value-message', 'shop.Order')
        self.assert_not_decoded('cannot read absent.proto', '--proto-file', 'absent.proto', '--value-message', 'A')
        pathlib.Path(self.home, 'own.proto').write_text('syntax = "proto3"; import "legacy.proto"; message Own { legacy.Event event = 1; }')
        own = '--proto-file', 'own.proto', '--value-message', 'Own'
        self.append(b'\n\5\x08\0\xa0\6\2')
        self.assert_not_decoded('legacy.proto: File not found', *own)
        self.assertEqual(self.values('--from', '2', *own, '--proto-path', str(PROTOS)), ['{"event":{"id":0,"[legacy.priority]":2}}'])
        self.append(b'\n\4\x1b\x08\1\x1c')
        self.assertEqual(self.values('--from', '3', *own, '--proto-path', str(PROTOS)), ['{"event":{"detail":{"level":1}}}'])
        self.descriptor_set('node.proto', NODE)
        self.append(b'\x08\7')
        self.env['PATH'] = self.home
        self.assertEqual(self.values('--from', '4', '--proto-file', 'set.pb', '--value-message', 'Node'), ['{"id":7}'])

    def test_files_in_a_kubernetes_volume(self):
        write_volume(os.path.join(self.home, 'volume'), {
            'a.proto': 'syntax = "proto3"; import "sub/b.proto"; message A { B b = 1; }',
            'sub/b.proto': 'syntax = "proto3"; message B { int32 id = 1; }'})
        self.append(b'\n\2\x08\7')
        for search in ([], ['--proto-path', 'volume']):
            self.assertEqual(self.values('--proto-file', 'volume/a.proto,volume/sub/b.proto', '--value-message', 'A', *search), ['{"b":{"id":7}}'])

    def test_linked_files(self):
        """Each layout is first compiled with the installed protoc; the expectations are those of 3.21.12."""
        a, b = 'syntax = "proto3"; import "%s"; message A { B b = 1; }', 'syntax = "proto3"; message B { int32 id = 1; }'
        files = {'store/1': a % 'b.proto', 'store/2': b, 'real/a.proto': a % 'b.proto', 'real/b.proto': b, 'root/a.proto': a % 'sub/b.proto',
                 'shop/a.proto': a % 'shop/b.proto', 'shop/b.proto': b}
        links = {'links/a.proto': '../store/1', 'links/b.proto': '../store/2', 'root/sub': '../real', '-dir': 'links', 'lone/a.proto': '../real/a.proto'}
        for name, text in {**files, **links}.items():
            path = pathlib.Path(self.home, name)
            path.parent.mkdir(exist_ok=True)
            (path.symlink_to if name in links else path.write_text)(text)
        write_volume(self.home + '/volume', {'a.proto': a % 'sub/b.proto', 'sub/b.proto': b})
        self.append(b'\n\2\x08\7')
        for names, search, protoc_accepts in (
                ('links/a.proto,links/b.proto', 'links', True), ('root/sub/b.proto,root/a.proto', 'root/', True),
                ('root/sub/../links/a.proto', 'root/sub/../links', True), ('volume/..data/a.proto', 'volume/..data', True),
                ('a.proto,b.proto', self.home + '/-dir', True), ('shop/a.proto,shop/b.proto', '', True),
                ('-dir/a.proto,-dir/b.proto', '', False), ('lone/a.proto', '', False), ('volume/sub/b.proto,volume/a.proto', self.home + '/volume', False)):
            protoc = subprocess.run(['protoc', '-o', os.devnull, *(['-I', search] if search else []), *names.split(',')], cwd=self.home, capture_output=True)
            self.assertEqual(protoc.returncode == 0, protoc_accepts, names)
            self.assertEqual(self.values('--proto-file=' + names, '--value-message', 'A', *(['--proto-path', search] if search else [])), ['{"b":{"id":7}}'])

    def test_avro_comments(self):
        """Avro 1.12's Schema.Parser enables Jackson's ALLOW_COMMENTS."""
        text = '/*/ " */ {"type": "enum", // "\n "doc": "\\" http://a /*", "name": "E", "symbols": [/* "A", */ "B"]} //'
        self.append(framed(self.registry.add('a', text), b'\0'))
        self.assertEqual(self.values(*self.url), ['"B"'])
        self.append(framed(self.registry.add('b', '"int" /*'), b'\0'))
        self.assert_not_decoded('invalid JSON', *self.url)

    def test_unusable_schemas(self):
        add, node = self.registry.add, self.registry.add('node', NODE, 'PROTOBUF')
        many = [reference('%d.proto' % i, node) for i in range(256)]
        for entry, reason in ((add('a', 'message {', 'PROTOBUF'), 'protoc: (schema):1:9'), (add('b', '<a/>', 'XML'), 'type XML is not supported'),
                              (add('c', NODE, 'PROTOBUF', [reference('../up.proto', node)]), 'not a plain relative path'),
                              (add('d', NODE, 'PROTOBUF', many), 'more than 255 schemas'), (add('e', ' ' * 2200000), 'larger than 2 MiB'),
                              (add('f', TRIP, references=[dict(name='City', subject='gone', version=3)]), 'its reference City'),
                              (add('g', 'AAAA', 'PROTOBUF'), 'descriptor is malformed'), (add('h', {}, 'JSON'), 'not valid JSON'),
                              (add('i', TRIP, references=[dict(name='Trip', subject='i', version=1)]), 'City')):
            self.append(framed(entry, b'\0'))
            self.assert_not_decoded(reason, *self.url)

    def test_a_reference_is_in_its_parents_context(self):
        """Source: QualifiedSubject.qualifySubjectWithParent in Confluent's schema-registry."""
        def add(subject, name, fields, *referenced):
            schema = {'type': 'record', 'name': name, 'fields': [{'name': field, 'type': kind} for field, kind in fields.items()]}
            return self.registry.add(subject, schema, references=[dict(name=to, subject=to, version=1) for to in referenced])

        add('Money', 'Money', dict(cents='long', units='long'))
        add(':.shop:Money', 'Money', dict(units='long', cents='long'))
        add(':.shop:Price', 'Price', dict(net='Money'), 'Money')
        add(':.bank:Price', 'Price', dict(gross='Money'), ':.shop:Money')
        for parent in add(':.shop:a', 'A', dict(p='Price'), 'Price'), add(':.shop:b', 'A', dict(p='Price'), ':.bank:Price'), add('c', 'A', dict(p='Money'), 'Money'):
            self.append(framed(parent, b'\2\4'))
        self.assertEqual(self.values(*self.url), ['{"p":{"net":{"units":1,"cents":2}}}', '{"p":{"gross":{"units":1,"cents":2}}}', '{"p":{"cents":1,"units":2}}'])

    def test_failing_registry(self):
        first, second = self.registry.add('a', '"long"'), self.registry.add('b', '"long"')
        self.append(framed(first, b'\2'), framed(second, b'\4'), framed(first, b'\6'))
        self.registry.failures[:] = 503, 429
        self.assertEqual(self.values(*self.url), ['1', '2', '3'])
        self.registry.paths.clear()
        self.registry.failures[:] = 403, 403
        self.assertEqual(self.values(*self.url, '--value', '2', status=1), ['2'])
        self.assertEqual(self.registry.paths, ['/schemas/ids/1?subject=%s-value' % self.topic, '/schemas/ids/1',
                                               '/schemas/ids/2?subject=%s-value' % self.topic])
        self.assert_not_decoded('/apis/ccompat/v7', '--schema-registry', self.registry.url + '/apis')

    def test_protoc_is_limited_and_ends_with_the_scan(self):
        stub = pathlib.Path(self.home, 'protoc')
        stub.write_text('#!/bin/sh\necho $$ >%s/pid\nexec /bin/sleep 100\n' % self.home)
        stub.chmod(0o755)
        self.env['PATH'] = self.home + ':' + self.env['PATH']
        self.append(framed(self.registry.add('node', NODE, 'PROTOBUF'), b'\0'))
        scan = self.start('consume', *self.url)
        pid = pathlib.Path(self.home, 'pid')
        wait_for('protoc', lambda: pid.exists() and pid.read_text())
        limits = pathlib.Path('/proc', pid.read_text().strip(), 'limits')
        wait_for('the limits', lambda: re.search('(?s)cpu time +20 .*file size +16777216 .*address space +1073741824 ', limits.read_text()))
        scan.terminate()
        self.assertIn('INCOMPLETE', scan.communicate()[1])
        self.assertFalse(os.path.exists('/proc/' + pid.read_text().strip()))

    def test_describing_a_schema(self):
        trip, order = self.add_trip(), self.add_order()
        self.append(b'plain', framed({'id': 99}, b''), framed(order, ORDER_INDEXES + ORDER_BYTES), keys=[b'k', b'k', framed(trip, b'\0')])
        describe = 'topic', 'describe', '--schema', *self.url
        text = self.barnabas(*describe, self.topic)
        self.assertRegex(text, '(?s)^partition 0, offset 2\n\nkey: Avro, schema 2\n{\n  "type": "record".*reference: City.*'
                               'value: Protobuf, schema 4, message shop.Order\nsyntax.*reference: common/customer.proto')
        shown = json.loads(self.barnabas(*describe, self.topic, '--format', 'json'))
        self.assertEqual((shown['value']['schema'], shown['key']['references']), (order['schema'], [{'name': 'City', 'schema': json.dumps(CITY)}]))
        self.assertIn('value: no schema', self.barnabas(*describe, self.topic + '-0', '0'))
        self.assertIn('not in the registry', self.barnabas(*describe, self.topic + '-0', '1', status=1))
        self.barnabas(*describe, self.topic + '-0', '3', status=1)
        self.barnabas(*describe, self.topic, '1', status=2)
        self.barnabas(*describe, 'absent', status=3)
        self.command += self.url
        screens = self.screens(':messages %s-0 2' % self.topic, 'a s c h Enter', 'Esc Enter a s c h Enter', '/born')
        self.assertRegex(screens[1], '(?s)offset 2.*key: Avro, schema 2.*"name": "Trip"')
        self.assertIn('key: Avro, schema 2', screens[2])
        self.assertIn('google.type.Date born = 2;', screens[3])
