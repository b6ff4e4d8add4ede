"""The built programs must not load libraries from the current directory, because the README puts them on the PATH.

Source: ld.so(8) of glibc 2.36, where an empty entry of a search path means the current directory. CMake 3.25 appends such an
entry to the RUNPATH of a program that it will install.
"""
import re
import subprocess

import pytest

from tests.support.programs import BARNABAS, BARNABASD


@pytest.mark.parametrize('program', [BARNABASD, BARNABAS], ids=['barnabasd', 'barnabas'])
def test_libraries_are_searched_by_absolute_path(program):
    trace = subprocess.run([program, '--version'], env={'LD_DEBUG': 'libs'}, capture_output=True, text=True, check=True).stderr
    paths = re.findall(r'trying file=(.*)', trace)
    assert paths
    assert [path for path in paths if not path.startswith('/')] == []
