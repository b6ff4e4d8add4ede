"""Tests requests whose strings contain zero bytes, malformed UTF-8 and control characters.

The results that the Protocol class expects were observed on Apache Kafka 4.4.0. To check them again, set
BROKER_ADDRESS to an empty single-node cluster and run that class.
"""
import os
import struct
import time
import unittest

from tests.support.cluster import Broker
from tests.support.kafka_client import Conn, Reader

LIST_OFFSETS, METADATA, OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR, JOIN_GROUP, HEARTBEAT = 2, 3, 8, 9, 10, 11, 12
SYNC_GROUP, DESCRIBE_GROUPS, DELETE_TOPICS, DELETE_RECORDS, DESCRIBE_CONFIGS = 14, 15, 20, 21, 32
CREATE_PARTITIONS, DELETE_GROUPS, INCREMENTAL_ALTER_CONFIGS = 37, 42, 44
UNKNOWN_TOPIC, METADATA_TOO_LARGE, INVALID_TOPIC, INCONSISTENT_PROTOCOL, INVALID_CONFIG = 3, 12, 17, 23, 40
GROUP_NOT_FOUND, FENCED_INSTANCE = 69, 82
COORDINATOR_NOT_READY = 14, 15, 16
TOPIC_RESOURCE = 2
FFFD = '\ufffd'


def pack(layout, *values):
    return struct.pack('>' + layout, *values)


def string(value):
    data = value.encode() if isinstance(value, str) else value
    return pack('h', len(data)) + data


def array(*items):
    return pack('i', len(items)) + b''.join(items)


def partition_zero(topic, fields=b''):
    return array(string(topic) + array(pack('i', 0) + fields))


def skip(response, layout):
    """Skips one field of `response` per character of `layout`: 's' for a string, or else a struct format code."""
    for field in layout:
        if field == 's':
            response.text()
        else:
            response.take(field)
    return response


class Fixture(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker, cls.address = None, os.environ.get('BROKER_ADDRESS')
        if cls.address is None:
            cls.broker = Broker('offsets.topic.num.partitions=7', 'group.initial.rebalance.delay.ms=0').start()
            cls.addClassCleanup(cls.broker.close)
            cls.address = cls.broker.address
        with Conn(cls.address) as conn:
            assert conn.create_topic('t', 1, 1) == 0

    def restart(self):
        if self.broker is not None:
            self.assertEqual(self.broker.stop(), 0, self.broker.log())
            self.broker.start()

    def call(self, key, version, body, client_id='tests'):
        frame = pack('hhi', key, version, 1) + string(client_id) + body
        with Conn(self.address) as conn:
            conn.sock.sendall(pack('i', len(frame)) + frame)
            return Reader(conn.receive(Reader(conn.receive(4)).take('i'))[4:])

    def wait_until(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)

    def heartbeat(self, group, member='none', instance='none'):
        return self.call(HEARTBEAT, 3, string(group) + pack('i', 1) + string(member) + string(instance)).take('ih')[1]

    def wait_for_coordinator(self, group):
        self.wait_until(lambda: self.call(FIND_COORDINATOR, 0, string(group)).take('h') == 0)
        self.wait_until(lambda: self.call(OFFSET_FETCH, 2, string(group) + array()).take('ih')[1] not in COORDINATOR_NOT_READY)

    def commit(self, group, offset, metadata='', topic='t'):
        self.wait_for_coordinator(group)
        body = string(group) + pack('ihq', -1, 0, -1) + partition_zero(topic, pack('q', offset) + string(metadata))
        return skip(self.call(OFFSET_COMMIT, 2, body), 'isii').take('h')

    def fetch(self, group, topic='t'):
        self.wait_for_coordinator(group)
        response = skip(self.call(OFFSET_FETCH, 1, string(group) + partition_zero(topic)), 'isii')
        return response.take('q'), response.text()

    def join(self, group, instance, protocol_type, protocol, client_id='tests'):
        """Sends JoinGroup and returns (error code, member id)."""
        self.wait_for_coordinator(group)
        body = string(group) + pack('iih', 300000, 1000, 0) + string(instance) + string(protocol_type)
        response = self.call(JOIN_GROUP, 5, body + array(string(protocol) + pack('i', 0)), client_id)
        return response.take('ih')[1], skip(response, 'iss').text()

    def set_config(self, topic, name, value):
        resource = pack('b', TOPIC_RESOURCE) + string(topic) + array(string(name) + b'\0' + string(value))
        response = skip(self.call(INCREMENTAL_ALTER_CONFIGS, 0, array(resource) + b'\0'), 'ii')
        error = response.take('h')
        response.text()  # Decoding the error message raises an exception if it is not valid UTF-8.
        return error

    def describe_config(self, topic, name):
        """Sends DescribeConfigs for one topic config. Returns (error code, value); the value is None if it is
        missing.
        """
        resource = pack('b', TOPIC_RESOURCE) + string(topic) + array(string(name))
        response = skip(self.call(DESCRIBE_CONFIGS, 1, array(resource) + b'\0'), 'ii')
        return response.take('h'), skip(response, 's').text() if skip(response, 'sbs').take('i') else None


class Protocol(Fixture):
    def test_group_ids_and_offset_metadata_keep_zero_bytes(self):
        groups = ['g', 'g\0', 'g\0a', 'g\0b', '\0', '\0' * 32767]
        for offset, group in enumerate(groups):
            self.assertEqual(self.commit(group, offset, 'a\0b'), 0)
        self.wait_for_coordinator('g\0c')
        self.assertEqual(skip(self.call(DELETE_GROUPS, 0, array(string('g\0c'))), 'iis').take('h'), GROUP_NOT_FOUND)
        expected = [(offset, 'a\0b') for offset in range(len(groups))]
        self.assertEqual([self.fetch(group) for group in groups], expected)
        self.restart()
        self.assertEqual([self.fetch(group) for group in groups], expected)

    def test_malformed_sequences_are_replaced(self):
        cases = {'ff': 1, '80': 1, 'c080': 2, 'c3': 1, 'e282': 1, 'e08080': 3, 'eda0': 1, 'eda080': 1, 'eda0bdedb880': 2,
                 'f09f98': 1, 'f0808080': 4, 'f4908080': 4, 'f5808080': 4}
        for data, count in cases.items():
            for suffix in '', 'z':
                self.assertEqual(self.commit(b'bad\xfc', 1, bytes.fromhex(data) + suffix.encode()), 0)
                self.assertEqual(self.fetch('bad' + FFFD), (1, FFFD * count + suffix), data)

    def test_metadata_limit_counts_utf16_units(self):
        for character, limit in ('a', 4096), ('\0', 4096), ('\u20ac', 4096), ('\U0001f600', 2048):
            self.assertEqual(self.commit('limit', 1, character * limit), 0)
            self.assertEqual(self.commit('limit', 2, character * limit + 'a'), METADATA_TOO_LARGE)
            self.assertEqual(self.fetch('limit'), (1, character * limit))

    def test_coordinator_partition(self):
        """Checks which __consumer_offsets partition each group id maps to, assuming
        offsets.topic.num.partitions=7.
        """
        def end_offsets():
            body = pack('i', -1) + array(string('__consumer_offsets') + array(*(pack('iq', n, -1) for n in range(7))))
            response = skip(self.call(LIST_OFFSETS, 1, body), 'is')
            return [row[3] for row in sorted(response.array(lambda: response.take('ihqq')))]

        partitions = []
        for group in 'h', 'h\0y', b'h\xfcx', b'h\xc0\x80x', 'h\U0001f600':
            self.wait_for_coordinator(group)
            self.wait_until(lambda: min(end_offsets()) >= 0)
            before = end_offsets()
            self.assertEqual(self.commit(group, 1), 0)
            partitions += [n for n, end in enumerate(end_offsets()) if end != before[n]]
        self.assertEqual(partitions, [6, 0, 3, 4, 0])

    def test_member_strings_keep_zero_bytes(self):
        error, member = self.join('members', 'i\0a', 'type\0a', 'name\0a', b'client\0\xff')
        self.assertEqual((error, member[:4]), (0, 'i\0a-'))
        body = string('members') + pack('i', 1) + string(member) + string('i\0a') + array(string(member) + pack('i', 0))
        self.assertEqual(self.call(SYNC_GROUP, 3, body).take('ih')[1], 0)
        self.restart()
        self.assertEqual(self.join('members', 'j', 'type\0b', 'name\0a')[0], INCONSISTENT_PROTOCOL)
        self.assertEqual(self.join('members', 'j', 'type\0a', 'name\0b')[0], INCONSISTENT_PROTOCOL)
        self.assertEqual(self.heartbeat('members', member, 'i\0a'), 0)
        self.assertEqual(self.heartbeat('members', member + '\0', 'i\0a'), FENCED_INSTANCE)
        response = skip(self.call(DESCRIBE_GROUPS, 4, array(string('members')) + b'\0'), 'iihs')
        self.assertEqual([response.text() for _ in range(3)], ['Stable', 'type\0a', 'name\0a'])
        self.assertEqual(response.array(lambda: [response.text() for _ in range(3)]), [[member, 'i\0a', 'client\0' + FFFD]])

    def test_member_id_from_a_long_instance_id(self):
        instance = '\u20ac' * 400
        error, member = self.join('long', instance, 'type', 'name')
        self.assertEqual((error, self.heartbeat('long', member, instance)), (0, 0))

    def test_topic_name_does_not_match_its_prefix(self):
        name = 't\0x'
        self.assertEqual(self.commit('prefix', 5), 0)
        self.assertEqual(self.commit('prefix', 6, topic=name), UNKNOWN_TOPIC)
        self.assertEqual(self.fetch('prefix', name), (-1, ''))
        self.assertEqual(self.fetch('prefix', '\0' * 32767), (-1, ''))
        for key, version, body, before_error, expected in (
                (METADATA, 0, array(string(name)), 'iisii', INVALID_TOPIC),
                (LIST_OFFSETS, 1, pack('i', -1) + partition_zero(name, pack('q', -1)), 'isii', UNKNOWN_TOPIC),
                (DELETE_RECORDS, 0, partition_zero(name, pack('q', -1)) + pack('i', 30000), 'iisiiq', UNKNOWN_TOPIC),
                (CREATE_PARTITIONS, 0, array(string(name) + pack('ii', 2, -1)) + pack('i?', 30000, False), 'iis', UNKNOWN_TOPIC),
                (DELETE_TOPICS, 1, array(string(name)) + pack('i', 30000), 'iis', UNKNOWN_TOPIC)):
            with self.subTest(key=key):
                self.assertEqual(skip(self.call(key, version, body), before_error).take('h'), expected)
        self.assertEqual(self.describe_config(name, 'retention.ms')[0], INVALID_TOPIC)
        self.assertEqual(self.set_config(name, 'retention.ms', '1'), INVALID_TOPIC)

    def test_config_names_and_values(self):
        self.assertEqual(self.set_config('t', 'retention.ms\0x', '1'), INVALID_CONFIG)
        self.assertEqual(self.set_config('t', 'retention.ms', '1\0x'), INVALID_CONFIG)
        self.assertEqual(self.set_config('t', '\u20ac' * 200, '1'), INVALID_CONFIG)
        self.assertEqual(self.describe_config('t', 'retention.ms\0x'), (0, None))
        self.assertEqual(self.set_config('t', 'retention.ms', '7654321\0'), 0)  # Kafka trims NUL like whitespace.
        self.restart()
        self.wait_until(lambda: self.describe_config('t', 'retention.ms')[1].startswith('7654321'))


class Operator(Fixture):
    def test_client_cannot_forge_log_lines(self):
        group = 'forged\n1\r2\x1b3\x854\u20285\u202e6\0\u00e9'
        self.assertEqual(self.commit(group, 1), 0)
        self.call(DELETE_GROUPS, 0, array(string(group)))
        self.assertIn('deleted group forged?1?2?3?4?5?6?\u00e9\n', self.broker.log())

    def test_string_too_long_after_replacement_closes_the_connection(self):
        longest = b'\xff' * 10922 + b'a'
        self.assertEqual(self.fetch('any', longest), (-1, ''))
        self.assertRaises(ConnectionError, self.fetch, 'any', longest + b'a')
        self.assertRaises(ConnectionError, self.join, 'any', 'i', 'type', 'name', longest + b'a')
        self.assertEqual(self.fetch('any'), (-1, ''))

    def test_console_distinguishes_groups(self):
        for group in 'c', 'c\0a', 'c\0b':
            self.assertEqual(self.commit(group, 0), 0)
        self.assertEqual(sorted(row['group'] for row in self.broker.console('groups')), ['c', 'c\0a', 'c\0b'])
