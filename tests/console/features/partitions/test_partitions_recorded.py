"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import pytest


@pytest.mark.all_features  # A partition's JSON has the fields of its backup.
def test_partitions_on_kafka(transcript):
    transcript.use_mock(brokers=4)
    transcript.show(
        'partition list payments',
        'partition describe payments-1',
        'partition list --reassignments',
        'partition list --damage',
        'cluster describe --leaders',
    )
    transcript.run(
        'partition list --under-replicated',
        'partition describe payments-9',
        'partition describe payments',
        'partition elect',
    )
    transcript.change('partition elect orders-0 --to 3', undo='')
    transcript.change('partition move-leader orders --to 2', undo='')
    transcript.run(
        'partition move-leader orders 2,3 --dry-run',
        'partition move-leader --filter leader=1 --off 1 --dry-run',
        'partition move-leader pay* --spread --dry-run',
        'partition reassign orders 1,2,3 --dry-run',
    )
    transcript.run(
        'partition elect orders-0 --to 9', 'partition elect --unclean', 'partition elect orders-0 --unclean --dry-run'
    )
    transcript.change('partition reassign orders-0 4,3,2 --save-plan plan.json --save-rollback back.json')
    transcript.show_file('plan.json')
    transcript.show_file('back.json')
    transcript.change('partition reassign @back.json')
    transcript.run(
        'partition reassign @back.json verify',
        'partition reassign @plan.json verify',
        'partition reassign @plan.json cancel',
    )
    transcript.write('topics.json', {'version': 1, 'topics': [{'topic': 'payments'}]})
    transcript.run(
        'partition reassign @topics.json 1,2,4 --dry-run',
        'partition reassign orders-0 cancel',
        'partition reassign orders-0 1,1',
        'partition reassign orders-0 1,9',
        'partition reassign orders-0 1,2 --disallow-replication-factor-change',
        'partition reassign orders-0 1,2,4 --throttle fast',
    )


def test_balancing_on_kafka(transcript):
    transcript.use_mock(brokers=4)
    transcript.change('topic alter payments --replication-factor 2 --confirm payments', undo='')
    transcript.prepare('partition elect orders-1 --to 3', 'partition elect orders-2 --to 3')
    transcript.change('cluster balance-leaders', undo='')
    transcript.run(
        'cluster balance-leaders size',
        'cluster balance-leaders count --by traffic',
        'cluster rebalance --dry-run --kafka-command',
    )
    transcript.complete_from_cluster('partition describe pay', 'payments-0 payments-1 payments-2')
    transcript.complete('partition reassign orders-0 ', 'cluster balance-leaders ')


def test_partition_changes(transcript):
    cluster = transcript.new_nodes(2)
    first = cluster.broker(1)
    first.more_dirs = [first.root + '/more']
    transcript.use_cluster(cluster.start())
    transcript.prepare(f'broker cordon 1 {first.more_dirs[0]}')
    transcript.create_topic('orders', [1, 2], [2, 1])
    transcript.create_topic('single', [1])
    transcript.prepare(f'broker uncordon 1 {first.more_dirs[0]}')
    transcript.change('cluster throttle 20MB', undo='')
    transcript.run('cluster throttle off', 'cluster throttle fast')
    transcript.change(f'partition reassign single-0 1 --dir {first.more_dirs[0]}')
    transcript.change('partition reassign single-0 2 --throttle 10MB')
    moves = [{'Name': 'orders', 'Partitions': [{'PartitionIndex': 0, 'Replicas': [2, 1]}]}]
    transcript.call('AlterPartitionReassignments', 0, Topics=moves)
    transcript.settle()
    transcript.write('elect.json', {'partitions': [{'topic': 'orders', 'partition': 0}]})
    transcript.run(
        'partition elect @elect.json --dry-run',
        'partition elect broker=2 --dry-run',
        'partition elect @elect.json --unclean --dry-run',
    )
    transcript.change('partition elect orders', undo='')
    transcript.run(
        'cluster rebalance --dry-run',
        'cluster acknowledge-losses',
        'partition skip-damage orders-0 5 --dry-run',
        'partition skip-damage orders',
    )


def test_unclean_election(transcript):
    transcript.use_nodes(3)
    transcript.create_topic('orders', [2, 3], settings=['min.insync.replicas=1'])
    _, leader, follower = transcript.cluster.brokers
    follower.stop()
    transcript.prepare('topic produce orders lost')
    leader.stop()
    follower.start()
    transcript.settle()
    transcript.change('partition elect orders-0 --unclean --confirm orders-0', undo='', keeps_numbers=False)
