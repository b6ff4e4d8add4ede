"""Measures what the scrubber adds to produce latency, and how much is copied to repair one batch.

    python3 -m tests.bench.scrub_and_repair [BUILD_DIR [PAIRS [MEGABYTES]]]

scrubber  One broker with default settings, which syncs every write, holds a quarter of MEGABYTES (default 2,000).
          librdkafka produces 1,500 records of 1 KB at 500 per second to the same partition, with the scrubber
          alternately disabled and at its default rate, PAIRS times (default 20). There is no pause between passes.
repair    One bit is flipped in the middle of the leader's copy of a partition of MEGABYTES on three nodes, and a
          consumer fetches that batch. The byte counts are upper bounds: they include all other loopback traffic and
          all other writes of the brokers, but not the consumer's records.

The data is kept under $TMPDIR (default /var/tmp), and needs three times MEGABYTES. Build barnabasd and bench_client.
"""
import glob
import os
import statistics
import struct
import subprocess
import sys
import time

from tests.bench.broker_helpers import wait_for
from tests.bench.suite import systems
from tests.bench.suite.workloads import NO_LINGER, percentile
from tests.support.cluster import read
from tests.support.kafka_client import Conn, text
from tests.support.programs import BUILD
from tests.support.record_batch_builder import batch

os.environ.setdefault('TMPDIR', '/var/tmp')  # /tmp is often in memory.
RATE_SETTING = 'log.scrubber.io.max.bytes.per.second'
RECORDS, RECORDS_PER_SECOND, RECORDS_PER_BATCH = 1500, 500, 250


def io_bytes(system, counter):
    """Returns a counter of /proc/PID/io, summed over the brokers."""
    return sum(int(dict(line.split(': ') for line in read('/proc/%d/io' % node.process.pid).splitlines())[counter])
               for node in system.nodes)


def loopback_bytes():
    return int(next(line for line in read('/proc/net/dev').splitlines() if line.split(':')[0].strip() == 'lo').split(':')[1].split()[0])


def create_partition(system, megabytes):
    """Fills the partition t-0, which node 1 leads, with batches of 250 KB. Returns the size of a batch."""
    records = batch(RECORDS_PER_BATCH, 1000)
    with Conn(system.address) as conn:
        wait_for('topic creation', lambda: system.create_topic(conn, 't', 1, systems.OWN_DEFAULT) == 0)
        wait_for('the first batch', lambda: conn.produce('t', {0: records})[0][0] == 0)
        for _ in range(megabytes * 10 ** 6 // len(records)):
            assert conn.produce('t', {0: records})[0][0] == 0
    os.sync()
    return len(records)


def enable_scrubber(address, enabled):
    """Deletes the dynamic rate, which leaves the default, or sets it to 0."""
    change = b'\1\xff\xff' if enabled else b'\0' + text('0')
    body = struct.pack('>ib', 1, 4) + text('') + struct.pack('>i', 1) + text(RATE_SETTING) + change + b'\0'
    with Conn(address) as conn:
        assert conn.request(44, 0, body).take('iih')[2] == 0


def measure_latency(system, enabled):
    """Returns the p50 and p99 latency in microseconds, and the MB/s that the broker read from the disk."""
    enable_scrubber(system.address, enabled)
    time.sleep(0.1)
    start, before = time.monotonic(), io_bytes(system, 'read_bytes')
    latencies = systems.run_client(system.address, 'rate=%d' % RECORDS_PER_SECOND, 't', 1, RECORDS, 1000, *NO_LINGER)
    rate = (io_bytes(system, 'read_bytes') - before) / (time.monotonic() - start) / 1e6
    return percentile(latencies, 50), percentile(latencies, 99), rate


def measure_scrubber(binary, pairs, megabytes):
    with systems.Barnabas(binary, 1, 'log.scrubber.backoff.ms=0') as system:
        create_partition(system, megabytes)
        runs = []
        for pair in range(pairs):
            order = (-1) ** pair
            runs.append([measure_latency(system, enabled) for enabled in (False, True)[::order]][::order])
            print('pair %d of %d: p99 %.0f us without the scrubber, %.0f us with it' % (pair + 1, pairs, runs[-1][0][1], runs[-1][1][1]),
                  flush=True)
    rate = statistics.median(on[2] for _, on in runs)
    if rate < 1:
        sys.exit('the scrubber read only %.1f MB/s from the disk; set TMPDIR to a file system on a disk' % rate)
    print('the scrubber read %.1f MB/s' % rate)
    for column, name in enumerate(('p50', 'p99')):
        print('produce %s: %.0f us without the scrubber, %.0f us with it; paired ratio: lower quartile %.3f, median %.3f, upper quartile %.3f'
              % (name, *(statistics.median(run[i][column] for run in runs) for i in (0, 1)),
                 *statistics.quantiles((on[column] / off[column] for off, on in runs), method='inclusive')))
    print('target: a median p99 ratio under 1.10', flush=True)


def measure_repair(binary, megabytes):
    with systems.Barnabas(binary, 3, RATE_SETTING + '=0') as system, Conn(system.address) as conn:
        batch_bytes = create_partition(system, megabytes)
        segments = sorted(glob.glob(system.nodes[0].data + '/t-0/*.log'))
        total = sum(map(os.path.getsize, segments))
        position = os.path.getsize(segments[0]) // batch_bytes // 2 * batch_bytes
        with open(segments[0], 'r+b', buffering=0) as file:
            intact = os.pread(file.fileno(), batch_bytes, position)
            os.pwrite(file.fileno(), bytes([intact[batch_bytes // 2] ^ 1]), position + batch_bytes // 2)
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        start, before = time.monotonic(), (loopback_bytes(), io_bytes(system, 'write_bytes'))
        records = wait_for('the batch', lambda: conn.fetch('t', 0, struct.unpack('>q', intact[:8])[0], batch_bytes))
        elapsed = time.monotonic() - start
        time.sleep(2)  # Any further copying counts too.
        network, disk = loopback_bytes() - before[0] - len(records), io_bytes(system, 'write_bytes') - before[1]
        with open(segments[0], 'rb') as file:
            if records != intact or os.pread(file.fileno(), batch_bytes, position) != intact:
                sys.exit('the batch was not repaired:\n' + system.cluster.logs())
    print('repair of a batch of %d bytes in a partition of %.0f MB: the consumer waited %.0f ms' % (batch_bytes, total / 1e6, 1000 * elapsed))
    print('network: %d bytes (%.3f %%); written to disk: %d bytes (%.3f %%); target: under 1 %% each'
          % (network, 100 * network / total, disk, 100 * disk / total))


def main():
    if len(sys.argv) > 4 or '--help' in sys.argv:
        sys.exit(__doc__)
    build, pairs, megabytes = sys.argv[1:] + [str(BUILD), 20, 2000][len(sys.argv) - 1:]
    if int(pairs) < 2:
        sys.exit('PAIRS must be at least 2')
    systems.PROGRAMS = build + '/tests/bench/suite'
    print('file system:', *subprocess.check_output(['df', '--output=fstype,source', os.environ['TMPDIR']], text=True).split()[2:], flush=True)
    measure_scrubber(build + '/broker/barnabasd', int(pairs), int(megabytes) // 4)
    measure_repair(build + '/broker/barnabasd', int(megabytes))


if __name__ == '__main__':
    main()
