"""Compares Barnabas with an earlier build, and with itself at a larger scale.

Each benchmark takes the command-line options and yields rows from report.ratio_row() or report.curve_row(). Most use
a minimal client, because librdkafka does not let its user decide what each request contains.
"""
import contextlib
import glob
import itertools
import json
import os
import random
import socket
import statistics
import struct
import time
from concurrent.futures import ThreadPoolExecutor

from tests.bench.broker_helpers import wait_for
from tests.bench.suite.compaction import compaction
from tests.bench.suite.report import alternate, curve_row, progress, ratio_row
from tests.bench.suite.systems import ALWAYS, NEVER, Barnabas, run_client, thread_cpu_s
from tests.bench.suite.workloads import NO_LINGER, percentile
from tests.support.cluster import ALWAYS_OFFLOAD, read
from tests.support.kafka_client import Conn
from tests.support.record_batch_builder import batch, batch_of

RECORD = batch(1, 1000)
PARTITIONS_PER_TOPIC = 500
NO_FLUSH = 'log.flush.interval.messages=' + NEVER


def one_topic(topic, partitions):
    """Encodes a topic array of one element. `partitions` holds the encoded partition entries."""
    return struct.pack('>ih', 1, len(topic)) + topic.encode() + struct.pack('>i', len(partitions)) + b''.join(partitions)


def fetch_body(topic, partitions, offset):
    entries = [struct.pack('>iqi', index, offset, 1 << 20) for index in range(partitions)]
    return struct.pack('>iiiib', -1, 0, 0, 50 << 20, 0) + one_topic(topic, entries)


def is_online(conn, topic):
    """Returns true if ListOffsets finds a record in every partition of a topic from add_partitions()."""
    entries = [struct.pack('>iq', index, -1) for index in range(PARTITIONS_PER_TOPIC)]
    response = conn.request(2, 1, struct.pack('>i', -1) + one_topic(topic, entries))
    response.take('i'), response.text()
    return all(error == 0 and end > 0 for _, error, _, end in response.array(lambda: response.take('ihqq')))


def produce(conn, topic, partitions, record=RECORD):
    return not any(error for error, _ in conn.produce(topic, dict.fromkeys(partitions, record)).values())


def add_partitions(system, topics, total):
    """Creates topics, with a record in each partition, until the list `topics` covers `total` partitions."""
    with Conn(system.address, 600) as conn:
        while len(topics) * PARTITIONS_PER_TOPIC < total:
            topics.append('idle%d' % len(topics))
            assert conn.create_topic(topics[-1], PARTITIONS_PER_TOPIC, 1) == 0
            wait_for('new partitions', lambda: produce(conn, topics[-1], range(PARTITIONS_PER_TOPIC), batch(1, 16)), 600)
            if len(topics) % 40 == 0:
                progress('created %d partitions' % (len(topics) * PARTITIONS_PER_TOPIC))


def restart(system, topics):
    """Stops the broker cleanly, and returns the seconds from its start until all partitions are online."""
    assert system.nodes[0].stop(600) == 0
    start = time.monotonic()
    system.nodes[0].start(wait=False).wait_ready(600)
    with Conn(system.address, 600) as conn:
        for topic in topics:
            wait_for('the partitions of ' + topic, lambda: is_online(conn, topic), 600)
    return time.monotonic() - start


def request_cpu_us(system, conns, topic, count):
    """Returns the CPU time per one-record request, taking turns among the connections and ten partitions."""
    before = system.cpu_s()
    for i, conn in zip(range(count), itertools.cycle(conns)):
        assert produce(conn, topic, [i % 10])
    return (system.cpu_s() - before) / count * 1e6


def tail(options):
    def idle_cpu_s(system):
        time.sleep(0.0001)  # The kernel updates a thread's CPU time when the thread blocks.
        return system.cpu_s()

    def fetch_cpu_us(system):
        costs = []
        with system.topic(16, NEVER) as topic, Conn(system.address) as producer, Conn(system.address) as consumer:
            for offset in range(1, 2 + int(500 * options.scale)):
                assert produce(producer, topic, range(16))
                before = idle_cpu_s(system)
                assert len(consumer.request(1, 4, fetch_body(topic, 16, offset)).data) > 16 * len(RECORD)
                costs.append(idle_cpu_s(system) - before)
        return statistics.mean(costs) * 1e6

    with Barnabas(options.barnabasd) as current, Barnabas(options.baseline) as baseline:
        yield ratio_row('Tailing 16 partitions, against the baseline', 'CPU µs per fetch', 0.25,
                        *alternate(fetch_cpu_us, [current, baseline], options.pairs))


def memory(options):
    def anonymous_bytes(system):
        return int(read('/proc/%d/status' % system.nodes[0].process.pid).split('RssAnon:')[1].split()[0]) * 1024

    def bytes_per_partition(idle_s):
        time.sleep(idle_s * min(options.scale, 1))  # An idle broker returns free memory to the kernel once a minute.
        return [[(anonymous_bytes(system) - empty[system]) / len(topics[system]) / PARTITIONS_PER_TOPIC] for system in topics]

    with Barnabas(options.barnabasd) as current, Barnabas(options.baseline) as baseline:
        topics = {current: [], baseline: []}
        empty = {system: anonymous_bytes(system) for system in topics}
        for system in topics:
            add_partitions(system, topics[system], 20_000 * options.scale)
        yield ratio_row('An idle partition after one record, against the baseline', 'bytes', 0.5, *bytes_per_partition(62))
        for system in topics:
            restart(system, topics[system])
        yield ratio_row('An idle partition after a restart, against the baseline', 'bytes', 0.5, *bytes_per_partition(6))


def connections(options):
    curves = {'10 of them active': {10: 1}, 'all active in turn': {10: 1}}
    with Barnabas(options.barnabasd) as large, Barnabas(options.barnabasd) as small, contextlib.ExitStack() as stack:
        topics = {system: stack.enter_context(system.topic(10, NEVER)) for system in (large, small)}
        few, many = [stack.enter_context(Conn(small.address)) for _ in range(10)], []
        for count in (max(11, int(count * options.scale)) for count in (100, 1000, 8000)):
            while len(many) < count:
                many.append(stack.enter_context(Conn(large.address)))
                assert produce(many[-1], topics[large], [0])
            *samples, reference = alternate(lambda case: request_cpu_us(*case, topics[case[0]], max(count, int(3000 * options.scale))),
                                            [(large, many[:10]), (large, many), (small, few)], options.pairs)
            rows = [ratio_row(f'{count:,} connections, {name}, against 10', 'CPU µs per request', 1.3, costs, reference)
                    for name, costs in zip(curves, samples)]
            for curve, row in zip(curves.values(), rows):
                curve[count] = row['ratio']
    yield from rows
    yield curve_row('CPU per request, relative to 10', 'connections', curves)


def partitions(options):
    def measure(system):
        with Conn(system.address) as conn:
            return request_cpu_us(system, [conn], active[system], int(8000 * options.scale))

    topics, cpu, restart_us = [], {10: 1}, {}
    with Barnabas(options.barnabasd, 1, NO_FLUSH) as large, Barnabas(options.barnabasd) as small:
        for total in (1000, 10_000, 100_000):
            add_partitions(large, topics, total * options.scale)
            count = len(topics) * PARTITIONS_PER_TOPIC
            previous = list(restart_us.values())[-1:]
            restart(large, topics)  # This makes the page cache equally warm at every size.
            restart_us[count] = restart(large, topics) / count * 1e6
            with large.topic(10, NEVER) as large_topic, small.topic(10, NEVER) as small_topic:
                active = {large: large_topic, small: small_topic}
                row = ratio_row(f'{count:,} partitions, 10 of them active, against 10', 'CPU µs per request', 1.3,
                                *alternate(measure, [large, small], options.pairs))
            cpu[count] = row['ratio']
    yield row
    yield ratio_row(f'Restart with {count:,} partitions, against a tenth as many', 'µs per partition', 1.3, [restart_us[count]], previous)
    yield curve_row('CPU per request, relative to 10', 'partitions', {'10 of them active': cpu})
    yield curve_row('Restart, µs per partition', 'partitions', {'after a clean shutdown': restart_us})


def cold(options):
    def evict():
        for path in glob.glob(system.directories(history)[0] + '/*.log'):
            with open(path) as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def read_history(producer):
        """Fetches uncached data until the producer has finished. MSG_TRUNC discards it without using a core."""
        with Conn(system.address) as conn:
            unused = bytearray(2 << 20)
            for offset in itertools.takewhile(lambda _: not producer.done(), itertools.cycle(range(1, records, 1000))):
                if offset == 1:
                    evict()
                frame = struct.pack('>hhih', 1, 4, 0, -1) + fetch_body(history, 1, offset)
                conn.sock.sendall(struct.pack('>i', len(frame)) + frame)
                left = int.from_bytes(conn.receive(4), 'big')
                assert left > 1000, 'the fetch returned no records'
                while left > 0:
                    received = conn.sock.recv_into(unused, left, socket.MSG_TRUNC)
                    assert received > 0, 'the broker closed the connection'
                    left -= received

    def producer_p99_us(with_reader):
        evict()
        with ThreadPoolExecutor() as pool:
            producer = pool.submit(run_client, system.address, 'rate=2000', live, 1, int(2000 * options.scale), 1000, *NO_LINGER)
            if with_reader:
                read_history(producer)
            return percentile(producer.result(), 99)

    records = int(2_000_000 * options.scale)
    with Barnabas(options.barnabasd) as system, system.topic(1, NEVER) as history:
        run_client(system.address, 'produce', history, 1, records, 1000)
        os.sync()
        for flush, name in ((NEVER, 'Producing'), (ALWAYS, 'Producing with fsync')):
            with system.topic(1, flush) as live:
                yield ratio_row(name + ' beside a consumer of cold data, against alone', 'p99 µs', 2,
                                *alternate(producer_p99_us, [True, False], options.pairs))


def event_loop(options):
    def measure(system):
        records, main_thread = int(500_000 * options.scale), '/proc/{0}/task/{0}'.format(system.nodes[0].process.pid)
        with system.topic(1, NEVER) as topic:
            loop_s, all_s = thread_cpu_s(main_thread), system.cpu_s()
            run_client(system.address, 'produce', topic, 1, records, 1000, 'batch.size=65536')
            return (thread_cpu_s(main_thread) - loop_s) * 1e6 / records, (system.cpu_s() - all_s) * 1e6 / records

    with Barnabas(options.barnabasd, 1, 'num.network.threads=2', ALWAYS_OFFLOAD) as system:
        loop, whole = zip(*alternate(measure, [system], options.pairs)[0])
    yield ratio_row('The event loop with network threads and 64 KiB batches (saturates at %.0f GB/s), against all threads'
                    % (1 / statistics.median(loop)), 'CPU s/GB', 0.1, loop, whole)


def network_threads(options):
    def replay(conn, frames, count, response_bytes, seconds):
        """Sends the same `count` requests repeatedly, one round ahead of the responses. Returns the number of requests."""
        end, sent, answered = time.monotonic() + seconds, 0, 0
        while sent == 0 or answered < sent:
            while sent == 0 or (sent < answered + 2 * count and time.monotonic() < end):
                conn.sock.sendall(frames)
                sent += count
            responses = conn.sock.recv(count * response_bytes, socket.MSG_WAITALL)
            errors = [error for error, in struct.iter_unpack('>%dxh20x' % (response_bytes - 22), responses)]
            assert errors == [0] * count, errors
            answered += count
        return answered

    def saturated_s_per_gb(system):
        with system.topic(4, NEVER) as topic, contextlib.ExitStack() as stack, ThreadPoolExecutor(4) as pool:
            conns = [stack.enter_context(Conn(system.address, None)) for _ in range(4)]
            bodies = [struct.pack('>hhihhhi', 0, 3, 1, -1, -1, -1, 30000) + one_topic(topic, [struct.pack('>ii', i, len(compressed)) + compressed])
                      for i in range(4)]
            frames = [(struct.pack('>i', len(body)) + body) * 32 for body in bodies]
            for seconds in (0.5, 2 * options.scale):  # The connections move during the first run.
                start = time.monotonic()
                requests = sum(pool.map(lambda conn, data: replay(conn, data, 32, 44 + len(topic), seconds), conns, frames))
            return (time.monotonic() - start) / (requests * sum(map(len, values)) / 1e9)

    def light_cpu_us(flush):
        """The brokers take turns request by request, so that the state of the machine affects both alike."""
        count, before = int(1000 * options.scale), [system.cpu_s() for system in systems]
        for i in range(count):
            for system in systems[::1 if i % 2 else -1]:
                assert produce(conns[system], topics[system, flush], [0])
                time.sleep(0.0002)
        return [(system.cpu_s() - cpu_s) / count * 1e6 for system, cpu_s in zip(systems, before)]

    rng = random.Random(1)
    values = [json.dumps({'field%d' % i: rng.randrange(10 ** 6) for i in range(55)}).encode() for _ in range(32)]
    compressed = batch_of(values, is_gzip=True)
    with contextlib.ExitStack() as stack:
        systems = [stack.enter_context(Barnabas(options.barnabasd, 1, 'num.network.threads=%d' % count)) for count in (3, 0)]
        topics = {(system, flush): stack.enter_context(system.topic(1, flush)) for system in systems for flush in (NEVER, ALWAYS)}
        yield ratio_row('Four connections of 32 KB gzip batches at full speed, 3 network threads against none', 'elapsed s/GB', 0.67,
                        *alternate(saturated_s_per_gb, systems, options.pairs))
        conns = {system: stack.enter_context(Conn(system.address)) for system in systems}
        saturated_s_per_gb(systems[0])
        assert produce(conns[systems[0]], topics[systems[0], NEVER], [0])  # This connection moves to a thread.
        time.sleep(4.5)  # It returns after at most two periods of load measurement.
        for flush, name in ((NEVER, 'A light load'), (ALWAYS, 'A light load with fsync')):
            yield ratio_row(name + ' after that one, 3 network threads against none', 'CPU µs per request', 1.05,
                            *zip(*(light_cpu_us(flush) for _ in range(options.pairs))))


BENCHMARKS = {'tail': tail, 'memory': memory, 'connections': connections, 'cold': cold, 'event-loop': event_loop, 'partitions': partitions,
              'compaction': compaction, 'network-threads': network_threads}
NEED_BASELINE = ('tail', 'memory')
