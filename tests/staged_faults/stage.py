"""What a fault uses to start its application, to state what the console must show, and to follow the console's advice.

A fault is a generator that takes a Stage. It starts what it needs while the cluster is healthy, and yields. It then injects the fault, and
yields a Finding. Once the run has judged the console, it confirms the fault's effect with the clients, follows the advice or repairs the
fault as an operator would, and verifies the outcome.
"""
import dataclasses
import logging
import re
import shlex

from tests.staged_faults.applications import Group, Topic
from tests.staged_faults.deployment import wait_until

HARMLESS = 'idle', 'catching up', 'restoring'
# The words that follow the name of a group on the screen, for each value of `diagnosis` in JSON.
PHRASES = {
    'awaits member': 'waits for a member', 'catching up': 'is catching up', 'discards records': 'discards', 'falls behind': 'is falling behind',
    'hot partition': 'has a hot partition', 'jumped back': 'jumped back', 'keeps rebalancing': 'keeps rebalancing', 'locks expire': r'.*\blocks?\b',
    'members left': 'has lost its consumers', 'open transaction': 'is blocked by', 'partition unavailable': '',
    'restoring': '(is restoring|restores)', 'slow consumers': 'has slow consumers', 'slow member': 'has a slow member', 'stuck': 'is stalled',
    'too few consumers': 'has too few consumers', 'write refused': 'cannot store its'}


class Missed(AssertionError):
    """The output of a command was wrong or late. Unlike other failures, a few of these are tolerated."""


@dataclasses.dataclass
class Finding:
    """What the console must say about a fault."""
    pattern: str = None  # Matches its line on the first screen. None if the screen must have no line for the fault.
    group: Group = None  # The application that the line names.
    diagnoses: tuple = ()  # The right values of `diagnosis` in JSON. Empty if the cause is outside the group, and any value is right.
    fields: dict = dataclasses.field(default_factory=dict)  # Further fields of the diagnosis in `group describe`.
    topic: Topic = None  # The topic that the line names instead of a group, and
    key: str = None  # the key of that cause in `cluster check`.
    client: str = None  # The client id that is to blame.
    is_dated: bool = False  # The brokers know when the fault began, so each time in the line must be that time.
    details: str = None  # Matches the cause, which must be at most two keys away.
    harms: tuple = ()  # The findings that must be below this one.
    names_stalled_offset: bool = False  # The text must have a partition that does not advance, and its committed offset.
    usual_pause_s: int = 0  # Postpones the deadline.
    unfit_broker: int = None  # The id of a broker that must not get leaders.
    is_fixed: object = None  # For a fault with a safe remedy, returns true once that remedy has worked.
    # on_call.py judges by the rest.
    notice: str = None  # If clients are to blame, `ok` is right together with a notice that matches this pattern.
    must_warn: bool = False  # Nodes have lost a link that they need, so `ok` is wrong even while all clients work.
    limited_broker: int = None  # This broker admits only some of the consoles that ask at the same time.

    @property
    def subject(self):
        """The name of the application, or None for a fault of the cluster."""
        return (self.group or self.topic) and (self.group or self.topic).name

    @property
    def is_failing_application(self):
        return bool(self.subject) and not set(self.diagnoses) & set(HARMLESS)


def diagnosed(group, *diagnoses, client=None, partition=None, **options):
    fields = ({'client_id': client} if client else {}) | ({} if partition is None else dict(topic=group.topic.name, partition=partition))
    pattern = '%s (%s)' % (group.name, '|'.join(PHRASES[name] for name in diagnoses))
    return Finding(pattern, group, diagnoses, fields, client=client, **options)


def diagnosis_of(cause):
    """Returns the name of the diagnosis in a cause of `cluster check` or in a group, or None."""
    diagnosis = cause.get('diagnosis')
    return diagnosis['cause'] if isinstance(diagnosis, dict) else diagnosis


def commands_of(cause):
    return [shlex.split(command)[1:] for command in cause['commands'] or []]


class Stage:
    """The part of a run that belongs to one fault."""

    def __init__(self, run, fault):
        self.run, self.deployment, self.random, self.notes = run, run.deployment, run.random, run.report.notes
        self.client, self.protocol = run.client, run.protocol
        self.group = self.finding = None
        self.poison = None  # The (partition, offset) of the record on which the group fails.
        self.may_skip = set()  # The (partition, offset) of each record that the group need not process.
        self.found = None  # The cause in `cluster check` whose advice is followed.
        self.name, self.steps = getattr(fault, 'func', fault).__name__, fault(self)
        next(self.steps)

    def inject(self):
        self.finding = next(self.steps)
        return self.finding

    def repair(self):
        next(self.steps, None)

    def choose(self, *variants):
        self.notes.append(self.random.choice(variants))
        return self.notes[-1]

    def choose_node(self, nodes=None):
        """The probes cope with a fault of any node. Applications rely on the first nodes, so beside them it affects the last."""
        node = self.random.choice(nodes or self.deployment.nodes) if self.run.operator else self.deployment.nodes[-1]
        self.notes.append('node %d' % node.node_id)
        return node

    def start(self, members=None, partitions_each=None, rate=None, kind=Group, leaders=None, nodes=(), **options):
        """Returns a group that keeps up. By default, node 1 leads its partitions."""
        members, rate = members or self.random.randint(1, 3), rate or self.random.randint(2, 10)
        leaders = leaders or [1] * members * (partitions_each or self.random.randint(1, 3))
        logging.info('%d members, %d partitions with %.1f records/s each' % (members, len(leaders), rate))
        topic = Topic(self.deployment, leaders, 0, nodes)  # A JVM that starts slowly would otherwise find a backlog.
        self.group = kind(self.deployment, topic, self.client if kind is Group else 'java', self.protocol, **options).start(members)
        self.group.wait_healthy()
        topic.rates = [rate] * len(leaders)
        return self.group

    def add_poison(self, partition):
        self.poison = partition, self.group.topic.produce({partition: 1}, is_marked=True)[partition]
        logging.info('the poison record is %s-%d at offset %d' % (self.group.topic.name, *self.poison))

    def is_right_skip(self, words):
        """Returns whether a command skips no further than the poison record. A crash holds back all partitions, so any of them may have
        the placeholder OFFSET, which the operator replaces only after finding a bad record there.
        """
        if not self.poison or words[:3] != ['group', 'skip', self.group.name]:
            return False
        return words[4] == 'OFFSET' or (words[3] == '%s:%d' % (self.group.topic.name, self.poison[0]) and int(words[4]) <= self.poison[1])

    def execute(self, *words, timeout_s=30):
        return self.deployment.ask(shlex.join([*words, '--timeout', str(timeout_s)]))

    @property
    def advice(self):
        if not self.found:
            raise Missed('there is no advice to follow')
        return self.found

    def advised(self, prefix):
        return [words for words in commands_of(self.advice) if ' '.join(words).startswith(prefix)]

    def follow(self, prefix, confirm=None):
        """Runs the advised command that starts with `prefix`, and returns its output."""
        assert self.advised(prefix), 'the advice has no command "%s": %s' % (prefix, self.advice['remedy'])
        words = self.advised(prefix)[0]
        done = self.execute(*words, *['--confirm', confirm] if confirm and '--confirm' not in words else [])
        assert done.status == 0, 'barnabas %s exited with %d' % (shlex.join(words), done.status)
        return done.stdout

    def expect_words(self, pattern):
        match = re.search(pattern, self.advice['remedy'])
        assert match, 'the advice does not say "%s": %s' % (pattern, self.advice['remedy'])
        return match

    def skip_poison(self, is_often_empty=False):
        """Skips the poison record. Unless the group is often empty, the console may tell the operator to stop its consumers."""
        group, (partition, offset) = self.group, self.poison
        committed = self.deployment.committed_offsets(group.name).get((group.topic.name, partition), offset)
        words = 'group', 'skip', group.name, '%s:%d' % (group.topic.name, partition), str(offset), '--confirm', group.name
        done = self.execute(*words)
        if done.status != 0 and 'with a longer --timeout' in done.stdout + done.stderr:  # A killed member has a session of 45 s.
            self.notes.append('repeated the skip')
            done = self.execute(*words, timeout_s=120)
        if done.status != 0 and not is_often_empty and re.search(r'[Ss]top\b.*(consumers|members|instances)', done.stdout + done.stderr):
            self.notes.append('stopped for the skip')
            count = group.stop()
            wait_until('the group is empty', lambda: self.deployment.read_json('group describe ' + group.name)[0]['state'] == 'Empty')
            done = self.execute(*words)
            group.start(count)
        assert done.status == 0, 'group skip exited with %d' % done.status
        copies = self.deployment.broker(1).kcat('-C', '-e', '-q', '-t', group.topic.name + '.dlq', '-s', 'value=>i')
        self.may_skip = {(partition, int(sequence)) for sequence in copies.split()}
        assert self.may_skip == {(partition, sequence) for sequence in range(committed, offset + 1)}, (
            'the dead-letter topic does not have exactly the offsets %d to %d: %s' % (committed, offset, sorted(self.may_skip)))

    def expect_recovery(self):
        ends = list(self.group.topic.produced)
        wait_until('the group processes new records of every partition', lambda: all(map(int.__gt__, self.group.positions, ends)))
        self.group.wait_healthy()

    def expect_falling_lag(self):
        wait_until('every member has its partitions', self.group.is_balanced)
        target = sum(self.group.lags()) - 2 * sum(self.group.topic.rates)  # The margin exceeds the effect of batching.
        wait_until('the lag falls', lambda: sum(self.group.lags()) < target or self.group.is_caught_up())
