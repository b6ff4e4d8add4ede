"""A small cluster with traffic and real consumers. The truth about a group is what its consumers report, not what the broker says.

Consumers.java and consumers.py read lines of the form "CLIENT_ID KEY=VALUE...", which start or change a consumer. A key with a dot is
a client setting. The others are:

    topics     the subscription, with commas; only the first topic has records
    assign     the number of partitions that the consumer assigns itself, instead of subscribing
    record_ms  the processing time of a record
    batch_ms   a further time without a poll after each batch
    retry_ms   the consumer fails on a poison record, seeks back to it, and waits this long
    crash      1 to fail after each batch; after any failure the consumer is closed, and starts again 3 s later
    stop       1 to close the consumer

They print "CLIENT_ID EVENT", where the event is "processed PARTITION:SEQUENCE...", "assigned PARTITION...", "blocked", "retrying",
"error TEXT" or "stopped". A record's value starts with its sequence number in the partition (int32) and the poison flag (one byte).
"""
import collections
import json
import os
import struct
import subprocess
import threading
import time
from pathlib import Path

from tests.support import downloads, resources
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.java import compiled, java
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of

FOLDER = Path(__file__).parent
CLIENTS, PROTOCOLS = ('java', 'librdkafka'), ('classic', 'consumer')
HARMLESS = 'idle', 'catching up'
IDLE_GROUPS = 30
WORDS = 'audit billing clicks dispatch export fraud invoices ledger mail orders pricing refunds search tracking visits warehouse'.split()


def wait_until(description, condition, seconds=120):
    """Unlike wait_for(), this polls rarely, because many runs share the machine."""
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, 'timed out after %d s waiting until %s' % (seconds, description)
        time.sleep(0.25)


def consumers_command(client):
    if client == 'java':
        return java('Consumers', class_path=[compiled(FOLDER)], log_level='off')
    return downloads.python_command(FOLDER / 'consumers.py')


def diagnosis_of(cause):
    """Returns the name of the diagnosis in a cause of `cluster check` or in a group, or None."""
    diagnosis = cause.get('diagnosis')
    return diagnosis['cause'] if isinstance(diagnosis, dict) else diagnosis


def group_problems(check):
    return [cause for cause in check['causes'] if cause['group'] and diagnosis_of(cause) not in HARMLESS]


class Topic:
    """A topic whose partition P is on node leaders[P] and receives rates[P] records per second."""

    def __init__(self, deployment, leaders, rate):
        self.name, self.cluster, self.leaders = deployment.new_name(), deployment.cluster, leaders
        self.partitions = range(len(leaders))
        self.rates, self.produced = [rate] * len(leaders), [0] * len(leaders)
        self.padding = bytes(deployment.random.randint(100, 400))
        self.lock, self.closing, self.connections = threading.RLock(), threading.Event(), {}
        assignments = [dict(PartitionIndex=number, BrokerIds=[leader]) for number, leader in enumerate(leaders)]
        created = deployment.conn.call('CreateTopics', 4, TimeoutMs=60000,
                                       Topics=[dict(Name=self.name, NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments)])
        assert created['Topics'][0]['ErrorCode'] == 0, created
        for number in self.partitions:
            wait_until('the topic accepts records', lambda: self.produce({number: 10}))
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        resources.register(self)

    def produce(self, counts, is_poison=False):
        """Appends {partition: count} records. Returns {partition: base offset} for the partitions that accepted them."""
        offsets = {}
        with self.lock:
            for node in self.cluster.brokers:
                batches = {number: batch_of([struct.pack('>i?', self.produced[number] + i, is_poison) + self.padding for i in range(count)])
                           for number, count in counts.items() if count and self.leaders[number] == node.node_id}
                if not batches or not node.is_running():
                    continue
                if node.process not in self.connections:
                    self.connections[node.process] = node.connect(client_id='producer')
                for number, (error, offset) in self.connections[node.process].produce(self.name, batches).items():
                    if error == 0:
                        offsets[number] = offset
                        self.produced[number] += counts[number]
        return offsets

    def burst(self, records_per_partition):
        for _ in range(round(records_per_partition / 50)):
            self.produce(dict.fromkeys(self.partitions, 50))

    def run(self):
        due, last = [0] * len(self.partitions), time.monotonic()
        while not self.closing.wait(0.5):
            now = time.monotonic()
            due, last = [rest % 1 + rate * (now - last) for rest, rate in zip(due, self.rates)], now
            self.produce(dict(enumerate(map(int, due))))

    def close(self):
        self.closing.set()
        self.thread.join()
        for conn in self.connections.values():
            conn.sock.close()


class ClientProcess:
    """Hosts all consumers of one client library."""

    def __init__(self, client, log):
        self.members, self.log = {}, log
        self.process = subprocess.Popen(consumers_command(client), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                        text=True, bufsize=1)
        self.readers = [threading.Thread(target=target, daemon=True) for target in (self.read_events, self.read_log)]
        for reader in self.readers:
            reader.start()
        resources.register(self)

    def read_events(self):
        for line in self.process.stdout:
            if line.endswith('\n'):
                name, event, *words = line.split()
                self.members[name].handle(event, words)
                if event != 'processed' and self.members[name].events[event] <= 5:
                    self.log(line.rstrip())

    def read_log(self):
        for line in self.process.stderr:
            self.log(line.rstrip()[:300])

    def close(self):
        with self.process:
            self.process.kill()
            for reader in self.readers:
                reader.join()


class Member:
    def __init__(self, group, name):
        self.group, self.name, self.partitions, self.events = group, name, [], collections.Counter()
        group.host.members[name] = self

    def set(self, **options):
        self.group.host.process.stdin.write(' '.join([self.name, *('%s=%s' % pair for pair in options.items())]) + '\n')

    def handle(self, event, words):
        if event == 'assigned':
            self.partitions = list(map(int, words))
        elif event == 'processed':
            for word in words:
                self.group.note_processed(*map(int, word.split(':')))
        self.events[event] += 1


class Group:
    """`options` apply to members that start later. `skipped` has the (partition, sequence number) of each record that was passed over."""

    def __init__(self, deployment, topic, client, protocol, **options):
        self.deployment, self.topic, self.name, self.host = deployment, topic, deployment.new_name(), deployment.host(client)
        self.options = {'bootstrap.servers': deployment.address, 'group.id': self.name, 'group.protocol': protocol,
                        'auto.offset.reset': 'earliest', 'topics': topic.name, **options}
        self.members, self.positions, self.skipped = [], [0] * len(topic.partitions), set()
        deployment.log('group %s: %s, %s, %s' % (self.name, client, protocol, options))

    def note_processed(self, partition, sequence):
        if sequence > self.positions[partition]:
            self.skipped.update((partition, missed) for missed in range(self.positions[partition], sequence))
        self.skipped.discard((partition, sequence))
        self.positions[partition] = max(self.positions[partition], sequence + 1)

    def start(self, count):
        for _ in range(count):
            self.members.append(Member(self, self.deployment.new_name()))
            self.members[-1].set(**self.options)
        return self

    def stop(self, members=None):
        """Closes some or all members, and returns their number."""
        members = list(members or self.members)
        for member in members:
            member.set(stop=1)
            self.members.remove(member)
        wait_until('the consumers of %s close' % self.name, lambda: all(member.events['stopped'] for member in members))
        return len(members)

    def lags(self):
        return [max(end - position, 0) for end, position in zip(self.topic.produced, self.positions)]

    def is_caught_up(self):
        return all(lag <= rate + 1 for lag, rate in zip(self.lags(), self.topic.rates))

    def is_balanced(self):
        owned = [member.partitions for member in self.members]
        # The uniform assignor balances all topics together, and the members report only the first.
        is_even = ',' in self.options.get('topics', '') or max(map(len, owned)) - min(map(len, owned)) <= 1
        return sorted(sum(owned, [])) == list(self.topic.partitions) and is_even

    def wait_healthy(self):
        wait_until('group %s is balanced and has caught up' % self.name, lambda: self.is_balanced() and self.is_caught_up(), 240)


class Deployment:
    """Node 1 is the controller and coordinates all groups. `log` receives the lines of the transcript."""

    def __init__(self, random, log, nodes=1):
        self.random, self.log, self.names, self.hosts = random, log, set(), {}
        self.cluster = Cluster(nodes, *KAFKA_TIMEOUTS, 'offsets.topic.num.partitions=2', 'offsets.topic.replication.factor=1',
                               'transaction.state.log.num.partitions=1', controllers=1)
        first = self.cluster.broker(1).start()
        self.address, self.conn = first.address, first.connect()
        resources.register(self.conn.sock)
        wait_until('there is a group coordinator', lambda: self.conn.find_coordinator('any')[0] == 0)
        for node in self.cluster.brokers[1:]:
            node.start()

    def new_name(self):
        """No name contains another."""
        while (name := '%s-%04x' % (self.random.choice(WORDS), self.random.getrandbits(16))) in self.names:
            pass
        self.names.add(name)
        return name

    def host(self, client):
        if client not in self.hosts:
            self.hosts[client] = ClientProcess(client, self.log)
        return self.hosts[client]

    def add_idle_groups(self, topic):
        names = [self.new_name() for _ in range(IDLE_GROUPS)]
        for name in names:
            offsets = {number: self.random.randint(0, 10) for number in topic.partitions}
            wait_until('an idle group commits', lambda: not any(self.conn.commit_offsets(name, topic.name, offsets).values()))
        return names

    def run_console(self, *words):
        return subprocess.run([BARNABAS, '-b', self.address, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=180, env=dict(os.environ, XDG_STATE_HOME=self.cluster.root))

    def read_json(self, *words):
        done = self.run_console(*words, '--format', 'json')
        assert done.stdout and 0 <= done.returncode <= 3, 'barnabas %s exited with %d: %s' % (' '.join(words), done.returncode, done.stderr)
        return json.loads(done.stdout)
