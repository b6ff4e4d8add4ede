"""Stages problems on five brokers in three racks, with 250 topics, 30 groups and light traffic. It needs root.

    python3 -m tests.console.staged_problems [PROBLEM...]

This keeps the cluster up, and prints the command that opens a console on it. Type "stage PROBLEM" or "end PROBLEM"; the end of
the input stops the cluster. BARNABAS_BUILD names a build with barnabas, barnabasd and network_fault_injector.

A problem is a context manager that yields two regular expressions: what the first screen must say, and what shows the cause.
"""
import contextlib
import itertools
import os
import signal
import sys

from tests.support import resources
from tests.support.cluster import ANY_DISK_USAGE, EARLY_ACKS_ONE, KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.hosts import fill_file_system
from tests.support.programs import BARNABAS
from tests.support.realistic_cluster_fixture import EVENTS
from tests.support.record_batch_builder import batch_of
from tests.support.workload_fixture import Workload

TOPICS = ['%s.%s.%s.v2' % (site, domain, event) for site in ('prod.eu', 'prod.us', 'prod.apac', 'staging.eu', 'test.eu')
          for domain, events in EVENTS.items() for event in events.split()][:250]
ACTIVE_TOPICS = TOPICS[0:30:5]
READERS = dict(zip('order-processor fraud-detector view-counter search-indexer tax-reporter loyalty-ledger'.split(), ACTIVE_TOPICS))
IDLE_GROUPS = ['%s.%s' % (team, job) for team in ('analytics', 'finance', 'marketing', 'support')
               for job in ('backfill', 'daily-export', 'audit', 'archiver', 'migration', 'replay')]
TRANSACTION_KEY = 1
# The replicas of each active topic's partitions. Brokers 1 and 4 share a rack, and so do 2 and 5.
ASSIGNMENT = [1, 2, 3], [2, 3, 4], [3, 4, 5], [4, 5, 3], [5, 1, 3]


def partitions_of(topic):
    return [(topic, number) for number in range(len(ASSIGNMENT))]


class StagedCluster(Cluster):
    def __init__(self):
        # Without partition verification (KIP-890), a batch outside any transaction starts a hanging one.
        super().__init__(5, *KAFKA_TIMEOUTS, ANY_DISK_USAGE, EARLY_ACKS_ONE, 'min.insync.replicas=2', 'offsets.topic.num.partitions=1',
                         'group.initial.rebalance.delay.ms=0', 'log.index.size.max.bytes=65536',
                         'transaction.partition.verification.enable=false', 'transaction.state.log.num.partitions=1',
                         controllers=3, own_hosts=True, large_frames=True, disk_bytes=512 << 20)
        for i, node in enumerate(self.brokers):
            node.settings.append('broker.rack=eu-central-1' + 'abc'[i % 3])

    def start(self):
        super().start()
        self.create_topics()
        self.workload = resources.register(Workload({node.node_id: node.address for node in self.brokers}))
        self.workload.add_producer('storefront', {key: 20 / (i + 1) for i, topic in enumerate(ACTIVE_TOPICS)
                                                  for key in partitions_of(topic)}, acks=1)
        self.workload.add_producer('price-crawler', {})
        for name, topic in READERS.items():
            self.workload.add_group(name, partitions_of(topic), max_rate=70)
        for i, name in enumerate(IDLE_GROUPS):
            wait_for('group %s commits' % name, lambda: self.commit(name, TOPICS[i]))
        wait_for('every group has committed', lambda: all(group.committed for group in self.workload.groups.values()))
        return self

    def create_topics(self):
        with self.broker(1).connect() as conn:
            wait_for('all brokers are unfenced', lambda: len(conn.call('Metadata', 4)['Brokers']) == 5)
            assignments = [dict(PartitionIndex=number, BrokerIds=ids) for number, ids in enumerate(ASSIGNMENT)]
            # The groups' commits avoid brokers 4 and 5, so that a problem looks the same in every run.
            offsets = dict(Name='__consumer_offsets', NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments[:1],
                           Configs=[dict(Name='cleanup.policy', Value='compact')])
            created = conn.call('CreateTopics', 4, TimeoutMs=60000, Topics=[offsets] + [
                dict(Name=name, NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments) if name in ACTIVE_TOPICS else
                dict(Name=name, NumPartitions=1, ReplicationFactor=3) for name in TOPICS])
            assert not any(topic['ErrorCode'] for topic in created['Topics']), created
            wait_for('a transaction coordinator', lambda: conn.find_coordinator('invoicing', TRANSACTION_KEY)[0] == 0)

    def commit(self, group, topic):
        with self.broker(1).connect() as conn:
            error, node = conn.find_coordinator(group)
        if error:
            return False
        with self.broker(node).connect() as conn:
            return conn.commit_offsets(group, topic, {0: 0}) == {0: 0}

    def restore_leaders(self):
        """Waits until all replicas are in sync and the preferred ones lead."""
        def is_restored():
            with self.broker(1).connect() as conn:
                conn.elect_preferred()
                return all(len(p['IsrNodes']) == 3 and p['LeaderId'] == p['ReplicaNodes'][0]
                           for topic in conn.call('Metadata', 4, Topics=None)['Topics'] for p in topic['Partitions'])
        wait_for('the preferred leaders', is_restored, 180, max_pause_s=2)


def dead_broker(cluster):
    cluster.broker(5).kill9()
    yield r'broker 5\b.*down', r'\b5\b.*(down|refuse)'
    cluster.broker(5).start()


def frozen_broker(cluster):
    cluster.broker(4).process.send_signal(signal.SIGSTOP)
    yield (r'\b4\b.*(not respond|not answer|no answer|unresponsive|frozen|silent)',) * 2
    cluster.broker(4).process.send_signal(signal.SIGCONT)


def slow_link(cluster):
    """Neither end is a voter, so the delay affects only replication. Broker 4 follows no active partition of broker 5."""
    cluster.network.set_link(4, 5, delay_ms=1000)
    yield r'\b5\b.*(lags|slow follower)', r'link\s+from\s+follower\s+5\s+to\s+leader\s+4'
    cluster.network.set_link(4, 5)


def slow_follower(cluster):
    node = cluster.broker(4)
    settings = node.settings
    node.stop()
    node.settings = settings + ['replica.fetch.min.bytes=10000000', 'replica.fetch.wait.max.ms=3700']
    node.start()
    yield r'\b4\b.*(lags|slow follower)', r'broker\s+4\s+lags\s+behind\s+several\s+leaders'
    node.stop()
    node.settings = settings
    node.start()


def full_disk(cluster):
    disk = cluster.broker(5).disk
    # One exact allocation of this size takes so long that the broker's writes would make it fail.
    fill_file_system(disk.backing + '/bulk', leave=2 << 20)
    disk.fill()
    yield r'\b5\b.*full|full.*\b5\b', r'/mount.*(full|100%|99%)|full.*/mount'
    disk.free()
    os.remove(disk.backing + '/bulk')


def stalled_group(cluster):
    group = cluster.workload.groups['order-processor']
    group.stuck = {(READERS[group.name], 3)}
    yield r'order-processor.*(stuck|stalled)', r'v2-3\s+at\s+offset\s+\d+'
    group.stuck = set()


def hot_key(cluster):
    crawler, partition = cluster.workload.producers['price-crawler'], (READERS['view-counter'], 2)
    crawler.rates, crawler.hot_keys = {partition: 150}, {partition: 'product-42'}
    yield r'view-counter.*(behind|hot)', r'product-42'
    crawler.rates = {}


def hanging_transaction(cluster):
    topic, name = READERS['tax-reporter'], 'producer:900000'
    with cluster.broker(cluster.partitions(topic)[0]['leader']).connect() as conn:
        assert conn.produce(topic, {0: batch_of([b'{}'], (900000, 0))}, TransactionalId='invoicing')[0][0] == 0
    yield r'900000.*hanging|hanging.*900000', r'invoice-sent'
    cluster.command('transaction', 'abort', name, '--confirm', name)


PROBLEMS = {stage.__name__.replace('_', '-'): contextlib.contextmanager(stage) for stage in (
    dead_broker, frozen_broker, slow_link, slow_follower, full_disk, stalled_group, hot_key, hanging_transaction)}


def main():
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: sys.exit())
    usage = 'Type "stage PROBLEM" or "end PROBLEM". The problems are: ' + ', '.join(PROBLEMS)
    if not set(sys.argv[1:]) <= set(PROBLEMS):
        sys.exit(__doc__ + usage)
    cluster, staged = StagedCluster().start(), {}
    print('nsenter --net --target %d %s -b %s\n%s' % (os.getpid(), BARNABAS, cluster.bootstrap, usage), flush=True)
    for line in itertools.chain(('stage ' + name for name in sys.argv[1:]), sys.stdin):
        verb, _, name = line.strip().partition(' ')
        if verb == 'stage' and name in PROBLEMS.keys() - staged.keys():
            staged[name] = contextlib.ExitStack()
            staged[name].enter_context(PROBLEMS[name](cluster))
        elif verb == 'end' and name in staged:
            staged.pop(name).close()
            if not staged:
                cluster.restore_leaders()
        else:
            print(usage)
        print('staged:', ', '.join(staged) or 'nothing', flush=True)


if __name__ == '__main__':
    main()
