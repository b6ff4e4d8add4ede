"""The rows of the benchmark. Each takes a Run and a cluster, and adds its results to the dictionary `values`.

- create: Topics of 100 partitions are created, ten per request, until every node reports them.
- scrape: One node serves `/metrics`.
- console: The console shows the overview of the idle cluster for 60 refreshes, which include its periodic requests
  and recordings.
- failover: A node other than the active controller is killed, until both survivors report a live leader for every
  partition.
- restart: That node starts again, until all ISRs are full.
- shutdown: A node that leads a third of the partitions gets SIGTERM, until its leaderships have moved and it has
  exited.
- first-write: Every partition gets one record. Kafka creates its files in `create` instead, so compare the sum of
  both rows.
- recovery: All logs are written, and then only 1 % for six seconds. A node is killed, and timed from its start until
  it is in the ISRs of that 1 %.
- recovery-alone: The same on a single node, until that 1 % has acknowledged a record.
- controller: The active controller of 30 nodes and 10,000 partitions is killed, until all nodes follow the new one.
- old-data: librdkafka consumes cached records from one node, at once and again after more than two seconds.

The rows up to first-write share three nodes with their data in /dev/shm, where 100,000 written partitions take 6 GB.
CPU time is that of all nodes until they are quiet again, and RSS is that of the largest node. Another producer sends
100 records/s with acks=all to three partitions.
"""
import contextlib
import fcntl
import glob
import os
import pty
import re
import select
import statistics
import struct
import subprocess
import termios
import time

from tests.bench.scale import probes
from tests.bench.scale.large_cluster import IN_SYNC, led_by_other_than
from tests.bench.suite import systems
from tests.bench.suite.workloads import WORKLOADS

ACTIVE_PERCENT = 1
# The refreshes span several recordings. One of them is a full one, of which a running console writes one in ten minutes.
CONSOLE_INTERVAL_S, CONSOLE_WARM_UP_REFRESHES, CONSOLE_REFRESHES = 2, 2, 60
OLD_DATA_TOPICS, OLD_DATA_RECORDS, OLD_DATA_RECORD_BYTES, FRESH_S = 10, 100_000, 1000, 2


@contextlib.contextmanager
def event(run, cluster, values):
    """Measures the enclosed event, and with the prefix total_ also the work that follows it."""
    with run.profile(node.process for node in cluster.live), probes.other_producer(cluster, values), probes.cost(cluster, values, 'total_'):
        with probes.cost(cluster, values):
            yield
        cluster.wait_until_quiet()
    values['rss_mb'] = cluster.largest_rss_mb()


def create(run, cluster, values):
    with probes.longest_turn(cluster, values), event(run, cluster, values):
        cluster.create_topics(run.size)


def scrape(run, cluster, values):
    with run.profile([cluster.live[0].process]), probes.cost(cluster, values):
        values['size_mb'] = len(cluster.scrape(cluster.live[0])) / 1e6


def console(run, cluster, values):
    def discard_output(refreshes):
        end = time.monotonic() + refreshes * CONSOLE_INTERVAL_S
        while (left_s := end - time.monotonic()) > 0:
            if select.select([terminal], [], [], left_s)[0]:
                os.read(terminal, 1 << 16)
        assert process.poll() is None, 'the console exited with status %d' % process.returncode

    def has_snapshot():
        discard_output(0.1)
        return any(os.path.getsize(path) > 100 for path in glob.glob(cluster.fixture.root + '/**/*.tape', recursive=True))

    with contextlib.ExitStack() as stack:
        terminal, side = pty.openpty()
        stack.callback(os.close, terminal), stack.callback(os.close, side)
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack('HHHH', 38, 132, 0, 0))
        process = stack.enter_context(subprocess.Popen(
            ['setsid', '--ctty', run.console, '-b', cluster.fixture.bootstrap, '--interval', str(CONSOLE_INTERVAL_S)], stdin=side, stdout=side,
            stderr=side, env=dict(os.environ, TERM='xterm-256color', LC_ALL='C.UTF-8', XDG_STATE_HOME=cluster.fixture.root)))
        stack.callback(process.kill)
        cluster.wait_for("the console's first snapshot", has_snapshot)
        discard_output(CONSOLE_WARM_UP_REFRESHES + 0.5)  # The measurement begins and ends between two refreshes.
        with run.profile([process]):
            before = systems.process_cpu_s(process.pid)
            discard_output(CONSOLE_REFRESHES)
            values['refresh_ms'] = (systems.process_cpu_s(process.pid) - before) / CONSOLE_REFRESHES * 1000


def crash(cluster, node):
    cluster.kill(node)
    cluster.wait_for_state('new leaders', led_by_other_than(node), cluster.live)


def failover(run, cluster, values):
    node = cluster.standby_controller()
    with probes.longest_turn(cluster, values), event(run, cluster, values):
        crash(cluster, node)


def restart(run, cluster, values):
    if len(cluster.live) == len(cluster.nodes):
        crash(cluster, cluster.standby_controller())
        cluster.wait_until_quiet()
    with probes.longest_turn(cluster, values):
        node, = cluster.start_stopped_nodes()
        with event(run, cluster, values):
            cluster.wait_for_state('full ISRs', IN_SYNC, cluster.live[:1])
            node.wait_ready(cluster.timeout_s)


def shutdown(run, cluster, values):
    cluster.restore()
    node = cluster.standby_controller()
    with probes.longest_turn(cluster, values), event(run, cluster, values):
        cluster.live.remove(node)
        node.process.terminate()
        with probes.cost(cluster, values, 'moved_'):
            cluster.wait_for_state('new leaders', led_by_other_than(node), cluster.live)
        cluster.wait_for('the exit', lambda: os.waitid(os.P_PID, node.process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT))
    status = node.process.wait()
    if not cluster.is_kafka:
        values['incomplete'] = int(status != 0 or 'leaderships have moved' not in node.log())


def first_write(run, cluster, values):
    cluster.restore()
    cluster.find_leaders(cluster.partitions())
    with event(run, cluster, values):
        cluster.write(cluster.partitions())


def recovery(run, cluster, values):
    """The last node crashes. It serves a log once it is in the ISR again or, if it is alone, has acknowledged a record."""
    node, active = cluster.nodes[-1], cluster.partitions(ACTIVE_PERCENT)
    cluster.write(cluster.partitions())
    cluster.wait_until_quiet()
    os.sync()
    end = time.monotonic() + run.options.idle_seconds
    while time.monotonic() < end:
        time.sleep(0.5)
        cluster.write(active)
    crash(cluster, node)
    if cluster.live:
        cluster.write(active)
        cluster.wait_until_quiet()
    cluster.start_stopped_nodes()
    with run.profile([node.process]), probes.cost(cluster, values, 'total_'):
        if len(cluster.nodes) == 1:
            with probes.cost(cluster, values):
                cluster.write(active)
            cluster.wait_until_quiet()
        else:
            with probes.cost(cluster, values):
                cluster.wait_for_state("the active logs' ISRs", IN_SYNC, cluster.live[:1], len(active) // len(cluster.topics))
            cluster.wait_for_state('full ISRs', IN_SYNC, cluster.live[:1])


def controller(run, cluster, values):
    def all_follow():
        logs[:] = [log for log in logs if not follows_other.search(log.read())]
        return len(logs) <= 1  # The new controller follows no node.

    old = cluster.controller()
    follows_other = re.compile(rb'follows node (?!%d )' % old.node_id)
    with contextlib.ExitStack() as stack:
        logs = [stack.enter_context(open(node.log_path, 'rb', buffering=0)) for node in cluster.nodes if node is not old]
        for log in logs:
            log.seek(0, os.SEEK_END)
        with run.profile(node.process for node in cluster.live), probes.cost(cluster, values):
            cluster.kill(old)
            cluster.wait_for('all nodes to follow the new controller', all_follow)


def old_data(run, system, values):
    """`system` is a systems.BrokerCluster. Each topic is small enough to be consumed while its records are still fresh."""
    def cpu_s_per_gb(mode, topic, *settings):
        before = system.cpu_s()
        systems.run_client(system.address, mode, topic, 1, OLD_DATA_RECORDS, OLD_DATA_RECORD_BYTES, *settings)
        return (system.cpu_s() - before) / (OLD_DATA_RECORDS * OLD_DATA_RECORD_BYTES / 1e9)

    consume, fresh = WORKLOADS['consume'], []
    for _ in range(0 if run.binary else 3):  # Warms up the JVM.
        consume.measure(system, 1)
    with contextlib.ExitStack() as stack:
        topics = [stack.enter_context(system.topic(1, systems.NEVER)) for _ in range(OLD_DATA_TOPICS)]
        for topic in topics:
            start = time.monotonic()
            cpu_s_per_gb('produce', topic)
            cost = cpu_s_per_gb('consume', topic, *consume.settings)
            if time.monotonic() - start < FRESH_S:
                fresh.append(cost)
        assert fresh, 'no topic was consumed while it was fresh; use an idle machine'
        os.sync()
        time.sleep(FRESH_S)
        with run.profile([system.nodes[0].process]):
            old = [cpu_s_per_gb('consume', topic, *consume.settings) for topic in topics]
    fresh, old = statistics.median(fresh), statistics.median(old)
    values.update(fresh_s_per_gb=fresh, old_s_per_gb=old, old_to_fresh=old / fresh)


# These rows share a cluster, in this order.
SHARED = {'create': create, 'scrape': scrape, 'console': console, 'failover': failover, 'restart': restart, 'shutdown': shutdown,
          'first-write': first_write}
ALL = {**SHARED, 'recovery': recovery, 'recovery-alone': recovery, 'controller': controller, 'old-data': old_data}
ON_KAFKA = ('create', 'failover', 'restart', 'shutdown', 'first-write', 'recovery-alone', 'old-data')
