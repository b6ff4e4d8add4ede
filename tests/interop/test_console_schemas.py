"""Runs python/check_schemas.py, in an interpreter of its own because it needs a newer confluent-kafka than the other tests."""
import subprocess

import pytest

from tests.interop.mixed_cluster import stop_and_check
from tests.support.downloads import python_command
from tests.support.java import apicurio
from tests.support.programs import ROOT

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

REQUIREMENTS = ('confluent-kafka[avro,json,protobuf]==2.16.2', 'protobuf==7.37.1', 'fastavro==1.14.0')


@pytest.mark.parametrize('registry', ['stand-in', 'apicurio'])
def test_console_decodes_like_the_deserializers(broker, cleanup, registry):
    urls = [cleanup.enter_context(apicurio())] if registry == 'apicurio' else []
    command = python_command('-m', 'tests.interop.python.check_schemas', broker.address, *urls, requirements=REQUIREMENTS)
    subprocess.run(command, cwd=ROOT, check=True)
    stop_and_check(broker)
