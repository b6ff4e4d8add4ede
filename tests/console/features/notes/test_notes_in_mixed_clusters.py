"""Notes and mutes beside Apache Kafka 4.4.0 and the previous release."""

import json

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.software import KAFKA, THIS_BUILD, older_release

OTHER_SOFTWARE = pytest.mark.parametrize(
    'software',
    [
        pytest.param(older_release, id='previous', marks=[pytest.mark.long, pytest.mark.maintenance]),
        pytest.param(lambda: KAFKA, id='kafka', marks=[pytest.mark.long, pytest.mark.interop]),
    ],
)


def restart(node, software):
    node.stop()
    node.software = software
    node.start()


def store_large_change(node):
    """Its rows are as long as any."""
    with node.connect() as conn:
        response = conn.call(
            'AlterSharedEntry',
            0,
            TimeoutMs=60000,
            Id='large',
            RunId=1,
            Summary='s' * 4096,
            Objects=[{'ResourceType': 2, 'Name': f'{number:01024}', 'Operations': 128} for number in range(20)],
            Body=bytes(200000),
        )
    assert response['ErrorCode'] == 0, response


@OTHER_SOFTWARE
def test_other_software_keeps_the_rows(software):
    cluster = Cluster(1, *KAFKA_TIMEOUTS).start()
    node = cluster.broker(1)
    cluster.command('topic', 'create', 'orders', '1', '1')
    cluster.command('note', 'add', 'topic=orders', 'kept')
    store_large_change(node)
    restart(node, software())
    assert 'on this machine only' in cluster.command('topic', 'mute', 'orders')
    restart(node, THIS_BUILD)
    assert [note['text'] for note in json.loads(cluster.command('note', 'list', '--format', 'json'))] == ['kept']
    with node.connect() as conn:
        assert conn.call('ListSharedEntries', 0, Id='large')['Entries'][0]['Body'] == bytes(200000)


@OTHER_SOFTWARE
def test_nothing_is_stored_until_the_last_node_is_upgraded(software):
    cluster = Cluster(2, *KAFKA_TIMEOUTS, controllers=1)
    cluster.broker(2).software = software()
    cluster.start()
    with cluster.broker(1).connect() as conn:
        cluster.until('broker 2 is known', lambda: conn.call('ListSharedEntries', 0)['IsOff'])
    cluster.command('topic', 'create', 'orders', '1', '1')
    assert 'on this machine only' in cluster.command('topic', 'mute', 'orders')
    restart(cluster.broker(2), THIS_BUILD)
    assert 'for all operators' in cluster.command('topic', 'mute', 'orders')
