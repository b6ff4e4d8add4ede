"""Light acks=all traffic that records when each partition acknowledges, for tests and benchmarks of availability."""
import select
import threading
import time

from tests.support.kafka_client import Conn
from tests.support.record_batch_builder import batch_of

REQUEST_TIMEOUT_S = 3
METADATA_INTERVAL_S = 0.1
SEND_INTERVAL_S = 0.02


class Traffic:
    """One producer for each partition of a topic, with one record in flight.

    A producer resends after an error or REQUEST_TIMEOUT_S. If `watching` is set, it also resends as soon as a majority of the
    brokers names another leader.
    """

    def __init__(self, cluster, topic, partitions, watching=True):
        self.topic, self.watching = topic, watching
        self.addresses = {broker.node_id: broker.address for broker in cluster.brokers}
        self.views = {}  # Maps a broker id to the leaders in its last Metadata response.
        self.acknowledged = [[] for _ in range(partitions)]  # Tuples of (send time, acknowledgement time).
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.poll_metadata, args=(node,), daemon=True) for node in self.addresses]
        self.threads += [threading.Thread(target=self.produce, args=(partition,), daemon=True) for partition in range(partitions)]
        for thread in self.threads:
            thread.start()

    def poll_metadata(self, node):
        while not self.stopping.wait(METADATA_INTERVAL_S):
            try:
                with Conn(self.addresses[node], REQUEST_TIMEOUT_S) as conn:
                    while not self.stopping.wait(METADATA_INTERVAL_S):
                        self.views[node] = conn.leaders(self.topic)
            except OSError:
                pass  # The broker's last view stands until it responds again.

    def leader(self, partition):
        named = [view.get((self.topic, partition), -1) for view in list(self.views.values())]
        return max(named, key=named.count, default=-1)

    def wait_for_response(self, conn, partition, leader):
        end = time.monotonic() + REQUEST_TIMEOUT_S
        while not select.select([conn.sock], [], [], SEND_INTERVAL_S)[0]:
            if time.monotonic() > end or self.stopping.is_set() or (self.watching and self.leader(partition) != leader):
                raise TimeoutError()

    def produce(self, partition):
        while not self.stopping.wait(SEND_INTERVAL_S):
            leader = self.leader(partition)
            if leader < 0:
                continue
            try:
                with Conn(self.addresses[leader], 0.5 if self.watching else REQUEST_TIMEOUT_S) as conn:
                    while not self.stopping.wait(SEND_INTERVAL_S):
                        sent = time.monotonic()
                        conn.send_produce(self.topic, {partition: batch_of([b'x' * 100])}, REQUEST_TIMEOUT_S * 1000)
                        self.wait_for_response(conn, partition, leader)
                        if conn.produce_response()[partition][0] != 0:
                            break
                        self.acknowledged[partition].append((sent, time.monotonic()))
            except OSError:
                pass  # The next attempt uses the current leader.

    def is_served_since(self, start):
        """Returns whether every partition has acknowledged a record that was sent after `start`."""
        return all(times and times[-1][0] > start for times in self.acknowledged)

    def longest_gap(self, start, end):
        """Returns the longest time between `start` and `end`, in seconds, in which one partition acknowledged nothing."""
        gaps = []
        for times in self.acknowledged:
            edges = [start] + [at for _, at in times if start < at < end] + [end]
            gaps += [later - earlier for earlier, later in zip(edges, edges[1:])]
        return max(gaps)

    def close(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()
