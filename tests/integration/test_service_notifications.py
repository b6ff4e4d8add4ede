"""Acts as the service manager, and checks the broker's messages against sd_notify(3) of systemd 252."""
import fcntl
import os
import signal
import socket
import struct
import subprocess
import unittest
from pathlib import Path
from unittest import mock

import pytest

from tests.support.cluster import Broker, Cluster, wait_for
from tests.support.kafka_client import Conn, text
from tests.support.metrics_fixture import Endpoint
from tests.support.record_batch_builder import batch


def log_level(broker):
    """Returns the root logger's level, from DescribeConfigs v1 for a BROKER_LOGGER resource (KIP-412)."""
    with Conn(broker.address) as conn:
        response = conn.request(32, 1, struct.pack('>ib', 1, 8) + text('1') + struct.pack('>i?', -1, False))
    response.at = response.data.index(text('root')) + len(text('root'))
    return response.text()


class Notifications(unittest.TestCase):
    def supervise(self, broker, **variables):
        self.addCleanup(broker.close)
        self.manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.manager.bind(broker.root + '/notify')
        self.manager.settimeout(60)
        self.seen = set()
        with mock.patch.dict(os.environ, NOTIFY_SOCKET=broker.root + '/notify', **variables):
            return broker.start(wait=False)

    def expect(self, key, wanted='1'):
        """Returns the assignments of the next message in which the value of `key` contains `wanted`."""
        while True:
            message = dict(line.split('=', 1) for line in self.manager.recv(4096).decode().split('\n'))
            self.seen.update(message)
            if wanted in message.get(key, ''):
                return message

    def test_start_watchdog_and_stop(self):
        broker = self.supervise(Broker(), WATCHDOG_USEC='1000000')
        self.assertEqual(self.expect('READY')['STATUS'], 'serving')
        with Conn(broker.address) as conn:
            self.assertEqual(conn.create_topic('t', 1, 1), 0)
        for _ in range(3):
            self.expect('WATCHDOG')
        broker.process.terminate()
        self.expect('STOPPING')
        self.expect('STATUS', 'stopped')
        self.assertEqual(broker.process.wait(60), 0)

    def test_reload_signal_outside_the_event_loop(self):
        broker = Broker()
        self.addCleanup(broker.close)
        # The broker blocks while it writes the result of the check to a full pipe.
        read_end, write_end = os.pipe()
        os.write(write_end, bytes(fcntl.fcntl(write_end, fcntl.F_GETPIPE_SZ)))
        with subprocess.Popen(broker.arguments() + ['--check-config', '--set', 'background.threads=3'],
                              stdout=write_end, stderr=subprocess.PIPE) as process, open(read_end, 'rb') as output:
            os.close(write_end)
            self.assertIn(b'background.threads', process.stderr.readline())
            process.send_signal(signal.SIGHUP)
            output.read()
        self.assertEqual(process.returncode, 0)

    def test_reload(self):
        broker = Broker()
        config = Path(broker.root, 'broker.ini')
        config.write_text('num.partitions = 2\n')
        broker.options = ['--config', str(config)]
        self.supervise(broker)
        self.expect('READY')

        def reload(contents):
            config.unlink() if contents is None else config.write_text(contents)
            broker.process.send_signal(signal.SIGHUP)
            self.assertIn('MONOTONIC_USEC', self.expect('RELOADING'))
            return self.expect('READY')['STATUS']

        def statistics():
            """Returns the broker section of DescribeStatistics, without decoding it."""
            with Conn(broker.address) as conn:
                return conn.request(20001, 0, struct.pack('>bibiqb', 0, 1, 1, 0, 0, 0)).data

        for invalid in (None, 'logger.level = debug\nnum.partitions = many\n'):
            self.assertIn('the last reload failed', reload(invalid))
        self.assertEqual(log_level(broker), 'INFO')
        self.assertIn('broker.ini:2', broker.log())
        self.assertIn('need a restart', reload('listener.name.plaintext.ssl.key.password = hunter2\n'))
        for name in ('num.partitions', 'listener.name.plaintext.ssl.key.password'):
            self.assertRegex(broker.log(), 'WARN .*restart.*' + name)
            self.assertIn(name.encode(), statistics())
        self.assertNotIn('hunter2', broker.log())
        with Conn(broker.address) as conn:
            self.assertEqual(conn.create_topic('t', -1, 1), 0)
        wait_for('the topic has the previous default of two partitions', lambda: len(broker.console('partitions')) == 2)

        with Conn(broker.address) as conn:
            self.assertEqual(conn.set_broker_config('', 'log.retention.ms', '86400000'), 0)
        self.assertEqual(reload('num.partitions = 2\nlogger.level = debug\n'), 'serving')
        self.assertEqual(log_level(broker), 'DEBUG')
        self.assertNotIn(b'num.partitions', statistics())
        self.assertEqual(reload('num.partitions = 2\n'), 'serving')
        self.assertEqual(log_level(broker), 'INFO')
        self.assertNotIn('WATCHDOG', self.seen)
        self.assertEqual(broker.stop(), 0)

    def test_reload_during_startup_does_not_report_readiness(self):
        cluster = Cluster(3)
        self.addCleanup(cluster.close)
        broker = self.supervise(cluster.broker(1))
        self.assertIn('EXTEND_TIMEOUT_USEC', self.expect('STATUS', 'waiting for the voters'))
        broker.process.send_signal(signal.SIGHUP)
        broker.wait_log('reloaded')
        broker.process.terminate()
        self.expect('STATUS', 'stopped')
        self.assertFalse(self.seen & {'READY', 'RELOADING'})

    @pytest.mark.slow
    def test_systemd_and_readyz_wait_once_for_the_isrs(self):
        cluster = Cluster(2, 'auto.leader.rebalance.enable=false', 'replica.fetch.max.bytes=1000', controllers=1).start()
        self.addCleanup(cluster.close)
        leader, follower, endpoint = cluster.broker(1), cluster.broker(2), Endpoint()
        cluster.command('topic', 'create', 't', '1', '2', 'min.insync.replicas=1', 'leader.replication.throttled.replicas=*')
        cluster.wait_in_sync('t', 1, replicas=2)
        conn = self.enterContext(Conn(leader.address))

        def throttle(rate):
            self.assertEqual(conn.set_broker_config('1', 'leader.replication.throttled.rate', str(rate)), 0)

        def in_sync_at(node):
            with node.connect() as asked:
                return asked.call('Metadata', 12, Topics=None)['Topics'][0]['Partitions'][0]['IsrNodes']

        def fall_behind():
            wait_for('the leader alone is in sync', lambda: in_sync_at(leader) == [1])
            throttle(1)
            for _ in range(50):
                wait_for('a write succeeds', lambda: conn.produce('t', {0: batch(10, 1000)})[0][0] == 0)

        follower.stop()
        fall_behind()
        follower.settings.append(endpoint.setting)
        self.supervise(follower)
        waiting = 'serving; waiting for 1 replica(s) to be in sync'
        self.expect('STATUS', waiting)
        wait_for('the same reason', lambda: endpoint.get('/readyz') == (503, waiting + '\n'))
        self.assertEqual((endpoint.get('/healthz')[0], endpoint.scrape()['barnabas_ready']), (200, 0))
        self.assertNotIn('READY', self.seen)
        throttle(10 ** 9)
        self.expect('READY')
        wait_for('readiness', lambda: endpoint.get('/readyz')[0] == 200)

        follower.process.send_signal(signal.SIGSTOP)
        fall_behind()
        follower.process.send_signal(signal.SIGCONT)
        wait_for('the follower knows that it is not in sync', lambda: in_sync_at(follower) == [1])
        wait_for('readiness all the same', lambda: endpoint.scrape()['barnabas_ready'] == 1)

    def test_recovery_progress(self):
        broker = Broker().start()
        records = batch(10, 100)
        with Conn(broker.address) as conn:
            self.assertEqual(conn.create_topic('t', 3, 1), 0)
            for partition in range(3):
                wait_for('a write succeeds', lambda: conn.produce('t', {partition: records})[partition][0] == 0)
        broker.kill9()
        # A lease blocks the broker's open() of one segment, and so pauses the recovery of that partition.
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
        with open(broker.data + '/t-2/%020d.log' % 0) as segment:
            fcntl.fcntl(segment, fcntl.F_SETLEASE, fcntl.F_RDLCK)
            self.supervise(broker)
            self.expect('STATUS', 'serving; loading partition logs, 2 of 3 done')
            broker.wait_log('2 of 3 done')
            self.assertNotIn('READY', self.seen)
        self.assertEqual(self.expect('READY')['STATUS'], 'serving')
        broker.wait_log('recovery checked %d bytes' % (3 * len(records)))
        self.assertIn('loaded 3 of 3 partition logs', broker.log())
