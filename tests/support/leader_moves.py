"""Moves leaders with Kafka's APIs under the load of producers that are not idempotent, and counts lost and duplicated records.

A producer program takes BROKERS TOPIC PARTITIONS PER_SECOND, and writes "CLIENT acks=ACKS:NUMBER" with acks=1 and with acks=all.
For each byte of input it flushes, and prints the records sent by each producer, the failures, and the longest wait in ms since
its last line. The byte "q" ends it.
"""
import collections
import random
import subprocess
import time

from tests.support import downloads, resources
from tests.support.admin_requests import reassign
from tests.support.cluster import Cluster, wait_for
from tests.support.java import java_client
from tests.support.software import THIS_BUILD
from tests.support.transactional_load import TransactionalLoad

TOPIC, PARTITIONS, PER_SECOND, SLOW_BROKER = 'moved', 10, 500, 4
SCENARIOS = 'healthy', 'distant', 'slow', 'transactions'


class Producers:
    def __init__(self, name, command, cluster):
        self.name = name
        self.process = subprocess.Popen([*command, cluster.bootstrap, TOPIC, str(PARTITIONS), str(PER_SECOND)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        resources.register(self)

    def flush(self, command=b'f'):
        """Returns the longest wait in ms since the last call."""
        self.process.stdin.write(command)
        self.sent, failed, longest_ms = map(int, self.process.stdout.readline().split())
        assert failed == 0, '%s gave up on %d records' % (self.name, failed)
        return longest_ms

    def close(self):
        resources.unregister(self)
        with self.process:
            self.process.kill()


class LeaderMoves:
    """Four brokers. In the scenario `distant` a round trip between them takes 60 ms, and in `slow`, the third replica of each
    partition fetches every 3 seconds. In `transactions`, the leaders of a transactional load and of its coordinators move too."""

    def __init__(self, scenario, software=THIS_BUILD, clients=('java', 'librdkafka')):
        commands = {'java': java_client('PlainProducers'), 'librdkafka': downloads.python_command(downloads.INTEROP / 'python/plain_producers.py')}
        self.cluster = cluster = Cluster(4, 'min.insync.replicas=2', 'offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1',
                                         controllers=3, own_hosts=scenario == 'distant', software=software)
        self.candidates = {1, 2, 3, 4} - ({SLOW_BROKER} if scenario == 'slow' else set())
        if scenario == 'slow':
            cluster.broker(SLOW_BROKER).settings += ['replica.fetch.min.bytes=10000000', 'replica.fetch.wait.max.ms=3000']
            for node in cluster.brokers:  # Barnabas would otherwise remove that follower from the ISR.
                node.settings.append('replica.lag.time.max.ms=30000')
        cluster.start()
        self.topics, self.transactions, self.random = [TOPIC], None, random.Random(1)
        self.moves = self.refusals = 0
        assignments = [dict(PartitionIndex=p, BrokerIds=[p % 3 + 1, (p + 1) % 3 + 1, SLOW_BROKER]) for p in range(PARTITIONS)]
        created = self.call('CreateTopics', 4, TimeoutMs=30000,
                            Topics=[dict(Name=TOPIC, NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments, Configs=[])])
        assert created['Topics'][0]['ErrorCode'] == 0, created
        cluster.wait_in_sync(TOPIC, PARTITIONS, 3)
        if scenario == 'distant':
            for source in self.candidates:
                for target in self.candidates - {source}:
                    cluster.network.set_link(source, target, delay_ms=30)
        if scenario == 'transactions':
            cluster.command('topic', 'create', 'ledger', '2', '3')
            self.transactions = TransactionalLoad(cluster, 'ledger', 2)
            resources.register(self.transactions)
            self.transactions.start()
            self.topics += ['ledger', '__transaction_state', '__consumer_offsets']
        self.producers = [Producers(name, commands[name], cluster) for name in clients]
        self.flush()

    def call(self, *request, **fields):
        with self.cluster.broker(1).connect() as conn:
            return conn.call(*request, **fields)

    def partitions(self):
        with self.cluster.broker(1).connect() as conn:
            return conn.metadata(*self.topics)

    def flush(self):
        return max([producers.flush() for producers in self.producers])

    def wait_in_sync(self):
        wait_for('full ISRs', lambda: all(len(isr) == len(replicas) == 3 for _, replicas, isr in self.partitions().values()), 120)

    def assign(self, targets):
        for topic in self.topics:
            of_topic = {number: replicas for (name, number), replicas in targets.items() if name == topic}
            assert reassign(self.cluster, topic, of_topic) == (0, [0] * len(of_topic))
        wait_for('the reassignments end', lambda: {key: row[1] for key, row in self.partitions().items()} == targets, 120)

    def elect(self):
        """Moves every leader to a follower."""
        self.wait_in_sync()
        targets = {}
        for key, (leader, replicas, _) in self.partitions().items():
            first = self.random.choice(sorted(self.candidates & set(replicas) - {leader}))
            targets[key] = [first, *(other for other in replicas if other != first)]
        self.assign(targets)
        response = self.call('ElectLeaders', 1, ElectionType=0, TopicPartitions=None, TimeoutMs=30000)
        errors = {(topic['Topic'], result['PartitionId']): result['ErrorMessage']
                  for topic in response['ReplicaElectionResults'] for result in topic['PartitionResult'] if result['ErrorCode']}
        if errors:
            print('refused:', errors)
        wait_for('the new leaders', lambda: all(row[0] == targets[key][0] or key in errors for key, row in self.partitions().items()))
        self.moves += len(targets)
        self.refusals += len(errors)

    def replace_leaders(self):
        """Reassigns every leader's replica to the broker that has none."""
        self.wait_in_sync()
        targets = {key: [*{1, 2, 3, 4} - set(replicas), *(other for other in replicas if other != leader)]
                   for key, (leader, replicas, _) in self.partitions().items()}
        self.assign(targets)
        self.moves += len(targets)

    def restart_all(self):
        for node in self.cluster.brokers:
            self.wait_in_sync()
            self.flush()
            node.stop()
            node.start()

    def run(self, moves, restarts):
        """A third of the moves are reassignments. Returns {producer: (records, lost, duplicated)}."""
        steps = collections.deque([self.elect, self.replace_leaders, self.elect])
        while self.moves < moves:
            steps[0]()
            steps.rotate(-1)
            self.flush()  # The producers have then found the new leaders.
            time.sleep(0.1)
        for _ in range(restarts):
            self.restart_all()
        for producers in self.producers:
            producers.flush(b'q')
        if self.transactions:
            self.transactions.wait_more()
            self.transactions.stop_and_verify()
        for number in range(PARTITIONS):  # On Kafka, consumers see the last acks=1 records only after a later write with acks=all.
            self.cluster.kcat('-P', '-t', TOPIC, '-p', str(number), data=b'end\n')
        stored = collections.Counter(self.cluster.kcat('-C', '-e', '-q', '-t', TOPIC).decode().splitlines())
        results = {}
        for producers in self.producers:
            for name in producers.name + ' acks=1', producers.name + ' acks=all':
                copies = [stored['%s:%d' % (name, number)] for number in range(producers.sent)]
                results[name] = len(copies), copies.count(0), sum(count - 1 for count in copies if count)
        return results

    def close(self):
        for resource in *self.producers, self.transactions, self.cluster:
            resources.close(resource)
