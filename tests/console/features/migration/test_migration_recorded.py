"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_migration_check(transcript):
    transcript.use_mock()
    transcript.run('cluster check --migration', 'cluster check --migration --format json')
