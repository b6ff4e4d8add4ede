"""The program around the recipe for Python; see ../../testcontainers.sh."""
import os
import subprocess


def run_tests(servers):
    subprocess.run([os.environ['ROUND_TRIP'], servers], check=True)


# RECIPE
