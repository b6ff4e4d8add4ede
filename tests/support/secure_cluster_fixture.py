"""Clusters with TLS, SCRAM and ACLs. Every user has the password PASSWORD."""
import os

from tests.support.certificates import Authority
from tests.support.cluster import Cluster
from tests.support.sasl_clients import SCRAM_MODULE

MECHANISM, PASSWORD = 'SCRAM-SHA-512', 'secret'
AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'


def jaas(user):
    return '%s username="%s" password="%s";' % (SCRAM_MODULE, user, PASSWORD)


def format_with_users(node):
    node.format(*('--add-scram=%s=[name=%s,password=%s]' % (MECHANISM, user, PASSWORD) for user in ('node', 'admin', 'app')))


def scram_settings(*listeners):
    """Returns the settings with which the nodes log in to each other as "node"."""
    return (['sasl.%s=%s' % (key, MECHANISM) for key in ('enabled.mechanisms', 'mechanism.controller.protocol', 'mechanism.inter.broker.protocol')] +
            ['listener.name.%s.scram-sha-512.sasl.jaas.config=%s' % (name, jaas('node')) for name in listeners])


def java_settings(authority, user):
    return ['security.protocol=SASL_SSL', 'sasl.mechanism=' + MECHANISM, *authority.settings(), 'sasl.jaas.config=' + jaas(user)]


def log_in(cluster, authority, user):
    """Makes the cluster's librdkafka clients log in as `user`, and its console as "admin"."""
    common = ['security.protocol=SASL_SSL', 'sasl.mechanism=' + MECHANISM]
    cluster.client_settings = common + ['ssl.ca.location=' + authority.certificate, 'sasl.username=' + user, 'sasl.password=' + PASSWORD]
    path = os.path.join(cluster.root, 'admin.properties')
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), 'w') as file:
        file.write('\n'.join(java_settings(authority, 'admin')))
    cluster.console_options = ['--command-config', path]


class SecureCluster(Cluster):
    """Every listener uses SASL_SSL. Clients log in as "app", which has no ACLs at first."""

    def __init__(self, count, *settings, **options):
        self.authority = Authority()
        super().__init__(
            count, 'listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL', 'inter.broker.listener.name=PLAINTEXT',
            *self.authority.settings(self.authority.issue()), AUTHORIZER, 'super.users=User:node;User:admin',
            *scram_settings('plaintext', 'controller'), *settings, **options)
        for broker in self.brokers:
            format_with_users(broker)
        log_in(self, self.authority, 'app')
