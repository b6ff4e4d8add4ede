"""Gives real brokers a generated past, and continues it with real clients."""

import base64
import itertools
import random
import subprocess
import time
from pathlib import Path

from tests.staged_faults import patterns
from tests.staged_faults.applications import Group, Topic, Writer
from tests.staged_faults.deployment import TOPIC_RESOURCE, wait_until
from tests.support.programs import WRITE_ACTIVITY

LATEST = -1


class PatternTopic(Topic):
    """A topic whose records arrive at random, at the rate of a pattern."""

    def __init__(self, deployment, pattern):
        rng, nodes = deployment.random, [node.node_id for node in deployment.nodes if node.is_running()]
        # The generated records are an eighth of the usual size, so the time index gets as many entries as usual.
        configs = ('retention.ms', '-1'), ('index.interval.bytes', '512')
        super().__init__(deployment, rng.choices(nodes, k=rng.randint(1, 3)), None, configs=configs)
        self.pattern, self.padding, self.client_id = pattern, b'', deployment.new_name()
        self.retention_s = rng.choice([2, 3, 7, 7]) * patterns.DAY

    def arrivals(self, seconds):
        self.rates = [self.pattern.rate(int(time.time())) / len(self.partitions)] * len(self.partitions)
        return [random.binomialvariate(10**5, min(rate * seconds / 10**5, 1)) for rate in self.rates]

    def generate(self, now):
        past, share = patterns.spans(self.pattern, now), 1 / len(self.partitions)
        self.batches = [list(patterns.batches(self.deployment.random, past, share)) for _ in self.partitions]
        self.ends = {number: sum(batch.count for batch in self.batches[number]) for number in self.partitions}

    def start_reader(self, client, protocol, **options):
        """Starts a consumer at the end of the past. Its fetches have as many records as if those had the usual size."""
        wait_ms = {'fetch.max.wait.ms' if client == 'java' else 'fetch.wait.max.ms': 5000}
        group = Group(
            self.deployment, self, client, protocol, **wait_ms, **{'max.partition.fetch.bytes': 32768}, **options
        )
        wait_until('the group commits', lambda: self.deployment.commit(group.name, self.name, self.ends))
        return group.start(1)


def write_logs(node, led):
    """Produces the past of the (topic, partition) pairs that a node leads."""
    with node.connect() as conn:
        for row in itertools.zip_longest(*(topic.batches[number] for topic, number in led)):
            data = [
                {'Name': topic.name, 'PartitionData': [{'Index': number, 'Records': batch.data}]}
                for (topic, number), batch in zip(led, row, strict=True)
                if batch
            ]
            conn.send_call('Produce', 3, Acks=0, TopicData=data)
        for topic, number in led:
            end = topic.ends[number]
            wait_until(
                'the past is written', lambda t=topic, n=number, end=end: conn.list_offset(t.name, n, LATEST) == end
            )


def write_activity(node, led, topic_ids):
    """Writes the files that a stopped node would have if it had seen the past."""
    writers = [text for topic, _ in led for text in (topic_ids[topic.name], topic.client_id)]
    lines = [
        f'{index} {int(batch.first_s)} {int(batch.last_s)} {batch.count}\n'
        for index, (topic, number) in enumerate(led)
        for batch in topic.batches[number]
    ]
    subprocess.run([WRITE_ACTIVITY, node.data, *writers], input=''.join(lines), text=True, check=True)


def create(deployment, topics, is_stored):
    """Fills the logs of the topics, and starts their writers.

    Unless `is_stored`, the brokers then remember nothing but the logs, as after an upgrade.
    """
    now, nodes = time.time(), [node for node in deployment.nodes if node.is_running()]
    for topic in topics:
        topic.generate(now)
    led = {
        node: [
            (topic, number) for topic in topics for number in topic.partitions if topic.leaders[number] == node.node_id
        ]
        for node in nodes
    }
    for node in nodes:
        write_logs(node, led[node])
    for topic in topics:
        deployment.set_config(TOPIC_RESOURCE, topic.name, 'retention.ms', str(topic.retention_s * 1000))
    rows = deployment.conn.call('Metadata', 12, Topics=None)['Topics']
    topic_ids = {row['Name']: base64.urlsafe_b64encode(row['TopicId'].bytes, padded=False).decode() for row in rows}
    for node in reversed(nodes):
        assert node.stop() == 0
        for path in Path(node.data).glob('.barnabas-activity-*'):
            path.unlink()
    for node in nodes if is_stored else ():
        write_activity(node, led[node], topic_ids)
    deployment.start_nodes(len(nodes))
    for topic in topics:
        topic.batches, topic.writer = None, Writer(topic, topic.client_id)
