"""Checks that an overloaded host is not mistaken for a failed one.

Three nodes with default timeouts serve traffic beside processes that use all of the CPU and keep the disk busy. The test fails if
a broker is fenced or found unresponsive, or if the leader of a partition or of the metadata quorum changes.
"""
import contextlib
import itertools
import multiprocessing
import os
import re
import tempfile
import time

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.kafka_client import Conn
from tests.support.light_traffic import Traffic
from tests.support.metrics_fixture import Endpoint
from tests.support.record_batch_builder import batch

pytestmark = [pytest.mark.long, pytest.mark.overload]
MINUTES = float(os.environ.get('LOAD_MINUTES') or 30)
CPUS = os.environ.get('LOAD_CPUS')  # Such as 0,1. The nodes and all load then run on these CPUs only.
HOGS = 20  # Processes that only use the CPU.
NODES = 3
PARTITIONS = 6
FAILOVER_LINE = re.compile(r'.*(?:fenced broker|broker\.unresponsive\.timeout\.ms|resigns as leader|is a candidate).*')


def use_cpu(parent):
    while os.getppid() == parent:
        sum(range(1000000))


def use_disk(parent, path):
    """Writes 64 MiB, syncs it and starts again."""
    block = os.urandom(1 << 20)
    while os.getppid() == parent:
        with open(path, 'wb') as file:
            file.writelines(itertools.repeat(block, 64))
            file.flush()
            os.fsync(file.fileno())


def produce_bulk(parent, address, partitions):
    """Produces up to 1 MB/s to each partition. The main process notices if the broker loses them."""
    batches = dict.fromkeys(partitions, batch(100, 1000))
    with Conn(address) as conn:
        while os.getppid() == parent:
            conn.produce('bulk', batches)
            time.sleep(0.1)


def start_process(cleanup, function, *args):
    process = multiprocessing.Process(target=function, args=(os.getpid(), *args))
    process.start()
    cleanup.callback(process.join)
    cleanup.callback(process.kill)
    return process


def start_load(cleanup, cluster, leaders):
    processes = [start_process(cleanup, use_cpu) for _ in range(HOGS)]
    for broker in cluster.brokers:
        led = [partition for (topic, partition), leader in leaders.items() if topic == 'bulk' and leader == broker.node_id]
        processes.append(start_process(cleanup, use_disk, os.path.join(broker.root, 'busy')))
        processes.append(start_process(cleanup, produce_bulk, broker.address, led))
    return processes


def watch(cluster, conn, leaders, seconds):
    """Returns the failures. Creates and deletes a topic every ten seconds, so that the quorum has to sync too."""
    quorum = conn.quorum_leader()
    known = [len(broker.log()) for broker in cluster.brokers]
    end = time.monotonic() + seconds
    for step in itertools.count():
        time.sleep(1)
        if step % 5 == 0:
            error = conn.delete_topic('brief') if step % 10 else conn.create_topic('brief', 1, NODES)
            assert error == 0, 'creating or deleting a topic failed with error %d\n%s' % (error, cluster.logs())
        failures = [line for broker, start in zip(cluster.brokers, known) for line in FAILOVER_LINE.findall(broker.log()[start:])]
        failures += ['the leader of %s-%d changed from %d to %d' % (*key, leaders[key], leader)
                     for key, leader in conn.leaders('light', 'bulk').items() if leader != leaders[key]]
        if (current := conn.quorum_leader()) != quorum:
            failures.append("the quorum's leader and epoch changed from %s to %s" % (quorum, current))
        if failures or time.monotonic() > end:
            return failures


def test_overload_causes_no_failover(cleanup):
    tempfile.tempdir = os.environ.get('TMPDIR', '/var/tmp')  # /tmp is often in memory, where a disk cannot be busy.
    if CPUS:
        cleanup.callback(os.sched_setaffinity, 0, os.sched_getaffinity(0))
        os.sched_setaffinity(0, map(int, CPUS.split(',')))
    cluster = cleanup.enter_context(contextlib.closing(Cluster(
        NODES, 'min.insync.replicas=2', 'log.retention.check.interval.ms=10000', 'log.segment.delete.delay.ms=1000')))
    endpoints = [Endpoint() for _ in cluster.brokers]
    for broker, endpoint in zip(cluster.brokers, endpoints):
        broker.settings.append(endpoint.setting)
    conn = cleanup.enter_context(Conn(cluster.start().brokers[0].address))
    for topic in ('light', 'bulk'):
        assert conn.create_topic(topic, PARTITIONS, NODES, [('segment.bytes', str(16 << 20)), ('retention.bytes', str(32 << 20))]) == 0
    wait_for('the topics have leaders', lambda: len(conn.leaders('light', 'bulk')) == 2 * PARTITIONS)
    leaders = conn.leaders('light', 'bulk')
    load = start_load(cleanup, cluster, leaders)
    traffic = cleanup.enter_context(contextlib.closing(Traffic(cluster, 'light', PARTITIONS)))
    start = time.monotonic()
    failures = watch(cluster, conn, leaders, MINUTES * 60)
    end = time.monotonic()
    if not all(process.is_alive() for process in load) or not traffic.is_served_since(max(start, end - 60)):
        failures.append('a part of the load or of the traffic stopped early')
    gap = max(endpoint.scrape()['barnabas_controller_longest_ping_gap_seconds'] for endpoint in endpoints)
    print('%.1f minutes at a load average of %.0f: the longest gap between two pings of a broker was %.2f s, and between two of %d '
          'acknowledgements %.2f s' % ((end - start) / 60, os.getloadavg()[0], gap, sum(map(len, traffic.acknowledged)),
                                       traffic.longest_gap(start, end)))
    assert not failures
