"""What the Python tests and benchmarks share. Start with these modules:

cluster       starts nodes and clusters, and runs console commands against them
software      what a node runs: this build, an older release or Apache Kafka
hosts         where a node runs: its network namespace, host name, clock and disk
kafka_client  sends requests
tmux_driver   drives the console's screens
programs      locates the built programs
variants      runs the tests of a file again with other values
"""
