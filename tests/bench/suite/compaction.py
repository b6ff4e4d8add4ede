"""Measures the CPU time of compacting one partition for the first time, beside Apache Kafka or the baseline."""
import glob
import os
import struct
import time

from tests.bench.broker_helpers import wait_for
from tests.bench.suite.report import alternate, ratio_row
from tests.bench.suite.systems import NEVER, Barnabas, Kafka, run_client
from tests.support.cluster import read
from tests.support.kafka_client import Conn, text
from tests.support.record_batch_builder import batch

RECORDS, KEYS, RECORD_BYTES = 4_000_000, 500_000, 100
SETTINGS = ('log.cleaner.backoff.ms=100',)


def set_topic_config(conn, topic, key, value):
    body = struct.pack('>ib', 1, 2) + text(topic) + struct.pack('>i', 1) + text(key) + b'\0' + text(value) + b'\0'
    assert conn.request(44, 0, body).take('iih')[2] == 0


def compaction_cpu_s(system, produce):
    """Calls produce(topic), and returns the CPU time from enabling compaction until the old segments are deleted."""
    def append():
        error, offset = conn.produce(topic, {0: batch(1, 10)})[0]
        assert error == 0
        return offset

    def is_compacted():
        entries = [line.split() for path in glob.glob(directory + '/../cleaner-offset-checkpoint') for line in read(path).splitlines()]
        return any(entry[0] == topic and int(entry[2]) >= end for entry in entries) and not glob.glob(directory + '/*.log.deleted')

    with system.topic(1, NEVER) as topic, Conn(system.address) as conn:
        directory, = system.directories(topic)
        produce(topic)
        set_topic_config(conn, topic, 'segment.ms', '1')
        end = append()
        wait_for('a new segment', lambda: os.path.exists('%s/%020d.log' % (directory, append())))
        os.sync()
        before = system.cpu_s()
        set_topic_config(conn, topic, 'cleanup.policy', 'compact')
        wait_for('compaction', is_compacted)
        time.sleep(0.2)  # Freeing the pages of a deleted segment can end after its name is gone.
        return system.cpu_s() - before


def compaction(options):
    def measure(system):
        return compaction_cpu_s(system, lambda topic: run_client(
            system.address, 'keys=%d' % (KEYS * options.scale), topic, 1, int(RECORDS * options.scale), RECORD_BYTES))

    if options.no_kafka and not options.baseline:
        return
    with Barnabas(options.barnabasd, 1, *SETTINGS) as current, \
            Barnabas(options.baseline, 1, *SETTINGS) if options.no_kafka else Kafka(1, *SETTINGS) as other:
        measure(other)  # This warms up the JVM.
        name, limit = ('the baseline', 1) if options.no_kafka else ('Kafka', 0.2)
        yield ratio_row('Compacting 4 million records of 100 B with 500,000 keys, against ' + name, 'CPU s', limit,
                        *alternate(measure, [current, other], options.pairs))
