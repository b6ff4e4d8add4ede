# The tests that compute for minutes under sanitizers. Sourced by the test scripts: tests/run.sh --all runs them from the
# release build, and tests/long.sh exhaustive runs them under sanitizers. They have the label "slow".
EXHAUSTIVE_TESTS='test_alter_replica_log_dirs test_log_crash_points test_metadata_disk_full'
EXHAUSTIVE_PATTERN="^(${EXHAUSTIVE_TESTS// /|})\$"
