"""Tests `topic copy` and producing from JSON."""
import json
import os
import re
import shlex
import struct
import time

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support import kafka_client
from tests.support.cluster import Cluster, read, wait_for
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat', 'protoc')]
SOFTWARE = THIS_BUILD


class Copy(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(3, 'transaction.state.log.num.partitions=1', software=SOFTWARE).start()
        cls.addClassCleanup(cls.servers.close)

    def destination(self, *args, suffix='.out', **options):
        source = self.topic
        self.to = self.topic = source + suffix
        self.create(*args, **options)
        self.topic = source

    def copy(self, *args, **options):
        return self.barnabas('topic', 'copy', self.topic, self.to, *args, **options)

    def read(self, topic, form='%s'):
        return self.servers.kcat('-C', '-t', topic, '-e', '-Z', '-X', 'fetch.wait.max.ms=10', '-f', form + '\n').splitlines()

    def append(self, batch):
        with kafka_client.Conn(self.leader().address) as conn:
            wait_for('the append', lambda: conn.produce(self.topic, {0: batch})[0][0] == 0)

    def follow_advice(self, text, *args, **options):
        return self.barnabas(*shlex.split(text.splitlines()[-1])[1:], *args, **options)

    def fill(self, count):
        self.produce('--key-separator', ':', data=b''.join(b'k%d:%d\n' % (i % 50, i) for i in range(count)))

    def assert_same_order_for_each_key(self):
        source, copied = (sorted(self.read(topic, '%k %s'), key=lambda line: line.split()[0]) for topic in (self.topic, self.to))
        self.assertEqual(copied, source)

    def test_bytes_are_kept(self):
        self.create(2)
        self.servers.kcat('-P', '-t', self.topic, '-p', '1', '-K', ':', '-Z', '-H', 'a=1', '-H', 'a=', '-H', 'a', data=b'tombstone:\n:no key\n')
        self.append(batch_of([b'', b'\0\xff', '\u00eb\U0001f600\r'.encode()], keys=[b'\xfe', b'', b'0x00'], headers={b'': b'\x80'},
                             timestamp_ms=int(time.time() * 1000) - 60000))
        self.append(batch_of([b'x' * 1100000], is_gzip=True))  # It fits only when compressed.
        form = '%p %o %T %K %k %S %s %h'
        expected = sorted(self.read(self.topic, form))
        self.destination(2)
        self.assertRegex(self.copy('--dry-run'), 'would copy 6 records')
        self.assertIn('Copied 6 records', self.copy('--keep-partitions'))
        self.assertTrue(sorted(self.read(self.to, form)) == expected)
        for verb in 'consume', 'tail':
            self.destination(2, suffix=verb)
            data = self.barnabas('topic', verb, self.topic, '--format', 'json').encode()
            self.barnabas('topic', 'produce', self.to, '--keep-partitions', data=data)
            self.assertTrue(sorted(self.read(self.to, form)) == expected)

    def write_keys(self, topic, partitioner='consistent_random'):
        """The expected partitions are those that librdkafka 2.0.2 chooses."""
        self.servers.kcat('-P', '-t', topic, '-K', ':', '-X', 'partitioner=' + partitioner, data=b''.join(b'%d-user:v\n' % i for i in range(100)))

    def assert_no_key_is_split(self, records):
        places = self.read(self.to, '%k %p')
        self.assertEqual((len(places), len(set(places))), (records, 100))

    def test_empty_destination_follows_the_source(self):
        self.create(6)
        self.write_keys(self.topic)
        for count, partitioner in (6, 'keep'), (5, 'crc32'):
            self.destination(count, suffix=partitioner, configs=[('cleanup.policy', 'compact')])
            result = json.loads(self.copy('--limit', '1', '--format', 'json'))
            self.assertEqual(result['partitioner'], partitioner)
            self.copy('--continue', result['state_file'], '--partitioner', 'murmur2', status=1)
            self.copy('--continue', result['state_file'])
            self.write_keys(self.to)
            self.assert_no_key_is_split(200)

    def test_keys_of_the_destination_decide(self):
        self.create(5)
        self.destination(5)
        self.write_keys(self.topic)
        self.write_keys(self.to, 'fnv1a')
        self.copy('--dry-run')
        self.assertIn('fnv1a fits 100 of 100 recent keys of ' + self.to, self.stderr)
        self.copy()
        self.barnabas('topic', 'produce', self.to, '--key-separator', ':', *('%d-user:v' % i for i in range(10)))
        shown = self.screens(*(step for i in range(3) for step in (':produce %s key=%d-user v' % (self.to, i), 'y')))
        self.assertIn('fnv1a hash', shown[0])
        self.assert_no_key_is_split(213)
        self.assertEqual(self.barnabas('change', 'list').count('Produce records'), 5)
        self.copy('--partitioner', 'md5', status=2)
        self.copy('--partitioner', 'murmur2')
        self.copy(status=1)
        self.assertRegex(self.stderr, 'nothing was copied: .*several partitioners.*--partitioner')
        self.barnabas('topic', 'produce', self.to, '--key', 'k', 'v', status=1)
        self.assertRegex(self.stderr, 'the producers use several .*--partitioner')
        self.assertIn('Produced 1', self.barnabas('topic', 'produce', self.to, '--key', 'k', 'v', '--partitioner', 'crc32'))

    def test_one_test_record_does_not_decide(self):
        self.create(6)
        self.destination(6)
        self.write_keys(self.topic)
        self.barnabas('topic', 'produce', self.to + '-0', '--key', 'hand', 'v')  # By chance, fnv1a-masked agrees.
        self.copy(status=1)
        self.assertRegex(self.stderr, 'fits 1 of 1 .*crc32 fits 100 of 100')
        self.barnabas('topic', 'produce', self.to, '--key', 'k', 'v')
        self.assertIn('is a guess', self.stderr)

    def test_only_keys_need_a_partitioner(self):
        self.create()
        self.destination(5)
        self.write_keys(self.to)
        self.write_keys(self.to, 'fnv1a')
        self.produce('v')
        self.produce('--key', 'older than the sample', 'v')
        self.servers.kcat('-P', '-t', self.topic, data=b'v\n' * 100)
        self.copy('--from', '2')
        self.assertIsNone(json.loads(self.copy('--format', 'json', status=1))['state_file'])
        result = json.loads(self.copy('--format', 'json', '--rate', '10', status=1))  # The first chunk has one record.
        self.assertIn('a record has a key', result['error'])
        self.copy('--continue', result['state_file'], status=1)
        self.copy('--continue', result['state_file'], '--partitioner', 'fnv1a-masked')
        self.assertEqual(len(self.read(self.to)), 402)

    def test_invalid_json_produces_nothing(self):
        self.create()
        for line, reason in (('{"value": "cut', 'one JSON object'), ('{"key": "k"}', '"value"'), ('{"value": {}}', 'a string'),
                             ('{"value": "", "kye": ""}', 'unknown field'), ('{"value_hex": "0g"}', 'hexadecimal'),
                             ('{"value": "", "headers": [{"value": ""}]}', 'header 1'), ('{"value": "", "timestamp_ms": "1"}', 'integers'),
                             ('{"value": "", "transaction": "aborted"}', '--committed'), ('{"value": "%s"}' % ('x' * 1100000), 'max.message.bytes')):
            self.produce('--input-format', 'json', data=b'{"value": "%s"}\n' % (b'x' * 50000) * 2 + line.encode(), status=1)
            self.assertRegex(self.stderr, 'line 3: .*' + reason)
        self.assertEqual(self.values(), [])

    def test_decoded_json_needs_its_schema(self):
        self.create()
        self.append(batch_of([b'\x08\5']))
        with open(self.home + '/a.proto', 'w') as file:
            file.write('syntax = "proto3"; message A { int32 n = 1; }')
        consume = 'topic', 'consume', self.topic, '--format', 'json', '--proto-file', 'a.proto', '--value-message', 'A'
        self.produce('--input-format', 'json', data=self.barnabas(*consume).encode(), status=1)
        self.assertRegex(self.stderr, 'line 1: .*--no-decode')
        data = self.barnabas(*consume, '--no-decode').encode()
        array = self.barnabas('topic', 'tail', self.topic, '--format', 'json').encode()
        for detected in data.rstrip(), array, b'[\n', b'[\n1':
            self.produce(data=detected)
        self.produce('--input-format', 'lines', data=data)
        self.assertEqual(self.read(self.topic), [b'\x08\5'] * 3 + [b'[', b'[', b'1', data.rstrip()])
        self.produce(*consume[5:], data=self.barnabas(*consume, '--to', '0').encode())
        self.assertEqual(self.read(self.topic)[7:], [b'\x08\5'])

    def test_interrupt_and_resume(self):
        self.create(3)
        self.destination(7)
        self.fill(1000)
        copy = self.start('copy', self.to, '--rate', '1')
        wait_for('the first record', lambda: self.read(self.to))
        copy.terminate()
        report = copy.communicate()[1]
        self.assertEqual(copy.returncode, 1, report)
        self.assertIn('INCOMPLETE: copied %d record' % len(self.read(self.to)), report)
        self.produce('-k', 'late', 'late')
        self.follow_advice(report, '--key', 'k1', status=1)
        self.assertIn('other topics, partitions or conditions', self.stderr)
        self.assertIn('Copied 7 records', self.follow_advice(report, '--rate', '1MB', '--limit', '7'))
        self.follow_advice(report, '--rate', '1MB')
        self.follow_advice(report, status=1)
        self.copy('--jq', '.key', status=1)
        self.copy('--jq', 'select(.key == "late")')
        self.assert_same_order_for_each_key()
        audit = [json.loads(line)['result'] for line in read(self.home + '/barnabas/audit.jsonl').splitlines()]
        self.assertEqual(audit[2:4], [None, 'partial'])
        # The reference is librdkafka's Java-compatible partitioner.
        self.servers.kcat('-P', '-t', self.to, '-K', ':', '-X', 'partitioner=murmur2', data=b''.join(b'k%d:v\n' % i for i in range(50)))
        self.assertEqual(len(set(self.read(self.to, '%k %p'))), 51)

    def test_one_partition_fails(self):
        self.create()
        self.destination(4, configs=[('max.message.bytes', '1000')])
        self.append(batch_of([os.urandom(2000).hex().encode()], keys=[b'k1'], is_gzip=True))
        self.fill(100)
        folder = self.home + '/barnabas/copies/'
        os.makedirs(folder)
        abandoned = ['%010d.json' % i for i in range(1001)]
        for name in abandoned:
            open(folder + name, 'w').close()
        result = json.loads(self.copy('--format', 'json', status=1))
        self.assertEqual(sorted(os.listdir(folder)), abandoned[2:] + [os.path.basename(result['state_file'])])
        self.assertIn('max.message.bytes', result['error'])
        self.assertEqual(result['copied'], len(self.read(self.to)))
        self.assertGreater(result['copied'], 0)
        self.barnabas('topic', 'alter', self.to, 'max.message.bytes=100000')
        wait_for('the new limit', lambda: self.start('copy', self.to, '--continue', result['state_file']).wait() == 0)
        self.assert_same_order_for_each_key()

    def test_with_leader_crash(self):
        self.create(3, 3)
        self.destination(6, 3)
        self.fill(4000)
        copy = self.start('copy', self.to, '--rate', '2000')
        wait_for('the first record', lambda: self.read(self.to))
        leader = self.leader()
        leader.kill9()
        report = copy.communicate()[1]
        leader.start()
        self.assertEqual(copy.returncode, 0, report)
        self.assert_same_order_for_each_key()

    def test_timestamps(self):
        self.create(configs=[('retention.ms', '-1')])
        self.append(batch_of([b'old'], timestamp_ms=1000))
        for name, value, status, text in (('retention.ms', '3600000', 1, 'would expire at once'), ('cleanup.policy', 'compact', 1, 'without a key'),
                                          ('message.timestamp.type', 'LogAppendTime', 0, 'overwrites'),
                                          ('message.timestamp.before.max.ms', '3600000', 1, 'use --new-timestamps')):
            self.destination(configs=[(name, value)], suffix=name)
            for args in ['--dry-run'], []:
                self.copy(*args, status=status)
                self.assertIn(text, self.stderr)
        self.copy('--new-timestamps')
        self.assertNotIn('warning', self.stderr)
        self.assertEqual(self.read(self.to), [b'old'])

    def call_coordinator(self, key, body, error_at):
        """Sends version 0 of a request for the test's transactional id to each broker, until one accepts it."""
        def attempt():
            for broker in self.servers.brokers:
                with kafka_client.Conn(broker.address) as conn:
                    conn.find_coordinator(self.topic, 1)
                    data = conn.request(key, 0, kafka_client.text(self.topic) + body).data
                    if data[error_at:][:2] == b'\0\0':
                        return data
        return wait_for('the coordinator', attempt)

    def test_transactions(self):
        self.create()
        self.destination()
        name = kafka_client.text(self.topic)
        for value in b'aborted', b'open':
            producer = self.call_coordinator(22, struct.pack('>i', 600000), -12)[-10:]  # InitProducerId aborts the previous transaction.
            self.call_coordinator(24, producer + struct.pack('>i', 1) + name + struct.pack('>ii', 1, 0), -2)
            batch = batch_of([value], transactional_producer=struct.unpack('>qh', producer))
            with kafka_client.Conn(self.leader().address) as conn:
                wait_for('the append', lambda: conn.produce(self.topic, {0: batch}, TransactionalId=self.topic)[0][0] == 0)
            self.produce('plain')
        copy = self.start('copy', self.to)
        self.assertEqual(wait_for('the first record', lambda: self.read(self.to)), [b'plain'])
        self.call_coordinator(26, producer + b'\1', -2)
        self.assertIn('omitted: 1', copy.communicate()[1])
        self.assertEqual((copy.returncode, self.read(self.to)), (0, [b'plain', b'open', b'plain']))

    def test_contexts(self):
        self.create()
        self.produce('a')
        self.to = self.topic
        self.copy(status=1)
        self.assertIn('into itself', self.stderr)
        other = Cluster(1, software=SOFTWARE).start()
        self.addCleanup(other.close)
        self.barnabas('-b', other.bootstrap, 'topic', 'create', self.topic)
        self.configure('read.only = true\n[other]\nbootstrap.servers = %s\nprotected = true' % other.bootstrap)
        for args, text in (('--confirm ' + self.topic, 'read-only'), ('--to-context other', '--confirm other'),
                           ('--to-context other --confirm other --read-only', 'read-only')):
            self.copy(*args.split(), status=1)
            self.assertIn(text, self.stderr)
        self.copy('--to-context', 'unknown', status=2)
        self.copy('--to-context', 'other', '--confirm', 'other')
        self.assertEqual((self.values(), self.values('-c', 'other')), (['a'], ['a']))

    def test_screen_gives_the_command(self):
        self.create()
        self.destination()
        self.produce('timed out', 'invalid', 'timed out again')
        shown = self.screens(':messages ' + self.topic, '/"timed out" from=1h', 'a c o p y Enter %s Enter' % ' '.join(self.to))
        self.assertIn('a menu', shown[0])
        command = re.search("barnabas -b .*'timed out'", ' '.join(shown[2].split()))[0]
        self.assertIn('would copy 2 records', self.follow_advice(command))
        self.follow_advice(command.replace('--dry-run', ''))
        self.assertEqual(self.read(self.to), [b'timed out', b'timed out again'])


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
