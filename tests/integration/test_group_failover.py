"""Consumer group tests under load: member failure, coordinator failure and membership churn. A partition must
never be assigned to two members, and committed offsets must never decrease. kcat commits every 5 s.

KILLS sets the number of coordinator kills (default none). MEMBERS (default 5) and CHURN_S (default 15) set
the group size and the duration of the churn test.
"""
import os
import random
import signal
import subprocess
import time
import unittest

import pytest

from tests.support.cluster import Cluster, read
from tests.support.programs import SEQUENCE_PRODUCER
from tests.support.variants import Variant

pytestmark = [pytest.mark.network_threads(0), pytest.mark.needs('kcat')]
KILLS = 0
MEMBERS = 5
SESSION_S = 6
CHURN_S = 15
PARTITIONS = 6


class Member:
    """A kcat group member that writes the partition and offset of each record to a file."""

    def __init__(self, servers, name):
        self.path = os.path.join(servers.root, name)
        with open(self.path, 'w') as out, open(self.path + '.stderr', 'w') as stderr:
            self.process = subprocess.Popen(
                ['kcat', '-E', '-u', '-b', servers.bootstrap, '-X', 'client.id=' + name, '-X', 'session.timeout.ms=%d' % (1000 * SESSION_S),
                 '-X', 'heartbeat.interval.ms=300', '-X', 'auto.offset.reset=earliest', '-X', 'reconnect.backoff.max.ms=200', '-f', '%p %o\n', '-G', 'readers', 'n'],
                stdin=subprocess.DEVNULL, stdout=out, stderr=stderr)

    def read(self):
        """Returns [(partition, offset)] in the order consumed."""
        return [tuple(map(int, line.split())) for line in read(self.path).split('\n')[:-1]]

    def kill9(self):
        self.process.kill()
        self.process.wait()


class GroupFailover(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(3, 'num.partitions=%d' % PARTITIONS, 'default.replication.factor=3', 'min.insync.replicas=2',
                               'offsets.topic.num.partitions=3', 'offsets.topic.replication.factor=3',
                               'group.initial.rebalance.delay.ms=200').start()
        self.producer = subprocess.Popen([SEQUENCE_PRODUCER, self.servers.bootstrap, 'n', '1000000000', '600', str(PARTITIONS)],
                                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.servers.wait_in_sync('n', PARTITIONS)
        self.members = [Member(self.servers, 'reader-%d' % i) for i in (1, 2)]
        self.servers.until('two members share the partitions', self.balanced_group)
        self.servers.wait_in_sync('__consumer_offsets', 3)

    def tearDown(self):
        for process in [member.process for member in self.members] + [self.producer]:
            if process.poll() is None:
                process.kill()
            process.wait()
        self.servers.close()

    def group(self):
        groups = [g for g in self.servers.console('groups', '--sample', '0') or [] if g['group'] == 'readers']
        return groups[0] if groups and groups[0]['members'] is not None and groups[0]['offsets'] is not None else None

    def known_group(self):
        return self.servers.until('the group can be described', self.group)

    def balanced_group(self, members=2):
        """Returns the group if it is stable with `members` members and every partition is assigned and committed."""
        group = self.group()
        if not group or group['state'] != 'Stable' or len(group['members']) != members:
            return None
        held = [len(m['partitions']) for m in group['members']]
        committed = self.committed(group)
        return group if sum(held) == PARTITIONS and all(held) and len(committed) == PARTITIONS else None

    @staticmethod
    def committed(group):
        return {o['partition']: o['committed'] for o in group['offsets'] if o['committed']}

    def wait_beyond(self, offsets):
        """Waits until the committed offset of every partition exceeds `offsets`."""
        def beyond():
            group = self.group()
            now = self.committed(group) if group else {}
            return all(now.get(p, 0) > offset for p, offset in offsets.items()) and now
        return self.servers.until('the committed offsets exceed %s' % offsets, beyond)

    def takeover_offsets(self, member, offsets):
        """Returns {partition: offset at which `member` took over}, detected as a jump in its consumed offsets."""
        taken = {}
        last = {}
        for partition, offset in member.read():
            if offset != last.get(partition, -1) + 1:
                taken[partition] = offset
            last[partition] = offset
        return {p: taken[p] for p in offsets if p in taken}

    def check_all_consumed(self):
        """Checks that no record was skipped and that redeliveries are fewer than half of the reads."""
        seen = {}
        for member in self.members:
            for partition, offset in member.read():
                seen.setdefault(partition, []).append(offset)
        for partition in range(PARTITIONS):
            offsets = seen[partition]
            self.assertEqual(sorted(set(offsets)), list(range(max(offsets) + 1)), 'partition %d has holes' % partition)
            twice = len(offsets) - len(set(offsets))
            self.assertLess(twice, len(offsets) / 2, 'partition %d was read from the start again' % partition)

    @pytest.mark.slow
    def test_member_is_killed(self):
        first, second = self.members
        group = self.servers.until('the group is balanced', self.balanced_group)
        of_first = {p['partition'] for m in group['members'] if m['client_id'] == 'reader-1' for p in m['partitions']}
        self.wait_beyond(self.committed(group))
        first.kill9()
        at_kill = self.committed(self.known_group())
        started = time.monotonic()
        self.servers.until('one member owns all partitions', lambda: self.balanced_group(members=1))
        print('a member was killed: the other owns all partitions after %.2f s' % (time.monotonic() - started), flush=True)
        self.wait_beyond(self.committed(self.known_group()))
        last_of_first = dict(first.read())
        taken = self.takeover_offsets(second, of_first)
        for partition in of_first:
            self.assertIn(partition, taken)
            self.assertLessEqual(at_kill[partition], taken[partition], 'resumed before the committed offset')
            self.assertLessEqual(taken[partition], last_of_first[partition] + 1, 'records were skipped')
        self.check_all_consumed()

    @pytest.mark.slow
    def test_membership_churn(self):
        """Each step adds a member, or kills, terminates or pauses one. A pause lasts 1.5 session timeouts."""
        random.seed(1)
        end = time.monotonic() + CHURN_S
        last = self.committed(self.known_group())
        stopped = {}  # Maps a paused member to the time at which it resumes.
        generations = changes = 0
        while time.monotonic() < end:
            running = [member for member in self.members if member.process.poll() is None and member not in stopped]
            if len(running) < MEMBERS and random.random() < 0.6:
                self.members.append(Member(self.servers, 'reader-%d' % (len(self.members) + 1)))
            elif len(running) > 1:
                member = random.choice(running)
                how = random.choice((signal.SIGKILL, signal.SIGTERM, signal.SIGSTOP))
                member.process.send_signal(how)
                if how == signal.SIGSTOP:
                    stopped[member] = time.monotonic() + 1.5 * SESSION_S
            changes += 1
            until = time.monotonic() + random.random() * 2
            while time.monotonic() < until:
                for member in [member for member, when in stopped.items() if when < time.monotonic()]:
                    member.process.send_signal(signal.SIGCONT)
                    del stopped[member]
                time.sleep(0.2)
                group = self.group()
                if group is None:
                    continue
                generations += group['state'] == 'Stable'
                held = [p['partition'] for m in group['members'] for p in m['partitions']]
                self.assertEqual(len(held), len(set(held)), 'two members own a partition: %s' % group['members'])
                now = self.committed(group)
                self.assertTrue(all(now.get(p, 0) >= offset for p, offset in last.items()), 'offsets fell from %s to %s' % (last, now))
                last.update(now)
        for member in stopped:
            member.process.send_signal(signal.SIGCONT)
        self.wait_beyond(last)
        seen = {row for member in self.members for row in member.read()}
        # A killed member may have committed one record that it had not printed yet.
        killed = sum(member.process.poll() == -signal.SIGKILL for member in self.members)
        ends = {partition: max(offset for p, offset in seen if p == partition) + 1 for partition in range(PARTITIONS)}
        self.assertLessEqual(sum(ends.values()) - len(seen), killed, 'records were skipped')
        print('%d members joined, %d membership changes, group observed as Stable %d times' % (len(self.members), changes, generations), flush=True)

    @pytest.mark.only_in_variants('test_replication.py kills one coordinator')
    def test_coordinators_broker_is_killed(self):
        for _ in range(KILLS):
            self.kill_coordinator()
        self.check_all_consumed()

    def kill_coordinator(self):
        before = self.wait_beyond(self.committed(self.servers.until('the group is balanced', self.balanced_group)))
        coordinator = self.servers.broker(self.known_group()['coordinator'])
        coordinator.kill9()
        started = time.monotonic()
        after = self.wait_beyond(before)
        print("the coordinator's broker was killed: commits resume after %.2f s" % (time.monotonic() - started), flush=True)
        for partition, offset in before.items():
            self.assertGreater(after[partition], offset)
        group = self.servers.until('both members have partitions again', self.balanced_group)
        self.assertNotEqual(group['coordinator'], coordinator.node_id)
        coordinator.start()
        self.servers.wait_in_sync('__consumer_offsets', 3)
        self.servers.wait_in_sync('n', PARTITIONS)
        self.wait_beyond(self.committed(self.known_group()))


long = Variant('long', 'restarts', KILLS=20, MEMBERS=50, CHURN_S=600)
