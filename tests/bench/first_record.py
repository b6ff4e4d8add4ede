"""Compares `barnabasd dev` with Apache Kafka, from the start of the process to the first record consumed in a group.

    python3 -m tests.bench.first_record [--runs N] [--no-kafka]

After the server reports that it is ready, a client creates a topic, produces a record, joins a classic group and fetches the record.
The `minimal` client retries after 5 ms, so it measures the server. `librdkafka` adds the waiting of a real client.
Exits with 1 if the minimal client's medians miss a target.

Kafka is set up for a quick start: one partition of __consumer_offsets, no rebalance delay or linger, a small heap and cleaner buffer, the
serial collector, only the first compiler tier, and a class data archive as in its image. Formatting its directory is not timed.
"""
import argparse
import contextlib
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.support.cluster import free_ports
from tests.support.downloads import confluent_kafka
from tests.support.java import FAST_START, java
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABASD
from tests.support.record_batch_builder import batch_of
from tests.support.software import CLUSTER_ID, KAFKA_DEFAULTS

TARGETS = {'consumed ms': 0.02, 'PSS MiB': 0.05}
VALUE = b'the first record'


def prepare_barnabas(_):
    """Returns the command, the text that reports readiness, and the address."""
    port, = free_ports(1)
    return [BARNABASD, 'dev', '--port', str(port), '--exit-with-parent'], 'bootstrap.servers=', '127.0.0.1:%d' % port


def prepare_kafka(root):
    address, controller = ('127.0.0.1:%d' % port for port in free_ports(2))
    properties, archive, data = root / 'server.properties', root / 'kafka.jsa', root / 'data'
    properties.write_text('\n'.join([
        *KAFKA_DEFAULTS, 'node.id=1', 'process.roles=broker,controller', 'log.dirs=%s' % data, 'controller.quorum.voters=1@' + controller,
        'listeners=PLAINTEXT://%s,CONTROLLER://%s' % (address, controller), 'offsets.topic.num.partitions=1',
        'offsets.topic.replication.factor=1', 'log.cleaner.dedupe.buffer.size=2097152', 'controller.quorum.append.linger.ms=0',
        'group.coordinator.append.linger.ms=0']))
    shutil.rmtree(data, ignore_errors=True)
    subprocess.run(java('kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', properties), check=True, capture_output=True)
    sharing = '-XX:%s=%s' % ('SharedArchiveFile' if archive.exists() else 'ArchiveClassesAtExit', archive)
    options = '-Xmx256m', *FAST_START, sharing, '-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaRaftServer=info'
    return java('kafka.Kafka', properties, options=options, log_level='warn'), 'Kafka Server started', address


def repeat(attempt):
    deadline = time.monotonic() + 60
    while not (result := attempt()):
        assert time.monotonic() < deadline, 'no success within a minute'
        time.sleep(0.005)
    return result


def minimal(address, mark):
    with Conn(address) as conn:
        def call(api, version, **fields):
            return repeat(lambda: (response := conn.call(api, version, **fields))['ErrorCode'] == 0 and response)
        repeat(lambda: conn.produce('orders', {0: batch_of([VALUE])})[0][0] == 0)
        mark('produced ms')
        call('FindCoordinator', 1, Key='shop')
        joined = call('JoinGroup', 3, GroupId='shop', SessionTimeoutMs=30000, RebalanceTimeoutMs=30000, ProtocolType='consumer',
                      Protocols=[dict(Name='range', Metadata=b'\0\0\0\0\0\1\0\6orders\0\0\0\0')])
        call('SyncGroup', 2, GroupId='shop', GenerationId=joined['GenerationId'], MemberId=joined['MemberId'],
             Assignments=[dict(MemberId=joined['MemberId'], Assignment=b'\0\0\0\0\0\1\0\6orders\0\0\0\1' + bytes(8))])
        mark('assigned ms')
        call('OffsetFetch', 5, GroupId='shop', Topics=[dict(Name='orders', PartitionIndexes=[0])])
        repeat(lambda: VALUE in conn.fetch('orders', 0, 0, 1 << 20))
        mark('consumed ms')


def librdkafka(address, mark):
    producer = confluent_kafka.Producer({'bootstrap.servers': address})
    producer.produce('orders', VALUE)
    assert producer.flush(60) == 0
    mark('produced ms')
    config = {'bootstrap.servers': address, 'group.id': 'shop', 'auto.offset.reset': 'earliest'}
    with contextlib.closing(confluent_kafka.Consumer(config)) as consumer:
        consumer.subscribe(['orders'], on_assign=lambda *_: mark('assigned ms'))
        assert consumer.poll(60).value() == VALUE
        mark('consumed ms')


def memory_mib(pid):
    """PSS counts the pages that forks share once. The RSS of the largest process counts shared libraries in full."""
    pids = [pid, *Path('/proc/%d/task/%d/children' % (pid, pid)).read_text().split()]
    text = ''.join(Path('/proc/%s/smaps_rollup' % each).read_text() for each in pids)
    pss, rss = ([int(kib) / 1024 for kib in re.findall(r'(?m)^%s: +(\d+)' % field, text)] for field in ('Pss', 'Rss'))
    return {'PSS MiB': sum(pss), 'max RSS MiB': max(rss)}


def measure(command, ready_text, address, client):
    sample, began = {}, time.perf_counter()

    def mark(name):
        sample[name] = (time.perf_counter() - began) * 1000
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as server:
        try:
            assert any(ready_text in line for line in server.stdout), 'the server did not start: %s' % command
            mark('ready ms')
            with Conn(address) as conn:
                assert conn.create_topic('orders', 1, 1) == 0
            client(address, mark)
            return {**sample, **memory_mib(server.pid)}
        finally:
            server.terminate()
            server.communicate()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--runs', type=int, default=7)
    parser.add_argument('--no-kafka', action='store_true')
    args = parser.parse_args()
    systems = {'barnabasd dev': prepare_barnabas, **({} if args.no_kafka else {'Kafka': prepare_kafka})}
    print('librdkafka %s, medians of %d runs, load average %.1f' % (confluent_kafka.libversion()[0], args.runs, os.getloadavg()[0]))
    missed = []
    with tempfile.TemporaryDirectory() as root:
        for prepare in systems.values():  # This run fills the page cache, and writes Kafka's archive.
            measure(*prepare(Path(root)), minimal)
        assert args.no_kafka or Path(root, 'kafka.jsa').exists(), 'the JVM wrote no class data archive'
        for client in minimal, librdkafka:
            runs = [{name: measure(*prepare(Path(root)), client) for name, prepare in systems.items()} for _ in range(args.runs)]
            print('\n%-12s' % client.__name__, *('%14s' % name for name in systems))
            for row in runs[0]['barnabasd dev']:
                medians = [statistics.median(run[name][row] for run in runs) for name in systems]
                ratio = medians[0] / medians[-1]
                print('%-12s' % row, *('%14.1f' % value for value in medians), '' if args.no_kafka else '  ratio %.4f' % ratio)
                if client is minimal and not args.no_kafka and row in TARGETS and ratio > TARGETS[row]:
                    missed.append('%s: the ratio %.4f misses the target %.2f' % (row, ratio, TARGETS[row]))
    sys.exit('\n'.join(missed) or 0)


if __name__ == '__main__':
    main()
