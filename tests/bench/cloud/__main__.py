"""Measures Barnabas across zones, on cloud disks and per thread, beside an earlier build (the baseline) and Apache Kafka."""
from tests.bench.cloud import runner
from tests.bench.cloud.rows import ROWS

runner.main(runner.make_parser('cloud', __doc__, ROWS, baseline='2d7334c5'), ROWS)
