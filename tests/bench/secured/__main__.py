"""Measures Barnabas with TLS, SCRAM and ACLs, beside an earlier build (the baseline) and Apache Kafka."""
from tests.bench.cloud import runner
from tests.bench.secured.rows import ROWS

parser = runner.make_parser('secured', __doc__, ROWS, baseline='aa0217ae')
runner.add_scale_option(parser)
runner.main(parser, ROWS)
