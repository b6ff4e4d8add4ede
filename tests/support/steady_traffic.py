"""A healthy application: one producer of 20 records a second, and one consumer that keeps up with it in a group."""

import contextlib
import subprocess
import threading

from tests.support.cluster import wait_for

RECORDS_PER_S = 20


@contextlib.contextmanager
def steady_traffic(cluster, topic, group, *consumer_options):
    """Creates the topic, and enters once the group has committed. Both clients are kcat."""
    cluster.command('topic', 'create', topic, '6', str(len(cluster.brokers)))
    stopped = threading.Event()
    kcat = ['kcat', '-qb', cluster.bootstrap]

    def produce():
        # kcat reads a pipe in blocks of 1 KiB, so a shorter line would wait for the next ones.
        while not stopped.wait(1 / RECORDS_PER_S):
            producer.stdin.write(b'x' * 1023 + b'\n')

    def has_committed():
        groups = cluster.console('groups', '--sample', '0') or []
        return any(o['committed'] for g in groups if g['group'] == group for o in g['offsets'] or [])

    with (
        subprocess.Popen(
            [*kcat, '-P', '-t', topic, '-Xsticky.partitioning.linger.ms=0'], stdin=subprocess.PIPE, bufsize=0
        ) as producer,
        subprocess.Popen(
            [*kcat, '-Xauto.offset.reset=earliest', *consumer_options, '-G', group, topic], stdout=subprocess.DEVNULL
        ) as consumer,
    ):
        writer = threading.Thread(target=produce)
        writer.start()
        try:
            wait_for('the first commit of ' + group, has_committed)
            yield
        finally:
            stopped.set()
            writer.join()
            producer.kill()
            consumer.kill()
