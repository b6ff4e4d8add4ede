"""A full event loop appears in `cluster check`, the overview and the metrics. The node reads simulated kernel statistics."""
import concurrent.futures
import threading
import time

import pytest

from tests.console.features.overview.test_node_conditions import await_cause, causes
from tests.support.cluster import Cluster, wait_for
from tests.support.metrics_fixture import Endpoint


def write_statistics(path, stop):
    """A thread that runs for 70 % of the time, and waits for a core for the rest (Linux 6.1, Documentation/scheduler/sched-stats.rst)."""
    start_ns = time.monotonic_ns()
    while not stop.wait(0.02):
        elapsed_ns = time.monotonic_ns() - start_ns
        with open(path, 'r+') as file:
            file.write('%d %d 1\n' % (elapsed_ns * 0.7, elapsed_ns * 0.3))


@pytest.mark.root
@pytest.mark.slow
def test_a_full_event_loop(tmp_path):
    endpoint, stop, statistics = Endpoint(), threading.Event(), tmp_path / 'schedstat'
    statistics.write_text('1000 0 1\n')
    cluster = Cluster(1, endpoint.setting)
    cluster.broker(1).wrapper = ['unshare', '--mount', 'sh', '-ec', 'mount --bind $0 /proc/$$/schedstat; exec "$@"', str(statistics)]
    terminal = cluster.start().terminal(columns=120, rows=40)
    terminal.await_data()
    assert endpoint.scrape()['barnabas_event_loop_full'] == 0

    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(write_statistics, statistics, stop)
        try:
            cause = await_cause(cluster, 'event_loop_full')
            assert (cause['severity'], cause['description']) == ('warning', 'node 1 has a full event loop')
            assert 'waiting for a core); work other than requests' in cause['symptoms'] and 'Relieving a full loop' in str(cause)
            terminal.expect(r'node 1 has a full event loop: \d+% busy')
            assert endpoint.scrape()['barnabas_event_loop_full'] == 1
        finally:
            stop.set()
    wait_for('the end of the condition', lambda: endpoint.scrape()['barnabas_event_loop_full'] == 0 and 'event_loop_full' not in causes(cluster))
