"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

from tests.support.backup_fixture import TARGET


def test_backups_on_kafka(transcript):
    transcript.use_mock()
    transcript.run('backup describe', 'backup list', 'backup restore orders', 'backup claim', 'topic list --deleted')


def test_backups(transcript):
    (transcript.folder / 'store').mkdir()
    transcript.use_nodes(
        1,
        f'rsm.config.storage.root={transcript.folder}/store',
        'rsm.config.key.prefix=one/',
        'remote.log.storage.system.enable=true',
        'remote.log.manager.task.interval.ms=200',
        'remote.backup.interval.ms=500',
        'remote.backup.target.min.ms=1',
        'log.initial.task.delay.ms=0',
        'rlmm.config.remote.log.metadata.topic.num.partitions=1',
    )
    transcript.masks.insert(0, (r'(?<=TestnA)_[\w-]+', ''))
    transcript.create_topic('orders', [1], settings=['remote.backup.history.ms=86400000', TARGET])
    transcript.prepare('topic produce orders a b c')
    transcript.wait_until('backup describe --format json', r'"exposure_ms": 0\b')
    transcript.wait_until('backup list orders --format csv', r',3,')
    transcript.show('backup describe', 'backup list', 'backup list orders', keeps_numbers=False)
    transcript.run(
        'backup list nothing',
        'backup restore orders',
        'backup restore orders --on-gap jump',
        'backup restore orders --at never',
        'backup purge orders --before never',
        keeps_numbers=False,
    )
    transcript.change('backup restore orders retention.ms=30d --as restored --no-groups', keeps_numbers=False)
    transcript.change('backup purge orders --confirm orders', keeps_numbers=False)
    transcript.run(
        'backup claim --confirm cluster',
        'backup claim --borrowed restored',
        'backup claim --fork --dry-run',
        keeps_numbers=False,
    )
    transcript.prepare('topic delete orders --confirm orders')
    transcript.wait_until('topic list --deleted', 'orders')
    transcript.show('topic list --deleted', keeps_numbers=False)
