"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_changes(transcript):
    transcript.use_mock()
    transcript.run('change list', 'change describe last', 'change undo last')
    transcript.prepare('group reset audit latest', 'partition elect orders-0 --to 3')
    transcript.show('change list', 'change describe last')
    transcript.run(
        'change continue last',
        'change forget last',
        'change describe 17',
        'change undo last --dry-run --kafka-command',
        'change undo last --format json',
        'change undo last',
        'change list',
    )


def test_protected_cluster(transcript):
    transcript.use_mock()
    transcript.configure({'protected': 'true'})
    transcript.run(
        'group reset audit latest',
        'group reset audit latest --confirm other',
        'group reset audit latest --confirm default',
        'change undo last --read-only',
    )
