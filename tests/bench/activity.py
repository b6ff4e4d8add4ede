"""Measures what the past of topics and groups costs a broker: python3 -m tests.bench.activity [TOPICS [SECONDS]]

Each of the TOPICS (10,000) has ten partitions and a group of its own. Node 1 leads half of the partitions and
coordinates all groups, so it asks node 2 for the other high watermarks. It gets a past in which every topic and group
was always active.

Its CPU time is measured for SECONDS (300) before it has groups or a past, and again with both. Meanwhile every topic
gets a record each 30 seconds. The difference includes the samples of all groups and the saves of all files. Recording
cannot be turned off, so both runs record the batches; the time for one batch is printed separately.

So little traffic does not fill the buffers of recent samples, so their limit is added to the measured memory.
"""

import contextlib
import re
import subprocess
import sys
import time
from pathlib import Path

from tests.bench.broker_helpers import cpu_us
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, read
from tests.support.programs import BUILD
from tests.support.record_batch_builder import batch

PARTITIONS = 10
CHUNK = 100
ROUND_S = 30
RECORD = batch(1, 100)
# The recent samples, as in broker/memory/README.md.
SAMPLE_BUFFER_BYTES = 10 << 20
SAMPLE_BYTES_PER_REPLICA = 48
SAMPLE_BYTES_PER_OFFSET = 16


def chunks(names):
    return [names[at : at + CHUNK] for at in range(0, len(names), CHUNK)]


def create(conn, names, partitions):
    assignments = [{'PartitionIndex': index, 'BrokerIds': [1 + index % 2]} for index in range(partitions)]
    for chunk in chunks(names):
        topics = [
            {'Name': name, 'NumPartitions': -1, 'ReplicationFactor': -1, 'Assignments': assignments} for name in chunk
        ]
        assert not any(
            topic['ErrorCode'] for topic in conn.call('CreateTopics', 4, TimeoutMs=120000, Topics=topics)['Topics']
        )


def write(conn, names):
    """Returns true if every topic has taken a record."""
    errors = 0
    for chunk in chunks(names):
        data = [{'Name': name, 'PartitionData': [{'Index': 0, 'Records': RECORD}]} for name in chunk]
        response = conn.call('Produce', 3, Acks=-1, TimeoutMs=60000, TopicData=data)
        errors += sum(topic['PartitionResponses'][0]['ErrorCode'] != 0 for topic in response['Responses'])
    return errors == 0


def commit(conn, name):
    offsets = [{'PartitionIndex': index, 'CommittedOffset': 0} for index in range(PARTITIONS)]
    topics = [{'Name': name, 'Partitions': offsets}]
    response = conn.call('OffsetCommit', 8, GroupId=name, GenerationIdOrMemberEpoch=-1, Topics=topics)
    return response['Topics'][0]['Partitions'][0]['ErrorCode'] == 0


def measure_cpu_percent(cluster, names, seconds):
    node = cluster.broker(1)
    with node.connect() as conn:
        cluster.until('writable topics', lambda: write(conn, names), 600)
        began_s, began_us = time.monotonic(), cpu_us(node)
        for number in range(1, seconds // ROUND_S + 1):
            assert write(conn, names)
            time.sleep(max(began_s + number * ROUND_S - time.monotonic(), 0))
        return (cpu_us(node) - began_us) / 1e4 / (time.monotonic() - began_s)


def resident_mib_after_start(cluster):
    node = cluster.broker(1).start()
    time.sleep(10)
    return int(re.search(r'RssAnon:\s*(\d+)', read(f'/proc/{node.process.pid}/status'))[1]) / 1024


def main(topic_count=10000, seconds=300):
    names = [f'orders-{number}' for number in range(topic_count)]
    settings = *KAFKA_TIMEOUTS, 'client.memory.max.bytes=1073741824'
    with contextlib.closing(Cluster(2, *settings, controllers=1)) as cluster:
        node = cluster.start().broker(1)
        with node.connect() as conn:
            create(conn, ['__consumer_offsets'], 1)
            create(conn, names, PARTITIONS)
        idle_percent = measure_cpu_percent(cluster, names, seconds)
        with node.connect() as conn:
            cluster.until('a coordinator', lambda: commit(conn, names[0]))
            assert all(commit(conn, name) for name in names)
        topics = cluster.console('topic list')
        pairs = ''.join(
            f'{topic["topic_id"]} {topic["topic"]}\n' for topic in topics if topic['topic'].startswith('orders')
        )

        node.stop(600)
        for file in Path(node.data).glob('.barnabas-activity-*'):
            file.unlink()
        empty_mib = resident_mib_after_start(cluster)
        node.stop(600)
        subprocess.run(
            [f'{BUILD}/tests/bench/history/write_full_activity', node.data], input=pairs, text=True, check=True
        )
        full_mib = resident_mib_after_start(cluster)
        busy_percent = measure_cpu_percent(cluster, names, seconds)

        disk_mib = sum(file.stat().st_size for file in Path(node.data).glob('.barnabas-activity-*')) / 2**20
        print(f'CPU time: {busy_percent - idle_percent:.2f} % of a core, in addition to {idle_percent:.2f} %')
        sample_bytes = (SAMPLE_BYTES_PER_REPLICA + SAMPLE_BYTES_PER_OFFSET) * topic_count * PARTITIONS
        past_mib, samples_mib = full_mib - empty_mib, (SAMPLE_BUFFER_BYTES + sample_bytes) / 2**20
        print(f'Memory: {past_mib:.1f} MiB, and at most {past_mib + samples_mib:.1f} MiB with the recent samples')
        print(f'Disk: {disk_mib:.1f} MiB')


if __name__ == '__main__':
    main(*map(int, sys.argv[1:]))
