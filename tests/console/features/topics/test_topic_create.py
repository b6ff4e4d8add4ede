"""`topic create` beside another client that creates the same topic."""

import subprocess

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.vendor_kafka import StandIn
from tests.support.vendors import KAFKA_3_9_VERSIONS, Vendor


def test_a_topic_that_only_the_controller_knows_already_exists():
    cluster = Cluster(1).start()
    cluster.command('topic', 'create', 'orders')
    lagging = StandIn(Vendor(KAFKA_3_9_VERSIONS, {}, hidden_topics=('orders',)), cluster.broker(1))
    command = [BARNABAS, '-b', lagging.address, 'topic', 'create', 'orders']
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 1, done
    assert done.stdout.endswith('Cannot create the topic: it already exists.\nNothing was changed.\n'), done
