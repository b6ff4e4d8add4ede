"""Measures how soon writes resume after a cold start with one of three nodes absent, beside an older release.

    python3 -m tests.bench.failover.cold_start [PAIRS]        default: 3 pairs; UPGRADE_FROM names the older release

All nodes are killed, and two are started again. The time runs from that start until each of three partitions has acknowledged a
write with acks=all and min.insync.replicas=2. It cannot be shorter than leader.recovery.timeout.ms, which is 10 seconds.
"""
import statistics
import sys
import time

from tests.support import record_batch_builder
from tests.support.cluster import Cluster
from tests.support.software import THIS_BUILD, older_release

PARTITIONS = 3


def acknowledged_partitions(node, partitions):
    try:
        with node.connect() as conn:
            results = conn.produce('t', dict.fromkeys(partitions, record_batch_builder.batch(1, 100)), timeout_ms=100)
    except OSError:
        return set()  # The node does not listen yet.
    return {partition for partition, (error, _) in results.items() if error == 0}


def write_to_all_partitions(nodes):
    waiting, deadline = set(range(PARTITIONS)), time.monotonic() + 120
    while waiting:
        assert time.monotonic() < deadline, 'partitions %s accepted no write' % waiting
        time.sleep(0.02)
        for node in nodes:
            if waiting:
                waiting -= acknowledged_partitions(node, waiting)


def measure(software, absent_id):
    cluster = Cluster(3, 'min.insync.replicas=2', software=software).start()
    try:
        cluster.command('topic', 'create', 't', str(PARTITIONS), '3')
        cluster.wait_in_sync('t', PARTITIONS)
        write_to_all_partitions(cluster.brokers)
        for node in cluster.brokers:
            node.process.kill()
        for node in cluster.brokers:
            node.process.wait()
        present = [node for node in cluster.brokers if node.node_id != absent_id]
        started = time.monotonic()
        for node in present:
            node.start(wait=False)
        write_to_all_partitions(present)
        return time.monotonic() - started
    finally:
        cluster.close()


if __name__ == '__main__':
    older, ratios = older_release(), []
    for pair in range(int(sys.argv[1]) if len(sys.argv) > 1 else 3):
        before, after = (measure(software, pair % 3 + 1) for software in (older, THIS_BUILD))
        ratios.append(after / before)
        print('without node %d: %.2f s against %.2f s' % (pair % 3 + 1, after, before), flush=True)
    print('median ratio %.3f' % statistics.median(ratios))
