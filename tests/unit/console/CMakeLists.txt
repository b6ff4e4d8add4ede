add_compile_definitions(SOURCE_DIR="${PROJECT_SOURCE_DIR}" GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden"
  JSON_REFERENCE="${PROJECT_SOURCE_DIR}/console/docs/json.md")
set(console console_features console_headless)

# Some tests replace the admin client with a fake. The command table links the real client too, so the first definition must win.
set(FAKE_ADMIN_CLIENT -Wl,--allow-multiple-definition)
unit_tests(test_console_poller TESTS test_console_poller SOURCES fake_cluster.c USES console_features
  LINKS PkgConfig::LIBUV ${FAKE_ADMIN_CLIENT} -Wl,--wrap=model_find_replica,--wrap=model_find_broker,--wrap=value_add)
set(actions action action_engine admin_actions advice elect_bulk evacuate_leaders group_skip group_type_actions healing change_journal
  reassign reassignment_run rebalance reset_offsets reset_offsets_targets resume_undo tiering traffic_balance)
list(TRANSFORM actions PREPEND test_console_)
unit_tests(console_action_tests TESTS ${actions}
  SOURCES action_fixture.c bulk_action_fixture.c command_fixture.c group_fixture.c screen_fixture.c cluster_snapshot_fixture.c
    ../../console/driver/simulated_clock.c
  USES ${console} LINKS ${FAKE_ADMIN_CLIENT} PkgConfig::JANSSON)

# This test also links the broker's settings.
unit_tests(test_console_migration_rules TESTS test_console_migration_rules USES console_features config)

# This test also compiles the broker's delivery table.
unit_tests(test_console_deliveries TESTS test_console_deliveries
  SOURCES ../../../broker/share/delivery_table.c ../../../broker/metrics/change_table.c USES console_poller)

unit_tests(console_tests SOURCES screen_fixture.c cluster_snapshot_fixture.c USES ${console} console_mock
  LINKS PkgConfig::LIBUV PkgConfig::JANSSON)
