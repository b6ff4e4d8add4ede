"""Measures what metrics add to the CPU time of producing, and how long a scrape holds the event loop.

    python3 -m tests.bench.metrics_overhead [--baseline OLDER_BARNABASD] [BARNABASD [PAIRS [PARTITIONS]]]

Brokers with and without metrics.listener take turns serving 200 produce requests, PAIRS times (default 1,000). Each
request has one 100-byte record and is not synced. Then a broker with PARTITIONS partitions (default 10,000) is scraped.
It has 1,000 groups of 10 offsets, and one group with an offset for every partition.

With --baseline, the older build and BARNABASD take turns instead, both without metrics.listener. That measures the counting
that is always on. The exit status is then 1 if the target is missed.
"""
import os
import re
import statistics
import sys
import time

from tests.bench import broker_helpers as helpers
from tests.bench.broker_helpers import wait_for
from tests.support.kafka_client import Conn
from tests.support.metrics_fixture import Endpoint, commit
from tests.support.programs import BARNABASD
from tests.support.record_batch_builder import batch

NO_SYNC = 'log.flush.interval.messages=9223372036854775807'
MAX_RATIO = 1.02
RECORD = {0: batch(1, 100)}
REQUESTS, PROCESS_PAIRS, SCRAPES, SCRAPE_INTERVAL_SECONDS, TOPIC_PARTITIONS = 200, 10, 10, 15, 100


def cpu_seconds(process, action, count):
    """Returns the broker's CPU time for one call of `action`."""
    usage = helpers.Usage(process.pid)
    before = usage.now()[0]
    for _ in range(count):
        action()
    return (usage.now()[0] - before) / count


def producer(address):
    conn = Conn(address)
    conn.create_topic('t', 1, 1)
    wait_for('a leader', lambda: conn.produce('t', RECORD)[0][0] == 0)
    return lambda: conn.produce('t', RECORD)[0][0] == 0 or sys.exit('a produce request failed')


def measure_produce(without, with_counting, pairs):
    """Each of the first two arguments is a binary and its settings. Returns the median ratio."""
    runs = []
    # Two processes of one binary can differ by more than the metrics cost, so the brokers are replaced several times.
    for _ in range(min(pairs, PROCESS_PAIRS)):
        with helpers.broker(*without, NO_SYNC) as plain, helpers.broker(*with_counting, NO_SYNC) as counting:
            brokers = [(process, producer(address)) for process, address, _ in (plain, counting)]
            for pair in range(max(pairs // PROCESS_PAIRS, 1)):
                order = (-1) ** pair
                runs.append([1e6 * cpu_seconds(*broker, REQUESTS) for broker in brokers[::order]][::order])
    print('CPU per request: %.2f us without counting, %.2f us with it' % tuple(map(statistics.median, zip(*runs))))
    print('paired ratio: lower quartile %.3f, median %.3f, upper quartile %.3f (target: under %g)'
          % (*statistics.quantiles(b / a for a, b in runs), MAX_RATIO), flush=True)
    return statistics.median(b / a for a, b in runs)


def measure_scrape(binary, partitions):
    endpoint = Endpoint()
    with helpers.broker(binary, NO_SYNC, endpoint.setting) as (process, address, _), Conn(address) as conn:
        topics = ['topic-%d' % i for i in range(max(partitions // TOPIC_PARTITIONS, 1))]
        for topic in topics:
            conn.create_topic(topic, TOPIC_PARTITIONS, 1)
            wait_for('a commit', lambda: commit(conn, 'mirror', topic, dict.fromkeys(range(TOPIC_PARTITIONS), 0)))
        for i in range(1000):
            wait_for('a commit', lambda: commit(conn, 'group-%d' % i, topics[i % len(topics)], dict.fromkeys(range(10), 0)))
        runs = []

        def scrape():
            start = time.monotonic()
            body = endpoint.get('/metrics')[1]
            elapsed = time.monotonic() - start
            held = dict(re.findall(r'longest_slice_seconds{clock="(.*)"} (.*)', body[:100000]))
            runs.append((1000 * float(held['elapsed']), 1000 * float(held['cpu']), elapsed, len(body) / 1e6))
        cpu = cpu_seconds(process, scrape, SCRAPES)
    held_ms, held_cpu_ms, elapsed, megabytes = zip(*runs)
    print('scrape of %d partitions: %.1f MB in %.2f s, %.0f ms of CPU (%.2f %% of a core at one scrape in %d s)'
          % (partitions, megabytes[0], elapsed[0], 1000 * cpu, 100 * cpu / SCRAPE_INTERVAL_SECONDS, SCRAPE_INTERVAL_SECONDS))
    print('longest hold of the event loop: median %.2f ms, maximum %.2f ms in %d scrapes (target: under 5 ms)'
          % (statistics.median(held_ms), max(held_ms), SCRAPES))
    print('the same in CPU time, which excludes preemption: median %.2f ms, maximum %.2f ms'
          % (statistics.median(held_cpu_ms), max(held_cpu_ms)))


def main():
    args, baseline = sys.argv[1:], None
    if len(args) >= 2 and args[0] == '--baseline':
        _, baseline, *args = args
    if len(args) > 3 or any(arg.startswith('-') for arg in args):
        sys.exit(__doc__)
    binary, pairs, partitions = args + [BARNABASD, 1000, 10000][len(args):]
    cpus = os.sched_getaffinity(0)
    os.sched_setaffinity(0, [max(cpus)])  # The placement of threads affects the cost more than metrics do.
    if baseline:
        sys.exit(measure_produce([baseline], [binary], int(pairs)) >= MAX_RATIO)
    measure_produce([binary], [binary, Endpoint().setting], int(pairs))
    os.sched_setaffinity(0, cpus)
    measure_scrape(binary, int(partitions))


if __name__ == '__main__':
    main()
