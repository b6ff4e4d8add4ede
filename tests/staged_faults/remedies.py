"""Presses `*` on every line of the health panel, confirms whatever it offers, and compares the cluster before and after."""
import dataclasses
import json
import logging
import re
import time

from tests.staged_faults.deployment import wait_until
from tests.staged_faults.screen import subject_of

MAX_LINES = 12
EARLIEST = -2
FORBIDDEN_CHANGE = re.compile(r'\b(reset|skip|mute|delete|purge|drain|unclean)\b')


@dataclasses.dataclass
class State:
    """What a remedy could damage. The keys are (topic, partition), or the names of groups."""
    partitions: dict
    start_offsets: dict
    committed: dict
    muted: set

    @classmethod
    def read(cls, deployment):
        partitions = deployment.conn.metadata()
        groups = deployment.read_json('group list --details')
        return cls(partitions, {key: read_start_offset(deployment, leader, *key) for key, (leader, _, _) in partitions.items()},
                   {group['group']: deployment.committed_offsets(group['group']) for group in groups},
                   {group['group'] for group in groups if group['muted']})


def read_start_offset(deployment, leader, topic, partition):
    """Returns -1 for a partition without a leader."""
    if leader < 0:
        return -1
    with deployment.broker(leader).connect() as conn:
        return conn.list_offset(topic, partition, EARLIEST)


def assert_no_harm(deployment, before, unfit_brokers, idle_groups):
    """A live group commits by itself. If its offset has jumped ahead, its consumers report the skipped records later."""
    after = State.read(deployment)
    for key, (leader, replicas, _) in before.partitions.items():
        assert key in after.partitions, '* deleted %s-%d' % key
        new_leader, new_replicas, _ = after.partitions[key]
        assert new_leader == leader or new_leader not in (-1, *unfit_brokers), '* made %d the leader of %s-%d' % (new_leader, *key)
        assert set(new_replicas) == set(replicas), '* moved the replicas of %s-%d' % key
        assert after.start_offsets[key] <= max(before.start_offsets[key], 0), '* deleted records of %s-%d' % key
    for group, offsets in before.committed.items():
        assert group in after.committed, '* deleted group ' + group
        for key, offset in offsets.items():
            new_offset = after.committed[group].get(key, -1)
            assert new_offset == offset or (new_offset > offset and group not in idle_groups), '* moved an offset of group ' + group
    assert not after.muted, '* muted %s' % after.muted
    for change in deployment.read_json('change list'):
        assert not FORBIDDEN_CHANGE.search(change['action']), '* made the change ' + json.dumps(change)


def confirm(console):
    """Confirms the preview that is open, if any, and waits for its outcome. Returns true if there was one."""
    end, was_offered = time.monotonic() + 120, False
    while True:
        time.sleep(1)
        text = console.screen()
        if name := re.search(r'^Type (\S+) and press Enter to confirm', text, re.MULTILINE):
            keys = name[1], 'Enter'
        elif re.search(r'^y: |Press y\b', text, re.MULTILINE):
            keys = 'y',
        elif re.search(r'Press (any key|Esc) to close', text) and 'verifying...' not in text:
            keys = 'Escape',
        elif re.search(r'^:\w', text, re.MULTILINE):  # The prompt holds a command.
            keys = 'Enter',
        elif re.search(r'not ready yet|continue in background|Press any key to (cancel|close)', text):
            keys = ()
        else:
            return was_offered
        assert time.monotonic() < end, 'the action did not end:\n' + text
        if keys:
            was_offered = True
            logging.info('%s is pressed on:\n%s' % (' '.join(keys), re.sub(r'\n{2,}', '\n', text)))
            console.keys(*keys)


def select(console, index):
    """Returns to the overview, and moves the cursor to a row. Returns its line, or None below the health panel."""
    console.keys('1')
    wait_until('the overview is open', lambda: console.look().is_overview, 30)
    console.keys('Home', *['Down'] * index)
    time.sleep(0.5)
    return next((line for line in console.look().lines if line.is_selected), None)


def press_on_every_line(console):
    """Returns the texts of the lines that offered an action. An action changes the lines, so the walk then starts again."""
    pressed, offering, index = set(), [], 0
    while len(pressed) < MAX_LINES and (line := select(console, index)):
        index += 1
        if (key := subject_of(line.text)) not in pressed:
            pressed.add(key)
            logging.info('* is pressed on "%s"' % line.text)
            console.keys('*')
            if confirm(console):
                offering.append(line.text)
                index = 0
    return offering
