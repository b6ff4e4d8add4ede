"""A follower that runs Apache Kafka confirms the leadership of a coordinator."""
import pytest

from tests.interop.mixed_cluster import KAFKA_ID, kafka_node, move_leader
from tests.support.cluster import Cluster, wait_for
from tests.support.software import CLUSTER_ID

pytestmark = pytest.mark.interop
# With min.insync.replicas=1, no stable read does without the follower's confirmation.
SETTINGS = 'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1', 'min.insync.replicas=1'


def test_a_kafka_follower_confirms_a_stable_read(tools):
    cluster = Cluster(1, 'cluster.id=' + CLUSTER_ID, *SETTINGS).start()
    cluster.command('topic', 'create', 'orders', '1')
    cluster.command('group', 'reset', 'billing', 'earliest', 'orders')
    kafka_node(KAFKA_ID, 'broker', *SETTINGS, 'controller.quorum.voters=' + cluster.voters).start()
    move_leader(tools, ['--bootstrap-server', cluster.bootstrap], '__consumer_offsets', 1)
    cluster.wait_in_sync('__consumer_offsets', 1, replicas=2)

    def fetch_stable_offsets():
        with cluster.broker(1).connect() as conn:
            return conn.call('OffsetFetch', 7, GroupId='billing', Topics=None, RequireStable=True)['Topics']
    assert wait_for('a stable offset', fetch_stable_offsets)[0]['Partitions'][0]['CommittedOffset'] == 0
