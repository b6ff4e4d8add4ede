"""Unconfigured clients lose and skip no record on three unconfigured nodes. Apache Kafka 4.4.0 fails this test."""

import pytest

from tests.default_clients import run

pytestmark = [
    pytest.mark.long,
    pytest.mark.default_clients,
    pytest.mark.root,
    pytest.mark.needs('kcat', 'javac', 'mvn', 'go', 'npm'),
]


def test_all_clients_in_all_steps(capsys):
    with capsys.disabled():
        assert run.run(run.parse_options([])) == []
