"""Differential test of barnabasd against Apache Kafka. See tests/README.md."""
