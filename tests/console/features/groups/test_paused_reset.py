"""Tests `group reset`, `group skip` and their undo on a group with members."""

import json
import signal
import threading

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.console_process import refusal_of, start_console
from tests.support.record_batch_builder import batch_of


class Member:
    """A member of the consumer protocol that reads nothing. It commits `position` when it revokes its partition."""

    def __init__(self, node, position):
        self.conn, self.position, self.epoch, self.owned = node.connect(), position, 0, []
        self.starts, self.hangs, self.is_stopping = [], False, threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        wait_for('the assignment', lambda: self.starts)

    def heartbeat(self, **fields):
        response = self.conn.call('ConsumerGroupHeartbeat', 1, GroupId='g', MemberId='m', **fields)
        assert response['ErrorCode'] == 0, response
        return response

    def run(self):
        subscription = {'RebalanceTimeoutMs': 300000, 'SubscribedTopicNames': ['orders']}
        while not self.is_stopping.wait(0.05):
            response = self.heartbeat(MemberEpoch=self.epoch, TopicPartitions=self.owned, **subscription)
            self.epoch, assigned = response['MemberEpoch'], response['Assignment']['TopicPartitions']
            if assigned and not self.owned:
                self.position = self.position if not self.starts else committed(self.conn)
                self.starts.append(self.position)
            elif self.owned and not assigned:
                if self.hangs:
                    continue
                commit(self.conn, self.position, MemberId='m', GenerationIdOrMemberEpoch=self.epoch)
            self.owned = assigned
        self.heartbeat(MemberEpoch=-1)

    def await_starts(self, *offsets):
        wait_for(f'{len(offsets)} assignments', lambda: len(self.starts) >= len(offsets))
        assert self.starts == list(offsets)

    def stop(self):
        self.is_stopping.set()
        self.thread.join()


def commit(conn, offset, leader_epoch=-1, **identity):
    partition = {'PartitionIndex': 0, 'CommittedOffset': offset, 'CommittedLeaderEpoch': leader_epoch}
    topics = [{'Name': 'orders', 'Partitions': [partition]}]
    response = conn.call('OffsetCommit', 9, GroupId='g', Topics=topics, **identity)
    assert response['Topics'][0]['Partitions'][0]['ErrorCode'] == 0


def committed(conn):
    response = conn.call('OffsetFetch', 7, GroupId='g', Topics=[{'Name': 'orders', 'PartitionIndexes': [0]}])
    return response['Topics'][0]['Partitions'][0]['CommittedOffset']


@pytest.fixture
def node():
    """The group g is at offset 10 of 20."""
    cluster = Cluster(1, 'offsets.topic.num.partitions=1', 'group.consumer.assignment.interval.ms=0').start()
    cluster.command('topic', 'create', 'orders', '1')
    with cluster.broker(1).connect() as conn:
        wait_for('the records', lambda: conn.produce('orders', {0: batch_of([b'order'] * 20)})[0][0] == 0)
    cluster.command('group', 'reset', 'g', '10', 'orders')
    return cluster


@pytest.fixture
def member(node):
    running = Member(node.broker(1), position=12)
    yield running
    running.stop()


def test_a_reset_and_its_undo_pause_the_group(node, member):
    assert 'requires --confirm g' in refusal_of(node, 'group', 'reset', 'g', '3')
    assert 'The consumers keep running' in node.command('group', 'reset', 'g', '3', '--dry-run')
    assert 'paused group' not in node.logs()
    assert 'Reset: 1 offset of group g' in node.command('group', 'reset', 'g', '3', '--confirm', 'g')
    member.await_starts(12, 3)
    log = node.broker(1).log()
    assert log.count('paused group g to reset its offsets') == 1
    assert 'reset the offsets of group g in topic orders: partition 0 to 3 (was 12)' in log
    commit(node.broker(1).connect(), 6, MemberId='m', GenerationIdOrMemberEpoch=member.epoch)
    assert 'requires --confirm g' in refusal_of(node, 'change', 'undo', 'last')
    node.command('change', 'undo', 'last', '--confirm', 'g')
    member.await_starts(12, 3, 10)


@pytest.mark.slow
def test_a_position_ahead_of_the_commit_is_reset_too(node, member):
    node.command('group', 'reset', 'g', '10', '--confirm', 'g')
    member.await_starts(12, 10)


@pytest.mark.slow
@pytest.mark.parametrize('target', ['latest', '+5'])
def test_a_step_forward_never_goes_back(node, member, target):
    member.position = 25
    node.command('group', 'reset', 'g', target, '--confirm', 'g')
    member.await_starts(12, 25)


@pytest.mark.slow
@pytest.mark.parametrize('has_committed', [True, False])
def test_the_undo_of_a_finished_replay_repeats_nothing(node, member, has_committed):
    node.command('group', 'reset', 'g', '3', '--confirm', 'g')
    member.await_starts(12, 3)
    member.position = 18
    if has_committed:
        commit(node.broker(1).connect(), 18, MemberId='m', GenerationIdOrMemberEpoch=member.epoch)
    output = node.command('change', 'undo', 'last', '--confirm', 'g')
    assert ('has reached its former offsets again' in output) == has_committed
    assert committed(node.broker(1).connect()) == 18


@pytest.mark.slow
def test_a_partition_without_a_commit_is_never_paused(node):
    node.command('topic', 'create', 'wide', '3')
    with node.broker(1).connect() as conn:
        wait_for('the record', lambda: conn.produce('wide', {0: batch_of([b'order'])})[0][0] == 0)
    node.command('group', 'reset', 'g', '0', 'wide:0')
    member = Member(node.broker(1), position=12)
    refusal = refusal_of(node, 'group', 'reset', 'g', '1', 'wide:0', '--confirm', 'g')
    assert 'a pause could skip records in the partitions of wide that have no commit' in refusal
    refusal = refusal_of(node, 'group', 'skip', 'g', 'wide:0', '0', '--confirm', 'g', '--timeout', '5')
    assert 'the group still has members' in refusal
    assert 'paused group' not in node.logs()
    assert 'Reset: 3 offsets' in node.command('group', 'reset', 'g', 'earliest', 'wide', '--confirm', 'g')
    member.stop()


@pytest.mark.slow
def test_a_skip_accepts_progress_only_before_the_record(node, member):
    node.command('group', 'skip', 'g', 'orders:0', '12', '--confirm', 'g')
    member.await_starts(12, 13)
    member.position = 18
    assert 'offset has changed from 13 to 18' in refusal_of(
        node, 'group', 'skip', 'g', 'orders:0', '14', '--confirm', 'g'
    )
    member.await_starts(12, 13, 18)


@pytest.mark.slow
def test_the_group_goes_on_after_a_timeout(node, member):
    member.hangs = True
    output = refusal_of(node, 'group', 'reset', 'g', '3', '--confirm', 'g', '--timeout', '5')
    assert 'member m has not given up its partitions, so the offset has not moved' in output
    member.hangs = False
    member.await_starts(12, 12)


@pytest.mark.slow
def test_an_interrupt_ends_the_pause(node, member):
    member.hangs = True
    with start_console(node, 'group', 'reset', 'g', '3', '--confirm', 'g') as process:
        assert any('pausing the group' in line for line in process.stdout)
        process.send_signal(signal.SIGINT)
        assert 'the operator stopped the wait, and the offset has not moved' in process.stdout.read()
    assert process.returncode == 1
    assert 'interrupted' not in node.command('change', 'list')
    member.hangs = False
    member.await_starts(12, 12)


@pytest.mark.slow
def test_what_a_pause_cannot_do_waits_for_a_stop(node, member):
    assert 'add --when-stopped' in refusal_of(node, 'group', 'reset', 'g', 'none', '--confirm', 'g')
    assert 'add --when-stopped' in refusal_of(node, 'group', 'reset', 'g', '3', '--confirm', 'g', '--standard-apis')
    assert 'or reset this group alone' in refusal_of(node, 'group', 'reset', '*', '3')
    with start_console(node, 'group', 'reset', 'g', '3', '--when-stopped') as process:
        assert any('stop its consumers' in line for line in process.stdout)
        member.stop()
        assert 'Reset: 1 offset' in process.stdout.read()
    assert (member.starts, committed(node.broker(1).connect())) == ([12], 3)


@pytest.mark.slow
def test_a_connected_tool_does_not_prevent_a_reset(node):
    with node.broker(1).connect() as conn:
        commit(conn, 15)
        node.command('group', 'reset', 'g', '3')
        assert committed(conn) == 3


@pytest.mark.slow
@pytest.mark.parametrize('leader_epochs', [[0], [-1, -1]])
def test_a_consumer_without_membership_must_stop(node, leader_epochs):
    with node.broker(1).connect() as conn:
        for leader_epoch in leader_epochs:
            commit(conn, 15, leader_epoch)
        assert 'a client that is not a member commits' in refusal_of(node, 'group', 'reset', 'g', '3', '--confirm', 'g')
        process = start_console(node, 'group', 'reset', 'g', '3', '--when-stopped')
        assert any('stop its consumers' in line for line in process.stdout)
        commit(conn, 16)
    with process:
        assert 'Reset: 1 offset' in process.stdout.read()
    (group,) = json.loads(node.command('group', 'describe', 'g', '--sample', '0', '--format', 'json'))
    assert group['offsets'][0]['committed'] == 3


@pytest.mark.slow
@pytest.mark.needs('tmux')
def test_the_screen_asks_for_the_name(node, member):
    terminal = node.terminal(columns=80, rows=24)
    terminal.expect('orders')
    terminal.keys(':group reset g 3', 'Enter')
    terminal.expect('Press y, then type the name')
    terminal.keys('y', 'g', 'Enter')
    terminal.expect('Reset: 1 offset of group g')
    member.await_starts(12, 3)
