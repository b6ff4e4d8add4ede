"""Reads a node's metrics endpoint, and commits offsets so that it has group lag to report."""
import http.client
import re

from tests.support.cluster import free_ports
from tests.support.kafka_client import Conn


class Endpoint:
    """A free address for metrics.listener. Start a node with `setting`."""

    def __init__(self):
        self.port = free_ports(1)[0]
        self.address = '127.0.0.1:%d' % self.port
        self.setting = 'metrics.listener=' + self.address

    def get(self, path, method='GET'):
        """Returns (status, body), or (None, '') if nothing listens."""
        conn = http.client.HTTPConnection(self.address, timeout=60)
        try:
            conn.request(method, path)
            response = conn.getresponse()
            return response.status, response.read().decode()
        except ConnectionRefusedError:
            return None, ''
        finally:
            conn.close()

    def scrape(self):
        """Returns {series as written: value}."""
        status, body = self.get('/metrics')
        assert status == 200, (status, body)
        samples = re.findall(r'(?m)^(\w.*) (\S+)$', body)
        assert len(dict(samples)) == len(samples), 'a series is repeated'
        return {series: float(value) for series, value in samples}


def users_setting(**passwords):
    """Returns the setting that gives the endpoint these users."""
    return ('listener.name.metrics.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required %s;'
            % ' '.join('user_%s="%s"' % user for user in passwords.items()))


def set_quota(conn, entity, **values):
    """`entity` maps 'user' or 'client-id' to a name, or to None for the default."""
    entry = dict(Entity=[dict(EntityType=key, EntityName=name) for key, name in entity.items()],
                 Ops=[dict(Key=key, Value=value) for key, value in values.items()])
    assert conn.call('AlterClientQuotas', 0, Entries=[entry])['Entries'][0]['ErrorCode'] == 0


def find_coordinator(conn, key, key_type=0):
    """Returns (node id, address), or None if the coordinator is not available yet."""
    response = conn.call('FindCoordinator', 1, Key=key, KeyType=key_type)
    return None if response['ErrorCode'] else (response['NodeId'], '%(Host)s:%(Port)d' % response)


def commit(conn, group, topic, offsets):
    """Commits {partition: offset}. Returns the coordinator's node id, or None if the commit should be retried."""
    found = find_coordinator(conn, group)
    if not found:
        return None
    with Conn(found[1]) as coordinator:
        return None if any(coordinator.commit_offsets(group, topic, offsets).values()) else found[0]
