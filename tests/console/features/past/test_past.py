"""The console shows what real brokers remember, also after their restart."""

import json

from tests.support.cluster import Cluster


def test_a_new_console_knows_the_writer_from_before_a_restart() -> None:
    cluster = Cluster(1).start()
    cluster.command('topic', 'create', 'payments', '1', '1')
    cluster.kcat('-P', '-t', 'payments', '-X', 'client.id=payment-gw', data=b'paid\n' * 7)
    cluster.broker(1).stop()
    cluster.broker(1).start()
    past = json.loads(cluster.command('topic', 'describe', '--flow', 'payments', '--format', 'json', '--sample', '0'))[
        'past'
    ]
    assert past['total_records'] == 7
    assert [(writer['client_id'], writer['records']) for writer in past['writers']] == [('payment-gw', 7)]
