"""Compares Barnabas with a release of Apache Kafka. See __main__.py."""
