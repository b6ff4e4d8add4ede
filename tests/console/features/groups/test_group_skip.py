"""Tests `group skip`, and the marks on records that differ from their neighbours.

The cases include crash loops of librdkafka, transactions, compaction, tiering, ACLs and a moving coordinator.
"""
import json
import os
import re
import signal
import subprocess
import tempfile
import time
import uuid

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support.cluster import Cluster, read, wait_for
from tests.support.downloads import confluent_kafka, python_command
from tests.support.programs import ROOT
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = pytest.mark.slow
SOFTWARE = THIS_BUILD
DAY_MS = 86400000
SETTINGS = ('offsets.topic.replication.factor=1', 'offsets.topic.num.partitions=1', 'transaction.state.log.replication.factor=1',
            'transaction.state.log.min.isr=1', 'transaction.state.log.num.partitions=1', 'share.coordinator.state.topic.num.partitions=1',
            'share.coordinator.state.topic.replication.factor=1', 'share.coordinator.state.topic.min.isr=1',
            'group.initial.rebalance.delay.ms=0', 'group.min.session.timeout.ms=1000', 'log.cleaner.backoff.ms=200',
            'log.cleaner.dedupe.buffer.size=2097152')


class SkipTest(RecordsTest):
    @classmethod
    def start_cluster(cls, count, *settings):
        cls.servers = Cluster(count, *SETTINGS, *settings, software=SOFTWARE).start()
        cls.addClassCleanup(cls.servers.close)

    def setUp(self):
        super().setUp()
        self.group, self.dlq = 'g-' + self.topic, self.topic + '.dlq'

    def call(self, api, version, **fields):
        with self.servers.brokers[0].connect() as conn:
            return conn.call(api, version, **fields)

    def append(self, batch):
        with self.leader().connect() as conn:
            wait_for('the append', lambda: conn.produce(self.topic, {0: batch})[0][0] == 0)

    def fill(self, count=20, bad=(7,)):
        self.append(batch_of([b'not json' if i in bad else b'{"n":%d}' % i for i in range(count)], keys=[b'k%d' % i for i in range(count)]))

    def commit(self, offset):
        self.barnabas('group', 'reset', self.group, str(offset), self.topic + ':0')

    def stage(self, **options):
        """The group is at offset 5, and the bad record at 7."""
        self.create(**options)
        self.fill()
        self.commit(5)

    def committed(self):
        group, = json.loads(self.barnabas('group', 'describe', self.group, '--sample', '0', '--format', 'json'))
        return group['offsets'][0]['committed']

    def skip_words(self, offset, *args):
        return ['group', 'skip', self.group, self.topic + ':0', str(offset), '--confirm', self.group, *args]

    def skip(self, offset, *args, status=0):
        return self.barnabas(*self.skip_words(offset, *args), status=status) + self.stderr

    def start_skip(self, offset):
        """Returns the process once it has made its copies and waits for the group."""
        process = subprocess.Popen(self.command + self.skip_words(offset), env=self.env, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        self.assertTrue(any(' left). ' in line for line in process.stderr))
        return process

    def copies(self, topic=None):
        return [json.loads(line) for line in self.barnabas('topic', 'consume', topic or self.dlq, '--format', 'json').splitlines()]

    def copied_offsets(self, topic=None):
        return [int(record['headers'][-2]['value']) for record in self.copies(topic)]

    def join(self, api='ConsumerGroupHeartbeat'):
        """Adds a member that reads nothing. Returns its id and epoch, and a function that makes it leave."""
        identity = dict(GroupId=self.group, MemberId=str(uuid.uuid4()))
        fields = dict(SubscribedTopicNames=[self.topic], TopicPartitions=[])
        if api == 'StreamsGroupHeartbeat':
            fields = dict(Topology=dict(Epoch=0, Subtopologies=[dict(SubtopologyId='0', SourceTopics=[self.topic])]), ProcessId=str(uuid.uuid4()),
                          ActiveTasks=[], StandbyTasks=[], WarmupTasks=[])
        joined = self.call(api, 1, **identity, MemberEpoch=0, RebalanceTimeoutMs=300000, **fields)
        self.assertEqual(joined['ErrorCode'], 0, joined)
        return identity['MemberId'], joined['MemberEpoch'], lambda: self.call(api, 1, **identity, MemberEpoch=-1)


class Skip(SkipTest):
    @classmethod
    def setUpClass(cls):
        cls.start_cluster(1)

    def test_copies_then_commits(self):
        self.create()
        self.fill(6, bad=())
        self.append(batch_of([b'\0\xff', b''], headers={b'trace': b'\x80'}, timestamp_ms=int(time.time() * 1000) - 3 * DAY_MS))
        self.fill(5, bad=())
        self.commit(5)
        preview = self.skip(7, '--dry-run')
        self.assertRegex(preview, r'(?s)skips offset 7 and 2 other records.*which will be created.*every client.*offset 5 -> 8')
        self.barnabas('group', 'skip', self.group, self.topic + ':0', '7', status=1)
        self.assertIn('requires --confirm ' + self.group, self.stderr)
        self.assertNotIn(self.dlq, self.barnabas('topic', 'list'))
        self.assertIn('has the copies of 3 records.', self.skip(7))
        self.assertEqual(self.committed(), 8)
        expected = self.consume('--from', '5', '--to', '7')
        for record in expected:
            source = dict(topic=self.topic, partition='0', offset=str(record['offset']), group=self.group)
            record['headers'] += [dict(key='__dlq.errors.' + name, value=value) for name, value in source.items()]
            record['offset'] -= 5
        self.assertEqual(self.copies(), expected)
        self.assertIn('Nothing to do', self.skip(7))
        audited = [line for line in map(json.loads, read(self.home + '/barnabas/audit.jsonl').splitlines()) if line['action'] != 'reset']
        self.assertEqual([(line['phase'], line.get('result')) for line in audited],
                         [('records', None), ('records', 'done'), ('offsets', None), ('offsets', 'done')])
        self.assertIn('Not undone: the copies', self.barnabas('change', 'undo', 'last'))
        self.assertEqual(self.committed(), 5)
        self.assertIn('5 records, 3 of them from an earlier attempt', self.skip(9))
        self.assertEqual(self.copied_offsets(), [5, 6, 7, 8, 9])

    def test_undo_is_refused_after_progress(self):
        self.stage()
        change = json.loads(self.barnabas(*self.skip_words(7, '--format', 'json')))
        self.assertEqual(change['consequences'], dict(copied_records=3, other_records=2, aborted_records=0))
        self.commit(12)
        self.join()
        refusal = self.barnabas('change', 'undo', change['id'], status=1)
        self.assertIn('changed since, from 8 to 12', refusal)
        self.assertNotIn('Stop its consumers', refusal)
        self.assertEqual(self.committed(), 12)

    def test_refusals(self):
        self.stage()
        for policy in 'compact', '[compact,delete]':
            name = self.topic + str(len(policy))
            self.barnabas('topic', 'create', name, 'cleanup.policy=' + policy.strip('[]'))
            self.assertIn('is compacted', self.skip(7, '--dead-letter', name, status=1))
        for name, reason in (self.topic, 'is the source'), ('__consumer_offsets', 'internal'), ('__cluster_metadata', 'internal'), ('a b', 'INVALID_TOPIC'):
            self.assertIn(reason, self.skip(7, '--dead-letter', name, status=1))
        self.assertIn('no record at this offset', self.skip(20, status=1))
        self.skip('seven', status=2)
        self.assertEqual(self.committed(), 5)
        self.group += '-share'
        self.assertIn('does not exist', self.skip(7, status=1))
        self.barnabas('group', 'reset', '--create-share', self.group, 'earliest', self.topic)
        self.assertIn('a share group has no committed offset', self.skip(7, status=1))
        self.assertNotIn(self.dlq, self.barnabas('topic', 'list'))

    def test_wait_is_bounded(self):
        self.stage()
        *_, leave = self.join()
        failure = self.skip(7, '--timeout', '3', status=1)
        self.assertRegex(failure, r'(still has 1 member|given up its partitions), so the offset has not moved. \S+ has the copies of 3 records.\n(Stop the consumers|The group goes on)')
        self.assertNotIn('To undo', failure)
        self.assertEqual((self.committed(), self.copied_offsets()), (5, [5, 6, 7]))
        process = self.start_skip(7)
        leave()
        self.assertEqual(process.wait(), 0)
        self.assertEqual((self.committed(), self.copied_offsets()), (8, [5, 6, 7]))

    def test_offset_changes_during_the_wait(self):
        self.stage()
        member, epoch, _ = self.join()
        process = self.start_skip(7)
        self.call('OffsetCommit', 9, GroupId=self.group, MemberId=member, GenerationIdOrMemberEpoch=epoch,
                  Topics=[dict(Name=self.topic, Partitions=[dict(PartitionIndex=0, CommittedOffset=15)])])
        self.assertIn('offset has changed from 5 to 15', process.stdout.read())
        self.assertEqual((process.wait(), self.committed()), (1, 15))

    def test_topic_is_recreated_during_the_wait(self):
        self.create()
        self.fill()
        _, _, leave = self.join()
        process = self.start_skip(7)
        self.barnabas('topic', 'delete', self.topic, '--confirm', self.topic)
        self.create()
        self.fill()
        leave()
        self.assertIn('deleted or recreated, so the offset has not moved', process.stdout.read())
        self.assertEqual(process.wait(), 1)
        fetched, = self.call('OffsetFetch', 8, Groups=[dict(GroupId=self.group, Topics=None)])['Groups']
        # Barnabas lists where the group starts in the new topic, and Kafka lists nothing.
        self.assertEqual([p for t in fetched['Topics'] for p in t['Partitions'] if p['CommittedOffset'] != 0], [])

    def test_size_limit_of_the_dead_letter_topic(self):
        self.stage()
        self.barnabas('topic', 'create', self.dlq, '1', 'retention.bytes=100')
        self.assertIn('keeps only 100 B (retention.bytes)', self.skip(7, status=1))
        self.barnabas('topic', 'alter', self.dlq, 'retention.bytes=1048576')
        self.assertRegex(self.skip(7), 'keeps only 1.0 MiB in each partition')

    def test_interrupted_skip_of_a_streams_group(self):
        self.stage()
        self.barnabas('group', 'delete', self.group, '--confirm', self.group)
        *_, leave = self.join('StreamsGroupHeartbeat')
        process = self.start_skip(2)
        process.send_signal(signal.SIGINT)
        self.assertIn('has no commit for this partition', process.stdout.read())
        self.assertEqual(process.wait(), 3)
        leave()
        self.barnabas('change', 'continue', 'last', '--confirm', self.group)
        self.assertEqual((self.committed(), self.copied_offsets()), (3, [0, 1, 2]))

    def test_deleted_records(self):
        self.stage()
        self.delete_records(7)
        self.assertRegex(self.skip(6, status=1), 'has been deleted.*group reset')
        self.assertRegex(self.skip(7), r'no other record\nnot copied +2 deleted offsets')
        self.assertEqual((self.committed(), self.copied_offsets()), (8, [7]))

    def test_compaction_gaps(self):
        self.create(configs=[('cleanup.policy', 'compact'), ('min.cleanable.dirty.ratio', '0'), ('segment.ms', '1')])
        for i, keys in enumerate([[b'a', b'b', b'b', b'b', b'c'], [b'd']]):
            self.append(batch_of([b'v'] * len(keys), keys=keys, timestamp_ms=int(time.time() * 1000) - 60000 + i * 30000))
        self.commit(0)
        wait_for('compaction', lambda: len(self.consume()) == 4)
        self.assertIn('compaction has removed', self.skip(2, status=1))
        self.assertRegex(self.skip(4), r'2 other records.*\nnot copied +2 compacted offsets')
        self.assertEqual(self.copied_offsets(), [0, 3, 4])

    def test_large_records(self):
        self.create(configs=[('max.message.bytes', '4000000')])
        self.append(batch_of([os.urandom(3000000)]))
        self.append(batch_of([b'x' * 2000000], is_gzip=True))  # It fits only when compressed.
        self.commit(0)
        self.barnabas('topic', 'create', 'small')
        self.assertRegex(self.skip(1, '--dead-letter', 'small', status=1), 'the copy of offset 0 takes 2.9 MiB.*max.message.bytes=3145728')
        self.skip(0)
        self.skip(1, '--dead-letter', 'small')
        self.assertEqual([record['value_bytes'] for record in self.copies() + self.copies('small')], [3000000, 2000000])

    def test_amount_is_bounded(self):
        self.create()
        for _ in range(11):
            self.append(batch_of([b'v'] * 10000))
        self.commit(0)
        self.assertIn('at most 100,000 records', self.skip(100000, status=1))
        self.assertIn('copies of 100,000 records', self.skip(99999))
        for _ in range(7):
            self.append(batch_of([b'v' * 10000000], is_gzip=True))
        self.assertIn('or 64.0 MiB', self.skip(110006, status=1))

    def test_old_timestamps_are_replaced(self):
        self.create(configs=[('retention.ms', '-1')])
        now_ms = int(time.time() * 1000)
        for age_ms in 8 * DAY_MS, DAY_MS:
            self.append(batch_of([b'v'], timestamp_ms=now_ms - age_ms))
        self.commit(0)
        self.barnabas('topic', 'create', self.dlq, '3')
        self.assertRegex(self.skip(1), '(?s)1 copy gets the current time.*retention time is 7 days')
        old, recent = (record['timestamp_ms'] for record in self.copies())
        self.assertGreaterEqual(old, now_ms)
        self.assertEqual(recent, now_ms - DAY_MS)

    def test_shell_marks_the_record(self):
        self.stage()
        self.barnabas('topic', 'consume', self.topic + ':0', '--from', '5', '--limit', '10')
        self.assertEqual(re.findall(r'offset (\d+) differs from its neighbours: (.*)', self.stderr), [('7', 'not JSON')])

    def test_from_the_page_of_the_group(self):
        self.stage()
        *_, records, _, _, preview = self.screens(':group describe ' + self.group, 'Enter', 'j', 'j', 'Ctrl+D')
        self.assertRegex(records, r'(?s)Ctrl\+D.* 5 .* 7 [^\n]*\[not JSON\] not json')
        self.assertIn('skips offset 7 and 2 other records', preview)


class StrictDefaults(SkipTest):
    @classmethod
    def setUpClass(cls):
        cls.start_cluster(1, 'log.retention.bytes=100', 'log.message.timestamp.before.max.ms=60000', 'log.message.timestamp.type=LogAppendTime')

    def test_new_topic_does_not_inherit_them(self):
        self.create(configs=[('retention.bytes', '-1'), ('message.timestamp.type', 'CreateTime'), ('message.timestamp.before.max.ms', str(9 * DAY_MS))])
        written_ms = int(time.time() * 1000) - DAY_MS
        self.append(batch_of([b'v'], timestamp_ms=written_ms))
        self.commit(0)
        self.skip(0)
        self.assertEqual([record['timestamp_ms'] for record in self.copies()], [written_ms])
        configs, = self.call('DescribeConfigs', 1, Resources=[dict(ResourceType=2, ResourceName=self.dlq, ConfigurationKeys=['retention.bytes'])])['Results']
        self.assertEqual(configs['Configs'][0]['Value'], '-1')


class Security(SkipTest):
    @classmethod
    def setUpClass(cls):
        cls.start_cluster(1, 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'allow.everyone.if.no.acl.found=true')

    def allow(self, principal, operation, topic):
        self.barnabas('acl', 'create', principal, operation, 'topic:' + topic)

    def test_readers_and_a_refused_copy(self):
        self.stage()
        self.allow('User:ANONYMOUS', 'All', self.topic)
        self.assertIn('is true, the copies, but not the source, can be read by everyone', self.skip(7, '--dry-run'))
        self.barnabas('topic', 'create', self.dlq, '--config', 'message.timestamp.before.max.ms=0')
        for operation in 'Read', 'DescribeConfigs':
            self.allow('User:ANONYMOUS', operation, self.dlq)
        self.allow('User:eve', 'Read', self.dlq)
        self.assertRegex(self.skip(7, status=1), 'Write.*' + self.dlq)
        self.allow('User:ANONYMOUS', 'Write', self.dlq)
        self.assertIn('requires --confirm access', self.skip(7, status=1))
        failure = self.barnabas(*self.skip_words(7)[:-1], 'access', status=1) + self.stderr
        self.assertRegex(failure, r'(?s)by the ACLs User:ANONYMOUS, User:eve\n.*but not the source, can be read by User:eve\.')
        self.assertRegex(failure, 'the offset has not moved: .* acknowledged 0 of 3 copies: INVALID_TIMESTAMP')
        self.assertEqual(self.committed(), 5)


class Replicated(SkipTest):
    @classmethod
    def setUpClass(cls):
        store = tempfile.TemporaryDirectory()
        cls.addClassCleanup(store.cleanup)
        cls.start_cluster(3, 'offsets.topic.replication.factor=3', 'remote.log.storage.system.enable=true', 'rsm.config.storage.root=' + store.name,
                          'remote.log.manager.task.interval.ms=200', 'log.retention.check.interval.ms=200', 'log.initial.task.delay.ms=0')

    def test_tiered_records(self):
        self.create(replicas=3, configs=[('remote.storage.enable', 'true'), ('local.retention.ms', '1'), ('segment.ms', '1')])
        for age_ms in 60000, 30000:
            self.append(batch_of([b'v'] * 4, timestamp_ms=int(time.time() * 1000) - age_ms))
        self.commit(1)
        wait_for('the local deletion', lambda: not os.path.exists('%s/%s-0/%020d.log' % (self.leader().data, self.topic, 0)), seconds=180)
        self.assertIn('created with 3 replicas', self.skip(5))
        self.assertEqual(self.copied_offsets(), [1, 2, 3, 4, 5])

    def test_coordinator_moves_during_the_wait(self):
        self.stage(replicas=3)
        with self.servers.brokers[0].connect() as conn:
            _, coordinator = conn.find_coordinator(self.group)
        other = next(node for node in self.servers.brokers if node.node_id != coordinator)
        with self.servers.broker(coordinator).connect() as conn:
            self.call = conn.call
            *_, leave = self.join()
        process = self.start_skip(7)
        self.barnabas('partition', 'elect', '__consumer_offsets:0', '--to', str(other.node_id))
        with other.connect() as conn:
            self.call = conn.call
            wait_for('the member leaves', lambda: leave()['ErrorCode'] == 0)
        self.assertEqual((process.wait(), self.committed()), (0, 8))


@pytest.mark.interop
class RealClients(SkipTest):
    @classmethod
    def setUpClass(cls):
        cls.start_cluster(1)

    def start_crash_loop(self, group, protocol, ending):
        """Returns the path of the consumer's output."""
        log = '%s/%s.log' % (self.home, group)
        with open(log, 'w') as output:
            consumer = subprocess.Popen(python_command(ROOT / 'tests/console/crashing_consumer.py', self.servers.bootstrap, group, self.topic,
                                                       protocol, ending), stdin=subprocess.PIPE, stdout=output)
        self.addCleanup(consumer.__exit__, None, None, None)
        wait_for('two crashes', lambda: read(log).count('crash') >= 2, seconds=120)
        return log

    def get_past_a_crash_loop(self, protocol, ending):
        self.create()
        self.fill()
        log = self.start_crash_loop(self.group, protocol, ending)
        self.assertIn('skips offset 7 and 2 other records', self.skip(7, '--timeout', '100'))
        wait_for('the last record', lambda: read(log).endswith('19\n'))
        self.assertEqual(read(log).split('crash')[-1].split(), [str(offset) for offset in range(8, 20)])
        self.assertEqual([record['value'] for record in self.copies()], ['{"n":5}', '{"n":6}', 'not json'])
        wait_for('the last commit', lambda: self.committed() == 20)
        self.barnabas('change', 'undo', 'last', status=1)

    @pytest.mark.long
    @pytest.mark.needs('tmux')
    def test_from_the_overview_with_two_stuck_groups(self):
        self.create()
        self.fill()
        for group in 'first', 'second':
            self.start_crash_loop(group, 'classic', 'close')
        terminal = self.servers.terminal('--interval', '1')
        self.addCleanup(terminal.close)
        # Each of several notices takes one row, and shows its evidence when it is selected.
        for group in 'first', 'second':
            terminal.expect(r'group %s .*\* records' % group, 240)
        terminal.select('group second')
        terminal.expect(r'group second .*offset 5')
        terminal.keys('*')
        terminal.expect(r'(?s)Offset 7 differs.*Group second is at 5')
        terminal.keys('j', 'j', 'C-d')
        terminal.expect('offset 5 -> 8')
        terminal.keys('y', 'second', 'Enter')
        terminal.expect('Skipped: group second')

    def test_classic_crash_loop(self):
        self.get_past_a_crash_loop('classic', 'close')

    def test_killed_members(self):
        self.get_past_a_crash_loop('classic', 'kill')

    def test_kip848_crash_loop(self):
        self.get_past_a_crash_loop('consumer', 'close')

    def test_transactions(self):
        self.create()
        producer = confluent_kafka.Producer({'bootstrap.servers': self.servers.bootstrap, 'transactional.id': self.topic, 'log_level': 0})
        producer.init_transactions(120)
        for value, end in ('a', producer.commit_transaction), ('b', producer.abort_transaction), ('c', producer.commit_transaction), ('d', list):
            producer.begin_transaction()
            producer.produce(self.topic, value)
            self.assertEqual(producer.flush(60), 0)
            end()
        self.commit(0)
        self.assertIn('is still open', self.skip(6, status=1))
        self.assertIn('it is a transaction marker', self.skip(1, status=1))
        self.assertRegex(self.skip(4), r'1 other record.*\nnot copied +1 aborted record, 2 transaction markers')
        producer.abort_transaction()
        wait_for('the marker', lambda: self.consume('--from', '6')[0]['transaction'] == 'aborted')
        self.assertRegex(self.skip(6), r'(?s)skips offset 6 \(aborted\).*There was no record to copy')
        self.assertEqual(([record['value'] for record in self.copies()], self.committed()), (['a', 'c'], 7))


kafka = Variant('long', 'interop', only=('Skip', 'StrictDefaults', 'Security', 'RealClients'), SOFTWARE=KAFKA)
