"""A policy's disk space includes held topics and deleted files, and counts one replica, as total.retention.bytes does."""
import subprocess

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.programs import BARNABAS

RECORD_BYTES = 100000


@pytest.mark.slow
@pytest.mark.needs('kcat')
def test_held_topics_count_towards_the_total():
    cluster = Cluster(3, *KAFKA_TIMEOUTS, 'log.retention.check.interval.ms=200', 'log.initial.task.delay.ms=0').start()

    def run(*words):
        return subprocess.run([BARNABAS, '-b', cluster.bootstrap, *words], capture_output=True, text=True, timeout=60)

    def fill(topic):
        cluster.command('topic', 'create', topic, '1', '3', 'retention.bytes=150000')
        cluster.kcat('-P', '-t', topic, data=b'x' * RECORD_BYTES + b'\n')

    def records_on_disk():
        rule, = cluster.console('policy list')
        return [(rule[key] or 0) // RECORD_BYTES for key in ('disk_bytes', 'set_aside_bytes')]

    cluster.command('policy', 'alter', 'team.', 'total.retention.bytes=150000')
    fill('unrelated')
    fill('team.a')
    wait_for('one replica', lambda: records_on_disk() == [1, 0])
    wait_for('a healthy cluster', lambda: run('cluster', 'check').returncode == 0)
    for _ in range(2):
        cluster.command('topic', 'delete', 'team.a', '--confirm', 'team.a')
        fill('team.a')
    wait_for('both held topics', lambda: records_on_disk() == [3, 2])
    wait_for('the warning', lambda: 'team.* has' in run('cluster', 'check').stdout)
    assert run('cluster', 'check').returncode != 0
    cluster.command('topic', 'purge', 'team.a', '--confirm', 'team.a')
    wait_for('the end of the warning', lambda: run('cluster', 'check').returncode == 0)

    cluster.command('topic', 'alter', 'team.a', 'file.delete.delay.ms=1d', 'deleted.topic.retention.ms=0', '--confirm', 'team.a')
    cluster.command('topic', 'alter', 'team.a', 'retention.ms=1', '--confirm', 'team.a')
    wait_for('the deleted segment', lambda: records_on_disk() == [1, 1])
    cluster.command('topic', 'alter', 'team.a', 'retention.ms=1d', '--confirm', 'team.a')
    cluster.kcat('-P', '-t', 'team.a', data=b'x' * RECORD_BYTES + b'\n')
    cluster.command('topic', 'delete', 'team.a', '--confirm', 'team.a')
    wait_for('the deleted directory', lambda: records_on_disk() == [2, 2])
