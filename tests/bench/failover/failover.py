"""Measures failover times on three combined broker/controller nodes on loopback.

    python3 -m tests.bench.failover.failover [RUNS] [PART...]        default: 20 runs of every part

leader      Time from SIGKILL of a partition leader until a record sent afterwards is acknowledged.
controller  The same, for a leader that is also the active controller.
topics      Time from SIGKILL of the active controller until CreateTopics succeeds.
restart     Producer errors and added latency during a rolling restart.
elect       Time from SIGKILL of the leader of 1,000 partitions until Metadata shows new leaders for all of them.
return      Time to rejoin the ISR after missing RETURN_MB megabytes (default 1024), and after losing the disk.
cost        CPU time per topic creation, leader change and ISR change, with 100, 1,000 and 10,000 topics.

The brokers use default settings and min.insync.replicas=2. A producer sends 500 records per second with acks=all to
three partitions with three replicas each. The clients are `builtin` (producer.c), `no-951` (the same without KIP-951
leader hints) and `librdkafka`, whose version 2.0 lacks KIP-951 and backs off for up to ten seconds before reconnecting.
"elected" is the time until another broker's Metadata response shows the new leader.

The targets are 1 s after a leader's crash, or 3 s after the active controller's; 1 s to elect 1,000 leaders; 200 ms of
added latency in a restart, or 500 ms without KIP-951; and 60 s to rejoin from 1 GB behind.
"""
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time

from tests.support.admin_requests import reassign
from tests.support.cluster import Cluster, read
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABASD, built

CLIENTS = {'builtin': (built('tests/bench/failover/bench_producer'), ()),
           'no-951': (built('tests/bench/failover/bench_producer'), ('no-951',)),
           'librdkafka': (built('tests/integration/client_history_producer'), ())}
RUNS = int(sys.argv[1]) if len(sys.argv) > 1 else 20
PER_SECOND = 500
TOPIC = 'f'
PARTITIONS = 3
VERBOSE = 'VERBOSE' in os.environ


class Producer:
    """Runs a producer process and parses its log of sends, acknowledgements and errors."""

    def __init__(self, servers, client):
        program, settings = CLIENTS[client]
        self.path = os.path.join(servers.root, 'history')
        with open(self.path, 'w') as out, open(self.path + '.stderr', 'w') as stderr:
            self.process = subprocess.Popen([program, servers.bootstrap, TOPIC, str(PARTITIONS), str(PER_SECOND), 'w'] +
                                            list(settings), stdout=out, stderr=stderr)
        self.file = open(self.path)
        self.partial_line = ''
        self.sent = {}    # Maps a record number to its send time in seconds.
        self.acked = []   # Tuples of (partition, send time, acknowledgement time).
        self.errors = []

    def update(self):
        *lines, self.partial_line = (self.partial_line + self.file.read()).split('\n')
        for line in lines:
            kind, number, partition, rest = line.split(' ', 3)
            if kind == 'send':
                self.sent[number] = int(rest) / 1e6
            elif kind == 'ok':
                self.acked.append((int(partition), self.sent[number], int(rest.split()[1]) / 1e6))
            else:
                self.errors.append(line)

    def first_after(self, dead, partitions, seconds=60):
        """Waits until every partition has acknowledged a record that was sent after `dead`, the time at which the
        leader was killed. Returns the time of the last such acknowledgement.
        """
        end = time.monotonic() + seconds
        at = len(self.acked)
        missing = dict.fromkeys(partitions)
        while None in missing.values():
            assert time.monotonic() < end, 'no acknowledgement within %d s' % seconds
            assert self.process.poll() is None
            time.sleep(0.02)
            self.update()
            for partition, sent, acked in self.acked[at:]:
                if missing.get(partition, 0) is None and sent >= dead:
                    missing[partition] = acked
            at = len(self.acked)
        return max(missing.values())

    def is_caught_up(self):
        self.update()
        return len(self.sent) - len(self.acked) < PER_SECOND // 5

    def slowest(self, start, end):
        return max(acked - sent for _, sent, acked in self.acked if start <= sent < end)

    def close(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait()
        self.update()


def report(name, values, unit='s', digits=2):
    print('%-22s %3d runs   median %.*f %s   maximum %.*f %s' %
          (name, len(values), digits, statistics.median(values), unit, digits, max(values), unit), flush=True)


def start(*settings):
    servers = Cluster(3, 'min.insync.replicas=2', *settings).start()
    return servers


def with_topic(servers, name=TOPIC, partitions=PARTITIONS):
    with Conn(servers.brokers[0].address) as conn:
        assert conn.create_topic(name, partitions, 3) == 0
    servers.wait_in_sync(name, partitions)


def wait_until_steady(servers, writer=None):
    """Waits until all replicas are in sync, the preferred replicas lead and the producer has no backlog."""
    servers.wait_in_sync(TOPIC, PARTITIONS)
    with Conn(servers.active_controller().address) as conn:
        conn.elect_preferred()
    servers.until('each broker leads', lambda: len(set(leaders(servers).values())) == 3)
    servers.until('the producer has no backlog', lambda: writer is None or writer.is_caught_up())
    time.sleep(1)
    servers.until('the producer has no backlog', lambda: writer is None or writer.is_caught_up())


def leaders(servers, of=None):
    broker = of or next(b for b in servers.brokers if b.process.poll() is None)
    with Conn(broker.address) as conn:
        return conn.leaders(TOPIC)


def led_by(servers, broker):
    return [partition for (_, partition), leader in leaders(servers).items() if leader == broker.node_id]


def kill_leaders(name, client, choose):
    servers = start()
    with_topic(servers)
    writer = Producer(servers, client)
    waits, elected = [], []
    try:
        time.sleep(3)
        for run in range(RUNS):
            wait_until_steady(servers, writer)
            victim = choose(servers, run)
            partitions = led_by(servers, victim)
            other = next(broker for broker in servers.brokers if broker is not victim)
            with Conn(other.address) as conn:
                started = time.monotonic()
                victim.kill9()
                dead = time.monotonic()
                while victim.node_id in conn.leaders(TOPIC).values() or -1 in conn.leaders(TOPIC).values():
                    time.sleep(0.005)
            elected.append(time.monotonic() - started)
            waits.append(writer.first_after(dead, partitions) - started)
            if VERBOSE:
                print('  broker %d: elected %.3f s, acknowledged %.3f s' % (victim.node_id, elected[-1], waits[-1]), flush=True)
            victim.start()
    finally:
        writer.close()
        servers.close()
    assert not writer.errors, writer.errors[:5]
    report(name + ' ' + client, waits)
    report('  elected', elected)


def not_the_controller(servers, run):
    active = servers.active_controller()
    return [broker for broker in servers.brokers if broker is not active][run % 2]


def part_leader():
    for client in ('builtin', 'librdkafka'):
        kill_leaders('leader', client, not_the_controller)


def part_controller():
    for client in ('builtin', 'librdkafka'):
        kill_leaders('controller', client, lambda servers, _: servers.active_controller())


def create(address, name):
    """Creates a topic, retrying every 100 ms until the request succeeds."""
    while True:
        try:
            with Conn(address) as conn:
                code = conn.create_topic(name, 1, 2)
        except OSError:
            code = -1
        if code == 0:
            return
        time.sleep(0.1)


def part_topics():
    servers = start()
    waits = []
    with_topic(servers)
    for run in range(RUNS):
        wait_until_steady(servers)
        victim = servers.active_controller()
        other = next(broker for broker in servers.brokers if broker is not victim)
        started = time.monotonic()
        victim.kill9()
        create(other.address, 'created-%d' % run)
        waits.append(time.monotonic() - started)
        victim.start()
    servers.close()
    report('topics', waits)


def part_restart():
    for client in CLIENTS:
        restart(client)


def restart(client):
    servers = start()
    with_topic(servers)
    writer = Producer(servers, client)
    time.sleep(5)
    writer.update()
    began = time.monotonic()
    baseline = statistics.median(acked - sent for _, sent, acked in writer.acked if sent > began - 3)
    added, stops = [], []
    for run in range(RUNS):
        broker = servers.brokers[run % 3]
        wait_until_steady(servers, writer)
        started = time.monotonic()
        assert broker.stop() == 0
        stops.append(time.monotonic() - started)
        broker.start()
        time.sleep(1)
        servers.until('the producer has no backlog', writer.is_caught_up)
        added.append((writer.slowest(started, time.monotonic() - 0.5) - baseline) * 1000)
        if VERBOSE:
            print('  broker %d: stop %.2f s, slowest record %.0f ms above baseline' % (broker.node_id, stops[-1], added[-1]), flush=True)
    writer.close()
    servers.close()
    report('restart ' + client, added, 'ms', 0)
    report('  SIGTERM', stops)
    print('  %d records, %d errors at the producer, baseline latency %.1f ms' %
          (len(writer.acked), len(writer.errors), baseline * 1000), flush=True)


def part_elect():
    waits = []
    for _ in range(max(RUNS // 4, 1)):
        servers = start()
        for topic in range(10):
            with_topic(servers, 'many-%d' % topic, 300)
        names = ['many-%d' % topic for topic in range(10)]
        active = servers.active_controller()
        victim = next(broker for broker in servers.brokers if broker is not active)
        other = next(broker for broker in servers.brokers if broker not in (active, victim))
        with Conn(other.address) as conn:
            found = conn.leaders(*names)
            led = sum(leader == victim.node_id for leader in found.values())
            started = time.monotonic()
            victim.process.kill()
            while any(leader in (victim.node_id, -1) for leader in conn.leaders(*names).values()):
                pass
            waits.append(time.monotonic() - started)
        assert led == 1000, led
        victim.process.wait()
        servers.close()
    report('elect', waits)


def part_return():
    megabytes = int(os.environ.get('RETURN_MB', '1024'))
    servers = start()
    with_topic(servers)
    with_topic(servers, 'bulk')
    writer = Producer(servers, 'builtin')

    def watch(label, until):
        """Prints the latency of the records that are sent while `until` runs."""
        time.sleep(1)
        began = time.monotonic()
        until()
        took = time.monotonic() - began
        servers.until('the producer has no backlog', writer.is_caught_up)
        delays = sorted(acked - sent for _, sent, acked in writer.acked if began <= sent < began + took)
        print('%-40s %5.1f s   produce latency p50 %.1f ms, p99 %.1f ms, max %.1f ms' %
              (label, took, *(delays[int(len(delays) * part)] * 1000 for part in (0.5, 0.99)), delays[-1] * 1000), flush=True)

    def rejoin(victim):
        victim.start()
        servers.wait_in_sync(TOPIC, PARTITIONS, seconds=600)
        servers.wait_in_sync('bulk', PARTITIONS, seconds=600)

    for wiped in (False, True):
        wait_until_steady(servers, writer)
        victim = not_the_controller(servers, 0)
        victim.kill9()
        if wiped:
            shutil.rmtree(victim.data)
        else:
            bulk = subprocess.Popen('yes %s | head -c %dM' % ('x' * 9999, megabytes), shell=True, stdout=subprocess.PIPE)
            subprocess.run(['kcat', '-P', '-b', servers.brokers[victim.node_id % 3].address, '-t', 'bulk', '-X', 'acks=all',
                            '-X', 'queue.buffering.max.kbytes=65536'], stdin=bulk.stdout, check=True)
            bulk.wait()
        servers.until('the producer has no backlog', writer.is_caught_up)
        watch('return  broker offline', lambda: time.sleep(10))
        watch('return  %s, %d MB behind' % ('empty disk' if wiped else 'restarted', megabytes), lambda: rejoin(victim))
    writer.close()
    servers.close()
    print('  %d errors at the producer' % len(writer.errors))


def cpu_us(servers):
    total = 0
    for broker in servers.brokers:
        for task in os.listdir('/proc/%d/task' % broker.process.pid):
            total += int(read('/proc/%d/task/%s/schedstat' % (broker.process.pid, task)).split()[0])
    return total / 1000


def part_cost():
    servers = start()
    created = 0

    def create():
        nonlocal created
        created += 1
        assert conn.create_topic('t-%d' % created, 1, 1) == 0

    def lead(iteration):
        reassign(servers, 'led', {0: [2, 1, 3] if iteration % 2 == 0 else [1, 2, 3]})
        conn.elect_preferred()
        assert set(conn.leaders('led').values()) == {2 - iteration % 2}

    def grow(iteration):
        reassign(servers, 'grown', {0: [1, 2, 3] if iteration % 2 == 0 else [1, 2]})
        while len(conn.in_sync('grown')) != 3 - iteration % 2:
            time.sleep(0.01)

    def measure(what, changes, change):
        time.sleep(2)
        idle_from, idle_at = cpu_us(servers), time.monotonic()
        time.sleep(3)
        idle = (cpu_us(servers) - idle_from) / (time.monotonic() - idle_at)
        before, at = cpu_us(servers), time.monotonic()
        for iteration in range(changes):
            change(iteration)
        time.sleep(0.5)
        took = time.monotonic() - at
        spent = cpu_us(servers) - before - idle * took
        print('cost %5d topics   %-14s %5.0f us of CPU and %.2f ms per change, idle %.2f%% of a CPU' %
              (goal, what, spent / changes, (took - 0.5) * 1000 / changes, idle / 1e4), flush=True)

    with Conn(servers.active_controller().address) as conn:
        assert conn.create_topic('led', 1, 3) == 0 and conn.create_topic('grown', 1, 3) == 0
        reassign(servers, 'grown', {0: [1, 2]})
        for goal in (100, 1000, 10000):
            while created < goal:
                names = ['t-%d' % (created + 1 + i) for i in range(min(100, goal - created))]
                assert set(conn.create_topics(names, 1, 1).values()) == {0}
                created += len(names)
            measure('CreateTopics', 200, lambda _: create())
            measure('leader', 200, lead)
            measure('AlterPartition', 50, grow)
    servers.close()


PARTS = {'leader': part_leader, 'controller': part_controller, 'topics': part_topics, 'restart': part_restart,
         'elect': part_elect, 'return': part_return, 'cost': part_cost}
if __name__ == '__main__':
    print('%s, load average %s' % (BARNABASD, ' '.join(read('/proc/loadavg').split()[:3])), flush=True)
    for part in sys.argv[2:] or PARTS:
        PARTS[part]()
