"""The `set-aside` commands, view, health conditions and metrics. The strays are named and laid out as Kafka 4.4.0 leaves them."""
import json
import os
import struct
import subprocess
from pathlib import Path

import pytest

from tests.console.core.test_ui_with_faulty_cluster import Mock
from tests.support.cluster import Cluster
from tests.support.metrics_fixture import Endpoint
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of, crc32c

ABORT, COMMIT = 0, 1


@pytest.fixture(autouse=True)
def own_journal(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_STATE_HOME', str(tmp_path))


def run(cluster, line, status=0):
    done = subprocess.run([BARNABAS, '-b', cluster.bootstrap, '--timeout', '30', *line.split()], capture_output=True, text=True, timeout=120)
    done.text = ' '.join((done.stdout + done.stderr).split())
    assert status in (None, done.returncode), done.text
    return done


def marker(producer, outcome):
    batch = batch_of([bytes(6)], transactional_producer=(producer, 0), keys=[struct.pack('>hh', 0, outcome)])
    body = b'\0\x30' + batch[23:]
    return batch[:17] + struct.pack('>I', crc32c(body)) + body


def write_stray(node, partition, *segments):
    """Each segment is a list of batches with one record."""
    folder = Path(node.data, '%s.%s-stray' % (partition, os.urandom(16).hex()))
    folder.mkdir()
    (folder / 'partition.metadata').write_text('version: 0\ntopic_id: %sA' % partition.split('-')[0].ljust(21, 'x'))
    base = 0
    for batches in segments:
        (folder / ('%020d.log' % base)).write_bytes(b''.join(struct.pack('>q', offset) + batch[8:] for offset, batch in enumerate(batches, base)))
        base += len(batches)
    return folder


def wait_items(cluster, count):
    def judged():
        rows = cluster.console('set-aside list') or []
        return len(rows) == count and all(row['state'] != 'unchecked' for row in rows) and rows
    return cluster.until('%d items' % count, judged)


def test_unexplained_strays_are_reported_read_and_purged():
    endpoint = Endpoint()
    cluster = Cluster(1, endpoint.setting).start()
    node = cluster.broker(1)
    node.stop()
    large, small = batch_of([b'x' * 100000]), batch_of([b'intact'])
    begun = [batch_of([value], transactional_producer=(producer, 0)) for producer, value in enumerate([b'committed', b'aborted', b'uncommitted'])]
    orders = write_stray(node, 'orders-0', begun + [large] * 12, [marker(0, COMMIT), marker(1, ABORT), small], [])
    damaged = write_stray(node, 'damaged-3', [small, small.replace(b'intact', b'broken'), small])
    node.start()
    ids = {row['topic']: row['id'] for row in wait_items(cluster, 2)}
    report = run(cluster, 'cluster check', 1).text
    assert report.index('last copy') < report.index('put the current one back') < report.index("topic undelete --strays '*'") < report.index('set-aside list')
    assert endpoint.scrape()['barnabas_set_aside_unexplained_items{path="%s"}' % node.data] == 2
    assert ids['damaged'] not in run(cluster, 'set-aside list orders').text

    consume = 'set-aside consume %s --format ' % ids['orders']
    records = [json.loads(line) for line in run(cluster, consume + 'json').stdout.splitlines()]
    assert [record['offset'] for record in records] == [*range(15), 17]
    assert [record['transaction'] for record in records[:3]] == ['committed', 'aborted', 'uncommitted']
    assert run(cluster, consume + 'raw --limit 2').stdout.split() == ['committed', 'x' * 100000]
    done = run(cluster, 'set-aside consume %s --format raw' % ids['damaged'], 1)
    assert done.stdout.split() == ['intact'] * 2 and '%d damaged bytes' % len(small) in done.stderr
    run(cluster, 'set-aside consume 00000000', 3)

    terminal = cluster.terminal(columns=80, rows=24)
    for expected, *keys in ('unexplained data',), (r'damaged +3 +1 +%s' % ids['damaged'], ':set-aside list', 'Enter'), ('(?i)^(purge|erase) ', 'C-d'):
        terminal.keys(*keys)
        terminal.expect(expected)

    assert '--confirm cluster' in run(cluster, 'set-aside purge broker=1', None).text
    assert 'last copy' in run(cluster, 'set-aside purge topic=orders --dry-run').text
    for expected, *keys in ('last copy(?s:.*)Press y',), ('1 of 1 erased', 'y', 'damaged', 'Enter'):
        terminal.keys(*keys)
        terminal.expect(expected)
    assert orders.exists() and not list(damaged.parent.glob('damaged*'))
    node.wait_log('purged by User:ANONYMOUS')
    run(cluster, 'set-aside purge topic=orders --confirm orders')
    assert 'cannot be restored' in run(cluster, 'change undo last', None).text
    assert 'set aside' not in run(cluster, 'cluster check').text
    assert endpoint.scrape()['barnabas_set_aside_erased_items_total{path="%s"}' % node.data] == 2


@pytest.mark.slow
def test_a_broker_that_is_down_and_returns_after_its_drain(cluster):
    for topic in 'orders', 'held':
        cluster.command('topic', 'create', topic, '1', '3')
        cluster.wait_in_sync(topic, 1)
        cluster.command('topic', 'produce', topic, data='paid\n')
    run(cluster, 'topic delete held --confirm held')
    held = wait_items(cluster, 3)
    assert run(cluster, 'set-aside consume %s --format raw' % held[0]['id']).stdout == 'paid\n'
    cluster.broker(3).stop()
    cluster.wait_in_sync('orders', 1, replicas=2)
    assert 'broker 3 is' in run(cluster, 'set-aside list', 3).text
    assert '--confirm held' in run(cluster, 'set-aside purge topic=held', None).text
    done = run(cluster, 'set-aside purge topic=held --confirm held', None)
    assert done.returncode != 0 and 'broker 3 left out' in done.text and '2 of 2 erased' in done.text, done.text
    run(cluster, 'partition reassign orders-0 1,2 --confirm orders')
    cluster.broker(3).start()
    cluster.until('a reclaimable stray', lambda: 'reclaimable' in run(cluster, 'set-aside list orders', None).text)
    assert 'set aside on broker 3' in run(cluster, 'cluster check --wait').text
    run(cluster, 'set-aside purge topic=orders broker=3')
    assert [row['topic'] for row in wait_items(cluster, 1)] == ['held']


@pytest.mark.long
def test_several_pages_and_batches():
    cluster = Cluster(1).start()
    cluster.broker(1).stop()
    for partition in range(10100):
        write_stray(cluster.broker(1), '%s-%d' % ('last' if partition < 1100 else 'first', partition), [batch_of([b'x'])])
    cluster.broker(1).start()
    assert len({row['partition'] for row in wait_items(cluster, 10100)}) == 10100
    assert '10,100 items' in run(cluster, 'cluster check', 1).text
    run(cluster, 'set-aside purge topic=last --confirm last')
    assert len(cluster.console('set-aside list')) == 9000


def test_brokers_without_the_apis():
    with Mock() as mock:
        for line, status in ('list --sample 0', 3), ('consume 00000000', 3), ('purge topic=a', 1):
            assert 'lacks this feature' in run(mock, 'set-aside ' + line, status).text
