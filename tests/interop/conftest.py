"""The fixtures of the interoperability tests."""
import pytest

from tests.support.java import Tools
from tests.support.s3_server import DEFAULT_KIND, S3Server


@pytest.fixture
def tools():
    """Kafka's command line tools."""
    with Tools() as running:
        yield running


@pytest.fixture(scope='module')
def s3():
    """The server that BARNABAS_S3_SERVER selects. MinIO runs with TLS and a key for server-side encryption."""
    with S3Server(secure=DEFAULT_KIND == 'minio') as server:
        yield server
