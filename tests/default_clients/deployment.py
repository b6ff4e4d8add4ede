"""Three nodes and their clients. Sends Kafka's admin requests only, so that the nodes can be those of Apache Kafka."""

import collections
import datetime
import itertools
import sys
import time

from tests.default_clients.clients import MARKER, Client, Traffic
from tests.support.cluster import wait_for
from tests.support.record_batch_builder import batch_of

PARTITIONS = 3
OFFSETS_TOPIC = '__consumer_offsets'
TOPIC_ALREADY_EXISTS, INVALID_PARTITIONS = 36, 37
LEAD_IN_RECORDS = 30
CLUSTER_TIMEOUT_S = 180
STALL_TIMEOUT_S = 120  # Longer than every client's request timeout and session timeout together.
DISCOVERY_TIMEOUT_S = 10  # For added partitions, which a running consumer may not look for within five minutes.
ERROR_TIMEOUT_S = 15  # How long an operator watches a client that reports errors, before restarting it.


def progress(text):
    print(f'{datetime.datetime.now():%T} {text}', file=sys.stderr, flush=True)


class Deployment:
    def __init__(self, cluster, output):
        """Starts the nodes. Their logs and those of the clients go to the folder `output`."""
        self.cluster, self.output, self.clients = cluster, output, []
        self.numbers = itertools.count(1)  # For markers, and for the records that the test itself writes.
        self.grown_topics = set()  # The topics that have got more partitions since the last drain().
        for node in cluster.brokers:
            node.log_dir = output / f'node{node.node_id}'
            node.log_dir.mkdir(parents=True, exist_ok=True)
        cluster.start()
        wait_for('all brokers', lambda: len(self.call('Metadata', 4, Topics=[])['Brokers']) == len(cluster.brokers))

    def connect(self):
        return next(node for node in self.cluster.brokers if node.is_running()).connect()

    def call(self, api, version, **fields):
        with self.connect() as conn:
            return conn.call(api, version, **fields)

    def partitions(self, *topics):
        """Returns {(topic, partition): (leader, replicas, ISR)}, by default for the clients' topics and the offsets."""
        with self.connect() as conn:
            return conn.metadata(*(topics or [OFFSETS_TOPIC, *(client.topic for client in self.clients)]))

    def active_controller(self):
        def find_leader():
            with self.connect() as conn:
                return max(conn.quorum_leader()[0], 0)

        return self.cluster.broker(wait_for('an active controller', find_leader))

    def create_topic(self, topic, configs=(), partitions=PARTITIONS):
        """The cluster chooses the replicas. A running client may have created the topic first, with one partition."""
        with self.connect() as conn:
            error = conn.create_topic(topic, partitions, -1, configs)
        assert error in (0, TOPIC_ALREADY_EXISTS), f'CreateTopics returned error {error} for {topic}'
        self.grow_topic(topic, partitions)

    def grow_topic(self, topic, count):
        request = [{'Name': topic, 'Count': count, 'Assignments': None}]
        (result,) = self.call('CreatePartitions', 1, Topics=request, TimeoutMs=30000)['Results']
        assert result['ErrorCode'] in (0, INVALID_PARTITIONS), result
        if result['ErrorCode'] == 0:
            self.grown_topics.add(topic)
        wait_for(f'{count} partitions of {topic}', lambda: len(self.partitions(topic)) == count)

    def wait_in_sync(self):
        """Waits until every node reports full ISRs. A partition with one replica may have lost it for good."""

        def is_in_sync_on(node):
            with node.connect() as conn:
                response = conn.call('Metadata', 4, Topics=None)
            rows = [row for topic in response['Topics'] for row in topic['Partitions']]
            is_full = all(len(row['ReplicaNodes']) in (1, len(row['IsrNodes'])) for row in rows)
            return is_full and len(response['Brokers']) == len(self.cluster.brokers)

        wait_for('full ISRs', lambda: all(map(is_in_sync_on, self.cluster.brokers)), CLUSTER_TIMEOUT_S, max_pause_s=1)

    def elect_preferred_leaders(self):
        def try_election():
            if all(leader in (replicas[0], -1) for leader, replicas, _ in self.partitions().values()):
                return True
            self.call('ElectLeaders', 1, TopicPartitions=None, TimeoutMs=30000)

        self.wait_in_sync()
        wait_for('the preferred leaders', try_election, CLUSTER_TIMEOUT_S, max_pause_s=1)

    def try_write(self, topic, partition, leader, values):
        """Returns true if the leader acknowledged the values with acks=all."""
        if leader < 0:
            return False
        with self.cluster.broker(leader).connect() as conn:
            return conn.produce(topic, {partition: batch_of([value.encode() for value in values])})[partition][0] == 0

    def write(self, client, partition, count):
        """Writes records to a client's topic, as another producer would that knows of the partition already."""

        def try_new_values():
            values = [f'other-{number}' for number in itertools.islice(self.numbers, count)]
            leader = self.partitions(client.topic)[client.topic, partition][0]
            return self.try_write(client.topic, partition, leader, values) and values

        values = wait_for(f'a write to {client.topic}-{partition}', try_new_values)
        with client.lock:
            client.observation.acknowledged.update(values)

    def write_markers(self, client):
        """Returns the partitions that have a leader."""
        marker = MARKER + str(next(self.numbers))
        leaders = {key[1]: row[0] for key, row in self.partitions(client.topic).items() if row[0] >= 0}
        for partition, leader in leaders.items():
            self.try_write(client.topic, partition, leader, [marker])
        return list(leaders)

    def has_committed_offsets(self, client):
        with self.connect() as conn:
            error, coordinator = conn.find_coordinator(client.topic)
        if error:
            return False
        with self.cluster.broker(coordinator).connect() as conn:
            topics = [{'Name': client.topic, 'PartitionIndexes': list(range(PARTITIONS))}]
            response = conn.call('OffsetFetch', 1, GroupId=client.topic, Topics=topics)
        return all(row['CommittedOffset'] >= 0 for row in response['Topics'][0]['Partitions'])

    def add_client(self, library, command, topic, configs=()):
        self.create_topic(topic, configs)
        self.clients.append(Client(library, command, self.cluster.bootstrap, topic, self.output))

    def wait_for_clients(self, records_per_s):
        """Most new groups start at the end of a partition, so only markers are written until each has offsets."""
        self.traffic, waiting = Traffic(self.clients, records_per_s), set(self.clients)

        def have_all_committed():
            for client in list(waiting):
                self.write_markers(client)
                if self.has_committed_offsets(client):
                    waiting.remove(client)
            return not waiting

        wait_for('the first commit of every group', have_all_committed, CLUSTER_TIMEOUT_S, max_pause_s=1)

    def start_traffic(self):
        def are_all_writing():
            return all(len(client.observation.acknowledged) >= LEAD_IN_RECORDS for client in self.clients)

        self.traffic.is_on = True
        wait_for('acknowledgements for every producer', are_all_writing, STALL_TIMEOUT_S)

    def wait_for_programs(self, role, is_done, may_fail_loudly):
        """Polls is_done(client). Restarts the `role` of a client that takes too long, and the second time gives up."""
        started, restarted = time.monotonic(), set()
        deadlines = dict.fromkeys(self.clients, started + STALL_TIMEOUT_S)
        while deadlines := {client: deadline for client, deadline in deadlines.items() if not is_done(client)}:
            now = time.monotonic()
            for client, deadline in list(deadlines.items()):
                program = getattr(client, role)
                is_loud = may_fail_loudly and program.has_reported_error and now > started + ERROR_TIMEOUT_S
                may_lack_partitions = role == 'consumer' and client.topic in self.grown_topics
                is_unaware = may_lack_partitions and now > started + DISCOVERY_TIMEOUT_S
                has_reason = client not in restarted and (is_loud or is_unaware)
                if not has_reason and now < deadline:
                    continue
                progress(f'  restarting the {role} of {client.topic}')
                client.restart(program, is_stalled=not has_reason)
                deadlines[client] = time.monotonic() + STALL_TIMEOUT_S
                if client in restarted:
                    del deadlines[client]
                restarted.add(client)
            time.sleep(0.5)

    def drain(self, may_fail_loudly=False):
        """Stops the traffic, and waits until every record is answered and each group has reached its topic's end."""
        self.traffic.is_on = False
        self.wait_for_programs('producer', Client.probe_producer, may_fail_loudly)
        first_marker = next(self.numbers)

        def is_at_end(client):
            """A consumer that resets its offset skips markers too, so each call writes new ones."""
            return all(client.last_markers[partition] > first_marker for partition in self.write_markers(client))

        self.wait_for_programs('consumer', is_at_end, may_fail_loudly)
        self.grown_topics.clear()

    def read_values(self, topic):
        """Returns the values of all partitions that have a leader, without the markers."""
        online = [key[1] for key, row in self.partitions(topic).items() if row[0] >= 0]
        output = b''.join(self.cluster.kcat('-C', '-e', '-q', '-t', topic, '-p', str(number)) for number in online)
        return collections.Counter(value for value in output.decode().split() if not value.startswith(MARKER))

    def observe(self, client):
        observation = client.take_observation()
        observation.stored = self.read_values(client.topic)
        return observation
