# The tests that compute for minutes under sanitizers. Sourced by the test scripts: tests/run.sh --all runs them from the
# release build, and tests/long.sh exhaustive runs them under sanitizers.
EXHAUSTIVE_TESTS='test_log_crash_points test_metadata_disk_full test_quorum_random_faults test_quorum_snapshot test_replication_chaos'
EXHAUSTIVE_PATTERN="^(${EXHAUSTIVE_TESTS// /|})\$"
