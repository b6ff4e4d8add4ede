"""The histories of real nodes. The expectations are those of common/docs/monitoring.md; see also tests/broker/test_history.c."""
import signal

import pytest

from tests.support.cluster import Broker, Cluster, wait_for


def texts(node):
    return [event['Text'] for event in node.connect().call('DescribeHistory', 0)['Events']]


def count(node, text):
    return sum(text in line for line in texts(node))


@pytest.mark.long
def test_a_broker_records_a_silent_quorum_and_its_return():
    controller, broker = Cluster(2, controllers=1).start().brokers
    losses, leaders = count(broker, 'has reached no leader'), count(broker, 'node 1 leads')
    controller.process.send_signal(signal.SIGSTOP)
    wait_for('the lost quorum', lambda: count(broker, 'has reached no leader') > losses)
    controller.process.send_signal(signal.SIGCONT)
    wait_for('the leader', lambda: count(broker, 'node 1 leads') > leaders)


@pytest.mark.long
@pytest.mark.root
def test_a_full_disk_delays_only_the_file():
    node = Broker(disk_bytes=64 << 20)
    node.start()
    connection = node.connect()
    node.disk.fill()
    wait_for('the failed write', lambda: connection.call('DescribeHistory', 0)['StoreError'])
    node.disk.free()
    wait_for('the retry', lambda: not connection.call('DescribeHistory', 0)['StoreError'])
    node.kill9()
    node.start()
    assert count(node, 'cannot store new events') == 1
