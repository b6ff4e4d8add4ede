"""Measures reads from tiered storage, and the replacement of a broker, on an S3 server on loopback.

    python3 -m tests.bench.tiered_storage [BUILD_DIR [PAIRS [MEGABYTES [PART...]]]]      default: 5 pairs, 4,000 MB, both parts

read     One broker has a quarter of MEGABYTES in remote storage. curl downloads the objects one after another, and a
         consumer then reads the same bytes with Fetch requests of 1 MiB. The target applies to the bare consumer, which
         like curl discards what it receives. librdkafka's rate is shown beside its rate for local data. A producer then
         sends 500 records per second to another topic, with and without a bare consumer of remote data. Its latency
         beside curl shows what the server alone costs on the same cores.
replace  Three nodes hold a partition of MEGABYTES. One loses its disk, and the time from its start until it is in the
         ISR is measured: without tiering, with 95 % of the data only remote, and also with
         Kafka's default for follower.fetch.last.tiered.offset.enable.

The data is kept under $TMPDIR (default /var/tmp), and needs four times MEGABYTES. Build barnabasd and bench_client.
tests/support/s3_server.py describes the choice of the server. Exits with 1 if a target is missed.
"""
import glob
import multiprocessing
import os
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import time

from tests.bench.broker_helpers import wait_for
from tests.bench.suite import systems
from tests.bench.suite.workloads import NO_LINGER, percentile
from tests.support import s3_server
from tests.support.cluster import read
from tests.support.kafka_client import Conn, text
from tests.support.programs import BUILD
from tests.support.record_batch_builder import batch

os.environ.setdefault('TMPDIR', '/var/tmp')  # /tmp is often in memory.
RECORDS_PER_BATCH, RECORD_BYTES = 250, 1000
SETTINGS = ('remote.log.storage.system.enable=true', 'remote.log.manager.task.interval.ms=500')


def start_brokers(binary, nodes, s3):
    return systems.Barnabas(binary, nodes, *SETTINGS, *map('='.join, s3.settings().items()))


def local_segments(node, topic):
    return sorted(glob.glob('%s/%s-0/*.log' % (node.data, topic)))


def fill_topic(system, topic, megabytes, segment_count, local_segment_count=None):
    """Creates a topic with one partition, which is tiered if `local_segment_count` is set. Returns its record count."""
    records = batch(RECORDS_PER_BATCH, RECORD_BYTES)
    per_segment = max(megabytes * 10 ** 6 // segment_count // len(records), 5)
    configs = {'segment.bytes': per_segment * len(records)}
    if local_segment_count:
        configs.update({'remote.storage.enable': 'true', 'local.retention.bytes': (local_segment_count - 1) * configs['segment.bytes'] + 1})
    with Conn(system.address) as conn:
        wait_for('topic creation', lambda: conn.create_topic(topic, 1, len(system.nodes), [(k, str(v)) for k, v in configs.items()]) == 0)
        leader = system.cluster.broker(wait_for('a leader', lambda: max(conn.leaders(topic).get((topic, 0), 0), 0)))
    with Conn(leader.address) as conn:
        wait_for('the first batch', lambda: conn.produce(topic, {0: records})[0][0] == 0)
        for _ in range(segment_count * per_segment - 1):
            assert conn.produce(topic, {0: records})[0][0] == 0
    wait_for('local retention', lambda: len(local_segments(leader, topic)) <= (local_segment_count or segment_count), 1800)
    os.sync()
    return segment_count * per_segment * RECORDS_PER_BATCH


def consume(address, topic, end_offset):
    """Reads the offsets below `end_offset`, and returns their size in bytes. It parses only the batch headers."""
    buffer, offset, total = bytearray(2 << 20), 0, 0
    records_at = 46 + len(text(topic))  # In a Fetch v4 response without aborted transactions.
    with Conn(address) as conn:
        conn.sock.settimeout(None)  # MSG_WAITALL needs a blocking socket.
        while offset < end_offset:
            conn.send(1, 4, struct.pack('>iiiibi', -1, 500, 1, 50 << 20, 0, 1) + text(topic) + struct.pack('>iiqi', 1, 0, offset, 1 << 20))
            size = struct.unpack('>i', conn.receive(4))[0]
            assert conn.sock.recv_into(buffer, size, socket.MSG_WAITALL) == size
            assert struct.unpack_from('>h', buffer, records_at - 26) == (0,), 'the Fetch request failed'
            at = records_at
            while at < size:
                base_offset, length, last_delta = struct.unpack_from('>qi11xi', buffer, at)
                assert base_offset == offset
                offset, at = offset + last_delta + 1, at + 12 + length
            total += size - records_at
    return total


def repeat(function, *arguments):
    while True:
        function(*arguments)


def download(s3):
    """Downloads every remote segment with curl, on one connection. Returns the rate in MB/s."""
    urls = [part for key in s3.keys() if key.endswith('.log') for part in ('-o', os.devnull, f'{s3.url}/{s3_server.BUCKET}/{key}')]
    start = time.monotonic()
    sizes = subprocess.check_output(['curl', '-sSf', '--noproxy', '*', '--aws-sigv4', f'aws:amz:{s3_server.REGION}:s3', '-w', '%{size_download} ',
                                     '-u', f'{s3_server.ACCESS_KEY}:{s3_server.SECRET_KEY}',
                                     '-H', 'x-amz-content-sha256: UNSIGNED-PAYLOAD', *urls])
    return sum(map(int, sizes.split())) / 1e6 / (time.monotonic() - start)


def megabytes_per_second(transfer):
    start = time.monotonic()
    return transfer() / 1e6 / (time.monotonic() - start)


def memory_mb(node, field):
    return int(dict(line.split(':', 1) for line in read('/proc/%d/status' % node.process.pid).splitlines())[field].split()[0]) * 1024 / 1e6


def produce_p99(system, *load):
    """Returns the latency in microseconds. `load` is empty, or a function and its arguments, which another process repeats."""
    process = multiprocessing.Process(target=repeat, args=load)
    if load:
        process.start()
    try:
        latencies = systems.run_client(system.address, 'rate=500', 'produced', 1, 1500, RECORD_BYTES, *NO_LINGER)
        assert not load or process.is_alive(), 'the concurrent transfer failed'
        return percentile(latencies, 99)
    finally:
        if load:
            process.kill()
            process.join()


def report(name, figures, is_met, target):
    print('%-34s %s; target: %s%s' % (name, figures, target, '' if is_met else ' MISSED'), flush=True)
    return is_met


def medians(pairs):
    """Returns the median of each column, and the median ratio of the second to the first."""
    return *map(statistics.median, zip(*pairs)), statistics.median(second / first for first, second in pairs)


def measure_reads(binary, s3, pairs, megabytes):
    segment_count = 9
    with start_brokers(binary, 1, s3) as system:
        node = system.nodes[0]
        count = fill_topic(system, 'remote', megabytes // 4, segment_count, 1) // segment_count * (segment_count - 1)
        fill_topic(system, 'local', megabytes // 4, segment_count)
        fill_topic(system, 'produced', 1, 1)
        node.stop()
        node.start()  # The memory of the uploads must not hide that of the reads.
        with Conn(system.address) as conn:
            assert conn.set_broker_config('', 'log.scrubber.io.max.bytes.per.second', '0') == 0
        time.sleep(2)
        idle_mb = memory_mb(node, 'VmRSS')
        remote = (system.address, 'remote', count)
        rates = []
        for _ in range(pairs):
            cpu_s = [systems.process_cpu_s(s3.process.pid)]
            download_rate = download(s3)
            cpu_s += [systems.process_cpu_s(s3.process.pid), system.cpu_s()]
            rates.append((download_rate, megabytes_per_second(lambda: consume(*remote))))
            used_s = cpu_s[1] - cpu_s[0], systems.process_cpu_s(s3.process.pid) - cpu_s[1], system.cpu_s() - cpu_s[2]
            print('CPU s/GB: the server %.2f for curl, %.2f for the broker; the broker %.2f' % tuple(s * 1e9 / count / RECORD_BYTES for s in used_s))
        extra_mb = memory_mb(node, 'VmHWM') - idle_mb

        def with_librdkafka(topic):
            systems.run_client(system.address, 'consume', topic, 1, count, RECORD_BYTES, 'queued.min.messages=10000000',
                               'queued.max.messages.kbytes=2000000')
            return count * RECORD_BYTES
        print('librdkafka: local %.0f MB/s, remote %.0f MB/s, ratio %.2f' % medians(
            [[megabytes_per_second(lambda: with_librdkafka(topic)) for topic in ('local', 'remote')] for _ in range(pairs)]))
        loads = (), (consume, *remote), (consume, system.address, 'local', count), (download, s3)
        latencies = [[produce_p99(system, *load) for load in loads] for _ in range(pairs)]
    rate, latency = medians(rates), medians([run[:2] for run in latencies])
    print('produce p99 beside a consumer of local data: %.0f us alone, %.0f us, ratio %.2f' % medians([run[::2] for run in latencies]))
    print('produce p99 beside a plain download: %.0f us alone, %.0f us, ratio %.2f' % medians([run[::3] for run in latencies]))
    return [report('remote consumer', 'download %.0f MB/s, consumer %.0f MB/s, ratio %.2f' % rate, rate[2] >= 0.7, 'at least 0.70'),
            report('extra peak memory', '%.0f MB' % extra_mb, extra_mb < 100, 'under 100 MB'),
            report('produce p99', '%.0f us alone, %.0f us with the consumer, ratio %.2f' % latency, latency[2] <= 1.5, 'at most 1.50')]


def replace_broker(system, topic):
    """Returns the seconds from the start of a follower with an empty disk until it is in the ISR."""
    with Conn(system.address) as conn:
        leader = system.cluster.broker(conn.leaders(topic)[topic, 0])
        node = next(node for node in system.nodes if node.node_id not in (leader.node_id, conn.quorum_leader()[0]))
    with Conn(leader.address) as conn:
        node.stop()
        wait_for('the ISR to shrink', lambda: node.node_id not in conn.in_sync(topic))
        shutil.rmtree(node.data)
        os.sync()
        start = time.monotonic()
        node.start(wait=False)
        while node.node_id not in conn.in_sync(topic):
            assert time.monotonic() < start + 1800 and node.process.poll() is None, system.cluster.logs()
            time.sleep(0.01)
        seconds = time.monotonic() - start
    time.sleep(1)
    return seconds


def measure_replacement(binary, s3, runs, megabytes):
    def median_seconds(system):
        return statistics.median(replace_broker(system, 't') for _ in range(runs))

    with systems.Barnabas(binary, 3) as system:
        fill_topic(system, 't', megabytes, 100)
        untiered = median_seconds(system)
    with start_brokers(binary, 3, s3) as system:
        fill_topic(system, 't', megabytes, 100, 5)
        tiered = median_seconds(system)
        with Conn(system.address) as conn:
            assert conn.set_broker_config('', 'follower.fetch.last.tiered.offset.enable', 'false') == 0
        whole_local_log = median_seconds(system)
    print('replacement from the local log start offset: %.2f s, ratio %.3f' % (whole_local_log, whole_local_log / untiered))
    return [report('replacement', '%.2f s without tiering, %.2f s with it, ratio %.3f' % (untiered, tiered, tiered / untiered),
                   tiered <= untiered / 10, 'at most 0.100')]


def main():
    parts = {'read': measure_reads, 'replace': measure_replacement}
    build, pairs, megabytes = sys.argv[1:4] + [str(BUILD), 5, 4000][len(sys.argv) - 1:]
    if '--help' in sys.argv or not set(sys.argv[4:]) <= set(parts):
        sys.exit(__doc__)
    systems.PROGRAMS = build + '/tests/bench/suite'
    results = []
    for name in sys.argv[4:] or parts:
        with s3_server.S3Server() as s3:
            print('%s: %s MB on %s, %d cores' % (name, megabytes, s3.kind, len(os.sched_getaffinity(0))), flush=True)
            results += parts[name](build + '/broker/barnabasd', s3, int(pairs), int(megabytes))
    sys.exit(0 if all(results) else 1)


if __name__ == '__main__':
    main()
