"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_clients_on_kafka(transcript):
    transcript.use_mock()
    transcript.show('client list', 'client list --failures')
