"""Six brokers in three racks with one topic under traffic, for the test and the benchmark of self-healing."""
import glob
import os
import subprocess
import threading

from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Broker, Cluster, LineCounter, read
from tests.support.kafka_client import Conn
from tests.support.programs import CLIENT_HISTORY_PRODUCER
from tests.support.record_batch_builder import batch_of
from tests.support.retrying_client import Client

TOPIC = 'orders'
FILLER = 'x' * 16000
RATE_SETTING = 'self.healing.max.bytes.per.second'
RACKS = {1: 'a', 2: 'a', 3: 'b', 4: 'b', 5: 'c', 6: 'c'}


class RackCluster(Cluster):
    """Nodes 1 to 3 are also controllers. Broker 4 answers the fixture's requests, so it must keep running."""

    def __init__(self, partition_count, *settings):
        settings = ('min.insync.replicas=2', ANY_DISK_USAGE, *KAFKA_TIMEOUTS, *settings)
        super().__init__(3, *settings)
        quorum = [setting for setting in self.brokers[0].settings if setting.startswith('controller.')]
        self.brokers += [Broker('node.id=%d' % node_id, 'process.roles=broker', *quorum, *settings) for node_id in (4, 5, 6)]
        for broker in self.brokers:
            broker.settings.append('broker.rack=' + RACKS[broker.node_id])
        self.bootstrap = self.broker(4).address
        self.partition_count = partition_count
        self.history_path = os.path.join(self.root, 'history')
        self.acknowledged = LineCounter(self.history_path, b'ok ')
        self.producer = None

    def fill(self, batches):
        """Creates the topic, and writes this many batches of one FILLER to each partition. A retry may add more."""
        self.command('topic', 'create', TOPIC, '--partitions', str(self.partition_count), '--replication-factor', '3')
        self.until('the topic is replicated', self.is_replicated, 120)
        client = Client({broker.node_id: broker.address for broker in self.brokers}, threading.Event(), threading.Event())
        records = dict.fromkeys(range(self.partition_count), batch_of([FILLER.encode()]))
        for _ in range(batches):
            client.produce(TOPIC, records, lambda partition, offset: None)
        client.close()

    def start_traffic(self, records_per_second):
        with open(self.history_path, 'w') as history, open(os.path.join(self.root, 'producer.log'), 'w') as log:
            self.producer = subprocess.Popen([CLIENT_HISTORY_PRODUCER, self.bootstrap, TOPIC, str(self.partition_count), str(records_per_second),
                                              'traffic', 'enable.idempotence=true', 'linger.ms=0'], stdout=history, stderr=log)
        self.wait_for_traffic()

    def wait_for_traffic(self):
        wanted = self.acknowledged() + self.partition_count
        self.until('more records are acknowledged', lambda: self.acknowledged() >= wanted, 120)

    def stop_traffic(self):
        """Returns the lines of the producer's history."""
        self.producer.terminate()
        assert self.producer.wait(120) == 0, read(os.path.join(self.root, 'producer.log'))[-3000:]
        return read(self.history_path).splitlines()

    def placement(self):
        """Returns {partition: (replicas, ISR)}."""
        with Conn(self.bootstrap) as conn:
            return {partition: state[1:] for (_, partition), state in conn.metadata(TOPIC).items()}

    def partitions_on(self, broker):
        return [partition for partition, (replicas, _) in self.placement().items() if broker.node_id in replicas]

    def is_replicated(self):
        """Returns whether every partition has exactly one replica in each rack, and all of them are in sync."""
        placement = self.placement()
        return len(placement) == self.partition_count and all(
            sorted(map(RACKS.get, replicas)) == ['a', 'b', 'c'] and set(isr) == set(replicas) for replicas, isr in placement.values())

    def segments(self, node_id, partition):
        return sorted(glob.glob('%s/%s-%d/*.log' % (self.broker(node_id).data, TOPIC, partition)))

    def close(self):
        if self.producer is not None:
            self.producer.kill()
            self.producer.wait()
        super().close()
