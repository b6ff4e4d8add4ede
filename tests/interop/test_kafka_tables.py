"""Compares Barnabas's tables, and the expected values of a unit test, with what Kafka's classes say."""
import subprocess
import sys

import pytest

from tests.support.downloads import kafka_version
from tests.support.java import java_client
from tests.support.programs import ROOT, need

pytestmark = pytest.mark.interop


def compare_release(version, status):
    need('mvn', 'javac')
    done = subprocess.run([sys.executable, '-B', '-m', 'tests.interop.compare_release', '--no-build', version],
                          cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == status, done.stdout + done.stderr
    return done


def test_reference_release_does_not_differ():
    compare_release(kafka_version(), 0)


def test_previous_release_differs_as_known():
    """The expected lines are what Kafka changed from 4.3.1 to 4.4.0. To update them, save the command's output without its last line."""
    expected = (ROOT / 'tests/interop/compare_release/kafka-4.3.1.txt').read_text()
    assert compare_release('4.3.1', 1).stdout.splitlines()[:-1] == expected.splitlines()


@pytest.mark.parametrize('version, message', [
    ('4.3', 'give a release from 4.0.0 on'), ('3.9.1', 'give a release from 4.0.0 on'),
    pytest.param('4.3.99', 'cannot download Apache Kafka 4.3.99', marks=pytest.mark.long)])
def test_unusable_release(version, message):
    assert message in compare_release(version, 2).stderr


def test_uniform_assignor():
    expected = (ROOT / 'tests/unit/coordinator/uniform_assignments.txt').read_bytes()
    assert subprocess.check_output(java_client('UniformAssignments', 150)) == expected
