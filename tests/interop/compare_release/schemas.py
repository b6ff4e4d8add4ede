"""Reads Barnabas's message schemas, and the JSON schemas in Kafka's jars, into {('schema', 'Message.Field'): {aspect: value}}."""
import json
import re
import zipfile
from pathlib import Path

from common.wire import schema
from tests.support.programs import ROOT

# Used to strip // comments from Kafka's JSON. It also matches strings, which may contain slashes.
STRING_OR_COMMENT = re.compile(r'"(?:[^"\\]|\\.)*"|//[^\n]*')


def read_json(text):
    return json.loads(STRING_OR_COMMENT.sub(
        lambda match: '' if match.group().startswith('//') else match.group(), text))


def sources(jars):
    """Yields (location, text) for each schema in Kafka's jars."""
    for path in sorted(Path(jars).glob('kafka-*.jar')):
        if path.name.startswith('kafka-streams'):
            continue  # Its schemas describe only client data, and are not strict JSON.
        with zipfile.ZipFile(path) as jar:
            for name in sorted(jar.namelist()):
                if re.fullmatch(r'(common/)?(message|metadata)/\w+\.json', name):
                    yield '%s:%s' % (path, name), jar.read(name).decode('utf-8')


def versions(text):
    """Parses a Kafka version range ('3+', '3-5', '3' or 'none') into (first, last)."""
    if text is None or text == 'none':
        return schema.NONE
    return schema.versions(text.replace('+', '-'))


def field_name(field):
    """Capitalizes the field name, because a few of Kafka's names start in lower case."""
    return field['name'][:1].upper() + field['name'][1:]


def format_range(span):
    return {schema.NONE: None}.get(span, '%d-%s' % (
        span[0], '' if span[1] == schema.LAST else span[1]))


def canonical_default(value, kind):
    """Returns a field's default value in a canonical form, which is None for 0, false and empty."""
    text = str(value).lower()
    if value is None or text == '' or (kind != 'string' and text in ('0', 'false')):
        return None
    if kind in ('string', 'bytes', 'records', 'uuid', 'bool') or text == 'null':
        return text
    return str(float(text) if kind == 'float64' else int(text, 0))


def kafka_fields(path, fields, common):
    for field in fields:
        where, array, kind = path + '.' + field_name(field), field['type'].startswith('[]'), field['type'].removeprefix('[]')
        below = [] if kind in schema.PRIMITIVES else field.get('fields') or common[kind]
        yield ('schema', where), {
            'type': '[]' * array + ('struct' if below else kind),
            'versions': format_range(versions(field.get('versions') or field['taggedVersions'])),
            'null': format_range(versions(field.get('nullableVersions'))),
            'tag': int(field['tag']) if 'tag' in field else None,
            'tagged': format_range(versions(field.get('taggedVersions'))),
            'ignorable': field.get('ignorable') in (True, 'true') or None,
            'default': canonical_default(field.get('default'), '' if array else kind),
            'flexible': versions(field['flexibleVersions']) if 'flexibleVersions' in field else None,
            'fields': ' '.join(map(field_name, below))}
        yield from kafka_fields(where, below, common)


def kafka_table(jars):
    messages, table = {}, {}
    for where, text in sources(jars):
        message = read_json(text)
        name = message['name']
        if messages.setdefault(name, message) != message:
            raise RuntimeError('%s: %s has conflicting definitions' % (where, name))
        if message['validVersions'] != 'none':  # Kafka keeps the files of the APIs that it has removed.
            table['schema', name] = {
                'kind': message['type'], 'key': message.get('apiKey', -1), 'versions': format_range(versions(message['validVersions'])),
                'flexible': format_range(versions(message.get('flexibleVersions'))), 'fields': ' '.join(map(field_name, message['fields']))}
            table.update(kafka_fields(name, message['fields'], {s['name']: s['fields'] for s in message.get('commonStructs', [])}))
    return table


def public(fields):
    return [field for field in fields if field.tag < schema.FIRST_PRIVATE_TAG]


def own_fields(path, fields, structs):
    for field in public(fields):
        where, below = path + '.' + field.kafka, structs.get(field.type, [])
        yield ('schema', where), {
            'type': '[]' * field.array + ('struct' if below else field.type),
            'versions': format_range(field.range),
            'null': format_range(field.null),
            'tag': field.tag if field.tag >= 0 else None,
            'tagged': format_range(field.tag_range),
            'ignorable': field.ignorable or None,
            'default': canonical_default(field.default, '' if field.array else field.type),
            'flexible': field.flexible,
            'fields': ' '.join(member.kafka for member in public(below))}
        yield from own_fields(where, below, structs)


def own_table():
    table = {}
    for path in (ROOT / 'common/wire/schema').glob('*.msg'):
        for message in schema.parse(path):
            if message.key < schema.FIRST_PRIVATE_KEY:
                table['schema', message.kafka] = {
                    'kind': message.kind.removeprefix('remote-'), 'key': message.key, 'versions': format_range(message.range),
                    'flexible': format_range(message.flexible), 'fields': ' '.join(field.kafka for field in public(message.fields))}
                table.update(own_fields(message.kafka, message.fields, message.structs))
    return table
