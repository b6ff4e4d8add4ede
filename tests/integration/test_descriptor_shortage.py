"""A node without a free file descriptor waits for one, and loses neither a disk nor a record (repair.md)."""

import resource

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.slow
SEGMENT_BYTES = 1 << 20


def test_a_segment_roll_waits_for_a_descriptor():
    cluster = Cluster(1).start()
    node = cluster.broker(1)
    cluster.command('topic', 'create', 'orders', '1', '1', f'segment.bytes={SEGMENT_BYTES}')
    cluster.wait_in_sync('orders', 1, replicas=1)
    batch = batch_of([bytes(SEGMENT_BYTES * 2 // 3)])
    with node.connect() as conn:
        assert conn.produce('orders', {0: batch})[0] == (0, 0)
        limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        conn.send_produce('orders', {0: batch}, 600000)
        node.wait_log('Too many open files')
        # Outside a job, an open gives up after ten seconds. The report is repeated after 30.
        wait_for('the second report', lambda: node.log().count('Too many open files') >= 2)
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)
        node.wait_log('file descriptors are available again')
        assert conn.produce_response()[0] == (0, 1)
    assert 'offline' not in node.log()
    assert 'Check the disk' not in node.log()
    assert node.stop() == 0
