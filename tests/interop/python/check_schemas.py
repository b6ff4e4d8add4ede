"""Usage: python3 -m tests.interop.python.check_schemas BROKER [REGISTRY_URL]

Produces Avro, JSON Schema and Protobuf records with confluent-kafka's serializers, and compares what the console
shows with what the deserializers return. Without a URL, a stand-in registry is used."""
import base64
import datetime
import decimal
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import unittest
import uuid

from confluent_kafka import Producer
from confluent_kafka.schema_registry import (Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer,
                                             prefix_schema_id_serializer)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.common.protobuf import _init_pool
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.schema_registry.serde import SchemaId
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from tests.support import schema_registry_fixture
from tests.support.programs import BARNABAS

TESTS = pathlib.Path(__file__).resolve().parents[2]
BROKER = sys.argv[1]
STAND_IN = None if sys.argv[2:] else schema_registry_fixture.Registry()
URL = STAND_IN.url if STAND_IN else sys.argv[2]
PROTOS = TESTS / 'console' / 'schemas'
FRAMINGS = [prefix_schema_id_serializer] + [header_schema_id_serializer] * bool(STAND_IN)
os.environ['no_proxy'] = '127.0.0.1'


def compile_protos():
    """Returns a pool with confluent-kafka's built-in files and the test's own."""
    pool, files = descriptor_pool.DescriptorPool(), descriptor_pb2.FileDescriptorSet()
    _init_pool(pool)
    for name in ['confluent/meta.proto', 'confluent/type/decimal.proto', 'google/type/date.proto'] + [
            'google/protobuf/%s.proto' % name for name in 'any descriptor duration struct timestamp wrappers'.split()]:
        files.file.add().ParseFromString(pool.FindFileByName(name).serialized_pb)
    with tempfile.TemporaryDirectory() as work:
        pathlib.Path(work, 'in').write_bytes(files.SerializeToString())
        subprocess.run(['protoc', '-I', PROTOS, '--descriptor_set_in=in', '-o', 'out', 'common/customer.proto', 'order.proto'],
                       cwd=work, check=True)
        for file in files.FromString(pathlib.Path(work, 'out').read_bytes()).file:
            pool.Add(file)
    return pool


POOL = compile_protos()


def message_class(name):
    return message_factory.GetMessageClass(POOL.FindMessageTypeByName(name))


def to_protobuf_json(value, name=None):
    """Undoes the differences that console/features/records/formats/protobuf_json.h lists."""
    if name == 'price':
        return {'value': base64.b64encode(int(value * 100).to_bytes(2, 'big', signed=True)).decode(), 'scale': 2}
    if isinstance(value, dict):
        return {key: to_protobuf_json(item, key) for key, item in value.items()}
    if isinstance(value, list):
        return [to_protobuf_json(item) for item in value]
    return float(value) if isinstance(value, decimal.Decimal) else value


def random_scalars(chance, depth=0):
    def integer(bits, signed):
        low = -(1 << bits - 1) if signed else 0
        return chance.choice([low, low + (1 << bits) - 1, 1, low + chance.getrandbits(bits)])
    values = {'f_' + kind: integer(int(kind[-2:]), kind[0] in 'is')
              for kind in 'int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64'.split()}
    values.update(f_double=chance.choice([chance.random(), -1e300, float('inf')]), f_float=chance.uniform(-9, 9), f_bool=True,
                  f_string=''.join(chance.choices('a"\\\n\0\x1bé€😀', k=5)), f_bytes=chance.randbytes(4), f_enum=chance.choice([1, 7, -1]),
                  doubles=[0.0, chance.random()], bools=[True, False], unpacked=[-1, 0, 5], states=[1, 0, 9], blobs=[b'', b'\xff'],
                  flags={False: b'', True: b'x'}, child=random_scalars(chance, depth + 1) if depth < 2 else None)
    return message_class('shop.Scalars')(**{name: value for name, value in values.items() if chance.random() < 0.7})


def orders():
    full = {'order_id': 7, 'state': 'PAID', 'counts': {'a': 1, '': 0}, 'lines': [{'sku': 'x'}, {}], 'discount': 0, 'rank': 0,
            'customer': {'name': 'Zoë', 'born': {'year': 1990}}, 'price': {'value': '+Do=', 'scale': 2}, 'voucher': {},
            'placed': '1969-12-31T23:59:59.000001Z', 'delay': '-0.500s', 'notes': {'a': [1.5, None, 'b', {'c': True}]},
            'extra': {'@type': 'type.googleapis.com/shop.OrderId', 'id': 3}, 'lines_by_id': {'-4': {'sku': 'y'}}}
    other = {'points': 0, 'placed': '2024-02-29T13:45:00Z', 'delay': '90s',
             'extra': {'@type': 'type.googleapis.com/google.protobuf.Duration', 'value': '1.000000001s'}}
    return [json_format.ParseDict(value, message_class('shop.Order')(), descriptor_pool=POOL) for value in (full, other, {})]


class Schemas(unittest.TestCase):
    def setUp(self):
        self.registry = SchemaRegistryClient({'url': URL})
        self.producer = Producer({'bootstrap.servers': BROKER})
        self.topic = 'schemas-' + uuid.uuid4().hex
        self.expected = []

    def produce(self, serializer, deserializer, value):
        context = SerializationContext(self.topic, MessageField.VALUE, [])
        data = serializer(value, context)
        self.producer.produce(self.topic, data, partition=0, headers=context.headers)
        self.expected.append(deserializer(data, context))

    def console(self, verb, *arguments):
        self.assertEqual(self.producer.flush(60), 0)
        with tempfile.TemporaryDirectory() as home:
            done = subprocess.run([BARNABAS, '-b', BROKER, '--timeout', '30', 'topic', verb, self.topic, '--format', 'json',
                                   *arguments], capture_output=True, text=True, env=dict(os.environ, XDG_STATE_HOME=home))
        self.assertEqual((done.returncode, 'not decoded' in done.stderr), (0, False), done.stderr)
        return done.stdout

    def shown(self):
        lines = self.console('consume', '--schema-registry', URL).splitlines()
        return [json.loads(json.loads(line)['value'], parse_float=decimal.Decimal) for line in lines]

    def compare_protobuf(self):
        for shown, expected in zip(self.shown(), self.expected, strict=True):
            self.assertEqual(json_format.ParseDict(to_protobuf_json(shown), type(expected)(), descriptor_pool=POOL), expected)

    def test_avro_with_references(self):
        def register(name, fields, references):
            schema = Schema(json.dumps({'type': 'record', 'name': name, 'namespace': 'shop', 'fields': [
                {'name': field, 'type': kind} for field, kind in fields.items()]}), 'AVRO', references)
            self.registry.register_schema(self.topic + name, schema)
            return schema, SchemaReference('shop.' + name, self.topic + name, 1)
        _, city = register('City', {'name': 'string'}, [])
        _, person = register('Person', {'city': 'shop.City'}, [city])
        schema, _ = register('Order', {'by': 'shop.Person', 'to': ['null', 'shop.City'], 'tags': {'type': 'map', 'values': 'long'},
                                       'price': {'type': 'bytes', 'logicalType': 'decimal', 'precision': 9, 'scale': 2},
                                       'at': {'type': 'long', 'logicalType': 'timestamp-micros'}}, [city, person])
        for framing in FRAMINGS:
            for to in None, {'name': 'Oslo'}:
                self.produce(AvroSerializer(self.registry, schema, conf={'schema.id.serializer': framing}), AvroDeserializer(self.registry),
                             {'by': {'city': {'name': 'Köln'}}, 'to': to, 'tags': {'a': -2 ** 63}, 'price': decimal.Decimal('-19.90'),
                              'at': datetime.datetime(2024, 2, 29, 13, 45, 0, 250001, datetime.timezone.utc)})
        self.assertEqual([dict(value, at=datetime.datetime.fromisoformat(value['at'])) for value in self.shown()], self.expected)

    def test_avro_logical_types(self):
        """Each type is tested alone, in a union and in an array. fastavro lacks the types that only the unit test covers."""
        rng, utc = random.Random(1), datetime.timezone.utc
        decimal.getcontext().prec = 38

        def moment(unit):
            microseconds = rng.choice((-1, rng.randrange(-2 * 10 ** 15, 2 * 10 ** 17))) // unit * unit
            return datetime.datetime(1970, 1, 1, tzinfo=utc) + datetime.timedelta(microseconds=microseconds)

        def amount():
            return decimal.Decimal(rng.choice((-1, 1)) * rng.randrange(10 ** rng.randrange(39))).scaleb(-10)
        digits, iso = dict(precision=38, scale=10), datetime.datetime.fromisoformat
        kinds = [('decimal', dict(digits, type='bytes'), amount, decimal.Decimal),
                 ('decimal', dict(digits, type='fixed', name='Money', size=16), amount, decimal.Decimal),
                 ('uuid', dict(type='string'), lambda: uuid.UUID(int=rng.getrandbits(128)), uuid.UUID),
                 ('date', dict(type='int'), lambda: moment(1).date(), datetime.date.fromisoformat),
                 ('time-millis', dict(type='int'), lambda: moment(1000).time(), datetime.time.fromisoformat),
                 ('time-micros', dict(type='long'), lambda: moment(1).time(), datetime.time.fromisoformat),
                 ('timestamp-millis', dict(type='long'), lambda: moment(1000), iso),
                 ('timestamp-micros', dict(type='long'), lambda: moment(1), iso),
                 ('local-timestamp-millis', dict(type='long'), lambda: moment(1000).replace(tzinfo=None), iso),
                 ('local-timestamp-micros', dict(type='long'), lambda: moment(1).replace(tzinfo=None), iso)]
        parsers = []
        for i, (name, kind, generate, parse) in enumerate(kinds):
            kind = dict(kind, logicalType=name)
            again = kind.get('name', kind)
            record = {'type': 'record', 'name': 'R', 'fields': [
                {'name': 'a', 'type': kind}, {'name': 'b', 'type': ['null', again]}, {'name': 'c', 'type': {'type': 'array', 'items': again}}]}
            for schema in [record] + [kind] * (kind['type'] != 'bytes'):  # The serializer fails on a top-level decimal.
                conf = {'subject.name.strategy': lambda context, _, subject='%s-%d-%s' % (self.topic, i, schema['type']): subject}
                serializer, deserializer = AvroSerializer(self.registry, json.dumps(schema), conf=conf), AvroDeserializer(self.registry)
                for _ in range(20):
                    self.produce(serializer, deserializer, generate() if schema is kind else dict(a=generate(), b=generate(), c=[generate()]))
                    parsers.append(parse)
        for shown, expected, parse in zip(self.shown(), self.expected, parsers, strict=True):
            self.assertEqual(dict(a=parse(shown['a']), b=parse(shown['b']), c=[parse(shown['c'][0])]) if isinstance(shown, dict)
                             else parse(shown), expected)

    def test_avro_primitives(self):
        for kind, value in ('string', 'é'), ('long', -1), ('bytes', b'\0\xff'):
            conf = {'subject.name.strategy': lambda context, name: self.topic + kind}
            self.produce(AvroSerializer(self.registry, json.dumps(kind), conf=conf), AvroDeserializer(self.registry), value)
        self.assertEqual(self.shown(), ['0x' + value.hex() if isinstance(value, bytes) else value for value in self.expected])

    def test_json_schema(self):
        schema = json.dumps({'$schema': 'http://json-schema.org/draft-07/schema#', 'title': 'Order', 'type': 'object'})
        for framing in FRAMINGS:
            self.produce(JSONSerializer(schema, self.registry, conf={'schema.id.serializer': framing}),
                         JSONDeserializer(schema, schema_registry_client=self.registry), {'id': 2 ** 63, 'by': ['Zoë\0', None]})
        self.assertEqual(self.shown(), self.expected)

    def produce_protobuf(self, conf):
        chance = random.Random(1)
        messages = [message_class('shop.OrderId')(id=1), message_class('shop.Order.Line')(sku='nested'), *orders(),
                    *(random_scalars(chance) for _ in range(50))]
        serializers = {kind: ProtobufSerializer(kind, self.registry, conf) for kind in map(type, messages)}
        for message in messages:
            self.produce(serializers[type(message)], ProtobufDeserializer(type(message)), message)
        self.assertEqual(self.expected[-len(messages):], messages)

    def test_protobuf_registered_by_the_serializer(self):
        for framing in FRAMINGS:
            self.produce_protobuf({'schema.id.serializer': framing})
        self.compare_protobuf()

    def test_protobuf_registered_as_text(self):
        """The serializer writes the id of the schema that was registered as text, as Java's serializer registers it."""
        self.registry.register_schema(self.topic + 'customer', Schema((PROTOS / 'common/customer.proto').read_text(), 'PROTOBUF'))
        text_id = self.registry.register_schema(self.topic + 'text', Schema(
            (PROTOS / 'order.proto').read_text(), 'PROTOBUF', [SchemaReference('common/customer.proto', self.topic + 'customer', 1)]))

        def framing(payload, context, schema_id):
            return SchemaId('PROTOBUF', text_id, None, schema_id.message_indexes).id_to_bytes() + payload
        self.produce_protobuf({'schema.id.serializer': framing})
        self.compare_protobuf()
        self.assertIn('message Scalars', json.loads(self.console('describe', '--schema', '--schema-registry', URL))['value']['schema'])

    def test_built_in_imports(self):
        """Every field and enum value that confluent-kafka has built in must be in builtin_imports.txt."""
        sections = re.split(r'^file (\S+)$', (TESTS.parent / 'console/features/records/protobuf/builtin_imports.txt').read_text(), flags=re.M)
        ours = dict(zip(sections[1::2], sections[2::2]))
        names = []
        _init_pool(type('Recorder', (), {'AddSerializedFile': lambda self, data: names.append(data)})())
        for file in map(descriptor_pb2.FileDescriptorProto.FromString, names):
            if file.name.startswith('google/protobuf/'):
                continue
            for value in [value for enum in file.enum_type for value in enum.value]:
                self.assertIn(' %s = %d;' % (value.name, value.number), ours[file.name])
            for field in [field for message in file.message_type for field in message.field] + list(file.extension):
                kind = field.type_name.split('.')[-1] or field.Type.Name(field.type)[5:].lower()
                self.assertIn('%s %s = %d;' % ('>' if kind.endswith('Entry') else kind, field.name, field.number), ours[file.name])


unittest.main(argv=sys.argv[:1])
