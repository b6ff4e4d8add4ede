"""Apache Kafka opens a log directory after a power cut, before barnabasd has replayed its journal.

Kafka must start as after any unclean shutdown, without the records that only the journal has. After Kafka has written
other records, barnabasd must serve exactly what Kafka served, and log that it did not replay the journal. A partition
that Kafka has neither changed nor closed gets its acknowledged records back (broker/log/load/journal_replay.c).
Kafka must remove the segment checkpoints, because it does not keep them up to date.
"""
import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.interop.mixed_cluster import kafka_in_place_of
from tests.support import disk_image_fixture, resources
from tests.support.admin_requests import create
from tests.support.cluster import Cluster, wait_for
from tests.support.damage_fixture import files_of
from tests.support.kafka_client import Conn
from tests.support.record_batch_builder import batch_of

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800), pytest.mark.root]

JOURNAL = '.barnabas-journal'
NOT_REPLAYED = 'did not replay the write-ahead journal'
RECENT_HIGH_WATERMARKS = 'replica.high.watermark.checkpoint.interval.ms=100'
SYNCED, JOURNALED = 5, 20
# The number of records that Kafka writes to each partition: none, and fewer, as many and more than the journal has.
KAFKA_WRITES = (0, 3, JOURNALED, 2 * JOURNALED)
LARGE = (b'x' * 600000 + b'\n') * 2  # Enough for a segment checkpoint.
PARTITIONS = range(len(KAFKA_WRITES))


def write(broker, writer, counts):
    """Writes one record per request, and returns the values by partition. All batches have the same size."""
    values = [['%-9s%d-%03d' % (writer, partition, number) for number in range(count)] for partition, count in enumerate(counts)]
    with Conn(broker.address) as conn:
        for partition in PARTITIONS:
            wait_for('the leader', lambda: conn.leaders('t').get(('t', partition)) == broker.node_id)
            for value in values[partition]:
                wait_for('an acknowledgement', lambda: conn.produce('t', {partition: batch_of([value.encode()])})[partition][0] == 0)
    return values


def read(broker):
    return [broker.kcat('-C', '-t', 't', '-p', str(partition), '-e', '-q', '-X', 'check.crcs=true').decode().splitlines() for partition in PARTITIONS]


def joined(first, second):
    return [values + more for values, more in zip(first, second)]


def segment_checkpoints(broker):
    return [path for path in files_of(broker, 'large-0', '*.recovery.deleted') if os.path.getsize(path) > 0]


def cut_power(image, broker):
    image.cut_power()
    broker.kill9()
    image.unmount()
    image.mount()
    assert JOURNAL in os.listdir(broker.data)


def run(image, broker, kafka_is_killed):
    broker.start()
    assert create(broker, 'large', partitions=1) == 0
    broker.kcat('-P', '-t', 'large', data=LARGE)
    wait_for('a segment checkpoint', lambda: segment_checkpoints(broker))
    assert create(broker, 't', partitions=len(PARTITIONS)) == 0
    synced = write(broker, 'synced', [SYNCED] * len(PARTITIONS))
    wait_for('the journal', lambda: JOURNAL in os.listdir(broker.data))
    subprocess.run(['sync', '--file-system', image.path], check=True)
    acknowledged = joined(synced, write(broker, 'journaled', [JOURNALED] * len(PARTITIONS)))
    saved = Path(broker.data, 'replication-offset-checkpoint')
    wait_for('high watermarks that rely on the journal',
             lambda: saved.exists() and all('\nt %d %d\n' % (number, SYNCED + JOURNALED) in saved.read_text() for number in PARTITIONS))
    subprocess.run(['sync', broker.data], check=True)
    cut_power(image, broker)
    assert segment_checkpoints(broker)

    kafka = kafka_in_place_of(broker)
    kafka.start()
    assert re.search(r'Recovering \d+ logs .* no clean shutdown file was found', kafka.log()), kafka.log()[-5000:]
    survived = read(broker)
    assert not segment_checkpoints(broker)
    assert all(SYNCED <= len(values) and values == wanted[:len(values)] for values, wanted in zip(survived, acknowledged)), survived
    assert survived != acknowledged, 'the segments had every record, so replaying the journal could do no harm'
    expected = joined(survived, write(broker, 'kafka', KAFKA_WRITES))
    assert read(broker) == expected
    if kafka_is_killed:
        kafka.kill9()
        expected[0] = acknowledged[0]
    else:
        assert kafka.stop() in (0, 143)

    broker.start()
    assert read(broker) == expected, (read(broker), expected, broker.log())
    assert NOT_REPLAYED in broker.log(), broker.log()
    assert broker.kcat('-C', '-t', 'large', '-e', '-q', '-X', 'check.crcs=true') == LARGE
    wait_for('a new segment checkpoint', lambda: segment_checkpoints(broker))
    [set_aside] = [name for name in os.listdir(broker.data) if name.endswith('.unreplayed')]
    # The new journal must work, and the old entries must not return with it.
    expected = joined(expected, write(broker, 'later', [JOURNALED] * len(PARTITIONS)))
    cut_power(image, broker)
    broker.start()
    assert read(broker) == expected, (read(broker), expected, broker.log())
    assert NOT_REPLAYED not in broker.log(), broker.log()
    write(broker, 'last', [SYNCED] * len(PARTITIONS))
    wait_for('the journal', lambda: JOURNAL in os.listdir(broker.data))
    assert broker.stop() == 0, broker.log()
    left = [name for _, _, names in os.walk(broker.data) for name in names if name.startswith(JOURNAL)]
    assert left == [set_aside], 'these files of the journal remain after a clean stop: %s' % left


@pytest.mark.parametrize('file_system, kafka_is_killed', [('ext4', False), ('xfs', True)])
def test_kafka_opens_the_directory_first(file_system, kafka_is_killed):
    if reason := disk_image_fixture.why_unavailable(file_system):
        pytest.skip(reason)
    with disk_image_fixture.DiskImage(file_system) as image, resources.scope():
        run(image, Cluster(1, RECENT_HIGH_WATERMARKS, data_dir=image.path + '/data').broker(1), kafka_is_killed)
