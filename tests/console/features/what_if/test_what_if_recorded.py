"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_what_if(transcript):
    transcript.use_mock()
    transcript.run(
        'cluster what-if --rack a',
        'cluster what-if --broker 1,2',
        'cluster what-if --broker 1,2 --format json',
        'cluster what-if --broker 1,2 --commands',
        'cluster what-if --rack z',
        'cluster what-if --broker x',
        'cluster what-if',
    )
