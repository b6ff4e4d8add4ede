"""Differential test of barnabasd against Apache Kafka. See README.md in this directory."""
