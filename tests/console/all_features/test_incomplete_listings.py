"""Runs every listing in every format against each kind of gap. The rules are in common/docs/scripting.md, "Incomplete output"."""
import concurrent.futures
import csv
import json
import re
import subprocess
import tempfile
import unittest

import pytest

from tests.console.core.test_ui_with_faulty_cluster import Mock, command
from tests.support.programs import BARNABAS

OF_GROUP = {'group describe readers', 'group describe --members readers', 'group describe --tasks readers', 'group describe --topology readers'}
ALL_LAGS = {'cluster describe', 'topic list', 'group list', 'topic describe --flow orders'}
ALL_GROUPS = ALL_LAGS | {'client list', 'transaction list'}
PARTITIONS = {'cluster describe', 'cluster describe --leaders', 'topic list', 'partition list', 'topic describe orders', 'broker describe 3',
              'broker describe --leaders 3'}
LOG_DIRS = {'broker list --dirs', 'partition list --damage', 'cluster describe --certificates'}
BROKER_CONFIGS = {'cluster describe --config', 'broker describe --config 3', 'broker describe --loggers 3'}
SIZES = PARTITIONS | LOG_DIRS | {'broker list', 'partition list --reassignments'}
UNAFFECTED = {'topic describe first', 'topic describe --config orders', 'group describe --config readers', 'quorum describe',
              'cluster describe --features', 'cluster describe --id', 'topic list --names'}
LISTINGS = OF_GROUP | ALL_GROUPS | SIZES | BROKER_CONFIGS | UNAFFECTED
# The mock has no APIs or objects for these, or they do not read one cluster's state. Tests with real brokers cover them.
OTHERS = {'cluster list', 'cluster describe --links', 'cluster describe --events', 'cluster describe --handover', 'change list', 'change describe', 'subscription list', 'topic describe --schema', 'transaction describe',
          'user list', 'user list --blocked', 'schema list', 'schema describe', 'connector list', 'connector describe', 'client list --failures',
          'acl list', 'quota list', 'policy list', 'token list', 'healing describe', 'backup list', 'topic list --deleted', 'set-aside list',
          'backup describe', 'mirror list', 'connector describe --offsets', 'connector list --plugins', 'partition describe',
          'schema describe --text', 'schema describe --diff', 'partition list --under-replicated', 'broker list --apis', 'note list'}
FORMATS = 'table', 'json', 'csv'

# Broker 1 alone has the topic "first". Broker 3 leads a partition of "orders", and coordinates no group.
CLUSTER = {'topics': [{'name': 'first', 'replicas': 1}, {'name': 'orders', 'partitions': 3, 'replicas': 1}],
           'groups': [{'name': 'readers', 'topic': 'orders', 'lag': 5, 'type': 'consumer'}]}
DEAD = [{'id': 1}, {'id': 2}, {'id': 3, 'dead': True}]


def fault(api, **how):
    return {'faults': [{'api': api, **how}]}


# For each gap: how the cluster differs, the listings that are incomplete, and those that name something as not checked.
GAPS = {
    'leaderless partition': ({'brokers': DEAD}, PARTITIONS | ALL_LAGS | OF_GROUP | LOG_DIRS | BROKER_CONFIGS, set()),
    'unavailable coordinator': (fault('ListGroups', broker=3, error=15), ALL_GROUPS, set()),
    'unreadable commits': (fault('OffsetFetch', error=14), ALL_LAGS | OF_GROUP | {'client list'}, set()),
    'unreadable offsets': (fault('ListOffsets', broker=3, error=6), PARTITIONS | ALL_LAGS | OF_GROUP, set()),
    'denied': (fault('DescribeLogDirs', error=31), set(), SIZES),
    'not offered': (fault('ConsumerGroupDescribe', absent=True), set(), ALL_GROUPS | {'group describe readers'}),
}


class Listings(unittest.TestCase):
    def run_listing(self, mock, listing, form, timeout_s=60):
        """The console waits for a broker for a quarter of the timeout."""
        with tempfile.TemporaryDirectory() as folder:
            return command(mock, folder, *listing.split(), '--format', form, '--timeout', str(timeout_s))

    def check(self, done, form, is_incomplete):
        self.assertEqual(done.returncode, 3 if is_incomplete else 0, done.stderr)
        reasons = set(re.findall('^barnabas: the output is incomplete: (.+)', done.stderr, re.M))
        self.assertEqual(len(reasons), is_incomplete)
        if form == 'table':
            self.assertEqual(set(re.findall('^incomplete: (.+)', done.stdout, re.M)), reasons)
            return
        rows = json.loads(done.stdout) if form == 'json' else list(csv.DictReader(done.stdout.splitlines()))
        if is_incomplete:
            self.assertEqual({row['incomplete'] for row in (rows if isinstance(rows, list) else [rows])}, reasons)
        elif isinstance(rows, list):
            self.assertFalse(any('incomplete' in row for row in rows))

    def test_every_listing_is_in_the_table(self):
        manual = subprocess.check_output([BARNABAS, '--help=man'], text=True).replace('\\-', '-')
        names = set(re.findall(r'^(?:\.B "?|\\fB)(?:\\&)?([\w-]+ (?:list|describe)(?: --[\w-]+)?)', manual, re.M))
        self.assertEqual(names, {re.match(r'\S+ \S+( --\S+)?', listing)[0] for listing in LISTINGS} | OTHERS)

    @pytest.mark.slow
    def test_each_gap(self):
        for gap, (changes, incomplete, not_checked) in GAPS.items():
            with Mock(**CLUSTER, **changes) as mock:
                for listing in sorted(not_checked or LISTINGS):
                    for form in FORMATS if listing in incomplete | not_checked else ['json']:
                        with self.subTest(gap=gap, listing=listing, form=form):
                            done = self.run_listing(mock, listing, form)
                            self.check(done, form, listing in incomplete)
                            if listing in not_checked:
                                api = changes['faults'][0]['api']
                                self.assertRegex(done.stderr, 'barnabas: not checked: .*' + api)
                                if form == 'json' and json.loads(done.stdout):
                                    self.assertRegex(done.stdout, '"not_checked": .*' + api)

    def test_frozen_broker(self):
        """Each command waits for the broker, so they run at the same time, and take turns with the formats."""
        with Mock(**CLUSTER, faults=[{'broker': 3, 'mute': True}]) as mock, concurrent.futures.ThreadPoolExecutor(len(LISTINGS)) as pool:
            cases = [(listing, FORMATS[i % 3]) for i, listing in enumerate(sorted(LISTINGS - UNAFFECTED))]
            for (listing, form), done in zip(cases, pool.map(lambda case: self.run_listing(mock, *case, 16), cases)):
                with self.subTest(listing=listing, form=form):
                    self.check(done, form, True)

    def test_unread_list_does_not_pass_for_an_empty_one(self):
        """One broker has the whole of these lists, so they are read completely or not at all."""
        with Mock(**CLUSTER) as mock, tempfile.TemporaryDirectory() as folder:
            for noun in 'subscription', 'user', 'acl', 'quota', 'token':
                with self.subTest(noun=noun):
                    done = command(mock, folder, noun, 'list', '--format', 'json')
                    self.assertEqual((done.returncode, bool(done.stderr)), (3, True))

    def test_bulk_deletion_needs_all_groups(self):
        offsets = {'name': '__consumer_offsets', 'partitions': 3, 'replicas': 1}
        offline = {**CLUSTER, 'topics': [*CLUSTER['topics'], offsets], 'brokers': DEAD}
        for cluster in offline, {**CLUSTER, **fault('ListGroups', broker=3, error=15)}:
            with Mock(**cluster) as mock:
                done = self.run_listing(mock, 'topic delete --filter topic=first --dry-run', 'table')
                self.assertIn('not all groups can be read', done.stdout + done.stderr)

    def test_lower_bound_in_every_format(self):
        with Mock(**CLUSTER, brokers=DEAD) as mock:
            table, document, lines = (self.run_listing(mock, 'group list', form).stdout for form in FORMATS)
        self.assertIn(' >=10 ', table)
        self.assertEqual([(group['lag'], group['lower_bounds']['lag']) for group in json.loads(document)], [(10, 10)])
        self.assertEqual([(row['lag'], row['lower_bounds.lag']) for row in csv.DictReader(lines.splitlines())], [('10', '10')])
