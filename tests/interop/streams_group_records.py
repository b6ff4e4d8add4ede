"""The streams groups of test_data_dir_compatibility.py: each broker must load the records that the other wrote."""
from tests.interop.differential.compare_responses import compare
from tests.interop.mixed_cluster import call
from tests.support.cluster import wait_for

SETTINGS = ('group.streams.initial.rebalance.delay.ms=0', 'group.streams.assignment.interval.ms=0', 'group.streams.num.standby.replicas=1',
            'group.streams.session.timeout.ms=3600000', 'group.streams.max.session.timeout.ms=3600000')
ROLES = ('ActiveTasks', 'StandbyTasks', 'WarmupTasks')
TOPOLOGY = dict(Epoch=3, Subtopologies=[dict(SubtopologyId='0', SourceTopics=['tasks'], StateChangelogTopics=[
    dict(Name='tasks-log', ReplicationFactor=1, TopicConfigs=[dict(Key='cleanup.policy', Value='compact')])])])
GROUP_ID_NOT_FOUND = 69
COORDINATOR_ERRORS = 14, 15, 16


class StreamsGroups:
    def __init__(self, broker):
        self.broker = broker
        self.described = {}
        self.call('CreateTopics', 7, Topics=[dict(Name=name, NumPartitions=4, ReplicationFactor=1) for name in ('tasks', 'tasks-log')],
                  TimeoutMs=30000)
        self.call('FindCoordinator', 0, Key='any')

    def call(self, api, version, **body):
        return call(self.broker, api, version, **body)

    def heartbeat(self, group, member, epoch, **fields):
        def attempt():
            response = self.call('StreamsGroupHeartbeat', 1, GroupId=group, MemberId=member, MemberEpoch=epoch, **fields)
            return response['ErrorCode'] not in COORDINATOR_ERRORS and response
        response = wait_for('the coordinator', attempt)
        assert response['ErrorCode'] == 0, response
        return response

    def join(self, group, member, **fields):
        return self.heartbeat(group, member, 0, RebalanceTimeoutMs=3600000, Topology=TOPOLOGY, ProcessId=member,
                              **dict.fromkeys(ROLES, []), **fields)

    def describe(self, group):
        return self.call('StreamsGroupDescribe', 1, GroupIds=[group])['Groups'][0]

    def write(self):
        """Leaves a group in which one member is revoking tasks and the other waits for them, and deletes another group."""
        group = 'streams%d' % len(self.described)
        epoch = self.join(group, 'a', UserEndpoint=dict(Host='host', Port=50000), ClientTags=[dict(Key='zone', Value='z')])['MemberEpoch']
        self.join(group, 'b', InstanceId='i', RackId='rack')
        assert self.heartbeat(group, 'a', epoch)['StandbyTasks']
        self.described[group] = self.describe(group)
        self.join('deleted', 'a')
        self.heartbeat('deleted', 'a', -1)
        assert self.call('DeleteGroups', 2, GroupsNames=['deleted'])['Results'][0]['ErrorCode'] == 0

    def check(self):
        """The heartbeats must change nothing. Different metadata hashes would raise the epoch, and a lost revocation would move tasks."""
        for group, before in self.described.items():
            for member in before['Members']:
                assert self.heartbeat(group, member['MemberId'], member['MemberEpoch'])['ActiveTasks'] is None
            # Kafka shows the partition counts of internal topics only after its next write.
            differences = [str(one) for one in compare('', before, self.describe(group)) if not one.path.endswith('Topics.Partitions')]
            assert not differences, differences
        assert self.describe('deleted')['ErrorCode'] == GROUP_ID_NOT_FOUND
