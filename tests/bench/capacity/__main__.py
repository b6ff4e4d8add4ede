"""Measures what one node can take for each shape of traffic, beside an earlier build (the baseline) and Apache Kafka."""
from tests.bench.capacity.rows import ROWS
from tests.bench.cloud import runner

parser = runner.make_parser('capacity', __doc__, ROWS, baseline='c1f40e62c', warm_up_s=20)
runner.add_scale_option(parser)
parser.set_defaults(baseline_targets=('barnabasd', 'barnabas'))
runner.main(parser, ROWS)
