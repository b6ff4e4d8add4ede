add_compile_definitions(GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden")

unit_test(test_console_formatting_and_prompt
  SOURCES test_console_formatting_and_prompt.c cluster_snapshot_fixture.c
  USES console_app console_ui console_views console_term console_model base)

foreach(test test_console_screens test_console_overview test_console_record_views test_console_broker_safe_to_stop
        test_console_mouse_and_chrome test_console_layout test_console_finder test_console_menu)
  unit_test(${test}
    SOURCES ${test}.c screen_fixture.c cluster_snapshot_fixture.c
    USES console_headless console_app console_ui console_views console_term console_model base)
endforeach()

unit_test(test_console_health
  SOURCES test_console_health.c cluster_snapshot_fixture.c
  USES console_model base)

unit_test(test_console_timeline
  SOURCES test_console_timeline.c
  USES console_model base)

unit_test(test_console_outage
  SOURCES test_console_outage.c
  USES console_restart console_model base)

unit_test(test_console_migration_rules
  SOURCES test_console_migration_rules.c
  USES console_migration controller config wire base)

unit_test(test_console_kafka_files
  SOURCES test_console_kafka_files.c
  USES console_kinds base)

unit_test(test_console_service_topics
  SOURCES test_console_service_topics.c
  USES console_manifest base)

unit_test(test_console_options
  SOURCES test_console_options.c
  USES console_app base)
set_source_files_properties(test_console_options.c PROPERTIES
  COMPILE_DEFINITIONS SOURCE_DIR="${PROJECT_SOURCE_DIR}")

unit_test(test_console_navigation
  SOURCES test_console_navigation.c screen_fixture.c cluster_snapshot_fixture.c
  USES console_headless console_app console_ui console_views console_term console_model base)

foreach(test test_console_values test_console_clients test_console_group_types)
  unit_test(${test}
    SOURCES ${test}.c screen_fixture.c cluster_snapshot_fixture.c
    USES console_headless console_app console_ui console_views console_responses console_recording console_model base)
endforeach()

foreach(test test_console_column_layout test_console_table)
  unit_test(${test}
    SOURCES ${test}.c
    USES console_headless console_term console_model base)
endforeach()

foreach(test test_console_records test_console_avro test_console_jq test_console_partitioner)
  unit_test(${test}
    SOURCES ${test}.c
    USES console_records console_config console_model wire base)
endforeach()

unit_test(test_console_key_bindings
  SOURCES test_console_key_bindings.c cluster_snapshot_fixture.c
  USES console_app console_ui console_views console_term console_model base)

unit_test(test_console_iam_signatures SOURCES test_console_iam_signatures.c USES console_config base)

unit_test(test_console_cluster_selection
  SOURCES test_console_cluster_selection.c
  USES console_config base)

foreach(test test_console_responses test_console_quorum test_console_configs)
  unit_test(${test}
    SOURCES ${test}.c
    USES console_responses console_model wire base)
endforeach()

foreach(test test_console_transactions test_console_damage test_console_broker_status)
  unit_test(${test}
    SOURCES ${test}.c
    USES console_kinds console_actions console_responses console_recording console_model wire base)
endforeach()

# Some tests replace the admin client with a fake. The command table links
# the real client too, so the first definition must win.
set(FAKE_ADMIN_CLIENT -Wl,--allow-multiple-definition)
unit_test(test_console_poller
  SOURCES test_console_poller.c fake_cluster.c
  USES console_cluster console_recording console_model client wire base
  LINKS PkgConfig::LIBUV ${FAKE_ADMIN_CLIENT} -Wl,--wrap=model_find_replica,--wrap=model_find_broker,--wrap=value_add)
unit_test(test_console_admin_client
  SOURCES test_console_admin_client.c
  USES console_mock console_cluster client wire base
  LINKS PkgConfig::LIBUV)
unit_test(test_console_connection
  SOURCES test_console_connection.c
  USES console_config client net base
  LINKS PkgConfig::LIBUV)
unit_test(test_console_action
  SOURCES test_console_action.c action_fixture.c
  USES console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
unit_test(test_console_action_engine
  SOURCES test_console_action_engine.c action_fixture.c bulk_action_fixture.c
  USES console_kinds console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
unit_test(test_console_elect_bulk
  SOURCES test_console_elect_bulk.c action_fixture.c
  USES console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
unit_test(test_console_reassign
  SOURCES test_console_reassign.c action_fixture.c
  USES console_kinds console_actions console_ui console_responses console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
unit_test(test_console_admin_actions
  SOURCES test_console_admin_actions.c action_fixture.c command_fixture.c
  USES console_app console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
unit_test(test_console_rebalance
  SOURCES test_console_rebalance.c action_fixture.c bulk_action_fixture.c
  USES console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
unit_test(test_console_reassignment_run
  SOURCES test_console_reassignment_run.c action_fixture.c bulk_action_fixture.c
  USES console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
unit_test(test_console_advice
  SOURCES test_console_advice.c action_fixture.c bulk_action_fixture.c
  USES console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
unit_test(test_console_placement
  SOURCES test_console_placement.c
  USES console_model placement base)
unit_test(test_console_evacuate_leaders
  SOURCES test_console_evacuate_leaders.c action_fixture.c bulk_action_fixture.c
  USES console_app console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET GLOBAL jansson)
unit_test(test_console_journal
  SOURCES test_console_journal.c action_fixture.c bulk_action_fixture.c ../../console/driver/simulated_clock.c
  USES console_app console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT} PkgConfig::JANSSON)
unit_test(test_console_resume_undo
  SOURCES test_console_resume_undo.c action_fixture.c bulk_action_fixture.c
  USES console_app console_kinds console_actions console_ui console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})
foreach(test test_console_reset_offsets test_console_reset_offsets_targets test_console_group_type_actions)
  unit_test(${test}
    SOURCES ${test}.c action_fixture.c group_fixture.c command_fixture.c
    USES console_app console_kinds console_actions console_ui console_model client wire base
    LINKS ${FAKE_ADMIN_CLIENT})
endforeach()
unit_test(test_console_playback
  SOURCES test_console_playback.c cluster_snapshot_fixture.c
  USES console_app console_recording console_ui console_model base)

unit_test(test_console_rate_and_lag_trends
  SOURCES test_console_rate_and_lag_trends.c
  USES console_model base)

unit_test(test_console_recording
  SOURCES test_console_recording.c cluster_snapshot_fixture.c
  USES console_recording console_app console_ui console_views console_term console_model base)

unit_test(test_console_tiering
  SOURCES test_console_tiering.c action_fixture.c command_fixture.c
  USES console_app console_kinds console_ui console_views console_responses console_recording console_model wire base
  LINKS ${FAKE_ADMIN_CLIENT})

unit_test(test_console_healing
  SOURCES test_console_healing.c action_fixture.c bulk_action_fixture.c screen_fixture.c cluster_snapshot_fixture.c
  USES console_headless console_app console_kinds console_ui console_responses console_recording console_model client wire base
  LINKS ${FAKE_ADMIN_CLIENT})

unit_test(test_console_connector_secrets
  SOURCES test_console_connector_secrets.c
  USES console_model PkgConfig::JANSSON)

unit_test(test_console_conditions
  SOURCES test_console_conditions.c
  USES console_model wire secrets base)
set_source_files_properties(test_console_conditions.c PROPERTIES
  COMPILE_DEFINITIONS SOURCE_DIR="${PROJECT_SOURCE_DIR}")

unit_test(test_console_fields
  SOURCES test_console_fields.c
  USES console_app console_views console_term console_model secrets base)
set_source_files_properties(test_console_fields.c PROPERTIES
  COMPILE_DEFINITIONS JSON_REFERENCE="${PROJECT_SOURCE_DIR}/console/docs/json.md")
