"""Follows real brokers through stops, crashes, and full or hung disks on one, two and all nodes.

The severity must follow whether writes succeed, and a broker's return must raise no alarm of its own.
"""

import contextlib
import re
import subprocess

import pytest

from tests.support import disk_image_fixture
from tests.support.cluster import Cluster, wait_for
from tests.support.light_traffic import Traffic
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD, older_release

WARNING, CRITICAL = 1, 2
FALSE_ALARMS = 'firewall|cannot reach|was unresponsive|lagging|running, but fenced|outdated'


def expect_check(cluster, status, pattern):
    """Repeats `cluster check` until it has the exit status and the pattern, and returns its output."""
    outputs = []

    def matches():
        command = [BARNABAS, '-b', cluster.bootstrap, 'cluster', 'check']
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
        outputs.append(done.stdout)
        return done.returncode == status and re.search(pattern, done.stdout, re.MULTILINE)

    try:
        wait_for(f'status {status} and {pattern}', matches, 120)
    except AssertionError:
        print(outputs[-1])
        raise
    return outputs[-1]


def start_traffic(cluster, cleanup):
    cluster.start().command('topic', 'create', 'orders', '3', '3')
    cluster.wait_in_sync('orders', 3)
    traffic = cleanup.enter_context(contextlib.closing(Traffic(cluster, 'orders', 3)))
    wait_for('traffic', lambda: traffic.is_served_since(0))


@pytest.mark.slow
@pytest.mark.root
@pytest.mark.parametrize(('count', 'status'), [(1, WARNING), (2, CRITICAL), (3, CRITICAL)])
def test_full_disks(count, status, cleanup):
    cluster = Cluster(3, 'min.insync.replicas=2', disk_bytes=300 << 20)
    start_traffic(cluster, cleanup)
    for node in cluster.brokers[:count]:
        node.disk.fill()
    expect_check(cluster, status, 'full disk|disk is full')
    if count == 3:
        # The check may be critical before the last broker has noticed its full disk, so that one seems to have room.
        expect_check(cluster, status, r'(?s)\A(?!.*cluster rebalance).*(full disk|disk is full)')
    for node in cluster.brokers[:count]:
        node.disk.free()
    expect_check(cluster, 0, '^ok')


@pytest.mark.long
@pytest.mark.root
@pytest.mark.parametrize(
    ('count', 'status', 'pattern'),
    [
        (1, WARNING, 'broker 1 is fenced; its disk is hung'),
        (2, CRITICAL, 'hung disks|disks are hung'),
        (3, CRITICAL, 'brokers 1, 2, 3 have hung disks: .*3 partitions unwritable'),
    ],
)
def test_hung_disks(count, status, pattern, cleanup):
    if reason := disk_image_fixture.why_unavailable('ext4'):
        pytest.skip(reason)
    disks = [cleanup.enter_context(disk_image_fixture.DiskImage('ext4')) for _ in range(count)]
    cluster = cleanup.enter_context(contextlib.closing(Cluster(3, 'min.insync.replicas=2')))
    for node, disk in zip(cluster.brokers, disks, strict=False):
        node.data = disk.path + '/data'
    start_traffic(cluster, cleanup)
    with contextlib.ExitStack() as frozen:
        for disk in disks:
            frozen.enter_context(disk.frozen())
        assert not re.search('network|path between', expect_check(cluster, status, pattern))
    expect_check(cluster, 0, '^ok')


@pytest.mark.needs('tmux')
@pytest.mark.parametrize(
    'software',
    [
        pytest.param(lambda: THIS_BUILD, id='barnabas', marks=pytest.mark.slow),
        pytest.param(older_release, id='older', marks=pytest.mark.long),
        pytest.param(lambda: KAFKA, id='kafka', marks=pytest.mark.long),
    ],
)
def test_a_returning_broker_raises_no_alarm(software):
    cluster = Cluster(3, software=software()).start()
    cluster.command('topic', 'create', 'orders', '30', '3')
    cluster.wait_in_sync('orders', 30)
    terminal = cluster.terminal('--interval', '0.5', columns=200, rows=50)
    node = cluster.broker(3 if cluster.active_controller().node_id != 3 else 2)
    frames = []

    def is_ok():
        frames.append(terminal.screen().split('Records/s')[0])
        return re.search('^ok', frames[-1], re.MULTILINE)

    for stop in (node.kill9, node.stop):
        terminal.expect('^ok', 120)
        stop()
        # Only by then have the other nodes confirmed that their links to it fail.
        terminal.expect(rf'broker {node.node_id} is down: .*2 of 3 voters up')
        node.start(wait=False)
        wait_for('the broker is back', is_ok, 180)
    # An overloaded machine may pause the other brokers, or this one after its return.
    alarms = [frame for frame in frames if re.search(FALSE_ALARMS, frame)]
    assert not [frame for frame in alarms if 'was unresponsive' not in frame or re.search(r'for (1\d|20)\.\d s', frame)]
