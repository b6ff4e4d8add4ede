"""Gives each console command and its Kafka tool the same input, valid or mistaken, and compares what they did.

Each side gets its own copy of the topic, group or user, and Kafka's tools read the state afterwards. The sides must agree on
success and on that state, unless the case states an intended difference. Then the views are compared through a slow network.

The console differs from Kafka's tools on purpose in these cases:

- A change that is already in effect, such as adding an existing voter, succeeds and says so.
- Deleting ACLs that do not exist, and an unclean election of a partition that has a leader, are errors, because they
  are probably typing mistakes. So are two JSON documents in one file, and a CSV line without an offset.
- A time without milliseconds or a zone is local time. The zone +0530 is +05:30, which Kafka reads as +05.
"""
import datetime
import itertools
import json
import os
import re
import shlex
import socket
import subprocess
import threading
import time

import pytest

from tests.interop import test_console_views as views
from tests.interop.test_voter_changes import Node, voters
from tests.support.cluster import Cluster, free_ports, view_command
from tests.support.java import Tools
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

SOFTWARE = THIS_BUILD
CLASSES = {'topics': 'TopicCommand', 'configs': 'ConfigCommand', 'groups': 'consumer.group.ConsumerGroupCommand', 'acls': 'AclCommand',
           'offsets': 'GetOffsetShell', 'elect': 'LeaderElectionCommand', 'reassign': 'reassign.ReassignPartitionsCommand',
           'delete-records': 'DeleteRecordsCommand', 'features': 'FeatureCommand', 'quorum': 'MetadataQuorumCommand',
           'cluster': 'ClusterTool', 'consume': 'consumer.ConsoleConsumer', 'transactions': 'TransactionsCommand',
           'log-dirs': 'LogDirsCommand'}
# Several tools report a failure only in their output.
TOOL_ERROR = re.compile(r'^Error|Exception|\terror: |could not be deleted|^Request to delete offsets.*failed|Error: ', re.M)
# A zone other than UTC shows whether a time is read in the same zone as Kafka's tools read it.
ZONE, ZONE_OFFSET = 'IST-5:30', datetime.timedelta(hours=5, minutes=30)
HOUR_MS = 3600000
STATUSES = {0: True, 1: False, 2: False, 3: 'outcome unknown'}
REFUSES, ACCEPTS = 'only the tool succeeds', 'only the console succeeds'


class DelayingProxy(threading.Thread):
    """A TCP proxy that holds back a broker's responses for `delay_s`."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.delay_s = port, 0
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.address = '127.0.0.1:%d' % self.listener.getsockname()[1]
        self.start()

    def run(self):
        while True:
            threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client, socket.socket() as broker:
            if broker.connect_ex(('127.0.0.1', self.port)) == 0:
                back = threading.Thread(target=self.forward, args=(broker, client, True), daemon=True)
                back.start()
                self.forward(client, broker, False)
                back.join()

    def forward(self, source, destination, delays):
        try:
            with source.makefile('rb') as file:
                while len(head := file.read(4)) == 4:
                    frame = file.read(int.from_bytes(head, 'big'))
                    time.sleep(self.delay_s if delays else 0)
                    destination.sendall(head + frame)
            destination.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass


class Sides:
    """Runs both sides of each case and collects the differences. In a command, "@" stands for the side's own object."""

    def __init__(self, servers, tools):
        self.servers, self.tools = servers, tools
        self.numbers = itertools.count()
        self.differences = []
        # Each partition of a filled topic has one record for each of the last ten hours, at half past.
        self.now_ms = int(time.time()) * 1000
        self.timestamps = [self.now_ms - hours * HOUR_MS - HOUR_MS // 2 for hours in range(9, -1, -1)]

    def console(self, line, *more, data=''):
        return subprocess.run([BARNABAS, '-b', self.servers.bootstrap, '--timeout', '60', *shlex.split(line), *more], input=data,
                              capture_output=True, text=True, timeout=600, env=dict(os.environ, XDG_STATE_HOME=self.servers.root, TZ=ZONE))

    def tool(self, line):
        """Returns (succeeded, output). An argument that starts with "file:" is the content of a file to pass."""
        name, *args = [self.file(word[5:]) if word.startswith('file:') else word for word in shlex.split(line)]
        at = ['--bootstrap-server', self.servers.bootstrap]
        code, output = self.tools.call(CLASSES[name], *(args + at if name == 'cluster' else at + args))
        return code == 0 and not TOOL_ERROR.search(output), output

    def must(self, line):
        """Runs a tool until it succeeds, because a broker may not know a new topic yet."""
        results = []
        self.servers.until(line, lambda: results.append(self.tool(line)) or results[-1][0] or len(results) == 20)
        assert results[-1][0], '%s: %s' % (line, results[-1][1])
        return results[-1][1]

    def file(self, text):
        path = os.path.join(self.servers.root, 'input-%d' % next(self.numbers))
        with open(path, 'w') as file:
            file.write(text)
        return path

    def run_side(self, line, is_console, setup, observe, pause_s):
        name = 'object%05d' % next(self.numbers)
        setup(name)
        line = line.replace('@', name)
        if is_console:
            line = re.sub(r"'file:([^']*)'", lambda found: '@' + self.file(found.group(1)), line)
            done = self.console(line, data='secret\n')
            succeeded, output = STATUSES.get(done.returncode) if 'not found' not in done.stderr else False, done.stdout + done.stderr
        else:
            succeeded, output = self.tool(line)
        time.sleep(pause_s)
        return succeeded, repr(observe(name)).replace(name, '@'), output

    def compare(self, setup, observe, *cases):
        """Each case is (console command, tool command) and optionally REFUSES or ACCEPTS."""
        for console_line, tool_line, *intended in cases:
            # Brokers apply a change a little after it is acknowledged, so a difference must survive a slower attempt.
            for pause_s in 0, 1.5:
                ours = self.run_side(console_line, True, setup, observe, pause_s)
                theirs = self.run_side(tool_line, False, setup, observe, pause_s)
                if (ours[0], theirs[0]) == (intended == [ACCEPTS], intended == [REFUSES]) if intended else ours[:2] == theirs[:2]:
                    break
            else:
                self.differ('%s %s\n  console: %s %s\n    %s\n  tool: %s %s\n    %s' % (
                    console_line, intended, *ours[:2], ours[2][-500:].strip(), *theirs[:2], theirs[2][:400].strip()))

    def same(self, label, ours, theirs):
        if ours != theirs:
            self.differ('%s\n  console: %r\n  tool: %r' % (label, ours, theirs))

    def differ(self, text):
        self.differences.append(text)
        print('DIFFERENT: ' + text, flush=True)

    def create(self, name, assignment='1:2,2:3'):
        self.must('topics --create --topic %s --replica-assignment %s' % (name, assignment))
        self.must('offsets --topic ' + name)

    def fill(self, name):
        """Creates a topic whose two partitions have a record at each of `timestamps`."""
        self.create(name)
        for partition in 0, 1:
            conn = Conn(self.servers.broker(partition + 1).address)
            for ms in self.timestamps:
                self.servers.until('the append', lambda: conn.produce(name, {partition: batch_of([b'x'], timestamp_ms=ms)})[partition][0] == 0)
            conn.sock.close()

    def described(self, kind, name):
        output = self.tool('configs --describe --entity-type %s %s' % (kind, name))[1]
        return sorted(re.findall(r'^  (\S+?=.*) sensitive=', output, re.M))

    def layout(self, name):
        output = self.tool('topics --describe --topic ' + name)[1]
        return re.findall(r'Leader: (\S+)\s+Replicas: (\S+)', output)

    def log_starts(self, name):
        return sorted(self.tool('offsets --time earliest --topic ' + name)[1].split())

    def committed(self, group):
        output = self.tool('groups --describe --group ' + group)[1]
        return sorted((row['TOPIC'], row['PARTITION'], row['CURRENT-OFFSET']) for row in views.table(output, 'GROUP') if row['GROUP'] == group)


def nothing(_):
    return None


def iso(ms, offset=datetime.timedelta(), suffix=''):
    return (datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=ms) + offset).isoformat(timespec='milliseconds') + suffix


def compare_topics(s):
    def shape(name):
        return [replicas.count(',') + 1 for _, replicas in s.layout(name)], s.described('topics', '--entity-name ' + name)
    create = 'topics --create --topic @ '
    s.compare(nothing, shape, *(('topic create @ ' + options, create + options) for options in (
        '', '--partitions 3', '--replication-factor 2', '--partitions 0', '--partitions two', '--partitions 2147483648',
        '--replication-factor 0', '--replication-factor 4', '--config retention.ms=1000 --config cleanup.policy=compact,delete',
        '--config retention.ms=soon', '--config retention.mss=1', '--config retention.ms', '--config segment.bytes=1',
        '--config min.insync.replicas=0', '--config retention.bytes=9223372036854775807', '--config min.cleanable.dirty.ratio=0.25')),
        *(('topic create %s' % name, 'topics --create --topic %s' % name) for name in ("'@ x'", '@/x', '..', '@' + 'x' * 249)),
        ('topic create @ retention.ms=7d retention.bytes=1GiB', create + '--config retention.ms=604800000 --config retention.bytes=1073741824'))
    s.compare(s.create, shape, ('topic create @', create), ('topic delete @ --confirm @', 'topics --delete --topic @'),
              ('topic delete @x --confirm @x', 'topics --delete --topic @x'),
              *(('topic alter @ --partitions %s --confirm @' % count, 'topics --alter --topic @ --partitions %s' % count) for count in (5, 1, 0, 'x')),
              ('topic alter @ --partitions 2 --confirm @', 'topics --alter --topic @ --partitions 2', ACCEPTS))


def compare_configs(s):
    def with_override(name):
        s.create(name)
        s.must('configs --alter --topic %s --add-config segment.ms=600000' % name)
    alter = 'configs --alter --topic @ '
    s.compare(with_override, lambda name: s.described('topics', '--entity-name ' + name),
              *(('topic alter @ --confirm @ ' + setting, alter + '--add-config ' + setting) for setting in (
                  'retention.ms=-1', 'retention.ms=-2', 'retention.ms=1.5', 'retention.ms=9223372036854775807', 'retention.ms=9223372036854775808',
                  'retention.ms=9007199254740993', 'retention.ms=010', 'segment.ms=600000', 'no.such.setting=1', 'compression.type=zstd',
                  'compression.type=ZSTD', 'preallocate=TRUE', 'preallocate=yes', 'min.cleanable.dirty.ratio=1e-1', 'cleanup.policy=',
                  'leader.replication.throttled.replicas=0:1', 'leader.replication.throttled.replicas=x')),
              ('topic alter @ --confirm @ cleanup.policy=compact,delete', alter + '--add-config cleanup.policy=[compact,delete]'),
              ('topic alter @ flush.ms=5 flush.messages=x', alter + '--add-config flush.ms=5,flush.messages=x'),
              ('topic alter @ segment.ms', alter + '--delete-config segment.ms'),
              ('topic alter @ flush.ms', alter + '--delete-config flush.ms'),
              ('topic alter @* flush.ms=7', alter + '--add-config flush.ms=7'),
              ('topic alter @x flush.ms=1', 'configs --alter --topic @x --add-config flush.ms=1'))
    for command, entity in ('broker alter 2', '--entity-name 2'), ('cluster alter', '--entity-default'):
        alter = 'configs --alter --entity-type brokers %s ' % entity

        def reset(_):
            s.must(alter + '--delete-config log.cleaner.backoff.ms,message.max.bytes')
        s.compare(reset, lambda _: s.described('brokers', entity), *((command + ' ' + setting, alter + '--add-config ' + setting) for setting in (
            'log.cleaner.backoff.ms=20000', 'message.max.bytes=3000000', 'message.max.bytes=-1', 'message.max.bytes=2147483648', 'node.id=7')))
        reset('')
    s.compare(nothing, nothing, ('broker alter x a=1', 'configs --alter --broker x --add-config a=1'))


def compare_resets(s):
    s.fill('history')
    s.must('delete-records --offset-json-file \'file:{"version":1,"partitions":[{"topic":"history","partition":1,"offset":2}]}\'')

    def commit(group, partitions='0,1'):
        s.must('groups --reset-offsets --execute --group %s --topic history:%s --to-offset 5' % (group, partitions))

    def case(ours, theirs, *intended, scope='history'):
        return 'group reset @ %s %s' % (ours, scope), 'groups --reset-offsets --execute --group @ --topic %s %s' % (scope, theirs), *intended
    at = s.timestamps[6]
    times = (iso(at), iso(at + 1), iso(at, suffix='Z'), iso(at, ZONE_OFFSET, '+05:30'),
             iso(at, datetime.timedelta(hours=-8), '-08'), iso(0), iso(s.now_ms), '2026-02-30T00:00:00.000',
             '2026-01-01T24:00:00.000', '2026-01-01T00:00:00.000+25:00', 'someday')
    basic = [case('earliest', '--to-earliest'), case('latest', '--to-latest'), case('3', '--to-offset 3'), case('PT3H', '--by-duration PT3H'),
             case('latest', '--to-latest', scope='history:1')]
    s.compare(commit, s.committed, *basic,
              *(case(offset, '--to-offset %s' % offset) for offset in (0, 10, 2 ** 63, '3x')),
              # Kafka's tool moves the group to the end for a target beyond it.
              *(case(offset, '--to-offset %s' % offset, REFUSES) for offset in (11, 2 ** 63 - 1)),
              case(iso(s.now_ms + 48 * HOUR_MS), '--to-datetime ' + iso(s.now_ms + 48 * HOUR_MS), REFUSES),
              ("group reset @ 'file:history,0,99'", "groups --reset-offsets --execute --group @ --from-file 'file:history,0,99'", REFUSES),
              *(case('%+d' % shift, '--shift-by %d' % shift) for shift in (2, -2, 100, -100, 0)),
              *(case(text, '--to-datetime ' + text) for text in times),
              # Kafka 4.4.0's tool drops the minutes of a zone without a colon, and so reads +0530 as +05.
              case(iso(at, ZONE_OFFSET, '+0530'), '--to-datetime ' + iso(at)),
              case(iso(at, ZONE_OFFSET)[:-4], '--to-datetime ' + iso(at)),
              *(case(text, '--by-duration ' + text) for text in ('PT2H45M', 'P1D', 'PT0S', 'P0DT3H0M0S', 'P3000D', 'P1M', 'PT')),
              case('2h45m', '--by-duration PT2H45M'), case('earliest', '--to-earliest', scope='history:0,1'),
              ('group reset @ earliest', 'groups --reset-offsets --execute --group @ --all-topics --to-earliest'),
              ('group reset @ none history:0', 'groups --delete-offsets --group @ --topic history:0'),
              ('group reset @ none history', 'groups --delete-offsets --group @ --topic history'),
              *(("group reset @ 'file:%s'" % text, "groups --reset-offsets --execute --group @ --from-file 'file:%s'" % text)
                for text in ('history,0,1\nhistory,1,7\n', 'history,0,10\nhistory,1,0\n', 'history,0,1\r\n', '"history",0,2\n', 'history,0,x\n')),
              ('group delete @ --confirm @', 'groups --delete --group @'), ('group delete @x --confirm @x', 'groups --delete --group @x'),
              case('earliest', '--to-earliest', scope='history:2'))
    s.compare(lambda group: commit(group, '0'), s.committed, *basic, case('+1', '--shift-by 1', scope='history:1'))
    s.compare(nothing, s.committed, *basic)


def compare_records(s):
    s.fill('timed')
    for ms in s.timestamps[0] - 1, s.timestamps[4], s.timestamps[4] + 1, s.timestamps[-1], s.timestamps[-1] + 1, s.now_ms + HOUR_MS:
        done = s.console('topic consume timed-0 --format json --from ' + iso(ms))
        found = re.findall(r'^timed:0:(\d+)$', s.must('offsets --topic-partitions timed:0 --time %d' % ms), re.M)
        s.same('topic consume --from ' + iso(ms), (done.returncode, [json.loads(line)['offset'] for line in done.stdout.splitlines()]),
               (0, list(range(int(found[0]), len(s.timestamps))) if found else []))
    s.create('typed', '1')
    lines = 'a:1\n:no key\nb:with:separator\nc:\nü:ö\n'
    s.same('topic produce', s.console('topic produce typed --key-separator :', data=lines).returncode, 0)
    output = s.must('consume --topic typed --partition 0 --offset 0 --max-messages 5 --timeout-ms 20000 '
                    '--formatter-property print.key=true --formatter-property key.separator=:')
    s.same('the produced records', lines.encode('ascii', 'replace').splitlines(), output.encode('ascii', 'replace').splitlines()[:5])


def compare_quotas(s):
    def quotas(name):
        output = s.tool('configs --describe --entity-type users')[1] + s.tool('configs --describe --entity-type clients')[1] + \
            s.tool('configs --describe --entity-type users --entity-type clients')[1]
        return sorted((head, sorted(values.split(', '))) for head, values in re.findall(r'^(.*%s\b.*) are (.*)$' % name, output, re.M))
    add = 'configs --alter --user @ --add-config '
    s.compare(nothing, quotas, *(('quota alter user=@ ' + quota, add + quota) for quota in (
        'producer_byte_rate=1024', 'producer_byte_rate=1e6', 'producer_byte_rate=10.5', 'producer_byte_rate=0', 'producer_byte_rate=-1',
        'producer_byte_rate=fast', 'producer_byte_rate=NaN', 'producer_byte_rate=0x10', 'producer_byte_rate=1e19', 'request_percentage=0.5',
        'request_percentage=250', 'request_percentage=33.333333333333336', 'controller_mutation_rate=0.01', 'connection_creation_rate=5', 'speed=1')),
        ('quota alter user=@ produce=1.5MB fetch=2MiB request=12.5%', add + 'producer_byte_rate=1500000,consumer_byte_rate=2097152,request_percentage=12.5'),
        ('quota alter client=@ fetch=1KB', 'configs --alter --client @ --add-config consumer_byte_rate=1000'),
        ('quota alter user=@ client=* fetch=1KB', 'configs --alter --user @ --client-defaults --add-config consumer_byte_rate=1000'),
        ('quota alter user=* client=@ fetch=1KB', 'configs --alter --user-defaults --client @ --add-config consumer_byte_rate=1000'),
        ("quota alter 'user=CN=@, O=a+b' fetch=1KB", "configs --alter --user 'CN=@, O=a+b' --add-config consumer_byte_rate=1000"))
    s.compare(lambda name: s.must(add.replace('@', name) + 'producer_byte_rate=5,request_percentage=9'), quotas,
              ('quota delete user=@ produce', 'configs --alter --user @ --delete-config producer_byte_rate'),
              ('quota delete user=@', 'configs --alter --user @ --delete-config producer_byte_rate,request_percentage'),
              ('quota delete user=@ produce fetch', 'configs --alter --user @ --delete-config producer_byte_rate,consumer_byte_rate', ACCEPTS))
    s.must(add.replace('@', 'partial') + 'producer_byte_rate=5')
    s.same('the notice of a quota that is not set', 'consumer_byte_rate is not set' in s.console('quota delete user=partial produce fetch').stdout, True)
    s.compare(lambda _: s.tool('configs --alter --ip 10.1.2.3 --delete-config connection_creation_rate'),
              lambda _: s.must('configs --describe --entity-type ips'),
              *(('quota alter ip=%s connections=%s' % pair, 'configs --alter --ip %s --add-config connection_creation_rate=%s' % pair)
                for pair in (('10.1.2.3', 7), ('10.1.2.3', 1.5), ('10.1.2.3', 2 ** 31), ('no..address', 7))))


def compare_throttled_requests(s):
    """Once a client has exceeded controller_mutation_rate (KIP-599), both sides must report that nothing was created."""
    s.must('configs --alter --client-defaults --add-config controller_mutation_rate=1')
    time.sleep(1)
    for name, run in (('ours', lambda topic: s.console('topic create %s 20 1' % topic).returncode == 0),
                      ('theirs', lambda topic: s.tool('topics --create --topic %s --partitions 20 --replication-factor 1' % topic)[0])):
        for topic in name + '-first', name + '-second':
            succeeded = run(topic)
            time.sleep(1)
            s.same('the reported result of creating %s under a quota' % topic, succeeded, bool(s.layout(topic)))
    s.must('configs --alter --client-defaults --delete-config controller_mutation_rate')
    s.must('configs --alter --client-defaults --add-config request_percentage=0.01')
    s.compare(nothing, lambda name: len(s.layout(name)), ('topic create @ 2', 'topics --create --topic @ --partitions 2'))
    s.must('configs --alter --client-defaults --delete-config request_percentage')


def compare_security(s):
    def acls(name):
        blocks = [block.splitlines() for block in s.must('acls --list').split('Current ACLs')]
        return sorted((block[0], line.strip()) for block in blocks for line in block[1:] if name in line)
    add = 'acls --add --force --allow-principal User:@ '
    s.compare(nothing, acls, ('acl create @ producer topic:a', add + '--producer --topic a'),
              ('acl create @ producer topic:a transactional-id:t', add + '--producer --topic a --transactional-id t'),
              ('acl create @ consumer topic:a topic:b group:g', add + '--consumer --topic a --topic b --group g'),
              ('acl create @ read,describe topic:a*', add + '--operation Read --operation Describe --topic a --resource-pattern-type prefixed'),
              ('acl create @ all topic:*', add + '--operation All --topic *'), ('acl create @ write group:g', add + '--operation Write --group g'),
              ('acl create @ fly topic:a', add + '--operation Fly --topic a'), ('acl create @ consumer topic:a', add + '--consumer --topic a'),
              ('acl create --deny @ write topic:a host=10.0.0.1', 'acls --add --force --deny-principal User:@ --deny-host 10.0.0.1 --operation Write --topic a'))
    remove = 'acls --remove --force --allow-principal User:@ '
    s.compare(lambda name: s.must(add.replace('@', name) + '--consumer --topic a --group g'), acls,
              ('acl delete @ read topic:a', remove + '--operation Read --topic a'),
              ('acl delete @ consumer topic:a group:g', remove + '--consumer --topic a --group g'),
              ('acl delete @ write topic:a', remove + '--operation Write --topic a', REFUSES))

    def credentials(name):
        return sorted(re.findall(r'SCRAM-SHA-\d+=iterations=\d+', s.tool('configs --describe --user ' + name)[1]))
    scram = 'configs --alter --user @ --add-config SCRAM-SHA-%s=[%spassword=secret]'
    s.compare(nothing, credentials, ('user create @ scram-sha-512', scram % (512, '')), ('user create @ scram-sha-1', scram % (1, '')),
              *(('user create @ scram-sha-256 iterations=%d' % count, scram % (256, 'iterations=%d,' % count)) for count in (4095, 8192, 16384, 16385)))
    s.compare(lambda name: s.must((scram % (256, '')).replace('@', name)), credentials,
              ('user alter @ iterations=5000', scram % (256, 'iterations=5000,')),
              *(('user delete @ scram-sha-%d --confirm @' % bits, 'configs --alter --user @ --delete-config SCRAM-SHA-%d' % bits) for bits in (256, 512)))


def compare_partitions(s):
    def reassignment(replicas, partition=0, topic='@', **more):
        plan = {'version': 1, 'partitions': [{'topic': topic, 'partition': partition, 'replicas': replicas, **more}]}
        return "reassign --execute --reassignment-json-file 'file:%s'" % json.dumps(plan)

    def settled(name):
        s.servers.until('no reassignment', lambda: 'No partition reassignments' in s.must('reassign --list'))
        return s.layout(name)

    def reorder(name):
        s.create(name)
        s.must(reassignment([2, 1], topic=name))
    s.compare(s.create, settled, *(('partition reassign @-0 --confirm @ ' + ','.join(map(str, replicas)), reassignment(replicas))
                                   for replicas in ([1, 3], [1, 2, 3], [3], [2, 1], [1, 2], [1, 1], [1, 9])),
              ('partition reassign @-5 1,2', reassignment([1, 2], 5)))
    elect = 'elect --topic @ --election-type %s --partition %d'
    s.compare(reorder, settled, *(('partition elect @-%d' % partition, elect % ('preferred', partition)) for partition in (0, 1, 5)),
              ('partition elect --unclean @-0 --confirm @-0', elect % ('unclean', 0), REFUSES))
    s.compare(nothing, nothing, ('broker unregister 9 --confirm 9', 'cluster unregister --id 9'),
              ('transaction describe @', 'transactions describe --transactional-id @'))

    def directory(name):
        s.servers.until('no move', lambda: '"isFuture":true' not in s.must('log-dirs --describe --topic-list ' + name))
        return [path for (broker, path), replicas in views.ToolOutput(s.tools, s.servers.bootstrap).log_dirs().items()
                if broker == 1 and (name, 0) in replicas]
    first = s.servers.broker(1)
    s.compare(s.create, directory, *(('partition reassign @-0 1 --dir ' + path, reassignment([1, 2], log_dirs=[path, 'any']))
                                     for path in (first.data, first.more_dirs[0])))


def compare_truncation(s):
    def case(target, offsets, scope='@-0'):
        plan = {'version': 1, 'partitions': [{'topic': '@', 'partition': partition, 'offset': offset} for partition, offset in offsets.items()]}
        return 'topic truncate %s %s --confirm @' % (scope, target), "delete-records --offset-json-file 'file:%s'" % json.dumps(plan)

    def fill_compacted(name):
        s.fill(name)
        s.must('configs --alter --topic %s --add-config cleanup.policy=compact' % name)
    s.compare(s.fill, s.log_starts, *(case(offset, {0: offset}) for offset in (0, 4, 10, 11, -2)), case('latest', {0: -1}),
              case('', {0: -1, 1: -1}, '@'), case('3h', {0: 7, 1: 7}, '@'), case(iso(s.now_ms), {0: -1}), case(4, {7: 4}, '@-7'),
              (*case(iso(s.now_ms + 48 * HOUR_MS), {0: -1}), REFUSES))
    s.compare(fill_compacted, s.log_starts, case(4, {0: 4}))


def compare_group_configs_and_loggers(s):
    alter = 'configs --alter --group @ '
    s.compare(lambda name: s.must(alter.replace('@', name) + '--add-config consumer.heartbeat.interval.ms=6000'),
              lambda name: s.described('groups', '--entity-name ' + name),
              *(('group alter @ ' + setting, alter + '--add-config ' + setting) for setting in (
                  'consumer.session.timeout.ms=50000', 'consumer.session.timeout.ms=1', 'consumer.session.timeout.ms=x', 'no.such.setting=1')),
              ('group alter @ consumer.session.timeout.ms=1m', alter + '--add-config consumer.session.timeout.ms=60000'),
              ('group alter @ consumer.heartbeat.interval.ms', alter + '--delete-config consumer.heartbeat.interval.ms'))
    alter = 'configs --alter --broker-logger 2 --add-config '
    s.compare(lambda _: s.must(alter + 'root=INFO'), lambda _: re.findall(r'root=\w+', s.must('configs --describe --broker-logger 2')),
              *(('broker alter --loggers 2 ' + level, alter + level) for level in ('root=WARN', 'root=INFO', 'root=LOUD', 'no.such.logger=WARN')))


def compare_features(s):
    def levels(_=None):
        return dict(re.findall(r'Feature: (\S+)\s.*FinalizedVersionLevel: (\S+)', s.must('features describe')))

    def set_level(level):
        def setup(_):
            s.tool('features %s --feature transaction.version=%d' % ('upgrade' if level else 'downgrade', level))
            s.servers.until('the level', lambda: all(levels()['transaction.version'] == str(level) for _ in range(6)))
        return setup
    s.compare(set_level(0), levels, *(('cluster alter --upgrade-feature ' + feature, 'features upgrade --feature ' + feature) for feature in (
        'transaction.version=2', 'transaction.version=9', 'transaction.version=x', 'no.such.version=1', 'metadata.version=20')),
              ('cluster alter --upgrade-feature transaction.version=0', 'features upgrade --feature transaction.version=0', ACCEPTS))
    s.compare(set_level(2), levels, *(('cluster alter --downgrade-feature --confirm cluster ' + feature, 'features downgrade --feature ' + feature)
                                      for feature in ('transaction.version=1', 'transaction.version=0', 'metadata.version=20')),
              ('cluster alter --upgrade-feature transaction.version=1', 'features upgrade --feature transaction.version=1'))
    set_level(2)('')


def compare_voters(s):
    """Changing voters needs a dynamic quorum (KIP-853), so this starts two Barnabas nodes of its own."""
    ports = free_ports(4)
    leader, other = (Node(i + 1, (ports[i], ports[2 + i]), '127.0.0.1:%d' % ports[2], 'controller.quorum.auto.join.enable=false') for i in range(2))
    leader.format('--standalone').start()
    other.format('--no-initial-controllers').start()
    bootstrap, s.servers.bootstrap = s.servers.bootstrap, leader.address
    add = 'quorum --command-config %s add-controller' % other.properties
    remove = 'quorum remove-controller --controller-id %d --controller-directory-id %s'

    def current(_=None):
        return voters(s.must('quorum describe --status'))
    endpoint = 'CONTROLLER://' + other.controller_address
    s.compare(lambda _: current() == [1] or s.must(remove % (2, other.directory())), current, ('quorum add-voter 2 ' + endpoint, add),
              ('quorum remove-voter 1 --confirm 1', remove % (1, leader.directory())))
    s.compare(lambda _: current() == [1, 2] or s.must(add), current, ('quorum remove-voter 2 --confirm 2', remove % (2, other.directory())),
              ('quorum add-voter 2 ' + endpoint, add, ACCEPTS))
    s.servers.bootstrap = bootstrap
    leader.close()
    other.close()


def compare_lists(s):
    def listed(command):
        return json.loads(s.console(command + ' --format json').stdout)
    s.create('listed')
    s.servers.kcat('-P', '-t', 'listed', '-m', '60', '-X', 'transactional.id=listed', data=b'x\n')
    s.must('acls --add --force --allow-principal User:listed --consumer --topic a --group g --resource-pattern-type prefixed')
    s.must('configs --alter --user listed --add-config request_percentage=12.5,producer_byte_rate=1000')
    time.sleep(1.5)
    s.same('transaction list', sorted((row['name'], str(row['producer_id']), row['state']) for row in listed('transaction list')),
           sorted((row['TransactionalId'], row['ProducerId'], row['TransactionState']) for row in views.table(s.must('transactions list'), 'TransactionalId')))
    s.same('acl list', sorted(row['operation'].upper() for row in listed('acl list listed') if row['pattern'] == 'prefixed'),
           sorted(re.findall(r'operation=(\w+)', s.must('acls --list --principal User:listed'))))
    s.same('quota list', {row['quota']: row['limit'] for row in listed('quota list user=listed') if row['entity'] == {'user': 'listed'}},
           {name: float(limit) for name, limit in re.findall(r'(\w+)=([\d.]+)', s.must('configs --describe --user listed'))})
    s.same('cluster describe --features', sorted(row['name'] for row in listed('cluster describe --features')),
           sorted(re.findall(r'Feature: (\S+)', s.must('features describe'))))


def compare_slow_views(s):
    """With a long --timeout the console must wait like the tools. With a short one it must not show less without saying so."""
    printed = views.ToolOutput(s.tools, s.servers.bootstrap)
    screens = views.compare_brokers, views.compare_partitions, views.compare_groups
    s.fill('slow')
    s.must('groups --reset-offsets --execute --group slow --topic slow --to-offset 5')
    for screen in screens:  # The tools' output does not depend on the delay, so it is read beforehand.
        screen(views.Comparison(), s.servers.console, printed)

    def shown(view, *args):
        done = s.console('--format json --sample 0', *view_command(view), *args)
        if 'left some lags unknown' in done.stderr:
            done = s.console('--format json --sample 0 --standard-apis', *view_command(view), *args)
        s.same('%s with a slow broker' % view, (done.returncode, done.stderr), (0, ''))
        return [dict(row, state='up') if row.get('state') == 'slow' else row for row in json.loads(done.stdout)]
    complete = {view: s.console('--format json --sample 0', *view_command(view)).stdout for view in ('topics', 'log-dirs')}
    s.servers.proxies[1].delay_s = 2
    same = views.Comparison()
    for screen in screens:
        screen(same, shown, printed)
    s.same('the views with a slow broker', same.differences[:5], [])
    for view, expected in complete.items():
        done = s.console('--format json --sample 0 --timeout 3', *view_command(view))
        if done.returncode == 0 and done.stderr == '':
            s.same('%s with a short timeout' % view, *(len(re.findall(r'(?<!"full_in_ms": )(?<!"full_in_ms":)null', text))
                                                       for text in (done.stdout, expected)))
    s.compare(nothing, s.committed, ('group reset @ 3 slow', 'groups --reset-offsets --execute --group @ --topic slow --to-offset 3'))
    s.compare(nothing, lambda name: len(s.layout(name)), ('topic create @ 3', 'topics --create --topic @ --partitions 3'))
    s.servers.proxies[1].delay_s = 0


SUBJECTS = (
    compare_slow_views, compare_topics, compare_configs, compare_resets, compare_records, compare_quotas, compare_security,
    compare_partitions, compare_truncation, compare_group_configs_and_loggers, compare_features, compare_voters, compare_lists,
    compare_throttled_requests)


def start_cluster():
    servers = Cluster(
        3, *views.SETTINGS, 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:ANONYMOUS',
        'auto.create.topics.enable=false', 'transaction.state.log.num.partitions=2', software=SOFTWARE)
    servers.proxies = [DelayingProxy(broker.port) for broker in servers.brokers]
    for broker, proxy in zip(servers.brokers, servers.proxies):
        broker.settings.append('advertised.listeners=PLAINTEXT://%s,CONTROLLER://%s' % (proxy.address, broker.controller_address))
    servers.broker(1).more_dirs = [os.path.join(servers.broker(1).root, 'second')]
    servers.bootstrap = ','.join(proxy.address for proxy in servers.proxies)
    return servers.start()


@pytest.fixture(scope='module')
def sides():
    with Tools() as tools:
        yield Sides(start_cluster(), tools)


@pytest.mark.parametrize('compare', SUBJECTS)
def test_same_effect(sides, compare):
    sides.differences.clear()
    compare(sides)
    assert not sides.differences, '\n'.join(sides.differences)


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
