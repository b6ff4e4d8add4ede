"""A provider forbids log directories, the quorum, reassignments and broker configs, in each of the ways that it can."""
import concurrent.futures
import contextlib
import shlex
import tempfile
import time
import unittest

import pytest

from tests.console.core.test_ui_with_faulty_cluster import Mock, command
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

LISTINGS = {'DescribeLogDirs': 'broker list --dirs', 'DescribeQuorum': 'quorum describe', 'ListPartitionReassignments': 'partition list --reassignments'}
WAYS = {'support': {'absent': True}, 'CLUSTER_AUTHORIZATION_FAILED': {'error': 31}, 'UNSUPPORTED_VERSION': {'error': 35},
        'closes the connection': {'cut': True}}


def provider(how, **more):
    """ApiVersions cannot withhold only the brokers' configs, so they are an invalid request in that case."""
    configs = {'api': 'DescribeConfigs', 'broker_configs': True, **({'error': 42} if 'absent' in how else how)}
    return Mock(topics=[{'name': 'orders', 'partitions': 3, 'replicas': 2}], faults=[configs, *({'api': api, **how} for api in LISTINGS)],
                groups=[{'name': 'idle', 'topic': 'orders', 'members': 0, 'state': 'Empty'}], **more)


class ForbiddenApis(unittest.TestCase):
    def run_command(self, mock, line, status=None):
        with tempfile.TemporaryDirectory() as folder:
            done = command(mock, folder, *line.split(), '--timeout', '20')
        if status is not None:
            self.assertEqual(done.returncode, status, line + '\n' + done.stdout + done.stderr)
        return done

    @pytest.mark.slow
    def test_commands(self):
        for cause, how in WAYS.items():
            with provider(how) as mock:
                for api, listing in LISTINGS.items():
                    with self.subTest(cause, listing=listing):
                        errors = self.run_command(mock, listing).stderr
                        self.assertRegex(errors, f'{api}.*{cause}')
                        self.assertEqual(sum(api in line for line in errors.splitlines()), 1, errors)
                # Another user may have the missing right, whereas nobody can use a missing API.
                for line in 'cluster check', 'cluster check --wait':
                    with self.subTest(cause, line=line):
                        self.run_command(mock, line, 3 if cause == 'CLUSTER_AUTHORIZATION_FAILED' else 0)
                for line in 'topic list', 'topic describe --config orders', 'group reset idle earliest', 'partition elect':
                    with self.subTest(cause, line=line):
                        self.run_command(mock, line, 0)
                for line in ('broker describe --config 1', 'broker alter 1 log.retention.ms=999999999', 'partition reassign orders:0 3,2',
                             'partition reassign orders:0 cancel', 'partition reassign orders:0 1,2'):
                    with self.subTest(cause, line=line):
                        done = self.run_command(mock, line)
                        self.assertRegex(done.stdout + done.stderr, cause + '|DescribeConfigs.*(INVALID_REQUEST|UNSUPPORTED_VERSION)')
                        self.assertNotEqual(done.returncode, 0)
                self.assertNotIn('AlterPartitionReassignments', mock.counts())

    @pytest.mark.slow
    def test_other_requests_survive_several_closed_connections(self):
        """The number of closes depends on the timing of the requests, which concurrent consoles vary."""
        with provider({'cut': True}) as mock, concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda _: self.run_command(mock, 'topic list --sample 0', 0), range(32)))

    def test_a_real_problem_is_still_reported(self):
        with provider({'cut': True}, lagging=[{'broker': 2, 'records': 50, 'out_of_sync': True}]) as mock:
            self.run_command(mock, 'cluster check', 1)

    def test_only_the_api_that_closes_the_connection_is_blamed(self):
        with Mock(faults=[{'api': 'DescribeQuorum', 'cut': True}]) as mock:
            self.assertNotIn('ListPartitionReassignments', self.run_command(mock, 'partition list --reassignments', 0).stderr)

    def test_the_console_stops_asking(self):
        consoles = []
        for how in WAYS.values():
            mock, folder = self.enterContext(provider(how)), self.enterContext(tempfile.TemporaryDirectory())
            words = ['env', f'XDG_STATE_HOME={folder}', f'XDG_CONFIG_HOME={folder}', BARNABAS, '-b', mock.bootstrap, '--interval', '0.5']
            consoles.append((mock, self.enterContext(contextlib.closing(Terminal(shlex.join(words), 160)))))
        deadline = time.monotonic() + 120
        for cause, (mock, terminal) in zip(WAYS, consoles):
            while (counts := mock.counts()).get('OffsetFetch', 0) < 7:
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.2)
            for api in LISTINGS:
                self.assertLess(counts.get(api, 0) / (3 if api == 'DescribeLogDirs' else 1), 5, counts)
            terminal.expect(r'^unknown' if cause == 'CLUSTER_AUTHORIZATION_FAILED' else r'(?i)\bok\b', 20)
            terminal.keys(':quorum', 'Enter')
            terminal.expect(r'\((not available|hidden by ACLs)\)', 20)
            self.assertEqual(sum('DescribeQuorum' in line for line in terminal.screen().splitlines()), 1, terminal.screen())
            terminal.keys('9', 'Tab')
            terminal.expect('ListPartitionReassignments|reassignment status(?s:.*)hidden by ACLs', 20)
