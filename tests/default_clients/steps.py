"""The planned changes and the faults. Each ends with all nodes in sync and leading their share of the partitions."""

import collections
import dataclasses
import shutil
import signal
import time
from collections.abc import Callable

from tests.default_clients.deployment import PARTITIONS
from tests.default_clients.judge import Kind
from tests.support.admin_requests import reassign
from tests.support.cluster import wait_for

OUTAGE_S = 15  # Longer than Kafka's broker.session.timeout.ms of 9 s, so that both brokers elect new leaders.
RECORDS_PER_NEW_PARTITION = 100


def move_leaders(deployment):
    """Moves every leader and every group coordinator to the next node, three times."""
    for _ in range(3):
        targets = collections.defaultdict(dict)
        for (topic, partition), (_, replicas, _) in deployment.partitions().items():
            targets[topic][partition] = [replica % 3 + 1 for replica in replicas]
        for topic, of_topic in targets.items():
            assert reassign(deployment.cluster, topic, of_topic) == (0, [0] * len(of_topic))
        wait_for_replicas(deployment, targets)
        deployment.elect_preferred_leaders()
        time.sleep(3)


def wait_for_replicas(deployment, targets):
    def are_assigned():
        return all(row[1] == targets[topic][partition] for (topic, partition), row in deployment.partitions().items())

    wait_for('the end of the reassignments', are_assigned, 120)


def restart_node(deployment, node):
    node.stop()
    time.sleep(2)
    node.start()
    deployment.elect_preferred_leaders()


def restart_all_nodes(deployment):
    for node in deployment.cluster.brokers:
        restart_node(deployment, node)


def add_partitions(deployment):
    """The leader moves then make most clients refresh their metadata, which they otherwise do after five minutes."""
    for client in deployment.clients:
        deployment.grow_topic(client.topic, PARTITIONS + 2)
        for partition in PARTITIONS, PARTITIONS + 1:
            deployment.write(client, partition, RECORDS_PER_NEW_PARTITION)
    move_leaders(deployment)


def recreate_topics(deployment):
    """Partition 0 grows beyond the groups' old position before they notice, and the others stay below it."""
    for client in deployment.clients:
        count = len(deployment.partitions(client.topic))
        with deployment.connect() as conn:
            assert conn.delete_topic(client.topic) == 0
        deployment.create_topic(client.topic, partitions=count)
        deployment.write(client, 0, client.last_offsets[0] + RECORDS_PER_NEW_PARTITION)
        for partition in range(1, count):
            deployment.write(client, partition, 10)


def kill(deployment, node):
    node.kill9()
    time.sleep(OUTAGE_S)
    node.start()


def freeze(deployment, node):
    node.process.send_signal(signal.SIGSTOP)
    time.sleep(OUTAGE_S)
    node.process.send_signal(signal.SIGCONT)


def isolate(deployment, node):
    """The clients still reach the node, but the other nodes do not."""
    peers = [peer.node_id for peer in deployment.cluster.brokers if peer is not node]
    deployment.cluster.network.isolate(node.node_id, peers)
    time.sleep(OUTAGE_S)
    deployment.cluster.network.heal()


def lose_disk(deployment, node):
    node.cluster_id = deployment.call('Metadata', 4, Topics=[])['ClusterId']
    node.kill9()
    shutil.rmtree(node.data)
    time.sleep(OUTAGE_S)
    node.format().start()


@dataclasses.dataclass(frozen=True)
class Step:
    kind: Kind
    run: Callable


def fault_step(inject, hits_controller=False):
    def run(deployment):
        controller = deployment.active_controller()
        node = controller if hits_controller else deployment.cluster.broker(controller.node_id % 3 + 1)
        inject(deployment, node)
        deployment.elect_preferred_leaders()

    return Step(Kind.FAULT, run)


STEPS = {
    'leader-moves': Step(Kind.PLANNED, move_leaders),
    'rolling-restart': Step(Kind.PLANNED, restart_all_nodes),
    'added-partitions': Step(Kind.PLANNED, add_partitions),
    'kill': fault_step(kill),
    'kill-controller': fault_step(kill, hits_controller=True),
    'freeze': fault_step(freeze),
    'isolate': fault_step(isolate),
    'isolate-controller': fault_step(isolate, hits_controller=True),
    'lost-disk': fault_step(lose_disk),
    # Apache Kafka can leave a group unable to read this topic, which would spoil the counts of later steps.
    'recreated-topic': Step(Kind.RECREATION, recreate_topics),
}
