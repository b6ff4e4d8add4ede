"""Short runs of the differential test. The output of a failed test lists the differences."""
import pytest

from . import authorization
from .__main__ import main

pytestmark = pytest.mark.interop


def test_every_api():
    assert main(['--requests', '2500']) == 0


def test_authorization():
    assert authorization.main(['--quick']) == 0


@pytest.mark.long
def test_tiered_storage():
    assert main(['--tiered', '--requests', '2000']) == 0
