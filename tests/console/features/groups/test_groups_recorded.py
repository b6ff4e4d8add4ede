"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

from tests.support.record_batch_builder import batch_of


def test_groups_on_kafka(transcript):
    transcript.use_mock()
    transcript.show('group list', 'group describe billing', 'group describe refunds --members')
    transcript.run(
        'group list payments --details',
        'group describe nobody',
        'group describe billing --tasks',
        'group describe billing --topology',
    )
    transcript.change('group reset audit latest', undo='')
    for to in (
        'earliest',
        '500000',
        '+5',
        '-5',
        'current',
        'sometime',
        'earliest orders:0,1',
        'earliest orders-9',
        'earliest nothing',
    ):
        transcript.run(f'group reset audit {to} --dry-run')
    transcript.run(
        'group reset billing earliest',
        "group reset '*' latest --dry-run",
        'group reset audit latest --format csv',
        'group reset audit latest --format csv --dry-run',
    )
    transcript.write('offsets.csv', 'audit,archive-0,0,450000\n')
    transcript.change('group reset @offsets.csv --save-rollback back.csv')
    transcript.show_file('back.csv')
    transcript.run(
        'group mute audit',
        'group list',
        'group unmute audit --format json',
        'group mute audit --format json',
        'group mute audit --off',
        'change list',
    )
    transcript.complete('group reset audit ')
    transcript.complete_from_cluster('group describe au', 'audit')
    transcript.complete_from_cluster('group reset audit earliest pay', 'payments')


def use_orders(transcript):
    transcript.use_nodes(1)
    transcript.create_topic('orders', [1])
    transcript.create_topic('orders.dlq', [1])
    transcript.call(
        'Produce',
        3,
        Acks=-1,
        TimeoutMs=60000,
        TopicData=[{'Name': 'orders', 'PartitionData': [{'Records': batch_of([b'order'] * 10)}]}],
    )
    transcript.call('FindCoordinator', 1, Key='billing')


def test_group_changes(transcript):
    use_orders(transcript)
    transcript.change('group reset billing 2 orders')
    transcript.change('group skip billing orders:0 3 orders.dlq --confirm billing', undo='')
    transcript.run(
        'group skip billing orders:0 0 --dry-run',
        'group skip billing orders 3',
        'group skip billing orders:0 3 a --dead-letter b',
    )
    transcript.change('group reset billing none orders --confirm billing', undo='')
    transcript.change('group delete billing --confirm billing', undo='')
    transcript.prepare('group reset old-1 earliest orders', 'group reset old-2 earliest orders')
    transcript.run('group delete nobody')
    transcript.change(transcript.find_confirmation('group delete --filter old'))


def test_other_group_types(transcript):
    use_orders(transcript)
    transcript.change('group reset workers earliest orders --create-share')
    transcript.change('group reset workers 4')
    transcript.run('group describe workers')
    transcript.call(
        'ConsumerGroupHeartbeat',
        1,
        GroupId='shipping',
        MemberId='member-1',
        InstanceId='shipping-1',
        RebalanceTimeoutMs=300000,
        SubscribedTopicNames=['orders'],
        TopicPartitions=[],
    )
    transcript.run('group remove-member shipping all', 'group remove-member shipping nobody')
    transcript.change('group remove-member shipping shipping-1')
    topology = {'Subtopologies': [{'SubtopologyId': '0', 'SourceTopics': ['orders']}]}
    transcript.call(
        'StreamsGroupHeartbeat',
        0,
        GroupId='app',
        MemberId='m',
        RebalanceTimeoutMs=300000,
        Topology=topology,
        ActiveTasks=[],
        StandbyTasks=[],
        WarmupTasks=[],
        ProcessId='p',
    )
    transcript.wait_until('group describe app --tasks', 'state Reconciling|state Stable')
    transcript.show('group describe app --topology', 'group describe app --tasks')
