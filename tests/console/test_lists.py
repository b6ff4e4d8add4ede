"""Filters, the options of the list commands and bulk changes, as console/docs/lists.md describes them."""
import fcntl
import json
import os
import pty
import struct
import subprocess
import termios
import time

import pytest

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS

DAY_MS = 86400000


@pytest.fixture(scope='module')
def node():
    cluster = Cluster(1, 'offsets.topic.replication.factor=1', 'offsets.topic.num.partitions=1',
                      'group.initial.rebalance.delay.ms=0').start()
    cluster.command('topic', 'create', 'old.v2', '2', '1', 'retention.ms=-1')
    cluster.command('topic', 'create', 'new.v2', '3', '1', 'retention.ms=%d' % DAY_MS)
    cluster.command('topic', 'create', 'v2.empty', '1', '1')
    now_ms = int(time.time() * 1000)
    for partition, days in (0, 40), (1, 90):
        cluster.command('topic', 'produce', 'old.v2', '-p', str(partition), '--input-format', 'json',
                        data=json.dumps(dict(value='x', timestamp_ms=now_ms - days * DAY_MS)) + '\n')
    cluster.kcat('-P', '-t', 'new.v2', data=b'a\nb\nc\n')
    cluster.kcat('-G', 'billing', '-X', 'auto.offset.reset=earliest', '-e', 'new.v2')
    return cluster


def start(node, *args, stdout=subprocess.PIPE):
    return subprocess.Popen([BARNABAS, '-b', node.bootstrap, '--timeout', '30', *args], stdout=stdout, stderr=subprocess.PIPE,
                            text=True, env=dict(os.environ, XDG_STATE_HOME=node.root, XDG_CONFIG_HOME=node.root))


def run(node, *args):
    process = start(node, *args)
    out, errors = process.communicate(timeout=120)
    return process.returncode, out, errors


def rows(node, *args):
    return json.loads(node.command(*args, '--format', 'json'))


def test_each_format_has_the_same_rows_and_columns(node):
    args = 'topic', 'list', '--filter', 'v2$', '--sort', 'partitions:asc', '--columns', 'topic,partitions,min_isr'
    assert node.command(*args).split() == 'topic partitions min ISR old.v2 2 1 new.v2 3 1'.split()
    assert node.command(*args, '--format', 'csv').split() == ['topic,partitions,min_insync_replicas', 'old.v2,2,1', 'new.v2,3,1']
    assert rows(node, *args)[0] == dict(topic='old.v2', partitions=2, min_insync_replicas=1)
    partitions = rows(node, 'partition', 'list', '--filter', 'old leader=1 isr=1 size>0', '--sort', 'part:desc')
    assert [(p['partition'], p['high_watermark']) for p in partitions] == [(1, 1), (0, 1)]


@pytest.mark.parametrize('command', ['topic list --watch', 'group list-members billing', 'client list', 'change list --watch',
                                     'topic list-deleted', 'cluster list', 'cluster list-events'])
def test_a_mistake_is_shown_at_its_position(node, command):
    status, out, errors = run(node, *command.split(), '--sample', '0', '--format', 'json', '--filter', 'a sise>1')
    assert (status, out) == (2, '')
    assert 'no column is named "sise"' in errors and '\n  a sise>1\n    ^\n' in errors


def test_a_table_fits_the_terminal(node):
    reader, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack('4H', 24, 60, 0, 0))
    with open(reader) as screen, open(terminal, 'w') as out:
        assert 'columns fit the terminal' in start(node, 'topic', 'list', stdout=out).communicate(timeout=120)[1]
        lines = [screen.readline().rstrip() for _ in range(5)]
    assert max(map(len, lines)) <= 60 and lines[-1].startswith('__consumer_offsets ')


def test_rates_need_a_sample_or_a_watch(node):
    args = 'topic', 'list', '--filter', 'old rec/s=0', '--columns', 'topic', '--format', 'csv'
    _, out, errors = run(node, *args, '--sample', '0')
    assert out == 'topic\n' and 'omits 1 row' in errors
    with start(node, *args, '--watch', '--interval', '0.5') as watch:
        try:
            assert any(watch.stdout.readline() == 'old.v2\n' for _ in range(100))
        finally:
            watch.kill()
    assert node.command(*args, '--sample', '5') == 'topic\nold.v2\n'


@pytest.mark.parametrize('apis', [[], ['--standard-apis']])
def test_topics_show_their_use(node, apis):
    new, old, empty = rows(node, 'topic', 'list', '--filter', 'v2', *apis)
    assert [(t['records'], t['readers'], t['retention_ms']) for t in (new, old)] == [(3, 1, DAY_MS), (2, 0, None)]
    assert (new['idle_ms'] // DAY_MS, old['idle_ms'] // DAY_MS, empty['idle_ms']) == (0, 40, None)
    assert rows(node, 'topic', 'list', '--filter', 'idle>30d readers=0', '--columns', 'topic', *apis) == [dict(topic='old.v2')]
