"""Resolves incidents by running exactly the commands that the console advises, in a shell and at the prompt of an 80x24 screen."""
import os
import re
import shlex
import subprocess

import pytest

from tests.console import rack_fixture
from tests.console.incident_fixture import IncidentTest, advised_commands, run_in_shell
from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

pytestmark = [pytest.mark.slow, pytest.mark.needs('tmux', 'kcat')]
TOPIC = 'prod.eu-west-1.payments.invoice-line-item-created.v2'


class Advice(IncidentTest):
    def start_dynamic_quorum(self):
        self.cluster = Cluster(3, 'controller.quorum.auto.join.enable=true', 'min.insync.replicas=1')
        self.addCleanup(self.cluster.close)
        for node, option in zip(self.cluster.brokers, ['--standalone'] + ['--no-initial-controllers'] * 2):
            node.settings = [re.sub(r'\d@', '', setting).replace('quorum.voters', 'quorum.bootstrap.servers') for setting in node.settings]
            node.format(option)
        self.cluster.start()
        self.cluster.until('three voters', lambda: len((self.cluster.console('quorum') or {}).get('voters', [])) == 3)

    def open_terminal(self, options=''):
        self.terminal = Terminal('%s -b %s --interval 0.5 %s' % (BARNABAS, self.cluster.bootstrap, options), 80, 24)
        self.addCleanup(self.terminal.close)

    def advised(self, name):
        """Waits until `cluster check` advises a command that starts with `name`, and returns the command."""
        def find():
            output = self.barnabas('cluster', 'check', '--sample', '0', status=None).stdout
            return [command for command in advised_commands(output) if command.startswith('barnabas ' + name)]
        return self.cluster.until(name, find, 120)[0]

    def follow(self, name):
        """A change is refused if the cluster changes during its preview, so the advice is read again."""
        def attempt():
            command = self.advised(name)
            done = run_in_shell(command)
            required = re.search('requires (--confirm .*)', done.stderr)
            return (run_in_shell(command + ' ' + required[1]) if required else done).returncode == 0
        self.cluster.until(name + ' succeeds', attempt, 120)

    def type_from_screen(self, pattern):
        def find():
            return re.search('barnabas ' + pattern, ' '.join(self.terminal.screen().replace('│', ' ').split()))
        self.terminal.keys('-l', ':' + self.cluster.until(pattern, find, 120)[0])
        self.terminal.keys('Enter')

    def test_broker_dies_for_good(self):
        self.start_dynamic_quorum()
        for topic, replicas in (TOPIC, 2), ('single', 1):
            self.change('topic', 'create', topic, '3', str(replicas))
            self.cluster.wait_in_sync(topic, 3, replicas)
        self.cluster.broker(3).kill9()
        self.open_terminal()
        self.type_from_screen(r'broker drain \d')
        self.terminal.expect('Drain broker 3')
        self.terminal.keys('Escape')
        # The drain exits with 1, because it skips the partition whose only replica is lost.
        self.cluster.until('the drain', lambda: 'Partly done' in run_in_shell(self.advised('broker drain 3')).stdout)
        self.follow('partition reassign single:')
        self.follow('partition elect --unclean')
        self.follow('broker retire 3')
        self.follow('cluster acknowledge-losses')
        self.expect_output(['cluster', 'check', '--sample', '0'], 0, '^ok')

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_destination_dies(self):
        self.start_dynamic_quorum()
        self.change('topic', 'create', TOPIC, '36', '2')
        self.cluster.wait_in_sync(TOPIC, 36, 2)
        self.change('broker', 'drain', '3', '--standard-apis')  # The console runs the plans of this test itself.
        self.expect_causes_in_check('it is drained; stop it')
        self.cluster.kcat('-P', '-t', TOPIC, '-K:', data=b''.join(b'%d:%s\n' % (i, os.urandom(50000).hex().encode()) for i in range(1500)))
        self.change('cluster', 'throttle', '10KB')
        self.open_terminal('--standard-apis')
        self.terminal.expect('it is drained')
        self.terminal.keys('2', 'G', 'a', 'fill', 'Enter')
        self.terminal.expect('current throttle')
        self.terminal.keys('End')
        self.terminal.expect('y: start')
        self.terminal.keys('y')
        self.terminal.expect(r'(?s)[1-9]\d* copying.*created.v2-\d')
        self.cluster.broker(3).kill9()
        self.terminal.expect('s: cancel its moves')
        self.terminal.keys('s')
        self.terminal.expect(r'Stopped: cancelled \d+ moves')
        self.expect_causes_in_check(r'was interrupted at \d+ of 24 partitions')

        self.cluster.broker(3).start()
        resume = subprocess.Popen([BARNABAS, '-b', self.cluster.bootstrap, 'change', 'continue', 'last'], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(resume.kill)
        self.advised('partition list --reassignments')
        resume.kill()
        resume.wait()
        self.cluster.broker(3).kill9()
        self.change('cluster', 'throttle', 'off')
        self.assertIn('cancels its reassignment', run_in_shell(self.advised('broker drain 3') + ' --standard-apis').stdout)
        self.follow('broker retire 3')
        self.follow('change forget')

    def expect_causes_in_check(self, pattern):
        self.cluster.until(pattern, lambda: re.search(pattern, self.barnabas('cluster', 'check', '--sample', '0', status=None).stdout))

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_consumer_is_stuck_on_one_record(self):
        group = "anna's invoices; $HOME of the legacy warehouse export"
        self.cluster = rack_fixture.start(self, [(rack_fixture.COMBINED, None)])
        self.change('topic', 'create', TOPIC, '1', '1')
        self.change('topic', 'produce', TOPIC, 'first', 'poison', 'third')
        self.commit(group, TOPIC, 0, join=False)
        self.commit(group, TOPIC, 1)
        self.open_terminal()
        self.terminal.expect('is stalled', 100 + 20)  # The documented limit while only a few records wait.
        show, skip = advised_commands(self.barnabas('group', 'check', group, status=1).stdout)
        self.assertEqual(re.findall('first|poison|third', run_in_shell(show).stdout), ['poison', 'third'])
        self.type_from_screen('topic consume .*?:0')
        self.terminal.expect(r'(?s)Ctrl.D:\s+skip.*poison')
        self.terminal.keys('C-d')
        self.terminal.expect('(?s)no other record.*offset 1 -> 2')
        self.change('group', 'remove-member', group, 'all', '--confirm', group)
        skip = skip.replace('OFFSET', '1') + ' --confirm ' + shlex.quote(group)
        self.assertIn('has the copies of 1 record', run_in_shell(skip).stdout)
        self.assertIn('Nothing to do', run_in_shell(skip).stdout)
