add_subdirectory(driver)
add_subdirectory(simulation)

# Set BARNABAS_CLUSTER=HOST:PORT to also test the screens against that cluster.
add_test(NAME console_terminal
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_terminal_handling.sh $<TARGET_FILE:barnabas>)
set_tests_properties(console_terminal PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)

add_test(NAME console_mouse_and_themes COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_mouse_and_themes.py)
set_tests_properties(console_mouse_and_themes PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 ENVIRONMENT "CONSOLE_DRIVER=$<TARGET_FILE:console_driver>")

add_test(NAME console_command_line COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_command_line.py -v)
set_tests_properties(console_command_line PROPERTIES TIMEOUT 300
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

foreach(name bootstrap kafka_files)
  add_test(NAME console_${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py -v)
  set_tests_properties(console_${name} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77
    ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")
endforeach()

add_test(NAME console_client_properties COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_client_properties.py)
set_tests_properties(console_client_properties PROPERTIES TIMEOUT 300 ENVIRONMENT "BARNABAS=$<TARGET_FILE:barnabas>")

add_test(NAME console_screens COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_golden_screens.py)
set_tests_properties(console_screens PROPERTIES TIMEOUT 300 ENVIRONMENT "CONSOLE_DRIVER=$<TARGET_FILE:console_driver>")

add_test(NAME console_drain_and_spread COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_drain_and_spread.py -v)
set_tests_properties(console_drain_and_spread PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 LABELS slow
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

add_test(NAME console_cluster
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_ui_with_real_cluster.py -v)
add_test(NAME console_evacuate
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_evacuate_broker.py -v)
add_test(NAME console_operator_tasks
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_keystrokes_per_task.py -v)
set_tests_properties(console_cluster console_evacuate console_operator_tasks
  PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

# These cases mostly wait for timeouts, so ctest runs them in parallel shards.
foreach(shard RANGE 1 4)
  add_test(NAME console_mock_${shard}
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_ui_with_faulty_cluster.py)
  set_tests_properties(console_mock_${shard} PROPERTIES TIMEOUT 300 COST 100
    ENVIRONMENT "SHARD=${shard}/4;MOCK_CLUSTER=$<TARGET_FILE:mock_cluster>;CONSOLE_DRIVER=$<TARGET_FILE:console_driver>;BARNABAS=$<TARGET_FILE:barnabas>")
endforeach()
add_test(NAME console_incomplete_listings COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_incomplete_listings.py)
add_test(NAME console_registry COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_registry.py -v)
add_test(NAME console_resource_use COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_resource_use.py)
add_test(NAME console_backup COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_backup.py -v)
add_test(NAME console_connect_views COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_connect_views.py -v)
set_tests_properties(console_connect_views console_incomplete_listings console_registry console_resource_use console_backup PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;MOCK_CLUSTER=$<TARGET_FILE:mock_cluster>;CONSOLE_DRIVER=$<TARGET_FILE:console_driver>;BARNABAS=$<TARGET_FILE:barnabas>;SANITIZED=${BARNABAS_SANITIZE}")

foreach(name iam_login forbidden_apis)
  add_test(NAME console_${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(console_${name} PROPERTIES TIMEOUT 300
    ENVIRONMENT "MOCK_CLUSTER=$<TARGET_FILE:mock_cluster>;CONSOLE_DRIVER=$<TARGET_FILE:console_driver>;BARNABAS=$<TARGET_FILE:barnabas>")
endforeach()

foreach(case Users Acls Quotas Policies Logins)
  string(TOLOWER ${case} name)
  add_test(NAME console_security_${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_security.py -v ${case})
  set_tests_properties(console_security_${name} PROPERTIES TIMEOUT 300 LABELS slow SKIP_RETURN_CODE 77
    ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")
endforeach()

# The long interoperability suite also runs the case Large.
foreach(case Files Changes Rights)
  string(TOLOWER ${case} name)
  add_test(NAME console_apply_${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_apply.py -v ${case})
  set_tests_properties(console_apply_${name} PROPERTIES TIMEOUT 300 LABELS slow SKIP_RETURN_CODE 77
    ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")
endforeach()

add_test(NAME console_connector_actions COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_connector_actions.py)
set_tests_properties(console_connector_actions PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

add_test(NAME console_tokens COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_tokens.py -v)
set_tests_properties(console_tokens PROPERTIES TIMEOUT 300 LABELS slow
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

add_test(NAME console_records COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_records.py -v)
add_test(NAME console_schemas COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_schemas.py -v)
add_test(NAME console_topic_copy COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_topic_copy.py -v)
set_tests_properties(console_records console_topic_copy console_schemas PROPERTIES TIMEOUT 300 LABELS slow SKIP_RETURN_CODE 77
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

add_test(NAME console_incidents COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_incidents.py)
set_tests_properties(console_incidents PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77 COST 200 LABELS slow
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>;BROKEN_DISK_LIBRARY=$<TARGET_FILE:disk_failure_injector>")

# ctest starts the tests with the highest cost first.
set_tests_properties(console_cluster console_resource_use console_evacuate PROPERTIES COST 100)

# tests/interop/run.sh runs all rows, on both brokers.
add_test(NAME console_undo COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_undo.py -v Table History)
set_tests_properties(console_undo PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

add_test(NAME console_log_dirs COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_log_dirs.py -v)
set_tests_properties(console_log_dirs PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 LABELS slow
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

add_test(NAME console_realistic_cluster COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_realistic_cluster.py -v)
set_tests_properties(console_realistic_cluster PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 LABELS slow
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

add_test(NAME console_clients COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_clients.py -v)
set_tests_properties(console_clients PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 LABELS slow
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")

foreach(name what_if cluster_restart unclean_election advice healing)
  add_test(NAME console_${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py -v)
  set_tests_properties(console_${name} PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 LABELS slow ENVIRONMENT
    "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>;SEQUENCE_PRODUCER=$<TARGET_FILE:sequence_producer>")
endforeach()


# The long interoperability suite runs the other cases.
add_test(NAME console_admin_commands COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_admin_commands.py -v Reset Truncate)
set_tests_properties(console_admin_commands PROPERTIES TIMEOUT 300 LABELS slow
  ENVIRONMENT "BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")
