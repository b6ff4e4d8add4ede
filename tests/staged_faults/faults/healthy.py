"""Healthy traffic, which must raise no alarm for the run's --minutes. A real fault then proves that the judge still watches."""
import concurrent.futures
import contextlib
import itertools
import logging
import math
import threading
import time

from tests.staged_faults.applications import CLIENTS, PROTOCOLS, Group, ShareGroup, StreamsGroup, Topic
from tests.staged_faults.deployment import wait_until
from tests.staged_faults.faults import consumers, usual
from tests.staged_faults.on_call import OK, OUTAGE_S
from tests.staged_faults.stage import Finding

NODES, LEADERS, RECORD_MS = (1, 2, 3), (1, 2, 3, 1), 10
LEARNING_RUNS = 3  # The console knows a periodic job after this many runs.


def stay_healthy(stage, control, tasks=(), ending=None):
    """Runs each task, which is (function, arguments...), until `ending` is set. `control` is the fault that follows."""
    judge, ending = stage.run.judge, ending or threading.Event()
    next(control)
    yield
    with judge.observing(), concurrent.futures.ThreadPoolExecutor(len(tasks) + 1) as pool:
        futures = [pool.submit(*task) for task in tasks]
        try:
            for minute in range(stage.run.options.minutes):
                time.sleep(60)
                if any(future.done() and future.exception() for future in futures):
                    break
                if minute % 5 == 4:
                    judge.read_events()
                    logging.warning('%d minutes have passed', minute + 1)
        finally:
            ending.set()
        for future in futures:
            future.result()
    judge.read_events()
    judge.fault_at = time.monotonic()
    yield next(control)
    judge.console.quit()
    assert judge.read_events(), 'the recorded events do not report the control'


def healthy_patterns(stage):
    """Live traffic continues the daily and weekly patterns of the past."""
    stage.run.judge.healthy.append(stage.deployment.steady.name)
    return stay_healthy(stage, usual.expired_records(stage))


def healthy_groups(stage):
    """Groups of every type go through deployments, bursts, long jobs, periodic jobs and a rolling restart of the cluster."""
    soak = Soak(stage)
    yield from stay_healthy(stage, consumers.members_left(stage, lambda _: stage.group), soak.tasks(stage.run.options.minutes * 60), soak.ending)
    for group in soak.groups:
        wait_until('%s has skipped no record' % group.name, lambda: not group.skipped)


def healthy_tiering(stage):
    """The probes write to tiered and backed-up topics, while other topics come and go."""
    cluster, operator, report, seconds = stage.deployment, stage.run.operator, stage.run.report, stage.run.options.minutes * 60
    yield
    end = time.monotonic() + seconds
    for turn in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count()):
        topic = 'scratch%d' % (turn // 6)
        if turn % 6 == 0:
            cluster.create_topic(topic)
            cluster.change('topic produce %s value' % topic)
        elif turn % 6 == 3:
            cluster.change('topic delete %s --confirm %s' % (topic, topic))
            report.counts['topics created and deleted'] += 1
        for output in operator.check_cluster():
            report.require(output.status == OK, 'a healthy cluster is not ok', output)
        failed = operator.clients.failed(time.monotonic() - OUTAGE_S)
        report.require(not failed, 'clients fail without a fault', sorted(failed))
        time.sleep(3)
    report.counts['segments in the object store'] = len(list(cluster.store.rglob('*.log')))
    report.require(seconds < 120 or report.counts['segments in the object store'], 'nothing was tiered', cluster.store)
    yield Finding()


class Soak:
    def __init__(self, stage):
        self.deployment, self.random, self.judge, self.counts = stage.deployment, stage.random, stage.run.judge, stage.run.report.counts
        self.ending, self.restart_lock = threading.Event(), threading.Lock()
        self.topic, self.groups = self.add_topic(3), []
        self.judge.idle += self.deployment.add_idle_groups(self.topic.name, self.topic.partitions, 150)
        self.services = [self.add_group('a service', Group, self.topic, client, protocol, **options).start(members)
                         for (client, protocol), commit_s in zip(itertools.product(CLIENTS, PROTOCOLS), (30, 60, 60, 30))
                         for members, options in ((2, {}), (1, {'auto.commit.interval.ms': commit_s * 1000}))]
        self.services += [self.add_group('a service', Group, self.topic, client, 'classic', assign=len(LEADERS)).start(1) for client in CLIENTS]
        self.frameworks = [self.add_group('a service', kind, self.topic, 'java', protocol).start(2)
                           for kind, protocol in ((StreamsGroup, 'streams'), (ShareGroup, 'share'), (StreamsGroup, 'classic'))]
        one_by_one = {'max.poll.records': 1}
        self.job_groups = [
            self.add_group('long jobs', Group, self.add_topic(0), 'java', 'consumer', **one_by_one).start(2),
            self.add_group('long jobs', Group, self.add_topic(0), 'librdkafka', 'classic').start(2)]
        self.queue = self.add_group('long jobs among short ones', ShareGroup, self.add_topic(1, LEADERS[:1]), 'java', 'share',
                                    **one_by_one, **{'share.acquire.mode': 'record_limit'}).start(2)
        self.periodic = {self.add_group('a job every %d s' % period_s, kind, self.add_topic(0), client, protocol): period_s
                         for kind, client, protocol, period_s in ((Group, 'librdkafka', 'classic', 60), (ShareGroup, 'java', 'share', 120),
                                                                  (Group, 'java', 'consumer', 300))}
        for group in self.groups:
            if group.members:
                group.wait_healthy()
        stage.group = self.services[0]

    def add_topic(self, rate, leaders=LEADERS):
        return Topic(self.deployment, leaders, rate, NODES)

    def add_group(self, role, kind, topic, client, protocol, **options):
        self.groups.append(kind(self.deployment, topic, client, protocol, record_ms=RECORD_MS, **options))
        logging.info('%s is %s', self.groups[-1].name, role)
        self.judge.healthy.append(self.groups[-1].name)
        return self.groups[-1]

    def deploy_rolling(self, group):
        starts_first = self.random.random() < 0.5 and 'assign' not in group.options
        logging.info('rolling deployment of %s, which %s a member first' % (group.name, 'starts' if starts_first else 'stops'))
        for member in list(group.members):
            steps = [lambda: group.stop([member]), lambda: group.start(1)]
            for step in reversed(steps) if starts_first else steps:
                step()
                time.sleep(self.random.uniform(2, 8))
            if isinstance(group, StreamsGroup):
                group.wait_healthy()  # This is the readiness probe of a stateful application.

    def deploy_framework(self, group):
        """A classic Streams instance closes without leaving, so its partitions wait 45 s for its session to expire. A new coordinator
        starts that wait again, and the application then really stands still for 90 s. So no node restarts meanwhile.
        """
        with self.restart_lock if group.options.get('group.protocol') == 'classic' else contextlib.nullcontext():
            self.deploy_rolling(group)

    def deploy_at_once(self, group):
        pause_s = self.random.randint(3, 20)
        logging.info('all consumers of %s stop for %d s' % (group.name, pause_s))
        count = group.stop()
        time.sleep(pause_s)
        group.start(count)

    def burst(self, _):
        work_s = self.random.randint(4, 20)
        logging.info('a burst that takes one consumer %d s' % work_s)
        self.topic.burst(work_s * 1000 / RECORD_MS / len(LEADERS))

    def disturb(self, groups, steps, longest_pause_s):
        # The lengths are coprime, so each group has each kind of step.
        for step, target in zip(itertools.cycle(steps), itertools.cycle(self.random.sample(groups, len(groups)))):
            for group in groups:
                group.wait_healthy()
            if self.ending.wait(self.random.uniform(2, longest_pause_s)):
                return
            step(target)
            self.counts[step.__name__] += 1

    def run_long_jobs(self, group, shortest_s, longest_s, most_jobs):
        """Submits long jobs to one partition. In a consumer group, all but the first wait."""
        while not self.ending.wait(self.random.uniform(10, 90)):
            job_s, count = self.random.randint(shortest_s, longest_s), self.random.randint(1, most_jobs)
            logging.info('%s gets %d x a job of %d s' % (group.name, count, job_s))
            for member in group.members:
                member.set(job_ms=job_s * 1000)
            (partition, last), = group.topic.produce({self.random.choice(group.topic.partitions): count}, is_marked=True).items()
            wait_until('%s finishes its jobs' % group.name, lambda: group.has_processed(partition, last), count * job_s + 240)
            self.counts['long jobs'] += count

    def run_periodically(self, group):
        """Until the console can know the job's period, a pause looks like a failure. So records only wait during the later pauses."""
        first = time.monotonic()
        for number in itertools.count(1):
            group.run_once()
            self.counts['periodic runs'] += 1
            if number == LEARNING_RUNS:
                group.topic.rates = [1] * len(LEADERS)
            if self.ending.wait(first + number * self.periodic[group] - time.monotonic()):
                group.start(1).wait_healthy()  # Otherwise the job would be overdue during the control.
                return

    def restart_cluster(self, after_s):
        if not self.ending.wait(after_s):
            with self.restart_lock:
                self.restart_nodes()

    def restart_nodes(self):
        for node in self.random.sample(self.deployment.nodes, len(NODES)):
            logging.info('node %d stops' % node.node_id)
            self.judge.restarts.append([node.node_id, time.monotonic(), math.inf])
            assert node.stop() == 0
            time.sleep(self.random.uniform(2, 15))
            node.start()
            wait_until('node %d is in sync' % node.node_id, lambda: all(map(self.deployment.is_in_sync, NODES)))
            self.judge.restarts[-1][2] = time.monotonic()
            self.counts['restarts'] += 1
            time.sleep(self.random.uniform(5, 30))

    def tasks(self, seconds):
        return [(self.disturb, self.services, [self.deploy_rolling, self.deploy_at_once, self.burst], 20),
                (self.disturb, self.frameworks, [self.deploy_framework], 60),
                *((self.run_long_jobs, group, 30, 60, 3) for group in self.job_groups),
                (self.run_long_jobs, self.queue, 20, 180, 1),
                *((self.run_periodically, group) for group in self.periodic),
                (self.restart_cluster, seconds * self.random.uniform(0.3, 0.5))]
