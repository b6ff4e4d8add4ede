add_subdirectory(driver)
add_subdirectory(simulation)
add_library(macos_imitation SHARED macos_imitation.c)
target_compile_options(macos_imitation PRIVATE -U_FORTIFY_SOURCE)

# Set BARNABAS_CLUSTER=HOST:PORT to also test the screens against that cluster.
add_test(NAME console_terminal
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_terminal_handling.sh $<TARGET_FILE:barnabas>)
set_tests_properties(console_terminal PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)

# The C tests of a feature are in its folder, and go with it.
set(folders all_features client core features/*)
add_compile_definitions(SOURCE_DIR="${PROJECT_SOURCE_DIR}" GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/core/golden")
set(console console_features console_headless)

# Some tests replace the admin client with a fake. The command table links the real client too, so the first definition must win.
set(FAKE_ADMIN_CLIENT -Wl,--allow-multiple-definition)
unit_tests(test_console_poller FOLDERS ${folders} TESTS test_console_poller SOURCES fixtures/fake_cluster.c USES console_features
  LINKS PkgConfig::LIBUV ${FAKE_ADMIN_CLIENT} -Wl,--wrap=model_find_replica,--wrap=model_find_broker,--wrap=value_add)
set(actions action action_engine action_transitions admin_actions advice elect_bulk move_leaders evacuate_leaders group_skip group_type_actions healing change_journal
  reassign reassignment_run rebalance reset_offsets reset_offsets_targets resume_undo shared_change tiering traffic_balance)
list(TRANSFORM actions PREPEND test_console_)
unit_tests(console_action_tests FOLDERS ${folders} TESTS ${actions}
  SOURCES fixtures/action_fixture.c fixtures/bulk_action_fixture.c fixtures/command_fixture.c fixtures/group_fixture.c fixtures/screen_fixture.c fixtures/cluster_snapshot_fixture.c
    driver/simulated_clock.c
  USES ${console} LINKS ${FAKE_ADMIN_CLIENT} PkgConfig::JANSSON PkgConfig::ZSTD)

# This test also links the broker's settings.
unit_tests(test_console_migration_rules FOLDERS ${folders} TESTS test_console_migration_rules USES console_features config)

# This test also compiles the broker's delivery table.
unit_tests(test_console_deliveries FOLDERS ${folders} TESTS test_console_deliveries
  SOURCES ../../broker/share/delivery_table.c ../../broker/metrics/change_table.c USES console_poller)

# This test also links the broker's activity store.
unit_tests(test_console_past FOLDERS ${folders} TESTS test_console_past SOURCES fixtures/past_fixture.c
  USES ${console} history LINKS PkgConfig::JANSSON)

# These tests also link the broker's activity store, and its tables of clients.
unit_tests(console_traffic_tests FOLDERS features/traffic
  SOURCES features/traffic/traffic_simulation.c features/traffic/broker_tables.c fixtures/past_fixture.c USES console_features history metrics)

unit_tests(console_tests FOLDERS ${folders} SOURCES fixtures/screen_fixture.c fixtures/cluster_snapshot_fixture.c USES ${console} console_mock
  LINKS PkgConfig::LIBUV PkgConfig::JANSSON)

# What the tests of this folder run, besides barnabasd.
add_custom_target(console_test_programs)
get_directory_property(programs BUILDSYSTEM_TARGETS)
list(FILTER programs INCLUDE REGEX "^test_|_tests$")
add_dependencies(console_test_programs ${programs} test_console_verdicts barnabas console_driver macos_imitation mock_cluster
  generate_tls_files clock_shifter)
