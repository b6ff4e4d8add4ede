"""Three nodes of the arm64 tarball replicate and fail over. On other hosts, arm64.sh builds the tarball and runs this test."""
import platform
import subprocess

import pytest

from tests.service.portable_fixture import unpack
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.software import Barnabas

pytestmark = [pytest.mark.long, pytest.mark.manual]
# The launcher executes another program, so the kernel must know the emulator. From Linux 6.7, a user namespace has its own table.
EMULATOR = [] if platform.machine() == 'aarch64' else ['unshare', '--map-root-user', '--mount', 'sh', '-ec', '''
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
    exec "$@"''', '-']


def test_three_nodes_replicate_and_fail_over(tmp_path):
    programs = unpack(tmp_path, architecture='aarch64') / 'bin'
    cluster = Cluster(3, *KAFKA_TIMEOUTS, software=Barnabas(programs / 'barnabasd'))
    for node in cluster.brokers:
        node.wrapper = EMULATOR
    cluster.start()
    subprocess.run([*EMULATOR, programs / 'barnabas', '-b', cluster.bootstrap, '--timeout', '60', 'topic', 'create', 'orders', '1', '3'], check=True)

    def find_leader(replicas):
        with next(node for node in cluster.brokers if node.is_running()).connect() as conn:
            leader, isr = conn.partitions('orders').get(('orders', 0), (-1, []))
        return leader > 0 and len(isr) == replicas and cluster.broker(leader)

    written = b''
    for codec in 'zstd', 'lz4':
        records = b''.join(b'%s %d\n' % (codec.encode(), number) for number in range(1000))
        leader = wait_for('three replicas are in sync', lambda: find_leader(3), 180)
        cluster.kcat('-P', '-t', 'orders', '-z', codec, '-Xenable.idempotence=true', data=records)
        leader.kill9()
        wait_for('a follower leads', lambda: find_leader(2), 180)
        cluster.kcat('-P', '-t', 'orders', '-Xenable.idempotence=true', data=b'after\n')
        written += records + b'after\n'
        assert cluster.kcat('-C', '-t', 'orders', '-e', '-Xcheck.crcs=true') == written
        leader.start()
