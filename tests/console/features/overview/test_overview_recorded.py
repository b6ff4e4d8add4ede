"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_overview_on_kafka(transcript):
    transcript.use_mock()
    transcript.show('cluster check', 'cluster describe', 'cluster describe --events', 'cluster describe --id')
    transcript.run('cluster describe --handover --format json')
    for line in (
        'cluster list',
        'cluster list --format json',
        'cluster list --format csv',
    ):  # It gives each cluster only seconds.
        transcript.add(line, transcript.wait_until(line, r'\bok\b'))
    transcript.show('topic list --names', 'broker list --apis')
    transcript.run('broker check 1', 'broker check 1 --format json', 'broker check 9', 'broker check one')
    transcript.run(
        'group check billing', 'group check billing --format json', 'group check nobody', 'cluster check --applications'
    )
    transcript.run(
        'cluster check --wait', 'cluster describe --events --from never', 'cluster describe --events --broker x'
    )


def test_overview_with_a_lagging_broker(transcript):
    transcript.use_mock(lagging=[{'broker': 3, 'records': 1500, 'out_of_sync': True}])
    transcript.run(
        'cluster check', 'cluster check --format json', 'cluster describe', 'broker check 1', 'broker check 3'
    )
