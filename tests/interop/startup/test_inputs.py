"""Gives each module of inputs to both brokers. The output of a failed test names the inputs."""
import pkgutil

import pytest

from . import inputs
from .__main__ import main

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]


@pytest.mark.parametrize("module", [module.name for module in pkgutil.iter_modules(inputs.__path__)])
def test_same_verdicts(module):
    assert main([module]) == 0
