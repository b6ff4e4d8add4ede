"""Compares how Apache Kafka and barnabasd authorize requests.

Each case of authorization_cases.py is sent in every version and on every listener that offers its API, as a user with no
rights, the minimal rights, all but one of those, and all rights except for a Deny ACL. Exits with 1 on an unexplained
difference, an advertised API version without a case, or a listed right that makes no difference to Kafka.
"""
import argparse
import itertools
import signal
import sys
import types

from tests.support.cluster import free_ports

from .__main__ import advertised_versions
from .authorization_cases import CASES, GROUPS, TOPICS, USER, acl, acl_filter, streams_join, users
from .broker_fixtures import TIMEOUT_MS, Connection, NodeError, start_nodes
from .compare_responses import compare, outcomes
from .normalize_ids import Aliases
from .report import Report
from .scenario import Exchange

LISTENERS = ('broker', 'controller')
ALL_RIGHTS = ['All Topic *', 'All Group *', 'All TransactionalId *', 'All Cluster']
CONNECTIONS = {}
MARKERS = itertools.count()


def add_user_listeners(process):
    """Adds a SASL listener of each kind for the user. The nodes and the fixtures remain anonymous super users."""
    process.user_ports = dict(zip(LISTENERS, free_ports(2)))
    jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_%s="secret" user_bob="secret";' % USER
    process.settings += [
        'listeners=PLAINTEXT://%s,CONTROLLER://%s,USERS://127.0.0.1:%d,OPERATORS://127.0.0.1:%d' % (
            process.address, process.controller_address, *process.user_ports.values()),
        'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT,OPERATORS:SASL_PLAINTEXT',
        'controller.listener.names=CONTROLLER,OPERATORS', 'inter.broker.listener.name=PLAINTEXT', 'sasl.enabled.mechanisms=PLAIN',
        'listener.name.users.plain.sasl.jaas.config=' + jaas, 'listener.name.operators.plain.sasl.jaas.config=' + jaas,
        'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:ANONYMOUS',
        'delegation.token.secret.key=secret']


def log_in(node, listener, user=USER):
    connection = Connection(node, node.process.user_ports[listener])
    for step, fields in (('SaslHandshake', dict(Mechanism='PLAIN')), ('SaslAuthenticate', dict(AuthBytes=b'\0%s\0secret' % user.encode()))):
        connection.send(step, 1, fields)
        if (response := connection.receive()).get('ErrorCode') != 0:
            raise NodeError('%s: %s failed: %s' % (node.name, step, response))
    return connection


def call_as_user(node, listener, api, version, body):
    """Reuses the user's connection, so that changes of ACLs are seen to affect open connections."""
    connection = CONNECTIONS.pop((node, listener), None) or log_in(node, listener)
    connection.send(api, version, body)
    response = connection.receive()
    if 'Failure' in response or api.startswith('Sasl'):
        connection.socket.close()
    else:
        CONNECTIONS[node, listener] = connection
    return response


def set_rights(nodes, rights):
    """Replaces all ACLs. A last, unique ACL shows when the broker's and the controller's authorizers have them."""
    marker = 'marker-%d' % next(MARKERS)
    for node in nodes:
        node.call('DeleteAcls', 3, Filters=[acl_filter()])
        if outcomes(node.call('CreateAcls', 3, Creations=[acl(right) for right in rights + ['Describe User ' + marker]])) != {0}:
            raise NodeError('%s rejected the ACLs %s' % (node.name, rights))
        for connection in (node.control, CONNECTIONS[node, 'super user']):
            def has_marker():
                connection.send('DescribeAcls', 3, acl_filter(ResourceNameFilter=marker))
                return connection.receive().get('Resources')
            node.wait('the ACLs', has_marker)


def restore_resources(node):
    """Creates the topics and the committed offsets that the cases use, if a request has deleted them."""
    created = node.call('CreateTopics', 7, Topics=[dict(Name=name, NumPartitions=1, ReplicationFactor=1) for name in TOPICS], TimeoutMs=TIMEOUT_MS)
    if 0 in outcomes(created):
        node.await_metadata()
    for group in GROUPS:
        node.call('OffsetCommit', 2, GroupId=group, Topics=[dict(Name=name, Partitions=[dict(CommittedOffset=7)]) for name in TOPICS])


def begin_transactions(node):
    for name in GROUPS:
        producer = node.call('InitProducerId', 0, TransactionalId=name, TransactionTimeoutMs=900000)
        node.call('AddPartitionsToTxn', 0, V3AndBelowTransactionalId=name, V3AndBelowProducerId=producer['ProducerId'],
                  V3AndBelowTopics=[dict(Name=topic, Partitions=[0]) for topic in TOPICS])


def start_consumer_group(node):
    node.call('CreateTopics', 7, Topics=[dict(Name='consumed', NumPartitions=1, ReplicationFactor=1)], TimeoutMs=TIMEOUT_MS)
    node.await_metadata()
    node.call('ConsumerGroupHeartbeat', 1, GroupId='consumers', MemberId='member', RebalanceTimeoutMs=TIMEOUT_MS,
              SubscribedTopicNames=['consumed'], TopicPartitions=[])
    node.call('StreamsGroupHeartbeat', 0, **streams_join('streams', SourceTopics=['consumed']))


def start_share_groups(node):
    def is_assigned():
        response = node.call('ShareGroupHeartbeat', 1, GroupId='sharers', MemberId='member', SubscribedTopicNames=['consumed'])
        return response['Assignment'] and response['Assignment']['TopicPartitions']
    node.wait('a share assignment', is_assigned)
    node.call('AlterShareGroupOffsets', 0, GroupId='idle', Topics=[dict(TopicName='consumed', Partitions=[{}])])


def create_tokens(node):
    connection = log_in(node, 'broker', 'bob')
    node.tokens = []
    for renewers in users(USER), []:
        connection.send('CreateDelegationToken', 3, dict(Renewers=renewers))
        node.tokens.append(connection.receive())
    connection.socket.close()


def send(nodes, report, case, rights, listener, version):
    """Compares the responses to one request, and returns Kafka's."""
    exchange = Exchange('%s  # %s listener, %s' % (case.api, listener, rights), case.api, version, None, case.label, False)
    for node in nodes:
        ids = {topic['Name']: topic['TopicId'] for topic in node.call('Metadata', 12, Topics=[dict(Name=name) for name in TOPICS])['Topics']}
        exchange.body = case.body(types.SimpleNamespace(version=version, ids=ids, apis=node.apis, tokens=node.tokens)) if callable(case.body) else case.body
        if case.prepare:
            case.prepare(node)
        aliases = Aliases(node)
        aliases.locations.update({str(port): '<%s port>' % name for name, port in node.process.user_ports.items()})
        aliases.normalize('Metadata', dict(Topics=[dict(Name=name, TopicId=ids[name]) for name in TOPICS]))
        response = call_as_user(node, listener, case.api, version, aliases.resolve(exchange.body))
        exchange.responses.append(aliases.normalize(case.api, case.decode(node.apis, response) if case.decode else response))
        if case.deletes:
            restore_resources(node)
    if case.verdict_only and not any('AUTHORIZATION' in outcome for response in exchange.responses for outcome in outcomes(response)):
        exchange.responses = [dict(Failure=response.get('Failure')) for response in exchange.responses]
    report.add(exchange, list(compare(case.api, *exchange.responses)))
    return exchange.responses[0]


def run_case(nodes, report, case, targets):
    """Returns the rights of the case without which Kafka responds the same."""
    def responses_with(rights):
        set_rights(nodes, rights)
        return [send(nodes, report, case, rights, *target) for target in targets]

    insufficient = {right: responses_with([other for other in case.rights if other != right]) for right in case.rights}
    if len(case.rights) > 1:
        responses_with([])
    minimal = responses_with(case.rights)
    for right in case.rights or ALL_RIGHTS[-1:]:
        responses_with(ALL_RIGHTS + ['Deny ' + right])
    for rights in case.also:
        responses_with(rights)
    return [right for right, responses in insufficient.items() if responses == minimal]


def main(argv):
    parser = argparse.ArgumentParser(prog='python3 -m tests.interop.differential.authorization', description=__doc__)
    parser.add_argument('--verbose', action='store_true', help='print every request and response')
    parser.add_argument('--scenario', action='append', metavar='API', choices=sorted({case.api for case in CASES}),
                        help='run only the cases of this API (repeatable)')
    parser.add_argument('--quick', action='store_true', help='send only the oldest and the newest version of each case')
    arguments = parser.parse_args(argv)
    print('Starting barnabasd and Apache Kafka', flush=True)
    nodes = start_nodes(add_user_listeners)
    advertised = {listener: advertised_versions(nodes[1].apis, call_as_user(nodes[1], listener, 'ApiVersions', 0, {})) for listener in LISTENERS}
    uncovered = {(api, listener, version) for listener in LISTENERS for api, versions in advertised[listener].items() for version in versions}
    report, failures = Report(arguments.verbose), []
    for node in nodes:
        CONNECTIONS[node, 'super user'] = Connection(node, node.controller_port)
        restore_resources(node)
        begin_transactions(node)
        start_consumer_group(node)
        start_share_groups(node)
        create_tokens(node)
    for number, case in enumerate(CASES, 1):
        targets = [(listener, version) for listener in LISTENERS if case.listener in (None, listener)
                   for version in advertised[listener].get(case.api, ()) if case.since <= version <= case.until]
        uncovered -= {(case.api, *target) for target in targets}
        if arguments.quick:
            targets = [target for target in targets if target[1] in (targets[0][1], targets[-1][1])]
        try:
            if case.api in (arguments.scenario or [case.api]):
                failures += ['%s does not need %s' % (case.api, right) for right in run_case(nodes, report, case, targets)]
        except (NodeError, ConnectionError) as error:
            report.print_differences()
            sys.exit('%s\n%s: %s' % (nodes[1].process.log()[-4000:], case.api, error))
        if number % 20 == 0:
            print('%d of %d cases' % (number, len(CASES)), flush=True)
    failures += ['No case for %s on the %s listener in version %d' % target for target in sorted(uncovered)]
    if status := nodes[1].process.stop():
        failures.append('%s\nbarnabasd exited with %d' % (nodes[1].process.log()[-4000:], status))
    report.print_differences()
    print('', *failures, sep='\n')
    print('%d requests of %d APIs compared, %d unexplained differences' % (report.requests, len(report.versions), len(report.unexplained)))
    return 1 if failures or report.unexplained else 0


if __name__ == '__main__':
    # Turn SIGTERM into a normal exit, which stops the brokers.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(main(sys.argv[1:]))
