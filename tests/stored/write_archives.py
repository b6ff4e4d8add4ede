"""Writes the archives of a release, with the programs in $BARNABAS_BUILD.

    BARNABAS_BUILD=build/release python3 -m tests.stored.write_archives

It never replaces an archive.
"""

import json
import re
import shlex
import signal
import struct
import subprocess
import sys
import tarfile
import tempfile
import threading
from pathlib import Path

from tests.stored.stored_node import ARCHIVES, PASSWORD, StoredNode, numbered
from tests.stored.test_directories import CHECKS
from tests.support import resources
from tests.support.backup_fixture import Transaction
from tests.support.cluster import wait_for
from tests.support.programs import BARNABAS, BARNABASD
from tests.support.record_batch_builder import batch_of
from tests.support.retrying_client import Client
from tests.support.tmux_driver import Terminal

QUICK_TASKS = (
    'remote.log.manager.task.interval.ms=200',
    'remote.backup.interval.ms=500',
    'log.retention.check.interval.ms=500',
    'log.initial.task.delay.ms=0',
    'log.cleaner.backoff.ms=200',
    'log.journal.bytes=4194304',
)


class Writer(StoredNode):
    def start(self, wait=True):
        self.client = Client({1: self.address}, threading.Event(), threading.Event())
        resources.on_close(self.client.close)
        return super().start(wait)

    def produce(self, topic, values, **options):
        """Writes one batch for each value."""
        for value in values:
            self.client.produce(topic, {0: batch_of([value.encode()], **options)}, lambda *_: None)

    def write(self, topic, partition, label, transaction):
        """Writes the batch of a Transaction."""
        batch = batch_of([value.encode() for value in numbered(label, 2)], transaction.producer)
        self.client.produce(topic, {partition: batch}, lambda *_: None, transaction.name)

    def commit(self, group, topic, offset):
        with self.connect() as conn:
            wait_for(
                'the commit',
                lambda: (
                    conn.find_coordinator(group)[0] == 0 and conn.commit_offsets(group, topic, {0: offset}) == {0: 0}
                ),
            )


def store_topics(node):
    node.run('topic create plain 1 1 max.message.bytes=123456')
    node.produce('plain', numbered('plain', 12))
    with node.connect() as conn:
        assert conn.delete_records('plain', 0, 2) == 0
        assert conn.set_broker_config('1', 'log.cleaner.io.max.bytes.per.second', '7654321') == 0
    node.commit('billing', 'plain', 7)

    node.run('topic create compact 1 1 cleanup.policy=compact min.cleanable.dirty.ratio=0 segment.ms=1')
    for number in range(12):
        node.produce('compact', [f'compact-{number}'], keys=[b'key-%d' % (number % 3)])
    node.kcat('-P', '-t', 'compact', '-Z', '-K:', data=b'key-0:\n')
    node.produce('compact', ['compact-13'], keys=[b'last'])
    wait_for('the compaction', lambda: len(node.values('compact')) == 3)

    node.run('topic create txn 1 1')
    for name, commits in ('aborted', False), ('committed', True):
        Transaction(node, name, [('txn', 0)]).end(commits)

    node.run('topic create held 1 1')
    node.produce('held', numbered('held', 3))
    node.run('topic delete held --confirm held')


def store_shared_entries(node):
    node.run('note add topic=plain remembered')
    node.run('group mute billing')
    node.run('topic create altered 1 1 max.message.bytes=11111')
    node.run('topic alter altered max.message.bytes=22222')


def store_past(node, folder):
    """A broker samples a group every 30 seconds, and saves its past every minute."""
    node.commit('recovered', 'plain', 2)
    file = folder / 'data/.barnabas-activity-0'
    wait_for('the save of the past', lambda: file.exists() and b'recovered' in file.read_bytes(), 180)
    node.commit('recovered', 'plain', 12)


def store_security(node):
    node.run('user create reader scram-sha-256', data=PASSWORD + '\n')
    node.run('acl create reader read topic:plain')
    node.run('policy alter team- partitions=1..4')
    node.run('user block blocked --confirm blocked')


def store_objects(node, folder):
    node.run('topic create tiered 1 1 remote.storage.enable=true local.retention.ms=1 segment.ms=1')
    node.produce('tiered', numbered('tiered', 12))
    wait_for('the removal of a local segment', lambda: not (folder / f'data/tiered-0/{0:020}.log').exists())
    node.run('topic create backed 1 1 remote.backup.target.ms=1000')
    node.produce('backed', numbered('backed', 12))
    node.commit('archive', 'backed', 5)
    preview = 'backup restore backed --as copy --dry-run'
    wait_for(
        'the backup of the records', lambda: [row['end_offset'] for row in node.rows('backup list backed')] == [12]
    )
    wait_for('the backup of the offsets', lambda: 'resume at their offsets' in ' '.join(node.run(preview).split()))


def drop_unsynced_batches(segment):
    """Keeps the first batch, as a power cut could. The journal has the others."""
    data = segment.read_bytes()
    (size,) = struct.unpack_from('>i', data, 8)
    segment.write_bytes(data[: 12 + size])


def write_directory(folder, crashes):
    (folder / 'store').mkdir()
    node = Writer(folder, *QUICK_TASKS, prefix='old/').start()
    store_topics(node)
    store_shared_entries(node)
    store_security(node)
    store_objects(node, folder)
    store_past(node, folder)
    node.run('topic create recent 1 1')
    node.produce('recent', numbered('recent', 3))
    if crashes:
        node.kill9()
        drop_unsynced_batches(folder / f'data/recent-0/{0:020}.log')
    else:
        assert node.stop() == 0
    (folder / 'contents.json').write_text(json.dumps([*CHECKS]))


def interrupt_copy(node, target):
    command = node.console_command(f'topic copy source {target} --rate 2')
    with subprocess.Popen(command, env=node.console_environment(), stdin=subprocess.DEVNULL) as copy:
        wait_for('the first copied records', lambda: node.values(target))
        copy.send_signal(signal.SIGINT)
    assert len(node.values(target)) < 40


def write_console_files(folder, release):
    node = Writer(folder).start()
    node.run(f'topic create t-{release} 1 1 max.message.bytes=11111')
    for topic in 'source', 'copy-' + release:
        node.run(f'topic create {topic} 1 1')
    node.produce('source', map(str, range(1, 41)))

    node.home = folder / release
    node.home.mkdir()
    node.run(f'topic alter t-{release} max.message.bytes=22222')
    interrupt_copy(node, 'copy-' + release)
    terminal = Terminal(f'env XDG_STATE_HOME={node.home}/state ' + shlex.join([BARNABAS, '-b', node.address]))
    terminal.await_data()
    wait_for(
        'the recording',
        lambda: any(path.stat().st_size > 100 for path in node.home.glob('state/barnabas/history/*/*.tape')),
    )
    terminal.quit()
    node.run('cluster init 127.0.0.1 --out prod', is_online=False)
    (node.home / 'config/barnabas/console.ini').unlink()  # It names the temporary folder.
    assert node.stop() == 0


def write_archive(name, fill):
    print('Writing', name, flush=True)
    with tempfile.TemporaryDirectory() as temporary, resources.scope():
        folder = Path(temporary)
        fill(folder)
        with tarfile.open(ARCHIVES / name, 'x:xz') as tar:
            for path in sorted(folder.iterdir()):
                tar.add(path, path.name)


def main():
    release = re.search(r'\d+\.\d+\.\d+', subprocess.check_output([BARNABASD, '--version'], text=True))[0]
    archives = {
        f'broker-{release}-clean.tar.xz': lambda folder: write_directory(folder, crashes=False),
        f'broker-{release}-crash.tar.xz': lambda folder: write_directory(folder, crashes=True),
        f'console-{release}.tar.xz': lambda folder: write_console_files(folder, release),
    }
    missing = [name for name in archives if not (ARCHIVES / name).exists()]
    if not missing:
        sys.exit(f'{ARCHIVES} already has the archives of {release}. Raise the version in CMakeLists.txt first.')
    for name in missing:
        write_archive(name, archives[name])


if __name__ == '__main__':
    main()
