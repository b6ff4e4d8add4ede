"""Installs the Debian packages in a container that runs systemd. The script describes the checks."""
import subprocess

import pytest

from tests.support.programs import ROOT

CANNOT_RUN = 77


@pytest.mark.slow
@pytest.mark.root
@pytest.mark.timeout(1800)  # The first run builds the release and downloads a Debian tree.
def test_packages_under_systemd():
    result = subprocess.run([ROOT / 'tests/service/systemd_container.sh'], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode == CANNOT_RUN:
        pytest.skip(result.stdout)
    print(result.stdout)
    assert result.returncode == 0
