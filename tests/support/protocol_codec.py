"""Kafka protocol codec, driven by message schemas. It shares no code with the broker's codec.

load_apis() reads the schemas in Kafka's client jar. find_api() reads those in common/wire/schema, which need no download and
include the private APIs.

A message is a dict keyed by Kafka's field names. The encoder fills in defaults and skips the fields that a version lacks,
so one dict serves every version of a request.
"""
import functools
import glob
import io
import json
import os
import re
import struct
import uuid
import zipfile

from common.wire import schema
from tests.support.downloads import kafka_jars
from tests.support.programs import ROOT

NUMBERS = {name: struct.Struct('>' + code) for name, code in dict(
    bool='?', int8='b', int16='h', uint16='H', int32='i', uint32='I', int64='q', float64='d').items()}
ZERO_UUID = uuid.UUID(int=0)
HEADERS = {
    'RequestHeader': dict(flexibleVersions='2+', fields=[
        dict(name='RequestApiKey', type='int16', versions='0+'),
        dict(name='RequestApiVersion', type='int16', versions='0+'),
        dict(name='CorrelationId', type='int32', versions='0+'),
        dict(name='ClientId', type='string', versions='1+', nullableVersions='1+', flexibleVersions='none')]),
    'ResponseHeader': dict(flexibleVersions='1+', fields=[dict(name='CorrelationId', type='int32', versions='0+')])}


class DecodeError(Exception):
    """Raised when a response does not match its message schema."""


class Reader(io.BytesIO):
    def take(self, size):
        data = self.read(size)
        if len(data) != size:
            raise DecodeError('expected %d bytes, found %d' % (size, len(data)))
        return data

    def number(self, kind):
        return NUMBERS[kind].unpack(self.take(NUMBERS[kind].size))[0]

    def uvarint(self):
        value = shift = 0
        while True:
            byte = self.take(1)[0]
            value |= (byte & 0x7f) << shift
            shift += 7
            if byte < 0x80:
                return value

    def expect_end(self):
        if self.read(1):
            raise DecodeError('trailing bytes')


def uvarint(value):
    out = bytearray()
    while value >= 0x80:
        out.append(value & 0x7f | 0x80)
        value >>= 7
    return bytes(out) + bytes([value])


def parse_versions(text):
    """Converts '3', '3-5', '3+' or 'none' to a range."""
    if text == 'none':
        return range(0)
    bounds = text.replace('+', '-32767').split('-')
    return range(int(bounds[0]), int(bounds[-1]) + 1)


class Field:
    def __init__(self, spec, message):
        self.name = spec['name'][0].upper() + spec['name'][1:]
        self.is_array = spec['type'].startswith('[]')
        self.kind = spec['type'].removeprefix('[]')
        self.versions = parse_versions(spec['versions'])
        self.nullable = parse_versions(spec.get('nullableVersions', 'none'))
        self.flexible = parse_versions(spec.get('flexibleVersions', message['flexibleVersions']))
        self.tag = int(spec['tag']) if 'tag' in spec else None
        common = {entry['name']: entry['fields'] for entry in message.get('commonStructs', [])}
        fields = spec.get('fields') or common.get(self.kind)
        self.struct = Struct(fields, message) if fields else None
        self.default = self._parse_default(str(spec.get('default', '')))

    def _parse_default(self, text):
        if text == 'null':
            return None
        if self.is_array:
            return []
        if self.struct:
            return {field.name: field.default for field in self.struct.fields}
        if self.kind == 'bool':
            return text.lower() == 'true'
        if self.kind in NUMBERS:
            return int(text or '0', 0)
        return {'string': text, 'uuid': ZERO_UUID}.get(self.kind, b'')

    def _encode_length(self, value, version, kind):
        length = -1 if value is None else len(value)
        return uvarint(length + 1) if version in self.flexible else NUMBERS[kind].pack(length)

    def _decode_length(self, reader, version, kind):
        length = reader.uvarint() - 1 if version in self.flexible else reader.number(kind)
        if length < 0 and version not in self.nullable:
            raise DecodeError('%s is null' % self.name)
        return length

    def encode(self, value, version):
        if value is None and version not in self.nullable:
            raise ValueError('%s cannot be null in version %d' % (self.name, version))
        if self.is_array:
            items = b''.join(self._encode_item(item, version) for item in value or [])
            return self._encode_length(value, version, 'int32') + items
        if self.struct and version in self.nullable:
            return b'\xff' if value is None else b'\x01' + self._encode_item(value, version)
        return self._encode_item(value, version)

    def _encode_item(self, value, version):
        if self.struct:
            return self.struct.encode(value, version)
        if self.kind in NUMBERS:
            return NUMBERS[self.kind].pack(value)
        if self.kind == 'uuid':
            return value.bytes
        data = value.encode() if isinstance(value, str) else value
        return self._encode_length(data, version, 'int16' if self.kind == 'string' else 'int32') + (data or b'')

    def decode(self, reader, version):
        if self.is_array:
            count = self._decode_length(reader, version, 'int32')
            return None if count < 0 else [self._decode_item(reader, version) for _ in range(count)]
        if self.struct and version in self.nullable and reader.number('int8') < 0:
            return None
        return self._decode_item(reader, version)

    def _decode_item(self, reader, version):
        if self.struct:
            return self.struct.decode(reader, version)
        if self.kind in NUMBERS:
            return reader.number(self.kind)
        if self.kind == 'uuid':
            return uuid.UUID(bytes=reader.take(16))
        size = self._decode_length(reader, version, 'int16' if self.kind == 'string' else 'int32')
        if size < 0:
            return None
        return reader.take(size).decode(errors='backslashreplace') if self.kind == 'string' else reader.take(size)


class Struct:
    def __init__(self, fields, message):
        self.fields = [Field(spec, message) for spec in fields]
        self.flexible = parse_versions(message['flexibleVersions'])

    def encode(self, values, version):
        unknown = values.keys() - {field.name for field in self.fields}
        if unknown:
            raise ValueError('the schema has no field %s' % ', '.join(unknown))
        out, tagged = [], {}
        for field in self.fields:
            if version in field.versions and field.tag is None:
                out.append(field.encode(values.get(field.name, field.default), version))
            elif version in field.versions and field.name in values:
                tagged[field.tag] = field.encode(values[field.name], version)
        if version in self.flexible:
            out.append(uvarint(len(tagged)))
            out += [uvarint(tag) + uvarint(len(data)) + data for tag, data in sorted(tagged.items())]
        return b''.join(out)

    def decode(self, reader, version):
        values, tagged = {}, {}
        for field in self.fields:
            if version in field.versions and field.tag is None:
                values[field.name] = field.decode(reader, version)
            elif version in field.versions:
                values[field.name] = field.default
                tagged[field.tag] = field
        for _ in range(reader.uvarint() if version in self.flexible else 0):
            tag = reader.uvarint()
            if tag not in tagged:
                raise DecodeError('unknown tag %d' % tag)
            values[tagged[tag].name] = tagged[tag].decode(Reader(reader.take(reader.uvarint())), version)
        return values


class Api:
    def __init__(self, name, schemas):
        self.name = name
        self.key = schemas[name + 'Request']['apiKey']
        self.versions = parse_versions(schemas[name + 'Request']['validVersions'])
        self.request, self.response, self.request_header, self.response_header = (
            Struct(schemas[part]['fields'], schemas[part])
            for part in (name + 'Request', name + 'Response', 'RequestHeader', 'ResponseHeader'))

    def encode_request(self, version, correlation_id, client_id, body):
        """Returns the encoded request header and body, without the size prefix."""
        header = dict(RequestApiKey=self.key, RequestApiVersion=version, CorrelationId=correlation_id, ClientId=client_id)
        return self.request_header.encode(header, 2 if version in self.request.flexible else 1) + self.request.encode(body, version)

    def decode_response(self, version, correlation_id, frame):
        reader = Reader(frame)
        # The header of an ApiVersions response never has tagged fields (KIP-511).
        header = self.response_header.decode(reader, int(version in self.response.flexible and self.name != 'ApiVersions'))
        if header['CorrelationId'] != correlation_id:
            raise DecodeError('wrong correlation id')
        body = self.response.decode(reader, version)
        reader.expect_end()
        return body


@functools.cache
def load_apis():
    """Returns {name: Api} from Kafka's client jar, which is downloaded on first use."""
    path, = glob.glob(os.path.join(kafka_jars(), 'kafka-clients-*.jar'))
    with zipfile.ZipFile(path) as jar:
        texts = [jar.read(name).decode() for name in jar.namelist() if re.fullmatch(r'common/message/\w+\.json', name)]
    schemas = {spec['name']: spec for spec in (json.loads(re.sub(r'(?m)^\s*//.*', '', text)) for text in texts)}
    names = [name.removesuffix('Request') for name, spec in schemas.items()
             if spec['type'] == 'request' and spec['validVersions'] != 'none']
    return {name: Api(name, schemas) for name in names}


def convert_field(field, message):
    """Returns a field of a .msg file in the form of Kafka's JSON schemas."""
    spec = dict(name=field.kafka, type='[]' * field.array + field.type, versions='%d-%d' % field.range,
                nullableVersions='%d-%d' % field.null, default=(field.default or '').strip('"'))
    if field.tag >= 0:
        spec['tag'] = field.tag
    if field.flexible:
        spec['flexibleVersions'] = '%d-%d' % field.flexible
    if field.is_struct():
        spec['fields'] = [convert_field(member, message) for member in message.structs[field.type]]
    return spec


@functools.cache
def own_messages():
    return {message.kafka: message for path in (ROOT / 'common/wire/schema').glob('*.msg') for message in schema.parse(path)}


@functools.cache
def find_api(name):
    """Returns the Api with a name such as 'CreateTopics'."""
    schemas = dict(HEADERS)
    for part in name + 'Request', name + 'Response':
        message = own_messages()[part]
        schemas[part] = dict(apiKey=message.key, validVersions='%d-%d' % message.range, flexibleVersions='%d-%d' % message.flexible,
                             fields=[convert_field(field, message) for field in message.fields])
    return Api(name, schemas)
