"""Topics with real producers and consumers. The truth about a group is what its consumers report, not what the broker says.

The programs in clients/ read lines of the form "CLIENT_ID KEY=VALUE...", which start or change a consumer. A key with a dot is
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
    rewind      the consumer seeks back by this many records, once, and then commits no more; it needs enable.auto.commit=false
    stop        1 to close the consumer

They print "CLIENT_ID EVENT", where the event is "processed PARTITION:SEQUENCE...", "assigned PARTITION...", "blocked", "retrying",
"crashing", "rewound", "released", "renewed", "restoring", "error TEXT" or "stopped". A record's value starts with its sequence number in the
partition (int32) and a mark (one byte), which makes it a poison record or a long job.
"""
import collections
import contextlib
import json
import logging
import random
import struct
import subprocess
import threading
import time
from pathlib import Path

from tests.staged_faults.deployment import GROUP_RESOURCE, wait_until
from tests.support import downloads, resources
from tests.support.downloads import confluent_kafka as kafka
from tests.support.java import compiled, java

FOLDER = Path(__file__).parent / 'clients'
CLIENTS, PROTOCOLS = ('java', 'librdkafka'), ('classic', 'consumer')
HOT_KEY = 'product-42'


def consumers_command(client):
    if client == 'java':
        return java('Consumers', class_path=[compiled(FOLDER)], log_level='off')
    return downloads.python_command(FOLDER / 'consumers.py')


class Writer:
    """An idempotent librdkafka producer that writes `factor` times the rates of its topic.

    A fault may also change `target`, the name to which it writes, and `clock`, which gives the timestamps in seconds.
    """

    def __init__(self, topic, name=None):
        self.topic, self.name, self.target, self.factor, self.clock = topic, name or topic.deployment.new_name(), topic.name, 1, time.time
        self.retries, self.closing = 0, threading.Event()
        self.connect()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        resources.register(self)

    def connect(self, **settings):
        """Replaces the producer. No record times out, so the sequence numbers never have a gap."""
        def count_retries(statistics):
            rows = json.loads(statistics)['topics'].get(self.target, {}).get('partitions', {}).values()
            self.retries = sum(row['txmsgs'] - row['msgs'] for row in rows)
        with self.topic.lock:
            if hasattr(self, 'producer'):
                self.flush()
            self.producer = kafka.Producer({'bootstrap.servers': self.topic.deployment.bootstrap, 'client.id': self.name, 'log_level': 0,
                                            'enable.idempotence': True, 'message.timeout.ms': 0, 'stats_cb': count_retries, **settings})

    def flush(self):
        assert self.producer.flush(120) == 0, 'topic %s does not accept records' % self.target

    def send(self, counts, is_marked=False):
        topic = self.topic
        with topic.lock:
            for number, count in counts.items():
                for sequence in range(topic.produced[number], topic.produced[number] + count):
                    key = HOT_KEY if number == topic.hot and random.random() < 0.8 else 'customer-%d' % random.randrange(10000, 99999)
                    self.producer.produce(self.target, struct.pack('>i?', sequence, is_marked) + topic.padding, key,
                                          number if self.target == topic.name else -1, timestamp=int(self.clock() * 1000))
                topic.produced[number] += count
            self.producer.poll(0)

    def run(self):
        due, last = [0] * len(self.topic.partitions), time.monotonic()
        while not self.closing.wait(0.5):
            now = time.monotonic()
            due, last = [rest % 1 + count for rest, count in zip(due, self.topic.arrivals(self.factor * (now - last)))], now
            self.send(dict(enumerate(map(int, due))))

    def close(self):
        self.closing.set()
        self.thread.join()
        self.producer = None


class Topic:
    """A topic whose partition P prefers the leader leaders[P], has further replicas on `nodes`, and receives rates[P] records per second.

    With a `rate` of None, it stays empty and has no writer. Four of five records in the partition `hot` have HOT_KEY.
    """

    def __init__(self, deployment, leaders, rate, nodes=(), configs=()):
        self.deployment, self.name, self.leaders = deployment, deployment.topic_prefix + deployment.new_name(), list(leaders)
        self.partitions, self.rates, self.produced, self.hot = range(len(leaders)), [rate or 0] * len(leaders), [0] * len(leaders), None
        self.padding, self.lock, nodes = bytes(deployment.random.randint(100, 400)), threading.RLock(), nodes or deployment.followers
        self.nodes = {*leaders, *nodes}
        deployment.assign_topic(self.name, [[leader, *(node for node in nodes if node != leader)] for leader in leaders], configs)
        if rate is not None:
            self.writer = Writer(self)
            self.burst(10, 10)

    def arrivals(self, seconds):
        return [rate * seconds for rate in self.rates]

    def produce(self, counts, is_marked=False):
        """Appends {partition: count} records, and returns {partition: the sequence number of the last one}."""
        with self.lock:
            self.writer.send(counts, is_marked)
            self.writer.flush()
            return {number: self.produced[number] - 1 for number in counts}

    def burst(self, records_per_partition, batch_records=50):
        for _ in range(round(records_per_partition / batch_records)):
            self.produce(dict.fromkeys(self.partitions, batch_records))


class ClientProcess:
    """Hosts consumers of one client library."""

    def __init__(self, client):
        self.members = {}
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
                    logging.info(line.rstrip())

    def read_log(self):
        for line in self.process.stderr:
            logging.info(line.rstrip()[:300])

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
        processes, client = self.group.deployment.client_processes, self.group.client
        self.start_in(processes.get(client) or processes.setdefault(client, ClientProcess(client)))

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
            with contextlib.closing(ClientProcess(self.group.client)) as host:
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
        self.options = {'bootstrap.servers': deployment.bootstrap, 'group.id': self.name, 'topics': topic.name, **self.configure(protocol), **options}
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
        logging.info('%d x %s' % (count, self.description))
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
        return {'api': 'streams', 'group.protocol': protocol, 'state.dir': self.deployment.root + '/streams'}

    def is_balanced(self):
        """An instance may have no task for ten minutes, which is the default of probing.rebalance.interval.ms."""
        return sorted(sum((member.partitions for member in self.members), [])) == list(self.topic.partitions)
