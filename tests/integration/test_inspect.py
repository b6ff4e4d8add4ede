"""barnabasd verify and barnabasd dump-log, on the files of a real node.

The expected lines of dump-log are those of kafka-dump-log 4.4.0. tests/interop/test_one_broker.py compares the two programs in full.
"""
import glob
import os
import random
import re
import shutil
import subprocess
import tempfile
import unittest
from struct import pack, unpack_from

import pytest

from tests.support import record_batch_builder
from tests.support.cluster import Broker, wait_for
from tests.support.kafka_client import Conn, text
from tests.support.programs import BARNABASD

INTACT, USAGE, INCOMPLETE_WRITE, REBUILDABLE, DAMAGED, FAILED = 0, 2, 4, 5, 6, 7
TOPIC = 't' * 249
PARTITION = TOPIC + '-0'
RECORDS_PER_BATCH, BATCHES = 2, 60
JOURNAL_RING_POSITION = 8192


def run(*args):
    done = subprocess.run([BARNABASD, *args], capture_output=True, timeout=120)
    return done.returncode, done.stdout.decode(), done.stderr.decode(errors='replace')


def content(path):
    with open(path, 'rb') as file:
        return file.read()


def overwrite(path, position, data):
    with open(path, 'r+b') as file:
        file.seek(position)
        file.write(data)


def flip(path, position, bit=0):
    overwrite(path, position, bytes([content(path)[position] ^ 1 << bit]))


def positions(path):
    """Returns the file position of each batch."""
    data, found = content(path), [0]
    while found[-1] < len(data):
        found.append(found[-1] + 12 + unpack_from('>i', data, found[-1] + 8)[0])
    return found[:-1]


def journal_has_commit(path):
    with open(path, 'rb') as file:
        file.seek(JOURNAL_RING_POSITION)
        return any(file.read(4096))


def abort_transaction(conn):
    """Writes one record and an abort marker, at offsets 0 and 1."""
    def init():
        conn.request(10, 1, text('x') + b'\1')
        _, error, *producer = conn.request(22, 0, text('x') + pack('>i', 60000)).take('ihqh')
        return producer if error == 0 else None

    producer = wait_for('a producer id', init)
    header = text('x') + pack('>qh', *producer)
    conn.request(24, 0, header + pack('>i', 1) + text(TOPIC) + pack('>ii', 1, 0))
    batch = record_batch_builder.batch_of([b'aborted'], producer)
    conn.request(0, 3, text('x') + pack('>hii', -1, 30000, 1) + text(TOPIC) + pack('>iii', 1, 0, len(batch)) + batch)
    conn.request(26, 0, header + b'\0')
    wait_for('the marker', lambda: conn.fetch(TOPIC, 0, 1, 1))


class Inspect(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """Keeps the files of a running node, as a crash would leave them, and those after a clean shutdown."""
        broker = Broker('transaction.state.log.num.partitions=1', 'offsets.topic.num.partitions=1',
                        'replica.high.watermark.checkpoint.interval.ms=3600000')
        subprocess.run(broker.arguments() + ['format', '--add-scram', 'SCRAM-SHA-256=[name=alice,password=secret]'], check=True, capture_output=True)
        broker.start()
        batch = record_batch_builder.batch_of([b'v' * 25000] * RECORDS_PER_BATCH)
        with Conn(broker.address) as conn:
            assert conn.create_topic(TOPIC, 1, 1, [('segment.bytes', str(1 << 20))]) == 0
            abort_transaction(conn)
            for _ in range(BATCHES):
                assert conn.produce(TOPIC, {0: batch})[0][0] == 0
            conn.set_broker_config('1', 'listener.name.other.ssl.key.password', 'key-secret')
            conn.set_broker_config('1', 'log.cleaner.backoff.ms', '12345')
            conn.request(10, 0, text('g'))
            commit = text('g') + pack('>i', -1) + text('') + pack('>qi', -1, 1) + text(TOPIC) + pack('>iiq', 1, 0, 7) + text('')
            wait_for('a commit', lambda: conn.request(8, 2, commit).data.endswith(b'\0\0'))
            cls.while_running = run('verify', broker.data)
            journal = os.path.join(broker.data, '.barnabas-journal')
            wait_for('the journal', lambda: os.path.exists(journal))
            # The broker uses the file only after it has synced the directory.
            wait_for('a commit in the journal', lambda: conn.request(8, 2, commit) and journal_has_commit(journal))
            # A checkpoint releases the journal's entries soon after a roll, so the kill must follow these commits at once.
            for _ in range(20):
                conn.request(8, 2, commit)
        broker.kill9()
        cls.crashed = shutil.copytree(broker.data, os.path.join(broker.root, 'crashed'))
        assert broker.start().stop() == 0, broker.log()
        cls.stopped = broker.data

    def copy(self, source):
        self.dir = shutil.copytree(source, os.path.join(self.enterContext(tempfile.TemporaryDirectory()), 'data'))

    def setUp(self):
        self.copy(self.stopped)

    def files(self, pattern, partition=PARTITION):
        return sorted(glob.glob(os.path.join(self.dir, partition, pattern)))

    def verify(self, status, *patterns):
        """Also checks that no file changes."""
        def state():
            return {path: (os.stat(path).st_mtime_ns, os.stat(path).st_size) for root, _, names in os.walk(self.dir)
                    for path in [root] + [os.path.join(root, name) for name in names]}

        before = state()
        code, out, err = run('verify', self.dir)
        self.assertEqual(code, status, out + err)
        self.assertEqual(state(), before)
        for pattern in patterns:
            self.assertRegex(out, pattern)
        return out

    def dump(self, status, *args):
        code, out, err = run('dump-log', *args)
        self.assertEqual(code, status, err)
        return out

    def test_intact_directories(self):
        self.verify(INTACT, r'checked 3\d{6} bytes of records; no problems')
        self.assertRegex(run('verify', self.dir)[2], 'checked 0 of 2 MiB')
        self.copy(self.crashed)
        os.remove(os.path.join(self.dir, '.barnabas-journal'))
        self.verify(INTACT)

    def test_directories_that_cannot_be_checked(self):
        self.assertEqual(self.while_running[0], FAILED)
        self.assertIn('another process uses this log directory', self.while_running[1])
        for wrong in (os.path.join(self.dir, PARTITION), os.path.join(self.dir, 'absent')):
            code, out, _ = run('verify', wrong, self.dir)
            self.assertEqual(code, FAILED)
            self.assertRegex(out, 'not a log directory(.|\n)*no problems')

    def test_each_damaged_batch_is_named(self):
        first = self.files('*.log')[0]
        starts = positions(first)
        # The records, the base offset, the length and the leader epoch of four batches.
        for index, within in ((3, 100), (6, 7), (9, 10), (12, 15)):
            flip(first, starts[index] + within)
        out = self.verify(DAMAGED, 'damaged: 4\n', 'remedy: .*skip-damage')
        self.assertEqual(re.findall(r'damaged: (.*): offsets (\d+) to (\d+) \(\d+ bytes at position (\d+)', out),
                         [(first, str(2 * index - 2), str(2 * index - 1), str(starts[index])) for index in (3, 6, 9, 12)])

    def test_missing_records(self):
        for source in (self.stopped, self.crashed):
            self.copy(source)
            segments = self.files('*.log')
            os.remove(segments[1])
            if source == self.crashed:
                os.remove(os.path.join(self.dir, '.barnabas-journal'))  # Its replay could restore the last batch.
                for name in glob.glob(os.path.join(self.dir, 'replication-offset-checkpoint*')):
                    os.remove(name)
                with open(os.path.join(self.dir, 'replication-offset-checkpoint'), 'w') as file:
                    file.write('0\n1\n%s 0 122\n' % TOPIC)
            self.verify(DAMAGED, 'offsets 42 to 81 are missing')
            os.truncate(segments[2], positions(segments[2])[-1])
            self.verify(DAMAGED, 'offsets 120 to 121 are missing')
        self.copy(self.stopped)
        shutil.rmtree(os.path.join(self.dir, PARTITION))
        self.verify(DAMAGED, PARTITION + ': the partition had records')

    def test_a_log_that_kafka_has_tiered_is_not_damaged(self):
        """The local retention of Kafka 4.4.0 leaves the leader epochs, and no other trace (tests/interop/test_tiered_migration.py)."""
        for name in self.files('0' * 20 + '.*'):
            os.remove(name)
        os.remove(os.path.join(self.dir, '.barnabas-segments'))
        self.verify(DAMAGED, 'offsets 0 to 41 are missing')
        os.remove(*self.files('leader-epoch-checkpoint.tmp'))
        self.verify(0, 'unknown: .*offsets 0 to 41 are absent', 'if the topic is tiered')

    def test_an_incomplete_write_differs_from_damage(self):
        last = self.files('*.log')[-1]
        os.truncate(last, os.path.getsize(last) - 1000)
        self.verify(DAMAGED, 'offsets? 120')
        self.copy(self.crashed)
        with open(self.files('*.log')[-1], 'ab') as file:
            file.write(bytes(100))  # Only bytes after the last commit can be an incomplete write.
        self.verify(INCOMPLETE_WRITE, 'offsets? 122')
        self.copy(self.crashed)
        last = self.files('*.log')[-1]
        flip(last, os.path.getsize(last) - 1000)
        self.verify(DAMAGED, 'offsets 120 to 121')

    def copy_with_high_watermark_in_journal(self):
        self.copy(self.crashed)
        for name in glob.glob(os.path.join(self.dir, 'replication-offset-checkpoint*')):
            os.remove(name)
        with open(os.path.join(self.dir, 'replication-offset-checkpoint'), 'w') as file:
            file.write('0\n1\n__consumer_offsets 0 100000\n')

    def test_a_high_watermark_proves_the_records_before_the_journal(self):
        self.copy_with_high_watermark_in_journal()
        os.remove(*glob.glob(os.path.join(self.dir, '.barnabas-commit*')))
        os.truncate(*self.files('*.log', '__consumer_offsets-0'), 0)
        self.verify(DAMAGED, r'__consumer_offsets-0.*offsets? 0 ')

    def test_a_high_watermark_may_rely_on_the_journal(self):
        self.copy_with_high_watermark_in_journal()
        self.verify(INCOMPLETE_WRITE)
        os.remove(os.path.join(self.dir, '.barnabas-journal'))
        self.verify(DAMAGED)

    def test_a_journal_is_checked(self):
        self.copy(self.crashed)
        self.verify(INCOMPLETE_WRITE, r'\.barnabas-journal: the segments may lack \d+ append')
        for header in 0, 4096:
            flip(os.path.join(self.dir, '.barnabas-journal'), header + 20)
        self.verify(DAMAGED, r'\.barnabas-journal: some commits do not match')

    @pytest.mark.slow
    def test_a_flip_in_any_other_file_is_found(self):
        names = [os.path.relpath(path, self.dir) for pattern in ('*.index', '*.timeindex', '*.txnindex', '*.snapshot', 'leader-epoch-checkpoint',
                                                                 'partition.metadata') for path in self.files(pattern)[:1]]
        self.assertEqual(len(names), 6)
        names += ['recovery-point-offset-checkpoint', 'meta.properties', '.barnabas-segments']
        for name in names:
            path = os.path.join(self.dir, name)
            position = os.path.getsize(path) - 2
            flip(path, position)
            self.verify(REBUILDABLE, 'rebuildable: %s: ' % re.escape(path), 'rebuildable: 1\n')
            flip(path, position)
        with open(os.path.join(self.dir, PARTITION, '.barnabas-compaction'), 'wb') as file:
            file.write(b'invalid')
        self.verify(REBUILDABLE, 'barnabas-compaction: ')
        os.remove(file.name)
        for path in self.files('*.log', '__cluster_metadata-0')[:1] + self.files('*.checkpoint', '*')[:1] + self.files('*.checkpoint', ''):
            flip(path, 70)
            self.verify(DAMAGED, 'damaged: %s: ' % re.escape(path))
            flip(path, 70)

    def test_dump_of_each_kind_of_file(self):
        first = self.files('*.log')[0]
        out = self.dump(INTACT, '--print-data-log', '--max-bytes', '1000', first)
        self.assertRegex(out, r'^Dumping .*\nLog starting offset: 0\n'
                         r'baseOffset: 0 lastOffset: 0 count: 1 baseSequence: 0 lastSequence: 0 producerId: \d+ producerEpoch: \d+ '
                         r'partitionLeaderEpoch: 0 isTransactional: true isControl: false deleteHorizonMs: OptionalLong.empty position: 0 '
                         r'CreateTime: \d+ size: 75 magic: 2 compresscodec: none crc: \d+ isvalid: true\n'
                         r'\| offset: 0 CreateTime: \d+ keySize: -1 valueSize: 7 sequence: 0 headerKeys: \[\] payload: aborted\n'
                         r'baseOffset: 1 .*\n\| offset: 1 .* endTxnMarker: ABORT coordinatorEpoch: 0\n$')
        self.assertRegex(self.dump(INTACT, '--files', ','.join(self.files('*00.*index'))),
                         r'\noffset: \d+ position: \d+\n(.|\n)*\ntimestamp: \d+ offset: \d+\n(.|\n)*'
                         r'version: 0 producerId: \d+ firstOffset: 0 lastOffset: 1 lastStableOffset: 2\n')
        self.assertIn('currentTxnFirstOffset: OptionalLong.empty', self.dump(INTACT, *self.files('*.snapshot')))
        self.assertEqual(self.dump(INTACT, '--verify-index-only', *self.files('*.index')).count('position'), 0)
        self.assertEqual(self.dump(INTACT, '--index-sanity-check', *self.files('*.timeindex')).count('passed sanity check'), 3)
        self.assertIn('| key: {"type":"1","data":{"group":"g","topic":"%s","partition":0}} payload: {"version":"4","data":{"offset":7,' % TOPIC,
                      self.dump(INTACT, '--offsets-decoder', '--skip-record-metadata', *self.files('*.log', '__consumer_offsets-0')))
        self.assertRegex(self.dump(INTACT, '--transaction-log-decoder', *self.files('*.log', '__transaction_state-0')),
                         'key: {"type":"0","data":{"transactionalId":"x"}} .*"transactionStatus":"PrepareAbort","transactionPartitions"')

    def test_dump_remote_log_metadata(self):
        # RemoteLogMetadataSerde of Apache Kafka 4.4.0 wrote this update.
        update = bytes.fromhex('01010002748123456789abcdeffedcba98765432110000000300000000000000000100000000000000020000000002'
                               '0000000000000bb80307080100')
        path = os.path.join(self.dir, '0' * 20 + '.log')
        with open(path, 'wb') as file:
            file.write(record_batch_builder.batch_of([update, b'garbage']))
        self.assertRegex(self.dump(INTACT, '--remote-log-metadata-decoder', path),
                         '"type":"REMOTE_LOG_SEGMENT_METADATA_UPDATE_RECORD".*"name":"t".*"remoteLogSegmentState":1.*\n.*Error at 1, skipping')

    def test_dump_hides_secrets(self):
        out = self.dump(INTACT, '--cluster-metadata-decoder', *self.files('*.log', '__cluster_metadata-0'))
        self.assertIn('"name":"alice","mechanism":1,"salt":"(redacted)","storedKey":"(redacted)","serverKey":"(redacted)"', out)
        self.assertIn('ssl.key.password","value":"(redacted)"', out)
        self.assertIn('"name":"log.cleaner.backoff.ms","value":"12345"', out)
        self.assertNotIn('secret', out)

    def test_dump_continues_after_damage(self):
        first = self.files('*.log')[0]
        starts = positions(first)
        flip(first, starts[3] + 100)
        overwrite(first, starts[6], bytes(200))
        os.truncate(first, starts[-1] + 100)
        out = self.dump(DAMAGED, first)
        self.assertEqual((out.count('isvalid: false'), out.count('isvalid: true')), (1, len(starts) - 3))
        self.assertIn('Found %d invalid bytes at position %d' % (starts[7] - starts[6], starts[6]), out)
        self.assertIn('Found 100 invalid bytes at the end of ' + os.path.basename(first), out)
        index = self.files('*.index')[1]
        flip(index, 7)
        self.dump(REBUILDABLE, index)

    @pytest.mark.slow
    def test_random_damage_ends_with_a_status(self):
        rng = random.Random(1)
        targets = [('--cluster-metadata-decoder', self.files('*.log', '__cluster_metadata-0')[0]),
                   ('--offsets-decoder', self.files('*.log', '__consumer_offsets-0')[0]),
                   ('--transaction-log-decoder', self.files('*.log', '__transaction_state-0')[0])]
        targets += [('--deep-iteration', path) for path in self.files('*00.*') + self.files('*.snapshot') if re.search('(log|index|snapshot)$', path)]
        for _ in range(5):
            for option, path in targets:
                for _ in range(4):
                    overwrite(path, rng.randrange(min(os.path.getsize(path), 2000)), rng.randbytes(1))
                self.assertIn(run('dump-log', option, path)[0], (INTACT, REBUILDABLE, DAMAGED))
            self.verify(DAMAGED)

    def test_mistakes_in_the_arguments(self):
        for args in (['verify'], ['dump-log'], ['--deep-iteration'], ['verify', '--deep-iteration', self.dir], ['verify', '--set', 'a=b', self.dir],
                     ['format', 'verify', self.dir], ['dump-log', '--max-bytes', '1x', 'a.log'],
                     ['dump-log', '--offsets-decoder', '--cluster-metadata-decoder', 'a.log']):
            self.assertEqual(run(*args)[0], USAGE, args)
        out = self.dump(FAILED, 'absent.log', os.path.join(self.dir, 'meta.properties'), self.files('*.log')[0])
        self.assertIn('isvalid: true', out)
