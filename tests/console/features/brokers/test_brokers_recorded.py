"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import pytest


@pytest.mark.all_features  # A partition's JSON has the fields of its backup.
def test_brokers_on_kafka(transcript):
    transcript.use_mock()
    transcript.show('broker list', 'broker list --dirs')
    transcript.run(
        'broker describe 2',
        'broker describe 2 --leaders --format csv',
        'broker describe 9',
        'broker describe two',
        'cluster describe --links',
    )
    transcript.run(
        'broker evacuate 2 --dry-run --kafka-command',
        'broker evacuate 9',
        'broker drain 3 --dry-run',
        'broker unregister 3 --confirm 3',
    )
    transcript.change('broker evacuate 2 --no-maintenance', undo='')
    transcript.complete_from_cluster('broker evacuate ', '1 2 3')


def test_evacuating(transcript):
    transcript.use_nodes(3)
    transcript.create_topic('orders', [1, 3], [3, 1])
    transcript.change('broker evacuate 3')
    transcript.change('broker return-leaders 3')
    transcript.change('broker evacuate 2 --mark-only')
    transcript.change('broker return-leaders 2 --mark-only')
    transcript.change('broker evacuate 1 3 --no-maintenance', undo='')
    transcript.run('cluster describe --links --columns from,to,listener,address,state')


def test_draining(transcript):
    cluster = transcript.new_nodes(3, 'default.replication.factor=2')
    cluster.broker(2).more_dirs = [cluster.broker(2).root + '/more']
    transcript.use_cluster(cluster.start())
    transcript.create_topic('orders', [1, 3], [3, 1])
    data = cluster.broker(2).data
    transcript.change(f'broker cordon 2 {data}', undo='')
    transcript.run(
        f'broker cordon 2 {data} --format json', f'broker cordon 2 {data} --off --dry-run', 'broker cordon 2 /nowhere'
    )
    transcript.run('broker fill 2 --dry-run')
    transcript.change('broker drain 3')
    transcript.change(f'broker uncordon 2 {data}')
    transcript.change(f'broker drain 2 --dir {cluster.broker(2).more_dirs[0]}')
    transcript.change('broker fill 3')


def test_unregistering(transcript):
    transcript.use_nodes(2)
    transcript.run('broker unregister 2 --confirm 2')
    transcript.cluster.broker(2).stop()
    transcript.run('broker unregister 2')
    transcript.change('broker unregister 2 --confirm 2', undo='')
