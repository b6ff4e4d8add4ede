"""Measures the rebuild of a lost broker at 20 MB/s, beside a manual reassignment at that rate.

    python3 -m tests.bench.self_healing [PAIRS [PARTITIONS [MEGABYTES]]]

Each run starts six brokers in three racks, with PARTITIONS (default 1,000) and MEGABYTES on each broker (default 240).
librdkafka produces 300 small records per second to all partitions. Broker 6 is killed, and its replicas are recreated on
broker 5, the other one of its rack. Self-healing and a throttled reassignment of all of them take turns, PAIRS times (default 3).

A run is measured from the start of the first move to the end of the last. The copied bytes are an upper bound: they are all
that leaders sent to followers, including the traffic. The rate counts only the lost bytes. Exits with 1 if a target is missed.

The data is kept under $TMPDIR (default /var/tmp), and needs seven times MEGABYTES. Build barnabasd, barnabas and client_history_producer.
On a file system that is mounted with `discard`, deleting a run's files can take longer than the run.
"""
import collections
import contextlib
import json
import os
import statistics
import sys
import threading
import time

from tests.support.admin_requests import reassigning_topics
from tests.support.metrics_fixture import Endpoint
from tests.support.rack_cluster_fixture import FILLER, RATE_SETTING, TOPIC, RackCluster

if len(sys.argv) > 4 or '--help' in sys.argv:
    sys.exit(__doc__)
PAIRS, PARTITIONS, MEGABYTES = map(int, sys.argv[1:] + [3, 1000, 240][len(sys.argv) - 1:])
os.environ.setdefault('TMPDIR', '/var/tmp')  # /tmp is often in memory.
LIMIT = 20 * 10 ** 6
DELAY_SECONDS = 3  # The failover is over before the moves start.
Run = collections.namedtuple('Run', 'copied_ratio limit_share p99_ms')


def poll(description, condition):
    """Returns the time at which the condition first held."""
    deadline = time.monotonic() + 120 + MEGABYTES
    while not condition():
        if time.monotonic() > deadline:
            sys.exit('timed out waiting for ' + description)
        time.sleep(0.1)
    return time.monotonic()


def replicated_bytes(endpoints):
    return sum(endpoint.scrape()['kafka_server_brokertopicmetrics_replicationbytesout_total'] for endpoint in endpoints)


def reassign_manually(cluster):
    moves = [{'topic': TOPIC, 'partition': partition, 'replicas': [5 if node_id == 6 else node_id for node_id in replicas]}
             for partition, (replicas, _) in cluster.placement().items() if 6 in replicas]
    path = os.path.join(cluster.root, 'moves.json')
    with open(path, 'w') as file:
        json.dump({'version': 1, 'partitions': moves}, file)
    cluster.command('partition', 'reassign', '@' + path, '--throttle', str(LIMIT), '--no-wait')


def latencies_ms(history, start, end):
    """Returns the sorted latencies of the records that were sent between two monotonic times."""
    times_us = {'send': {}, 'ok': {}}
    for kind, number, *rest in map(str.split, history):
        if kind not in times_us:
            sys.exit('record %s was not acknowledged: %s' % (number, ' '.join(rest)))
        times_us[kind][number] = int(rest[-1])
    return sorted((times_us['ok'][number] - sent_us) / 1000 for number, sent_us in times_us['send'].items() if start <= sent_us / 1e6 <= end)


def measure(is_manual):
    settings = ('%s=%d' % (RATE_SETTING, LIMIT), 'self.healing.rebuild.delay.ms=%d' % (1000 * DELAY_SECONDS),
                'self.healing.rebuild.mode=' + ('off' if is_manual else 'auto'))
    with contextlib.closing(RackCluster(PARTITIONS, *settings)) as cluster:
        lost, endpoints = cluster.broker(6), [Endpoint() for _ in range(5)]
        for broker, endpoint in zip(cluster.brokers, endpoints):
            broker.settings.append(endpoint.setting)
        cluster.start().fill(max(2 * MEGABYTES * 10 ** 6 // PARTITIONS // len(FILLER), 1))
        os.sync()
        cluster.start_traffic(300)
        lost_bytes = sum(os.path.getsize(path) for partition in cluster.partitions_on(lost) for path in cluster.segments(6, partition))
        before = replicated_bytes(endpoints)
        lost.kill9()
        operator = threading.Timer(DELAY_SECONDS, reassign_manually, [cluster])  # Moves start before the console exits.
        if is_manual:
            operator.start()
        start = poll('the first move', lambda: reassigning_topics(cluster) > 0)
        end = poll('the last move', lambda: reassigning_topics(cluster) == 0 and not cluster.partitions_on(lost))
        if is_manual:
            operator.join()
        copied_bytes = replicated_bytes(endpoints) - before
        poll('an in-sync replica in every rack', cluster.is_replicated)
        latencies = latencies_ms(cluster.stop_traffic(), start, end)
        run = Run(copied_bytes / lost_bytes, lost_bytes / (end - start) / LIMIT, latencies[len(latencies) * 99 // 100])
        print('%-7s  lost %.1f MB, copied %.1f MB in %.1f s (%.0f %% of the limit); produce p50 %.1f ms, p99 %.1f ms'
              % ('manual' if is_manual else 'rebuild', lost_bytes / 1e6, copied_bytes / 1e6, end - start, 100 * run.limit_share,
                 statistics.median(latencies), run.p99_ms), flush=True)
    return run


def main():
    pairs = []
    for pair in range(PAIRS):
        order = (-1) ** pair
        pairs.append([measure(is_manual) for is_manual in (False, True)[::order]][::order])
    copied = statistics.median(rebuild.copied_ratio for rebuild, _ in pairs)
    share = statistics.median(rebuild.limit_share for rebuild, _ in pairs)
    p99 = statistics.median(rebuild.p99_ms / manual.p99_ms for rebuild, manual in pairs)
    print('copied / lost bytes: %.3f (target: at most 1.05)' % copied)
    print('share of the limit: %.0f %% (target: at least 80 %%)' % (100 * share))
    print('produce p99, rebuild / manual: %.2f (target: at most 1.25)' % p99)
    return 0 if copied <= 1.05 and share >= 0.8 and p99 <= 1.25 else 1


if __name__ == '__main__':
    sys.exit(main())
