"""The fixtures of the interoperability tests."""
import pytest

from tests.support.java import Tools
from tests.support.s3_server import DEFAULT_KIND, S3Server
from tests.support.software import Kafka, older_release


@pytest.fixture
def tools():
    """Kafka's command line tools."""
    with Tools() as running:
        yield running


@pytest.fixture(params=[pytest.param('kafka', marks=pytest.mark.interop), pytest.param('older_release', marks=pytest.mark.upgrade)])
def other_software(request):
    """The software that a cluster goes back to. Release 0.9.0, like Kafka, has no stored tables."""
    return Kafka(defaults=()) if request.param == 'kafka' else older_release('62735d98')


@pytest.fixture(scope='module')
def s3():
    """The server that BARNABAS_S3_SERVER selects. MinIO runs with TLS and a key for server-side encryption."""
    with S3Server(secure=DEFAULT_KIND == 'minio') as server:
        yield server
