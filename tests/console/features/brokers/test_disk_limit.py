"""A disk at its limit appears in `cluster check`, the log-dirs view and the metrics. The node reads simulated kernel statistics."""
import concurrent.futures
import os
import threading
import time

import pytest

from tests.console.features.overview.test_node_conditions import await_cause, causes
from tests.support.cluster import Cluster, wait_for
from tests.support.metrics_fixture import Endpoint


def write_statistics(disk, cpu, stop):
    """A device with 1,000 reads and 2,000 writes a second, of 16 KiB and 40 ms each (Linux 6.1, Documentation/block/stat.rst)."""
    start = time.monotonic()
    while not stop.wait(0.02):
        ms = int(1000 * (time.monotonic() - start))
        with open(cpu, 'r+') as file:
            file.write('cpu  %d 0 0 0 %d 0 0 0 0 0\n' % (ms // 10, ms // 10))
        (disk / 'new').write_text(' '.join('%8d' % (n * ms) for n in (1, 0, 32, 40, 2, 0, 64, 80, 0, 1, 120)) + '\n')
        (disk / 'new').rename(disk / 'stat')


@pytest.mark.root
@pytest.mark.slow
def test_a_disk_at_its_limit(tmp_path):
    endpoint, stop = Endpoint(), threading.Event()
    cluster = Cluster(1, endpoint.setting)
    device = os.stat(cluster.broker(1).root).st_dev
    disk, cpu = tmp_path / ('%d:%d' % (os.major(device), os.minor(device))), tmp_path / 'cpu'
    disk.mkdir()
    cpu.touch()
    cluster.broker(1).wrapper = ['unshare', '--mount', 'sh', '-ec',
                                 'mount --bind $0 /sys/dev/block; mount --bind $0/cpu /proc/stat; exec "$@"', str(tmp_path)]

    def metric():
        return [value for series, value in endpoint.scrape().items() if series.startswith('barnabas_log_dir_at_limit{path=')]

    terminal = cluster.start().terminal(columns=120, rows=40)
    terminal.await_data()
    terminal.keys(':log-dirs', 'Enter')
    terminal.expect('load unknown')
    assert metric() == [] and cluster.console('log-dirs')[0]['load'] is None

    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(write_statistics, disk, cpu, stop)
        try:
            cause = await_cause(cluster, 'disk_at_limit')
            assert (cause['severity'], cause['description']) == ('warning', 'node 1 has a disk at its limit')
            assert 'a wait of 40.0 ms' in cause['symptoms'] and 'Sizing a disk' in str(cause)
            terminal.expect(r'(?s)%.* at its limit.*load [\d,]+ requests/s, [\d.]+ MiB/s, wait 40.0 ms: at its limit')
            load = cluster.console('log-dirs')[0]['load']
            assert (load['verdict'], load['wait_us'], metric()) == ('at_limit', 40000, [1])
            assert load['bytes_per_second'] / load['requests_per_second'] == pytest.approx(16384, rel=0.01)
        finally:
            stop.set()
    wait_for('the end of the condition', lambda: metric() == [0] and 'disk_at_limit' not in causes(cluster))
