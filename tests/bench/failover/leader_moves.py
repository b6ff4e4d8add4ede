"""Measures what planned changes of leader cost.

    python3 -m tests.bench.failover.leader_moves records SCENARIO MOVES RESTARTS [kafka]    lost and duplicated records
    python3 -m tests.bench.failover.leader_moves pause [PAIRS]         the longest wait of a Java producer, beside Apache Kafka
    python3 -m tests.bench.failover.leader_moves evacuate [PAIRS]      the time to move 5,000 leaders, beside UPGRADE_FROM

The scenarios are those of tests/support/leader_moves.py.
"""
import contextlib
import statistics
import sys
import time

from tests.support.cluster import Cluster, wait_for
from tests.support.java import BENCHMARK_JVM_OPTIONS
from tests.support.leader_moves import LeaderMoves
from tests.support.software import KAFKA, THIS_BUILD, Kafka, older_release

WARM_UP_ROUNDS, ROUNDS, TOPICS, PARTITIONS = 20, 20, 50, 300


def count_records(scenario, moves, restarts, software=None):
    with contextlib.closing(LeaderMoves(scenario, KAFKA if software == 'kafka' else THIS_BUILD)) as run:
        for name, counts in run.run(int(moves), int(restarts)).items():
            print('%s: %d records, %d lost, %d duplicated' % (name, *counts))
        print('%d moves, %d elections refused' % (run.moves, run.refusals))


def measure_pause_ms(software):
    with contextlib.closing(LeaderMoves('healthy', software, clients=['java'])) as run:
        waits = []
        for _ in range(WARM_UP_ROUNDS + ROUNDS):
            run.elect()
            time.sleep(0.5)
            waits.append(run.flush())
        print('longest wait in each round:', *sorted(waits[WARM_UP_ROUNDS:]))
        return max(waits[WARM_UP_ROUNDS:])


def measure_evacuation_ms(software):
    with contextlib.closing(Cluster(3, software=software).start()) as cluster, cluster.broker(2).connect(seconds=300) as conn:
        for number in range(TOPICS):
            assert conn.create_topic('t%d' % number, PARTITIONS, 3) == 0
        wait_for('the brokers have opened their logs', lambda: all(row['high_watermark'] == 0 for row in cluster.console('partitions')), 600, 5)
        time.sleep(10)
        assert list(conn.leaders().values()).count(1) >= TOPICS * PARTITIONS // 3
        started = time.monotonic()
        cluster.command('broker', 'evacuate', '1')
        elapsed = time.monotonic() - started
        wait_for('broker 1 leads nothing', lambda: 1 not in conn.leaders().values())
        return elapsed * 1000


def compare(measure, reference, pairs='3'):
    ratios = []
    for _ in range(int(pairs)):
        before, after = measure(reference), measure(THIS_BUILD)
        ratios.append(after / before)
        print('%d ms against %d ms' % (after, before), flush=True)
    print('median ratio %.2f' % statistics.median(ratios))


if __name__ == '__main__':
    mode, *arguments = sys.argv[1:] or ['']
    if mode == 'records':
        count_records(*arguments)
    elif mode == 'pause':
        compare(measure_pause_ms, Kafka(BENCHMARK_JVM_OPTIONS), *arguments)
    elif mode == 'evacuate':
        compare(measure_evacuation_ms, older_release(), *arguments)
    else:
        sys.exit(__doc__)
