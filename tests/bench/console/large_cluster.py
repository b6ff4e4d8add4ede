"""Measures how current the console's lag figures are on a large, real cluster, and what that costs the brokers.

    python3 -m tests.bench.console.large_cluster            # 100,000 partitions on barnabasd
    python3 -m tests.bench.console.large_cluster --kafka    # 10,000 partitions on Apache Kafka

Topics have 100 partitions, of which at most 10 are active. In each step of the workload, every active partition and one
that has been idle get a record, and every group commits the active partitions of its topic.

Age: while the workload runs, the script notes the size of the console's recording at random times. Afterwards it replays
the recording up to each size. A figure's age is the time since the write or commit that made its value obsolete.

Cost: a broker's CPU time during one refresh after one step, minus that of an equal time without the console. The console is
stopped during the step, so that the workload's CPU time does not blur the result. Full polling is one complete poll with
Kafka's APIs in each refresh. Once a minute, a broker does work of its own that takes as long as 50 refreshes, so the largest
tenth of the samples is left out, with and without the console.

The exit status is 1 if a target is missed.
"""
import argparse
import collections
import fcntl
import glob
import json
import math
import os
import pty
import random
import shutil
import signal
import statistics
import struct
import subprocess
import sys
import termios
import threading
import time

from tests.bench.broker_helpers import BENCHMARK_KAFKA, Usage, wait_for
from tests.support.cluster import Cluster, view_command
from tests.support.kafka_client import Conn, text
from tests.support.metrics_fixture import find_coordinator
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch
from tests.support.software import THIS_BUILD
from tests.support.workload_fixture import OFFSET_COMMIT, PRODUCE, by_topic, read_by_topic, sized

TOPIC_PARTITIONS, ACTIVE_PER_TOPIC, TOPICS_PER_REQUEST = 100, 10, 20
SETUP_TIMEOUT_S, SETTLE_S, FULL_POLLS = 600, 0.5, 5
MAX_CORE_PERCENT, MAX_SHARE_OF_FULL_POLLING, MAX_REFRESHES, KAFKA_MAX_AGE_S = 1, 0.1, 2, 30
TOPIC_ALREADY_EXISTS = 36
RECORD = sized(batch(1, 100))


class Workload:
    """Creates the topics and groups, and remembers when each offset was reached."""

    def __init__(self, cluster, options):
        self.conns = {broker.node_id: Conn(broker.address, SETUP_TIMEOUT_S) for broker in cluster.brokers}
        self.topics = ['prod.eu-central-1.orders.partitioned-events.%04d' % i for i in range(options.partitions // TOPIC_PARTITIONS)]
        self.leaders = {}
        self.create_topics(options.replicas)
        self.active = [(self.topics[i // ACTIVE_PER_TOPIC], i % ACTIVE_PER_TOPIC * ACTIVE_PER_TOPIC) for i in range(options.active)]
        self.idle = sorted(set(self.leaders) - set(self.active))
        random.shuffle(self.idle)
        active_topics = sorted({topic for topic, _ in self.active})
        self.groups = {'consumer-group-%d' % i: active_topics[i % len(active_topics)] for i in range(options.groups)}
        self.committed = {topic: [key for key in self.active if key[0] == topic] for topic in active_topics}
        self.coordinators = {group: wait_for('a coordinator', lambda: find_coordinator(self.conns[1], group), SETUP_TIMEOUT_S)[0]
                             for group in self.groups}
        # Element N of each list is the Unix time at which offset N became obsolete.
        self.write_times, self.commit_times = collections.defaultdict(list), collections.defaultdict(list)
        wait_for('the first commits', lambda: self.commit(lambda topic: [(topic, i) for i in range(TOPIC_PARTITIONS)], 0), SETUP_TIMEOUT_S)

    def create_topics(self, replicas):
        conn = self.conns[1]
        wait_for('all brokers are unfenced', lambda: conn.request(3, 4, bytes(5)).take('ii')[1] == len(self.conns))
        for first in range(0, len(self.topics), TOPICS_PER_REQUEST):
            names = self.topics[first:first + TOPICS_PER_REQUEST]
            errors = conn.create_topics(names, TOPIC_PARTITIONS, replicas, 1000 * SETUP_TIMEOUT_S)
            # A request that is retried across a controller failover finds its own topics.
            assert set(errors.values()) <= {0, TOPIC_ALREADY_EXISTS}, errors

            def in_sync():
                found = {key: leader for key, (leader, isr) in conn.partitions(*names).items() if leader >= 0 and len(isr) == replicas}
                return len(found) == len(names) * TOPIC_PARTITIONS and found
            self.leaders.update(wait_for('the new partitions are in sync', in_sync, SETUP_TIMEOUT_S))

    def produce(self, partitions):
        """Returns the partitions whose leader has changed or is not ready."""
        rejected = []
        for node, conn in self.conns.items():
            batches = {key: RECORD for key in partitions if self.leaders[key] == node}
            if not batches:
                continue
            response = conn.request(PRODUCE, 3, struct.pack('>hhi', -1, -1, 1000 * SETUP_TIMEOUT_S) + by_topic(batches))
            now = time.time()
            for key, (error, offset, _) in read_by_topic(response, lambda: response.take('hqq')).items():
                if error:
                    rejected.append(key)
                else:
                    self.write_times[key] += [now] * (offset + 1 - len(self.write_times[key]))
        if rejected:
            self.leaders.update({key: leader if leader >= 0 else 1
                                 for key, leader in self.conns[1].leaders(*{topic for topic, _ in rejected}).items()})
        return rejected

    def commit(self, partitions_of, offset):
        """Commits the offset for every group. Returns whether all commits succeeded."""
        succeeded = True
        for node, conn in self.conns.items():
            groups = [group for group in self.groups if self.coordinators[group] == node]
            for group in groups:
                offsets = by_topic(dict.fromkeys(partitions_of(self.groups[group]), struct.pack('>qh', offset, 0)))
                conn.send(OFFSET_COMMIT, 2, text(group) + struct.pack('>ihq', -1, 0, -1) + offsets)
            for group in groups:
                response = conn.response()
                if any(read_by_topic(response, lambda: response.take('h')).values()):
                    succeeded = False
                    self.coordinators[group] = (find_coordinator(self.conns[1], group) or [node])[0]
                else:
                    self.commit_times[group] += [time.time()] * (offset - len(self.commit_times[group]))
        return succeeded

    def step(self):
        pending = self.active + [self.idle.pop() for _ in range(min(len(self.idle), 1))]

        def all_written():
            pending[:] = self.produce(pending)
            return not pending
        wait_for('the writes', all_written, SETUP_TIMEOUT_S)
        offset = len(self.write_times[self.active[0]])
        wait_for('the commits', lambda: self.commit(self.committed.get, offset), SETUP_TIMEOUT_S)


class Console:
    """The interactive console on a pseudo-terminal, showing the overview."""

    def __init__(self, cluster, interval_s):
        self.folder, self.last_output = os.path.join(cluster.root, 'state'), b''
        terminal, side = pty.openpty()
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack('HHHH', 38, 132, 0, 0))
        self.process = subprocess.Popen(['setsid', '--ctty', BARNABAS, '-b', cluster.bootstrap, '--interval', str(interval_s)],
                                        stdin=side, stdout=side, stderr=side,
                                        env=dict(os.environ, TERM='xterm-256color', LC_ALL='C.UTF-8', XDG_STATE_HOME=self.folder))
        os.close(side)
        threading.Thread(target=self.read_output, args=[terminal], daemon=True).start()

    def read_output(self, terminal):
        try:
            while output := os.read(terminal, 1 << 16):
                self.last_output = output[-500:]
        except OSError:  # The console has exited.
            pass

    def recording(self):
        """Returns the Unix time, and the path and size of the newest file that has a snapshot."""
        assert self.process.poll() is None, 'the console has exited: %r' % self.last_output
        paths = [path for path in glob.glob(self.folder + '/**/*.tape', recursive=True) if os.path.getsize(path) > 100]
        return paths and (time.time(), max(paths), os.path.getsize(max(paths)))

    def close(self):
        self.process.kill()
        self.process.wait()


def replay(path, view):
    command = [BARNABAS, '--replay', path, *view_command(view), '--format', 'json']
    return json.loads(subprocess.run(command, capture_output=True).stdout)


def age_s(offset, obsolete_times, now):
    if offset is None:
        return math.inf
    return max(now - obsolete_times[offset], 0) if offset < len(obsolete_times) else 0


def oldest_figures(workload, now, path):
    """Returns the age of the oldest follower lag and of the oldest group lag in the recording's last snapshot."""
    followers = {(row['topic'], row['partition']): [row['high_watermark']] + [replica['end_offset'] for replica in row['replicas']]
                 for row in replay(path, 'partitions')}
    follower_ages = [age_s(offset, workload.write_times.get(key, ()), now) for key in workload.leaders for offset in followers.get(key, [None])]
    rows = {(group['group'], row['topic'], row['partition']): row for group in replay(path, 'groups') for row in group['offsets'] or []}
    group_ages = []
    for group, topic in workload.groups.items():
        for partition in range(TOPIC_PARTITIONS):
            row = rows.get((group, topic, partition), {})
            commit_times = workload.commit_times[group] if (topic, partition) in workload.committed[topic] else ()
            group_ages += [age_s(row.get('committed'), commit_times, now),
                           age_s(row.get('end_offset'), workload.write_times.get((topic, partition), ()), now)]
    return max(follower_ages), max(group_ages)


def run_workload(workload, seconds, step_interval_s):
    end = time.monotonic() + seconds
    while (start := time.monotonic()) < end:
        workload.step()
        time.sleep(max(start + step_interval_s - time.monotonic(), 0))


def observe_recording(workload, console, options):
    """Runs the workload. Returns (Unix time, path) for copies of the recording as it was at random times."""
    copies = []

    def copy_recording():
        now, path, size = console.recording()
        copy = os.path.join(console.folder, '..', 'copy-%d.tape' % len(copies))
        shutil.copy(path, copy)
        os.truncate(copy, size)
        copies.append((now, copy))
    timers = [threading.Timer(options.seconds * (i + random.random()) / options.samples, copy_recording) for i in range(options.samples)]
    for timer in timers:
        timer.start()
    run_workload(workload, options.seconds, options.interval / 2)
    for timer in timers:
        timer.join()
    assert len(copies) == options.samples, 'the recording could not be copied'
    return copies


def cpu_seconds(cluster):
    return [Usage(broker.process.pid).now()[0] for broker in cluster.brokers]


def measure_cpu(cluster, workload, action, count):
    """Runs a step of the workload and then the action, `count` times. Returns each broker's mean CPU time during
    the action, without the largest tenth of the samples, and the action's mean duration.
    """
    samples, elapsed_s = [], 0
    for _ in range(count):
        workload.step()
        time.sleep(SETTLE_S)
        before, start = cpu_seconds(cluster), time.monotonic()
        action()
        elapsed_s += time.monotonic() - start
        samples.append([after - old for old, after in zip(before, cpu_seconds(cluster))])
    return [statistics.mean(sorted(cpus)[:count - count // 10]) for cpus in zip(*samples)], elapsed_s / count


def measure_cost(cluster, workload, console, options):
    """Returns each broker's percentage of a core: idle, added by the console, and added by full polling."""
    def refresh():
        console.process.send_signal(signal.SIGCONT)
        time.sleep(0.95 * options.interval)  # The overdue refresh starts at once, and the next one must not.
        console.process.send_signal(signal.SIGSTOP)

    def poll_fully():
        subprocess.run([BARNABAS, '-b', cluster.bootstrap, '--standard-apis', '--sample', '0', '--timeout', '120', 'cluster', 'describe'],
                       check=True, stdout=subprocess.DEVNULL)

    console.process.send_signal(signal.SIGSTOP)
    measure_cpu(cluster, workload, refresh, 1)  # The first refresh may still finish an interrupted poll.
    watched = measure_cpu(cluster, workload, refresh, options.refreshes)
    idle, idle_s = measure_cpu(cluster, workload, lambda: time.sleep(0.95 * options.interval), options.refreshes)
    polled = measure_cpu(cluster, workload, poll_fully, FULL_POLLS)
    added = [[100 * (cpu - base * seconds / idle_s) / options.interval for cpu, base in zip(cpus, idle)] for cpus, seconds in (watched, polled)]
    return zip([100 * cpu / idle_s for cpu in idle], *added)


def report(description, is_met):
    print('%s: %s' % (description, 'ok' if is_met else 'MISSED'), flush=True)
    return is_met


def measure(cluster, options):
    """Returns whether all targets are met."""
    start = time.monotonic()
    workload = Workload(cluster.start(), options)
    workload.step()
    print('%d partitions (%d active) with %d replicas, and %d groups, on %d brokers; created in %.0f s'
          % (len(workload.leaders), options.active, options.replicas, options.groups, options.brokers, time.monotonic() - start), flush=True)
    max_age_s = KAFKA_MAX_AGE_S if options.kafka else MAX_REFRESHES * options.interval
    console, results = Console(cluster, options.interval), []
    try:
        wait_for('the first snapshot', console.recording, SETUP_TIMEOUT_S)
        run_workload(workload, max_age_s + 5 * options.interval, options.interval / 2)
        copies = observe_recording(workload, console, options)
        costs = [] if options.kafka else measure_cost(cluster, workload, console, options)
    finally:
        console.close()
    for broker in cluster.brokers:
        broker.kill9()
    for kind, ages in zip(('follower', 'group'), zip(*(oldest_figures(workload, *copy) for copy in copies))):
        results.append(report('oldest %s lag: %s s (target: at most %g s)' % (kind, ', '.join('%.1f' % age for age in ages), max_age_s),
                              max(ages) <= max_age_s))
    for broker, (idle, watched, polled) in zip(cluster.brokers, costs):
        results.append(report('broker %d, %% of a core: idle %.2f, console %+.2f (target: under %g), full polling %+.2f; ratio %.3f (target: at most %g)'
                              % (broker.node_id, idle, watched, MAX_CORE_PERCENT, polled, watched / polled, MAX_SHARE_OF_FULL_POLLING),
                              watched < MAX_CORE_PERCENT and watched <= MAX_SHARE_OF_FULL_POLLING * polled))
    return all(results)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog='BARNABASD and BARNABAS name the programs, by default those in build/release. The data goes to TMPDIR.')
    parser.add_argument('--kafka', action='store_true', help='run Apache Kafka, and measure only the age')
    parser.add_argument('--partitions', type=int, help='default: 100,000, or 10,000 on Kafka')
    parser.add_argument('--active', type=int, default=1000, help='partitions that are written in every step (default: 1,000)')
    parser.add_argument('--groups', type=int, default=500, help='default: 500')
    parser.add_argument('--brokers', type=int, default=3, help='default: 3')
    parser.add_argument('--replicas', type=int, help='default: 3, or 2 on Kafka, which keeps a file open for each')
    parser.add_argument('--interval', type=float, default=2, help="the console's refresh interval in seconds (default: 2)")
    parser.add_argument('--seconds', type=float, default=60, help='duration of the age measurement (default: 60)')
    parser.add_argument('--samples', type=int, default=6, help='snapshots whose age is measured (default: 6)')
    parser.add_argument('--refreshes', type=int, default=30, help='refreshes whose cost is measured (default: 30)')
    options = parser.parse_args()
    options.partitions = options.partitions or (10000 if options.kafka else 100000)
    options.replicas = options.replicas or min(2 if options.kafka else 3, options.brokers)
    if not 0 < options.active <= options.partitions // TOPIC_PARTITIONS * ACTIVE_PER_TOPIC or min(options.groups, options.samples, options.refreshes) < 1:
        parser.error('--active must be at most a tenth of --partitions, and all counts must be positive')
    cluster = Cluster(options.brokers, 'offsets.topic.replication.factor=%d' % options.replicas, 'log.index.size.max.bytes=4096',
                      software=BENCHMARK_KAFKA if options.kafka else THIS_BUILD)
    try:
        return 0 if measure(cluster, options) else 1
    finally:
        cluster.close()


if __name__ == '__main__':
    sys.exit(main())
