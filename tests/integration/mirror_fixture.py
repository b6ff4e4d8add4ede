"""The clusters, producers and processes of the tests of `barnabas mirror`."""
import collections
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading

from tests.support import resources
from tests.support.cluster import ANY_DISK_USAGE, CLOSED_LOGS, Cluster, read, wait_for
from tests.support.coordinator_calls import call_coordinator
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of
from tests.support.retrying_client import GROUP, TRANSACTION, Client, require_success

SETTINGS = (ANY_DISK_USAGE, 'offsets.topic.num.partitions=3', 'transaction.state.log.num.partitions=1', 'group.initial.rebalance.delay.ms=0')
REPORT_GROUP = 'barnabas-mirror'
LATEST, EARLIEST = -1, -2

# `line` is the whole report; see common/wire/mirror.h.
Report = collections.namedtuple('Report', 'state copied_end text line')
Record = collections.namedtuple('Record', 'partition offset timestamp key value headers')


class Requests(Client):
    """The requests of these tests, for one thread. They follow leaders and coordinators."""

    def __init__(self, cluster):
        super().__init__({node.node_id: node.address for node in cluster.brokers}, threading.Event(), threading.Event())

    def list_offset(self, topic, partition=0, which=LATEST):
        def attempt():
            topics = [dict(Name=topic, Partitions=[dict(PartitionIndex=partition, Timestamp=which)])]
            row = self.conn(self.leader(topic, partition)).call('ListOffsets', 5, ReplicaId=-1, Topics=topics)['Topics'][0]['Partitions'][0]
            require_success(row['ErrorCode'])
            return row['Offset']
        return self.retry(attempt)

    def partitions(self, *topics):
        return self.retry(lambda: self.conn().partitions(*topics))

    def ends(self, *topics):
        """Returns {(topic, partition): high watermark} for those topics that exist."""
        return {key: self.list_offset(*key) for key in self.partitions(*topics)}

    def commit(self, group, offsets):
        """Commits {(topic, partition): offset}."""
        call_coordinator(self, GROUP, group, 'OffsetCommit', 7, GroupId=group, Topics=offset_rows(offsets))

    def offset_details(self, group):
        response = call_coordinator(self, GROUP, group, 'OffsetFetch', 7, GroupId=group, Topics=None)
        return {(topic['Name'], row['PartitionIndex']): row for topic in response['Topics'] for row in topic['Partitions']}

    def offsets(self, group):
        return {key: row['CommittedOffset'] for key, row in self.offset_details(group).items()}

    def reports(self):
        """Returns {(topic, partition): Report}."""
        matches = {key: re.fullmatch(r'(?s)(\S+) copied=(-?\d+).*?;(.*)', row['Metadata']) for key, row in self.offset_details(REPORT_GROUP).items()}
        return {key: Report('incomplete' if ' incomplete=1' in match[0].partition(';')[0] else match[1], int(match[2]), match[3], match[0])
                for key, match in matches.items()}


def offset_rows(offsets):
    rows = collections.defaultdict(list)
    for (topic, partition), offset in offsets.items():
        rows[topic].append(dict(PartitionIndex=partition, CommittedOffset=offset, CommittedLeaderEpoch=0))
    return [dict(Name=topic, Partitions=partitions) for topic, partitions in rows.items()]


class Producer:
    """An idempotent producer, or a transactional one if it has a `name`."""

    def __init__(self, requests, name=None):
        self.requests, self.name, self.sequences = requests, name, collections.Counter()
        given = call_coordinator(requests, TRANSACTION, name or 'any', 'InitProducerId', 1, TransactionalId=name, TransactionTimeoutMs=900000)
        self.identity = {key: given[key] for key in ('ProducerId', 'ProducerEpoch')}

    def send(self, topic, records, **batch_options):
        """Writes {partition: [(key, value)]}, and returns {partition: base offset}."""
        if self.name:
            call_coordinator(self.requests, TRANSACTION, self.name, 'AddPartitionsToTxn', 1, V3AndBelowTransactionalId=self.name,
                             V3AndBelowTopics=[dict(Name=topic, Partitions=list(records))],
                             **{'V3AndBelow' + key: value for key, value in self.identity.items()})
        batch_options['transactional_producer' if self.name else 'idempotent_producer'] = tuple(self.identity.values())
        batches, offsets = {}, {}
        for partition, pairs in records.items():
            keys, values = zip(*pairs)
            batches[partition] = batch_of(values, keys=keys, base_sequence=self.sequences[topic, partition], **batch_options)
            self.sequences[topic, partition] += len(pairs)
        self.requests.produce(topic, batches, offsets.__setitem__, self.name)
        return offsets

    def send_offsets(self, group, offsets):
        self.call(TRANSACTION, self.name, 'AddOffsetsToTxn', GroupId=group)
        self.call(GROUP, group, 'TxnOffsetCommit', GroupId=group, Topics=offset_rows(offsets))

    def end(self, commits):
        """The markers may be written later."""
        self.call(TRANSACTION, self.name, 'EndTxn', Committed=commits)

    def wait_for_markers(self):
        def state():
            response = call_coordinator(self.requests, TRANSACTION, self.name, 'DescribeTransactions', 0, TransactionalIds=[self.name])
            return response['TransactionStates'][0]['TransactionState']
        wait_for('the markers of ' + self.name, lambda: state().startswith('Complete'))

    def call(self, key_type, key, api, **fields):
        call_coordinator(self.requests, key_type, key, api, 1, TransactionalId=self.name, **self.identity, **fields)


class Side(Cluster):
    """A source or a destination, with a cluster id of its own."""

    def __init__(self, count, *settings, **options):
        super().__init__(count, 'cluster.id=c' + os.urandom(11).hex()[:20] + 'A', *SETTINGS, *settings, **options)
        self.requests = Requests(self)
        resources.register(self.requests)

    def create(self, topic, partitions=1, settings=()):
        """`settings` is {name: value}. Every node gets a replica."""
        with self.brokers[0].connect() as conn:
            assert conn.create_topic(topic, partitions, len(self.brokers), dict(settings).items()) == 0
        wait_for('the topic ' + topic, lambda: self.requests.partitions(topic))

    def write(self, topic, count, partition=0, size=8):
        """Writes one batch of random records."""
        values = [os.urandom(size // 2).hex().encode() for _ in range(count)]
        self.requests.produce(topic, {partition: batch_of(values, keys=[value[:8] for value in values])}, lambda *_: None)

    def read(self, topic):
        """Returns the Records that a read_committed consumer of librdkafka gets, ordered by partition and offset."""
        lines = self.kcat('-C', '-e', '-q', '-t', topic, '-f', '%p %o %T %k %s %h\n', '-X', 'isolation.level=read_committed').decode().splitlines()
        return sorted((Record(*map(int, words[:3]), *words[3:]) for words in (line.split(' ') for line in lines)), key=lambda record: record.partition)

    def topic_settings(self, topic):
        """Returns the effective settings."""
        with self.brokers[0].connect() as conn:
            result, = conn.call('DescribeConfigs', 4, Resources=[dict(ResourceType=2, ResourceName=topic, ConfigurationKeys=None)])['Results']
        return {row['Name']: row['Value'] for row in result['Configs']}

    def alter(self, topic, settings):
        resource = dict(ResourceType=2, ResourceName=topic, Configs=[dict(Name=key, Value=value) for key, value in settings.items()])
        with self.brokers[0].connect() as conn:
            assert conn.call('IncrementalAlterConfigs', 0, Resources=[resource])['Responses'][0]['ErrorCode'] == 0

    def try_write(self, topic):
        """Returns the error code that an ordinary producer gets from partition 0."""
        with self.broker(self.requests.leader(topic, 0)).connect() as conn:
            return conn.produce(topic, {0: batch_of([b'own'], keys=[b'own'])})[0][0]


class Console:
    """A running console, with its own directory for console.ini and the change journal."""

    def __init__(self, *arguments, contexts='', program=BARNABAS):
        root = tempfile.mkdtemp(prefix='barnabas-test.')
        self.root, self.arguments = root, arguments
        os.mkdir(root + '/barnabas')
        with open(root + '/barnabas/console.ini', 'w') as file:
            file.write(contexts)
        with open(root + '/log', 'w') as log:
            self.process = subprocess.Popen([program, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env=dict(os.environ, XDG_CONFIG_HOME=root, XDG_STATE_HOME=root))
        resources.register(self)

    def log(self):
        return read(self.root + '/log')

    def until(self, description, condition, seconds=60):
        """Like wait_for(), but fails if the console exits, and shows its log instead of the nodes'."""
        def check():
            assert self.process.poll() is None, 'the mirror exited with status %d' % self.process.returncode
            return condition()
        try:
            return wait_for(description, check, seconds)
        except AssertionError as error:
            raise AssertionError('%s\nlog of the mirror:\n%s' % (str(error).split('\nlog of node')[0], self.log()[-4000:])) from None

    def wait_log(self, pattern):
        return self.until('the mirror logs "%s"' % pattern, lambda: re.search(pattern, self.log()))

    def finish(self, status=0):
        """Waits for the exit, and returns the output with single blanks between its words."""
        assert self.process.wait(120) == status, 'status %d:\n%s' % (self.process.returncode, self.log()[-4000:])
        return ' '.join(self.log().split())

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def stop(self):
        self.process.terminate()
        self.finish()

    def close(self):
        resources.unregister(self)
        self.process.kill()
        self.process.wait()
        CLOSED_LOGS.append(('log of barnabas ' + ' '.join(self.arguments), self.log()[-4000:]))
        shutil.rmtree(self.root)
