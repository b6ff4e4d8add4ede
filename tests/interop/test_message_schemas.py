"""Compares Barnabas's message schemas with Apache Kafka's, field by field.

Kafka's schemas are common/message/*.json, common/metadata/*.json and message/Remote*.json in its jars.
"""
import glob
import json
import re
import zipfile
from pathlib import Path

import pytest

from common.wire import schema
from tests.support.downloads import kafka_jars
from tests.support.programs import ROOT

pytestmark = pytest.mark.interop

# Used to strip // comments from Kafka's JSON. It also matches strings, which may contain slashes.
STRING_OR_COMMENT = re.compile(r'"(?:[^"\\]|\\.)*"|//[^\n]*')


def read_json(text):
    return json.loads(STRING_OR_COMMENT.sub(
        lambda match: '' if match.group().startswith('//') else match.group(), text))


def sources():
    """Yields (location, text) for each schema in Kafka's jars."""
    for path in sorted(Path(kafka_jars()).glob('kafka-*.jar')):
        if path.name.startswith('kafka-streams'):
            continue  # Its schemas describe only client data, and are not strict JSON.
        with zipfile.ZipFile(path) as jar:
            for name in sorted(jar.namelist()):
                if re.fullmatch(r'(common/(message|metadata)/|message/Remote)\w+\.json', name):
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
    return {schema.NONE: 'none'}.get(span, '%d-%s' % (
        span[0], '' if span[1] == schema.LAST else span[1]))


def canonical_default(value, kind):
    """Returns a field's default value in a canonical form."""
    if value is None or value == '':
        return {'bool': 'false'}.get(kind, '0' if kind in schema.PRIMITIVES else '')
    text = str(value).lower()
    if kind in ('string', 'bytes', 'records', 'uuid', 'bool') or text == 'null':
        return text
    return str(float(text) if kind == 'float64' else int(text, 0))


class Compare:
    def __init__(self):
        self.differences = []
        self.fields = 0

    def check(self, where, label, ours, theirs):
        if ours != theirs:
            self.differences.append("%s: %s is %s here, %s in Kafka" % (where, label, ours, theirs))

    def message(self, ours, theirs):
        where = ours.name
        kind = theirs['type']
        self.check(where, 'the kind', ours.kind.removeprefix('remote-'), kind)
        self.check(where, 'the key', ours.key, theirs.get('apiKey', -1))
        self.check(where, 'the versions', format_range(ours.range), format_range(versions(theirs['validVersions'])))
        self.check(where, 'flexible', format_range(ours.flexible),
                   format_range(versions(theirs.get('flexibleVersions'))))
        self.check(where, 'unstable', ours.unstable, theirs.get('latestVersionUnstable', False))
        common = {s['name']: s['fields'] for s in theirs.get('commonStructs', [])}
        self.struct(where, ours, ours.fields, theirs['fields'], common)

    def struct(self, where, message, ours, theirs, common):
        ours = [f for f in ours if f.tag < schema.FIRST_PRIVATE_TAG]
        self.check(where, 'the order of fields', [f.kafka for f in ours],
                   [field_name(f) for f in theirs])
        by_name = {field_name(f): f for f in theirs}
        for field in ours:
            if field.kafka in by_name:
                self.field('%s.%s' % (where, field.name), message, field, by_name[field.kafka],
                           common)

    def field(self, where, message, ours, theirs, common):
        self.fields += 1
        array = theirs['type'].startswith('[]')
        kind = theirs['type'][2:] if array else theirs['type']
        self.check(where, 'the array flag', ours.array, array)
        self.check(where, 'the versions', format_range(ours.range),
                   format_range(versions(theirs.get('versions') or theirs['taggedVersions'])))
        self.check(where, 'null', format_range(ours.null), format_range(versions(theirs.get('nullableVersions'))))
        self.check(where, 'the tag', ours.tag, theirs.get('tag', -1))
        self.check(where, 'the range of the tag', format_range(ours.tag_range),
                   format_range(versions(theirs.get('taggedVersions'))))
        self.check(where, 'ignorable', ours.ignorable, theirs.get('ignorable', False))
        self.check(where, 'the default',
                   canonical_default(ours.default, '' if ours.array else ours.type),
                   canonical_default(theirs.get('default'), '' if array else kind))
        own = theirs.get('flexibleVersions')
        self.check(where, 'flexibleVersions', ours.flexible and format_range(ours.flexible),
                   own and format_range(versions(own)))
        if not ours.is_struct() or kind in schema.PRIMITIVES:
            self.check(where, 'the type', ours.type, kind)
            return
        below = theirs.get('fields') or common.get(kind)
        if below is None:
            self.differences.append('%s: Kafka does not define %s' % (where, kind))
            return
        self.struct(where, message, message.structs[ours.type], below, common)


def test_every_field():
    theirs = {}
    for where, text in sources():
        found = read_json(text)
        assert theirs.setdefault(found['name'], found) == found, '%s: %s has conflicting definitions' % (where, found['name'])
    compare = Compare()
    ours = [m for path in sorted(glob.glob(str(ROOT / 'common/wire/schema/*.msg')))
            for m in schema.parse(path) if m.key < schema.FIRST_PRIVATE_KEY]
    for message in ours:
        if message.kafka in theirs:
            compare.message(message, theirs[message.kafka])
        else:
            compare.differences.append('%s: Kafka has no %s in the given files' % (
                message.name, message.kafka))
    assert not compare.differences, '\n'.join(compare.differences)
    assert compare.fields > 0
