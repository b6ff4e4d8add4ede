"""Injects network partitions, packet loss, delays, kills and pauses into three brokers under load. The ISRs must
recover after each fault, client histories must pass client_history.py, and replica logs must be identical.

The variant `long` runs shuffled rounds of all faults, with Kafka's default timeouts. The environment variable
FAULTS='ring kill_all' selects faults.
"""
import glob
import os
import random
import re
import signal
import subprocess
import threading
import time
import unittest

import pytest

from tests.support import client_history
from tests.support.cluster import Cluster, LineCounter, read
from tests.support.hosts import CLIENTS
from tests.support.kafka_client import Conn
from tests.support.programs import CLIENT_HISTORY_PRODUCER
from tests.support.variants import LONG_SEED, Variant

pytestmark = [pytest.mark.root, pytest.mark.needs('kcat')]
# How many times to inject each fault. 0 selects a short run with only four faults.
ROUNDS = 0
SEED = 1
PARTITIONS = 3
PER_SECOND = 300
# The short run lowers the timeouts so that brief faults trigger a failover.
SHORT = ('broker.session.timeout.ms=1500', 'broker.heartbeat.interval.ms=300', 'replica.lag.time.max.ms=1500',
         'controller.quorum.fetch.timeout.ms=600', 'controller.quorum.election.timeout.ms=300')
# In a long run, a fault outlasts a controller election plus a broker session timeout (9 s).
FAULT_S = 2.5
# Time limits after a fault for ISR recovery and for producer progress. Producers get longer because TCP
# retransmission backs off for about as long as the outage lasted. The short run shares the machine, so it checks no speed.
IN_SYNC_S, HEAL_S = 60, 60
# A follower whose link has failed repeatedly stays out of the ISR for replica.lag.time.max.ms (broker/replica/partition/peer_contact.c).
UNSTABLE_LINK, UNSTABLE_LINK_S = 'The link has failed before', 30
# Limit on controller elections per fault. An isolated voter must not keep raising the epoch (KIP-996).
MAX_ELECTIONS = 4
# librdkafka 2.0.2 counts a failed request as finished before it queues the records again
# (rd_kafka_msgbatch_handle_Produce_result). The new leader's thread can then send the following batch first, and the
# broker's correct refusal is fatal. An age under retry.backoff.ms (100) shows that the failed batch was not retried.
SKIPPED_OWN_BATCH = re.compile(r'Fatal error: .* sequence desynchronization .* last partition error _TRANSPORT .*, \d\d?ms ago')


class Client:
    """A client process whose stdout and stderr go to files."""

    def __init__(self, args, path, end_signal):
        self.args, self.path, self.end_signal = args, path, end_signal
        with open(path, 'w') as out, open(path + '.stderr', 'w') as stderr:
            self.process = subprocess.Popen(args, stdout=out, stderr=stderr)
        self.acked = LineCounter(path, b'ok ')

    def lines(self):
        """Returns the complete output lines so far."""
        return read(self.path).split('\n')[:-1]

    def stderr(self):
        return read(self.path + '.stderr')[-3000:]

    def end(self):
        if self.process.poll() is None:
            self.process.send_signal(self.end_signal)
        self.process.wait(90)


class TopicCreator(threading.Thread):
    """Creates topics through each broker in rotation, deletes every second one, and records the acknowledged
    results.
    """

    def __init__(self, addresses):
        super().__init__(daemon=True)
        self.addresses = addresses
        self.stopping = threading.Event()
        self.retained = set()
        self.deleted = set()
        self.requested = 0
        self.failures = 0  # The number of failed requests for the current topic. Each of them may still take effect.

    def retry(self, request, done):
        """Sends `request` to up to three brokers. Returns True on success, or on the error code `done`, which
        means that a previous attempt took effect.
        """
        for i in range(3):
            try:
                with Conn(self.addresses[(self.requested + i) % len(self.addresses)], seconds=3) as conn:
                    code = request(conn)
                    if code in (0, done):
                        return True
                    self.failures += 1
            except OSError:
                self.failures += 1
            if self.stopping.wait(0.1):
                break
        return False

    def run(self):
        while not self.stopping.wait(0.3):
            name = 'm-%d' % self.requested
            self.requested += 1
            self.failures = 0
            if not self.retry(lambda conn: conn.create_topic(name, 1, 3, timeout_ms=2000), 36):
                continue
            if self.requested % 2:
                self.retained.add(name)
            # Count the topic as deleted only if none of its requests failed. A timed-out CreateTopics could still
            # arrive and recreate it.
            elif self.retry(lambda conn: conn.delete_topic(name, timeout_ms=2000), 3) and self.failures == 0:
                self.deleted.add(name)

    def end(self):
        self.stopping.set()
        self.join()


class Namespaces(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(3, 'min.insync.replicas=2', *(() if ROUNDS else SHORT), own_hosts=True)
        self.network = self.servers.network
        self.addCleanup(self.servers.close)
        self.servers.start()
        with Conn(self.servers.brokers[0].address) as conn:
            self.assertEqual(conn.create_topic('h', PARTITIONS, 3), 0)
        self.servers.wait_in_sync('h', PARTITIONS)
        # The idempotent producers a and b keep the default 60 s timeout, because librdkafka 2.0 mishandles
        # sequence numbers with a shorter one. Producer c has short timeouts, so that it keeps writing while a
        # broker hangs.
        self.ended_writers = {}
        self.writers = {'a': self.write('a', 'enable.idempotence=true'),
                        'b': self.write('b', 'enable.idempotence=true'),
                        'c': self.write('c', 'message.timeout.ms=3000', 'socket.timeout.ms=3000', 'retries=0')}
        # Wait until the producers have ids, because InitProducerId blocks on a paused broker.
        self.wait_more('every producer makes progress')
        self.creator = TopicCreator([broker.address for broker in self.servers.brokers])
        self.creator.start()
        self.addCleanup(self.creator.stopping.set)
        self.readers = {'r%d' % i: self.read('r%d' % i) for i in range(2)}

    def write(self, name, *settings):
        args = [CLIENT_HISTORY_PRODUCER, self.servers.bootstrap, 'h', str(PARTITIONS), str(PER_SECOND), name, 'reconnect.backoff.max.ms=500']
        return self.run_client(args + list(settings), name, signal.SIGTERM)

    def read(self, name):
        return self.run_client(['kcat', '-C', '-E', '-u', '-b', self.servers.bootstrap, '-t', 'h', '-o', 'beginning', '-f',
                                '%p %o %s\n', '-X', 'reconnect.backoff.max.ms=500'], name, signal.SIGTERM)

    def run_client(self, args, name, end_signal):
        client = Client(args, os.path.join(self.servers.root, name), end_signal)
        self.addCleanup(client.process.wait)
        self.addCleanup(client.process.kill)
        return client


    def leader(self):
        """Returns the broker that leads partition 0 of the test topic."""
        return self.servers.broker(self.servers.until('a leader', lambda: self.servers.partitions('h').get(0, {}).get('leader')))

    def others(self, broker):
        return [other for other in self.servers.brokers if other is not broker]

    def acked(self):
        """Returns {producer name: number of acknowledged records}."""
        return {name: writer.acked() for name, writer in self.writers.items()}

    def replace_ended_writers(self):
        """Replaces the producers that SKIPPED_OWN_BATCH has ended. Their acknowledged records are still verified."""
        for name, writer in list(self.writers.items()):
            if writer.process.poll() is not None and SKIPPED_OWN_BATCH.search(writer.stderr()):
                print('writer %s skipped one of its batches and ended; writer %s2 replaces it' % (name, name))
                self.ended_writers[name] = self.writers.pop(name)
                self.writers[name + '2'] = self.write(name + '2', *(arg for arg in writer.args if '=' in arg))

    def wait_more(self, why):
        """Waits until every producer has received new acknowledgements."""
        at = self.acked()

        def have_written():
            self.replace_ended_writers()
            return all(now > at.get(name, 0) + PER_SECOND // 4 for name, now in self.acked().items())
        try:
            self.servers.until(why, have_written, HEAL_S)
        except AssertionError as error:
            raise AssertionError('\n'.join([str(error)] + ['writer %s: %s\n%s' % (name, writer.lines()[-3:], writer.stderr())
                                                            for name, writer in self.writers.items()]))

    def epoch(self):
        return self.servers.until('a quorum leader', lambda: (self.servers.console('quorum') or {}).get('leader_epoch'))

    # Each fault method injects its fault and returns (description, function that undoes it).

    def isolate_leader(self):
        leader = self.leader()
        self.network.isolate(leader.node_id, [other.node_id for other in self.others(leader)])
        return 'leader %d isolated from its peers' % leader.node_id, self.network.heal

    def isolate_controller(self):
        active = self.servers.active_controller()
        self.network.isolate(active.node_id, [port for port in range(4) if port != active.node_id])
        return 'controller %d fully isolated' % active.node_id, self.network.heal

    def block_one_way(self, broker, outwards):
        for other in self.others(broker):
            ends = (broker.node_id, other.node_id)
            self.network.block(*(ends if outwards else reversed(ends)))

    def block_controller_outbound(self):
        active = self.servers.active_controller()
        self.block_one_way(active, True)
        return 'controller %d cannot send to its peers' % active.node_id, self.network.heal

    def block_controller_inbound(self):
        active = self.servers.active_controller()
        self.block_one_way(active, False)
        return 'controller %d cannot receive from its peers' % active.node_id, self.network.heal

    def block_leader_inbound(self):
        leader = self.leader()
        self.block_one_way(leader, False)
        return 'leader %d cannot receive from its peers' % leader.node_id, self.network.heal

    def ring(self):
        """Blocks one direction between each pair of brokers, so that packets flow only from 2 to 1, 3 to 2 and 1
        to 3.
        """
        for start, end in ((1, 2), (2, 3), (3, 1)):
            self.network.block(start, end)
        return 'one-way links in a ring', self.network.heal

    def lossy(self):
        self.network.set_all_links(loss=5, delay_ms=10, jitter_ms=20)
        return '5% lost, 10 to 30 ms each way', self.network.heal

    def slow(self):
        leader = self.leader()
        for other in self.others(leader):
            self.network.set_link(leader.node_id, other.node_id, delay_ms=200, jitter_ms=100)
            self.network.set_link(other.node_id, leader.node_id, delay_ms=200, jitter_ms=100)
        return 'leader %d 200 to 300 ms away from its peers' % leader.node_id, self.network.heal

    def kill(self, brokers, description):
        for broker in brokers:
            broker.process.kill()
        for broker in brokers:
            broker.process.wait()

        def undo():
            for broker in brokers:
                broker.start(wait=False)
            for broker in brokers:
                broker.wait_ready()
        return 'killed ' + description, undo

    def stop(self, brokers, description):
        for broker in brokers:
            broker.process.send_signal(signal.SIGSTOP)

        def undo():
            for broker in brokers:
                broker.process.send_signal(signal.SIGCONT)
        return 'stopped ' + description, undo

    def leader_and_controller(self):
        return list({broker.node_id: broker for broker in (self.leader(), self.servers.active_controller())}.values())

    def kill_leader(self):
        return self.kill([self.leader()], 'the leader')

    def kill_controller(self):
        return self.kill([self.servers.active_controller()], 'the controller')

    def kill_both(self):
        return self.kill(self.leader_and_controller(), 'leader and controller')

    def kill_all(self):
        return self.kill(self.servers.brokers, 'all')

    def stop_leader(self):
        return self.stop([self.leader()], 'the leader')

    def stop_controller(self):
        return self.stop([self.servers.active_controller()], 'the controller')

    def stop_both(self):
        return self.stop(self.leader_and_controller(), 'leader and controller')

    def stop_all(self):
        return self.stop(self.servers.brokers, 'all')

    def isolate_clients(self):
        leader = self.leader()
        self.network.isolate(leader.node_id, [CLIENTS])
        return 'clients isolated from leader %d' % leader.node_id, self.network.heal

    # These faults leave a reachable majority, so producers must make progress during them.
    TOLERATED = (isolate_leader, isolate_controller, lossy, slow, kill_leader, kill_controller, stop_leader, stop_controller)
    ALL = TOLERATED + (block_controller_outbound, block_controller_inbound, block_leader_inbound, ring, kill_both, kill_all, stop_both, stop_all,
                   isolate_clients)
    SHORT = (isolate_leader, block_controller_inbound, lossy, kill_all)

    def inject(self, fault):
        before = sum(self.acked().values())
        epoch = self.epoch()
        logged = {broker.log_path: len(broker.log()) for broker in self.servers.brokers}
        label, undo = fault(self)
        lasts = 0.3 if fault is Namespaces.kill_all else FAULT_S
        time.sleep(lasts)
        meanwhile = sum(self.acked().values()) - before
        undo()
        started = time.monotonic()
        is_unstable = any(UNSTABLE_LINK in broker.log()[logged.get(broker.log_path, 0):] for broker in self.servers.brokers)
        self.servers.wait_in_sync('h', PARTITIONS, seconds=IN_SYNC_S + UNSTABLE_LINK_S * is_unstable)
        in_sync = time.monotonic() - started
        self.wait_more('every producer makes progress after: ' + label)
        elections = self.epoch() - epoch
        print('%s, %.1f s: %d records acknowledged during the fault; ISRs full after %.1f s, writes after %.1f s; %d elections' %
              (label, lasts, meanwhile, in_sync, time.monotonic() - started, elections), flush=True)
        # Only long runs limit the number of controller elections. The short run uses low timeouts, with which a
        # busy machine can cause extra elections.
        if ROUNDS:
            self.assertLessEqual(elections, MAX_ELECTIONS, label + '\n' + self.servers.logs())
        if ROUNDS and fault in self.TOLERATED:
            self.assertGreater(meanwhile, 100, label + '\n' + self.servers.logs())


    def read_all(self):
        return client_history.parse_reads(self.servers.kcat('-C', '-e', '-q', '-t', 'h', '-o', 'beginning', '-f', '%p %o %s\n')
                                   .decode().split('\n')[:-1])

    def verify(self):
        for client in self.writers.values():
            client.end()
        self.servers.wait_in_sync('h', PARTITIONS, seconds=HEAL_S)
        final = self.read_all()
        for client in self.readers.values():
            self.servers.until('the consumer reaches the end of the log', lambda: len(client.lines()) >= len(final))
            client.end()
        writers = [client_history.Writer(name, client.lines(), idempotent=name != 'c')
                   for name, client in (self.writers | self.ended_writers).items()]
        reads = {name: client_history.parse_reads(client.lines()) for name, client in self.readers.items()}
        found = client_history.verify(writers, reads, final)
        self.assertEqual(found, {}, '\n' + client_history.explain(found) + '\n' + self.servers.logs())
        for writer in writers:
            print('writer %s: %d sent, %d acknowledged, %d failed, %d unknown' %
                  (writer.name, len(writer.sent), len(writer.acked), len(writer.failed), len(writer.unknown)))
            if writer.idempotent and writer.name not in self.ended_writers:
                self.assertEqual(len(writer.acked), len(writer.sent), 'an idempotent producer failed a delivery')

    def check_topics(self):
        """Checks that all brokers list the same topics and reflect every acknowledged creation and deletion."""
        self.creator.end()

        def have_converged():
            known = {self.topics_of(broker) for broker in self.servers.brokers}
            return len(known) == 1 and all(topics >= self.creator.retained and not topics & self.creator.deleted for topics in known)
        self.servers.until('all brokers list the retained topics, and no deleted ones', have_converged)
        print('topics: %d requested, %d retained, %d deleted again' %
              (self.creator.requested, len(self.creator.retained), len(self.creator.deleted)))
        self.assertGreater(len(self.creator.retained), self.creator.requested // 10)

    @staticmethod
    def topics_of(broker):
        with Conn(broker.address) as conn:
            return frozenset(topic for topic, _ in conn.leaders())

    def compare_logs(self):
        for broker in self.servers.brokers:
            self.assertEqual(broker.stop(), 0, broker.log()[-3000:])
        for partition in range(PARTITIONS):
            logs = []
            for broker in self.servers.brokers:
                logs.append(b'')
                for path in sorted(glob.glob('%s/h-%d/*.log' % (broker.data, partition))):
                    with open(path, 'rb') as file:
                        logs[-1] += file.read()
            self.assertGreater(len(logs[0]), 0)
            self.assertTrue(logs[0] == logs[1] == logs[2], 'replicas of h-%d differ' % partition)

    @pytest.mark.slow
    def test_faults(self):
        names = os.environ.get('FAULTS', '').split()
        faults = [getattr(Namespaces, name) for name in names] or list(self.ALL if ROUNDS else self.SHORT)
        random.seed(SEED)
        for _ in range(ROUNDS or 1):
            if ROUNDS:
                random.shuffle(faults)
            for fault in faults:
                self.inject(fault)
        self.verify()
        self.check_topics()
        self.compare_logs()


long = Variant('long', 'namespaces', ROUNDS=int(os.environ.get('ROUNDS') or 5), SEED=LONG_SEED, FAULT_S=20, IN_SYNC_S=15, HEAL_S=40)
