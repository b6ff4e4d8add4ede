"""Runs `cluster restart` on real nodes, under the traffic of an idempotent producer and a group consumer from librdkafka.

The console's command asks this process to restart a node. The long suite adds the run with five brokers, dedicated controllers and
the failure cases.
"""
import collections
import json
import os
import re
import shlex
import signal
import socketserver
import struct
import subprocess
import sys
import threading
import unittest
from pathlib import Path

import pytest

from tests.console import rack_fixture
from tests.console.rack_fixture import BROKER, COMBINED, CONTROLLER, run
from tests.support.cluster import free_ports, wait_for
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS, SEQUENCE_PRODUCER
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat')]
SOFTWARE = THIS_BUILD
# Setting the session timeout turns off fast failure detection, which would move the leaders of a briefly delayed broker.
SETTINGS = ['min.insync.replicas=2', 'auto.leader.rebalance.enable=false', 'offsets.topic.num.partitions=3',
            'group.initial.rebalance.delay.ms=0', 'broker.heartbeat.interval.ms=500', 'broker.session.timeout.ms=9000']
ALTER_SELF_HEALING, BEGIN_MAINTENANCE = 20004, 4
THREE_NODES = [(COMBINED, 'a'), (COMBINED, 'b'), (COMBINED, 'c')]
ASK = 'import socket, sys; s = socket.create_connection((sys.argv[1], int(sys.argv[2]))); s.send(sys.argv[3].encode()); sys.exit(s.recv(1)[0])'


class Traffic:
    def __init__(self, test, cluster, partitions):
        self.test, self.root = test, Path(cluster.root)
        self.producer = self.spawn('producer', SEQUENCE_PRODUCER, cluster.bootstrap, 'orders', '10000000', '200', str(partitions))
        self.consumer = self.spawn('consumer', 'kcat', '-b', cluster.bootstrap, '-u', '-X', 'auto.offset.reset=earliest',
                                   '-X', 'auto.commit.interval.ms=200', '-G', 'readers', 'orders')
        wait_for('the consumer reads', lambda: self.read('consumer.out'))

    def spawn(self, name, *args):
        with open(self.root / (name + '.out'), 'w') as out, open(self.root / (name + '.err'), 'w') as err:
            process = subprocess.Popen(args, stdout=out, stderr=err)
        self.test.addCleanup(process.wait)
        self.test.addCleanup(process.kill)
        return process

    def read(self, name):
        return (self.root / name).read_text()

    def verify(self):
        """Checks that every record was delivered and consumed exactly once, and that the group never rebalanced."""
        self.test.assertIsNone(self.producer.poll(), self.read('producer.err'))
        self.producer.send_signal(signal.SIGTERM)
        self.test.assertEqual(self.producer.wait(120), 0, self.read('producer.err'))
        written = sorted(map(int, self.read('producer.out').split()))
        self.test.assertEqual(written, list(range(len(written))))
        wait_for('the consumer catches up', lambda: self.read('consumer.out').count('\n') >= len(written) or self.consumer.poll() is not None)
        log = self.read('consumer.err')
        self.test.assertIsNone(self.consumer.poll(), log)
        self.test.assertEqual(sorted(map(int, self.read('consumer.out').split())), written)
        self.test.assertEqual(log.count('rebalanced'), 1, log)
        # librdkafka also reports each connection that it loses, which no restart can avoid.
        self.test.assertEqual([line for line in log.splitlines() if re.search('ERROR|COMMITFAIL', line) and 'transport failure' not in line
                               and not re.search('Disconnected|Connect to .* failed', line)], [])
        print('%d records' % len(written), file=sys.stderr)


class Restart(unittest.TestCase):
    def start(self, layout, partitions=6, replicas=3):
        self.cluster = rack_fixture.start(self, layout, *SETTINGS, software=SOFTWARE)
        self.restarted, self.leading, self.console = [], [], None
        self.on_command = self.restart_node
        test = self

        class Handler(socketserver.BaseRequestHandler):
            def handle(self):
                self.request.send(bytes([test.on_command(int(self.request.recv(10))) or 0]))
        server = socketserver.TCPServer(('127.0.0.1', 0), Handler)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.command = ['cluster', 'restart', '--exec', '%s {host} %d "{id}"' % (shlex.join([sys.executable, '-c', ASK]), server.server_address[1])]
        run(self.cluster, 'topic', 'create', 'orders', str(partitions), str(replicas))
        self.cluster.wait_in_sync('orders', partitions, replicas)

    def assignments(self):
        return {(row['topic'], row['partition']): (row['leader'], [r['broker'] for r in row['replicas']]) for row in self.cluster.console('partitions')}

    def restart_node(self, node_id, between=lambda: None):
        self.leading += [(node_id, name) for name, (leader, replicas) in self.assignments().items() if leader == node_id and len(replicas) > 1]
        self.cluster.broker(node_id).stop(180)
        between()
        self.cluster.broker(node_id).start(wait=False)
        self.restarted.append(node_id)

    def spawn(self, *args):
        self.console = rack_fixture.spawn(self.cluster, *args)
        self.addCleanup(self.console.stdout.close)
        self.addCleanup(self.console.wait)
        self.addCleanup(self.console.kill)

    def read_until(self, pattern):
        lines = []
        for line in self.console.stdout:
            lines.append(line)
            if match := re.search(pattern, line):
                return match
        self.fail('the console ended without "%s":\n%s' % (pattern, ''.join(lines)))

    def kill_console(self):
        self.console.kill()
        self.console.wait()

    def changes(self):
        return [(row['action'], row['status']) for row in run(self.cluster, 'change', 'list', '--format', 'json')][:-1]

    def kill_console_in_command(self, number):
        """Arranges that the console dies while the node with this position in the order is stopped."""
        def on_command(node_id):
            self.restart_node(node_id, self.kill_console if len(self.restarted) == number - 1 else lambda: None)
        self.on_command = on_command

    def healing(self):
        def report():
            output = subprocess.run([BARNABAS, '-b', self.cluster.bootstrap, 'healing', 'describe', '--format', 'json'], capture_output=True)
            return output.returncode == 0 and json.loads(output.stdout)
        return self.cluster.until('an active controller', report, 120)

    def in_maintenance(self):
        return [mark['broker'] for mark in self.healing()['maintenance']]

    @unittest.skipIf(SOFTWARE.is_kafka, 'Kafka has no marks')
    def test_an_operators_marks_stay(self):
        def marks():
            return self.in_maintenance(), [(row['broker'], row['state']) for row in self.healing()['evacuations']]
        self.start([*THREE_NODES, (BROKER, 'a')], replicas=4)
        run(self.cluster, 'broker', 'evacuate', '1', '--no-maintenance')
        run(self.cluster, 'broker', 'evacuate', '2')
        with Conn(self.cluster.active_controller().address) as conn:  # The mark of release 0.12.0, which hands no leader off.
            request = struct.pack('>xbbbiq?x', BEGIN_MAINTENANCE, 0, 2, 3, 0, False)
            self.assertEqual(conn.request(ALTER_SELF_HEALING, 0, request).take('xih')[1], 0)
        before, expected = self.assignments(), ([2, 3], [(1, 'evacuated'), (2, 'evacuated')])
        self.assertEqual(marks(), expected)
        run(self.cluster, *self.command, '--broker', '1,2,3')
        self.assertEqual((sorted(self.restarted), self.leading, marks()), ([1, 2, 3], [], expected))
        self.assertEqual(self.assignments(), before)

    def test_killed_and_resumed(self):
        self.start(THREE_NODES)
        traffic = Traffic(self, self.cluster, 6)
        before, active = self.assignments(), self.cluster.active_controller().node_id
        self.kill_console_in_command(1)
        self.spawn(*self.command, '--broker', str(active))
        self.assertEqual(self.console.wait(300), -signal.SIGKILL)
        self.assertEqual(self.changes(), [('Rolling restart of 1 node', 'interrupted')])
        self.assertEqual(self.in_maintenance(), [] if SOFTWARE.is_kafka else [active])
        self.assertIn('is unfinished', run(self.cluster, *self.command, status=1))
        result = run(self.cluster, 'change', 'continue', 'last', '--format', 'json')
        self.assertEqual([(node['node'], node['state'], node['verified']) for node in result['nodes']], [(active, 'done', True)])
        self.assertRegex(result['nodes'][0]['new_version'], r'metadata.version' if SOFTWARE.is_kafka else r'^\d+\.\d+')
        self.assertEqual((self.restarted, self.leading), ([active], []))
        self.assertEqual(self.assignments(), before)
        self.assertEqual(self.changes(), [('Rolling restart of 1 node', 'done')])
        self.assertEqual(self.in_maintenance(), [])
        traffic.verify()

    def start_five(self):
        self.start([(COMBINED, 'c'), (COMBINED, 'a'), (COMBINED, 'b'), (BROKER, 'a'), (BROKER, 'c')], 60 if SOFTWARE.is_kafka else 300)
        return Traffic(self, self.cluster, 60 if SOFTWARE.is_kafka else 300), self.assignments()

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_five_brokers(self):
        traffic, before = self.start_five()
        order = {1: [2, 4, 3, 5, 1], 2: [3, 1, 5, 4, 2], 3: [2, 4, 1, 5, 3]}[self.cluster.active_controller().node_id]
        self.assertEqual([node['node'] for node in run(self.cluster, *self.command, '--dry-run', '--format', 'json')['nodes']], order)
        self.assertEqual((self.restarted, self.changes()), ([], []))
        print(run(self.cluster, *self.command), file=sys.stderr)
        self.assertEqual((self.restarted, self.leading), (order, []))
        self.assertEqual(self.assignments(), before)
        traffic.verify()

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_five_brokers_with_a_kill_in_every_step(self):
        traffic, before = self.start_five()
        self.kill_console_in_command(3)
        self.spawn(*self.command)
        # The console dies after a line of its own and, if one is given, the controller's audit line about that or another broker.
        for line, audit in ((r'\[1/5\].*moved the leadership', None), (r'\[1/5\] broker (\d).*restored', r'evacuation of broker (?!%s)'),
                            (r'\[2/5\].*: restarted', None), (None, None),
                            (r'\[4/5\] broker (\d).*caught up', 'return of leaders to broker %s'), (r'\[5/5\].*running', None)):
            if line is None:
                self.assertEqual(self.console.wait(300), -signal.SIGKILL)
            else:
                match = self.read_until(line)
                if audit is not None and not SOFTWARE.is_kafka:
                    wait_for(audit, lambda: any(re.search('began the ' + audit % match[1], node.log()) for node in self.cluster.brokers))
                self.kill_console()
            self.spawn('change', 'continue', 'last')
        self.read_until('Restarted 5 nodes.$')
        self.assertEqual(self.console.wait(60), 0)
        self.assertEqual((collections.Counter(self.restarted[:4]), len(set(self.restarted)), self.leading),
                         (collections.Counter(set(self.restarted[:4])), 5, []))
        self.assertEqual(self.assignments(), before)
        traffic.verify()

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_dedicated_controllers(self):
        self.start([(CONTROLLER, None)] * 3 + [(BROKER, None)] * 3)
        traffic, active = Traffic(self, self.cluster, 6), self.cluster.active_controller().node_id
        result = run(self.cluster, *self.command, '--broker', '1,2,3,5', '--format', 'json')
        self.assertEqual(self.restarted, [5, *sorted({1, 2, 3} - {active}), active])
        self.assertTrue(all(node['verified'] for node in result['nodes']))
        self.on_command = lambda node_id: 0
        unreachable = '%s=127.0.0.1:%d' % (self.cluster.broker(1).controller_address, free_ports(1)[0])
        self.assertIn('1 controller could not be verified', run(self.cluster, *self.command, '--broker', '1', '--map', unreachable))
        traffic.verify()

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_a_single_node_with_standard_apis(self):
        self.start([(COMBINED, None)], replicas=1)
        self.assertIn('quorum would lose its majority', run(self.cluster, *self.command, status=1))
        self.on_command = lambda node_id: self.restart_node(node_id, lambda: self.read_until('waiting for the command'))
        self.spawn(*self.command, '--allow-outage', '--standard-apis')
        self.assertEqual(self.console.wait(300), 0)
        self.assertIn('restarted; version with metadata.version', self.console.stdout.read())

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_failures(self):
        self.start(THREE_NODES)
        before = self.assignments()
        self.on_command = lambda node_id: 7
        self.assertIn('stopped at broker 1, with 0 of 1 nodes done: the command failed with exit status 7',
                      run(self.cluster, *self.command, '--broker', '1', status=1))
        self.on_command = lambda node_id: 0
        self.assertIn('the old process is still running', run(self.cluster, 'change', 'continue', 'last', '--node-timeout', '10', status=1))
        self.on_command = lambda node_id: self.cluster.broker(node_id).stop(180) * 0
        self.assertIn('it has stopped, and has not returned', run(self.cluster, 'change', 'continue', 'last', '--node-timeout', '20', status=1))
        self.on_command = self.restart_node
        run(self.cluster, 'change', 'continue', 'last', '--node-timeout', '300')
        self.assertEqual((self.restarted, self.assignments()), ([1], before))
        self.assertIn('has ended', run(self.cluster, 'change', 'continue', 'last', status=1))

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_ctrl_c_during_the_command(self):
        self.start(THREE_NODES)
        before = self.assignments()

        def stop_and_interrupt(node_id):
            self.cluster.broker(node_id).stop(180)
            os.killpg(self.console.pid, signal.SIGINT)
        self.on_command = stop_and_interrupt
        self.spawn(*self.command, '--broker', '1')
        self.assertEqual(self.console.wait(300), 1)
        self.assertRegex(self.console.stdout.read(), 'interrupted while the command was running.*\n.*broker 1 is still evacuated')
        self.on_command = lambda node_id: self.cluster.broker(node_id).start(wait=False) and 0
        run(self.cluster, 'change', 'continue', 'last', '--node-timeout', '60')
        self.assertEqual(self.assignments(), before)

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_giving_up_restores_the_leaders(self):
        self.start(THREE_NODES)
        before = self.assignments()
        self.on_command = lambda node_id: 7
        self.assertIn('broker 1 is still evacuated', run(self.cluster, *self.command, '--broker', '1', status=1))
        self.assertNotEqual(self.assignments(), before)
        for step in re.findall(r'change undo (\S+)', run(self.cluster, 'change', 'forget', 'last')):
            run(self.cluster, 'change', 'undo', step)
        wait_for('the leaders are back', lambda: self.assignments() == before)

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_the_operator_restarts_and_a_second_run_is_refused(self):
        self.start(THREE_NODES)
        self.spawn('cluster', 'restart', '--rack', 'b')
        self.read_until('broker 2: restart it now, on 127.0.0.1')
        self.assertIn('another barnabas process', run(self.cluster, *self.command, status=1))
        self.assertIn('another barnabas process', run(self.cluster, 'change', 'continue', 'last', status=1))
        self.assertEqual(self.changes(), [('Rolling restart of 1 node', 'running')])
        self.assertNotIn(2, [leader for leader, _ in self.assignments().values()])
        self.cluster.broker(3).stop(180)
        self.read_until('do not restart it now')
        self.cluster.broker(3).start()
        self.read_until('has not restarted it yet')
        self.restart_node(2)
        self.read_until('Restarted 1 node.')
        self.assertEqual(self.console.wait(60), 0)

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_refusals(self):
        self.start(THREE_NODES)
        self.assertIn('{host} or {id}', run(self.cluster, 'cluster', 'restart', '--exec', 'systemctl restart barnabasd', status=2))
        self.assertIn('read-only', run(self.cluster, *self.command, '--read-only', status=1))
        config = Path(self.cluster.root, 'barnabas/console.ini')
        config.write_text('[prod]\nbootstrap.servers = %s\nprotected = true\n' % self.cluster.bootstrap)
        self.assertIn('--confirm prod', run(self.cluster, *self.command, '--confirm', 'test', status=1))
        run(self.cluster, 'topic', 'create', 'single', '3', '1', '--confirm', 'prod')
        self.cluster.wait_in_sync('single', 3, 1)
        self.assertIn('broker 2: 1 partition would go offline', run(self.cluster, *self.command, '--confirm', 'prod', status=1))
        self.assertEqual(self.restarted, [])
        self.assertIn('broker 2: 1 partition would go offline while it restarts',
                      run(self.cluster, *self.command, '--confirm', 'prod', '--allow-outage', '--broker', '2'))
        self.assertEqual((self.restarted, self.leading), ([2], []))
        self.cluster.broker(3).stop(180)
        self.assertIn('broker 3: it is down', run(self.cluster, *self.command, '--dry-run', '--allow-outage', status=1))
        self.assertIn('gave up waiting until it is safe to stop after 3s (--node-timeout): the metadata quorum would lose its majority',
                      run(self.cluster, *self.command, '--confirm', 'prod', '--allow-outage', '--broker', '1', '--node-timeout', '3', status=1))
        self.assertEqual(self.restarted, [2])


kafka = Variant('long', 'interop', SOFTWARE=KAFKA,
                only=['Restart.test_killed_and_resumed', 'Restart.test_five_brokers', 'Restart.test_dedicated_controllers'])
