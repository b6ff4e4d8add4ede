"""Runs Apache Kafka's own integration tests. Their results and logs are kept in the folder kafka-tests of the build."""
import subprocess
import sys

import pytest

from tests.support.programs import ROOT, built

pytestmark = pytest.mark.needs("java", "javac", "mvn")


def run(*arguments):
    command = [sys.executable, "-B", "-m", "tests.interop.kafka_tests", "--retry", "--output", built("kafka-tests"), *arguments]
    with subprocess.Popen(command, cwd=ROOT) as runner:
        try:
            assert runner.wait() == 0
        finally:
            runner.terminate()  # After SIGKILL, its JVMs would keep running.


@pytest.mark.interop
def test_short_list():
    run("--quiet", "-j", "2", "@tests/interop/kafka_tests/short.txt")


@pytest.mark.long
@pytest.mark.kafka_tests
def test_all_suites():
    run()
