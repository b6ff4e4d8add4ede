"""Measures Barnabas with TLS, SCRAM and ACLs, beside an earlier build (the baseline) and Apache Kafka."""
from tests.bench.cloud import runner
from tests.bench.secured.rows import ROWS

parser = runner.make_parser('secured', __doc__, ROWS, baseline='aa0217ae')
parser.add_argument('--scale', type=float, metavar='FACTOR', help='shrinks the rows for a trial, to which the targets do not apply (default: 1)')
runner.main(parser, ROWS)
