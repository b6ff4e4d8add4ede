"""A node without an authorizer in a cluster with ACLs. Source: "ACLs" in common/docs/security.md."""

import subprocess

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.secure_cluster_fixture import AUTHORIZER

SECURED = [AUTHORIZER, 'super.users=User:ANONYMOUS']
FORGOTTEN = ['authorizer.class.name=', 'super.users=']
SECURITY_DISABLED, EXIT_REFUSED = 54, 3


def create_acl(node):
    acl = {'ResourceType': 2, 'ResourceName': 'orders', 'ResourcePatternType': 3, 'Operation': 3, 'PermissionType': 3}
    return node.connect().call('CreateAcls', 2, Creations=[{**acl, 'Principal': 'User:ann', 'Host': '*'}])['Results'][0]


def check_config(node):
    return subprocess.run([*node.arguments(), '--check-config'], capture_output=True, text=True, check=False)


def assert_refuses_to_start(node):
    assert node.start(wait=False).process.wait(120) == EXIT_REFUSED
    assert 'the cluster has ACLs, but this node has no authorizer' in node.log()


def test_a_node_ignores_acls_only_on_request():
    node = Cluster(1, *SECURED).start().broker(1)
    assert create_acl(node)['ErrorCode'] == 0
    node.stop()
    node.settings += FORGOTTEN
    assert 'has ACLs, but this node has no authorizer' in check_config(node).stderr
    assert_refuses_to_start(node)
    node.settings.append('authorizer.class.name=none')
    assert check_config(node).returncode == 0
    assert node.start().connect().create_topic('orders', 1, 1) == 0


def test_a_running_broker_without_an_authorizer_prevents_acls():
    cluster = Cluster(2, *SECURED, controllers=1)
    first, second = cluster.brokers
    second.settings += FORGOTTEN
    cluster.start()
    result = create_acl(first)
    assert (result['ErrorCode'], 'on broker 2' in result['ErrorMessage']) == (SECURITY_DISABLED, True)
    second.stop()
    wait_for('the ACL', lambda: create_acl(first)['ErrorCode'] == 0)
    assert_refuses_to_start(second)  # Its own disk does not have the ACL yet.
    second.settings += SECURED
    assert create_acl(second.start())['ErrorCode'] == 0


@pytest.mark.slow
def test_a_controller_without_an_authorizer_does_not_start():
    cluster = Cluster(3, *SECURED)
    controller = cluster.broker(3)
    controller.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + controller.controller_address]
    assert create_acl(cluster.start().broker(1))['ErrorCode'] == 0
    controller.stop()
    controller.settings += FORGOTTEN
    assert_refuses_to_start(controller)
