"""Moves replicas between log directories and cordons directories, from the command line and with keys."""
import glob
import unittest

import pytest

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import Terminal
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat', 'tmux')]
SOFTWARE = THIS_BUILD
THROTTLE = 'replica.alter.log.dirs.io.max.bytes.per.second'
RECORDS = b''.join(b'%0999d\n' % number for number in range(4000))


class LogDirs(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(1, software=SOFTWARE)
        self.addCleanup(self.servers.close)
        broker = self.servers.broker(1)
        self.first, self.second = broker.data, broker.data + '2'
        broker.more_dirs = [self.second]
        self.command = self.servers.start().command
        self.command('broker', 'cordon', '1', self.second + '/')
        self.servers.until('the cordon', lambda: self.row(self.second)['cordoned'])
        self.command('topic', 'create', 'orders', '3', '1')
        for partition in '012':
            self.servers.kcat('-P', '-t', 'orders', '-p', partition, data=RECORDS if partition == '0' else b'x\n')

    def row(self, path):
        return next(row for row in self.servers.console('log-dirs') if row['directory'] == path)

    def assert_in_second(self, *partitions):
        self.assertEqual(sorted(glob.glob('orders-?', root_dir=self.second)), ['orders-%d' % number for number in partitions])

    def assert_fails(self, message, *args):
        with self.assertRaisesRegex(AssertionError, message):
            self.command(*args)

    def check_commands(self):
        self.assert_in_second()
        self.assert_fails('is cordoned; uncordon it first', 'partition', 'reassign', 'orders-0', '1', '--dir', self.second)
        self.assert_fails('no other usable log directory', 'broker', 'drain', '1', '--dir', self.first)
        self.assert_fails('has no log directory /missing; it has', 'broker', 'cordon', '1', '/missing')
        self.assert_fails('no online replica of orders-7', 'partition', 'reassign', 'orders-7', '1', '--dir', self.second)
        self.command('broker', 'uncordon', '1', self.second)
        self.servers.until('the end of the cordon', lambda: not self.row(self.second)['cordoned'])
        self.assertIn('orders-0  %s -> %s' % (self.first, self.second), self.command('broker', 'drain', '1', '--dir', self.first, '--dry-run'))
        self.command('partition', 'reassign', 'orders-1', '1', '--dir', self.second)
        self.assert_in_second(1)
        self.assertIn('2 of 2 in the planned directory', self.command('broker', 'drain', '1', '--dir', self.first))
        self.assert_in_second(0, 1, 2)
        self.command('change', 'undo', 'last')
        self.assert_in_second(1)

    def check_keys(self):
        self.command('broker', 'alter', '1', THROTTLE + '=1KiB')
        terminal = Terminal('env XDG_STATE_HOME=%s %s -b %s' % (self.servers.root, BARNABAS,
                                                              self.servers.bootstrap), columns=130)
        self.addCleanup(terminal.close)
        terminal.expect('^ok ')
        for keys, expected in [([':log-dirs', 'Enter'], 'data2'), (['/', '!data2', 'Enter', 'Enter'], r'orders +2'), (['m', 'Enter'], 'y: apply'),
                               (['y'], r'0 of 1 done, 1 copying'), (['Escape'], r'orders +0 .* to \S+data2')]:
            terminal.keys(*keys)
            terminal.expect(expected)
        self.assertEqual(self.row(self.second)['moving_in'], 1)
        self.assertIn('cancels the move', self.command('partition', 'reassign', 'orders-0', '1', '--dir', 'cancel'))
        terminal.expect('a move failed or was cancelled')
        self.assert_in_second(1)
        for keys, expected in [([':log-dirs', 'Enter', 'a', 'cordon', 'Enter'], 'y: apply'), (['y'], 'to undo'), (['Space'], r'data .* cordoned')]:
            terminal.keys(*keys)
            terminal.expect(expected)

    def test_commands_and_keys(self):
        self.check_commands()
        self.check_keys()
        self.assertTrue(self.servers.kcat('-C', '-t', 'orders', '-p', '0', '-e', '-q') == RECORDS)

    @pytest.mark.not_in_variants('Apache Kafka holds no deleted topics')
    def test_held_replicas_are_named_when_a_directory_is_emptied(self):
        self.command('topic', 'create', 'invoices', '1', '1')
        self.servers.kcat('-P', '-t', 'invoices', data=b'x\n')
        self.command('topic', 'delete', 'invoices', '--confirm', 'invoices')
        self.servers.until('the held replica', lambda: 'invoices' in self.command('set-aside', 'list'))
        self.command('broker', 'uncordon', '1', self.second)
        self.servers.until('the end of the cordon', lambda: not self.row(self.second)['cordoned'])
        self.assert_fails('invoices-0.*deleted and held', 'broker', 'drain', '1', '--dir', self.first)
        self.assert_in_second(0, 1, 2)


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
