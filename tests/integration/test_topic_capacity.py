"""The capacity for partitions, on real nodes. tests/broker/test_policies.c has the rules."""
import pytest

from tests.console.features.overview.test_node_conditions import causes
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.software import KAFKA, THIS_BUILD, older_release

SMALL = 'node.memory.max.bytes=%d' % (32 << 20)
POLICY_VIOLATION = 44


@pytest.mark.slow
def test_a_full_node_warns_refuses_and_keeps_working():
    cluster = Cluster(1, SMALL, 'auto.create.topics.enable=true', 'num.partitions=100', 'group.initial.rebalance.delay.ms=0').start()
    with cluster.broker(1).connect() as conn:
        assert conn.create_topic('orders', 1, 1) == conn.create_topic('large', 950, 1) == 0
        wait_for('the warning', lambda: 'topic_memory_low' in causes(cluster))
        assert conn.create_topic('more', 100, 1) == POLICY_VIOLATION
        conn.call('Metadata', 4, Topics=[dict(Name='automatic')], AllowAutoTopicCreation=True)
        cluster.broker(1).wait_log('cannot create topic automatic: node 1 has memory for')
        cluster.kcat('-P', '-t', 'orders', '-m60', '-Xtransactional.id=shop', data=b'paid\n')
        assert cluster.kcat('-G', 'billing', '-o', 'beginning', '-c', '1', 'orders') == b'paid\n'
        assert conn.delete_topic('large') == conn.create_topic('more', 100, 1) == 0


@pytest.mark.parametrize('first', [pytest.param(lambda: THIS_BUILD, id='same', marks=pytest.mark.slow),
                                   pytest.param(older_release, id='older', marks=pytest.mark.long),
                                   pytest.param(lambda: KAFKA, id='kafka', marks=pytest.mark.interop)])
def test_a_new_controller_knows_the_capacity_of_a_broker_that_is_down(first):
    cluster = Cluster(2, *KAFKA_TIMEOUTS, controllers=1)
    controller, small = cluster.broker(1), cluster.broker(2)
    controller.software = first()
    small.settings.append(SMALL)
    cluster.start()
    small.stop()
    controller.stop()
    controller.software = THIS_BUILD
    with controller.start().connect() as conn:
        assert conn.create_topic('large', 1000, 2) == POLICY_VIOLATION
        assert conn.create_topic('small', 1, 2) == 0
