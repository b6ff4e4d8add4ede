"""Measures `barnabas mirror run` beside MirrorMaker 2 or another build, and its latency over a long link. Each cluster has one node.

    python3 -m tests.bench.mirror [PAIRS [MEGABYTES [PARTITIONS [SECONDS]]]]    default: 3 pairs, 500 MB, 1,000 partitions, 30 s
    python3 -m tests.bench.mirror idle BUILD [SECONDS]                          default: 300 s
    python3 -m tests.bench.mirror speed BUILD [PAIRS [MEGABYTES]]               default: 5 pairs, 500 MB

In the first form, the source is Barnabas, and the parts are:

Cost     Each process copies its own topic of 8 partitions, while librdkafka writes MEGABYTES of 1 KB records in lz4 batches as fast as it
         can. They take turns, after one turn to warm up. A GB counts the records before compression. MirrorMaker 2 has the heap of its
         start script, writes lz4 batches of up to 256 KiB, and is not charged for its JIT compiler. Memory is the peak resident size.
Latency  2,000 records a second go to PARTITIONS partitions for SECONDS. The time runs from a record's creation in the source's producer
         to its arrival in a consumer of the destination. The mirror is 60 ms (round trip) from one cluster, and then from the other.

In the others, the source is Apache Kafka. BUILD is the build directory of another release, such as 0.13.0. Each build has its own
mirror and its own destination.

idle     The source has 500 partitions with a record each, and 500 groups without members. After both mirrors have settled, this counts
         the bytes that each destination appends to __consumer_offsets, and the requests that each mirror sends to the source. A busy
         machine lowers the other build's figures. The default spans one period in which the coordinator stores each report once.
speed    The mirrors take turns to copy MEGABYTES of 1 KB records in 8 partitions without a rate limit, after one turn to warm up.
         The time runs from the creation of the copy to its last record.

The data is kept under $TMPDIR (default /var/tmp), and needs up to 4 GB. The first form takes about 3 minutes on two cores.
Build barnabasd, barnabas, bench_client and bench_delay_proxy, and set BARNABAS_BUILD. Exits with 1 if a target is missed.
"""
import collections
import contextlib
import glob
import os
import re
import select
import statistics
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from tests.bench.broker_helpers import BENCHMARK_KAFKA, report, wait_for
from tests.bench.cloud.hardware import Program
from tests.bench.suite.file_systems import describe_host
from tests.bench.suite.systems import process_cpu_s, run_client, thread_cpu_s
from tests.console import socks_proxy
from tests.integration.mirror_fixture import Console, Side
from tests.support import resources
from tests.support.cluster import free_ports, read
from tests.support.downloads import mirror_maker_jars
from tests.support.java import java
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of
from tests.support.retrying_client import split_batches
from tests.support.software import THIS_BUILD, Barnabas

os.environ.setdefault('TMPDIR', '/var/tmp')  # /tmp is often in memory.
RECORD_BYTES, COST_PARTITIONS, RECORDS_PER_S, ROUND_TRIP_MS = 1000, 8, 2000, 60
IDLE_TOPICS, IDLE_PARTITIONS, IDLE_GROUPS, SETTLE_S = 50, 10, 500, 60
API_NAMES = {1: 'Fetch', 2: 'ListOffsets', 3: 'Metadata', 9: 'OffsetFetch', 16: 'ListGroups', 32: 'DescribeConfigs'}
SINGLE_NODE = ('offsets.topic.replication.factor=1', 'transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1',
               'share.coordinator.state.topic.replication.factor=1', 'share.coordinator.state.topic.min.isr=1')
JVM_OPTIONS = '-Xms256m', '-Xmx2g', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-XX:-UseDynamicNumberOfCompilerThreads'
MIRROR_MAKER_SETTINGS = '''
clusters = source, destination
source.bootstrap.servers = %s
destination.bootstrap.servers = %s
source->destination.enabled = true
source->destination.topics = theirs
replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
source.consumer.isolation.level = read_committed
destination.producer.compression.type = lz4
destination.producer.batch.size = 262144
''' + ''.join('%sreplication.factor = 1\n' % prefix for prefix in (
    '', 'checkpoints.topic.', 'heartbeats.topic.', 'offset-syncs.topic.', 'offset.storage.', 'status.storage.', 'config.storage.'))


def judge(name, value, limit, unit=''):
    print('%-24s %.3f%s; target: at most %g%s' % (name, value, unit, limit, '' if value <= limit else ' MISSED'), flush=True)
    return value <= limit


def start_process(command, **options):
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, **options)
    resources.on_close(process.wait)
    resources.on_close(process.kill)
    return process


def start_mirror_maker(source, destination):
    with open(source.root + '/mirror-maker.properties', 'w') as file:
        file.write(MIRROR_MAKER_SETTINGS % (source.bootstrap, destination.bootstrap))
    return start_process(java('org.apache.kafka.connect.mirror.MirrorMaker', file.name, '--clusters', 'destination',
                              options=JVM_OPTIONS, log_level='error', jars=mirror_maker_jars()))


def cpu_s(process):
    compilers = [task for task in glob.glob('/proc/%d/task/*' % process.pid) if 'CompilerThre' in read(task + '/comm')]
    return process_cpu_s(process.pid) - sum(map(thread_cpu_s, compilers))


def peak_mb(process):
    return int(re.search(r'VmHWM:\s*(\d+)', read('/proc/%d/status' % process.pid))[1]) * 1024 / 1e6


def measure_cost(pairs, megabytes):
    source, destination = Side(1).start(), Side(1).start()
    for topic in 'theirs', 'ours':
        source.create(topic, COST_PARTITIONS)
    processes = {'theirs': start_mirror_maker(source, destination),
                 'ours': Console('-b', destination.bootstrap, 'mirror', 'run', '--source', source.bootstrap, 'ours').process}

    def cpu_s_per_gb(topic):
        process = processes[topic]
        before = cpu_s(process)
        run_client(source.bootstrap, 'produce', topic, COST_PARTITIONS, megabytes * 10 ** 6 // RECORD_BYTES, RECORD_BYTES,
                   'compression.type=lz4', 'linger.ms=20')
        ends = source.requests.ends(topic)
        wait_for('the copy of ' + topic, lambda: process.poll() is not None or destination.requests.ends(topic) == ends, 600)
        assert process.poll() is None, 'the process that copies %s has exited' % topic
        return (cpu_s(process) - before) * 1000 / megabytes
    _, *runs = [tuple(map(cpu_s_per_gb, processes)) for _ in range(1 + pairs)]
    memory = tuple(map(peak_mb, processes.values()))
    jar, = map(os.path.basename, glob.glob(mirror_maker_jars() + '/connect-mirror-[0-9]*.jar'))
    names = 'MirrorMaker 2 (%s)' % jar.removeprefix('connect-mirror-').removesuffix('.jar'), 'mirror'
    report('CPU time per GB', 's', runs, names)
    report('peak memory', 'MB', [memory], names)
    stored = [sum(map(os.path.getsize, glob.glob('%s/%s-*/*.log' % (destination.brokers[0].data, topic)))) / 1e6 for topic in processes]
    report('stored copy', 'MB', [stored], names)
    return [judge('CPU time ratio', statistics.median(ours / theirs for theirs, ours in runs), 0.15),
            judge('memory ratio', memory[1] / memory[0], 0.1)]


def start_behind_proxy():
    """Returns a cluster, the proxy before its second listener, and the address of that proxy."""
    side = Side(1)
    node, (port, proxy_port) = side.brokers[0], free_ports(2)
    node.settings += [f'listeners=PLAINTEXT://{node.address},FAR://127.0.0.1:{port},CONTROLLER://{node.controller_address}',
                      f'advertised.listeners=PLAINTEXT://{node.address},FAR://127.0.0.1:{proxy_port}',
                      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT,CONTROLLER:PLAINTEXT']
    proxy = Program('bench_delay_proxy', proxy_port, port)
    proxy.call(0)
    return side.start(), proxy, '127.0.0.1:%d' % proxy_port


def measure_latency(partitions, seconds, far_side):
    (source, source_proxy, source_address), (destination, destination_proxy, destination_address) = start_behind_proxy(), start_behind_proxy()
    (source_proxy if far_side == 'source' else destination_proxy).call(ROUND_TRIP_MS / 2)
    source.create('flow', partitions)
    run_client(source.bootstrap, 'produce', 'flow', partitions, partitions, RECORD_BYTES)
    mirror = Console('-b', destination_address, 'mirror', 'run', '--source', source_address, 'flow')
    mirror.until('the topic', lambda: destination.requests.partitions('flow'))
    count = RECORDS_PER_S * seconds
    # Before its schedule begins, the client writes one more record to each partition.
    consumer = start_process(['timeout', str(seconds + 120), 'kcat', '-b', destination.bootstrap, '-C', '-t', 'flow', '-o', 'beginning', '-q', '-u',
                              '-c', str(2 * partitions + count), '-f', '%o %T\n', '-X', 'fetch.wait.max.ms=100'], stdout=subprocess.PIPE)
    for _ in range(partitions):
        assert consumer.stdout.readline(), mirror.log()
    with ThreadPoolExecutor() as pool:
        producer = pool.submit(run_client, source.bootstrap, 'rate=%d' % RECORDS_PER_S, 'flow', partitions, count, RECORD_BYTES,
                               'compression.type=lz4', 'linger.ms=20')
        latencies = sorted(time.time() - int(created_ms) / 1000 for offset, created_ms in map(bytes.split, consumer.stdout) if int(offset) >= 2)
        acknowledgements_us = producer.result()
    assert len(latencies) == count, 'only %d of %d records arrived:\n%s' % (len(latencies), count, mirror.log())
    print('far %-20s median %.3f s, maximum %.3f s; p99 of the acknowledgements on the source %.3f s; mirror: %.1f s of CPU time, %.0f MB' % (
        far_side, statistics.median(latencies), latencies[-1], acknowledgements_us[count * 99 // 100] / 1e6, cpu_s(mirror.process), peak_mb(mirror.process)))
    return judge('p99, far ' + far_side, latencies[count * 99 // 100], 1, ' s')


class CountingProxy(socks_proxy.Proxy):
    """Counts the requests that pass, by their API."""

    def __init__(self):
        self.keys = []
        super().__init__({})
        resources.register(self)

    def forward(self, client, node):
        pending = b''
        with contextlib.suppress(OSError):
            while True:
                for sender in select.select([client, node], [], [])[0]:
                    if not (data := sender.recv(1 << 20)):
                        return
                    (node if sender is client else client).sendall(data)
                    pending += data if sender is client else b''
                    while len(pending) >= (size := 4 + int.from_bytes(pending[:4])):
                        self.keys.append(int.from_bytes(pending[4:6]))
                        pending = pending[size:]


def start_destinations(build):
    """Returns (console, destination) for the other build, and for this one."""
    other = Barnabas(os.path.abspath(build + '/broker/barnabasd'))
    return [(program, Side(1, software=software).start())
            for program, software in ((os.path.abspath(build + '/console/barnabas'), other), (BARNABAS, THIS_BUILD))]


def count_bytes(requests, key, offset, end):
    """Returns the size of a partition's batches between two offsets. The size of its files lags behind the journal."""
    size = 0
    while offset < end:
        topics = [dict(Topic=key[0], Partitions=[dict(Partition=key[1], FetchOffset=offset, PartitionMaxBytes=1 << 20)])]
        row = requests.conn().call('Fetch', 11, ReplicaId=-1, MaxBytes=1 << 20, Topics=topics)['Responses'][0]['Partitions'][0]
        assert row['ErrorCode'] == 0
        for batch in split_batches(row['Records']):
            base, last_delta, count = struct.unpack_from('>q15xi30xi', batch)
            assert (base, count) == (offset, last_delta + 1), '%s-%d has been compacted at offset %d' % (*key, offset)
            size += len(batch) if offset < end else 0
            offset += count
    return size


def measure_idle(build, seconds=300):
    source = Side(1, *SINGLE_NODE, software=BENCHMARK_KAFKA).start()
    topics = ['idle.%d' % number for number in range(IDLE_TOPICS)]
    for topic in topics:
        source.create(topic, IDLE_PARTITIONS)
        source.requests.produce(topic, dict.fromkeys(range(IDLE_PARTITIONS), batch_of([b'value'])), lambda *_: None)
    groups = {'group.%d' % number: {(topics[number % IDLE_TOPICS], number // IDLE_TOPICS): 1} for number in range(IDLE_GROUPS)}
    for group, offsets in groups.items():
        source.requests.commit(group, offsets)
    sides = []
    for program, destination in start_destinations(build):
        proxy = CountingProxy()
        mirror = Console('-b', destination.bootstrap, 'mirror', 'run', '--source', 'source', program=program,
                         contexts='[source]\nbootstrap.servers = %s\nsocks5 = %s\n' % (source.bootstrap, proxy.address))
        mirror.until('the copy', lambda: 'up to date with %d topics' % IDLE_TOPICS in mirror.log(), 300)
        for group, offsets in groups.items():
            mirror.until('the offsets', lambda: destination.requests.offsets(group) == offsets, 300)
        # Otherwise compaction would remove most of the reports before they are counted.
        destination.command('topic', 'alter', '__consumer_offsets', 'min.compaction.lag.ms=86400000')
        sides.append((destination, proxy, mirror))

    def count():
        return [(destination.requests.ends('__consumer_offsets'), len(proxy.keys)) for destination, proxy, _ in sides]
    time.sleep(SETTLE_S)
    before = count()
    time.sleep(seconds)
    after = count()
    megabytes, rates = [], []
    for name, (destination, proxy, mirror), (starts, first), (ends, end) in zip(('other', 'this'), sides, before, after):
        assert starts != ends and {report.state for report in destination.requests.reports().values()} == {'following'}, mirror.log()[-2000:]
        megabytes.append(sum(count_bytes(destination.requests, key, starts[key], ends[key]) for key in ends) * 86400 / seconds / 1e6)
        rates.append((end - first) / seconds)
        print('requests a second, %s: %s' % (name, ', '.join(
            '%s %.1f' % (API_NAMES.get(key, 'API %d' % key), count / seconds) for key, count in collections.Counter(proxy.keys[first:end]).most_common())))
    report('reports a day', 'MB', [megabytes], ('other', 'this'))
    report('requests a second', '', [rates], ('other', 'this'))
    return [judge('ratio of bytes', megabytes[1] / megabytes[0], 0.05), judge('ratio of requests', rates[1] / rates[0], 0.05)]


def measure_speed(build, pairs=5, megabytes=500):
    source = Side(1, *SINGLE_NODE, software=BENCHMARK_KAFKA).start()
    source.create('backlog', COST_PARTITIONS)
    run_client(source.bootstrap, 'produce', 'backlog', COST_PARTITIONS, megabytes * 10 ** 6 // RECORD_BYTES, RECORD_BYTES, 'linger.ms=20')
    ends = source.requests.ends('backlog')

    def copy(program, destination):
        mirror = Console('-b', destination.bootstrap, 'mirror', 'run', '--source', source.bootstrap, '--throttle', '100GB', program=program)
        wait_for('the topic', lambda: destination.requests.partitions('backlog'))
        began = time.monotonic()
        wait_for('the copy', lambda: destination.requests.ends('backlog') == ends, 600)
        return time.monotonic() - began, cpu_s(mirror.process)

    def run_pair(number):
        with resources.scope():
            order = -1 if number % 2 else 1
            return [copy(*side) for side in start_destinations(build)[::order]][::order]
    _, *runs = map(run_pair, range(1 + pairs))
    report('speed', 'MB/s', [(megabytes / other[0], megabytes / this[0]) for other, this in runs], ('other', 'this'))
    report('CPU time per GB', 's', [(other[1] * 1000 / megabytes, this[1] * 1000 / megabytes) for other, this in runs], ('other', 'this'))
    return [judge('ratio of times', statistics.median(this[0] / other[0] for other, this in runs), 1.05)]  # The rest is noise.


def main():
    if '--help' in sys.argv or len(sys.argv) > 5 or sys.argv[1:] in (['idle'], ['speed']):
        sys.exit(__doc__)
    if sys.argv[1:2] in (['idle'], ['speed']):
        print('on %s, %d cores' % (describe_host(), len(os.sched_getaffinity(0))), flush=True)
        with resources.scope():
            results = (measure_idle if sys.argv[1] == 'idle' else measure_speed)(sys.argv[2], *map(int, sys.argv[3:]))
        sys.exit(0 if all(results) else 1)
    pairs, megabytes, partitions, seconds = map(int, sys.argv[1:] + [3, 500, 1000, 30][len(sys.argv) - 1:])
    print('%d pairs of %d MB, and %d partitions for %d s, on %s, %d cores' % (
        pairs, megabytes, partitions, seconds, describe_host(), len(os.sched_getaffinity(0))), flush=True)
    with resources.scope():
        results = measure_cost(pairs, megabytes)
    for far_side in 'source', 'destination':
        with resources.scope():
            results.append(measure_latency(partitions, seconds, far_side))
    sys.exit(0 if all(results) else 1)


if __name__ == '__main__':
    main()
