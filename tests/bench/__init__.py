"""The benchmarks. Unlike the tests, they use the release build unless BARNABAS_BUILD is set."""
import os
from pathlib import Path

os.environ.setdefault('BARNABAS_BUILD', str(Path(__file__).resolve().parents[2] / 'build/release'))
