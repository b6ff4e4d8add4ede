"""Runs the image's start script without a container. tests/service/testcontainers.sh runs the real modules against the image.

Source of the settings: KafkaBuilder and ApacheConfiguration of Testcontainers for .NET, at commit 1717807a. Source of the messages:
the Kafka modules for Java 2.0.5, Rust 0.16.0 and Python 4.15.0.
"""
import json
import os

import pytest

from tests.support.cluster import Broker, free_ports
from tests.support.programs import BARNABASD, ROOT
from tests.support.software import Barnabas


class StartScript(Barnabas):
    def command(self, node):
        return ['bash', str(ROOT / 'conf/container/run.sh')]

    def is_ready(self, node):
        return 'Transitioning from RECOVERY to RUNNING' in node.out()


@pytest.mark.parametrize('log_format', ['auto', 'json'])
def test_prints_the_messages_that_testcontainers_awaits(log_format):
    node = Broker(software=StartScript())
    listeners = 'PLAINTEXT://%s,BROKER://127.0.0.1:%d,' % (node.address, *free_ports(1))
    os.symlink(BARNABASD, node.root + '/barnabasd')
    node.environment = {
        'PATH': node.root + ':' + os.environ['PATH'],
        'CLUSTER_ID': '4L6g3nShT-eMCtK--X86sw',
        'KAFKA_BROKER_ID': 1,
        'KAFKA_NODE_ID': 1,
        'KAFKA_PROCESS_ROLES': 'broker,controller',
        'KAFKA_CONTROLLER_QUORUM_VOTERS': '1@' + node.controller_address,
        'KAFKA_LISTENERS': listeners + 'CONTROLLER://' + node.controller_address,
        'KAFKA_ADVERTISED_LISTENERS': listeners,  # The module ends the list with a comma.
        'KAFKA_LISTENER_SECURITY_PROTOCOL_MAP': 'BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
        'KAFKA_INTER_BROKER_LISTENER_NAME': 'BROKER',
        'KAFKA_CONTROLLER_LISTENER_NAMES': 'CONTROLLER',
        'KAFKA_LOG_DIRS': node.data,
        'KAFKA_LOGGER_LEVEL': 'ERROR',
        'KAFKA_LOGGER_FORMAT': log_format,
    }
    with node.start().connect() as connection:
        assert connection.create_topic('orders', 1, 1) == 0
    output = json.loads(node.out())['message'] if log_format == 'json' else node.out()
    assert 'Kafka Server started' in output
    assert '[KafkaServer id=1] started' in output
