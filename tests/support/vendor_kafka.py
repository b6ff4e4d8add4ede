"""A stand-in for another vendor's Kafka: a proxy that makes Barnabas nodes answer as a row of vendors.py says.

The nodes keep the records, groups and ACLs, so a test writes to them as usual. Through the stand-in, a client sees only
the vendor's API versions, settings and refusals, and none of Barnabas's private APIs and fields. The stand-in has
neither TLS nor logins.
"""

import contextlib
import socket
import socketserver
import threading
import time

from tests.support import resources
from tests.support.kafka_client import Conn
from tests.support.protocol_codec import Reader, find_api

FIRST_PRIVATE_TAG = 10000
NOT_LEADER_OR_FOLLOWER, UNSUPPORTED_VERSION = 6, 35
TOPIC, LITERAL, READ, ALLOW = 2, 3, 3, 3
SET_ON_TOPIC, BROKER_FILE, DEFAULT = 1, 4, 5


def structs_in(struct, values):
    """Yields (schema, dict) for a decoded message and for each struct within it."""
    yield struct, values
    for field in struct.fields:
        value = values.get(field.name)
        if field.struct and value:
            for item in value if field.is_array else [value]:
                yield from structs_in(field.struct, item)


def remove_private_fields(struct, values):
    """Also removes the tagged fields that the decoder has filled in with their defaults."""
    for schema, item in structs_in(struct, values):
        for field in schema.fields:
            if field.tag is not None and (field.tag >= FIRST_PRIVATE_TAG or item.get(field.name) == field.default):
                item.pop(field.name, None)


class Client(Conn):
    """The accepted end of a connection."""

    def __init__(self, accepted):
        self.sock = accepted


class Listener(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, stand_in, node):
        super().__init__(('127.0.0.1', 0), None)
        self.stand_in, self.node, self.port = stand_in, node, self.server_address[1]

    def finish_request(self, request, _):
        request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client = Client(request)
        with (
            contextlib.suppress(OSError),
            self.node.connect(seconds=600) as upstream,
        ):  # Either side may close the connection.
            while response := self.stand_in.respond(client.receive_frame(), self.node, upstream):
                client.send_frame(response)

    def handle_error(self, request, client_address):
        super().handle_error(request, client_address)
        self.stand_in.faults.append('the stand-in raised an exception')


class StandIn:
    """Listens on loopback until the test or the fixture ends.

    address         The bootstrap list.
    topic_settings  {topic: {name: value}}, for the settings of a topic that a node would refuse.
    throttles       {API: milliseconds}. The next such response has that throttle time, and mutes its connection.
    faults          The requests that the vendor does not offer. Each has closed its connection.
    """

    def __init__(self, vendor, *nodes):
        self.vendor, self.topic_settings, self.faults = vendor, {}, []
        self.throttles, self.muted_until = {}, {}
        self.apis = {find_api(name).key: find_api(name) for name in vendor.versions}
        self.listeners = [Listener(self, node) for node in nodes]
        self.ports = {listener.node.port: listener.port for listener in self.listeners}
        self.address = ','.join(f'127.0.0.1:{port}' for port in self.ports.values())
        for listener in self.listeners:
            threading.Thread(target=listener.serve_forever, args=(0.1,), daemon=True).start()
        resources.register(self)

    def close(self):
        for listener in self.listeners:
            listener.shutdown()
            listener.server_close()

    def respond(self, frame, node, upstream):
        """Returns the response's frame, or None to close the connection."""
        time.sleep(max(self.muted_until.pop(upstream, 0) - time.monotonic(), 0))
        reader = Reader(frame)
        api, version = self.apis.get(reader.number('int16')), reader.number('int16')
        if api and api.name == 'ApiVersions':
            response = self.list_versions(api, version)
            return response and frame[4:8] + response
        if api is None or version not in self.vendor.versions[api.name]:
            self.faults.append(f'API {int.from_bytes(frame[:2])} in version {version}')
            return None
        reader.seek(0)
        header = api.request_header.decode(reader, 2 if version in api.request.flexible else 1)
        request = api.request.decode(reader, version)
        remove_private_fields(api.request, request)
        if api.name in self.vendor.refusals:
            response = {'ErrorCode': self.vendor.refusals[api.name]}
        else:
            upstream.client_id = header['ClientId']
            response = upstream.call(api.name, version, **request)
            remove_private_fields(api.response, response)
            self.replace_addresses(api, response)
            if rewrite := REWRITES.get(api.name):
                rewrite(self, request, response, node)
        if throttle_ms := self.throttles.pop(api.name, 0):
            self.muted_until[upstream] = time.monotonic() + throttle_ms / 1000
            response = ({} if api.name == 'Fetch' else response) | {
                'ThrottleTimeMs': throttle_ms
            }  # As Kafka does (KIP-219).
        encoded_header = api.response_header.encode(
            {'CorrelationId': header['CorrelationId']}, int(version in api.response.flexible)
        )
        return encoded_header + api.response.encode(response, version)

    def list_versions(self, api, version):
        keys = [
            {'ApiKey': find_api(name).key, 'MinVersion': span[0], 'MaxVersion': span[-1]}
            for name, span in self.vendor.versions.items()
        ]
        if version in self.vendor.versions[api.name]:
            return api.response.encode({'ApiKeys': keys}, version)
        return self.vendor.rejects_new_handshakes and api.response.encode(
            {'ErrorCode': UNSUPPORTED_VERSION, 'ApiKeys': keys}, 0
        )

    def replace_addresses(self, api, response):
        for _, item in structs_in(api.response, response):
            if item.get('Port') in self.ports:
                item['Port'] = self.ports[item['Port']]
            if self.vendor.cluster_id and 'ClusterId' in item:
                item['ClusterId'] = self.vendor.cluster_id

    def rewrite_metadata(self, _request, response, _node):
        response['Topics'] = [topic for topic in response['Topics'] if topic['Name'] not in self.vendor.hidden_topics]
        for topic in () if self.vendor.lists_replicas else response['Topics']:
            for partition in topic['Partitions']:
                partition.update(ReplicaNodes=[], IsrNodes=[])

    def rewrite_offsets(self, request, response, node):
        if self.vendor.followers_list_offsets or request['ReplicaId'] == -1:
            return
        with node.connect() as conn:
            leaders = conn.leaders()
        for topic in response['Topics']:
            for row in topic['Partitions']:
                if leaders.get((topic['Name'], row['PartitionIndex'])) != node.node_id:
                    row.update(ErrorCode=NOT_LEADER_OR_FOLLOWER, Offset=-1)

    def describe_topic(self, result):
        """Returns {name: (value, source)}. The topic's own settings remain if the vendor knows them."""
        rows = {}
        for source, table in (
            (DEFAULT, self.vendor.defaults),
            (BROKER_FILE, self.vendor.inherited),
            (SET_ON_TOPIC, self.vendor.own),
        ):
            rows |= {name: (value, source) for name, value in table.items()}
        own = {
            row['Name']: row['Value']
            for row in result['Configs']
            if row['ConfigSource'] == SET_ON_TOPIC and row['Name'] in rows
        }
        return rows | {
            name: (value, SET_ON_TOPIC)
            for name, value in (own | self.topic_settings.get(result['ResourceName'], {})).items()
        }

    def rewrite_configs(self, request, response, _node):
        wanted = {
            (resource['ResourceType'], resource['ResourceName']): resource['ConfigurationKeys']
            for resource in request['Resources']
        }
        for result in response['Results']:
            keys = wanted[result['ResourceType'], result['ResourceName']]
            if result['ResourceType'] == TOPIC and result['ErrorCode'] == 0:
                rows = self.describe_topic(result).items()
                result['Configs'] = [
                    {'Name': name, 'Value': value, 'ConfigSource': source}
                    for name, (value, source) in rows
                    if not keys or name in keys
                ]
            elif not self.vendor.describes_brokers:
                result['Configs'] = []

    def rewrite_groups(self, _request, response, node):
        if not self.vendor.lists_empty_groups:
            with node.connect() as conn:
                running = {
                    group['GroupId'] for group in conn.call('ListGroups', 4)['Groups'] if group['GroupState'] != 'Empty'
                }
            response['Groups'] = [group for group in response['Groups'] if group['GroupId'] in running]

    def rewrite_acls(self, request, response, _node):
        if response['ErrorCode'] == 0 and request['ResourceTypeFilter'] <= TOPIC:  # 1 matches any type.
            for principal, topic in self.vendor.acls:
                acl = {'Principal': principal, 'Host': '*', 'Operation': READ, 'PermissionType': ALLOW}
                response['Resources'].append(
                    {'ResourceType': TOPIC, 'ResourceName': topic, 'PatternType': LITERAL, 'Acls': [acl]}
                )

    def rewrite_quotas(self, request, response, _node):
        for entity, key, limit in () if request['Components'] else self.vendor.quotas:
            parts = [{'EntityType': kind, 'EntityName': name} for kind, name in entity.items()]
            response['Entries'].append({'Entity': parts, 'Values': [{'Key': key, 'Value': limit}]})


REWRITES = {
    'Metadata': StandIn.rewrite_metadata,
    'ListOffsets': StandIn.rewrite_offsets,
    'DescribeConfigs': StandIn.rewrite_configs,
    'ListGroups': StandIn.rewrite_groups,
    'DescribeAcls': StandIn.rewrite_acls,
    'DescribeClientQuotas': StandIn.rewrite_quotas,
}
