"""Compares Barnabas's settings, and the expected values of a unit test, with what Kafka's classes say."""
import subprocess

import pytest

from tests.support.java import java_client
from tests.support.programs import BARNABASD, ROOT

pytestmark = pytest.mark.interop


def test_settings():
    subprocess.run(java_client('SettingsTable', BARNABASD), cwd=ROOT, check=True)


def test_uniform_assignor():
    expected = (ROOT / 'tests/unit/coordinator/uniform_assignments.txt').read_bytes()
    assert subprocess.check_output(java_client('UniformAssignments', 150)) == expected
