"""A cluster of 0.13.0 upgrades node by node, and refuses no write with acks=1.

Afterwards, such a write needs min.insync.replicas.
"""

import concurrent.futures
import itertools
import threading

import pytest

from tests.default_clients.clients import MARKER, command_of
from tests.default_clients.deployment import Deployment
from tests.default_clients.judge import Counts, Kind, count_records
from tests.default_clients.steps import restart_node
from tests.support.cluster import Cluster
from tests.support.record_batch_builder import batch_of
from tests.support.software import THIS_BUILD, older_release

pytestmark = [pytest.mark.long, pytest.mark.upgrade, pytest.mark.needs('kcat', 'go')]
NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND = 19, 20
MINIMUMS = (2, 3)  # With three replicas, a topic is below the second minimum during every restart.


def write_with_acks_one(node, topic, partition):
    with node.connect() as conn:
        return conn.produce(topic, {partition: batch_of([MARKER.encode() + b'0'])}, Acks=1)[partition][0]


def collect_error_codes(cluster, topic, stop):
    """Writes to every partition on every node. A client's retries would hide a short refusal."""
    errors = set()
    for node, partition in itertools.cycle(itertools.product(cluster.brokers, range(3))):
        if stop.wait(0.01):
            return errors
        try:
            errors.add(write_with_acks_one(node, topic, partition))
        except ConnectionError:
            continue  # The node is restarting.


def upgrade_all_nodes(deployment):
    """Returns the error codes that writes to the topic `probed` got."""
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        errors = pool.submit(collect_error_codes, deployment.cluster, 'probed', stop)
        try:
            for node in deployment.cluster.brokers:
                node.software = THIS_BUILD
                restart_node(deployment, node)
        finally:
            stop.set()
    return errors.result()


def check_rule_after_upgrade(deployment):
    cluster = deployment.cluster
    assert cluster.broker(3).stop() == 0
    for minimum, expected in zip(MINIMUMS, (0, NOT_ENOUGH_REPLICAS), strict=True):
        topic = f'sarama-{minimum}'
        leader = cluster.broker(cluster.wait_in_sync(topic, 3, replicas=2)[0]['leader'])
        assert write_with_acks_one(leader, topic, 0) == expected


def test_upgrade_refuses_no_write(tmp_path):
    cluster = Cluster(3, 'default.replication.factor=3', software=older_release())
    deployment = Deployment(cluster, tmp_path)
    for library, minimum in itertools.product(('sarama', 'aiokafka'), MINIMUMS):
        configs = [('min.insync.replicas', str(minimum))]
        deployment.add_client(library, command_of(library), f'{library}-{minimum}', configs)
    deployment.create_topic('probed', [('min.insync.replicas', '3')])
    deployment.wait_for_clients(records_per_s=50)
    deployment.start_traffic()

    errors = upgrade_all_nodes(deployment)
    deployment.drain()
    results = {
        client.topic: count_records([(Kind.PLANNED, deployment.observe(client))])[0] for client in deployment.clients
    }
    print(errors, results)
    assert 0 in errors and not errors & {NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND}, errors
    # A node of 0.13.0 whose handover times out on a busy machine causes duplicates, so they are not judged.
    for counts in results.values():
        assert counts == Counts(acknowledged=counts.acknowledged, duplicated=counts.duplicated), results
    check_rule_after_upgrade(deployment)
