"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

from tests.console.transcript import AUTHORIZER


def test_export_and_apply(transcript):
    transcript.use_nodes(1, 'super.users=User:ANONYMOUS', AUTHORIZER)
    transcript.prepare(
        'topic create orders 2 1 retention.ms=7d',
        'topic create old 1 1',
        'acl create ann read topic:orders',
        'quota alter user=ann produce=1MB',
        'policy alter team- partitions=1..4',
    )
    transcript.run(
        'cluster export',
        'cluster export --prefix ord --only topics',
        'cluster export --only colours',
        'cluster export --format json',
    )
    text = transcript.attempt('cluster export').stdout
    transcript.write('same.yaml', text)
    transcript.write(
        'changed.yaml',
        text.replace('old', 'new').replace('partitions: 2', 'partitions: 3').replace('ann', 'bob').replace('7d', '8d'),
    )
    transcript.write('wrong.yaml', 'topics: [')
    transcript.run(
        'cluster apply same.yaml --dry-run',
        'cluster apply wrong.yaml',
        'cluster apply missing.yaml',
        'cluster apply changed.yaml --prune',
    )
    transcript.change('cluster apply changed.yaml --prune --confirm cluster', undo='--confirm cluster')
