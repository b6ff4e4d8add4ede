import pytest

from tests.console.transcript import Transcript


@pytest.fixture
def transcript(request):
    """A Transcript that is compared with recorded/NAME.txt at the end of the test test_NAME."""
    name = request.node.name.removeprefix('test_').replace('[', '_').removesuffix(']')
    return Transcript(request.path.parent / 'recorded' / (name + '.txt'))


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    result = yield
    if isinstance(recorded := pyfuncitem.funcargs.get('transcript'), Transcript):
        recorded.check()
    return result
