"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import pytest

from tests.support.record_batch_builder import batch_of


@pytest.mark.all_features  # A partition's JSON has the fields of its backup.
def test_topics_on_kafka(transcript):
    transcript.use_mock()
    transcript.show('topic list', 'topic describe payments', 'topic describe payments --flow')
    transcript.run(
        "topic list 'arch*'",
        'topic list --filter partitions>1 --sort partitions --columns topic,partitions',
        'topic list --columns nothing',
    )
    transcript.run('topic describe nothing', 'topic describe ordres', 'topic undelete orders', 'topic purge orders')
    transcript.complete_from_cluster('topic describe ', 'archive-0 archive-1 orders payments')


def test_topic_changes(transcript):
    transcript.use_nodes(1, 'deleted.topic.retention.ms=86400000')
    transcript.change('topic create orders 2 1 retention.ms=7d', undo='')
    transcript.run(
        'topic create events -p 2 -r 1 --config cleanup.policy=compact --format json',
        'topic create events',
        'topic create jobs',
    )
    transcript.run(
        'topic create a/b',
        'topic create ..',
        'topic create ' + 'x' * 250,
        'topic create x 0',
        'topic create x 1 2',
        'topic create x 1 -p 2',
        'topic create x 1 1 1',
        'topic create x retention.ms=soon',
        'topic create x retention=1',
        'topic create x --config a',
        'topic create x --read-only',
    )
    transcript.change('topic alter events --partitions 3 --confirm events', undo='')
    transcript.run(
        'topic alter events --partitions 4',
        'topic alter events --partitions 2',
        'topic alter events --partitions many',
        'topic alter events --partitions',
    )
    transcript.call(
        'Produce',
        3,
        Acks=-1,
        TimeoutMs=60000,
        TopicData=[{'Name': 'jobs', 'PartitionData': [{'Records': batch_of([b'job'] * 10)}]}],
    )
    transcript.change('topic truncate jobs-0 3 --confirm jobs', undo='')
    transcript.write('offsets.json', {'version': 1, 'partitions': [{'topic': 'jobs', 'partition': 0, 'offset': 5}]})
    transcript.change('topic truncate @offsets.json --confirm jobs')
    transcript.run(
        'topic truncate jobs 6 --dry-run --save-plan plan.json',
        'topic truncate jobs',
        'topic truncate jobs soon',
        'topic truncate @missing',
    )
    transcript.show_file('plan.json')


def test_deleting_topics(transcript):
    transcript.use_nodes(1, 'deleted.topic.retention.ms=86400000')
    transcript.prepare('topic create orders 1 1', 'topic create jobs 1 1', 'topic produce jobs a b')
    transcript.run(
        'topic delete jobs',
        'topic delete jobs --confirm other',
        'topic delete nothing',
        'topic delete --filter name=jobs',
    )
    transcript.change(transcript.find_confirmation('topic delete --filter orders'))
    transcript.change('topic delete jobs --confirm jobs')
    transcript.wait_until('topic list --deleted', 'jobs')
    transcript.change('topic undelete jobs --as work')
    transcript.run(
        'topic undelete nothing',
        "topic undelete --strays '*' --dry-run",
        'topic delete work --confirm work --format json',
    )
    transcript.wait_until('topic list --deleted', 'work')
    transcript.change('topic purge work --confirm work')
