"""The account of a disk, and the work that it admits. The expected values are from common/docs/operations.md."""
import concurrent.futures
import contextlib
import functools
import itertools
import os
import shutil
import subprocess
import threading
import time
import types

import pytest

from tests.support.admin_requests import reassign
from tests.support.backup_fixture import TARGET, BackupCluster
from tests.support.cluster import wait_for
from tests.support.hosts import SmallDisk
from tests.support.record_batch_builder import batch_of

pytestmark = [pytest.mark.root, pytest.mark.slow]
MIB = 1 << 20
KAFKA_STORAGE_ERROR = 56
REHEARSAL = 'backup restore orders --no-groups remote.backup.target.ms=-1 deleted.topic.retention.ms=0 --as '


@functools.cache
def batch_of_size(size):
    return batch_of([bytes(size)])


class SmallCluster(BackupCluster):
    """Each disk has 100 MiB, so a MiB is a percent."""

    def create(self, topic, *assignments, configs=()):
        request = dict(Name=topic, NumPartitions=-1, ReplicationFactor=-1,
                       Assignments=[dict(PartitionIndex=i, BrokerIds=ids) for i, ids in enumerate(assignments)],
                       Configs=[dict(zip(('Name', 'Value'), config.split('='))) for config in configs])
        with self.broker(1).connect() as conn:
            assert conn.call('CreateTopics', 4, Topics=[request], TimeoutMs=30000)['Topics'][0]['ErrorCode'] == 0

    def state(self, topic, partition=0):
        """Returns (leader, replicas, ISR)."""
        with self.broker(1).connect() as conn:
            return conn.metadata(topic).get((topic, partition), (-1, [], []))

    def append(self, topic, partition, size):
        """Retries after a change of the leader, but fails if the write is refused for lack of space."""
        def attempt():
            leader = self.state(topic, partition)[0]
            if leader < 0:
                return False
            try:
                with self.broker(leader).connect() as conn:
                    error = conn.produce(topic, {partition: batch_of_size(size)})[partition][0]
            except (OSError, EOFError):
                return False
            assert error != KAFKA_STORAGE_ERROR, self.rows('broker list --dirs')
            return error == 0
        wait_for('a write to ' + topic, attempt)

    def write(self, topic, mib, partition=0):
        for _ in range(4 * mib):
            self.append(topic, partition, MIB // 4)

    def write_and_delete(self, topic, replicas, mib, configs=()):
        self.create(topic, replicas, configs=configs)
        self.write(topic, mib)
        with self.broker(1).connect() as conn:
            assert conn.delete_topic(topic) == 0

    def back_up_orders(self, replicas, mib):
        self.create('orders', replicas, configs=[TARGET])
        self.write('orders', mib)
        self.until('the backup', lambda: any((row['end_offset'] or 0) >= 4 * mib for row in self.rows('backup list orders')))

    def disk(self, node_id, path=None):
        """Returns the row of a log directory, with the fields of its account."""
        path = path or self.broker(node_id).data
        row = self.until('the account', lambda: next((row for row in self.rows('broker list --dirs') if row['directory'] == path), None))
        return row | row['account']

    def leave_free(self, node_id, mib):
        self.broker(node_id).disk.fill(mib * MIB)
        self.until('a measurement', lambda: self.disk(node_id)['disk_usable_bytes'] <= mib * MIB)

    def assert_never_full(self):
        for node in self.brokers:
            assert 'is full' not in node.log()


@pytest.fixture
def start(request, tmp_path):
    def start_cluster(count, *settings, controllers=1, is_fast=True, **options):
        fast = ('broker.heartbeat.interval.ms=100', 'replica.high.watermark.checkpoint.interval.ms=100') if is_fast else ()
        return SmallCluster(types.SimpleNamespace(addCleanup=request.addfinalizer), count, {'rsm.config.storage.root': str(tmp_path)},
                            '', *fast, *settings, controllers=controllers, disk_bytes=100 * MIB, **options)
    return start_cluster


def test_a_restore_displaces_neither_producers_nor_held_topics(start):
    cluster = start(1)
    cluster.write_and_delete('mistake', [1], 30)
    cluster.back_up_orders([1], 30)
    for option in ' --dry-run', '':
        cluster.until('a refusal', lambda: 'not enough free disk space' in str(cluster.attempt(REHEARSAL + 'copy' + option)))
    cluster.write('orders', 1)
    assert cluster.disk(1)['reclaimable_bytes'] >= 30 * MIB
    assert 'rrr' in cluster.run('broker list --dirs')
    assert_matches_df(cluster, 1)

    cluster.run('topic purge mistake --confirm mistake')
    cluster.until('the space', lambda: cluster.attempt(REHEARSAL + 'copy --dry-run').returncode == 0)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = list(pool.map(cluster.attempt, [REHEARSAL + 'first', REHEARSAL + 'second']))
    assert sorted(result.returncode for result in results) == [0, 1], results
    cluster.assert_never_full()


def test_a_restore_of_several_topics_must_fit_as_a_whole(start):
    cluster = start(1)
    for topic in 'a', 'b':
        cluster.create(topic, [1], configs=[TARGET])
        cluster.write(topic, 10)
        cluster.until('the backup', lambda: any(row['end_offset'] == 40 for row in cluster.rows('backup list ' + topic)))
        cluster.run('topic delete %s --confirm %s' % (topic, topic))
    cluster.leave_free(1, 34)
    cluster.run('backup restore a --no-groups --dry-run')
    for option in ' --dry-run', '':
        assert 'need 20 MiB' in cluster.run("backup restore a b --no-groups" + option, status=1)
    assert cluster.state('a')[1] == cluster.state('b')[1] == []


@pytest.mark.long
def test_held_topics_yield_to_a_follower_of_a_restored_topic(start):
    cluster = start(2, 'rlmm.config.remote.log.metadata.topic.replication.factor=2')
    cluster.back_up_orders([1, 2], 10)
    cluster.run(REHEARSAL + 'copy min.insync.replicas=1')
    cluster.write_and_delete('scratch', [2], 20)
    node = cluster.broker(2)
    node.stop()
    shutil.rmtree(node.data + '/copy-0')
    node.disk.fill(18 * MIB)
    node.start()
    cluster.until('the copy', lambda: cluster.disk(2)['live_bytes'] >= 20 * MIB, 30)
    cluster.wait_in_sync('copy', 1)


def test_held_topics_yield_to_a_rebuild(start):
    cluster = start(3, 'self.healing.rebuild.delay.ms=500')
    cluster.create('orders', [1, 2])
    cluster.write('orders', 30)
    for i in range(10):
        cluster.write_and_delete('scratch-%d' % i, [3], 10)
    cluster.broker(2).stop()
    cluster.until('the rebuild', lambda: sorted(cluster.state('orders')[2]) == [1, 3])
    cluster.assert_never_full()


def test_files_that_await_their_deletion_yield_to_producers(start):
    cluster = start(1)
    for i in range(3):
        cluster.write_and_delete('scratch-%d' % i, [1], 50, ['deleted.topic.retention.ms=0'])
    cluster.assert_never_full()


def test_moves_and_new_partitions_avoid_a_full_broker(start):
    cluster = start(2)
    cluster.create('orders', *[[1]] * 6)
    for partition in range(6):
        cluster.write('orders', 8, partition)
    cluster.leave_free(2, 32)  # One of the three replicas fits.
    assert 'free disk space' in cluster.run('broker fill 2', status=1)

    cluster.broker(2).disk.free()
    cluster.leave_free(2, 10)
    assert 'free disk space' in cluster.run('partition reassign orders-0 2', status=1)
    assert reassign(cluster, 'orders', {0: [2]}) == (0, [0])
    cluster.until('the move waits', lambda: cluster.disk(2)['waiting_bytes'] >= 8 * MIB)
    assert 'too full for a move' in cluster.attempt('cluster check').stdout
    assert cluster.disk(2)['live_bytes'] < MIB
    names = map('new-{}'.format, itertools.count())

    def avoids_broker():
        cluster.run('topic create %s 2 1' % (name := next(names)))
        return [cluster.state(name, partition)[1] for partition in range(2)] == [[1], [1]]
    cluster.until('the controller avoids broker 2', avoids_broker)
    cluster.broker(2).disk.free()
    cluster.until('the move ends', lambda: cluster.state('orders')[1] == [2])
    assert cluster.disk(2)['waiting_bytes'] == cluster.disk(2)['promised_bytes'] == 0


def test_a_move_between_directories_reclaims_only_if_it_fits(start):
    second = SmallDisk(100 * MIB)
    cluster = start(1)
    node = cluster.broker(1)
    cluster.write_and_delete('scratch', [1], 40)
    node.stop()
    node.more_dirs = [second.path + '/a', second.path + '/b']
    node.start()
    cluster.leave_free(1, 16)
    with node.connect() as conn:
        conn.move_replica('orders', 0, node.more_dirs[0])
        cluster.create('orders', [1])
        cluster.write('orders', 55)
        assert cluster.disk(1, node.more_dirs[1])['live_bytes'] >= 55 * MIB
        assert cluster.rows('broker list')[0]['disk_total_bytes'] == 200 * MIB
        assert 'too little free space' in cluster.run('partition reassign orders-0 1 --dir ' + node.data, status=1)
        assert conn.move_replica('orders', 0, node.data) == 0
    node.wait_log('request the move again')
    assert cluster.disk(1)['reclaimable_bytes'] >= 40 * MIB
    node.disk.free()
    cluster.until('the move', lambda: cluster.attempt('partition reassign orders-0 1 --dir ' + node.data).returncode == 0)
    node.wait_log('orders-0: moved from')
    cluster.assert_never_full()

    second.fill(0)
    cluster.until('the old files yield', lambda: cluster.disk(1, node.more_dirs[0])['reclaimable_bytes'] == 0, 30)
    second.free()
    second.fill(10 * MIB)
    cluster.until('a measurement', lambda: cluster.disk(1, node.more_dirs[0])['disk_usable_bytes'] <= 10 * MIB)
    cluster.create('new', [1], [1])
    for partition in range(2):
        cluster.append('new', partition, 1)
        assert os.path.isdir('%s/new-%d' % (node.data, partition))


@pytest.mark.long
@pytest.mark.soak
@pytest.mark.parametrize('role', ['leader', 'follower'])
def test_a_running_restore_waits_if_its_space_is_taken(start, role):
    cluster = start(2, 'remote.log.manager.fetch.max.bytes.per.second=%d' % MIB, 'replica.lag.time.max.ms=5000',
                    'rlmm.config.remote.log.metadata.topic.replication.factor=2')
    cluster.write_and_delete('mistake', [1, 2], 15)
    cluster.back_up_orders([1, 2], 25)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(cluster.attempt, REHEARSAL + 'copy min.insync.replicas=1')
        cluster.until('the promises', lambda: all(cluster.disk(i)['promised_bytes'] > 5 * MIB for i in (1, 2)))
        node_id = cluster.state('copy')[1][role == 'follower']
        cluster.leave_free(node_id, 18)
        cluster.until('the restore waits', lambda: cluster.disk(node_id)['waiting_bytes'] > 0)
        if role == 'leader':
            cluster.until('the reason', lambda: 'waiting for disk space' in str(cluster.rows('backup describe')))
        else:
            cluster.write('copy', 1)  # The restore has ended without the follower.
            time.sleep(12)  # The follower tries again twice.
        assert cluster.disk(node_id)['reclaimable_bytes'] >= 15 * MIB
        cluster.broker(node_id).disk.free()
        cluster.write('copy', 1)
        cluster.wait_in_sync('copy', 1)
    cluster.assert_never_full()


def assert_matches_df(cluster, node_id):
    """The broker counts the four parts without asking the file system for its usage, and the disk has no other files."""
    def matches():
        disk, df = cluster.disk(node_id), shutil.disk_usage(cluster.broker(node_id).data)
        parts = {part: disk[part + '_bytes'] for part in ('live', 'overhead', 'set_aside', 'reclaimable')}
        print('broker %d: the account has %d bytes, and df %d: %s' % (node_id, sum(parts.values()), df.used, parts))
        return (max(abs(sum(parts.values()) - df.used), abs(disk['disk_usable_bytes'] - df.free)) <= 0.02 * df.used and
                disk['promised_bytes'] == disk['waiting_bytes'] == 0)
    cluster.until('the account of broker %d matches df' % node_id, matches, 20)


@pytest.mark.long
@pytest.mark.soak
def test_four_nodes_on_small_disks(start):
    """Runs for DISK_ACCOUNT_SECONDS. The live data always fits, so no write may be refused."""
    seconds = int(os.environ.get('DISK_ACCOUNT_SECONDS', 1200))
    cluster = start(4, 'self.healing.rebuild.delay.ms=3000', controllers=3, is_fast=False, own_hosts=True)
    cluster.back_up_orders([4, 1, 2], 8)
    cluster.create('events', [1, 2, 4], [2, 3, 4], [4, 3, 1], configs=['segment.bytes=%d' % MIB, 'retention.bytes=%d' % (3 * MIB)])
    began, has_ended = time.monotonic(), threading.Event()
    placements = itertools.cycle(itertools.combinations((1, 2, 3, 4), 3))

    def produce():
        for partition in itertools.cycle(range(3)):
            cluster.append('events', partition, 32 << 10)
            if has_ended.wait(0.1):
                return

    def recreate_until(fraction, condition=lambda: True):
        while time.monotonic() < began + fraction * seconds or not condition():
            assert not producer.done(), producer.result()
            assert time.monotonic() < began + seconds + 300, cluster.attempt('healing describe').stdout
            cluster.write_and_delete('scratch', [i for i in next(placements) if cluster.broker(i).is_running()], 6)
            time.sleep(1)

    def is_rebuilt():
        with cluster.broker(1).connect() as conn:
            return all(sorted(replicas) == sorted(isr) == [1, 2, 3] for _, replicas, isr in conn.metadata('orders', 'events').values())

    def is_reclaiming():
        return all('before its time' in node.log() for node in cluster.brokers)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        producer = pool.submit(produce)
        try:
            recreate_until(0.2, is_reclaiming)
            assert 'not enough free disk space' in cluster.run(REHEARSAL + 'copy', status=1)
            cluster.run('topic purge scratch --confirm scratch')
            cluster.until('the restore', lambda: cluster.attempt(REHEARSAL + 'copy').returncode == 0)
            recreate_until(0.5, lambda: cluster.disk(3)['disk_usable_bytes'] < 20 * MIB)
            cluster.assert_never_full()
            cluster.broker(4).kill9()
            recreate_until(0.7, is_rebuilt)
            cluster.broker(4).start()
            cluster.until('the fill', lambda: cluster.attempt('broker fill 4').returncode == 0)
            assert cluster.disk(4)['live_bytes'] > 8 * MIB
            recreate_until(1, is_reclaiming)
        finally:
            has_ended.set()
        producer.result()
    cluster.assert_never_full()
    print(cluster.run('broker list --dirs'))
    for node in cluster.brokers:
        assert_matches_df(cluster, node.node_id)


def test_a_lack_of_inodes_is_not_blamed_on_other_files(start):
    cluster = start(1)
    cluster.create('orders', [1])
    cluster.write('orders', 1)
    backing = cluster.broker(1).disk.backing
    cluster.create('new', [1])
    subprocess.run(['mount', '-o', 'remount,nr_inodes=1000', backing], check=True)
    names = itertools.count()

    def refused_disk():
        with contextlib.suppress(OSError):
            for name in names:
                os.mkdir('%s/empty-%d' % (backing, name))
        with cluster.broker(1).connect() as conn:
            conn.produce('new', {0: batch_of_size(100)}, timeout_ms=100)
        disk = cluster.disk(1)
        return disk if disk['disk_unusable_bytes'] > 0 else None
    disk = cluster.until('the cause', refused_disk)
    assert disk['disk_unusable_bytes'] > 80 * MIB and disk['disk_other_bytes'] < 5 * MIB
    cluster.until('the state', lambda: 'no inodes or quota' in cluster.run('broker list --dirs'))
    subprocess.run(['mount', '-o', 'remount,nr_inodes=10000', backing], check=True)
    cluster.until('the recovery', lambda: cluster.disk(1)['disk_usable_bytes'] > 80 * MIB)
