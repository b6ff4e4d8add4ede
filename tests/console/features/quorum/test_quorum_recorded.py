"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_quorum_on_kafka(transcript):
    transcript.use_mock()
    transcript.show('quorum describe')


def test_quorum_changes(transcript):
    transcript.use_nodes(1)
    address = transcript.cluster.broker(1).controller_address
    transcript.run(
        f'quorum add-voter 4 CONTROLLER://{address} --dry-run',
        'quorum add-voter 4 somewhere',
        'quorum remove-voter 1 --confirm 1',
        'quorum remove-voter one',
        'broker unregister 1 --controller --confirm 1',
        'broker unregister 4 --controller --dry-run',
    )
