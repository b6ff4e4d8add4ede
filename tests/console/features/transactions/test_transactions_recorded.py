"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

from tests.support.coordinator_calls import Transaction, connect


def test_transactions(transcript):
    transcript.use_nodes(1)
    transcript.create_topic('orders', [1])
    client = connect(*transcript.cluster.brokers)
    Transaction(client, 'payments', ['orders'], 1)
    client.close()
    transcript.show('transaction list', 'transaction describe payments', keeps_numbers=False)
    transcript.run(
        'transaction describe nothing',
        'transaction abort nothing',
        'transaction abort producer:x',
        'transaction abort payments',
        keeps_numbers=False,
    )
    transcript.change('transaction abort payments --confirm payments', undo='', keeps_numbers=False)
