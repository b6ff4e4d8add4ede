"""A small cluster with traffic and real consumers. The truth about a group is what its consumers report, not what the broker says.

Consumers.java and consumers.py read lines of the form "CLIENT_ID KEY=VALUE...", which start or change a consumer. A key with a dot is
a client setting. The others are:

    api         "share" or "streams" for a member of such a group, which only Java has
    topics      the subscription, with commas; only the first topic has records
    assign      the number of partitions that the consumer assigns itself, instead of subscribing
    record_ms   the processing time of a record
    batch_ms    a further time without a poll after each batch
    job_ms      the processing time of a marked record
    retry_ms    the consumer fails on a marked record, and tries it again after this time
    exit        the process ends on a marked record: "close" closes the consumer first, and "kill" waits for SIGKILL
    crash       1 to fail after each batch; after any failure the consumer is closed, and starts again 3 s later
    commit_each 1 to commit each partition by itself, once its part of a batch is processed; only Java has this
    release     1 to release every record of a share group
    restore_ms  the time that Streams takes to restore a record of its state
    stop        1 to close the consumer

They print "CLIENT_ID EVENT", where the event is "processed PARTITION:SEQUENCE...", "assigned PARTITION...", "blocked", "retrying",
"crashing", "released", "renewed", "restoring", "error TEXT" or "stopped". A record's value starts with its sequence number in the
partition (int32) and a mark (one byte), which makes it a poison record or a long job.
"""
import collections
import contextlib
import json
import itertools
import os
import struct
import subprocess
import threading
import time
from pathlib import Path

from tests.support import downloads, resources
from tests.support.java import compiled, java
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of

FOLDER = Path(__file__).parent
CLIENTS, PROTOCOLS = ('java', 'librdkafka'), ('classic', 'consumer')
HARMLESS = 'idle', 'catching up', 'restoring'
TOPIC_RESOURCE, BROKER_RESOURCE, GROUP_RESOURCE = 2, 4, 32
REQUEST_TIMED_OUT = 7
PRODUCER_IDS = itertools.count(1 << 40)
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


def slow_disk_library():
    source = FOLDER / 'slow_disk.c'
    return str(downloads.cached('slow-disk', [source], lambda folder: downloads.run(
        'cc', '-shared', '-fPIC', '-D_GNU_SOURCE', '-o', folder / 'slow_disk.so', source, '-ldl')) / 'slow_disk.so')


def diagnosis_of(cause):
    """Returns the name of the diagnosis in a cause of `cluster check` or in a group, or None."""
    diagnosis = cause.get('diagnosis')
    return diagnosis['cause'] if isinstance(diagnosis, dict) else diagnosis


def group_problems(check):
    return [cause for cause in check['causes'] if cause['group'] and diagnosis_of(cause) not in HARMLESS]


class Topic:
    """A topic whose partition P prefers the leader leaders[P], has further replicas on `nodes`, and receives rates[P] records per second."""

    def __init__(self, deployment, leaders, rate, nodes=()):
        self.name, self.cluster, self.leaders = deployment.new_name(), deployment.cluster, list(leaders)
        self.partitions, self.producer, self.timeout_ms, self.timeouts = range(len(leaders)), deployment.new_name(), 30000, 0
        self.rates, self.produced = [rate] * len(leaders), [0] * len(leaders)
        self.padding = bytes(deployment.random.randint(100, 400))
        self.lock, self.closing, self.connections = threading.RLock(), threading.Event(), {}
        assignments = [dict(PartitionIndex=number, BrokerIds=[leader, *(node for node in nodes if node != leader)])
                       for number, leader in enumerate(leaders)]
        self.current_leaders, self.nodes = list(leaders), {*leaders, *nodes}
        created = deployment.conn.call('CreateTopics', 4, TimeoutMs=60000,
                                       Topics=[dict(Name=self.name, NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments)])
        assert created['Topics'][0]['ErrorCode'] == 0, created
        for number in self.partitions:
            wait_until('the topic accepts records', lambda: self.produce({number: 10}))
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        resources.register(self)

    def ask(self, node, request):
        """Returns the result of request(connection), or {} if the node is down or goes down meanwhile."""
        process = node.process
        try:
            if process not in self.connections:
                self.connections[process] = node.connect(client_id=self.producer)
            return request(self.connections[process])
        except OSError:
            if process in self.connections:
                self.connections.pop(process).sock.close()
            return {}

    def find_leaders(self):
        leaders = next(filter(None, (self.ask(node, lambda conn: conn.leaders(self.name)) for node in self.cluster.brokers)), {})
        for (_, number), leader in leaders.items():
            self.current_leaders[number] = leader

    def produce(self, counts, is_marked=False):
        """Appends {partition: count} records. Returns {partition: base offset} for the partitions that accepted them.

        After a write with an unknown outcome, the next one repeats its sequence numbers, so they never have a gap.
        """
        offsets, counts = {}, {number: count for number, count in counts.items() if count}
        producer = (next(PRODUCER_IDS), 0) if self.timeout_ms < 1000 else None  # Only an idempotent batch keeps a short timeout.
        with self.lock:
            for node in self.cluster.brokers:
                batches = {number: batch_of([struct.pack('>i?', self.produced[number] + i, is_marked) + self.padding for i in range(count)],
                                            idempotent_producer=producer)
                           for number, count in counts.items() if self.current_leaders[number] == node.node_id}
                results = self.ask(node, lambda conn: conn.produce(self.name, batches, self.timeout_ms)) if batches else {}
                for number, (error, offset) in results.items():
                    self.timeouts += error == REQUEST_TIMED_OUT
                    if error == 0:
                        offsets[number] = offset
                        self.produced[number] += counts[number]
            if len(offsets) < len(counts):
                self.find_leaders()
        return offsets

    def burst(self, records_per_partition, batch_records=50):
        for _ in range(round(records_per_partition / batch_records)):
            self.produce(dict.fromkeys(self.partitions, batch_records))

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
    """Hosts consumers of one client library."""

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
        with contextlib.suppress(BrokenPipeError), self.process:
            self.process.kill()
            for reader in self.readers:
                reader.join()


class Member:
    """A consumer in the process that the deployment has for its client library."""

    def __init__(self, group):
        self.group, self.name, self.partitions, self.events = group, group.deployment.new_name(), [], collections.Counter()

    def start(self):
        self.start_in(self.group.deployment.host(self.group.client))

    def start_in(self, host):
        self.host, host.members[self.name] = host, self
        self.set(**self.group.options)

    def stop(self):
        self.set(stop=1)

    def set(self, **options):
        self.host.process.stdin.write(' '.join([self.name, *('%s=%s' % pair for pair in options.items())]) + '\n')

    def handle(self, event, words):
        if event == 'assigned':
            self.partitions = list(map(int, words))
        elif event == 'processed':
            for word in words:
                self.group.note_processed(*map(int, word.split(':')))
        self.events[event] += 1


class Service(Member):
    """A consumer in a process of its own, which a supervisor starts again `restart_s` after each exit. `stop` sends SIGKILL."""

    def start(self):
        self.stopping = threading.Event()
        self.supervisor = threading.Thread(target=self.supervise, daemon=True)
        self.supervisor.start()
        resources.register(self)

    def supervise(self):
        while not self.stopping.is_set():
            with contextlib.closing(ClientProcess(self.group.client, self.group.deployment.log)) as host:
                resources.unregister(host)
                self.start_in(host)
                while host.process.poll() is None and not self.stopping.wait(0.25):
                    pass
            self.partitions = []
            self.events['exited'] += 1
            self.stopping.wait(self.group.restart_s)
        self.events['stopped'] += 1

    def handle(self, event, words):
        super().handle(event, words)
        if event == 'crashing' and self.group.options['exit'] == 'kill':
            self.host.process.kill()

    def stop(self):
        self.stopping.set()

    def close(self):
        self.stop()
        self.supervisor.join()


class Group:
    """A consumer group. `options` apply to members that start later. With `restart_s`, each member is a Service.

    `skipped` has the (partition, sequence number) of each record that was passed over.
    """

    def __init__(self, deployment, topic, client, protocol, restart_s=None, **options):
        self.deployment, self.topic, self.name, self.client, self.restart_s = deployment, topic, deployment.new_name(), client, restart_s
        self.members, self.positions, self.skipped = [], [0] * len(topic.partitions), set()
        self.options = {'bootstrap.servers': deployment.address, 'group.id': self.name, 'topics': topic.name, **self.configure(protocol), **options}
        self.description = '%s %s reads %s: %s, %s, %s' % (type(self).__name__, self.name, topic.name, client, protocol, options)

    def configure(self, protocol):
        """Returns the options that this type of group needs."""
        return {'group.protocol': protocol, 'auto.offset.reset': 'earliest'}

    def note_processed(self, partition, sequence):
        if sequence > self.positions[partition]:
            self.skipped.update((partition, missed) for missed in range(self.positions[partition], sequence))
        self.skipped.discard((partition, sequence))
        self.positions[partition] = max(self.positions[partition], sequence + 1)

    def has_processed(self, partition, sequence):
        return sequence < self.positions[partition] and (partition, sequence) not in self.skipped

    def start(self, count):
        self.deployment.log('%d x %s' % (count, self.description))
        for _ in range(count):
            self.members.append(Service(self) if self.restart_s else Member(self))
            self.members[-1].start()
        return self

    def stop(self, members=None):
        """Closes some or all members, and returns their number."""
        members = list(members or self.members)
        for member in members:
            member.stop()
            self.members.remove(member)
        wait_until('the consumers of %s close' % self.name, lambda: all(member.events['stopped'] for member in members))
        return len(members)

    def run_once(self):
        """Runs a job, which drains the topic and leaves. It gets 50 further records for each partition once it has started."""
        self.start(1)
        time.sleep(3)
        self.topic.burst(50)
        ends = list(self.topic.produced)
        wait_until('group %s drains its topic' % self.name, lambda: all(map(int.__ge__, self.positions, ends)) and not self.skipped)
        self.stop()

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


class ShareGroup(Group):
    """Its members finish records in any order, so `skipped` has those that are unfinished before the last finished one."""

    def configure(self, _):
        self.deployment.set_config(GROUP_RESOURCE, self.name, 'share.auto.offset.reset', 'earliest')
        return dict(api='share')

    def lags(self):
        unfinished = collections.Counter(partition for partition, _ in self.skipped.copy())
        return [lag + unfinished[partition] for partition, lag in enumerate(super().lags())]

    def is_balanced(self):
        return bool(self.members)  # A share consumer does not reveal its assignment.


class StreamsGroup(Group):
    """A stateful Kafka Streams application. Its protocol is "classic" or "streams" (KIP-1071)."""

    def configure(self, protocol):
        return {'api': 'streams', 'group.protocol': protocol, 'state.dir': self.deployment.cluster.root + '/streams'}

    def is_balanced(self):
        """An instance may have no task for ten minutes, which is the default of probing.rebalance.interval.ms."""
        return sorted(sum((member.partitions for member in self.members), [])) == list(self.topic.partitions)


class Deployment:
    """Starts the first `nodes` nodes of a cluster. `log` receives the lines of the transcript."""

    def __init__(self, random, log, cluster, nodes):
        self.random, self.log, self.cluster, self.names, self.hosts = random, log, cluster, set(), {}
        self.start_nodes(nodes)
        self.address, self.conn = ','.join(node.address for node in cluster.brokers[:nodes]), cluster.broker(1).connect()
        resources.register(self.conn.sock)
        wait_until('there is a group coordinator', lambda: self.conn.find_coordinator('any')[0] == 0)

    def start_nodes(self, count):
        for node in [node.start(wait=False) for node in self.cluster.brokers[:count] if node.starts == 0]:
            node.wait_ready()

    def set_config(self, resource_type, name, key, value):
        resource = dict(ResourceType=resource_type, ResourceName=name, Configs=[dict(Name=key, Value=value)])
        response, = self.conn.call('IncrementalAlterConfigs', 0, Resources=[resource])['Responses']
        assert response['ErrorCode'] == 0, response

    def read_config(self, resource_type, name, key):
        result, = self.conn.call('DescribeConfigs', 1, Resources=[dict(ResourceType=resource_type, ResourceName=name, ConfigurationKeys=[key])])['Results']
        assert result['ErrorCode'] == 0, result
        return next((config['Value'] for config in result['Configs']), None)

    def committed_offsets(self, group):
        """Returns {(topic, partition): offset}."""
        with self.cluster.broker(self.conn.find_coordinator(group)[1]).connect() as conn:
            topics = conn.call('OffsetFetch', 3, GroupId=group, Topics=None)['Topics']
        return {(topic['Name'], row['PartitionIndex']): row['CommittedOffset'] for topic in topics for row in topic['Partitions']}

    def is_in_sync(self, node_id=1):
        """Returns true if a node sees every replica in its ISR."""
        with self.cluster.broker(node_id).connect() as conn:
            return all(set(replicas) == set(isr) for _, replicas, isr in conn.metadata().values())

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

    def add_idle_groups(self, topic_name, partitions, count, end_offset=10):
        names = [self.new_name() for _ in range(count)]
        for name in names:
            offsets = {number: self.random.randint(0, end_offset) for number in partitions}
            wait_until('an idle group commits', lambda: self.commit(name, topic_name, offsets))
        return names

    def commit(self, group, topic_name, offsets):
        error, node_id = self.conn.find_coordinator(group)
        if error:
            return False
        with self.cluster.broker(node_id).connect() as conn:
            return not any(conn.commit_offsets(group, topic_name, offsets).values())

    def run_console(self, *words):
        source = [] if '--replay' in words else ['-b', self.address]
        return subprocess.run([BARNABAS, *source, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=180, env=dict(os.environ, XDG_STATE_HOME=self.cluster.root))

    def read_json(self, *words):
        done = self.run_console(*words, '--format', 'json')
        assert done.stdout and 0 <= done.returncode <= 3, 'barnabas %s exited with %d: %s' % (' '.join(words), done.returncode, done.stderr)
        return json.loads(done.stdout)
