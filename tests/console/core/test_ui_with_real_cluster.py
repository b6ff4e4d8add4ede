"""Drives the console in tmux against three brokers: elections, reassignment, offset resets, lag and playback."""
import json
import os
import re
import signal
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import STATE, Terminal
from tests.support.variants import Variant

pytestmark = pytest.mark.needs('tmux', 'kcat')
SOFTWARE = THIS_BUILD
TOPIC = 'aa-orders'  # The name sorts first, so that this topic is the top row of every list on the screen.
# Disable automatic leader rebalancing, and fence paused brokers quickly.
SETTINGS = ['num.partitions=1', 'default.replication.factor=3', 'offsets.topic.replication.factor=3', 'min.insync.replicas=2',
            'auto.leader.rebalance.enable=false', 'replica.lag.time.max.ms=4000', 'broker.session.timeout.ms=6000']


class Writer:
    """Produces ten records every 100 ms until end() is called."""

    def __init__(self, servers, broker):
        self.servers = servers
        self.broker = broker
        self.done = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        while not self.done.wait(0.1):
            self.broker.kcat('-P', '-t', TOPIC, '-p', '0', '-X', 'acks=1', data=b'x\n' * 10)

    def end(self):
        self.done.set()
        self.thread.join()


class ThreeBrokers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(3, *SETTINGS, software=SOFTWARE).start()
        cls.servers.kcat('-P', '-t', TOPIC, data=b'first\n')
        cls.servers.wait_in_sync(TOPIC, 1)

    @classmethod
    def tearDownClass(cls):
        cls.servers.close()

    def setUp(self):
        self.terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, self.servers.bootstrap))
        self.terminal.await_data()
        self.terminal.keys('4', 'g')
        self.terminal.expect('^%s +0 +\\d' % TOPIC)

    def tearDown(self):
        self.terminal.close()

    def row(self):
        return self.servers.partitions(TOPIC)[0]

    def leader_from_kcat(self):
        listed = self.servers.kcat('-L', '-t', TOPIC).decode()
        return int(re.search(r'partition 0, leader (-?\d+)', listed).group(1))

    def expect_from_kcat(self, read, expected):
        """kcat asks any broker, which may learn of a change later than the broker that the console asked."""
        self.servers.wait_in_sync(TOPIC, 1, len(self.row()['replicas']))
        self.servers.until('kcat reports %s' % expected, lambda: read() == expected, seconds=20)

    def address(self, node_id):
        return '%d@%s' % (node_id, self.servers.broker(node_id).address)

    def move_leadership(self):
        """Restarts the preferred leader so that leadership moves. Returns (preferred id, new leader id)."""
        preferred = self.row()['preferred_leader']
        self.servers.broker(preferred).stop()
        moved = self.servers.until('another leader', lambda: self.row()['leader'] not in (None, preferred) and self.row())
        self.terminal.expect(r'^%s +0 +%d \(preferred %d\) .* under-replicated$' % (TOPIC, moved['leader'], preferred))
        # The preferred leader is down. The election preview must say so, and pressing y must change nothing.
        self.terminal.keys('e')
        self.terminal.expect('cannot elect preferred leaders: .*(is down|not in sync)')
        self.terminal.keys(':', 'partition elect %s-0' % TOPIC, 'Enter')
        self.terminal.expect('Cannot elect: broker %d is (down|not in the ISR)' % preferred)
        self.terminal.keys('y')
        self.terminal.expect('nothing was changed')
        self.servers.broker(preferred).start()
        self.servers.wait_in_sync(TOPIC, 1)
        self.terminal.expect(r'^%s .* ok$' % TOPIC)
        return preferred, moved['leader']

    def test_keys_alone_elect_the_preferred_leader(self):
        terminal = self.terminal
        preferred, leader = self.move_leadership()
        before = self.row()
        self.assertEqual(before['leader'], leader)
        for key in 'n', 'Enter', 'Escape', 'q', 'Y', 'C-y':
            terminal.keys('e')
            terminal.expect('^Elect the preferred leader of %s-0$' % TOPIC)
            terminal.expect('^partition +%s-0, epoch %d, ' % (TOPIC, before['leader_epoch']))
            terminal.expect('^from +%s, the current leader' % self.address(leader))
            terminal.expect('^to +%s, the preferred leader' % self.address(preferred))
            terminal.expect('^y: elect +c: Kafka command +Any other key: cancel')
            terminal.keys(key)
            terminal.expect('nothing was changed')
        # If the keys "e" (elect) and "y" (confirm) arrive together, as in pasted text, the election must not run.
        terminal.keys('e', 'y')
        terminal.expect('nothing was changed')
        after = self.row()
        self.assertEqual((after['leader'], after['leader_epoch']), (leader, before['leader_epoch']))
        self.assertEqual(self.leader_from_kcat(), leader)

        terminal.keys('e')
        terminal.expect('^y: elect')
        terminal.keys('y')
        terminal.expect('^Elected: broker %d leads %s-0' % (preferred, TOPIC))
        terminal.expect('^leader +%s, epoch %d$' % (self.address(preferred), before['leader_epoch'] + 1))
        terminal.expect(r'^%s +0 +%d +[^n]' % (TOPIC, preferred))
        after = self.row()
        self.assertEqual((after['leader'], after['leader_epoch']), (preferred, before['leader_epoch'] + 1))
        self.expect_from_kcat(self.leader_from_kcat, preferred)

        terminal.keys('Enter')
        terminal.expect_gone('Press any key to close')
        terminal.expect_gone('e elect')
        terminal.keys('e')
        terminal.expect('already on the preferred leader')
        self.assertEqual(self.row()['leader_epoch'], before['leader_epoch'] + 1)

    @pytest.mark.slow
    def test_stale_plan_needs_new_confirmation(self):
        preferred, leader = self.move_leadership()
        terminal = self.terminal
        terminal.keys(':refresh --pause', 'Enter')
        terminal.expect('PAUSED')
        terminal.keys('e')
        terminal.expect('^y: elect')
        # While the first console waits for confirmation, a second console runs the same election.
        other = Terminal('%s -b %s --interval 0.5' % (BARNABAS, self.servers.bootstrap))
        other.await_data()
        other.keys('4', 'g')
        other.expect('^%s +0 +%d .preferred' % (TOPIC, leader))
        other.keys('e')
        other.expect('^y: elect')
        other.keys('y')
        other.expect('^leader +%s' % self.address(preferred))
        other.close()
        epoch = self.row()['leader_epoch']
        # The first console still offers the election that the second console has just run. On confirmation, it
        # must notice the new leader and send no request.
        terminal.expect('^from +%s, the current leader' % self.address(leader))
        terminal.keys('y')
        terminal.expect('The cluster changed, so nothing was sent')
        terminal.expect('Nothing to do: broker %d is the preferred leader' % preferred)
        terminal.keys('y')
        terminal.expect('nothing was changed')
        self.assertEqual(self.row()['leader_epoch'], epoch)

    def test_every_broker_describes_the_quorum(self):
        leaders = {}
        for broker in self.servers.brokers:
            leaders[broker.node_id] = self.servers.until('broker %d reports the quorum leader' % broker.node_id,
                                                      lambda b=broker: b.console('quorum')['leader'], seconds=20)
        self.assertEqual(len(set(leaders.values())), 1, leaders)

    def stopped_lag(self, node_id, above):
        """Waits until the replicas pane shows that follower `node_id` has stopped, more than `above` records behind.
        Returns (lag, whether it is out of the ISR).
        """
        end = time.monotonic() + 30
        while True:
            shown = self.terminal.expect(r'^ +%d .*follower +(yes|no) +\S+ +(?:up to )?([\d,]+) .*(ago|unresponsive|down)' % node_id)
            lag = int(shown.group(2).replace(',', ''))
            if lag > above:
                return lag, shown.group(1) == 'no'
            self.assertLess(time.monotonic(), end, self.terminal.screen())
            time.sleep(0.1)

    @pytest.mark.slow
    def test_a_stopped_follower_is_shown_to_fall_behind(self):
        terminal = self.terminal
        row = self.row()
        follower = next(r['broker'] for r in row['replicas'] if r['broker'] != row['leader'])
        terminal.expect(r'^ +%d .*follower +yes +[\d,]+ ' % follower)
        process = self.servers.broker(follower).process
        process.send_signal(signal.SIGSTOP)
        writer = Writer(self.servers, self.servers.broker(row['leader']))
        try:
            lag, out = self.stopped_lag(follower, 0)
            lag, out = self.stopped_lag(follower, lag + 20)
            # Lag is still shown after the follower leaves the ISR.
            terminal.expect(r'^ +%d .*follower +no ' % follower, seconds=30)
            lag, out = self.stopped_lag(follower, lag + 20)
            self.assertTrue(out)
            terminal.keys('2')
            terminal.expect(r'^ *%d .*down' % follower, 30)
            terminal.keys('4')
        finally:
            process.send_signal(signal.SIGCONT)
            writer.end()
        terminal.expect(r'^ +%d .*follower +yes +[\d,]+ +0 .*caught up' % follower, seconds=30)

    def replicas_from_kcat(self):
        listed = self.servers.kcat('-L', '-t', TOPIC).decode()
        return [int(i) for i in re.search(r'partition 0, leader -?\d+, replicas: ([\d,]+), isr', listed).group(1).split(',')]

    def test_replicas_are_moved(self):
        terminal = self.terminal
        self.servers.kcat('-P', '-t', TOPIC, data=b'x\n' * 1000)
        before = [r['broker'] for r in self.row()['replicas']]
        leader = self.row()['leader']
        fewer = [leader] + [b for b in before if b != leader][:1]
        gone = next(b for b in before if b not in fewer)
        erase = ['BSpace'] * 5  # Erases the prefilled replica list "a,b,c".
        terminal.keys('m')
        terminal.expect(r'^:partition reassign \S+-0 %s' % ','.join(map(str, before)))
        terminal.keys(*erase, '%d,%d' % tuple(fewer), 'Enter')
        terminal.expect('^Reassign the replicas of %s-0$' % TOPIC)
        terminal.expect('^from +%s, leader %d' % (','.join(map(str, before)), leader))
        terminal.expect('^to +%d,%d$' % tuple(fewer))
        terminal.expect('^removes +%d, once the target replicas are in the ISR' % gone)
        terminal.keys('Escape')
        terminal.expect('nothing was changed')
        self.assertEqual(self.replicas_from_kcat(), before)
        terminal.keys('m', *erase, '%d,%d' % tuple(fewer), 'Enter')
        terminal.expect('type the name')
        terminal.keys('y', TOPIC, 'Enter')
        terminal.expect('^Reassignment started: %s-0' % TOPIC)
        terminal.expect('^replicas +%d,%d, leader' % tuple(fewer))
        self.expect_from_kcat(self.replicas_from_kcat, fewer)
        terminal.keys('Enter', 'm')
        terminal.expect(r'^:partition reassign \S+-0 %d,%d' % tuple(fewer))
        terminal.keys(',%d' % gone, 'Enter')
        terminal.expect('^adds +%d [(]' % gone)
        terminal.keys('y')
        terminal.expect('^replicas +%d,%d,%d, leader %d$' % (*fewer, gone, leader))
        self.servers.wait_in_sync(TOPIC, 1)
        self.expect_from_kcat(self.replicas_from_kcat, fewer + [gone])

    def group(self, name):
        return next((g for g in self.servers.brokers[0].console('groups', '--sample', '0') if g['group'] == name), None)

    def committed(self, name):
        group = self.group(name)
        return group and [o['committed'] for o in group['offsets'] if o['topic'] == TOPIC]

    def caught_up(self, name):
        """Returns the committed offset once the group has no lag, otherwise a false value."""
        group = self.group(name)
        offsets = [o for o in group['offsets'] if o['topic'] == TOPIC] if group else []
        return offsets and offsets[0]['lag'] == 0 and offsets[0]['committed'] >= 20 and offsets[0]['committed']

    def test_session_playback(self):
        terminal = self.terminal
        terminal.expect('^%s +0 +\\d.* 0 ' % TOPIC)

        def recorded_bytes():
            return sum(path.stat().st_size for path in Path(STATE.name).rglob('*.tape'))
        # The key "[" needs two recorded refreshes. The first write may be the file's header alone.
        for _ in range(3):
            before = recorded_bytes()
            wait_for('a longer recording', lambda: recorded_bytes() > before)
        terminal.keys('[')
        terminal.expect('PLAYBACK \\d\\d:\\d\\d:\\d\\d, \\d+s ago, \\d+ of \\d+')
        terminal.expect('^%s +0 +\\d' % TOPIC)
        terminal.keys('e')
        terminal.expect('cannot elect preferred leaders: in playback')
        terminal.keys(']')
        terminal.keys('Escape')
        terminal.expect('data \\d+s old')
        terminal.quit()
        again = subprocess.run([BARNABAS, '--replay', 'last', 'partition', 'list', '--format', 'json'],
                               capture_output=True, text=True)
        self.assertEqual((again.returncode, again.stderr), (0, ''))
        names = {p['topic'] for p in json.loads(again.stdout)}
        self.assertIn(TOPIC, names)
        # The first poll result is on the screen for only a second, so the test copies all output from the start.
        output = self.enterContext(tempfile.NamedTemporaryFile())
        replay = Terminal("sh -c 'read line; exec %s cluster replay last'" % BARNABAS)
        replay.tmux('pipe-pane', '-t', 'test', 'cat >> ' + output.name)
        replay.keys('Enter')
        replay.expect('PLAYBACK ')
        self.servers.until('playback starts with the first poll result',
                           lambda: re.search(rb'ago, 1 of \d+', Path(output.name).read_bytes()), seconds=20)
        replay.keys('4')
        replay.expect('^%s +0 +\\d' % TOPIC)
        # Playback must reach a later poll result without a key press.
        replay.expect('PLAYBACK .* ago, (?!1 )\\d+ of \\d+')
        replay.keys('g', 'e')
        replay.expect('this is a recording')
        replay.close()

    def test_message_browser(self):
        terminal = self.terminal
        value = json.dumps({'order': 7, 'by': 'Olga', 'pad': 'x' * 300})  # The padding makes kcat compress the batch.
        self.servers.kcat('-P', '-t', TOPIC, '-p', '0', '-k', 'peeked', '-z', 'lz4', '-H', 'trace=9', data=value.encode())
        terminal.keys('g', 'Enter', 't')
        terminal.expect('^Following: .* offsets \\d+ to \\d+')
        terminal.expect(r'^ +\d+ .* peeked +\{"order": 7')
        terminal.keys('G', 'Enter')
        terminal.expect('^offset \\d+, .* compressed: lz4')
        terminal.expect('^header trace, 1 byte$')
        terminal.expect('^  "by": "Olga",$')
        terminal.keys('Escape', 'o')
        terminal.keys('e', 'a', 'r', 'l', 'i', 'e', 's', 't', 'Enter')
        terminal.expect('^from earliest to latest')
        terminal.keys('q')
        once = subprocess.run([BARNABAS, '-b', self.servers.bootstrap, 'topic', 'tail', TOPIC + ':0', '-1', '--format', 'json'],
                              capture_output=True, text=True)
        self.assertEqual((once.returncode, once.stderr), (0, ''))
        last = json.loads(once.stdout)[-1]
        self.assertEqual((last['key'], last['value'], last['compression']), ('peeked', value, 'lz4'))

    def test_opening_another_context(self):
        with tempfile.TemporaryDirectory() as home:
            os.mkdir(home + '/barnabas')
            with open(home + '/barnabas/console.ini', 'w') as file:
                file.write('[castle]\nbootstrap.servers = %s\n[far]\nbootstrap.servers = 127.0.0.1:1\n' % self.servers.bootstrap)
            environment = {**os.environ, 'XDG_CONFIG_HOME': home}
            once = subprocess.run([BARNABAS, 'cluster', 'list', '--format', 'json', '--timeout', '20'], capture_output=True, text=True, env=environment)
            self.assertEqual([(c['context'], c['reachable']) for c in json.loads(once.stdout)], [('castle', True), ('far', False)])
            other = Terminal('env XDG_CONFIG_HOME=%s %s -b %s' % (home, BARNABAS, self.servers.broker(1).address))
            other.expect('^Records/s ')
            other.keys(*':ctx', 'Enter')
            other.expect('^castle +(ok|warning) +\\d+s')
            other.expect('^far +no answer .* refused')
            other.keys('j', 'Enter')
            other.expect('connecting to 127.0.0.1:1$')
            other.expect('^barnabas .* cluster far')
            other.keys(*':ctx', 'Enter')
            other.expect('^castle +(ok|warning)')
            other.keys('g', 'Enter')
            other.expect('^Records/s ')
            other.expect('^barnabas .* cluster castle( . read-only)?$')
            other.close()

    @pytest.mark.slow
    def test_a_groups_offsets_are_reset(self):
        terminal = self.terminal
        name = 'readers'
        self.servers.kcat('-P', '-t', TOPIC, data=b'x\n' * 20)
        consumer = subprocess.Popen(['kcat', '-b', self.servers.bootstrap, '-G', name, '-X', 'auto.offset.reset=earliest',
                                     '-X', 'auto.commit.interval.ms=200', TOPIC], stdout=subprocess.DEVNULL,
                                    stderr=subprocess.DEVNULL)
        try:
            end = self.servers.until('the group catches up', lambda: self.caught_up(name), seconds=30)
            terminal.keys('5', 'g')
            # Wait for the lag to appear, which shows that the console has loaded the committed offsets.
            terminal.expect('^%s +Stable .* 0 +0s ' % name)
            terminal.keys('o')
            terminal.expect('^:group reset')
            terminal.keys(*'5', 'Enter')
            terminal.expect('Press y, then type the name')
            terminal.keys('Escape')
            terminal.expect('nothing was changed')
        finally:
            consumer.terminate()
            consumer.wait()
        terminal.keys('Enter')
        terminal.expect('^state Empty')
        for key in 'n', 'Enter', 'Escape':
            terminal.keys('o', *'5', 'Enter')
            terminal.expect('^Reset the offsets of group %s$' % name)
            terminal.expect('^ *%s-0 +offset %d -> 5, new lag %d' % (TOPIC, end, end - 5))
            terminal.keys(key)
            terminal.expect('nothing was changed')
        self.assertEqual(self.committed(name), [end])
        terminal.keys('o', *'earliest', 'Enter')
        terminal.expect('^ *%s-0 +offset %d -> 0, new lag %d' % (TOPIC, end, end))
        terminal.expect('^y: reset')
        terminal.keys('y')
        terminal.expect('^Reset: 1 offset of group %s' % name)
        terminal.expect('1 of 1 partition at the target offset')
        self.assertEqual(self.committed(name), [0])
        terminal.keys('Enter', 'o', *'latest', 'Enter')
        terminal.expect('^y: reset')
        terminal.keys('y')
        terminal.expect('1 of 1 partition at the target offset')
        self.assertEqual(self.committed(name), [end])

    def check(self, *args):
        done = subprocess.run([BARNABAS, '-b', self.servers.bootstrap, *args], capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    @pytest.mark.slow
    def test_a_script_can_check_health(self):
        self.assertEqual(self.check('cluster', 'check', '--wait', '--timeout', '30')[0], 0)
        status, message = self.check('cluster', 'check')
        self.assertRegex(message, '^ok +cluster [A-Za-z0-9_-]{22}\n$')
        self.assertEqual(status, 0)
        follower = next(r['broker'] for r in self.row()['replicas'] if r['broker'] != self.row()['leader'])
        self.servers.broker(follower).stop()
        status, message = self.check('cluster', 'check')
        self.assertRegex(message, '^warning .*\nwarning +broker %d is down: .*; start the broker' % follower)
        self.assertEqual(status, 1)
        document = json.loads(self.check('cluster', 'check', '--format', 'json')[1])
        self.assertEqual(document['verdict'], 'warning')
        self.assertIn(('warning', 1), [(r['severity'], r['count']) for r in document['reasons']])
        waited = subprocess.Popen([BARNABAS, '-b', self.servers.bootstrap, 'cluster', 'check', '--wait', '--timeout', '60'],
                                  stdout=subprocess.PIPE, text=True)
        other = next(b for b in self.servers.brokers if b.process.poll() is None)
        other.kill9()  # With two of three nodes down, both min ISR and the quorum are lost.
        self.servers.until('health is critical', lambda: self.check('cluster', 'check')[0] == 2, seconds=40)
        self.assertIsNone(waited.poll())
        other.start(wait=False)
        self.servers.broker(follower).start(wait=False)
        self.assertEqual(waited.wait(60), 0)
        self.assertRegex(waited.stdout.read(), '^ok ')
        waited.stdout.close()
        status, message = self.check('cluster', 'check', '-b', '127.0.0.1:1', '--timeout', '0.5')
        self.assertRegex(message, '^barnabas: gave up after 0.5 s: .*127.0.0.1:1')
        self.assertEqual(status, 3)

    @pytest.mark.slow
    def test_running_actions_from_the_command_line(self):
        name = 'clerks'
        # An earlier test may have left the second replica leading, which would leave nothing to elect below.
        self.servers.command('partition', 'elect', TOPIC + ':0')
        self.expect_from_kcat(self.leader_from_kcat, self.row()['preferred_leader'])
        self.servers.kcat('-P', '-t', TOPIC, data=b'x\n' * 20)
        self.servers.kcat('-G', name, '-X', 'auto.offset.reset=earliest', '-X', 'enable.partition.eof=true', '-e', '-c', '10', TOPIC)
        committed = self.servers.until('a commit', lambda: self.committed(name))
        at, replicas, leader = committed[0], self.replicas_from_kcat(), self.row()['leader']
        rotated = replicas[1:] + replicas[:1]
        partition = TOPIC + ':0'
        moved = ','.join(map(str, rotated))
        # A dry run prints the plan and changes nothing.
        for args, message in ((('group', 'reset', name, 'earliest'), '%s-0  offset %d -> 0, new lag' % (TOPIC, at)),
                            (('partition', 'reassign', partition, moved), 'to +%s\n' % moved)):
            status, text = self.check(*args, '--dry-run')
            self.assertRegex(text, message)
            self.assertRegex(text, 'Dry run: nothing was changed')
            self.assertEqual(status, 0)
        self.assertEqual((self.committed(name), self.replicas_from_kcat()), (committed, replicas))
        # Without --dry-run, the commands take effect.
        status, text = self.check('group', 'reset', name, '-1', partition, '--format', 'json')
        document = json.loads(text)
        self.assertEqual((status, document['result']), (0, 'done'), text)
        self.assertEqual(document['changes'], [{'topic': TOPIC, 'partition': 0, 'before': at, 'after': at - 1, 'skip_reason': None}])
        self.assertEqual(self.check('change', 'undo', document['id'])[0], 0)
        self.assertEqual(self.committed(name), [at])
        self.assertEqual(self.check('group', 'reset', name, '-1', partition)[0], 0)
        self.assertEqual(self.committed(name), [at - 1])
        status, text = self.check('partition', 'reassign', partition, moved)
        self.assertRegex(text, 'Reassignment started: %s-0(.*\n)*Current state: %s, leader %d' % (TOPIC, moved, leader))
        self.assertEqual(status, 0)
        self.expect_from_kcat(self.replicas_from_kcat, rotated)
        status, text = self.check('partition', 'elect', partition)
        self.assertRegex(text, 'Elected: broker %d leads %s-0' % (rotated[0], TOPIC))
        self.assertEqual(status, 0)
        self.expect_from_kcat(self.leader_from_kcat, rotated[0])
        status, text = self.check('partition', 'elect', partition)
        self.assertRegex(text, 'Nothing to do: broker %d is the preferred leader' % rotated[0])
        self.assertEqual(status, 0)
        # Rejected actions exit with 1, usage errors with 2, and an unreachable cluster with 3.
        for args, status, message in ((('partition', 'elect', 'nowhere:0'), 1, 'partition nowhere-0 does not exist'),
                                    (('partition', 'reassign', partition, '1,9'), 1, 'broker 9 does not exist'),
                                    (('partition', 'reassign', partition, 'x'), 2, 'expected distinct broker ids'),
                                    (('partition', 'elect', TOPIC + ':x'), 2, 'expected TOPIC-PARTITION'),
                                    (('group', 'reset', name), 2, 'usage: group reset GROUP TO'),
                                    (('group', 'reset', name, 'soon'), 2, 'expected a reset target: earliest, latest'),
                                    (('evacuate', partition), 2, 'unknown command evacuate; did you mean'),
                                    (('127.0.0.1:9092',), 2, 'to connect to a broker, use -b 127.0.0.1:9092'),
                                    (('--dry-run',), 2, '--dry-run needs a command'),
                                    (('partition', 'elect', partition, '-b', '127.0.0.1:1', '--timeout', '0.5'), 3, 'nothing was sent: ')):
            self.assertRegex(self.check(*args)[1], message)
            self.assertEqual(self.check(*args)[0], status, args)

    @pytest.mark.slow
    def test_nothing_is_sent_without_revalidation(self):
        """The console rechecks a change against the cluster before sending it. With all brokers paused, that check
        cannot finish, so the election must not be sent.
        """
        preferred, leader = self.move_leadership()
        epoch = self.row()['leader_epoch']
        terminal = self.terminal
        terminal.keys('e')
        terminal.expect('^y: elect')
        for broker in self.servers.brokers:
            broker.process.send_signal(signal.SIGSTOP)
        try:
            terminal.keys('y')
            terminal.expect('Checking the plan against the current cluster state')
            terminal.expect('^Nothing was sent: ', seconds=30)
        finally:
            for broker in self.servers.brokers:
                broker.process.send_signal(signal.SIGCONT)
        self.servers.wait_in_sync(TOPIC, 1)
        terminal.keys('Escape')
        terminal.expect_gone('Press any key to close')
        # Pausing the brokers may itself have caused a failover. If it did not, the leader epoch must be
        # unchanged.
        if self.row()['leader'] == leader:
            self.assertEqual(self.row()['leader_epoch'], epoch)


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
