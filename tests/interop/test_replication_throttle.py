"""Tests that kafka-reassign-partitions --throttle limits replication, and that the rate can be raised and removed."""
import json
import os
import re
import subprocess
import time

import pytest

from tests.interop.mixed_cluster import stop_all
from tests.support.cluster import Cluster

pytestmark = pytest.mark.interop

RECORD_BYTES, RECORDS = 4000, 3000
RATE = 1000000
WATCHED_S = 3
BURST_S = 1.2  # The first quota window allows a burst of this many seconds of traffic.
FETCH_MAX_BYTES = 1 << 20  # A fetch can overshoot the quota by replica.fetch.max.bytes.


def test_throttle_is_applied_raised_and_removed(tools):
    servers = Cluster(3, 'min.insync.replicas=1').start()
    at = ['--bootstrap-server', servers.bootstrap]
    configs = ['ConfigCommand', *at]
    reassign = ['reassign.ReassignPartitionsCommand', *at]
    tools('Created topic', 'TopicCommand', *at, '--create', '--topic', 'moved', '--replica-assignment', '1')
    subprocess.run(['kcat', '-P', '-b', servers.bootstrap, '-t', 'moved', '-X', 'acks=all'],
                   input=(b'x' * RECORD_BYTES + b'\n') * RECORDS, check=True)
    path = os.path.join(servers.root, 'plan.json')
    with open(path, 'w') as file:
        json.dump({'version': 1, 'partitions': [{'topic': 'moved', 'partition': 0, 'replicas': [2]}]}, file)
    plan = ['--reassignment-json-file', path]
    segment = os.path.join(servers.broker(2).data, 'moved-0', '%020d.log' % 0)

    def copied_bytes():
        return os.path.getsize(segment) if os.path.exists(segment) else 0

    started = time.monotonic()
    tools(r'(?s)inter-broker throttle limit was set to %d B/s.*Successfully started' % RATE, *reassign, '--execute', '--throttle', str(RATE),
          '--replica-alter-log-dirs-throttle', '5000000', *plan)
    output = tools('throttled', *configs, '--describe', '--entity-type', 'topics', '--entity-name', 'moved')
    assert 'leader.replication.throttled.replicas=0:1' in output and 'follower.replication.throttled.replicas=0:2' in output, output
    for broker in '12':
        tools('(?s)follower.replication.throttled.rate=%d.*leader.replication.throttled.rate=%d' % (RATE, RATE),
              *configs, '--describe', '--entity-type', 'brokers', '--entity-name', broker)
    tools('Reassignment of partition moved-0 is still in progress', *reassign, '--verify', *plan)
    while time.monotonic() < started + WATCHED_S:
        assert copied_bytes() <= RATE * (time.monotonic() - started + BURST_S) + FETCH_MAX_BYTES, 'throttle exceeded: %d bytes' % copied_bytes()
        time.sleep(0.05)
    slow = copied_bytes()
    assert slow > RATE * WATCHED_S / 3, 'replication is too slow: %d bytes' % slow
    tools('still in progress', *reassign, '--verify', *plan)

    # Raise the rate during the reassignment.
    moment = time.monotonic()
    for broker in '12':
        tools('Completed updating', *configs, '--alter', '--entity-type', 'brokers', '--entity-name', broker, '--add-config',
              'leader.replication.throttled.rate=100000000,follower.replication.throttled.rate=100000000')
    tools.until('moved-0 is completed', *reassign, '--verify', '--preserve-throttles', *plan)
    took = time.monotonic() - moment
    print('replicated %.1f of %.1f MB in %d s with a throttle of %.1f MB/s; the rest in %.1f s once the rate was raised' %
          (slow / 1e6, RECORD_BYTES * RECORDS / 1e6, WATCHED_S, RATE / 1e6, took))
    assert took < (RECORD_BYTES * RECORDS - slow) / RATE / 2, 'the rate was not raised: %.1f s' % took
    tools('throttled.rate=100000000', *configs, '--describe', '--entity-type', 'brokers', '--entity-name', '1')

    # --verify removes the throttles once the reassignment is complete.
    tools('(?s)Clearing broker-level throttles on brokers.*Clearing topic-level throttles on topic moved', *reassign, '--verify', *plan)
    for kind, name in (('topics', 'moved'), ('brokers', '1'), ('brokers', '2')):
        output = tools('', *configs, '--describe', '--entity-type', kind, '--entity-name', name)
        assert 'throttled' not in output, output
    assert re.search(r'Replicas: 2\s+Isr: 2\b', tools('moved', 'TopicCommand', *at, '--describe', '--topic', 'moved'))
    read = servers.kcat('-C', '-t', 'moved', '-o', 'beginning', '-e', '-q').split()
    assert len(read) == RECORDS, len(read)
    stop_all(servers)
