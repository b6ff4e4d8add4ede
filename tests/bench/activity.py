"""Measures what the past of topics and groups costs a broker: python3 -m tests.bench.activity [TOPICS [SECONDS]]

Each of the TOPICS (10,000) has ten partitions and a group of its own. Node 1 leads half of the partitions and
coordinates all groups, so it asks node 2 for the other high watermarks. It gets a past in which every topic and group
was always active.

For SECONDS (300), every topic then gets a record each 30 seconds, and `perf` samples the broker's stacks. The past
cannot be turned off, and other background work varies by more than the past costs, so two runs cannot be compared.
A stack counts if it passes through one of SOURCES. This needs Debian's linux-perf, and root.

So little traffic does not fill the buffers of recent samples, so their limit is added to the measured memory.
"""

import contextlib
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, read
from tests.support.programs import BUILD
from tests.support.record_batch_builder import batch

PARTITIONS = 10
CHUNK = 100
ROUND_S = 30
RECORD = batch(1, 100)
STACKS_PER_S = 499
SOURCES = re.compile(r'broker/(history/|metrics/sample_log\.|server/(group_sampler|watermarks)\.)')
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


def output_of(*command, given=None):
    return subprocess.run(command, input=given, capture_output=True, text=True, check=True).stdout


def count_stacks(profile, program):
    """Returns the number of stacks that pass through SOURCES, and that of all stacks."""
    text = output_of('perf', 'script', '--input', profile, '--no-inline', '--fields', 'comm,ip,dso')
    frame = re.compile(rf'(?m)^\s*([0-9a-f]+) \({re.escape(program)}\)')
    stacks = [set(frame.findall(stack)) for stack in text.strip().split('\n\n')]
    addresses = sorted(set().union(*stacks))
    lines = output_of('addr2line', '--exe', program, '--addresses', '--inlines', given='\n'.join(addresses))
    places = re.split(r'(?m)^0x[0-9a-f]+\n', lines)[1:]
    counted = {address for address, place in zip(addresses, places, strict=True) if SOURCES.search(place)}
    assert counted, 'no stack passes through the past; are the line tables missing?'
    return sum(not counted.isdisjoint(stack) for stack in stacks), len(stacks)


def measure_cpu_percents(cluster, names, seconds):
    """Returns the percent of a core for the past, and for the whole broker."""
    node = cluster.broker(1)
    with node.connect() as conn, tempfile.TemporaryDirectory() as folder:
        cluster.until('writable topics', lambda: write(conn, names), 600)
        profile, began_s = f'{folder}/profile', time.monotonic()
        record = f'perf record --quiet --event cpu-clock --freq {STACKS_PER_S} --call-graph dwarf,16384'.split()
        with subprocess.Popen([*record, '-o', profile, '-p', str(node.process.pid), 'sleep', str(seconds)]) as perf:
            for number in range(1, seconds // ROUND_S + 1):
                assert write(conn, names)
                time.sleep(max(began_s + number * ROUND_S - time.monotonic(), 0))
        assert perf.returncode == 0
        counts = count_stacks(profile, str(Path(f'/proc/{node.process.pid}/exe').readlink()))
    return [100 * count / STACKS_PER_S / seconds for count in counts]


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
            cluster.until('writable topics', lambda: write(conn, names), 600)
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
        past_percent, all_percent = measure_cpu_percents(cluster, names, seconds)

        disk_mib = sum(file.stat().st_size for file in Path(node.data).glob('.barnabas-activity-*')) / 2**20
        print(f'CPU time: {past_percent:.2f} % of a core; the whole broker takes {all_percent:.2f} %')
        sample_bytes = (SAMPLE_BYTES_PER_REPLICA + SAMPLE_BYTES_PER_OFFSET) * topic_count * PARTITIONS
        past_mib, samples_mib = full_mib - empty_mib, (SAMPLE_BUFFER_BYTES + sample_bytes) / 2**20
        print(f'Memory: {past_mib:.1f} MiB, and at most {past_mib + samples_mib:.1f} MiB with the recent samples')
        print(f'Disk: {disk_mib:.1f} MiB')


if __name__ == '__main__':
    main(*map(int, sys.argv[1:]))
