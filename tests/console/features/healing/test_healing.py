"""Drives self-healing from the shell and an 80x24 screen, on three voters and a fourth broker."""
import json
import signal
import subprocess

import pytest

from tests.console import rack_fixture
from tests.console.incident_fixture import IncidentTest
from tests.support.cluster import ANY_DISK_USAGE
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('tmux')]
WITH_FAILOVER = False


class Healing(IncidentTest):
    def run_json(self, *args, status=0):
        return json.loads(self.barnabas('--timeout', '60', '--format', 'json', *args, status=status).stdout)

    def report(self):
        return self.cluster.until('a report', lambda: (found := self.run_json('healing', 'describe', status=None))['state'] and found)

    def drains(self):
        return [goal for goal in self.report()['goals'] if goal['goal'] == 'drain']

    def assignment(self):
        return {number: [replica['broker'] for replica in row['replicas']] for number, row in self.cluster.partitions('t').items()}

    def follow_drain(self):
        """Returns the process once it has attached to the paused drain."""
        drain = subprocess.Popen([BARNABAS, '-b', self.cluster.bootstrap, '--timeout', '60', 'broker', 'drain', '4'],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(drain.kill)
        self.assertTrue(any('healing resume' in line for line in drain.stderr))
        return drain

    def check_drain(self):
        before = self.assignment()
        self.assertIn('Cannot use --no-wait', self.run_json('broker', 'drain', '4', '--no-wait', '--standard-apis', status=1)['notice'])
        pause = self.run_json('healing', 'pause')['id']
        change = self.run_json('broker', 'drain', '4', '--no-wait', '--throttle', '7MiB')['id']
        self.assertIn('Cancel it first', self.run_json('change', 'undo', change, status=1)['notice'])
        drain = self.follow_drain()
        drain.send_signal(signal.SIGINT)
        self.assertRegex(drain.communicate(timeout=60)[0], 'The cluster continues by itself.*healing cancel drain 4')
        self.assertEqual(drain.returncode, 3)
        self.assertEqual(self.run_json('change', 'list')[0]['status'], 'submitted')
        self.assertEqual(self.drains()[0]['max_bytes_per_second'], 7 << 20)
        refused = subprocess.run([BARNABAS, '-b', self.cluster.bootstrap, '--timeout', '60', 'broker', 'uncordon', '4', self.cluster.broker(4).data],
                                 capture_output=True, text=True)
        self.assertIn('a drain cordons all directories', refused.stderr)

        drain = self.follow_drain()
        if WITH_FAILOVER:
            controller = self.cluster.broker(self.run_json('quorum', 'describe')['leader'])
            controller.kill9()
            controller.start()
            self.cluster.wait_in_sync('t', 8, 2)
        self.change('change', 'undo', pause)
        self.assertIn('can be switched off', drain.communicate(timeout=120)[0])
        self.assertEqual(drain.returncode, 0)
        self.terminal.expect('check for held topics', 60)
        self.change('change', 'undo', change)
        self.cluster.until('the old assignment', lambda: self.assignment() == before)
        self.assertEqual(self.drains(), [])

    def check_rebuild(self):
        self.change('broker', 'evacuate', '4')
        self.cluster.broker(4).kill9()
        self.expect_output(['cluster', 'check', '--sample', '0'], 1, 'the rebuild of broker 4 is blocked: .*maintenance')
        self.change('broker', 'return-leaders', '4', '--mark-only')
        self.terminal.expect(r'^rebuild +4 +proposed', 60)
        self.terminal.keys('g', 'a', 'accept', 'Enter')
        self.terminal.expect('y: ', 60)
        self.terminal.keys('y')
        self.terminal.expect('Done: Start the rebuild of broker 4', 60)
        self.expect_output(['healing', 'describe', '--format', 'csv'], 0, '^rebuild,4,done')

    def test_drain_and_rebuild(self):
        self.cluster = rack_fixture.start(self, [(rack_fixture.COMBINED, None)] * 3 + [(rack_fixture.BROKER, None)], 'min.insync.replicas=1',
                                          'self.healing.rebuild.mode=propose', 'self.healing.rebuild.delay.ms=1000', ANY_DISK_USAGE)
        self.change('topic', 'create', 't', '8', '2')
        self.cluster.wait_in_sync('t', 8, 2)
        self.terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, self.cluster.bootstrap), 80, 24)
        self.addCleanup(self.terminal.close)
        self.terminal.await_data()
        self.terminal.keys(':healing describe', 'Enter')
        self.check_drain()
        self.check_rebuild()


failover = Variant('long', 'maintenance', WITH_FAILOVER=True)
